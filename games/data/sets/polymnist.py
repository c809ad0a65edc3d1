"""Loaders for the published PolyMNIST, and for a variant that is built locally."""

import hashlib
import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Literal, get_args

import numpy as np
from numpy.typing import NDArray

from ....topology import require_name
from ....topology._support.cache import cache_folder, own_folders, user_cache
from ....topology._support.extras import missing_extra
from ....topology._support.notes import Note
from ...space import Space
from ...variables.pixels import Pixels
from ...variables.variable import Variable
from ..dataset import Dataset
from ..errors import DatasetCorrupt, DatasetNotFound, require_option, require_whole
from ..readers.media.images import read_pictures
from .mnist import MnistPart, read_mnist_format

Part = Literal["all", "train", "test"]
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
    part: MnistPart = "train",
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
    chosen = _chosen_variables(variables, [v.name for v in _VARIABLES])
    images, labels = read_mnist_format("mnist", root=root, part=part)
    if images.shape[1:] != (_SIDE, _SIDE):
        raise DatasetCorrupt(f"images of MNIST have sides {images.shape[1:]}, expected {(_SIDE, _SIDE)}")
    kept = _draw_rows(len(labels), rows, seed)
    stream = np.frombuffer(hashlib.sha256(f"{seed} {part} {rows}".encode()).digest(), np.uint32)
    build = user_cache().cache(invert_into)
    arrays = build(images[kept] > _STROKE, labels[kept], load_photographs(), stream)
    return _polymnist_dataset("built polymnist", arrays | {"x": Pixels(arrays["x"])}, chosen)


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
    chosen = _chosen_variables(variables, [v.name for v in _VARIABLES if segmentations or v.name != "s"])
    files = _published_files(part, root)
    paths, styles, digits = zip(*(files[k] for k in _draw_rows(len(files), rows, seed)), strict=True)
    arrays: dict[str, Any] = {"c": np.array(digits), "d": styles}
    if "x" in chosen:
        arrays["x"] = read_pictures(paths, lambda k: str(paths[k]), None, None, colour=True)
    if "s" in chosen:
        images, labels = read_mnist_format("mnist", part=part)
        rng = np.random.default_rng([seed, 2])
        arrays["s"] = np.empty((len(paths), _SIDE, _SIDE), np.uint8)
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
        lack = missing_extra("data set 'polymnist-built'", "photographs", error.name)
        raise DatasetNotFound(Note(lack, "; or take data set 'polymnist' with its published files")) from None
    return [getattr(skimage.data, name)()[:, :, :3] for name in PHOTOGRAPHS]


def _chosen_variables(variables: Sequence[str] | None, names: Sequence[str]) -> Sequence[str]:
    """Returns the `variables` after checking that they are among the `names`. None stands for all."""
    if variables is None:
        return names
    require_option("variables", variables, bool(variables) and not isinstance(variables, str), "a list of some names")
    return [require_name("variable of PolyMNIST,", name, names) for name in variables]


def _draw_rows(count: int, rows: int | None, seed: int) -> NDArray[np.int64]:
    """Returns the sorted indices of a random sample of `rows` out of `count` rows, or all indices if `rows` is None."""
    if rows is None:
        return np.arange(count)
    require_whole("rows", rows, 1, count)
    return np.sort(np.random.default_rng([seed, 0]).permutation(count)[:rows])


def _polymnist_dataset(name: str, arrays: Mapping[str, Any], chosen: Sequence[str]) -> Dataset:
    space = Space(tuple(v for v in _VARIABLES if v.name in chosen))
    values = {v.name: np.asarray(arrays[v.name]) for v in space}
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
            f"PolyMNIST is not in {' or '.join(map(str, folders))}, where train/m0 to test/m4 with "
            "files <index>.<digit>.png are expected; put its published files there (or set NASHGOSSIP_DATA), or take "
            "data set 'polymnist-built', which makes the same kind of data from MNIST and photographs of scikit-image"
        )
    files = []
    for name, style in styles.items():
        images = []
        for path in (folder / name).glob("*.png"):
            if not (found := re.fullmatch(r"(\d+)\.(\d)", path.stem)):
                raise DatasetCorrupt(f"{path} is not called <index>.<digit>.png")
            images.append((int(found[2]), int(found[1]), path))
        files += [(path, style, digit) for digit, _, path in sorted(images)]
    return files
