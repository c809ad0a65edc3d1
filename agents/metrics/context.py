"""Player metrics, which are computed at each measurement in the process where the player runs."""

from collections.abc import Callable, Hashable, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any, Protocol

import numpy as np

from ...games import Batch


@dataclass(eq=False)
class MetricContext:
    """The information that is passed to a player metric.

    Arguments:
        player: the name of the player.
        move: the number of moves that the player has made.
        model: the player's model, which can generate rows. The metric must not change the model.
        data: the player's private training rows, with one batch for each pattern of missing variables.
        holdout: the player's held-out rows, in the same form. The sequence is empty if there are none.
    """

    player: Hashable
    move: int
    model: Any
    data: Sequence[Batch]
    holdout: Sequence[Batch]
    _stream: Callable[[], np.random.Generator] = field(default=lambda: np.random.default_rng(0), repr=False)

    @cached_property
    def rng(self) -> np.random.Generator:
        """A random generator that depends only on the seed, the player and the move, and does not affect play."""
        return self._stream()


class PlayerMetric(Protocol):
    """Measures one player. Any function of a `MetricContext` is a player metric."""

    def __call__(self, context: MetricContext, /) -> float | None:
        """Returns the value of the metric, or None if the metric does not apply to this player."""
        ...
