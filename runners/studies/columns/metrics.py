"""Study metrics: numbers that are computed from the outcome of each trial."""

import json
import math
from collections.abc import Collection, Iterable, Mapping
from contextlib import suppress
from typing import Any, Protocol

from ....agents.plugins import Plugin, describe_exception, is_number
from ....topology._support.plugins import load_plugin, plugin_name
from ...evaluation.outcome import Outcome
from ..definition.study_file import StudyError
from .metric_references import OBJECT, ROLE, column_name, reference_of


class StudyMetric(Protocol):
    """Measures one trial of a study. Any function of an `Outcome` is a study metric."""

    def __call__(self, outcome: Outcome, /) -> float | Mapping[str, float | None] | None:
        """Returns a number, or a dictionary with a number for each column. None stands for a missing value."""
        ...


class StudyMetricError(StudyError):
    """A study metric raised an exception or returned an invalid value.

    This error stops the whole study. In contrast, an error during play fails only one trial.
    """


def load_metric(name: str, entry: Any) -> StudyMetric:
    """Returns a new instance of a user-defined metric, so that no state is shared between trials.

    Arguments:
        name: the key of the metric in `StudyFile.measure`.
        entry: the value under that key, or the function or object that was given in Python.

    Raises:
        ValueError: the metric cannot be loaded (see `load_plugin`), or the stored entry stands for a Python object that
            cannot be imported.
    """
    if not callable(entry):
        entry = reference_of(name, entry)
        if OBJECT in entry:
            raise StudyError(
                f"the {ROLE} {name!r} was given in Python as {entry[OBJECT]}, which cannot be imported; run that "
                f"script again with the same `out`, or call study(DIRECTORY, measure={{{name!r}: ...}})"
            )
    return Plugin(ROLE, load_plugin(ROLE, entry)).function


def loaded_metrics(study_metrics: Mapping[str, Any], player_metrics: Iterable[Any]) -> dict[str, Any]:
    """Returns the user's metrics, by name.

    A metric that cannot be loaded is left out. A finished study does not need it, and a trial reports the error.

    Arguments:
        study_metrics: the user's entries of `StudyFile.measure`, or Python objects in their place.
        player_metrics: the references in `play.metrics` of all points.
    """
    given = {name: one if callable(one) else reference_of(name, one) for name, one in study_metrics.items()}
    of_players = {one if isinstance(one, str) else json.dumps(one, sort_keys=True): one for one in player_metrics}
    loaded = {}
    for role, references in ((ROLE, given), ("player metric", of_players)):
        for name, reference in references.items():
            with suppress(Exception):  # Importing the user's module can raise anything.
                loaded[name] = load_plugin(role, reference)
    return loaded


def metric_columns(name: str, entry: Any, outcome: Outcome, taken: Collection[str], trial: str) -> dict[str, Any]:
    """Evaluates the user's metric, and returns its values by column.

    Arguments:
        name: the key of the metric in `StudyFile.measure`.
        entry: the value under that key, or the function or object that was given in Python.
        outcome: the result of the trial.
        taken: the other columns of the table.
        trial: a description of the trial for the error message.

    Raises:
        StudyMetricError: the metric raised an exception or returned an invalid value.
    """
    source = plugin_name(entry) if callable(entry) else reference_of(name, entry).get("kind", name)
    failed = f"the {ROLE} {source if ':' in name else f'{name!r} ({source})'} failed for {trial}"
    try:
        result = load_metric(name, entry)(outcome)
    except Exception as error:
        raise StudyMetricError(f"{failed}: it raised {describe_exception(error)}") from error
    values = result if isinstance(result, Mapping) else {column_name(name): result}
    columns: dict[str, Any] = {}
    for column, value in values.items():
        if not isinstance(column, str) or not column:
            raise StudyMetricError(f"{failed}: it returned the key {column!r:.60}, expected the name of a column")
        if value is not None and not (is_number(value) and math.isfinite(value)):
            text = " ".join(repr(value).split())[:60]
            raise StudyMetricError(f"{failed}: it returned {text} for {column!r}, expected a finite number or None")
        if other := clashing_column(column, [*taken, *columns]):
            raise StudyMetricError(f"{failed}: its column {column!r} clashes with the column {other!r}; rename it")
        columns[column] = None if value is None else float(value)
    return columns


def clashing_column(name: str, taken: Collection[str]) -> str | None:
    """Returns the existing column that conflicts with a new one, or None.

    Each column also reserves `NAME_error` and `NAME_count`, which `Study.points` adds.

    >>> clashing_column("moves_count", ["moves"]), clashing_column("test_error", ["moves"])
    ('moves', None)
    """

    def derived(column: str) -> set[str]:
        return {column, f"{column}_error", f"{column}_count"}

    return next((other for other in (*taken, "trials") if derived(name) & derived(other)), None)
