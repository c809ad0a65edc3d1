"""Turns a reference to a user's method into a callable. All extension points accept references in the same forms.

In Python a reference is a function, a callable object, or a class. In a file it is a name, such as `my_module:Name`,
or a mapping `{kind: name, options: {...}}`. Options are keyword arguments of the class or of the function.
"""

import inspect
from collections.abc import Callable, Mapping
from dataclasses import fields, is_dataclass
from functools import partial
from typing import Any

from .names import named, require_name, trust
from .phrases import error_text
from .signatures import parameters_of

Reference = str | Mapping[str, Any]
"""A reference to a plug-in: its name, or a mapping with the keys `kind` and `options`."""


def load_plugin(
    role: str,
    given: Any,
    known: Mapping[str, Any] | None = None,
    *,
    options: Mapping[str, Any] | None = None,
    key: str | None = None,
) -> Callable[..., Any]:
    """Returns the callable for a plug-in, which is given as a name, a mapping, a function, an object or a class.

    Arguments:
        role: the extension point, such as "weighting rule". It appears in errors, and selects the entry point group.
        given: the reference. A class is instantiated with the options, and a function gets them at each call.
        known: the built-in variants by name.
        options: the options of a function or class that is given directly.
        key: the experiment key under which the options are written. An unknown option is reported with it, and a
            `TypeError` or `ValueError` of the class is passed on unchanged.

    Raises:
        UnknownNameError: the name or an option is unknown, or the module is not trusted.
        ValueError: the reference has another form, or the class rejects its options.

    >>> load_plugin("metric", {"kind": "round", "options": {"ndigits": 1}}, {"round": round})(0.26)
    0.3
    """
    found, options = given, dict(options or {})
    if isinstance(given, str | Mapping):
        kind, options = split_reference(role, given)
        found = named(role, kind, known or {})
    name = f"{role} {plugin_name(found) if found is given else kind}"
    if options and callable(found):
        parameters = parameters_of(found)
        for option in () if has_kwargs(parameters) else options:
            require_name(f"option of {key}" if key else f"option of {name},", option, parameters)
    if isinstance(found, type):
        try:
            found = found(**options)
        except Exception as error:
            if key and isinstance(error, TypeError | ValueError):
                raise
            raise ValueError(f"the {name} cannot be created: {error_text(error)}") from error
    elif options:
        found = partial(found, **options) if callable(found) else found
    if not callable(found) and not (known and type(found) in known.values()):
        raise ValueError(f"the {name} is not callable; give a function, or an object with a method __call__")
    loaded: Callable[..., Any] = found
    return loaded


def split_reference(role: str, given: Reference) -> tuple[str, dict[str, Any]]:
    """Returns the name and the options of a reference to a plug-in, without importing anything.

    Raises:
        ValueError: the reference is a mapping that does not have the form `{kind: name, options: {...}}`.
    """
    if isinstance(given, str):
        return given, {}
    kind, options = given.get("kind"), given.get("options") or {}
    if not isinstance(kind, str) or not isinstance(options, Mapping) or given.keys() - {"kind", "options"}:
        raise ValueError(
            f"the {role} is {dict(given)!r:.100}, expected a name or {{kind: my_module:Name, options: {{...}}}}; "
            "`kind` may be a built-in name, and its options belong under `options`"
        )
    return kind, dict(options)


def check_reference(role: str, given: Any, known: Mapping[str, Any] | None = None) -> None:
    """Checks that a reference to a plug-in is valid, without importing the user's module.

    For a name such as `my_module:Name`, only the form of the reference is checked. A report can therefore be made
    without the module.

    Raises:
        ValueError: as for `load_plugin`.
    """
    if isinstance(given, str | Mapping) and ":" in split_reference(role, given)[0]:
        return
    load_plugin(role, given, known)


def plugin_name(plugin: Any) -> str:
    """Returns `module:Name` of a function, a class, or the class of an object."""
    while isinstance(plugin, partial) or (hasattr(plugin, "__wrapped__") and not hasattr(plugin, "__qualname__")):
        plugin = plugin.func if isinstance(plugin, partial) else plugin.__wrapped__
    owner = plugin if hasattr(plugin, "__qualname__") else type(plugin)
    return f"{owner.__module__}:{owner.__qualname__}"


def reference_to(plugin: Any) -> dict[str, Any]:
    """Returns the mapping `{kind: name, options: {...}}` by which an experiment file can refer to a plug-in object.

    The object may be a function, a class, a partial or a dataclass instance.

    The object's module is marked as trusted, since the caller has already imported it.

    Raises:
        ValueError: the object cannot be found again by its name, or is an instance whose arguments are unknown.
    """
    target, options = plugin, dict[str, Any]()
    if isinstance(plugin, partial) and not plugin.args:
        target, options = plugin.func, dict(plugin.keywords)
    elif is_dataclass(plugin) and not isinstance(plugin, type):
        target, options = type(plugin), {one.name: getattr(plugin, one.name) for one in fields(plugin) if one.init}
    name, module = plugin_name(target), inspect.getmodule(target)
    attribute = name.partition(":")[2]
    if module is None or attribute.startswith("_") or vars(module).get(attribute) is not target:
        raise ValueError(
            f"{name} cannot be stored with an experiment; give a function, a class or a dataclass instance that is "
            "defined at the top level of a module under a public name, or {kind: my_module:Name, options: {...}}"
        )
    trust(module.__name__, at_once=False)
    return {"kind": name, "options": options}


def has_kwargs(parameters: Mapping[str, inspect.Parameter]) -> bool:
    """Returns whether a signature takes keyword arguments of any name."""
    return any(p.kind is p.VAR_KEYWORD for p in parameters.values())
