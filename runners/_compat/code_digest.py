"""The hash of the user's code that studies stored up to version 0.5.0. Its values must not change."""

import dis
import hashlib
import sys
import sysconfig
from collections.abc import Iterator, Mapping
from contextlib import suppress
from functools import partial
from importlib import import_module
from importlib.util import find_spec, resolve_name
from pathlib import PurePath
from types import CodeType, FunctionType, MethodType, ModuleType
from typing import Any, NamedTuple

import networkx as nx
import numpy as np

from ...topology._support.plugins import plugin_name

_INSTALLED = tuple(sysconfig.get_path(name) for name in ("stdlib", "purelib", "platlib"))


def code_digest(function: Any, *, plug_in: bool = False) -> str:
    """Returns a hash of a callable's bytecode, and of the functions, classes and values that it refers to.

    Comments, line numbers and unrelated code do not affect the hash. Neither do the files that
    the callable reads, nor installed packages other than its own. Bytecode differs between minor versions of Python.

    With `plug_in`, the hash also covers graphs, data frames, tensors, and the user's modules that are imported inside a
    function. It omits packages that are installed outside the environment, as by `pip install --user`, and never takes
    an attribute such as `self.net` for a global variable `net`. Metrics keep the hash that released versions stored.
    """
    package = plugin_name(function).partition(":")[0].partition(".")[0]
    return hashlib.sha256(repr(_describe(function, _Scope(package, plug_in), {})).encode()).hexdigest()[:16]


class _Scope(NamedTuple):
    """The package of the hashed callable, and the option of `code_digest`."""

    package: str
    plug_in: bool


def _describe(value: Any, scope: _Scope, seen: dict[int, tuple[int, Any]]) -> Any:
    """Converts a value to nested lists whose `repr` is the same in every process.

    `seen` numbers the mutable objects that were already described,
    by their `id`. It also holds the objects, so that no `id` is reused.
    """
    if value is None or isinstance(value, int | float | complex | str | bytes | range | PurePath | np.generic):
        return value
    if id(value) in seen:
        return ["seen", seen[id(value)][0]]
    if not isinstance(value, tuple | frozenset | CodeType):  # Whether equal constants are shared depends on the loader.
        seen[id(value)] = len(seen), value
    if isinstance(value, np.ndarray) and not value.dtype.hasobject:
        return [value.shape, hashlib.sha256(value.tobytes()).hexdigest()]
    parts = [_describe(part, scope, seen) for part in _parts(value, scope)]
    return sorted(parts, key=repr) if isinstance(value, set | frozenset) else parts


def _parts(value: Any, scope: _Scope) -> list[Any]:
    """Returns the values that determine what a value computes."""
    if isinstance(value, list | tuple | set | frozenset):
        return [*value]
    if isinstance(value, Mapping):
        return [*value.items()]
    if isinstance(value, CodeType):
        return [value.co_code, value.co_names, value.co_consts]
    if isinstance(value, partial):
        return [value.func, value.args, value.keywords]
    if isinstance(value, MethodType):
        return [value.__func__, value.__self__]
    if isinstance(value, property):
        return [value.fget]
    if isinstance(value, staticmethod | classmethod):
        return [value.__func__]
    if isinstance(value, ModuleType):
        return [value.__name__]
    if scope.plug_in and isinstance(value, nx.Graph):
        return [value.is_directed(), [*value.nodes(data=True)], [*value.edges(data=True)]]
    if scope.plug_in and hasattr(type(value), "__array__"):
        array = np.asarray(value.detach().cpu().to_dense().double() if hasattr(type(value), "detach") else value)
        return [array.tolist() if array.dtype.hasobject else array]
    owner = value if isinstance(value, FunctionType | type) else type(value)
    if not _is_followed(owner.__module__, scope):
        return [owner.__qualname__, getattr(value, "__dict__", {}).get("__wrapped__")]
    if isinstance(value, FunctionType):
        code = value.__code__
        constants = [None if one is value.__doc__ else one for one in code.co_consts]
        closure = [cell.cell_contents for cell in value.__closure__ or ()]
        defaults = [value.__defaults__, value.__kwdefaults__]
        return [code.co_code, code.co_names, constants, defaults, closure, [*_globals(value, scope)]]
    attributes = getattr(value, "__dict__", {})
    kept = {name: one for name, one in attributes.items() if not name.startswith("__") or isinstance(one, FunctionType)}
    return [value.__bases__ if isinstance(value, type) else owner, kept]


def _globals(function: FunctionType, scope: _Scope) -> Iterator[Any]:
    """Yields the global values that a function names, including attributes of the user's modules."""
    names = dict.fromkeys(_names(function.__code__))
    visible = _loaded_names(function.__code__) if scope.plug_in else names
    spaces = [function.__globals__, *(map(vars, _imported(function, scope)) if scope.plug_in else ())]
    for space in spaces:  # The list grows while it is read.
        for value in (space[name] for name in (visible if space is spaces[0] else names) if name in space):
            yield value
            is_own = isinstance(value, ModuleType) and _is_followed(value.__name__, scope)
            if is_own and not any(vars(value) is seen for seen in spaces):
                spaces.append(vars(value))


def _imported(function: FunctionType, scope: _Scope) -> Iterator[ModuleType]:
    """Yields the user's modules that a function imports when it is called."""
    steps = [one for one in dis.get_instructions(function) if one.opname != "EXTENDED_ARG"]
    for level, step in zip(steps, steps[2:], strict=False):  # An import follows its level and its list of names.
        if step.opname == "IMPORT_NAME":
            with suppress(ImportError, ValueError):  # The function may not need the module.
                name = resolve_name("." * level.argval + step.argval, function.__globals__.get("__package__"))
                if (spec := find_spec(name.partition(".")[0])) and _is_followed(name, scope, spec.origin):
                    yield import_module(name)


def _names(code: CodeType) -> Iterator[str]:
    yield from code.co_names
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _names(constant)


def _loaded_names(code: CodeType) -> Iterator[str]:
    yield from (one.argval for one in dis.get_instructions(code) if one.opname in ("LOAD_GLOBAL", "LOAD_NAME"))
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _loaded_names(constant)


def _is_followed(module: str | None, scope: _Scope, file: str | None = None) -> bool:
    """Returns whether a module is the user's: it belongs to the scope's package, or its file is not installed."""
    top = str(module).partition(".")[0]
    if top == __name__.partition(".")[0] or top in sys.stdlib_module_names - {"__main__"}:
        return False
    file = file or getattr(sys.modules.get(str(module)), "__file__", None)
    if top in (scope.package, "__main__"):
        return True
    if file is None or file.startswith(_INSTALLED):
        return False
    return not (scope.plug_in and {"site-packages", "dist-packages"} & set(PurePath(file).parts))
