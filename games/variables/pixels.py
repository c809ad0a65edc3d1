"""Images that stay bytes until their values are needed."""

from dataclasses import dataclass
from typing import Any, final

import numpy as np
from numpy.lib.mixins import NDArrayOperatorsMixin
from numpy.typing import NDArray

from ...topology._support.values.arrays import Array

WHITE = 255
"""The value of a white pixel in an image of bytes."""


@final
@dataclass(frozen=True, eq=False)
class Pixels(NDArrayOperatorsMixin):
    """Intensities in [0, 1] that are stored as the bytes `levels`, from 0 to 255.

    Indexing converts only the chosen values to floats. Arithmetic and the functions of NumPy convert all of them.

    >>> Pixels(np.uint8([[0, 51], [255, 255]]))[0]
    array([0. , 0.2])
    >>> 1 - Pixels(np.uint8([0, 51]))
    array([1. , 0.8])
    """

    levels: NDArray[np.uint8]

    @property
    def shape(self) -> tuple[int, ...]:
        """The shape of the array."""
        return self.levels.shape

    def __len__(self) -> int:
        return len(self.levels)

    def __getitem__(self, index: Any) -> Array:
        return np.asarray(np.divide(self.levels[index], WHITE, order="C"))

    def __array__(self, dtype: Any = None, copy: bool | None = None) -> NDArray[Any]:
        return np.asarray(self[...], dtype)

    def __array_ufunc__(self, ufunc: np.ufunc, method: str, /, *inputs: Any, **options: Any) -> Any:
        if any(isinstance(one, Pixels) for one in options.get("out", ())):  # Bytes cannot hold the result.
            return NotImplemented
        arrays = [np.asarray(one) if isinstance(one, Pixels) else one for one in inputs]
        return getattr(ufunc, method)(*arrays, **options)
