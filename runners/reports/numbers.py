"""Number formatting for the reports of runs, studies and audits.

The trials of a study import this module, so it must stay quick to import.
"""

import math
from collections.abc import Sequence
from typing import Any

MISSING = "–"

_SIZES = ("B", "kB", "MB", "GB", "TB", "PB")

_SMALL, _LARGE = 1e-3, 1e7
"""A value with a standard error is written in fixed-point notation if its magnitude is between these limits."""

_MOST_PLACES = 6
"""The maximum number of decimal places with which a value below `_SMALL` is written in fixed-point notation."""

ROUNDING = 1e-6
"""The relative standard error below which the error is omitted as rounding noise."""


def number_text(value: Any, spec: str = ".4g") -> str:
    """Formats a float with `spec`, None and NaN as a dash, and any other value with `str`."""
    if value is None or value != value:
        return MISSING
    return format(value, spec) if isinstance(value, float) else str(value)


def with_error(value: Any, error: float | None, digits: int) -> str:
    """Formats a value with its standard error, as in `0.410 ± 0.021`. The error has `digits` significant digits.

    Very small and very large values share one exponent with their error.

    >>> with_error(0.0007024, 2.6e-07, 2), with_error(3.21e8, 4e6, 1), with_error(0.0, 3e-9, 1)
    ('(7.0240 ± 0.0026)e-04', '(3.21 ± 0.04)e+08', '(0 ± 3)e-09')
    >>> with_error(-8e-05, 0.003, 1), with_error(0.01267, 1.9e-06, 2)
    ('0.000 ± 0.003', '0.0126700 ± 0.0000019')
    """
    if not (error and error > ROUNDING * abs(value)):
        return number_text(value)
    places = digits - 1 - math.floor(math.log10(error))
    if (places > _MOST_PLACES and abs(value) < _SMALL) or abs(value) >= _LARGE:
        exponent = math.floor(math.log10(max(abs(value), error)))
        scale, places = 10.0**exponent, places + exponent
        return f"({value / scale:z.{places}f} ± {error / scale:.{places}f})e{exponent:+03d}"
    if places < 0:
        return f"{round(value, places):z,.0f} ± {round(error, places):,.0f}"
    return f"{value:z,.{places}f} ± {error:.{places}f}"


def size_text(count: float, error: float | None = None, digits: int = 2) -> str:
    """Formats a number of bytes with a convenient decimal unit, and with its standard error as in `with_error`.

    >>> size_text(5.898e11), size_text(78_000, 2_100), size_text(999_999), size_text(0)
    ('589.8 GB', '78.0 ± 2.1 kB', '1 MB', '0 B')
    """
    unit, scale = size_unit(max(abs(count), error or 0))
    return f"{with_error(count / scale, error and error / scale, digits)} {unit}"


def size_unit(count: float) -> tuple[str, float]:
    """Returns the unit in which a number of bytes is below 1,000 after rounding, and the bytes in that unit."""
    power = sum(count >= 0.99995 * 1000**k for k in range(1, len(_SIZES)))
    return _SIZES[power], 1000.0**power


def with_interval(share: float | None, interval: Sequence[float] | None, spec: str = ".1%") -> str:
    """Formats a share with its confidence interval, as in `12.0% (8.1%–16.9%)`."""
    if share is None or interval is None:
        return MISSING
    return f"{share:{spec}} ({interval[0]:{spec}}–{interval[1]:{spec}})"
