"""Recognises times in the cells and column names of a table, for contact lists and timetables."""

import re

TIME_WORDS = frozenset(
    ("t", "ts", "time", "times", "timestamp", "timestep", "datetime", "date", "unixtime", "epoch", "when", "day")
) | {"step", "round", "seconds", "zeit", "zeitpunkt", "datum", "temps", "heure", "tiempo", "fecha"}
"""The lower-case words that mark a column as a time column if they occur in its name."""

START_WORDS = frozenset(("start", "starttime", "begin", "onset", "beginn"))
END_WORDS = frozenset(("end", "endtime", "stop", "finish", "terminus", "ende"))

_MONTH = r"(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*"
_DATE = re.compile(
    rf"(?:\d{{4}}([-/.])\d\d?\1\d\d?|\d\d?([-/])\d\d?\2\d\d(?:\d\d)?|\d\d?\.\d\d?\.\d{{4}}|\d\d\.\d\d\.\d\d"
    rf"|\d\d?[- ]{_MONTH}[- ]\d{{2,4}}|{_MONTH} \d\d?,? \d{{4}})(?:[T ]\d.*)?",
    re.IGNORECASE,
)
_TIME_OF_DAY = re.compile(r"\d+:\d\d(?::\d\d(?:[.,]\d+)?)?(?: ?[AP]M|Z|[+-]\d\d:?\d\d)?", re.IGNORECASE)
_AMOUNT = re.compile(r"[-+]?(?:\d[\d.,_]*|[.,]\d+)(?:[eE][-+]?\d+)?(?: ?(?:[mµμun]?s|sec\w*|min\w*|h|hours?|d|days?))?")

_UNIX_FROM, _UNIX_UNTIL = 315_532_800, 4_102_444_800  # The years 1980 and 2100.


def is_date(cell: str) -> bool:
    """Returns whether a cell has the form of a date, with or without a time of day."""
    return _DATE.fullmatch(cell) is not None


def is_time_of_day(cell: str) -> bool:
    """Returns whether a cell has a form such as 08:30 or 08:30:15."""
    return _TIME_OF_DAY.fullmatch(cell) is not None


def is_time(cell: str) -> bool:
    """Returns whether a cell can be a time: a number with or without a unit, a date, or a time of day.

    >>> [is_time(cell) for cell in ("2.5", "20 min", "2024-03-01T08:00Z", "08:30", "ann")]
    [True, True, True, True, False]
    """
    return _AMOUNT.fullmatch(cell) is not None or is_date(cell) or is_time_of_day(cell)


def unix_unit(smallest: float, largest: float) -> int | None:
    """Detects whether a range of numbers can be Unix times between 1980 and 2100.

    If so, it returns their unit as the number of ticks per second. Otherwise it returns None.

    >>> unix_unit(1.7e9, 1.8e9), unix_unit(1.7e12, 1.8e12), unix_unit(20, 1.8e9)
    (1, 1000, None)
    """
    units = (1, 10**3, 10**6, 10**9)
    return next((unit for unit in units if _UNIX_FROM * unit <= smallest and largest < _UNIX_UNTIL * unit), None)
