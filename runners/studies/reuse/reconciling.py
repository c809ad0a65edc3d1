"""Brings the directory of a study in line with the current definition, code and input files."""

from ...storage.paths import RunPath
from ...storage.stored import holds_study
from ..columns.measures.section import user_metrics
from ..columns.metrics import loaded_metrics
from ..definition.loading import load_study
from ..definition.study_file import StudyError
from ..directory import played_definition, read_tuning, write_definition
from ..log import warn
from ..planning.plans import Plans
from ..planning.study_plan import StudyPlan
from ..planning.within_budgets import keeps_settings
from ..ranking.budgets import budgets_of
from .matching import stored_trials
from .revisions import retire, revised_keys

_BUDGET = "the settings that are derived for its budget"

_UNSEEDED = "if you have not edited this code, look for a global value that varies, such as an unseeded network"


def reconcile(where: RunPath, plan: StudyPlan) -> list[str]:
    """Retires the outdated results in a locked directory, and stores the current definition there.

    A finished study that was given by its directory keeps its results if only the user's code or files have changed.
    The result is then a note on these changes, and otherwise it is empty.

    Raises:
        StudyError: the directory holds an unrelated study, or an input file of an unfinished study has changed.
    """
    references = [metric for experiment in plan.main.experiments for metric in experiment.play.metrics.values()]
    plan.sources.add_metrics(loaded_metrics(user_metrics(plan.request.measures), references))
    revised = revised_keys(where, plan.main.file)  # Another process may have held the lock since the planning.
    changes = revised or _changes(where, plan)
    starts_anew = bool(revised or (changes and not plan.request.resumed))
    plays = not plan.is_finished or _BUDGET in changes
    if plan.changed_input is not None and plays and not starts_anew:
        raise StudyError(plan.changed_input)
    notes = []
    if changes and not plays and not starts_anew:
        notes.append(
            f"{' and '.join(changes)} changed after the study ended, and the table holds the old values; to update "
            f"them, run: nashgossip study {where / 'study.yaml'} --out {where}"
        )
    elif changes and (kept := retire(where)):
        warn(f"the study has changed ({', '.join(changes)}); its previous results are kept in {kept}")
        if plan.sources.code.keys() & changes:
            warn(_UNSEEDED)
    write_definition(where, plan.main.file)
    warn(*notes)
    return notes


def _changes(where: RunPath, plan: StudyPlan) -> list[str]:
    """Names what has changed since the trials in a directory were played, although their definition is the same."""
    if not holds_study(where):
        return []
    main = plan.main
    other_budget = budgets_of(load_study(played_definition(where)).budget) != budgets_of(main.file.budget)
    if (tuning := read_tuning(where, main.file)) is not None:
        main = Plans.of(main.file, main.base, plan.sources, tuning)
    changes: set[str] = set()
    for _, plans, trial, result in stored_trials(where, main, plan.candidates):
        changes |= plan.sources.changes(where, result, plans.digests[trial.point], plans.inputs_at(trial.point))
        if other_budget and _BUDGET not in changes and not keeps_settings(plans.base, trial, result["row"]):
            changes.add(_BUDGET)
    return sorted(changes)
