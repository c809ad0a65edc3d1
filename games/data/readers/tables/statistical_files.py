"""Reads the data files of Stata, SAS and SPSS."""

import io
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from .....topology._support.extras import missing_extra
from ...errors import DatasetNotFound
from .table_file import TableFile

_PYREADSTAT = {".sav": "read_sav", ".zsav": "read_sav", ".sas7bdat": "read_sas7bdat", ".xpt": "read_xport"}

STATISTICAL_SUFFIXES = (".dta", *_PYREADSTAT)


def read_statistical(file: TableFile) -> tuple[Any, Any, tuple[str, ...]]:
    """Returns the content of a file as two pandas frames, without and with value labels, and notes on how it was read.

    Raises:
        DatasetNotFound: the format needs the package pyreadstat, which is not installed.
    """
    if file.suffix == ".dta":
        return _read_stata(file)
    try:
        import pyreadstat
    except ModuleNotFoundError as error:
        raise DatasetNotFound(
            missing_extra(f"{file.name} is a file of SAS or SPSS, which", "sas-spss", error.name)
        ) from None
    with TemporaryDirectory(prefix="nashgossip-") as folder:  # the content may have been decompressed
        path = Path(folder) / f"table{file.suffix}"
        path.write_bytes(file.data)
        read = getattr(pyreadstat, _PYREADSTAT[file.suffix])
        _, header = read(str(path), encoding=file.encoding, metadataonly=True, output_format="dict")
        file.require_width(len(header.column_names))
        frame, metadata = read(str(path), encoding=file.encoding)
    raw = frame.copy()
    for column, labels in metadata.variable_value_labels.items():
        frame[column] = frame[column].astype(object).map(lambda value, labels=labels: labels.get(value, value))
    return raw, frame, ()


def _read_stata(file: TableFile) -> tuple[Any, Any, tuple[str, ...]]:
    import pandas as pd

    data = file.data
    with pd.read_stata(io.BytesIO(data), iterator=True) as header:
        file.require_width(len(header.variable_labels()))
    raw, notes = pd.read_stata(io.BytesIO(data), convert_categoricals=False), []
    try:
        return raw, pd.read_stata(io.BytesIO(data)), ()
    except ValueError:  # pandas refuses a label that stands for several values
        frame = raw.copy()
        for column in frame.columns:
            try:
                frame[column] = pd.read_stata(io.BytesIO(data), columns=[column])[column]
            except ValueError:
                notes.append(
                    f"column {column!r} of {file.name} keeps its numbers, because several of them share a label"
                )
    return raw, frame, tuple(notes)
