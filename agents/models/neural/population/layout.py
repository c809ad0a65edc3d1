"""Decides whether a stack can substitute all that a network holds, and builds a network around other tensors."""

import copy
import dataclasses
import hashlib
from argparse import Namespace
from collections.abc import Sequence
from enum import Enum
from functools import partial
from types import BuiltinFunctionType, FunctionType, MethodDescriptorType, SimpleNamespace
from typing import Any, NamedTuple

import numpy as np
import torch
from torch import Tensor, nn

from .....topology._support.user_code.ownership import is_users

_OF_EVERY_MODULE = frozenset(vars(nn.Module())) - {"training"}

_HOOKS = ("_forward_hooks", "_forward_pre_hooks", "_backward_hooks", "_backward_pre_hooks")

_CONSTANTS = (bool, int, float, complex, str, bytes, range, type(None), np.number, np.bool_, torch.dtype, torch.device)

_CODE = (type, Enum, BuiltinFunctionType, MethodDescriptorType)
"""The objects that are compared by identity."""


class UnstackableError(Exception):
    """A stack could give a network other results than it has alone. The message is a clause that says why.

    Unlike `ContractError`, it does not keep the network from playing.
    """


class Layout(NamedTuple):
    """What a network holds.

    Arguments:
        key: a hash that is equal for networks that differ in nothing but the values of their tensors.
        tensors: each parameter, buffer and tensor attribute once.
        trained: those of them that require a gradient.
    """

    key: bytes
    tensors: list[Tensor]
    trained: list[Tensor]


def layout_of(network: nn.Module) -> Layout:
    """Returns the layout of a network that holds only layers, separate tensors, and plain values such as numbers.

    Raises:
        UnstackableError: the network holds anything else.

    >>> layout_of(nn.Linear(2, 3)).key == layout_of(nn.Linear(2, 3)).key != layout_of(nn.Linear(2, 3, bias=False)).key
    True
    """
    structure, tensors = structure_of(network)
    _require_plain_tensors(tensors)
    shapes = [(*one.shape, one.stride(), one.dtype, one.device, one.requires_grad) for one in tensors]
    key = hashlib.blake2b(repr((structure, shapes)).encode(), digest_size=16).digest()
    trained = [one for one in tensors if one.requires_grad]
    if not trained:
        raise UnstackableError("they have no trainable parameter")
    return Layout(key, tensors, trained)


def structure_of(network: nn.Module) -> tuple[list[object], list[Tensor]]:
    """Returns a description of a network in which tensors are only numbered, and these tensors.

    Raises:
        UnstackableError: the network has hooks, or an attribute that is neither a tensor nor a plain value.
    """
    parts = list(network.modules())
    numbers = {id(part): k for k, part in enumerate(parts)}
    tensors: list[Tensor] = []
    structure: list[object] = []
    for part in parts:
        attributes = vars(part)
        if any(attributes[name] for name in _HOOKS):
            raise UnstackableError(f"a layer of the type {type(part).__name__} has hooks")
        if "parametrizations" in part._modules:  # Torch gives each such layer a class of its own.
            raise UnstackableError("a layer has a parametrisation, such as spectral_norm")
        structure.append(id(type(part)))
        structure += [(name, numbers.get(id(child))) for name, child in part._modules.items()]
        own = {name: value for name, value in attributes.items() if name not in _OF_EVERY_MODULE}
        for name, value in (own | part._buffers | part._parameters).items():
            if not isinstance(value, Tensor):
                structure.append((name, _described(value, part, name)))
                continue
            if value.requires_grad and name not in part._parameters:
                raise UnstackableError(f"{type(part).__name__}.{name} has a gradient, but is no parameter")
            if id(value) not in numbers:
                numbers[id(value)] = len(numbers)
                tensors.append(value)
            structure.append((name, numbers[id(value)]))
    return structure, tensors


def with_tensors(network: nn.Module, own: Sequence[Tensor], others: Sequence[Tensor]) -> nn.Module:
    """Returns a copy of a network that has the `others` in place of its `own` tensors, which are those of its layout.

    The copy shares nothing with the network that its code could change.
    """
    parts = list(network.modules())
    copies: dict[int, Any] = {id(part): object.__new__(type(part)) for part in parts}
    copies.update(zip(map(id, own), others, strict=True))
    for part in parts:
        attributes = vars(copies[id(part)])
        for name, value in vars(part).items():
            if name in ("_parameters", "_buffers", "_modules"):
                attributes[name] = {key: None if one is None else copies[id(one)] for key, one in value.items()}
            elif isinstance(value, Tensor):
                attributes[name] = copies[id(value)]
            elif isinstance(value, _CONSTANTS):
                attributes[name] = value
            elif name in _OF_EVERY_MODULE:
                attributes[name] = value.copy()
            else:
                attributes[name] = copy.deepcopy(value)
    result: nn.Module = copies[id(network)]
    return result


def _described(value: object, part: nn.Module, name: str) -> object:
    """Returns an exact description of a plain value, which is in the attribute `name` of `part`."""
    if isinstance(value, _CONSTANTS):
        return repr(value)
    if isinstance(value, _CODE):
        return [id(value)]
    if isinstance(value, FunctionType) and not is_users(str(value.__module__)):
        return [id(value)]
    if isinstance(value, FunctionType) and value.__closure__ is None:  # Each call of a constructor makes a new lambda.
        defaults = value.__defaults__, value.__kwdefaults__, vars(value)
        return [id(value.__code__), id(value.__globals__), _described(defaults, part, name)]
    if (members := _members(value)) is None:
        raise UnstackableError(f"{type(part).__name__}.{name} holds an object of the type {type(value).__name__}")
    return [id(type(value)), *(_described(member, part, name) for member in members)]


def _members(value: object) -> list[object] | None:
    """Returns all that a container or a record of settings holds, or None for any other object."""
    attributes = list(getattr(value, "__dict__", {}).items())
    if isinstance(value, list | tuple | set | frozenset):
        return [*value, *attributes]
    if isinstance(value, dict):
        return [*value.items(), *attributes]
    if isinstance(value, partial):
        return [value.func, value.args, value.keywords]
    if isinstance(value, SimpleNamespace | Namespace):
        return [*attributes]
    if dataclasses.is_dataclass(value):
        return [*(getattr(value, field.name) for field in dataclasses.fields(value)), *attributes]
    return None


def _require_plain_tensors(tensors: Sequence[Tensor]) -> None:
    for one in tensors:
        if type(one) not in (Tensor, nn.Parameter) or one.layout != torch.strided or one.is_quantized:
            raise UnstackableError("a tensor is lazy, sparse or of a special class")
        if one.requires_grad and one.dtype not in (torch.float32, torch.float64):
            raise UnstackableError(f"a parameter has the type {one.dtype}")
        if one.requires_grad and 0 in one.stride():
            raise UnstackableError("a parameter repeats its values")
        if one._backward_hooks or one._post_accumulate_grad_hooks:
            raise UnstackableError("a parameter has hooks")
    memory = [one.untyped_storage().data_ptr() for one in tensors if one.numel()]
    if len(set(memory)) < len(memory):
        raise UnstackableError("two tensors share their memory")
