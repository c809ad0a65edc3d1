"""Reads the raw cells of a table with the reader for its file format."""

import gzip
import os
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

from .....topology._support.input_files import Given, InputFile, input_file
from ...errors import (
    DatasetCorrupt,
    DatasetError,
    DatasetOptionError,
    refuse_pickle,
    unreadable,
)
from ...preprocessing.columns.columns import Table, are_codes
from ...preprocessing.columns.number_cells import number_in
from ...preprocessing.columns.stored_types import with_types
from ..parsed_files import parsed
from .binary_formats import read_labelled, read_parquet, read_workbook, table_of_arrow
from .delimited import read_delimited
from .json_records import read_json
from .statistical_files import STATISTICAL_SUFFIXES
from .table_file import TableFile

_READERS: Mapping[str, Callable[[TableFile], Table]] = {
    **dict.fromkeys((".csv", ".tsv", ".tab", ".txt", ".dat", ".data"), read_delimited),
    **dict.fromkeys((".xlsx", ".xls", ".ods"), read_workbook),
    ".parquet": read_parquet,
    **dict.fromkeys((".jsonl", ".ndjson", ".json"), read_json),
    **dict.fromkeys(STATISTICAL_SUFFIXES, read_labelled),
}

TABLE_SUFFIXES = tuple(_READERS)
"""The file suffixes that `cells_of` reads."""

_ROOM = 12
"""The memory that is needed to read a table, as a multiple of the file's size."""


def read_cells(file: str | Path, **how: Any) -> Table:
    """Reads the raw cells of a table, without converting text to numbers, dates or missing values.

    `how` takes these keyword options. `header`, `encoding` and `sheet` are as for `cells_of`. For `wide`, `dropped`,
    `schema`, `decimal` and `detailed_kinds`, see `TableFile`.
    """
    where = input_file(file)
    settings = TableFile(where.name, "", b"", **how)
    key = repr(vars(settings) | {"wide": None, "dropped": None})
    table = parsed(("cells", os.path.abspath(where), key), partial(_parsed_cells, where, how))
    settings.require_width(table.frame.shape[1])
    return table


def _parsed_cells(where: InputFile, how: Mapping[str, Any]) -> Table:
    if isinstance(where, Given):
        content = TableFile(where.name, where.suffix, where.content(), **how)
        table = read_parquet(content) if where.value is None else table_of_arrow(content, where.value)
        if not len(table.frame):
            raise DatasetCorrupt(f"{where} holds no row below the names of its columns")
        table = replace(table, codes=_codes(table.frame))
        return with_types(table, from_file=True) if content.detailed_kinds else table
    packed = where.suffix.lower() == ".gz"
    suffix = Path(where.stem if packed else where).suffix.lower()
    if suffix not in _READERS:
        refuse_pickle(where)
        raise DatasetOptionError(f"{where.name} has suffix {suffix!r}, expected one of {', '.join(_READERS)}")
    try:
        size, memory = where.stat().st_size, os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
        if size * _ROOM > memory:
            raise DatasetOptionError(
                f"{where.name} has {size / 1e9:,.1f} GB, and {memory / 1e9:,.1f} GB of memory hold tables of up to "
                f"{memory / _ROOM / 1e9:,.1f} GB; take a sample of its rows, or fewer columns"
            )
        data = gzip.decompress(where.read_bytes()) if packed else where.read_bytes()
        content = TableFile(where.name, suffix, data, **how)
        table = _READERS[suffix](content)
    except DatasetError:
        raise
    except OSError as error:
        raise unreadable(where, error) from error
    except Exception as error:  # pandas and pyarrow have dozens of errors for damaged files
        raise DatasetCorrupt(f"{where} is not a valid table ({type(error).__name__}: {error!s:.200})") from error
    if not len(table.frame):
        raise DatasetCorrupt(f"{where} holds no row below the names of its columns")
    if _READERS[suffix] is read_delimited:
        return table
    table = replace(table, codes=_codes(table.frame))
    return with_types(table, from_file=True) if content.detailed_kinds else table


def parse_cells(
    name: str, data: bytes, *, is_header: Callable[[Sequence[str]], bool], separator: str | None = None
) -> Table:
    """Returns the raw cells of a table, such as a timetable, for a caller that already knows the columns.

    Unlike in `read_cells`, the table may be empty, any unknown suffix means delimited text, and a line of text is a
    comment if it begins with `#`.

    Arguments:
        name: the name of the file. Its suffix gives the format.
        data: the decompressed content of the file.
        is_header: a function that returns whether the cells of the first row are the names of the columns.
        separator: the character between cells. A space stands for any white space, and None detects the separator.

    Raises:
        DatasetCorrupt: the content is not a valid table.
    """
    suffix = Path(name.lower().removesuffix(".gz")).suffix
    read = _READERS.get(suffix, read_delimited)
    file = TableFile(name, ".csv" if read is read_delimited else suffix, data, is_data_set=False)
    try:
        return read(replace(file, is_header=is_header, separator=separator, comments=True))
    except DatasetError:
        raise
    except Exception as error:  # see `read_cells`
        raise DatasetCorrupt(f"{name} is not a valid table ({type(error).__name__}: {error!s:.200})") from error


def _codes(frame: Any) -> frozenset[str]:
    """Returns the names of the columns that a typed file stores as text although their values look like numbers.

    Such values are treated as codes rather than as quantities.
    """
    codes = set()
    for name in frame.columns:
        cells = frame[name].dropna()
        if cells.dtype == object or cells.dtype == "str":
            texts = set(map(str, cells))
            repeated = len(texts) <= len(cells) / 2
            if repeated and are_codes(texts) and all(number and not number.unit for number in map(number_in, texts)):
                codes.add(name)
    return frozenset(codes)
