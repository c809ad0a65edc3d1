"""Converts the selected columns of a table to variables."""

from dataclasses import replace
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from .....topology._support.notes import Note, Remedy
from ....metadata.columns import Column, with_units
from ....variables.variable import FEWEST_ROWS
from ...errors import DatasetCorrupt, EmptyLabel, abridged, require_few_classes
from ...readers.strings import array_of_cells
from ...values import Values
from ..schemas.rule_check import add_rules
from .columns import Table, key_of, left_out, words_of
from .encoding import as_declared, with_constant
from .gap_variables import gap_variable
from .identifiers import MOST_CATEGORIES, how_to_keep, is_saved_index
from .inference import UNUSUAL, UndeclaredColumn
from .number_reader import Conventions, NumberReader, conventions_of
from .selection import Selection
from .typed_tables import has_lists, typed_column

_REQUESTED = Note("requested", kind="not selected")
"""The description of a column that the option `columns` or `drop` excludes."""


@final
class Conversion:
    """The parts of a data set, as they are collected from the columns of a table.

    Attributes:
        variables: the data of each variable. `read_columns` fills this list.
        columns: the metadata of every column of the table, by name.
        owners: the name of each row's owner, or None if the table has no player column.
        conventions: the decimal separator and the order of day and month, as `read_columns` finds them.
    """

    def __init__(
        self, table: Table, selection: Selection, *, standardise: bool, detailed_kinds: bool, robust_kinds: bool
    ) -> None:
        self.variables: list[Values] = []
        self.columns = {name: left_out(name, "dropped", _REQUESTED) for name in map(str, table.frame.columns)}
        self.owners: NDArray[np.str_] | None = None
        self.conventions = Conventions()
        self._table = table
        self._selection = selection
        self._detailed_kinds = detailed_kinds
        self._standardise = standardise
        self._robust_kinds = robust_kinds
        self._cells = dict(selection.cells)
        self._column_notes: list[str] = []
        self._schema_notes: list[str] = []
        self._owner_notes: list[str] = []
        if selection.player is not None:
            self._take_owners(selection.player)

    @property
    def notes(self) -> tuple[str, ...]:
        """The sentences that describe how the table was interpreted."""
        return (*self._column_notes, *self._schema_notes, *self._owner_notes, *self._table.notes)

    def read_columns(self, decimal: str | None, day_first: bool | None) -> None:
        """Encodes each column as the schema declares it, or else as its cells suggest; see `dataset_of`."""
        declared = self._selection.declared
        self._require_few_classes()
        self._require_some_target()
        self._require_labels()
        self._require_plain_cells()
        readers = {
            name: NumberReader(cells, self._table.place, decimal, detailed_kinds=self._detailed_kinds)
            for name, cells in self._cells.items()
            if name not in declared and not self._is_index(name)
        }
        self.conventions = conventions_of(readers.values(), day_first)
        for name in self._cells:
            if name in declared:
                self._add_declared(name, decimal)
            elif name in readers:
                self._add_inferred(name, readers[name], self.conventions)
            else:
                keep = how_to_keep(name, "real" if self._cells[name].dtype.kind in "iuf" else "categorical")
                self._add(left_out(name, "identifier", "it is the index of a pandas frame", keep), None)
        if not self.variables:
            reasons = [part for note in self._column_notes for part in ("; ", note)][1:]
            why = Note(*reasons) or "it has only the player column"
            raise DatasetCorrupt(Note(f"{self._table.name} has no column to learn from: ", why))
        if self._selection.schema.clauses:
            self._schema_notes += add_rules(self.variables, self._selection.schema, self._table)

    def add_gap_variables(self) -> None:
        """Appends a missing-value indicator for each column that can have missing values.

        The method also records the resolution and scale (`Units`) of each numeric variable.
        """
        declared = self._selection.declared
        for k, (variable, values, missing) in enumerate(list(self.variables)):
            name = variable.name
            self.variables[k] = Values(with_units(variable, self.columns[name]), values, missing)
            can_have_gaps = declared[name].fill is None if name in declared else missing.any()
            # If all categories are rare, a generator can only leave the cells empty.
            if can_have_gaps or (variable.common == () and (variable.categories or 0) >= FEWEST_ROWS):
                self.columns[name], gap, states = gap_variable(
                    self.columns[name], self._cells[name], missing, self.columns, declared=name in declared
                )
                self.variables.append(Values(gap, states, np.zeros(len(missing), bool)))

    def _take_owners(self, name: str) -> None:
        self.owners, self._owner_notes = _row_owners(self._table, self._cells.pop(name))
        note = Note("; ".join(["the owner of each row", *self._owner_notes]), about=name)
        self.columns[name] = Column(
            name, None, "player", note=note, source_dtype=self._table.source_dtypes.get(name, "")
        )

    def _require_few_classes(self) -> None:
        label = self._selection.label
        if label is not None and label in self._cells and label not in self._selection.declared:
            codes = words_of(self._cells[label]).rows
            require_few_classes(self._table.name, label, codes[codes >= 0], most=MOST_CATEGORIES)

    def _require_some_target(self) -> None:
        target = self._selection.target
        if target is None or target in self._selection.declared:
            return
        if target not in self._cells or self._cells[target].isna().all():
            raise EmptyLabel.of(self._table.name, target)

    def _require_labels(self) -> None:
        """Refuses unlabelled rows that would get the first class, which is the default of a schema.

        A few are filled like any bad cell, so that a single private row does not decide whether the run starts.
        """
        label = self._selection.label
        if label is None or label not in self._selection.declared:
            return
        declared = self._selection.declared[label]
        if declared.has_default_fill and self._cells[label].isna().sum() > UNUSUAL:
            raise DatasetCorrupt(
                f"the label {label!r} has empty cells, which would become the class {declared.column.words[0]!r}; "
                "declare `gaps: true` for it in the schema if these rows have no label, or else their class as `fill`"
            )

    def _require_plain_cells(self) -> None:
        named = self._selection.asked.union(self._selection.declared)
        nested = [name for name, cells in self._cells.items() if name not in named and has_lists(cells)]
        if nested and len(nested) == len(self._cells):
            raise DatasetCorrupt(
                f"{self._table.name} is nested: its cells hold lists or objects, as in LEAF files, expected one value "
                "in each; save the rows of all users with numpy.savez('data.npz', x=x, y=y, owner=owner), and set "
                "data.source=npz and data.player=owner"
            )
        if nested:
            raise DatasetCorrupt(
                Note(
                    f"{self._table.name} holds lists or objects in {abridged(list(map(repr, nested)), 6)}, expected "
                    "one value in each cell; images need data.source=images, and arrays npz; or else add ",
                    Remedy("data.drop", nested),
                )
            )

    def _is_index(self, name: str) -> bool:
        if not self._detailed_kinds or name in self._selection.asked:
            return False
        return name in self._table.index or is_saved_index(name, self._cells[name])

    def _add_declared(self, name: str, decimal: str | None) -> None:
        column, data, change = as_declared(self._selection.declared[name], self._cells[name], decimal)
        self._add(column, data)
        if change:
            self._schema_notes.append(change)

    def _add_inferred(self, name: str, reader: NumberReader, conventions: Conventions) -> None:
        kind = self._selection.kinds.get(name)
        asked = name in self._selection.asked
        undeclared = UndeclaredColumn(self._table, reader, kind, asked, self._standardise, self._robust_kinds)
        column, data = undeclared.convert(conventions)
        if data is not None and self._detailed_kinds:
            keeps_numbers = column.kind == "real" and not self._standardise  # A constant would be an exact centre.
            if not keeps_numbers:
                column = with_constant(column, self._cells[name], data)
            column = typed_column(column, self._cells[name], self._table.types.get(name, ""))
        self._add(column, data)

    def _add(self, column: Column, data: Values | None) -> None:
        self.columns[column.name] = replace(column, source_dtype=self._table.source_dtypes.get(column.name, ""))
        self._column_notes.append(column.note)
        if data is None:
            return
        if column.name == self._selection.target:  # Scores are converted to the user's unit, whatever the model.
            data = data._replace(variable=with_units(data.variable, column))
        self.variables.append(data)


def _row_owners(table: Table, column: Any) -> tuple[NDArray[np.str_], list[str]]:
    """Returns the name of each row's owner, and a list of notes that report which spellings were merged.

    If names differ only in case, surrounding spaces or Unicode normalisation, they all get their most frequent
    spelling. Names of a single letter are never merged.
    """
    words = words_of(column)
    if (words.rows < 0).any():
        place = table.place(int(np.flatnonzero(words.rows < 0)[0]))
        raise DatasetCorrupt(f"{place} has no owner: its column {column.name!r} is empty")
    counts = np.bincount(words.rows)
    common: dict[str, str] = {}
    for k in np.argsort(-counts, kind="stable").tolist():
        common.setdefault(key_of(words.words[k]), words.words[k])
    named = [word if len(word) == 1 else common[key_of(word)] for word in words.words]
    merged = [f"{word!r} is read as {name!r}" for word, name in zip(words.words, named, strict=True) if word != name]
    owners = [named[k] for k in words.rows.tolist()]
    return array_of_cells(owners, f"column {column.name!r} of {table.name}"), merged
