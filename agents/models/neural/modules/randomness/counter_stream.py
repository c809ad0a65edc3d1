"""A counter-based random generator, which draws for all players of a stack in one call.

Number i of a stream is a hash of i and the seed, so it does not depend on the other streams of the call.

Source: Steele, Lea & Flood, *Fast splittable pseudorandom number generators*, 2014, with the constants of SplitMix64.
"""

import math
from collections.abc import Callable, Sequence
from typing import final

import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor

_INCREMENT = 0x9E3779B97F4A7C15 - 2**64
_ROUNDS = (30, 0xBF58476D1CE4E5B9 - 2**64), (27, 0x94D049BB133111EB - 2**64), (31, 1)
"""The shift and the factor of each round of the hash."""

PRECISION = {torch.float32: 24, torch.float64: 53}
"""The number of random bits in a float of each type."""

_CPU = torch.device("cpu")

_SMALL_DRAW = 2048
"""The size up to which the fixed cost of a draw outweighs that of its numbers."""

_BLOCK = 8 * _SMALL_DRAW
"""The numbers that are computed ahead."""

_SINGLE_DRAWS = 8
"""The draws before the first block, which would be wasted on a move of one step."""

type Conversion = Callable[[Tensor, torch.dtype], Tensor]
"""A function that turns `random_bits` into numbers of a type, each on its own."""


@final
class CounterStream:
    """Reads the stream of one seed, or under `vmap` those of all players.

    A module that plays alone makes many small draws. These are cut from blocks of numbers that are computed ahead.

    >>> stream = CounterStream(7)
    >>> all(stream.read(i, (3,), as_bits, torch.int64).equal(random_bits(7, i, (3,))) for i in range(20))
    True
    """

    def __init__(self, seed: int | Tensor) -> None:
        self._seed = seed
        self._reads = 0
        self._start = 0
        self._bits: Tensor | None = None
        self._converted: dict[tuple[Conversion, torch.dtype], NDArray[np.generic]] = {}

    def read(
        self, start: int, shape: Sequence[int], convert: Conversion, dtype: torch.dtype, device: torch.device = _CPU
    ) -> Tensor:
        """Returns the converted numbers from position `start` on, in a new tensor."""
        size = math.prod(shape)
        self._reads += 1
        if isinstance(self._seed, Tensor):
            return convert(random_bits(self._seed.to(device), start, shape), dtype)
        if device != _CPU:
            return convert(random_bits(torch.full((), self._seed, device=device), start, shape), dtype)
        if size > _SMALL_DRAW or self._reads <= _SINGLE_DRAWS:
            return convert(random_bits(self._seed, start, shape), dtype)
        if self._bits is None or not self._start <= start <= self._start + _BLOCK - size:
            self._start = start
            self._bits = random_bits(self._seed, start, (_BLOCK,))
            self._converted = {}
        if (convert, dtype) not in self._converted:
            self._converted[convert, dtype] = convert(self._bits, dtype).numpy()
        offset = start - self._start
        return torch.from_numpy(self._converted[convert, dtype][offset : offset + size].reshape(shape).copy())


def random_bits(seed: int | Tensor, start: int, shape: Sequence[int]) -> Tensor:
    """Returns the 64-bit numbers of a stream from position `start` on, as signed integers.

    Under `vmap`, the seed is a scalar tensor that differs between the players.

    >>> hex(random_bits(0, 0, (2,))[1].item())
    '0x6e789e6aa1b965f4'
    """
    ends = start + 1, start + 1 + math.prod(shape)
    if isinstance(seed, Tensor):
        bits = _mixed(torch.arange(*ends, device=seed.device) * _INCREMENT + seed)
    else:  # The same operations are faster in NumPy.
        bits = torch.from_numpy(_mixed(np.arange(*ends, dtype=np.int64) * _INCREMENT + seed))
    return bits.view(tuple(shape))


def as_bits(bits: Tensor, dtype: torch.dtype) -> Tensor:
    """Leaves `random_bits` as they are."""
    return bits


def as_uniform(bits: Tensor, dtype: torch.dtype) -> Tensor:
    """Converts `random_bits` to uniform numbers in [0, 1)."""
    precision = PRECISION[dtype]
    return (bits >> 64 - precision).to(dtype).mul_(2.0**-precision).add_(0.5)


def as_normal(bits: Tensor, dtype: torch.dtype) -> Tensor:
    """Converts `random_bits` to standard normal numbers, by the quantiles of the midpoints of a uniform grid."""
    precision = PRECISION[dtype]
    between_minus_one_and_one = (bits >> 64 - precision).to(dtype).add_(0.5).mul_(2.0 ** (1 - precision))
    return between_minus_one_and_one.erfinv().mul_(math.sqrt(2))


def _mixed[Bits: (Tensor, NDArray[np.int64])](bits: Bits) -> Bits:
    for shift, factor in _ROUNDS:
        high = bits >> shift
        high &= (1 << 64 - shift) - 1  # Torch shifts only signed integers, which copies the sign bit.
        bits ^= high
        if factor != 1:
            bits *= factor
    return bits
