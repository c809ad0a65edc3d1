"""How the saved state of a player holds the rows of its messages: as copies, as the original arrays, or as bytes."""

import contextlib
from collections.abc import Iterator
from contextvars import ContextVar
from typing import Any, final
from weakref import WeakValueDictionary

import numpy as np
from numpy.typing import NDArray

from ...games import Batch, Space
from ...games.messages.encoding import pack_rows, unpack_rows

_SHARING = ContextVar("sharing_rows", default=False)


def saved_rows(batch: Batch) -> dict[str, NDArray[Any]]:
    """Returns the arrays of a batch by variable name, for inclusion in a saved state.

    They are writable copies. Inside a `sharing_rows` block, they are the batch's own read-only arrays.
    """
    return dict(batch.arrays) if _SHARING.get() else {name: array.copy() for name, array in batch.arrays.items()}


@contextlib.contextmanager
def sharing_rows() -> Iterator[None]:
    """A context manager in which `state()` methods return the original arrays of messages instead of copies.

    A checkpoint then stores the read-only arrays of a message only once, even if several players have received it.
    """
    token = _SHARING.set(True)
    try:
        yield
    finally:
        _SHARING.reset(token)


@final
class ByteRows:
    """The rows of a message with the encoding `compact-8`, which a checkpoint stores as bytes instead of float64.

    All receivers of the message in one process share this object, and share it again after they are restored.

    Arguments:
        batch: the rows.
        payload: the packed rows, read-only; None to pack them when they are first saved.
    """

    def __init__(self, batch: Batch, payload: NDArray[np.uint8] | None = None) -> None:
        self.batch, self._payload = batch, payload

    def saved(self) -> NDArray[np.uint8]:
        """Returns the packed rows. As in `saved_rows`, they are a copy except inside a `sharing_rows` block."""
        if self._payload is None:
            self._payload = pack_rows(self.batch, "compact-8")
        return self._payload if _SHARING.get() else self._payload.copy()

    @staticmethod
    def restored(payload: NDArray[np.uint8], space: Space) -> ByteRows:
        """Unpacks a result of `saved`. An array that several states share is unpacked only once."""
        if (rows := _RESTORED.get((id(payload), space))) is None:
            kept = payload.copy() if payload.flags.writeable else payload
            kept.flags.writeable = False
            rows = _RESTORED[id(kept), space] = ByteRows(unpack_rows(kept, space, kept.size * 8), kept)
        return rows


_RESTORED: WeakValueDictionary[tuple[int, Space], ByteRows] = WeakValueDictionary()
"""The restored rows that are still in use, by the id of their payload, which they keep alive."""
