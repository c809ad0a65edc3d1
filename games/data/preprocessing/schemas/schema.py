"""The declared schema of a table: public facts about its columns. These facts are not inferred from private rows."""

import math
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from datetime import date, datetime, timedelta
from typing import Any

import numpy as np
from numpy.typing import NDArray

from .....topology import require_name
from .....topology._support.notes import Note
from .....topology._support.values.mappings import by_position
from ....metadata.columns import Column, on_scale, resolution
from ....metadata.dates import EPOCH
from ...errors import DatasetOptionError, require_option
from ..columns.columns import clean, key_of, left_out, listed, word_of, words_of
from ..columns.dates import split_zone, utc_offset
from ..columns.identifiers import MOST_CATEGORIES
from ..columns.number_cells import number_in
from .rule_syntax import Clause, parse_rules

_KEYS = {
    "binary": (),
    "categorical": ("categories",),
    "count": ("bounds", "format"),
    "date": ("bounds", "format"),
    "identifier": (),
    "log": ("bounds", "decimals", "format"),
    "real": ("bounds", "decimals", "format"),
}
"""The keys that each kind of column accepts besides `kind`, `gaps` and `fill`."""

_TRUTHS = {"true": 1.0, "yes": 1.0, "y": 1.0, "false": 0.0, "no": 0.0, "n": 0.0}

_MOST_DECIMALS = 16
_LARGEST = {"count": 2.0**53, "log": 1e300, "real": 1e300}


@dataclass(frozen=True)
class DeclaredColumn:
    """A column that a schema declares. Each cell is encoded independently of all other rows.

    Arguments:
        column: the metadata that converts values back to cells. It depends only on the declaration.
        fill: the category index or the number that replaces empty and invalid cells; None if such cells stay missing
            values.
        has_default_fill: whether the declaration names no `fill`, although there is one.
    """

    column: Column
    fill: float | None = None
    has_default_fill: bool = False

    @property
    def is_unbounded(self) -> bool:
        """Whether the column holds real values, counts or dates without declared bounds. They are not scaled."""
        return self.column.kind in ("real", "count") and self.column.most is None

    def encode(self, cells: Any, decimal: str | None) -> tuple[NDArray[np.float64], NDArray[np.bool_], str]:
        """Encodes the cells of the column, which are given as a pandas series.

        `decimal` is the decimal separator, or None if it is not declared.

        Returns:
            A tuple of three elements. The first is the values of the variable, `[n]`, with 0 in place of missing
            values. The second is the mask of missing values, `[n]`. The third is a note that tells the table's owner
            how many cells were changed, and how. The note is empty if no cell was changed.
        """
        column, read = self.column, _reader(self.column, decimal)
        if column.date:
            read = _with_zones(read, column)
        filled = cells.notna().to_numpy()
        codes, texts = cells[filled].astype(object).map(_typed_text).factorize()
        raw = np.full(len(cells), np.nan)
        raw[filled] = np.array([read(text) for text in texts], np.float64)[codes]
        if self.is_unbounded:
            raw[~_are_possible(column, raw)] = np.nan
        invalid = np.isnan(raw)
        numbers = raw if column.most is None else np.clip(raw, column.least, column.most)
        changes = []
        if clipped := (numbers != raw)[~invalid].sum():
            changes.append(f"{clipped:,} outside its bounds, clipped")
        if self.fill is None:
            if outside := (invalid & filled).sum():
                changes.append(f"{outside:,} outside the schema, read as missing")
        elif invalid.any():
            numbers = np.where(invalid, self.fill, numbers)
            shown = column.cells(self._scaled(np.array([self.fill])).astype(int if column.kind != "real" else float))[0]
            changes.append(f"{invalid.sum():,} empty or outside the schema, replaced by {shown!r}")
        gaps = np.isnan(numbers)
        note = f"cells of {column.name}: {'; '.join(changes)}" if changes else ""
        return np.where(gaps, 0.0, self._scaled(numbers)), gaps, note

    def _scaled(self, numbers: NDArray[np.float64]) -> NDArray[np.float64]:
        return on_scale(self.column, numbers) if self.column.kind == "real" else np.round(numbers)


