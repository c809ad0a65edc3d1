"""What is public about the values of private rows: their bounds, and a basis in which few coefficients matter."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import Any

import numpy as np
from scipy.linalg import block_diag

from .....games import Batch, Variable
from .....games.privacy import PrivacyError, is_interval
from .....games.releases.queries import clipped
from .....topology._support.ignored import report_ignored
from ....models.cosines import by_frequency, cosine_transform
from ....models.mixture.columns import CODES
from ....models.numerics import slices_of
from ....models.protocol import Array, Indices
from ...estimation.frame import Frame

_MOST_FEATURES = 2048
"""The number of values of a vector whose correlations are measured. Any further values are treated as independent."""

_LARGEST = 1e100
"""The limit on values without a range, whose squares must stay finite."""

_FIRST_BAND, _BAND_GROWTH = 16, 1.5
"""The number of the lowest frequencies of an image that are denoised together, and the growth of each further band."""


@dataclass(frozen=True, eq=False)
class Range:
    """The range of one variable, in which a value is `centre` + `width` × u.

    Arguments:
        centre, width: numbers, or arrays `[size]` if the values have different ranges.
        bounded: whether each u is in [−½, ½]. Otherwise only the norm of u is bounded, by the same √size / 2.
        known: whether the variable has a range at all. If not, u is the value itself, and is not limited.
    """

    variable: Variable
    centre: float | Array
    width: float | Array
    bounded: bool
    known: bool = True

    @staticmethod
    def between(variable: Variable, low: float | Array, high: float | Array) -> Range:
        """Returns the range with these bounds."""
        return Range(variable, low / 2 + high / 2, high - low, bounded=True)

    @property
    def is_image(self) -> bool:
        """Whether the variable has several axes and one scale, so that neighbouring values may be similar."""
        return len(self.variable.shape) > 1 and np.ndim(self.width) == 0

    def scaled(self, batch: Batch) -> tuple[Array, bool]:
        """Returns u for each row, `[n, size]`, limited to the range, and whether any row was outside of it."""
        values = batch[self.variable.name].reshape(len(batch), self.variable.size).astype(np.float64)
        if not self.known:
            return values.clip(-_LARGEST, _LARGEST), False
        if self.bounded:
            inside = values.clip(self.centre - self.width / 2, self.centre + self.width / 2)
            return (inside - self.centre) / self.width, bool((np.abs(inside - values) > 1e-6 * self.width).any())
        offsets = values - self.centre
        inside = clipped(offsets, float(self.width) * np.sqrt(self.variable.size) / 2)
        return inside / self.width, bool((np.abs(inside - offsets) > 1e-6 * self.width).any())

    def narrowed(self, low: Array, high: Array) -> Range:
        """Returns the part of the range in which u lies between two bounds, `[size]`. A bit keeps its range."""
        if self.variable.kind == "binary":
            return self
        if self.bounded:
            least_width = np.minimum(high - low, 1.0) / 2
            low = low.clip(-0.5, 0.5 - least_width)
            high = high.clip(low + least_width, 0.5)
        return Range.between(self.variable, self.centre + self.width * low, self.centre + self.width * high)

    def levels(self) -> Array:
        """Returns the values that are generated: both bits, 256 grey levels if an image has bounds, or none."""
        if self.variable.kind == "binary":
            return np.array([0.0, 1.0])
        if not (self.is_image and self.bounded):
            return np.empty(0)
        levels = self.centre - self.width / 2 + self.width * np.arange(CODES) / (CODES - 1)
        return np.asarray(np.clip(levels, *self.variable.bounds))


@dataclass(frozen=True)
class Domain:
    """The ranges of the variables other than the label, flattened into d columns."""

    ranges: tuple[Range, ...]

    @staticmethod
    def of(variables: Sequence[Variable], bounds: Mapping[str, Sequence[Any]], clip: float | None) -> Domain:
        """Returns the domain that `bounds`, or else the variables themselves, declare.

        `bounds` has one interval for a variable, or one for each of its values. `clip` bounds the norm of each variable
        that has no bounds.

        Raises:
            PrivacyError: `bounds` is invalid.
        """
        sizes = {v.name: v.size for v in variables if v.kind == "real"}
        if not isinstance(bounds, Mapping) or not all(_are_bounds(b, sizes.get(name)) for name, b in bounds.items()):
            raise PrivacyError(
                f"bounds is {bounds!r:.200}, expected two finite numbers [low, high] with low < high for some of the "
                f"real-valued variables ({', '.join(sizes)}), such as {{x: [0, 1]}}, or one such pair for each value"
            )
        ranges = tuple(_declared_range(v, bounds.get(v.name, ()), clip) for v in variables)
        if clip is not None and all(one.bounded for one in ranges):
            report_ignored(
                "privacy.clip", "privacy.clip applies only to variables without bounds, and there is none; leave it out"
            )
        return Domain(ranges)

    @property
    def is_uniform(self) -> bool:
        """Whether each variable has a range, and all its values have the same."""
        return all(one.known and np.ndim(one.width) == 0 for one in self.ranges)

    def declared_frame(self) -> tuple[Frame, Array]:
        """Returns the frame that the bounds suggest for u, with NaN where there are none, and the smallest scales.

        A range that starts at 0 is centred there, so that the zeros of a sparse column stay zeros.
        """
        centre, scale = np.full((2, self.size), np.nan)
        resolution = np.zeros(self.size)
        for one, at in self:
            if one.bounded:
                centre[at] = np.where(one.centre == one.width / 2, -0.5, 0.0)
                scale[at] = 0.25
            if one.variable.kind == "binary":
                scale[at] = resolution[at] = 1.0
        return Frame(centre, scale), resolution

    def __iter__(self) -> Iterator[tuple[Range, slice]]:
        return zip(self.ranges, slices_of(one.variable.size for one in self.ranges), strict=True)

    @property
    def size(self) -> int:
        """The number of columns d."""
        return sum(one.variable.size for one in self.ranges)

    @property
    def limits(self) -> Array:
        """The largest magnitude of u in each column, `[d]`."""
        return self.by_column([0.5 if one.bounded else np.inf for one in self.ranges])

    def by_column(self, values: Sequence[float] | Array) -> Array:
        """Repeats one number for each variable in all of its columns, `[d]`."""
        return np.repeat(np.asarray(values, np.float64), [one.variable.size for one in self.ranges])

    def basis(self, frequencies: int) -> Array:
        """Returns orthonormal directions `[k, d]`: the lowest cosines of each image, and the values of each vector."""

        blocks = []
        for one in self.ranges:
            size, shape = one.variable.size, one.variable.shape
            chosen = by_frequency(shape)[:frequencies] if one.is_image else np.arange(min(size, _MOST_FEATURES))
            block = (chosen[:, None] == np.arange(size)).astype(np.float64)
            blocks.append(cosine_transform(block, shape, inverse=True) if one.is_image else block)
        return np.asarray(block_diag(*blocks))

    def denoised(self, noisy: Array, deviation: float) -> Array:
        """Shrinks a vector `[d]` with white noise towards 0, by a Wiener filter for each band of frequencies."""

        result = np.empty_like(noisy)
        for one, at in self:
            if not one.is_image:
                result[at] = _shrunk(noisy[at], deviation)
                continue
            shape = one.variable.shape
            coefficients = cosine_transform(noisy[at], shape)
            for band in _bands(shape):
                coefficients[band] = _shrunk(coefficients[band], deviation)
            result[at] = cosine_transform(coefficients, shape, inverse=True)
        return result


def _are_bounds(bounds: Any, size: int | None) -> bool:
    """Returns whether bounds fit a real-valued variable with `size` values. None stands for an unknown name."""
    is_by_value = isinstance(bounds, list | tuple) and len(bounds) == size and all(map(is_interval, bounds))
    return size is not None and (is_interval(bounds) or is_by_value)


def _declared_range(variable: Variable, given: Sequence[Any], clip: float | None) -> Range:
    if len(given) and not is_interval(given):
        return Range.between(variable, *np.array(given, np.float64).T)
    in_schema = () if variable.units is None else (variable.units.low, variable.units.high)
    if declared := next(filter(is_interval, (given, variable.bounds, in_schema)), None):
        return Range.between(variable, *np.array(declared, np.float64).tolist())
    if clip is not None:
        return Range(variable, 0.0, 2 * clip / variable.size**0.5, bounded=False)
    return Range(variable, 0.0, 1.0, bounded=False, known=False)


def _shrunk(noisy: Array, deviation: float) -> Array:
    power = float(np.mean(noisy**2))
    return noisy * (1 - deviation**2 / power if power > deviation**2 else 0.0)


def _bands(shape: tuple[int, ...]) -> list[Indices]:
    order, ends = by_frequency(shape), [0, _FIRST_BAND]
    while ends[-1] < len(order):
        ends.append(int(ends[-1] * _BAND_GROWTH) + _FIRST_BAND)
    return [order[start:end] for start, end in pairwise(ends)]
