"""Plays an experiment for the commands `run`, `resume` and `conclude`, and prints its results."""

import contextlib
import logging
import os
from collections.abc import Sequence
from functools import partial
from typing import TYPE_CHECKING, Any

import typer

from .terminal import INTERRUPTED, Terminal

if TYPE_CHECKING:
    from ..evaluation.outcome import Outcome
    from ..experiments.experiment import Experiment
    from ..experiments.prepare import Prepared
    from ..reports.answer.content import Answer
    from ..runs.run import Run
    from ..runs.session import Session


def prepare_run(stack: contextlib.ExitStack, plan: "Experiment", out: str | None = None) -> "Prepared":
    """Prepares an experiment for a run, and returns it as a `Prepared` object.

    If a Ray session is opened, it stays open until `stack` is closed. `out` is the directory of a new run.
    """
    from ..experiments.prepare import prepare, reading
    from ..runs.trackers import require_observers
    from ..storage.paths import run_path

    require_observers(plan.observe, None if out is None else run_path(out))
    return prepare(plan, stack.enter_context(reading(plan)))


def play_run(
    ready: "Prepared",
    directory: "Run",
    term: Terminal,
    *,
    resumed: bool = False,
    changed: bool = False,
    details: bool = False,
    pooled: bool = False,
) -> None:
    """Plays an experiment to its end, and prints the results.

    If the run fails or is interrupted, the program exits with a message on how to resume the run.

    Arguments:
        directory: the run directory, which this process has locked.
        resumed: whether the run continues from its latest checkpoint.
        changed: whether the settings differ from the stored settings, for example because the run is extended.
        details, pooled: the options `--details` and `--pooled`.
    """
    from ...agents.garbage import space_out_collections
    from ...games import Game
    from ..runs.driver_scores import require_pooling
    from ..runs.progress import ProgressDisplay
    from ..runs.session import Session

    if pooled:
        with term.request():
            require_pooling(ready)
    if isinstance(ready.game, Game):
        space_out_collections(len(ready.game.specs))
    with ProgressDisplay(term.console) as progress:
        session = Session(ready, directory, progress, partial(_abandon, directory, term))
        if resumed:
            with term.request():
                session.restore(changed=changed)
        outcome = _play_or_exit(session, directory, term)
    if pooled:
        add_pooled(outcome, ready, directory, term)
    show_run(outcome, ready, directory, term, incomplete=directory._incomplete, details=details)


def add_pooled(outcome: "Outcome", ready: "Prepared", directory: "Run", term: Terminal) -> None:
    """Adds the pooled result to a finished run. A failure is only a warning, because the game has its results."""
    from ..runs.driver_scores import keep_pooled_scores

    term.say("training one model on the rows of all players")
    try:
        keep_pooled_scores(directory, ready, outcome)
    except Exception as error:
        term.say(f"no pooled result: {type(error).__name__}: {error}", "yellow")


def show_run(
    outcome: "Outcome",
    ready: "Prepared",
    directory: "Run",
    term: Terminal,
    *,
    incomplete: bool = False,
    rebuilt: bool = False,
    details: bool = False,
) -> None:
    """Writes the plots of a run, and prints its results. The program then fails if the storage refused a file.

    `incomplete` is whether it refused one at the end of play. An outcome that was `rebuilt` from the records lacks
    the spent privacy budget, so the answer then comes from the stored results.
    """
    from ..reports.figures import draw_run

    pictures: Sequence[Any] = ()
    written = directory.ended
    try:
        pictures = draw_run(outcome, directory.path)
    except Exception as error:  # A plot that cannot be drawn is only a warning.
        if isinstance(error, OSError):
            written = False
        term.say(f"no figure: {type(error).__name__}: {error}", "yellow")
    closing = _closing_lines(ready, directory, pictures, details=details)
    with term.request():
        answer = _answer(outcome, directory, rebuilt=rebuilt)
    _print_results(outcome, answer, term, closing, details=details)
    if incomplete:
        term.fail(f"not all results are stored; free disk space, then run: {_resume_command(directory)}", 1)
    for line in closing:
        term.say(line)
    if not written:
        term.fail(f"free disk space, then run: nashgossip conclude {directory.path}", 1)


