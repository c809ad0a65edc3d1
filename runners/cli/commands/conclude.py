"""The command `nashgossip conclude`."""

import contextlib

from ..options import (
    Address,
    AsJson,
    Details,
    Directory,
    Pooled,
    Trusted,
)
from ..terminal import terminal


def conclude(
    directory: Directory,
    address: Address = None,
    as_json: AsJson = False,
    modules: Trusted = None,
    details: Details = False,
    pooled: Pooled = False,
) -> None:
    """Write a run's missing summary and plots from its records.

    Use this if the disk was full, or the process was killed, after the last move. It also shows a finished run again.
    """
    from ...runs.continuing import require_known_rows
    from ...runs.directory import RunDirectoryError
    from ...runs.run import Run
    from ...runs.writer import RunWriter
    from ..output.summary import short_summary
    from ..playing import conclude_run

    with terminal(as_json=as_json) as term, contextlib.ExitStack() as stack:
        with term.request():
            stored = Run.existing(directory)
            try:
                require_known_rows(stored)
            except RunDirectoryError:
                if pooled or not stored.ended or (answer := stored._answer()) is None:
                    raise
                term.answer(stored.summary or {}, [short_summary(answer)])  # The stored results need no rows.
                return
            stack.enter_context(RunWriter(stored).lock())
        conclude_run(stack, stored, term, address=address, details=details, pooled=pooled)
