"""The columns of a user's table: parsing cells as categories, numbers or dates, and converting values back to cells.

A `Table` contains the raw cells. `NumberReader` and `words_of` parse the cells of one column. A `Column` is the
metadata that remains once the table has become a data set. In this module, a "word" is a category label, and a "gap" is
a missing value.
"""

import re
import unicodedata
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from decimal import Decimal
from functools import cached_property
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from .....topology import require_name
from ....columns import Column
from ....grid import EMPTY, UNKNOWN
from ....space import Batch, SpaceError
from ...errors import DatasetCorrupt
from ...reading_rules import ALL_DATA_RULES, DataRule, DataRules
from .dates import DAY_OR_MONTH_FIRST, days_of, parse_dates, parse_zoned_dates

BOUND_SIGNS = tuple("<>≤≥~")


def table_of(columns: Sequence[Column], batch: Batch, gaps: NDArray[np.bool_] | None = None) -> Any:
    """Converts a batch to a pandas frame with the columns, labels and units of a user's table.

    Arguments:
        columns: the columns of the table. Columns without a variable in the batch are omitted.
        batch: the rows. Variables without a column keep their names and values.
        gaps: a mask of the missing values, `[n, variables]`; None if no value is missing.

    Raises:
        SpaceError: a variable without a column has more than one value per row.
    """
    import pandas as pd

    names = batch.space.names
    in_table = {name for column in columns for name in (column.variable, column.gap_variable)}
    for variable in batch.space:
        if variable.name not in in_table and variable.shape:
            raise SpaceError(f"variable {variable.name!r} has shape {variable.shape}, expected one value a row")
    lacking = {name: None if gaps is None else gaps[:, k] for k, name in enumerate(names)}
    cells = {
        column.name: column.cells(batch[column.variable], lacking[column.variable])
        for column in columns
        if column.variable in names
    }
    for column in columns:
        if column.variable in names and column.gap_variable in names:
            _write_gaps(cells[column.name], column, batch[str(column.gap_variable)])
            cells[column.name] = pd.Series(cells[column.name], dtype=_dtype_with_gaps(column, cells[column.name]))
    cells |= {name: batch[name].tolist() for name in names if name not in in_table}
    return pd.DataFrame(cells)


def _dtype_with_gaps(column: Column, cells: Sequence[Any]) -> Any:
    """Returns the pandas data type for a column that can have missing values, or None to let pandas infer it.

    The type does not depend on which cells are missing, and it keeps whole numbers from becoming floats.
    """
    if column.gap_texts:
        return object
    if column.decimals is None or column.date is not None or column.pattern != "{}":
        return None
    return "Int64" if column.decimals == 0 and all(abs(cell or 0) < 2**63 for cell in cells) else np.float64


def _write_gaps(cells: list[Any], column: Column, states: NDArray[Any]) -> None:
    """Overwrites the cells that the column's missing-value indicator marks as missing.

    Each such cell becomes None, or the text that stood for the missing value in the table, such as `<5`.
    """
    texts: list[str | None] = [None] * (EMPTY + 1) + [*column.gap_texts]
    for row in np.flatnonzero(states >= UNKNOWN).tolist():
        cells[row] = texts[states[row]]


