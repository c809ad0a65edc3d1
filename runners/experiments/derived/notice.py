"""Tells a Python caller which settings were derived."""

import logging
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from functools import cache

_wanted = ContextVar("wanted", default=True)


def disclosure_notes(assignments: Iterable[str]) -> list[str]:
    """Returns a list with one note if derived settings, given as `key=value`, make messages reveal more."""
    if "model.options.clusters=true" not in assignments:
        return []
    return [
        "messages of the default table model can reveal more about private rows than those of plain trees; "
        "set model.kind=trees to reveal less, or privacy.epsilon to bound the leak"
    ]


def suggestion_notes(assignments: Sequence[str]) -> list[str]:
    """Returns a list with one note if a game of several kinds does without these settings of the default model."""
    if not assignments:
        return []
    return [
        "some players name their own model, so these defaults, which usually raise the scores but reveal more about "
        f"private rows, apply only if you set them: {', '.join(assignments)}"
    ]


def tell_caller(notes: Iterable[str]) -> None:
    """Logs each note on derived settings, once per process.

    It is a log record instead of a Python warning, because released programs may treat warnings as errors.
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
    logging.getLogger(__name__).warning("%s; a key that you give is not derived", note)
