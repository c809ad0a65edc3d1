"""Reads the data files of Stata, SAS and SPSS, with their value labels."""

import io
import re
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from .....topology._support.extras import missing_extra
from .....topology._support.input_files import InputFile, most_bytes_of_data, read_input, suffix_of
from .....topology._support.tables import parsing
from ....metadata.columns import Column
from ...errors import DatasetNotFound, abridged
from ...preprocessing.columns.columns import Table, key_of, word_of
from ...preprocessing.columns.identifiers import is_saved_index
from ...preprocessing.columns.number_cells import is_gap
from ...preprocessing.schemas.schema import Schema

_PYREADSTAT = {".sav": "read_sav", ".zsav": "read_sav", ".sas7bdat": "read_sas7bdat", ".xpt": "read_xport"}

STATISTICAL_SUFFIXES = (".dta", *_PYREADSTAT)

_NO_ANSWER = re.compile(
    r"refus|declin|missing|unknown|inapplic|invalid|skip|unsure|\b(?:dk|na|n/a|nap|iap|niu)\b|\bno (?:answer|resp|data)"
    r"|(?:not|n['’]?t) (?:know|appl|ask|answer|avail|stated|ascert|report|record|measur|sure|in universe|to say)"
    r"|keine angabe|wei(?:ß|ss) nicht|verweigert|ne sait pas|no sabe",
    re.IGNORECASE,
)
_OPEN_END = re.compile(r"\b(?:or|and) (?:more|over|older|above|higher|less|under|below)|top.?cod", re.IGNORECASE)
_FEW = 10


def read_statistical(file: InputFile, encoding: str | None, schema: Schema | None) -> Table:
    """Reads a file, with labels in place of the numbers that stand for categories or for missing values.

    Raises:
        DatasetNotFound: the format needs the package pyreadstat, which is not installed.
    """
    read = _read_stata if suffix_of(file) == ".dta" else _read_other
    frame, labels = read(file, io.BytesIO(read_input(file, most_bytes_of_data())), encoding)
    declared = {key_of(name): one.column for name, one in schema.columns.items()} if schema else {}
    notes = []
    for name, labelled in labels.items():
        cells = frame[name]
        amounts = _amounts(cells.dropna().unique().tolist(), labelled, declared.get(key_of(name)))
        words = {value: label for value, label in labelled.items() if value not in amounts}
        frame[name] = cells.astype(object).mask(cells.isin(list(words)), cells.map(words)).infer_objects()
        if amounts:
            listed = abridged([f"{word_of(value)} for {labelled[value]!r}" for value in amounts], 4)
            notes.append(f"column {name!r} holds numbers, so labelled values are read as numbers too: {listed}")
    # `DataFrame.to_stata` writes the index as a first column of this name.
    has_index = frame.columns[0] == "index" and frame["index"].is_unique and is_saved_index("", frame["index"])
    return Table(file.name, frame, notes=tuple(notes), index=frozenset(["index"] if has_index else ()))


def _read_stata(file: InputFile, stream: io.BytesIO, _: str | None) -> tuple[Any, dict[str, Any]]:
    import pandas as pd

    with parsing(file.name), pd.read_stata(stream, iterator=True, convert_categoricals=False) as reader:
        frame = reader.read()
        sets = reader.value_labels()
        # pandas has no public name for the set of labels of each column.
        return frame, {name: sets[one] for name, one in zip(frame, reader._lbllist, strict=True) if one in sets}


def _read_other(file: InputFile, stream: io.BytesIO, encoding: str | None) -> tuple[Any, dict[str, Any]]:
    try:
        import pyreadstat
    except ModuleNotFoundError as error:
        message = missing_extra(f"{file.name} is a file of SAS or SPSS, which", "sas-spss", error.name)
        raise DatasetNotFound(message) from None
    with parsing(file.name), TemporaryDirectory(prefix="nashgossip-") as folder:  # The file may be compressed.
        path = Path(folder) / "table"
        path.write_bytes(stream.getvalue())
        frame, metadata = getattr(pyreadstat, _PYREADSTAT[suffix_of(file)])(str(path), encoding=encoding)
    return frame, metadata.variable_value_labels


def _amounts(values: list[Any], labels: dict[Any, str], declared: Column | None) -> list[float]:
    """Returns the labelled values that are amounts, as 0 cigarettes with the label `None` are.

    Without a schema, most values of the column must be plain numbers, and an amount must not stand apart from them.
    With one, no row affects how another row is read.
    """
    answers = sorted(x for x in values if x in labels and not isinstance(x, str) and not _NO_ANSWER.search(labels[x]))
    if declared is not None:
        return [x for x in answers if _is_declared(x, labels[x], declared)]
    plain = [x for x in values if labels.get(x, word_of(x)) == word_of(x)]
    words = [x for x in answers if x not in plain and not is_gap(labels[x])]
    if not answers or len(plain) <= min(len(words), _FEW):
        return []
    low, high = min(plain), max(plain)
    near = [x for x in answers if x == 0 or (low - 1 <= x <= high + 1 and not x < 0 <= low)]
    return [x for x in answers if x in near or word_of(x) in labels[x] or _OPEN_END.search(labels[x])]


def _is_declared(x: float, label: str, column: Column) -> bool:
    """Returns whether the schema allows a number, but not its label."""
    if column.words:
        return label not in column.words and word_of(x) in column.words
    if column.least is None or column.most is None:
        return x in (0, 1) or column.kind in ("real", "count")
    return column.least <= x <= column.most
