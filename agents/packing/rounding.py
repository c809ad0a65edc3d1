"""The rounding of generated rows to the precision of a message, for one player or for many in one operation."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import batched
from typing import Any, cast, final

import numpy as np

from ...games import Batch
from ...games.messages.encoding import Encoding
from ...games.messages.rounding import round_rows
from ..models.protocol import Request
from ..streams import Streams

type _Answer = tuple[Any] | None
"""An entry of the result of `Batchable.at_once`."""

_CACHED_BYTES = 2**17
"""About how many bytes of rows are rounded together, so that the temporary arrays stay in the CPU cache."""

_ALWAYS_IN_RANGE = float(np.finfo(np.float16).max)
"""The largest magnitude that every encoding can send."""


@final
@dataclass(frozen=True, eq=False, slots=True)
class Rounding:
    """A function that rounds the rows of one player's messages with the player's own stream; see `round_rows`."""

    encoding: Encoding
    rng: np.random.Generator

    def __call__(self, rows: Batch) -> Batch:
        """Returns the rounded rows."""
        return round_rows(rows, self.encoding, self.rng)


def rounded_together(requests: Sequence[Request], answers: Iterable[_Answer]) -> Iterator[_Answer]:
    """Yields the answers of a batched call, of which similar messages are rounded in one operation.

    The request of a rounded answer loses its `rounding`. `Request.checked` rounds all other answers, and reports their
    errors. Either way, a player gets the same rows and leaves its stream in the same state.
    """
    first = requests[0]
    encoding = _encoding_of(first)
    if encoding is None or encoding == "compact-8":  # Each message has its own grid of bytes.
        yield from answers
        return
    size = max(1, _CACHED_BYTES // max(1, first.rows * first.model.space.row_bytes))
    for block in batched(zip(requests, answers, strict=True), size, strict=False):
        alike = {}
        for request, answer in block:
            if answer is not None and _encoding_of(request) == encoding and _is_like(first, request, answer[0]):
                alike[request] = answer[0]
        rounded = _round_all(alike) if len(alike) > 1 else {}
        for request, answer in block:
            if request in rounded:
                request.rounding = None
                yield (rounded[request],)
            else:
                yield answer


def _encoding_of(request: Request) -> Encoding | None:
    return request.rounding.encoding if isinstance(request.rounding, Rounding) else None


def _is_like(first: Request, request: Request, rows: object) -> bool:
    """Returns whether the `rows` that answer a request have the variables and the length that the first one wants."""
    if not isinstance(rows, Batch) or not 0 < len(rows) == request.rows == first.rows:
        return False
    space = first.model.space
    return rows.space is space or bool(rows.space == space)


def _round_all(messages: dict[Request, Batch]) -> dict[Request, Batch]:
    """Returns the rounded messages, or none if one of them might be out of range and must not affect the others."""
    roundings = [cast("Rounding", request.rounding) for request in messages]
    joined = Batch.concatenate(list(messages.values()))
    for variable in joined.space:
        if variable.kind == "real" and np.abs(joined[variable.name]).max(initial=0.0) > _ALWAYS_IN_RANGE:
            return {}
    streams: Any = Streams([rounding.rng for rounding in roundings])
    parts = round_rows(joined, roundings[0].encoding, streams).cut(len(messages))
    return dict(zip(messages, parts, strict=True))
