"""Handles the study columns whose unit depends on how a trial counts time, for example in rounds or in seconds."""

from ...engines.clocks import AxisError, Clock, shared_axis
from ..definition.study_file import StudyError
from ..rows import ReadOnlyRows
from .declarations import DECLARED

IN_SIMULATED_TIME = tuple(name for name, metric in DECLARED.items() if metric.clock == "duration")
"""The columns of a study's table whose values are simulated times."""

RATES = tuple(name for name, metric in DECLARED.items() if metric.clock == "rate")
"""The columns that hold convergence rates, per unit of the column `time`."""

_IN_MOVES = {"time": "moves", "moves_to_target": "moves_made_to_target"}
"""Maps each study column that is measured in the engine's unit of `time` to a column that counts moves instead.

The second column is comparable across all engines.
"""


def clocks_of(rows: ReadOnlyRows) -> set[Clock]:
    """Returns the set of clocks (units of time) that the trials in these rows of a study's table use."""
    return set(map(Clock.stored_in, rows))


def comparable_column(name: str, clocks: set[Clock]) -> str:
    """Returns the column to use in place of `name` when trials that may count time differently are compared.

    `clocks` holds the units of time of the trials. The result is `name` if that column has the same unit in all trials.
    Otherwise it is the corresponding column that is measured in moves.

    Raises:
        StudyError: the column holds simulated times, which are in seconds in some trials and in arbitrary units in
            others.
    """
    if name in IN_SIMULATED_TIME:
        require_axis("simulated_time", {clock for clock in clocks if clock.simulated_time_unit is not None})
    return _IN_MOVES.get(name, name) if shared_axis(clocks, "time") == "moves" else name


def incomparable_columns(clocks: set[Clock]) -> tuple[str, ...]:
    """Returns the columns that cannot be compared between trials, because the trials count time in different units.

    `clocks` holds the units of time of the trials.
    """
    in_time = (*RATES, *_IN_MOVES) if shared_axis(clocks, "time") == "moves" else ()
    units = {clock.simulated_time_unit for clock in clocks} - {None}
    return (*in_time, *(IN_SIMULATED_TIME if len(units) > 1 else ()))


def require_axis(axis: str | None, clocks: set[Clock]) -> str:
    """Returns a horizontal axis that has the same meaning in several trials; see `shared_axis`.

    `axis` is the requested axis, or None for the default. `clocks` holds the units of time of the trials. The function
    raises `StudyError` if the trials cannot share the requested axis.
    """
    try:
        return shared_axis(clocks, axis)
    except AxisError as error:
        raise StudyError(str(error)) from None
