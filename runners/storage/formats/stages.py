"""Converts the options `faithful`, `resample` and `target` of format 11 to the keys of the release and the sender."""

import json
import re
from collections.abc import Callable, Container, Mapping
from dataclasses import dataclass, replace
from math import inf
from typing import Any, final

from ....topology._support.values.mappings import only, without
from ...plain_values import flat

type BaseKind = Callable[[str], str]
"""A function that returns the built-in kind from which a user's kind derives, or else its argument."""

_OLD_OPTIONS = {
    "trees": ("faithful", "resample", "target"),
    "low-rank-mixture": ("faithful", "resample"),
    "text-ngram": ("faithful",),
}

PROTECTING = tuple(_OLD_OPTIONS)
"""The kinds that protected their rows in format 11."""

_STAGES = {
    "faithful": ("release", {True: "public", False: "protected"}),
    "resample": ("sender", {True: "pass-on", False: "generate"}),
}
"""The key and the values that replace each option."""

_DEFAULTS = {"release": None, "sender": "generate"}

_DERIVABLE = (
    *("play.mode", "play.moves", "play.samples", "play.measure", "play.every", "play.measurements"),
    *("gossip.balanced", "gossip.encoding", "model.kind", "model.personal.kind", "model.personal.curve"),
)
"""If an experiment left one of these keys out, `resample` was derived too."""

_SECTION = r"model(?:\.players\.[^.]+)?"
_OPTION = re.compile(rf"({_SECTION})\.(personal\.)?options(?:\.generator\.options)?\.(faithful|resample|target)")


def lacks_stages(experiment: Mapping[str, Any]) -> bool:
    """Returns whether a written-out experiment is older than format 12. It is False if `model` is invalid."""
    model = experiment.get("model")
    if not isinstance(model, dict) or not model.keys().isdisjoint(_DEFAULTS):
        return False
    return all(isinstance(model.get(key), dict) for key in ("options", "players", "personal"))


def has_budget(privacy: Mapping[str, Any]) -> bool:
    """Returns whether any player of a written-out section `privacy` has a finite ε."""
    return any(float(one.get("epsilon", inf)) < inf for one in (privacy, *privacy["players"].values()))


def with_stages(experiment: dict[str, Any], base_kind: BaseKind, *, is_played: bool = False) -> dict[str, Any]:
    """Converts a written-out experiment. The sender stays open if it is still to be derived."""
    old = experiment["model"]
    converter = _Converter.of(old, base_kind)
    model = {"release": None, **converter.model(old)}
    given = [key.rpartition(".")[2] for key in flat(old)]
    is_derived = not flat(experiment).keys() >= set(_DERIVABLE) and "resample" not in given
    if is_played or not is_derived:
        model.setdefault("sender", "generate")
    has_both = (model["release"], model.get("sender")) == ("public", "pass-on")
    if has_both and base_kind(converter.kind) == "low-rank-mixture" and not has_budget(experiment["privacy"]):
        model["sender"] = "generate"  # `resample` had no effect.
    return experiment | {"model": model, "variants": converter.variants(experiment["variants"])}


def study_with_stages(study: dict[str, Any], base_kind: BaseKind) -> dict[str, Any]:
    """Converts a study whose experiment is written out."""
    converter = _Converter.of(study["experiment"]["model"], base_kind)
    settings = study.get("set") or {}
    if (kinds := _protecting_kinds(study)) and base_kind(converter.kind) not in PROTECTING:
        converter = converter.after({"model.kind": kinds[0]})  # The options refer to a kind that the study chooses.
    converter = converter.after(settings)
    variants = converter.variants(study.get("variants") or {})
    vary = {}
    changed = set()
    for key, values in (study.get("vary") or {}).items():
        groups = [converter.settings({key: value}) for value in values] if isinstance(values, list) else []
        if all(group == {key: value} for group, value in zip(groups, values, strict=False)):
            vary[key] = values
            continue
        changed.add(key)
        if (stage := _stage_key(key)) is not None:
            vary[stage] = [group[stage] for group in groups]
        else:  # A value now takes several keys, or none, so each becomes a variant.
            vary[key] = list(map(_choice_name, values))
            variants[key] = dict(zip(vary[key], groups, strict=True))

    converted = {key: _with_varied(value, changed) for key, value in without(study, "experiment", "set").items()}
    converted |= {"set": converter.settings(settings), "vary": vary, "variants": variants}
    if tune := study.get("tune"):
        candidates = {name: list(map(converter.settings, ones)) for name, ones in tune["candidates"].items()}
        converted["tune"] |= {"set": converter.settings(tune["set"]), "candidates": candidates}
    return converted | {"experiment": with_stages(study["experiment"], base_kind)}


