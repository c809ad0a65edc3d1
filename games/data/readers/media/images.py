"""Decodes images as a viewer displays them."""

import io
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from .....topology._support.phrases import error_text
from ....variables.pixels import WHITE, Pixels
from ....variables.variable import Variable
from ...errors import DatasetCorrupt, is_whole, require_option, require_whole

_FORMATS = ("PNG", "JPEG", "MPO", "BMP", "DIB", "GIF", "TIFF", "WEBP", "PPM", "JPEG2000", "AVIF")
"""The image formats that may be read. Pillow identifies them by their first bytes and starts no external program."""

_MOST_VALUES = 1_000_000_000
"""The maximum total number of pixels in all images. This many pixels take 8 GB of memory as floats."""

_BITS = 258
_PHOTOMETRIC = 262
"""The TIFF tags for the number of bits per pixel, and for whether the value 0 is white (0) or black (1)."""


class Header(NamedTuple):
    """The width and height of an image, and whether it is stored in colour."""

    size: tuple[int, int]
    in_colour: bool


def read_pictures(
    files: Sequence[Path | bytes],
    place: Callable[[int], str],
    size: int | None,
    binarize: float | None,
    *,
    colour: bool | None,
) -> NDArray[Any] | Pixels:
    """Decodes images to intensities in [0, 1]. The EXIF orientation is applied, and transparent areas are white.

    The result holds bits with `binarize`, floats if an image has more than 8 bits per channel, and otherwise `Pixels`.

    Arguments:
        files: the path or the encoded content of each image.
        place: a function that names the image with an index in errors.
        size: the height and width in pixels to which each image is resized; None if all images have the same size.
        binarize: the threshold in [0, 1] above which a pixel becomes 1; None to keep intensities.
        colour: whether the pixels are `[n, 3, rows, columns]` instead of `[n, rows, columns]`; None for colour if any
            image is stored in colour.

    Raises:
        DatasetCorrupt: a file is damaged or has several frames, the images differ in size, or they are too large.
    """
    if colour is None:
        colour = any(header.in_colour for header in headers_of(files))
    images: list[NDArray[Any]] = []
    for k, file in enumerate(files):
        try:
            with _opened(file) as picture:
                images.append(_displayed(picture, size, colour=colour))
        except Exception as error:  # Pillow raises many types of errors for damaged files.
            raise DatasetCorrupt(
                f"{place(k)} is not a readable image ({error_text(error):.200}); save it as PNG, or remove it"
            ) from error
        if images[k].shape != images[0].shape:
            raise DatasetCorrupt(
                f"{place(k)} has the shape {images[k].shape}, and the first image {images[0].shape}; give "
                "options.size, the height and width to which images are resized"
            )
        if len(files) * images[0].size > _MOST_VALUES:
            raise DatasetCorrupt(
                f"{len(files):,} images of the shape {images[0].shape} have more than {_MOST_VALUES:,} pixels; give a "
                "smaller options.size, the height and width to which they are resized"
            )
    if all(image.dtype == np.uint8 for image in images):
        return shades(np.stack(images), WHITE, binarize)
    return shades(np.stack([image / WHITE if image.dtype == np.uint8 else image for image in images]), 1, binarize)


def headers_of(files: Sequence[Path | bytes]) -> list[Header]:
    """Returns the headers of those files that are images, without decoding them."""
    from PIL import Image

    headers = []
    for file in files:
        with suppress(Exception), _opened(file) as picture:  # `read_pictures` reports damaged files.
            headers.append(Header(picture.size, Image.getmodebase(picture.mode) != "L"))
    return headers


def shades(levels: NDArray[Any], white: int, binarize: float | None) -> NDArray[Any] | Pixels:
    """Scales levels from 0 to `white` to the interval [0, 1], or to bits that mark the values above `binarize`."""
    check_binarize(binarize)
    if binarize is None:
        levels.flags.writeable = False  # A batch then uses the array without a copy.
        return Pixels(levels) if white == WHITE else np.asarray(levels / white)
    if levels.dtype.kind == "f":
        return np.asarray(levels / white > binarize, np.uint8)
    bits = np.asarray(np.arange(white + 1) / white > binarize, np.uint8)
    return np.asarray(bits[levels])  # This needs no copy as floats.


def image_variable(name: str, shape: tuple[int, ...], binarize: float | None) -> Variable:
    """Returns the variable that holds a result of `shades`."""
    if binarize is None:
        return Variable(name, "real", shape, low=0.0, high=1.0)
    return Variable(name, "binary", shape)


def check_image_options(size: int | None, binarize: float | None, colour: bool | None) -> None:
    """Raises `DatasetOptionError` unless the options for decoding images are valid."""
    check_binarize(binarize)
    require_option("colour", colour, isinstance(colour, bool | None), "true or false")
    if size is not None:
        require_whole("size", size, 1, 1024)


def check_binarize(binarize: float | None) -> None:
    """Raises `DatasetOptionError` unless `binarize` is None or a threshold in [0, 1]."""
    valid = binarize is None or is_whole(binarize, 0, 1) or (isinstance(binarize, float) and 0 <= binarize <= 1)
    require_option("binarize", binarize, valid, "a threshold between 0 and 1, or None")


def _opened(file: Path | bytes) -> Any:
    from PIL import Image

    Image.init()
    formats = [name for name in _FORMATS if name in Image.OPEN]
    return Image.open(io.BytesIO(file) if isinstance(file, bytes) else file, formats=formats)


def _displayed(picture: Any, size: int | None, *, colour: bool) -> NDArray[Any]:
    """Returns an image as bytes, or as floats from 0 (black) to 1 (white) if it has more than 8 bits."""
    from PIL import Image, ImageOps

    if getattr(picture, "is_animated", False) and picture.format != "MPO":  # That is a photograph with its preview.
        raise ValueError("it has several frames, expected one")
    shown: Any = ImageOps.exif_transpose(picture)
    new_size = shown.size if size is None else (size, size)
    if shown.mode[0] not in "IF":
        if shown.has_transparency_data:
            shown = Image.alpha_composite(Image.new("RGBA", shown.size, "white"), shown.convert("RGBA"))
        levels = np.asarray(shown.convert("RGB" if colour else "L").resize(new_size))
        return levels.transpose(2, 0, 1) if colour else levels

    shown = shown.convert("F")  # Pillow's mode L would clip the values at 255.
    tags = getattr(picture, "tag_v2", {})
    white = 1.0 if picture.mode == "F" else 2.0 ** tags.get(_BITS, (16,))[0] - 1
    low, high = shown.getextrema()
    if not 0 <= low <= high <= white <= 2**16:
        raise ValueError(f"its values are from {low:.4g} to {high:.4g}, expected 8 or 16 bits, or floats from 0 to 1")
    grey = np.clip(np.asarray(shown.resize(new_size), np.float64) / white, 0.0, 1.0)  # Interpolation can overshoot.
    if tags.get(_PHOTOMETRIC) == 0:
        grey = 1.0 - grey
    return np.stack([grey] * 3) if colour else grey
