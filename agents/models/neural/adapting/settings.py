"""Which attributes of a `TorchModel` are its settings, and the keys that compare them."""

from collections.abc import Hashable
from typing import Any

import torch

from .....games import Space
from .....topology._support.values.mappings import without
from .attributes import layer_settings

INTERNAL = {
    "accountant",
    "_mode",
    "_trainer",
    "_private",
    "_settings",
    "_query",
    "_stands_for_others",
    "_requested_device",
    "_row_encoding",
    "_untrained_values",
    "_harmless_paths",
}
"""The attributes of `TorchModel` that are neither settings of a model nor changed by its subclass."""

_CHANGING = {"network", *INTERNAL}
"""The attributes that are ignored when the settings of two models are compared."""

_EXECUTION = {"chunk", "device", "threads"}
"""The attributes that determine how gradients are computed, but not their values."""

_COMPARED = (str, int, float, tuple, type(None), Space, torch.device)
"""The types of attribute values that can be compared to decide whether two models can be stacked."""


def stacking_settings(model: Any) -> Hashable:
    """Returns a key that is equal for models that can be stacked, or None if the model cannot be compared."""
    own = without(vars(model), *_CHANGING)
    if not model._mode.stackable or not all(isinstance(value, _COMPARED) for value in own.values()):
        return None
    shapes = tuple((name, tuple(p.shape), p.requires_grad) for name, p in model.network.named_parameters())
    try:
        settings = tuple(sorted(own.items())), layer_settings(model.network), shapes, model._trainer.pace
        hash(settings)
    except (TypeError, ValueError, RuntimeError):  # an object that cannot be hashed or read
        return None
    return settings


def gradient_settings(model: Any) -> object:
    """Returns the settings that determine the gradients of the private rows, given the weights of the network."""
    own = without(vars(model), *_CHANGING, *_EXECUTION)
    settings = {name: value for name, value in own.items() if isinstance(value, _COMPARED)}
    layers = [(name, type(layer).__name__, layer.extra_repr()) for name, layer in model.network.named_modules()]
    implementation = next(base for base in type(model).__mro__ if not _is_empty(base))
    return implementation.__name__, settings, layers, model._trainer.pace


def _is_empty(model_class: type) -> bool:
    """Returns whether a class has only one base class, and only the members that Python gives to every class."""
    members = [name for name in vars(model_class) if name == "__init__" or not name.startswith(("__", "_abc_"))]
    return not members and len(model_class.__bases__) == 1
