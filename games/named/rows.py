"""Rows in the names and units of the user's data, and the codebook that converts them."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import cached_property, partial
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from ...topology._support.extras import is_instance
from ...topology._support.names import require_name
from ...topology._support.phrases import first_names
from ...topology._support.values.arrays import Array, Mask
from ..metadata.columns import Column
from ..metadata.grid import EMPTY, PRESENT
from ..space import CODEBOOK, Batch, Space, groups_of, with_groups
from ..variables.checked_values import checked
from ..variables.variable import BatchError, Variable
from .codecs import Categories, Codec, Numbers, Times, codec_of

_MARKER = "\0missing "
"""The prefix of a variable that marks missing values of a variable for which the models have no such marker."""


@final
class Rows:
    """Read-only rows in the names and units of the user's data.

    `rows[name]` is an array `[n, *shape]`, and `len(rows)` is n. Categories have their names, numbers their units and
    decimal places, dates the type `datetime64`, and texts are strings. Pixels of bytes range from 0 to 255. A missing
    value is NaN, NaT or None. Comparing a category with a value that is none of its names raises `BatchError`.

    >>> from nashgossip.games.data.dataset import dataset_of
    >>> data = dataset_of({"smoker": ["no", "yes", "no"], "fever": [39.5, 37.1, 38.5]})
    >>> rows = Rows(data.batch, Codebook(data.columns))
    >>> rows.select(rows["smoker"] == "no")["fever"].tolist()
    [39.5, 38.5]
    """

    def __init__(self, batch: Batch, codebook: Codebook) -> None:
        self._batch = batch
        self._codebook = codebook

    def __len__(self) -> int:
        return len(self._batch)

    def __repr__(self) -> str:
        return f"<{len(self):,} rows of {first_names(list(self.columns), 12)}>"

    def __getitem__(self, name: str) -> NDArray[Any]:
        codec = self._codec(name)
        values = codec.decode(self._batch[codec.variable.name])
        missing = _states(self._batch, codec.variable.name) != PRESENT
        if missing.any():
            values = values.astype({"b": object, "i": float, "u": float}.get(values.dtype.kind, values.dtype))
            values[missing] = None
        values.flags.writeable = False
        return values if codec.operand is None else checked(values, codec.operand)

    @property
    def columns(self) -> tuple[str, ...]:
        """The names of the columns or arrays."""
        return tuple(self._codecs)

    @property
    def space(self) -> Space:
        """The variables by which models represent the columns."""
        return Space(tuple(v for v in self._batch.space if not v.name.startswith(_MARKER)))

    @property
    def batch(self) -> Batch:
        """The rows as models see them, with codes and standardised numbers.

        Raises:
            BatchError: a value is missing in a column whose missing values are not modelled.
        """
        batch = _joined([self._batch], self.space)
        if lacking := [v.gap_of for v in batch.space if v.name.startswith(_MARKER)]:
            text = f"{lacking} has missing values or NaN, which the model cannot hold; fill them in, or drop these rows"
            raise BatchError("finite", text)
        return batch

    def categories(self, name: str) -> list[Any]:
        """Returns the names of a column's categories, in the order of a model's class probabilities."""
        known = {key: codec for key, codec in self._codecs.items() if isinstance(codec, Categories)}
        return list(known[require_name("categorical column", name, known)].names)

    def texts(self, name: str | None = None) -> list[str]:
        """Returns a column of texts as a list. The name may be left out if there is only one."""
        return self._batch.texts(name)

    def matrix(self, names: Sequence[str] | None = None) -> Array:
        """Returns some columns, or all, as a matrix `[n, d]` in the user's units, with NaN for missing values.

        Times are days, texts are bytes, and a category that is a string is its position in `categories`.
        """
        parts = [np.empty((len(self), 0))]
        for name in self.columns if names is None else names:
            codec, values = self._codec(name), np.asarray(self[name])
            if isinstance(codec, Times):
                values = (values - np.zeros((), values.dtype)) / np.timedelta64(1, "D")
            elif values.dtype == object:
                values = codec.encode(values)
            parts.append(values.reshape(len(self), codec.variable.size))
        return np.concatenate(parts, axis=1)

    def select(self, rows: Any) -> Rows:
        """Returns the rows of a mask, or those at some indices, which may repeat."""
        return Rows(self._batch.select(rows), self._codebook)

    def restrict(self, space: Space) -> Rows:
        """Returns only the columns of the `space` of other rows, or of a model."""
        for variable in space:
            if variable.gap_of is None:
                self._codec(self._codebook.codec(variable).name)
        return Rows(_joined([self._batch], space), self._codebook)

    def replace(self, values: Mapping[str, Any] | None = None, /, **named: Any) -> Rows:
        """Returns the rows with new values in some columns. A cell whose value stays keeps its exact representation.

        Raises:
            UnknownNameError: there is no such column.
            BatchError: a value does not fit its column, or the columns differ in their lengths.
        """
        changes = {self._codec(name): cells for name, cells in {**(values or {}), **named}.items()}
        space = _with_markers(self._batch.space, [codec.variable.name for codec in changes])
        arrays = _arrays_over(self._batch, space)
        for codec, cells in changes.items():
            name, marker = codec.variable.name, space._indicators[codec.variable.name]
            numbers = codec.encode(_as_array(cells, len(self)))
            new, states = _with_states(codec.variable, numbers)
            if numbers.shape == arrays[name].shape:
                old = codec.encode(np.asarray(self[codec.name]))
                same = _in_all_cells((numbers == old) | (np.isnan(numbers) & np.isnan(old)))
                new[same], states[same] = arrays[name][same], arrays[marker][same]
            arrays[name], arrays[marker] = new, states
        return Rows(_joined([space.batch(arrays)], self.space), self._codebook)

    def frame(self) -> Any:
        """Returns the rows as a pandas frame with the index 0, 1, …. An image or another array fills one cell."""
        import pandas as pd

        from .named_categorical import NamedCategorical

        cells: dict[str, Any] = {}
        for name, codec in self._codecs.items():
            values = np.array(self[name])
            if isinstance(codec, Categories) and not codec.are_numbers:
                cells[name] = NamedCategorical(values, categories=codec.names)
            else:
                cells[name] = list(values) if values.ndim > 1 else values
        self._codebook.framed.append(self)
        return pd.DataFrame(cells)

    def from_frame(self, frame: Any) -> Rows:
        """Converts a pandas frame with some or all of these columns. Unchanged rows of `frame()` are restored exactly.

        Raises:
            UnknownNameError: the frame has another column.
            BatchError: a value does not fit its column.
        """
        names = {self._codec(name).variable.name for name in frame.columns}
        space = Space(tuple(v for v in self.space if (v.gap_of or v.name) in names))
        cells = {name: _as_array(frame[name], len(frame)) for name in frame.columns}
        # A row that is both generated and private counts as generated. Only private rows have groups.
        framed = sorted(self._codebook.framed, key=lambda rows: groups_of([rows._batch]) is not None)
        sources = [rows._batch for rows in dict.fromkeys([*framed, self]) if cells.keys() <= set(rows.columns)]
        known = Rows(_joined(sources, space), self._codebook)
        if not len(frame) or not known:
            return known.replace(cells) if len(frame) else known.select([])

        positions: dict[Any, int] = {}
        labels = np.concatenate([np.arange(len(batch)) for batch in sources]).tolist()
        for position, key in enumerate(self._keys({name: np.asarray(known[name]) for name in cells})):
            positions.setdefault((key, labels[position]), position)
            positions.setdefault(key, position)
        keys = zip(self._keys(cells), frame.index, strict=True)
        found = np.array([positions.get((key, label), positions.get(key, -1)) for key, label in keys])

        # An edited row keeps the representation of the cells that it shares with the row of its index.
        indices = [label if label in range(len(known)) else 0 for label in frame.index]
        nearest = known.select(np.where(found >= 0, found, indices).astype(np.intp))
        groups = groups_of([nearest._batch])
        batch = with_groups(nearest.replace(cells)._batch, None if groups is None else groups * (found >= 0))
        return Rows(batch, self._codebook)

    def converted(self, other: Any) -> Rows:
        """Returns rows, a pandas frame, or a batch whose values need no conversion, as `Rows`.

        Raises:
            BatchError: `other` is none of these.
        """
        if isinstance(other, Rows):
            return other
        if is_frame(other):
            return self.from_frame(other)
        if isinstance(other, Batch) and not any(map(self._codebook.describes, other.space)):
            return Rows(other, self._codebook)
        text = f"got a {type(other).__name__}, expected Rows or a pandas frame; use the methods select and replace"
        raise BatchError("type", text)

    @staticmethod
    def concatenate(parts: Sequence[Any]) -> Rows:
        """Concatenates rows, and any frames among them. A column that a part lacks is missing in its rows."""
        first = next(part for part in parts if isinstance(part, Rows))
        rows = [first.converted(part) for part in parts]
        space = Space(tuple({v.name: v for part in rows for v in part.space}.values()))
        return Rows(_joined([part._batch for part in rows], space), first._codebook)

    @cached_property
    def _codecs(self) -> dict[str, Codec]:
        codecs = (self._codebook.codec(v) for v in self._batch.space if v.gap_of is None)
        return {codec.name: codec for codec in codecs}

    def _codec(self, name: str) -> Codec:
        return self._codecs[require_name("column", name, self._codecs)]

    def _keys(self, cells: Mapping[str, NDArray[Any]]) -> list[bytes]:
        """Returns a key for each row, which is equal for rows that look equal."""
        numbers = [self._codec(name).encode(values).reshape(len(values), -1) for name, values in cells.items()]
        return [row.tobytes() for row in np.nan_to_num(np.concatenate(numbers, axis=1), nan=np.inf)]


@final
@dataclass(frozen=True, eq=False)
class Codebook:
    """The names and units of a player's variables.

    Arguments:
        columns: the columns of the user's table.
        pixels: the names of the images that were scaled from bytes to [0, 1].
        framed: the rows that have become frames, among which `Rows.from_frame` looks for unchanged ones.
    """

    columns: Sequence[Column] = ()
    pixels: Sequence[str] = ()
    framed: list[Rows] = field(default_factory=list, repr=False)
    _codecs: dict[Variable, Codec] = field(default_factory=dict, repr=False)

    def rows(self, batch: Batch) -> Rows:
        """Returns a batch in these names and units."""
        return Rows(batch, self)

    def codec(self, variable: Variable) -> Codec:
        """Returns the conversion of a variable."""
        if variable not in self._codecs:
            column = next((one for one in self.columns if one.variable == variable.name), None)
            self._codecs[variable] = codec_of(variable, column, is_pixels=variable.name in self.pixels)
        return self._codecs[variable]

    def describes(self, variable: Variable) -> bool:
        """Returns whether the user's values of a variable may differ from those in a batch."""
        return variable.name in self.pixels or any(one.variable == variable.name for one in self.columns)

    @contextmanager
    def applied(self) -> Iterator[None]:
        """Provides `Batch.named` to a user's function that gets batches, and guards its comparisons."""
        token = CODEBOOK.set(self)
        try:
            yield
        finally:
            CODEBOOK.reset(token)

    def guarded(self, variable: Variable, values: NDArray[Any]) -> NDArray[Any]:
        """Returns the values of a batch so that they refuse a comparison that would mean the user's values."""
        if variable.shape or not self.describes(variable):
            return values
        codec = self.codec(variable)
        if isinstance(codec, Categories):  # A number can only mean a code if no other category has it as its name.
            refuses_numbers = codec.are_numbers and any(name != code for name, code in codec.codes.items())
        else:
            refuses_numbers = not isinstance(codec, Numbers) or codec.is_scaled
        return checked(values, partial(_require_coded, codec.name, refuses_numbers))


