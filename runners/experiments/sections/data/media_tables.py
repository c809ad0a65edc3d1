"""Finds out what the tables of an experiment hold, for the choice of its default models."""

from collections.abc import Mapping
from typing import Any

from .....games.data.preprocessing.columns.columns import key_of
from .....games.data.readers.file_types import media_columns
from .....games.data.readers.tables.table import cells_of
from .keys import DataSection


def table_forms(data: Mapping[str, Any]) -> dict[str, str]:
    """Returns the form of each table in the section `data`, which is not validated yet, by its entry in `players`.

    The form is `table` for ordinary columns, `texts` for one column of texts without an encoder, `files` for columns of
    paths, and `mixed` otherwise. `data.file` has the entry `default`. The result is empty if the driver may not read
    the tables.
    """
    try:
        section = DataSection.model_validate(data)
        if section.where == "players":
            return {}
        common = section.model_dump(include={"source", "label"})
        if section.source == "table":
            common |= section.model_dump(include={"file", "player", "columns", "drop"}) | section.options
        entries = {name: common | own for name, own in {"default": {}, **section.players}.items()}
        tables = {name: own for name, own in entries.items() if own["source"] == "table" and own.get("file")}
        return {name: _form(own, section.encoders | own.get("encoders", {})) for name, own in tables.items()}
    except (TypeError, ValueError):  # Validation and the loaders report these errors, with their context.
        return {}


def _form(options: Mapping[str, Any], encoders: Mapping[str, Any]) -> str:
    table = cells_of({**options, "schema": None})
    names = [*table.frame, *table.arrays]
    excluded = [options["label"] or "label", options.get("player") or "", *options.get("drop", ())]
    kept = set(map(key_of, options.get("columns") or names)) - set(map(key_of, excluded))
    features = [name for name in names if key_of(name) in kept]
    if any(name in table.arrays for name in features):
        return "mixed"
    media = media_columns(table, features, dict.fromkeys(encoders))
    if not media:
        return "table"
    if len(features) == 1 and media == {features[0]: "text"} and encoders[features[0]] is None:
        return "texts"
    return "files" if len(media) == len(features) else "mixed"
