"""Random streams: one for each player and purpose, all from one seed; and those of several players as one."""

from collections.abc import Sequence
from typing import final

import numpy as np
from numpy.typing import NDArray

PURPOSES = (
    *("learn", "generate", "pace", "measure", "gossip", "network"),
    *("inspect", "conduct", "screen", "memory", "rows", "weights", "metrics"),
)
"""What random numbers are drawn for. Each purpose has a stream of its own, so that none disturbs another.

`network` is the stream of the simulated network; the others are the player's. Only a player with an attack uses
`conduct`, only a listener that compares what it hears uses `screen`, only one that keeps a budget of rows `memory`, and
only one with a stream of new private rows `rows`. Weighting rules use `weights`, and player metrics `metrics`.
"""


def stream(seed: int, player: int, purpose: str) -> np.random.Generator:
    """The random stream of a player for a purpose, from `SeedSequence(seed)` spawned by (player, purpose).

    Arguments:
        seed: the seed of the run.
        player: position of the player in the graph's order.
        purpose: one of `PURPOSES`.

    Raises:
        ValueError: another purpose.

    >>> stream(1, 0, "learn").random() == stream(1, 0, "learn").random()
    True
    >>> stream(1, 0, "learn").random() == stream(1, 0, "generate").random()
    False
    """
    if purpose not in PURPOSES:
        raise ValueError(f"purpose is {purpose!r}, expected one of {', '.join(PURPOSES)}")
    return keyed_stream(seed, player, PURPOSES.index(purpose))


def keyed_stream(seed: int, *key: int) -> np.random.Generator:
    """The stream spawned by any key, such as that of one message: it does not depend on earlier draws."""
    return np.random.default_rng(np.random.SeedSequence(seed, spawn_key=key))


@final
class Streams:
    """Random streams of several players as one generator: the first axis of what is drawn goes over the players.

    Each gets the numbers that its stream alone would have given it.

    >>> both = Streams([np.random.default_rng(1), np.random.default_rng(2)]).random((2, 3))
    >>> bool((both[1] == np.random.default_rng(2).random(3)).all())
    True
    """

    def __init__(self, streams: Sequence[np.random.Generator]) -> None:
        self._streams = streams

    def random(self, shape: tuple[int, ...]) -> NDArray[np.float64]:
        """Uniform numbers in [0, 1)."""
        return self._filled("random", shape)

    def standard_normal(self, shape: tuple[int, ...]) -> NDArray[np.float64]:
        """Normal numbers of variance 1."""
        return self._filled("standard_normal", shape)

    def _filled(self, method: str, shape: tuple[int, ...]) -> NDArray[np.float64]:
        drawn = np.empty(shape)
        for rng, part in zip(self._streams, drawn, strict=True):
            getattr(rng, method)(out=part)
        return drawn
