"""Loaders for MNIST, Fashion-MNIST, MedMNIST, the published PolyMNIST and a locally built variant of PolyMNIST."""

import gzip
import hashlib
import math
import zlib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import lru_cache
from importlib.metadata import version
from pathlib import Path
from typing import Any, Literal, get_args

import numpy as np
from numpy.typing import NDArray

from ....topology import require_name
from ....topology._support.cache import cache_folder, own_folders, user_cache
from ....topology._support.extras import install_command
from ...space import Space, Variable
from ..dataset import Dataset
from ..errors import DatasetCorrupt, DatasetNotFound, DatasetOptionError, is_whole, require_option, unreadable
from ..readers.arrays.npz import read_archive
from ..readers.media.images import byte_dataset, check_binarize, image_dataset, shades
from .downloads import locate

Part = Literal["all", "train", "test"]
_MnistPart = Literal["all", "train", "test", "fit", "validation"]


# --- MNIST and Fashion-MNIST ------------------------------------------------------------------------------------------


@dataclass(frozen=True)
class _Published:
    """The download address of a data set and the MD5 checksum of each of its files."""

    url: str
    md5: Mapping[str, str]
    remedy: str = ""


PUBLISHED = {
    "mnist": _Published(
        "https://ossci-datasets.s3.amazonaws.com/mnist/",
        {
            "train-images-idx3-ubyte": "f68b3c2dcbeaaa9fbdd348bbdeb94873",
            "train-labels-idx1-ubyte": "d53e105ee54ea40749a09fcbcd1e9432",
            "t10k-images-idx3-ubyte": "9fb629c4189551a2d022fa330f9573f3",
            "t10k-labels-idx1-ubyte": "ec29112dd5afa0611ce80d1b7f02629c",
        },
    ),
    "fashion-mnist": _Published(
        "http://fashion-mnist.s3-website.eu-central-1.amazonaws.com/",
        {
            "train-images-idx3-ubyte": "8d4fb7e6c68d591d4c3dfef9ec88bf0d",
            "train-labels-idx1-ubyte": "25c81989df183df01b3e8a0aad5dffbe",
            "t10k-images-idx3-ubyte": "bef4ecab320f06d8554ea6380940ec79",
            "t10k-labels-idx1-ubyte": "bb300cfdad3c16e7a12a480ee83cd310",
        },
        "install Debian's package dataset-fashion-mnist, ",
    ),
}

_TRAIN = ("train-images-idx3-ubyte", "train-labels-idx1-ubyte")
_TEST = ("t10k-images-idx3-ubyte", "t10k-labels-idx1-ubyte")
_SYSTEM = Path("/usr/share/datasets")


def load_mnist_format(
    name: str,
    *,
    root: str | Path | None = None,
    binarize: float | None = None,
    part: _MnistPart = "all",
    crop: int = 0,
    size: int | None = None,
    base_url: str | None = None,
) -> Dataset:
    """Loads MNIST or Fashion-MNIST from IDX files, which may be gzipped.

    The files are searched for in `$NASHGOSSIP_DATA/name`, `/usr/share/datasets/name` and the user's cache. Missing
    files are downloaded to the cache and verified against their published MD5 checksums. Both data sets use the same
    file names, so the folder name distinguishes them. Your own files in the same format, with any image size, may
    replace the published ones.

    The variable `label` is categorical with 10 classes. The variable `x`, `[n, rows, columns]`, is either real in [0,
    1] (the bytes divided by 255) or binary.

    Arguments:
        name: `mnist` or `fashion-mnist`.
        root: a local folder. If it is given, only this folder and its subfolder `name` are searched, and nothing is
            downloaded.
        binarize: the threshold in [0, 1] above which a pixel becomes 1; None to keep intensities.
        part: `train` (60,000 rows), `test` (10,000 rows), or `all`, in which the training rows come first. For tuning,
            `validation` is the last sixth of the training rows (10,000), and `fit` is the rest (50,000).
        crop: the number of pixels to remove from each side. MNIST digits have a margin of 4.
        size: the height and width to which the cropped images are downsampled by area averaging; None to keep their
            size. Small images let small networks train quickly.
        base_url: the URL from which to download the files, instead of the published address.

    Raises:
        UnknownNameError: `name` or `part` is unknown. The message suggests the nearest name.
        DatasetOptionError: `binarize`, `crop`, `size` or `base_url` is invalid.
        DatasetNotFound: the files are missing and cannot be downloaded.
        DatasetCorrupt: a file is damaged, or a download has the wrong checksum.

    Sources: Y. LeCun, C. Cortes and C. J. C. Burges, The MNIST database of handwritten digits, 1998; H. Xiao, K. Rasul
    and R. Vollgraf, Fashion-MNIST: a novel image dataset for benchmarking machine learning algorithms, 2017.
    """
    check_binarize(binarize)
    paths = _idx_files(name, root, part, base_url)
    if isinstance(size, int) and isinstance(crop, int):
        checksums = tuple(map(_checksum, paths))
        levels, labels = (array.copy() for array in _downsampled(paths, checksums, part, crop, size))
    else:
        images, labels = _read_idx_files(paths, part)
        levels = _reduced(images, crop, size)
    if binarize is None:
        return byte_dataset(name, levels, labels)
    return image_dataset(name, shades(levels, 255, binarize), labels)


