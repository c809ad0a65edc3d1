"""Budgets of bytes and simulated seconds, and the results that trials reach within them."""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ....agents.metrics.gains import LOSSES
from ....topology._support.units import Dimension, quantity, time_text
from ....topology._support.values.mappings import by_key
from ...reports.numbers import size_text
from ..columns.curves import MEASURED_CURVES, TRAINING_TIME, measured_columns
from ..rows import ReadOnlyRows
from .objective import Objective, trials_text

WITHIN = "_within_"
"""The text between the name of a metric and the name of a budget in a column, as in `accuracy_within_small`."""

BEST_OF = {
    "best_accuracy": "accuracy",
    "best_auc": "auc",
    "best_r2": "r2",
    "best_rmse": "rmse",
    "best_held_out": "held_out",
    "best_bits_per_byte": "bits_per_byte",
}
"""The names of the best values within a budget, each with its curve."""


_LIMITS: dict[str, Dimension] = {"bytes": "size", "seconds": "time"}

_FULL = 1 + 1e-12
"""The largest share of a budget that fits it, allowing for rounding."""

_ENOUGH = 0.8
"""A study warns if a trial's result was measured before this fraction of a budget was used."""


_Curve = Mapping[str, Sequence[Any]]


@dataclass(frozen=True)
class Budget:
    """A limit on the delivered bytes of all players, on the simulated seconds, or on both. No limit is infinite."""

    name: str
    bytes: float = math.inf
    seconds: float = math.inf

    def __str__(self) -> str:
        limits = [size_text(self.bytes)] if self.bytes < math.inf else []
        return " and ".join([*limits, *([time_text(self.seconds)] if self.seconds < math.inf else [])])

    def column(self, metric: str) -> str:
        """Returns the name of the column that holds a curve's value within this budget."""
        return f"{metric}{WITHIN}{self.name}"

    def share(self, curve: _Curve, k: int) -> float:
        """Returns the fraction of the tighter limit that a trial had used at point `k` of its curve."""
        seconds = _elapsed(curve, k) if self.seconds < math.inf else 0.0
        return max(float(curve["bytes"][k]) / self.bytes, math.inf if seconds is None else seconds / self.seconds)

    def allows(self, size: float, seconds: float) -> bool:
        """Returns whether these bytes and simulated seconds fit the budget."""
        return max(size / self.bytes, seconds / self.seconds) <= _FULL

    def last_within(self, curve: _Curve) -> int | None:
        """Returns the index of the last measurement of a curve that fits the budget, or None if none does."""
        return next((k for k in reversed(_measurements(curve)) if self.share(curve, k) <= _FULL), None)


def budgets_of(section: Mapping[str, Any] | None) -> list[Budget]:
    """Parses the key `budget` of a study, which holds the limits of one budget, or several budgets by name.

    Raises:
        ValueError: a budget has no limit, or a limit is unknown, not positive, or in a wrong unit.

    >>> [(one.name, str(one)) for one in budgets_of({"bytes": "100 MB", "seconds": "2 min"})]
    [('budget', '100 MB and 2 min')]
    """
    if section is None:
        return []
    named = bool(section) and all(isinstance(limits, Mapping) for limits in section.values())
    budgets = []
    for name, limits in (section if named else {"budget": section}).items():
        if not limits or not limits.keys() <= _LIMITS.keys():
            raise ValueError(
                f"{dict(limits)!r:.60} is no budget, expected bytes, seconds or both, such as {{bytes: 100 MB}}, or "
                "several such budgets by name"
            )
        numbers = {key: quantity(value, _LIMITS[key], key) for key, value in limits.items()}
        for key, number in numbers.items():
            if isinstance(number, bool) or not isinstance(number, int | float) or not 0 < number < math.inf:
                raise ValueError(f"{key} is {limits[key]!r:.60}, expected a finite number above 0")
        budgets.append(Budget(name, **numbers))
    return budgets


