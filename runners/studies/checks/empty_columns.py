"""Warns of figures, objectives, budgets and claims that ask for columns without values."""

from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from ....topology._support.values.mappings import only
from ..columns.alone import leading_scores
from ..columns.column_checks import measure_columns, with_known_means
from ..columns.declarations import is_prediction
from ..columns.measures.section import measures_at
from ..columns.trial_results import Result
from ..definition.study_file import StudyFile
from ..ranking.budgets import WITHIN, budgeted, budgets_of, curve_behind
from ..ranking.objective import Objective
from ..rows import selects

_NEEDS = {
    "gain": "held-out or test rows, and play.baseline=true",
    "accuracy": "test rows (data.test_share), and a model that classifies (model.personal.kind)",
    "r2": "test rows (data.test_share), and a numeric target",
    "held_out": "held-out rows (data.holdout)",
}
"""What the columns need whose names begin with these words."""

_FOR_CURVES = "raise play.measurements, and for personal models set model.personal.curve=true"


class _Request(NamedTuple):
    """A column of the table or of the curves that a part of a study, `who`, needs at the points that match `where`."""

    who: str
    column: str
    of_curves: bool
    where: Mapping[str, Any]


def empty_column_warnings(study: StudyFile, result: Result) -> Iterator[str]:
    """Yields a warning for each requested column that the first successful trial has left empty."""
    row = result["row"]
    curve = result["curve"] or {}
    skipped = set(measure_columns(study.measure)) - set(measure_columns(measures_at(study.measure, row)))
    score, *_ = leading_scores([row]) or ["accuracy"]
    default = f"max:{score}_mean"
    for who, column, of_curves, where in _requests(with_known_means(study, more=row), default):
        if column in skipped or not selects(only(where, row), row):
            continue
        values = curve.get(column, ()) if of_curves else [row.get(column)]
        count = sum(value is not None for value in values)
        if count == 0:
            needs = "".join(f"; it needs {what}" for start, what in _NEEDS.items() if column.startswith(start))
            if of_curves and not study.curves:
                needs = "; leave out curves: false"
            yield f"the first trial has no value of {column} (for {who}){needs}"
        elif count == 1 and of_curves:
            yield f"the first trial has only the final value of {column} (for {who}); {_FOR_CURVES}"


def _requests(study: StudyFile, default_objective: str) -> Iterator[_Request]:
    budgets, asked = budgets_of(study.budget), list[_Request]()
    if study.objective is not None or budgets or study.tune is not None:
        objective = budgeted(Objective.parse(study.objective or default_objective), budgets)
        who = "the objective" if study.objective is not None else "the default objective"
        asked.append(_Request(who + " within the budget" * bool(budgets), objective.column, False, {}))
    for name, figure in study.figures.items():
        columns = [column for column in (figure.x, *figure.y) if column not in ("", *study.vary)]
        asked += [_Request(f"figure {name!r}", column, figure.kind == "curves", figure.where) for column in columns]
    asked += [_Request("the claim", one.of, False, one.where) for one in (study.claim.expected if study.claim else ())]
    for request in asked:
        if budgets and WITHIN in request.column:
            yield request._replace(column=curve_behind(request.column), of_curves=True)
        elif not is_prediction(request.column):  # Figures show predictions only where there are some.
            yield request
