"""The convergence plots of stored runs, and of several runs together."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import numpy as np

from ...answers.convergence_plot import Curves, draw_curves, draw_pooled
from ...answers.pictures import Panels, Picture, new_picture, plain_texts
from ...engines.clocks import Axis, shared_axis
from ...evaluation.outcome import Outcome
from ...runs.axes import timeline_of
from ...runs.run import Run, as_run
from ...storage.stored import Stored


def draw_convergence(run: Outcome | Stored, axis: Axis | None = None, *, ax: Panels | None = None) -> Picture | None:
    """Draws the distance to the equilibrium with its prediction, beside the regret or the distance to the pooled data.

    `run` is an `Outcome`, a `Run` or its directory. For `axis` and `ax` see `Outcome.draw_convergence`. The result is
    None if no distance was measured, or if the run has no record yet.
    """
    return draw_curves([_curves_of(_opened(run), axis)], ax=ax)


def draw_together(
    runs: Mapping[Any, Outcome | Stored], axis: Axis | None = None, *, ax: Panels | None = None
) -> Picture | None:
    """Draws the plot of `draw_convergence` for several runs by name, on their `shared_axis`."""
    opened = [_opened(run) for run in runs.values()]
    shared = shared_axis([run.clock for run in opened], axis)
    return draw_curves([_curves_of(run, shared) for run in opened], list(map(str, runs)), ax=ax)


@plain_texts
def draw_pooled_distance(run: Run, axis: Axis | None = None) -> Picture | None:
    """Draws the distance of black-box models to the pooled data, or returns None if it was not measured."""
    curves = _curves_of(run, axis)
    if curves.pooled is None or np.isnan(curves.pooled).all():
        return None
    figure, (panel,) = new_picture(4.6, 3.6)
    draw_pooled(panel, curves)
    return figure


def _opened(run: Outcome | Stored) -> Outcome | Run:
    return run if isinstance(run, Outcome) else as_run(run, most=2)  # The plot needs no rows of single players.


def _curves_of(run: Outcome | Run, axis: str | None) -> Curves:
    timeline = timeline_of(run, axis)
    if isinstance(run, Outcome):
        return Curves.of(run, timeline)
    finite = np.isfinite(run.column("error_rms")) & ~np.isinf(run.column("nash_gap"))
    times, errors, largest = (run.column(name)[finite] for name in ("time", "error_rms", "nash_gap"))
    band = None
    # Rows with an empty player name hold the aggregate over all players. In a branch they begin at the fork.
    if run.expected is not None and (rows := [row for row in run.expected.to_pylist() if row["player"] == ""]):
        at = [row["time"] for row in rows]
        rms, low, high = (
            np.interp(times, at, [row[k] for row in rows], np.nan, np.nan) for k in ("rms", "low", "high")
        )
        band = rms, low, high
    floor = None if run._learns_weights else run.floor
    curves = Curves(timeline, times, errors, largest, band=band, floor=floor, reference=run._reference)
    # An unfinished run has no summary yet, but black-box models never have a regret.
    is_mmd = np.isnan(largest).all() if run.summary is None else "mmd" in run.summary
    if not is_mmd:
        return curves
    pooled = run.column("pooled_mean")[finite], run.column("pooled_worst")[finite]
    return replace(curves, pooled=pooled, pooled_model=(run.summary or {}).get("pooled", {}).get("model"))
