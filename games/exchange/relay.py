"""The relay of first-generation rows."""

import math
from collections.abc import Hashable, Mapping, Sequence
from dataclasses import asdict
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from ...topology._support.values.arrays import Array, Mask
from ...topology._support.values.counts import require_count
from ..messages.row_columns import RowCodec
from ..space import Batch
from .context import Arrays
from .forwarding import (
    Collected,
    Conventions,
    ForwardingContext,
    ForwardingMethod,
    Integers,
    balanced_places,
    identifier,
    ranks_in_runs,
)
from .tagged_rows import TaggedRows

_NONE = np.empty(0, np.int64)

_PILOT_ROWS = 500
"""The number of generated rows from which a player chooses its grids for `compact-8`."""


@final
class Relay(ForwardingMethod):
    """Forwards the rows that their owners have generated, unchanged, and adds new rows of the player's own generator.

    The buffer and each message are filled by fair queueing. Classes get equal shares, the owners of a class share it in
    proportion to their masses, and the newest rows of each owner come first. A buffered row is not sent to its owner,
    to a player that has sent it, or twice along an edge. Each receiver gets different new rows.

    Beside its rows, a message has up to 4 bytes for each row, about 10 for each class of an owner, and the owners'
    grids. With `compact-8`, an owner fixes its grid from a first sample, and clips any later value beyond it.

    Arguments:
        buffer: the number of rows that a player keeps. By default, it is what the player would store in the game.
    """

    forwards = "rows"

    def __init__(self, buffer: int | None = None) -> None:
        if buffer is not None:
            require_count("buffer of the relay is", buffer)
        self._capacity = buffer
        self._rows: TaggedRows | None = None  # They are sorted by their keys.
        self._known: dict[int, Integers] = {}  # The keys of the buffered rows that each neighbour has had.
        self._grids: Array | None = None
        self._serial = 0

    def __call__(self, context: ForwardingContext) -> None:
        """Buffers the new rows, and notes who has them."""
        new = _new_rows(context)
        self._rows = self._with(new, context)
        if self._rows is None:
            return
        for sender, rows in new.items():
            self._known[sender] = np.concatenate([self._known.get(sender, _NONE), rows.keys])
        keys = self._rows.keys
        self._known = {peer: keys[_marked(keys, known)] for peer, known in self._known.items() if len(known)}

    def send(self, context: ForwardingContext, receivers: Sequence[Hashable]) -> Mapping[Hashable, Arrays]:
        """Fills a message for each receiver. Only those new rows are generated that get a place in one."""
        masses = np.empty(0, np.float32)
        if context.generator is not None:
            masses = context.generator.masses().astype(np.float32)
        choices = {one: self._choose(identifier(one), masses, context) for one in receivers}
        fresh = self._generate(np.concatenate([_NONE, *(labels for _, labels in choices.values())]), masses, context)
        messages = {}
        start = 0
        for receiver, (parts, labels) in choices.items():
            if fresh is not None:
                parts.append(fresh.select(np.arange(start, start + len(labels))))
                start += len(labels)
            if any(parts):
                messages[receiver] = TaggedRows.joined(parts).message()
        return messages

    def accepts_message(self, arrays: Arrays, conventions: Conventions) -> bool:
        """Accepts rows that can be decoded."""
        return bool(TaggedRows.of_message(arrays, conventions))

    def collected(self, context: ForwardingContext) -> list[Collected]:
        """Returns the buffered rows of each owner."""
        rows = self._with(_new_rows(context), context)
        return [] if rows is None else rows.by_owner(context.conventions)

    def rows_in(self, arrays: Arrays, conventions: Conventions, rng: np.random.Generator) -> Batch:
        """Returns the rows of a message."""
        rows = TaggedRows.of_message(arrays, conventions)
        return RowCodec(conventions.space, conventions.encoding).decode(rows.columns, rows.grids)

    def state(self) -> Any:
        """Returns the buffer and the bookkeeping."""
        rows = None if self._rows is None else asdict(self._rows)
        return {"rows": rows, "known": self._known, "grids": self._grids, "serial": self._serial}

    def load(self, state: Any) -> None:
        """Restores a result of `state()`."""
        self._rows = None if state["rows"] is None else TaggedRows(**state["rows"])
        self._known = state["known"]
        self._grids = state["grids"]
        self._serial = state["serial"]

    def _with(self, new: Mapping[int, TaggedRows], context: ForwardingContext) -> TaggedRows | None:
        """Returns the buffer after the arrival of new rows."""
        if not new:
            return self._rows
        rows = TaggedRows.joined([part for part in (self._rows, *new.values()) if part is not None])
        distinct = np.unique(rows.keys, return_index=True)[1]
        capacity = self._capacity or context.inbox_rows
        kept = _fair_share(rows.streams[distinct], rows.labels[distinct], rows.masses[distinct], capacity, context.rng)
        return rows.select(distinct[kept])

    def _choose(
        self, receiver: int, masses: NDArray[np.float32], context: ForwardingContext
    ) -> tuple[list[TaggedRows], Integers]:
        """Returns the buffered rows for a receiver, which it then knows, and the classes of its new rows."""
        samples = context.conventions.samples
        classes = np.flatnonzero(masses)
        own = classes.repeat(math.ceil(samples / max(len(classes), 1)))
        rows = self._rows
        if rows is None:
            return [], own[_fair_share(own, own, masses[own], samples, context.rng)]
        known = _marked(rows.keys, self._known.get(receiver, _NONE))
        unknown = np.flatnonzero(~known & (rows.owners != receiver))
        chosen = _fair_share(
            np.concatenate([rows.streams[unknown], own]),
            np.concatenate([rows.labels[unknown], own]),
            np.concatenate([rows.masses[unknown], masses[own]]),
            samples,
            context.rng,
        )
        forwarded = unknown[chosen[: len(unknown)]]
        known[forwarded] = True
        self._known[receiver] = rows.keys[known]
        return [rows.select(forwarded)], own[chosen[len(unknown) :]]

    def _generate(self, labels: Integers, masses: NDArray[np.float32], context: ForwardingContext) -> TaggedRows | None:
        generator = context.generator
        if generator is None or not len(labels):
            return None
        codec = RowCodec(context.conventions.space, context.conventions.encoding)
        if self._grids is None:
            self._grids = codec.grids_for(generator.generate(np.resize(np.flatnonzero(masses), _PILOT_ROWS)))
        keys = TaggedRows.keys_of(identifier(context.player) + labels, self._serial + np.arange(len(labels)))
        self._serial += len(labels)
        columns = codec.encode(generator.generate(labels), self._grids, context.rng)
        return TaggedRows(keys, labels, masses[labels], self._grids[None].repeat(len(labels), axis=0), columns)


def _new_rows(context: ForwardingContext) -> dict[int, TaggedRows]:
    return {identifier(j): TaggedRows.of_message(arrays, context.conventions) for j, arrays in context.arrays.items()}


def _fair_share(
    streams: Integers, labels: Integers, masses: NDArray[np.float32], count: int, rng: np.random.Generator
) -> Mask:
    """Returns a mask of at most `count` rows. The rows of a stream must be adjacent, with the newest first."""
    if len(streams) <= count:
        return np.ones(len(streams), bool)
    turns = (ranks_in_runs(streams) + rng.random(len(streams))) / masses
    chosen = np.zeros(len(streams), bool)
    chosen[balanced_places(labels, np.log1p(turns)).argpartition(count)[:count]] = True
    return chosen


def _marked(keys: Integers, wanted: Integers) -> Mask:
    """Returns which of the sorted keys are wanted, faster than `np.isin` does."""
    positions = keys[:-1].searchsorted(wanted)
    marked = np.zeros(len(keys), bool)
    marked[positions[keys[positions] == wanted]] = True
    return marked
