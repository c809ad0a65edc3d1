"""Resolves names in experiment files to built-in objects, entry points, or objects in trusted modules."""

import difflib
import re
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from functools import wraps
from importlib import import_module
from importlib.metadata import entry_points
from typing import Any

_TRUSTED: list[str] = []

_RECEIVED: dict[str, Any] = {}
"""The `script_definitions` of the process for which this one works."""


class UnknownNameError(ValueError):
    """The name of a generator, family, data set, experiment or key is unknown.

    Unlike a `KeyError`, this error concerns user input, and its message suggests the nearest known name.
    """

    def __init__(self, kind: str, name: str, known: Iterable[str]) -> None:
        options = sorted(known)
        hint = did_you_mean(str(name), options, cutoff=0.5) or f"known are: {', '.join(options)}"
        super().__init__(f"unknown {kind} {name!r}; {hint}")


class UntrustedModuleError(UnknownNameError):
    """A name refers to a module that was not passed to `trust`.

    This error does not mean that the name is misspelt. The module may exist.
    """

    def __init__(self, kind: str, name: str, module: str) -> None:
        if module == "__main__":
            problem = (
                "is defined in a script or a notebook, which a command cannot import; call topology.trust('__main__') "
                "there and continue in Python, or move the code to a file my_module.py, replace __main__ by my_module "
                "in the experiment, and give the command --trust my_module"
            )
        else:
            problem = (
                f"is code in the module {module!r}, which is not imported unless you trust it; if you do, give the "
                f"command --trust {module}; in Python, call topology.trust({module!r}) first"
            )
        ValueError.__init__(self, f"{kind} {name!r} {problem}")


def did_you_mean(name: str, known: Iterable[str], cutoff: float = 0.6) -> str:
    """Returns a question that suggests the nearest known name, or nothing if none has the similarity `cutoff`."""
    near = difflib.get_close_matches(name, list(known), n=1, cutoff=cutoff)
    return f"did you mean {near[0]!r}?" if near else ""


def named[T](kind: str, name: str, known: Mapping[str, T]) -> T:
    """Looks up a built-in name, a name from an installed package, or `my_module:Name` in a trusted module.

    A package provides a name through an entry point. The entry point's group is `nashgossip.KIND`, such as
    `nashgossip.model-kind`. This function looks up every kind of object that an experiment can name.

    Arguments:
        kind: the kind of object, such as "family" or "attack". It selects the entry-point group and appears in errors.
        name: the name as the user wrote it.
        known: the built-in objects by name.

    Raises:
        UnknownNameError: the name is unknown, or its module is not trusted; see `trust`.

    >>> named("colour", "red", {"red": 0xFF0000})
    16711680
    """
    if name in known and ":" not in name:
        return known[name]
    module, colon, attribute = name.partition(":")
    if not colon:
        offered = {entry.name: entry for entry in entry_points(group=f"nashgossip.{kind.replace(' ', '-')}")}
        loaded: T = offered[require_name(kind, name, [*known, *offered])].load()
        return loaded
    if module not in _TRUSTED:
        raise UntrustedModuleError(kind, name, module)
    if name in _RECEIVED:
        received: T = _RECEIVED[name]
        return received
    public: dict[str, T] = {n: value for n, value in vars(import_module(module)).items() if not n.startswith("_")}
    return public[require_name(f"{kind} in {module}", attribute, public)]


def require_name(kind: str, name: str, known: Iterable[str]) -> str:
    """Returns `name` after checking that it is in `known`.

    Raises:
        UnknownNameError: the name is not in `known`.

    >>> require_name("colour", "red", ["red", "green"])
    'red'
    """
    options = tuple(known)
    if name not in options:
        raise UnknownNameError(kind, name, options)
    return name


def trust(*modules: str, at_once: bool = True) -> None:
    """Allows `named` to load objects from these modules.

    A name in a file never imports a module by itself, so opening someone else's experiment does not run their code.

    Arguments:
        modules: the names of the modules.
        at_once: whether to import the modules now, so that a wrong name fails early. Otherwise each is imported on
            first use.

    Raises:
        ImportError: a module does not exist or cannot be imported.
    """
    for module in modules:
        if at_once:
            import_module(module)
        if module not in _TRUSTED:
            _TRUSTED.append(module)


def trusted() -> tuple[str, ...]:
    """Returns the modules that this process trusts, in the order in which they were passed to `trust`."""
    return tuple(_TRUSTED)


def trusting[**P, T](function: Callable[P, T]) -> Callable[P, T]:
    """Wraps a function that will run in another process, so that the other process trusts the same modules as this one.

    The wrapper calls `trust` with the currently trusted modules before it calls the function.
    """
    modules = trusted()

    @wraps(function)
    def call(*arguments: P.args, **options: P.kwargs) -> T:
        trust(*modules, at_once=False)
        return function(*arguments, **options)

    return call


def script_definitions(text: str) -> dict[str, Any]:
    """Returns the objects of a trusted main script or notebook that a text names as `__main__:Name`.

    Another process cannot import them, so they must be sent to it; see `using_definitions`. The same holds for any
    module that was not imported, but created.
    """
    found: dict[str, Any] = {}
    for module in _TRUSTED:
        space = vars(sys.modules[module]) if module in sys.modules else {}
        if module == "__main__" or space.get("__spec__") is None:
            names = re.findall(rf"\b{re.escape(module)}:(?!_)(\w+)", text)
            found |= {f"{module}:{name}": space[name] for name in names if name in space}
    return found


@contextmanager
def using_definitions(definitions: Mapping[str, Any]) -> Iterator[None]:
    """Lets `named` find the `script_definitions` of another process, until the block ends."""
    _RECEIVED.update(definitions)
    try:
        yield
    finally:
        _RECEIVED.clear()
