"""How earlier versions built a user's model. Their stored states fit only a model that is built alike."""

from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import Any

from ...agents import SynthesizerModel
from ...games.model_traits import ModelTags
from ..experiments.sections.model.kinds import BLACK_BOXES, KindFinder, ModelKind, find_kind


def find_released_kind(name: str, options: Collection[str]) -> ModelKind:
    """Returns a model kind as 0.5.0 did, in which a user's class inherits nothing that changes its variables."""
    kind = find_kind(name, options)
    if name in BLACK_BOXES:
        return kind
    return ModelKind(name, kind.model, ModelTags(privacy=kind.tags.privacy), declared=False)


def find_unscaled_kind(find: KindFinder, name: str, options: Collection[str]) -> ModelKind:
    """Returns a model kind as 0.8.0 did, in which a synthesizer receives the values of the game."""
    kind = find(name, options)
    has_converter = getattr(kind.build, "__func__", None) is vars(SynthesizerModel)["from_options"].__func__
    switch = "standardise" if has_converter else "_standardise"
    return replace(kind, defaults={switch: False}) if switch in kind.parameters else kind


def find_former_module_kind(find: KindFinder, name: str, options: Collection[str]) -> ModelKind:
    """Returns a model kind as 0.9.0 did, in which a torch module has the scales and schedules of that version."""
    kind = find(name, options)
    if not hasattr(kind.model, "_builds_module"):
        return kind
    from ...agents._compat.module_training import former_module_model

    former = {"clusters": 1} if name == "flow-matching" else {}
    return replace(kind, defaults={**kind.defaults, **former, "_adapter": former_module_model})


def device_of(kind: str, options: Mapping[str, Any]) -> str | None:
    """Use `find_kind(kind).device(options)`."""
    return find_kind(kind).device(options)
