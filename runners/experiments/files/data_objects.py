"""Converts the data objects in the section `data` of an experiment to tables and arrays, which are `Given` inputs."""

import re
from collections.abc import Collection, Mapping
from dataclasses import dataclass, replace
from typing import Any

from ....games.data.coding import ColumnOrders, common_numbering, numbered_alike, renumbered
from ....games.data.dataset import has_items
from ....games.data.hugging_face import class_names, is_hugging_face
from ....games.data.python_data import (
    arrays_of_parts,
    column_orders,
    frame_of,
    has_columns,
    is_data,
    is_table,
    named_parts,
    needs_table,
    person_levels,
    table_of_parts,
    with_levels,
)
from ....games.data.readers.arrays.items import class_numbers, published_classes, require_same_numbers
from ..experiment import ExperimentError
from ..sections.data.loading import as_experiment_errors
from .objects import given_arrays, given_table, lists_files

_UNNAMED = object()
"""The label of an experiment without the key `data.label`. None states that there is no label."""

_ROLES = ("label", "player", "group")
"""The keys of `data` that name a column. They apply to the objects in all its sections."""

_OWN_KEYS = (*_ROLES, "source")
"""The keys that apply to an object beside them."""

_DATA = r"data(\.players\.[^.]+)?"
_SECTION = re.compile(rf"data\.players|{_DATA}(\.test|\.options)?")
_SOURCE_KEY = re.compile(rf"{_DATA}\.(source|test)")
_FILE_KEY = re.compile(rf"{_DATA}(\.test|\.options)?\.file")


@dataclass(frozen=True)
class Training:
    """What is known of the training rows, on which the conversion of an object depends.

    Arguments:
        label, player, group, source: the values of these keys of `data`.
        orders: the columns of the frames that stand for arrays.
        classes: the label of each class name, if the rows come from `Dataset`s that publish the names.
        persons: the levels of their indices that identify individuals.
    """

    label: Any = _UNNAMED
    player: Any = None
    group: Any = None
    source: Any = None
    orders: ColumnOrders = ()
    classes: Mapping[str, int] | None = None
    persons: frozenset[str] = frozenset()

    @property
    def label_name(self) -> str:
        """The name that the second part of a pair gets."""
        return self.label if isinstance(self.label, str) else "label"


def with_data_objects(content: Mapping[str, Any], training: Training | None = None) -> dict[str, Any]:
    """Returns an experiment's mapping with `Given` inputs for the objects in `data` and in its entries of players.

    `training` describes training rows that were given apart from the mapping.
    """
    training = training or Training()
    if isinstance(data := content.get("data"), Mapping):
        content = {**content, "data": _with_common_source(data)}
        training = replace(training, classes=_numbering_of_sources(data) or training.classes)
    return _with_files(content, "", _with_keys(training, content, "data.", _ROLES))


@as_experiment_errors()
def given_rows(data: Any, training: Training, *, as_table: bool) -> tuple[dict[str, Any], Training]:
    """Returns the keys of `data` that hold some rows, and what test rows need to know of them.

    A frame that an array cannot represent is a table even without `as_table`.
    """
    name = training.label_name
    parts = named_parts(data, name, tabular=as_table)
    is_joined = as_table or (training.source != "npz" and needs_table(parts, name))
    training = replace(training, persons=training.persons | person_levels(parts))
    parts = with_levels(parts, training.persons)
    rows = table_of_parts(parts, name) if is_joined else arrays_of_parts(parts, training.orders)
    keys: dict[str, Any] = _default_label(data, rows) if training.label is _UNNAMED else {}
    label = keys.get("label", training.label)
    if is_joined:
        is_text = set(rows) - {label} - training.persons == {"text"}  # A table would drop free text.
        keys = {"source": "text" if is_text else "table", "file": given_table(rows), **keys}
        return keys, replace(training, source="table")

    classes = class_numbers(data, rows[label]) if label in rows else None
    if classes is not None and training.classes is not None:
        rows[label] = in_numbering(rows[label], classes, training.classes)
    orders = training.orders or column_orders(parts)  # Test rows have been put in the order of the training rows.
    title = type(data).__name__ if has_items(data) else "arrays"
    keys = {"source": "npz", "file": given_arrays(rows, orders, title), **keys}
    return keys, replace(training, label=label, source="npz", orders=orders, classes=training.classes or classes)


