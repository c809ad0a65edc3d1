"""The command `nashgossip conclude`."""

import contextlib

from ..options import (
    Address,
    AsJson,
    Details,
    Directory,
    Pooled,
    Trusted,
    overrides,
)
from ..playing import add_pooled, prepare_run, show_run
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
    from ...experiments.files.loading import load_stored
    from ...runs.driver_scores import require_pooling
    from ...runs.progress import ProgressDisplay
    from ...runs.run import Run
    from ...runs.session import Session
    from ...runs.writer import RunWriter

    with terminal(as_json=as_json) as term, contextlib.ExitStack() as stack:
        with term.request():
            stored = Run.existing(directory)
            stack.enter_context(RunWriter(stored).lock())
            changes = overrides(["observe={}"], {"cluster.address": address})  # no trackers
            ready = prepare_run(stack, load_stored(stored.folder, changes, to_play=True))
            if pooled:
                require_pooling(ready)
            with ProgressDisplay(term.console) as progress:
                outcome = Session(ready, stored, progress).conclude()
        if pooled:
            add_pooled(outcome, ready, stored, term)
        show_run(outcome, ready, stored, term, rebuilt=True, details=details)
