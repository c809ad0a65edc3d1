"""The recorded choice of each built-in method's settings. `benchmarks/suite.py` makes it on validation rows."""

from importlib import resources

from pydantic import TypeAdapter

from ..experiments.sections.section import Section
from .suite import Settings, Suite


class Candidate(Section):
    """The settings of a candidate, and its mean quality on the validation rows."""

    settings: Settings
    quality: float


class Choice(Section):
    """The candidates of one method by name, and the name of the best one."""

    chosen: str
    candidates: dict[str, Candidate]


class Tuning(Section):
    """The choices of one task by method, with the command and the commit that made them."""

    command: str
    commit: str
    methods: dict[str, Choice]


TUNINGS = TypeAdapter(dict[str, Tuning])
"""The format of `library/tuning.json`, which has an entry for each tuned task."""


def recorded_tuning() -> dict[str, Tuning]:
    """Returns the tuning that ships with the suite, by task."""
    file = resources.files(__package__).joinpath("library", "tuning.json")
    return TUNINGS.validate_json(file.read_bytes())


def chosen_candidate(suite: Suite, task: str, method: str) -> str | None:
    """Returns the name of the candidate that a built-in method plays, or None if the task lists none for it."""
    candidates = suite.tasks[task].candidates.get(method, {})
    if len(candidates) > 1:
        return recorded_tuning()[task].methods[method].chosen
    return next(iter(candidates), None)
