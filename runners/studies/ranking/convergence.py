"""The time and the bytes with which trials reach a distance to the pooled data that is the same for all settings."""

from collections.abc import Collection, Iterator
from dataclasses import dataclass
from typing import final

import numpy as np
import pyarrow as pa

from ....games.theory.graph_design.mixing import held
from ....topology._support.values.mappings import by_key
from ...convergence.forecast.expected_run import common_target, first_at
from ...engines.clocks import shared_axis
from ..columns.clock_columns import clocks_of
from ..columns.curves import trial_curves
from ..columns.titles import distance_units
from ..definition.study_file import StudyFile
from ..definition.varied_keys import changed_keys
from ..rows import Rows, rows_by

POOLED = "pooled_mean"
TIME_TO_POOLED = "time_to_pooled"
BYTES_TO_POOLED = "bytes_to_pooled"

_SETTLED = 0.1
"""The relative change in the last quarter of a run up to which the distance to the pooled data has settled."""


@final
@dataclass(frozen=True)
class Approach:
    """How the trials of a study approach the pooled data.

    Arguments:
        trials: their rows, with `TIME_TO_POOLED` and `BYTES_TO_POOLED` in those that reach the target.
        target: the distance to reach, or None if none was given and no setting comes nearer at all.
        unit: the unit of the times, on the axis that all clocks share.
    """

    trials: Rows
    target: float | None
    unit: str

    @staticmethod
    def of(trials: Rows, curves: pa.Table | None, target: float | None, failed: Collection[int]) -> Approach:
        """Times the successful trials of a study. The `failed` points have no part in the default target."""
        clocks = clocks_of(trials)
        axis = shared_axis(clocks)
        clock = next(iter(clocks))
        unit = {"moves": "moves per player", "time": clock.time_unit}.get(axis, clock.duration_unit)
        found = {} if curves is None else trial_curves(curves, axis, [POOLED, "bytes"])
        rows = [dict(row) for row in trials]
        # Isolated players would always need the fewest bytes.
        timed = [row for row in rows if row["trial"] in found and found[row["trial"]].values[1].any()]
        if target is None:
            ways = []
            for (point,), seeds in rows_by(timed, "point").items():
                distances = [found[row["trial"]].values[0] for row in seeds]
                if point not in failed:
                    ways.append((min(one[0] for one in distances), max(one[-1] for one in distances)))
            target = common_target(ways) if ways else None
        for row in timed:
            times, (distances, sizes) = found[row["trial"]]
            if target is not None and (record := first_at(held(distances), target)) is not None:
                row[TIME_TO_POOLED] = float(times[record])
                row[BYTES_TO_POOLED] = float(sizes[record])
        return Approach(rows, target, unit)


def why_incomparable(study: StudyFile, trials: Rows) -> str | None:
    """Returns why the distances of these trials to the pooled data cannot be compared, or None if they can."""
    if all(row.get("pooled_first") is None for row in trials):
        return "no trial has recorded it"
    if len(distance_units(trials)) > 1:
        return "black-box models and exponential families measure it in different units"
    if any(key.startswith("privacy") for key in changed_keys(study)):
        return "first messages stand for the pooled data under a privacy budget, and the budgets differ"
    return None


def pooled_caveats(study: StudyFile, trials: Rows, curves: pa.Table | None) -> Iterator[str]:
    """Yields notes on what a ranking by the distance to the pooled data does not show."""
    if any(row.get("privacy_budgets") and row.get("mmd_first") is not None for row in trials):
        yield "under a privacy budget, first messages stand for the pooled data, so the noise is left out"
    else:
        yield "the distance to the pooled data includes the error of the models"
    if any(key.startswith("gossip.send") for key in changed_keys(study)):
        yield "all distances are measured on the rows that gossip.send returns"
    if study.budget:
        yield "the way to the pooled data is also measured beyond the budget"
    points = {row["trial"]: row["point"] for row in trials}
    ends = {} if curves is None else trial_curves(curves, "time", [POOLED])
    changes = by_key(
        (points[trial], np.log(values[-1] / values[(3 * len(values) - 4) // 4]))
        for trial, (_, (values,)) in ends.items()
        if trial in points and values.all()
    )
    if any(abs(np.mean(of_seeds)) > _SETTLED for of_seeds in changes.values()):
        yield "the distance to the pooled data had not settled, so longer runs may rank differently; set play.moves"
