"""Finds the trials of a study's earlier revisions that equal trials of the current one."""

import hashlib
import itertools
import json
import logging
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any, final

from ....topology._support.values.mappings import without
from ...experiments.experiment import DESCRIPTIVE_KEYS, has_auto_moves
from ...experiments.files.inputs import SEARCH
from ...experiments.files.loading import experiment_of, open_content, written_content
from ...experiments.left_out import AUTO
from ...plain_values import finite
from ...storage.credentials import without_credentials
from ...storage.formats import version_of
from ...storage.paths import RunPath
from ..columns.column_checks import measure_columns
from ..columns.measures.section import declared_columns, measures_at
from ..columns.trial_results import Result
from ..definition.study_file import StudyFile, dump_study, load_study, parse_study
from ..directory import (
    METRIC_CODE,
    REVIEW,
    TUNING_FOLDER,
    edited_metrics,
    finished_trials,
    read_metric_code,
    read_tuning,
)
from ..planning.plans import Plans
from ..planning.trials import Trial, plan_trials
from ..planning.within_budgets import keeps_settings
from ..tuning.choice import plan_tuning, tuned_settings, tuning_file
from .outdated import require_same_rules
from .revisions import earlier_revisions
from .sources import SOURCES, edited_sources

_LABELS = (*DESCRIPTIVE_KEYS, "variants", "chosen")
"""The keys of an experiment that have no effect once its settings have been applied."""


@dataclass(frozen=True)
class _Stored:
    """A successful trial of the revision in `directory`, whose tables `file` describes."""

    directory: RunPath
    file: StudyFile
    trial: Trial
    result: Result


@final
class EarlierTrials:
    """The successful trials of a study's earlier revisions that were measured like those of the current one.

    Their experiments are derived from the stored definitions.

    Arguments:
        where: the directory of the study.
        plans: its current trials.
        code: the digests of its current metrics.
    """

    def __init__(self, where: RunPath, plans: Plans, code: Mapping[str, str]) -> None:
        self._where, self._plans, self._code = where, plans, code

    def reusable(self, plans: Plans, pending: Sequence[Trial]) -> list[Result]:
        """Returns the results of those pending trials that were played before, with their new numbers and values."""
        if not pending or not self._by_experiment:
            return []
        measures = {trial.point: measures_at(plans.file.measure, trial.values) for trial in pending}
        stored: dict[tuple[int, int], list[_Stored]] = {}
        for point, experiment in _experiments(plans.base, pending).items():
            for one in self._valid(plans, point, experiment):
                if measures_at(one.file.measure, one.trial.values).keys() == measures[point].keys():
                    stored.setdefault((point, one.trial.seed), []).append(one)
        pairs = []
        for trial in pending:
            alike = (one for one in stored.get((trial.point, trial.seed), ()) if _derives_alike(one, plans, trial))
            if newest := next(alike, None):
                pairs.append((trial, newest))
        if unchecked := sum(not self._is_checked(one, plans, trial.point) for trial, one in pairs):
            logging.getLogger(__name__).warning(
                "%d reused trials have no record of your code or files; if you "
                "have edited these since, choose another --out",
                unchecked,
            )
        if others := _versions(one.directory for _, one in pairs) - _versions([self._where]):
            logging.getLogger(__name__).warning(
                "trials of nashgossip %s are reused; if the changelog lists a correction that affects them, choose "
                "another --out",
                " and ".join(sorted(others)),
            )
        return [_relabelled(one, trial) for trial, one in pairs]

    def seed_streams(self) -> list[int] | None:
        """Returns the `StudyFile.seed_streams` with which each point that has finished trials keeps its seeds.

        Any other point gets the stream of its position if that is free. No two points share a stream. The result is
        None if all seeds are those of a new study.
        """
        plans, file = self._plans, self._plans.file
        if file.shares_seeds or not self._by_experiment:
            return None
        owners: dict[int, int] = {}
        firsts = plans.trials[:: file.replicates]
        for point, experiment in _experiments(plans.base, firsts).items():
            if file.tune is None:
                same = self._valid(plans, point, experiment)
            else:  # The experiment depends on choices that have not been made yet.
                stored = itertools.chain.from_iterable(self._by_experiment.values())
                same = [one for one in stored if one.trial.values == firsts[point].values]
            streams = (one.file.seed_stream(one.trial.point) for one in same if not one.file.shares_seeds)
            if (stream := next((one for one in streams if one not in owners), None)) is not None:
                owners[stream] = point
        kept = {point: stream for stream, point in owners.items()}
        unused = (stream for stream in itertools.count(file.points) if stream not in owners)
        chosen = [kept[p] if p in kept else next(unused) if p in owners else p for p in range(file.points)]
        return None if chosen == list(range(file.points)) else chosen

    def _valid(self, plans: Plans, point: int, experiment: str) -> list[_Stored]:
        """Returns the trials of a point's experiment whose code and files are unchanged, the newest first."""
        return [
            one
            for one in self._by_experiment.get(experiment, ())
            if not edited_sources(one.result, plans.digests[point])
            and not plans.sources.changed_inputs(one.directory, plans.inputs[point])
            and not any(_is_hidden(one, key) for key in one.trial.values.keys() - plans.file.vary.keys())
        ]

    def _is_checked(self, one: _Stored, plans: Plans, point: int) -> bool:
        """Returns whether a trial has a record of each kind of source that it depends on."""
        has_files = any(own.folder is not None for own in plans.inputs[point])
        return (
            (METRIC_CODE in one.result or not self._code)
            and (SOURCES in one.result or not plans.digests[point])
            and (not has_files or (one.directory / "inputs.json").is_file())
        )

    @cached_property
    def _by_experiment(self) -> dict[str, list[_Stored]]:
        found: dict[str, list[_Stored]] = {}
        for directory in earlier_revisions(self._where):
            try:
                for experiment, stored in self._read(directory):
                    found.setdefault(experiment, []).append(stored)
            except ValueError as error:
                logging.getLogger(__name__).warning("the trials in %s cannot be reused: %s", directory, error)
        return found

    def _read(self, directory: RunPath) -> Iterator[tuple[str, _Stored]]:
        file, current = load_study(directory), parse_study(dump_study(self._plans.file))
        if (file.measure, file.curves) != (current.measure, current.curves):
            return
        base, tuning = file.base() | {SEARCH: self._plans.base[SEARCH]}, read_tuning(directory)
        code, stages = read_metric_code(directory), []
        if file.tune is None or tuning is not None:
            stages.append((directory, file, plan_trials(file, base, tuned=tuned_settings(file, tuning))))
        if file.tune is not None:
            stages.append((directory / TUNING_FOLDER, tuning_file(file), plan_tuning(file, base)))
        for folder, described, trials in stages:
            require_same_rules(directory, base, trials)
            experiments, planned = (
                _experiments(base, trials),
                {(one.number, one.point, one.seed): one for one in trials},
            )
            for result in finished_trials(folder, described):
                trial = planned.get((result["row"]["trial"], result["row"]["point"], result["row"]["seed"]))
                if trial is None or not _has_row_of(result, trial, described):
                    continue
                if not edited_metrics([result], code) + edited_metrics([result], self._code):
                    yield experiments[trial.point], _Stored(directory, described, trial, result)