def read_mnist_format(
    name: str, *, root: str | Path | None = None, part: _MnistPart = "all", base_url: str | None = None
) -> tuple[NDArray[np.uint8], NDArray[np.uint8]]:
    """Returns the images as bytes, `[n, rows, columns]`, and the labels 0 to 9, `[n]`; see `load_mnist_format`."""
    return _read_idx_files(_idx_files(name, root, part, base_url), part)


@lru_cache(maxsize=4, typed=True)
def _downsampled(
    paths: tuple[Path, ...], checksums: tuple[int, ...], part: _MnistPart, crop: int, size: int
) -> tuple[NDArray[np.uint8], NDArray[np.uint8]]:
    """Returns small images and their labels, which each trial of a study would otherwise compute for a second.

    The `checksums` of the files are only a part of the cache's key, so that a changed file is read again.
    """
    images, labels = _read_idx_files(paths, part)
    return _reduced(images, crop, size), labels


def _checksum(path: Path) -> int:
    try:
        return zlib.crc32(path.read_bytes())
    except OSError as error:
        raise unreadable(path, error) from error


def _idx_files(name: str, root: str | Path | None, part: _MnistPart, base_url: str | None) -> tuple[Path, ...]:
    """Finds or downloads the files of a part. Each file of images is followed by its file of labels."""
    require_name("data set in MNIST's format,", name, PUBLISHED)
    require_name("part", part, get_args(_MnistPart))
    stems = {"test": _TEST, "all": _TRAIN + _TEST}.get(part, _TRAIN)
    published = PUBLISHED[name]
    checksums = {f"{stem}.gz": f"md5:{published.md5[stem]}" for stem in stems}
    url = published.url if base_url is None else base_url
    return tuple(locate(name, checksums, url, root=root, folders=[_SYSTEM / name], remedy=published.remedy))


def _read_idx_files(paths: Sequence[Path], part: _MnistPart) -> tuple[NDArray[np.uint8], NDArray[np.uint8]]:
    pairs = [_read_pair(paths[k], paths[k + 1]) for k in range(0, len(paths), 2)]
    if len({images.shape[1:] for images, _ in pairs}) > 1:
        sizes = [f"{images.shape[1:]} in {path}" for (images, _), path in zip(pairs, paths[::2], strict=True)]
        raise DatasetCorrupt(f"images for training and for tests differ in size: {' and '.join(sizes)}")
    images, labels = (np.concatenate(arrays) for arrays in zip(*pairs, strict=True))
    cut = len(labels) - math.ceil(len(labels) / 6)
    rows = {"fit": slice(cut), "validation": slice(cut, None)}.get(part, slice(None))
    return images[rows], labels[rows]


def _read_pair(images_path: Path, labels_path: Path) -> tuple[NDArray[np.uint8], NDArray[np.uint8]]:
    """Reads and validates a file of images, `[n, rows, columns]`, and its file of labels, `[n]`."""
    images, labels = read_idx(images_path), read_idx(labels_path)
    for path, array, expected in ((images_path, images, 3), (labels_path, labels, 1)):
        if array.ndim != expected:
            raise DatasetCorrupt(f"{path} holds {array.ndim} dimensions, expected {expected}")
    if len(images) != len(labels):
        raise DatasetCorrupt(
            f"{images_path} holds {len(images)} images and {labels_path} {len(labels)} labels, expected as many"
        )
    if labels.max() > 9:
        raise DatasetCorrupt(f"{labels_path} holds label {labels.max()}, expected 0 to 9")
    return images, labels


