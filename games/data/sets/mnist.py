"""The loader of MNIST and Fashion-MNIST."""

import gzip
import math
import zlib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import lru_cache
from pathlib import Path
from typing import Literal, get_args

import numpy as np
from numpy.typing import NDArray

from ....topology import require_name
from ....topology._support.values.blocks import blocks_of
from ..dataset import Dataset
from ..errors import DatasetCorrupt, require_whole, unreadable
from .downloads import locate
from .images import image_dataset

MnistPart = Literal["all", "train", "test", "fit", "validation"]

type _Labelled = tuple[NDArray[np.uint8], NDArray[np.uint8]]
"""Images as bytes, `[n, rows, columns]`, and their labels 0 to 9, `[n]`."""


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
    part: MnistPart = "all",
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
    paths = _idx_files(name, root, part, base_url)
    if size is None:
        images, labels = _read_idx_files(paths, part)
        return image_dataset(name, _cropped(images, crop), labels, binarize)
    checksums = tuple(zlib.crc32(_content(path)) for path in paths)
    images, labels = _downsampled(paths, checksums, part, crop, size)
    return image_dataset(name, images.copy(), labels.copy(), binarize)


def read_mnist_format(
    name: str, *, root: str | Path | None = None, part: MnistPart = "all", base_url: str | None = None
) -> _Labelled:
    """Returns the images as bytes, `[n, rows, columns]`, and the labels 0 to 9, `[n]`; see `load_mnist_format`."""
    return _read_idx_files(_idx_files(name, root, part, base_url), part)


@lru_cache(maxsize=4, typed=True)
def _downsampled(
    paths: tuple[Path, ...], checksums: tuple[int, ...], part: MnistPart, crop: int, size: int
) -> _Labelled:
    """Returns small images and their labels, which each trial of a study would otherwise compute for a second.

    The `checksums` of the files are only a part of the cache's key, so that a changed file is read again.
    """
    images, labels = _read_idx_files(paths, part)
    images = _cropped(images, crop)
    require_whole("size", size, 1, min(images.shape[1:]))
    down, across = (_areas(length, size) for length in images.shape[1:])
    blocks = [np.rint(down @ block @ across.T) for block in blocks_of(images, 10_000)]
    return np.concatenate(blocks).astype(np.uint8), labels


def _content(path: Path) -> bytes:
    try:
        return path.read_bytes()
    except OSError as error:
        raise unreadable(path, error) from error


def _idx_files(name: str, root: str | Path | None, part: MnistPart, base_url: str | None) -> tuple[Path, ...]:
    """Finds or downloads the files of a part. Each file of images is followed by its file of labels."""
    require_name("data set in MNIST's format,", name, PUBLISHED)
    require_name("part", part, get_args(MnistPart))
    stems = {"test": _TEST, "all": _TRAIN + _TEST}.get(part, _TRAIN)
    published = PUBLISHED[name]
    checksums = {f"{stem}.gz": f"md5:{published.md5[stem]}" for stem in stems}
    url = base_url or published.url
    return tuple(locate(name, checksums, url, root=root, folders=[_SYSTEM / name], remedy=published.remedy))


def _read_idx_files(paths: Sequence[Path], part: MnistPart) -> _Labelled:
    pairs = [_read_pair(*pair) for pair in blocks_of(paths, 2)]
    if len({images.shape[1:] for images, _ in pairs}) > 1:
        raise DatasetCorrupt(f"the images for training and for tests in {paths[0].parent} differ in size")
    images, labels = map(np.concatenate, zip(*pairs, strict=True))
    cut = len(labels) - math.ceil(len(labels) / 6)
    rows = {"fit": slice(cut), "validation": slice(cut, None)}.get(part, slice(None))
    return images[rows], labels[rows]


def _read_pair(images_path: Path, labels_path: Path) -> _Labelled:
    """Reads and validates a file of images, `[n, rows, columns]`, and its file of labels, `[n]`."""
    images, labels = read_idx(images_path), read_idx(labels_path)
    if images.ndim != 3 or labels.shape != (len(images),) or labels.max() > 9:
        raise DatasetCorrupt(
            f"{images_path} has the shape {images.shape} and {labels_path} {labels.shape}, expected images with one "
            "label from 0 to 9 each"
        )
    return images, labels


def read_idx(path: Path) -> NDArray[np.uint8]:
    """Reads an array of bytes from an IDX file, which may be gzipped.

    The format consists of the bytes 00 00 08, the number d of dimensions, d big-endian sizes of four bytes, and the
    values in row-major order. The memory used depends on the content of the file, not on the sizes in its header.

    Raises:
        DatasetNotFound: the file cannot be opened.
        DatasetCorrupt: the file is damaged or not in IDX format.

    Source: Y. LeCun, C. Cortes and C. J. C. Burges, The MNIST database of handwritten digits, 1998.
    """
    data = _content(path)
    try:
        if data.startswith(b"\x1f\x8b"):  # the gzip magic number, regardless of the suffix
            data = gzip.decompress(data)
    except (EOFError, zlib.error, gzip.BadGzipFile) as error:
        raise DatasetCorrupt(f"{path} is a damaged gzip file ({error}); download it again") from error
    if data[:3] != b"\0\0\x08" or data[3:4] not in (b"\1", b"\2", b"\3"):
        raise DatasetCorrupt(f"{path} does not begin with the magic number of an IDX file of bytes; download it again")
    begin = 4 + 4 * data[3]
    shape = [int.from_bytes(size) for size in blocks_of(data[4:begin], 4)]
    if not 0 < math.prod(shape) == len(data) - begin:
        raise DatasetCorrupt(f"{path} has {len(data):,} bytes, which do not fit its shape {shape}; download it again")
    return np.frombuffer(data, np.uint8, offset=begin).reshape(shape)


def _cropped(images: NDArray[np.uint8], crop: int) -> NDArray[np.uint8]:
    """Removes `crop` pixels from each side of the images."""
    _, rows, columns = images.shape
    require_whole("crop", crop, 0, (min(rows, columns) - 1) // 2)
    return images[:, crop : rows - crop, crop : columns - crop]


def _areas(length: int, size: int) -> NDArray[np.float64]:
    """Returns the area-averaging weights that reduce `length` pixels to `size` pixels, `[size, length]`."""
    edges, pixels = np.linspace(0, length, size + 1)[:, None], np.arange(length)
    covered = np.minimum(edges[1:], pixels + 1) - np.maximum(edges[:-1], pixels)
    shares: NDArray[np.float64] = np.clip(covered, 0, None) * size / length
    return shares
