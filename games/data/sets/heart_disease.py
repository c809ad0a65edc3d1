"""The UCI heart disease data of four hospitals, with the selection and the split of the FLamby benchmark."""

from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ..dataset import Dataset, dataset_of
from ..errors import DatasetCorrupt, require_flag
from ..sources.cells import read_cells
from .downloads import locate

_URL = "https://archive.ics.uci.edu/ml/machine-learning-databases/heart-disease/"

_CHECKSUMS = {
    "processed.cleveland.data": "md5:2d91a8ff69cfd9616aa47b59d6f843db",
    "processed.hungarian.data": "md5:22e96bee155b5973568101c93b3705f6",
    "processed.switzerland.data": "md5:9a87f7577310b3917730d06ba9349e20",
    "processed.va.data": "md5:4249d03ca7711e84f4444768c9426170",
}

_FILE_COLUMNS = (
    *("age", "sex", "cp", "trestbps", "chol", "fbs", "restecg", "thalach", "exang", "oldpeak"),
    *("slope", "ca", "thal", "disease"),
)

_MOSTLY_MISSING = ["slope", "ca", "thal"]

_CATEGORIES = {"sex": [0, 1], "cp": [1, 2, 3, 4], "fbs": [0, 1], "restecg": [0, 1, 2], "exang": [0, 1]}

_BOUNDS = {"age": [20, 90], "trestbps": [0, 220], "chol": [0, 700], "thalach": [50, 220], "oldpeak": [-3, 7]}
"""Fixed ranges for scaling the measurements, so that the scaling uses no statistics of held-out rows."""


def load_heart_disease(
    *,
    one_hot: bool = False,
    flamby_split: bool = False,
    root: str | Path | None = None,
    base_url: str | None = None,
) -> Dataset:
    """Loads the UCI heart disease data, which has 740 patients, ten features and the label `disease`.

    The owner of each row is its hospital. The hospitals are `cleveland`, `hungarian`, `switzerland` and `va` (Long
    Beach). As in FLamby's Fed-Heart-Disease, the columns `slope`, `ca` and `thal` are removed, and then all patients
    with a missing value are removed. Every degree of the disease becomes class 1. Measurements are scaled from fixed
    ranges to [-1, 1]. A cholesterol of 0, which all Swiss patients have, is kept as a value.

    The four files `processed.<hospital>.data` are searched for in `$NASHGOSSIP_DATA/heart-disease` and in the user's
    cache. If they are missing, they are downloaded to the cache and their checksums are verified.

    Arguments:
        one_hot: whether each categorical feature becomes real-valued indicators of all categories but the first. This
            gives FLamby's 13 features, for models of continuous values.
        flamby_split: whether FLamby's 254 test patients are the held-out rows; see `Dataset.held_out`.
        root: a local folder. If it is given, only this folder and its subfolder `heart-disease` are searched, and
            nothing is downloaded.
        base_url: the URL of a folder from which to download the files, instead of the published address.

    Raises:
        DatasetOptionError: an option has an invalid value.
        DatasetNotFound: the files are missing and cannot be downloaded.
        DatasetCorrupt: a file is damaged, or a download has the wrong checksum.

    Sources: A. Janosi, W. Steinbrunn, M. Pfisterer and R. Detrano, Heart Disease, UCI Machine Learning Repository, 1988
    (CC BY 4.0); J. Ogier du Terrail et al., FLamby: Datasets and Benchmarks for Cross-Silo Federated Learning in
    Realistic Healthcare Settings, 2022.
    """
    import pandas as pd

    require_flag("one_hot", one_hot)
    require_flag("flamby_split", flamby_split)
    hospitals = [_read_hospital(path) for path in locate("heart-disease", _CHECKSUMS, base_url or _URL, root=root)]
    frame = pd.concat(hospitals, ignore_index=True)
    columns: dict[str, dict[str, Any]] = {"disease": {"kind": "categorical", "categories": [0, 1]}}
    for name, bounds in _BOUNDS.items():
        columns[name] = {"kind": "real", "bounds": bounds, "decimals": int(name == "oldpeak")}
    for name, categories in _CATEGORIES.items():
        if not one_hot:
            columns[name] = {"kind": "categorical", "categories": categories}
            continue
        codes = frame.pop(name)
        for category in categories[1:]:
            indicator = name if len(categories) == 2 else f"{name}_{category}"
            frame[indicator] = (codes == category).astype(int)
            columns[indicator] = {"kind": "real", "bounds": [0, 1], "decimals": 0}
    dataset = dataset_of(frame, "disease", player="hospital", name="heart-disease", schema={"columns": columns})
    if not flamby_split:
        return dataset
    return replace(dataset, held_out=np.concatenate([_flamby_tests(one["disease"].to_numpy()) for one in hospitals]))


def _read_hospital(path: Path) -> Any:
    """Returns the complete rows of one file as a pandas frame of numbers, with the hospital's name in a column."""
    cells = read_cells(path, header=False).frame
    try:
        cells = cells.set_axis(_FILE_COLUMNS, axis=1).drop(columns=_MOSTLY_MISSING)
        frame = cells.mask(cells == "?").dropna().astype(float)
    except ValueError as error:
        raise DatasetCorrupt(f"{path} is no table of 14 columns of numbers or '?' ({error}); fetch it again") from error
    if len(frame) < 2 or not frame[list(_CATEGORIES)].isin(_CATEGORIES).all(axis=None):
        raise DatasetCorrupt(f"{path} has too few complete rows, or codes outside {_CATEGORIES}; fetch it again")
    return frame.assign(disease=(frame["disease"] > 0).astype(int), hospital=path.name.split(".")[1])


def _flamby_tests(labels: NDArray[np.int64]) -> NDArray[np.bool_]:
    """Returns which patients of one hospital are in FLamby's test set, `[n]`.

    FLamby trains on 66 % of the patients, chosen by scikit-learn's `train_test_split` with the seed 43. The split is
    stratified if both classes have at least three patients.
    """
    from sklearn.model_selection import train_test_split

    rows = np.arange(len(labels))
    strata = labels if np.bincount(labels, minlength=2).min() >= 3 else None
    return np.isin(rows, train_test_split(rows, train_size=0.66, random_state=43, stratify=strata)[1])
