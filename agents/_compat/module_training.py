"""How 0.9.0 trained a plain torch module. Its stored runs and studies continue in that way."""

from typing import Any

from ...games import Space
from ..models.neural.modules.model import ModuleModel


def former_module_model(space: Space, module: Any, **arguments: Any) -> ModuleModel:
    """Returns a `ModuleModel` whose learning rate starts anew in each move, however short."""
    model = ModuleModel(space, module, **arguments)
    model._schedule.long_move = 1
    return model