def is_frame(value: Any) -> bool:
    """Returns whether a value is a pandas frame, without importing pandas."""
    return is_instance(value, "pandas", "DataFrame")


def _require_coded(name: str, refuses_numbers: bool, other: Any, ordered: bool) -> Any:
    is_literal = type(other) in (int, float, list, tuple, range)
    if np.asarray(other).dtype.kind not in "biuf" or (refuses_numbers and is_literal):
        raise BatchError(
            "type",
            f"a batch holds {name!r} as codes or standardised numbers, which cannot be compared with {other!r:.40}; "
            f"use batch.named()[{name!r}] for your names and units, or np.asarray for the model's values",
        )
    return other


def _joined(batches: Sequence[Batch], space: Space) -> Batch:
    """Concatenates batches over `space`, with a marker for each variable that has missing values and no marker."""
    if all(batch.space == space for batch in batches):
        return batches[0] if len(batches) == 1 else Batch.concatenate(batches)
    names = [v.name for v in space if v.gap_of is None]
    space = _with_markers(space, [name for name in names if any(_states(batch, name).any() for batch in batches)])
    joined = Batch.concatenate([space.batch(_arrays_over(batch, space)) for batch in batches])
    return with_groups(joined, groups_of(batches))


def _with_markers(space: Space, names: Iterable[str]) -> Space:
    lacking = (name for name in names if name not in space._indicators)
    return Space((*space, *(Variable(_MARKER + name, "count", gap_of=name) for name in lacking)))


