"""Images as data sets, those of one's own among them: a folder with a folder for each class."""

import mimetypes
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ..space import Space, Variable
from .dataset import Dataset, label_column
from .errors import DatasetCorrupt, DatasetNotFound, abridged, is_whole, require_option

_FORMATS = ("PNG", "JPEG", "MPO", "BMP", "DIB", "GIF", "TIFF", "WEBP", "PPM", "JPEG2000", "AVIF")
"""Those of Pillow that know their files by the first bytes, and start no other program."""

_MOST_VALUES = 1_000_000_000
"""Pixels of all pictures together: 8 GB as real values."""


def load_images(file: str | Path, *, size: int | None = None, binarize: float | None = None) -> Dataset:
    """The pictures in the folders of a folder, in grey: `label` is the number of the folder, `x` the image in [0, 1].

    Pictures are taken as viewers show them: turned as the camera was held, transparent places white, the first frame of
    a film. Those of 16 bits keep their fine shades. `Dataset.notes` names what was left out.

    Arguments:
        file: the folder that holds a folder for each class.
        size: rows and columns that each picture is scaled to; None where all have the same.
        binarize: threshold in [0, 1] above which a pixel is 1; None to keep intensities.

    Raises:
        DatasetNotFound: there is no such folder.
        DatasetCorrupt: a folder without pictures, a file that is damaged, sound or film, pictures of different sizes,
            or too many pixels.
        DatasetOptionError: a size or threshold that is none.
    """
    check_binarize(binarize)
    if size is not None:
        require_option("size", size, is_whole(size, 1, 1024), "rows and columns of each picture, from 1 to 1024")
    where = Path(file)
    if not where.is_dir():
        raise DatasetNotFound(f"{where} is no folder, expected one that holds a folder for each class")
    entries = _visible(where)
    classes = [folder for folder in entries if folder.is_dir()]
    if not classes:
        raise DatasetCorrupt(f"{where} holds no folders, expected one for each class")
    others = [path for path in entries if not path.is_dir()]
    check_media(others, "pictures")
    labels: dict[Path, int] = {}
    for number, folder in enumerate(classes):
        inside = _visible(folder)
        check_media(inside, "pictures")
        labels |= {path: number for path in inside if _is_picture(path)}
        rest = [path for path in inside if path not in labels]
        if rest == inside:
            names = f", but {name_files(rest, folder)}" if rest else ""
            raise DatasetCorrupt(f"{folder} holds no picture{names}; each folder in {where} is a class")
        others += rest
    pixels, films = _read_pictures(list(labels), size, binarize)
    label = label_column([folder.name for folder in classes], "classes")
    notes = [label.note]
    if pixels.min() == pixels.max():
        remedy = "" if binarize is None else "; choose another options.binarize"
        notes.append(f"x: every pixel is {pixels.max():g}{remedy}")
    if films:
        notes.append(f"x: only the first frame of {name_files(films, where)}")
    if others:
        notes.append(f"left out, as no picture in the folder of a class: {name_files(others, where)}")
    dataset = image_dataset(where.name, pixels, list(labels.values()), max(len(classes), 2))
    return replace(dataset, notes=tuple(notes), columns=(label,))


def _visible(folder: Path) -> list[Path]:
    return sorted(path for path in folder.iterdir() if not path.name.startswith("."))


def _is_picture(path: Path) -> bool:
    """Whether a file is one by its name or its content. One that has the name alone is damaged, not foreign."""
    from PIL import Image, UnidentifiedImageError

    if path.is_dir():
        return False
    if media_type(path) == "image":
        return True
    try:
        with Image.open(path, formats=_formats()):
            return True
    except UnidentifiedImageError:
        return False
    except (OSError, Image.DecompressionBombError):
        return True  # reading it says what is wrong


def _formats() -> list[str]:
    from PIL import Image

    Image.init()
    return [name for name in _FORMATS if name in Image.OPEN]


def _read_pictures(files: Sequence[Path], size: int | None, binarize: float | None) -> tuple[NDArray[Any], list[Path]]:
    """The pixels of pictures, `[n, rows, columns]`, and those files which have more than one frame."""
    from PIL import Image

    formats, films = _formats(), []
    for k, path in enumerate(files):
        try:
            with Image.open(path, formats=formats) as picture:
                if getattr(picture, "is_animated", False) and picture.format != "MPO":  # a photograph and its preview
                    films.append(path)
                columns, rows = picture.size if size is None else (size, size)
                if k == 0 and len(files) * rows * columns > _MOST_VALUES:
                    raise DatasetCorrupt(
                        f"{len(files):,} pictures of {rows} x {columns} pixels are more than {_MOST_VALUES:,} pixels; "
                        "give a smaller options.size, rows and columns that each is scaled to"
                    )
                grey = _grey(path, picture, size)
        except DatasetCorrupt:
            raise
        except Image.DecompressionBombError as error:
            raise DatasetCorrupt(f"{path} is too large a picture; make it smaller ({error})") from None
        except Exception as error:  # Pillow's readers of damaged files raise whatever their steps do
            raise DatasetCorrupt(
                f"{path} is no picture that can be read, or is damaged ({type(error).__name__}: {error!s:.200}); "
                "save it as PNG, or take it out of the folder"
            ) from error
        if k == 0:
            pixels = np.empty((len(files), *grey.shape), np.float64 if binarize is None else np.uint8)
        if grey.shape != pixels.shape[1:]:
            raise DatasetCorrupt(
                f"{path} has {grey.shape[0]} x {grey.shape[1]} pixels, the first picture {pixels.shape[1]} x "
                f"{pixels.shape[2]}; give options.size, rows and columns that each is scaled to"
            )
        pixels[k] = grey if binarize is None else grey > binarize
    return pixels, films


