"""The message, which carries generated rows from one player to another.

`sender.Speaker` creates it, an engine transports it, and `Player.receive` validates it and stores it in the mailbox.
"""

from collections.abc import Container, Hashable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from ..games import Batch, BatchError, Space
from ..games.exchange.arrays import OpenSpace
from ..games.messages.balanced import ClassWeights
from ..games.messages.encoding import Encoding, has_byte_values, pack_rows, packed_bytes, unpack_rows
from ..games.variables.variable import is_immutable
from ..topology._support.reprs import short_repr
from .mailbox import Received
from .packing.saved_rows import ByteRows

_MADE = object()

_PACKED = "<packed>"
"""The name of the byte array in a message with a compact encoding. Such a message is sent as this single array."""

_WEIGHTS = "<weights>"
"""The start of the name of the array that holds the weights of a class-balanced message. The class variable follows."""


@final
@dataclass(frozen=True, eq=False, slots=True)
class Message:
    """Rows that a model has generated, with their sender and a sequence number.

    There are two constructors. `Message.of` wraps rows that a player's model has just generated, and only `Speaker`
    calls it. `Message.received` wraps data from another process. This data is not trusted until `Player.receive` has
    validated it.

    If the message has a compact encoding, its rows are packed into bytes only when the message leaves the process or is
    saved in a checkpoint.

    Arguments:
        sender: the player that sent it.
        sequence: the sequence number, which increases with each publication of the sender.
        content: the rows, as a validated `Batch`. For a message from another process, it is a mapping from variable
            names to unvalidated arrays.
        weights: the weight of each class if the message is class-balanced, and otherwise None. For a message from
            another process, it is known only after `checked`.
    """

    sender: Hashable
    sequence: int
    content: Batch | Mapping[str, Any]
    _token: object = None
    _compact: _Compact | None = field(default=None, repr=False)
    weights: ClassWeights | None = field(default=None, repr=False)
    _accepted: tuple[Space, int, Received] | None = field(default=None, init=False, repr=False)

    __repr__ = short_repr

    def __post_init__(self) -> None:
        if self._token is not _MADE:
            raise TypeError("messages are made by a player from what its model generates, or by Message.received")

    @staticmethod
    def of(
        generated: Batch,
        *,
        sender: Hashable,
        sequence: int,
        encoding: Encoding = "plain",
        weights: ClassWeights | None = None,
    ) -> Message:
        """Creates a message from rows that the sender has just generated.

        The rows must already be rounded as the encoding requires.
        """
        return Message(sender, sequence, generated, _MADE, None if encoding == "plain" else _Compact(encoding), weights)

    @staticmethod
    def received(sender: Hashable, sequence: int, content: Mapping[str, Any]) -> Message:
        """Creates a message from unvalidated data, which `Player.receive` will validate."""
        if type(content) is dict:  # Any other mapping cannot be trusted to be readable.
            content = {name: _owned(values) for name, values in content.items()}
        return Message(sender, sequence, content, _MADE)

    def wire(self) -> tuple[Hashable, int, dict[str, NDArray[Any]]]:
        """Returns the message in the form that is sent to another process: (sender, sequence number, arrays by name).

        `Message.received` rebuilds the message from these values. With the encoding `plain`, there is one array for
        each variable. With a compact encoding, there is a single array of bytes. The weights of a
        class-balanced message are one more array.
        """
        arrays = self._arrays() if self._compact is None else {_PACKED: self._compact.payload(self.content)}
        return self.sender, self.sequence, arrays | self._weight_arrays()

    def state(self) -> list[Any]:
        """Returns the sequence number, the rows and any packed bytes of a message in transit, for a checkpoint.

        For a message with a compact encoding, the rows are saved in addition to the bytes. Unpacking the bytes requires
        the list of variables, and only the receiver knows that list.
        """
        packed = [] if self._compact is None else [self._compact.payload(self.content)]
        return [self.sequence, self._arrays() | self._weight_arrays(), *packed]

    @staticmethod
    def from_state(sender: Hashable, state: Sequence[Any]) -> Message:
        """Restores a message from its `state()`."""
        sequence, arrays, *packed = state
        arrays, weights = _without_weights({name: _owned(values) for name, values in arrays.items()})
        compact = _Compact(packed=_owned(packed[0])) if packed else None
        return Message(sender, sequence, arrays, _MADE, compact, weights)

    def accepted(self, space: Space, max_rows: int, arrived: int, in_transit: int) -> Received:
        """Validates the message like `checked`, and returns it as a mailbox stores it.

        Consecutive receivers with the same requirements share one validation. If their `arrived` and `in_transit` are
        equal too, they share the result.
        """
        if self._accepted is not None:
            valid_space, valid_rows, kept = self._accepted
            if valid_space is space and valid_rows == max_rows:
                if kept.arrived == arrived and kept.in_transit == in_transit:
                    return kept
                return Received(kept.sequence, kept.batch, arrived, None, False, in_transit, kept.weights, kept.packed)
        batch = self.checked(space, max_rows)
        kept = Received(self.sequence, batch, arrived, None, False, in_transit, self.weights, self.packed)
        object.__setattr__(self, "_accepted", (space, max_rows, kept))
        return kept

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
            raise BatchError("sequence", f"got a {type(number).__name__}, expected a whole number below 2**63")
        batch = self.content
        if isinstance(space, OpenSpace):
            return _named_arrays(batch, space)
        if not isinstance(batch, Batch):
            (arrays, weights), compact = _without_weights(_readable(batch), space), self._compact
            if arrays.keys() == {_PACKED} and _PACKED not in space:
                batch = unpack_rows(arrays[_PACKED], space, max_rows)
                compact = _Compact(packed=arrays[_PACKED])
            else:
                batch = space.batch(_plain(arrays, space, max_rows))
            if (weights := weights or self.weights) is not None:
                object.__setattr__(self, "weights", weights.checked(batch))
            object.__setattr__(self, "_compact", compact)
            object.__setattr__(self, "content", batch)  # validated once for all listeners in this process
        elif batch.space is not space and batch.space != space:
            raise BatchError("space", f"got variables {batch.space.names}, expected {space.names}")
        if not 0 < len(batch) <= max_rows:
            raise BatchError("size", f"got {len(batch)} rows, expected 1 to {max_rows}")
        return batch

    @property
    def nbytes(self) -> int:
        """The size in bytes of the message's arrays, in the form in which they are sent (see `wire`)."""
        weights = 0 if self.weights is None else self.weights.shares.nbytes
        if self._compact is not None:
            return self._compact.size(self.content) + weights
        if isinstance(self.content, Batch):
            return self.content.nbytes + weights
        return sum(getattr(a, "nbytes", 0) for a in self.content.values()) + weights

    @property
    def packed(self) -> ByteRows | None:
        """The rows of a validated message in the form for checkpoints, or None unless its encoding is `compact-8`."""
        return None if self._compact is None else self._compact.byte_rows(self.content)

    @property
    def size_is_pending(self) -> bool:
        """Whether reading `nbytes` would force deferred model calls to run.

        This is the case if a compact message has count variables and its rows have not been generated yet. The packed
        size then depends on the values of the counts.
        """
        if self._compact is None or not isinstance(rows := self.content, Batch) or rows.promise is None:
            return False
        return any(variable.kind == "count" for variable in rows.space)

    def _arrays(self) -> dict[str, NDArray[Any]]:
        return dict(self.content if isinstance(self.content, Mapping) else self.content.arrays)

    def _weight_arrays(self) -> dict[str, NDArray[Any]]:
        return {} if self.weights is None else {_WEIGHTS + self.weights.label: self.weights.shares}


