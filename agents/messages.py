"""The message, which carries generated rows from one player to another.

`sender.Speaker` creates it, an engine transports it, and `Player.receive` validates it and stores it in the mailbox.
"""

from collections.abc import Hashable, Mapping
from dataclasses import dataclass
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from ..games import Batch, BatchError, Space
from ..topology.old_names import forward_moved_names

_MADE = object()


@final
@dataclass(frozen=True, eq=False, slots=True)
class Message:
    """Rows that a model has generated, with their sender and a sequence number.

    There are two constructors. `Message.of` wraps rows that a player's model has just generated, and only `Speaker`
    calls it. `Message.received` wraps data from another process, which is not trusted until `Player.receive` has
    validated it.

    Arguments:
        sender: the player that sent it.
        sequence: the sequence number, which increases with each publication of the sender.
        content: a validated `Batch`, or for a received message the unvalidated arrays by name.
    """

    sender: Hashable
    sequence: int
    content: Batch | Mapping[str, Any]
    _token: object = None

    def __post_init__(self) -> None:
        if self._token is not _MADE:
            raise TypeError("messages are made by a player from what its model generates, or by Message.received")

    @staticmethod
    def of(generated: Batch, *, sender: Hashable, sequence: int) -> "Message":
        """Creates a message from rows that the sender's model has just generated."""
        return Message(sender, sequence, generated, _MADE)

    @staticmethod
    def received(sender: Hashable, sequence: int, content: Mapping[str, Any]) -> "Message":
        """Creates a message from unvalidated data, which `Player.receive` will validate."""
        return Message(sender, sequence, content, _MADE)

    def wire(self) -> tuple[Hashable, int, dict[str, NDArray[Any]]]:
        """Returns the sender, the sequence number and plain arrays, which are the arguments of `received`."""
        arrays = self.content if isinstance(self.content, Mapping) else self.content.arrays
        return self.sender, self.sequence, dict(arrays.items())

    def checked(self, space: Space, max_rows: int) -> Batch:
        """Validates the message and returns its rows.

        Arguments:
            space: the variables that the message must have.
            max_rows: the maximum number of rows.

        Raises:
            BatchError: the message is invalid, and `reason` names the cause. The reason `sequence` means that the
                sequence number is not an integer from 0 to 2⁶³ − 1.
        """
        number = self.sequence
        if type(number) is not int or not 0 <= number < 2**63:
            raise BatchError("sequence", f"a {type(number).__name__} came, expected a whole number below 2**63")
        batch = self.content
        if not isinstance(batch, Batch):
            batch = space.batch(_plain(batch, space, max_rows))
            object.__setattr__(self, "content", batch)  # validated once for all listeners in this process
        elif batch.space is not space and batch.space != space:
            raise BatchError("space", f"variables {batch.space.names} came, expected {space.names}")
        if not 0 < len(batch) <= max_rows:
            raise BatchError("size", f"{len(batch)} rows came, expected 1 to {max_rows}")
        return batch

    @property
    def nbytes(self) -> int:
        """The size of the values in bytes."""
        if isinstance(self.content, Batch):
            return self.content.nbytes
        return sum(getattr(a, "nbytes", 0) for a in self.content.values())


def _plain(content: Any, space: Space, max_rows: int) -> dict[str, Any]:
    """Returns the content if it has only arrays and lists of numbers. Methods of other objects could misbehave."""
    if not isinstance(content, Mapping):
        raise BatchError("type", f"{type(content).__name__} came, expected arrays by name")
    try:
        arrays = dict(content)
        same_names = all(type(name) is str for name in arrays) and arrays.keys() == set(space.names)
        plain = not same_names or all(map(_is_plain, arrays.values()))
    except Exception as error:
        raise BatchError("type", f"a mapping came that cannot be read: {type(error).__name__}") from None
    if not same_names:
        raise BatchError("space", f"other variables came than {', '.join(space.names)}")
    if not plain:
        raise BatchError("type", "something came that is no array")
    if any(getattr(values, "ndim", 0) and len(values) > max_rows for values in arrays.values()):
        raise BatchError("size", f"more than {max_rows} rows came")
    return arrays


def _is_plain(values: Any) -> bool:
    if type(values) is list:
        return all(map(_is_plain, values))
    return type(values) in (np.ndarray, float, int, bool) or isinstance(values, np.generic)


forward_moved_names(__name__)
