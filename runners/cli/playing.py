"""Plays an experiment for the commands `run`, `resume` and `conclude`, and prints its results.

The commands import this module only when they run, so that their help appears quickly.
"""

import contextlib
import logging
import os
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

import typer

from ...agents import ModelError
from ...topology._support.names import trusted
from ...topology._support.phrases import Detail, error_text
from ..after_play.fulfilling import Fulfilled, fulfil
from ..after_play.price_of_privacy import WithoutBudget, price_of_privacy
from ..answers.content import Answer
from ..engines.checkpointing import Interrupted
from ..engines.cluster.errors import StartError, TooLargeError
from ..evaluation.outcome import Outcome
from ..experiments.experiment import Experiment
from ..experiments.files.loading import load_stored
from ..experiments.prepare import Prepared
from ..experiments.sections.model.devices import on_present_devices
from ..running import play_experiment, prepare_run
from ..runs.driver_scores import require_pooling
from ..runs.leaks import measures_leak
from ..runs.provenance import Request, requests_in
from ..runs.run import Run
from ..runs.session import Session
from ..runs.showing.progress import ProgressDisplay
from ..runs.writer import RunWriter
from ..storage.checkpoints import CheckpointError
from ..storage.credentials import without_credentials
from ..storage.growing_table import RecordsError
from ..storage.paths import StorageError
from .options import overrides
from .output.players import player_table
from .output.summary import run_summary, short_summary
from .terminal import INTERRUPTED, Terminal


def play_run(
    ready: Prepared,
    directory: Run,
    term: Terminal,
    *,
    resumed: bool = False,
    changed: Experiment | None = None,
    details: bool = False,
    without_budget: WithoutBudget | None = None,
) -> None:
    """Plays an experiment to its end, fulfils the requests of its run, and prints the results.

    If the run fails or is interrupted, the program exits with a message on how to resume the run.

    Arguments:
        directory: the run directory, which this process has locked.
        resumed: whether the run continues from its latest checkpoint.
        changed: the experiment that replaces the stored one, for example because the run is extended.
        details: whether to print the results in full, even if the run has no such request.
        without_budget: the game with which a run under `privacy.recipe` is compared.
    """

    details = details or Request.DETAILS in requests_in(directory.about)
    with ProgressDisplay(term.console, details=details) as progress:
        abandon = partial(_abandon, directory, term)
        session = Session(ready, directory, progress, abandon, prints_answer=not term.as_json)
        if resumed:
            with term.request():
                session.restore(changed=changed)
        with _exiting_on_failure(directory, term):
            fulfilled = play_experiment(session, without_budget, [Request.PLOTS])
    _print_ending(fulfilled, ready, directory, term, details=details, without_budget=without_budget)


def conclude_run(
    stack: contextlib.ExitStack,
    directory: Run,
    term: Terminal,
    *,
    address: str | None,
    details: bool,
    pooled: bool = False,
) -> None:
    """Rebuilds the outcome of a played and locked run from its records, fulfils its requests, and prints the results.

    The keyword arguments are the options of `nashgossip conclude`.
    """

    with term.request():
        changes = overrides(["observe={}"], {"cluster.address": address})  # no trackers
        experiment, notes = on_present_devices(load_stored(directory.folder, changes, to_play=True))
        for note in notes:
            term.say(note)
        ready = prepare_run(stack, experiment)
        if pooled:
            require_pooling(ready)
        had_ended = directory.ended
        with ProgressDisplay(term.console, details=details) as progress:
            session = Session(ready, directory, progress)
            outcome = session.conclude()
        if had_ended:  # Its rows were checked for copies then, and the stored results say so.
            outcome = replace(outcome, copying=None)
        if pooled:
            RunWriter(directory).add_request(Request.POOLED)
        requests = requests_in(directory.about) | {Request.PLOTS}
        if not pooled and any(score.training == "pooled" for score in directory._driver_scores):
            requests -= {Request.POOLED}
    with _exiting_on_failure(directory, term):
        fulfilled = fulfil(outcome, session, requests)
    _print_ending(fulfilled, ready, directory, term, details=details, rebuilt=True)


