"""Finds the global values and the modules that the bytecode of a function refers to."""

import dis
from collections.abc import Iterator, Mapping, Sequence
from importlib.util import resolve_name
from itertools import pairwise, takewhile
from types import CodeType, ModuleType
from typing import Any

from .ownership import is_users

_LOADERS = {"__import__", "exec", "exec_module", "import_module", "run_module", "run_path"}


def referenced_values(code: CodeType, namespace: Mapping[str, Any]) -> Iterator[Any]:
    """Yields what a function, or a function inside it, reads from its global namespace or imports.

    Raises:
        LookupError: the function chooses code while it runs.
    """
    steps = [step for step in dis.get_instructions(code) if step.opname != "EXTENDED_ARG"]
    if _loads_code(steps):
        raise LookupError(f"{code.co_name} loads code while it runs")
    for position, step in enumerate(steps):
        if step.opname in ("LOAD_GLOBAL", "LOAD_NAME"):
            yield _global(step.argval, steps[position + 1 :], namespace)
        elif step.opname == "IMPORT_NAME":  # An import follows its level and its list of names.
            module = "." * steps[position - 2].argval + step.argval
            yield _imported(module, steps[position - 1].argval or (), namespace)
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from referenced_values(constant, namespace)


def definitions(namespace: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the variables of a module, without those that Python adds."""
    return {name: namespace[name] for name in sorted(namespace) if name == "__getattr__" or not name.startswith("__")}


def _loads_code(steps: Sequence[dis.Instruction]) -> bool:
    names = [step.argval for step in steps if step.opcode in dis.hasname or step.opcode in dis.haslocal]
    uses_import_system = {("sys", "modules"), ("sys", "path")}.intersection(pairwise(names))
    return bool(uses_import_system or _LOADERS.intersection(names))


def _global(name: str, following: Sequence[dis.Instruction], namespace: Mapping[str, Any]) -> Any:
    """Returns a global value. For `helpers.scale`, that is the attribute, and not the user's whole module."""
    if name not in namespace:
        return definitions(namespace) if name in ("eval", "globals") else name
    value = namespace[name]
    for step in takewhile(lambda step: step.opname in ("LOAD_ATTR", "LOAD_METHOD"), following):
        is_users_module = isinstance(value, ModuleType) and is_users(value.__name__)
        if not is_users_module or step.argval not in vars(value):
            break
        value = vars(value)[step.argval]
    return value


def _imported(name: str, attributes: Sequence[str], namespace: Mapping[str, Any]) -> Any:
    """Returns what an import statement takes from the user's modules. Libraries are not imported."""
    try:
        name = resolve_name(name, namespace.get("__package__"))
        if not is_users(name):
            return name
        module = __import__(name, fromlist=attributes)
    except ImportError:  # The function may not need the module.
        return name
    return [getattr(module, attribute, None) for attribute in attributes] or module
