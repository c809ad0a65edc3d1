"""Evaluates expressions such as `100 * accuracy_mean("ring")` on the trials of a record."""

import re
from collections.abc import Callable, Mapping
from functools import partial
from types import SimpleNamespace
from typing import Any

import numpy as np

from nashgossip.runners.studies.ranking.mean_tests import Difference, SeedValues, compare_means

Record = Mapping[str, Any]


def evaluate(expression: str, record: Record) -> tuple[float, float | None]:
    """Returns the mean of the expression's values, and its standard error if there are several values.

    Raises:
        ValueError: the expression selects no column, no trial or an ambiguous point, or a value is missing.
    """
    columns = list(record["trials"])
    if not set(re.findall(r"\w+", expression)).intersection(columns):
        raise ValueError(f"{expression} reads no column of the record")
    names = {name: partial(_of_point, record, name) for name in columns} | {
        "points": SimpleNamespace(**{name: partial(_by_point, np.mean, record, name) for name in columns}),
        "errors": SimpleNamespace(**{name: partial(_by_point, _error, record, name) for name in columns}),
        "trials": SimpleNamespace(**{name: partial(_selected, record, name) for name in columns}),
        "np": np,
        "mean": np.mean,
        "min": np.min,  # Unlike Python's functions, these do not pass over a missing value.
        "max": np.max,
        "paired_p": lambda one, other: _paired(one, other).p,
        "paired_low": lambda one, other: _paired(one, other).low,
        "paired_high": lambda one, other: _paired(one, other).high,
    }
    values = np.atleast_1d(eval(expression, names)).astype(float)
    if not np.isfinite(values).all():
        raise ValueError("a selected trial has no value")
    return float(values.mean()), _error(values) if len(values) > 1 else None


def _paired(one: np.ndarray, other: np.ndarray) -> Difference:
    return compare_means(SeedValues.of(enumerate(one)), SeedValues.of(enumerate(other)))


def _error(values: np.ndarray) -> float:
    return float(values.std(ddof=1) / np.sqrt(len(values)))


def _of_point(record: Record, column: str, /, *values: Any, **named: Any) -> np.ndarray:
    if (count := len(set(_selected(record, "point", *values, **named)))) > 1:
        raise ValueError(f"{count} points are selected, expected one; give a value for each of {record['varied']}")
    return _selected(record, column, *values, **named)


def _by_point(summary: Callable[..., Any], record: Record, column: str, /, *values: Any, **named: Any) -> np.ndarray:
    points, found = (_selected(record, name, *values, **named) for name in ("point", column))
    return np.array([summary(found[points == point]) for point in np.unique(points)])


def _selected(record: Record, column: str, /, *values: Any, **named: Any) -> np.ndarray:
    trials = record["trials"]
    short = {key.rpartition(".")[2]: key for key in record["varied"]}
    found = [
        np.nan if cell is None else cell
        for row, cell in enumerate(trials[column])
        if all(any(trials[key][row] == value for key in record["varied"]) for value in values)
        and all(trials[short.get(name, name)][row] == value for name, value in named.items())
    ]
    if not found:
        raise ValueError(f"no trial has the values {[*values, *named.values()]} of {record['varied']}")
    return np.array(found)
