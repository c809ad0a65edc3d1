"""Model collapse of binary and categorical variables under stratified sampling.

Consider a binary variable (a bit) that is 1 with the probability p. Among n stratified rows, ⌊np⌋ rows have the value
1, and one more row has it with the probability f = np − ⌊np⌋. The mean of the message is therefore p, rounded at random
and without bias to a multiple of 1/n. The variance of this mean is f(1 − f)/n². For a categorical variable, the same
holds for each cumulative probability. A *cell* is an interval between two neighbouring multiples of 1/n.

Source: Aysal, Coates & Rabbat, *Distributed average consensus with dithered quantization*, for the result that players
almost surely agree on one of the multiples if they average such messages.
"""

from typing import final

import numpy as np

from ....topology._support.values.arrays import Integers, Mask
from ...families.base import Array
from ...families.discrete import Bernoulli, Categorical

_FEWEST_HISTORIES, _VALUES = 64, 8192
"""The minimum sizes of the simulation in `LatticeNoise`.

`_FEWEST_HISTORIES` is the minimum number of simulated runs (histories). For families with few statistics, more runs are
simulated, so that the number of runs times the number of statistics is about `_VALUES`.
"""

_TOLERANCE = 1e-9
"""The tolerance within which a probability counts as a multiple of 1/n, in units of 1/n, for messages of n rows."""


@final
class LatticeNoise:
    """Tracks the expected variance of stratified messages of binary or categorical variables from round to round.

    Suppose that all players send n stratified rows. Suppose also that, for each binary variable, all initial
    probabilities and private means lie in the same interval [a, b] between two neighbouring multiples of 1/n. The
    probabilities μ then never leave this interval. The variance of a message is (μ − a)(b − μ), which is quadratic in
    μ, so its expectation is known exactly. In all other cases the expected variance depends on the whole distribution
    of μ, and is estimated from simulated runs (histories) with a fixed seed.

    Arguments:
        family: the family of all players.
        state: the initial state, `[size, k]`. Its first N rows are the players' mean parameters, and the other rows are
            the means in their memories.
        anchors: the means of the private rows, `[N, k]`.
        anchored: a mask of the players that learn from private rows, `[N]`.
        samples: the number of rows in a message of each player, `[N]`.
        stratified: a mask of the players that stratify their messages, `[N]`.

    Attributes:
        exact: whether the variances are exact rather than estimated by simulation.
    """

    def __init__(
        self,
        family: Bernoulli | Categorical,
        state: Array,
        anchors: Array,
        anchored: Mask,
        samples: Integers,
        stratified: Mask,
    ) -> None:
        self._family, self._anchors, self._samples, self._stratified = family, anchors, samples, stratified
        points = samples[0] * np.concatenate([state[: len(samples)], anchors[anchored]])
        cell = np.floor(points.min(axis=0) + _TOLERANCE)
        self._ends = cell / samples[0], (cell + 1) / samples[0]
        alike = isinstance(family, Bernoulli) and stratified.all() and (samples == samples[0]).all()
        self.exact = bool(alike and (points <= cell + 1 + _TOLERANCE).all())
        count = 0 if self.exact else max(_FEWEST_HISTORIES, _VALUES // family.size)
        self._histories = np.repeat(state[:, None], count, axis=1)
        self._rng = np.random.default_rng(0)

    def play_round(self, mean: Array, spread: Array, mixing: Array, noisy: Array, pull: Array) -> Array:
        """Returns the expected variance of each player's message in the next round, `[N, k]`.

        Arguments:
            mean, spread: the mean and the variance of the players' parameters μ before the round, `[N, k]` each.
            mixing, noisy, pull: the weights of the round's linear update. `mixing`, `[size, size]`, multiplies the
                previous state. `noisy`, `[size, N]`, multiplies the sampling errors of the messages. `pull`, `[N, 1]`,
                multiplies the means of the private rows.
        """
        if self.exact:
            low, high = self._ends
            return np.asarray(np.maximum((mean - low) * (high - mean) - spread, 0.0))
        players = len(self._samples)
        errors = np.stack([self._message(j) for j in range(players)]) - self._histories[:players]
        self._histories = np.tensordot(mixing, self._histories, 1) + np.tensordot(noisy, errors, 1)
        self._histories[:players] += (pull * self._anchors)[:, None]
        return np.asarray((errors**2).mean(axis=1))

    def _message(self, player: int) -> Array:
        """Samples the mean statistics of a player's message, once for each of the H simulated runs, `[H, k]`."""
        mu, n = self._histories[player], int(self._samples[player])
        if not self._stratified[player]:
            return self._family.sample_mean(mu, n, self._rng)
        uniform = self._rng.random(mu.shape)
        if isinstance(self._family, Bernoulli):
            return np.asarray(np.floor(n * mu + uniform) / n, np.float64)
        edges = n * mu.cumsum(axis=1)
        # Cumulative probabilities in the same cell are compared with the same row.
        first = np.where(np.diff(np.floor(edges), prepend=-1.0) != 0, np.arange(mu.shape[1]), 0)
        uniform = np.take_along_axis(uniform, np.maximum.accumulate(first, axis=1), axis=1)
        return np.asarray(np.diff(np.floor(edges + uniform), prepend=0.0) / n)


def survival(family: Bernoulli | Categorical, mu: Array, n: int) -> Array:
    """Returns the probability that a category, or the value 1 of a bit, never dies out in a game without real data.

    Stratified messages of n rows divide the probabilities into cells of width 1/n. Let f be the relative position of a
    probability within its cell. The probability is a martingale, so it ends at the upper end of the cell with the
    probability f. The value 1 of a bit with the initial probability p therefore survives with the probability min(1,
    np). The same holds for a category if the cumulative probabilities at both of its ends lie in the same cell. If they
    lie in neighbouring cells, at the relative positions f and g, the category is lost when they meet. They meet with
    the probability f(1 − g).

    Arguments:
        family: the family of all players.
        mu: the mean parameters at which all players start, `[..., k]`.
        n: the number of stratified rows in each message.

    >>> survival(Bernoulli((2,)), np.array([0.01, 0.3]), 20)
    array([0.2, 1. ])
    >>> survival(Categorical(3), np.array([0.05, 0.1, 0.85]), 10)
    array([0.5 , 0.75, 1.  ])
    """
    upper = n * (mu.cumsum(axis=-1) if isinstance(family, Categorical) else mu)
    lower = upper - n * mu
    cell = np.floor(lower)
    straddling = 1 - (lower - cell) * np.maximum(cell + 2 - upper, 0.0)
    return np.where(upper <= cell + 1, upper - lower, straddling)
