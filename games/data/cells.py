"""Parses the cells of a column: numbers in any spelling, dates, or words."""

import re
import unicodedata
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from decimal import Decimal
from functools import cached_property
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from .errors import DatasetCorrupt


@dataclass(frozen=True, eq=False)
class Table:
    """The cells of a table as they stand.

    Arguments:
        name: what errors call it.
        frame: a pandas frame; empty cells are missing values.
        lines: `[n]`, the line of each row in its file; None where rows have no lines.
        notes: what was passed over on the way, in words.
        units: column → unit, where a line below the names says it.
        codes: columns that hold texts in a file that knows numbers, and look like numbers.
    """

    name: str
    frame: Any
    lines: NDArray[np.int64] | None = None
    notes: tuple[str, ...] = ()
    units: Mapping[str, str] = field(default_factory=dict)
    codes: frozenset[str] = frozenset()

    def place(self, row: int) -> str:
        """Where a row is found, for errors."""
        return f"row {row + 1} of {self.name}" if self.lines is None else f"line {self.lines[row]} of {self.name}"


@dataclass(frozen=True)
class Conventions:
    """How a table writes what can be read in two ways; None where it does not say.

    Arguments:
        decimal: the sign before decimals, a point or a comma.
        day_first: whether 01/02/2024 is in February.
    """

    decimal: str | None = None
    day_first: bool | None = None


@dataclass(frozen=True, eq=False)
class Numbers:
    """A column of numbers.

    Arguments:
        values: `[n]`; NaN where there is none.
        decimals: digits after the point.
        strange: cells that are no numbers → how many there are.
        unit, pattern, date: see `columns.Column`.
    """

    values: NDArray[np.float64]
    decimals: int
    strange: Mapping[str, int] = field(default_factory=dict)
    unit: str = ""
    pattern: str = "{}"
    date: str | None = None


@dataclass(frozen=True, eq=False)
class Words:
    """A column of words.

    Arguments:
        rows: `[n]`, the number of each row's word; -1 for an empty cell.
        words: in order: numbers by size, others by the alphabet.
        decimals: digits after the point, if all words are numbers; else None.
    """

    rows: NDArray[np.int64]
    words: tuple[str, ...]
    decimals: int | None = None


_NEARLY_ALL = 0.9
"""Share of the cells that makes a column one of numbers, or of dates."""

_NO_NUMBERS = {
    *("?", "??", "-", "--", "---", "–", "—", ".", "..", "...", "*", "**", "/", "\\n", "error"),
    *("n/a", "na", "n.a.", "n.a", "#n/a", "#na", "nan", "<na>", "none", "null", "nil", "nul", "(null)"),
    *("missing", "unknown", "nd", "n.d.", "k.a.", "inf", "-inf", "infinity", "-infinity"),
    *("#div/0!", "#value!", "#ref!", "#name?", "#num!", "#null!"),
}
"""What stands for a missing number."""

_PLAIN = r"^-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?$"
_CERTAIN_POINT = r"[eE]|^-?0\.|^-?\d{4,}\.|\.\d{1,2}$|\.\d{4,}$"
_UNCERTAIN_POINT = r"^-?[1-9]\d{0,2}\.\d{3}$"

_MONEY = r"[€$£¥₹₽₩₺₴₪]|US\$|EUR|USD|GBP|CHF|JPY|CNY|INR|AUD|CAD|SEK|NOK|DKK|PLN|CZK|BRL|Fr\.|kr\.?|R\$"
_SPELLED = re.compile(
    rf"(?P<open>\()?(?P<before>(?:{_MONEY})\ ?)?(?P<sign>[-+])?\ ?(?P<money>(?:{_MONEY})\ ?)?"
    r"(?P<number>\d[\d., '_]*\d|\d|[.,]\d+)(?P<exponent>[eE][-+]?\d+)?"
    r"(?P<after>\ ?(?:[^\W\d_]|[%‰°µ€$£¥₹₽₩₺₴₪\"])[^\r\n]{0,19}?)?(?P<minus>\ ?-)?(?P<close>\))?"
)
_GROUPED = re.compile(r"\d{1,3}(?:([.,' _])\d{2,3})*[.,' _]\d{3}")

