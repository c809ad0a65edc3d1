"""The steps that `nashgossip run` adds when it plays a data file or folder."""

import shlex
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from ..experiments.drafting.draft import Draft, draft_experiment
from ..experiments.files.input_record import record_unchecked
from ..experiments.parallel.choice import with_chosen_engine, with_parallel_advice
from ..experiments.parallel.division import Machine
from ..experiments.prepare import Prepared
from ..runs.progress import Progress
from ..runs.run import Run
from ..storage.paths import run_path
from .terminal import Terminal


def announce_draft(path: str, settings: Sequence[str], out: str | None, progress: Progress) -> Draft:
    """Drafts an experiment for the data, and prints what was found and assumed."""
    draft = draft_experiment(Path(path).expanduser(), settings)
    require_outside_data(draft, out)
    for note in draft.notes:
        progress.say(note)
    return draft


def require_outside_data(draft: Draft, out: str | None) -> None:
    """Raises `ExperimentError` if the working directory or the results would be among the data."""
    for output in (Path(), run_path(out or "runs")):
        if isinstance(output, Path):
            draft.require_outside(output)


def with_engine(ready: Prepared, draft: Draft | None, out: str | None) -> tuple[Prepared, Draft | None]:
    """Chooses the engine of a draft that leaves it open, and adds the keys to it. Any other run only gets advice.

    A run at a URL is not moved, because the actors may have no access to its storage.
    """
    machine = Machine.here()
    if draft is None or not draft.leaves_engine_open or not isinstance(run_path(out or "runs"), Path):
        return with_parallel_advice(ready, machine), draft
    ready, keys = with_chosen_engine(ready, machine)
    return ready, draft.with_keys(keys)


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
