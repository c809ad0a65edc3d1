"""Keeps the fields that dataclasses had in released versions, for their constructors, `asdict` and `replace`."""

from collections.abc import Callable
from dataclasses import InitVar, field, fields, make_dataclass
from functools import wraps
from typing import Any, TypeVar

from .old_names import released, warn_old

T = TypeVar("T", bound=type)

_ORIGINAL = "_original"
"""A pseudo-field through which `dataclasses.replace` passes the object that it copies."""


def old_field(name: str, now: str, convert: str) -> Callable[[T], T]:
    """Lets a dataclass keep a field that another one has replaced.

    The class has a property `name` that computes the old value. It becomes the last field. The constructor takes it by
    keyword, and in the position of the new field.

    Arguments:
        name: the old field.
        now: the field that took its place.
        convert: a function of `released.py`, called with a value and the present value of `now`, or None. It returns
            the new value of `now`; a value that is in the new form already stays as it is.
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
    """Lets `fields`, `asdict` and `replace` work on a class that was a dataclass in a released version.

    Arguments:
        copy: a function of `released.py` that fills a new object, given that object, the original, and the value of
            each field by keyword.
        names: the fields, which are attributes of the class today.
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
