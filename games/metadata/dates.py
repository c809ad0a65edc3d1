"""Formats dates, which a variable holds as days since 1970."""

import re
from datetime import datetime, timedelta

EPOCH = datetime(1970, 1, 1)

CLOCKS = ("%H:%M", "%H:%M:%S", "%I:%M %p")
DAY = 86_400
_FIRST_SECOND, _LAST_SECOND = ((end - EPOCH) // timedelta(seconds=1) for end in (datetime.min, datetime.max))


def is_in_utc(form: str | None) -> bool:
    """Returns whether a date format ends in UTC, as it does after times with offsets were parsed."""
    return form is not None and form.endswith(("%SZ", "%MZ", ":00Z", " UTC"))


def date_text(days: float, form: str) -> str:
    """Formats a number of days since 1970 as a date, rounded to the smallest time unit that the format shows.

    >>> date_text(0.9, "%d.%m.%Y"), date_text(0.49999, "%H:%M")
    ('02.01.1970', '12:00')
    """
    units = ((1, "%[STXcfrs]"), (60, "%[MR]"), (3600, "%[HI]"))
    step = next((seconds for seconds, directives in units if re.search(directives, form)), DAY)
    # A time of day must not be rounded up to the midnight of the next day.
    last = DAY - 1 if form in CLOCKS and days < 1 else _LAST_SECOND
    seconds = round(min(max(days * DAY, _FIRST_SECOND), last - last % step) / step) * step
    stamp = EPOCH + timedelta(seconds=seconds)
    return stamp.strftime(form.replace("%Y", f"{stamp.year:04}"))  # the C library does not pad years before 1000
