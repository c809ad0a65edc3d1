"""Warns of figures, objectives, budgets and claims that ask for columns without values."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

from ....topology._support.values.mappings import only
from ..columns.column_checks import measure_columns, with_known_means
from ..columns.declarations import is_prediction
from ..columns.measures.section import measures_at
from ..columns.trial_results import Result
from ..definition.selection import selects
from ..definition.study_file import StudyFile
from ..planning.trials import Trial
from ..ranking.budgets import WITHIN, budgeted, budgets_of, curve_behind
from ..ranking.objective import Objective, setting_text
from .obstacles import Obstacles


class _Request(NamedTuple):
    """A column of the table or of the curves that a part of a study, `who`, needs at the points that match `where`."""

    who: str
    column: str
    of_curves: bool
    where: Mapping[str, Any]

    def covers(self, values: Mapping[str, Any]) -> bool:
        return selects(only(self.where, values), values)

    def problems(self, study: StudyFile, obstacles: Obstacles) -> Iterator[tuple[str, str]]:
        """Yields what is missing at a point, and why."""
        if self.of_curves and not study.curves:
            yield "no values", "curves is false; leave that key out"
        if reason := (obstacles.curves if self.of_curves else obstacles.table).get(self.column):
            yield "no values", reason
        if self.of_curves and (reason := obstacles.until_end.get(self.column)):
            yield "only the final value", reason


def empty_column_warnings(study: StudyFile, trials: Sequence[Trial], obstacles: Mapping[int, Obstacles]) -> list[str]:
    """Returns one warning for each obstacle to a column that a study asks for. `obstacles` is keyed by point."""
    points = {trial.point: trial.values for trial in trials}
    if any(one.measures_midway for one in obstacles.values()):  # The other points were given one value on purpose.
        obstacles = {p: one if one.measures_midway else replace(one, until_end={}) for p, one in obstacles.items()}
    found: dict[tuple[str, str, str], tuple[dict[str, None], set[int]]] = {}
    for request in _requests(with_known_means(study)):
        for point in (point for point, values in points.items() if request.covers(values)):
            for lack, reason in request.problems(study, obstacles[point]):
                askers, affected = found.setdefault((request.column, lack, reason), ({}, set()))
                askers[request.who] = None
                affected.add(point)
    messages = []
    for (column, lack, reason), (askers, affected) in found.items():
        example = setting_text(list(study.vary), points[min(affected)])
        some = (
            f" at {len(affected)} of {len(points)} settings (first: {example})" if len(affected) < len(points) else ""
        )
        who = " and ".join(filter(None, [", ".join([*askers][:-1]), [*askers][-1]]))
        messages.append(f"{who} will have {lack} of {column}{some}: {reason}")
    return messages


def unforeseen_warning(study: StudyFile, result: Result, obstacles: Obstacles) -> str | None:
    """Names the requested columns that a successful trial has left empty although no obstacle was known."""
    row, curve, empty = result["row"], result["curve"] or {}, {}
    skipped = set(measure_columns(study.measure)) - set(measure_columns(measures_at(study.measure, row)))
    default = "max:accuracy_mean" if row.get("r2_mean") is None else "max:r2_mean"
    for request in _requests(with_known_means(study, more=row), default):
        if request.column in skipped:
            continue
        values = curve.get(request.column, ()) if request.of_curves else [row.get(request.column)]
        foreseen = any(lack == "no values" for lack, _ in request.problems(study, obstacles))
        if request.covers(row) and not foreseen and all(value is None for value in values):
            empty[request.column] = f"{request.column} (for {request.who})"
    return f"the first trial has no value of {', '.join(empty.values())}; the study continues" if empty else None


def _requests(study: StudyFile, default_objective: str = "max:accuracy_mean") -> Iterator[_Request]:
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
