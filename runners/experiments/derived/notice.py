"""Tells a Python caller which settings were derived."""

import logging
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import cache

_wanted = ContextVar("wanted", default=True)


def tell_caller(notes: Iterable[str]) -> None:
    """Logs each note on derived settings, once per process.

    It is a log record instead of a Python warning, because programs may treat warnings as errors.
    """
    if _wanted.get():
        for note in notes:
            _log_once(note)


@contextmanager
def without_notice() -> Iterator[None]:
    """Silences `tell_caller`, for a command that reports derived settings in its own output."""
    token = _wanted.set(False)
    try:
        yield
    finally:
        _wanted.reset(token)


@cache
def _log_once(note: str) -> None:
    logging.getLogger(__name__).warning("%s", note)