@final
class _Compact:
    """Caches the packed bytes of a compact message, and their size.

    If the bytes are not given, the bytes and the size are each computed from the rows when they are first needed.
    """

    __slots__ = ("_byte_rows", "_encoding", "_packed", "_size")

    def __init__(self, encoding: Encoding = "compact", *, packed: NDArray[np.uint8] | None = None) -> None:
        self._encoding, self._packed, self._size = encoding, packed, None if packed is None else packed.nbytes
        self._byte_rows: ByteRows | None = None

    def byte_rows(self, rows: Any) -> ByteRows | None:
        if self._byte_rows is None and self._encoding == "compact-8":
            self._byte_rows = ByteRows(rows)
        elif self._byte_rows is None and self._packed is not None and has_byte_values(self._packed):
            self._byte_rows = ByteRows(rows, self._packed)
        return self._byte_rows

    def payload(self, rows: Any) -> NDArray[np.uint8]:
        if self._packed is None:
            self._packed = pack_rows(rows, self._encoding)
        return self._packed

    def size(self, rows: Any) -> int:
        if self._size is None:
            self._size = packed_bytes(rows, self._encoding)
        return self._size


def _owned(values: Any) -> Any:
    """Returns a received array in read-only memory of this process, which validation need not copy again.

    Ray delivers views of its object store, and cannot free an object while a mailbox or a queue holds a view of it.
    These views are contiguous. Other values are left to validation, as a copy of a broadcast array could have any size.
    """
    if type(values) is not np.ndarray or not values.flags.forc or is_immutable(values):
        return values
    copy = values.copy()
    copy.flags.writeable = False
    return copy


