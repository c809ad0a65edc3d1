"""What is public about the values of private rows: their bounds, and a basis in which few coefficients matter."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import lru_cache
from itertools import pairwise
from numbers import Real

import numpy as np
from numpy.typing import NDArray
from scipy.fft import dctn, idctn
from scipy.linalg import block_diag

from ....games import Batch, Variable
from ....games.privacy import PrivacyError
from ....topology._support.ignored import warn_ignored
from ..protocol import Array
from .columns import Indices
from .queries import clipped

_MOST_CHANNELS = 4

_MOST_FEATURES = 2048
"""The number of values of a vector whose correlations are measured. Any further values are treated as independent."""

_FIRST_BAND, _BAND_GROWTH = 16, 1.5
"""The number of the lowest frequencies of an image that are denoised together, and the growth of each further band."""


@dataclass(frozen=True)
class Range:
    """The public range of one variable, in which a value is `centre` + `width` × u.

    Arguments:
        bounded: whether each u is in [−½, ½]. Otherwise only the norm of u is bounded, by the same √size / 2.
    """

    variable: Variable
    centre: float
    width: float
    bounded: bool

    @property
    def is_image(self) -> bool:
        """Whether the variable has several axes, along which neighbouring values are assumed to be similar."""
        return len(self.variable.shape) > 1

    def scaled(self, batch: Batch) -> tuple[Array, bool]:
        """Returns u for each row, `[n, size]`, limited to the range, and whether any row was outside of it."""
        values = batch[self.variable.name].reshape(len(batch), self.variable.size).astype(np.float64)
        if self.bounded:
            inside = values.clip(self.centre - self.width / 2, self.centre + self.width / 2)
        else:
            inside = clipped(values, self.width * np.sqrt(self.variable.size) / 2)
        return (inside - self.centre) / self.width, bool((np.abs(inside - values) > 1e-6 * self.width).any())


@dataclass(frozen=True)
class Domain:
    """The public ranges of the variables other than the label, flattened into d columns."""

    ranges: tuple[Range, ...]

    @staticmethod
    def of(variables: Sequence[Variable], bounds: Mapping[str, Sequence[float]], clip: float | None) -> "Domain":
        """Returns the domain that `bounds`, or else the variables themselves, declare.

        `clip` bounds the norm of each variable that has no bounds.

        Raises:
            PrivacyError: `bounds` is invalid, or a variable has neither bounds nor `clip`.
        """
        real = [v.name for v in variables if v.kind == "real"]
        if not isinstance(bounds, Mapping) or not all(name in real and is_interval(b) for name, b in bounds.items()):
            raise PrivacyError(
                f"bounds is {bounds!r}, expected two finite numbers [low, high] with low < high for some of the "
                f"real-valued variables ({', '.join(real)}), such as {{x: [0, 1]}}"
            )
        ranges = []
        for v in variables:
            in_schema = () if v.units is None else (v.units.low, v.units.high)
            if declared := next(filter(is_interval, (bounds.get(v.name, ()), v.bounds, in_schema)), None):
                low, high = np.array(declared, np.float64).tolist()
                ranges.append(Range(v, low / 2 + high / 2, high - low, bounded=True))
            elif clip is not None:
                ranges.append(Range(v, 0.0, 2 * clip / v.size**0.5, bounded=False))
            else:
                raise PrivacyError(
                    f"variable {v.name!r} has no bounds, but a privacy budget needs public ones; give the model the "
                    f"option bounds, such as {{{v.name}: [0, 1]}}, declare a table's column in data.schema, or set "
                    "privacy.clip to a norm that the rows of an array stay below"
                )
        if clip is not None and all(one.bounded for one in ranges):
            warn_ignored("privacy.clip applies only to variables without bounds, and there is none; leave it out")
        return Domain(tuple(ranges))

    def __iter__(self) -> Iterator[tuple[Range, slice]]:
        start = 0
        for one in self.ranges:
            yield one, slice(start, start := start + one.variable.size)

    @property
    def size(self) -> int:
        """The number of columns d."""
        return sum(one.variable.size for one in self.ranges)

    def by_column(self, values: Sequence[float] | Array) -> Array:
        """Repeats one number for each variable in all of its columns, `[d]`."""
        return np.repeat(np.asarray(values, np.float64), [one.variable.size for one in self.ranges])

    def basis(self, frequencies: int) -> Array:
        """Returns orthonormal directions `[k, d]`: the lowest cosines of each image, and the values of each vector."""
        blocks = []
        for one in self.ranges:
            size, shape = one.variable.size, one.variable.shape
            chosen = _by_frequency(shape)[:frequencies] if one.is_image else np.arange(min(size, _MOST_FEATURES))
            block = (chosen[:, None] == np.arange(size)).astype(np.float64)
            if one.is_image:
                block = idctn(block.reshape(-1, *shape), axes=range(1, len(shape) + 1), norm="ortho").reshape(-1, size)
            blocks.append(block)
        return np.asarray(block_diag(*blocks))

    def denoised(self, noisy: Array, deviation: float) -> Array:
        """Shrinks a vector `[d]` with white noise towards 0, by a Wiener filter for each band of frequencies."""
        result = np.empty_like(noisy)
        for one, at in self:
            if not one.is_image:
                result[at] = _shrunk(noisy[at], deviation)
                continue
            shape = one.variable.shape
            coefficients = dctn(noisy[at].reshape(shape), norm="ortho").ravel()
            for band in _bands(shape):
                coefficients[band] = _shrunk(coefficients[band], deviation)
            result[at] = idctn(coefficients.reshape(shape), norm="ortho").ravel()
        return result


def is_interval(bounds: object) -> bool:
    """Returns whether a value is a pair of finite, increasing numbers."""
    if not isinstance(bounds, list | tuple) or len(bounds) != 2 or not all(isinstance(end, Real) for end in bounds):
        return False
    return bool(0 < bounds[1] - bounds[0] < np.inf)


def _shrunk(noisy: Array, deviation: float) -> Array:
    power = float(np.mean(noisy**2))
    return noisy * (1 - deviation**2 / power if power > deviation**2 else 0.0)


@lru_cache(maxsize=8)
def _by_frequency(shape: tuple[int, ...]) -> Indices:
    """Returns the positions of an image's cosine coefficients, lowest frequency first.

    The transform along the channels separates brightness from colour, which gets half the resolution.
    """
    indices: NDArray[np.int64] = np.indices(shape).reshape(len(shape), -1)
    channels = np.array([len(shape) > 2 and side <= _MOST_CHANNELS for side in shape])
    frequency = np.linalg.norm(indices[~channels], axis=0) * (1 + indices[channels].any(axis=0))
    return np.argsort(frequency, kind="stable")


def _bands(shape: tuple[int, ...]) -> list[Indices]:
    order, ends = _by_frequency(shape), [0, _FIRST_BAND]
    while ends[-1] < len(order):
        ends.append(int(ends[-1] * _BAND_GROWTH) + _FIRST_BAND)
    return [order[start:end] for start, end in pairwise(ends)]
