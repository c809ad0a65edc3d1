"""What a generator recommends for a game, and what it costs; see `ModelTags`."""

from dataclasses import dataclass, field
from typing import Any

type Options = dict[str, Any]


@dataclass(frozen=True, kw_only=True)
class Recommendation:
    """What a generator recommends for one game.

    Arguments:
        options: options of the generator. Those that the experiment gives, or that the class lacks, are not applied.
        passes_on: whether the players should pass rows on, instead of generating their messages.
        message_factor: the factor on the usual number of rows in a message. Below 1, it also shortens the samples of
            an evaluation.
        wants_predictor: whether a personal model should predict the label, although the generator classifies.
        standardise: whether a personal network should standardise its inputs.
        nearby_suffices: whether distant players matter only for the classes that nearer ones lack.
    """

    options: Options = field(default_factory=dict)
    passes_on: bool = False
    message_factor: float = 1
    wants_predictor: bool = False
    standardise: bool = False
    nearby_suffices: bool = False


@dataclass(frozen=True, kw_only=True)
class Cost:
    """The CPU time of a generator that gains little from more than one thread, in seconds on a core of 2 GHz.

    The values are rough. They only have to distinguish seconds from minutes.

    Arguments:
        start: the cost of a player's first fit and of its measurements.
        move: the cost of a move, however few rows it has.
        row: the further cost of each training row in a move, however few values it has.
        value: the further cost of each value of these rows.
        libraries: the modules with thread pools that the generator imports on first use.
    """

    start: float
    move: float = 0.01
    row: float = 0.0
    value: float = 0.0
    libraries: tuple[str, ...] = ()

    def seconds(self, moves: int, rows: int, width: int) -> float:
        """Returns the time of one player that trains on rows of `width` values. Its final scores cost one move."""
        return self.start + (moves + 1) * (self.move + rows * (self.row + self.value * width))
