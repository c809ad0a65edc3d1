"""Converts the dates and times in a table's cells to days since 1970."""

import re
from collections.abc import Sequence
from datetime import datetime, timedelta
from typing import Any
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

import numpy as np
from numpy.typing import NDArray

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

NEARLY_ALL = 0.9
"""The fraction of a column's cells that must be numbers or dates for the column to be read as such."""

_SAMPLE = 200
_LATEST_YEAR = 2040
"""The latest year that a two-digit year can stand for. It is fixed, so that parsing does not depend on today's date."""

_NAME = r"UTC?|utc|Z|MES?Z|MSK|[A-Z]{2,4}T|[ECMP]T|[A-Z][A-Za-z]+(?:/[\w+-]+){1,2}"
_OFFSET = r"(?:UTC|GMT)? ?(?P<sign>[+-])(?P<hours>[01]?\d)(?::?(?P<minutes>[0-5]\d))?"
_ZONED = re.compile(
    r"(?P<time>.{6,40}?[ T:]\d\d?:\d\d(?::\d\d)?)(?:[.,]\d+)?(?P<half> [AP]M)?"
    rf"(?P<zone>(?: ?{_OFFSET})?(?: ?[(\[]?(?:{_NAME})[)\]]?){{0,2}})"
)

_ZONES = {
    -10: "HST",
    -9: "AKST",
    -8: "PST AKDT",
    -7: "MST PDT",
    -6: "CST MDT",
    -5: "EST CDT",
    -4: "EDT",
    0: "UTC utc UT GMT Z WET",
    1: "CET MEZ WEST BST",
    2: "CEST MESZ EET SAST",
    3: "EEST MSK",
    8: "AWST HKT SGT",
    9: "JST KST",
    9.5: "ACST",
    10: "AEST",
    10.5: "ACDT",
    11: "AEDT",
    12: "NZST",
    13: "NZDT",
}
_HOURS = {name: hours for hours, names in _ZONES.items() for name in names.split()}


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
    texts: Sequence[Any], counts: NDArray[np.int64], name: str = "", *, detailed_kinds: bool = True
) -> dict[str, NDArray[np.float64]]:
    """Parses the texts of a column as dates, using the date format that fits nearly all of them.

    If all times have the same zone, it becomes part of the format. Otherwise they are converted to UTC.

    Arguments:
        texts: the distinct cells of the column `name`.
        counts: the number of rows with each of these texts, or 0 for a text that marks a missing value.
        detailed_kinds: whether 05JAN2023 is a date, and the centuries of two-digit years are inferred.

    Returns:
        A dictionary from the date format to the parsed texts, in days since 1970. A text in another format becomes NaN.
        If day and month cannot be distinguished, the dictionary has two formats, and the day-first format comes first.
        The dictionary is empty if the texts are not dates.

    Raises:
        DatasetCorrupt: the zones differ, and one of them is unknown.
    """
    written = [text.isoformat() if hasattr(text, "isoformat") else str(text) for text in texts]
    sampled = np.flatnonzero(counts)[:: max(np.count_nonzero(counts) // _SAMPLE, 1)]
    if sum(re.search(r"\d\D", written[k]) is not None for k in sampled) <= len(sampled) / 2:
        return {}
    if readings := _readings(written, counts, sampled, detailed_kinds=detailed_kinds):
        return readings
    times, zones = zip(*map(split_zone, written), strict=True)
    if list(times) == written:
        return {}
    for form, days in _readings(times, counts, sampled, detailed_kinds=True).items():
        zoned = [k for k in np.flatnonzero(np.isfinite(days)) if zones[k]]
        used = {zones[k] for k in zoned}
        for k in zoned if len(used) > 1 else ():
            if (offset := utc_offset(zones[k], EPOCH + timedelta(days=days[k]))) is None:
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
    distinct, rows = np.unique(numbers, return_inverse=True)
    counted = np.isfinite(distinct) & ~np.isin(distinct, (0, 99999999, 99991231))
    plausible = (distinct >= 18000101) & (distinct <= 21001231) & (distinct == distinct.round())
    needed = max(3, NEARLY_ALL * counted.sum())
    if plausible.sum() < needed:
        return None
    days, parsed = np.full(len(distinct), np.nan), plausible | (distinct == 99991231)
    days[parsed] = _days(distinct[parsed].astype(np.int64).astype(str), "%Y%m%d")
    return days[rows] if np.isfinite(days[counted]).sum() >= needed else None


def split_zone(text: str) -> tuple[str, str]:
    """Returns a date and time in whole seconds, and its zone as written. Any other text is returned with no zone.

    >>> split_zone("2024-03-05 08:32:21.120 UTC"), split_zone("5 Mar 2024 8:32 PM +01"), split_zone("soon")
    (('2024-03-05 08:32:21', ' UTC'), ('5 Mar 2024 8:32 PM', ' +01'), ('soon', ''))
    """
    match = _ZONED.fullmatch(text)
    return (text, "") if match is None else (match["time"] + (match["half"] or ""), match["zone"])


def utc_offset(zone: str, local: datetime) -> timedelta | None:
    """Returns how far a zone from `split_zone` is ahead of UTC at a local time, or None if the zone is unknown."""
    if match := re.match(_OFFSET, zone.strip()):
        offset = timedelta(hours=int(match["hours"]), minutes=int(match["minutes"] or 0))
        return -offset if match["sign"] == "-" else offset
    name = next(iter(re.findall(r"[\w/+-]+", zone)), "")
    if name in _HOURS:
        return timedelta(hours=_HOURS[name])
    try:
        return ZoneInfo(name).utcoffset(local) if "/" in name else None
    except ZoneInfoNotFoundError, OSError:
        return None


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


def _readings(
    texts: Sequence[str], counts: NDArray[np.int64], sampled: NDArray[np.intp], *, detailed_kinds: bool
) -> dict[str, NDArray[np.float64]]:
    """Tries the formats on the `sampled` texts first, and then on all; see `parse_dates`."""
    sample = [texts[k] for k in sampled]

    def share(days: NDArray[np.float64]) -> float:
        return float(counts[np.isfinite(days)].sum() / counts.sum())

    if iso := next(filter(None, map(_ISO.fullmatch, sample)), None):
        clock = "" if iso[1] is None else f"{iso[1]}%H:%M{':%S' if iso[2] else ''}{'Z' if iso[3] else ''}"
        days = _days(texts, "ISO8601")
        return {f"%Y-%m-%d{clock}": days} if share(days) >= NEARLY_ALL else {}
    for forms in (*_FORMS, *_SAS_AND_STATA_FORMS) if detailed_kinds else _FORMS:
        if any(np.isfinite(_days(sample, form)).mean() > 1 / 4 for form in forms):
            readings = {form: _days(texts, form, find_century=detailed_kinds) for form in forms}
            best = max(map(share, readings.values()))
            if best >= NEARLY_ALL:
                return {form: days for form, days in readings.items() if share(days) == best}
    return {}


def _days(texts: Any, form: str, *, find_century: bool = False) -> NDArray[np.float64]:
    """Parses texts in the format `form` as days since 1970, or as days since midnight if they are times of day.

    A text in another format becomes NaN. With `find_century`, years of two digits get the centuries with which they
    span the shortest period between 1900 and 2040.
    """
    import pandas as pd

    stamps = pd.to_datetime(pd.Series(texts, dtype=object), format=form, errors="coerce", utc=form == "ISO8601")
    stamps = stamps.dt.tz_localize(None)
    if find_century and "%y" in form and stamps.notna().any():
        years = stamps.dt.year.dropna().unique()
        last = min(range(_LATEST_YEAR, 1998, -1), key=lambda last: np.ptp((last - years) % 100))
        stamps = stamps.mask(stamps.dt.year > last, stamps - pd.DateOffset(years=100))
    origin = pd.Timestamp("1900-01-01" if form in CLOCKS else "1970-01-01")
    return np.array((stamps - origin) / pd.Timedelta(days=1), np.float64)
