"""Finds the problems of a study's definition, so that they can be reported in one message."""

import warnings
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any, final

from ...experiments.files.inputs import SEARCH
from ...experiments.files.loading import experiment_of
from ..columns.column_checks import figure_problems, require_objective
from ..columns.measures.section import require_measures
from ..definition.inputs import study_search
from ..definition.study_file import MOST_TRIALS, StudyFile
from ..planning.refusals import refusals
from ..planning.trials import Point, point_settings, varied_values
from ..ranking.objective import setting_text

_MOST_LISTED = 12


@contextmanager
def reporting_all_problems(source: Any, study: StudyFile) -> Iterator[None]:
    """Adds the other problems of a study to the message of an error in the block. The type of the error is kept.

    `source` is the study as the user specified it: a name, a path or a mapping.
    """
    try:
        yield
    except ValueError as error:
        with warnings.catch_warnings(action="ignore"):  # A study that is refused needs no warnings.
            problems = _problems_of(source, study)
        problems.add(str(error))
        if len(problems.places) > 1:
            error.args = (problems.message(study),)
        raise


@final
class Problems:
    """Sentences on what is wrong with a study. `places` holds the first varied values at which each was found."""

    def __init__(self) -> None:
        self.places: dict[str, Mapping[str, Any]] = {}

    def add(self, text: str, values: Mapping[str, Any] | None = None) -> None:
        """Adds a problem, unless it is known."""
        self.places.setdefault(text, values or {})

    @contextmanager
    def adding(self, values: Mapping[str, Any] | None = None) -> Iterator[None]:
        """Adds the message of a `ValueError` in the block, instead of raising it."""
        try:
            yield
        except ValueError as error:
            self.add(str(error), values)

    def message(self, study: StudyFile) -> str:
        """Returns the message that refuses the study."""
        lines = []
        for text, values in self.places.items():
            lines.append(f"at {setting_text(list(values), values)}: {text}" if values else text)
        if len(lines) == 1:
            return lines[0]
        return "\n- ".join([f"study {study.name} has {len(lines)} problems:", *lines[:_MOST_LISTED]])


def _problems_of(source: Any, study: StudyFile) -> Problems:
    """Checks the keys of each point, and the parts of the study that name its columns. No data is read."""
    problems = Problems()
    metrics: dict[str, Any] = {}
    with problems.adding():
        search, _ = study_search(source, study, None)
        study = study.whole()
        base = study.base() | {SEARCH: vars(search)}
        for values in varied_values(study) if study.planned <= MOST_TRIALS else ():
            with problems.adding(values):
                settings = point_settings(study, base, Point(values, {}))
                experiment = experiment_of(dict(base), f"study {study.name}", settings)
                metrics |= experiment.play.metrics
                for error in refusals(experiment):
                    problems.add(str(error), values)
    with problems.adding():
        require_measures(study.measure)
        for text in figure_problems(study, metrics):
            problems.add(text)
        require_objective(study, metrics)
    return problems
