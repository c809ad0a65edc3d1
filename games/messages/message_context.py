"""What the functions `Gossip.send` and `Gossip.receive` get."""

from collections.abc import Callable, Hashable, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any

import numpy as np

from ...topology._support.values.arrays import Array
from ..named.rows import Rows
from .balanced import ClassWeights


@dataclass(eq=False)
class MessageContext:
    """The information that is passed to a function that makes the rows of a message, or those that are kept of it.

    The function returns `Rows` or a pandas frame with the columns of `rows`. It may select, repeat or edit rows. If it
    returns no rows, nothing is sent or kept.

    Arguments:
        rows: the rows that the model has generated for a message, or those that were received.
        player: the name of the player's site, as a string, or its node if the data names no other site.
        move: the move whose result is sent, or that will train on the received rows. The first messages have 0.
        rng: a random generator that depends only on the seed, the player and the message.
        model: the player's model, which the function must not train. Its methods take and return `Rows`. Under a
            privacy budget, it has only the methods that generate and score rows.
        sender: the same for the player that sent the rows, or None while sending.
    """

    rows: Rows
    player: Hashable
    move: int
    rng: np.random.Generator
    model: Any
    sender: Hashable | None = None
    _private: Sequence[Rows] = field(default=(), repr=False)
    _weights: ClassWeights | None = field(default=None, repr=False)
    _generate: Callable[[int], Rows] | None = field(default=None, repr=False)

    @cached_property
    def private(self) -> Rows | None:
        """The player's private rows, or None if it has none or has a privacy budget."""
        return Rows.concatenate(self._private) if self._private else None

    @property
    def weights(self) -> Array:
        """The weight of each of the `rows`, `[n]`. They sum to 1, and are equal unless the message is class-balanced.

        A row that the function returns keeps the weight of its class, relative to the other rows.
        """
        if self._weights is None:
            return np.full(len(self.rows), 1 / len(self.rows))
        return self._weights.of_rows(self.rows.batch)

    def generate(self, n: int) -> Rows:
        """Returns n further rows like those of a message.

        Raises:
            ValueError: the function is receiving.
        """
        if self._generate is None:
            raise ValueError("only gossip.send can generate rows; call context.model.generate(n, context.rng) instead")
        return self._generate(n)
