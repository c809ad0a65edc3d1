"""The warnings about trials that a study does not compare on equal terms."""

import math
from collections.abc import Iterator, Sequence

from ....games.checks.privacy_caveats import FAITHFUL, REPEATABLE_NOISE
from ..columns.alone import leading_scores
from ..columns.clock_columns import IN_SIMULATED_TIME
from ..columns.column_checks import measure_columns, requested_columns
from ..columns.curves import TRAINING_TIME
from ..columns.trial_results import Result
from ..definition.study_file import StudyFile
from .budgets import budget_notes, budgets_of
from .defaults import default_notes
from .objective import trials_text
from .unlike import row_notes, window_notes

COMPARISON = "compare"
"""The name of a study that consists of finished runs."""

SECRET_NOISE = "secret_noise"
"""The key of a trial's result that says whether its privacy noise was secret. It is absent without a budget."""

_REMEDY = (
    "set network.example_time and use torch networks, because other personal models always train for free, as does "
    "continual training under a privacy budget"
)


def fairness_notes(study: StudyFile, results: Sequence[Result]) -> list[str]:
    """Returns the warnings about unequal rows, windows, simulated times and defaults, and about budgets."""
    results = sorted(results, key=lambda result: result["row"]["trial"])
    simulated = [result for result in results if result["row"].get("simulated_time") is not None]
    varied = list(study.vary)
    rows = [result["row"] for result in results]
    score, *_ = leading_scores(rows) or ["accuracy"]
    return [
        *row_notes(varied, results),
        *window_notes(varied, rows),
        *_free_training_notes(study, simulated),
        *_late_training_notes(study, simulated),
        *budget_notes(budgets_of(study.budget), results, varied, score),
        *default_notes(study, results),
        *_privacy_notes(results),
    ]


def _privacy_notes(results: Sequence[Result]) -> Iterator[str]:
    if any(result["row"].get("privacy_faithful") for result in results):
        yield FAITHFUL
    noises = {result.get(SECRET_NOISE) for result in results}
    if False in noises:
        yield REPEATABLE_NOISE
    elif True in noises:
        yield (
            "each trial spends ε again, so this study measures the cost of ε, but its results are not private; play "
            "private data once with `nashgossip run` or `run_data`"
        )


def _free_training_notes(study: StudyFile, results: Sequence[Result]) -> Iterator[str]:
    """Warns of personal models whose training takes no simulated time at all."""
    free = [result["row"] for result in results if _added_time(result) is None]
    if not free:
        return
    problem = f"{trials_text(list(study.vary), free)} train personal models in no time"
    if len(free) < len(results) and _compares_times(study):
        yield f"simulated times are not comparable: {problem}, whereas training takes time in the others; {_REMEDY}"
    elif any(budget.seconds < math.inf for budget in budgets_of(study.budget)):
        yield f"the budget leaves out training: {problem}; {_REMEDY}"


def _late_training_notes(study: StudyFile, results: Sequence[Result]) -> Iterator[str]:
    """Warns of compared columns that read the clock, which lacks the training that follows a measurement."""
    late = [result["row"] for result in results if _added_time(result)]
    others_train_in_moves = any(_added_time(result) == 0 for result in results)
    columns = _compared_clock_columns(study)
    if late and others_train_in_moves and columns:
        yield (
            f"the values of {' and '.join(columns)} leave out the training of personal models in "
            f"{trials_text(list(study.vary), late)}, but include training in other trials; budgets and accuracy "
            "curves include it in both"
        )


def _added_time(result: Result) -> float | None:
    """Returns the training time that a trial's clock lacks: 0 if its moves include it, and None if it is free."""
    if not result["row"].get("personal_models"):
        return 0.0  # The scored models are the generators, which train in their moves.
    # Nothing is claimed about a trial that has stored neither a curve nor its times.
    times = result["curve"].get(TRAINING_TIME, []) if result["curve"] else result.get(TRAINING_TIME, [0.0])
    return max((float(time) for time in times if time is not None), default=None)


def _compares_times(study: StudyFile) -> bool:
    axes = {figure.x or "simulated_time" for figure in study.figures.values() if figure.kind == "curves"}
    return study.budget is not None or "simulated_time" in axes or bool(_compared_clock_columns(study))


def _compared_clock_columns(study: StudyFile) -> list[str]:
    """Returns the columns of simulated times that a target, a figure, the objective or the claim asks for."""
    asked = {"time_to_target"}.intersection(measure_columns(study.measure))
    if study.name == COMPARISON:
        asked.add("simulated_time")
    asked.update(request.column for request in requested_columns(study) if not request.of_curves)
    return [column for column in IN_SIMULATED_TIME if column in asked]
