"""Reads tables from JSON and JSON Lines."""

import re
from itertools import chain
from typing import Any

import numpy as np

from .....topology._support.json_text import parse_json
from .....topology._support.values.mappings import without
from ...errors import DatasetCorrupt
from ...preprocessing.columns.columns import Table
from .column_names import distinct
from .layout import SAMPLE_ROWS
from .table_file import TableFile


def read_json(file: TableFile) -> Table:
    """Reads JSON Lines, a list of objects, or an object in one of the layouts of `DataFrame.to_json`."""
    import pandas as pd

    text = file.data.decode(file.found_encoding() or "utf-8")
    if text.lstrip().startswith("["):
        records, lines = parse_json(text), None
    elif file.suffix == ".json" and (records := _records_in_object(text)) is not None:
        lines = None
    else:
        records, numbers = [], []
        for number, line in enumerate(text.split("\n"), 1):
            if line.strip():
                try:
                    records.append(parse_json(line))
                except ValueError as error:
                    raise DatasetCorrupt(f"line {number} of {file.name} is not valid JSON: {error}") from None
                numbers.append(number)
                if isinstance(records[-1], dict):
                    file.require_width(len(records[-1]))
        lines = np.array(numbers, np.int64)
    for number, record in enumerate(records, 1):
        if not isinstance(record, dict):
            raise DatasetCorrupt(f"record {number} of {file.name} is {record!r:.40}, expected an object")
        file.require_width(len(record))
    nested = any(isinstance(value, dict) for record in records[:SAMPLE_ROWS] for value in record.values())
    frame = pd.json_normalize(records) if nested else pd.DataFrame(records)
    for name in frame.select_dtypes("float").columns if file.detailed_kinds else ():
        # Missing values have turned long codes into floats.
        if name in records[0] and (frame[name].abs() >= 2**53).any():
            frame[name] = np.array([record.get(name) for record in records], object)
    return Table(file.name, frame.set_axis(distinct([str(column) for column in frame.columns]), axis=1), lines)


def _records_in_object(text: str) -> list[Any] | None:
    """Parses a table that is written as a single JSON object, and returns its rows without the row index.

    Returns None if the text is not such a table.
    """
    try:
        content = parse_json(text)
    except ValueError:
        return None
    if not isinstance(content, dict) or not content:
        return None
    if content.keys() == {"schema", "data"}:
        index = content["schema"].get("primaryKey", ()) if "pandas_version" in content["schema"] else ()
        unnamed = [name for name in index if re.fullmatch(r"index|level_\d+", name)]
        return [without(row, *unnamed) for row in content["data"]]
    if content.keys() - {"index"} == {"columns", "data"}:
        return [dict(zip(content["columns"], row, strict=True)) for row in content["data"]]
    if all(isinstance(cells, list) for cells in content.values()):
        if len(content) == 1 and all(isinstance(row, dict) for row in next(iter(content.values()))):
            return list(*content.values())
        return [dict(zip(content, row, strict=True)) for row in zip(*content.values(), strict=True)]
    if not all(isinstance(cells, dict) for cells in content.values()):
        return None
    inner = dict.fromkeys(chain.from_iterable(content.values()))
    if all(map(str.isdecimal, content)) and not all(map(str.isdecimal, inner)):  # the outer keys number the rows
        return list(content.values())
    return [{name: cells.get(row) for name, cells in content.items()} for row in inner]