# Full-width signs, and what word processors make of blanks, minus signs and apostrophes.
_TYPED: dict[int, int | str] = {code: code - 0xFEE0 for code in range(0xFF01, 0xFF5F)}
_TYPED |= {0x2212: "-", 0x2019: "'", 0x02BC: "'", 0x3000: " "}
_INVISIBLE = dict.fromkeys([0, 0xAD, 0x200B, 0x2060, 0xFEFF])


def clean(text: str) -> str:
    """A text without blanks at its ends and invisible signs, its accents and blanks in one form.

    >>> clean(" Zu\\u0308rich\\u00a0West "), clean("flu\\x00")
    ('Zürich West', 'flu')
    """
    if text.isascii() and text.isprintable():
        return text.strip()
    found = unicodedata.normalize("NFC", text).translate(_INVISIBLE)
    return re.sub(r"[^\S\r\n]", " ", found).strip()


def are_codes(texts: Iterable[str]) -> bool:
    """Whether numbers are written as versions and units are, with zeros at the end that count.

    >>> are_codes(["1.10", "1.2"]), are_codes(["1.10", "1.20"])
    (True, False)
    """
    ends = {text.partition(".")[2] for text in texts}
    return len({len(end) for end in ends}) > 1 and any(end.endswith("0") and end.strip("0") for end in ends)


def key_of(name: str) -> str:
    """What two spellings of a name share: letter case, blanks at the ends and the form of accents do not count.

    >>> key_of("Zu\\u0308rich ") == key_of("ZÜRICH")
    True
    """
    return unicodedata.normalize("NFKC", clean(name)).casefold()


def alike(words: Sequence[str]) -> str:
    """Says which words differ in letter case or signs alone; empty for none.

    >>> alike(["flu", "cold", "Flu."])
    "; 'flu' and 'Flu.' are two of them"
    """
    known: dict[str, str] = {}
    for word in words:
        key = re.sub(r"[\W_]", "", key_of(word)) or word
        if known.setdefault(key, word) != word and not re.search(r"\d", word):
            return f"; {known[key]!r} and {word!r} are two of them"
    return ""


class Spelled(NamedTuple):
    """A number as a cell spells it."""

    value: float
    thousands: float | None
    """The value if its only separator is one of thousands; None if that is impossible."""
    decimal: str
    """The decimal mark that the spelling proves or suggests; empty for none."""
    unit: str
    pattern: str


def number_in(text: str) -> Spelled | None:
    """The number that a text spells; None for none.

    >>> number_in("1,234.5 kg")[:1], number_in("1.2.3")
    ((1234.5,), None)
    """
    found = _SPELLED.fullmatch(re.sub(r"\s", " ", text.translate(_TYPED)))
    if found is None or bool(found["open"]) != bool(found["close"]):
        return None
    digits = _digits(found["number"])
    if digits is None:
        return None
    number, decimal, uncertain = digits
    negative = found["sign"] == "-" or found["minus"] or found["open"]
    value = float(f"{'-' if negative else ''}{number}{found['exponent'] or ''}")
    before, after = found["before"] or found["money"] or "", found["after"] or ""
    pattern = "{}".join(sign.replace("{", "{{").replace("}", "}}") for sign in (before, after))
    return Spelled(value, value * 1000 if uncertain else None, decimal, (before + after).strip(), pattern)


def _digits(number: str) -> tuple[str, str, bool] | None:
    """Digits with a decimal point, the sign that stands for it, and whether that may be between thousands instead."""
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


