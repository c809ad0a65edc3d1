"""Copies a network."""

import copy
from typing import Any

import torch
from torch import Tensor, nn


def copy_network(network: nn.Module) -> nn.Module:
    """Returns a deep copy of a network.

    Unlike `copy.deepcopy`, it accepts the buffers of lazy layers, and attributes that were computed from parameters,
    as by `weight_norm` or pruning.
    """
    copied: dict[int, Any] = {}
    for buffer in network.buffers():
        if isinstance(buffer, nn.UninitializedBuffer):
            copied[id(buffer)] = nn.UninitializedBuffer()
    for layer in network.modules():
        for value in vars(layer).values():
            if isinstance(value, Tensor) and not value.is_leaf:
                copied[id(value)] = value.detach().clone()
    with torch.no_grad():  # Otherwise the copied parameters of TorchScript would depend on the original ones.
        result = copy.deepcopy(network, copied)
    for new, old in zip(result.parameters(), network.parameters(), strict=True):
        new.requires_grad = old.requires_grad
    return result
