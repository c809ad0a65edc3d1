"""Finds the time columns of a contact list, which is an edge list with a time or an interval in each line."""

import re
from collections.abc import Callable, Collection, Sequence
from itertools import groupby, pairwise
from typing import NamedTuple

from .._support.delimited import usual_width
from .._support.roles import Roles, column_text, joined
from .._support.time_cells import END_WORDS, START_WORDS, TIME_WORDS, is_date, is_time, is_time_of_day, unix_unit
from .assembly import as_number, is_number
from .player_columns import determines, overlap, rarely_equal

_SAMPLE = 200
"""The number of rows that are inspected to determine the kind of a column."""

_FEWEST_ROWS = 5
"""The minimum number of rows for reading a table as a contact list.

The minimum applies if the table has three unnamed columns of small numbers.

A shorter table is always read as an edge list with weights.
"""


class TimeColumns(NamedTuple):
    """The positions of the time columns in a contact list, which is an edge list with a time in each line.

    Attributes:
        start: the columns that hold the time of a contact. There are two columns if the date and the time of day are
            separate.
        end: the columns that hold the end time of a contact, in the same form. It is empty if contacts have no
            duration.
        every: all columns that hold times, including `start` and `end`. These columns are never read as players.
    """

    start: tuple[int, ...]
    end: tuple[int, ...]
    every: tuple[int, ...]


def named_time_columns(
    names: Sequence[Sequence[str]], rows: Sequence[Sequence[str]], name_players: Callable[[list[int]], bool]
) -> TimeColumns | None:
    """Returns the time columns of a table with a header, or None if it is not a contact list.

    Arguments:
        names: the words of each column name, in lower case.
        rows: the cells below the header.
        name_players: a function that takes column positions, and returns whether two of these columns are named like
            player columns.
    """
    columns = _columns(rows[:_SAMPLE], len(names))
    timed = [k for k, cells in enumerate(columns) if _mostly(is_time, cells)]
    called = [k for k in timed if TIME_WORDS & set(names[k]) and not names[k][-1].isdecimal()]  # t1 may be a team
    certain = [k for k in timed if k in called or _mostly(is_date, columns[k])]
    starts, ends = ([k for k in timed if words & set(names[k])][:1] for words in (START_WORDS, END_WORDS))
    if starts and ends and starts != ends:  # Columns called start and end may also hold the players.
        every = sorted({*certain, *starts, *ends})
        others = [k for k in range(len(names)) if k not in every]
        worded = [set(columns[k]) for k in others if k not in timed]
        have_players = name_players(others) or (len(worded) > 1 and not worded[0].isdisjoint(worded[1]))
        if len(others) > 1 and ({*starts, *ends} <= set(certain) or have_players):
            return TimeColumns((*starts,), (*ends,), (*every,))
    certain = certain or [k for k in starts if name_players([c for c in range(len(names)) if c != k])]
    others = [k for k in range(len(names)) if k not in certain]
    if not certain or len(others) < 2 or (certain == [1] and not name_players(others)):  # as in s, t, capacity
        return None
    dated = [k for k in certain if _mostly(is_date, columns[k])]
    return TimeColumns(_with_time_of_day((dated or certain)[0], columns), (), (*certain,))


def unnamed_time_columns(rows: Sequence[Sequence[str]]) -> TimeColumns | None:
    """Returns the time columns of a table without a header, or None if nothing shows that it is a contact list.

    Dates and Unix times are recognised before and after the two players. Smaller numbers are recognised only in the
    first column; see `_begins_with_times`.

    >>> unnamed_time_columns([["1", "2", "1082040961"], ["3", "4", "1082155839"]]).start
    (2,)
    >>> unnamed_time_columns([["1", "2", "7"], ["3", "4", "12"]]) is None
    True
    """
    width = min(map(len, rows))
    if width < 3:
        width = usual_width(map(len, rows))
    if width < 3:
        return None
    columns = _columns(rows, width)
    stamps = [k for k, cells in enumerate(columns) if _are_absolute(cells)]
    if stamps[:2] == [0, 1] and not is_date(columns[0][0]) and not (width > 3 and _are_intervals(*columns[:2])):
        stamps = stamps[2:]  # The players have long numbers.
    if not stamps or stamps[0] == 1:
        return TimeColumns((0,), (), (0,)) if _begins_with_times(columns) else None
    start = _with_time_of_day(stamps[0], columns)
    end = _with_time_of_day(start[-1] + 1, columns) if start[-1] + 1 in stamps else ()
    return TimeColumns(start, end, (*start, *end)) if width - len(start) - len(end) > 1 else None


