"""Parses the number in one cell, with its separators and its unit."""

import re
from decimal import Decimal
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from .....topology._support.tables import MISSING_MARKS

BOUND_SIGNS = tuple("<>≤≥~")

PLAIN_NUMBER = r"^-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?$"

_MONEY = r"[€$£¥₹₽₩₺₴₪]|US\$|EUR|USD|GBP|CHF|JPY|CNY|INR|AUD|CAD|SEK|NOK|DKK|PLN|CZK|BRL|Fr\.|kr\.?|R\$"
_SPELLED = re.compile(
    rf"(?P<open>\()?(?P<before>(?:{_MONEY})\ ?)?(?P<sign>[-+])?\ ?(?P<money>(?:{_MONEY})\ ?)?"
    r"(?P<number>\d[\d., '_]*\d|\d|[.,]\d+)(?P<exponent>[eE][-+]?\d+)?"
    r"(?!\ [A-Z][a-z]+\ [A-Z]|.*,\ \D)"  # A street is no unit.
    r"(?P<after>\ ?(?:[^\W\d_]|[%‰°µ€$£¥₹₽₩₺₴₪\"])[^\r\n]{0,19}?)?(?P<minus>\ ?-)?(?P<close>\))?"
)
_GROUPED = re.compile(r"\d{1,3}(?:([.,' _])\d{2,3})*[.,' _]\d{3}")

# Maps full-width characters and typographic spaces, minus signs and apostrophes to ASCII.
_TYPED: dict[int, int | str] = {code: code - 0xFEE0 for code in range(0xFF01, 0xFF5F)}
_TYPED |= {0x2212: "-", 0x2019: "'", 0x02BC: "'", 0x3000: " "}


class Spelled(NamedTuple):
    """A number parsed from the text of a cell, with its unit and format."""

    value: float
    thousands: float | None
    """The value of the number if its only separator is read as a thousands separator; None if that is impossible."""
    decimal: str
    """The decimal separator that the cell's text proves or suggests, or an empty string if it suggests none."""
    unit: str
    pattern: str


def number_in(text: str) -> Spelled | None:
    """Parses a text as a number with an optional unit. Returns None if it is not a number.

    >>> number_in("1,234.5 kg")[:1], number_in("1.2.3")
    ((1234.5,), None)
    """
    match = _SPELLED.fullmatch(re.sub(r"\s", " ", text.translate(_TYPED)))
    if match is None or bool(match["open"]) != bool(match["close"]):
        return None
    digits = _digits(match["number"])
    if digits is None:
        return None
    number, decimal, uncertain = digits
    negative = match["sign"] == "-" or match["minus"] or match["open"]
    value = float(f"{'-' if negative else ''}{number}{match['exponent'] or ''}")
    before, after = match["before"] or match["money"] or "", match["after"] or ""
    pattern = "{}".join(sign.replace("{", "{{").replace("}", "}}") for sign in (before, after))
    return Spelled(value, value * 1000 if uncertain else None, decimal, (before + after).strip(), pattern)


def _digits(number: str) -> tuple[str, str, bool] | None:
    """Converts the text of a number to plain notation, with a decimal point and without thousands separators.

    Returns the converted text, the decimal separator of the original text, and whether that separator could also be a
    thousands separator. Returns None if the separators do not form a valid number.
    """
    signs = re.sub(r"\d", "", number)
    if not signs:
        return number, "", False
    last = signs[-1]
    if last in ".," and signs.count(last) == 1:
        whole, _, rest = number.rpartition(last)
        if len(signs) > 1:
            return (re.sub(r"\D", "", whole) + "." + rest, last, False) if _GROUPED.fullmatch(whole) else None
        return f"{whole or 0}.{rest}", last, len(rest) == 3 and 1 <= len(whole) <= 3 and whole[0] != "0"
    if len(set(signs)) > 1 or not _GROUPED.fullmatch(number):
        return None
    return re.sub(r"\D", "", number), {".": ",", ",": "."}.get(last, ""), False


def number_in_cell(cell: Any) -> Spelled | None:
    """Parses a cell that holds a text or a number. Returns None if it is no number, as for a Boolean."""
    if isinstance(cell, str):
        return number_in(cell)
    is_number = isinstance(cell, int | float | np.number | Decimal) and not isinstance(cell, bool | np.bool_)
    return Spelled(float(cell), None, "", "", "{}") if is_number else None


def is_gap(text: Any) -> bool:
    """Returns whether a cell of a numeric column is empty, marks a missing value, or is a bound such as `<5`."""
    return isinstance(text, str) and (
        text.lower() in MISSING_MARKS or (text[0] in BOUND_SIGNS and number_in(text.lstrip("<>≤≥=~ ")) is not None)
    )


def decimals_of(numbers: NDArray[np.float64]) -> int:
    """Returns the number of decimal places that the numbers need, at most 16."""
    finite = numbers[np.isfinite(numbers)]
    return next((k for k in range(16) if np.allclose(finite, finite.round(k), 1e-15, 0)), 16)
