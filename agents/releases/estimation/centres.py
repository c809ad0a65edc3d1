"""Finds the mean of rows within a privacy budget, from coarse to fine.

Each step clips the rows around the last estimate and asks for a noisy mean, so its noise is proportional to the last
error. The cost therefore grows with the logarithm of an offset, and the search ends when a step would not pay.
With n rows of d columns and the noise multiplier σ, each factor e by which all columns are off costs about the share
3dσ²/n² of the budget.

Source: Biswas, Dong, Kamath & Ullman, *CoinPress*, 2020.
"""

import numpy as np

from ....games.releases.queries import Queries
from ...models.protocol import Array
from .sums import (
    CHEAP,
    MOST_SPENT,
    MOST_STEPS,
    common_part,
    plausible_step,
    share_for,
    shrunk,
    signal_variance,
    typical_norm,
)

_CENTRE_NOISE, _STEP_SHARES = 0.12, (0.02, 0.08)
"""The wanted noise of a step towards the centre, relative to the radius, and the limits of its share."""

_FAR = 0.5
"""A search goes on if a step has shortened the radius to this part of its clipping bound."""

_SMALL_STEP = 0.15
"""A step is small if no value moves by more than this part of the typical distance from the centre."""


def find_centre(u: Array, rows: int, guess: float, queries: Queries) -> tuple[Array, float]:
    """Returns about the mean of rows `[n, d]` whose norm is about `guess`, and their typical distance from it."""
    d = u.shape[1]
    centre = np.zeros(d)
    radius = typical_norm(np.nan_to_num(u), rows, guess, queries)
    least, most = _STEP_SHARES
    # Many small steps cost less than a few precise ones, unless the noise of each exceeds its signal.
    limit = max(least, share_for(queries, rows, 0.7 / np.sqrt(d), most))
    share = max(share_for(queries, rows, _CENTRE_NOISE / np.sqrt(d), limit), CHEAP / 2 * queries.left)
    for _ in range(MOST_STEPS):
        bound = 1.1 * radius
        noisy = queries.total(np.nan_to_num(u - centre), bound, share) / rows
        noise = bound * queries.deviation(share) / rows
        step = plausible_step(common_part(noisy, noise, bound) + shrunk(noisy - noisy.mean(), noise), bound)
        centre += step
        signal = signal_variance(noisy - noisy.mean(), noise)
        error = d * signal * noise**2 / (signal + noise**2) + noise**2 + 0.01 * step @ step
        expected = float(np.sqrt(max(radius**2 - step @ step, error, 0.1 * radius**2)))
        radius = typical_norm(np.nan_to_num(u - centre), rows, expected, queries)
        removable = error**2 / (error + d * (noise * radius / bound) ** 2)
        was_far = radius < _FAR * bound and share < most
        # Clipping and missing values shorten a step, so cheap steps are repeated until they are small.
        has_moved = share < least / 2 and np.abs(step).max() > max(3.5 * noise, _SMALL_STEP * radius / np.sqrt(d))
        pays = was_far or has_moved or removable > max(0.2, 4 * share) * radius**2
        if not pays or noise * np.sqrt(d) > 2 * bound or queries.spent > MOST_SPENT:
            break
    return centre, radius
