"""The command `nashgossip run`."""

import contextlib
from pathlib import Path
from typing import Annotated

import typer

from ...own_data.options import recipe_settings, with_options
from ..data_options import Dropped, Group, Label, Player, data_keys
from ..options import (
    Address,
    AsJson,
    Details,
    Moves,
    Pooled,
    Settings,
    Trusted,
    built_in,
    overrides,
    run_keys,
)
from ..terminal import terminal


def run(
    experiment: Annotated[
        str,
        typer.Argument(
            help="Name of a built-in experiment (see nashgossip list), a YAML file, or your data: a table, an .npz or "
            "Parquet file, or a folder with one such file per site or with class folders of images or recordings.",
            autocompletion=built_in("experiments"),
        ),
    ] = "digits",
    settings: Settings = None,
    runner: Annotated[
        str | None,
        typer.Option(
            help="Engine: rounds (synchronous), virtual (discrete-event simulation), ray (processes or a cluster) or "
            "fleet (vectorised, for very many players). For data, the faster of rounds and ray is the default."
        ),
    ] = None,
    seed: Annotated[int | None, typer.Option(help="Random seed. Overrides the seed of the experiment.")] = None,
    moves: Moves = None,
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
    report: Annotated[bool, typer.Option("--report", help="Also write the HTML report of an experiment.")] = False,
    pooled: Pooled = False,
    label: Label = None,
    player: Player = None,
    drop: Dropped = None,
    group: Group = None,
    epsilon: Annotated[
        float | None,
        typer.Option(
            help="Privacy budget ε of each player, such as 1 or 4. Sets privacy.epsilon and "
            "privacy.recipe, so that no bounds are needed and each player gets a personal model."
        ),
    ] = None,
) -> None:
    """Run an experiment or your own data, and compare the result with training alone and with theory.

    For data, the command also writes a report, and a short experiment file that you can edit.
    """
    from ....games.data.sources.parsed import parsing_once
    from ....topology._support.user_code.identity import accepting_side_effects
    from ...experiments.drafting.draft import draft_experiment
    from ...experiments.drafting.file_kinds import names_data
    from ...experiments.files.loading import load_experiment
    from ...own_data.run import require_outside_data
    from ...running import open_run, plan_run
    from ...runs.provenance import Request
    from ...runs.showing.progress import ProgressDisplay
    from ..own_data import save_draft, with_schema_file
    from ..playing import play_run

    with terminal(as_json=as_json) as term, contextlib.ExitStack() as stack:
        with term.request(), parsing_once():
            keys = run_keys(runner, seed, moves, address) | data_keys(label, player, drop, group)
            changes = with_options(recipe_settings(epsilon), overrides(settings, keys))
            draft = None
            if names_data(experiment):
                draft = draft_experiment(Path(experiment).expanduser(), changes)
                require_outside_data(draft, out)
                for note in draft.notes:
                    ProgressDisplay(term.console, details=details).say(note)
            source = draft or load_experiment(experiment, changes)
            asked = {Request.POOLED: pooled, Request.PLOTS: True, Request.REPORT: report, Request.DETAILS: details}
            added = [request for request, wanted in asked.items() if wanted]
            stack.enter_context(accepting_side_effects())
            planned = plan_run(stack, source, out, added)
            directory = open_run(stack, planned, out)
        ready, draft, without_budget = planned.ready, planned.draft, planned.without_budget
        file: str | None = experiment
        if draft:
            file = save_draft(draft, term)
            changes = []  # The file has them.
            ready = with_schema_file(ready, draft, term)
        if without_budget and file:
            without_budget = without_budget.with_command(ready, file, changes)
        play_run(ready, directory, term, without_budget=without_budget)
