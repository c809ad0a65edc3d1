"""The trials of one stage of a study, with what is known about their experiments before they are played."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from ...experiments.conditions import Review, review_settings, stand_in_warning
from ...experiments.engine_settings import engine_uses, moves_in_step
from ...experiments.experiment import Experiment, inputs_of
from ...experiments.files.inputs import Input
from ...experiments.sections.model.devices import devices_of
from ..definition.study_file import StudyFile
from ..reuse.sources import Sources
from ..tuning.choice import plan_tuning, tuned_settings, tuning_file
from ..tuning.record import Tuning
from .trials import Trial, plan_trials


@dataclass(frozen=True)
class Plans:
    """The trials on the test rows, or those of `tune`. The mappings of numbers are keyed by point.

    Arguments:
        file: the definition that describes the tables of these trials.
        base: the experiment to which their settings are applied.
    """

    file: StudyFile
    base: Mapping[str, Any]
    sources: Sources
    trials: list[Trial] = field(default_factory=list)
    inputs: dict[int, tuple[Input, ...]] = field(default_factory=dict)
    digests: dict[int, dict[str, str]] = field(default_factory=dict)
    reviews: list[Review] = field(default_factory=list)
    stand_ins: set[str] = field(default_factory=set)
    player_metrics: dict[str, Any] = field(default_factory=dict)
    player_references: list[Any] = field(default_factory=list)
    with_actors: dict[int, Experiment] = field(default_factory=dict)
    devices: dict[int, set[str]] = field(default_factory=dict)

    @staticmethod
    def of(file: StudyFile, base: Mapping[str, Any], sources: Sources, tuning: Tuning | None = None) -> Plans:
        """Plans the trials on the test rows; see `plan_trials` and `tuned_settings`."""
        plans = Plans(file, base, sources)
        plans.trials.extend(plan_trials(file, base, plans._add, tuned=tuned_settings(file, tuning)))
        return plans

    @staticmethod
    def of_candidates(file: StudyFile, base: Mapping[str, Any], sources: Sources) -> Plans:
        """Plans the trials on the validation rows. There are none without `tune`."""
        plans = Plans(file, base, sources)
        if file.tune is None:
            return plans
        plans.trials.extend(plan_tuning(file, base, plans._add))
        return replace(plans, file=tuning_file(file))

    def _add(self, experiment: Experiment) -> None:
        """Adds the experiment of the next point."""
        point = len(self.reviews)
        self.inputs[point] = inputs_of(experiment).entries
        self.digests[point] = self.sources.digests(experiment)
        if engine_uses(experiment, "cluster"):
            self.with_actors[point] = experiment
        else:
            self.devices[point] = devices_of(experiment)
        self.reviews.append(review_settings(experiment) | _review_of_modes(self.file, experiment))
        if warning := stand_in_warning(experiment):
            self.stand_ins.add(warning)
        self.player_metrics.update(experiment.play.metrics)
        self.player_references.extend(experiment.play.metrics.values())


def _review_of_modes(file: StudyFile, experiment: Experiment) -> Review:
    """Finds out whether a study that compares modes would play the same game in each."""
    if not any(len(file.vary.get(key, ())) > 1 for key in ("play.mode", "mode")):
        return {}
    if moves_in_step(experiment):
        return {"play.mode": "play.mode has no effect: all players move together; set network.compute or a latency"}
    return {"play.mode": None}
