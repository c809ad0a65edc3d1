"""PolyMNIST: digits inverted into crops of photographs, as published or built here."""

import hashlib
from collections.abc import Mapping, Sequence
from importlib.metadata import version
from pathlib import Path
from typing import Any, get_args

import numpy as np
from numpy.typing import NDArray

from ...topology import require_name
from ..space import Space, Variable
from .dataset import Dataset, own_folders, user_cache
from .errors import DatasetCorrupt, DatasetNotFound, DatasetOptionError, is_whole, require_option
from .mnist import Part, read_mnist_format

PHOTOGRAPHS = ("astronaut", "chelsea", "coffee", "immunohistochemistry", "rocket")
"""Functions of `skimage.data` whose files come with scikit-image; the position is the style."""

_STYLES = len(PHOTOGRAPHS)
_SIDE = 28

_STROKE = 128
"""A pixel of MNIST belongs to the digit where its byte is above this, as in PolyMNIST."""

_VARIABLES = (
    Variable("c", "categorical", categories=10),
    Variable("d", "categorical", categories=_STYLES),
    Variable("s", "binary", (_SIDE, _SIDE)),
    Variable("x", "real", (3, _SIDE, _SIDE), low=0.0, high=1.0),
)


def load_built_polymnist(
    *,
    part: Part = "train",
    rows: int | None = None,
    seed: int = 0,
    variables: Sequence[str] | None = None,
    root: str | Path | None = None,
) -> Dataset:
    """Digits of MNIST, each inverted into a random crop of one of five photographs that scikit-image carries.

    It is made as PolyMNIST is, with other photographs, and is not PolyMNIST: accuracies on one say nothing of the
    other. Every digit occurs once, in one style drawn at random.

    Variables: `c`, the digit, categorical with 10 classes; `d`, the style, categorical with 5; `s`, the segmentation,
    binary `(28, 28)`; `x`, the colour image, real in [0, 1], `(3, 28, 28)`.

    Arguments:
        part: digits from MNIST's rows for training, for tests, or all, those for training first.
        rows: how many rows, drawn at random; None for all. A row takes 19 kB.
        seed: of the rows, the styles and the crops. What is built is kept in the user's cache.
        variables: which of the four, None for all.
        root: where MNIST's files are; see `load_mnist_format`.

    Raises:
        DatasetOptionError: a number out of range, or no variables.
        DatasetNotFound: scikit-image, a photograph of it, or MNIST is not there.
        UnknownNameError: another part or variable.
    """
    chosen = _options(part, rows, variables, [v.name for v in _VARIABLES])
    images, labels = read_mnist_format("mnist", root=root, part=part)
    if images.shape[1:] != (_SIDE, _SIDE):
        raise DatasetCorrupt(f"images of MNIST have sides {images.shape[1:]}, expected {(_SIDE, _SIDE)}")
    kept = _drawn(len(labels), rows, seed)
    stream = np.frombuffer(hashlib.sha256(f"{seed} {part} {rows}".encode()).digest(), np.uint32)
    build = user_cache().cache(invert_into)
    arrays = build(images[kept] > _STROKE, labels[kept], load_photographs(), stream)
    return _dataset("built polymnist", arrays, chosen)


def load_published_polymnist(
    *,
    part: Part = "train",
    rows: int | None = None,
    seed: int = 0,
    variables: Sequence[str] | None = None,
    segmentations: bool = False,
    root: str | Path | None = None,
) -> Dataset:
    """PolyMNIST from its published files, `<root>/<train or test>/m<0 to 4>/<index>.<digit>.png`.

    They are looked for in `root`, else in `$NASHGOSSIP_DATA/polymnist` and in the user's cache; nothing is downloaded.
    Variables: `c`, `d` (the number after m) and `x`, as those of `load_built_polymnist`.

    Arguments:
        part: the files for training, for tests, or all.
        rows: how many rows, drawn at random; None for all: 300,000 for training, 5.6 GB.
        seed: of the rows and the segmentations.
        variables: which of them, None for all.
        segmentations: whether `s` is there too. The files have none: it is a digit of MNIST of the same class, but not
            the one in `x`. It is for games in which no player observes both, such as `polymnist`.
        root: the folder.

    Raises:
        DatasetOptionError: a number out of range, or no variables.
        DatasetNotFound: the files are not there.
        DatasetCorrupt: a file is no image of 28×28 colour pixels, or its name holds no digit.
        UnknownNameError: another part or variable.

    Source: Sutter, Daunhawer & Vogt, *Generalized Multimodal ELBO*, 2021.
    """
    chosen = _options(part, rows, variables, [v.name for v in _VARIABLES if segmentations or v.name != "s"])
    files = _published_files(part, root)
    kept = [files[k] for k in _drawn(len(files), rows, seed)]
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
    return _dataset("polymnist", arrays, chosen)


