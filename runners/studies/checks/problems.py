"""Finds the problems of a study's definition, so that they can be reported in one message."""

import warnings
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any

from ...experiments.files.inputs import SEARCH
from ..columns.column_checks import column_problems
from ..columns.measures.section import require_measures
from ..definition.inputs import study_search
from ..definition.study_file import MOST_TRIALS, StudyFile
from ..planning.points import varied_values
from ..planning.trials import Point, PointPlan, require_trial
from ..ranking.objective import setting_text

type Problems = dict[str, Mapping[str, Any]]
"""Sentences on what is wrong with a study, each with the first varied values at which it was found."""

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
        problems.setdefault(str(error), {})
        if len(problems) > 1:
            error.args = (problems_text(study, problems),)
        raise


def problems_text(study: StudyFile, problems: Problems) -> str:
    """Returns the message that refuses a study."""
    lines = [f"at {setting_text(list(at), at)}: {text}" if at else text for text, at in problems.items()]
    if len(lines) == 1:
        return lines[0]
    return "\n- ".join([f"study {study.name} has {len(lines)} problems:", *lines[:_MOST_LISTED]])


def _problems_of(source: Any, study: StudyFile) -> Problems:
    """Checks the keys of each point, and the parts of the study that name its columns. No data is read."""
    problems: Problems = {}
    metrics: dict[str, Any] = {}
    with _collecting(problems, {}):
        search, _ = study_search(source, study, None)
        study = study.whole()
        base = study.base() | {SEARCH: vars(search)}
        for values in varied_values(study) if study.planned <= MOST_TRIALS else ():
            with _collecting(problems, values):
                experiment = PointPlan(study, base, Point(values, {})).experiment
                metrics |= experiment.play.metrics
                require_trial(experiment)
    with _collecting(problems, {}):
        require_measures(study.measure)
        problems |= {text: {} for text in column_problems(study, metrics)}
    return problems


@contextmanager
def _collecting(problems: Problems, values: Mapping[str, Any]) -> Iterator[None]:
    try:
        yield
    except ValueError as error:
        problems.setdefault(str(error), values)
