"""Brings the images that built-in encoders receive into one form: RGB with 8 bits per channel."""

from typing import Any

import numpy as np
from numpy.typing import NDArray

_CHANNELS = (3, 1, 4)
"""The numbers of channels of RGB, grey and RGBA images. If both outer axes fit, the earlier number decides."""


def rgb_bytes(image: NDArray[Any]) -> NDArray[np.uint8]:
    """Converts a grey, RGB or RGBA image to `[3, rows, columns]`. Transparent areas become white, as in image files.

    Arguments:
        image: intensities in [0, 1], to which the loaders scale bytes. A channel axis is the first or the last.

    Raises:
        ValueError: the array has another shape or range.
    """
    channels = channels_of(image)
    if channels is None:
        raise ValueError(f"an array has the shape {image.shape}, expected an image with 1, 3 or 4 channels")
    if not 0 <= image.min() <= image.max() <= 1:
        raise ValueError(
            f"pixels are from {image.min():.3g} to {image.max():.3g}, expected 0 to 1; divide them by the value of "
            "white, or save them as uint8"
        )
    if len(channels) == 4:
        opacity = channels[3]
        channels = opacity * channels[:3] + (1.0 - opacity)
    levels = np.stack([np.rint(255.0 * channel).astype(np.uint8) for channel in channels])
    return np.broadcast_to(levels, (3, *levels.shape[1:]))


def channels_of(array: NDArray[Any]) -> NDArray[Any] | None:
    """Returns a view of an image as `[channels, rows, columns]`, or None if the array has the shape of no image."""
    if array.ndim == 2:
        return array[None]
    if array.ndim != 3:
        return None
    for count in _CHANNELS:
        for axis in (0, 2):
            if array.shape[axis] == count:
                return np.moveaxis(array, axis, 0)
    return None


def resized(image: NDArray[np.uint8], rows: int, columns: int) -> NDArray[np.uint8]:
    """Resizes an image to `[channels, rows, columns]`. Each new pixel is the mean of the area that it covers.

    The sums are exact, so the result does not depend on the machine or on the version of a library.

    >>> resized(np.array([[[0, 30, 90]]], np.uint8), 1, 2).tolist()
    [[[10, 70]]]
    """
    if image.shape[1:] == (rows, columns):
        return image
    vertical = _overlaps(rows, image.shape[1])
    horizontal = _overlaps(columns, image.shape[2])
    sums = np.stack([vertical @ channel @ horizontal.T for channel in image])
    return np.asarray(np.rint(sums / image[0].size), np.uint8)


def _overlaps(new: int, old: int) -> NDArray[np.float64]:
    """Returns the length that each new pixel shares with each old one, `[new, old]`, on a side of length new · old."""
    new_starts = old * np.arange(new)[:, None]
    old_starts = new * np.arange(old)
    lengths = np.minimum(new_starts + old, old_starts + new) - np.maximum(new_starts, old_starts)
    return np.asarray(np.maximum(lengths, 0), np.float64)
