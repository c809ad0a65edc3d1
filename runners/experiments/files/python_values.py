"""Converts settings that are given as Python objects to the values that a file or `--set` would give."""

from collections.abc import Mapping, Sequence
from dataclasses import asdict
from functools import partial
from pathlib import Path
from typing import Any, TypeAlias

import numpy as np
import yaml

from ....games.adversaries import Screen, Trust
from ....topology._support.plugins import reference_to
from ....topology._support.units import Timed
from ...network.durations import Duration
from ..experiment import ExperimentError
from ..sections.section import given
from .item_files import with_item_files
from .object_files import with_object_files
from .plain_yaml import dump_yaml

Settings: TypeAlias = Mapping[str, Any] | Sequence[str]
"""Overrides, as a dictionary such as `{"play.moves": 20}` or as strings such as `"play.moves=20"`."""


def setting_texts(settings: Settings | None) -> list[str]:
    """Returns overrides as strings `key=value`.

    Raises:
        ExperimentError: a value cannot be stored in a file.

    >>> setting_texts({"play.moves": np.int64(20), "topology.arguments": {"n": 4}, "gossip.every": None})
    ['play.moves=20', 'topology.arguments={n: 4}', 'gossip.every=null']
    """
    if not isinstance(settings, Mapping):
        return [settings] if isinstance(settings, str) and settings else list(settings or ())
    texts = []
    for key, value in plain_settings(settings).items():
        try:
            text = dump_yaml(value, default_flow_style=True, width=10**9)
        except yaml.YAMLError:
            raise ExperimentError(
                f"{key} is {value!r:.80}, expected numbers, strings, lists, dictionaries, functions or classes"
            ) from None
        texts.append(f"{key}=" + text.removesuffix("\n...\n").strip())
    return texts


def plain_settings(settings: Mapping[str, Any]) -> dict[str, Any]:
    """Returns an experiment or its overrides as plain values. Objects become files, and plug-ins become names."""
    plain = {}
    for key, value in with_item_files(settings).items():
        plain[key] = plain_content(with_object_files(value, str(key)), key)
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
    if isinstance(value, Path):
        return str(value)
    if not callable(value):
        return value
    named = reference_to(value)
    return named["kind"] if str(key).endswith(".kind") and not named["options"] else plain_content(named)
