"""The steps that `nashgossip study` adds when it is given a data file or folder."""

import shlex
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from ...games.data.sources.parsed import parsing_once
from ..own_data.run import require_outside_data
from ..own_data.study import checked_data_notes
from ..studies.columns.metric_references import metric_entries, stored_entries
from ..studies.definition.drafting import StudyDraft, draft_study
from .terminal import Terminal


def drafted_study(
    path: str, settings: Sequence[str], measures: Sequence[Any], out: str | None, term: Terminal
) -> str | dict[str, Any]:
    """Drafts and checks a study of the data, prints what was found and assumed, and writes its file.

    Returns:
        The path of the file in the working directory, or the study's mapping if the file cannot be written.
    """
    with parsing_once():
        draft = draft_study(Path(path).expanduser(), settings)
        require_outside_data(draft.experiment, out)
        for note in draft.notes:
            term.say(note)
        if measures:
            listed = metric_entries(draft.content.get("measure", ()))
            draft.content["measure"] = stored_entries(listed | metric_entries(list(measures)))
        on_data, caveats = checked_data_notes(draft, f"nashgossip data {shlex.quote(path)}")
    source = _saved(draft, term)
    for note in (*on_data, *caveats):
        term.say(note)
    return source


def _saved(draft: StudyDraft, term: Terminal) -> str | dict[str, Any]:
    try:
        file = str(draft.save(Path()))
    except OSError as error:  # With --out, a study needs no writable working directory.
        term.say(f"warning: no study file was written ({error.strerror}); the study keeps all settings", "yellow")
        return draft.content
    term.say(f"study file: edit {file}, and play it with: nashgossip study {shlex.quote(file)}")
    return file
