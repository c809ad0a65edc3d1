"""The choice of each built-in method's settings among its candidates, on validation rows."""

from importlib import resources
from pathlib import Path

from pydantic import TypeAdapter

from ..experiments.sections.section import Section
from ..studies.run import study
from .results import rows_of
from .suite import BenchmarkError, Settings, Suite
from .task import load_task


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


def tune(suite: Suite, name: str, out: Path, jobs: int) -> dict[str, Choice]:
    """Plays the candidates of a task on its validation rows, for each method that has several.

    Raises:
        BenchmarkError: a candidate has no result, so its method would be tuned less than the others.
    """
    task = load_task(suite, name, validation=True)
    tuned = {method: candidates for method, candidates in task.task.candidates.items() if len(candidates) > 1}
    played = {f"{method} - {one}": suite.settings(name, method, one) for method in tuned for one in tuned[method]}
    qualities = {}
    for label, row in rows_of(task, played, study(task.study(played), out=out, jobs=jobs)).items():
        if row.quality is None:
            raise BenchmarkError(f"the candidate {label!r} of {name} has no result ({row.reason}); replace it")
        qualities[label] = row.quality
    choices = {}
    for method, candidates in tuned.items():
        scores = {one: qualities[f"{method} - {one}"] for one in candidates}
        scored = {one: Candidate(settings=settings, quality=scores[one]) for one, settings in candidates.items()}
        choices[method] = Choice(chosen=max(scores, key=scores.__getitem__), candidates=scored)
    return choices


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
