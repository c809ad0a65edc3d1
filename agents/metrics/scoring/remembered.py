"""Lets the scores and the gains of one measurement share what a model has computed for the same rows."""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any, Literal, NamedTuple

import numpy as np

from ....games import Batch
from ...models.protocol import Array


class _Call(NamedTuple):
    model: Any
    method: str
    rows: Batch
    result: Array


_CALLS: ContextVar[list[_Call] | None] = ContextVar("remembered calls", default=None)


@contextmanager
def remembering() -> Iterator[None]:
    """Makes `evaluated` repeat no call within the block, in which no model that it has called may learn."""
    token = _CALLS.set([])
    try:
        yield
    finally:
        _CALLS.reset(token)


def evaluated(
    model: Any, method: Literal["log_density", "byte_log_density", "class_probabilities"], rows: Batch
) -> Array:
    """Returns the result of a model's method for some rows. The caller must not change it."""
    calls = _CALLS.get()
    for call in calls or ():
        if call.model is model and call.method == method and call.rows == rows:
            return call.result
    result: Array = getattr(model, method)(rows)
    if calls is not None:
        calls.append(_Call(model, method, rows, np.array(result)))  # A model may reuse its buffer.
    return result