def _closing_lines(ready: "Prepared", directory: "Run", pictures: Sequence[Any], *, details: bool) -> list[str]:
    """Returns the lines that name the files of a run, and the next commands."""
    if details:
        lines = [f"written to {directory.path}: records, summary.json, players.json"]
        lines += [f"figure: {picture}" for picture in pictures]
    else:
        lines = [f"written to {directory.path}; more: --details, nashgossip report"]
        lines += [f"figure: {picture}" for picture in pictures[-1:]]
    if ready.plan.audit.batches:
        lines.append(f"next: nashgossip audit {directory.path}")
    return lines


def _answer(outcome: "Outcome", directory: "Run", *, rebuilt: bool) -> "Answer":
    from ..reports.answer.building import answer_of_outcome, answer_of_run
    from ..runs.driver_scores import read_scores

    if rebuilt and directory.ended:
        return answer_of_run(directory)
    return answer_of_outcome(outcome, read_scores(directory))


def _print_results(
    outcome: "Outcome", answer: "Answer", term: Terminal, closing: Sequence[str], *, details: bool
) -> None:
    """Prints the answer. Without `details`, it leaves room on the screen for the lines `closing`."""
    from .output.answer import answer_table, lines_left, short_summary
    from .output.players import player_table
    from .output.summary import main_warnings, run_summary

    parts: list[Any] = []
    if details:
        if answer.comparisons:
            parts.append(answer_table(answer, term.width))
        parts += [run_summary(outcome), "", player_table(outcome, term.width), ""]
    else:
        parts.append(short_summary(answer, main_warnings(outcome), term.width, lines_left(closing, term.width)))
    summary = outcome.summary()
    if answer.pooled:
        summary["pooled_training"] = answer.pooled
    term.answer(summary, parts)


def _play_or_exit(session: "Session", directory: "Run", term: Terminal) -> "Outcome":
    """Plays a session. If it fails, the program exits with the message and the status of that kind of failure."""
    from ...agents import ModelError
    from ..engines.cluster.errors import StartError, TooLargeError
    from ..runs.checkpointing import Interrupted
    from ..storage.checkpoints import CheckpointError
    from ..storage.credentials import without_credentials
    from ..storage.growing_table import RecordsError
    from ..storage.paths import StorageError

    try:
        return session.play()
    except ModelError as error:
        for note in getattr(error, "__notes__", ()):
            term.say(without_credentials(note), "dim")
        if not directory.resumable:
            term.fail(f"{error}; the run ended before its first record", 1)
        term.fail(f"{error}{_how_to_resume(directory)}", 1)
    except (TooLargeError, CheckpointError, RecordsError) as error:  # first: a shortage is a `StartError` too
        term.fail(str(error), 2)
    except (StartError, StorageError) as error:
        term.fail(str(error), 1)
    except (KeyboardInterrupt, Interrupted):
        term.fail(f"interrupted{_how_to_resume(directory)}", INTERRUPTED)
    except Exception as error:
        if isinstance(error, ValueError) and not directory.has_records:  # e.g. a model that cannot be built
            term.fail(str(error), 2)
        logging.getLogger(__name__).debug("the run failed", exc_info=True)
        cause = f"{type(error).__name__}: {error}"
        if not directory.resumable:
            term.fail(f"the run failed before its first record: {cause}", 1)
        term.fail(f"the run failed: {cause}{_how_to_resume(directory)}", 1)


def _abandon(directory: "Run", term: Terminal) -> None:
    """Ends the process at once, because a model blocks it after a stop signal."""
    term.console.show_cursor()  # the progress bar hides it
    with contextlib.suppress(typer.Exit):
        term.fail(f"interrupted{_how_to_resume(directory)}", INTERRUPTED)
    os._exit(INTERRUPTED)


def _how_to_resume(directory: "Run") -> str:
    """Returns the end of the message about a run that has stopped early."""
    if not directory.resumable:
        return " before its first record"
    command = _resume_command(directory)
    if not directory.has_records:
        return f"; a new run would spend ε again, so resume with: {command}"
    return f"; the records so far are in {directory.path}; resume with: {command}"


def _resume_command(directory: "Run") -> str:
    from ...topology._support.names import trusted

    return " ".join(["nashgossip resume", str(directory.path), *(f"--trust {name}" for name in trusted())])
