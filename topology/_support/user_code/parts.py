"""Splits a Python value into the values that determine what it computes."""

import dis
import hashlib
import inspect
import io
import logging
import random
import re
import sys
import threading
import types
import weakref
from annotationlib import ForwardRef
from collections.abc import Iterator
from concurrent.futures import Executor
from contextlib import suppress
from functools import cached_property
from pathlib import PurePath
from typing import Any, TypeVar

import numpy as np

from ..extras import is_instance
from .layout import standard_code
from .ownership import OWN_PACKAGE, is_users

_WITHOUT_EFFECT = (logging.Logger, logging.Handler, Executor, type(threading.Lock()), type(threading.RLock()))

_GLOBAL_GENERATORS = (id(vars(random)["_inst"]), id(vars(np.random.mtrand)["_rand"]))
"""The objects behind `random.random` and `numpy.random.normal`, whose state belongs to the library."""

_BOOKKEEPING = re.compile(
    r"_abc_impl|__(annotations|dict|doc|firstlineno|module|signature|slotnames|weakref)__"
    r"|__(annotate_func|annotations_cache|classdictcell|conditional_annotations)__"
    r"|__(builtins|cached|file|loader|name|package|path|spec|warningregistry)__"
    r"|__pydantic_(core_schema|decorators|parent_namespace|serializer|validator)__"
)
"""Attributes of a class or a module that only describe it, or that are derived from its other attributes."""

_ATTRIBUTES: dict[type, str] = {
    types.CodeType: "co_code co_consts co_names co_varnames co_argcount co_kwonlyargcount co_flags co_exceptiontable",
    cached_property: "func",
}
"""The parts of the objects whose pickle would hold line numbers or a lock."""

_COMPILED = 1 << 8
"""The bit of `type.__flags__` that marks a compiled class."""

_GPU = re.compile(r"(cuda|mps)(:\d+)?")

_LOADERS = re.compile(r"\b(__import__|exec|(exec|import|run)_module|run_path|sys modules|sys path)\b")


def parts_of(value: Any, *, verbatim: bool) -> list[Any]:
    """Returns the parts of a value. They are those of its pickle, unless that would differ between processes.

    The user's functions are in a standard layout, unless `verbatim` asks for the bytecode that was loaded.

    Raises:
        Exception: the parts are unknown. The class of the error depends on the object.
    """
    kind = type(value)
    if kind is LookupError:  # It stands for code that `_references` cannot find.
        raise value
    if kind in (list, tuple):
        return list(value)
    if kind in (set, frozenset):
        return sorted(value, key=_sort_key)
    if kind is dict:
        return [*value, *value.values()]
    if kind in _ATTRIBUTES:
        return [getattr(value, name) for name in _ATTRIBUTES[kind].split()]
    if kind is types.FunctionType:
        return _of_function(value, verbatim)
    if kind is ForwardRef and not verbatim:  # Its pickle holds whole namespaces, with the line number of its class.
        return [value.__forward_arg__]
    if isinstance(value, types.ModuleType):
        return [_definitions(vars(value)) if is_users(value.__name__) else value.__name__]
    if isinstance(value, type):
        if not value.__flags__ & _COMPILED and not _is_of_library(value):
            return [value.__name__, kind, value.__bases__, _definitions(vars(value))]
        return [_library_name(value)]
    if isinstance(value, _WITHOUT_EFFECT) or id(value) in _GLOBAL_GENERATORS or _is_output(value):
        return []
    return [kind, *_of_instance(value)]


def varies_between_imports(value: Any, is_trained: bool) -> bool:
    """Returns whether a value is a random generator, a device, or a weight that training replaces."""
    if is_instance(value, "torch.nn", "Parameter"):
        return is_trained and value.requires_grad
    if is_instance(value, "torch", "Generator") or is_instance(value, "torch", "device"):
        return True
    return isinstance(value, random.Random | np.random.Generator | np.random.RandomState)


def _of_function(function: types.FunctionType, verbatim: bool) -> list[Any]:
    code = function.__code__
    values = [function.__defaults__, function.__kwdefaults__, function.__closure__, vars(function)]
    if is_users(str(function.__globals__.get("__name__"))):  # A decorator copies `__module__`, but not the globals.
        docstring = function.__doc__
        if not verbatim:
            code = standard_code(code)
            docstring = code.co_consts[0] if code.co_flags & inspect.CO_HAS_DOCSTRING else None
        constants = tuple(None if one is docstring else one for one in code.co_consts)
        return [code.replace(co_consts=constants), *values, *_references(code, function.__globals__)]
    if not _is_of_library(function):  # A library made it for the user.
        return [code, *values]
    return [_library_name(function)]


def _is_of_library(value: Any) -> bool:
    """Returns whether a library defines a function or a class under its name."""
    found = sys.modules.get(value.__module__)
    for name in value.__qualname__.split("."):
        found = inspect.getattr_static(found, name, None)
    return found is value and not is_users(value.__module__)


