"""The steps that `nashgossip run` adds when it plays a data file or folder."""

import shlex
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from ..experiments.drafting.draft import Draft, draft_experiment
from ..experiments.files.input_record import record_unchecked
from ..experiments.prepare import Prepared
from ..own_data.run import require_outside_data
from ..runs.progress import Progress
from ..runs.run import Run
from .terminal import Terminal


def announce_draft(path: str, settings: Sequence[str], out: str | None, progress: Progress) -> Draft:
    """Drafts an experiment for the data, and prints what was found and assumed."""
    draft = draft_experiment(Path(path).expanduser(), settings)
    require_outside_data(draft, out)
    for note in draft.notes:
        progress.say(note)
    return draft


def save_draft(draft: Draft, run: Run, term: Terminal) -> str | None:
    """Writes the experiment file of a run to the working directory, and returns its path, or None if that fails."""
    try:
        file = draft.save(Path())
    except OSError as error:  # With --out, a run needs no writable working directory.
        term.say(f"warning: no experiment file was written ({error.strerror}); the run keeps all settings", "yellow")
        return None
    with term.request():
        record_unchecked(run.folder, [str(file.absolute())])
    term.say(f"experiment file: edit {file}, and play it with: nashgossip run {shlex.quote(str(file))}")
    return str(file)


def with_schema_file(ready: Prepared, draft: Draft, term: Terminal) -> Prepared:
    """Writes the run's draft of a schema, if it has one, beside the experiment file, and records where."""
    if ready.schema_draft is None:
        return ready
    try:
        file = draft.save_schema(Path(), ready.schema_draft.text)
    except OSError as error:
        term.say(f"warning: no schema file was written ({error.strerror}); the run keeps its draft", "yellow")
        return ready
    return replace(ready, schema_draft=ready.schema_draft._replace(copy=file))
