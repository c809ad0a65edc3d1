"""Copies a network."""

import copy
import gc
from collections.abc import Callable
from contextlib import suppress
from types import CellType, FunctionType, ModuleType
from typing import Any, TypeVar

import torch
from torch import Tensor, nn

Copied = TypeVar("Copied")


def copy_network(network: Copied) -> Copied:
    """Returns a deep copy of a network, or of a container that may hold networks.

    Unlike `copy.deepcopy`, it accepts the buffers of lazy layers, and attributes that were computed from parameters,
    as by `weight_norm` or pruning. A function in its attributes that uses it, such as a lambda, uses the copy.
    """
    parts = _reachable(network)
    copied: dict[int, Any] = {}
    for part in parts:
        if isinstance(part, nn.UninitializedBuffer):
            copied[id(part)] = nn.UninitializedBuffer()
        elif isinstance(part, Tensor) and not part.is_leaf:
            copied[id(part)] = part.detach().clone()

    owned = {id(part) for part in _reachable(network, in_closures=False) if isinstance(part, nn.Module | Tensor)}

    def uses_network(value: Any) -> bool:
        return not owned.isdisjoint(map(id, _reachable(value)))

    def owned_globals(function: FunctionType) -> list[str]:
        return [name for name in function.__code__.co_names if id(function.__globals__.get(name)) in owned]

    # `deepcopy` shares functions. Their copies are registered empty, because they and the network refer to each other.
    functions = [f for f in parts if isinstance(f, FunctionType) and (uses_network(f) or owned_globals(f))]
    for function in functions:
        cells = tuple(copied.setdefault(id(cell), CellType()) for cell in function.__closure__ or ())
        names = dict(function.__globals__) if owned_globals(function) else function.__globals__
        copied[id(function)] = FunctionType(function.__code__, names, closure=cells)

    def captured(value: Any) -> Any:
        return copy.deepcopy(value, copied) if id(value) in copied or uses_network(value) else value

    with torch.no_grad():  # Otherwise the copied parameters of TorchScript would depend on the original ones.
        result = copy.deepcopy(network, copied)
        for function in functions:
            _fill_function(copied[id(function)], function, captured)
            for name in owned_globals(function):
                copied[id(function)].__globals__[name] = captured(function.__globals__[name])
    for part in parts:
        if isinstance(part, torch.jit.ScriptModule) and id(part) in copied:
            for new, old in zip(copied[id(part)].parameters(), part.parameters(), strict=True):
                new.requires_grad = old.requires_grad
    return result


def _fill_function(new: FunctionType, old: FunctionType, captured: Callable[[Any], Any]) -> None:
    vars(new).update(vars(old))
    new.__defaults__ = captured(old.__defaults__)
    new.__kwdefaults__ = captured(old.__kwdefaults__)
    for new_cell, old_cell in zip(new.__closure__ or (), old.__closure__ or (), strict=True):
        with suppress(ValueError):  # The variable of a cell may be unassigned.
            new_cell.cell_contents = captured(old_cell.cell_contents)


def _reachable(start: Any, *, in_closures: bool = True) -> list[Any]:
    """Returns an object and all that it holds, apart from the contents of classes, Python modules and globals."""
    found: dict[int, Any] = {}
    pending = [start]
    while pending:
        value = pending.pop()
        if id(value) in found or isinstance(value, type | ModuleType):
            continue
        found[id(value)] = value
        if isinstance(value, FunctionType):
            pending += [value.__closure__, value.__defaults__, value.__kwdefaults__] if in_closures else []
        elif not isinstance(value, Tensor):
            pending += gc.get_referents(value)
    return list(found.values())
