"""Resolves the options that select and describe the columns of a table."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from .....topology import require_name
from .....topology._support.notes import as_note
from ...errors import DatasetOptionError
from ..schemas.schema import DeclaredColumn, Schema
from .columns import Table, require_few_columns

_KINDS = ("binary", "categorical", "count", "log", "real")

NUMERIC_KINDS = ("count", "log", "real")
"""The kinds that make a label a numeric target."""


@dataclass(frozen=True, eq=False)
class Selection:
    """What the user has specified about the columns of a table. All names are in the table's own spelling.

    Arguments:
        cells: the pandas series of each column that is kept, in the order of the table.
        label, target: the column to predict, if it holds classes or amounts respectively.
        player, schema: see `dataset_of`.
        declared: the columns that the schema declares.
        kinds: the kinds that need not be inferred, by column.
        asked: the columns that an option names. They are never omitted as identifiers.
    """

    cells: Mapping[str, Any]
    label: str | None
    target: str | None
    player: str | None
    schema: Schema
    declared: Mapping[str, DeclaredColumn]
    kinds: Mapping[str, str]
    asked: frozenset[str]


def select_columns(
    table: Table,
    *,
    label: str | None,
    player: str | None,
    kinds: Mapping[str, str],
    columns: Sequence[str] | None,
    drop: Sequence[str],
    schema: Mapping[str, Any] | None,
    numeric_label: bool,
) -> Selection:
    """Finds the columns that the options of `dataset_of` name, and checks that the options agree with each other."""
    for kind in kinds.values():
        require_name("kind of column", kind, _KINDS)
    kinds = {table.find(column): kind for column, kind in kinds.items()}
    if label is not None:
        label = table.find(label)
    if player is not None:
        player = table.find(player)
    parsed = Schema({}) if schema is None else Schema.of(schema)
    declared = _declared_columns(table, parsed, player, kinds)
    target = None
    if label is not None:
        given = kinds.get(label, "real" if numeric_label else "categorical")
        kinds[label] = _kind_of_label(label, given, declared.get(label))
        if kinds[label] != "categorical":
            target = label

    asked = set(kinds)
    if player is not None:
        asked.add(player)
    wanted = set(table.frame)
    if columns is not None:
        asked.update(map(table.find, columns))
        wanted = asked
    dropped = set(map(table.find, drop))
    if needed := dropped & {label, player}:
        raise DatasetOptionError(f"drop names {', '.join(map(repr, needed))}, which is the label or the player column")
    kept = wanted - dropped
    require_few_columns(table.name, len(kept))
    cells = {name: one for name, one in table.frame.items() if name in kept}
    kinds = dict.fromkeys(table.codes, "categorical") | kinds
    return Selection(cells, None if target else label, target, player, parsed, declared, kinds, frozenset(asked))


def _kind_of_label(label: str, kind: str, declared: DeclaredColumn | None) -> str:
    """Returns `categorical`, `count` or `real`, given the label's kind in the options and its entry in the schema."""
    if declared is not None:
        kind = declared.column.kind if declared.column.offset is None else "log"
    elif kind == "binary":
        kind = "categorical"
    if kind not in ("categorical", "count", "real"):
        raise DatasetOptionError(
            f"the label {label!r} has the kind {kind}, expected categorical, count or real; declare its categories, "
            "or to predict logarithms, save them as a column"
        )
    return kind


def _declared_columns(
    table: Table, schema: Schema, player: str | None, kinds: Mapping[str, str]
) -> dict[str, DeclaredColumn]:
    """Returns the columns that the schema declares, keyed by their names in the table.

    The function first checks that the declarations agree with the options `player` and `kinds`.
    """
    declared: dict[str, DeclaredColumn] = {}
    for given, one in schema.columns.items():
        name, column = table.find(given), one.column
        if name in declared or name == player or name in kinds:
            raise DatasetOptionError(
                f"column {name!r} is declared twice among the schema and the options player and kinds; leave one out"
            )
        note = as_note(column.note).renamed(name)
        declared[name] = replace(one, column=replace(column, name=name, variable=column.variable and name, note=note))
    return declared
