"""Loads a user's images from a folder with one subfolder per class, and provides helpers for all image loaders."""

import io
import mimetypes
import re
from collections.abc import Callable, Sequence
from dataclasses import replace
from itertools import islice
from pathlib import Path
from typing import Any, Literal

import numpy as np
from numpy.typing import NDArray

from .....topology._support.notes import Note
from .....topology._support.phrases import error_text
from ....space import Space, batch_with_pixels
from ....variables.pixels import WHITE, Pixels
from ....variables.variable import Variable
from ...coding import INTENSITIES, Coding
from ...dataset import Dataset, label_column
from ...errors import (
    DatasetCorrupt,
    DatasetNotFound,
    abridged,
    is_whole,
    refuse_pickle,
    require_few_classes,
    require_option,
)
from ..folder_parts import visible_entries, warn_of_parts

_FORMATS = ("PNG", "JPEG", "MPO", "BMP", "DIB", "GIF", "TIFF", "WEBP", "PPM", "JPEG2000", "AVIF")
"""The image formats that may be read. Pillow identifies them by their first bytes and starts no external program."""

_MOST_VALUES = 1_000_000_000
"""The maximum total number of pixels in all images. This many pixels take 8 GB of memory as floats."""


def load_images(
    file: str | Path, *, size: int | None = None, binarize: float | None = None, colour: bool = False
) -> Dataset:
    """Loads images from a folder with one subfolder per class.

    The variable `label` is the index of the subfolder, and `x` is the image with values in [0, 1]. Images are read as a
    viewer displays them: the EXIF orientation is applied, transparent areas are white, and an animation contributes its
    first frame. Images with 16 bits keep their precision. `Dataset.notes` lists the files that were skipped.

    Arguments:
        file: the folder that contains one subfolder per class.
        size: the height and width in pixels to which each image is resized; None if all images have the same size.
        binarize: the threshold in [0, 1] above which a pixel becomes 1; None to keep intensities.
        colour: whether images are read in colour, `[3, rows, columns]`, instead of greyscale, `[rows, columns]`.

    Raises:
        DatasetNotFound: the folder does not exist.
        DatasetCorrupt: a subfolder has no images, a file is damaged or is audio or video, the images differ in size, or
            there are too many pixels.
        DatasetOptionError: `size` or `binarize` is invalid.
    """
    check_image_options(size, binarize, colour)
    where = Path(file)
    if not where.is_dir():
        refuse_pickle(where)
        raise DatasetNotFound(
            f"{where} is not a folder, expected a folder with a subfolder for each class, or a Parquet file"
        )
    warn_of_parts(where)
    entries = visible_entries(where)
    classes = [folder for folder in entries if folder.is_dir()]
    if not classes:
        raise DatasetCorrupt(f"{where} holds no folders, expected one for each class")
    others = [path for path in entries if not path.is_dir()]
    check_media(others, "images")
    labels: dict[Path, int] = {}
    for number, folder in enumerate(classes):
        inside = visible_entries(folder)
        check_media(inside, "images")
        labels |= {path: number for path in inside if is_picture(path)}
        rest = [path for path in inside if path not in labels]
        if rest == inside:
            names = f", only {name_files(rest, folder)}" if rest else ""
            raise DatasetCorrupt(f"{folder} holds no image{names}; each folder in {where} is a class")
        others += rest
    require_few_classes(where, "label", list(labels.values()))
    files = list(labels)
    pixels, animated = read_pictures(files, lambda k: str(files[k]), size, binarize, colour=colour)
    films = [files[k] for k in animated]
    label = label_column([folder.name for folder in classes], "classes")
    notes = [label.note]
    stored = pixels.levels if isinstance(pixels, Pixels) else pixels
    if stored.min() == stored.max():
        remedy = "" if binarize is None else "; choose another options.binarize"
        notes.append(Note(f"every pixel is {pixels[0].max():g}{remedy}", about="x"))
    if films:
        notes.append(Note(f"only the first frame of {name_files(films, where)}", about="x"))
    if others:
        notes.append(f"left out, as not an image in a class folder: {name_files(others, where)}")
    dataset = decoded_dataset(where.name, pixels, list(labels.values()), max(len(classes), 2))
    return replace(dataset, notes=tuple(notes), columns=(label,))


def is_picture(path: Path) -> bool:
    """Returns whether a file is an image by its suffix or its content. A damaged file with an image suffix counts."""
    from PIL import Image, UnidentifiedImageError

    if path.is_dir():
        return False
    if media_type(path) == "image":
        return True
    try:
        with Image.open(path, formats=image_formats()):
            return True
    except UnidentifiedImageError:
        return False
    except (OSError, Image.DecompressionBombError):
        return True  # `read_pictures` reports the error


def image_formats() -> list[str]:
    """Returns the formats that Pillow may try when it opens an image."""
    from PIL import Image

    Image.init()
    return [name for name in _FORMATS if name in Image.OPEN]


