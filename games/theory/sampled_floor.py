"""Monte Carlo estimates of the noise floor, for games whose covariance matrix is too large to form.

Above 300 players, `predict` avoids the dense covariance where it can; in rounds it needs only the sparse products of
`ErrorProcess`. Up to 1,000 players, the floors stay exact. The 16 slowest modes are computed, or all modes if the
initial error is large enough for a faster one to be measured. Larger games get no modes, so their rate is the
asymptotic one. Their floor is estimated here, with up to 64 sign vectors in rounds, and with 250,000 pairs of walks
under Poisson clocks. The walks give no floors of single players.

Sampling needs a spectral radius of the update matrix below 0.995, and no streams of rows. The walks also need full
steps, broadcast batches and no echo.
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ..families.base import Array
from .schedule import ReadAt

_PROBES = (4, 64)
"""The minimum and maximum number of random sign vectors for Hutchinson's trace estimator."""

_SIGNS = 4_000_000
"""The random sign vectors of Hutchinson's trace estimator should have about this many entries in total."""

_PAIRS = 250_000
"""Under Poisson clocks, the noise floor is estimated from this many pairs of random walks."""

_LEFT = 1e-4
"""The series for the noise floor is truncated when its remainder is below this fraction of its sum."""


@dataclass(frozen=True)
class Floor:
    """An estimate of the noise floor, with its standard error.

    The noise floor is the distance from the equilibrium that remains in the long run because messages are random
    samples. It is a root mean square over all players and sufficient statistics.
    """

    rms: float
    standard_error: float


def sign_probes(n: int, rng: np.random.Generator) -> Array:
    """Returns R random sign vectors for n players, `[n, R]`. More players need fewer vectors for the same accuracy."""
    return np.where(rng.integers(0, 2, size=(n, int(np.clip(_SIGNS // n, *_PROBES)))), 1.0, -1.0)


def probed_floor(x: Array, step: Callable[[Array], Array]) -> Floor:
    """Estimates the noise floor √(tr S / N) of N players that move in rounds, without forming the N × N matrix S.

    S = Σ_t A^t Q A^tᵀ is the stationary covariance of the players' parameters, where A is the update matrix and Q is
    the covariance of the noise that one round adds. A random sign vector z has E zzᵀ = I, so
    tr A^t Q A^tᵀ = E ‖A^t Q^½ z‖². The sum stops when less than 10⁻⁴ of it remains, and the remainder is added as a
    geometric tail.

    Arguments:
        x: Q^½ z for R vectors z, `[N, R]`.
        step: the multiplication by A.

    Source: Hutchinson, *A stochastic estimator of the trace of the influence matrix*, 1989.
    """
    total, ratio = np.zeros(x.shape[1]), 0.999
    last: Array | None = None
    while True:
        now = np.einsum("ij,ij->j", x, x)
        total += now
        if last is not None:
            ratio = min(float((now / np.maximum(last, 1e-300)).max()), 0.999)
        if now.max() * ratio / (1 - ratio) <= _LEFT * max(total.min(), 1e-300):
            return _estimate((total + now * ratio / (1 - ratio)) / len(x))
        last, x = now, step(x)


def walked_floor(w: Any, noise: Array, rng: np.random.Generator, read_at: ReadAt) -> Floor:
    """Estimates the noise floor √(tr S / N) under Poisson clocks, for step size 1 and messages without delay.

    S is the stationary covariance of the parameters of the N players, and W holds the weights of the neighbours. v_i =
    V_i/n_i is the variance of the mean of a message of player i, which has n_i rows of variance V_i.

    If moves read at their end, the covariance T of the players' latest messages solves 2T_ik = (WT)_ik + (TWᵀ)_ik for i
    ≠ k and T_ii = (WTWᵀ)_ii + v_i, and S_ii = T_ii − v_i. Forming T would need N² entries, but T_ik is also the
    expected reward of two random walks that start at i and k. While they are apart, one of them, chosen by a fair coin,
    takes a step according to W. When both are at i, they earn v_i and both take a step. A walk at i stops with
    probability α_ii, which ends the pair. Both walks of a pair start at the same random player, and this first meeting
    earns nothing. The mean reward of such pairs is tr S / N.

    If moves read at their start, a walk needs two steps at each player. The first leads from the player's message to
    what its move had read, and the second to the message of a sender. Only walks that meet at a message earn v_i.
    """
    if not w.nnz:
        return Floor(0.0, 0.0)
    sums = np.concatenate([[0.0], np.cumsum(w.data, dtype=np.float64)])  # one search then finds an edge of any row

    def advance(players: NDArray[Any], at_message: NDArray[Any], moving: NDArray[Any]) -> None:
        """Advances the `moving` walks by one step, in place. The player of a walk that stops becomes −1."""
        leaving = moving & ~at_message if read_at == "start" else moving
        at = players[leaving]
        edge = np.searchsorted(sums, sums[w.indptr[at]] + rng.random(len(at)), side="right") - 1
        players[leaving] = np.where(edge >= w.indptr[at + 1], -1, w.indices[np.minimum(edge, w.nnz - 1)])
        at_message[moving] = leaving[moving]

    gained = np.zeros(_PAIRS)
    pair = np.arange(_PAIRS)
    players = np.tile(rng.integers(0, len(noise), size=_PAIRS), (2, 1))
    at_message = np.zeros(players.shape, bool)
    while len(pair):
        coin = rng.random(len(pair)) < 0.5
        advance(players, at_message, np.stack([coin, ~coin]) | (players[0] == players[1]))
        alive = (players >= 0).all(axis=0)
        pair = pair[alive]
        players = players[:, alive]
        at_message = at_message[:, alive]
        met = (players[0] == players[1]) & at_message.all(axis=0)
        gained[pair[met]] += noise[players[0, met]]
    return _estimate(gained)


def _estimate(squares: Array) -> Floor:
    """Returns the noise floor and its standard error from independent estimates of the squared floor."""
    mean = float(squares.mean())
    error = float(squares.std(ddof=1) / np.sqrt(len(squares)))
    rms = float(np.sqrt(mean))
    return Floor(rms, error / (2 * rms) if rms else 0.0)
