"""The expected errors that a replay collects at the times at which the run recorded metrics."""

from collections.abc import Callable
from dataclasses import replace
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from ....topology._support.values.arrays import Integers
from ...families.base import Array, ExponentialFamily
from ...families.composite import ClassConditional
from ..message_noise import SIMULATED, simulated_errors
from .move_inputs import as_index, distinct
from .result import Replay
from .states import ReplayStates

_MOST_COVARIED = 5000
"""The largest number of players for which a replay computes the covariance matrix. At this size it takes 200 MB."""

_NEGLIGIBLE = 1e-12
"""The fraction of the variance below which a squared bias counts as 0."""


@final
class RecordErrors:
    """Collects each player's expected error at the records, which are the times at which a run recorded metrics.

    Let u = E μ − μ* be a player's bias, and ν its noise, which has the variance C in each statistic. The mean square
    error ‖u + ν‖²/d then has the mean ‖u‖²/d + C and the variance 2 C² tr Σ² + 4 C uᵀΣu / d. Here Σ is the covariance
    between statistics, scaled to trace 1. The terms with Σ are estimated from samples of the family, without forming
    the matrix. The attribute `_independent` is 1/tr Σ². The attribute `_directions`, `[d, R]`, holds random vectors
    ξ/d with E ξξᵀ = dΣ, whose products with u estimate uᵀΣu.

    The errors of different players are correlated. The fluctuation of the mean over players is therefore estimated from
    the same R histories for all players.
    """

    def __init__(
        self,
        states: ReplayStates,
        shape: tuple[int, ...],
        equilibrium: Callable[[int], Array] | None,
        vector: NDArray[Any] | None,
        since: int,
        point: Array | None = None,
    ) -> None:
        self._point = point
        self._from_point = None if point is None else np.zeros(shape)
        self._states, self._equilibrium, self._since = states, equilibrium, since
        self._vector = None if vector is None else vector.conj()
        family, self._fixed = states.closed_form.family, states.closed_form.equilibrium
        typical = self._fixed.mean(axis=0)
        if states.balanced and isinstance(family, ClassConditional):
            # The noise lies in a sender's frequent classes, and the mean over players would spread it over all classes.
            typical = self._fixed[np.argmax((family.class_shares(self._fixed) ** 2).sum(axis=1))]
        rows = simulated_errors(family, typical, states.stratified_rows, balanced=states.balanced)
        scale = np.sqrt((rows**2).mean()) or 1.0
        self._independent, _ = _independent_statistics(rows)
        rng = np.random.default_rng(0)
        self._directions = (
            rows.T @ rng.standard_normal((SIMULATED, states.drawn)) / (np.sqrt(SIMULATED) * scale * rows.shape[1])
        )
        # at each record, of each player
        self._squares, self._variances, self._deviations = np.zeros((3, *shape))
        # at each record, of all players together: ‖ν‖², 2uᵀν, and u and ν along the mode
        self._noise, self._crossed = np.zeros((2, shape[0], states.drawn))
        self._path = np.zeros((shape[0], self._fixed.shape[1]), np.complex128)
        self._along = np.zeros((shape[0], states.drawn), np.complex128)
        # over all late records, of each player
        self._level = np.zeros_like(self._fixed)
        self._initial = np.zeros(len(self._fixed))
        self._sources = np.zeros_like(states.sources(states.matrix[: len(self._fixed)]))

    def add(self, players: Integers, at: Integers) -> None:
        """Stores the current expected errors of the given players. `at` gives the record number of each player."""
        index = as_index(players)
        states = self._states.matrix[index]
        variances = self._states.variances(states)
        noise, expected = states[:, self._states.histories], states[:, self._states.mean]
        if (late := at >= self._since).any():
            # Sum the sources rather than the variances, because the noise of successive records is correlated.
            late_players = index if late.all() else players[late]
            late_states = states if late.all() else states[late]
            self._sources[late_players] += self._states.sources(late_states)
            self._level[late_players] += late_states[:, self._states.mean]
            self._initial[late_players] += late_states[:, self._states.initial]
        if self._equilibrium is None:
            errors = expected - self._fixed[index]
        else:
            errors = expected.copy()
            for k in np.unique(at).tolist():
                errors[at == k] -= self._equilibrium(k)[players[at == k]]
        bias = (errors**2).mean(axis=1)
        crossed = np.zeros((len(players), self._states.drawn))
        # Skip the product once the initial error has decayed. The negation lets the NaN of absent players through.
        if (biased := ~(bias <= _NEGLIGIBLE * variances)).any():
            crossed[biased] = errors[as_index(np.flatnonzero(biased))] @ self._directions
        cross_variance = 4 * variances * (crossed**2).mean(axis=1)  # 4 C uᵀΣu / d
        self._squares[at, players] = bias + variances
        self._variances[at, players] = np.where(np.isnan(bias), np.nan, variances)
        if self._from_point is not None:
            self._from_point[at, players] = ((expected - self._point) ** 2).mean(axis=1) + self._variances[at, players]
        self._deviations[at, players] = np.sqrt(2 * variances**2 / self._independent + cross_variance)
        here = ~np.isnan(bias)  # absent players have no target
        for k in distinct(at[here]):
            now = as_index(np.flatnonzero(here & (at == k)))
            own = np.ascontiguousarray(noise[now])
            self._noise[k] += np.einsum("ij,ij->j", own, own)
            self._crossed[k] += 2 * np.einsum("ij,ij->j", own, crossed[now])
            if self._vector is not None:
                self._path[k] += self._vector[players[now]] @ errors[now]
                self._along[k] += self._vector[players[now]] @ own

    def replay(self) -> Replay:
        """Returns a `Replay` that holds the collected errors.

        `add` must have been called for every player and every time at which the run recorded metrics.
        """
        present = (~np.isnan(self._squares)).sum(axis=1, keepdims=True)
        late = len(self._squares) - self._since
        # One statistic fluctuates more than the mean of all, by the root of the effective number of statistics.
        strayed = (self._noise - self._noise.mean(axis=1, keepdims=True)) / np.sqrt(self._independent)
        sources = self._sources / late
        result = Replay(
            self._squares,
            self._variances,
            self._deviations,
            (strayed + self._crossed) / np.maximum(present, 1),
            from_point=self._from_point,
            level=self._level / late,
            initial_weight=self._initial / late,
            covariance=sources @ sources.T if len(sources) <= _MOST_COVARIED else None,
            drawn=np.inf if self._states.exact else self._states.drawn,
            sampling=None if self._states.exact else self._noise / np.maximum(present, 1),
        )
        if self._vector is None:
            return result
        amplitudes = np.linalg.norm(self._path, axis=1)
        size = len(self._directions)
        # To first order, only noise along the path changes its length, and Σ gives the size of that noise.
        scale = np.sqrt((np.abs(self._path @ self._directions) ** 2).mean(axis=1)) * size
        scale /= np.maximum(amplitudes, np.finfo(float).tiny)
        noise = np.sqrt((np.abs(self._along) ** 2).mean(axis=1) * size)
        return replace(result, amplitudes=amplitudes, along=self._along.real * scale[:, None], noise=noise)


