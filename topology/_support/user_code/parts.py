"""Splits a Python value into the values that determine what it computes."""

import copyreg
import hashlib
import io
import logging
import random
import re
import sys
import threading
import types
import weakref
from concurrent.futures import Executor
from functools import cached_property
from pathlib import PurePath
from typing import Any

import networkx as nx
import numpy as np
from numpy.typing import NDArray

from ..extras import is_instance
from .ownership import is_users, library_name
from .references import definitions, referenced_values

_WITHOUT_EFFECT = (logging.Logger, logging.Handler, Executor, type(threading.Lock()), type(threading.RLock()))

_GLOBAL_GENERATORS = (vars(random)["_inst"], vars(np.random.mtrand)["_rand"])
"""The objects behind `random.random` and `numpy.random.normal`, whose state belongs to the library."""

_BOOKKEEPING = re.compile(
    r"_abc_impl|__(annotations|dict|doc|firstlineno|module|signature|slotnames|weakref)__"
    r"|__pydantic_(core_schema|decorators|parent_namespace|serializer|validator)__"
)
"""Attributes of a class that only describe it, or that are derived from its other attributes."""

_ATTRIBUTES: dict[type, str] = {
    types.CodeType: "co_code co_consts co_names co_varnames co_argcount co_kwonlyargcount co_flags co_exceptiontable",
    types.MethodType: "__func__ __self__",
    types.GetSetDescriptorType: "__qualname__",
    staticmethod: "__func__",
    classmethod: "__func__",
    property: "fget fset fdel",
    cached_property: "func",
}
"""The parts of Python's own objects that `pickle` refuses, or stores only by name."""

_IMMUTABLE_TYPE = 1 << 8
"""The bit of `type.__flags__` that marks a compiled class."""


def parts_of(value: Any) -> list[Any]:
    """Returns the kind of a value, followed by its parts. An object of an unknown class has the parts of its pickle.

    Raises:
        Exception: the parts are unknown. The class of the error depends on the object.
    """
    kind = type(value)
    if kind in (list, tuple):
        return [kind.__name__, *value]
    if kind in (set, frozenset):
        return [kind.__name__, *sorted(value, key=_sort_key)]
    if kind in (dict, types.MappingProxyType):
        return [kind.__name__, *value.keys(), *value.values()]
    if kind in _ATTRIBUTES:
        return [kind.__name__, *(getattr(value, name) for name in _ATTRIBUTES[kind].split())]
    if kind is types.FunctionType:
        return ["function", *_of_function(value)]
    if isinstance(value, type):
        return ["class", *_of_class(value)]
    if isinstance(value, types.ModuleType):
        return ["module", definitions(vars(value)) if is_users(value.__name__) else value.__name__]
    if _has_no_effect(value):
        return ["without effect"]
    if is_instance(value, "torch.nn", "Module"):
        return [kind, *_of_network(value)]
    if is_users(str(kind.__module__)):  # Its own `__getstate__` may leave out a part that matters, such as a network.
        return [kind, object.__getstate__(value), *_of_instance(value)]
    return [kind, *_of_instance(value)]


def _of_function(function: types.FunctionType) -> list[Any]:
    if name := library_name(function):
        return [name]
    code = function.__code__
    closure = [_content(cell) for cell in function.__closure__ or ()]
    values = [function.__defaults__, function.__kwdefaults__, closure, vars(function)]
    module = str(function.__globals__.get("__name__"))  # A decorator copies `__module__` from the function it wraps.
    if not is_users(module):
        return [module, code, *values]
    constants = tuple(None if one is function.__doc__ else one for one in code.co_consts)
    return [code.replace(co_consts=constants), *values, *referenced_values(code, function.__globals__)]


def _of_class(kind: type) -> list[Any]:
    if name := library_name(kind):
        return [name]
    if kind.__flags__ & _IMMUTABLE_TYPE:
        return [kind.__qualname__]
    attributes = {name: one for name, one in sorted(vars(kind).items()) if not _BOOKKEEPING.fullmatch(name)}
    return [kind.__name__, type(kind), kind.__bases__, attributes]


def _of_instance(value: Any) -> list[Any]:
    if isinstance(value, PurePath | np.dtype):
        return [str(value)]
    if isinstance(value, weakref.ref):
        return [value()]
    if isinstance(value, nx.Graph):  # Its pickle holds the views that happen to have been used.
        return [value.graph, list(value.nodes(data=True)), list(value.edges(data=True))]
    if type(value) in (np.ndarray, np.memmap):
        return _of_array(value)
    if is_instance(value, "torch", "Tensor"):  # Its pickle holds a memory address.
        return _of_tensor(value)
    return _of_pickle(value)


def _of_array(array: NDArray[Any]) -> list[Any]:
    if array.dtype.names:  # The bytes between the fields are arbitrary.
        return [{name: array[name] for name in array.dtype.names}]
    if array.dtype.hasobject:
        return [array.shape, array.tolist()]
    content = np.ascontiguousarray(array).reshape(-1).view(np.uint8)
    return [array.shape, array.dtype.str, hashlib.sha256(content.data).digest()]


def _of_tensor(tensor: Any) -> list[Any]:
    torch = sys.modules["torch"]
    if torch.nn.parameter.is_lazy(tensor):
        return []
    values = tensor.detach().cpu()
    values = values.dequantize() if values.is_quantized else values.to_dense()
    content = values.reshape(-1).clone(memory_format=torch.contiguous_format).view(torch.uint8).numpy()
    return [tuple(tensor.shape), str(tensor.dtype), tensor.requires_grad, *_of_array(content)]


def _of_network(network: Any) -> list[Any]:
    """Returns the attributes of a torch module, without the numbers of its hooks, which count across all modules."""
    attributes = dict(vars(network))
    for name, value in attributes.items():
        if name.startswith("_") and "_hooks" in name and isinstance(value, dict):
            attributes[name] = list(value.values())
    return [attributes]


def _of_pickle(value: Any) -> list[Any]:
    reducer = copyreg.dispatch_table.get(type(value))
    reduced: Any = reducer(value) if reducer else value.__reduce_ex__(4)
    if isinstance(reduced, str):
        return _of_named(value, reduced)
    items = [list(iterator or ()) for iterator in reduced[3:5]]
    return [*reduced[:3], *items]


def _of_named(value: Any, name: str) -> list[Any]:
    """Returns the parts of an object that is pickled by its name, such as a cached or a compiled function."""
    if not callable(value):
        return [name]
    module = getattr(value, "__module__", None)
    is_of_library = module is None or not is_users(module)
    if is_of_library and all(part.isidentifier() for part in name.split(".")):
        return [module, name]
    if hasattr(value, "__wrapped__"):
        return [value.__wrapped__]
    raise TypeError(f"the code of {name} cannot be read")


def _has_no_effect(value: Any) -> bool:
    if value is sys.stdout or value is sys.stderr or is_instance(value, "torch.utils.hooks", "RemovableHandle"):
        return True
    if isinstance(value, io.IOBase):
        return value.closed or not value.readable()
    return isinstance(value, _WITHOUT_EFFECT) or any(value is generator for generator in _GLOBAL_GENERATORS)


def _content(cell: types.CellType) -> list[Any]:
    try:
        return [cell.cell_contents]
    except ValueError:  # The variable has not been assigned.
        return []


def _sort_key(member: Any) -> str:
    """Orders the members of a set independently of their hashes, which differ between processes."""
    if isinstance(member, frozenset):
        return repr(sorted(map(_sort_key, member)))
    return repr(member)
