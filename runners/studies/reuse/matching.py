"""Looks up the stored trials of a study, and finds out whether they can stand for those of its current definition."""

import json
from collections.abc import Iterator, Sequence
from functools import cached_property
from typing import Any, NamedTuple, final

from ....topology._support.values.mappings import only, without
from ...experiments.files.inputs import SEARCH
from ...plain_values import finite
from ...storage.credentials import without_credentials
from ...storage.formats import version_of
from ...storage.paths import RunPath
from ..columns.column_checks import measure_columns
from ..columns.measures.section import declared_columns
from ..columns.trial_results import Result
from ..definition.loading import load_study
from ..directory import REVIEW, TUNING_FOLDER, finished_trials, holds_outdated_study, read_tuning
from ..log import warn
from ..planning.plans import Plans
from ..planning.study_plan import StudyPlan
from ..planning.trials import Trial
from ..planning.within_budgets import keeps_settings
from .revisions import earlier_revisions


class StoredTrial(NamedTuple):
    """A successful trial of the study in `directory`, with the stage to which it belongs."""

    directory: RunPath
    plans: Plans
    trial: Trial
    result: Result


def stored_trials(directory: RunPath, main: Plans, candidates: Plans) -> Iterator[StoredTrial]:
    """Yields the successful trials of both stages in a directory, whose definition these plans must have."""
    for folder, plans in ((directory, main), (directory / TUNING_FOLDER, candidates)):
        results = {result["row"]["trial"]: result for result in finished_trials(folder, plans.file)}
        for trial in plans.trials:
            if trial.number in results:
                yield StoredTrial(directory, plans, trial, results[trial.number])


@final
class EarlierTrials:
    """The successful trials of the earlier revisions in a study's directory, by `Plans.hash_of`."""

    def __init__(self, where: RunPath, plan: StudyPlan) -> None:
        self._where = where
        self._plan = plan

    def reusable(self, plans: Plans, pending: Sequence[Trial]) -> list[Result]:
        """Returns the results of those pending trials that were played before, with their new numbers and values."""
        if not pending or not self._by_hash:
            return []
        results = []
        directories = set()
        for trial in pending:
            for stored in self._by_hash.get(plans.hash_of(trial), ()):
                if self._is_unchanged(stored, plans, trial):
                    results.append(_relabelled(stored, trial))
                    directories.add(stored.directory)
                    break
        for version in set(map(version_of, directories)) - {version_of(self._where)}:
            warn(
                f"trials of nashgossip {version} are reused; if the changelog lists a correction that affects them, "
                "choose another --out"
            )
        return results

    @cached_property
    def _by_hash(self) -> dict[str, list[StoredTrial]]:
        """The trials with each hash, the newest first."""
        found: dict[str, list[StoredTrial]] = {}
        sources = self._plan.sources
        for directory in earlier_revisions(self._where):
            if holds_outdated_study(directory):
                continue
            try:
                file = load_study(directory)
                base = file.base() | only(self._plan.main.base, [SEARCH])
                main = Plans.of(file, base, sources, read_tuning(directory, file))
                candidates = Plans.of_candidates(file, base, sources)
                for stored in filter(_has_own_row, stored_trials(directory, main, candidates)):
                    found.setdefault(stored.plans.hash_of(stored.trial), []).append(stored)
            except ValueError as error:
                warn(f"the trials in {directory} cannot be reused: {error}")
        return found

    def _is_unchanged(self, stored: StoredTrial, plans: Plans, trial: Trial) -> bool:
        """Compares what the hash leaves out: the user's code, the input files, and the settings for the budgets."""
        directory, _, before, result = stored
        inputs = plans.inputs_at(trial.point)
        has_files = any(one.folder is not None for one in inputs)
        if has_files and not (directory / "inputs.json").is_file():  # Early releases stored no checksums.
            return False
        # A varied key has replaced the metric of the same name in the row.
        if any(f"vary.{key}" in result.get(REVIEW, {}) for key in before.values.keys() - trial.values.keys()):
            return False
        if self._plan.sources.changes(directory, result, plans.digests[trial.point], inputs):
            return False
        return before.budgets == trial.budgets or keeps_settings(plans.base, trial, result["row"])


def _has_own_row(stored: StoredTrial) -> bool:
    """Returns whether a result has its trial's seed and values, and all columns that its measures have today."""
    _, plans, trial, result = stored
    row = without_credentials(result["row"])  # It may hold the paths of objects in the cache.
    values: dict[str, Any] = json.loads(json.dumps(without_credentials(finite({**trial.values, "seed": trial.seed}))))
    return only(row, values) == values and row.keys() >= set(declared_columns(plans.file.measure))


def _relabelled(stored: StoredTrial, trial: Trial) -> Result:
    labels = {"trial", "point", "replicate", *stored.trial.values} - set(measure_columns(stored.plans.file.measure))
    metrics = without(stored.result["row"], *labels)
    row = without_credentials(finite(trial.row() | metrics | dict(trial.values)))
    return stored.result | {"row": row}
