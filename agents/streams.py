"""Independent random streams for each player and purpose. The streams are derived from the seed of the run."""

import threading
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

PURPOSES = (
    "learn",
    "generate",
    "pace",
    "measure",
    "gossip",
    "network",
    "inspect",
    "conduct",
    "screen",
    "memory",
    "rows",
    "weights",
    "metrics",
    "rounding",
    "personal",
    "send",
    "receive",
    "release",
)
"""The names of the random streams. Each purpose has its own stream, so that purposes do not affect each other.

The stream `network` belongs to the simulated network, and all other streams belong to the player. Attacks use
`conduct`, screening and trust use `screen`, a memory with a row budget uses `memory`, and the sampling of new private
rows uses `rows`. Weighting rules use `weights`, player metrics use `metrics`, and encodings with short floats use
`rounding`. A personal model uses `personal`, and the functions on messages use `send` and `receive`. The
stand-ins of a budget, and the rows that are passed on in place of real ones, use `release`.
"""


_SEEDING = threading.Lock()
"""Keeps two threads from creating the same stream twice."""


def stream(seed: int, player: int, purpose: str, *key: int) -> np.random.Generator:
    """Returns a new random stream of a player, spawned from `SeedSequence(seed)` by (player, purpose, *key).

    Arguments:
        seed: the seed of the run.
        player: the position of the player in the graph's order.
        purpose: one of `PURPOSES`.
        key: further integers, such as the number of a move.

    >>> stream(1, 0, "learn").random() == stream(1, 0, "learn").random()
    True
    >>> stream(1, 0, "learn").random() == stream(1, 0, "generate").random()
    False
    """
    return keyed_stream(seed, player, PURPOSES.index(purpose), *key)


def keyed_stream(seed: int, *key: int) -> np.random.Generator:
    """Returns a new random generator that depends only on the seed and on a key of integers.

    The key may identify one message, for example. The generator does not depend on earlier draws.
    """
    return np.random.default_rng(np.random.SeedSequence(seed, spawn_key=key))


@final
class PlayerStreams(Mapping[str, np.random.Generator]):
    """The random streams of one player by purpose; see `stream`.

    Each is created on first use, because most players use two, and seeding takes longer than building a small model.
    """

    __slots__ = ("_player", "_seed", "_streams")

    def __init__(self, seed: int, player: int, purposes: Iterable[str]) -> None:
        self._seed, self._player = seed, player
        self._streams: dict[str, np.random.Generator | None] = dict.fromkeys(purposes)

    def __getitem__(self, purpose: str) -> np.random.Generator:
        if (rng := self._streams[purpose]) is None:
            with _SEEDING:
                rng = self._streams[purpose] = self._streams[purpose] or stream(self._seed, self._player, purpose)
        return rng

    def __setitem__(self, purpose: str, rng: np.random.Generator) -> None:
        self._streams[purpose] = rng

    def state(self, *, unused: bool = True) -> dict[str, Any]:
        """Returns the state of each stream. Without `unused`, a stream that was never created has the state None."""
        return {key: self[key].bit_generator.state if rng or unused else None for key, rng in self._streams.items()}

    def load(self, state: Mapping[str, Any]) -> None:
        """Restores a result of `state`. Existing generators are changed in place, because others refer to them."""
        for purpose, rng in self._streams.items():
            if state[purpose] is not None:
                self[purpose].bit_generator.state = state[purpose]
            elif rng is not None:
                rng.bit_generator.state = stream(self._seed, self._player, purpose).bit_generator.state

    def __iter__(self) -> Iterator[str]:
        return iter(self._streams)

    def __len__(self) -> int:
        return len(self._streams)


@final
class Streams:
    """Combines the random streams of several players into one generator, whose arrays hold the players in turn.

    The first axis has equally many entries for each player, who gets the same numbers as from its own stream.

    >>> both = Streams([np.random.default_rng(1), np.random.default_rng(2)]).random((2, 3))
    >>> bool((both[1] == np.random.default_rng(2).random(3)).all())
    True
    """

    def __init__(self, streams: Sequence[np.random.Generator]) -> None:
        self._streams = streams

    def random(self, shape: tuple[int, ...]) -> NDArray[np.float64]:
        """Draws uniform numbers in [0, 1)."""
        return self._filled("random", shape)

    def standard_normal(self, shape: tuple[int, ...]) -> NDArray[np.float64]:
        """Draws standard normal numbers."""
        return self._filled("standard_normal", shape)

    def _filled(self, method: str, shape: tuple[int, ...]) -> NDArray[np.float64]:
        drawn = np.empty(shape)
        if len(drawn) % len(self._streams):
            raise ValueError(f"the shape is {shape}, expected a multiple of {len(self._streams)} along the first axis")
        for rng, part in zip(self._streams, drawn.reshape(len(self._streams), -1), strict=True):
            getattr(rng, method)(out=part)
        return drawn
