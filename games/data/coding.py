"""What the numbers in a source stood for, so that several sources can be compared after they were read."""

import logging
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ...topology._support.phrases import abridged
from ...topology._support.values.mappings import by_position
from ..variables.pixels import WHITE

type ColumnOrders = Sequence[Sequence[str]]
"""The names of the columns of each frame that stands for one array."""

_FAR = 50
"""The ratio of typical values above which two arrays are taken to be on different scales."""

_NEAR = 4
"""The factor by which pixels may be darker than those of another source, and still be taken for bytes."""

_ENOUGH = 10
"""The number of rows from which on their typical value is compared. Fewer rows may all be unusual."""

_OVERSHOOT = 0.5
"""The distance by which interpolation or noise may move intensities out of [0, 1]."""


@dataclass(frozen=True)
class Scale:
    """The size of the values of an array variable, before noise or an encoder is applied.

    Arguments:
        low, high: the least and the greatest value.
        typical: the median over the rows of the greatest absolute value in a row.
        intensities: whether the values are pixels that the loader scaled to [0, 1].
        faintest: the least over the rows of the greatest absolute value in a row, or 0 if it is unknown.
    """

    low: float
    high: float
    typical: float
    intensities: bool = False
    faintest: float = 0.0

    @staticmethod
    def of(values: NDArray[Any], *, intensities: bool = False) -> Scale:
        """Measures an array, `[n, *shape]`. Rows of zeros, which also stand for missing values, are not typical."""
        within_rows = tuple(range(1, values.ndim))
        lows = values.min(axis=within_rows).astype(float)
        highs = values.max(axis=within_rows).astype(float)
        peaks = np.maximum(highs, -lows)
        peaks = peaks[peaks > 0] if peaks.any() else peaks
        return Scale(float(lows.min()), float(highs.max()), float(np.median(peaks)), intensities, float(peaks.min()))

    @staticmethod
    def of_bytes(pixels: NDArray[np.uint8]) -> Scale:
        """Measures images of bytes as if they were scaled to [0, 1]."""
        own = Scale.of(pixels)
        return Scale(own.low / WHITE, own.high / WHITE, own.typical / WHITE, True, own.faintest / WHITE)

    def coarse(self) -> Scale:
        """Returns the scale with its extremes rounded outwards to powers of two, so that it holds no value of a row."""
        low = -_power_of_two(-self.low, np.ceil) if self.low < 0 else 0.0
        high = _power_of_two(self.high, np.ceil)
        return Scale(low, high, float(f"{self.typical:.2g}"), self.intensities, _power_of_two(self.faintest, np.floor))

    def is_unscaled(self, other: Scale) -> bool:
        """Returns whether `other` describes intensities, and these values are near them if divided by 255."""
        if self.intensities or not other.intensities:
            return False
        fits_bytes = self.low >= 0 and 1 < self.high <= WHITE + 1  # That is the coarse form of 255.
        return fits_bytes and _NEAR * self.typical > WHITE * other.typical

    def differs(self, other: Scale) -> bool:
        """Returns whether two arrays appear to be on different scales."""
        if self.intensities or other.intensities:
            return min(self.low, other.low) < -_OVERSHOOT or max(self.high, other.high) > 1 + _OVERSHOOT
        smaller, larger = sorted((self.typical, other.typical))
        return 0 < _FAR * smaller < larger

    def admits(self, new: Scale, rows: int) -> bool:
        """Returns whether `new`, the scale of a number of further rows, can be this one."""
        own = self.coarse()
        peak = max(own.high, -own.low)
        if not peak or not new.typical:  # Zeros, which also stand for missing values, have no scale.
            return True
        if own.low == 0 and new.low < -_OVERSHOOT * peak:
            return False
        if not own.faintest / _NEAR <= new.typical <= _NEAR * peak:
            return False
        is_comparable = rows >= _ENOUGH or own.intensities or new.intensities
        return not (is_comparable and new.differs(self))

    def __str__(self) -> str:
        if self.intensities:
            return "pixels that were scaled to [0, 1]"
        return f"values from {self.low:.3g} to {self.high:.3g}"


