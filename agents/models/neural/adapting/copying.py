"""Copies a network."""

import copy
import gc
from collections import Counter
from collections.abc import Callable, Iterable
from contextlib import suppress
from functools import partial
from types import CellType, FunctionType, ModuleType
from typing import Any

import numpy as np
import torch
from torch import Tensor, nn


def copy_network[Copied](network: Copied) -> Copied:
    """Returns a deep copy of a network, or of a container that may hold networks.

    Unlike `copy.deepcopy`, it accepts the buffers of lazy layers, and attributes that were computed from parameters,
    as by `weight_norm` or pruning. A function in its attributes, such as a lambda, gets copies of the tensors,
    arrays and modules that it has captured.
    """
    parts = _reachable(network)
    copied: dict[int, Any] = {}
    for part in parts:
        if isinstance(part, nn.UninitializedBuffer):
            copied[id(part)] = nn.UninitializedBuffer()
        elif isinstance(part, Tensor) and not part.is_leaf:
            copied[id(part)] = part.detach().clone()

    owned = {id(part) for part in parts if isinstance(part, nn.Module | Tensor | np.ndarray)}

    def uses_network(value: Any) -> bool:
        return not owned.isdisjoint(map(id, _reachable(value)))

    def owned_globals(function: FunctionType) -> list[str]:
        return [name for name in function.__code__.co_names if id(function.__globals__.get(name)) in owned]

    # The copies of functions begin empty, because they and the network refer to each other.
    functions = [f for f in parts if isinstance(f, FunctionType) and (uses_network(f) or owned_globals(f))]
    for function in functions:
        cells = tuple(copied.setdefault(id(cell), CellType()) for cell in function.__closure__ or ())
        names = dict(function.__globals__) if owned_globals(function) else function.__globals__
        copied[id(function)] = FunctionType(function.__code__, names, closure=cells)

    def captured(value: Any) -> Any:
        is_own = id(value) in copied or uses_network(value)
        return _with_copied_functions(copy.deepcopy(value, copied), copied) if is_own else value

    result: Copied = _with_copied_functions(copy.deepcopy(network, copied), copied)
    if not functions:
        return result
    for function in functions:
        _fill_function(copied[id(function)], function, captured)
        for name in owned_globals(function):
            copied[id(function)].__globals__[name] = captured(function.__globals__[name])
    for part in parts:
        _replace_functions(copied.get(id(part)), copied)
    if shared := [part for part in _reachable(result) if isinstance(part, FunctionType) and part in functions]:
        raise ValueError(
            f"the function {shared[0].__qualname__} uses the network, and cannot be copied for each player; keep it "
            "in an attribute, a list or a dictionary, or make it a method"
        )
    return result


def views_of_parameters(network: nn.Module) -> list[str]:
    """Returns the names of the parameters whose memory another tensor shares. A copy of that tensor would not."""
    tensors = [part for part in _reachable(network) if type(part) in (Tensor, nn.Parameter)]
    dense = [one for one in tensors if one.is_leaf and one.layout == torch.strided and one.is_cpu and one.numel()]
    memory = {id(one): one.untyped_storage().data_ptr() for one in dense}
    users = Counter(memory.values())
    return [name for name, parameter in network.named_parameters() if users[memory.get(id(parameter), 0)] > 1]


def shares_memory(tensors: Iterable[Tensor]) -> bool:
    """Returns whether two different tensors among these are views of the same memory."""
    dense = {id(one): one for one in tensors if one.layout == torch.strided and one.is_cpu and one.numel()}
    return len({one.untyped_storage().data_ptr() for one in dense.values()}) < len(dense)


def _replace_functions(holder: Any, copied: dict[int, Any]) -> None:
    """Puts the copies of functions into the copy of an object, because `deepcopy` shares them despite its memo."""
    if isinstance(holder, list):
        holder[:] = _with_copied_functions(tuple(holder), copied)
    elif isinstance(holder, partial):
        function, arguments = _with_copied_functions((holder.func, holder.args), copied)
        holder.__setstate__((function, arguments, holder.keywords, vars(holder)))  # type: ignore[attr-defined]
    elif isinstance(entries := holder if isinstance(holder, dict) else getattr(holder, "__dict__", None), dict):
        entries.update({key: _with_copied_functions(value, copied) for key, value in entries.items()})


def _with_copied_functions(value: Any, copied: dict[int, Any]) -> Any:
    if type(value) is tuple:
        return tuple(_with_copied_functions(one, copied) for one in value)
    return copied.get(id(value), value) if isinstance(value, FunctionType) else value


def _fill_function(new: FunctionType, old: FunctionType, captured: Callable[[Any], Any]) -> None:
    vars(new).update(vars(old))
    new.__defaults__ = captured(old.__defaults__)
    new.__kwdefaults__ = captured(old.__kwdefaults__)
    for new_cell, old_cell in zip(new.__closure__ or (), old.__closure__ or (), strict=True):
        with suppress(ValueError):  # The variable of a cell may be unassigned.
            new_cell.cell_contents = captured(old_cell.cell_contents)


def _reachable(start: Any) -> list[Any]:
    """Returns an object and all that it holds, apart from the contents of classes, Python modules and globals."""
    found: dict[int, Any] = {}
    pending = [start]
    while pending:
        value = pending.pop()
        if id(value) in found or isinstance(value, type | ModuleType):
            continue
        found[id(value)] = value
        if isinstance(value, FunctionType):
            pending += [value.__closure__, value.__defaults__, value.__kwdefaults__]
        elif not isinstance(value, Tensor):
            pending += gc.get_referents(value)
    return list(found.values())
