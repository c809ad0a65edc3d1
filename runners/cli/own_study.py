"""The steps that `nashgossip study` adds when it is given a data file or folder."""

import shlex
import warnings
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from ...games import Game
from ...games.checks.privacy_caveats import privacy_caveats
from ...games.data.readers.parsed_files import parsing_once
from ...topology._support.ignored import IgnoredSettingWarning
from ..experiments.data_view import data_lines
from ..experiments.files.loading import experiment_of
from ..experiments.prepare import Prepared, prepare
from ..own_data.run import require_outside_data
from ..studies.checks.problems import reporting_all_problems, require_no_problems
from ..studies.columns.metric_references import metric_entries, stored_entries
from ..studies.definition.drafting import StudyDraft, draft_study
from ..studies.definition.study_file import StudyFile, parse_study
from ..studies.planning.trials import plan_trials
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
        with reporting_all_problems(draft.content):
            study = parse_study(draft.content)
        require_no_problems(draft.content, study)
        ready = _first_trial(study.whole())
    source = _saved(draft, term)
    for line in data_lines(ready.game, ready.notes, f"nashgossip data {shlex.quote(path)}"):
        term.say(line)
    if isinstance(ready.game, Game):
        for caveat in privacy_caveats(ready.game):
            term.say(caveat)
    return source


def _first_trial(study: StudyFile) -> Prepared:
    """Prepares the first trial, so that a fault in the data stops the command as it stops `nashgossip run`."""
    base = study.base()
    experiment = experiment_of(base, settings=plan_trials(study, base)[0].settings)
    with warnings.catch_warnings(action="ignore", category=IgnoredSettingWarning):  # The study considers all points.
        return prepare(experiment, examined=False)


def _saved(draft: StudyDraft, term: Terminal) -> str | dict[str, Any]:
    try:
        file = str(draft.save(Path()))
    except OSError as error:  # With --out, a study needs no writable working directory.
        term.say(f"warning: no study file was written ({error.strerror}); the study keeps all settings", "yellow")
        return draft.content
    term.say(f"study file: edit {file}, and play it with: nashgossip study {shlex.quote(file)}")
    return file
