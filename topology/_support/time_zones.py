"""Separates the time zone from a written time, such as `2024-03-05 08:32 UTC`, and finds its offset from UTC."""

import re
from datetime import datetime, timedelta
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

_NAME = r"UTC?|utc|Z|MES?Z|MSK|[A-Z]{2,4}T|[ECMP]T|[A-Z][A-Za-z]+(?:/[\w+-]+){1,2}"
_OFFSET = r"(?:UTC|GMT)? ?(?P<sign>[+-])(?P<hours>[01]?\d)(?::?(?P<minutes>[0-5]\d))?"
_ZONED = re.compile(
    r"(?P<time>.{6,40}?[ T:]\d\d?:\d\d(?::\d\d)?)(?:[.,]\d+)?(?P<half> [AP]M)?"
    rf"(?P<zone>(?: ?{_OFFSET})?(?: ?[(\[]?(?:{_NAME})[)\]]?){{0,2}})"
)

_NAMES_BY_HOURS = {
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
_HOURS = {name: hours for hours, names in _NAMES_BY_HOURS.items() for name in names.split()}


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
    except (ZoneInfoNotFoundError, OSError):
        return None