@dataclass(frozen=True, eq=False)
class Table:
    """The raw cells of a table, before their columns are interpreted.

    Arguments:
        name: the name of the table in error messages.
        frame: a pandas frame, in which empty cells are missing values.
        lines: the line number of each row in its file, `[n]`; None if the format has no lines.
        notes: sentences on what was skipped or guessed while the file was read.
        units: the unit of each column by name, if a line below the header gives units.
        codes: the columns that look numeric but are stored as text in a typed file format.
        types: the data type of each column by name, if the source is a typed file or a pandas frame; see
            `stored_types`.
        index: the columns that contain the index of a pandas frame.
        source_dtypes: the `Column.source_dtype` of each column by name, if it is known.
        sheet: the name of the sheet, if the file is a workbook.
    """

    name: str
    frame: Any
    lines: NDArray[np.int64] | None = None
    notes: tuple[str, ...] = ()
    units: Mapping[str, str] = field(default_factory=dict)
    codes: frozenset[str] = frozenset()
    types: Mapping[str, str] = field(default_factory=dict)
    index: frozenset[str] = frozenset()
    source_dtypes: Mapping[str, str] = field(default_factory=dict)
    sheet: str | None = None

    def find(self, name: str) -> str:
        """Returns the column that matches a name, ignoring case, surrounding spaces and Unicode normalisation."""
        if str(name) in self.frame.columns:
            return str(name)
        names = [str(column) for column in self.frame.columns]
        matches = [column for column in names if key_of(column) == key_of(str(name))]
        return matches[0] if len(matches) == 1 else require_name(f"column of {self.name},", str(name), names)

    def renamed(self, names: Mapping[str, str]) -> "Table":
        """Returns the table with every column renamed according to `names`."""
        units = {names[column]: unit for column, unit in self.units.items()}
        types = {names[column]: dtype for column, dtype in self.types.items()}
        codes, index = (frozenset(names[column] for column in some) for some in (self.codes, self.index))
        dtypes = {names[column]: dtype for column, dtype in self.source_dtypes.items()}
        frame = self.frame.rename(columns=names)
        return replace(self, frame=frame, units=units, codes=codes, types=types, index=index, source_dtypes=dtypes)

    def place(self, row: int) -> str:
        """Returns the location of a row for error messages, such as `line 7 of patients.csv`."""
        return f"row {row + 1} of {self.name}" if self.lines is None else f"line {self.lines[row]} of {self.name}"


# --- categorical columns ----------------------------------------------------------------------------------------------


@dataclass(frozen=True, eq=False)
class Words:
    """A column that is parsed as categories.

    Arguments:
        rows: the category code of each row, `[n]`; -1 for an empty cell.
        words: the category labels, sorted numerically if all are numbers and alphabetically otherwise.
        decimals: the number of decimal places if all labels are numbers, and None otherwise.
    """

    rows: NDArray[np.int64]
    words: tuple[str, ...]
    decimals: int | None = None


def words_of(column: Any) -> Words:
    """Parses a pandas series as categories. Only empty cells count as missing values."""
    filled = column.notna().to_numpy()
    codes, texts = _different(column[filled])
    words = [word_of(text) for text in texts]
    decimals = None
    if all(re.fullmatch(_PLAIN, word) for word in words):
        numbers = {float(word) for word in words}
        if not are_codes(words) and len(numbers) == len(set(words)):  # as codes, 250.1 and 250.10 differ
            words = [word if word.lstrip("-").isdecimal() else word_of(float(word)) for word in words]
            decimals = decimals_of(np.array(sorted(numbers)))
    ordered = sorted({word for word in words if word}, key=float if decimals is not None else str)
    numbered = {word: k for k, word in enumerate(ordered)}
    rows = np.full(len(column), -1, np.int64)
    rows[filled] = np.array([numbered.get(word, -1) for word in words], np.int64)[codes]
    return Words(rows, tuple(ordered), decimals)


def word_of(value: Any) -> str:
    """Converts a cell to a category label. Whole numbers are written without a decimal point."""
    whole = isinstance(value, float | np.floating) and float(value).is_integer()
    return str(int(value)) if whole else str(value)


def _different(column: Any) -> tuple[NDArray[np.int64], list[Any]]:
    """Returns an integer code for each cell of a column, and the list of distinct values that the codes index.

    Texts among these values are normalised with `clean`.
    """
    import pandas as pd

    try:
        codes, texts = pd.factorize(column.astype(object))
    except TypeError:  # lists and dictionaries
        codes, texts = pd.factorize(column.map(str))
    return codes, [clean(text) if isinstance(text, str) else text for text in texts]


