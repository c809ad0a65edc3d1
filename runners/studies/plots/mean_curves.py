"""The curves of several trials on a common grid, so that they can be averaged."""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

LARGEST = 1e150
"""The largest magnitude that can be drawn. The squares of larger numbers overflow."""

_GRID = 240
"""The number of grid points at which curves are interpolated before they are averaged."""


class Curve(NamedTuple):
    """One trial's curve: the positions `x`, `[points]`, and the `values` at these positions, `[columns, points]`."""

    x: NDArray[np.float64]
    values: NDArray[np.float64]


def trial_curves(table: pa.Table, x: str, columns: Sequence[str], *, log_x: bool, log_y: bool) -> dict[int, Curve]:
    """Returns the curve of each trial, keyed by trial number.

    A point is dropped if the axes cannot show it, and a trial is left out if no point remains.

    With `log_y`, a point is kept only if its value in the first column is positive. The values are not transformed.
    """
    trials = table.column("trial").to_numpy()
    points = np.array([table.column(name).to_pylist() for name in (x, *columns)], float)
    shown = (np.abs(points) <= LARGEST).all(axis=0) & ((points[0] > 0) | (not log_x)) & ((points[1] > 0) | (not log_y))
    if not shown.any():
        return {}
    numbers, starts = np.unique(trials[shown], return_index=True)  # the rows are ordered by trial
    parts = zip(numbers.tolist(), np.split(points[:, shown], starts[1:], axis=1), strict=True)
    return {trial: Curve(part[0], part[1:]) for trial, part in parts}


def common_grid(curves: Sequence[Curve], *, log: bool) -> NDArray[np.float64]:
    """Returns the x positions at which several curves are averaged.

    If all curves have the same positions, these are returned. Otherwise the result is a grid over the range that every
    curve covers. Curves that have one position each are averaged at their mean position.
    """
    if all(np.array_equal(curve.x, curves[0].x) for curve in curves):
        return curves[0].x
    if all(np.ptp(curve.x) == 0 for curve in curves):
        places = np.array([curve.x[0] for curve in curves])
        return np.array([np.exp(np.log(places).mean()) if log else places.mean()])
    start, end = max(curve.x.min() for curve in curves), min(curve.x.max() for curve in curves)
    grid: NDArray[np.float64] = (np.geomspace if log else np.linspace)(start, max(end, start), _GRID)
    return grid


def on_grid(curves: Sequence[Curve], grid: NDArray[np.float64], *, log: bool) -> NDArray[np.float64]:
    """Interpolates the first column of each curve at the grid positions, and returns `[curves, len(grid)]` values.

    With `log`, the logarithm of the column is interpolated and returned.
    """
    lines = [(x, np.log(values[0]) if log else values[0]) for x, values in curves]
    # Positions can repeat, as bytes do while nothing is sent, and interpolation would keep only the last value.
    return np.stack([y if np.array_equal(x, grid) else np.interp(grid, x, y) for x, y in lines])


def mean_band(curves: Sequence[Curve], grid: NDArray[np.float64], *, log: bool) -> list[NDArray[np.float64]]:
    """Averages the predicted bands of several curves on a grid.

    The three columns of each curve are a prediction, its lower limit and its upper limit. Returns the mean of each of
    these columns, as three arrays `[len(grid)]`.

    With `log`, the predictions are averaged geometrically. Because a limit may be 0, the limits are then averaged as
    multiples of the prediction.
    """
    middle = on_grid(curves, grid, log=log).mean(axis=0)
    limits = [[Curve(x, values[k : k + 1] / (values[0] if log else 1)) for x, values in curves] for k in (1, 2)]
    low, high = (on_grid(limit, grid, log=False).mean(axis=0) for limit in limits)
    return [np.exp(middle) * factor for factor in (1, low, high)] if log else [middle, low, high]
