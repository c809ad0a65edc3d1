"""Warns of figures, objectives, budgets and claims that ask for columns without values."""

from collections.abc import Iterator

from ....topology._support.values.mappings import only
from ..columns.alone import leading_scores
from ..columns.column_checks import measure_columns, requested_columns, with_known_means
from ..columns.declarations import is_prediction
from ..columns.measures.section import measures_at
from ..columns.trial_results import Result
from ..definition.study_file import StudyFile
from ..ranking.budgets import WITHIN, curve_behind
from ..rows import selects

_NEEDS = {
    "gain": "held-out or test rows, and play.baseline=true",
    "accuracy": "test rows (data.test_share), and a model that classifies (model.personal.kind)",
    "r2": "test rows (data.test_share), and a numeric target",
    "held_out": "held-out rows (data.holdout)",
}
"""What the columns need whose names begin with these words."""

_FOR_CURVES = "raise play.measurements, and for personal models set model.personal.curve=true"


def empty_column_warnings(study: StudyFile, result: Result) -> Iterator[str]:
    """Yields a warning for each requested column that the first successful trial has left empty."""
    row = result["row"]
    curve = result["curve"] or {}
    if study.objective is None and (study.budget or study.tune):
        score, *_ = leading_scores([row]) or ["accuracy"]
        study = study.model_copy(update={"objective": f"max:{score}_mean"})
    skipped = set(measure_columns(study.measure)) - set(measure_columns(measures_at(study.measure, row)))
    for who, column, where, of_curves in requested_columns(with_known_means(study, more=row)):
        # Figures show predictions only where there are some.
        if column in (*skipped, *study.vary) or is_prediction(column) or not selects(only(where, row), row):
            continue
        is_curve = of_curves or (study.budget and WITHIN in column)
        values = curve.get(curve_behind(column), ()) if is_curve else [row.get(column)]
        count = sum(value is not None for value in values)
        if count == 0:
            needs = "".join(f"; it needs {what}" for start, what in _NEEDS.items() if column.startswith(start))
            if is_curve and not study.curves:
                needs = "; leave out curves: false"
            yield f"the first trial has no value of {column} (for {who}){needs}"
        elif count == 1 and is_curve:
            yield f"the first trial has only the final value of {curve_behind(column)} (for {who}); {_FOR_CURVES}"
