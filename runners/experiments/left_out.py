"""The record of which derivable keys an experiment leaves out. A given key wins even if it equals its default."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from operator import attrgetter
from typing import Any

from ...topology._support.values.mappings import without
from .default_models import AVERAGED_TABLE

DEFAULT_KIND = "default_kind"
"""Replaces `kind` in a written-out section `model` if the user named no model, so that all trials share the default."""

DEFAULT = "default"
"""The `model.kind` that counts as left out."""

AUTO = "auto"
"""The `play.moves` that a forecast replaces. Until then, the key has its general default, which is the cap."""

_KEYS = (
    "play.mode",
    "play.moves",
    "play.samples",
    "play.measure",
    "play.every",
    "gossip.balanced",
    "gossip.encoding",
    "model.kind",
    "model.sender",
    "model.personal.kind",
    "play.measurements",
    "model.personal.curve",
    "model.step.size",
)


@dataclass(frozen=True)
class LeftOut:
    """The keys that an experiment leaves out. They are ignored when two experiments are compared.

    Arguments:
        defaults: the default value of each dotted key that was left out, and that matters to derived settings.
        model: the default model if the experiment names none, even if nothing is derived for it.
        auto_moves: whether `play.moves` is `AUTO`.
    """

    defaults: Mapping[str, Any] = field(default_factory=dict, compare=False)
    model: str | None = field(default=None, compare=False)
    auto_moves: bool = field(default=False, compare=False)

    @staticmethod
    def of(content: Mapping[str, Any], experiment: Any) -> LeftOut:
        """Returns the record for an experiment that was validated from `content`."""
        content = without_default(content)
        defaults = {key: attrgetter(key)(experiment) for key in _KEYS if _lacks(content, key)}
        model = defaults.get("model.kind") if experiment.model.family is None else None
        if model in (None, AVERAGED_TABLE):  # Neither a family nor that default has derived options.
            defaults.pop("model.kind", None)
        return LeftOut(defaults, model, auto_moves=says_auto(content))

    def unchanged_in(self, experiment: object) -> frozenset[str]:
        """Returns the keys that still have their defaults. A copy of the experiment may have replaced some."""
        return frozenset(key for key, default in self.defaults.items() if attrgetter(key)(experiment) == default)


def without_keys(content: Mapping[str, Any], keys: Collection[str]) -> dict[str, Any]:
    """Returns the mapping of a written-out experiment in a form that leaves out the dotted keys again."""
    result = dict(content)
    for key in keys:
        *path, name = key.split(".")
        section = result
        for part in path:
            section[part] = dict(section[part])
            section = section[part]
        value = section.pop(name)
        if key == "model.kind":
            result["model"] = {DEFAULT_KIND: value, **section}
    return result


def says_auto(content: Mapping[str, Any]) -> bool:
    """Returns whether the mapping of an experiment has `play.moves: auto`."""
    play = content.get("play")
    return isinstance(play, Mapping) and play.get("moves") == AUTO


def without_default(content: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the mapping of an experiment without `model.kind: default`."""
    model = content.get("model")
    if not isinstance(model, Mapping) or model.get("kind") != DEFAULT:
        return dict(content)
    return {**content, "model": without(model, "kind")}


def _lacks(content: Any, key: str) -> bool:
    if not isinstance(content, Mapping):
        return False
    name, _, rest = key.partition(".")
    return name not in content or (bool(rest) and _lacks(content[name], rest))
