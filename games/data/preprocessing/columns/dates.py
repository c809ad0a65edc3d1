"""Converts the dates and times in a table's cells to days since 1970."""

import re
from collections.abc import Sequence
from datetime import timedelta
from typing import Any

import numpy as np
from numpy.typing import NDArray

from .....topology._support.time_zones import split_zone, utc_offset
from ....metadata.dates import CLOCKS, DAY, EPOCH
from ...errors import DatasetCorrupt

DAY_OR_MONTH_FIRST = (
    ("%d/%m/%Y", "%m/%d/%Y"),
    ("%d-%m-%Y", "%m-%d-%Y"),
    ("%d/%m/%y", "%m/%d/%y"),
    ("%d-%m-%y", "%m-%d-%y"),
)
"""Pairs of date formats that differ only in the order of day and month."""

_DATES = (
    *("%d.%m.%Y", "%d.%m.%y", "%Y/%m/%d", "%Y.%m.%d", "%d %b %Y", "%d %B %Y", "%b %d, %Y", "%B %d, %Y", "%b %d %Y"),
    *("%d-%b-%Y", "%d-%b-%y", "%d. %B %Y", "%a, %d %b %Y"),
)
_FORMS = (
    *(
        tuple(form + time for form in forms)
        for forms in (*DAY_OR_MONTH_FIRST, *((form,) for form in _DATES))
        for time in ("", " %H:%M", " %H:%M:%S", " %I:%M %p", " %I:%M:%S %p")
    ),
    *((form,) for form in CLOCKS),
)
_SAS_AND_STATA_FORMS = tuple(
    (day + time,) for day in ("%d%b%Y", "%d%b%y") for time in ("", ":%H:%M", ":%H:%M:%S", " %H:%M", " %H:%M:%S")
)
_ISO = re.compile(r"\d{4}-\d\d?-\d\d?(?:([T ])\d\d:\d\d(:\d\d(?:[.,]\d+)?)?\s?(Z|[+-]\d\d:?\d\d)?)?")

_NEARLY_ALL = 0.9
_SAMPLE = 200
_LATEST_YEAR = 2040
"""The latest year that a two-digit year can stand for. It is fixed, so that parsing does not depend on today's date."""


def coarsest_form(form: str, days: NDArray[np.float64]) -> str:
    """Returns the date format `form`, with fixed text in place of time fields that are zero in all of `days`.

    If all times are midnight, the whole time of day is replaced. If all times are whole minutes, only the seconds are
    replaced.

    >>> coarsest_form("%Y-%m-%d %H:%M:%S", np.array([1.0, 2.0])), coarsest_form("%Y-%m-%d %H:%M:%S", np.array([0.5]))
    ('%Y-%m-%d 00:00:00', '%Y-%m-%d %H:%M:00')
    """
    seconds = np.round(days[np.isfinite(days)] * DAY)
    if form in CLOCKS or (seconds % 60).any():
        return form
    return re.sub("%S" if (seconds % DAY).any() else "%[HIMSp]", lambda match: EPOCH.strftime(match[0]), form)


