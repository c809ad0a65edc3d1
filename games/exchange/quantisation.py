"""Unbiased quantisation of parameters to 8 bits, with one scale for each block of values."""

from collections.abc import Iterable
from typing import final

import numpy as np
from numpy.typing import NDArray

from .context import Vector

_BLOCK = 128
"""The largest number of values that share a scale. The scales then add about 3 % to a message."""

_LARGEST_CODE = 127


@final
class Quantiser:
    """Represents a value as code × scale, where the largest magnitude of its block has the code ±127.

    A value is rounded at random to one of the two nearest codes, so that its expectation does not change.

    Arguments:
        sizes: the sizes of the tensors that form the vector. No block spans two tensors, whose magnitudes may differ.

    Attributes:
        blocks: the number of blocks.
        starts: the position of each block's first value, `[blocks]`.

    >>> quantiser = Quantiser([2, 1])
    >>> codes, scales = quantiser.encode(np.array([127.0, -3.0, 254.0]), np.random.default_rng(0))
    >>> codes.tolist(), quantiser.decode(codes, scales).tolist()
    ([127, -3, 127], [127.0, -3.0, 254.0])
    """

    def __init__(self, sizes: Iterable[int]) -> None:
        self._lengths = np.array([min(_BLOCK, size - start) for size in sizes for start in range(0, size, _BLOCK)])
        self.starts = self._lengths.cumsum() - self._lengths
        self.blocks = len(self._lengths)

    def encode(self, values: Vector, rng: np.random.Generator) -> tuple[NDArray[np.int8], Vector]:
        """Returns the codes, `[d]`, and the scales, `[blocks]`, which have the type of the values."""
        scales = np.maximum.reduceat(np.abs(values), self.starts) / _LARGEST_CODE
        steps = np.where(scales > 0, scales, 1).repeat(self._lengths)
        codes = np.floor(values / steps + rng.random(len(values)))
        return codes.clip(-_LARGEST_CODE, _LARGEST_CODE).astype(np.int8), scales

    def decode(self, codes: NDArray[np.int8], scales: Vector) -> Vector:
        """Returns the values, `[d]`. They are infinite if the scales of an attacker overflow."""
        with np.errstate(over="ignore"):
            values: Vector = codes * scales.repeat(self._lengths)
        values.flags.writeable = False
        return values
