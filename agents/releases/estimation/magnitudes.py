"""Finds the binary logarithm of each column's magnitude within a privacy budget."""

import numpy as np

from ....games.releases.queries import Queries
from ...models.protocol import Array
from .levels import denoised_levels
from .sums import (
    CHEAP,
    MOST_SPENT,
    MOST_STEPS,
    common_part,
    plausible_step,
    share_for,
    signal_variance,
    typical_norm,
)

_TEST_POWER, _TEST_SHARE, _MAGNITUDE_SHARE = 30.0, 0.04, 0.06
"""The precision of the first step towards the magnitudes, its largest share, and that of the further steps."""

_PRECISE_ENOUGH, _FAR_OCTAVES = 0.15, 3.0
"""The variance, in octaves, at which magnitudes are known, and the common error after which a step is repeated."""

_FEW_COLUMNS = 8
"""Up to so many columns always get their own magnitudes. That is cheap, and a test would miss their differences."""

_SMALL_STEP = 0.5
"""A step is small if no magnitude moves by more than these octaves."""

_SPARSE_NOISE, _SPARSE_SHARES = 0.025, (0.012, 0.05)
"""The noise of a column's share of non-zero values, and a query's largest share, usually and if scales are far off."""


def log_magnitudes(u: Array, rows: int, queries: Queries) -> Array:
    """Returns the mean binary logarithm of the non-zero magnitudes in each column.

    If there are many columns, a cheap first step tests whether they differ. If they do not, all get the same value.
    """
    d = u.shape[1]
    logs = _logs(u)
    estimate = np.zeros(d)
    measured = np.zeros(d)
    precision = 0.0
    unit = queries.share_for(rows / np.sqrt(d))  # At this share, the noise is as large as the terms.
    share = min(max(_TEST_POWER * unit * min(np.sqrt(2 / d), 0.25), CHEAP), _TEST_SHARE, queries.left / 4)
    radius = 2.5 * np.sqrt(d)
    for _ in range(MOST_STEPS):
        errors = np.nan_to_num(logs - estimate)
        radius = typical_norm(errors, rows, radius, queries, octaves=1.0 if precision else 2.0)
        bound = 1.2 * radius
        noise = bound * queries.deviation(share) / rows
        mean = queries.total(errors, bound, share) / rows
        if not precision and not 1 < d <= _FEW_COLUMNS and not _differ(mean, noise):
            common = common_part(mean, noise, bound)
            estimate += common
            if abs(common) < max(_FAR_OCTAVES, 3 * noise / np.sqrt(d)) or queries.spent > MOST_SPENT:
                break
            continue
        # Clipping shortens a long step, so its result counts less than its noise alone would suggest.
        weight = 1 / (noise**2 + 0.03 * signal_variance(mean, noise))
        precision += weight
        measured += (estimate + mean - measured) * (weight / precision)
        denoised, variance = denoised_levels(measured, precision**-0.5)
        estimate += plausible_step(denoised - estimate, bound)
        # Halving the variance takes the share cost / variance, and lowers the final noise by about variance / 2.
        cost = unit * bound**2 / d
        # Missing values shorten a step, so cheap steps are repeated until they are small.
        has_moved = share <= CHEAP and np.abs(mean).max() > max(4 * noise, _SMALL_STEP)
        is_precise = variance < max(np.sqrt(2 * cost), _PRECISE_ENOUGH) and not has_moved
        if is_precise or queries.spent > MOST_SPENT:
            break
        share = float(np.clip(cost / variance, CHEAP, _MAGNITUDE_SHARE))
    return estimate


def sparse_log_magnitudes(u: Array, rows: int, queries: Queries) -> Array:
    """Returns what `log_magnitudes` leaves of columns that are mostly 0, whose few values hardly move its means.

    The means are divided by the noisy share of non-zero values. That is done if it is cheap, or if scales are far off.
    """
    logs = _logs(u)
    d = u.shape[1]
    corrections = np.zeros(d)
    is_filled = np.isfinite(logs).astype(np.float64)
    norm = min(typical_norm(is_filled, rows, np.sqrt(d / 2), queries, octaves=2.0), np.sqrt(d))
    most = _SPARSE_SHARES[0]
    if queries.share_for(_SPARSE_NOISE * rows / norm) > most:
        far = _FAR_OCTAVES * norm
        if norm**2 > d / 2 or typical_norm(np.nan_to_num(logs), rows, far, queries) < far:
            return corrections
        most = _SPARSE_SHARES[1]
    share = share_for(queries, rows, _SPARSE_NOISE / norm, most)
    filled = queries.total(is_filled, 1.2 * norm, share) / rows
    doubt = 1.2 * norm * queries.deviation(share) / rows
    sparse = np.flatnonzero((filled > doubt) & (filled < 0.7))
    for octaves in (12.0, 8.0, 3.0) if len(sparse) else ():
        errors = np.nan_to_num(logs[:, sparse] - corrections[sparse])
        bound = octaves * np.sqrt(max(filled[sparse].sum() / 2, 1.0))
        share = share_for(queries, rows, 4 * _SPARSE_NOISE / bound, most)
        mean = queries.total(errors, bound, share) / rows
        significant = np.abs(mean) > 2.5 * bound * queries.deviation(share) / rows
        corrections[sparse] += significant * (mean / filled[sparse].clip(min=2 * doubt)).clip(-octaves, octaves)
    return corrections


def median_logs(x: Array) -> Array:
    """Returns the median of the logarithms of each row's non-zero magnitudes, `[n]`, which is NaN if it has none."""
    logs = np.sort(_logs(x), axis=1)
    return np.asarray(logs[np.arange(len(logs)), np.isfinite(logs).sum(axis=1) // 2])


def _differ(means: Array, noise: float) -> bool:
    """Returns whether noisy means vary significantly, or are precise enough for their differences not to matter."""
    return noise < 0.5 or bool(means.var() > noise**2 * (1 + 2 * np.sqrt(2 / len(means)) + 4 / len(means)))


def _logs(u: Array) -> Array:
    """Returns log₂|u|, with NaN for zeros and missing values."""
    return np.asarray(np.log2(np.where(u == 0, np.nan, np.abs(u))).clip(-100, 100))
