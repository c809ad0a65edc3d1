"""Slurm's notation for durations."""

import re


def seconds_of(limit: str) -> int:
    """Converts a time limit in one of Slurm's formats to seconds.

    >>> [seconds_of(limit) for limit in ("90", "1:30", "4:00:00", "2-12", "1-0:30")]
    [5400, 90, 14400, 216000, 88200]
    """
    if not re.fullmatch(r"([0-9]+-)?[0-9]+(:[0-9]+){0,2}", limit):
        raise ValueError(f"--time is {limit!r}, expected minutes, H:MM:SS or D-H, such as 4:00:00")
    days, _, rest = limit.rpartition("-")
    parts = [int(part) for part in rest.split(":")]
    units = (3600, 60, 1) if days or len(parts) == 3 else (60, 1)
    return 86400 * int(days or 0) + sum(part * unit for part, unit in zip(parts, units, strict=False))
