"""Finds the trials of a study's earlier revisions that equal trials of the current one."""

import hashlib
import json
from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property
from typing import Any, NamedTuple, final

from ....topology._support.values.mappings import only, without
from ...experiments.experiment import DESCRIPTIVE_KEYS, has_auto_moves, left_out
from ...experiments.files.inputs import SEARCH
from ...experiments.files.loading import experiment_of, written_content
from ...plain_values import finite
from ...storage.credentials import without_credentials
from ...storage.formats import version_of
from ...storage.paths import RunPath
from ..columns.column_checks import measure_columns
from ..columns.measures.section import declared_columns, measures_at
from ..columns.trial_results import Result
from ..definition.loading import dump_study, load_study, parse_study
from ..definition.study_file import StudyFile
from ..directory import (
    REVIEW,
    TUNING_FOLDER,
    finished_trials,
    read_tuning,
)
from ..log import warn
from ..planning.plans import Plans
from ..planning.trials import Trial, plan_trials
from ..planning.within_budgets import keeps_settings
from ..tuning.choice import plan_tuning, tuned_settings, tuning_file
from .revisions import earlier_revisions, require_same_rules

BUDGET = "the settings that are derived for its budget"
"""The name of such a change in messages."""

_LABELS = (*DESCRIPTIVE_KEYS, "variants", "chosen", "seed")
"""The keys of an experiment that have no effect once its settings have been applied, and its seed."""


class _Stored(NamedTuple):
    """A successful trial of the revision in `directory`."""

    directory: RunPath
    trial: Trial
    result: Result


@final
class EarlierTrials:
    """The successful trials of a study's earlier revisions that were measured like those of the current one.

    A trial is found by the hash of its experiment. That is computed from the stored definition, so that the same
    experiment has the same hash in every version.

    Arguments:
        where: the directory of the study.
        plans: its current trials.
    """

    def __init__(self, where: RunPath, plans: Plans) -> None:
        self._where = where
        self._plans = plans

    def reusable(self, plans: Plans, pending: Sequence[Trial]) -> list[Result]:
        """Returns the results of those pending trials that were played before, with their new numbers and values."""
        if not pending or not self._by_hash:
            return []
        results = []
        directories = set()
        for trial, digest in zip(pending, _hashes(plans.base, plans.file, pending), strict=True):
            same = (one for one in self._by_hash.get(digest, ()) if _is_reusable(one, plans, trial))
            if newest := next(same, None):
                results.append(_relabelled(newest, plans.file, trial))
                directories.add(newest.directory)
        for version in set(map(version_of, directories)) - {version_of(self._where)}:
            warn(
                f"trials of nashgossip {version} are reused; if the changelog lists a correction that affects them, "
                "choose another --out"
            )
        return results

    @cached_property
    def _by_hash(self) -> dict[str, list[_Stored]]:
        found: dict[str, list[_Stored]] = {}
        for directory in earlier_revisions(self._where):
            try:
                for digest, stored in self._read(directory):
                    found.setdefault(digest, []).append(stored)
            except ValueError as error:
                warn(f"the trials in {directory} cannot be reused: {error}")
        return found

    def _read(self, directory: RunPath) -> Iterator[tuple[str, _Stored]]:
        file = load_study(directory)
        current = parse_study(dump_study(self._plans.file))
        if (file.measure, file.curves) != (current.measure, current.curves):
            return
        base = file.base() | {SEARCH: self._plans.base[SEARCH]}
        stages = [(directory, file, plan_trials(file, base, tuned=tuned_settings(file, read_tuning(directory))))]
        if file.tune is not None:
            stages.append((directory / TUNING_FOLDER, tuning_file(file), plan_tuning(file, base)))
        for folder, described, trials in stages:
            require_same_rules(directory, base, trials)
            results = {result["row"]["trial"]: result for result in finished_trials(folder, described)}
            for trial, digest in zip(trials, _hashes(base, described, trials), strict=True):
                if trial.number in results and _has_row_of(results[trial.number], trial, described):
                    yield digest, _Stored(directory, trial, results[trial.number])


def changes_since(directory: RunPath, result: Result, plans: Plans, trial: Trial, *, other_budget: bool) -> set[str]:
    """Names what has changed for a trial, apart from its keys, since the study in `directory` stored its result."""
    changes = plans.sources.edited(result, plans.digests[trial.point])
    changes |= plans.sources.changed_inputs(directory, plans.inputs[trial.point])
    if other_budget and not keeps_settings(plans.base, trial, result["row"]):
        changes.add(BUDGET)
    return changes


def _is_reusable(stored: _Stored, plans: Plans, trial: Trial) -> bool:
    directory, before, result = stored
    has_files = any(one.folder is not None for one in plans.inputs[trial.point])
    if has_files and not (directory / "inputs.json").is_file():  # Early releases stored no checksums.
        return False
    # A varied key has replaced the metric of the same name in the row.
    if any(f"vary.{key}" in result.get(REVIEW, {}) for key in before.values.keys() - plans.file.vary.keys()):
        return False
    return not changes_since(directory, result, plans, trial, other_budget=before.budgets != trial.budgets)


def _has_row_of(result: Result, trial: Trial, file: StudyFile) -> bool:
    """Returns whether a result has a trial's seed and values, and all columns that its measures have today."""
    row = without_credentials(result["row"])  # It may hold the paths of objects in the cache.
    values: dict[str, Any] = json.loads(json.dumps(without_credentials(finite({**trial.values, "seed": trial.seed}))))
    return only(row, values) == values and row.keys() >= set(declared_columns(file.measure))


def _hashes(base: Mapping[str, Any], file: StudyFile, trials: Sequence[Trial]) -> list[str]:
    """Returns a hash of each trial's experiment, the keys that it may derive, its measures and its seed."""
    of_points = {}
    for point, trial in {trial.point: trial for trial in trials}.items():
        experiment = experiment_of(dict(base), settings=trial.settings)
        open_keys = left_out(experiment) - {"play.mode", "play.every"}  # These do not change the play.
        if experiment.model.family is None:
            open_keys -= {"model.step.size"}
        else:
            open_keys &= {"model.step.size"} if experiment.play.exchange != "data" else set()
        content = without_credentials(without(written_content(experiment), *_LABELS))
        measures = sorted(measures_at(file.measure, trial.values))
        text = json.dumps([content, sorted(open_keys), has_auto_moves(experiment), measures])
        of_points[point] = hashlib.sha256(text.encode()).hexdigest()
    return [f"{of_points[trial.point]}-{trial.seed}" for trial in trials]


def _relabelled(stored: _Stored, file: StudyFile, trial: Trial) -> Result:
    labels = {"trial", "point", "replicate", *stored.trial.values} - set(measure_columns(file.measure))
    metrics = without(stored.result["row"], *labels)
    row = without_credentials(finite(trial.row() | metrics | dict(trial.values)))
    return stored.result | {"row": row}
