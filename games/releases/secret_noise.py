"""Random numbers from the operating system's cryptographic random source."""

import os
import secrets
from typing import Any, final

import numpy as np
from numpy.typing import NDArray


@final
class SecretGenerator(np.random.Generator):
    """A NumPy generator whose normal and uniform numbers have no seed and no state, so that nothing can reproduce them.

    `standard_normal` and `normal` turn 64 bits of `os.urandom` into each number: one bit gives the sign, and the other
    63 give the magnitude by inverse transform sampling. The magnitude is at most 9.2, which a true normal number
    exceeds with a probability below 10⁻¹⁹. `random` uses 53 bits.

    All other methods use an ordinary generator with a seed from the operating system. They are meant for
    post-processing, and reveal nothing about these numbers. They must not be the noise of a mechanism.

    >>> SecretGenerator().standard_normal((2, 3)).shape
    (2, 3)
    """

    def __init__(self) -> None:
        super().__init__(np.random.PCG64(secrets.randbits(128)))

    def __reduce__(self) -> tuple[Any, ...]:
        return SecretGenerator, ()  # NumPy would make the copy an ordinary generator

    def random(self, size: Any = None, dtype: Any = np.float64, out: Any = None) -> Any:
        """Draws uniform numbers in [0, 1) from the operating system."""
        values = np.empty(() if size is None else size, dtype) if out is None else out
        bits = np.finfo(values.dtype).nmant + 1
        values[...] = (_secret_words(values.size) >> np.uint64(64 - bits)).reshape(values.shape) * 2.0**-bits
        return values[()] if out is None else out

    def standard_normal(self, size: Any = None, dtype: Any = np.float64, out: Any = None) -> Any:
        """Draws standard normal numbers from the operating system."""
        from scipy.special import ndtri  # not at import, because most actors do not need it

        values = np.empty(() if size is None else size, dtype) if out is None else out
        words = _secret_words(values.size)
        lower = ndtri(((words >> np.uint64(1)) + 0.5) * 2.0**-64)  # floats resolve the lower tail, but not the upper
        values[...] = np.where(words & np.uint64(1), -lower, lower).reshape(values.shape)
        return values[()] if out is None else out

    def normal(self, loc: Any = 0.0, scale: Any = 1.0, size: Any = None) -> Any:
        """Draws normal numbers from the operating system."""
        return loc + scale * self.standard_normal(np.broadcast(loc, scale).shape if size is None else size)


def _secret_words(count: int) -> NDArray[np.uint64]:
    return np.frombuffer(os.urandom(8 * count), np.uint64)
