"""Lists the settings of its experiment that a study gives in any of its sections."""

from collections.abc import Container, Iterable, Iterator, Mapping
from contextlib import suppress
from typing import Any, NamedTuple

from ...experiments.experiment import ExperimentError
from ...experiments.files.overrides import put_key


class Setting(NamedTuple):
    """One value of an experiment key. `place` is the section of the study that gives it, such as `vary`."""

    place: str
    key: str
    value: Any

    @property
    def nested(self) -> dict[str, Any]:
        """The setting as the mapping of an experiment. It is empty if the key is unknown."""
        content: dict[str, Any] = {}
        with suppress(ExperimentError):
            put_key(content, self.key, self.value)
        return content


def experiment_settings(study: Mapping[str, Any], variant_names: Container[str]) -> list[Setting]:
    """Returns the settings in the mapping of a valid study, except for choices of variants.

    A varied key has one setting for each listed value. Values that are drawn from a range are left out.
    """
    settings = [Setting("set", key, value) for key, value in study["set"].items()]
    for key, values in study["vary"].items():
        listed = values if isinstance(values, list) else values.get("choice")
        if isinstance(listed, list):
            settings += [Setting("vary", key, value) for value in listed]
    if tune := study["tune"]:
        for options in (tune["set"], *(one for group in tune["candidates"].values() for one in group)):
            settings += [Setting("tune", key, value) for key, value in options.items()]
    settings = [one for one in settings if one.key not in variant_names]
    for name, choices in study["variants"].items():
        for choice, group in choices.items():
            settings += [Setting(f"variants.{name}.{choice}", key, value) for key, value in variant_settings(group)]
    return settings


def first_graph(settings: Iterable[Setting]) -> dict[str, Any] | None:
    """Returns a section `topology` with the first file, or the first generator and its size, that the settings name."""
    section: dict[str, Any] = {}
    for one in settings:
        if isinstance(given := one.nested.get("topology"), dict):
            section = given | section
    if section.get("file") is not None:
        return {"file": section["file"]}
    if section.get("generator") is None:
        return None
    arguments = section.get("arguments")
    size = {"n": arguments["n"]} if isinstance(arguments, dict) and "n" in arguments else {}
    return {"generator": section["generator"], "arguments": size}


def variant_settings(group: Mapping[str, Any], conditions: Container[str] | None = None) -> Iterator[tuple[str, Any]]:
    """Yields the keys and values that a variant sets under these conditions, or under any if they are None."""
    for key, value in group.items():
        if "=" not in str(key):
            yield str(key), value
        elif isinstance(value, Mapping) and (conditions is None or key in conditions):
            yield from variant_settings(value, conditions)