def budget_columns(budgets: Sequence[Budget], curve: _Curve | None) -> dict[str, Any]:
    """Returns a trial's metrics at the last measurement within each budget, and the bytes and time used until then.

    The columns of `BEST_OF` hold the best measurement within each budget.
    """
    if not curve:
        return {}
    columns: dict[str, Any] = {}
    for budget in budgets:
        k = budget.last_within(curve)
        columns |= {budget.column(name): None if k is None else curve[name][k] for name in measured_columns(curve)}
        columns[budget.column("bytes")] = None if k is None else curve["bytes"][k]
        columns[budget.column("time")] = None if k is None else _elapsed(curve, k)
        for name, metric in BEST_OF.items():
            values = enumerate(curve.get(metric, ()))
            fitting = [value for at, value in values if value is not None and budget.share(curve, at) <= _FULL]
            best = (min if metric in LOSSES else max)(fitting, default=None)
            columns.setdefault(budget.column(name), best)  # A player metric of the user may have this name.
    return columns


def curve_behind(column: str) -> str:
    """Returns the curve from which a column within a budget is read.

    >>> curve_behind("accuracy_within_small"), curve_behind("best_accuracy_within_small")
    ('accuracy', 'accuracy')
    """
    name = column.partition(WITHIN)[0]
    return BEST_OF.get(name, name)


def budgeted(objective: Objective, budgets: Sequence[Budget]) -> Objective:
    """Returns the objective that ranks by the same metric within the first budget, unless it names a budget itself.

    >>> str(budgeted(Objective.parse("max:accuracy_mean"), [Budget("small", bytes=1e6)]))
    'max:accuracy_within_small'
    """
    if not budgets or WITHIN in objective.column:
        return objective
    column = objective.column
    metric = next((name for name in MEASURED_CURVES if column in (f"mean_{name}", f"{name}_mean")), column)
    return Objective(budgets[0].column(metric), objective.maximise)


def budget_notes(budgets: Sequence[Budget], results: ReadOnlyRows, varied: Sequence[str], score: str) -> list[str]:
    """Returns warnings about the settings whose trials a budget does not compare on equal terms in a score."""
    trials = [result for result in results if result["curve"]]
    notes = []
    for budget in budgets:
        affected = by_key((problem, trial["row"]) for trial in trials if (problem := _problem(budget, trial, score)))
        notes += [f"budget of {budget}: {trials_text(varied, rows)} {problem}" for problem, rows in affected.items()]
    return notes


def _problem(budget: Budget, trial: Mapping[str, Any], score: str) -> str | None:
    """Returns why a trial's result does not stand for the whole budget, with the remedy, or None if it does."""
    curve = trial["curve"]
    k = budget.last_within(curve)
    scores = curve.get(score) or [None] * len(curve["time"])
    is_unscored = k is None or scores[k] is None
    if is_unscored and trial["row"].get("personal_models") == 0:
        return "have no score within it, because no personal model was scored; training may have diverged"
    remedy = "raise play.measurements (a final training also needs model.personal.curve=true)"
    if k is None or curve["time"][k] == 0 or (is_unscored and scores[_measurements(curve)[-1]] is not None):
        return f"have no score within it after an exchange; raise the budget, lower play.samples, or {remedy}"
    used = budget.share(curve, k)
    if used >= _ENOUGH:
        return None
    if k != _measurements(curve)[-1]:
        return f"were last measured before they had used {100 * _ENOUGH:.0f} % of it; {remedy}"
    if used + used / curve["time"][k] > 1:  # Another move would exceed the budget.
        return None
    return f"ended before they had used {100 * _ENOUGH:.0f} % of it; raise play.moves if they can improve"


def _measurements(curve: _Curve) -> list[int]:
    """Returns the indices of the points of a curve at which any metric was measured."""
    columns = [curve[name] for name in measured_columns(curve)]
    return [k for k, values in enumerate(zip(*columns, strict=True)) if any(value is not None for value in values)]


def _elapsed(curve: _Curve, k: int) -> float | None:
    """Returns the simulated time at which the models of a measurement are ready, or None without a simulated clock."""
    time = curve["simulated_time"][k] if "simulated_time" in curve else None
    return None if time is None else float(time + ((curve[TRAINING_TIME][k] or 0) if TRAINING_TIME in curve else 0))
