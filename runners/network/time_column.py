"""Parses a column of times: numbers, quantities, times of day, dates, Unix times or spreadsheet dates."""

import re
import warnings
from typing import Literal, NamedTuple

import numpy as np
from numpy.typing import NDArray

from ...topology._support.roles import DATE, Column, Roles
from ...topology._support.units import Timed, quantity, seconds_in

_EXPECTED = "a time such as 2.5, 20 min, 08:30, 2024-03-01 08:30 or a Unix time"
_CLOCK = re.compile(r"\d+(:[0-5]\d){1,2}(\.\d+)?")
_UNIT_AS_NAME = re.compile(r"\W*(ms|seconds?|minutes?|hours?|days)\W*", re.IGNORECASE)  # `day` numbers the days.
_ZONE = re.compile(r":[\d.]+ ?[Z+-]")

_DAY = 86_400
_UNIX_1980, _UNIX_2100 = 315_532_800, 4_102_444_800

_SPREADSHEET = "spreadsheet"
"""The unit of serial dates, which count the days since 30 December 1899."""
_SERIAL_1970, _SERIAL_1990, _SERIAL_2060 = 25_569, 32_874, 58_441


class Times(NamedTuple):
    """The values of a column of times.

    Arguments:
        values: `[n]`, the times.
        kind: `plain` means the network's unit of time, `seconds` means seconds, and `dates` means seconds since 1970.
        tick: the factor by which the numbers without a unit were multiplied.
    """

    values: NDArray[np.float64]
    kind: Literal["plain", "seconds", "dates"]
    tick: float = 1.0


def parse_times(column: Column, roles: Roles, plain_until: float = 0.0) -> Times:
    """Parses points in time. A date without a time zone is in UTC.

    Arguments:
        column: the cells. If its name ends in a unit, as `time (ms)` does, numbers are in that unit.
        roles: the setting that may give the unit of the role `time`.
        plain_until: numbers are read as Unix times only if all of them exceed it.

    Raises:
        ValueError: a cell is not a time, or is ambiguous.

    >>> parse_times(Column("time (s)", ["90", "2 min", "01:00"], str), Roles()).values.tolist()
    [90.0, 120.0, 3600.0]
    >>> parse_times(Column("", ["1970-01-02T01:00+01:00"], str), Roles()).values.tolist()
    [86400.0]
    """
    if DATE.match(column.cells[0]):
        return Times(_dates(column), "dates")
    unit = roles.long_form("time").get("unit")
    times = parse_durations(column, "d" if unit == _SPREADSHEET else unit)
    values = times.values
    first = times.values.min()
    for k in np.flatnonzero(~(np.abs(values) < 1e19)).tolist():
        raise column.error(k, _EXPECTED)
    if unit == _SPREADSHEET:
        return Times((values - _SERIAL_1970 * times.tick).round(3), "dates", times.tick)
    if _CLOCK.fullmatch(column.cells[0]):
        _refuse_midnight(column, values)
    if first <= plain_until:
        return times
    for per_second in (1, 1e3, 1e6, 1e9) if times.kind == "plain" else (1,):
        if first / per_second >= _UNIX_1980 and values.max() / per_second < _UNIX_2100:
            return Times(values / per_second, "dates", times.tick / per_second)
    may_be_days = (values % 1).any() or "date" in column.name.lower()
    if times.kind == "plain" and may_be_days and _SERIAL_1990 <= first <= values.max() < _SERIAL_2060:
        raise roles.unclear(
            f"{column.place(0)} has {column.cells[0]}, which may be a spreadsheet date, or a time in a unit such as s",
            f"time: {{unit: {_SPREADSHEET}}}",
        )
    return times


def parse_durations(column: Column, unit: str | None = None) -> Times:
    """Parses lengths of time. A missing value is NaN.

    Numbers without a unit are in `unit`, or else in the unit with which the name of the column ends, or else in that of
    the title, as in `Latencies in ms` or `Latencies (ms)`.
    """
    words = re.findall(r"[^\W\d_]+", column.name.lower())
    named = words[-1:] if words[1:] or _UNIT_AS_NAME.fullmatch(column.name) else []
    named += re.findall(r"(?:\bin |[(\[])(\w+)", column.title.lower())
    tick = next(filter(None, (seconds_in(f"1 {name}") for name in ([unit] if unit else named))), None)
    if unit and tick is None:
        raise ValueError(f"the unit {unit!r} is unknown, expected ns, us, ms, s, min, h or d")
    amounts = column.numbers(_amount, _EXPECTED)
    has_units = any(isinstance(amount, Timed) for amount in amounts)
    if tick is None and not has_units:
        return Times(np.array(amounts), "plain")
    for k, amount in enumerate(amounts):
        if isinstance(amount, Timed) or not amount:
            continue
        if tick is None and amount > 0:
            raise column.error(k, "a unit, as other cells have one")
        amounts[k] *= tick or 1.0
    return Times(np.array(amounts), "seconds", tick or 1.0)


def _refuse_midnight(column: Column, seconds: NDArray[np.float64]) -> None:
    """Refuses times of day that would lie closer together if each long step back began a new day."""
    begins_day = np.diff(seconds, prepend=seconds[0]) < -_DAY / 2
    if np.ptp(seconds + _DAY * np.cumsum(begins_day)) < np.ptp(seconds):
        raise column.error(
            int(begins_day.argmax()), "a date or an hour above 23 if it is past midnight, and otherwise sorted lines"
        )


def _amount(cell: str) -> float:
    if _CLOCK.fullmatch(cell):
        return Timed(sum(float(part) * unit for part, unit in zip(cell.split(":"), (3600, 60, 1), strict=False)))
    amount: float = quantity(cell, "time", "a cell")
    return amount


def _dates(column: Column) -> NDArray[np.float64]:
    """Returns the seconds since 1970. Dates that do not begin with the year must show whether the day comes first."""
    import pandas as pd

    cells = [cell.replace(" UTC", "Z") for cell in column.cells]
    zoned = [_ZONE.search(cell) is not None for cell in cells]
    if len(set(zoned)) > 1:
        raise column.error(zoned.index(False), "a time zone, as other lines have one")
    with warnings.catch_warnings(action="ignore"):  # pandas warns if a date does not fit `dayfirst`.
        if cells[0][:4].isdecimal():
            readings = [pd.to_datetime(cells, format="ISO8601", utc=True, errors="coerce")]
        else:
            readings = [pd.to_datetime(cells, dayfirst=first, utc=True, errors="coerce") for first in (True, False)]
    valid = [dates for dates in readings if not dates.hasnans]
    wrong = valid[0] != valid[-1] if valid else readings[0].isna()
    for k in np.flatnonzero(wrong).tolist():
        raise column.error(k, "a date in one format that shows which number is the day, such as 2024-03-01 08:30")
    return np.array((valid[0] - pd.Timestamp(0, tz="UTC")).total_seconds(), np.float64)