def read_idx(path: str | Path) -> NDArray[np.uint8]:
    """Reads an array of bytes from an IDX file, which may be gzipped.

    The format consists of the bytes 00 00 08, the number d of dimensions, d big-endian sizes of four bytes, and the
    values in row-major order. The memory used depends on the content of the file, not on the sizes in its header.

    Raises:
        DatasetNotFound: the file cannot be opened.
        DatasetCorrupt: the file is damaged or not in IDX format.

    Source: Y. LeCun, C. Cortes and C. J. C. Burges, The MNIST database of handwritten digits, 1998.
    """
    path = Path(path)
    try:
        data = path.read_bytes()
        if data.startswith(b"\x1f\x8b"):  # the gzip magic number, regardless of the suffix
            data = gzip.decompress(data)
    except (EOFError, zlib.error, gzip.BadGzipFile) as error:
        raise DatasetCorrupt(f"{path} is a damaged gzip file ({error}); download it again") from error
    except OSError as error:
        raise unreadable(path, error) from error
    if len(data) < 4 or data[:3] != b"\0\0\x08" or not 1 <= data[3] <= 3:
        raise DatasetCorrupt(
            f"{path} begins with {data[:4].hex(' ') or 'nothing'}, expected the magic number of IDX: 00 00 08 for"
            " bytes, and 1 to 3 dimensions"
        )
    begin = 4 + 4 * data[3]
    if len(data) < begin:
        raise DatasetCorrupt(f"{path} is truncated within its header, expected {data[3]} sizes of 4 bytes")
    shape = tuple(np.frombuffer(data[4:begin], ">u4").tolist())
    if not all(shape):
        raise DatasetCorrupt(f"{path} holds an array of shape {shape}, expected at least one value")
    promised, came = math.prod(shape), len(data) - begin
    if came != promised:
        raise DatasetCorrupt(
            f"{path} is {'truncated' if came < promised else 'too long'}: its header promises {shape} values,"
            f" {promised} bytes, but it has {came if came < promised else 'more'}; download it again"
        )
    return np.frombuffer(data, np.uint8, offset=begin).reshape(shape)


