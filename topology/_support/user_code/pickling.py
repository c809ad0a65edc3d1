"""Lets cloudpickle send the user's code by value, with its decorators, deferred annotations and torch modules."""

import dataclasses
import functools
import operator
import pickle
import re
import sys
from annotationlib import Format, ForwardRef, call_evaluate_function, get_annotations
from collections.abc import Callable, Iterable, Mapping
from contextvars import ContextVar
from importlib import import_module
from types import FunctionType, ModuleType
from typing import Any, NewType, ParamSpec, ParamSpecArgs, ParamSpecKwargs, TypeAliasType, TypeVar, TypeVarTuple, cast

from ..phrases import error_text
from ..values.mappings import without
from .ownership import is_users

DEFINITIONS = (type, FunctionType, type(functools.cache(len)))
"""The types of classes, functions and cached functions, which the module `pickle` saves only by name."""

_DISPATCHING_CODE = cast("FunctionType", functools.singledispatch(len)).__code__
"""The code that all results of `functools.singledispatch` share."""


@functools.cache  # Each package is extended once.
def extend_cloudpickle(cloudpickle: ModuleType) -> None:
    """Teaches the package `cloudpickle`, or Ray's copy of it, the parts of a script that it cannot pickle.

    The class of the pickler itself is changed, because Ray takes no other one for its arguments and results.
    """
    original = cloudpickle.Pickler.reducer_override

    def reducer_override(pickler: Any, value: Any) -> Any:
        if isinstance(value, FunctionType):
            return _reduce_function(value, functools.partial(original, pickler))
        if type(value) in _REDUCERS:
            return _REDUCERS[type(value)](value)
        if isinstance(value, ModuleType) and type(value) is not ModuleType and value.__name__.startswith("torch."):
            # An attribute `self.classes` draws in `torch.classes`, which cloudpickle does not recognise as a module.
            return import_module, (value.__name__,)
        is_callable_object = callable(value) and not isinstance(value, type)
        may_be_a_name = is_callable_object or isinstance(value, TypeAliasType)
        if not may_be_a_name or _is_importable(value, cloudpickle.list_registry_pickle_by_value()):
            return original(pickler, value)
        return NotImplemented if type(value) in pickler.dispatch_table else _reduce_by_value(value)

    cloudpickle.Pickler.reducer_override = reducer_override


def why_not_pickled(error: Exception) -> str:
    """Describes an error of a pickler, with the innermost variables and attributes that lead to the object."""
    notes = " ".join(getattr(error, "__notes__", ()))
    names = re.findall(r"dict item '(?!__)(\w+)'", notes)[:3]
    place = " in ".join(f"`{name}`" for name in names)
    return f"{error_text(error):.200}, at {place}" if place else f"{error_text(error):.200}"


def _reduce_function(function: FunctionType, reduce: Callable[[Any], Any]) -> Any:
    """Applies cloudpickle's `reduce`, which evaluates annotations. Undefined names become forward references."""
    try:
        reduced = reduce(function)
    except Exception:  # An annotation is any expression. An error with another cause is raised again.
        annotate = function.__annotate__
        function.__annotations__ = get_annotations(function, format=Format.FORWARDREF)
        try:
            reduced = reduce(function)
        finally:
            function.__annotate__ = annotate
    if reduced is NotImplemented or "__wrapped__" not in vars(function):
        return reduced
    wrapper: Any = function
    if wrapper.__code__ is _DISPATCHING_CODE:  # The implementations follow later, because they may refer to it.
        return functools.singledispatch, (wrapper.__wrapped__,), dict(wrapper.registry), None, None, _register
    if str(wrapper.__globals__.get("__name__")).startswith("torch._dynamo."):
        return operator.getitem, ([wrapper.__wrapped__], 0)  # What `torch.compile` has made is bound to this process.
    return reduced


def _is_importable(value: Any, sent_by_value: Iterable[str]) -> bool:
    """Returns whether the receiver is expected to import an object's module, as it does for plain functions."""
    module = str(getattr(value, "__module__", "builtins"))
    if any(f"{module}.".startswith(f"{package}.") for package in ("__main__", *sent_by_value)):
        return False
    if not isinstance(value, DEFINITIONS):
        return True
    found: Any = sys.modules.get(module)
    for name in getattr(value, "__qualname__", "").split("."):
        found = getattr(found, name, None)
    return found is value


def _reduce_by_value(value: Any) -> Any:
    """Reduces an object whose own pickle may be only a name that the receiver cannot look up."""
    if isinstance(value, DEFINITIONS):  # The state follows later, because a recursive function refers to its cache.
        cached: Any = value
        copied = getattr(cached.__wrapped__, "__dict__", ())
        state = without(vars(cached), "cache_parameters", "__annotate__", *copied)
        return _cached, (cached.__wrapped__, cached.cache_parameters()), state
    if isinstance(value, TypeAliasType):  # Its value may be undefined or recursive.
        return TypeAliasType, (value.__name__, call_evaluate_function(value.evaluate_value, Format.STRING))
    if isinstance(value, NewType):
        return NewType, (value.__name__, value.__supertype__)
    reduced = value.__reduce_ex__(pickle.HIGHEST_PROTOCOL)
    if isinstance(reduced, str):
        raise pickle.PicklingError(f"the {type(value).__name__} {reduced} can only be imported by its name")
    return reduced


def _cached(function: Callable[..., Any], parameters: Mapping[str, Any]) -> Any:
    return functools.lru_cache(**parameters)(function)


def _register(function: Any, implementations: Mapping[type, Callable[..., Any]]) -> None:
    for kind, implementation in implementations.items():
        function.register(kind, implementation)


def _reduce_type_variable(variable: TypeVar) -> Any:
    try:
        _ = variable.__bound__, variable.__constraints__
    except NameError:
        return TypeVar, (variable.__name__,)
    return NotImplemented


def _reduce_singleton(value: object) -> Any:
    """Refers to a library's sentinel or context variable by its name. A decorator's wrapper cannot use a copy."""
    for module, loaded in list(sys.modules.items()):
        namespace = vars(loaded).copy() if type(loaded) is ModuleType else {}
        for name, one in namespace.items():
            if one is value and not is_users(module):
                return getattr, (loaded, name)
    return NotImplemented


_REDUCERS: dict[type, Callable[[Any], Any]] = {
    object: _reduce_singleton,
    ContextVar: _reduce_singleton,
    type(dataclasses.MISSING): _reduce_singleton,
    functools.partialmethod: lambda method: (functools.partialmethod, (method.func,), vars(method)),
    ForwardRef: lambda reference: (ForwardRef, (reference.__forward_arg__,)),
    ParamSpec: lambda variable: (ParamSpec, (variable.__name__,)),
    ParamSpecArgs: lambda arguments: (ParamSpecArgs, (arguments.__origin__,)),
    ParamSpecKwargs: lambda arguments: (ParamSpecKwargs, (arguments.__origin__,)),
    TypeVar: _reduce_type_variable,
    TypeVarTuple: lambda variable: (TypeVarTuple, (variable.__name__,)),
}
"""The types of the standard library whose own pickles fail, or give a copy where the identity matters."""
