"""How a built-in measure declares the columns that it fills.

A measure is a function `measure_NAME` with `@fills(...)`, in a module of `catalogue.py`. It receives a `Played`,
because an `Outcome` holds neither the game nor the mean parameters from the last quarter of the run.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any

from .....agents.metrics.declaration import Declaration

Figures = dict[str, Any]
"""A mapping from column names to values, with None for a missing value."""


@dataclass(frozen=True)
class TrialMeasure:
    """A built-in measure, which computes one or more columns of a study's table from a finished trial.

    Arguments:
        declared: the columns that the measure fills. They are known before any trial is played.
        read: a function that returns the values of these columns, as a sequence or as a mapping by name. It takes a
            `Played`, and the measure's options as keyword arguments.
    """

    declared: tuple[Declaration, ...]
    read: Callable[..., Sequence[Any] | Figures]

    @property
    def columns(self) -> tuple[str, ...]:
        """The names of the columns."""
        return tuple(metric.name for metric in self.declared)


def fills(*columns: Declaration) -> Callable[[Callable[..., Any]], TrialMeasure]:
    """Returns a decorator that turns a function into a built-in measure that fills the given columns."""
    return lambda read: TrialMeasure(columns, read)


def prediction_column(name: str, measured: str, **options: Any) -> Declaration:
    """Declares the column that holds theory's prediction of the column `measured`, whose axis label it shares."""
    return Declaration(name, f"prediction of {measured}", predicts=measured, **options)
