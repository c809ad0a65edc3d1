"""The record of which derivable keys an experiment leaves out. A given key wins even if it equals its default."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from typing import Any

DEFAULT_MIXTURE = "low-rank-mixture"
"""The default model for arrays."""

DEFAULT_KIND = "default_kind"
"""Replaces `kind` in a written-out section `model` if the user named no model, so that all trials share the default."""

_KEYS = ("play.moves", "play.samples", "gossip.balanced", "gossip.encoding", "model.kind")


@dataclass(frozen=True)
class LeftOut:
    """The default value of each dotted key that was left out. It is ignored when two experiments are compared."""

    defaults: Mapping[str, Any] = field(default_factory=dict, compare=False)

    @staticmethod
    def of(content: Mapping[str, Any], experiment: object) -> "LeftOut":
        """Returns the record for an experiment that was validated from `content`."""
        defaults = {key: _value(experiment, key) for key in _KEYS if _lacks(content, key)}
        if defaults.get("model.kind") != DEFAULT_MIXTURE:  # No other default model has derived options.
            defaults.pop("model.kind", None)
        return LeftOut(defaults)

    def unchanged_in(self, experiment: object) -> frozenset[str]:
        """Returns the keys that still have their defaults. A copy of the experiment may have replaced some."""
        return frozenset(key for key, default in self.defaults.items() if _value(experiment, key) == default)


def without_keys(content: Mapping[str, Any], keys: Collection[str]) -> dict[str, Any]:
    """Returns the mapping of a written-out experiment in a form that leaves out the dotted keys again."""
    result = dict(content)
    for key in keys:
        section, name = key.split(".")
        result[section] = dict(result[section])
        value = result[section].pop(name)
        if key == "model.kind":
            result[section] = {DEFAULT_KIND: value, **result[section]}
    return result


def _lacks(content: Mapping[str, Any], key: str) -> bool:
    section, name = key.split(".")
    given = content.get(section, {})
    return isinstance(given, Mapping) and name not in given


def _value(experiment: object, key: str) -> Any:
    section, name = key.split(".")
    return getattr(getattr(experiment, section), name)