def in_numbering(labels: Any, own: Mapping[str, int], classes: Mapping[str, int]) -> Any:
    """Translates labels from their `own` numbering to the `classes` of the training rows, if these have all."""
    if own.keys() <= classes.keys() and not numbered_alike([classes, own]):
        return renumbered(labels, own, classes)
    require_same_numbers("data.source and data.test", [classes, own])
    return labels


def _numbering_of_sources(data: Mapping[str, Any]) -> Mapping[str, int]:
    """Returns the `common_numbering` of the `Dataset`s on which the players train. A table names its own classes."""
    players = data.get("players")
    sections = [data, *players.values()] if isinstance(players, Mapping) else [data]
    sources = [section.get(key) for section in sections if isinstance(section, Mapping) for key in ("source", "file")]
    numberings = [published_classes(source) for source in sources if is_data(source) and not is_table(source)]
    return common_numbering(numberings, data.get("classes"))


def _with_keys(training: Training, section: Mapping[str, Any], stem: str, names: Collection[str]) -> Training:
    return replace(training, **{name: section[stem + name] for name in names if stem + name in section})


def _with_common_source(data: Mapping[str, Any]) -> Mapping[str, Any]:
    """If each player's source is a table, makes them files of one source, so that they share categories and scales."""
    players = data.get("players")
    if not isinstance(players, Mapping) or not players or str(data.get("source", "table")) != "table":
        return data
    if not all(isinstance(entry, Mapping) and is_table(entry.get("source")) for entry in players.values()):
        return data
    entries = {name: dict(entry) for name, entry in players.items()}
    for entry in entries.values():
        entry["file"] = entry.pop("source")
    return {**data, "source": "table", "players": entries}


def _with_files(section: Mapping[str, Any], prefix: str, training: Training) -> dict[str, Any]:
    """Converts the keys of a section, which may be dotted. `prefix` is the section's own key, followed by a dot."""
    keys = dict(section)
    for name in section:
        # The name of a player may contain a dot.
        key = prefix + ("*" if prefix == "data.players." else str(name))
        if _SOURCE_KEY.fullmatch(key):
            stem = name.removesuffix("source").removesuffix("test")
            own = _with_keys(training, keys, stem, _OWN_KEYS)
            files = _file_keys(own, keys.get(f"{stem}test"), of_player=key.startswith("data.players."))
            keys |= {stem + inner: value for inner, value in files.items()}
        value = keys[name]
        if _FILE_KEY.fullmatch(key) and is_data(value) and not lists_files(value):
            own = _with_keys(training, keys, name.removesuffix("file"), _OWN_KEYS)
            keys[name] = given_rows(value, own, as_table=is_table(value) or own.source == "table")[0]["file"]
        if _SECTION.fullmatch(key) and isinstance(value, Mapping):
            inherited = _with_keys(training, value, "", _ROLES) if key == "data" else training
            keys[name] = _with_files(value, f"{key}.", inherited)
    return keys


def _file_keys(training: Training, test: Any, *, of_player: bool) -> dict[str, Any]:
    """Converts the objects in `data.source` and `data.test`, and returns the keys of `data` that replace them."""
    keys: dict[str, Any] = {}
    source = training.source
    if is_data(source):
        # In `data.source`, a frame of numbers is the array `x`, unless a key names one of its columns.
        roles = (training.label, training.player, training.group)
        as_table = is_table(source) and (
            of_player or is_hugging_face(source) or any(name in roles for name in frame_of(source))
        )
        keys, training = given_rows(source, replace(training, source=None), as_table=as_table)
    if is_data(test):
        if training.source not in ("table", "npz", None):
            raise ExperimentError("data.test is a frame, a set of arrays or a Dataset, so data.source must be one too")
        as_table = training.source == "table" or (training.source is None and has_columns(test))
        keys["test"] = {"file": given_rows(test, training, as_table=as_table)[0]["file"]}
    return keys


def _default_label(source: Any, names: Collection[str]) -> dict[str, str]:
    """Returns the key `label` for the variable of that name, or else for the only `ClassLabel`, if there is one."""
    if "label" in names:
        return {"label": "label"}
    candidates = [name for name in class_names(source) if name in names] if is_hugging_face(source) else []
    return {"label": candidates[0]} if len(candidates) == 1 else {}
