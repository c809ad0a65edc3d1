"""Encoded rows that carry their origin, as a relay stores and sends them."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import final

import numpy as np
from numpy.typing import NDArray

from ...topology._support.values.arrays import Array
from ..messages.balanced import ClassWeights
from ..messages.encoding import Encoding
from ..messages.row_columns import Columns, RowCodec, require_array
from ..space import Space
from ..variables.variable import BatchError
from .context import Arrays
from .forwarding import Collected, Conventions, Integers

_LAST_SERIAL = 2**32 - 1
_LARGEST_END = 1e300


@final
@dataclass(frozen=True, eq=False)
class TaggedRows:
    """Rows of any owners. The rows of one owner and one class form a *stream*, in which they have serial numbers.

    Arguments:
        keys: the identity of each row, `[n]`; see `keys_of`.
        labels, masses: the class of each row, and the mass of its stream, `[n]`.
        grids, columns: the values; see `RowCodec`.
    """

    keys: Integers
    labels: Integers
    masses: NDArray[np.float32]
    grids: Array
    columns: Columns

    def __len__(self) -> int:
        return len(self.keys)

    @staticmethod
    def keys_of(streams: Integers, serials: Integers) -> Integers:
        """Returns keys that sort rows by stream, and the newest rows of each stream first."""
        return (streams.astype(np.int64) << 32) + (_LAST_SERIAL - serials.astype(np.int64))

    @cached_property
    def streams(self) -> Integers:
        """The stream of each row, which is the `identifier` of its owner plus its class."""
        return (self.keys >> 32).astype(np.uint32)

    @cached_property
    def owners(self) -> Integers:
        """The `identifier` of each row's owner."""
        return self.streams - self.labels

    def select(self, rows: Integers) -> TaggedRows:
        """Returns the rows at the given positions."""
        columns = {name: values.take(rows, axis=0) for name, values in self.columns.items()}
        grids = self.grids.take(rows, axis=0)
        return TaggedRows(self.keys[rows], self.labels[rows], self.masses[rows], grids, columns)

    @staticmethod
    def joined(parts: Sequence[TaggedRows]) -> TaggedRows:
        """Concatenates rows."""
        return TaggedRows(
            np.concatenate([part.keys for part in parts]),
            np.concatenate([part.labels for part in parts]),
            np.concatenate([part.masses for part in parts]),
            np.concatenate([part.grids for part in parts]),
            {name: np.concatenate([part.columns[name] for part in parts]) for name in parts[0].columns},
        )

    def by_owner(self, conventions: Conventions) -> list[Collected]:
        """Decodes the rows of each owner, and weights their classes by the masses of the streams."""
        rows = self.select(np.lexsort((self.labels, self.owners)))
        batch = RowCodec(conventions.space, conventions.encoding).decode(rows.columns, rows.grids)
        starts = _starts_of_runs(rows.owners)
        collected = []
        for own in map(slice, starts, [*starts[1:], None], strict=False):
            masses = np.zeros(rows.labels[own][-1] + 1)
            masses[rows.labels[own]] = rows.masses[own]
            weights = None if conventions.label is None else ClassWeights(conventions.label, masses / masses.sum())
            collected.append(Collected(batch.select(own), float(masses.sum()), weights))
        return collected

    def message(self) -> Arrays:
        """Returns the arrays of a message. What adjacent rows of one stream or owner share is sent once."""
        starts = _starts_of_runs(self.streams)
        return {
            **self.columns,
            "serials": _narrowed(_LAST_SERIAL - (self.keys & _LAST_SERIAL)),
            "streams": self.streams[starts],
            "counts": _narrowed(np.diff(starts, append=len(self))),
            "masses": self.masses[starts],
            "grids": self.grids[_starts_of_runs(self.owners)],
        }

    @staticmethod
    def of_message(arrays: Arrays, conventions: Conventions) -> TaggedRows:
        """Validates the finite arrays of a message, and returns its rows. It raises an exception if they are wrong."""
        codec = RowCodec(conventions.space, conventions.encoding)
        serials = arrays["serials"].astype(np.uint32, casting="safe").ravel()
        counts = arrays["counts"].astype(np.uint32, casting="safe").ravel()
        masses = require_array(arrays["masses"], np.float32, counts.shape)
        if not 0 < counts.sum() == len(serials) or masses.min() <= 0:
            raise BatchError("range", "got streams that do not match the rows, or a mass that is not positive")
        streams = require_array(arrays["streams"], np.uint32, counts.shape).repeat(counts)
        columns = codec.checked(arrays, len(serials))
        labels = np.zeros(len(serials), np.int64)
        if conventions.label is not None:
            labels += columns[codec.column_of(conventions.label)][:, 0]
        rows_per_owner = np.diff(_starts_of_runs(streams - labels), append=len(serials))
        grids = require_array(arrays["grids"], np.float64, (len(rows_per_owner), len(codec.gridded), 2))
        if (np.abs(grids) > _LARGEST_END).any():
            raise BatchError("range", "got a grid whose levels would overflow")
        keys = TaggedRows.keys_of(streams, serials)
        return TaggedRows(keys, labels, masses.repeat(counts), grids.repeat(rows_per_owner, axis=0), columns)


def most_tag_bytes(space: Space, rows: int, encoding: Encoding, owners: int, classes: int) -> int:
    """Returns a bound on the bytes that `TaggedRows.message` adds to the values of its rows."""
    grids = 16 * len(RowCodec(space, encoding).gridded)
    # A row has a serial number and pads its bits. A stream has an identifier, a count and a mass.
    return (4 + 1) * rows + 3 * 4 * min(rows, owners * classes) + grids * min(rows, owners)


def _starts_of_runs(values: Integers) -> Integers:
    return np.flatnonzero(np.concatenate([[True], values[1:] != values[:-1]]))


def _narrowed(values: Integers) -> Integers:
    return values.astype(np.min_scalar_type(int(values.max())))
