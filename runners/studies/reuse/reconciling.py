"""Brings the directory of a study in line with the current definition, code and input files."""

from collections.abc import Sequence
from dataclasses import dataclass

from ...storage.paths import RunPath
from ..columns.measures.section import user_metrics
from ..columns.metrics import loaded_metrics
from ..columns.trial_results import Result
from ..definition.study_file import StudyError
from ..directory import (
    METRIC_CODE,
    edited_metrics,
    finished_trials,
    read_metric_code,
    write_definition,
    write_metric_code,
)
from ..log import warn
from ..planning.plans import Plans
from ..planning.study_plan import StudyPlan
from .matching import EarlierTrials
from .revisions import budget_changes_settings, changed_sources, retire, revised_keys
from .sources import SOURCES, Sources

_OTHER_SEEDS = (
    "settings that have moved keep their seeds, so a new directory would give other seeds; study.yaml records these "
    "as seed_streams, and with paired: true no seed depends on the position"
)

_UNSEEDED = "if you have not edited this code, look for a global value that varies, such as an unseeded network"


@dataclass(frozen=True)
class Reconciled:
    """The state from which a study continues.

    Arguments:
        where: its locked directory.
        plans: the trials on test rows, with their final seeds.
        finished: the results of those that need not be played again.
        metric_code: the digest of each of the user's metrics, by name.
        earlier: the trials of earlier revisions, which may be reused.
        notes: warnings about changes to the user's code and files.
    """

    where: RunPath
    plans: Plans
    finished: Sequence[Result]
    metric_code: dict[str, str]
    earlier: EarlierTrials
    notes: Sequence[str]


def reconcile(where: RunPath, plan: StudyPlan) -> Reconciled:
    """Retires the outdated results in a locked directory, and stores the current definition there.

    Raises:
        StudyError: the directory holds an unrelated study, or an input file of an unfinished study has changed.
    """
    plans = plan.main
    metrics = loaded_metrics(user_metrics(plan.request.measures), plans.player_references)
    current_code = plan.sources.metric_digests(metrics)

    earlier = EarlierTrials(where, plans, current_code)  # It reads on first use, and so includes what is retired below.
    source_notes = []
    if revised := revised_keys(where, plan.file):  # Another process may have held the lock since the planning.
        _retire(where, revised, plan.sources)
        plans = _with_earlier_seeds(plans, earlier)
    else:
        source_notes = _reconcile_sources(where, plan)
        _reconcile_budget(where, plan)
    write_definition(where, plans.file)

    finished, code, metric_notes = _measured_alike(where, plans, current_code, resumed=plan.request.resumed)
    notes = [*source_notes, *metric_notes]
    warn(*notes)
    if len(finished) < len(plans.trials):
        write_metric_code(where, code)
    return Reconciled(where, plans, finished, code, earlier, notes)


def _reconcile_sources(where: RunPath, plan: StudyPlan) -> list[str]:
    """Retires the results of an unchanged definition if the user's code or files have changed.

    A finished study that was given by its directory keeps its results, and a note about them is returned.
    """
    changes = changed_sources(where, plan.main, plan.candidates)
    starts_anew = bool(changes) and not plan.request.resumed
    if plan.changed_input is not None and plan.pending > 0 and not starts_anew:
        raise StudyError(plan.changed_input)
    if not changes:
        return []
    if plan.request.resumed and plan.pending == 0:
        return [
            f"{' and '.join(changes)} changed after the study ended, and the table holds the old values; to update "
            f"them, run: nashgossip study {where / 'study.yaml'} --out {where}"
        ]
    _retire(where, changes, plan.sources)
    return []


def _reconcile_budget(where: RunPath, plan: StudyPlan) -> None:
    """Retires the results if their derived settings belong to another budget. The unaffected ones are reused."""
    if not budget_changes_settings(where, plan.main, plan.candidates):
        return
    if plan.changed_input is not None:
        raise StudyError(plan.changed_input)
    _retire(where, ["the settings that are derived for its budget"], plan.sources)


def _retire(where: RunPath, changes: Sequence[str], sources: Sources) -> None:
    kept = retire(where)
    if kept is None:
        return
    warn(f"the study has changed ({', '.join(changes)}); its previous results are kept in {kept}")
    if any((SOURCES, name) in sources.code for name in changes):
        warn(_UNSEEDED)


def _with_earlier_seeds(plans: Plans, earlier: EarlierTrials) -> Plans:
    """Returns plans in which the points that have moved keep the seeds of their finished trials."""
    if plans.file.seed_streams is not None:
        return plans
    streams = earlier.seed_streams()
    if streams is None:
        return plans
    reseeded = Plans.of(plans.file.model_copy(update={"seed_streams": streams}), plans.base, plans.sources)
    warn(_OTHER_SEEDS)
    return reseeded


def _measured_alike(
    where: RunPath, plans: Plans, current_code: dict[str, str], *, resumed: bool
) -> tuple[list[Result], dict[str, str], list[str]]:
    """Selects the finished trials that can be kept without mixing two versions of a metric in one column.

    Arguments:
        current_code: the digests of the metrics that can be loaded now.
        resumed: whether the study was given by its directory. If it has ended, it then keeps all its trials.

    Returns:
        The trials to keep, the digests of their metrics, and warnings.
    """
    finished = finished_trials(where, plans.file)
    stored_code = read_metric_code(where)
    code = stored_code | current_code
    edited = edited_metrics(finished, code)
    notes = []

    has_ended = len(finished) == len(plans.trials) and not edited_metrics(finished, stored_code)
    if has_ended and resumed:
        if edited:
            notes.append(
                f"{edited} changed after the study ended, and the table holds the old values; to update them, run: "
                f"nashgossip study {where / 'study.yaml'} --out {where}"
            )
        return finished, stored_code, notes

    kept = [result for result in finished if not edited_metrics([result], code)]
    if edited:
        notes.append(f"{edited} changed, so {len(finished) - len(kept)} finished trials are played again")
    if unknown := sum(not code.keys() <= result.get(METRIC_CODE, {}).keys() for result in kept):
        notes.append(
            f"{unknown} finished trials have no record of the code of their metrics; if you have edited a metric since "
            "they were played, choose another --out"
        )
    return kept, code, notes