def read_pictures(
    files: Sequence[Path | bytes],
    place: Callable[[int], str],
    size: int | None,
    binarize: float | None,
    *,
    colour: bool | None,
) -> tuple[NDArray[Any] | Pixels, list[int]]:
    """Decodes images, and returns their pixels and the indices of the images that have more than one frame.

    The pixels are bits with `binarize`, floats if an image has more than 8 bits per channel, and otherwise `Pixels`.

    Arguments:
        files: the path or the encoded content of each image.
        place: a function that names the image with an index in errors.
        colour: whether the pixels are `[n, 3, rows, columns]` instead of `[n, rows, columns]`; None for colour if any
            image is stored in colour.
    """
    from PIL import Image

    formats, films = image_formats(), []
    for k, file in enumerate(files):
        path = place(k)
        try:
            with Image.open(io.BytesIO(file) if isinstance(file, bytes) else file, formats=formats) as picture:
                if colour is None and Image.getmodebase(picture.mode) != "L":
                    return read_pictures(files, place, size, binarize, colour=True)
                if getattr(picture, "is_animated", False) and picture.format != "MPO":  # a photograph and its preview
                    films.append(k)
                columns, rows = picture.size if size is None else (size, size)
                if k == 0 and len(files) * rows * columns * (3 if colour else 1) > _MOST_VALUES:
                    raise DatasetCorrupt(
                        f"{len(files):,} images of {rows} x {columns} pixels are more than {_MOST_VALUES:,} pixels; "
                        "give a smaller options.size, the height and width to which they are resized"
                    )
                shown = _intensities(path, picture, size, colour=bool(colour))
        except DatasetCorrupt:
            raise
        except Image.DecompressionBombError as error:
            raise DatasetCorrupt(f"{path} is too large an image; make it smaller ({error})") from None
        except Exception as error:  # Pillow raises many types of errors for damaged files
            raise DatasetCorrupt(
                f"{path} is not a readable image, or is damaged ({error_text(error):.200}); "
                f"save it as PNG, or {'remove the row' if isinstance(file, bytes) else 'take it out of the folder'}"
            ) from error
        if k == 0:
            pixels: NDArray[Any] = np.empty((len(files), *shown.shape), np.uint8)
        if shown.shape != pixels.shape[1:]:
            raise DatasetCorrupt(
                f"{path} has {shown.shape[-2]} x {shown.shape[-1]} pixels, the first image {pixels.shape[-2]} x "
                f"{pixels.shape[-1]}; give options.size, the height and width to which images are resized"
            )
        if binarize is not None:
            pixels[k] = np.asarray(shown) > binarize
        elif pixels.dtype != np.uint8:
            pixels[k] = np.asarray(shown)
        elif isinstance(shown, Pixels):
            pixels[k] = shown.levels
        else:  # This is the first image that bytes cannot hold.
            pixels = pixels / WHITE
            pixels[k] = shown
    pixels.flags.writeable = False  # lets a batch use the array without a copy
    are_levels = binarize is None and pixels.dtype == np.uint8
    return Pixels(pixels) if are_levels else pixels, films


_BITS, _PHOTOMETRIC = 258, 262
"""The TIFF tags for the number of bits per pixel, and for whether the pixel value 0 means white or black.

The second tag is 0 for white and 1 for black.
"""


def _intensities(path: str, picture: Any, size: int | None, *, colour: bool) -> NDArray[np.float64] | Pixels:
    """Returns the intensities of an image as a viewer displays it, from 0 (black) to 1 (white)."""
    from PIL import Image, ImageOps

    shown: Any = ImageOps.exif_transpose(picture)
    if shown.mode[0] not in "IF":
        if shown.has_transparency_data:
            shown = Image.alpha_composite(Image.new("RGBA", shown.size, "white"), shown.convert("RGBA"))
        shown = shown.convert("RGB" if colour else "L")
        levels = np.asarray(shown if size is None else shown.resize((size, size)))
        return Pixels(levels.transpose(2, 0, 1) if colour else levels)
    shown = shown.convert("F")  # more than 8 bits per pixel, which Pillow's mode L would clip at 255
    tags = picture.tag_v2 if picture.format == "TIFF" else {}
    white = 1.0 if picture.mode == "F" else 2.0 ** tags.get(_BITS, (16,))[0] - 1
    low, high = shown.getextrema()
    if not 0 <= low <= high <= white or white > 2**16:
        raise DatasetCorrupt(
            f"{path} has pixel values from {low:.4g} to {high:.4g}, so its white level is unknown; save it as PNG with "
            "8 or 16 bits"
        )
    grey = np.asarray(shown if size is None else shown.resize((size, size)), np.float64) / white
    grey = np.clip(grey, 0.0, 1.0)  # interpolation can overshoot slightly
    grey = 1.0 - grey if tags.get(_PHOTOMETRIC) == 0 else grey
    return np.stack([grey] * 3) if colour else grey


# --- what all loaders of images share ---------------------------------------------------------------------------------


