"""Multiple Features: handwritten digits in six paired views."""

from collections.abc import Sequence
from pathlib import Path
from typing import Literal

import numpy as np
from numpy.typing import NDArray

from ....topology import require_name
from ...space import Space
from ...variables.variable import Variable
from ..dataset import Dataset
from ..errors import DatasetCorrupt, require_option
from .downloads import locate

_URL = (
    "https://raw.githubusercontent.com/mvlearn/mvlearn/003dccea563926fca5d957f5bbf39c1494acfe94/"
    "mvlearn/datasets/UCImultifeature/"
)

_VIEWS = {
    "image": ("kar", (64,), "685544902516d302e92f84736cec34cb7268169b1f0dbba706dbd46dc76426df"),
    "contour": ("fou", (76,), "b517f89501eff177b4daf897d8f7e8eb6a5b0e5671f740e57cc1d768f6b969b3"),
    "profile": ("fac", (216,), "fc9f88143a423f7cf9df6ce9a2afcdde23c1d4e3202e436e17447c09945da1ca"),
    "pixels": ("pix", (16, 15), "4aabd68ecf903736cabcaa1c8e4b32e62384c827ced972e540ac2580d1bd26bd"),
    "moments": ("zer", (47,), "9d89df4f793790fc318e0a598eaa06cea0fd5f22734731e1c3e53fda0c108ea9"),
    "shape": ("mor", (6,), "44c5c8cc7a06b3540947729c55f95dabd8bfc4eb422ccfecad625e769c2a99e8"),
}
"""The published abbreviation, the shape and the SHA-256 checksum of each view."""

_CLASSES, _ROWS_PER_CLASS = 10, 200
_PARTS = {"all": (0, 200), "train": (0, 140), "fit": (0, 110), "validation": (110, 140), "test": (140, 200)}
"""The range of each part within the shuffled rows of a class."""


def load_mfeat(
    *,
    part: Literal["all", "train", "fit", "validation", "test"] = "all",
    shuffled: Sequence[str] = (),
    declared: bool = False,
    root: str | Path | None = None,
    base_url: str | None = None,
) -> Dataset:
    """Loads 2,000 handwritten digits, each with a `label` and six views in their published units.

    The views are `image` (64 Karhunen-Loève coefficients), `contour` (76 Fourier coefficients), `profile` (216 profile
    correlations), `pixels` (16 × 15 averages from 0 to 6), `moments` (47 Zernike moments) and `shape` (6 morphological
    features). The files are searched for in `$NASHGOSSIP_DATA/mfeat` and in the user's cache. If they are missing, they
    are downloaded from the repository of mvlearn, and their checksums are verified.

    Arguments:
        part: `train` has 140 rows of each class and `test` the other 60. `fit` and `validation` divide `train` into 110
            and 30. The data set has no published split, so these parts are a fixed random one.
        shuffled: the views whose rows are permuted, so that they match neither the label nor another view. This is a
            control for experiments that rely on pairs.
        declared: whether `pixels` has its published bounds, 0 and 6. The source defines none for the other views.
            Experiments with a privacy budget set this option.
        root: a local folder. If it is given, only this folder and its subfolder `mfeat` are searched, and nothing is
            downloaded.
        base_url: the URL of a folder from which to download the files, instead of the published address.

    Raises:
        DatasetNotFound: the files are missing and cannot be downloaded.
        DatasetCorrupt: a file is damaged, or a download has the wrong checksum.

    Source: R. P. W. Duin, Multiple Features, UCI Machine Learning Repository.
    """
    require_name("part of data set 'mfeat',", part, _PARTS)
    require_option("shuffled", shuffled, not isinstance(shuffled, str), "a list of views, such as [contour]")
    for view in shuffled:
        require_name("view of data set 'mfeat',", view, _VIEWS)
    checksums = {f"mfeat-{short}.csv": f"sha256:{checksum}" for short, _, checksum in _VIEWS.values()}
    paths = locate("mfeat", checksums, base_url or _URL, root=root)
    rng = np.random.default_rng(0)
    order = np.stack([c * _ROWS_PER_CLASS + rng.permutation(_ROWS_PER_CLASS) for c in range(_CLASSES)])
    rows = np.sort(order[:, slice(*_PARTS[part])], axis=None)
    variables = [Variable("label", "categorical", categories=_CLASSES)]
    arrays: dict[str, NDArray[np.generic]] = {"label": rows // _ROWS_PER_CLASS}
    for (view, (_, shape, _)), path in zip(_VIEWS.items(), paths, strict=True):
        low, high = (0.0, 6.0) if declared and view == "pixels" else (None, None)
        variables.append(Variable(view, "real", shape, low=low, high=high))
        chosen = rng.permutation(rows) if view in shuffled else rows
        arrays[view] = _read(path, variables[-1].size)[chosen].reshape(-1, *shape)
    return Dataset("mfeat", Space(tuple(variables)).batch(arrays), "label")


def _read(path: Path, size: int) -> NDArray[np.float64]:
    """Returns the values of one view, `[2000, size]`. Its file has a header, and the label in the last column."""
    try:
        table = np.loadtxt(path, delimiter=",", skiprows=1, ndmin=2)
    except (ValueError, OSError) as error:
        raise DatasetCorrupt(f"{path} cannot be read as a table ({error}); fetch it again") from error
    labels = np.repeat(np.arange(_CLASSES), _ROWS_PER_CLASS)
    if table.shape != (len(labels), size + 1) or (table[:, -1] != labels).any():
        raise DatasetCorrupt(f"{path} is not the published table, sorted by its last column; fetch it again")
    return table[:, :-1]
