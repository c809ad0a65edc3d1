"""The equilibrium, errors and regrets of a game of arrays."""

from collections.abc import Callable
from dataclasses import dataclass
from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ...topology import solve_listening
from ..families.base import Array, ExponentialFamily
from ..theory.equilibrium import row_rms
from .blocks import Blocks, aligned, block_rows
from .game import FleetGame

_TOLERANCE = 1e-8
"""Relative tolerance of the equilibrium."""

_SLOW = 0.97
"""The largest row sum of W up to which plain iteration finds it."""


@dataclass(frozen=True, eq=False)
class FleetClosedForm:
    """What theory says of a game of arrays; answers as `ClosedForm` does, without matrices of N² entries.

    Arguments:
        threads: see `Blocks`; no figure depends on it.
    """

    game: FleetGame
    threads: int | None = None

    @property
    def family(self) -> ExponentialFamily:
        """The family that all players share."""
        return self.game.family

    @property
    def start(self) -> NDArray[Any]:
        """μ before the first move, `[N, d]`."""
        return self.game.start

    @cached_property
    def equilibrium(self) -> Array:
        """μ* = (I − W)⁻¹ D μ̂: `[N, d]`, each entry to 1e-8 of the largest entry of Dμ̂.

        X ← X + R with the residual R = Dμ̂ + WX − X, and 1δᵀ added so that the next residual sums to 0, which takes out
        the slowest mode of uniform α_ii (a coarse correction as in multigrid). With r < 1 the largest row sum of W,
        ‖X + R − μ*‖ ≤ r/(1 − r) ‖R‖ in the largest entry, which ends the iteration. Where r is above 0.97, because
        some players have little data of their own, `topology.solve_listening` takes over.
        """
        game = self.game
        w, anchored = game.listening.astype(np.float64), game.self_weights[:, None] * game.anchors
        row_sums, column_sums = (np.asarray(w.sum(axis=axis)).reshape(-1) for axis in (1, 0))
        ratio = float(row_sums.max())
        if ratio > _SLOW:
            return solve_listening(w, anchored)
        target = _TOLERANCE * (1 - ratio) * max(float(np.abs(anchored).max()), 1e-300)
        parts = [w[rows] for rows in block_rows(game.size)]
        x, following = (aligned(anchored.shape, np.float64) for _ in range(2))
        x[...] = anchored
        shift = np.zeros(game.family.size)
        largest, summed = np.zeros(len(parts)), np.zeros((len(parts), game.family.size))
        before = np.inf

        def sweep(number: int, rows: slice) -> None:
            """X + 1δᵀ + R for some rows, in place, as memory is what takes time; R = Dμ̂ + (W − I)(X + 1δᵀ)."""
            residual = parts[number] @ x
            residual += (row_sums[rows, None] - 1) * shift
            residual += anchored[rows]
            residual -= x[rows]
            largest[number] = max(residual.max(), -residual.min())
            summed[number] = column_sums[rows] @ residual  # the next residual is WR: its sum over players
            residual += x[rows]
            residual += shift
            following[rows] = residual

        with Blocks(self.threads) as blocks:
            while True:
                blocks.run(game.size, sweep)
                x, following = following, x
                now = float(largest.max())
                if now * ratio <= target:
                    return x
                # δ adds (W − I) 1δᵀ to that residual, which takes its sum away; where it does not help, it is left out
                shift = summed.sum(axis=0) / (game.size - row_sums.sum()) if now <= ratio * before else shift * 0
                before = now

    def regrets(self, mu: NDArray[Any]) -> Array:
        """KL(p_{m_i} ‖ p_{μ_i}) with m_i = α_ii μ̂_i + Σ_j α_ij μ_j: `[N]`, in nats, rounding below 0 cut off."""
        game = self.game

        def regret(rows: slice) -> Array:
            own = game.self_weights[rows, None] * game.anchors[rows]
            response = own + np.asarray(game.listening[rows] @ mu, np.float64)
            return np.maximum(self.family.kl(response, np.asarray(mu[rows], np.float64)), 0.0)

        return self._by_blocks(regret)

    def errors(self, mu: NDArray[Any]) -> Array:
        """Root mean square over the statistics of μ_i − μ*_i: `[N]`."""
        target = self.equilibrium
        return self._by_blocks(lambda rows: row_rms(mu[rows] - target[rows]))

    def variances(self) -> Array:
        """V/n of a message of each player, averaged over the statistics, at the equilibrium: `[N]`."""
        target = self.equilibrium
        return self._by_blocks(lambda rows: self.family.variance(target[rows]).mean(axis=-1)) / self.game.samples

    def _by_blocks(self, figure: Callable[[slice], Array]) -> Array:
        values = np.empty(self.game.size)
        with Blocks(self.threads) as blocks:
            blocks.run(self.game.size, lambda _, rows: values.__setitem__(rows, figure(rows)))
        return values