def invert_into(
    digits: NDArray[np.bool_], labels: NDArray[Any], photographs: Sequence[NDArray[np.uint8]], seed: Any
) -> dict[str, NDArray[Any]]:
    """Each digit in one style: x is a crop of the photograph of its style, inverted (255 − x) where the digit is.

    Arguments:
        digits: `[n, 28, 28]`.
        labels: `[n]`.
        photographs: `[rows, columns, 3]` each, at least 28 × 28.
        seed: of styles and crops, all equally likely; whatever `numpy.random.default_rng` takes.

    Returns:
        `c`, `[n]`; `d`, the style, `[n]`; `s`, `[n, 28, 28]`; `x`, `[n, 3, 28, 28]`, bytes.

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
    """The photographs of the five styles, `[rows, columns, 3]` bytes each. Nothing is downloaded."""
    try:
        import skimage.data
    except ModuleNotFoundError as error:
        raise DatasetNotFound(
            f"data set 'polymnist-built' is made of photographs of scikit-image, and {error.name} is not installed: "
            "pip install '.[photographs]' in the checkout; or take data set 'polymnist' with its published files"
        ) from None
    photographs = []
    for name in PHOTOGRAPHS:
        try:
            pixels = np.asarray(getattr(skimage.data, name)())
        except (AttributeError, OSError, ValueError, ImportError) as error:
            raise DatasetNotFound(
                f"scikit-image {version('scikit-image')} has no photograph {name!r} ({type(error).__name__}: {error}); "
                "install scikit-image 0.24 or newer: pip install -U '.[photographs]' in the checkout"
            ) from error
        if pixels.dtype != np.uint8 or pixels.ndim != 3 or min(pixels.shape[:2]) < _SIDE or pixels.shape[2] < 3:
            raise DatasetNotFound(
                f"photograph {name!r} of scikit-image is {pixels.dtype} of shape {pixels.shape}, expected bytes "
                f"[rows, columns, 3] of at least {_SIDE}×{_SIDE} pixels"
            )
        photographs.append(pixels[:, :, :3])
    return photographs


def _options(part: str, rows: int | None, variables: Sequence[str] | None, names: Sequence[str]) -> Sequence[str]:
    """Checks the options, and returns those of the variables `names` that are wanted."""
    require_name("part", part, get_args(Part))
    require_option("rows", rows, rows is None or is_whole(rows, 1), "a whole number of at least 1, or None for all")
    if variables is None:
        return names
    if isinstance(variables, str) or not variables:
        raise DatasetOptionError(f"variables is {variables!r}, expected a list of some of {', '.join(names)}")
    return [require_name("variable of PolyMNIST,", name, names) for name in variables]


def _drawn(count: int, rows: int | None, seed: int) -> NDArray[np.int64]:
    """Positions of the rows that are wanted."""
    if rows is None:
        return np.arange(count)
    if rows > count:
        raise DatasetOptionError(f"rows is {rows}, but there are {count}; ask for fewer, or leave it out")
    return np.sort(np.random.default_rng([seed, 0]).permutation(count)[:rows])


def _dataset(name: str, arrays: Mapping[str, NDArray[Any]], chosen: Sequence[str]) -> Dataset:
    space = Space(tuple(v for v in _VARIABLES if v.name in chosen))
    values = {v.name: arrays[v.name] / 255.0 if v.name == "x" else arrays[v.name] for v in space}
    return Dataset(name, space.batch(values), "c" if "c" in space else None)


def _published_files(part: Part, root: str | Path | None) -> list[tuple[Path, int, int]]:
    """Path, style and digit of each image, in an order that does not depend on the disk."""
    import pooch

    halves = ("train", "test") if part == "all" else (part,)
    styles = {f"{half}/m{style}": style for half in halves for style in range(_STYLES)}
    usual = [*own_folders("polymnist"), Path(pooch.os_cache("nashgossip")) / "polymnist"]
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
    """`[3, 28, 28]`."""
    from PIL import Image

    try:
        with Image.open(path) as image:
            pixels = np.asarray(image.convert("RGB"))
    except (OSError, ValueError, SyntaxError) as error:
        raise DatasetCorrupt(f"{path} is no image that can be read: {error}") from error
    if pixels.shape != (_SIDE, _SIDE, 3):
        raise DatasetCorrupt(f"{path} has {pixels.shape[1]}×{pixels.shape[0]} pixels, expected {_SIDE}×{_SIDE}")
    return pixels.transpose(2, 0, 1)