@dataclass(frozen=True)
class Schema:
    """The declared columns of a table, by name, and the clauses of its declared rules.

    >>> schema = Schema.of({"columns": {"age": {"kind": "real", "bounds": [0, 100], "decimals": 0}}})
    >>> schema.columns["age"].column.cells([-1.0, 0.0, 7.0])
    [0, 50, 100]
    """

    columns: Mapping[str, DeclaredColumn]
    clauses: tuple[Clause, ...] = ()

    @staticmethod
    def of(content: Any) -> Schema:
        """Builds a schema from a mapping (docs/reference/formats.md). Numbers and booleans may be given as strings.

        Raises:
            DatasetOptionError: a value is missing or invalid.
            UnknownNameError: a key or a kind is unknown.
        """
        columns = content.get("columns") if isinstance(content, Mapping) else None
        if not isinstance(columns, Mapping) or not columns:
            raise DatasetOptionError(
                f"the schema is {content!r:.80}, expected a mapping such as "
                "{columns: {age: {kind: real, bounds: [0, 120], decimals: 0}}}; nashgossip data TABLE --draft-schema "
                "drafts one"
            )
        for key in content:
            require_name("key of a schema,", str(key), ("columns", "draft", "rules"))
        public = not _truth("draft of the schema", content.get("draft", False))
        declared = {str(name): _declared(str(name), entry, public) for name, entry in columns.items()}
        plain = {name: one.column for name, one in declared.items()}
        with_gaps = {name for name, one in declared.items() if one.fill is None}
        clauses = parse_rules(content.get("rules") or (), plain, with_gaps, _declared_value)
        for clause in clauses:
            if unbounded := [name for name in clause.columns if declared[name].is_unbounded]:
                raise DatasetOptionError(
                    f"the rule {clause.text!r} needs the bounds of {unbounded[0]!r}; declare them, or remove the rule"
                )
        return Schema(declared, clauses)


def unscaled_meaning(column: Column) -> str:
    """Describes a column that keeps the table's numbers, without any statistic of them."""
    if column.kind == "binary":
        return "0 or 1"
    if column.date is not None:
        return "dates and times in days, not scaled"
    unit = column.unit and f" in {column.unit}"
    return f"counts{unit}" if column.kind == "count" else f"real values{unit}, not scaled"


# --- from declarations to columns -------------------------------------------------------------------------------------


def _declared(name: str, entry: Any, public: bool) -> DeclaredColumn:
    where = f"column {name!r} in the schema"
    require_option(where, entry, isinstance(entry, Mapping) and "kind" in entry, f"a kind: {', '.join(_KEYS)}")
    kind = require_name(f"kind of {where},", str(entry["kind"]), _KEYS)
    of_gaps = () if kind == "identifier" else ("gaps", "fill")
    for key in entry:
        require_name(f"key of {kind} {where},", str(key), ("kind", *_KEYS[kind], *of_gaps))
    is_unbounded = kind in ("count", "date", "real") and "bounds" not in entry
    for key in () if is_unbounded else _KEYS[kind]:
        if key != "format" and key not in entry:
            raise DatasetOptionError(f"{where} has no {key}, which kind {kind} needs; declare them")
    if kind == "identifier":
        return DeclaredColumn(replace(left_out(name, kind, "declared"), public=public))
    column = Column(name, name, kind, public=public)
    if kind == "categorical":
        column, meaning = _with_categories(column, entry["categories"], where)
    elif kind == "binary":
        column, meaning = replace(column, decimals=0), "0 or 1"
    else:
        column, meaning = _with_numbers(column, entry, where)
    column = replace(column, note=Note(meaning, ", as declared", about=name))
    if _truth(f"gaps of {where}", entry.get("gaps", False)):
        if "fill" in entry:
            raise DatasetOptionError(f"{where} has both `gaps` and `fill`, expected one of them; leave one out")
        return DeclaredColumn(column)
    if "fill" not in entry:
        return DeclaredColumn(column, float(column.numbers([0.0])[0]), has_default_fill=True)
    fill = _declared_value(column, _typed_text(entry["fill"]))
    inside = column.least is None or column.most is None or column.least <= fill <= column.most
    if is_unbounded:
        inside = bool(_are_possible(column, np.array(fill)))
    require_option(f"fill of {where}", entry["fill"], inside and not math.isnan(fill), "one of its declared values")
    return DeclaredColumn(column, fill)


