"""The result of a replay."""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from ....topology._support.reprs import short_repr
from ....topology._support.values.arrays import Mask
from ...families.base import Array


@dataclass(frozen=True, eq=False)
class Replay:
    """The expected errors of the N players of a run, given the moves that they actually made.

    The errors are given at the T records, which are the times at which the run recorded metrics. They are NaN for
    absent players.

    Arguments:
        squares: the expected mean square of μ_i − μ*_i over the statistics, `[T, N]`.
        variances: the part of `squares` that is caused by noise, `[T, N]`. The rest is what remains of the initial
            error.
        deviations: the standard deviation of each player's mean square error, `[T, N]`.
        histories: the random fluctuation of the mean square error, `[T, R]`, with one column for each of R simulated
            noise realisations. Each entry is the error averaged over the players, minus its expectation.
        amplitudes: the expected amplitude of the error along the mode (eigenvector) that was passed to `replay`, `[T]`;
            None if no mode was passed.
        along: the deviation of that amplitude from its expectation in the same R realisations, `[T, R]`.
        noise: the root mean square of the noise along the mode, `[T]`.
        level: the expected mean parameters E μ, averaged over the late records, `[N, d]`. The late records start at the
            argument `since` of `replay`.
        covariance: the covariance between the players' noise, `[N, N]`; None for more than 5,000 players. The noise is
            that of one statistic, and is first averaged over the late records.
        drawn: the number of histories from which `covariance` is estimated; infinite if it is exact.
        sampling: each history's estimate of `variances`, averaged over the players, `[T, R]`; None if they are exact.
        initial_weight: the total weight of all players' initial models in each player's `level`, `[N]`.
        from_point: like `squares`, but measured from the `point` that was passed to `replay`; None without one.
    """

    squares: Array
    variances: Array
    deviations: Array
    histories: Array
    amplitudes: Array | None = None
    along: Array | None = None
    noise: Array | None = None
    level: Array | None = None
    covariance: Array | None = None
    drawn: float = np.inf
    sampling: Array | None = None
    initial_weight: Array | None = None
    from_point: Array | None = None

    __repr__ = short_repr

    @property
    def together(self) -> Array:
        """The expected mean square error at each recording time, averaged over the players that are present, `[T]`."""
        mean: Array = np.nanmean(self.squares, axis=1)
        return mean

    def band(self, player: int | None = None, *, width: float = 2.0) -> tuple[Array, Array, Array]:
        """Returns the expected root mean square error and the lower and upper limits of a band around it, `[T]` each.

        Arguments:
            player: the index of a player; None for all players together.
            width: the half-width of the band, in standard deviations of the mean square error.
        """
        if player is None:
            squares, deviations = self.together, self.histories.std(axis=1)
        else:
            squares, deviations = self.squares[:, player], self.deviations[:, player]
        low, high = squares - width * deviations, squares + width * deviations
        return np.sqrt(squares), np.sqrt(np.maximum(low, 0.0)), np.sqrt(high)

    def mean(self, late: Mask) -> tuple[float, float]:
        """Returns the expected value and the standard deviation of the time-averaged mean square error.

        The mask `late` selects the times to average over, among the times at which the run recorded metrics. The
        standard deviation includes the `sampling_error` of the expected value.
        """
        deviation = np.hypot(self.histories[late].mean(axis=0).std(), self.sampling_error(late))
        return float(self.together[late].mean()), float(deviation)

    def sampling_error(self, late: Mask) -> float:
        """Returns the Monte Carlo standard error of the mean of `together` over the times that `late` selects."""
        if self.sampling is None:
            return 0.0
        return float(self.sampling[late].mean(axis=0).std(ddof=1) / np.sqrt(self.sampling.shape[1]))

    def part(self, records: NDArray[np.intp], players: Mask) -> Replay:
        """Returns the replay restricted to some players and to some of the times at which metrics were recorded.

        `records` holds the indices of these times, and `players` is a mask. The selected players must be present at all
        selected times.
        """
        each = {name: getattr(self, name)[np.ix_(records, players)] for name in ("squares", "variances", "deviations")}
        rest = {name: getattr(self, name) for name in ("histories", "amplitudes", "along", "noise", "sampling")}
        rest = {name: values[records] for name, values in rest.items() if values is not None}
        return Replay(**each, **rest, drawn=self.drawn)
