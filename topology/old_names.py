"""Backward compatibility: keeps the names, modules, arguments and members of released versions working.

This module is the mechanism. The data is in `released_names.py` of each top-level package, in four tables:

- `MOVED` lists, for each package, the names that it used to export, grouped by the package or module that has them now.
  A renamed object is written as `old=new`.
- `GONE` maps each removed name to advice on what to use instead. A name may be removed only if no page or example of
  its release showed it.
- `MODULES` maps each old module to the modules that have its names now. If an old module still exists, it calls
  `forward_moved_names`.
- `ADAPTERS` maps a class or function to the decorators that `@compatible` applies to it.

`tests/releases` reports missing entries. An old function is kept in `released.py` if it has no successor with the same
signature. Its docstring begins with what to use instead.
"""

import importlib
import math
import sys
import warnings
from collections.abc import Callable, Mapping, Sequence
from functools import partial, wraps
from importlib.abc import Loader, MetaPathFinder
from importlib.machinery import ModuleSpec
from inspect import signature
from operator import attrgetter
from types import ModuleType
from typing import Any, TypeAlias, TypeVar

T = TypeVar("T", bound=Callable[..., Any])

_ROOT = __name__.rpartition(".topology.")[0]
_ROOMS = ("agents", "games", "runners", "topology")

Adapter: TypeAlias = Callable[[Any], Any]
"""A decorator that restores the former arguments, members or fields of a class or function."""


def compatible(thing: T) -> T:
    """Decorates a class or function so that programs written against a released version still work.

    It applies the decorators that are listed for the object in the table `ADAPTERS` of `released_names.py`.
    """
    place = f"{thing.__module__.removeprefix(f'{_ROOT}.')}.{thing.__qualname__}"
    for adapt in _tables(place).ADAPTERS[place]:
        thing = adapt(thing)
    return thing


def hand_on(package: str, now: Callable[[str], Any]) -> Callable[[str], Any]:
    """Builds the `__getattr__` function of a package.

    That function resolves both the current names of the package and the names that it had in released versions.

    Arguments:
        package: the `__name__` of the package.
        now: the function that looks up a current name.
    """
    prefix = package.removeprefix(f"{_ROOT}.")
    tables = _tables(prefix)
    places = {
        old: f"{place}.{new or old}"
        for place, names in tables.MOVED[prefix].items()
        for old, _, new in (name.partition("=") for name in names.split())
    }

    def __getattr__(name: str) -> Any:
        if advice := tables.GONE.get(f"{prefix}.{name}"):
            raise ImportError(f"{package}.{name} is gone; {advice}")
        if name not in places:
            return now(name)
        found, place = released(places[name]), places[name]
        warn_old(f"{package}.{name}", _advice(found) if ".released." in place else f"it is now {_ROOT}.{place}")
        return found

    return __getattr__


def forward_moved_names(module: str, *, warn: bool = True) -> None:
    """Lets programs still import names from a module after these names have moved to other modules.

    Arguments:
        module: the `__name__` of a module that is listed in `MODULES`.
        warn: whether each use of such a name issues a warning.
    """

    def __getattr__(name: str) -> Any:
        for place in () if name.startswith("_") else _successors(module.removeprefix(f"{_ROOT}.")):
            successor = importlib.import_module(f"{_ROOT}.{place}")
            if name in vars(successor) or (hasattr(successor, "__path__") and hasattr(successor, name)):
                if warn:
                    warn_old(f"{module}.{name}", f"it is now {_ROOT}.{place}.{name}")
                return getattr(successor, name)
        raise AttributeError(f"module {module!r} has no attribute {name!r}")

    vars(sys.modules[module])["__getattr__"] = __getattr__


def _successors(module: str) -> list[str]:
    """Returns the modules to which the names of an old module have moved, following repeated moves."""
    found = [module]
    for place in found:  # the list grows while it is traversed
        found += [new for new in _tables(place).MODULES.get(place, "").split() if new not in found]
    return found[1:]


def _tables(place: str) -> Any:
    """Returns the module `released_names` of the top-level package to which a dotted name belongs."""
    return importlib.import_module(f"{_ROOT}.{place.partition('.')[0]}.released_names")


def released(place: str) -> Any:
    """Imports a function or class by its dotted name within the package, such as `games.released.equilibria`."""
    module, _, name = place.rpartition(".")
    return getattr(importlib.import_module(f"{_ROOT}.{module}"), name)


def _advice(thing: Any) -> str:
    """Returns the first line of a deprecated object's docstring. That line says what to use instead."""
    return str(thing.__doc__ or "see its documentation").partition("\n")[0]


def warn_old(what: str, advice: str) -> None:
    """Issues a `DeprecationWarning` that points at the first caller outside the package."""
    level, frame = 1, sys._getframe()
    while frame.f_back is not None and frame.f_globals.get("__name__", "").startswith((f"{_ROOT}.", "dataclasses")):
        level, frame = level + 1, frame.f_back
    warnings.warn(f"{what} is from an earlier version: {advice}", DeprecationWarning, stacklevel=level)