def _print_ending(
    fulfilled: Fulfilled,
    ready: Prepared,
    directory: Run,
    term: Terminal,
    *,
    details: bool,
    rebuilt: bool = False,
    without_budget: WithoutBudget | None = None,
) -> None:
    """Prints the results of a run, and names its files. The program then fails if a file was refused.

    An outcome that was `rebuilt` from the records lacks the spent privacy budget, so the answer then comes from the
    stored results.
    """

    outcome, pictures, report, leak, refused = fulfilled
    progress = ProgressDisplay(term.console, details=details)
    with term.request():
        stored = directory._answer() if rebuilt and directory.ended else None
        answer = stored or outcome._answer(directory._driver_scores)  # A full disk may have refused the results.

    closing = _closing_lines(ready, directory, pictures, has_report=report is not None)
    summary = directory.summary if rebuilt and directory.summary else outcome.summary()
    if answer.pooled and "pooled" in (stored_summary := directory.summary or {}):  # A step after play has added to it.
        summary = {**summary, "pooled": stored_summary["pooled"]}
    if without_budget is not None:
        closing += without_budget.closing_lines(answer)
    if ready.experiment.privacy.uses_recipe:
        summary = {**summary, "price_of_privacy": price_of_privacy(answer, without_budget)}
    if leak is not None:
        summary = {**summary, "leak": leak}
        answer = replace(answer, facts={**answer.facts, "leak": leak["sentence"]})
    _print_results(outcome, answer, summary, term, details=details)
    if directory._incomplete and not rebuilt:
        term.fail(f"not all results are stored; free disk space, then run: {_resume_command(directory)}", 1)
    for line in closing:
        progress.say(line)
    if report is not None:
        term.say(f"report: {report}")
    if refused:
        term.fail(f"free disk space, then run: nashgossip conclude {directory.path}", 1)


def _closing_lines(ready: Prepared, directory: Run, pictures: Sequence[Any], *, has_report: bool) -> list[str]:
    """Returns the lines that name the files of a run, and the next commands."""

    written = f"written to {directory.path}"
    command = "audit" if measures_leak(requests_in(directory.about), ready.experiment) else "report"
    files = Detail(
        f"{written}: records, summary.json, players.json", f"{written}; more: --details, nashgossip {command}"
    )
    lines: list[str] = [files, *(Detail(f"figure: {picture}") for picture in pictures)]
    if pictures and not has_report:
        lines[-1] = f"figure: {pictures[-1]}"
    audit = f"next: nashgossip audit {directory.path}"
    if ready.experiment.audit.batches:
        lines.append(audit)
    elif command == "audit":
        lines.append(Detail(audit))
    return lines


def _print_results(
    outcome: Outcome, answer: Answer, summary: Mapping[str, Any], term: Terminal, *, details: bool
) -> None:

    parts: list[Any]
    if details:
        parts = [run_summary(outcome, answer), "", player_table(outcome, term.width), ""]
    else:
        parts = [short_summary(answer)]
    if answer.pooled:
        summary = {**summary, "pooled_training": answer.pooled}
    term.answer(summary, parts)


@contextlib.contextmanager
def _exiting_on_failure(directory: Run, term: Terminal) -> Iterator[None]:
    """If the run fails in the block, the program exits with the message and the status of that kind of failure."""

    try:
        yield
    except ModelError as error:
        for note in getattr(error, "__notes__", ()):
            term.say(without_credentials(note), "dim")
        term.fail(f"{error}{_how_to_resume(directory)}", 1)
    except (TooLargeError, CheckpointError, RecordsError) as error:
        term.fail(str(error), 2)
    except (StartError, StorageError) as error:
        term.fail(str(error), 1)
    except KeyboardInterrupt, Interrupted:
        term.fail(f"interrupted{_how_to_resume(directory)}", INTERRUPTED)
    except Exception as error:
        if isinstance(error, ValueError) and not directory.has_records:  # e.g. a model that cannot be built
            term.fail(str(error), 2)
        logging.getLogger(__name__).debug("the run failed", exc_info=True)
        term.fail(f"the run failed: {error_text(error)}{_how_to_resume(directory)}", 1)


def _abandon(directory: Run, term: Terminal) -> None:
    """Ends the process at once, because a model blocks it after a stop signal."""
    term.console.show_cursor()  # the progress bar hides it
    with contextlib.suppress(typer.Exit):
        term.fail(f"interrupted{_how_to_resume(directory)}", INTERRUPTED)
    os._exit(INTERRUPTED)


def _how_to_resume(directory: Run) -> str:
    """Returns the end of the message about a run that has stopped early."""
    if not directory.resumable:
        return "; the run ended before its first record"
    command = _resume_command(directory)
    if not directory.has_records:
        return f"; a new run would spend ε again, so resume with: {command}"
    return f"; the records so far are in {directory.path}; resume with: {command}"


def _resume_command(directory: Run) -> str:

    return " ".join(["nashgossip resume", str(directory.path), *(f"--trust {name}" for name in trusted())])
