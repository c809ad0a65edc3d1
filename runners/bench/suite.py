"""The tasks and methods of the benchmark, and the study that plays each task."""

import copy
import hashlib
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cache
from importlib.util import find_spec
from typing import Any, Literal

from pydantic import Field

from ...games import Dataset
from ...games.data import DatasetCorrupt, DatasetNotFound
from ...topology._support.plugins import reference_to
from ..experiments.experiment import Experiment
from ..experiments.files.built_in import built_in_text
from ..experiments.files.loading import experiment_of
from ..experiments.files.plain_yaml import read_yaml
from ..experiments.sections.data.loading import load_data
from ..experiments.sections.section import Section
from .quality import METRICS, QUALITY, SCORE, honest_qualities

ALONE = "alone"
"""The method with which gains are compared."""

Settings = dict[str, Any]
"""Values by the dotted keys of an experiment."""


class BenchmarkError(ValueError):
    """An invalid method file, results file or directory of the benchmark."""


class UnavailableError(Exception):
    """A task needs data or a package that this machine lacks. Unlike `BenchmarkError`, it only skips the task."""


class Task(Section):
    """A task of the suite.

    Arguments:
        description: one sentence that describes the task above its table of results.
        quality: the metric; see `quality.METRICS`.
        seeds: the number of seeds, which count from 0.
        experiment: the task's base experiment, in which players gossip with fixed weights. Each method overrides some
            of its settings.
        packages: the optional packages that the task needs.
        one_move: the methods for which each player makes only one move on this task.
        settings: further settings of built-in methods, by method. These settings apply to this task only.
        not_applicable: the methods that cannot be played, each with the reason.
    """

    description: str
    quality: Literal["log-likelihood", "accuracy", "TSTR AUC"]
    seeds: int
    experiment: dict[str, Any]
    packages: list[str] = Field(default_factory=list)
    one_move: list[str] = Field(default_factory=list)
    settings: dict[str, Settings] = Field(default_factory=dict)
    not_applicable: dict[str, str] = Field(default_factory=dict)


class Suite(Section):
    """The content of `library/suite.yaml`. `common` has the sections of an experiment that all tasks share."""

    version: int
    common: dict[str, dict[str, Any]]
    methods: dict[str, Settings]
    tasks: dict[str, Task]


@cache
def load_suite() -> Suite:
    """Returns the built-in suite."""
    return Suite.model_validate(read_yaml(built_in_text("bench", "suite")))


@dataclass(frozen=True, eq=False)
class LoadedTask:
    """A task whose data and packages are present.

    Arguments:
        content: the task's complete experiment as a mapping. It includes the task's quality metric, which is computed
            for each player.
    """

    name: str
    task: Task
    content: dict[str, Any]
    dataset: Dataset

    @property
    def experiment(self) -> Experiment:
        """The task's base experiment, in which players gossip with fixed weights, without any method's settings."""
        return experiment_of(copy.deepcopy(self.content))

    def built_in(self, method: str, settings: Settings) -> Settings:
        """Returns the settings of a built-in method on this task."""
        settings = settings | self.task.settings.get(method, {})
        if method in self.task.one_move:
            settings |= {"play.moves": 1, "play.mode": "synchronous"}
        return settings

    def study(self, methods: Mapping[str, Settings]) -> dict[str, Any]:
        """Returns the settings of a study that plays each method on this task, with the same seeds for all methods.

        The name of the study's experiment contains a checksum of the data, so that the study cannot be resumed with
        different data.
        """
        rows = hashlib.sha256(b"".join(array.tobytes() for array in self.dataset.batch.arrays.values()))
        return {
            "name": f"bench-{self.name}",
            "description": self.task.description,
            "experiment": copy.deepcopy(self.content) | {"name": f"{self.name}-{rows.hexdigest()[:12]}"},
            "variants": {"method": dict(methods)},
            "vary": {"method": list(methods)},
            "seeds": list(range(self.task.seeds)),
            "measure": {"membership": {}, "qualities": reference_to(honest_qualities)},
            "objective": f"max:{QUALITY}",
            "curves": False,
        }


def load_task(suite: Suite, name: str) -> LoadedTask:
    """Loads the data of a task, and completes its experiment.

    Raises:
        UnavailableError: a package is not installed, or the data is damaged, or missing and cannot be downloaded.
    """
    task = suite.tasks[name]
    for package in task.packages:
        if find_spec(package) is None:
            raise UnavailableError(f"it needs the package {package}; install nashgossip[neural]")
    content = copy.deepcopy(task.experiment) | {"name": name}
    for section, shared in suite.common.items():
        content[section] = shared | content.get(section, {})
    try:
        dataset = load_data(experiment_of(copy.deepcopy(content)))
    except (DatasetNotFound, DatasetCorrupt) as error:
        raise UnavailableError(str(error)) from error
    of_density = task.quality == "log-likelihood"
    options = {"variables": list(dataset.batch.space.names)} if of_density else {"label": dataset.label}
    metric = reference_to(METRICS[task.quality]) | {"options": options}
    content["play"]["metrics"] = {SCORE: metric}
    return LoadedTask(name, task, content, dataset)
