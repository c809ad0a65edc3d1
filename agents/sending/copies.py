"""Finds the generated rows that are copies of identifiable private rows.

A private row is identifiable if fewer than five people at its site share it. A generated row that equals it is a copy
unless chance explains that: the row must be very unusual, or far more rows must match than new people's rows would.
Withholding the rows that occur by chance would distort the messages, and their absence would reveal the private ones.
"""

import math
from collections.abc import Sequence
from functools import cached_property, lru_cache
from typing import final

import numpy as np

from ...games import Batch, Space, Variable
from ...games.folds import first_rows
from ...games.metadata.grid import PRESENT, Field
from ...games.space import groups_of
from ...games.variables.variable import FEWEST_ROWS
from ...topology._support.values.mappings import by_key
from ..models.protocol import Array, Indices, Mask

_TOLERANCE = 1e-5
"""Values are equal if they differ by this part of their column's scale, which covers a computation in float32."""

_CHANCE = 1e-4
"""The assumed probability with which a generator hits a given real number."""

_MARGIN, _WIDE_MARGIN = 20, 60
"""The bits by which a row must be more unusual than the site is large, if its columns were independent.

The wide margin applies if different people often have equal rows, which shows that the columns are dependent.
"""

_OFTEN = 0.05

_NEARLY_ALL, _FEWEST_COMPARED, _MOST_REPEATED = 0.95, 20, 0.7
"""Chance does not explain that this share of so many rows match, if at most that share of the private ones repeat."""

_EXCESS = 1.5
"""The factor by which the share of matching rows must exceed the largest share that chance explains."""


@final
class CopyFinder:
    """Compares rows with the private rows of one player.

    The label is ignored. Each array, such as an image or a text, is also compared on its own, and so are the scalar
    variables together. A private row that lacks variables is compared on the others.

    Arguments:
        space: the variables of the generator.

    >>> space = Space((Variable("x", "real", (3,)),))
    >>> finder = CopyFinder(space, [space.batch({"x": [[0.1, 0.2, 0.3], *[[0.0, 0.0, 0.0]] * 5]})], None)
    >>> finder.find(space.batch({"x": np.float32([[0.1, 0.2, 0.3], [0.1, 0.2, 0.4], [0, 0, 0]])})).tolist()
    [True, False, False]
    """

    def __init__(self, space: Space, private: Sequence[Batch], label: str | None) -> None:
        sent = [variable for variable in space if variable.publish and variable.gap_of is None]
        pairs = []
        whole_rows = set()
        for part in private:
            held = [variable for variable in sent if variable.name in part.space and variable.name != label]
            scalars = tuple(variable for variable in held if not variable.shape)
            arrays = [(variable,) for variable in held if variable.shape]
            pairs += [(view, part) for view in dict.fromkeys([tuple(held), scalars, *arrays]) if view]
            whole_rows.add(tuple(held))
        self._indexes = [_Index(view, parts, is_whole=view in whole_rows) for view, parts in by_key(pairs).items()]

    def find(self, rows: Batch) -> Mask:
        """Returns which of the rows are copies, `[n]`."""
        is_copy = np.zeros(len(rows), bool)
        for index in self._indexes:
            index.mark(rows, is_copy)
        return is_copy