def image_dataset(
    name: str, pixels: NDArray[Any], labels: Any, classes: int = 10, *, image: str = "x", label: str = "label"
) -> Dataset:
    """Builds a data set of labelled images. `image` and `label` are the names of its two variables.

    Arguments:
        pixels: the images, `[n, rows, columns]`, optionally with an axis of colour channels. The type is uint8 for
            binary pixels, and float for intensities in [0, 1].
        labels: the class of each image, `[n]`, from 0 to `classes` - 1.
    """
    shape = pixels.shape[1:]
    bits = pixels.dtype == np.uint8
    variable = Variable(image, "binary", shape) if bits else Variable(image, "real", shape, low=0.0, high=1.0)
    pixels.flags.writeable = False  # lets the batch use the array without a copy
    space = Space((Variable(label, "categorical", categories=classes), variable))
    coding = Coding(scales={} if bits else {image: INTENSITIES})
    return Dataset(name, space.batch({label: labels, image: pixels}), label, coding=coding)


def byte_dataset(
    name: str, pixels: NDArray[np.uint8], labels: Any, classes: int = 10, *, image: str = "x", label: str = "label"
) -> Dataset:
    """Returns the `image_dataset` of `pixels` / 255, which keeps the bytes until its images are accessed."""
    first = image_dataset(name, pixels[:1] / WHITE, labels[:1], classes, image=image, label=label)
    return replace(first, batch=batch_with_pixels(first.batch.space, {label: labels, image: pixels}, [image]))


def decoded_dataset(name: str, pixels: NDArray[Any] | Pixels, labels: Any, classes: int) -> Dataset:
    """Returns the data set of a result of `read_pictures`."""
    if isinstance(pixels, Pixels):
        return byte_dataset(name, pixels.levels, labels, classes)
    return image_dataset(name, pixels, labels, classes)


def shades(levels: NDArray[Any], white: int, binarize: float | None) -> NDArray[Any]:
    """Scales integer grey levels, from 0 (black) to `white`, to the interval [0, 1].

    If `binarize` is given, values above this threshold become 1 and the others become 0.
    """
    values = np.arange(white + 1) / white
    pixels: NDArray[Any] = (values if binarize is None else (values > binarize).astype(np.uint8))[levels]
    return pixels


def check_image_options(size: int | None, binarize: float | None, colour: bool | None) -> None:
    """Raises `DatasetOptionError` unless the options for decoding images are valid."""
    check_binarize(binarize)
    require_option("colour", colour, isinstance(colour, bool | None), "true or false")
    if size is not None:
        require_option("size", size, is_whole(size, 1, 1024), "the height and width of each image, from 1 to 1024")


def check_binarize(binarize: float | None) -> None:
    """Raises `DatasetOptionError` unless `binarize` is None or a threshold in [0, 1]."""
    valid = binarize is None or is_whole(binarize, 0, 1) or (isinstance(binarize, float) and 0 <= binarize <= 1)
    require_option("binarize", binarize, valid, "a threshold between 0 and 1, or None")


# --- files in a folder of images or texts -----------------------------------------------------------------------------

_TYPES = mimetypes.MimeTypes(()).types_map[True]  # ignores system files, so that all machines agree

_OTHERS = {
    "audio": (".flac", ".m4a", ".ogg", ".opus", ".wma"),
    "image": (".dcm", ".heic", ".heif", ".jfif", ".webp"),
    "text": (".ass", ".svg", ".xbm", ".xpm"),
    "video": (".m4v", ".mkv", ".wmv"),
}


_SUFFIX = re.compile(r"\.\d*[A-Za-z]")
"""Occurs in the name of every image or recording. Searching for it is much faster than parsing a number as a path."""


def media_type(file: Path) -> str:
    """Returns a file's media type by its suffix, such as `image`, `audio`, `video` or `text`; empty if unknown."""
    suffix = file.suffix.lower()
    return next((kind for kind, ends in _OTHERS.items() if suffix in ends), _TYPES.get(suffix, "").partition("/")[0])


def medium_of_paths(column: Any) -> Literal["audio", "image"] | None:
    """Returns the medium of the files that most cells of a pandas column name, judging by the first 200 suffixes."""
    cells = (str(cell).strip() for cell in column.dropna())
    types = [media_type(Path(cell)) if _SUFFIX.search(cell) else "" for cell in islice(filter(None, cells), 200)]
    if types.count("audio") > len(types) / 2:
        return "audio"
    if types.count("image") > len(types) / 2:
        return "image"
    return None


def check_media(files: Sequence[Path], expected: str) -> None:
    """Raises `DatasetCorrupt` for audio and video files among images or texts."""
    for file in files:
        if (kind := media_type(file)) in ("audio", "video"):
            raise DatasetCorrupt(f"{file} is {kind}, expected only {expected} in this folder; move it elsewhere")


def name_files(files: Sequence[Path], folder: Path) -> str:
    """Describes files for an error or a note. The description gives their count and the first few relative paths.

    The paths are relative to `folder`.

    >>> name_files([Path("texts/a.txt")], Path("texts")), name_files([Path(name) for name in "abcd"], Path())
    ('a.txt', '4 files (a, b, c, …)')
    """
    names = [file.relative_to(folder).as_posix() for file in files]
    return names[0] if len(names) == 1 else f"{len(names):,} files ({abridged(names, 3)})"
