"""The tasks and methods of each version of the benchmark."""

from functools import cache
from typing import Any

from pydantic import Field

from ..experiments.files.built_in import built_in_text
from ..experiments.files.plain_yaml import read_yaml
from ..experiments.sections.section import Section

VERSIONS = (1, 2, 3)
"""The versions of the suite that can be played, with the newest last.

Rounding on another machine can change the recorded results. The task `adult` of version 1 was recorded on an incomplete
copy of the table, so the full table does not reproduce its results.
"""

ALONE, GAME, BASELINE = "alone", "game", "baseline"
"""The methods that are compared seed by seed. Version 1 has only the first of these names."""

OPPONENTS = (BASELINE, "forward-only")
"""The competing methods. The second is new in version 3, and its hyphen keeps it apart from any user's method."""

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
        one_move: the methods for which each player makes only one move on this task.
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
    one_move: list[str] = Field(default_factory=list)
    settings: dict[str, Settings] = Field(default_factory=dict)
    not_applicable: dict[str, str] = Field(default_factory=dict)
    candidates: dict[str, dict[str, Settings]] = Field(default_factory=dict)
    validation: Settings = Field(default_factory=dict)
    tuning_seeds: list[int] = Field(default_factory=list)
    seconds: float | None = None
    membership: bool = True
    default: bool = True


class Suite(Section):
    """The content of `library/suite-VERSION.yaml`.

    Arguments:
        common: the sections of an experiment that all tasks share.
        methods: the settings that each built-in method has on all tasks.
        aliases: further names of tasks, each with the name under which the results are stored.
        method_keys: the keys that a user's method may set, in addition to those that every version allows.
    """

    version: int
    common: dict[str, dict[str, Any]]
    methods: dict[str, Settings]
    tasks: dict[str, Task]
    aliases: dict[str, str] = Field(default_factory=dict)
    method_keys: list[str] = Field(default_factory=list)

    @property
    def opponents(self) -> list[str]:
        """The competing methods with which the game is compared seed by seed."""
        return [name for name in OPPONENTS if name in self.methods]

    def settings(self, task: str, method: str, candidate: str | None = None) -> Settings:
        """Returns the settings of a built-in method on a task, including those of one of its candidates."""
        one = self.tasks[task]
        settings = self.methods[method] | one.settings.get(method, {})
        if method in one.one_move:
            settings |= {"play.moves": 1, "play.mode": "synchronous"}
        return settings if candidate is None else settings | one.candidates[method][candidate]


@cache
def load_suite(version: int) -> Suite:
    """Returns a version of the built-in suite, or raises `BenchmarkError` if there is no such version."""
    if version not in VERSIONS:
        raise BenchmarkError(f"there is no suite version {version}; expected {VERSIONS[0]} to {VERSIONS[-1]}")
    return Suite.model_validate(read_yaml(built_in_text("bench", f"suite-{version}")))
