"""A counter-based random generator, which draws for all players of a stack in one call.

Number i of a stream is a hash of i and the seed, so it does not depend on the other streams of the call.

Source: Steele, Lea & Flood, *Fast splittable pseudorandom number generators*, 2014, with the constants of SplitMix64.
"""

import math
from collections.abc import Sequence

import torch
from torch import Tensor

_INCREMENT = 0x9E3779B97F4A7C15 - 2**64
_FIRST_FACTOR = 0xBF58476D1CE4E5B9 - 2**64
_SECOND_FACTOR = 0x94D049BB133111EB - 2**64

PRECISION = {torch.float32: 24, torch.float64: 53}
"""The number of random bits in a float of each type."""


def random_bits(seed: int | Tensor, start: int, shape: Sequence[int]) -> Tensor:
    """Returns the 64-bit numbers of a stream from position `start` on, as signed integers.

    Under `vmap`, the seed is a scalar tensor that differs between the players.

    >>> hex(random_bits(0, 0, (2,))[1].item())
    '0x6e789e6aa1b965f4'
    """
    positions = torch.arange(start + 1, start + 1 + math.prod(shape), device="cpu")
    bits = positions.view(tuple(shape)).mul_(_INCREMENT) + seed
    _mix_in_high_bits(bits, 30).mul_(_FIRST_FACTOR)
    _mix_in_high_bits(bits, 27).mul_(_SECOND_FACTOR)
    return _mix_in_high_bits(bits, 31)


def as_uniform(bits: Tensor, dtype: torch.dtype) -> Tensor:
    """Converts `random_bits` to uniform numbers in [0, 1)."""
    precision = PRECISION[dtype]
    return (bits >> 64 - precision).to(dtype).mul_(2.0**-precision).add_(0.5)


def as_normal(bits: Tensor, dtype: torch.dtype) -> Tensor:
    """Converts `random_bits` to standard normal numbers, by the quantiles of the midpoints of a uniform grid."""
    precision = PRECISION[dtype]
    between_minus_one_and_one = (bits >> 64 - precision).to(dtype).add_(0.5).mul_(2.0 ** (1 - precision))
    return between_minus_one_and_one.erfinv().mul_(math.sqrt(2))


def _mix_in_high_bits(bits: Tensor, shift: int) -> Tensor:
    # Torch shifts only signed integers, so the copies of the sign bit are masked.
    return bits.bitwise_xor_((bits >> shift).bitwise_and_((1 << 64 - shift) - 1))
