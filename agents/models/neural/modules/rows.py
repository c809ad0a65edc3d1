"""Converts rows to the one array on which a plain torch module trains, and its samples back to rows."""

import sys
from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import fields
from itertools import accumulate, pairwise
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from .....games import Batch, Space, Variable
from .....games.exchange.moments import Extent
from .....games.variables.variable import is_text, with_integers
from .....topology._support.ignored import warn_caller
from ...encoding import (
    Encoding,
    has_channels_last,
    in_network_shape,
    is_single_array,
    network_shape,
    number_columns,
    one_hot_columns,
    one_hot_width,
    standard_scale,
    standardising,
)
from ...protocol import Array, Source, State, UnsuitableDataError
from .contract import ContractError
from .outliers import Bulk
from .ranges import ArrayRange, fitted_range

_MOST_CLIPPED = 0.2
"""The share of pixels below −0.5 or above 1.5 from which samples seem to have another scale."""

_TAMED = "flow-matching compressed the outliers of the images, and replaced isolated saturated pixels"

_MARGIN = 0.25
"""How far further rows may leave the span of the encoded rows before they need a new scale, relative to that span."""


@final
class RowArray:
    """Encodes all variables but the label as one array.

    A single array with several axes, or a vector of pixels, gets values between 0 and 1; see `fitted_range`.
    An image gets the shape `[channels, height, width]`. Other rows form a matrix, in which numbers are standardised,
    bits are 0 or 1, and categories are one-hot. Samples of an array stay in its range, also as a part of the matrix.

    The scale follows the training rows. That of the first rows would not do, because under label skew a column can be
    almost constant at one player.

    Arguments:
        tames_outliers: whether the outliers of an image are compressed or replaced; see `Bulk`.

    Attributes:
        shape: the shape of one encoded row.
        is_array: whether the rows are a single array.
        ranges: the range of each array of numbers or bits.
        form: a key that is equal for encodings that differ only in their shifts and scales, which can work as a group.

    Raises:
        UnsuitableDataError: the space has only the label.
    """

    def __init__(self, space: Space, label: str | None, *, tames_outliers: bool = False) -> None:
        self._space = space
        self._tames_outliers = tames_outliers
        self._is_fixed = False
        self._variables = [v for v in space if v.name != label]
        if not self._variables:
            raise UnsuitableDataError(f"a module needs a variable beside the label {label!r}; check data.label")
        self.ranges = {v.name: ArrayRange() for v in self._variables if v.shape and v.kind != "categorical"}
        self.is_array = is_single_array(self._variables)
        self.shape = network_shape(self._variables)
        self._channels_last = self.is_array and has_channels_last(self._variables[0])
        self._bulk: Bulk | None = None
        self._shift: Any = 0.0
        self._scale: Any = 1.0
        self._span = [0.0, 0.0]  # The least and the largest encoded value of the rows that set the scale.
        ends = accumulate(map(one_hot_width, self._variables), initial=0)
        self._columns = [slice(*pair) for pair in pairwise(ends)]
        self._variables_key = _key_of(space, label)
        self.form = self._present_form()

    @property
    def note(self) -> str | None:
        """A sentence on what changes the rows beside their scale, or None."""
        return None if self._bulk is None else _TAMED

    def fit(self, rows: Batch, weights: Array, sources: Sequence[Source]) -> NDArray[np.float32]:
        """Sets the scale from the rows of the sources and their weights, `[n]`, and returns the encoded rows."""
        if self._is_fixed:
            return self.encode(rows)
        is_tamed = self._tames_outliers and len(self.shape) > 1
        self._bulk = Bulk.of(rows[self._variables[0].name]) if is_tamed else None
        sizes = [len(source.batch) for source in sources]
        own = [source.own for source in sources]
        self.ranges = {
            name: fitted_range(old, self._array(rows, name), sizes, own) for name, old in self.ranges.items()
        }
        values = self._matrix(rows)
        self._set_scale(lambda: standardising(values, weights))
        scaled = _scaled(values, self._shift, self._scale)
        self._span = [float(scaled.min()), float(scaled.max())]
        if self._is_image:
            self._span = [min(self._span[0], 0.0), max(self._span[1], 1.0)]
        return self._shaped(scaled)

    def fix(self, extents: Mapping[str, Extent]) -> None:
        """Sets the scale for good from the extents of all players' rows. Players that average parameters need that."""
        self._is_fixed = True
        for name in self.ranges.keys() & extents.keys():
            ends = np.stack([extents[name].low, extents[name].high]).reshape(2, *self._space[name].shape)
            self.ranges[name] = fitted_range(ArrayRange(), ends, [2], [True])
        means, variances = [], []
        for v in self._variables:
            is_known = v.name in extents
            means.append(extents[v.name].moments.mean if is_known else np.zeros(one_hot_width(v)))
            variances.append(extents[v.name].moments.variance if is_known else np.ones(one_hot_width(v)))
        mean = np.concatenate(means)
        self._set_scale(lambda: (mean, standard_scale(mean, np.concatenate(variances))))

    def encode(self, rows: Batch) -> NDArray[np.float32]:
        """Returns the rows on the present scale."""
        return self._shaped(_scaled(self._matrix(rows), self._shift, self._scale))

    def encode_if_near(self, rows: Batch, group: Sequence[RowArray]) -> list[NDArray[np.float32] | None]:
        """Returns each player's rows on its present scale, or None if they lie far outside those that have set it.

        Arguments:
            rows: equally many rows of each player.
            group: the encodings of the players. They have the `form` of this one.
        """
        values = self._matrix(rows).reshape(len(group), len(rows) // len(group), -1)
        scaled = _scaled(values, *_maps_of(group))
        low, high = np.array([one._span for one in group]).T
        # Values beyond the range of an image would be clipped.
        margin = 0.0 if self._is_image else _MARGIN * (high - low)
        is_near = (low - margin <= scaled.min(axis=(1, 2))) & (scaled.max(axis=(1, 2)) <= high + margin)
        encoded = self._shaped(scaled).reshape(len(group), -1, *self.shape)
        return [x if near or self._is_fixed else None for x, near in zip(encoded, is_near.tolist(), strict=True)]

    def decode(self, samples: NDArray[Any], labels: dict[str, Any], group: Sequence[RowArray]) -> Batch:
        """Returns the valid rows of all players in one batch.

        A category is the largest of its columns. Bits are rounded, because drawing them would add noise that each
        later move learns again.

        Arguments:
            samples: the samples, `[players, n, *shape]`.
            labels: their label by its name, `[players · n]`, if the space has one.
            group: the encodings of the players. They have the `form` of this one.
        """
        if self._is_image and _seem_to_have_another_scale(samples):
            warn_caller(
                "many samples of a module are far outside the range 0 to 1 of its training images, and are clipped; "
                "end `sample` with a sigmoid, or with (x + 1) / 2 after tanh, or train for more steps",
                UserWarning,
            )
        if self._channels_last:
            samples = np.moveaxis(samples, 2, -1)
        shift, scale = _maps_of(group)
        values = self._clipped(samples.reshape(*samples.shape[:2], -1)).astype(np.float64)
        values *= scale
        values += shift
        values = values.reshape(-1, values.shape[2])
        if self._bulk is not None:
            values = self._bulk.restored(values)
        arrays = dict(labels)
        for v, place in zip(self._variables, self._columns, strict=True):
            columns = values[:, place]
            if v.categories is None:
                arrays[v.name] = with_integers(v, self._in_range(v, columns).reshape(-1, *v.shape))
            else:
                arrays[v.name] = columns.reshape(-1, *v.shape, v.categories).argmax(axis=-1)
        return Encoding().decode(self._space, arrays)

    def state(self) -> State:
        """Returns the scale."""
        ranges = [list(one) for one in self.ranges.values()]
        state = {"ranges": ranges, "shift": np.array(self._shift), "scale": np.array(self._scale), "span": self._span}
        return state if self._bulk is None else state | {"bulk": list(self._bulk)}

    def load(self, state: State) -> None:
        """Restores a result of `state()`."""
        self.ranges |= {name: ArrayRange(*one) for name, one in zip(self.ranges, state["ranges"], strict=False)}
        self._shift, self._scale = np.array(state["shift"]), np.array(state["scale"])
        self._span = list(state["span"])
        self._bulk = Bulk(*state["bulk"]) if "bulk" in state else None
        self.form = self._present_form()

    @property
    def _is_image(self) -> bool:
        return len(self.shape) > 1 or (self.is_array and bool(self.ranges[self._variables[0].name].is_pixels))

    def _set_scale(self, moments: Callable[[], tuple[Array, Array]]) -> None:
        """Takes the range of an image, or else the mean and the standard deviation of each column from `moments`."""
        if self._is_image:
            (only,) = self.ranges.values()
            self._shift, self._scale = only.low, only.width
        else:
            numbers = number_columns(self._variables)
            mean, deviation = moments()
            self._shift, self._scale = np.where(numbers, mean, 0.0), np.where(numbers, deviation, 1.0)
        self.form = self._present_form()

    def _present_form(self) -> Hashable:
        has_own_ranges = not self.is_array and any(one.low is not None for one in self.ranges.values())
        if has_own_ranges or self._bulk is not None:
            return id(self)
        return self._variables_key, self._is_image, self._is_fixed, np.shape(self._shift), np.shape(self._scale)

    def _array(self, rows: Batch, name: str) -> NDArray[Any]:
        return rows[name] if self._bulk is None else self._bulk.compressed(rows[name])

    def _matrix(self, rows: Batch) -> NDArray[Any]:
        if self.is_array:
            return self._array(rows, self._variables[0].name).reshape(len(rows), -1)
        return np.hstack([one_hot_columns(v, rows) for v in self._variables])

    def _shaped(self, scaled: NDArray[np.float32]) -> NDArray[np.float32]:
        encoded = in_network_shape(self._variables, self._clipped(scaled))
        return np.ascontiguousarray(encoded) if self._channels_last else encoded

    def _in_range(self, variable: Variable, values: NDArray[Any]) -> NDArray[Any]:
        """Clips the values of an array that is a part of the matrix, `[n, size]`."""
        found = self.ranges.get(variable.name)
        if self.is_array or found is None or found.low is None:
            return values
        return values.clip(found.low, found.low + found.width)

    def _clipped(self, values: NDArray[Any]) -> NDArray[Any]:
        return values.clip(0, 1) if self._is_image else values


def _key_of(space: Space, label: str | None) -> str:
    """Returns a text that describes the variables completely. It is hashed and compared much faster than a space."""
    compared = [[getattr(v, field.name) for field in fields(v) if field.compare] for v in space]
    return sys.intern(repr((compared, label)))


def _maps_of(group: Sequence[RowArray]) -> tuple[Array, Array]:
    """Returns the shifts and the scales of players, each `[players, 1, 1 or size]`."""
    shifts = np.array([one._shift for one in group], np.float64)
    scales = np.array([one._scale for one in group], np.float64)
    return shifts.reshape(len(group), 1, -1), scales.reshape(len(group), 1, -1)


def _scaled(values: NDArray[Any], shift: Any, scale: Any) -> NDArray[np.float32]:
    if np.any(shift) or np.any(scale != 1):  # Pixels usually have their scale already.
        values = values - shift
        values /= np.where(scale, scale, 1.0)  # A constant channel has the scale 0.
    return values.astype(np.float32)


def _seem_to_have_another_scale(images: NDArray[Any]) -> bool:
    """Returns whether many pixels of any player, `[players, …]`, are far outside the range 0 to 1."""
    if images.min() >= -0.5 and images.max() <= 1.5:
        return False
    is_far = np.abs(images - 0.5) > 1
    return bool(is_far.reshape(len(images), -1).mean(axis=1).max() > _MOST_CLIPPED)


@final
class TokenArray:
    """Stands in for `RowArray` if a module asks for tokens. They are the values of the rows, and have no scale.

    The tokens of a text are its UTF-8 bytes, padded with 0. A generated text ends at its first 0.

    Attributes:
        shape: the shape of one row, `(length,)`.
        vocab_size: the number of different tokens.
        form: as for `RowArray`.

    Raises:
        ContractError: the variables beside the label are not one sequence of categories.
    """

    note = None

    def __init__(self, space: Space, label: str | None) -> None:
        variables = [v for v in space if v.name != label]
        if [(v.kind, len(v.shape)) for v in variables] != [("categorical", 1)]:
            raise ContractError(
                "a module with the parameter vocab_size needs texts, or one array (n, length) of integers from 0 on, "
                f"but the data has {space}; give vocab_size as an option to get floats"
            )
        self._space = space
        (self._variable,) = variables
        self.shape = self._variable.shape
        self.vocab_size = self._variable.categories or 0
        self.form: Hashable = _key_of(space, label)

    def encode(self, rows: Batch, *for_scale: object) -> NDArray[Any]:
        """Returns the tokens, `[n, length]`."""
        return rows[self._variable.name]

    fit = encode

    def encode_if_near(self, rows: Batch, group: Sequence[TokenArray]) -> list[NDArray[Any]]:
        """Returns the tokens of each player, of whom `rows` has equally many."""
        return list(self.encode(rows).reshape(len(group), -1, *self.shape))

    def fix(self, extents: Mapping[str, Extent]) -> None:
        """Does nothing, because there is no scale."""

    def decode(self, samples: NDArray[Any], labels: dict[str, Any], group: Sequence[TokenArray]) -> Batch:
        """Returns the rows of generated tokens, `[players, n, length]`. The batch rejects values that are no tokens."""
        samples = samples.reshape(-1, *self.shape)
        if is_text(self._variable):
            samples = samples * (samples != 0).cumprod(axis=1)
        return self._space.batch({**labels, self._variable.name: samples})

    def state(self) -> State:
        """Returns an empty state."""
        return {}

    def load(self, state: State) -> None:
        """Does nothing, because there is no scale."""