def _with_categories(column: Column, given: Any, where: str) -> tuple[Column, str]:
    import pandas as pd

    is_list = isinstance(given, list | tuple) and all(isinstance(one, str | int | float | date) for one in given)
    words = tuple(clean(word_of(one)) for one in given) if is_list else ()
    valid = 0 < len(set(words)) == len(words) <= MOST_CATEGORIES and all(words)
    expected = f"a list of 1 to {MOST_CATEGORIES:,} different texts or numbers; write null in quotes"
    require_option(f"categories of {where}", given, valid, expected)
    column = replace(column, words=words, decimals=words_of(pd.Series(words, dtype=object)).decimals)
    return column, listed(words)


def _with_numbers(column: Column, entry: Mapping[str, Any], where: str) -> tuple[Column, str]:
    """Adds the declared decimals, bounds and format to a numeric or date column, and returns its description too."""
    kind = column.kind
    given = entry.get("decimals", _MOST_DECIMALS if kind == "real" else 0)
    decimals = _float_of(given)
    require_option(f"decimals of {where}", given, decimals in range(_MOST_DECIMALS + 1), "a whole number from 0 to 16")
    column = replace(column, kind="count" if kind == "count" else "real", decimals=int(decimals))
    form = "%Y-%m-%d" if kind == "date" else "{}"
    if "bounds" not in entry:
        column = _with_format(column, kind, entry.get("format", form), where)
        return column, unscaled_meaning(column)

    column = _with_bounds(column, kind, entry["bounds"], where)
    first, last = map(str, entry["bounds"])
    if first[2:3] == ":":
        form = "%H:%M:%S" if last.count(":") > 1 else "%H:%M"
    column = _with_format(column, kind, entry.get("format", form), where)
    what = {"count": "counts", "date": "dates and times", "log": "real values on a log scale", "real": "real values"}
    return column, f"{what[kind]} from {first} to {last} {column.unit}".rstrip()


def _with_bounds(column: Column, kind: str, bounds: Any, where: str) -> Column:
    """Adds the bounds of a column of the declared `kind`. Continuous values are scaled to [-1, 1]."""
    pair = isinstance(bounds, list | tuple) and len(bounds) == 2
    low, high = map(_days_of if kind == "date" else _float_of, bounds) if pair else (math.nan, math.nan)
    valid = low < high and max(-low, high) <= _LARGEST.get(kind, math.inf) and (low >= 0 or kind in ("date", "real"))
    valid = valid and (kind != "count" or (low.is_integer() and high.is_integer()))
    expected = {
        "count": "whole numbers of at least 0, such as [0, 50]",
        "date": "dates such as [2020-01-01, 2025-12-31], or times of day such as ['00:00', '23:59']",
        "log": "finite numbers of at least 0, such as [0, 1000000]",
        "real": "finite numbers such as [0, 120]",
    }[kind]
    require_option(f"bounds of {where}", bounds, valid, f"two increasing {expected}")

    column = replace(column, least=low, most=high)
    if kind == "count":
        return column
    offset = None
    if kind == "log":
        offset = 0.0 if low > 0 else resolution(column)
        low, high = math.log(low + offset), math.log(high + offset)
    return replace(column, mean=(low + high) / 2, deviation=(high - low) / 2, offset=offset)


def _are_possible(column: Column, numbers: NDArray[np.float64]) -> NDArray[np.bool_]:
    """Returns which numbers the variable of a column without bounds can hold."""
    largest = _LARGEST[column.kind]
    return (numbers >= (0.0 if column.kind == "count" else -largest)) & (numbers <= largest)


def _with_format(column: Column, kind: str, form: Any, where: str) -> Column:
    if kind == "date":
        require_option(f"format of {where}", form, _is_date_format(form), "a format of strftime, such as '%d.%m.%Y'")
        return replace(column, date=form)
    number = number_in(form.replace("{}", "1")) if isinstance(form, str) else None
    valid = number is not None and number.pattern == form
    require_option(f"format of {where}", form, valid, "the place of the number beside its unit, such as '{} kg'")
    return replace(column, pattern=form, unit=number.unit if number else "")


def _declared_value(column: Column, text: str) -> float:
    return _days_of(text) if column.date else _reader(column, ".")(text)