def _library_name(value: Any) -> str:
    module = str(value.__module__)
    if module.startswith(f"{OWN_PACKAGE}."):  # A later version may define it in another module.
        module = OWN_PACKAGE
    return f"{module}:{value.__qualname__}"


def _references(code: types.CodeType, namespace: dict[str, Any]) -> Iterator[Any]:
    """Yields what a function, or a function inside it, reads from its globals or imports from the user's modules."""
    steps = [step for step in dis.get_instructions(code) if step.opname != "EXTENDED_ARG"]
    names = [str(step.argval) for step in steps if step.opcode in dis.hasname or step.opcode in dis.haslocal]
    if _LOADERS.search(" ".join(names)):
        yield LookupError(f"{code.co_name} loads code while it runs")
    for position, step in enumerate(steps):
        name = step.argval
        if step.opname == "IMPORT_NAME":  # An import follows its level and its list of names.
            level = steps[position - 2].argval
            if level or is_users(name):
                with suppress(ImportError):  # The function may not need the module.
                    yield __import__(name, namespace, None, steps[position - 1].argval, level)
        elif step.opname in ("LOAD_GLOBAL", "LOAD_NAME"):
            value = namespace.get(name, _definitions(namespace) if name in ("eval", "globals") else None)
            following = steps[position + 1]
            is_users_module = isinstance(value, types.ModuleType) and is_users(value.__name__)
            if is_users_module and following.opname == "LOAD_ATTR":
                value = vars(value).get(following.argval, value)
            yield _on_cpu(value)
    for constant in code.co_consts:
        if isinstance(constant, types.CodeType):
            yield from _references(constant, namespace)


def _definitions(namespace: Any) -> dict[str, Any]:
    return {name: _on_cpu(namespace[name]) for name in sorted(namespace) if not _BOOKKEEPING.fullmatch(name)}


def _on_cpu(value: Any) -> Any:
    """Replaces a GPU by the CPU, because a variable such as `"cuda" if available else "cpu"` depends on the machine."""
    if type(value) is str and _GPU.fullmatch(value):
        return "cpu"
    return value


def _of_instance(value: Any) -> list[Any]:
    from cloudpickle import Pickler

    if isinstance(value, PurePath | np.dtype | TypeVar):
        return [str(value)]
    if isinstance(value, weakref.ref):
        return [value()]
    if is_instance(value, "networkx", "Graph"):  # Its pickle holds the views that happen to have been used.
        return [value.graph, list(value.nodes(data=True)), list(value.edges(data=True))]
    if type(value) in (np.ndarray, np.memmap):  # Its pickle would copy the data.
        if value.dtype.kind in "OV":
            return [value.dtype, value.tolist()]
        return [value.dtype, value.shape, hashlib.sha256(np.ascontiguousarray(value).view(np.uint8).data).digest()]
    if is_instance(value, "torch", "Tensor"):  # Its pickle holds a memory address.
        return _of_tensor(value)
    if is_instance(value, "torch.nn", "Module"):  # The numbers of its hooks count across all modules.
        return [
            (name, list(one.values()) if "_hooks" in name and isinstance(one, dict) else one)
            for name, one in vars(value).items()
        ]

    if is_instance(value, "torch", "device"):
        value = type(value)(_on_cpu(str(value)))
    reducer = Pickler.dispatch_table.get(type(value))
    reduced: Any = reducer(value) if reducer else value.__reduce_ex__(4)
    if isinstance(reduced, str):  # It is pickled by name, like a cached or a compiled function.
        if not reduced.replace(".", "").isidentifier() and not hasattr(value, "__wrapped__"):
            raise TypeError(f"the code of {reduced} cannot be read")
        return [reduced, getattr(value, "__wrapped__", None)]
    # The user's own `__getstate__` may leave out a part that matters, such as a network.
    state = object.__getstate__(value) if is_users(str(type(value).__module__)) else None
    return [state, *reduced[:3], *(list(items or ()) for items in reduced[3:5])]


def _of_tensor(tensor: Any) -> list[Any]:
    torch = sys.modules["torch"]
    if torch.nn.parameter.is_lazy(tensor):
        return []
    values = tensor.detach().cpu()
    values = values.dequantize() if values.is_quantized else values.to_dense()
    content = values.reshape(-1).clone(memory_format=torch.contiguous_format).view(torch.uint8).numpy()
    return [tuple(tensor.shape), str(tensor.dtype), tensor.requires_grad, hashlib.sha256(content).digest()]


def _is_output(value: Any) -> bool:
    if value is sys.stdout or value is sys.stderr or is_instance(value, "torch.utils.hooks", "RemovableHandle"):
        return True
    return isinstance(value, io.IOBase) and (value.closed or not value.readable())


def _sort_key(member: Any) -> str:
    """Orders the members of a set independently of their hashes, which differ between processes."""
    return repr(sorted(map(_sort_key, member)) if isinstance(member, frozenset) else member)
