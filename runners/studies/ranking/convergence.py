"""The times in which trials approach their equilibrium, and the sentences of a study's answer on them."""

from collections.abc import Sequence

import numpy as np
import pyarrow as pa

from ....games.families.base import Array
from ....topology._support.values.mappings import by_key
from ...answers.wording import amount_text
from ...convergence.forecast.expected_run import QUARTER, first_at
from ...engines.clocks import shared_axis
from ..columns.clock_columns import clocks_of
from ..columns.curves import MIXED, trial_curves
from ..rows import Rows, rows_by
from .differences import Comparisons
from .mean_tests import LEVEL
from .objective import setting_text

TO_QUARTER = "time_to_quarter"
"""The time until the distance to the equilibrium has fallen to a quarter."""

TO_HALF_MIXED = "time_to_half_mixed"
"""The time until the source shares have come half of the way to their equilibrium."""

_SETTLED = 0.1
"""The relative change in the last quarter of a run up to which the distance to the pooled data has settled."""

_EVENTS = {
    TO_QUARTER: "The distance to the equilibrium falls to a quarter",
    TO_HALF_MIXED: "The shares of the sites' data come half of the way to their equilibrium",
}

_NEVER = {
    TO_QUARTER: "Every setting has a trial whose distance to the equilibrium never falls to a quarter.",
    TO_HALF_MIXED: "Every setting has a trial whose shares of the sites' data never come half of the way.",
}

_AT_EQUILIBRIUM = "starts_at_equilibrium"

_ZERO = 1e-9
"""A predicted distance below this value is zero up to rounding. The measured distances are then only noise."""


def with_times(trials: Rows, curves: pa.Table | None) -> Rows:
    """Returns the rows of trials with `TO_QUARTER` and `TO_HALF_MIXED`, on the axis that their clocks share.

    A time is None if the trial never gets that far. It is left out if the trial lacks the curve, or starts at its
    equilibrium. The shares are timed only if a distance never falls to a quarter, as when the model's error dominates.
    """
    if curves is None or not trials:
        return trials
    axis = shared_axis(clocks_of(trials))
    predicted = trial_curves(curves, axis, ["predicted_error_rms"])
    at_equilibrium = {trial for trial, curve in predicted.items() if curve.values[0, 0] < _ZERO}
    unranked = {row["point"] for row in trials if row["trial"] in at_equilibrium}
    rows = [row | {_AT_EQUILIBRIUM: row["point"] in unranked} for row in trials]
    ranked = {row["trial"]: row for row in rows if not row[_AT_EQUILIBRIUM]}

    for trial, (times, (distances,)) in trial_curves(curves, axis, ["error_rms"]).items():
        if trial in ranked and len(times) > 1 and distances[0] > 0:
            ranked[trial][TO_QUARTER] = _time_at(times, distances, QUARTER * distances[0])
    if misses_quarter(rows):
        for trial, (times, (progress,)) in trial_curves(curves, axis, [MIXED]).items():
            if trial in ranked:
                ranked[trial][TO_HALF_MIXED] = _time_at(times, 1 - progress, 0.5)
    return rows


def _time_at(times: Array, distances: Array, target: float) -> float | None:
    record = first_at(distances, target)
    return None if record is None else float(times[record])


def misses_quarter(trials: Rows) -> bool:
    """Returns whether the distance of a trial never falls to a quarter, given the result of `with_times`."""
    return any(row[TO_QUARTER] is None for row in trials if TO_QUARTER in row)


def pooled_caveats(trials: Rows, curves: pa.Table | None) -> list[str]:
    """Returns sentences on what a ranking by the distance to the pooled data does not show."""
    sentences = ["The distance to the pooled data includes the error of the models."]
    if any(row.get("privacy_budgets") and row.get("mmd_first") is not None for row in trials):
        sentences = ["Under a privacy budget, first messages stand for the pooled data, so the noise is left out."]
    points = {row["trial"]: row["point"] for row in trials}
    ends = {} if curves is None else trial_curves(curves, "time", ["pooled_mean"])
    changes = by_key(
        (points[trial], np.log(values[-1] / values[(3 * len(values) - 4) // 4]))
        for trial, (_, (values,)) in ends.items()
        if trial in points and values.all()
    )
    if any(abs(np.mean(of_seeds)) > _SETTLED for of_seeds in changes.values()):
        sentences.append("It had not settled, so longer runs may rank the settings differently; set play.moves.")
    return sentences


def convergence_sentences(varied: Sequence[str], trials: Rows) -> list[str]:
    """Ranks the settings by each of their times, and counts the converged trials.

    `trials` is the result of `with_times` for the settings that may be ranked. There is no sentence unless two settings
    have a distance.
    """
    sentences = [sentence for name in _EVENTS for sentence in _speed_sentences(name, varied, trials)]
    if not sentences:
        return []
    unranked = [row for row in trials if row[_AT_EQUILIBRIUM]]
    if unranked:
        others = " and in other settings" if len(rows_by(unranked, "point")) > 1 else ""
        setting = setting_text(varied, unranked[0])
        sentences.append(f"With {setting}{others}, the players start at their equilibrium, so there is no speed.")
    outcomes = [row["outcome"] for row in trials]
    return [*sentences, f"The verdict is `converged` in {outcomes.count('converged')} of {len(outcomes)} trials."]


def _speed_sentences(column: str, varied: Sequence[str], trials: Rows) -> list[str]:
    """Names the fastest setting by one of the times, and compares it with the next two."""
    points = rows_by([row for row in trials if column in row], "point")
    if len(points) < 2:
        return []
    complete = [row for rows in points.values() if all(one[column] is not None for one in rows) for row in rows]
    comparisons = Comparisons.of(complete, column)
    reached = comparisons.settings
    names = {row["point"]: setting_text(varied, row) for row in complete}
    if not reached:
        return [_NEVER[column]]

    clocks = clocks_of(trials)
    clock = next(iter(clocks))
    unit = {"moves": "moves per player", "time": clock.time_unit}.get(shared_axis(clocks), clock.duration_unit)
    times = {point: f"{amount_text(values.mean, '.3g')} {unit}" for point, values in reached.items()}
    first, *others = sorted(reached, key=lambda point: reached[point].mean)
    how = "first" if others else "in every trial only"
    sentences = [f"{_EVENTS[column]} {how} with {names[first]}, after {times[first]}."]
    for other in others[:2]:
        p = comparisons.difference(other, first).adjusted_p
        if p is None:
            finding = "one seed cannot show whether that is chance"
        else:
            finding = f"the difference from the first is {'' if p <= LEVEL else 'not '}significant"
        sentences.append(f"With {names[other]} it takes {times[other]}; {finding}.")
    if len(reached) < len(points):
        sentences.append(f"In {len(points) - len(reached)} of {len(points)} settings, not every trial gets that far.")
    return sentences
