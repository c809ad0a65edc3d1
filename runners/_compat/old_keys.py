"""The migration of keys that earlier versions used in experiment and study files."""

import logging
from collections.abc import Container, Mapping
from functools import cache
from pathlib import Path
from typing import Any

from ...topology._support.json_text import load_json
from .rule_versions import without_versions

_NEW_KEYS = {
    "changes.file": "changes.files",
    "gossip.keep": "gossip.memory",
    "play.looks": "play.measurements",
}
"""Maps each old key to its current name, which is in the same section."""

_NEW_VALUES = {
    "cluster.placement": {"pack": "default"},
    "model.kind": {"conditionals": "dependency-network"},
}
"""For each experiment key, a mapping from its old values to their current names.

The key `model.players.NAME.kind` uses the entry of `model.kind`.
"""


def renewed(content: Mapping[str, Any]) -> dict[str, Any]:
    """Returns a copy of an experiment's mapping in which old keys and values are replaced by their current names.

    Each replacement logs a warning, once per process. No warning is logged if the file was stored by a run in format 1.

    >>> renewed({"play": {"moves": 10, "measurements": 5}, "model": {"kind": "hvae"}})
    {'play': {'moves': 10, 'measurements': 5}, 'model': {'kind': 'hvae'}}
    """
    whole = is_whole_of_format_1(content)
    current = _renewed(without_versions(content), "", warn=not whole)
    if "variants" in current:
        current["variants"] = renewed_variants(current["variants"], warn=not whole)
    if whole and isinstance(topology := current.get("topology"), dict) and topology.get("directed") is False:
        topology["directed"] = None  # False was the default, and did not override the direction in a GraphML file
    cluster, play = current.get("cluster"), current.get("play")
    elsewhere = not (isinstance(play, dict) and play.get("runner") == "ray")
    if elsewhere and isinstance(cluster, dict) and cluster.get("players_per_actor") == 1:
        # Earlier versions stored their default of 1 even for engines that do not use this key.
        del cluster["players_per_actor"]
    return current


def renewed_variants(variants: Any, *, warn: bool = True) -> Any:
    """Replaces old keys by current ones in the `variants` section of an experiment or study.

    The section maps the name of each variant to its choices, and each choice to its settings.
    """
    if not isinstance(variants, dict):
        return variants
    return {
        name: {choice: renewed_settings(settings, warn=warn) for choice, settings in choices.items()}
        if isinstance(choices, dict)
        else choices
        for name, choices in variants.items()
    }


def renewed_settings(settings: Any, *, warn: bool = True) -> Any:
    """Replaces old keys and values by current ones in a mapping of settings.

    The keys may be dotted or short, and each maps to a value or to a list of values.
    """
    if not isinstance(settings, dict):
        return settings
    return _renewed({_old_key(str(key), value): value for key, value in settings.items()}, "", warn=warn)


def renewed_column(name: Any, varied: Container[str]) -> Any:
    """Returns the current name of a study column that is named after an old experiment key.

    The name changes only if the study varies the key that has replaced the old one.

    >>> renewed_column("play.looks", {"play.measurements"}), renewed_column("trial", {"play.measurements"})
    ('play.measurements', 'trial')
    """
    if name in varied or not isinstance(name, str):
        return name
    new = _NEW_KEYS.get("gossip.keep" if name == "keep" else _old_key(name))
    return new if new in varied else name


def is_whole_of_format_1(content: Mapping[str, Any]) -> bool:
    """Returns whether an experiment was stored by a run or study in the old storage format 1.

    Such an experiment is recognised because it contains all of the keys that have since been renamed.
    """
    sections = (key.split(".") for key in _NEW_KEYS)
    return all(isinstance(content.get(section), dict) and key in content[section] for section, key in sections)


def _old_key(key: str, value: Any = None) -> str:
    """Expands the short form of an old key, and returns any other key unchanged.

    The short key `keep` is ambiguous. It can mean the current key `verifier.keep`, whose value is a fraction, or the
    old key `gossip.keep`. It is read as `gossip.keep` if its value is an integer above 1.
    """
    if key == "keep":
        counts = value if isinstance(value, list) else [value]
        return "gossip.keep" if any(type(count) is int and count > 1 for count in counts) else key
    return next((old for old in _NEW_KEYS if key == old.rpartition(".")[2] and key != "file"), key)


def _renewed(tree: Mapping[str, Any], prefix: str, *, warn: bool) -> dict[str, Any]:
    """Replaces old keys and values by current ones in the section whose dotted key is `prefix`.

    If `warn` is true, each replacement logs a warning.
    """
    current: dict[str, Any] = {}
    for name, value in tree.items():
        key = f"{prefix}{name}"
        if key in _NEW_KEYS:
            name = _NEW_KEYS[key].removeprefix(prefix)
            if warn:
                _tell(f"{key} is called {_NEW_KEYS[key]} now; it is read as that")
        if key == "gossip.keep" and value == 1:
            value = None  # the old default becomes the new default
        elif isinstance(value, list):  # a study varies the key
            value = [_renewed_value(key, each, warn=warn) for each in value]
        else:
            value = _renewed_value(key, value, warn=warn)
        current[name] = _renewed(value, f"{prefix}{name}.", warn=warn) if isinstance(value, dict) else value
    return current


def _renewed_value(key: str, value: Any, *, warn: bool) -> Any:
    if key == "changes.file":
        return _graph_files(value)
    new = _NEW_VALUES.get("model.kind" if key.startswith("model.players.") and key.endswith(".kind") else key, {})
    if not isinstance(value, str) or value not in new:
        return value
    if warn:
        _tell(f"{key}: {value} is {new[value]} now; it is read as that")
    return new[value]


def _graph_files(file: Any) -> list[Any]:
    """Reads the times and graph files from a JSON list of entries such as `{"time": 0, "file": "ring.graphml"}`.

    File names are relative to the folder of the list. If the list cannot be read, it is treated as a single graph file.
    A stored run then still opens, and the error is reported only when the experiment is played.
    """
    if file is None:
        return []
    try:
        entries = load_json(Path(file))
        return [[entry["time"], str(Path(file).parent / entry["file"])] for entry in entries]
    except (OSError, ValueError, LookupError, TypeError):
        return [[0.0, file]]


@cache
def _tell(sentence: str) -> None:
    """Logs a warning once per process."""
    logging.getLogger(__name__).warning("%s", sentence)


def with_steps_of_its_run(content: dict[str, Any]) -> dict[str, Any]:
    """Completes a file that `nashgossip run PATH` wrote before the key `after_play`, with the steps of that command."""
    return {"after_play": ["plots", "leak", "report"], **content}
