"""Numbers as text, for the pages and tables of runs, studies and audits. Trials import it: it loads nothing heavy."""

import math
from collections.abc import Sequence
from typing import Any

MISSING = "–"

_MOST_PLACES, _LARGE = 6, 1e7
"""Decimal places, and size, up to which a number is written out."""

_ROUNDING = 1e-6
"""Relative standard error up to which none is shown."""


def number_text(value: Any, spec: str = ".4g", missing: str = MISSING) -> str:
    """A float in the format `spec`, None and NaN as `missing`, and any other value as it prints."""
    if value is None or value != value:
        return missing
    return format(value, spec) if isinstance(value, float) else str(value)


def with_error(value: Any, error: float | None, digits: int) -> str:
    """`0.410 ± 0.021`: a standard error with so many significant digits, and the value with as many decimal places."""
    if not (error and error > _ROUNDING * abs(value)):
        return number_text(value)
    places = digits - 1 - math.floor(math.log10(error))
    if places > _MOST_PLACES or abs(value) >= _LARGE:
        return f"{number_text(value)} ± {error:.{digits}g}"
    if places < 0:
        return f"{round(value, places):,.0f} ± {round(error, places):,.0f}"
    return f"{value:,.{places}f} ± {error:.{places}f}"


def with_interval(share: float | None, interval: Sequence[float] | None, spec: str = ".1%") -> str:
    """`12.0% (8.1%–16.9%)`: a share and its confidence interval."""
    if share is None or interval is None:
        return MISSING
    return f"{share:{spec}} ({interval[0]:{spec}}–{interval[1]:{spec}})"
