"""Stores the entries of a module's `state_dict` that are not among its attributes, such as its extra state."""

import torch
from torch import nn

from .....topology._support.ignored import warn_caller
from ...protocol import State
from ..adapting.attributes import decoded, encoded, move_tensors


def extra_state(module: nn.Module) -> State:
    """Returns these entries as plain values, and warns of those that a checkpoint cannot hold."""
    attributes = {
        id(tensor)
        for part in module.modules()
        if not isinstance(part, torch.jit.ScriptModule)  # A snapshot does not see its tensors.
        for tensor in (*part.parameters(recurse=False), *part.buffers(recurse=False))
    }
    saved = {}
    for name, value in module.state_dict(keep_vars=True).items():
        if id(value) in attributes:
            continue
        try:
            saved[name] = encoded(value)
        except TypeError as error:
            warn_caller(
                f"stored runs lack the entry {name} of the state_dict of {type(module).__name__} ({error}); use "
                "tensors, numbers and containers of these",
                UserWarning,
            )
    return saved


def load_extra_state(module: nn.Module, saved: State, device: torch.device) -> None:
    """Restores a result of `extra_state` in a module on `device`."""
    if saved:
        entries = module.state_dict()
        entries.update({name: decoded(value, torch.device("cpu")) for name, value in saved.items()})
        module.load_state_dict(entries)
        move_tensors(module, device)