_BITS, _PHOTOMETRIC = 258, 262
"""Tags of TIFF: bits of a pixel, and whether 0 is white (0) or black (1)."""


def _grey(path: Path, picture: Any, size: int | None) -> NDArray[np.float64]:
    """The intensities of a picture as a viewer shows it, from 0 (black) to 1 (white)."""
    from PIL import Image, ImageOps

    shown: Any = ImageOps.exif_transpose(picture)
    if shown.mode[0] not in "IF":
        if shown.has_transparency_data:
            shown = Image.alpha_composite(Image.new("RGBA", shown.size, "white"), shown.convert("RGBA"))
        shown = shown.convert("L")
        return np.asarray(shown if size is None else shown.resize((size, size))) / 255
    shown = shown.convert("F")  # more than 8 bits a pixel, which Pillow's own grey would cut off at 255
    tags = picture.tag_v2 if picture.format == "TIFF" else {}
    white = 1.0 if picture.mode == "F" else 2.0 ** tags.get(_BITS, (16,))[0] - 1
    low, high = shown.getextrema()
    if not 0 <= low <= high <= white or white > 2**16:
        raise DatasetCorrupt(
            f"{path} holds numbers from {low:.4g} to {high:.4g}, which do not say what is white; save it as PNG with 8 "
            "or 16 bits"
        )
    grey = np.asarray(shown if size is None else shown.resize((size, size)), np.float64) / white
    grey = np.clip(grey, 0.0, 1.0)  # smooth scaling goes a little beyond
    return 1.0 - grey if tags.get(_PHOTOMETRIC) == 0 else grey


# --- what all loaders of images share ---------------------------------------------------------------------------------


def image_dataset(
    name: str, pixels: NDArray[Any], labels: Any, classes: int = 10, *, image: str = "x", label: str = "label"
) -> Dataset:
    """A data set of images with a class each, in variables called `image` and `label`.

    Arguments:
        pixels: `[n, rows, columns]`, or with colours behind; bytes for bits, floats for intensities in [0, 1].
        labels: `[n]`, below `classes`.
    """
    shape = pixels.shape[1:]
    bits = pixels.dtype == np.uint8
    variable = Variable(image, "binary", shape) if bits else Variable(image, "real", shape, low=0.0, high=1.0)
    pixels.flags.writeable = False  # spares the batch a copy
    space = Space((Variable(label, "categorical", categories=classes), variable))
    return Dataset(name, space.batch({label: labels, image: pixels}), label)


def shades(levels: NDArray[Any], white: int, binarize: float | None) -> NDArray[Any]:
    """Whole numbers from 0 (black) to `white` as intensities in [0, 1], or as bits: 1 above the threshold."""
    values = np.arange(white + 1) / white
    pixels: NDArray[Any] = (values if binarize is None else (values > binarize).astype(np.uint8))[levels]
    return pixels


def check_binarize(binarize: float | None) -> None:
    """Refuses what is no threshold in [0, 1]."""
    valid = binarize is None or is_whole(binarize, 0, 1) or (isinstance(binarize, float) and 0 <= binarize <= 1)
    require_option("binarize", binarize, valid, "a threshold between 0 and 1, or None")


# --- files in a folder of pictures or texts ---------------------------------------------------------------------------

_TYPES = mimetypes.MimeTypes(()).types_map[True]  # without what this machine adds: every machine reads a folder alike

_OTHERS = {
    "audio": (".flac", ".m4a", ".ogg", ".opus", ".wma"),
    "image": (".dcm", ".heic", ".heif", ".jfif", ".webp"),
    "text": (".ass", ".svg", ".xbm", ".xpm"),
    "video": (".m4v", ".mkv", ".wmv"),
}


def media_type(file: Path) -> str:
    """`image`, `audio`, `video`, `text`, `application` or empty, by the end of a file's name."""
    suffix = file.suffix.lower()
    return next((kind for kind, ends in _OTHERS.items() if suffix in ends), _TYPES.get(suffix, "").partition("/")[0])


def check_media(files: Sequence[Path], expected: str) -> None:
    """Refuses sound and film, which no model here learns."""
    for file in files:
        if (kind := media_type(file)) in ("audio", "video"):
            raise DatasetCorrupt(f"{file} is {kind}, which no model learns; keep only {expected} in this folder")


def name_files(files: Sequence[Path], folder: Path) -> str:
    """How many files these are, and the names of the first within a folder.

    >>> name_files([Path("texts/a.txt")], Path("texts")), name_files([Path(name) for name in "abcd"], Path())
    ('a.txt', '4 files (a, b, c, …)')
    """
    names = [file.relative_to(folder).as_posix() for file in files]
    return names[0] if len(names) == 1 else f"{len(names):,} files ({abridged(names, 3)})"
