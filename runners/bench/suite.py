"""The tasks and methods of the benchmark."""

from collections.abc import Sequence
from functools import cache
from typing import Any

from pydantic import Field

from ...topology import require_name
from ..experiments.files.built_in import built_in_text
from ..experiments.files.plain_yaml import read_yaml
from ..experiments.sections.section import Section

ALONE, GAME, BASELINE = "alone", "game", "baseline"
"""The methods that are compared seed by seed."""

OPPONENTS = (BASELINE, "forward-only")
"""The competing methods. The hyphen keeps the second name apart from that of any user's method."""

Settings = dict[str, Any]
"""Values by the dotted keys of an experiment."""


class BenchmarkError(ValueError):
    """An invalid method file, results file or directory of the benchmark."""


class Task(Section):
    """A task of the suite.

    Arguments:
        description: one sentence that describes the task above its table of results.
        quality: the metric; see `quality.METRICS`.
        seeds: the number of seeds, which count from 0.
        experiment: the task's base experiment, in which players gossip with fixed weights. Each method overrides some
            of its settings.
        packages: the optional packages that the task needs.
        settings: further settings of built-in methods, by method. These settings apply to this task only.
        not_applicable: the methods that cannot be played, each with the reason.
        candidates: for each method, the named settings among which tuning chooses.
        validation: the settings that replace the test rows by validation rows during tuning.
        tuning_seeds: the seeds with which each candidate is played.
        seconds: the budget of simulated time. A method that exceeds it has no result.
        membership: whether the messages are attacked by membership inference.
        default: whether the task is played if no task is named.
    """

    description: str
    quality: str
    seeds: int
    experiment: dict[str, Any]
    packages: list[str] = Field(default_factory=list)
    settings: dict[str, Settings] = Field(default_factory=dict)
    not_applicable: dict[str, str] = Field(default_factory=dict)
    candidates: dict[str, dict[str, Settings]] = Field(default_factory=dict)
    validation: Settings = Field(default_factory=dict)
    tuning_seeds: list[int] = Field(default_factory=list)
    seconds: float | None = None
    membership: bool = True
    default: bool = True


class Suite(Section):
    """The content of `library/suite.yaml`.

    Arguments:
        version: the number that results and their directories store. Results with different numbers are not comparable.
        common: the sections of an experiment that all tasks share.
        methods: the settings that each built-in method has on all tasks.
    """

    version: int
    common: dict[str, dict[str, Any]]
    methods: dict[str, Settings]
    tasks: dict[str, Task]

    def select(self, names: Sequence[str]) -> list[str]:
        """Returns the named tasks in the suite's order, or the default tasks if `names` is empty.

        Raises:
            UnknownNameError: a task does not exist.

        >>> load_suite().select(["privacy", "districts"])
        ['districts', 'privacy']
        """
        if not names:
            return [name for name, task in self.tasks.items() if task.default]
        for name in names:
            require_name("task", name, self.tasks)
        return [name for name in self.tasks if name in names]

    def settings(self, task: str, method: str, candidate: str | None = None) -> Settings:
        """Returns the settings of a built-in method on a task, including those of one of its candidates."""
        one = self.tasks[task]
        settings = self.methods[method] | one.settings.get(method, {})
        return settings if candidate is None else settings | one.candidates[method][candidate]


@cache
def load_suite() -> Suite:
    """Returns the built-in suite."""
    return Suite.model_validate(read_yaml(built_in_text("bench", "suite")))
