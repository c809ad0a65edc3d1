"""The steps that `nashgossip run` adds when it plays a data file or folder."""

import shlex
from dataclasses import replace
from pathlib import Path

from ..experiments.drafting.draft import Draft
from ..experiments.prepare import Prepared
from .terminal import Terminal


def save_draft(draft: Draft, term: Terminal) -> str | None:
    """Writes the experiment file of a run to the working directory, and returns its path, or None if that fails."""
    try:
        file = draft.save(Path())
    except OSError as error:  # With --out, a run needs no writable working directory.
        term.say(f"warning: no experiment file was written ({error.strerror}); the run keeps all settings", "yellow")
        return None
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
