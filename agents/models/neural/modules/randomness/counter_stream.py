"""A counter-based random generator, which draws for all players of a stack in one call.

Number i of a stream is a hash of i and the seed, so it does not depend on the other streams of the call.

Source: Steele, Lea & Flood, *Fast splittable pseudorandom number generators*, 2014, with the constants of SplitMix64.
"""

import math
from collections.abc import Sequence

import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor

_INCREMENT = 0x9E3779B97F4A7C15 - 2**64
_ROUNDS = (30, 0xBF58476D1CE4E5B9 - 2**64), (27, 0x94D049BB133111EB - 2**64), (31, 1)
"""The shift and the factor of each round of the hash."""

PRECISION = {torch.float32: 24, torch.float64: 53}
"""The number of random bits in a float of each type."""


def random_bits(seed: int | Tensor, start: int, shape: Sequence[int]) -> Tensor:
    """Returns the 64-bit numbers of a stream from position `start` on, as signed integers.

    Under `vmap`, the seed is a scalar tensor that differs between the players.

    >>> hex(random_bits(0, 0, (2,))[1].item())
    '0x6e789e6aa1b965f4'
    """
    positions = np.arange(start + 1, start + 1 + math.prod(shape), dtype=np.int64) * _INCREMENT
    if isinstance(seed, Tensor):
        bits = _mixed(torch.from_numpy(positions) + seed)
    else:  # The same operations are faster in NumPy.
        bits = torch.from_numpy(_mixed(positions + seed))
    return bits.view(tuple(shape))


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
