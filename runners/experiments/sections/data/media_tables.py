"""Finds out whether the tables of an experiment list images or recordings, for the choice of its default model."""

from collections.abc import Mapping
from typing import Any

from .....games.data.preprocessing.columns.columns import key_of
from .....games.data.readers.media.images import medium_of_paths
from .....games.data.readers.tables.cells import read_cells
from .keys import DataSection


def lists_only_media(data: Mapping[str, Any]) -> bool:
    """Returns whether all features in the tables of the section `data`, which is not validated yet, are files.

    Any other column may be categorical, which the default model of images refuses.

    With `data.where: players`, the driver may not read the tables, so the result is False.
    """
    try:
        section = DataSection.model_validate(data)
        if not section.separate or section.where == "players":
            return False
        tables = _tables(section)
        return bool(tables) and all(map(_lists_media, tables))
    except (TypeError, ValueError):  # Validation and the loaders report these errors, with their context.
        return False


def _tables(section: DataSection) -> list[dict[str, Any]]:
    """Returns the options of each table that the section names."""
    common = {"source": section.source, "label": section.label}
    if section.source == "table":
        common |= section.model_dump(include={"file", "player", "columns", "drop"}) | section.options
    entries = [common, *({**common, **own} for own in section.players.values())]
    return [options for options in entries if options["source"] == "table" and options.get("file")]


def _lists_media(options: Mapping[str, Any]) -> bool:
    table = read_cells(options["file"], **{key: options.get(key) for key in ("header", "encoding", "sheet", "decimal")})
    kept = set(map(table.find, options.get("columns") or table.frame.columns))
    dropped = set(map(table.find, options.get("drop", ())))
    roles = {key_of(str(name)) for name in (options["label"] or "label", options.get("player")) if name}
    features = [name for name in kept - dropped if key_of(name) not in roles]
    return bool(features) and all(medium_of_paths(table.frame[name]) for name in features)