def _named_arrays(content: Batch | Mapping[str, Any], space: OpenSpace) -> Batch:
    if not isinstance(content, Batch):
        return space.checked(_readable(content))
    return content if space.has_packed(content) else space.checked(content.arrays)


def _readable(content: Any) -> dict[str, Any]:
    """Copies the content into a plain dictionary with string keys, because a custom mapping cannot be trusted."""
    if not isinstance(content, Mapping):
        raise BatchError("type", f"got {type(content).__name__}, expected arrays by name")
    try:
        arrays = dict(content)
    except Exception as error:
        raise BatchError("type", f"got a mapping that cannot be read: {type(error).__name__}") from None
    if any(type(name) is not str for name in arrays):
        raise BatchError("space", "got variable names that are not strings")
    return arrays


def _without_weights(
    arrays: Mapping[str, Any], variables: Container[str] = ()
) -> tuple[dict[str, Any], ClassWeights | None]:
    """Separates the unvalidated weights of a class-balanced message from its other arrays."""
    rest = dict(arrays)
    names = [name for name in rest if name.startswith(_WEIGHTS) and name not in variables]
    if len(names) > 1:
        raise BatchError("weights", f"got {len(names)} arrays of weights, expected at most one")
    return rest, ClassWeights(names[0].removeprefix(_WEIGHTS), rest.pop(names[0])) if names else None


def _plain(arrays: dict[str, Any], space: Space, max_rows: int) -> dict[str, Any]:
    """Validates the raw content of a received message, and returns it unchanged.

    The names must be those of the variables in `space`, each value must be an array or a list of numbers, and no array
    may have more than `max_rows` rows.
    """
    if arrays.keys() != set(space.names):
        raise BatchError("space", f"got other variables than the expected {', '.join(space.names)}")
    try:
        plain = all(map(_is_plain, arrays.values()))
    except Exception:  # such as a list that contains itself
        plain = False
    if not plain:
        raise BatchError("type", "got a value that is neither an array nor a list of numbers")
    if any(getattr(values, "ndim", 0) and len(values) > max_rows for values in arrays.values()):
        raise BatchError("size", f"got more than the maximum of {max_rows} rows")
    return arrays


def _is_plain(values: Any) -> bool:
    if type(values) is list:
        return all(map(_is_plain, values))
    return type(values) in (np.ndarray, float, int, bool) or isinstance(values, np.generic)
