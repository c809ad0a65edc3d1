"""Converts the selected columns of a table to variables."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from .....topology._support.notes import Note, Remedy
from .....topology._support.values.mappings import without
from ....metadata.columns import Column, with_units
from ...errors import DatasetCorrupt, EmptyLabel, abridged, require_few_classes
from ...free_texts import TEXT_RULE
from ...values import Values
from ..schemas.rule_check import add_rules
from .columns import Table, array_of_cells, key_of, left_out, words_of
from .encoding import as_declared, with_constant
from .gap_variables import gap_variable, has_only_rare
from .identifiers import MOST_CATEGORIES, how_to_keep, is_saved_index
from .inference import UNUSUAL, Inference, infer_column
from .number_reader import Conventions, NumberReader, conventions_of
from .selection import Selection
from .typed_tables import has_lists, typed_column

_REQUESTED = Note("requested")
"""The description of a column that the option `columns` or `drop` excludes."""


class Conversion(NamedTuple):
    """The parts of a data set that come from the columns of a table.

    Arguments:
        variables: the data of each variable.
        columns: the metadata of every column of the table, by name.
        owners: the name of each row's owner, or None if the table has no player column.
        notes: the sentences that describe how the table was interpreted.
        conventions: the decimal separator and the order of day and month that were found.
    """

    variables: list[Values]
    columns: dict[str, Column]
    owners: NDArray[np.str_] | None
    notes: tuple[str, ...]
    conventions: Conventions


def convert_columns(
    table: Table, selection: Selection, how: Inference, decimal: str | None, day_first: bool | None
) -> Conversion:
    """Encodes each column as the schema declares it, or else as its cells suggest; see `dataset_of`."""
    declared = selection.declared
    cells = {name: one for name, one in selection.cells.items() if name != selection.player}
    _require_labels(table, selection)
    _require_plain_cells(table, cells, {*selection.asked, *declared})
    indices = [
        name
        for name in cells.keys() - selection.asked
        if how.detailed_kinds and (name in table.index or is_saved_index(name, cells[name]))
    ]
    readers = {
        name: NumberReader(one, table.place, decimal, detailed_kinds=how.detailed_kinds)
        for name, one in without(cells, *declared, *indices).items()
    }
    conventions = conventions_of(readers.values(), day_first)

    columns = {name: left_out(name, "dropped", _REQUESTED) for name in table.frame.columns}
    variables = []
    remarks = []
    for name, one in cells.items():
        if name in declared:
            column, data, change = as_declared(declared[name], one, decimal)
            remarks.append(change)
        elif name in readers:
            kind = selection.kinds.get(name)
            column, data = infer_column(table, readers[name], conventions, kind, asked=name in selection.asked, how=how)
            if data is not None and how.detailed_kinds:
                if column.kind != "real" or how.standardise:  # Under a budget, a constant would be an exact centre.
                    column = with_constant(column, one, data)
                column = typed_column(column, one, table.types.get(name, ""))
        else:
            keep = how_to_keep(name, "real" if one.dtype.kind in "iuf" else "categorical")
            column, data = left_out(name, "identifier", "it is the index of a pandas frame", keep), None
        columns[name] = replace(column, source_dtype=table.source_dtypes.get(name, ""))
        if data is not None:
            if name == selection.target:  # Scores are converted to the user's unit, whatever the model.
                data = data._replace(variable=with_units(data.variable, column))
            variables.append(data)

    notes = [columns[name].note for name in cells]
    if not variables:
        why = [Note("; ", note) for note in notes]
        if identifiers := [name for name, column in columns.items() if column.kind == "identifier"]:
            why.append(Note(f"; {TEXT_RULE}, but ", Remedy("data.encoders", {identifiers[0]: None}), " declares texts"))
        raise DatasetCorrupt(Note(f"{table.name} has no column to learn from", *why))
    if selection.schema.clauses:
        remarks += add_rules(variables, selection.schema, table)
    owners = None
    if (player := selection.player) is not None:
        owners, merged = _row_owners(table, selection.cells[player])
        remarks += merged
        note = Note("; ".join(["the owner of each row", *merged]), about=player)
        columns[player] = Column(player, None, "player", note=note, source_dtype=table.source_dtypes.get(player, ""))
    return Conversion(variables, columns, owners, (*notes, *filter(None, remarks), *table.notes), conventions)


def add_gap_variables(conversion: Conversion, selection: Selection) -> None:
    """Appends an indicator for each column that can have missing values, and records the `Units` of numeric ones."""
    declared = selection.declared
    columns = conversion.columns
    for k, (variable, values, missing) in enumerate(list(conversion.variables)):
        name = variable.name
        conversion.variables[k] = Values(with_units(variable, columns[name]), values, missing)
        can_have_gaps = declared[name].fill is None if name in declared else missing.any()
        if can_have_gaps or has_only_rare(variable):
            columns[name], gap = gap_variable(
                columns[name], selection.cells[name], missing, columns, declared=name in declared
            )
            conversion.variables.append(gap)


def _require_labels(table: Table, selection: Selection) -> None:
    """Refuses too many classes, an empty target, and unlabelled rows that a schema would give its first class.

    A few such rows are filled like any bad cell, so that a single private row does not decide whether a run starts.
    """
    name = selection.label or selection.target
    if name is None:
        return
    cells = selection.cells[name]
    if declared := selection.declared.get(name):
        if selection.label and declared.has_default_fill and cells.isna().sum() > UNUSUAL:
            raise DatasetCorrupt(
                f"the label {name!r} has empty cells, which would become the class {declared.column.words[0]!r}; "
                "declare `gaps: true` for it in the schema if these rows have no label, or else their class as `fill`"
            )
    elif selection.label:
        codes = words_of(cells).rows
        require_few_classes(table.name, name, codes[codes >= 0], most=MOST_CATEGORIES)
    elif name == selection.player or cells.isna().all():
        raise EmptyLabel.of(table.name, name)


def _require_plain_cells(table: Table, cells: Mapping[str, Any], named: set[str]) -> None:
    if nested := [name for name in cells if name not in named and has_lists(cells[name])]:
        raise DatasetCorrupt(
            Note(
                f"{table.name} is nested: it holds lists or objects in {abridged(nested, 6)}, expected one value in "
                "each cell; images need data.source=images, and arrays, as in LEAF files, numpy.savez('data.npz', x=x, "
                "y=y, owner=owner) with data.source=npz and data.player=owner; or else add ",
                Remedy("data.drop", nested),
            )
        )


def _row_owners(table: Table, column: Any) -> tuple[NDArray[np.str_], list[str]]:
    """Returns the name of each row's owner, and a list of notes that report which spellings were merged.

    If names differ only in case, surrounding spaces or Unicode normalisation, they all get their most frequent
    spelling. Names of a single letter are never merged.
    """
    words = words_of(column)
    if words.rows.min() < 0:
        raise DatasetCorrupt(
            f"{table.place(int(words.rows.argmin()))} has no owner: its column {column.name!r} is empty"
        )
    common: dict[str, str] = {}
    for k in np.argsort(-np.bincount(words.rows), kind="stable"):
        common.setdefault(key_of(words.words[k]), words.words[k])
    named = [word if len(word) == 1 else common[key_of(word)] for word in words.words]
    merged = [f"{word!r} is read as {name!r}" for word, name in zip(words.words, named, strict=True) if word != name]
    owners = [named[k] for k in words.rows.tolist()]
    return array_of_cells(owners, f"column {column.name!r} of {table.name}"), merged
