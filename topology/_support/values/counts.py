"""Checks numeric arguments."""

import math
import sys
from numbers import Real
from typing import Any

from .scalars import plain_number


def require_count(subject: str, value: object, *, least: int = 1, error: type[ValueError] = ValueError) -> None:
    """Raises `error` unless `value` is a whole number of at least `least`.

    The error message begins with `subject`, followed by the value, so `subject` must end with a verb, as in
    `rows of a stream are`.
    """
    if not isinstance(value, int) or isinstance(value, bool) or value < least:
        raise error(f"{subject} {value!r}, expected a whole number of at least {least}")


def require_number(
    subject: str,
    value: object,
    *,
    above: float = -math.inf,
    least: float = -math.inf,
    below: float = math.inf,
    most: float = math.inf,
    error: type[ValueError] = ValueError,
) -> float:
    """Returns `value` as a float if it is a finite number within the limits. Otherwise like `require_count`.

    >>> require_number("loss is", 1, least=0, below=1)
    Traceback (most recent call last):
    ValueError: loss is 1, expected at least 0 and below 1
    """
    number: Any = plain_number(value)
    is_number = isinstance(number, Real) and not isinstance(number, bool)
    if is_number and above < number < below and least <= number <= most and abs(number) <= sys.float_info.max:
        return float(number)
    limits = {"above": above, "at least": least, "below": below, "at most": most}
    conditions = [f"{words} {limit:g}" for words, limit in limits.items() if math.isfinite(limit)]
    if min(below, most) == math.inf:
        conditions.append("finite")
    raise error(f"{subject} {value!r:.60}, expected {' and '.join(conditions)}")