def parse_dates(
    texts: Sequence[Any], counts: NDArray[np.int64], *, detailed_kinds: bool = True
) -> dict[str, NDArray[np.float64]]:
    """Parses the texts of a column as dates, using the date format that fits nearly all of them.

    Arguments:
        texts: the distinct cells of a column.
        counts: the number of rows with each of these texts, or 0 for a text that marks a missing value.
        detailed_kinds: whether 05JAN2023 is a date, and the centuries of two-digit years are inferred.

    Returns:
        A dictionary from the date format to the parsed texts, in days since 1970. A text in another format becomes NaN.
        If day and month cannot be distinguished, the dictionary has two formats, and the day-first format comes first.
        The dictionary is empty if the texts are not dates.
    """
    import pandas as pd

    written = [text.isoformat() if hasattr(text, "isoformat") else text for text in texts]
    words = pd.Series([text if isinstance(text, str) else None for text in written], dtype=object)
    filled = words[(counts > 0) & words.notna().to_numpy()]
    sample = filled.iloc[:: max(len(filled) // _SAMPLE, 1)]
    if sample.map(lambda word: re.search(r"\d\D", word) is not None).sum() <= len(sample) / 2:
        return {}

    def share(days: NDArray[np.float64]) -> float:
        return float(counts[np.isfinite(days)].sum() / counts.sum())

    iso = next((match for word in sample if (match := _ISO.fullmatch(word))), None)
    if iso is not None:
        clock = "" if iso[1] is None else f"{iso[1]}%H:%M{':%S' if iso[2] else ''}{'Z' if iso[3] else ''}"
        days = _days(words, "ISO8601")
        return {f"%Y-%m-%d{clock}": days} if share(days) >= _NEARLY_ALL else {}
    for forms in (*_FORMS, *_SAS_AND_STATA_FORMS) if detailed_kinds else _FORMS:
        if any(np.isfinite(_days(sample, form)).mean() > 1 / 4 for form in forms):
            readings = [(form, _days(words, form, find_century=detailed_kinds)) for form in forms]
            best = max(share(days) for _, days in readings)
            if best >= _NEARLY_ALL:
                return {form: days for form, days in readings if share(days) == best}
    return {}


def parse_zoned_dates(texts: Sequence[Any], counts: NDArray[np.int64], name: str) -> dict[str, NDArray[np.float64]]:
    """Parses the times of the column `name` like `parse_dates`, but allows a time zone after each.

    If all times have the same zone, it becomes part of the format. Otherwise they are converted to UTC.

    Raises:
        DatasetCorrupt: the zones differ, and one of them is unknown.
    """
    times, zones = zip(*(split_zone(text) if isinstance(text, str) else (text, "") for text in texts), strict=True)
    if list(times) == list(texts):
        return {}
    readings = {}
    for form, local in parse_dates(times, counts).items():
        days, zoned = local.copy(), [k for k in np.flatnonzero(np.isfinite(local)) if zones[k]]
        used = {zones[k] for k in zoned}
        for k in zoned if len(used) > 1 else ():
            if (offset := utc_offset(zones[k], EPOCH + timedelta(days=local[k]))) is None:
                raise DatasetCorrupt(
                    f"column {name!r} has several time zones, and {zones[k].strip()!r} is unknown or ambiguous; write "
                    "offsets such as +05:30, or leave the column out with the option drop"
                )
            days[k] -= offset / timedelta(days=1)
        readings[form + (" UTC" if len(used) > 1 else "".join(used))] = days
    return readings


def compact_dates(numbers: NDArray[np.float64]) -> NDArray[np.float64] | None:
    """Reads numbers such as 20220314 as days since 1970, or returns None if they are not dates.

    At least 90 % of the distinct numbers, and at least three, must be dates from 1800 to 2100. The placeholders 0,
    99999999 and 99991231 do not count. If a number is not a date, it becomes NaN.

    >>> compact_dates(np.array([19700101.0, 19700201.0, 19710101.0, 0.0])).tolist()
    [0.0, 31.0, 365.0, nan]
    """
    import pandas as pd

    distinct, rows = np.unique(numbers, return_inverse=True)
    counted = np.isfinite(distinct) & ~np.isin(distinct, (0, 99999999, 99991231))
    plausible = (distinct >= 18000101) & (distinct <= 21001231) & (distinct == distinct.round())
    needed = max(3, _NEARLY_ALL * counted.sum())
    if plausible.sum() < needed:
        return None
    days, parsed = np.full(len(distinct), np.nan), plausible | (distinct == 99991231)
    days[parsed] = _days(pd.Series(distinct[parsed].astype(np.int64).astype(str)), "%Y%m%d")
    return days[rows] if np.isfinite(days[counted]).sum() >= needed else None


def days_of(stamps: Any) -> NDArray[np.float64]:
    """Converts a pandas series of timestamps to days since 1970, using their local time."""
    local = stamps.dt.tz_localize(None).to_numpy()
    days: NDArray[np.float64] = (local - np.datetime64(0, "s")) / np.timedelta64(1, "D")
    return days


def local_days(days: NDArray[np.float64], zone: str) -> NDArray[np.float64]:
    """Converts days since 1970 from UTC to the local time of a zone."""
    import pandas as pd

    stamps = pd.to_datetime(pd.Series((days * DAY * 1000).round()), unit="ms", utc=True)
    return days_of(stamps.dt.tz_convert(zone))


def _days(words: Any, form: str, *, find_century: bool = False) -> NDArray[np.float64]:
    """Parses texts in the format `form` as days since 1970, or as days since midnight if they are times of day.

    A text in another format becomes NaN.
    """
    import pandas as pd

    stamps = pd.to_datetime(words, format=form, errors="coerce", utc=form == "ISO8601").dt.tz_localize(None)
    if find_century and "%y" in form and stamps.notna().any():
        years = stamps.dt.year
        last = _last_year(np.unique(years.dropna().to_numpy(np.int64) % 100))
        shifts = last - (last - years) % 100 - years
        for shift in set(shifts.dropna()) - {0}:
            stamps = stamps.mask(shifts == shift, stamps + pd.DateOffset(years=int(shift)))
    origin = pd.Timestamp("1900-01-01" if form in CLOCKS else "1970-01-01")
    days: NDArray[np.float64] = ((stamps - origin) / pd.Timedelta(days=1)).to_numpy(np.float64)
    return days


def _last_year(two_digits: NDArray[np.int64]) -> int:
    """Chooses the centuries of two-digit years, and returns the latest of these years as a four-digit year.

    The centuries are chosen so that the years span the shortest possible period between 1900 and 2040. `two_digits`
    must be in ascending order.

    >>> _last_year(np.array([55, 68, 69, 84])), _last_year(np.array([1, 23, 60, 98]))
    (1984, 2023)
    """
    unused = np.diff(two_digits, append=two_digits[0] + 100)
    unused[:-1][two_digits[:-1] > _LATEST_YEAR % 100] = 0  # a period that ends there would begin before 1900
    return int((_LATEST_YEAR - (_LATEST_YEAR - two_digits[unused == unused.max()]) % 100).max())