class _OldModules(MetaPathFinder, Loader):
    """An import finder that creates an old module from `MODULES` if the module no longer has a file.

    Python tries it after all other finders.
    """

    def find_spec(
        self, fullname: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """Returns the import specification of an old module, or None for other modules; see `MetaPathFinder`."""
        place = fullname.removeprefix(f"{_ROOT}.")
        ours = place != fullname and "." in place and place.partition(".")[0] in _ROOMS
        return ModuleSpec(fullname, self) if ours and place in _tables(place).MODULES else None

    def exec_module(self, module: ModuleType) -> None:
        """Initialises an old module, so that its names are looked up in the modules that hold them now."""
        place = module.__name__.removeprefix(f"{_ROOT}.")
        successors = ", ".join(f"{_ROOT}.{new}" for new in _tables(place).MODULES[place].split())
        warn_old(module.__name__, f"it is now {successors}")
        forward_moved_names(module.__name__, warn=False)


sys.meta_path.append(_OldModules())


def takes_old(through: str = "", *names: str, **renamed: str) -> Callable[[T], T]:
    """Returns a decorator that lets a function or class accept its old arguments, as in `takes_old(old="new")`.

    Arguments:
        through: the dotted name of a function in `released.py`. This function handles calls that use one of `names` or
            have too many positional arguments. It receives the decorated function, followed by the arguments of the
            call. For a class, it receives the bound `__init__` as the function.
        names: the arguments that no longer exist.
        renamed: maps each old name to its new name.
    """

    def decorate(call: T) -> T:
        if isinstance(call, type):
            call.__init__ = takes_old(through, *names, **renamed)(call.__init__)  # type: ignore[misc]
            return call
        title = call.__qualname__.removesuffix(".__init__")
        most = (
            sum(p.kind <= p.POSITIONAL_OR_KEYWORD for p in signature(call).parameters.values()) if through else math.inf
        )

        @wraps(call)
        def taking(*arguments: Any, **options: Any) -> Any:
            for old in renamed.keys() & options.keys():
                new = renamed[old]
                # `dataclasses.replace` adds every field that it was not given, under its current name
                if new in options and sys._getframe(1).f_globals.get("__name__") != "dataclasses":
                    raise TypeError(f"{title}() got {old!r} and {new!r}, which are the same; leave out {old!r}")
                warn_old(f"{old!r} of {title}()", f"it is now {new!r}")
                options[new] = options.pop(old)
            if options.keys().isdisjoint(names) and len(arguments) <= most:
                return call(*arguments, **options)
            convert = released(through)
            old_ones = ", ".join(name for name in names if name in options) or "so many arguments"
            warn_old(f"{old_ones} of {title}()", _advice(convert))
            if call.__name__ != "__init__":
                return convert(call, *arguments, **options)
            return convert(call.__get__(arguments[0]), *arguments[1:], **options)

        taking.old_arguments = {*names, *renamed}  # type: ignore[attr-defined]  # for `tests/releases`
        taking.converts = bool(through)  # type: ignore[attr-defined]  # whether it can take other positions too
        return taking  # type: ignore[return-value]

    return decorate


class OldKeys(dict[str, Any]):
    """A dictionary in which values can also be looked up by deprecated keys, with a warning.

    For example, `OldKeys({"mean": m}, table="mean")` returns `m` for both `"mean"` and the old key `"table"`.
    """

    def __init__(self, values: Mapping[str, Any], **renamed: str) -> None:
        super().__init__(values)
        self._renamed = renamed

    def __missing__(self, key: str) -> Any:
        if key not in self._renamed:
            raise KeyError(key)
        warn_old(f"key {key!r}", f"it is now {self._renamed[key]!r}")
        return self[self._renamed[key]]

    def __reduce__(self) -> tuple[Any, ...]:
        return _with_old_keys, (dict(self), self._renamed)


def _with_old_keys(values: Mapping[str, Any], renamed: Mapping[str, str]) -> OldKeys:
    return OldKeys(values, **renamed)


def old_members(*, called: bool = False, **members: str) -> Callable[[T], T]:
    """Returns a class decorator that keeps renamed members available under their old names.

    For example, with `old_members(looks="measurements")`, the old attribute `looks` returns `measurements`.

    Arguments:
        called: whether the new members are methods that must be called, because the old members were plain attributes.
        members: maps each old name to its replacement. The replacement is a member, a nested member such as
            `keeps.window`, or a function such as `agents.measures.measure`. A function takes the object as its first
            argument.
    """

    def decorate(cls: T) -> T:
        for name, now in members.items():
            setattr(cls, name, _OldMember(name, now, called=called))
        return cls

    return decorate


def old_attribute(name: str, now: str, read: Callable[[Any], Any] | None = None) -> Callable[[T], T]:
    """Returns a class decorator that keeps the attribute `now` readable and assignable under its old `name`.

    If `read` is given, it is called with the object to compute the value when the old name is read.
    """

    def decorate(cls: T) -> T:
        setattr(cls, name, property(read or attrgetter(now), lambda owner, value: setattr(owner, now, value)))
        return cls

    return decorate


class _OldMember:
    """A descriptor that provides a member of a class under its old name; see `old_members`.

    Reading the member from the class, rather than from an instance, returns the descriptor itself.
    """

    def __init__(self, name: str, now: str, *, called: bool) -> None:
        self._now, self._called, self._name = now, called, name
        self.__doc__ = f"Old name of `{now}`."

    def __get__(self, owner: Any, kind: type) -> Any:
        if owner is None:
            return self
        elsewhere = self._now.partition(".")[0] in _ROOMS
        if not {sys._getframe(1).f_globals.get("__name__")} & {"dataclasses", f"{_ROOT}.topology.old_fields"}:
            warn_old(f"{kind.__name__}.{self._name}", f"it is now {self._now}")  # unless all fields are being copied
        found = partial(released(self._now), owner) if elsewhere else attrgetter(self._now)(owner)
        return found() if self._called else found
