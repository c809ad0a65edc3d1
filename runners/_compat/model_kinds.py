"""How 0.5.0 and earlier versions built a user's model. Their stored states fit only a model that is built alike."""

from collections.abc import Collection, Mapping
from typing import Any

from ...games.model_traits import ModelTags
from ..experiments.sections.model.kinds import BLACK_BOXES, ModelKind, find_kind


def find_released_kind(name: str, options: Collection[str]) -> ModelKind:
    """Returns a model kind as `find_kind` does, but a user's class inherits nothing that changes its variables."""
    kind = find_kind(name, options)
    if name in BLACK_BOXES:
        return kind
    return ModelKind(name, kind.model, ModelTags(privacy=kind.tags.privacy), declared=False)


def device_of(kind: str, options: Mapping[str, Any]) -> str | None:
    """Use `find_kind(kind).device(options)`."""
    return find_kind(kind).device(options)
