"""Tells a Python caller what was assumed, and which settings were derived."""

import logging
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import cache

_shown = ContextVar("shown", default=True)


def log_note(note: str, *, shown: bool) -> None:
    """Logs a note as a warning if it is `shown`, and otherwise at the level INFO, which is not printed by default.

    It is a log record instead of a Python warning, because programs may treat warnings as errors.
    """
    logging.getLogger(__name__).log(logging.WARNING if shown else logging.INFO, "%s", note)


def tell_caller(notes: Iterable[str]) -> None:
    """Logs each note on derived settings, once per process; see `showing_notes`."""
    for note in notes:
        _log_once(note, shown=_shown.get())


@contextmanager
def showing_notes(shown: bool) -> Iterator[None]:
    """Hides the notes of `tell_caller` in a block, unless `shown`. A command does so, because its output has them."""
    token = _shown.set(shown and _shown.get())
    try:
        yield
    finally:
        _shown.reset(token)


_log_once = cache(log_note)
