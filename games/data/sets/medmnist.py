"""The loader of MedMNIST files."""

from pathlib import Path
from typing import Any, Literal, get_args

import numpy as np
from numpy.typing import NDArray

from ....topology import require_name
from ....topology._support.cache import own_folders
from ..dataset import Dataset
from ..errors import DatasetCorrupt, DatasetNotFound, DatasetOptionError
from ..readers.arrays.npz import read_archive
from .downloads import locate
from .images import image_dataset

_MedicalPart = Literal["all", "train", "val", "test", "train+val"]
_LUMA = np.array([0.299, 0.587, 0.114])
_URL = "https://zenodo.org/record/6496656/files/"
_MD5 = {"pneumoniamnist.npz": "28209eda62fecd6e6a2d98b1501bb15f"}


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
    if image == label:
        raise DatasetOptionError(f"image and label are both called {image!r}, expected two names")
    folders = [Path(), *own_folders(""), *own_folders("medmnist"), Path.home() / ".medmnist"]
    path = next(filter(Path.is_file, (folder / file for folder in folders)), None)
    if path is None and (md5 := _MD5.get(str(file))):
        [path] = locate("medmnist", {str(file): f"md5:{md5}"}, _URL)
    if path is None:
        raise DatasetNotFound(
            f"there is no file {file}; put it into the working directory, $NASHGOSSIP_DATA, its subfolder medmnist, or "
            "~/.medmnist; https://medmnist.com lists the files and where to download them"
        )
    arrays = read_archive(path)
    parts = {name: _read_part(path, arrays, name) for name in ("train", "val", "test")}
    largest = max(int(labels.max()) for _, labels in parts.values())
    if classes is not None and classes <= largest:
        raise DatasetOptionError(f"classes are {classes}, but {path} has labels up to {largest}")
    if len({images.shape[1:] for images, _ in parts.values()}) > 1:
        raise DatasetCorrupt(f"{path}: images for training, validation and tests differ in size")
    chosen = [parts[name] for name in (parts if part == "all" else part.split("+"))]
    levels, labels = map(np.concatenate, zip(*chosen, strict=True))
    white = 255
    if gray and levels.ndim == 4:
        levels = np.clip(levels / white @ _LUMA, 0.0, 1.0)
        white = 1
    classes = classes or largest + 1
    return image_dataset(path.stem, levels, labels, binarize, white=white, classes=classes, image=image, label=label)


def _read_part(path: Path, arrays: dict[str, NDArray[Any]], part: str) -> tuple[NDArray[np.uint8], NDArray[np.int64]]:
    """Validates and returns the images and the labels of one part of a MedMNIST file: `train`, `val` or `test`."""
    images = arrays.get(f"{part}_images")
    labels = arrays.get(f"{part}_labels")
    if images is None or labels is None:
        raise DatasetCorrupt(f"{path} is not a MedMNIST file: it lacks {part}_images or {part}_labels")
    if images.dtype != np.uint8 or images.ndim < 3 or images.shape[3:] not in ((), (3,)):
        raise DatasetCorrupt(
            f"{path}: {part}_images has shape {images.shape} and dtype {images.dtype}, expected bytes"
            " [n, rows, columns] or [n, rows, columns, 3]; volumes (the 3D files) are not read"
        )
    if not 0 < labels.size == len(images) or labels.dtype.kind not in "iu" or labels.min() < 0:
        raise DatasetCorrupt(
            f"{path}: {part}_labels has shape {labels.shape} and dtype {labels.dtype}, expected one class 0, 1, … for "
            "each image; multi-label files such as ChestMNIST are not supported"
        )
    return images, labels.ravel().astype(np.int64)
