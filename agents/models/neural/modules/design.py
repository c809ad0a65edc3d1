"""All that the copies of one player's module have in common."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

import torch
from torch import Tensor, nn

from .....topology._support.values.mappings import only
from ..adapting.copying import copy_network
from .contract import constructor_parameters


@dataclass(frozen=True, slots=True, kw_only=True)
class Design:
    """How a module is built and called.

    Arguments:
        module: the class of the module, or a module, which is copied.
        known: the values that a constructor gets if it names them, such as `shape` and `classes`.
        options: further arguments of the constructor.
        method: the name of the method that trains the module; see `training_method`.
        is_conditional: whether its methods get the classes as `y`.
        batch: the batch size.
        threads: the number of threads per CPU operation.
        stacked: whether the module may be computed together with others.
        game_size: the number of players in its game.
        obstacle: the reason for which the way of its training keeps the module from that, or None.
    """

    module: type[nn.Module] | nn.Module
    known: Mapping[str, Any]
    options: Mapping[str, Any]
    method: str
    is_conditional: bool
    batch: int
    threads: int
    stacked: bool
    game_size: int
    obstacle: str | None

    @property
    def name(self) -> str:
        """The name of the module's class."""
        return (self.module if isinstance(self.module, type) else type(self.module)).__name__

    @property
    def shape(self) -> tuple[int, ...]:
        """The shape of one row."""
        return tuple(self.known["shape"])

    def build(self, seed: int, device: torch.device) -> nn.Module:
        """Returns a new module. Its constructor gets the device as an argument, but runs on the CPU."""
        if isinstance(self.module, nn.Module):
            return copy_network(self.module)
        filled = only({**self.known, "seed": seed, "device": device}, constructor_parameters(self.module))
        return self.module(**filled | copy_network(dict(self.options)))  # It may change a list that all players get.

    def labels(self, y: Tensor) -> dict[str, Tensor]:
        """Returns the keyword argument that gives classes to the module, if it takes them."""
        return {"y": y} if self.is_conditional else {}
