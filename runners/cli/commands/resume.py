"""The command `nashgossip resume`."""

import contextlib
from typing import TYPE_CHECKING, Annotated

import typer

from ..options import (
    Address,
    AsJson,
    Details,
    Directory,
    Trusted,
    overrides,
)
from ..terminal import terminal

if TYPE_CHECKING:
    from ...experiments.experiment import Experiment
    from ...runs.run import Run

_OF_PROCESSES = ("cluster.players_per_actor", "cluster.cpus", "play.workers")
"""The keys that decide the number and the size of the processes, on which simulated time does not depend."""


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
            metavar="KEY=VALUE",
            help="Override a key of observe (experiment trackers) or, on ray in simulated time, "
            f"{', '.join(_OF_PROCESSES)}. Other keys cannot change.",
        ),
    ] = None,
    as_json: AsJson = False,
    modules: Trusted = None,
    details: Details = False,
) -> None:
    """Resume a run that was interrupted or killed, or whose results did not fit on the disk.

    The run continues from its latest checkpoint, with the --pooled, --details and report of the first command. A
    finished run is left unchanged, unless --moves extends it.
    """
    from ...answers.wording import outcome_label
    from ...experiments.files.code_record import code_identities, record_code
    from ...experiments.files.loading import load_stored
    from ...experiments.present_gpus import on_present_gpus
    from ...running import prepare_run
    from ...runs.continuing import require_current_run, require_known_rows
    from ...runs.provenance import Request, requests_in
    from ...runs.run import Run
    from ...runs.writer import RunWriter
    from ..playing import conclude_run, play_run

    with terminal(as_json=as_json) as term, contextlib.ExitStack() as stack:
        with term.request():
            stored = Run.existing(directory)
            for setting in settings or []:
                _require_changeable(setting, stored.experiment)
            if not _has_ended(stored, moves):  # These checks precede the lock, which adds a file.
                require_current_run(stored)
            elif stored._unfulfilled:
                require_known_rows(stored)
            stack.enter_context(RunWriter(stored).lock())
            has_ended = _has_ended(stored, moves)
            if has_ended and not stored._unfulfilled:
                term.say(
                    f"{stored.path} has ended with the outcome “{outcome_label(str(stored.outcome))}”; nothing was "
                    "changed. To extend it, give the new total length with --moves N"
                )
                term.answer(stored.summary or {})
                return
            details = details or Request.DETAILS in requests_in(stored.about)
        if has_ended:
            conclude_run(stack, stored, term, address=address, details=details)
            return
        with term.request():
            changes = overrides(settings, {"play.moves": moves, "cluster.address": address})
            experiment = load_stored(stored.folder, changes, to_play=True, may_be_repaired=not stored.ended)
            code = code_identities(experiment)
            playable, notes = on_present_gpus(experiment)
            for note in notes:
                term.say(note)
            ready = prepare_run(stack, playable)
            record_code(stored.folder, code)
        changed = experiment if moves is not None or settings else None
        play_run(ready, stored, term, resumed=True, changed=changed, details=details)


def _has_ended(run: "Run", moves: int | None) -> bool:
    """Returns whether a run has stored all results of its play, and `moves` does not extend it."""
    played = run.experiment.play.moves
    return run.ended and not run._incomplete and (moves or played) <= played


def _require_changeable(setting: str, experiment: "Experiment") -> None:
    from ...experiments.capabilities import simulates_time
    from ...experiments.engine_settings import engine_uses
    from ...experiments.experiment import ExperimentError

    if setting.startswith(("observe.", "observe=")):
        return
    can_repack = engine_uses(experiment, "cluster") and simulates_time(experiment)
    if can_repack and setting.partition("=")[0].strip() in _OF_PROCESSES:
        return
    raise ExperimentError(
        f"--set {setting}: a resumed run keeps its settings; expected a key of observe or, on ray in simulated time, "
        f"one of {', '.join(_OF_PROCESSES)}"
    )
