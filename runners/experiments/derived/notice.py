"""Tells a Python caller which settings were derived."""

import logging
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import cache

from ..default_models import default_names
from ..sections.model.kinds import built_in_description

WITHHELD_NOTE = (
    "some players name their own model, so the others lack the default model's message size and options; "
    "model.kind=default restores them, which usually raises the scores but reveals more about private rows"
)

_wanted = ContextVar("wanted", default=True)


def disclosure_notes(assignments: Iterable[str]) -> list[str]:
    """Returns the notes of the default generators on derived options, given as `key=value`, that reveal more."""
    switched_on = {one.partition(".options.")[2].removesuffix("=true") for one in assignments if one.endswith("=true")}
    if not switched_on - {""}:  # No generator is then imported.
        return []
    disclosures = [built_in_description(kind).disclosures for kind in default_names()]
    return [note for notes in disclosures for option, note in notes.items() if option in switched_on]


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
