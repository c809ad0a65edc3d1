"""Loads a user's table files as data sets."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import chain
from statistics import mode
from typing import Any

import numpy as np

from ....topology._support.notes import Note, Remedy
from ....topology._support.values.mappings import by_key, only, without
from ..dataset import Dataset, dataset_of, with_lacking_columns
from ..errors import DatasetCorrupt, DatasetOptionError
from ..file_types import medium_of_paths
from ..origin import Origin
from ..preprocessing.columns.columns import Table, key_of
from ..preprocessing.schemas.schema import Schema
from .cells import dropped_columns, read_cells

OF_FILES = ("file", "header", "encoding", "sheet")
"""The arguments of `cells_of` that find the cells in a file. The others interpret the cells."""


def cells_of(arguments: Mapping[str, Any]) -> Table:
    """Reads the raw cells of a table file. `arguments` holds the keys below, and the options of `dataset_of`.

    The separator, the encoding and the header are detected. Titles above the header, empty lines and empty columns are
    skipped. `Dataset.notes` lists what was skipped or guessed.

    Arguments:
        file: a `.csv`, `.tsv`, `.txt`, `.xlsx`, `.xls`, `.ods`, `.parquet`, `.json`, `.jsonl`, `.dta`, `.sav`,
            `.zsav`, `.sas7bdat` or `.xpt` file, optionally compressed as `.gz`.
        header: whether the first line names the columns; None to detect it. Without a header the columns are called
            `column 1`, `column 2` and so on.
        encoding: the encoding of a text file, such as `cp1252`; None to detect it. With a `schema`, only Unicode
            encodings are detected.
        sheet: the sheet of a workbook; None for the sheet with the most cells.

    Raises:
        DatasetNotFound: the file cannot be opened.
        DatasetCorrupt: the file does not contain a valid table.
    """
    return read_cells(**only(arguments, OF_FILES), dropped=dropped_columns(arguments), **reading_options(arguments))


def dataset_of_cells(cells: Table, label: str | None = None, **options: Any) -> Dataset:
    """Converts the result of `cells_of`; see `dataset_of` for the options."""
    options.pop("blind", None)
    return _with_notes_on_paths(cells, dataset_of(cells, label, **options))


def datasets_of_cells(cells: Sequence[Table], files: Sequence[Mapping[str, Any]]) -> list[Dataset]:
    """Converts several tables as parts of one, so that they share their categories and their scaling.

    Arguments:
        files: the arguments of `cells_of` for each table. The label column and the player column get the names that
            they have in the first one. If a table lacks a column, that column is empty in its rows.

    Raises:
        DatasetOptionError: the files have different options for interpreting the columns.
        DatasetCorrupt, UnknownNameError: see `dataset_of`.
    """
    options = [without(one, *OF_FILES, "label", "player", "blind") for one in files]
    if any(one != options[0] for one in options):
        raise DatasetOptionError(
            "tables of several players are read as one, so that only file, label, player, header, encoding and sheet "
            f"may differ between them, but the other options are {options}"
        )
    tables: list[Table] = []
    for table, own in zip(cells, files, strict=True):
        spellings = tables[0].frame.columns if tables else ()
        roles = {own[role]: files[0].get(role) or own[role] for role in ("label", "player") if own.get(role)}
        tables.append(_named_alike(table, spellings, roles))
    joined = _joined(tables)
    dataset = dataset_of_cells(joined, **only(files[0], ("label", "player")), **options[0])
    return _by_file(dataset, tables)


def reading_options(options: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the options of `read_cells` that follow from the options of `dataset_of`.

    Experiments add the option `blind` if no row's values may decide whether it counts as a row; see `data.blind`.
    """
    schema = options.get("schema")
    blind = bool(options.get("blind")) and schema is not None
    return {
        "blind": blind,
        "keeps_empty_rows": blind and options.get("player") is None,  # A line without an owner is no one's row.
        "schema": None if schema is None else Schema.of(schema),
        "decimal": options.get("decimal"),
        "detailed_kinds": options.get("detailed_kinds", True),
    }


def _named_alike(table: Table, spellings: Iterable[str], renamed: Mapping[str, str]) -> Table:
    """Gives the columns of a table their new names in `renamed`, or else the `spellings` that match their names."""
    spelled = {key_of(column): column for column in spellings}
    names = {column: spelled.get(key_of(column), column) for column in table.frame.columns}
    for old, new in renamed.items():
        names[table.find(old)] = new
    if len(set(names.values())) < len(names):
        raise DatasetCorrupt(f"{table.name} has two columns for {mode(names.values())!r}")
    return table.renamed(names)


def _joined(tables: Sequence[Table]) -> Table:
    """Concatenates the rows of several tables."""
    import pandas as pd

    file_names = dict.fromkeys(table.name for table in tables)
    if not set.intersection(*(set(table.frame.columns) for table in tables)):
        raise DatasetCorrupt(f"{' and '.join(file_names)} have no column in common")
    frame = pd.concat([table.frame for table in tables], ignore_index=True)
    lacking = [
        f"{table.name} has no column {column!r}, which other files have"
        for column in frame
        for table in tables
        if column not in table.frame
    ]
    return Table(
        ", ".join(file_names),
        frame,
        notes=tuple(dict.fromkeys(chain(lacking, *(table.notes for table in tables)))),
        units={name: unit for table in tables for name, unit in table.units.items()},
        codes=frozenset(name for table in tables for name in table.codes),
        types=_agreed((name, table.types.get(name, "")) for table in tables for name in table.frame),
        index=frozenset(name for table in tables for name in table.index),
        source_dtypes=_agreed((name, table.source_dtypes.get(name, "")) for table in tables for name in table.frame),
    )


def _agreed(types: Iterable[tuple[str, str]]) -> dict[str, str]:
    """Returns the data type of each column that has the same one in all pairs of a column and a type."""
    return {name: found[0] for name, found in by_key(set(types)).items() if len(found) == 1}


def _by_file(dataset: Dataset, tables: Sequence[Table]) -> list[Dataset]:
    """Divides the data set of the joined tables into one data set for each table."""
    parts = np.split(np.arange(len(dataset)), np.cumsum([len(table.frame) for table in tables[:-1]]))
    dataset = with_lacking_columns(dataset, parts)
    datasets = []
    for table, rows in zip(tables, parts, strict=True):
        label = dataset.predicted
        origins = {} if label is None else {label: Origin(absent=label not in table.frame)}
        datasets.append(replace(dataset.select(rows), name=table.name, origins=origins))
    return datasets


def _with_notes_on_paths(table: Table, dataset: Dataset) -> Dataset:
    """Marks the files that a column names as discarded, unless the user has dropped or declared the column."""
    notes = []
    for column in dataset.columns:
        if column.public or column.name == dataset.label or column.kind not in ("identifier", "categorical"):
            continue
        if medium := medium_of_paths(table.frame[column.name]):
            notes.append(
                Note(
                    f"column {column.name!r} of {table.name} names {medium} files, which are not opened; ",
                    Remedy("data.encoders", {column.name: None}),
                    " opens them, and ",
                    Remedy("data.drop", [column.name]),
                    " leaves them out",
                    kind="discarded",
                )
            )
    return replace(dataset, notes=(*dataset.notes, *notes))
