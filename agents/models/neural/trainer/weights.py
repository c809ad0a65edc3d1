"""The tensors of a network that gradient steps change, and their restoration."""

from collections.abc import Mapping
from typing import Any

import numpy as np
import torch
from torch import Tensor, nn

from .....topology._support.values.mappings import only
from .errors import ArchitectureError


def load_arrays(module: nn.Module, arrays: Mapping[str, Any]) -> None:
    """Loads the `learned_tensors` of a module from arrays.

    Raises:
        ArchitectureError: the names or shapes differ. The message lists the first differences.
    """
    own = {name: tuple(tensor.shape) for name, tensor in learned_tensors(module).items()}
    given = {name: np.shape(array) for name, array in arrays.items()}
    odd = [
        f"{name} has shape {given.get(name, 'none')}, expected {own.get(name, 'none')}"
        for name in own | given
        if own.get(name) != given.get(name)
    ]
    if odd:
        raise ArchitectureError(
            f"the state is from another architecture, with {len(odd)} other parameters: {'; '.join(odd[:3])}; create "
            "the model with the settings with which it was saved"
        )
    fill_tensors(module, {name: torch.as_tensor(np.array(array)) for name, array in arrays.items()})


def learned_tensors(module: nn.Module) -> dict[str, Tensor]:
    """Returns each trainable parameter once, and the persistent buffers."""
    saved = module.state_dict()
    trained = {name: p.detach() for name, p in module.named_parameters() if p.requires_grad}
    return trained | only(dict(module.named_buffers()), saved)


def fill_tensors(module: nn.Module, tensors: Mapping[str, Tensor]) -> None:
    """Copies values into the `learned_tensors` of a module."""
    for name, tensor in learned_tensors(module).items():
        tensor.detach().copy_(tensors[name])
