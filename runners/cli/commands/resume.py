"""The command `nashgossip resume`."""

import contextlib
from typing import Annotated

import typer

from ..options import (
    Address,
    AsJson,
    Details,
    Directory,
    Trusted,
    overrides,
)
from ..playing import play_run, prepare_run
from ..terminal import terminal


def resume(
    directory: Directory,
    moves: Annotated[
        int | None, typer.Option(min=1, help="New total length of the run. This can extend a finished run.")
    ] = None,
    address: Address = None,
    settings: Annotated[
        list[str] | None,
        typer.Option(
            "--set",
            metavar="observe.KEY=VALUE",
            help="Override an experiment tracker setting. Other keys cannot change.",
        ),
    ] = None,
    as_json: AsJson = False,
    modules: Trusted = None,
    details: Details = False,
) -> None:
    """Resume a run that was interrupted or killed, or whose results did not fit on the disk.

    The run continues from its latest checkpoint. A finished run is left unchanged, unless --moves extends it.
    """
    from ...experiments.experiment import ExperimentError
    from ...experiments.files.loading import load_stored
    from ...runs.run import Run
    from ...runs.writer import RunWriter

    with terminal(as_json=as_json) as term, contextlib.ExitStack() as stack:
        with term.request():
            for setting in settings or []:
                if not setting.startswith(("observe.", "observe=")):
                    raise ExperimentError(
                        f"--set {setting}: a resumed run keeps its settings; expected a key of observe"
                    )
            stored = Run.existing(directory)
            stack.enter_context(RunWriter(stored).lock())
            played = stored.experiment.play.moves
            if stored.ended and not stored._incomplete and (moves or played) <= played:
                term.say(
                    f"{stored.path} has ended: {stored.outcome}; nothing was changed. To extend it, give the new "
                    "total length with --moves N"
                )
                term.answer(stored.summary or {})
                return
            changes = overrides(settings, {"play.moves": moves, "cluster.address": address})
            ready = prepare_run(stack, load_stored(stored.folder, changes, to_play=True))
        play_run(ready, stored, term, resumed=True, changed=moves is not None or bool(settings), details=details)
