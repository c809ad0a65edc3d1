"""Converts the Python objects in the dictionary of a study to the values that a file would give."""

from collections.abc import Mapping
from typing import Any

from ...experiments.experiment import Experiment
from ...experiments.files.loading import reloadable_content
from ...experiments.files.python_values import plain_content, plain_settings

_DEPTHS = {"experiment": 0, "set": 0, "vary": 0, "seeds": 0, "variants": 2, "tune": 1}
"""The keys that may hold objects, each with the number of mappings between it and the keys of an experiment."""


def plain_study(content: Mapping[str, Any]) -> dict[str, Any]:
    """Returns a copy of a study in which experiments, data sets, plug-ins and arrays are plain values.

    `measure` is left as it is, because a study metric need not have a name.
    """
    study = {key: _plain(value, _DEPTHS[key]) if key in _DEPTHS else value for key, value in content.items()}
    if isinstance(study.get("experiment"), dict):
        study["experiment"].setdefault("name", "experiment")
    return study


def _plain(value: Any, depth: int) -> Any:
    if isinstance(value, Experiment):
        return reloadable_content(value)
    if not isinstance(value, Mapping):
        return plain_content(value)
    return {key: _plain(inner, depth - 1) for key, inner in value.items()} if depth else plain_settings(value)