class Cells:
    """The cells of one column, each different text looked at once.

    Arguments:
        column: a pandas series; missing values are empty cells.
        place: names a row in errors.
        decimal: the sign before decimals, if the user says it.
    """

    def __init__(self, column: Any, place: Callable[[int], str] = str, decimal: str | None = None) -> None:
        import pandas as pd

        kinds = pd.api.types
        if kinds.is_bool_dtype(column) or isinstance(column.dtype, pd.CategoricalDtype):
            column = column.astype(object)
        self.column, self.count, self._place, self._told_decimal = column, len(column), place, decimal
        self.uncertain = np.zeros(self.count, bool)  # numbers such as 1.234
        self.signs: Counter[str] = Counter()  # before decimals, where it is certain
        self.date: str | None = None
        self.values = np.full(self.count, np.nan)
        if kinds.is_datetime64_any_dtype(column):
            stamps = column.dt.tz_localize(None)  # as its clocks show it
            self.values = ((stamps - pd.Timestamp(0)) / pd.Timedelta(days=1)).to_numpy(np.float64)
            whole = (self.values[~np.isnan(self.values)] % 1 == 0).all()
            self.date = "%Y-%m-%d" if whole else "%Y-%m-%d %H:%M:%S"
        elif kinds.is_timedelta64_dtype(column):
            self.values = (column / pd.Timedelta(days=1)).to_numpy(np.float64)
        elif kinds.is_numeric_dtype(column):
            self.values = column.to_numpy(np.float64, na_value=np.nan)
        else:
            self._take_texts()
        self.plain = ~np.isnan(self.values)  # numbers as programs write them
        self.others = np.flatnonzero(self.column.notna().to_numpy() & ~self.plain)
        self.codes, self.texts = _different(self.column.iloc[self.others])
        self.counts = np.bincount(self.codes, minlength=len(self.texts))
        sample = self.texts[:: max(len(self.texts) // _SAMPLE, 1)]
        wordy = sum(_number(text) is not None or is_gap(text) for text in sample) < len(sample) / 2
        self.spelled = [None] * len(self.texts) if wordy else [_number(text) for text in self.texts]
        for found, count in zip(self.spelled, self.counts.tolist(), strict=True):
            if found is not None and found.decimal and found.thousands is None:
                self.signs[found.decimal] += count

    def _take_texts(self) -> None:
        """Reads numbers as programs write them, all at once."""
        import pyarrow as pa
        import pyarrow.compute as pc

        try:
            cells = pa.array(self.column, pa.string(), from_pandas=True)
        except (pa.ArrowInvalid, pa.ArrowTypeError, TypeError):  # other things among the texts
            return
        cells = cells.combine_chunks() if isinstance(cells, pa.ChunkedArray) else cells
        plain = pc.match_substring_regex(cells, _PLAIN)
        numbers = pc.if_else(plain, cells, None)
        self.values = pc.cast(numbers, pa.float64()).to_numpy(zero_copy_only=False).astype(np.float64)
        self.signs["."] = pc.sum(pc.match_substring_regex(numbers, _CERTAIN_POINT)).as_py() or 0
        uncertain = pc.match_substring_regex(numbers, _UNCERTAIN_POINT)
        self.uncertain = pc.fill_null(uncertain, False).to_numpy(zero_copy_only=False)

    @property
    def _decimal(self) -> str | None:
        """The sign before decimals, if the user says it or the cells agree."""
        signs = [sign for sign, count in self.signs.items() if count]
        return self._told_decimal or (signs[0] if len(signs) == 1 else None)

    def says(self) -> Conventions:
        """What the column tells of the table's conventions; nothing if it is one of words."""
        if self._share >= _NEARLY_ALL:
            return Conventions(self._decimal)
        found = self._dates
        days = len(found) == 1 and any(found[0][0].startswith(form) for pair in _DAYS for form in pair)
        return Conventions(None, found[0][0].startswith("%d") if days else None)

    @cached_property
    def _share(self) -> float:
        """The share of numbers among the cells that are numbers or words; 0 for codes such as 0303."""
        if any(isinstance(text, str) and _CODE.fullmatch(text) for text in self.texts):
            return 0.0
        if not self.plain.any() and not any(self.spelled):
            return 0.0
        units = self._units()
        numbers, words = int(self.plain.sum()), 0
        for text, found, count in zip(self.texts, self.spelled, self.counts.tolist(), strict=True):
            if found is not None and found.unit in ("", units[0]):
                numbers += count
            elif not is_gap(text):
                words += count
        return numbers / max(numbers + words, 1)

    def _units(self) -> list[str]:
        """The units beside the numbers, the most common one first; one that is empty for none."""
        counts: Counter[str] = Counter()
        for found, count in zip(self.spelled, self.counts.tolist(), strict=True):
            if found is not None and found.unit:
                counts[found.unit] += count
        return [unit for unit, _ in counts.most_common()] or [""]

    @cached_property
    def _dates(self) -> list[tuple[str, NDArray[np.float64]]]:
        if self.plain.any():
            return []
        told = np.array([0 if is_gap(text) else 1 for text in self.texts], np.int64) * self.counts
        return _dates(self.texts, told) if told.any() else []

    def numbers(self, table: Conventions, *, asked: bool = False) -> Numbers | None:
        """The column as numbers, if nearly all of its cells are; None for one of words.

        Arguments:
            table: the conventions of the table, for what this column does not say.
            asked: whether few numbers are enough.

        Raises:
            DatasetCorrupt: its numbers or dates can be read in two ways, or have several units.
        """
        if self._share < _NEARLY_ALL:
            if self._dates:
                return self._as_dates(self._dates, table.day_first)
            self._require_one_unit()
            if not asked or self._share == 0:
                return None
        if self.date is not None:
            return Numbers(self.values, 0, date=self.date)
        decimal = self._decimal or table.decimal
        values, unit = self.values.copy(), self._units()[0]
        if self.uncertain.any() and decimal != ".":
            if decimal is None:
                raise self._unclear_decimals(int(np.flatnonzero(self.uncertain)[0]))
            values[self.uncertain] = np.round(values[self.uncertain] * 1000)
        read, strange = np.full(len(self.texts), np.nan), {}
        for k, found in enumerate(self.spelled):
            if found is None or found.unit not in ("", unit):
                if self.texts[k] != "":
                    strange[str(self.texts[k])] = int(self.counts[k])
            elif found.thousands is None or found.decimal == decimal:
                read[k] = found.value
            elif decimal is None:
                raise self._unclear_decimals(self._row_with(k))
            else:
                read[k] = round(found.thousands)
        values[self.others] = read[self.codes]
        patterns = Counter({"{}": int(self.plain.sum())})
        for found, count in zip(self.spelled, self.counts.tolist(), strict=True):
            if found is not None and found.unit in ("", unit):
                patterns[found.pattern] += count
        return Numbers(values, _decimals(values), strange, unit, patterns.most_common(1)[0][0])

    def _row_with(self, text: int) -> int:
        """The first row that has a text, by its number."""
        return int(self.others[np.flatnonzero(self.codes == text)[0]])

    def _unclear(self, row: int, why: str) -> DatasetCorrupt:
        return DatasetCorrupt(f"{self._place(row)}: {self.column.name} is {self.column.iloc[row]!r}, and {why}")

    def _unclear_decimals(self, row: int) -> DatasetCorrupt:
        sign = "comma" if "," in self.column.iloc[row] else "point"
        return self._unclear(
            row,
            f"nothing says whether the {sign} stands before decimals or between thousands; set the option decimal to "
            "'.' or ','",
        )

    def _as_dates(self, found: list[tuple[str, NDArray[np.float64]]], day_first: bool | None) -> Numbers:
        if len(found) > 1 and not np.array_equal(found[0][1], found[1][1], equal_nan=True):
            if day_first is None:
                raise self._unclear(
                    self._row_with(int((found[0][1] != found[1][1]).argmax())),
                    "nothing says whether the day or the month comes first; set the option day_first to true or false",
                )
            found = [one for one in found if one[0].startswith("%d") == day_first]
        form, days = found[0]
        values = np.full(self.count, np.nan)
        values[self.others] = days[self.codes]
        strange = {
            str(text): int(count)
            for text, count, day in zip(self.texts, self.counts, days, strict=True)
            if np.isnan(day) and text != ""
        }
        return Numbers(values, 0, strange, date=form)

    def _require_one_unit(self) -> None:
        """Refuses many numbers with different units, as 180 cm and 1.8 m, which would be taken for words."""
        spelled = [found for found in self.spelled if found is not None and " " in found.pattern]
        units = self._units()
        if len(spelled) > _FEW and len(spelled) >= _NEARLY_ALL * len(self.texts) and 1 < len(units) < len(spelled) / 4:
            other = next(k for k, found in enumerate(self.spelled) if found is not None and found.unit == units[1])
            raise self._unclear(
                self._row_with(other),
                f"other cells are in {units[0]}; write all in one unit, or leave the column out with the option drop",
            )

    def words(self) -> Words:
        """The column as words, in which only empty cells are gaps."""
        codes, texts = _different(self.column[self.column.notna()])
        words = [word_of(text) for text in texts]
        decimals = None
        if all(re.fullmatch(_PLAIN, word) for word in words):
            numbers = {float(word) for word in words}
            if not are_codes(words) and len(numbers) == len(set(words)):  # codes are 250.1 and 250.10, or 12 and 12.0
                words = [word if word.lstrip("-").isdecimal() else word_of(float(word)) for word in words]
                decimals = _decimals(np.array(sorted(numbers)))
        ordered = sorted({word for word in words if word}, key=float if decimals is not None else str)
        numbered = {word: k for k, word in enumerate(ordered)}
        rows = np.full(self.count, -1, np.int64)
        rows[self.column.notna().to_numpy()] = np.array([numbered.get(word, -1) for word in words], np.int64)[codes]
        return Words(rows, tuple(ordered), decimals)


_FEW = 10
_CODE = re.compile(r"0\d+")


def _different(column: Any) -> tuple[NDArray[np.int64], list[Any]]:
    """The number of each cell's text, and the different texts, cleaned."""
    import pandas as pd

    try:
        codes, found = pd.factorize(column.astype(object))
    except TypeError:  # lists and dictionaries
        codes, found = pd.factorize(column.map(str))
    return codes, [clean(text) if isinstance(text, str) else text for text in found]


def word_of(value: Any) -> str:
    """A cell as a word; whole numbers have no point."""
    whole = isinstance(value, float | np.floating) and float(value).is_integer()
    return str(int(value)) if whole else str(value)


def is_gap(text: Any) -> bool:
    """Whether a cell of a column of numbers says that there is none, or only a bound."""
    return isinstance(text, str) and (
        not text
        or text.lower() in _NO_NUMBERS
        or (text[0] in "<>≤≥~" and number_in(text.lstrip("<>≤≥=~ ")) is not None)
    )


def _decimals(numbers: NDArray[np.float64]) -> int:
    """Digits after the point that the numbers have, at most 16."""
    there = numbers[np.isfinite(numbers)]
    return next((k for k in range(16) if np.allclose(there, there.round(k), 1e-15, 0)), 16)


def _number(cell: Any) -> Spelled | None:
    if isinstance(cell, str):
        return number_in(cell)
    is_number = isinstance(cell, int | float | np.number | Decimal) and not isinstance(cell, bool | np.bool_)
    return Spelled(float(cell), None, "", "", "{}") if is_number else None


_DAYS = (("%d/%m/%Y", "%m/%d/%Y"), ("%d-%m-%Y", "%m-%d-%Y"), ("%d/%m/%y", "%m/%d/%y"), ("%d-%m-%y", "%m-%d-%y"))
_DATES = (
    *("%d.%m.%Y", "%d.%m.%y", "%Y/%m/%d", "%Y.%m.%d", "%d %b %Y", "%d %B %Y", "%b %d, %Y", "%B %d, %Y", "%b %d %Y"),
    *("%d-%b-%Y", "%d-%b-%y", "%d. %B %Y", "%a, %d %b %Y"),
)
_CLOCKS = ("%H:%M", "%H:%M:%S", "%I:%M %p")
_FORMS = (
    *(
        tuple(form + time for form in forms)
        for forms in (*_DAYS, *((form,) for form in _DATES))
        for time in ("", " %H:%M", " %H:%M:%S", " %I:%M %p", " %I:%M:%S %p")
    ),
    *((form,) for form in _CLOCKS),
)
"""Formats of dates; those of one group are the same but for the order of day and month."""

_ISO = re.compile(r"\d{4}-\d\d?-\d\d?(?:([T ])\d\d:\d\d(:\d\d(?:[.,]\d+)?)?\s?(Z|[+-]\d\d:?\d\d)?)?")
_SAMPLE = 200


def _dates(texts: Sequence[Any], counts: NDArray[np.int64]) -> list[tuple[str, NDArray[np.float64]]]:
    """The format that nearly all texts have, with their days since 1970; NaN where a text has another.

    Two are found where days and months can be taken for each other.
    """
    import pandas as pd

    words = pd.Series(
        [text.isoformat() if hasattr(text, "isoformat") else text if isinstance(text, str) else None for text in texts],
        dtype=object,
    )
    there = words[(counts > 0) & words.notna().to_numpy()]
    sample = there.iloc[:: max(len(there) // _SAMPLE, 1)]
    if sample.map(lambda word: re.search(r"\d\D", word) is not None).sum() <= len(sample) / 2:
        return []

    def share(found: NDArray[np.float64]) -> float:
        return float(counts[np.isfinite(found)].sum() / counts.sum())

    iso = next((match for word in sample if (match := _ISO.fullmatch(word))), None)
    if iso is not None:
        clock = "" if iso[1] is None else f"{iso[1]}%H:%M{':%S' if iso[2] else ''}{'Z' if iso[3] else ''}"
        found = _days(words, "ISO8601")
        return [(f"%Y-%m-%d{clock}", found)] if share(found) >= _NEARLY_ALL else []
    for forms in _FORMS:
        if any(np.isfinite(_days(sample, form)).mean() > 1 / 4 for form in forms):
            read = [(form, _days(words, form)) for form in forms]
            best = max(share(found) for _, found in read)
            if best >= _NEARLY_ALL:
                return [(form, found) for form, found in read if share(found) == best]
    return []


def _days(words: Any, form: str) -> NDArray[np.float64]:
    """Days since 1970, or since midnight; NaN for texts of another format."""
    import pandas as pd

    iso = form == "ISO8601"
    stamps = pd.to_datetime(words, format=form, errors="coerce", utc=iso)
    stamps = stamps.dt.tz_localize(None) if iso else stamps
    origin = pd.Timestamp("1900-01-01" if form in _CLOCKS else "1970-01-01")
    found: NDArray[np.float64] = ((stamps - origin) / pd.Timedelta(days=1)).to_numpy(np.float64)
    return found


def conventions_of(columns: Iterable[Cells]) -> Conventions:
    """What the columns of a table say of its conventions, where they agree."""
    said = [column.says() for column in columns]
    signs = {found.decimal for found in said} - {None}
    days = {found.day_first for found in said} - {None}
    return Conventions(signs.pop() if len(signs) == 1 else None, days.pop() if len(days) == 1 else None)
