"""The warning for a setting or an argument that is accepted, but has no effect."""

import sys
import warnings
from collections.abc import Sequence

from .notes import in_python

_INTERNAL = (f"{__name__.partition('.')[0]}.", "contextlib", "dataclasses")


class IgnoredSettingWarning(UserWarning):
    """A setting has no effect, or is overridden by another setting. The message names the key and the remedy.

    This is a warning rather than a `ValueError`, because the run is valid. However, the run may differ from what the
    user intended.
    """


def warn_ignored(message: str) -> None:
    """Issues an `IgnoredSettingWarning`, attributed to the nearest caller outside this package."""
    warn_caller(message, IgnoredSettingWarning)


def warn_caller(message: str, category: type[Warning]) -> None:
    """Issues a warning, attributed to the nearest caller outside this package."""
    level, frame = 1, sys._getframe()
    while frame.f_back is not None and frame.f_globals.get("__name__", "").startswith(_INTERNAL):
        level, frame = level + 1, frame.f_back
    warnings.warn(in_python(message), category, stacklevel=level)


def warn_unknown(name: str, value: object, choices: Sequence[str], *, treated_as: str) -> None:
    """If `value` is not one of `choices`, warns that the argument `name` falls back to the value `treated_as`."""
    if value not in choices:
        warn_ignored(f"{name} is {value!r}, expected one of: {', '.join(choices)}; it is treated as {treated_as!r}")
