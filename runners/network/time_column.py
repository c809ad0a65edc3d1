"""Parses a column of times given as numbers, quantities, times of day, dates, Unix times or spreadsheet dates."""

import math
import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from typing import Any, Literal

import numpy as np
from numpy.typing import NDArray

from ...games.data.preprocessing.columns.dates import parse_dates
from ...games.data.preprocessing.columns.number_cells import number_in
from ...topology._support.roles import Roles, name_words
from ...topology._support.time_cells import is_date, unix_unit
from ...topology._support.units import seconds_in

_CLOCK = re.compile(r"(\d+):([0-5]\d)(?::([0-5]\d(?:[.,]\d+)?))?")
_UNIX_UNITS = {1: "seconds", 10**3: "milliseconds", 10**6: "microseconds", 10**9: "nanoseconds"}
_EXPECTED = "expected a time such as 2.5, 20 min, 08:30, 2024-03-01 08:30 or a Unix time"

_SPREADSHEET = "spreadsheet"
"""The unit of serial dates, which count the days since 30 December 1899."""
_SERIAL_1970, _SERIAL_1990, _SERIAL_2060, _SERIAL_9999 = 25_569, 32_874, 58_441, 2_958_465
_DATE_WORDS = frozenset(("date", "datetime", "datum", "fecha"))


@dataclass(frozen=True, eq=False)
class TimeColumn:
    """The parsed values of a table column that holds times.

    Arguments:
        values: `[n]`, the times.
        kind: the unit of `values`. `plain` means the network's unit of time, `seconds` means seconds, and `dates` means
            seconds since 1970.
        form: a description for the user of how the times were written in the file.
        tick: the factor by which the file's numbers without a unit were multiplied.
    """

    values: NDArray[np.float64]
    kind: Literal["plain", "seconds", "dates"]
    form: str
    tick: float = 1.0


def parse_times(
    texts: Sequence[str],
    place: Callable[[int], str],
    *,
    name: str = "",
    plain_until: float = 0.0,
    roles: Roles | None = None,
) -> TimeColumn:
    """Parses the cells of a table column as times. A date without a time zone is taken as UTC.

    Arguments:
        texts: the cells.
        place: a function that returns the location of the cell with a given index, for error messages.
        name: the name of the column. If it ends in a unit, as `time (ms)` does, numbers are in that unit.
        plain_until: a threshold for recognising Unix times. Numbers are read as Unix times only if all of them exceed
            it.
        roles: the setting that may give the unit of the role `time`. Spreadsheet dates are recognised only with it.

    Raises:
        ValueError: a cell is not a time, or is ambiguous.

    >>> parse_times(["90", "2 min", "01:00"], str).values.tolist()
    [90.0, 120.0, 3600.0]
    >>> parse_times(["1970-01-02T01:00+01:00"], str).values.tolist()
    [86400.0]
    """
    rows, cells, error = _distinct(texts, place)
    unit = None if roles is None else roles.unit("time")
    if cells and 2 * sum(map(is_date, cells)) >= len(cells):
        column = _dates(cells, error)
    elif unit == _SPREADSHEET:
        column = _serial_dates(_amounts(cells, error, None), error)
    elif unit is not None:
        column = replace(_amounts(cells, error, _seconds_per(unit)), form=f"in {unit}")
        if cells and column.values.min() > plain_until and unix_unit(column.values.min(), column.values.max()) == 1:
            column = replace(column, kind="dates", form=f"Unix times in {unit}")
    else:
        column = _amounts(cells, error, unit_in_name(name), plain_until)
        if roles is not None and cells and column.kind == "plain":
            column = _plain_or_serial(column, name, plain_until, error, roles)
    return replace(column, values=column.values[rows])


def parse_durations(
    texts: Sequence[str], place: Callable[[int], str], *, name: str, unit: str | None, alike: bool = False
) -> TimeColumn:
    """Parses the cells of a column as lengths of time; see `parse_times`.

    Arguments:
        unit: the unit of bare numbers, which overrides the unit in the column's name.
        alike: whether to refuse bare numbers of unknown unit beside cells that have a unit.
    """
    rows, cells, error = _distinct(texts, place)
    seconds = unit_in_name(name) if unit is None else _seconds_per(unit)
    column = _amounts(cells, error, seconds)
    if alike and seconds is None and column.kind != "plain":
        for k in (k for k, cell in enumerate(cells) if (_number(cell) or 0) > 0):
            raise error(k, "which has no unit, although other lines have one; add it")
    return replace(column, values=column.values[rows])


