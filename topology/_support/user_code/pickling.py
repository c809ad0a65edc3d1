"""Lets cloudpickle send the user's torch code by value."""

import copyreg
import sys
from annotationlib import Format, get_annotations
from importlib import import_module
from types import FunctionType, ModuleType
from typing import Any


def allow_pickling_torch_code() -> None:
    """Makes the modules of torch that have a class of their own picklable by name, if torch is imported.

    With a function that uses `torch`, cloudpickle saves each submodule whose name occurs in its code. An attribute
    `self.classes` thus draws in `torch.classes`, which cloudpickle does not recognise as a module.
    """
    for name, module in list(sys.modules.items()):
        if name.startswith("torch.") and isinstance(module, ModuleType) and type(module) is not ModuleType:
            copyreg.pickle(type(module), _by_name)


def quote_undefined_annotations(definition: Any) -> None:
    """Turns the annotations of a function or a class's methods into strings, if they name what is not imported.

    cloudpickle evaluates annotations, and would fail on a type that only a type checker imports.
    """
    for member in vars(definition).values() if isinstance(definition, type) else [definition]:
        function = getattr(member, "__func__", getattr(member, "fget", member))
        if isinstance(function, FunctionType):
            try:
                get_annotations(function)
            except NameError:
                function.__annotations__ = get_annotations(function, format=Format.STRING)


def _by_name(module: ModuleType) -> tuple[Any, ...]:
    return import_module, (module.__name__,)
