"""A task with its data loaded, and the study that plays it."""

import copy
import hashlib
from collections.abc import Mapping
from dataclasses import dataclass
from importlib.util import find_spec
from typing import Any

from ...games import Dataset
from ...games.data import DatasetCorrupt, DatasetNotFound
from ...topology import trust
from ...topology._support.extras import missing_extra
from ...topology._support.plugins import reference_to
from ..experiments.experiment import Experiment
from ..experiments.files.loading import experiment_of
from ..experiments.files.overrides import put_key
from ..experiments.sections.data.loading import load_data
from .halves import load_half
from .quality import METRICS, QUALITY, SCORE
from .suite import Settings, Suite, Task

_EXTRAS = {"torch": "neural", "soundfile": "audio"}


class UnavailableError(Exception):
    """A task needs data or a package that this machine lacks. Unlike `BenchmarkError`, it only skips the task."""


@dataclass(frozen=True, eq=False)
class LoadedTask:
    """A task whose data and packages are present.

    Arguments:
        content: the task's complete experiment as a mapping, in which players gossip with fixed weights.
        validation: whether the task is played on its validation rows, with its tuning seeds.
    """

    name: str
    task: Task
    content: dict[str, Any]
    dataset: Dataset
    validation: bool = False

    @property
    def is_special(self) -> bool:
        """Whether the task has a privacy budget or several modalities, which a user's method need not support."""
        return "privacy" in self.content or "observed" in self.content["data"]

    def experiment(self, settings: Settings) -> Experiment:
        """Returns the task's experiment with the settings of a method."""
        return experiment_of(_changed(self.content, settings))

    def study(self, methods: Mapping[str, Settings]) -> dict[str, Any]:
        """Returns the settings of a study that plays each method on this task, with the same seeds for all methods.

        The name of the study's experiment contains a checksum of the data, so that the study cannot be resumed with
        different data.
        """
        rows = hashlib.sha256(b"".join(array.tobytes() for array in self.dataset.batch.arrays.values()))
        attacks: Settings = {"membership": {}} if self.task.membership and not self.validation else {}
        return {
            "name": f"bench-{self.name}",
            "description": self.task.description,
            "experiment": copy.deepcopy(self.content) | {"name": f"{self.name}-{rows.hexdigest()[:12]}"},
            "variants": {"method": dict(methods)},
            "vary": {"method": list(methods)},
            "seeds": self.task.tuning_seeds if self.validation else list(range(self.task.seeds)),
            "measure": attacks | {"qualities": reference_to(METRICS[self.task.quality].of_trial)},
            "objective": f"max:{QUALITY}",
            "curves": "example_time" in self.content["network"],  # They hold the training time of personal networks.
        }


def load_task(suite: Suite, name: str, *, validation: bool = False) -> LoadedTask:
    """Loads the data of a task, and completes its experiment.

    Raises:
        UnavailableError: a package is not installed, or the data is damaged, or missing and cannot be downloaded.
    """
    task = suite.tasks[name]
    for package in task.packages:
        if find_spec(package) is None:
            raise UnavailableError(missing_extra("it", _EXTRAS[package], package))
    content: dict[str, Any] = _changed(task.experiment, task.validation if validation else {}) | {"name": name}
    for section, shared in suite.common.items():
        content[section] = shared | content.get(section, {})
    trust(load_half.__module__)
    try:
        dataset = load_data(experiment_of(copy.deepcopy(content)))
    except (DatasetNotFound, DatasetCorrupt) as error:
        raise UnavailableError(str(error)) from error
    if (metric := METRICS[task.quality]).of_player is not None:
        options = {"variables": list(dataset.batch.space.names)}
        content["play"]["metrics"] = {SCORE: reference_to(metric.of_player) | {"options": options}}
    return LoadedTask(name, task, content, dataset, validation)


def _changed(content: dict[str, Any], settings: Settings) -> dict[str, Any]:
    content = copy.deepcopy(content)
    for key, value in settings.items():
        put_key(content, key, copy.deepcopy(value))
    return content
