"""Patch features, an encoder of images that needs no download.

Stored runs classify with this function, so neither its constants nor its filters may change. Every sum in it is a sum
of integers that its floating-point type holds exactly, so the order in which a library adds them has no effect.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Any, ClassVar, final

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view
from numpy.typing import NDArray

from .....topology._support.json_text import load_json
from ...errors import require_whole
from .pixels import resized, rgb_bytes

FILTERS_FILE = Path(__file__).parent / "library" / "patch-filters.json"
"""The filters as integers, and the credits for their photographs. `tests/tools/patch_filters.py` derives them."""

UNIT = 64
"""The integer that stands for 1 in the filters and their responses."""

_SIDE = 5
"""The height and width of a patch."""

_SMALLEST = 16
"""Shorter sides are enlarged to this length, so that each quadrant has enough patches."""

_LARGEST = 128
"""The limit of the option `size`, up to which the sums over a quadrant are exact."""

_NOISE = 64
"""The variance, in squared 8-bit levels, that is added to that of a patch, so that flat areas are not amplified."""

_THRESHOLD = UNIT // 2
"""Only the part of a response beyond this magnitude counts."""

_CENTRE = 0.375
_SPREAD = 0.125
"""The public scale: a pooled response r becomes (√r - `_CENTRE`) / `_SPREAD`, which is of order 1 for photographs."""


@final
@dataclass(frozen=True, kw_only=True)
class Patches:
    """Encodes each image by the responses of 128 fixed filters, learned from whitened patches of public photographs.

    Each 5×5 patch of the image is normalised in brightness and contrast. The positive and the negative responses of
    each filter are averaged over each quadrant, which gives 1,024 features. They depend on no other image.

    Arguments:
        size: the length in pixels to which a longer side of an image is reduced.

    Source: Coates & Ng, *The Importance of Encoding Versus Training with Sparse Coding and Vector Quantization*, 2011.

    >>> Patches()([np.eye(28), np.ones((3, 60, 40))]).shape
    (2, 1024)
    """

    takes: ClassVar[str] = "image"

    size: int = 32

    def __post_init__(self) -> None:
        require_whole("size", self.size, _SMALLEST, _LARGEST)

    def __call__(self, images: Sequence[NDArray[Any]]) -> NDArray[np.float32]:
        """Returns the features of images, `[n, 1024]`. `rgb_bytes` describes the forms that an image may have."""
        return np.stack([self._features(rgb_bytes(image)) for image in images])

    def _features(self, image: NDArray[np.uint8]) -> NDArray[np.float32]:
        rows, columns = np.clip(image.shape[1:], _SMALLEST, self.size)
        responses = self._responses(resized(image, rows, columns))
        positive = _quadrant_means(responses.clip(_THRESHOLD, np.inf)) - _THRESHOLD
        negative = -_quadrant_means(responses.clip(-np.inf, -_THRESHOLD)) - _THRESHOLD
        pooled = np.concatenate([positive, negative], axis=None) / UNIT
        return np.asarray((np.sqrt(pooled) - _CENTRE) / _SPREAD, np.float32)

    def _responses(self, image: NDArray[np.uint8]) -> NDArray[np.float32]:
        """Returns the rounded response of each filter at each position, `[rows - 4, columns - 4, filters]`."""
        patches = patches_of(image)
        responses: NDArray[np.float32] = patches @ self._filters.T  # A filter sums to 0, so it ignores brightness.
        responses /= contrasts(patches)[:, None]
        np.rint(responses, out=responses)
        return responses.reshape(image.shape[1] - _SIDE + 1, -1, len(self._filters))

    @cached_property
    def _filters(self) -> NDArray[np.float32]:
        return np.array(load_json(FILTERS_FILE, dict)["filters"], np.float32)


def patches_of(image: NDArray[np.uint8]) -> NDArray[np.float32]:
    """Returns all patches of an image `[3, rows, columns]`, row by row, as `[positions, 75]`."""
    positions = (image.shape[1] - _SIDE + 1, image.shape[2] - _SIDE + 1)
    # Copying one shifted image for each value of a patch is faster than copying many small windows.
    shifted = sliding_window_view(image.astype(np.float32), (1, *positions))
    return shifted.reshape(3 * _SIDE**2, -1).T


def contrasts(patches: NDArray[np.float32]) -> NDArray[np.float32]:
    """Returns the regularised standard deviation of each patch, `[positions]`."""
    mean = patches.sum(axis=1) / patches.shape[1]
    mean_square = np.square(patches).sum(axis=1) / patches.shape[1]
    return np.asarray(np.sqrt(mean_square - np.square(mean) + _NOISE))


def _quadrant_means(maps: NDArray[np.float32]) -> NDArray[np.float64]:
    """Averages `[rows, columns, filters]` over each quadrant, which gives `[4, filters]`."""
    means = []
    for half in np.array_split(maps, 2):
        for column_sums in np.array_split(half.sum(axis=0), 2):
            means.append(column_sums.sum(axis=0, dtype=np.float64) / (len(half) * len(column_sums)))
    return np.stack(means)
