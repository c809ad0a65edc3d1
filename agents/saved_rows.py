"""Controls whether the saved state of a player holds copies of its messages' rows, or the original arrays."""

import contextlib
from collections.abc import Iterator
from contextvars import ContextVar
from typing import Any

from numpy.typing import NDArray

from ..games import Batch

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
