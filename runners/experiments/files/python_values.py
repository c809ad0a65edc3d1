"""Converts settings that are given as Python objects to the values that an experiment holds."""

from collections.abc import Mapping, Sequence
from dataclasses import asdict
from datetime import date
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np

from ....games.adversaries import Screen, Trust
from ....topology._support.input_files import require_shallow
from ....topology._support.plugins import reference_to
from ....topology._support.units import Timed
from ...network.durations import Duration
from ..experiment import ExperimentError
from ..sections.section import given
from .data_objects import with_data_objects
from .key_patterns import leaves
from .objects import with_objects
from .overrides import Override

Settings = Mapping[str, Any] | Sequence[Override]
"""Overrides, as a dictionary such as `{"play.moves": 20}` or as strings such as `"play.moves=20"`."""


def overrides_of(settings: Settings | None) -> list[Override]:
    """Returns settings as a list. Those of a dictionary become pairs of a key and a plain value.

    Raises:
        ExperimentError: a value cannot be stored with a run.

    >>> overrides_of({"play.moves": np.int64(20), "topology.arguments": {"n": (3, 4)}})
    [('play.moves', 20), ('topology.arguments', {'n': [3, 4]})]
    """
    if not isinstance(settings, Mapping):
        return [settings] if isinstance(settings, str) and settings else list(settings or ())
    pairs = [(str(key), value) for key, value in plain_settings(settings).items()]
    for key, value in pairs:
        if not all(isinstance(leaf, str | int | float | None) for leaf in leaves(value)):
            raise ExperimentError(
                f"{key} is {value!r:.80}, expected numbers, strings, lists, dictionaries, functions or classes"
            )
    return list(pairs)


def plain_settings(settings: Mapping[str, Any]) -> dict[str, Any]:
    """Returns an experiment or its overrides with plain values. Data and graphs become `Given`, and plug-ins names."""
    require_shallow(settings, "the dictionary of settings", most_values=None)  # It may hold the rows of data sets.
    plain = {}
    for key, value in with_data_objects(settings).items():
        plain[key] = plain_content(with_objects(value, str(key)), key)
        if isinstance(value, partial) and str(key).endswith(".kind") and value.keywords:
            # The arguments of the partial function are the options beside that key.
            reference = plain[key]
            plain[key] = reference["kind"]
            for name, option in reference["options"].items():
                plain[f"{key.removesuffix('kind')}options.{name}"] = option
    return plain


def plain_content(value: Any, key: object = "") -> Any:
    """Returns a copy of a dictionary of settings with the types that a YAML file would give.

    Plug-ins become references by name, so that the experiment can be stored and resumed. `key` is the key
    of the value. A key such as `model.kind` takes the name alone.

    Raises:
        ValueError: a plug-in cannot be stored; see `topology._support.plugins.reference_to`.
    """
    if isinstance(value, Duration):
        mean = {"mean": value.mean} if isinstance(value.mean, Timed) else {}
        value = value.kind if callable(value.kind) else {**given(value), **mean, "kind": value.kind}
    if isinstance(value, Timed):
        return f"{value} s"
    if isinstance(value, Screen | Trust):
        return {"kind": type(value).__name__.lower(), "options": asdict(value)}
    if isinstance(value, Mapping) and callable(value.get("kind")):
        named = reference_to(value["kind"])
        value = {**value, "kind": named["kind"], "options": {**named["options"], **(value.get("options") or {})}}
    if isinstance(value, Mapping):
        return {k.item() if isinstance(k, np.generic) else k: plain_content(inner, k) for k, inner in value.items()}
    if isinstance(value, list | tuple | range):
        return [plain_content(inner, key) for inner in value]
    if hasattr(type(value), "tolist"):  # arrays, their scalars, and tensors
        return value.tolist()
    if isinstance(value, Path | date):
        return str(value)
    if not callable(value):
        return value
    named = reference_to(value)
    return named["kind"] if str(key).endswith(".kind") and not named["options"] else plain_content(named)
