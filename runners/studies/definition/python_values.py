"""Converts the Python objects in the dictionary of a study to the values that a file would give."""

from collections.abc import Mapping
from typing import Any

import networkx as nx

from ....games.data.python_data import has_rows
from ...experiments.experiment import Experiment
from ...experiments.files.loading import reloadable_content
from ...experiments.files.python_values import plain_content, plain_settings
from ...plain_values import flat
from .graph_choices import distinct_names

_DEPTHS = {"experiment": 0, "set": 0, "vary": 0, "exclude": 0, "seeds": 0, "variants": 2, "tune": 1}
"""The keys that may hold objects, each with the number of mappings between it and the keys of an experiment."""

_OBJECT_KEYS = ("topology", "topology.file", "data", "data.source", "data.file")
"""The varied keys whose values may be graphs or data sets."""

_SECTION_KEYS = frozenset({"generator", "source", "file"})


def plain_study(content: Mapping[str, Any]) -> dict[str, Any]:
    """Returns a copy of a study in which experiments, graphs, data sets, models and plug-ins are plain values.

    `measure` is left as it is, because a study metric need not have a name.
    """
    content = _with_object_variants(content)
    study = {key: _plain(value, _DEPTHS[key]) if key in _DEPTHS else value for key, value in content.items()}
    if isinstance(study.get("experiment"), dict):
        study["experiment"].setdefault("name", "experiment")
    return study


def _with_object_variants(study: Mapping[str, Any]) -> Mapping[str, Any]:
    """Turns each varied list of graphs or data sets into a variant with the name of its key.

    One data set determines several keys, and tables should show short labels instead of names with hashes.
    """
    vary = study.get("vary")
    variants = study.get("variants", {})
    if not isinstance(vary, Mapping) or not isinstance(variants, Mapping):
        return study  # Validation reports a wrong type.
    added = {}
    for key in _OBJECT_KEYS:
        values = vary.get(key)
        if isinstance(values, list | tuple) and _holds_object(values):
            shared = _data_label(study) if key == "data.source" else {}
            names = distinct_names(list(map(_name, values)))
            added[key] = {name: {key: value, **shared} for name, value in zip(names, values, strict=True)}
    labels = {key: list(choices) for key, choices in added.items()}
    return {**study, "variants": {**added, **variants}, "vary": {**vary, **labels}}


def _data_label(study: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the setting `data.label` of a study's dictionaries, on which the conversion of a data set depends."""
    for settings in (study.get("set"), study.get("experiment")):
        if isinstance(settings, Mapping) and "data.label" in (keys := flat(settings)):
            return {"data.label": keys["data.label"]}
    return {}


def _holds_object(value: Any) -> bool:
    if isinstance(value, Mapping):
        is_section = not _SECTION_KEYS.isdisjoint(value)  # Its options may be arrays too, which are no data.
        return any(_holds_object(inner) for key, inner in value.items() if key in _SECTION_KEYS or not is_section)
    if isinstance(value, list | tuple):
        return any(map(_holds_object, value))
    return isinstance(value, nx.Graph) or has_rows(value)


def _name(value: Any) -> str:
    if isinstance(value, nx.Graph):
        return str(value.name).strip("' ") or "graph"  # A choice of a variant loses these characters at its ends.
    if isinstance(value, Mapping):
        return _name(value.get("generator", value.get("file", value.get("source"))))
    return value if isinstance(value, str) else "data set"


def _plain(value: Any, depth: int) -> Any:
    if isinstance(value, Experiment):
        return reloadable_content(value)
    if not isinstance(value, Mapping):
        return plain_content(value)
    return {key: _plain(inner, depth - 1) for key, inner in value.items()} if depth else plain_settings(value)
