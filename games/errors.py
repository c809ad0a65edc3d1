"""The errors that are raised if the parts of a game, or its data, do not fit together."""

from collections.abc import Hashable, Iterator
from contextlib import contextmanager


class GameError(ValueError):
    """The parts of a game do not fit together.

    It differs from `AlphaError` and the other graph errors, which concern only the graph, and from `BatchError`, which
    concerns only rows.
    """


class DatasetError(ValueError):
    """The base class of all data set errors. It is never raised directly.

    It does not cover `UnknownNameError` (an unknown name of a data set, an option or an array) or `BatchError` (rows
    that do not fit a space).
    """


@contextmanager
def naming_player(player: Hashable, kind: type[ValueError]) -> Iterator[None]:
    """A context manager that puts the player's name in front of the message of any error of the class `kind`."""
    try:
        yield
    except kind as error:
        raise kind(f"player {player}: {error}") from None
