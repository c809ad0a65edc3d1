"""The public basis of images, in which few coefficients hold most of the variance."""

import math
from dataclasses import dataclass
from functools import cached_property, lru_cache
from typing import final

import numpy as np

from .protocol import Array, Indices, Mask

_MOST_CHANNELS = 4

_WHITENING = 0.35
"""Coefficients are multiplied by this power of their frequency, so that the lowest do not take all the budget."""

SMOOTH = 0.5
"""Arrays are treated as images if `low_share` exceeds this on average. White noise has a quarter."""


@final
@dataclass(frozen=True)
class Cosines:
    """The `count` lowest cosine coefficients of arrays of a `shape`, partly whitened."""

    shape: tuple[int, ...]
    count: int

    def transform(self, x: Array) -> Array:
        """Returns the coefficients `[n, count]` of flattened arrays, `[n, size]`."""
        return np.asarray(cosine_transform(x, self.shape)[:, self._positions] * self._gains)

    def inverse(self, z: Array) -> Array:
        """Returns the flattened arrays that have these coefficients, and no higher frequency."""
        coefficients = np.zeros((len(z), math.prod(self.shape)))
        coefficients[:, self._positions] = z / self._gains
        return cosine_transform(coefficients, self.shape, inverse=True)

    def transposed(self, weights: Array) -> Array:
        """Returns the weights of the values, `[n, size]`, whose sums equal those of the coefficients with `weights`."""
        return self.inverse(weights * self._gains**2)

    @property
    def _positions(self) -> Indices:
        return by_frequency(self.shape)[: self.count]

    @cached_property
    def _gains(self) -> Array:
        spatial, _ = _frequencies(self.shape)
        return np.asarray((1 + spatial[self._positions]) ** _WHITENING)


def cosine_transform(x: Array, shape: tuple[int, ...], *, inverse: bool = False) -> Array:
    """Returns the orthonormal cosine coefficients of flattened arrays `[n, size]`, or else inverts that transform."""
    from scipy.fft import dctn  # imported late, so that actors start without SciPy

    arrays = dctn(x.reshape(-1, *shape), type=3 if inverse else 2, axes=range(1, len(shape) + 1), norm="ortho")
    return np.asarray(arrays.reshape(x.shape))


def low_share(x: Array, shape: tuple[int, ...]) -> Array:
    """Returns the share of each flattened array's variation that lies in the lowest quarter of the frequencies, `[n]`.

    It is 1 for a constant array, and NaN for a missing one.
    """
    with np.errstate(over="ignore", invalid="ignore"):
        energy = cosine_transform(x - x[:, :1], shape)[:, by_frequency(shape)[1:]] ** 2
        high = energy[:, energy.shape[1] // 4 :].sum(axis=1)
        return np.asarray(1 - high / np.maximum(energy.sum(axis=1), np.finfo(np.float64).tiny))


@lru_cache(maxsize=8)
def by_frequency(shape: tuple[int, ...]) -> Indices:
    """Returns the positions of an image's cosine coefficients, lowest frequency first.

    The transform along the channels separates brightness from colour, which gets half the resolution.
    """
    spatial, is_colour = _frequencies(shape)
    return np.argsort(spatial * (1 + is_colour), kind="stable")


def _frequencies(shape: tuple[int, ...]) -> tuple[Array, Mask]:
    """Returns the spatial frequency of each coefficient, and whether it describes colour."""
    indices = np.indices(shape).reshape(len(shape), -1)
    channels = np.array([len(shape) > 2 and side <= _MOST_CHANNELS for side in shape])
    return np.linalg.norm(indices[~channels], axis=0), np.asarray(indices[channels].any(axis=0))