_INVISIBLE = dict.fromkeys([0, 0xAD, 0x200B, 0x2060, 0xFEFF])


def clean(text: str) -> str:
    """Strips surrounding spaces and invisible characters from a text, and normalises its accents and spaces.

    >>> clean(" Zu\\u0308rich\\u00a0West "), clean("flu\\x00")
    ('Zürich West', 'flu')
    """
    if text.isascii() and text.isprintable():
        return text.strip()
    visible = unicodedata.normalize("NFC", text).translate(_INVISIBLE)
    return re.sub(r"[^\S\r\n]", " ", visible).strip()


def key_of(name: str) -> str:
    """Returns a key for comparing names that ignores case, surrounding spaces and Unicode normalisation.

    >>> key_of("Zu\\u0308rich ") == key_of("ZÜRICH")
    True
    """
    return unicodedata.normalize("NFKC", clean(name)).casefold()


def alike(words: Sequence[str]) -> str:
    """Returns a remark for the user if two category labels differ only in case or punctuation.

    The remark names the first such pair. It is an empty string if there is no such pair.

    >>> alike(["flu", "cold", "Flu."])
    "; 'flu' and 'Flu.' are separate categories"
    """
    spellings: dict[str, str] = {}
    for word in words:
        key = re.sub(r"[\W_]", "", key_of(word)) or word
        if spellings.setdefault(key, word) != word and not re.search(r"\d", word):
            return f"; {spellings[key]!r} and {word!r} are separate categories"
    return ""


def are_codes(texts: Iterable[str]) -> bool:
    """Returns whether numeric texts look like codes or version numbers, whose trailing zeros are significant.

    >>> are_codes(["1.10", "1.2"]), are_codes(["1.10", "1.20"])
    (True, False)
    """
    ends = {text.partition(".")[2] for text in texts}
    return len({len(end) for end in ends}) > 1 and any(end.endswith("0") and end.strip("0") for end in ends)


# --- columns of numbers -----------------------------------------------------------------------------------------------

_NEARLY_ALL = 0.9
"""The fraction of a column's cells that must be numbers for the column to be read as numbers.

The threshold does not apply if the user requests a numeric kind. `dates.py` has its own threshold for dates.
"""

_SAMPLE = 200  # the number of texts that are sampled before all are parsed
_FEW = 10  # up to this many distinct texts, numbers in several units may be categories

_REPEATED, _MOST_MARKERS = 3, 5
"""The thresholds for reading a word as a missing-value marker.

They apply if a column has many distinct numbers or dates.

A word must occur at least three times, and at most five such words are accepted.
"""

_CODE = re.compile(r"0\d+")
_MONTH = re.compile(r"(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*,? ?\d\d.*", re.IGNORECASE)
_LETTER = re.compile(r"\{\}[A-Za-z]")
_UNIT_LETTERS = frozenset("dghklmsyCFKLMVW")
_PLAIN = r"^-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?$"
_CERTAIN_POINT = r"[eE]|^-?0\.|^-?\d{4,}\.|\.\d{1,2}$|\.\d{4,}$"
_UNCERTAIN_POINT = r"^-?[1-9]\d{0,2}\.\d{3}$"


@dataclass(frozen=True)
class Conventions:
    """The conventions with which a table writes ambiguous numbers and dates. A field is None if it is unknown.

    Arguments:
        decimal: the decimal separator, a point or a comma.
        day_first: whether the day precedes the month, so that 01/02/2024 is in February.
    """

    decimal: str | None = None
    day_first: bool | None = None