def _reduced(images: NDArray[np.uint8], crop: int, size: int | None) -> NDArray[np.uint8]:
    """Crops `crop` pixels from each side of the images, and downsamples them to `size` by area averaging."""
    widest = (min(images.shape[1:]) - 1) // 2
    require_option("crop", crop, is_whole(crop, 0, widest), f"pixels from 0 to {widest}")
    images = images[:, crop : images.shape[1] - crop, crop : images.shape[2] - crop]
    if size is None:
        return images
    side = min(images.shape[1:])
    require_option("size", size, is_whole(size, 1, side), f"rows and columns from 1 to {side}")
    down, across = (_areas(length, size) for length in images.shape[1:])
    parts = [np.rint(down @ part @ across.T) for part in np.array_split(images, len(images) // 10_000 + 1)]
    return np.concatenate(parts).astype(np.uint8)


def _areas(length: int, size: int) -> NDArray[np.float64]:
    """Returns the area-averaging weights that reduce `length` pixels to `size` pixels, `[size, length]`."""
    edges, pixels = np.linspace(0, length, size + 1)[:, None], np.arange(length)
    covered = np.minimum(edges[1:], pixels + 1) - np.maximum(edges[:-1], pixels)
    shares: NDArray[np.float64] = np.clip(covered, 0, None) * size / length
    return shares


# --- MedMNIST ---------------------------------------------------------------------------------------------------------

_MedicalPart = Literal["all", "train", "val", "test", "train+val"]
_LUMA = np.array([0.299, 0.587, 0.114])
_WHERE = "https://medmnist.com lists the files and where to download them"
_MEDICAL = _Published(
    "https://zenodo.org/record/6496656/files/", {"pneumoniamnist.npz": "28209eda62fecd6e6a2d98b1501bb15f"}
)


def load_medmnist(
    file: str | Path,
    *,
    part: _MedicalPart = "all",
    image: str = "x",
    label: str = "label",
    classes: int | None = None,
    gray: bool = False,
    binarize: float | None = None,
) -> Dataset:
    """Loads the images and labels of one MedMNIST file, such as `pneumoniamnist.npz`.

    The file contains `train_images`, `val_images` and `test_images` as bytes, `[n, rows, columns]` or
    `[n, rows, columns, 3]`, and `train_labels`, `val_labels` and `test_labels` with one class per row, `[n, 1]`.

    The label is categorical, and the image is either real in [0, 1] (the bytes divided by 255) or binary. For hospitals
    with different imaging modalities, give the images different names and the labels the same name, so that only labels
    are exchanged between them.

    Arguments:
        file: the path of the file. If it does not exist, it is searched for in `$NASHGOSSIP_DATA`, in its subfolder
            `medmnist`, and in `~/.medmnist`, where the package medmnist stores its downloads. Only
            `pneumoniamnist.npz` is then downloaded to the user's cache, and verified against its published checksum.
        part: the rows to load. `all` has the training, validation and test rows in this order.
        image: the name of the image variable.
        label: the name of the label variable.
        classes: the number of classes; None for the largest label of the whole file plus one. If files share a label
            variable, they must have the same number of classes.
        gray: whether to convert colour images to greyscale with the luma weights of ITU-R BT.601.
        binarize: the threshold in [0, 1] above which a pixel becomes 1; None to keep intensities.

    Raises:
        UnknownNameError: `part` is unknown. The message suggests the nearest name.
        DatasetOptionError: `binarize` or `classes` is invalid, or `image` equals `label`.
        DatasetNotFound: the file is in none of these places, or cannot be opened.
        DatasetCorrupt: the file is not a MedMNIST file, is damaged, or has several labels per row.

    Source: J. Yang et al., MedMNIST v2 - A large-scale lightweight benchmark for 2D and 3D biomedical image
    classification, 2023.
    """
    require_name("part", part, get_args(_MedicalPart))
    check_binarize(binarize)
    if image == label:
        raise DatasetOptionError(f"image and label are both called {image!r}, expected two names")
    folders = [Path(), *own_folders(""), *own_folders("medmnist"), Path.home() / ".medmnist"]
    places = dict.fromkeys(folder / file for folder in folders)
    path = next((place for place in places if place.is_file()), None)
    if path is None and (md5 := _MEDICAL.md5.get(str(file))):
        [path] = locate("medmnist", {str(file): f"md5:{md5}"}, _MEDICAL.url)
    if path is None:
        raise DatasetNotFound(
            f"there is no file {Path(file)} (searched for {', '.join(map(str, places))}); put it into the working "
            f"directory, $NASHGOSSIP_DATA, its subfolder medmnist, or ~/.medmnist; {_WHERE}"
        )
    arrays = read_archive(path)
    parts = {name: _read_part(path, arrays, name) for name in ("train", "val", "test")}
    largest = max(int(labels.max()) for _, labels in parts.values())
    if classes is not None and classes <= largest:
        raise DatasetOptionError(f"classes are {classes}, but {path} has labels up to {largest}")
    if len({images.shape[1:] for images, _ in parts.values()}) > 1:
        raise DatasetCorrupt(f"{path}: images for training, validation and tests differ in size")
    chosen = [parts[name] for name in (parts if part == "all" else part.split("+"))]
    levels = np.concatenate([images for images, _ in chosen])
    labels = np.concatenate([labels for _, labels in chosen])
    loses_colour = gray and levels.ndim == 4
    if binarize is None and not loses_colour:
        return byte_dataset(path.stem, levels, labels, classes or largest + 1, image=image, label=label)
    pixels = shades(levels, 255, None)
    if loses_colour:
        pixels = np.clip(pixels @ _LUMA, 0.0, 1.0)
    if binarize is not None:
        pixels = (pixels > binarize).astype(np.uint8)
    return image_dataset(path.stem, pixels, labels, classes or largest + 1, image=image, label=label)


def _read_part(path: Path, arrays: dict[str, NDArray[Any]], part: str) -> tuple[NDArray[np.uint8], NDArray[np.int64]]:
    """Validates and returns the images and the labels of one part of a MedMNIST file: `train`, `val` or `test`."""
    names = f"{part}_images", f"{part}_labels"
    missing = [name for name in names if name not in arrays]
    if missing:
        raise DatasetCorrupt(
            f"{path} is not a MedMNIST file: it lacks {', '.join(missing)} and holds {', '.join(arrays)}; {_WHERE}"
        )
    images, labels = (arrays[name] for name in names)
    if images.dtype != np.uint8 or images.ndim not in (3, 4) or (images.ndim == 4 and images.shape[3] != 3):
        raise DatasetCorrupt(
            f"{path}: {names[0]} has shape {images.shape} and dtype {images.dtype}, expected bytes"
            " [n, rows, columns] or [n, rows, columns, 3]; volumes (the 3D files) are not read"
        )
    if labels.ndim == 2 and labels.shape[1] > 1:
        raise DatasetCorrupt(
            f"{path}: {names[1]} has {labels.shape[1]} labels per row, expected one class per row; multi-label files"
            " such as ChestMNIST are not supported"
        )
    flat = labels.reshape(-1)
    if len(flat) != len(images) or not len(flat) or flat.dtype.kind not in "iu" or flat.min() < 0:
        raise DatasetCorrupt(
            f"{path}: {names[1]} has shape {labels.shape} and dtype {labels.dtype}, expected one class 0, 1, … for each"
            f" of {len(images)} images"
        )
    return images, flat.astype(np.int64)


# --- PolyMNIST --------------------------------------------------------------------------------------------------------

PHOTOGRAPHS = ("astronaut", "chelsea", "coffee", "immunohistochemistry", "rocket")
"""The names of the `skimage.data` functions that load the five background photographs, in the order of the styles."""

_STYLES = len(PHOTOGRAPHS)
_SIDE = 28

_STROKE = 128
"""The grey level above which an MNIST pixel belongs to the digit, as in PolyMNIST."""

_VARIABLES = (
    Variable("c", "categorical", categories=10),
    Variable("d", "categorical", categories=_STYLES),
    Variable("s", "binary", (_SIDE, _SIDE)),
    Variable("x", "real", (3, _SIDE, _SIDE), low=0.0, high=1.0),
)


def load_built_polymnist(
    *,
    part: _MnistPart = "train",
    rows: int | None = None,
    seed: int = 0,
    variables: Sequence[str] | None = None,
    root: str | Path | None = None,
) -> Dataset:
    """Builds a variant of PolyMNIST from MNIST and five photographs that are bundled with scikit-image.

    Each image is a random crop of a photograph. The colours of the crop are inverted in the shape of a digit. The
    construction is that of PolyMNIST, but the photographs differ, so accuracies are not comparable between the two.
    Each MNIST digit is used once, in a randomly drawn style (photograph).

    The variables are the digit `c` (10 classes), the style `d` (5 classes), the binary segmentation `s`, `(28, 28)`,
    and the colour image `x`, `(3, 28, 28)`, with values in [0, 1].

    Arguments:
        part: the part of MNIST to use, as for `load_mnist_format`.
        rows: the number of rows to draw at random; None for all. A row takes 19 kB.
        seed: the seed for the rows, the styles and the crops. The result is stored in the user's cache.
        variables: the names of the variables to keep; None for all four.
        root: the folder of the MNIST files; see `load_mnist_format`.

    Raises:
        DatasetOptionError: a number is out of range, or `variables` is empty.
        DatasetNotFound: scikit-image, one of its photographs, or MNIST is missing.
        UnknownNameError: the part or a variable is unknown.
    """
    require_name("part", part, get_args(_MnistPart))
    chosen = _check_options(rows, variables, [v.name for v in _VARIABLES])
    images, labels = read_mnist_format("mnist", root=root, part=part)
    if images.shape[1:] != (_SIDE, _SIDE):
        raise DatasetCorrupt(f"images of MNIST have sides {images.shape[1:]}, expected {(_SIDE, _SIDE)}")
    kept = _draw_rows(len(labels), rows, seed)
    stream = np.frombuffer(hashlib.sha256(f"{seed} {part} {rows}".encode()).digest(), np.uint32)
    build = user_cache().cache(invert_into)
    arrays = build(images[kept] > _STROKE, labels[kept], load_photographs(), stream)
    return _polymnist_dataset("built polymnist", arrays, chosen)


def load_published_polymnist(
    *,
    part: Part = "train",
    rows: int | None = None,
    seed: int = 0,
    variables: Sequence[str] | None = None,
    segmentations: bool = False,
    root: str | Path | None = None,
) -> Dataset:
    """Loads PolyMNIST from its published files, `<root>/<train or test>/m<0 to 4>/<index>.<digit>.png`.

    The files are searched for in `root` if it is given, and otherwise in `$NASHGOSSIP_DATA/polymnist` and the user's
    cache. Nothing is downloaded. The variables are the digit `c`, the style `d` (the number after m in the path) and
    the image `x`, as in `load_built_polymnist`.

    Arguments:
        part: `train`, `test` or `all`.
        rows: the number of rows to draw at random; None for all. The 300,000 training rows take 5.6 GB.
        seed: the seed for the rows and the segmentations.
        variables: the names of the variables to keep; None for all.
        segmentations: whether to add the variable `s`. The files have no segmentations, so `s` is a random MNIST digit
            of the same class, not the digit in `x`. The option is meant for games in which no player observes both `s`
            and `x`, such as `polymnist`.
        root: the folder of the files.

    Raises:
        DatasetOptionError: a number is out of range, or `variables` is empty.
        DatasetNotFound: the files are missing.
        DatasetCorrupt: a file is not an image of 28×28 pixels, or its name contains no digit class.
        UnknownNameError: the part or a variable is unknown.

    Source: Sutter, Daunhawer & Vogt, *Generalized Multimodal ELBO*, 2021.
    """
    require_name("part", part, get_args(Part))
    chosen = _check_options(rows, variables, [v.name for v in _VARIABLES if segmentations or v.name != "s"])
    files = _published_files(part, root)
    kept = [files[k] for k in _draw_rows(len(files), rows, seed)]
    arrays: dict[str, NDArray[Any]] = {
        "c": np.array([digit for _, _, digit in kept]),
        "d": np.array([style for _, style, _ in kept]),
    }
    if "x" in chosen:
        arrays["x"] = np.stack([_read_image(path) for path, _, _ in kept])
    if "s" in chosen:
        images, labels = read_mnist_format("mnist", part=part)
        rng = np.random.default_rng([seed, 2])
        arrays["s"] = np.empty((len(kept), _SIDE, _SIDE), np.uint8)
        for digit in np.unique(arrays["c"]):
            same = np.flatnonzero(arrays["c"] == digit)
            arrays["s"][same] = images[rng.choice(np.flatnonzero(labels == digit), len(same))] > _STROKE
    return _polymnist_dataset("polymnist", arrays, chosen)


def invert_into(
    digits: NDArray[np.bool_], labels: NDArray[Any], photographs: Sequence[NDArray[np.uint8]], seed: Any
) -> dict[str, NDArray[Any]]:
    """Draws PolyMNIST images by inverting the colours of a photograph in the shape of a digit.

    Each digit gets a random style, and each style has one photograph. The image is a crop of that photograph. In this
    crop, each pixel value v inside the digit is replaced by 255 − v.

    Arguments:
        digits: the masks of the digits, `[n, 28, 28]`.
        labels: the classes of the digits, `[n]`.
        photographs: one photograph per style, `[rows, columns, 3]`, of at least 28 × 28 pixels.
        seed: any seed that `numpy.random.default_rng` accepts. Styles and crops are drawn uniformly.

    Returns:
        A dictionary with the classes `c`, `[n]`, the styles `d`, `[n]`, the masks `s`, `[n, 28, 28]`, and the images
        `x` as bytes, `[n, 3, 28, 28]`.

    >>> grey = [np.full((30, 30, 3), 10 * k, np.uint8) for k in range(5)]
    >>> built = invert_into(np.eye(28, dtype=bool)[None], np.array([7]), grey, seed=0)
    >>> bool(built["x"][0, 0, 3, 3] == 255 - built["x"][0, 0, 3, 4])
    True
    """
    rng = np.random.default_rng(seed)
    styles = rng.integers(len(photographs), size=len(digits))
    places = rng.random((len(digits), 2))
    x = np.empty((len(digits), 3, _SIDE, _SIDE), np.uint8)
    for k, (style, place) in enumerate(zip(styles, places, strict=True)):
        whole = photographs[style]
        top, left = (int(p * (size - _SIDE + 1)) for p, size in zip(place, whole.shape, strict=False))
        crop = whole[top : top + _SIDE, left : left + _SIDE].transpose(2, 0, 1)
        x[k] = np.where(digits[k], 255 - crop, crop)
    return {"c": labels.astype(np.int32), "d": styles.astype(np.int32), "s": digits.astype(np.uint8), "x": x}


def load_photographs() -> list[NDArray[np.uint8]]:
    """Returns the five photographs of scikit-image that serve as backgrounds in the locally built PolyMNIST.

    Each photograph is an array of bytes, `[rows, columns, 3]`. Nothing is downloaded.
    """
    try:
        import skimage.data
    except ModuleNotFoundError as error:
        raise DatasetNotFound(
            f"data set 'polymnist-built' is made of photographs of scikit-image, and {error.name} is not installed: "
            f"{install_command('photographs')}; or take data set 'polymnist' with its published files"
        ) from None
    photographs = []
    for name in PHOTOGRAPHS:
        try:
            pixels = np.asarray(getattr(skimage.data, name)())
        except (AttributeError, OSError, ValueError, ImportError) as error:
            raise DatasetNotFound(
                f"scikit-image {version('scikit-image')} has no photograph {name!r} ({type(error).__name__}: {error}); "
                f"install a newer version: {install_command('photographs')}"
            ) from error
        photographs.append(pixels[:, :, :3])
    return photographs


def _check_options(rows: int | None, variables: Sequence[str] | None, names: Sequence[str]) -> Sequence[str]:
    """Validates the options of a PolyMNIST loader, and returns the names of the variables to keep.

    `names` lists the available variables. All of them are kept if `variables` is None.
    """
    require_option("rows", rows, rows is None or is_whole(rows, 1), "a whole number of at least 1, or None for all")
    if variables is None:
        return names
    if isinstance(variables, str) or not variables:
        raise DatasetOptionError(f"variables is {variables!r}, expected a list of some of {', '.join(names)}")
    return [require_name("variable of PolyMNIST,", name, names) for name in variables]


def _draw_rows(count: int, rows: int | None, seed: int) -> NDArray[np.int64]:
    """Returns the sorted indices of a random sample of `rows` out of `count` rows, or all indices if `rows` is None."""
    if rows is None:
        return np.arange(count)
    if rows > count:
        raise DatasetOptionError(f"rows is {rows}, but there are {count}; ask for fewer, or leave it out")
    return np.sort(np.random.default_rng([seed, 0]).permutation(count)[:rows])


def _polymnist_dataset(name: str, arrays: Mapping[str, NDArray[Any]], chosen: Sequence[str]) -> Dataset:
    space = Space(tuple(v for v in _VARIABLES if v.name in chosen))
    values = {v.name: arrays[v.name] / 255.0 if v.name == "x" else arrays[v.name] for v in space}
    return Dataset(name, space.batch(values), "c" if "c" in space else None)


def _published_files(part: Part, root: str | Path | None) -> list[tuple[Path, int, int]]:
    """Returns the path, the background style (0 to 4) and the digit of each image of the published PolyMNIST.

    The order does not depend on the file system.
    """
    halves = ("train", "test") if part == "all" else (part,)
    styles = {f"{half}/m{style}": style for half in halves for style in range(_STYLES)}
    usual = [*own_folders("polymnist"), cache_folder("polymnist")]
    folders = usual if root is None else [Path(root).expanduser()]
    folder = next((folder for folder in folders if all((folder / name).is_dir() for name in styles)), None)
    if folder is None:
        raise DatasetNotFound(
            f"PolyMNIST is not in {' or '.join(map(str, folders))}, where {'/'.join(halves)}/m0 to m{_STYLES - 1} with "
            "files <index>.<digit>.png are expected; put its published files there (or set NASHGOSSIP_DATA), or take "
            "data set 'polymnist-built', which makes the same kind of data from MNIST and photographs of scikit-image"
        )
    files = []
    for name, style in styles.items():
        images = []
        for path in (folder / name).glob("*.png"):
            index, _, digit = path.stem.partition(".")
            if not (index.isdecimal() and len(digit) == 1 and digit.isdecimal()):
                raise DatasetCorrupt(f"{path} is not called <index>.<digit>.png")
            images.append((int(digit), int(index), path))
        files += [(path, style, digit) for digit, _, path in sorted(images)]
    return files


def _read_image(path: Path) -> NDArray[np.uint8]:
    """Reads a PolyMNIST image as RGB bytes, `[3, 28, 28]`."""
    from PIL import Image

    try:
        with Image.open(path) as image:
            pixels = np.asarray(image.convert("RGB"))
    except (OSError, ValueError, SyntaxError) as error:
        raise DatasetCorrupt(f"{path} is not a readable image: {error}") from error
    if pixels.shape != (_SIDE, _SIDE, 3):
        raise DatasetCorrupt(f"{path} has {pixels.shape[1]}×{pixels.shape[0]} pixels, expected {_SIDE}×{_SIDE}")
    return pixels.transpose(2, 0, 1)
