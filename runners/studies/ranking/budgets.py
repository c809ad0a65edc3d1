"""Budgets of bytes and simulated seconds, and the results that trials reach within them."""

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from statistics import fmean
from typing import Any

from ....agents.metrics.gains import LOSSES
from ....topology._support.units import Dimension, quantity, time_text
from ....topology._support.values.mappings import by_key
from ...reports.numbers import size_text
from ..columns.curves import MEASURED_CURVES, TRAINING_TIME, measured_columns
from ..columns.run_columns import DERIVED_SETTINGS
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

LEAST_USE = "least_use"
"""The optional key of a trial's result whose derived settings respect the budgets.

It holds the `bytes` and `seconds` that one move needs with the smallest messages that could be derived.
"""

_SCORES = {"accuracy": "accuracy", "auc": "AUC", "r2": "R²"}
"""The curves by which a study ranks by default, with their titles."""

_LIMITS: dict[str, Dimension] = {"bytes": "size", "seconds": "time"}

_FULL = 1 + 1e-12
"""The largest share of a budget that fits it, allowing for rounding."""

_ENOUGH = 0.8
"""A study warns if a trial's result was measured before this fraction of a budget was used."""

_CLEAR_DROP = 0.02
"""A study warns if the score at a budget is lower than an earlier one by more than this, on average over seeds."""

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
        return next((k for k in reversed(_measurements(curve)) if self._fits(curve, k)), None)

    def values_within(self, curve: _Curve, metric: str) -> list[float]:
        """Returns the values of a metric at the measurements that fit the budget, in their order."""
        return [value for k, value in enumerate(curve.get(metric, ())) if value is not None and self._fits(curve, k)]

    def _fits(self, curve: _Curve, k: int) -> bool:
        return self.share(curve, k) <= _FULL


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
            select = min if metric in LOSSES else max
            best = select(budget.values_within(curve, metric), default=None)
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
        affected = by_key((problem, trial["row"]) for trial in trials for problem in _problems(budget, trial, score))
        if rows := _at_low_points(budget, trials, score):
            problem = (
                f"end more than {100 * _CLEAR_DROP:g} points below their best earlier {_SCORES[score]}, so they may "
                f"oscillate or degrade; see {budget.column(f'best_{score}')}, or let the learning rate decay"
            )
            affected[problem] = rows
        notes += [f"budget of {budget}: {trials_text(varied, rows)} {problem}" for problem, rows in affected.items()]
    return notes


def _at_low_points(budget: Budget, trials: ReadOnlyRows, metric: str) -> list[Mapping[str, Any]]:
    """Returns the rows of the settings whose mean score at the budget is clearly below the mean of their best."""
    drops: dict[int, list[float]] = {}
    for trial in trials:
        if scores := budget.values_within(trial["curve"], metric):
            drops.setdefault(trial["row"]["point"], []).append(max(scores) - scores[-1])
    low = {point for point, of_seeds in drops.items() if fmean(of_seeds) > _CLEAR_DROP}
    return [trial["row"] for trial in trials if trial["row"]["point"] in low]


def _problems(budget: Budget, trial: Mapping[str, Any], score: str) -> Iterator[str]:
    row, curve = trial["row"], trial["curve"]
    measurements = _measurements(curve)
    k = budget.last_within(curve)
    scores = curve.get(score) or [None] * len(curve["time"])
    is_unscored = k is None or scores[k] is None
    enough = f"{100 * _ENOUGH:.0f} % of it"
    remedy = "raise play.measurements"
    if row.get("personal_models"):
        remedy += " (a final training also needs model.personal.curve=true)"

    if is_unscored and row.get("personal_models") == 0:
        yield "have no score within it, because no personal model was scored; training may have diverged"
    elif (is_unscored or curve["time"][k] == 0) and (cause := _why_no_move_fits(budget, trial)):
        yield f"have no score within it after an exchange, because {cause}"
    elif k is None or (is_unscored and scores[measurements[-1]] is not None):
        yield f"have no score within it; raise the budget, or {remedy}"
    elif budget.share(curve, k) >= _ENOUGH:
        return
    elif k != measurements[-1]:
        yield f"were last measured before they had used {enough}; {remedy}"
    elif not _is_cut_to_budget(budget, trial, k):
        yield f"ended before they had used {enough}; raise play.moves if they can improve"


def _is_cut_to_budget(budget: Budget, trial: Mapping[str, Any], k: int) -> bool:
    """Returns whether a trial with derived settings ends at point `k` because another move would exceed the budget."""
    moves = trial["curve"]["time"][k]
    return LEAST_USE in trial and bool(budget.share(trial["curve"], k) * (moves + 1) > moves)


def _why_no_move_fits(budget: Budget, trial: Mapping[str, Any]) -> str | None:
    """Returns the cause and its remedy if a single move exceeds the budget, which more measurements cannot help."""
    derived = trial["row"].get(DERIVED_SETTINGS) or ""
    if least := trial.get(LEAST_USE):
        if budget.allows(least["bytes"], least["seconds"]):
            return None
        used = _excess(budget, least["bytes"], least["seconds"])
        if "play.samples=" in derived:
            return f"one move needs {used} even with the smallest play.samples that can be derived; raise the budget"
    else:
        curve = trial["curve"]
        k = next((k for k, time in enumerate(curve["time"]) if time > 0), None)
        if k is None or curve["time"][k] > 1 or budget.share(curve, k) <= _FULL:
            return None
        used = _excess(budget, curve["bytes"][k], _elapsed(curve, k) or 0.0)
        if "play.samples=" in derived:
            return f"one move needs {used} with a play.samples that was not derived for this budget; give a smaller one"
    return f"one move needs {used}; raise the budget, or make moves cheaper, such as by a smaller play.samples"


def _excess(budget: Budget, size: float, seconds: float) -> str:
    """Formats the amounts that exceed their limits."""
    amounts = [size_text(size)] if size > budget.bytes else []
    if seconds > budget.seconds:
        amounts.append(time_text(seconds))
    return " and ".join(amounts)


def _measurements(curve: _Curve) -> list[int]:
    """Returns the indices of the points of a curve at which any metric was measured."""
    columns = [curve[name] for name in measured_columns(curve)]
    return [k for k, values in enumerate(zip(*columns, strict=True)) if any(value is not None for value in values)]


def _elapsed(curve: _Curve, k: int) -> float | None:
    """Returns the simulated time at which the models of a measurement are ready, or None without a simulated clock."""
    time = curve["simulated_time"][k] if "simulated_time" in curve else None
    return None if time is None else float(time + ((curve[TRAINING_TIME][k] or 0) if TRAINING_TIME in curve else 0))
