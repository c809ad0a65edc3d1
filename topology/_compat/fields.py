"""Backward compatibility for dataclass fields that existed in released versions.

The old fields keep working in constructors, in `asdict` and in `replace`.
"""

from collections.abc import Callable
from dataclasses import InitVar, field, fields, make_dataclass
from functools import wraps
from typing import Any, TypeVar

from .adapters import released, warn_old

T = TypeVar("T", bound=type)

_ORIGINAL = "_original"
"""A pseudo-field through which `dataclasses.replace` passes the object that it copies."""


def old_field(name: str, now: str, convert: str) -> Callable[[T], T]:
    """Returns a decorator that keeps an old field of a dataclass working after a new field has replaced it.

    The class must have a property `name` that computes the old value. The property becomes the last field of the
    dataclass. The constructor accepts the old value by keyword, or in the position of the new field.

    Arguments:
        name: the name of the old field.
        now: the name of the field that replaced the old field.
        convert: the dotted name of a conversion function in `released.py`. The function receives the value that the
            caller passed, and the current value of the field `now` or None. It returns the new value of `now`. It must
            return a value unchanged if the value is already in the new form.
    """

    def decorate(cls: T) -> T:
        initialise, position = cls.__init__, [one.name for one in fields(cls)].index(now)  # type: ignore[misc]
        last = len(fields(cls))
        added = make_dataclass("Added", [(name, Any, field(default=None)), (_ORIGINAL, InitVar[Any], None)])
        vars(cls)["__dataclass_fields__"].update(vars(added)["__dataclass_fields__"])
        setattr(cls, _ORIGINAL, property(lambda self: self))

        innermost = not hasattr(initialise, "copies_fields")

        @wraps(initialise)
        def taking(self: Any, *arguments: Any, **options: Any) -> None:
            original = options.pop(_ORIGINAL, None) if innermost else options.get(_ORIGINAL)
            if len(arguments) == last + 1:  # all fields, as `astuple` gives them: the last repeats another one
                arguments = arguments[:-1]
            if len(arguments) > position:
                value = released(convert)(arguments[position], None)
                arguments = (*arguments[:position], value, *arguments[position + 1 :])
            if name in options:
                value = options.pop(name)
                # `replace` passes every field, also those that it was not asked to change.
                if original is None or [value] != [getattr(original, name)]:  # in a list, NaN equals itself
                    warn_old(f"{name!r} of {cls.__name__}()", f"it is now {now!r}")
                    options[now] = released(convert)(value, options.get(now))
            initialise(self, *arguments, **options)

        taking.old_arguments = {*getattr(initialise, "old_arguments", ()), name}  # type: ignore[attr-defined]
        taking.copies_fields = True  # type: ignore[attr-defined]
        cls.__init__ = taking  # type: ignore[misc]
        return cls

    return decorate


def old_dataclass(copy: str, *names: str) -> Callable[[T], T]:
    """Returns a decorator that keeps `fields`, `asdict` and `replace` working on a former dataclass.

    Arguments:
        copy: the dotted name of a function in `released.py`. The function initialises a new object. It receives the new
            object, the object that is being copied, and the value of each field by keyword.
        names: the former fields, which are now attributes of the class.
    """

    def decorate(cls: T) -> T:
        initialise = cls.__init__  # type: ignore[misc]
        shape = make_dataclass("Shape", [*names, (_ORIGINAL, InitVar[Any], None)])
        cls.__dataclass_fields__ = vars(shape)["__dataclass_fields__"]  # type: ignore[attr-defined]
        setattr(cls, _ORIGINAL, property(lambda self: self))

        @wraps(initialise)
        def taking(self: Any, *arguments: Any, **options: Any) -> None:
            if _ORIGINAL in options:
                released(copy)(self, options.pop(_ORIGINAL), **options)
            else:
                initialise(self, *arguments, **options)

        cls.__init__ = taking  # type: ignore[misc]
        return cls

    return decorate