@final
class _Index:
    """The private rows over some variables, sorted by a random projection. Equal rows have nearly equal projections."""

    def __init__(self, variables: Sequence[Variable], parts: Sequence[Batch], *, is_whole: bool) -> None:
        # Many generators take each single value from their training rows, so matches of parts are not counted.
        self._counts_matches = is_whole and sum(variable.size for variable in variables) > 1
        self._fields = [Field(variable, None) for variable in variables]
        self._indicators = {v.gap_of: v.name for part in parts for v in part.space if v.gap_of is not None}
        self._parts = parts
        values = self._private_values()
        self._scales = np.maximum(values.std(axis=0), 0.1 * np.abs(values).max(axis=0))
        self._scales[self._scales == 0] = self._scales.max() or 1.0
        self._direction = _random_factors(len(self._scales)) / self._scales
        self._window = 2 * _TOLERANCE * math.sqrt(len(self._scales))
        self._projections, self._examples = np.unique(values @ self._direction, return_index=True)

    def mark(self, rows: Batch, is_copy: Mask) -> None:
        """Sets the entries of the rows that equal an identifiable private row."""
        values = self._values(rows)
        projections = values @ self._direction
        first = self._projections.searchsorted(projections - self._window)
        candidates = self._projections.searchsorted(projections + self._window) - first
        if not candidates.any():
            return
        private = self._private_values()
        matches = np.full(len(rows), -1)
        for k in range(candidates.max()):
            asked = np.flatnonzero(candidates > k)
            examples = self._examples[first[asked] + k]
            is_equal = (np.abs(values[asked] - private[examples]) <= _TOLERANCE * self._scales).all(axis=1)
            matches[asked[is_equal]] = examples[is_equal]
        is_match = matches >= 0
        if not is_match.any():
            return
        is_match &= self._owners[matches] < FEWEST_ROWS
        if not (self._counts_matches and self._exceeds_chance(is_match)):
            is_match &= self._is_unusual[matches]
        is_copy |= is_match

    def _exceeds_chance(self, is_match: Mask) -> bool:
        """Returns whether more rows equal a rare private one than the rows of further people would.

        Each private row that a few other people have too would be such a match if it were left out (Good, 1953).
        """
        repeated = np.count_nonzero((self._owners > 1) & (self._owners <= FEWEST_ROWS))
        is_mostly_unique = repeated <= _MOST_REPEATED * len(self._owners)
        if is_mostly_unique and len(is_match) >= _FEWEST_COMPARED and is_match.mean() >= _NEARLY_ALL:
            return True  # Few private rows leave the bound below too loose.
        largest_share = (repeated + 3 * math.sqrt(2 * repeated) + 3) / len(self._owners)
        expected = _EXCESS * largest_share * len(is_match)
        return bool(is_match.sum() > expected + 3 * math.sqrt(expected))

    @cached_property
    def _people(self) -> Indices:
        """The person of each private row, `[rows]`."""
        groups = groups_of(self._parts)
        return np.arange(sum(map(len, self._parts))) if groups is None else first_rows(groups)

    @cached_property
    def _owners(self) -> Indices:
        """The number of people who have each private row, `[rows]`."""
        _, kinds = np.unique(self._private_values(), axis=0, return_inverse=True)
        kinds_by_person = np.unique(np.c_[kinds, self._people], axis=0)[:, 0]
        return np.asarray(np.bincount(kinds_by_person)[kinds])

    @cached_property
    def _is_unusual(self) -> Mask:
        """Whether each private row is too unusual to be generated by chance, `[rows]`."""
        values = self._private_values()
        excess = self._surprisal(values, self._people) - math.log2(len(values))
        is_unusual = excess >= _MARGIN
        if is_unusual.any() and (self._owners[is_unusual] > 1).mean() > _OFTEN:
            return excess >= _WIDE_MARGIN
        return is_unusual

    def _surprisal(self, values: Array, people: Indices) -> Array:
        """Returns the bits of each row under independent columns, whose frequencies come from the other people."""
        fields = [field for field in self._fields for _ in range(field.variable.size)]
        own_rows = np.bincount(people)[people]
        bits = np.zeros(len(values))
        for field, column in zip(fields, values.T, strict=True):
            _, level, counts = np.unique(column, return_inverse=True, return_counts=True)
            _, pair, own = np.unique(level * len(values) + people, return_inverse=True, return_counts=True)
            least = _CHANCE
            if field.categories:
                least = 1 / max(field.categories, len(values))
            elif field.stepped:
                least = 1 / np.clip(4 * column.std(), 10, 1 / _CHANCE)
            bits -= np.log2(np.maximum((counts[level] - own[pair]) / np.maximum(len(values) - own_rows, 1), least))
        return bits

    def _private_values(self) -> Array:
        values = list(map(self._values, self._parts))
        return values[0] if len(values) == 1 else np.concatenate(values)

    def _values(self, rows: Batch) -> Array:
        """Returns the values in the resolution of their columns, `[n, d]`. Missing values are 0."""
        arrays = rows.arrays
        columns = []
        for field in self._fields:
            name = field.variable.name
            values = field.to_steps(arrays[name]).reshape(len(rows), field.variable.size)
            indicator = self._indicators.get(name)
            if indicator is not None and indicator in arrays:
                values = values * (arrays[indicator] == PRESENT)[:, None]
            columns.append(values)
        return columns[0] if len(columns) == 1 else np.hstack(columns)


@lru_cache(maxsize=16)
def _random_factors(size: int) -> Array:
    return np.random.default_rng(0).uniform(1, 2, size)
