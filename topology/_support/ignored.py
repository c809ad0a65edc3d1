"""Reports a setting that has no effect, and attributes warnings to the user's code."""

import sys
import warnings
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar

from .notes import in_python

_INTERNAL = (f"{__name__.partition('.')[0]}.", "contextlib", "dataclasses")

_COLLECTED: ContextVar[dict[str, str] | None] = ContextVar("ignored_settings", default=None)


class IgnoredSettingWarning(UserWarning):
    """A setting is replaced by another one, or turns out during a study to have no effect.

    It also reports the keys of a disabled tracker, and events after the given length of a run. Any other setting
    without effect is refused with a `ValueError` instead.
    """


def warn_ignored(message: str) -> None:
    """Issues an `IgnoredSettingWarning`, attributed to the nearest caller outside this package."""
    warn_caller(message, IgnoredSettingWarning)


def report_ignored(key: str, message: str) -> None:
    """Reports that a model or a graph ignores a key. It is a warning only outside `collecting_ignored`."""
    collected = _COLLECTED.get()
    if collected is None:
        warn_ignored(message)
    else:
        collected[key] = message


@contextmanager
def collecting_ignored() -> Iterator[dict[str, str]]:
    """Yields the reports that are made in the block, so that a new run can be refused."""
    collected: dict[str, str] = {}
    token = _COLLECTED.set(collected)
    try:
        yield collected
    finally:
        _COLLECTED.reset(token)


def warn_caller(message: str, category: type[Warning]) -> None:
    """Issues a warning, attributed to the nearest caller outside this package."""
    level, frame = 1, sys._getframe()
    while frame.f_back is not None and frame.f_globals.get("__name__", "").startswith(_INTERNAL):
        level, frame = level + 1, frame.f_back
    warnings.warn(in_python(message), category, stacklevel=level)
