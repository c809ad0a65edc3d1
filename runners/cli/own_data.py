"""Plays a data file or folder for `nashgossip run PATH`."""

import contextlib
import shlex
from collections.abc import Sequence
from pathlib import Path

from ..experiments.drafting.draft import Draft, draft_experiment
from ..exports.report import write_report
from ..runs.session import new_run
from ..storage.paths import run_path
from .playing import play_run, prepare_run
from .terminal import Terminal


def play_data(path: Path, settings: Sequence[str], out: str | None, term: Terminal) -> None:
    """Drafts an experiment for the data, saves it in the working directory, plays it, and writes its report."""
    with contextlib.ExitStack() as stack:
        with term.request():
            draft = draft_experiment(path, settings)
            for output in (Path(), run_path(out or "runs")):
                if isinstance(output, Path):
                    draft.require_outside(output)
            for note in draft.notes:
                term.say(note)
            ready = prepare_run(stack, draft.experiment(), out)
            directory = stack.enter_context(new_run(ready, out))
        _save(draft, term)
        play_run(ready, directory, term)
    with term.request():
        term.say(f"report: {write_report(directory.path)}")


def _save(draft: Draft, term: Terminal) -> None:
    try:
        file = draft.save(Path())
    except OSError as error:  # With --out, a run needs no writable working directory.
        term.say(
            f"warning: {error.filename} cannot be written ({error.strerror}); the run keeps all settings", "yellow"
        )
    else:
        term.say(f"experiment file: edit {file}, and play it with: nashgossip run {shlex.quote(str(file))}")
