"""Plans both stages of a study: the trials of `tune` on validation rows, and the trials on test rows."""

from collections import ChainMap
from dataclasses import dataclass, replace
from typing import Any

from ...experiments.experiment import Experiment, inputs_of
from ...experiments.files.input_record import verified_search
from ...experiments.files.inputs import SEARCH, Input, Search, normalised
from ...storage.paths import run_path
from ...storage.stored import holds_study
from ..definition.inputs import study_search
from ..definition.request import StudyRequest
from ..definition.study_file import StudyError, StudyFile
from ..directory import finished_trials
from ..reuse.revisions import revised_keys, with_earlier_seeds
from ..reuse.sources import Sources
from ..rows import Rows
from .plans import Plans


@dataclass(frozen=True)
class StudyPlan:
    """What is known about a study before its directory is locked or written to.

    Arguments:
        request: what the caller has asked for.
        main: the trials on test rows, without the settings that tuning will choose.
        candidates: the trials on validation rows.
        sources: the state of the user's code and files, which both stages share.
        stored_rows: the rows of the main trials that the directory already holds.
        changed_input: an error message if an input file has changed or gone missing since the study began.
    """

    request: StudyRequest
    main: Plans
    candidates: Plans
    sources: Sources
    stored_rows: Rows
    changed_input: str | None

    @property
    def experiments(self) -> list[Experiment]:
        """The experiments of both stages."""
        return self.main.experiments + self.candidates.experiments

    @property
    def inputs(self) -> set[Input]:
        """The inputs of all trials."""
        return {one for experiment in self.experiments for one in inputs_of(experiment).entries}

    @property
    def player_metrics(self) -> dict[str, Any]:
        """The user's player metrics in the main trials, by name."""
        return dict(ChainMap(*(experiment.play.metrics for experiment in self.main.experiments)))

    @property
    def is_finished(self) -> bool:
        """Whether the directory holds all main trials."""
        return len(self.stored_rows) >= len(self.main.trials)


def plan_study(request: StudyRequest) -> StudyPlan:
    """Plans the trials of a study. If its directory holds a study, the seeds of that study apply.

    Raises:
        StudyError: the definition is invalid, the directory holds an unrelated study, or a recorded input is missing.
    """
    file = request.file.whole()
    search, changed_input = study_search(request.source, request.file, request.out)
    if request.out is None or not holds_study(where := run_path(request.out)):
        return _planned(request, file, search, [], changed_input)

    file = with_earlier_seeds(file, where)
    if revised_keys(where, file):
        if not request.resumed:  # The files of the new definition count, even if the recorded ones still exist.
            search = replace(search, pinned=study_search(request.source, request.file, None)[0].pinned)
        plan = _planned(request, file, search, [], changed_input)
        needed = {normalised(one.name) for one in plan.inputs if one.is_missing}
        if missing := verified_search(where, search, needed)[1]:
            raise StudyError(missing)
    else:
        plan = _planned(request, file, search, [one["row"] for one in finished_trials(where, file)], changed_input)
    return plan


def _planned(request: StudyRequest, file: StudyFile, search: Search, rows: Rows, changed: str | None) -> StudyPlan:
    base = file.base() | {SEARCH: vars(search)}
    sources = Sources()
    candidates = Plans.of_candidates(file, base, sources)
    return StudyPlan(request, Plans.of(file, base, sources), candidates, sources, rows, changed)
