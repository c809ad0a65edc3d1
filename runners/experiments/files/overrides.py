"""Overrides of keys with `--set`, and named variants of an experiment."""

import copy
import difflib
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import is_dataclass
from functools import cache, lru_cache
from typing import Any, get_type_hints

import yaml
from pydantic import BaseModel

from ....topology._support.units import is_quantity
from ....topology._support.values.mappings import only
from ..experiment import Experiment, ExperimentError
from ..sections.section import Section
from .inputs import with_names
from .plain_yaml import YamlError, read_yaml

Override = str | tuple[str, Any]
"""A setting, as the text `key=value` of a command, or as the key and the value that a program has given."""

_SYNONYMS = {
    f"{section}.{word}": f"{section}.{key}"
    for section, key in {"topology": "generator", "alpha": "scheme", "data": "source", "model": "kind"}.items()
    for word in ("kind", "type", "name")
}
"""The key that chooses the kind of a section, by the words that users try for it. Spelling would suggest another."""

_REFERENCES = ("rule", "order", "send", "receive", "exchange", "latency", "compute")
"""The keys for which a plain value `NAME` is short for `{kind: NAME}`.

The short form is expanded when a setting adds options to such a key.
"""


def override(content: dict[str, Any], setting: Override) -> None:
    """Applies a setting to an experiment's mapping, in place.

    The key is dotted, as in `play.moves`. Its last part is enough if no other key ends with it.

    Raises:
        ExperimentError: the key is unknown (the nearest is suggested) or ambiguous; see also `setting_value`.
    """
    value = setting_value(setting)
    put_key(content, setting_key(setting), value)


def setting_key(setting: Override) -> str:
    """Returns the key of a setting as it was given."""
    key = setting.partition("=")[0] if isinstance(setting, str) else setting[0]
    return key.strip()


def setting_value(setting: Override) -> Any:
    """Returns a copy of the value of a setting.

    Raises:
        ExperimentError: a text has no `=`, or its value is not valid YAML.
    """
    if not isinstance(setting, str):
        return copy.deepcopy(setting[1])
    key, equals, value = setting.partition("=")
    if not equals:
        raise ExperimentError(f"the setting {setting!r} has no '='; expected key=value, such as play.moves=100")
    try:
        return read_yaml(value, key=key.strip())
    except YamlError as error:
        raise ExperimentError(f"the value of {setting!r:.200} is not YAML: {error}") from None


def override_text(key: str, value: Any) -> str:
    """Formats a key and its value as the setting `key=value` that `override` reads. An object leaves its name."""
    text = yaml.safe_dump(with_names(value), default_flow_style=True, width=10**9, allow_unicode=True)
    return f"{key}=" + text.removesuffix("...\n").strip()