def small_time_column(
    where: str, rows: Sequence[Sequence[str]], taken: Collection[int], roles: Roles
) -> TimeColumns | None:
    """Decides between `time from to` and `from to number` for a table in which no column is clearly a time.

    The players are the two adjacent columns that share their values. A number after them is a time only if the caller
    needs one. The columns `taken` have other roles.

    Raises:
        RoleError: the second and third columns look like players, but the first does not look like times.
    """
    width = usual_width(map(len, rows))
    if width < 3 or any(k < 3 for k in taken):
        return None
    first, second, third, *rest = _columns(rows, width)
    before, after = overlap(first, second), overlap(second, third)
    if roles.timed and before > 2 * after and _mostly(is_time, third):
        alone = all(k in taken or not _mostly(is_time, cells) for k, cells in enumerate(rest, 3))
        return TimeColumns((2,), (), (2,)) if alone else None
    if not _mostly(is_time, first) or after < 1 / 3 or after <= (2 if roles.timed else 4) * before:
        return None
    if roles.timed:
        return TimeColumns((0,), (), (0,))
    if len(rows) < 2 * _FEWEST_ROWS or after < 1 / 2:
        return None
    times = [number for cell in first if (number := as_number(cell)) is not None]
    if 10 * sum(a > b for a, b in pairwise(times)) <= len(times) and rarely_equal(second, third):
        return TimeColumns((0,), (), (0,))
    raise roles.unclear(
        f"the columns of {where} may be a time and two players, or two players and a weight (weight: 3)",
        "time: 1, from: 2, to: 3",
    )


def finest_clock(
    where: str,
    header: Sequence[str],
    rows: Sequence[Sequence[str]],
    first: tuple[int, ...],
    others: Sequence[int],
    roles: Roles,
) -> tuple[int, ...]:
    """Returns the time columns `first`, unless one of the `others` gives the same times with a higher resolution.

    Raises:
        RoleError: the caller needs times, and a column with more distinct values may or may not be the clock.
    """
    for k in (k for k in others if k not in first):
        coarse, fine = joined(rows, first), joined(rows, [k])
        if is_date(coarse[0]) and ":" not in coarse[0] and all(map(is_time_of_day, fine)):
            first = (*first, k)
        elif len(set(fine)) > len(set(coarse)):
            refines = _refines(fine, coarse)
            if refines and _are_absolute(fine):
                first = (k,)
            elif roles.timed and (refines or not _are_absolute(coarse)):
                one, other = column_text(first, header), column_text([k], header)
                raise roles.unclear(f"{where} may have its times in column {one} or {other}", f"time: {other}")
    return first


def _are_absolute(cells: Sequence[str]) -> bool:
    return _mostly(is_date, cells[:_SAMPLE]) or _are_unix_times(cells)


def _refines(fine: Sequence[str], coarse: Sequence[str]) -> bool:
    """Returns whether the coarse times can be the fine times after rounding, apart from a few lines."""
    if not _mostly(is_number, fine):
        return determines(fine, coarse)
    ordered = sorted((as_number(a) or 0.0, b) for a, b in zip(fine, coarse, strict=True))
    return sum(1 for _ in groupby(b for _, b in ordered)) <= len(set(coarse)) + len(fine) // 10


def _begins_with_times(columns: Sequence[Sequence[str]]) -> bool:
    """Returns whether the first three columns are a time and two players, rather than two players and a weight.

    The result is True if the first column holds numbers and the next two columns hold names. If all three columns hold
    numbers, the first column must be in ascending order. In addition, the second column must share its values with the
    third column rather than with the first. If the table has only three columns, the first column must also span a much
    wider range than consecutive player numbers would.
    """
    first, second, third = map(set, columns[:3])
    if any(as_number(cell) is None for cell in first):
        return False
    if not any(re.search(r"\d", cell) and is_time(cell) for cell in second | third):
        return all(second | third)
    times = [as_number(cell) or 0.0 for cell in columns[0]]
    unlike_players = times[-1] - times[0] >= 4 * min(len(first), len(second | third))
    if len(columns) == 3 and (len(times) < _FEWEST_ROWS or len(first) < 3 or not unlike_players):
        return False
    ascending = all(a <= b for a, b in pairwise(times))
    shared = len(second & third) / len(second | third)
    apart = 4 * len(first & second) / len(first | second) < shared
    return ascending and apart and shared >= 1 / 3 and all(map(str.__ne__, columns[1], columns[2]))


def _with_time_of_day(place: int, columns: Sequence[Sequence[str]]) -> tuple[int, ...]:
    """Returns the positions of the one or two columns that hold a timestamp, starting at the column `place`.

    The next column is included if column `place` holds dates and the next column holds their times of day.
    """
    days = is_date(columns[place][0]) and ":" not in columns[place][0]
    split = days and place + 1 < len(columns) and _mostly(is_time_of_day, columns[place + 1][:_SAMPLE])
    return (place, place + 1) if split else (place,)


def _are_unix_times(cells: Sequence[str]) -> bool:
    if len(cells[0]) < 9 and len(cells[-1]) < 9:
        return False
    numbers = [number for cell in cells if (number := as_number(cell)) is not None]
    unit = unix_unit(min(numbers), max(numbers)) if 2 * len(numbers) > len(cells) else None
    return unit is not None and any(number % (1e6 * unit) for number in numbers)  # Round numbers are capacities.


def _are_intervals(starts: Sequence[str], ends: Sequence[str]) -> bool:
    return all((as_number(a) or 0.0) <= (as_number(b) or 0.0) for a, b in zip(starts, ends, strict=True))


def _columns(rows: Sequence[Sequence[str]], width: int) -> list[list[str]]:
    return [[row[k] if k < len(row) else "" for row in rows] for k in range(width)]


def _mostly(test: Callable[[str], bool], cells: Sequence[str]) -> bool:
    return any(cells) and 2 * sum(map(test, cells)) >= sum(map(bool, cells))
