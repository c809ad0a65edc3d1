"""Shares the result of parsing a file between the steps of one command, such as its draft and its run."""

from collections.abc import Callable, Hashable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any

_PARSED: ContextVar[dict[Hashable, Any] | None] = ContextVar("parsed files", default=None)


@contextmanager
def parsing_once() -> Iterator[None]:
    """Keeps what `parsed` returns until the outermost block ends. No file may change within it."""
    results = _PARSED.get()
    with _PARSED.set({} if results is None else results):
        yield


def parsed[T](key: Hashable, parse: Callable[[], T]) -> T:
    """Returns `parse()`, which is called once for each key within `parsing_once`. The result must not be modified."""
    results = _PARSED.get()
    if results is None:
        return parse()
    if key not in results:
        results[key] = parse()
    result: T = results[key]
    return result


def forget_parsed() -> None:
    """Frees the results before the outermost block ends, as soon as no further step needs them."""
    if (results := _PARSED.get()) is not None:
        results.clear()