def cell_text(cell: Any) -> str:
    """Returns a table cell as text. Spreadsheets store whole numbers as floats, so the decimal point is dropped."""
    return str(int(cell)) if isinstance(cell, float) and cell.is_integer() else str(cell).strip()


def unit_in_name(name: str) -> float | None:
    """Converts the unit of time in a column name to seconds, or returns None if the name has no such unit.

    For example, the result is 0.001 for `time (ms)`, and 1 for `latency_s`.
    """
    words = re.findall(r"[^\W\d_]+", name.lower())
    if not words or (len(words) == 1 and words[0] not in ("ms", "seconds")):  # A column `day` numbers the days.
        return None
    return seconds_in(f"1 {words[-1]}")


def date_text(seconds: float) -> str:
    """Formats seconds since 1970 as a date and time in UTC."""
    return f"{str(np.datetime64(math.floor(seconds), 's')).replace('T', ' ')} UTC"


_Error = Callable[[int, str], ValueError]


def _distinct(texts: Sequence[str], place: Callable[[int], str]) -> tuple[NDArray[np.intp], list[str], _Error]:
    """Returns the index of each row's cell, the distinct cells, and a function that makes the error for one of them."""
    index: dict[str, int] = {}
    rows = np.array([index.setdefault(text, len(index)) for text in texts], np.intp)
    cells = [" ".join(text.split()) for text in index]

    def error(number: int, problem: str) -> ValueError:
        found = f"has {cells[number]!r:.80}" if cells[number] else "has no time"
        return ValueError(f"{place(int(np.argmax(rows == number)))} {found}, {problem}")

    return rows, cells, error


def _seconds_per(unit: str) -> float:
    if (seconds := seconds_in(f"1 {unit}")) is None:
        raise ValueError(
            f"the unit of a column is {unit!r}, expected ns, us, ms, s, min, h, d or, for dates, {_SPREADSHEET}"
        )
    return seconds


def _plain_or_serial(column: TimeColumn, name: str, plain_until: float, error: _Error, roles: Roles) -> TimeColumn:
    """Decides whether numbers without a unit are spreadsheet dates between 1990 and 2060.

    They are if the column is called a date, or if their fractions are whole seconds of a day and not short decimals.
    Other fractional numbers within one year are ambiguous, unless they lie within the run.
    """
    days = column.values
    if not _SERIAL_1990 <= days.min() <= days.max() < _SERIAL_2060:
        return column
    on_seconds = (np.abs(days * 86_400 - np.round(days * 86_400)) < 1e-3).all() and (days != days.round(6)).any()
    if on_seconds or _DATE_WORDS.intersection(name_words(name)):
        return _serial_dates(column, error)
    if days.min() <= plain_until:
        return column
    setting = f"{roles.key}={{time: {{unit: {_SPREADSHEET}}}}}"
    if (days % 1).any() and np.ptp(days) <= 366:
        raise error(0, f"which may be a spreadsheet date or a plain time; set {setting}, or a unit such as s")
    return replace(column, form=f"{column.form} (for spreadsheet dates, set {setting})")


def _serial_dates(column: TimeColumn, error: _Error) -> TimeColumn:
    """Converts spreadsheet dates. They are rounded to seconds, unless they have the digits for milliseconds."""
    days = column.values
    for k in np.flatnonzero((days < 0) | (days > _SERIAL_9999) | (column.kind != "plain"))[:1].tolist():
        raise error(k, "expected a column of spreadsheet dates such as 45352.5")
    seconds = ((days - _SERIAL_1970) * 86_400).round(3 if (days != days.round(7)).any() else 0)
    return TimeColumn(seconds, "dates", "spreadsheet dates", 86_400.0)


