"""Masking and imputation of rows with missing values, for the attacks of an audit."""

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from ...games import Batch, Space
from ...games.data.partition.private_rows import by_variables
from .row_encoder import RowEncoder, encoded_width

Groups = NDArray[np.int64] | None

_BLOCK = 1 << 21
"""The maximum number of distances that are computed at a time."""


@dataclass(frozen=True, eq=False)
class MaskedRows:
    """Rows that may have missing values, stored as one batch and a mask.

    Arguments:
        batch: the values, with placeholders for missing values.
        present: a mask of the values that are not missing, `[n, variables]`.
        groups: the patient or other group of each row, `[n]`, or None without groups.
    """

    batch: Batch
    present: NDArray[np.bool_]
    groups: Groups = None

    @staticmethod
    def of(parts: Sequence[Batch], space: Space | None = None) -> MaskedRows:
        """Concatenates batches over `space`, or by default over the union of their variables.

        Missing values are filled with placeholders. These are observed values of the same variable, taken from evenly
        spaced rows, so that `batch` has the scale of the observed values. Each variable of `space` must occur in some
        batch.
        """
        space = space_of(parts) if space is None else space
        held = np.array([[name in part.space for name in space.names] for part in parts])
        present = np.repeat(held, [len(part) for part in parts], axis=0)
        if present.all():
            return MaskedRows(Batch.concatenate([part.restrict(space) for part in parts]), present)
        arrays = {}
        for name, known in zip(space.names, present.T, strict=True):
            values = np.concatenate([part[name] for part in parts if name in part.space])
            source = np.cumsum(known) - 1
            source[~known] = np.linspace(0, len(values) - 1, int((~known).sum()))
            arrays[name] = values[source]
        return MaskedRows(space.batch(arrays), present)

    def __len__(self) -> int:
        return len(self.batch)

    def select(self, rows: NDArray[np.int64] | slice) -> MaskedRows:
        """Returns the rows that an index array or a slice selects."""
        return MaskedRows(
            self.batch.select(rows), self.present[rows], None if self.groups is None else self.groups[rows]
        )

    def followed_by(self, rest: MaskedRows) -> MaskedRows:
        """Returns these rows and then those of `rest`, which have the same variables."""
        groups = None if self.groups is None or rest.groups is None else np.r_[self.groups, rest.groups]
        return MaskedRows(Batch.concatenate([self.batch, rest.batch]), np.r_[self.present, rest.present], groups)

    def parts(self) -> tuple[Batch, ...]:
        """Splits the rows into batches without missing values, with one batch for each set of observed variables.

        Rows in which all values are missing are omitted.
        """
        return by_variables(self.batch, self.present)

    def matrix(self) -> NDArray[np.float64]:
        """Returns the flattened rows as a matrix, `[n, d]`, with NaN for missing values."""
        sizes = [v.size for v in self.batch.space]
        return np.where(np.repeat(self.present, sizes, axis=1), self.batch.matrix(), np.nan)

    def encoded_mask(self) -> NDArray[np.bool_]:
        """Returns which coordinates of `RowEncoder` belong to values that are not missing, `[n, d]`."""
        return np.repeat(self.present, list(map(encoded_width, self.batch.space)), axis=1)

    def imputed(self, donors: Batch, encoder: RowEncoder) -> Batch:
        """Fills each row's missing values from the complete row (donor) that is nearest in the observed variables.

        This is nearest-neighbour hot-deck imputation. An imputed row differs from its donor only in the observed
        variables. If a model has published a copy of a row, the imputed row therefore has the distance 0 from that
        copy, no matter how the model filled the missing values.

        Arguments:
            donors: complete rows over the same space.
            encoder: the encoding in which distances are measured.
        """
        if self.present.all():
            return self.batch
        space = self.batch.space
        mask, candidates = self.encoded_mask(), encoder.encode(donors)
        rows, squares, step = encoder.encode(self.batch) * mask, candidates**2, max(1, _BLOCK // len(donors))
        nearest = np.concatenate(
            [
                (mask[start : start + step] @ squares.T - 2 * rows[start : start + step] @ candidates.T).argmin(axis=1)
                for start in range(0, len(rows), step)
            ]
        )
        arrays = {}
        for name, known in zip(space.names, self.present.T, strict=True):
            arrays[name] = self.batch[name].copy()
            arrays[name][~known] = donors[name][nearest[~known]]
        return space.batch(arrays)


def space_of(parts: Sequence[Batch]) -> Space:
    """Returns the union of the variables of the batches, in order of first occurrence."""
    return Space(tuple({v.name: v for part in parts for v in part.space}.values()))
