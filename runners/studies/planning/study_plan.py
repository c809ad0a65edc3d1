"""Plans both stages of a study: the trials of `tune` on validation rows, and the trials on test rows."""

from dataclasses import dataclass, replace
from itertools import chain

from ...experiments.files.inputs import SEARCH, Input
from ...storage.paths import run_path
from ..columns.column_checks import require_figures
from ..definition.inputs import missing_input, study_search
from ..definition.request import StudyRequest
from ..definition.study_file import StudyError, StudyFile
from ..directory import finished_trials
from ..reuse.revisions import require_same_rules, revised_keys, with_earlier_seeds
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
        stored_rows: the rows of the main trials that the directory already holds.
        changed_input: an error message if an input file has changed or gone missing since the study began.
    """

    request: StudyRequest
    main: Plans
    candidates: Plans
    stored_rows: Rows
    changed_input: str | None

    @property
    def file(self) -> StudyFile:
        """The definition, with its experiment written out."""
        return self.main.file

    @property
    def sources(self) -> Sources:
        """The state of the user's code and files, which both stages share."""
        return self.main.sources

    @property
    def inputs(self) -> set[Input]:
        """The inputs of all trials."""
        return set(chain(*self.main.inputs.values(), *self.candidates.inputs.values()))

    @property
    def pending(self) -> int:
        """The number of main trials that the directory lacks."""
        return len(self.main.trials) - len(self.stored_rows)


def plan_study(request: StudyRequest) -> StudyPlan:
    """Plans the trials of a study. If its directory holds a study, the seeds of that study apply.

    Raises:
        StudyError: the definition is invalid, the directory holds an unrelated study, or a recorded input is missing.
    """
    out = request.out
    file = with_earlier_seeds(request.file.whole(), out)
    if out is not None:
        require_same_rules(run_path(out), file.base())
    revised = revised_keys(out, file)
    search, changed_input = study_search(request.source, request.file, out)
    if revised and not request.resumed:  # The files of the new definition count, even if the recorded ones still exist.
        search = replace(search, pinned=study_search(request.source, request.file, None)[0].pinned)

    base = file.base() | {SEARCH: vars(search)}
    sources = Sources()
    candidates = Plans.of_candidates(file, base, sources)
    main = Plans.of(file, base, sources)
    if out is not None:
        require_same_rules(run_path(out), base, main.trials)

    require_figures(file, main.player_metrics)
    stored_rows = [] if revised or out is None else [one["row"] for one in finished_trials(run_path(out), file)]
    plan = StudyPlan(request, main, candidates, stored_rows, changed_input)
    if revised and out is not None and (missing := missing_input(run_path(out), search, plan.inputs)):
        raise StudyError(missing)
    return plan
