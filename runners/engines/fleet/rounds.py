"""The moves of a fleet in synchronous rounds."""

from collections.abc import Mapping
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from ....games import FleetGame
from ....games.fleet.blocks import Blocks, BlockStreams, aligned
from ....games.fleet.message_noise import edge_noise, law_of
from .streams import NOISE


@final
class Rounds:
    """The state of a fleet that plays in synchronous rounds.

    It holds the mean parameters μ of the players. If each player broadcasts one batch to all its receivers, the state
    also holds the mean statistics y of each player's latest batch.

    The players are processed in blocks, and each block is processed in one pass while it is in the CPU cache. The pass
    computes the best response m = D μ̂ + W y, and updates μ ← (1 − η)μ + ηm. It then samples the batch means for the
    next round. See `fleet` for the symbols.

    Arguments:
        seed: the seed of all random streams.
        dtype: float32 or float64.
        fresh: whether each receiver gets an independent batch.
        blocks: the thread pool that processes blocks of players.
    """

    def __init__(self, game: FleetGame, seed: int, dtype: Any, blocks: Blocks, *, fresh: bool) -> None:
        self.time = 0
        self.mean = aligned((game.size, game.family.size), dtype)
        self._game = game
        self._blocks = blocks
        self._dtype = dtype
        self._listening = game.listening.astype(dtype, copy=False)
        self._anchored = aligned(self.mean.shape, dtype)
        self._law = law_of(game.family, dtype, stratified=game.stratified)
        self._streams = BlockStreams(seed, NOISE)
        self._rngs = self._streams.upto(game.size)
        self._fresh = fresh
        self._edge_noise = None
        if fresh:
            self._edge_noise = edge_noise(game.family, game.listening, game.samples, dtype, stratified=game.stratified)
        # Receivers read `_current`, which is y, or μ itself with fresh batches. Blocks write the values of the next
        # round to `_next`, because other blocks are still reading. The two arrays are then swapped.
        self._current = self.mean if fresh else aligned(self.mean.shape, dtype)
        self._next = aligned(self.mean.shape, dtype)
        self._blocks.run(game.size, self._open)

    def play(self, until: float) -> None:
        """Plays up to round `until`."""
        while self.time < until:
            self._blocks.run(self._game.size, self._move_fresh if self._fresh else self._move)
            self._current, self._next = self._next, self._current
            if self._fresh:
                self.mean = self._current
            self.time += 1

    @property
    def moves(self) -> NDArray[np.int64]:
        """The number of moves of each player, `[N]`."""
        return np.broadcast_to(np.int64(self.time), (self._game.size,))

    @property
    def messages(self) -> int:
        """The number of messages delivered so far."""
        return self.time * self._game.edges

    @property
    def received(self) -> dict[str, NDArray[np.int64]]:
        """The number of messages that each player has received, `[N]`, for each message status.

        In rounds, every message is accepted and read.
        """
        none = np.broadcast_to(np.int64(0), (self._game.size,))
        accepted = np.diff(self._game.listening.indptr).astype(np.int64) * self.time
        return {"accepted": accepted, "duplicate": none, "outdated": none, "replaced": none}

    @property
    def staleness(self) -> float:
        """The mean age of the stored messages, in moves. The age is 1 after the first round."""
        return float(min(self.time, 1))

    def state(self) -> dict[str, Any]:
        """Returns everything that changes during play."""
        batches = None if self._fresh else self._current
        return {"time": self.time, "mean": self.mean, "batches": batches, "streams": self._streams.state()}

    def load(self, state: Mapping[str, Any]) -> None:
        """Restores a `state()`."""
        self.time, self.mean[...] = state["time"], state["mean"]
        if not self._fresh:
            self._current[...] = state["batches"]
        self._streams.load(state["streams"])

    def _open(self, number: int, rows: slice) -> None:
        game = self._game
        self.mean[rows] = game.start[rows]
        np.multiply(game.self_weights[rows, None], game.anchors[rows], out=self._anchored[rows], casting="same_kind")
        if not self._fresh:
            self._publish(number, rows, self._current)

    def _move(self, number: int, rows: slice) -> None:
        self._step(rows, self._listening[rows] @ self._current, self.mean)
        self._publish(number, rows, self._next)

    def _move_fresh(self, number: int, rows: slice) -> None:
        heard = self._listening[rows]
        rng = self._rngs[number]
        if self._edge_noise is not None:  # the noise of all batches together is one normal variable
            response = heard @ self.mean
            noise = rng.standard_normal(response.shape, dtype=self._dtype)
            noise *= self._edge_noise[rows]
            response += noise
        else:
            batches = np.empty((heard.nnz, self.mean.shape[1]), self._dtype)
            self._law(self.mean[heard.indices], batch_sizes(self._game, heard.indices), rng, batches)
            columns = np.arange(heard.nnz, dtype=heard.indices.dtype)  # one column per edge, not per sender
            response = type(heard)((heard.data, columns, heard.indptr), shape=(heard.shape[0], heard.nnz)) @ batches
        self._next[rows] = self.mean[rows]
        self._step(rows, response, self._next)

    def _step(self, rows: slice, response: NDArray[Any], mean: NDArray[Any]) -> None:
        """Moves the mean parameters μ of a block of players towards their best response m, in place.

        The update is μ ← (1 − η)μ + ηm, where η is the step size. `rows` selects the players, and `response` holds each
        selected player's weighted sum of messages.
        """
        response += self._anchored[rows]
        eta = np.asarray(self._game.step(self.time, rows), self._dtype)
        if eta.ndim == 0 and eta == 1:
            mean[rows] = response
            return
        response -= mean[rows]
        response *= eta if eta.ndim == 0 else eta[:, None]
        mean[rows] += response

    def _publish(self, number: int, rows: slice, out: NDArray[Any]) -> None:
        self._law(self.mean[rows], batch_sizes(self._game, rows), self._rngs[number], out[rows])


def batch_sizes(game: FleetGame, players: Any) -> Any:
    """Returns the batch size of each of these players, or one number if all have the same."""
    return game.samples if np.ndim(game.samples) == 0 else np.asarray(game.samples)[players]
