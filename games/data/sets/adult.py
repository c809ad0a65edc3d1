"""The Adult table of the UCI repository."""

import os
from pathlib import Path
from typing import Any

from ..dataset import Dataset, dataset_of
from ..errors import DatasetCorrupt, require_flag
from .downloads import local_folders, locate

_URL = "https://archive.ics.uci.edu/ml/machine-learning-databases/adult/"

_CHECKSUMS = {
    "adult.data": "sha256:5b00264637dbfec36bdeaab5676b0b309ff9eb788d63554ca0a249491c86603d",
    "adult.test": "sha256:a2a9044bc167a35b2361efbabec64e89d69ce82d9790d2980119aac5fd7e9c05",
}

_COLUMNS = [
    *("age", "workclass", "fnlwgt", "education", "education_num", "marital_status", "occupation", "relationship"),
    *("race", "sex", "capital_gain", "capital_loss", "hours_per_week", "native_country", "income"),
]

_INCOMES = {">50K": "high", ">50K.": "high", "<=50K": "low", "<=50K.": "low"}

_CATEGORIES = {
    "workclass": "Private Self-emp-not-inc Self-emp-inc Federal-gov Local-gov State-gov Without-pay Never-worked "
    "unknown",
    "education": "Preschool 1st-4th 5th-6th 7th-8th 9th 10th 11th 12th HS-grad Some-college Assoc-voc Assoc-acdm "
    "Bachelors Masters Prof-school Doctorate",  # in the order of `education_num`
    "marital_status": "Married-civ-spouse Divorced Never-married Separated Widowed Married-spouse-absent "
    "Married-AF-spouse",
    "occupation": "Tech-support Craft-repair Other-service Sales Exec-managerial Prof-specialty Handlers-cleaners "
    "Machine-op-inspct Adm-clerical Farming-fishing Transport-moving Priv-house-serv Protective-serv Armed-Forces "
    "unknown",
    "relationship": "Wife Own-child Husband Not-in-family Other-relative Unmarried",
    "race": "White Asian-Pac-Islander Amer-Indian-Eskimo Other Black",
    "sex": "Female Male",
    "native_country": "United-States Cambodia England Puerto-Rico Canada Germany Outlying-US(Guam-USVI-etc) India "
    "Japan Greece South China Cuba Iran Honduras Philippines Italy Poland Jamaica Vietnam Mexico Portugal Ireland "
    "France Dominican-Republic Laos Ecuador Taiwan Haiti Columbia Hungary Guatemala Nicaragua Scotland Thailand "
    "Yugoslavia El-Salvador Trinadad&Tobago Peru Hong Holand-Netherlands unknown",
    "income": "high low",
}

_BOUNDS = {
    "age": [17, 90],
    "fnlwgt": [0, 1_500_000],
    "education_num": [1, 16],
    "capital_gain": [0, 99_999],
    "capital_loss": [0, 5_000],
    "hours_per_week": [1, 99],
}

_RULES = (
    "if relationship in [Husband, Wife] then marital_status in [Married-civ-spouse, Married-AF-spouse]",
    "if workclass is Never-worked then occupation is unknown",
)


def load_adult(*, declared: bool = False, root: str | Path | None = None, base_url: str | None = None) -> Dataset:
    """Loads the Adult table, in which each row is a person in the 1994 US census.

    There are 14 features and the label `income`, which is `high` or `low`.

    The training and test rows are merged and sorted, and repeated rows are removed, so that no held-out row is also a
    training row. The missing-value marker `?` in the published files becomes the category `unknown`.

    A file `adult.csv.gz` in `$NASHGOSSIP_DATA/adult`, with the 15 columns in their published order, is used if it
    exists. Otherwise `adult.data` and `adult.test` are searched for in that folder and in the user's cache. If they are
    missing, they are downloaded to the cache and their checksums are verified.

    Arguments:
        declared: whether the categories, bounds and rules are fixed in advance, so that a privacy budget covers them.
            The categories are those of the code book `adult.names`. It gives no bounds, so these are round limits.
            Experiments with a budget set this option.
        root: a local folder. If it is given, only this folder and its subfolder `adult` are searched, and nothing is
            downloaded.
        base_url: the URL of a folder from which to download the files, instead of the published address.

    Raises:
        DatasetNotFound: the files are missing and cannot be downloaded.
        DatasetCorrupt: a file is damaged, or a download has the wrong checksum.

    Source: B. Becker and R. Kohavi, Adult, UCI Machine Learning Repository, 1996.
    """
    import pandas as pd

    require_flag("declared", declared)
    merged = [path for folder in local_folders("adult", root) if os.path.isfile(path := folder / "adult.csv.gz")]
    paths = merged[:1] or locate("adult", _CHECKSUMS, base_url or _URL, root=root)
    frame = pd.concat(map(_read, paths)).drop_duplicates().sort_values(_COLUMNS, ignore_index=True)
    schema = _schema() if declared else None
    return dataset_of(frame, "income", columns=_COLUMNS, name="adult", schema=schema, model_gaps=True)


def _schema() -> dict[str, Any]:
    columns: dict[str, Any] = {name: {"kind": "real", "bounds": ends, "decimals": 0} for name, ends in _BOUNDS.items()}
    columns |= {name: {"kind": "categorical", "categories": sorted(text.split())} for name, text in _CATEGORIES.items()}
    levels = enumerate(_CATEGORIES["education"].split(), 1)
    rules = [f"if education is {level} then education_num is {number}" for number, level in levels]
    return {"columns": columns, "rules": [*rules, *_RULES]}


def _read(path: Path) -> Any:
    """Returns the rows of one file as a pandas frame of strings."""
    import pandas as pd

    try:
        frame = pd.read_csv(path, dtype=str, header=None, skipinitialspace=True, comment="|", keep_default_na=False)
        frame.columns = _COLUMNS
    except (ValueError, EOFError, OSError) as error:
        raise DatasetCorrupt(f"{path} is no table of 15 columns ({error}); fetch it again") from error
    frame = frame.query("age != 'age'").replace("?", "unknown").replace({"income": _INCOMES})
    if unknown := set(frame["income"]).difference(_INCOMES.values()):
        raise DatasetCorrupt(f"{path} has the income {min(unknown)!r}, expected >50K or <=50K; fetch it again")
    return frame
