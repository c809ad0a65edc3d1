"""Decides which images are resized, and which are exchanged as features instead of pixels."""

import io
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

import numpy as np

from ....games.data.readers.media.images import image_formats, read_pictures

SIDE = 32
"""The largest height and width of images, in pixels. The encoder `patches` reduces images to this size too."""

_INSPECTED = 50
"""The approximate number of images that are decoded to look for colour."""


def common_size(images: Sequence[Path | bytes]) -> int | None:
    """Returns the side to which images are resized, or None if they are small and have one size."""
    from PIL import Image

    formats = image_formats()
    sizes = set()
    for image in images:
        stream = io.BytesIO(image) if isinstance(image, bytes) else image
        with suppress(Exception), Image.open(stream, formats=formats) as opened:  # The loader reports damaged files.
            if max(opened.size) > SIDE:
                return SIDE
            sizes.add(opened.size)
    return max(map(max, sizes)) if len(sizes) > 1 else None


def has_colour(images: Sequence[Path | bytes]) -> bool:
    """Returns whether a sample of the images has colour. Grey images are often stored with three equal channels."""
    for image in images[:: max(1, len(images) // _INSPECTED)]:
        with suppress(ValueError):  # The loader reports damaged files, with their place.
            pixels, _ = read_pictures([image], str, SIDE, None, colour=True)
            if np.ptp(pixels, axis=1).any():
                return True
    return False


def needs_features(shape: tuple[int, ...]) -> bool:
    """Returns whether an array of bytes is a coloured or a large image. Arrays are not resized by their loader.

    >>> [needs_features(shape) for shape in [(28, 28, 3), (64, 64), (28, 28), (1, 28, 28), (784,)]]
    [True, True, False, False, False]
    """
    axes = [length for length in shape if length > 1]
    if len(axes) == 2:
        return min(axes) > SIDE
    return len(axes) == 3 and 3 in (axes[0], axes[2])
