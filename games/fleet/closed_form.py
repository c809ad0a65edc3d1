"""The equilibrium, errors and regrets of a `FleetGame`."""

from collections.abc import Callable
from dataclasses import dataclass
from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ...topology import solve_listening
from ..families.base import Array, ExponentialFamily
from ..theory.equilibrium import row_rms
from ..theory.message_noise import sampling_variances
from .blocks import Blocks, aligned, block_rows
from .game import FleetGame

_TOLERANCE = 1e-8
"""The relative tolerance to which the equilibrium is computed."""

_SLOW = 0.97
"""The equilibrium is found by fixed-point iteration if no row sum of the weight matrix W exceeds this value."""


@dataclass(frozen=True, eq=False)
class FleetClosedForm:
    """The equilibrium and regrets of a `FleetGame`. Unlike `ClosedForm`, it needs no matrix with N² entries.

    Arguments:
        threads: the number of threads; see `Blocks`. The results do not depend on it.
    """

    game: FleetGame
    threads: int | None = None

    @property
    def family(self) -> ExponentialFamily:
        """The family that all players share."""
        return self.game.family

    @property
    def start(self) -> NDArray[Any]:
        """The mean parameters μ of the players before the first move, `[N, d]`."""
        return self.game.start

    @cached_property
    def equilibrium(self) -> Array:
        """The mean parameters of all players at the equilibrium, μ* = (I − W)⁻¹ D μ̂, `[players, statistics]`.

        W holds the weights of the neighbours, D is the diagonal matrix of the self-weights α_ii, and μ̂ holds the mean
        statistics of the private data. The result is accurate to 1e-8 of the largest entry of Dμ̂.

        It is computed by the iteration X ← X + R with the residual R = Dμ̂ + WX − X. A vector δ is added to every row
        of X so that the next residual sums to 0 over the players. If all self-weights α_ii are equal, this removes the
        slowest mode, like a coarse correction in multigrid. The stopping rule uses the bound ‖X + R − μ*‖ ≤ r/(1 − r)
        ‖R‖ in the maximum norm, where r < 1 is the largest row sum of W. If r is above 0.97, because some players have
        small self-weights, `topology.solve_listening` is used instead.
        """
        game = self.game
        w, anchored = game.listening.astype(np.float64), game.self_weights[:, None] * game.anchors
        row_sums, column_sums = (np.ravel(w.sum(axis=axis)) for axis in (1, 0))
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
            """Updates the estimate X of the equilibrium for one block of players, in place to save memory traffic.

            The new value is X + 1δᵀ + R, with the residual R = Dμ̂ + (W − I)(X + 1δᵀ). Here δ is `shift`, Dμ̂ is
            `anchored`, and W holds the weights of the neighbours.
            """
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
                # δ adds (W − I) 1δᵀ to the next residual, which cancels its sum. It is omitted if it does not help.
                shift = summed.sum(axis=0) / (game.size - row_sums.sum()) if now <= ratio * before else shift * 0
                before = now

    def regrets(self, mu: NDArray[Any]) -> Array:
        """Returns each player's regret KL(p_{m_i} ‖ p_{μ_i}) in nats, `[N]`.

        Here μ_i holds the mean parameters of player i, and m_i = α_ii μ̂_i + Σ_j α_ij μ_j is its best response. μ̂_i
        holds the mean statistics of its private data, and α holds the weights of the graph. Negative results are
        clipped to 0.
        """
        game = self.game

        def regret(rows: slice) -> Array:
            own = game.self_weights[rows, None] * game.anchors[rows]
            response = own + np.asarray(game.listening[rows] @ mu, np.float64)
            return np.maximum(self.family.kl(response, np.asarray(mu[rows], np.float64)), 0.0)

        return self._by_blocks(regret)

    def errors(self, mu: NDArray[Any]) -> Array:
        """Returns each player's distance from its equilibrium mean parameters μ*_i, `[N]`.

        The distance is the root mean square of the entries of μ_i − μ*_i.
        """
        target = self.equilibrium
        return self._by_blocks(lambda rows: row_rms(mu[rows] - target[rows]))

    def variances(self) -> Array:
        """Returns the variance of each player's message at equilibrium, averaged over the statistics, `[N]`."""
        game, target = self.game, self.equilibrium
        if game.stratified:
            rows, steps = (np.broadcast_to(value, game.size) for value in (game.samples, game.step_sizes))
            everyone = np.ones(game.size, bool)
            return np.asarray(sampling_variances(self.family, target, rows, everyone, game.listening, steps).mean(-1))
        return self._by_blocks(lambda rows: self.family.variance(target[rows]).mean(axis=-1)) / self.game.samples

    def _by_blocks(self, figure: Callable[[slice], Array]) -> Array:
        values = np.empty(self.game.size)
        with Blocks(self.threads) as blocks:
            blocks.run(self.game.size, lambda _, rows: values.__setitem__(rows, figure(rows)))
        return values