@dataclass(frozen=True, eq=False)
class Numbers:
    """A column that is parsed as numbers or dates.

    Arguments:
        values: the numbers, `[n]`, with NaN for missing values.
        decimals: the number of decimal places.
        strange: the texts that could not be parsed, each with the number of cells that contain it.
        unit, pattern, date, capitals: see `Column`.
    """

    values: NDArray[np.float64]
    decimals: int
    strange: Mapping[str, int] = field(default_factory=dict)
    unit: str = ""
    pattern: str = "{}"
    date: str | None = None
    capitals: bool = False

    @cached_property
    def present(self) -> NDArray[np.float64]:
        """The values that are not missing."""
        return self.values[~np.isnan(self.values)]

    @property
    def are_whole(self) -> bool:
        """Whether all values that are not missing are integers."""
        return bool((self.present == np.round(self.present)).all())


class NumberReader:
    """Parses one column as numbers or dates. Each distinct text is parsed once.

    Arguments:
        column: the cells as a pandas series. Empty cells are missing values in this series.
        place: a function that returns the location of a row for error messages.
        decimal: the decimal separator, if the user specifies it.
        rules: the reading rules that apply.
    """

    def __init__(
        self, column: Any, place: Callable[[int], str], decimal: str | None, rules: DataRules = ALL_DATA_RULES
    ) -> None:
        import pandas as pd

        kinds = pd.api.types
        if kinds.is_bool_dtype(column) or isinstance(column.dtype, pd.CategoricalDtype):
            column = column.astype(object)
        self.column = column
        self.rules = rules
        self._place = place

        # Numbers in plain notation are parsed first, in one vectorised step.
        self._uncertain = np.zeros(len(column), bool)  # numbers such as 1.234
        self._date: str | None = None
        marks: set[str] = set()  # the decimal separators of unambiguous cells
        if kinds.is_datetime64_any_dtype(column):
            self._plain = days_of(column)
            self._date = "%Y-%m-%d %H:%M:%S" if (self._plain % 1 > 0).any() else "%Y-%m-%d"
        elif kinds.is_timedelta64_dtype(column):
            self._plain = (column / pd.Timedelta(days=1)).to_numpy(np.float64)
        elif kinds.is_numeric_dtype(column):
            self._plain = column.to_numpy(np.float64, na_value=np.nan)
        else:
            self._plain, self._uncertain, marks = _plain_numbers(column)
        self._plain_count = int((~np.isnan(self._plain)).sum())

        # The other cells are parsed one by one, unless a sample shows that they are not numeric.
        self._others = np.flatnonzero(column.notna().to_numpy() & np.isnan(self._plain))
        self._codes, self.texts = _different(column.iloc[self._others])
        self._counts = np.bincount(self._codes, minlength=len(self.texts))
        sample = self.texts[:: max(len(self.texts) // _SAMPLE, 1)]
        self._spelled: dict[int, Spelled] = {}
        if sum(_number_in_cell(text) is not None or is_gap(text) for text in sample) >= len(sample) / 2:
            self._spelled = {k: number for k, text in enumerate(self.texts) if (number := _number_in_cell(text))}
        if DataRule.CHECKED_UNITS in rules:
            self._spelled = self._without_false_units()
        units: Counter[str] = Counter()
        for k, number in self._spelled.items():
            if number.unit:
                units[number.unit] += int(self._counts[k])
            if number.decimal and number.thousands is None:
                marks.add(number.decimal)
        self._units = [unit for unit, _ in units.most_common()] or [""]
        self._decimal = decimal or _unanimous(marks)
        self._is_number = np.zeros(len(self.texts), bool)  # per text; only the most frequent unit counts
        self._is_number[[k for k, number in self._spelled.items() if number.unit in ("", self._units[0])]] = True

    def _without_false_units(self) -> dict[int, "Spelled"]:
        """Returns the parsed numbers of the column, without the texts that only look like a number with a unit.

        The result leaves out dates such as 05JAN2023, and codes such as 1a in a column of numbers. Its keys are indices
        into `texts`, the column's distinct texts.
        """
        spelled = {k: number for k, number in self._spelled.items() if not _MONTH.fullmatch(number.unit)}
        if not self._plain_count and len({number.pattern for number in spelled.values()}) == 1:
            return spelled
        units = _UNIT_LETTERS if self._has_many_numbers(spelled.values()) else ()
        return {k: one for k, one in spelled.items() if one.unit in units or not _LETTER.fullmatch(one.pattern)}

    def _has_many_numbers(self, spelled: Iterable["Spelled"]) -> bool:
        numbers = np.append(self._plain, [number.value for number in spelled])
        return len(np.unique(numbers[~np.isnan(numbers)])) > _FEW

    def _markers(self, candidates: Iterable[int]) -> list[int]:
        """Returns the candidates that occur often enough in the column to be markers of missing values, such as `N`.

        The candidates and the result are indices into `texts`, the column's distinct texts.
        """
        if DataRule.GAP_MARKERS not in self.rules:
            return []
        repeated = [k for k in candidates if self._counts[k] >= _REPEATED]
        return sorted(repeated, key=lambda k: -self._counts[k])[:_MOST_MARKERS]

    def has_long_codes(self) -> bool:
        """Returns whether the column contains integers that are written out in full and are too long for float64."""
        large = self.column.iloc[np.flatnonzero(np.abs(self._plain) >= 2**53)].tolist()
        large += [self.texts[k] for k, number in self._spelled.items() if abs(number.value) >= 2**53]
        return any(str(cell).isdecimal() for cell in large)

    def conventions(self) -> Conventions:
        """Returns the decimal separator and the order of day and month, as far as this column's cells reveal them.

        A categorical column reveals neither convention.
        """
        if self._share >= _NEARLY_ALL:
            return Conventions(self._decimal)
        form = _unanimous(self._dates) or ""
        return Conventions(None, form.startswith("%d") if any(map(form.startswith, DAY_OR_MONTH_FIRST)) else None)

    @cached_property
    def _share(self) -> float:
        """The fraction of the column's non-missing cells that are numbers; 0 if the column has codes such as 0303."""
        numbers = self._plain_count + int(self._counts[self._is_number].sum())
        if not numbers or any(isinstance(text, str) and _CODE.fullmatch(text) for text in self.texts):
            return 0.0
        words = [k for k in np.flatnonzero(~self._is_number).tolist() if not is_gap(self.texts[k])]
        count = int(self._counts[words].sum())
        markers = self._markers(k for k in words if self._counts[k] >= _REPEATED and not _number_in_cell(self.texts[k]))
        if markers and self._has_many_numbers(self._spelled.values()):
            count -= int(self._counts[markers].sum())
        return numbers / (numbers + count)

    @cached_property
    def _dates(self) -> dict[str, NDArray[np.float64]]:
        """The result of `parse_dates` for the column's distinct texts; empty if any cell is a plain number."""
        if self._plain_count:
            return {}
        counts = np.where([is_gap(text) for text in self.texts], 0, self._counts)
        words = [k for k in np.flatnonzero(counts).tolist() if not re.search(r"\d", str(self.texts[k]))]
        if np.count_nonzero(counts) - len(words) > _FEW:
            counts[self._markers(words)] = 0
        if not counts.any():
            return {}
        dates = parse_dates(self.texts, counts, self.rules)
        if dates or DataRule.TIME_ZONES not in self.rules:
            return dates
        return parse_zoned_dates(self.texts, counts, str(self.column.name))

    def numbers(self, table: Conventions, *, asked: bool = False) -> Numbers | None:
        """Returns the column as numbers or dates if nearly all its cells parse that way, and None otherwise.

        Arguments:
            table: the conventions of the table, which apply where this column is ambiguous.
            asked: whether the user requested a numeric kind, in which case a few numeric cells are enough.

        Raises:
            DatasetCorrupt: the numbers or dates are ambiguous, or have several units.
        """
        if self._share < _NEARLY_ALL:
            if self._dates:
                return self._as_dates(table.day_first)
            self._require_one_unit()
            if not asked or self._share == 0:
                return None
        if self._date is not None:
            return Numbers(self._plain, 0, date=self._date)
        decimal, values = self._decimal or table.decimal, self._plain.copy()
        if self._uncertain.any() and decimal != ".":
            if decimal is None:
                raise self._unclear_decimals(int(self._uncertain.argmax()))
            values[self._uncertain] = np.round(values[self._uncertain] * 1000)
        parsed, patterns = np.full(len(self.texts), np.nan), Counter({"{}": self._plain_count})
        for k in np.flatnonzero(self._is_number).tolist():
            number = self._spelled[k]
            patterns[number.pattern] += int(self._counts[k])
            if number.thousands is None or number.decimal == decimal:
                parsed[k] = number.value
            elif decimal is None:
                raise self._unclear_decimals(self._row_with(k))
            else:
                parsed[k] = round(number.thousands)
        values[self._others] = parsed[self._codes]
        return Numbers(
            values, decimals_of(values), self._strange(parsed), self._units[0], patterns.most_common(1)[0][0]
        )

    def _strange(self, parsed: NDArray[np.float64]) -> dict[str, int]:
        """Returns a dictionary that maps each unparsable text to the number of cells that contain the text."""
        failed = np.flatnonzero(np.isnan(parsed))
        return {str(self.texts[k]): int(self._counts[k]) for k in failed if self.texts[k] != ""}

    def _row_with(self, text: int) -> int:
        """Returns the index of the first row whose cell is `self.texts[text]`."""
        return int(self._others[self._codes == text][0])

    def _unclear(self, row: int, why: str) -> DatasetCorrupt:
        return DatasetCorrupt(f"{self._place(row)}: {self.column.name} is {self.column.iloc[row]!r}, and {why}")

    def _unclear_decimals(self, row: int) -> DatasetCorrupt:
        sign = "comma" if "," in self.column.iloc[row] else "point"
        return self._unclear(
            row,
            f"it is unclear whether the {sign} is a decimal or a thousands separator; set the option decimal to "
            "'.' or ','",
        )

    def _as_dates(self, day_first: bool | None) -> Numbers:
        (form, days), *month_first = self._dates.items()
        if month_first and not np.array_equal(days, month_first[0][1], equal_nan=True):
            if day_first not in (True, False):
                raise self._unclear(
                    self._row_with(int((np.isfinite(days) & (days != month_first[0][1])).argmax())),
                    "it is unclear whether the day or month comes first; set the option day_first to true or false",
                )
            if not day_first:
                form, days = month_first[0]
        values = np.full(len(self.column), np.nan)
        values[self._others] = days[self._codes]
        capitals = "%b" in form.lower() and str(self.texts[int(np.isfinite(days).argmax())]).isupper()
        keeps_capitals = capitals and DataRule.DATE_FORMATS in self.rules
        return Numbers(values, 0, self._strange(days), date=form, capitals=keeps_capitals)

    def _require_one_unit(self) -> None:
        """Raises an error if the column has numbers in mixed units, such as 180 cm and 1.8 m.

        Without this check, the column would be read as categories.
        """
        units, with_unit = self._units, sum(" " in number.pattern for number in self._spelled.values())
        if with_unit > _FEW and with_unit >= _NEARLY_ALL * len(self.texts) and 1 < len(units) < with_unit / 4:
            raise self._unclear(
                self._row_with(next(k for k, number in self._spelled.items() if number.unit == units[1])),
                f"other cells are in {units[0]}; write all in one unit, or leave the column out with the option drop",
            )


def conventions_of(columns: Iterable[NumberReader], day_first: bool | None) -> Conventions:
    """Returns the decimal separator and the order of day and month, as far as a table's columns agree on them.

    If the user has set `day_first`, that setting takes precedence over the columns.
    """
    shown = [column.conventions() for column in columns]
    if day_first is None:
        day_first = _unanimous(one.day_first for one in shown)
    return Conventions(_unanimous(one.decimal for one in shown), day_first)


def _unanimous(values: Iterable[Any]) -> Any:
    """Returns the common value of all entries other than None, or None if they differ or there are none."""
    different = set(values) - {None}
    return different.pop() if len(different) == 1 else None


def _plain_numbers(column: Any) -> tuple[NDArray[np.float64], NDArray[np.bool_], set[str]]:
    """Parses the cells of a column that hold a plain number, such as `-1.5` or `2e3`, without a unit or commas.

    The result has three parts. The first is the values, with NaN for all other cells. The second is a mask of the
    numbers such as `1.234`, in which the point could also separate thousands. The third is the set `{"."}` if some cell
    proves that the point is the decimal separator, and otherwise an empty set.
    """
    import pyarrow as pa
    import pyarrow.compute as pc

    try:
        cells = pa.array(column, pa.string(), from_pandas=True)
    except (pa.ArrowInvalid, pa.ArrowTypeError, TypeError):  # some cells are not strings
        return np.full(len(column), np.nan), np.zeros(len(column), bool), set()
    cells = cells.combine_chunks() if isinstance(cells, pa.ChunkedArray) else cells
    numbers = pc.if_else(pc.match_substring_regex(cells, _PLAIN), cells, None)
    values = pc.cast(numbers, pa.float64()).to_numpy(zero_copy_only=False).astype(np.float64)
    uncertain = pc.fill_null(pc.match_substring_regex(numbers, _UNCERTAIN_POINT), False)
    proven = pc.any(pc.match_substring_regex(numbers, _CERTAIN_POINT)).as_py()
    return values, uncertain.to_numpy(zero_copy_only=False), {"."} if proven else set()


def decimals_of(numbers: NDArray[np.float64]) -> int:
    """Returns the number of decimal places that the numbers need, at most 16."""
    finite = numbers[np.isfinite(numbers)]
    return next((k for k in range(16) if np.allclose(finite, finite.round(k), 1e-15, 0)), 16)


# --- the number in one cell -------------------------------------------------------------------------------------------

_NO_NUMBERS = {
    *("?", "??", "-", "--", "---", "–", "—", ".", "..", "...", "*", "**", "/", "\\n", "error"),
    *("n/a", "na", "n.a.", "n.a", "#n/a", "#na", "nan", "<na>", "none", "null", "nil", "nul", "(null)"),
    *("missing", "unknown", "nd", "n.d.", "k.a.", "inf", "-inf", "infinity", "-infinity"),
    *("#div/0!", "#value!", "#ref!", "#name?", "#num!", "#null!"),
}
"""The texts that mark a missing number, in lower case."""

_MONEY = r"[€$£¥₹₽₩₺₴₪]|US\$|EUR|USD|GBP|CHF|JPY|CNY|INR|AUD|CAD|SEK|NOK|DKK|PLN|CZK|BRL|Fr\.|kr\.?|R\$"
_SPELLED = re.compile(
    rf"(?P<open>\()?(?P<before>(?:{_MONEY})\ ?)?(?P<sign>[-+])?\ ?(?P<money>(?:{_MONEY})\ ?)?"
    r"(?P<number>\d[\d., '_]*\d|\d|[.,]\d+)(?P<exponent>[eE][-+]?\d+)?"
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


def _number_in_cell(cell: Any) -> Spelled | None:
    if isinstance(cell, str):
        return number_in(cell)
    is_number = isinstance(cell, int | float | np.number | Decimal) and not isinstance(cell, bool | np.bool_)
    return Spelled(float(cell), None, "", "", "{}") if is_number else None


def is_gap(text: Any) -> bool:
    """Returns whether a cell of a numeric column is empty, marks a missing value, or is a bound such as `<5`."""
    return isinstance(text, str) and (
        not text
        or text.lower() in _NO_NUMBERS
        or (text[0] in BOUND_SIGNS and number_in(text.lstrip("<>≤≥=~ ")) is not None)
    )