def row_with_stages(row: Mapping[str, Any], varied: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the row of a trial with the keys and values that its converted study varies and derives."""
    converted: dict[str, Any] = {}
    for key, value in row.items():
        choices = varied.get(key, ())
        is_variant = isinstance(choices, list) and value not in choices and _choice_name(value) in choices
        is_moved = key not in varied and _stage_key(key) in varied
        converted |= _with_varied({key: value}, {key}) if is_variant or is_moved else {key: value}
    if isinstance(derived := row.get("derived_settings"), str):
        derived = re.sub(r"model\.options\.target=[^=]*, (?=model\.options\.resample=true)", "", derived)
        converted["derived_settings"] = derived.replace(".options.resample=true", ".sender=pass-on")
    return converted


def current_candidate(settings: dict[str, Any], offered: Container[Any], base_kind: BaseKind) -> dict[str, Any]:
    """Returns the stored settings of a tuning candidate in the form in which its converted study has `offered` them."""
    if settings in offered:
        return settings
    for resets in ((), ("release",), ("sender",), ("release", "sender")):
        converted = _Converter({"model": "trees"}, only(_DEFAULTS, resets), base_kind).settings(settings)
        if converted in offered:
            return converted
    return settings


@final
@dataclass(frozen=True)
class _Converter:
    """Converts sections and settings.

    Arguments:
        kinds: the generator by the dotted key of its section. Options refer to it unless they come with a kind.
        resets: the defaults of the stages that the common options give. Settings that replace all options restore them.
    """

    kinds: Mapping[str, str]
    resets: Mapping[str, Any]
    base_kind: BaseKind

    @staticmethod
    def of(model: Mapping[str, Any], base_kind: BaseKind) -> _Converter:
        kind = str(model.get("kind", model.get("default_kind")))
        kinds = {f"model.players.{name}": str(one["kind"]) for name, one in model["players"].items() if "kind" in one}
        stages = _Converter({}, {}, base_kind).options(kind, model["options"])[1]
        return _Converter({"model": kind, **kinds}, only(_DEFAULTS, stages), base_kind)

    @property
    def kind(self) -> str:
        return self.kinds["model"]

    def after(self, settings: Mapping[str, Any]) -> _Converter:
        """Returns the converter for the generators that these settings choose."""
        chosen = {key.removesuffix(".kind"): str(kind) for key, kind in settings.items() if key.endswith(".kind")}
        return replace(self, kinds={**self.kinds, **chosen})

    def variants(self, variants: Mapping[str, Any]) -> dict[str, Any]:
        return {name: {key: self.settings(one) for key, one in choices.items()} for name, choices in variants.items()}

    def settings(self, settings: Mapping[str, Any]) -> dict[str, Any]:
        """Converts values by dotted key."""
        converter = self.after(settings)
        converted: dict[str, Any] = {}
        for key, value in settings.items():
            converted |= converter._setting(key, value)
        return converted

    def model(self, model: Mapping[str, Any]) -> dict[str, Any]:
        """Converts a section `model`. The stages apply to all kinds, whereas only the common kind inherited options."""
        kind = str(model.get("kind", model.get("default_kind", self.kind)))
        converted = self._entry(model, kind)
        if isinstance(model.get("players"), dict):
            resets = {key: default for key, default in _DEFAULTS.items() if converted.get(key, default) != default}
            converted["players"] = _Converter({"model": kind}, resets, self.base_kind)._entries(model["players"])
        return converted

    def options(self, kind: str, options: Mapping[str, Any]) -> tuple[dict[str, Any], dict[str, Any]]:
        """Returns the options that remain, and the stages that replace the others."""
        old = []
        if options.keys() & _OLD_OPTIONS["trees"]:  # Finding the base of a user's kind imports its module.
            old = list(only(options, _OLD_OPTIONS.get(self.base_kind(kind), ())))
        kept = without(options, *old)
        stages = {_STAGES[name][0]: _STAGES[name][1][bool(options[name])] for name in old if name in _STAGES}
        second = options.get("generator")
        if isinstance(second, dict) and "kind" in second:  # Only this model sends rows.
            own, stages = self.options(str(second["kind"]), second.get("options") or {})
            if second.get("options"):
                kept["generator"] = second | {"options": own}
        return kept, stages

    def _setting(self, key: str, value: Any) -> dict[str, Any]:
        if match := _OPTION.fullmatch(key):
            section, is_personal, option = match.groups()
            is_nested = is_personal or ".generator." in key  # Its kind is not that of the section.
            if not is_nested and self.options(self.kinds.get(section, self.kind), {option: value})[0]:
                return {key: value}
            if is_personal or option not in _STAGES:
                return {}
            stage, values = _STAGES[option]
            return {f"{section}.{stage}": values[bool(value)]}
        if not isinstance(value, dict):
            return {key: value}
        if "=" in key:
            return {key: self.settings(value)}
        if key == "model":
            return {key: self.model(value)}
        if key == "model.players":
            return {key: self._entries(value)}
        if re.fullmatch(_SECTION, key):
            return {key: self._entries({key: value})[key]}
        if match := re.fullmatch(rf"({_SECTION})\.options", key):
            options, stages = self.options(self.kinds.get(match[1], self.kind), value)
            if match[1] == "model":
                stages = {**self.resets, **stages}
            return {key: options, **{f"{match[1]}.{stage}": one for stage, one in stages.items()}}
        return {key: value}

    def _entries(self, players: Mapping[str, Any]) -> dict[str, Any]:
        entries = {}
        for name, entry in players.items():
            kind = str(entry.get("kind", self.kind))
            entries[name] = {**({} if kind == self.kind else self.resets), **self._entry(entry, kind)}
        return entries

    def _entry(self, entry: Mapping[str, Any], kind: str) -> dict[str, Any]:
        converted = dict(entry)
        if isinstance(entry.get("options"), dict):
            converted["options"], stages = self.options(kind, entry["options"])
            converted |= stages
        personal = entry.get("personal")
        if isinstance(personal, dict) and isinstance(personal.get("options"), dict):  # It has no stages.
            own_kind = personal.get("kind")
            options = self.options(kind if own_kind in (None, "same") else str(own_kind), personal["options"])[0]
            converted["personal"] = personal | {"options": options}
        return converted


def _protecting_kinds(study: Mapping[str, Any]) -> list[str]:
    """Returns the kinds of `PROTECTING` that a study varies, or that its variants choose."""
    choices = flat({"vary": study.get("vary") or {}, "variants": study["experiment"]["variants"]})
    named = [value for key, value in choices.items() if key.endswith(".model.kind")]
    return [kind for kind in PROTECTING if any(kind in (one if isinstance(one, list) else [one]) for one in named)]


def _stage_key(key: str) -> str | None:
    """Returns the dotted key of the stage that replaces the dotted key of an option, if there is one."""
    match = _OPTION.fullmatch(key)
    if match is None or match[2] or match[3] not in _STAGES:
        return None
    return f"{match[1]}.{_STAGES[match[3]][0]}"


def _with_varied(value: Any, changed: set[str]) -> Any:
    """Replaces the `changed` varied keys, and their values, in a row or in the figures and selections of a study."""
    if isinstance(value, list):
        return [_with_varied(inner, changed) for inner in value]
    if not isinstance(value, dict):
        return (_stage_key(value) or value) if isinstance(value, str) and value in changed else value
    converted: dict[str, Any] = {}
    for key, inner in value.items():
        if key in changed:
            converted[_stage_key(key) or key] = _varied_value(key, inner)
        else:
            converted[key] = _with_varied(inner, changed)
    return converted


def _varied_value(key: str, value: Any) -> Any:
    if isinstance(value, list):
        return [_varied_value(key, one) for one in value]
    if _stage_key(key) is None:
        return _choice_name(value)
    return _STAGES[key.rpartition(".")[2]][1][bool(value)]


def _choice_name(value: Any) -> str:
    return json.dumps(value, sort_keys=True).replace('"', "")