def sizes_of(numbers: NDArray[np.float64]) -> NDArray[np.float64]:
    """Returns the absolute values that show the scale of a column: those other than 0, if they are enough and vary."""
    sizes = np.abs(numbers[np.abs(numbers) > 0])
    return sizes if len(sizes) >= _ENOUGH and sizes.min() < sizes.max() else sizes[:0]


def limits_of(sizes: NDArray[np.float64]) -> tuple[float, float]:
    """Returns the powers of two between which the median of further sizes on the same scale must lie.

    >>> limits_of(np.array([45.0, 80.0, 115.0]))
    (8.0, 512.0)
    """
    return _power_of_two(sizes.min(), np.floor) / _NEAR, _power_of_two(sizes.max(), np.ceil) * _NEAR


def _power_of_two(value: float, rounded: Callable[[float], float]) -> float:
    return float(2.0 ** rounded(np.log2(value))) if value > 0 else 0.0


INTENSITIES = Scale(0.0, 1.0, 1.0, intensities=True)
"""The scale of decoded image files."""


@dataclass(frozen=True)
class Coding:
    """How a source expressed its data in numbers. It depends on private rows, so it is never sent.

    Arguments:
        classes: the label of each class name, if the source has numeric labels and publishes their names.
        scales: the scale of each array variable, by name.
        decimal: the decimal separator of a table, if its cells or its options show one.
        orders: the names of the columns of the arrays that were frames, by which further frames are ordered.
        limits: the `limits_of` each numeric column whose scale is checked in further rows, by name.
    """

    classes: Mapping[str, int] = field(default_factory=dict)
    scales: Mapping[str, Scale] = field(default_factory=dict)
    decimal: str | None = None
    orders: ColumnOrders = ()
    limits: Mapping[str, Sequence[float]] = field(default_factory=dict)

    @property
    def pixels(self) -> dict[str, Scale]:
        """The `scales` of the images that were scaled to [0, 1]."""
        return {name: scale for name, scale in self.scales.items() if scale.intensities}


def numbered_alike(numberings: Sequence[Mapping[str, int]]) -> bool:
    """Returns whether each class name has one label in all numberings, and each label one name."""
    pairs = {pair for numbering in numberings for pair in numbering.items()}
    merged = dict(pairs)
    return len(pairs) == len(set(merged.values()))


def common_numbering(numberings: Sequence[Mapping[str, int]], listed: object) -> Mapping[str, int]:
    """Returns one number for each class name that any source publishes. `listed` is the value of `data.classes`.

    The numbering is alphabetical only if neither that list nor a given numbering has all names.

    >>> common_numbering([{"elm": 0, "oak": 1}, {"ash": 0}], None)
    {'ash': 0, 'elm': 1, 'oak': 2}
    """
    merged = {name: label for numbering in numberings for name, label in numbering.items()}
    if merged and isinstance(listed, list | tuple) and merged.keys() <= set(listed):
        return by_position(listed)
    if numbered_alike(numberings):
        return merged
    common = max(numberings, key=len)
    if len(common) < len(merged):
        common = by_position(sorted(merged))
    if all(len(set(map(str.casefold, numbering))) == len(numbering) for numbering in numberings):  # `Ash` is `ash`.
        positions = by_position(sorted(set(map(str.casefold, common))))
        if len(positions) < len(common):
            common = {name: positions[name.casefold()] for name in common}
    logging.getLogger(__name__).warning(
        "the classes of the players are matched by name; predictions, settings and unnamed classes use the numbers %s",
        abridged([f"{label} {name}" for name, label in common.items()], 20),
    )
    return common


def renumbered(labels: NDArray[Any], old: Mapping[str, int], new: Mapping[str, int]) -> NDArray[Any]:
    """Translates labels to another numbering, which must have all class names of `old`. NaN stays NaN.

    >>> renumbered(np.array([1, 0]), {"ash": 0, "oak": 1}, {"ash": 0, "elm": 1, "oak": 2}).tolist()
    [2, 0]
    """
    result = np.zeros(labels.shape, np.int64)
    for name, label in old.items():
        result[labels == label] = new[name]
    missing = np.isnan(labels)
    return np.where(missing, np.nan, result) if missing.any() else result