def _truth(what: str, value: Any) -> bool:
    word = str(value).lower()
    require_option(what, value, word in ("true", "false", "yes", "no"), "true or false")
    return word in ("true", "yes")


def _is_date_format(form: Any) -> bool:
    try:
        datetime.strptime(datetime.fromisoformat("2001-02-03T04:05Z").strftime(form), form)
    except Exception:  # includes `re.error`, for a repeated directive
        return False
    return "%" in form


# --- from one cell to one number --------------------------------------------------------------------------------------


def _typed_text(cell: Any) -> str:
    """Converts a cell to text, and prefixes a NUL character if the cell was a number or a date rather than a string.

    The prefix is unambiguous, because `clean` removes NUL characters from cells that are strings.
    """
    return clean(cell) if isinstance(cell, str) else f"\0{word_of(cell)}"


def _reader(column: Column, decimal: str | None) -> Callable[[str], float]:
    """Returns a function that parses one cell of a declared column into a number or a category index.

    The function takes the cell as `_typed_text` returns it, and returns NaN for an invalid cell.
    """

    def number(text: str) -> float:
        if text.startswith("\0"):
            return _float_of({"True": 1, "False": 0}.get(text[1:], text[1:]))
        spelled = number_in(text)
        if spelled is None or (not column.words and spelled.unit not in ("", column.unit)):
            return math.nan
        if spelled.thousands is None:
            return spelled.value
        as_decimal = spelled.decimal == (decimal or ".")
        if decimal is None and column.least is not None and column.most is not None:  # the bounds resolve 1,571
            fits = [column.least <= value <= column.most for value in (spelled.value, spelled.thousands)]
            as_decimal = fits[0] if fits[0] != fits[1] else as_decimal or (column.decimals or 0) >= 3
        return spelled.value if as_decimal else round(spelled.thousands)

    def days(text: str) -> float:
        try:
            stamp = datetime.strptime(text, str(column.date)).replace(tzinfo=None)
        except ValueError:
            return _days_of(text)
        has_year = any(directive in str(column.date) for directive in ("%Y", "%y"))
        value = (stamp - (EPOCH if has_year else datetime(1900, 1, 1))) / timedelta(days=1)
        if "%y" in str(column.date) and column.most is not None and value > column.most and stamp.year > 2000:
            earlier = (stamp.replace(year=stamp.year - 100) - EPOCH) / timedelta(days=1)
            return earlier if column.least is None or earlier >= column.least else value  # the bounds give the century
        return value

    exact = by_position(column.words)
    folded = {key_of(word): k for word, k in reversed(exact.items())}
    by_value = {} if column.decimals is None else {float(word): k for word, k in exact.items()}

    def category(text: str) -> float:
        word = text.lstrip("\0")
        position = exact.get(word, folded.get(key_of(word)))
        return by_value.get(number(text), math.nan) if position is None else position

    if column.kind == "binary":
        return lambda text: value if (value := _TRUTHS.get(text.casefold(), number(text))) in (0, 1) else math.nan
    return category if column.words else days if column.date else number


def _with_zones(read: Callable[[str], float], column: Column) -> Callable[[str], float]:
    """Extends a parser of dates to times with a zone. They are converted to the zone of the format, or else to UTC."""
    _, declared = split_zone(EPOCH.strftime(str(column.date)))

    def days(text: str) -> float:
        if not math.isnan(value := read(text)):
            return value
        time, zone = split_zone(text)
        value = read(time) if math.isnan(value := read(time + declared)) else value
        if math.isnan(value) or zone in ("", declared):
            return value
        own, target = (utc_offset(one, EPOCH + timedelta(days=value)) for one in (zone, declared or "UTC"))
        return math.nan if own is None or target is None else value + (target - own) / timedelta(days=1)

    return days


def _float_of(value: Any) -> float:
    try:
        return float(str(value))
    except ValueError:
        return math.nan


def _days_of(value: Any) -> float:
    """Converts an ISO 8601 date to days since 1970, a time of day to days since midnight, and other values to NaN."""
    text = str(value).lstrip("\0")
    try:
        stamp = datetime.fromisoformat(f"1970-01-01 {text}" if text[2:3] == ":" else text)
        return (stamp.replace(tzinfo=None) - (stamp.utcoffset() or timedelta()) - EPOCH) / timedelta(days=1)
    except ValueError, OverflowError:
        return math.nan
