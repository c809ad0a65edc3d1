"""NIST's excerpts of the American Community Survey. Each row belongs to a census district."""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from ....topology import require_name
from ..dataset import Dataset, dataset_of
from ..errors import DatasetCorrupt, DatasetOptionError, require_flag, require_option
from ..sources.cells import read_cells
from .census_schema import WITH_GAPS, census_schema
from .downloads import locate

_URL = (
    "https://raw.githubusercontent.com/usnistgov/SDNist/b535c5eb4fa92b1c2e3568f2c4e078885de2a5d6/"
    "nist%20community%20data%20excerpts/ACSDataExcerpts"
)

_PREFIXES = {"national": "national", "massachusetts": "ma", "texas": "tx"}
"""The prefix of the file names for each census region."""

_SHA256 = {
    "ma2018.csv": "067b99e8180a6b8149d03fa31b5a29aa6d9ff66a9173e6425915d46a4bb77cad",
    "ma2019.csv": "5489f7d45bccad8ae591dfe9011638def521b3f8641edf169bb45fea2c62fb44",
    "national2018.csv": "d3f9b74f95d4bd55add179957812c3cd46756be1fd58f565a9ef53522cb4ce3a",
    "national2019.csv": "9e039c8e47c9e998d60f66fd50ec620fc2d0703decdc21f3069c9844fbef979b",
    "tx2018.csv": "f6a6d7ba4f845b168a6e1d8ee869c11ea156abe4221f2abb1d2bddb50fe7d0fa",
    "tx2019.csv": "0dab7a8b745232c622d7d3bc0b7fdeaf7f8ecdb3a5653a73fd2867f5f116ed96",
}

_DISTRICT = "PUMA"

_COLUMNS = (
    *("SEX", "MSP", "HISP", "RAC1P", "NOC", "NPF", "HOUSING_TYPE", "OWN_RENT"),
    *("INDP_CAT", "EDU", "PINCP_DECILE", "DREM", "DPHY", "DEYE", "DEAR"),
)

_CATEGORICAL = (*_COLUMNS, "INDP", "DVET")


def load_census(
    *,
    year: int | None = None,
    region: str | None = None,
    file: str | Path | None = None,
    columns: Sequence[str] = _COLUMNS,
    label: str | None = None,
    declared: bool = False,
    root: str | Path | None = None,
    base_url: str | None = None,
) -> Dataset:
    """Loads people from the American Community Survey. The owner of each row is its district, the column `PUMA`.

    The file, such as `national2019.csv`, is searched for in `$NASHGOSSIP_DATA/census` and in the user's cache. If it is
    missing, it is downloaded to the cache and its checksum is verified. Unless `declared` is set, the categories of a
    column are those that occur in the file. `N` ("does not apply") is one of them. The survey's sampling weights are
    not applied.

    Arguments:
        year: 2018 or 2019; None for 2019.
        region: `national` (20 districts), `massachusetts` (5) or `texas` (6); None for `national`.
        file: the path of any table with the survey's columns, in place of `year` and `region`.
        columns: the columns to keep. The default is 15 categorical columns. Numeric columns such as `AGEP` are read as
            in any table; see `dataset_of`.
        label: the column that is each row's class.
        declared: whether the categories, bounds and rules come from the survey's code book, so that a privacy budget
            covers them. Cells outside the code book are then replaced or clipped, and `Dataset.notes` counts them. In
            numeric columns, `N` is a missing value. Experiments with a budget set this option.
        root: a local folder. If it is given, only this folder and its subfolder `census` are searched, and nothing is
            downloaded.
        base_url: the URL of a folder from which to download the file, instead of the published address.

    Raises:
        UnknownNameError: an unknown region or column.
        DatasetOptionError: the year is not published, or `file` is given together with `year`, `region`, `root` or
            `base_url`.
        DatasetNotFound: the file is missing and cannot be downloaded.
        DatasetCorrupt: the file is damaged or has no column `PUMA`, or a download has the wrong checksum.

    Source: National Institute of Standards and Technology, ACS Data Excerpts, https://github.com/usnistgov/SDNist.
    """
    listed = isinstance(columns, list | tuple) and len(columns) > 0
    require_option("columns", columns, listed, "a list of column names, such as [SEX, EDU]")
    require_flag("declared", declared)
    if file is None:
        region = require_name("region of the census,", region or "national", _PREFIXES)
        name = f"{_PREFIXES[region]}{2019 if year is None else year}.csv"
        require_option("year", year, name in _SHA256, "2018 or 2019; give the table of another year in the option file")
        [file] = locate("census", {name: f"sha256:{_SHA256[name]}"}, base_url or f"{_URL}/{region}", root=root)
    elif any(option is not None for option in (year, region, root, base_url)):
        raise DatasetOptionError("file names the table itself; leave out year, region, root and base_url, or file")
    table = read_cells(file, header=True)
    if _DISTRICT not in table.frame.columns:
        raise DatasetCorrupt(
            f"{file} has no column {_DISTRICT}, expected an excerpt of the American Community Survey; read other "
            "tables with data.source=table"
        )
    if declared:
        schema = census_schema([table.find(name) for name in (*columns, label) if name])
        frame = table.frame.replace({name: {"N": None} for name in WITH_GAPS})
        options: dict[str, Any] = {"schema": schema if schema["columns"] else None, "decimal": ".", "model_gaps": True}
        return dataset_of(replace(table, frame=frame), label, player=_DISTRICT, columns=columns, **options)
    kinds = {column: "categorical" for column in map(table.find, columns) if column in _CATEGORICAL}
    return dataset_of(table, label, player=_DISTRICT, columns=columns, kinds=kinds)
