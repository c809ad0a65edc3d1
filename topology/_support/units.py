"""Times, bandwidths, sizes and rates that are written with a unit, such as `25 ms` or `10 Mbit/s`."""

import re
from decimal import Decimal
from typing import Any, Literal, final

Dimension = Literal["time", "bandwidth", "size", "rate"]


@final
class Timed(float):
    """A number that was written with a unit involving time, and is now in seconds or per second.

    For example, `25 ms` becomes 0.025 (seconds), and `10 Mbit/s` becomes 1,250,000 (bytes per second).
    """

    __slots__ = ()


def quantity(value: Any, dimension: Dimension, name: str) -> Any:
    """Parses a text such as `25 ms` into a number. A value that is not a text is returned unchanged.

    The number is in seconds, bytes per second, bytes, or events per second, depending on `dimension`. It is a `Timed`
    if its unit involves time. `B` is a byte, and `b` is a bit. The prefixes k, M, G and T are powers of 1,000, and Ki,
    Mi, Gi and Ti are powers of 1,024.

    Arguments:
        value: a number, or a text with a number and optionally a unit.
        dimension: what the value measures, which is `time`, `bandwidth`, `size` or `rate`.
        name: the name of the value in error messages.

    Raises:
        ValueError: the text does not begin with a number, or its unit is unknown or has another dimension.

    >>> quantity("25 ms", "time", "latency"), quantity("10 Mbit/s", "bandwidth", "uplink"), quantity(3, "time", "up")
    (0.025, 1250000.0, 3)
    """
    if not isinstance(value, str):
        return value
    match = _QUANTITY.fullmatch(value.strip())
    if match is None or re.search(r"\d", match["unit"]):
        if value.strip().lower() in ("inf", "infinity"):
            return float(value)
        raise ValueError(f"{name} is {value!r:.60}, expected one number and a unit: {_EXPECTED[dimension]}")
    number, unit = Decimal(match["number"]), match["unit"]
    if not unit:
        return float(number)
    factor = _factor(unit, dimension)
    if factor is None:
        other = next((one for one in _EXPECTED if _factor(unit, one) is not None), None)
        fault = f"is a {other}" if other else f"has the unknown unit {unit!r}"
        raise ValueError(f"{name} is {value!r:.60}, which {fault}; expected {_EXPECTED[dimension]}")
    return float(number * factor) if dimension == "size" else Timed(number * factor)


def seconds_in(text: str) -> float | None:
    """Converts a time with a unit, such as `25 ms`, to seconds. Returns None for any other text."""
    match = _QUANTITY.fullmatch(text.strip())
    if match is None or match["unit"] not in _SECONDS:
        return None
    return float(Decimal(match["number"]) * _SECONDS[match["unit"]])


def is_quantity(value: Any) -> bool:
    """Returns whether a value is a text that begins with a number, such as `25 ms`.

    This distinguishes a quantity from the name of a distribution or a plug-in.
    """
    return isinstance(value, str) and _QUANTITY.fullmatch(value.strip()) is not None


def time_text(seconds: float) -> str:
    """Formats a time with a convenient unit.

    >>> time_text(0.0254), time_text(7200)
    ('25.4 ms', '2 h')
    """
    unit = next((u for u in ("h", "min", "s", "ms") if seconds >= _SECONDS[u] * (2 if u in ("h", "min") else 1)), "µs")
    return f"{seconds / float(_SECONDS[unit]):.4g} {unit}"


_QUANTITY = re.compile(r"(?P<number>[-+]?(?:\d+(?:_\d+)*\.?\d*|\.\d+)(?:[eE][-+]?\d{1,3})?)\s*(?P<unit>.*)")
_SIZE = re.compile(r"(?P<prefix>[kKMGT]?)(?P<binary>(?<=[KMGT])i)?(?P<base>b|B|[bB]its?|[bB]ytes?)")
_PER = re.compile(r"(?P<amount>.*?)\s*(?:/|\bper\s)\s*(?P<time>.+)")

_SECONDS = {
    name: Decimal(seconds)
    for seconds, names in (
        ("1e-9", "ns nanosecond nanoseconds"),
        ("1e-6", "us \u00b5s \u03bcs microsecond microseconds"),
        ("1e-3", "ms msec millisecond milliseconds"),
        ("1", "s sec secs second seconds"),
        ("60", "min mins minute minutes"),
        ("3600", "h hr hour hours"),
        ("86400", "d day days"),
    )
    for name in names.split()
}

_EXPECTED: dict[Dimension, str] = {
    "time": "a time such as 25 ms, in ns, us, ms, s, min, h or d",
    "bandwidth": "a bandwidth such as 10 Mbit/s, 10 Mbps or 5 MB/s (b is a bit, B a byte)",
    "size": "a size such as 45 Mbit, 5.6 MB or 64 KiB (b is a bit, B a byte)",
    "rate": "a rate such as 0.01/s or 2/h",
}


def _factor(unit: str, dimension: Dimension) -> Decimal | None:
    """Returns the factor that converts a unit to the base unit of its dimension, such as seconds or bytes.

    The result is None if the unit does not belong to the dimension.
    """
    if dimension == "time":
        return _SECONDS.get(unit)
    if dimension == "size":
        if (size := _SIZE.fullmatch(unit)) is None:
            return None
        prefix = Decimal(1024 if size["binary"] else 1000) ** ("", "K", "M", "G", "T").index(size["prefix"].upper())
        return prefix if size["base"] == "B" or "yte" in size["base"] else prefix / 8
    ratio = _PER.fullmatch(re.sub(r"(?<=[bB])ps$", "/s", unit))
    if ratio is None or ratio["time"] not in _SECONDS:
        return None
    if dimension == "rate":
        return None if ratio["amount"] else 1 / _SECONDS[ratio["time"]]
    amount = _factor(ratio["amount"], "size")
    return None if amount is None else amount / _SECONDS[ratio["time"]]