def independent_statistics(
    family: ExponentialFamily,
    mu: Array,
    unit: Array | float = 1.0,
    stratified_rows: int | None = None,
    *,
    balanced: bool = False,
) -> tuple[float, float]:
    """Returns two effective degrees of freedom for a family's mean square sampling error.

    The first number, (tr V)² / tr V², matches the variance of the mean square. The second number, (tr V²)³ / (tr V³)²,
    matches its skewness. The covariance V of the statistics is estimated from 400 rows of p_μ, or from 400 messages of
    `stratified_rows` rows. `unit` is the scale of each statistic. Both `mu` and `unit` have the shape `[size]`.
    With `balanced`, V is that of class-balanced messages.

    Source: Pearson, *Note on an approximation to the distribution of non-central χ²*, 1959, for the second value.
    """
    return _independent_statistics(simulated_errors(family, mu, stratified_rows, balanced=balanced) / unit)


def _independent_statistics(rows: Array) -> tuple[float, float]:
    gram = rows @ rows.T
    trace, size = float(np.trace(gram)) / SIMULATED, float(rows.shape[1])
    np.fill_diagonal(gram, 0.0)  # only products of different rows estimate tr V² and tr V³ without bias
    pairs = float((gram**2).sum()) / (SIMULATED * (SIMULATED - 1))
    triples = float(((gram @ gram) * gram).sum()) / (SIMULATED * (SIMULATED - 1) * (SIMULATED - 2))
    steady = min(max(trace**2 / pairs, 1.0), size) if pairs > 0 else size
    return steady, min(max(pairs**3 / triples**2, 1.0), steady) if triples > 0 else steady
