"""The interface of the methods that fit each generator once, and then only forward its rows or its parts.

Their messages are named arrays, like those of an `ExchangeMethod`. The *mass* of a class or of a part is the number of
private rows that it stands for.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar, Literal, NamedTuple, Protocol
from zlib import crc32

import numpy as np
from numpy.typing import NDArray

from ..messages.balanced import ClassWeights
from ..messages.encoding import Encoding
from ..space import Batch, Space
from .context import Arrays, Vector

type Integers = NDArray[np.integer[Any]]

type Sampler = Callable[[int, np.random.Generator], Batch]
"""A function that generates n rows."""

MIXED_CLASSES = -1
"""The label of a part that does not generate one single class."""


class Part(NamedTuple):
    """A part of a generator that can generate rows by itself, for the exchange `flooding`.

    Arguments:
        label: the class that it generates, or -1 if it has no single class.
        mass: the number of private rows that it stands for.
        data: its serialised form.
    """

    label: int
    mass: float
    data: bytes


@dataclass(frozen=True, kw_only=True)
class PartCodec:
    """The functions that convert a fitted generator to the parts that flooding sends, and back.

    Other players read the parts, so they must hold only what generating needs, and no private row. Players can flood
    together if their codecs have the same functions.

    Arguments:
        split: gets the model, a mass and a number of bytes. It returns parts with this total mass, and if possible of
            at most this size each.
        read: gets the variables and the untrusted data of a part. It returns a function that generates n rows from
            `(n, rng)`, or raises an exception if the data are invalid.
        supports: returns whether an untrained model will have parts. With None, every model has.
    """

    split: Callable[[Any, float, int], list[Part]]
    read: Callable[[Space, bytes], Sampler]
    supports: Callable[[Any], bool] | None = None


class Collected(NamedTuple):
    """The rows of one origin, their total mass, and the weights of their classes unless all rows weigh the same."""

    rows: Batch
    mass: float
    weights: ClassWeights | None = None


class LocalGenerator(Protocol):
    """A player's generator, which has been fitted to its private rows alone."""

    def masses(self) -> Vector:
        """Returns the mass of each class. A generator without classes has the single class 0."""
        ...

    def generate(self, labels: Integers) -> Batch:
        """Returns one new row for each label."""
        ...

    def parts(self, max_bytes: int) -> list[Part]:
        """Returns the generator in parts of at most this size."""
        ...


@dataclass(frozen=True)
class Conventions:
    """What a player needs in order to write and read messages.

    Arguments:
        space, label: the variables of all generators, and their class variable if they can generate given classes.
        samples, encoding: the number of rows and the encoding of a message of the game.
        read_part: validates the untrusted `Part.data`, and returns its sampler.
    """

    space: Space
    label: str | None
    samples: int
    encoding: Encoding
    read_part: Callable[[bytes], Sampler]


@dataclass(frozen=True, eq=False)
class ForwardingContext:
    """The information that a forwarding method has in one move.

    Arguments:
        inbox_rows: the number of rows that the player would store in the game, which is one message of each sender.
        arrays: the newest valid message of each sender, if no earlier move has used it.
        generator: the player's generator, or None if it has too few private rows for one.
        rng: a random generator that depends only on the seed, the player and the move.
    """

    player: Hashable
    move: int
    conventions: Conventions
    inbox_rows: int
    arrays: Mapping[Hashable, Arrays]
    generator: LocalGenerator | None
    rng: np.random.Generator


class ForwardingMethod(ABC):
    """Stores and forwards what the players' generators provide. Each player has its own copy."""

    forwards: ClassVar[Literal["rows", "generators"]]

    @abstractmethod
    def __call__(self, context: ForwardingContext) -> None:
        """Stores the content of the new messages."""

    @abstractmethod
    def send(self, context: ForwardingContext, receivers: Sequence[Hashable]) -> Mapping[Hashable, Arrays]:
        """Returns the message of each receiver that is to get one."""

    @abstractmethod
    def accepts_message(self, arrays: Arrays, conventions: Conventions) -> bool:
        """Returns whether the method can use a message. An exception rejects it too."""

    @abstractmethod
    def collected(self, context: ForwardingContext) -> list[Collected]:
        """Returns the rows for a personal model, as if the new messages were stored. The method does not change."""

    @abstractmethod
    def rows_in(self, arrays: Arrays, conventions: Conventions, rng: np.random.Generator) -> Batch | None:
        """Returns the rows that the receiver of a valid message can obtain from it, for an audit."""

    @abstractmethod
    def state(self) -> Any:
        """Returns the state for a checkpoint, as containers of numbers and arrays."""

    @abstractmethod
    def load(self, state: Any) -> None:
        """Restores a result of `state()`."""


def identifier(name: Hashable) -> int:
    """Returns a number of 31 bits that stands for a name in messages and checkpoints."""
    return crc32(str(name).encode()) >> 1


def balanced_places(labels: Integers, turns: Vector) -> Vector:
    """Returns sort keys by which the classes alternate, and the items of each class follow their `turns` ≥ 0.

    >>> balanced_places(np.array([0, 0, 0, 1]), np.array([3.0, 1.0, 2.0, 9.0])).argsort().tolist()
    [1, 3, 2, 0]
    """
    fractions = turns / (2 * turns.max(initial=0) + 1)  # Sorting by one number is several times as fast as by two.
    by_class = np.argsort(labels + fractions)
    places = np.empty(len(labels))
    places[by_class] = ranks_in_runs(labels[by_class])
    places += fractions
    return places


def ranks_in_runs(values: Integers) -> Integers:
    """Returns the position of each value in its run of equal values."""
    positions = np.arange(len(values))
    starts = positions.copy()
    starts[1:] *= values[1:] != values[:-1]
    ranks: Integers = positions - np.maximum.accumulate(starts)
    return ranks
