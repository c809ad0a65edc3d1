"""Estimates of typical norms and of means, from noisy sums."""

import numpy as np

from ....games.releases.queries import Queries, clipped
from ...models.protocol import Array

MOST_STEPS, MOST_SPENT = 24, 0.65
"""The most steps of one search, and the share of the budget after which it takes no further one."""

CHEAP = 0.002
"""A step may always take this share, even if less would do."""

_OCTAVES = 64
"""Magnitudes are searched from 2⁻⁶⁴ to 2⁶⁴."""

_MODE_DEVIATIONS, _MODE_SHARE = 10.0, 0.12
"""The rows in a histogram of octaves, in standard deviations of its noise, and its largest share of the budget."""

_MODE_ATTEMPTS, _CLEAR_MODE = 3, 2.8
"""The most measurements of this histogram, and the standard deviations by which its mode must stand out."""

_WINDOW = np.array([0.46, 0.76, 0.46])
"""The weights of an octave and of its neighbours. Their norm is 1, so that they leave the noise as it is."""

_NORM_NOISE, _NORM_SHARE = 0.2, 0.008
"""The noise of the binary logarithm of a typical norm, and its largest share of the budget."""


def share_for(queries: Queries, rows: int, noise: float, most: float) -> float:
    """Returns the share, at most `most`, at which a mean of terms with the norm 1 has this noise in each value.

    It never takes more than a quarter of what is left, so that no sequence of such queries exhausts the budget.
    """
    return min(queries.share_for(noise * rows), most, queries.left / 4)


def usual_octave(logs: Array, rows: int, queries: Queries) -> float:
    """Returns about the mode of binary logarithms, of which each row has at most one, `[n]`. NaN is not counted.

    All later estimates depend on it, so the histogram is measured again while no octave stands out. The result is 0 if
    none does in the end.
    """
    bins = np.floor(logs[~np.isnan(logs)].clip(-_OCTAVES, _OCTAVES)).astype(np.int64) + _OCTAVES
    octaves = np.arange(-_OCTAVES, _OCTAVES + 1) + 0.5
    # Of the many empty octaves, one is always high by chance. Extreme magnitudes therefore need more evidence.
    penalties = np.log2(1 + np.abs(octaves)) / 3
    weighted = np.zeros(len(octaves))
    spent = 0.0
    for _ in range(_MODE_ATTEMPTS):
        share = share_for(queries, rows, 1 / _MODE_DEVIATIONS, _MODE_SHARE)
        weighted += share * queries.counts(bins, len(octaves), share)
        spent += share
        evidence = np.convolve(weighted / spent, _WINDOW, "same") / queries.deviation(spent) - penalties
        if evidence.max() > _CLEAR_MODE:
            return float(octaves[evidence.argmax()])
    return 0.0


def typical_norm(terms: Array, rows: int, guess: float, queries: Queries, *, octaves: float = 1.5) -> float:
    """Returns about the geometric mean of the norms of `terms`, `[n, d]`, if it is within `octaves` of the guess.

    A row adds a logarithm from −`octaves` to `octaves`, which is the sensitivity. A row of zeros adds nothing.
    """
    with np.errstate(over="ignore"):
        norms = np.sqrt(np.einsum("nd,nd->n", terms, terms))
    logs = np.log2(norms[norms > 0] / guess).clip(-octaves, octaves)
    share = max(share_for(queries, rows, _NORM_NOISE / octaves, _NORM_SHARE), _NORM_SHARE / 25 * queries.left)
    mean = queries.total(logs[:, None], octaves, share)[0] / rows
    noise = octaves * queries.deviation(share) / rows
    return float(guess * 2 ** np.clip(mean / (1 + noise**2), -octaves, octaves))


def signal_variance(noisy: Array, deviation: float) -> float:
    """Returns the mean square of the values without their noise, which has the given standard deviation."""
    return max(float(np.mean(noisy**2)) - deviation**2, 0.0)


def shrunk(noisy: Array, deviation: float) -> Array:
    """Returns the James-Stein estimate of a vector with white noise, which is shrunk towards 0."""
    signal = signal_variance(noisy, deviation)
    return noisy * (signal / (signal + deviation**2))


def common_part(noisy: Array, noise: float, bound: float) -> float:
    """Returns the posterior mean of what all values of a noisy mean share, if its terms have the norm `bound`."""
    return float(noisy.mean() / (1 + (2 * noise / bound) ** 2))


def plausible_step(step: Array, bound: float) -> Array:
    """Shortens a step to the clipping bound of its terms, which their exact mean cannot exceed."""
    return np.asarray(clipped(step[None], bound)[0])
