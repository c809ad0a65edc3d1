"""Lets `Duration(file=…)` read its trace, although the settings of the network import no parser."""

from collections.abc import Callable
from typing import Any


def reads_trace_file(validate: Callable[[Any], None]) -> Callable[[Any], None]:
    """Decorates `Duration.__post_init__`, so that it first reads a missing `trace` from `file`."""

    def read_and_validate(duration: Any) -> None:
        if duration.file is not None and duration.trace is None:
            from ..network.timetables import trace_times  # Only a file needs the parsers.

            vars(duration).update(trace=trace_times(duration.file))
        validate(duration)

    return read_and_validate
