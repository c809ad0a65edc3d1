"""Finds the centre and the scale of each column within a privacy budget, in rounds."""

import math

import numpy as np

from ....games.releases.queries import Queries
from ...models.protocol import Array, Mask
from .centres import find_centre
from .frame import Frame
from .magnitudes import log_magnitudes, median_logs, sparse_log_magnitudes
from .sums import (
    share_for,
    usual_octave,
)

_ROUNDS, _MOST_BEFORE_ROUND = 14, 0.45
"""The most rounds, and the share of the budget after which no further one begins."""

_FEWEST_ROWS = 8.0
"""With fewer than this many times σ rows, a search would only follow its noise."""

_ROWS_WITHOUT_BOUNDS = 32.0
"""With fewer than this many times σ rows, a search without bounds usually misses columns of different magnitudes."""

_SHIFTED, _OCTAVES_OFF = 0.3, 1.0
"""A column is searched again if its centre has moved by `_SHIFTED` scales, and its scale is this many octaves off."""

_ONE_SIDED, _SIDE_NOISE, _SIDE_SHARE = 0.62, 0.12, 0.015
"""The mean sign of the values at which a centre lies outside of them, its wanted noise, and its largest share."""

_ALL_SHIFTED = 0.1
"""Rows that end up this close to their centre, in scales, had a large offset in every column."""

_DEVIATION_PER_MAGNITUDE = 1.9
"""The standard deviation of a Gaussian, divided by the geometric mean of its distances from the centre."""


def rows_to_locate(sigma: float) -> int:
    """Returns the number of rows that `locate` needs for columns without bounds, given the noise multiplier σ."""
    return math.ceil(_ROWS_WITHOUT_BOUNDS * sigma)


def locate(x: Array, rows: int, declared: Frame, resolution: Array, queries: Queries) -> Frame:
    """Returns the centres and the scales of the columns.

    A round finds the magnitude of each column's non-zero values around its centre, and then a new centre. Only the
    columns whose centre has moved far, or is still outside of their values, take part in the next round. A sparse
    column therefore keeps the magnitude of its values as its scale, and any other gets about its standard deviation.

    Arguments:
        x: the private rows, `[n, d]`, with NaN for missing values.
        rows: their public number.
        declared: the frame that follows from declared bounds, with NaN in the other columns.
        resolution: the smallest scale of each column, `[d]`.
    """
    centre = np.nan_to_num(declared.centre)
    scale = declared.scale.copy()
    if (unknown := np.isnan(scale)).any():
        scale[unknown] = 2 ** usual_octave(median_logs(x[:, unknown]), rows, queries)
    scale = np.maximum(scale, resolution)
    if rows < _FEWEST_ROWS * queries.sigma:
        return Frame(centre, scale)
    for estimate in (log_magnitudes, sparse_log_magnitudes):
        u = Frame(centre, scale).standardised(x)
        scale = np.maximum(scale * 2 ** estimate(u, rows, queries), resolution)

    active = np.arange(x.shape[1])
    for round_ in range(_ROUNDS):
        frame = Frame(centre[active], scale[active])
        shift, radius = find_centre(frame.compressed(x[:, active]), rows, np.sqrt(len(active)), queries)
        centre[active], scale[active] = frame.expanded(shift)
        spread = radius / np.sqrt(len(active))
        if spread < _ALL_SHIFTED:
            scale[active] = np.maximum(spread * scale[active], resolution[active])
        if queries.spent > _MOST_BEFORE_ROUND:
            break

        has_moved = np.abs(shift) > _SHIFTED
        is_candidate = (has_moved | (round_ > 0)) & (scale[active] > resolution[active])
        is_outside = np.zeros(len(active), bool)
        is_outside[is_candidate] = _is_outside(centre[active[is_candidate]], x[:, active[is_candidate]], rows, queries)
        is_unsettled = is_candidate & (has_moved | is_outside)
        active, is_outside = active[is_unsettled], is_outside[is_unsettled]
        if not len(active):
            break

        u = Frame(centre[active], scale[active]).standardised(x[:, active])
        deviation = _DEVIATION_PER_MAGNITUDE * 2 ** log_magnitudes(u, rows, queries)
        is_unsettled = is_outside | (np.abs(np.log2(deviation)) > _OCTAVES_OFF)
        active = active[is_unsettled]
        scale[active] = np.maximum(scale[active] * deviation[is_unsettled], resolution[active])
        if not len(active):
            break
    return Frame(centre, scale)


def _is_outside(centre: Array, x: Array, rows: int, queries: Queries) -> Mask:
    """Returns which columns have nearly all their non-zero values on one side of the centre, if that is cheap."""
    bound = np.sqrt(len(centre))
    share = share_for(queries, rows, _SIDE_NOISE / max(bound, 1), _SIDE_SHARE)
    if not len(centre) or bound * queries.deviation(share) / rows > 2 * _SIDE_NOISE:
        return np.zeros(len(centre), bool)
    signs = np.nan_to_num(np.sign(x - centre)) * (x != 0)
    filled = np.full(len(centre), float(rows))
    if share < _SIDE_SHARE / 4:  # Columns with many missing values need their own number of rows.
        share = min(4 * share, queries.left / 4)
        filled = queries.total(np.isfinite(x).astype(np.float64), bound, share).clip(rows / 4, rows)
    return np.asarray(np.abs(queries.total(signs, bound, share)) > _ONE_SIDED * filled)