def _derives_alike(stored: _Stored, plans: Plans, trial: Trial) -> bool:
    """Returns whether a trial derives the settings of a stored one, which has the same experiment and seed."""
    return stored.trial.budgets == trial.budgets or keeps_settings(plans.base, trial, stored.result["row"])


def _has_row_of(result: Result, trial: Trial, file: StudyFile) -> bool:
    """Returns whether a result has a trial's varied values, and all columns that its measures have in this version."""
    row = without_credentials(result["row"])  # It may hold the paths of objects in the cache.
    values = json.loads(json.dumps(without_credentials(finite(dict(trial.values)))))
    columns = declared_columns(file.measure)
    return all(row.get(key) == value for key, value in values.items()) and all(column in row for column in columns)


def _experiments(base: Mapping[str, Any], trials: Sequence[Trial]) -> dict[int, str]:
    """Returns a hash of the effective experiment of each point, without the seed."""
    hashes = {}
    for point, trial in {trial.point: trial for trial in trials}.items():
        experiment = experiment_of(dict(base), settings=trial.settings)
        # For a black-box model, leaving a key out can differ from giving its default.
        content = written_content(experiment) if experiment.model.family else open_content(experiment)
        if has_auto_moves(experiment):
            content["play"]["moves"] = AUTO
        # It makes no difference to the play if these two are left out.
        content["play"] = {"mode": experiment.play.mode, "every": experiment.play.every, **content["play"]}
        effective = without_credentials(without(content, *_LABELS, "seed"))
        hashes[point] = hashlib.sha256(json.dumps(_with_sorted_options(effective)).encode()).hexdigest()
    return hashes


def _with_sorted_options(value: Any, key: str = "") -> Any:
    """Sorts keyword arguments by name. The order of other mappings, such as that of latent variables, can matter."""
    if not isinstance(value, dict):
        return value
    names = sorted(value) if key in ("options", "arguments") else value
    return {name: _with_sorted_options(value[name], name) for name in names}


def _versions(directories: Iterable[RunPath]) -> set[str]:
    return {version_of(directory) or "of an unknown version" for directory in set(directories)}


def _is_hidden(stored: _Stored, key: str) -> bool:
    """Returns whether a varied key has replaced the metric of the same name in a trial's row."""
    return f"vary.{key}" in stored.result.get(REVIEW, {})


def _relabelled(stored: _Stored, trial: Trial) -> Result:
    labels = {"trial", "point", "replicate", *stored.trial.values} - set(measure_columns(stored.file.measure))
    metrics = without(stored.result["row"], *labels)
    row = without_credentials(finite(trial.row() | metrics | dict(trial.values)))
    return stored.result | {"row": row}
