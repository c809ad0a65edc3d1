"""Fulfils the requests of a played run: plots, further baselines, the measured leak and the report."""

from collections.abc import Collection, Sequence
from typing import Any, NamedTuple

from ..evaluation.outcome import Outcome
from ..experiments.prepare import Prepared
from ..runs.directory import RunDirectoryError
from ..runs.driver_scores import keep_pooled_scores
from ..runs.progress import Progress
from ..runs.requests import Request
from ..runs.run import Run, read_run
from ..runs.session import Session
from ..runs.writer import RunWriter, unwritten
from ..storage.paths import RunPath
from .price_of_privacy import WithoutBudget


class Fulfilled(NamedTuple):
    """The outcome of a run, and the results of the steps that followed its play.

    Arguments:
        pictures, report: the paths of the plots and of the report.
        leak: the result of the attack.
        written: whether the storage accepted every file.
    """

    outcome: Outcome
    pictures: Sequence[Any]
    report: RunPath | None
    leak: dict[str, Any] | None
    written: bool


def fulfil(
    outcome: Outcome, session: Session, requests: Collection[Request], without_budget: WithoutBudget | None = None
) -> Fulfilled:
    """Takes the requested steps in the run directory of a session. A step that fails causes a warning."""
    ready, run, progress = session.ready, session.run, session.progress
    report = None
    leak = None
    with progress.finishing():
        # The plots come first, because an outcome that is rebuilt after a stop has no samples to draw.
        pictures, written = _draw(outcome, run, progress) if Request.PLOTS in requests else ((), True)
        written &= run.ended
        if Request.POOLED in requests:
            written &= _add_pooled(outcome, ready, run, progress)
        if without_budget is not None:
            written &= without_budget.add_scores(ready, run, progress)
        if Request.LEAK in requests:
            leak, accepted = _measure_leak(ready, run, progress)
            written &= accepted
        if Request.REPORT in requests and written:
            report, written = _write_report(run, progress)
        if written:
            RunWriter(run).mark_fulfilled()
            RunWriter(run).save()
    return Fulfilled(outcome, pictures, report, leak, written)


def _add_pooled(outcome: Outcome, ready: Prepared, run: Run, progress: Progress) -> bool:
    """Adds the pooled result, and returns False if the storage refused it.

    Any other failure is only a warning, because the game has its results.
    """
    progress.say("training one model on the rows of all players")
    try:
        keep_pooled_scores(run, ready, outcome)
    except Exception as error:
        progress.say(f"no pooled result: {type(error).__name__}: {error}", warning=True)
        return not isinstance(error, OSError)
    return True


def _measure_leak(ready: Prepared, run: Run, progress: Progress) -> tuple[dict[str, Any] | None, bool]:
    """Attacks the first messages, and returns the result and whether the storage accepted it."""
    from ..audits.quick_leak import quick_leak, unmeasured

    if stored := (run.summary or {}).get("leak"):
        return stored, True
    try:
        leak = quick_leak(ready.experiment, ready.game, run.folder)
    except Exception as error:  # The results must still be printed.
        leak = unmeasured(f"the attack failed ({type(error).__name__}: {error})")
    try:
        if leak is not None:
            RunWriter(run).write_leak(leak)
    except OSError as error:
        progress.say(unwritten("summary.json", error), warning=True)
        return leak, False
    return leak, True


def _draw(outcome: Outcome, run: Run, progress: Progress) -> tuple[Sequence[Any], bool]:
    """Writes the plots, and returns their paths and whether the storage accepted them."""
    from ..reports.figures import draw_run

    try:
        return draw_run(outcome, run.path), True
    except Exception as error:  # A plot that cannot be drawn is only a warning.
        progress.say(f"no figure: {type(error).__name__}: {error}", warning=True)
        return (), not isinstance(error, OSError)


def _write_report(run: Run, progress: Progress) -> tuple[RunPath | None, bool]:
    """Writes the report, and returns its path and whether the storage accepted it."""
    from ..reports.run_page import MOST_POINTS, write_run_report  # Other runs do not need these slow imports.

    try:
        return write_run_report(read_run(run.path, MOST_POINTS)), True
    except Exception as error:  # The results must still be printed.
        progress.say(f"no report: {type(error).__name__}: {error}", warning=True)
        return None, not isinstance(error, OSError | RunDirectoryError)
