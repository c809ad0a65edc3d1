"""Fulfils the requests of a played run: plots, further baselines, the measured leak and the report."""

from collections.abc import Collection, Sequence
from typing import Any, NamedTuple

from ...topology._support.phrases import Detail, error_text
from ..evaluation.outcome import Outcome
from ..experiments.prepare import Prepared
from ..experiments.without_budget import is_cheap
from ..runs.directory import RunDirectoryError
from ..runs.driver_scores import keep_pooled_scores, keep_scores_without_budget
from ..runs.optional_steps import OptionalSteps
from ..runs.provenance import FORKS, Request
from ..runs.run import Run, read_run
from ..runs.session import Session
from ..runs.writer import RunWriter
from ..storage.paths import RunPath
from .price_of_privacy import WithoutBudget


class Fulfilled(NamedTuple):
    """The outcome of a run, and the results of the steps that followed its play.

    Arguments:
        pictures, report: the paths of the plots and of the report.
        leak: the result of the attack.
        refused: whether the storage refused a file.
    """

    outcome: Outcome
    pictures: Sequence[Any]
    report: RunPath | None
    leak: dict[str, Any] | None
    refused: bool


def fulfil(
    outcome: Outcome, session: Session, requests: Collection[Request], without_budget: WithoutBudget | None = None
) -> Fulfilled:
    """Takes the requested steps in the run directory of a session. A step that fails causes a warning."""
    ready, run, progress = session.ready, session.run, session.progress
    optional = OptionalSteps(progress.say, refused=not run.ended)
    pictures: Sequence[Any] = ()
    report = None
    leak = None
    with progress.finishing():
        # The plots come first, because an outcome that is rebuilt after a stop has no samples to draw.
        if Request.PLOTS in requests:
            from ..reports.figures import draw_run, redraw_convergence  # Each step imports its own slow modules.

            with optional.attempt("no figure"):
                pictures = draw_run(outcome, run.path, run if FORKS in run.about else None)
        if Request.POOLED in requests:
            progress.say("training one model on the rows of all players")
            with optional.attempt("no pooled result"):
                keep_pooled_scores(run, ready, outcome)
                if pictures and outcome.mmd is not None:
                    redraw_convergence(run.path)
        if without_budget is not None and is_cheap(ready):
            progress.say(Detail("playing the same game without a privacy budget, for its scores only"))
            with optional.attempt("no score without a budget"):
                keep_scores_without_budget(run, without_budget.experiment, ready)
        if Request.LEAK in requests:
            leak = _measure_leak(ready, run, optional)
        if Request.REPORT in requests and not optional.refused:
            from ..reports.run_page import MOST_POINTS, write_run_report

            with optional.attempt("no report", RunDirectoryError):
                report = write_run_report(read_run(run.path, MOST_POINTS))
        if not optional.refused:
            RunWriter(run).mark_fulfilled()
            RunWriter(run).save()
    return Fulfilled(outcome, pictures, report, leak, optional.refused)


def _measure_leak(ready: Prepared, run: Run, optional: OptionalSteps) -> dict[str, Any] | None:
    """Attacks the first messages, and stores and returns the result."""
    from ..audits.quick_leak import quick_leak, unmeasured

    leak: dict[str, Any] | None = (run.summary or {}).get("leak")
    if leak:
        return leak
    try:
        leak = quick_leak(ready.experiment, ready.game, run.folder)
    except Exception as error:  # The results must still be printed.
        leak = unmeasured(f"the attack failed ({error_text(error)})")
    if leak is not None:
        with optional.attempt("summary.json cannot be written"):
            RunWriter(run).add_to_summary(leak=leak)
    return leak
