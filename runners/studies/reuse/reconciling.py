"""Brings the directory of a study in line with the current definition, code and input files."""

from collections.abc import Sequence
from dataclasses import dataclass

from ...storage.paths import RunPath
from ...storage.stored import holds_study
from ..columns.measures.section import user_metrics
from ..columns.metrics import loaded_metrics
from ..columns.trial_results import Result
from ..definition.loading import load_study
from ..definition.study_file import StudyError
from ..directory import (
    TUNING_FOLDER,
    finished_trials,
    played_definition,
    read_tuning,
    write_definition,
    write_metric_code,
)
from ..log import warn
from ..planning.plans import Plans
from ..planning.study_plan import StudyPlan
from ..ranking.budgets import budgets_of
from .matching import BUDGET, EarlierTrials, changes_since
from .revisions import retire, revised_keys

_UNSEEDED = "if you have not edited this code, look for a global value that varies, such as an unseeded network"


@dataclass(frozen=True)
class Reconciled:
    """The state from which a study continues.

    Arguments:
        where: its locked directory.
        plans: the trials on test rows.
        finished: the results of those that need not be played again.
        earlier: the trials of earlier revisions, which may be reused.
        notes: warnings about changes to the user's code and files.
    """

    where: RunPath
    plans: Plans
    finished: Sequence[Result]
    earlier: EarlierTrials
    notes: Sequence[str]


def reconcile(where: RunPath, plan: StudyPlan) -> Reconciled:
    """Retires the outdated results in a locked directory, and stores the current definition there.

    A finished study that was given by its directory keeps its results if only the user's code or files have changed.

    Raises:
        StudyError: the directory holds an unrelated study, or an input file of an unfinished study has changed.
    """
    plans = plan.main
    plan.sources.add_metrics(loaded_metrics(user_metrics(plan.request.measures), plans.player_references))
    revised = revised_keys(where, plan.file)  # Another process may have held the lock since the planning.
    changes = revised or _changes(where, plan)
    starts_anew = bool(revised) or (bool(changes) and not plan.request.resumed)
    is_played = plan.pending > 0 or BUDGET in changes
    if plan.changed_input is not None and is_played and not starts_anew:
        raise StudyError(plan.changed_input)
    notes = []
    if changes and not is_played and not starts_anew:
        notes.append(
            f"{' and '.join(changes)} changed after the study ended, and the table holds the old values; to update "
            f"them, run: nashgossip study {where / 'study.yaml'} --out {where}"
        )
        warn(*notes)
    elif changes and (kept := retire(where)):
        warn(f"the study has changed ({', '.join(changes)}); its previous results are kept in {kept}")
        if plan.sources.code.keys() & changes:
            warn(_UNSEEDED)
    write_definition(where, plans.file)
    finished = finished_trials(where, plans.file)
    if len(finished) < len(plans.trials):
        write_metric_code(where, plan.sources.metrics)
    return Reconciled(where, plans, finished, EarlierTrials(where, plans), notes)


def _changes(where: RunPath, plan: StudyPlan) -> list[str]:
    """Names what has changed since the trials in a directory were played, although their definition is the same."""
    if not holds_study(where):
        return []
    other_budget = budgets_of(load_study(played_definition(where)).budget) != budgets_of(plan.file.budget)
    plans = plan.main
    if (tuning := read_tuning(where)) is not None:
        plans = Plans.of(plans.file, plans.base, plans.sources, tuning)
    changes: set[str] = set()
    for folder, stage in ((where, plans), (where / TUNING_FOLDER, plan.candidates)):
        results = {result["row"]["trial"]: result for result in finished_trials(folder, stage.file)}
        for trial in stage.trials:
            if trial.number in results:
                checks_budget = other_budget and BUDGET not in changes  # This prepares the trial.
                changes |= changes_since(where, results[trial.number], stage, trial, other_budget=checks_budget)
    return sorted(changes)