def given_by(settings: Sequence[Override], content: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the nested keys that settings give. Of the experiment's mapping, only the variants are used."""
    return with_settings(only(content, ("variants", "chosen")), settings)


def is_among(key: str, names: Iterable[str]) -> bool:
    """Returns whether a dotted key is set by one of the keys `names`, which may be short, or sections."""
    return any(overlap(key, full_key(name)) for name in names)


@lru_cache(maxsize=1024)
def full_key(key: str) -> str:
    """Expands a short key to its full dotted key."""
    tree: dict[str, Any] = {}
    override(tree, (key, 0))
    return next(iter(dotted_settings(tree)))


def dotted_settings(tree: Mapping[str, Any], prefix: str = "") -> dict[str, Any]:
    """Returns nested settings by their dotted keys. Unlike `flat`, it keeps an empty mapping, which is a value too."""
    settings = {}
    for name, value in tree.items():
        if isinstance(value, Mapping) and value:
            settings.update(dotted_settings(value, f"{prefix}{name}."))
        else:
            settings[f"{prefix}{name}"] = value
    return settings


def overlap(one: str, other: str) -> bool:
    """Returns whether two dotted keys are equal, or one is nested in the other."""
    return f"{one}.".startswith(f"{other}.") or f"{other}.".startswith(f"{one}.")


def with_settings(content: dict[str, Any], settings: Sequence[Override]) -> dict[str, Any]:
    """Returns a copy of an experiment's mapping with the settings applied.

    Choices of variants (`NAME=CHOICE`) are applied first, so that the other settings override them.
    """
    content = copy.deepcopy(content)
    variants = content.get("variants")
    chosen: dict[str, str] = {}
    rest = []
    for setting in settings:
        if isinstance(variants, dict) and (key := setting_key(setting)) in variants:
            text = setting if isinstance(setting, str) else override_text(*setting)
            chosen[key] = text.partition("=")[2].strip().strip("'")  # YAML quotes a name such as '10'.
        else:
            rest.append(setting)
    if chosen:
        _choose(content, chosen)
    for setting in rest:
        override(content, setting)
    return content


def put_key(content: dict[str, Any], key: str, value: Any) -> None:
    """Sets one dotted key in place, and creates the sections above it if they are missing."""
    *sections, last = _full_key(key).split(".")
    place = content
    for section in sections:
        present = place.get(section)
        if section in ("latency", "compute") and (isinstance(present, int | float) or is_quantity(present)):
            place[section] = {"mean": present}
        elif isinstance(present, str) and section == "sites":
            place[section] = {"file": present}
        elif isinstance(present, str) and (section in _REFERENCES or sections[:2] == ["play", "metrics"]):
            place[section] = {"kind": present}
        elif not isinstance(present, dict):
            place[section] = {}
        place = place[section]
    place[last] = value
    if sections == ["data"] and last in ("source", "file", "player"):
        place.pop("sites", None)  # They are those of the former data.


def unknown_key(key: str) -> str:
    """Returns the error message for an unknown key, which suggests the nearest valid key if there is one."""
    if key in _SYNONYMS:
        return f"unknown key {key!r}; did you mean {_SYNONYMS[key]!r}?"
    if key in _keys(Experiment):
        return f"{key} is partly dotted inside a section; write the whole key at the top level, or nest all its parts"
    names = {short: name for name in _keys(Experiment) for short in (name.rsplit(".", 1)[-1], name)}
    near, last = difflib.get_close_matches(key, names, n=1, cutoff=0.4), key.rsplit(".", 1)[-1]
    if key.count(".") == 1 and len(elsewhere := [name for name in _keys(Experiment) if name.endswith(f".{last}")]) == 1:
        near = elsewhere  # the right name in the wrong section
    near = near or difflib.get_close_matches(last, names, n=1, cutoff=0.4)
    hint = f"did you mean {names[near[0]]!r}?" if near else "see docs/reference/experiment-keys.md for the keys"
    return f"unknown key {key!r}; {hint}"


class _Variants(Section):
    """The sections `variants` and `chosen`, which are validated first because they modify the other sections."""

    variants: dict[str, dict[str, dict[str, Any]]]
    chosen: dict[str, str]


def _choose(content: dict[str, Any], chosen: dict[str, str]) -> None:
    """Applies the chosen variants in place, in the order of the file.

    A variant is a named choice among groups of settings: `variants: {scale: {paper: {play.moves: 1000}}}`. A group may
    contain a key of the form `NAME=CHOICE`. The settings under this key apply only if the variant `NAME` is also set to
    `CHOICE`. The section `chosen` only records the choices. Loading a file does not apply them again.
    """
    sections = _Variants(variants=content["variants"], chosen=content.get("chosen") or {})
    variants, all_chosen = sections.variants, sections.chosen | chosen
    for name in sorted(chosen, key=list(variants).index):
        choice, choices = chosen[name], variants[name]
        if choice not in choices:
            raise ExperimentError(f"{name} is {choice!r}, expected one of: {', '.join(choices)}")
        for key, value in _applicable(choices[choice], f"{name}={choice}", variants, all_chosen):
            put_key(content, key, value)
    content["chosen"] = all_chosen


def _applicable(
    group: dict[str, Any], variant: str, names: Collection[str], chosen: dict[str, str]
) -> Iterator[tuple[str, Any]]:
    """Yields the settings of a variant's group whose conditions hold. Conditions can be nested."""
    for key, value in group.items():
        other, equals, wanted = key.partition("=")
        if not equals:
            yield key, value
        elif other not in names:
            raise ExperimentError(f"variant {variant} asks for {key!r}, expected one of: {', '.join(names)}")
        elif not isinstance(value, dict):
            raise ExperimentError(
                f"variant {variant} has {value!r} under {key!r}, expected settings such as {{play.moves: 10}}"
            )
        elif chosen.get(other) == wanted:
            yield from _applicable(value, variant, names, chosen)


def _full_key(key: str) -> str:
    """Expands an abbreviated key, such as `moves`, to its full dotted key. A full key is returned unchanged."""
    keys = _keys(Experiment)
    if key in keys or any(key.startswith(f"{name}.") for name, free in keys.items() if free):
        return key
    ends = [name for name in keys if name.rsplit(".", 1)[-1] == key]
    if len(ends) == 1:
        return ends[0]
    if ends:
        raise ExperimentError(f"key {key!r} could be {' or '.join(ends)}; write one of them")
    raise ExperimentError(unknown_key(key))


@cache
def _keys(section: Any, prefix: str = "") -> dict[str, bool]:
    """Returns all dotted keys of a section, each with a flag that is true if the key takes a free-form mapping."""
    keys: dict[str, bool] = {}
    annotations = get_type_hints(section)
    for name in section.model_fields if issubclass(section, BaseModel) else section.__dataclass_fields__:
        annotation = annotations[name]
        keys[prefix + name] = any(kind in str(annotation) for kind in ("dict", "Mapping", "SizeRange"))
        if isinstance(annotation, type) and (issubclass(annotation, BaseModel) or is_dataclass(annotation)):
            keys |= _keys(annotation, f"{prefix}{name}.")
    return keys
