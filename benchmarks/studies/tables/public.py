"""Three public tables as pandas frames, with the contradictions that their rows can have.

$NASHGOSSIP_DATA must contain heart-disease/processed.*.data and census/national2019.csv.
"""

import os
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import cache
from io import StringIO
from pathlib import Path
from typing import Any

import pandas as pd


@dataclass(frozen=True)
class Table:
    """A public table. Its categories are strings, and `impossible` marks the rows that cannot describe a person."""

    rows: pd.DataFrame
    label: str
    numeric: list[str]
    impossible: Callable[[pd.DataFrame], Any] | None = None

    def typed(self, rows: pd.DataFrame) -> pd.DataFrame:
        """Returns other rows with the columns and types of this table, as if they were read from a file."""
        return _read(StringIO(rows[list(self.rows)].convert_dtypes().to_csv(index=False)), self.numeric)


@cache
def adult() -> Table:
    """Returns the distinct rows of Adult."""
    from nashgossip.games.data.sets.adult import load_adult

    numeric = ["age", "fnlwgt", "education_num", "capital_gain", "capital_loss", "hours_per_week"]
    loaded = load_adult()
    whole = loaded.table(loaded.batch)
    whole = whole.astype({name: float if name in numeric else object for name in whole})

    def impossible(rows: pd.DataFrame) -> Any:
        spouse = (rows.relationship + rows.sex).isin(["HusbandFemale", "WifeMale"])
        both = (rows.capital_gain > 0) & (rows.capital_loss > 0)
        return spouse | both | ~among(rows, whole, ["education", "education_num"])

    return Table(whole, "income", numeric, impossible)


@cache
def heart() -> Table:
    """Returns the 920 patients of the four hospitals, with their gaps and a binary diagnosis."""
    names = ["age", "sex", "cp", "trestbps", "chol", "fbs", "restecg"]
    names += ["thalach", "exang", "oldpeak", "slope", "ca", "thal", "num"]
    numeric = ["age", "trestbps", "chol", "thalach", "oldpeak"]
    files = [
        _folder() / f"heart-disease/processed.{site}.data" for site in ("cleveland", "hungarian", "switzerland", "va")
    ]
    rows = pd.concat([_read(file, names, names=names) for file in files], ignore_index=True)
    rows["num"] = rows.num.clip(upper=1)
    codes = {name: rows[name].map("{:.0f}".format, na_action="ignore") for name in names if name not in numeric}
    return Table(rows.assign(**codes), "num", numeric)


@cache
def census() -> Table:
    """Returns 17,000 random rows of the census table. The model was developed on the others."""
    numeric = ["AGEP", "NOC", "NPF", "DENSITY", "PINCP", "POVPIP", "PWGTP", "WGTP"]
    whole = _read(_folder() / "census/national2019.csv", numeric)

    def impossible(rows: pd.DataFrame) -> Any:
        child = (rows.AGEP < 15) & ((rows.MSP != "N") | rows.PINCP.notna())
        housing = ~among(rows, whole, ["HOUSING_TYPE", "OWN_RENT"])
        return child | housing | ~among(rows, whole, ["PUMA", "DENSITY"]) | ~among(rows, whole, ["INDP", "INDP_CAT"])

    return Table(whole.sample(frac=1, random_state=0)[:17_000], "SEX", numeric, impossible)


def among(rows: pd.DataFrame, real: pd.DataFrame, names: list[str]) -> Any:
    """Returns which rows equal a real row in some columns."""
    keys = [pd.util.hash_pandas_object(frame[names].astype(str).fillna(""), index=False) for frame in (rows, real)]
    return keys[0].isin(keys[1]).to_numpy()


def _read(file: Path | StringIO, numeric: Sequence[str], **options: Any) -> pd.DataFrame:
    """Reads a CSV file in which only empty cells are gaps. A text in a numeric column becomes a gap too."""
    rows = pd.read_csv(file, dtype=object, keep_default_na=False, na_values=[""], **options)
    return rows.assign(**{name: pd.to_numeric(rows[name], errors="coerce").astype(float) for name in numeric})


def _folder() -> Path:
    if "NASHGOSSIP_DATA" not in os.environ:
        raise ValueError("NASHGOSSIP_DATA is not set, expected the folder that holds heart-disease/ and census/")
    return Path(os.environ["NASHGOSSIP_DATA"])
