"""The command `nashgossip run`."""

import contextlib
from typing import Annotated

import typer

from ..options import (
    Address,
    AsJson,
    Details,
    Pooled,
    Settings,
    Trusted,
    built_in,
    overrides,
    run_keys,
)
from ..playing import play_run, prepare_run
from ..terminal import terminal


def run(
    experiment: Annotated[
        str,
        typer.Argument(
            help="Name of a built-in experiment (see nashgossip list), or a YAML file.",
            autocompletion=built_in("experiments"),
        ),
    ] = "digits",
    settings: Settings = None,
    runner: Annotated[
        str | None,
        typer.Option(
            help="Engine: rounds (synchronous), virtual (discrete-event simulation), ray (processes or a cluster) or "
            "fleet (vectorised, for very many players)."
        ),
    ] = None,
    seed: Annotated[int | None, typer.Option(help="Random seed. Overrides the seed of the experiment.")] = None,
    moves: Annotated[
        int | None,
        typer.Option(
            min=1, help="Length of the run: rounds, moves per player or mean compute times, depending on the engine."
        ),
    ] = None,
    address: Address = None,
    out: Annotated[
        str | None,
        typer.Option(
            "--out",
            "-o",
            help="Output directory or URL (s3://…), which must not exist yet. By default, a new directory in runs/.",
        ),
    ] = None,
    as_json: AsJson = False,
    modules: Trusted = None,
    details: Details = False,
    pooled: Pooled = False,
) -> None:
    """Run an experiment, and compare the result with theory."""
    from ...experiments.files.loading import load_experiment
    from ...runs.session import new_run

    with terminal(as_json=as_json) as term, contextlib.ExitStack() as stack:
        with term.request():
            changes = overrides(settings, run_keys(runner, seed, moves, address))
            ready = prepare_run(stack, load_experiment(experiment, changes), out)
            directory = stack.enter_context(new_run(ready, out))
        play_run(ready, directory, term, details=details, pooled=pooled)
