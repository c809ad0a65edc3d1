"""Loads a table whose columns may hold file paths or texts, on a scale that does not depend on its rows."""

from collections.abc import Collection, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from .....topology._support.notes import Note, as_note, not_about
from .....topology._support.values.mappings import only, without
from ....metadata.columns import with_units
from ....variables.variable import Variable
from ...dataset import Dataset, dataset_of, values_by_name, with_values, without_variable
from ...errors import DatasetCorrupt, require_whole
from ...file_types import Medium, media_columns
from ...preprocessing.columns.columns import Table, key_of
from ...preprocessing.encoders.encoder import Encoder
from ...values import Values
from ..arrays.conversion import dataset_of_arrays
from .values import RawValues
from .variables import converted, joined

_FILLER = "\x01filler"
"""The name of a constant column that stands in while the ordinary columns are read, as there may be none."""


def dataset_of_paired(
    table: Table,
    folder: Path,
    label: str | None = None,
    *,
    encoders: Mapping[str, Encoder | None],
    size: int | None = None,
    binarize: float | None = None,
    colour: bool | None = None,
    length: int | None = None,
    **options: Any,
) -> Dataset:
    """Converts a table in which a column may hold texts, or the paths of recordings or images relative to `folder`.

    Paths are recognised by their suffixes. Any other column in `encoders` holds texts. An empty cell is a missing
    value. The remaining columns are read as by `dataset_of`, but numbers keep their own units unless a schema declares
    them, so that the tables of several players agree without being read together. `Table.arrays` are read as by
    `load_npz`.

    Arguments:
        encoders: the encoder of each column by name, or None for the default; see `converted`.
        size, binarize, colour: how images are read; see `load_folder`.
        length: the number of bytes of a text without an encoder; see `converted`.
        label, options: see `dataset_of`. A schema may declare columns that this table lacks.
    """
    if length is not None:
        require_whole("length", length, 1, 100_000)
    options.pop("blind", None)
    spelled = {key_of(name): name for name in (*encoders, label) if name}
    table = table.renamed({name: spelled.get(key_of(name), name) for name in table.frame.columns})
    if (schema := options.get("schema")) is not None:
        declared = {name: one for name, one in schema["columns"].items() if table.has(name)}
        options["schema"] = {**schema, "columns": declared} if declared else None
    listed, omitted = options.pop("columns", None), options.pop("drop", ())
    stored = without(table.arrays if listed is None else only(table.arrays, listed), *omitted)
    listed = listed and [name for name in listed if name not in table.arrays]
    dropped = {table.find(name) for name in omitted if name not in table.arrays}
    roles = {table.find(name) for name in (label, options.get("player")) if name is not None}
    kept = [name for name in (table.frame.columns if listed is None else map(table.find, listed)) if name not in roles]
    media = media_columns(table, [name for name in kept if name not in dropped], encoders)
    ordinary = replace(table, frame=table.frame.drop(columns=list(media)).assign(**{_FILLER: "x"}))
    columns = None if listed is None else [*(name for name in kept if name not in media), _FILLER]
    dataset = dataset_of(ordinary, label, columns=columns, drop=sorted(dropped), **options)
    dataset = _in_own_units(dataset, {table.find(name) for name in options.get("kinds") or ()})
    for name, medium in media.items():
        raw, missing = column_values(table, name, medium, folder)
        if medium == "image":
            raw = replace(raw, size=size, binarize=binarize, colour=colour)
        dataset = joined(dataset, converted(name, raw, encoders.get(name), missing, length=length))
    if stored:
        dataset = joined(dataset, dataset_of_arrays(Path(table.name), stored))
    if dataset.batch.space.names == (_FILLER,):
        reasons = "; ".join(not_about(_FILLER, dataset.notes))
        raise DatasetCorrupt(f"{table.name} has no column to learn from: {reasons}")
    return without_variable(dataset, _FILLER)


def column_values(table: Table, name: str, medium: Medium, folder: Path) -> tuple[RawValues, NDArray[np.bool_]]:
    """Returns the values in the filled cells of a column, and a mask of its empty cells, `[n]`."""
    column = table.frame[name]
    cells = [str(cell).strip() if filled else "" for cell, filled in zip(column, column.notna(), strict=True)]
    rows, missing = [k for k, cell in enumerate(cells) if cell], np.array([not cell for cell in cells])
    if medium == "text":
        return RawValues(medium, [cells[k] for k in rows], lambda k: f"{name} in {table.place(rows[k])}"), missing
    paths = [folder / cells[k].replace("\\", "/") for k in rows]
    return RawValues(medium, paths, lambda k: f"{paths[k]} ({name} in {table.place(rows[k])})"), missing


def _in_own_units(dataset: Dataset, asked: Collection[str]) -> Dataset:
    """Undoes the standardisation of the undeclared columns. Counts become real values unless they are in `asked`."""
    parts = values_by_name(dataset)
    columns, notes = list(dataset.columns), list(dataset.notes)
    for k, column in enumerate(columns):
        counted = column.kind == "count" and column.name not in asked
        if column.public or column.most is not None or not (column.kind == "real" or counted):
            continue
        variable, values, missing = parts[column.name]
        note = Note(
            as_note(column.note).renamed(None), Note("; not standardised", kind="not standardised"), about=column.name
        )
        columns[k] = replace(column, kind="real", mean=0.0, deviation=1.0, constant="", note=note)
        notes = [note if old == column.note else old for old in notes]
        plain = Variable(column.name, "real")
        numbers = np.where(missing, 0.0, values * column.deviation + column.mean)
        parts[column.name] = Values(
            plain if variable.units is None else with_units(plain, columns[k]), numbers, missing
        )
    return with_values(dataset, parts.values(), notes=tuple(notes), columns=tuple(columns))