def _arrays_over(batch: Batch, space: Space) -> dict[str, NDArray[Any]]:
    """Returns the values of the variables of `space`, with placeholders for those that the batch lacks."""
    arrays = {}
    for variable in space:
        if variable.gap_of is not None:
            arrays[variable.name] = _states(batch, variable.gap_of)
        elif variable.name in batch.space:
            arrays[variable.name] = batch[variable.name]
        else:
            arrays[variable.name] = _with_states(variable, np.full((len(batch), *variable.shape), np.nan))[0]
    return arrays


def _states(batch: Batch, name: str) -> NDArray[Any]:
    """Returns whether the value of a variable is `PRESENT` in each row, or how it is missing, `[n]`."""
    marker = batch.space._indicators.get(name)
    states = np.full(len(batch), PRESENT) if marker is None else batch[marker]
    return states if name in batch.space else np.where(states == PRESENT, EMPTY, states)


def _with_states(variable: Variable, numbers: Array) -> tuple[NDArray[Any], NDArray[Any]]:
    """Returns numbers in the type of a variable, with placeholders for NaN, and the state of each row."""
    missing = np.isnan(numbers)
    values = np.where(missing, np.clip(0, *variable.bounds), numbers)
    if variable.kind != "real":
        if (values % 1).any():
            raise BatchError("type", f"{variable.name!r} holds fractions, expected whole numbers; round them")
        values = values.astype(np.int64)
    return values, np.where(_in_all_cells(~missing), PRESENT, EMPTY)


def _in_all_cells(mask: Mask) -> Mask:
    return np.asarray(mask.all(axis=tuple(range(1, mask.ndim))))


def _as_array(cells: Any, rows: int) -> NDArray[Any]:
    """Converts a pandas series, a sequence, or one value for all rows."""
    if hasattr(cells, "iloc") and cells.ndim == 1 and not (isinstance(cells.dtype, np.dtype) and cells.dtype != object):
        cells = cells.to_numpy(object, na_value=None).tolist()
    values = np.asarray(cells)
    if values.dtype.kind == "U":  # NumPy would turn the numbers and NaN among strings into strings.
        values = np.asarray(cells, object)
    return values if values.ndim else np.full(rows, values)