def _amounts(cells: Sequence[str], error: _Error, unit: float | None, plain_until: float = math.inf) -> TimeColumn:
    """Parses a column of times that are written as numbers, as quantities with a unit, or as times of day.

    If some time in the column has a unit, numbers without a unit are taken as seconds.
    """
    values, bare = np.empty(len(cells)), np.zeros(len(cells), bool)
    marked = {cell: one for cell in cells if "," in cell and (one := number_in(cell)) and not one.unit}
    marks = {one.decimal for one in marked.values() if one.thousands is None}
    decimal_commas = "," in marks
    for k, cell in enumerate(cells):
        value = _number(cell)
        if (value is None or decimal_commas) and (spelled := number_in(cell)) is not None and not spelled.unit:
            if spelled.thousands is not None and len(marks) != 1:
                raise error(k, f"which may be {spelled.value:g} or {spelled.thousands:g}; write it as one of these")
            value = spelled.value if spelled.thousands is None or spelled.decimal in marks else spelled.thousands
        bare[k] = value is not None
        if clock := _CLOCK.fullmatch(cell):
            value = 3600 * float(clock[1]) + 60 * int(clock[2]) + float((clock[3] or "0").replace(",", "."))
        elif value is None:
            value = seconds_in(cell)
        if value is None or not math.isfinite(value * (unit or 1.0)):
            raise error(k, _EXPECTED)
        values[k] = value
    if len(values) and bare.all() and values.min() > plain_until and (ticks := unix_unit(values.min(), values.max())):
        return TimeColumn(values / ticks, "dates", f"Unix times in {_UNIX_UNITS[ticks]}", 1 / ticks)
    if unit is None and bare.all():
        return TimeColumn(values, "plain", "numbers with decimal commas" if decimal_commas else "numbers")
    values[bare] *= unit or 1.0
    if any(map(_CLOCK.fullmatch, cells)):
        return TimeColumn(values, "seconds", "hours:minutes[:seconds]")
    form = "in the unit of the column's name" if bare.all() else "written with units"
    return TimeColumn(values, "seconds", form, unit or 1.0)


def _number(cell: str) -> float | None:
    try:
        return float(cell)
    except ValueError:
        return None


def _dates(cells: Sequence[str], error: _Error) -> TimeColumn:
    stamps = [_iso_date(cell) for cell in cells]
    valid = [stamp for stamp in stamps if stamp is not None]
    if 2 * len(valid) < len(cells):
        return _local_dates(cells, error)
    if None in stamps:
        raise error(stamps.index(None), f"expected a date such as {cells[stamps.index(valid[0])]}, as in other lines")
    zoned = [stamp.tzinfo is not None for stamp in valid]
    if len(set(zoned)) > 1:
        raise error(zoned.index(False), "which has no time zone, although other lines have one; add it, as in +01:00")
    seconds = [stamp.replace(tzinfo=stamp.tzinfo or UTC).timestamp() for stamp in valid]
    return TimeColumn(np.array(seconds), "dates", "dates" if zoned[0] else "dates without a time zone")


def _iso_date(cell: str) -> datetime | None:
    try:
        return datetime.fromisoformat(re.sub(r" ?(UTC|GMT)$", "Z", cell)) if is_date(cell) else None
    except ValueError:
        return None


def _local_dates(cells: Sequence[str], error: _Error) -> TimeColumn:
    """Parses a column of dates that are not in ISO format, such as 31.01.2024 08:30."""
    readings = list(parse_dates(cells, np.ones(len(cells), np.int64)).items())
    remedy = "write all dates in one format, such as 2024-03-01 08:30"
    if not readings:
        raise error(next((k for k, cell in enumerate(cells) if not is_date(cell)), 0), f"expected a date; {remedy}")
    form, days = readings[0]
    if not np.isfinite(days).all():
        raise error(int(np.argmin(np.isfinite(days))), f"expected a date of the form {form}; {remedy}")
    if (differs := days != readings[-1][1]).any():
        raise error(int(np.argmax(differs)), f"in which the day or the month may come first; {remedy}")
    return TimeColumn(np.round(days * 86_400), "dates", f"dates of the form {form}")
