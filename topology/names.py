"""What a name in a file stands for: one of ours, of an installed package, or of a module that the user trusts."""

import difflib
from collections.abc import Callable, Iterable, Mapping
from functools import wraps
from importlib import import_module
from importlib.metadata import entry_points
from typing import ParamSpec, TypeVar

T = TypeVar("T")
P = ParamSpec("P")

_TRUSTED: list[str] = []


class UnknownNameError(ValueError):
    """A name (of a generator, family, data set, experiment or key) that is not known.

    Not `KeyError`: it comes from what a user wrote, and its text suggests the nearest name.
    """

    def __init__(self, kind: str, name: str, known: Iterable[str]) -> None:
        options = sorted(known)
        near = difflib.get_close_matches(name, options, n=1, cutoff=0.5)
        hint = f"did you mean {near[0]!r}?" if near else f"known are: {', '.join(options)}"
        super().__init__(f"unknown {kind} {name!r}; {hint}")


class UntrustedModuleError(UnknownNameError):
    """A name points into a module that was not given to `trust`.

    Not a misspelt name: the module may well exist.
    """

    def __init__(self, kind: str, name: str, module: str) -> None:
        ValueError.__init__(
            self,
            f"{kind} {name!r} is code in the module {module!r}, which is not imported unless you trust it; if you do, "
            f"give the command --trust {module}; in Python, call topology.trust({module!r}) first",
        )


def named(kind: str, name: str, known: Mapping[str, T]) -> T:
    """What a name stands for: one of ours, of an installed package, or `my_module:Name` of a trusted module.

    A package offers a name by an entry point in the group `nashgossip.KIND`, such as `nashgossip.model-kind`. Every
    kind of thing that an experiment names is looked up here.

    Arguments:
        kind: what is looked for, for the error: "family", "attack", …
        name: as the user wrote it.
        known: our own, by name.

    Raises:
        UnknownNameError: nothing has this name, or its module is not trusted; see `trust`.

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
    public: dict[str, T] = {n: value for n, value in vars(import_module(module)).items() if not n.startswith("_")}
    return public[require_name(f"{kind} in {module}", attribute, public)]


def require_name(kind: str, name: str, known: Iterable[str]) -> str:
    """`name` itself, if it is among `known`.

    Raises:
        UnknownNameError: it is not.

    >>> require_name("colour", "red", ["red", "green"])
    'red'
    """
    options = tuple(known)
    if name not in options:
        raise UnknownNameError(kind, name, options)
    return name


def trust(*modules: str, at_once: bool = True) -> None:
    """Lets `named` find what these modules define.

    A name in a file never imports anything by itself, so that opening an experiment of others runs none of their
    code.

    Arguments:
        modules: their names.
        at_once: whether to import them now, so that a wrong name is found now; else when a name points into them.

    Raises:
        ImportError: a module is not there, or does not import.
    """
    for module in modules:
        if at_once:
            import_module(module)
        if module not in _TRUSTED:
            _TRUSTED.append(module)


def trusted() -> tuple[str, ...]:
    """The modules that this process trusts, in the order of the calls of `trust`."""
    return tuple(_TRUSTED)


def trusting(function: Callable[P, T]) -> Callable[P, T]:
    """`function` for another process, which will trust what this one trusts now."""
    modules = trusted()

    @wraps(function)
    def call(*arguments: P.args, **options: P.kwargs) -> T:
        trust(*modules, at_once=False)
        return function(*arguments, **options)

    return call
