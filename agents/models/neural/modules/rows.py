"""Converts rows to the one array on which a plain torch module trains, and its samples back to rows."""

from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from .....games import Batch, Space, Variable
from .....games.variables.variable import with_integers
from .....topology._support.ignored import warn_caller
from ...encoding import (
    Encoding,
    by_range,
    has_channels_last,
    network_shape,
    one_hot_columns,
    one_hot_width,
    standardising,
)
from ...protocol import Array, State, UnsuitableDataError

_MOST_CLIPPED = 0.2
"""The share of pixels below −0.5 or above 1.5 from which samples seem to have another scale."""


@final
class RowArray:
    """Encodes all variables but the label as one array.

    A single array with several axes is an image. It gets the shape `[channels, height, width]`, and values between 0
    and 1. If its first training rows fill that range, it is never rescaled, and a vector then counts as a flat image.
    Other rows form a matrix, in which numbers are standardised, bits are 0 or 1, and categories are one-hot.

    Any other scale follows the training rows of each move. That of the first rows would not do, because under label
    skew a column can be almost constant at one player.

    Attributes:
        shape: the shape of one encoded row.

    Raises:
        UnsuitableDataError: the space has only the label.
    """

    def __init__(self, space: Space, label: str | None) -> None:
        self._space = space
        self._variables = [v for v in space if v.name != label]
        if not self._variables:
            raise UnsuitableDataError(f"a module needs a variable beside the label {label!r}; check data.label")
        first = self._variables[0]
        self._is_array = len(self._variables) == 1 and bool(first.shape) and first.kind != "categorical"
        self.shape = network_shape(first) if self._is_array else (sum(map(one_hot_width, self._variables)),)
        self._channels_last = self._is_array and has_channels_last(first)
        self._is_unscaled: bool | None = None
        self._shift: Any = 0.0
        self._scale: Any = 1.0

    def fit(self, rows: Batch, weights: Array) -> NDArray[np.float32]:
        """Sets the scale from the training rows and their weights, `[n]`, and returns the encoded rows."""
        if self._is_array:
            values = rows[self._variables[0].name].reshape(len(rows), -1)
        else:
            values = np.hstack([one_hot_columns(v, rows) for v in self._variables])
        if self._is_unscaled is None:
            fits = by_range(values) == (0.0, 1.0)
            is_flat_image = self._is_array and values.min() >= 0 and values.max() <= 1
            self._is_unscaled = bool(fits and (len(self.shape) > 1 or is_flat_image))
        if self._is_unscaled:
            self._shift, self._scale = 0.0, 1.0
        elif self._is_image:
            self._shift, self._scale = map(float, by_range(values))
        else:
            numbers = np.repeat([_is_number(v) for v in self._variables], list(map(one_hot_width, self._variables)))
            mean, deviation = standardising(values, weights)
            self._shift, self._scale = np.where(numbers, mean, 0.0), np.where(numbers, deviation, 1.0)
        encoded = self._clipped(((values - self._shift) / self._scale).astype(np.float32))
        if self._channels_last:
            return np.ascontiguousarray(np.moveaxis(encoded.reshape(-1, *self._variables[0].shape), -1, 1))
        return encoded.reshape(-1, *self.shape)

    def decode(self, samples: NDArray[Any], labels: dict[str, Any]) -> Batch:
        """Returns valid rows, given samples `[n, *shape]` and, by its name, their label if the space has one.

        A category is the largest of its columns. Bits are rounded, because drawing them would add noise that each
        later move learns again.
        """
        if self._is_image and np.mean(np.abs(samples - 0.5) > 1) > _MOST_CLIPPED:
            warn_caller(
                "many samples of a module are far outside the range 0 to 1 of its training images, and are clipped; "
                "end `sample` with a sigmoid, or with (x + 1) / 2 after tanh, or train for more steps",
                UserWarning,
            )
        if self._channels_last:
            samples = np.moveaxis(samples, 1, -1)
        values = self._clipped(samples.reshape(len(samples), -1).astype(np.float64)) * self._scale + self._shift
        ends = np.cumsum([one_hot_width(v) for v in self._variables])
        arrays = dict(labels)
        for v, columns in zip(self._variables, np.split(values, ends[:-1], axis=1), strict=True):
            if v.categories is None:
                arrays[v.name] = with_integers(v, columns.reshape(-1, *v.shape))
            else:
                arrays[v.name] = columns.reshape(-1, *v.shape, v.categories).argmax(axis=-1)
        return Encoding().decode(self._space, arrays)

    def state(self) -> State:
        """Returns the scale."""
        return {"is_unscaled": self._is_unscaled, "shift": np.array(self._shift), "scale": np.array(self._scale)}

    def load(self, state: State) -> None:
        """Restores a result of `state()`."""
        self._is_unscaled = state["is_unscaled"]
        self._shift, self._scale = np.array(state["shift"]), np.array(state["scale"])

    @property
    def _is_image(self) -> bool:
        return len(self.shape) > 1 or bool(self._is_unscaled)

    def _clipped(self, values: NDArray[Any]) -> NDArray[Any]:
        return values.clip(0, 1) if self._is_image else values


def _is_number(variable: Variable) -> bool:
    return variable.kind in ("real", "count")
