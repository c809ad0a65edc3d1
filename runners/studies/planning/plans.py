"""The trials of one stage of a study, with their experiments and the hashes that identify them."""

import hashlib
import json
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import Any, final

from ....topology._support.values.mappings import without
from ...experiments.experiment import DESCRIPTIVE_KEYS, Experiment, has_auto_moves, inputs_of, left_out
from ...experiments.files.inputs import Input
from ...experiments.files.loading import written_content
from ...storage.credentials import without_credentials
from ..columns.measures.section import measures_at
from ..definition.study_file import StudyFile
from ..reuse.sources import Sources
from ..tuning.choice import plan_tuning, tuned_settings, tuning_file
from ..tuning.record import Tuning
from .trials import Trial, plan_trials

_LABELS = (*DESCRIPTIVE_KEYS, "variants", "chosen", "seed")
"""The keys of an experiment that have no effect once its settings have been applied, and its seed."""


@final
@dataclass(frozen=True)
class Plans:
    """The trials on the test rows, or those of `tune`.

    Arguments:
        file: the definition that describes the tables of these trials.
        base: the experiment to which their settings are applied.
        experiments: the experiment of each point.
        digests: the `Sources.digests` of each point, from before any of the user's code ran.
    """

    file: StudyFile
    base: Mapping[str, Any]
    trials: list[Trial]
    experiments: list[Experiment]
    digests: list[dict[str, str]]

    @staticmethod
    def of(file: StudyFile, base: Mapping[str, Any], sources: Sources, tuning: Tuning | None = None) -> Plans:
        """Plans the trials on the test rows; see `plan_trials` and `tuned_settings`."""
        experiments: list[Experiment] = []
        trials = plan_trials(file, base, experiments.append, tuned=tuned_settings(file, tuning))
        return Plans(file, base, trials, experiments, list(map(sources.digests, experiments)))

    @staticmethod
    def of_candidates(file: StudyFile, base: Mapping[str, Any], sources: Sources) -> Plans:
        """Plans the trials on the validation rows. There are none without `tune`."""
        if file.tune is None:
            return Plans(file, base, [], [], [])
        experiments: list[Experiment] = []
        trials = plan_tuning(file, base, experiments.append)
        return Plans(tuning_file(file), base, trials, experiments, list(map(sources.digests, experiments)))

    def inputs_at(self, point: int) -> tuple[Input, ...]:
        """Returns the files and objects that the trials of a point read."""
        return inputs_of(self.experiments[point]).entries

    def hash_of(self, trial: Trial) -> str:
        """Returns the hash of a trial's experiment, the keys that it may derive, its seed, and what it measures.

        It is not stored, but computed from the stored definition, so that versions with other keys agree on it.
        """
        measures = [self.file.measure, sorted(measures_at(self.file.measure, trial.values)), trial.curves]
        return _hash([self._point_hashes[trial.point], trial.seed, measures])

    @cached_property
    def _point_hashes(self) -> list[str]:
        hashes = []
        for experiment in self.experiments:
            open_keys = left_out(experiment) - {"play.mode", "play.every"}  # These do not change the play.
            if experiment.model.family is None:
                open_keys -= {"model.step.size"}
            else:
                open_keys &= {"model.step.size"} if experiment.play.exchange != "data" else set()
            content = without(written_content(experiment), *_LABELS)
            # Whether a trial shares GPUs depends on the machine too, so it does not identify the trial.
            content["cluster"] = content["cluster"] | {"gpus": experiment.cluster.gpus or None}
            hashes.append(_hash([content, sorted(open_keys), has_auto_moves(experiment)]))
        return hashes


def _hash(values: list[Any]) -> str:
    return hashlib.sha256(json.dumps(without_credentials(values), default=str).encode()).hexdigest()
