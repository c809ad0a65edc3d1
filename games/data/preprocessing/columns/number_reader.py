"""Parses a column as numbers or dates, and infers the conventions that a single cell leaves open."""

import re
from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ...errors import DatasetCorrupt
from .columns import distinct_cells
from .dates import DAY_OR_MONTH_FIRST, days_of, parse_dates, parse_zoned_dates
from .number_cells import PLAIN_NUMBER, Spelled, decimals_of, is_gap, number_in_cell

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
        detailed_kinds: see `dataset_of`.
    """

    def __init__(
        self, column: Any, place: Callable[[int], str], decimal: str | None, *, detailed_kinds: bool = True
    ) -> None:
        import pandas as pd

        kinds = pd.api.types
        if kinds.is_bool_dtype(column) or isinstance(column.dtype, pd.CategoricalDtype):
            column = column.astype(object)
        self.column = column
        self.detailed_kinds = detailed_kinds
        self._place = place

        # Numbers in plain notation are parsed first, in one vectorised step.
        self._uncertain = np.zeros(len(column), bool)  # numbers such as 1.234
        self._date: str | None = None
        marks: set[str] = set()  # the decimal separators of unambiguous cells
        if kinds.is_datetime64_any_dtype(column):
            self._plain = days_of(column)
            self._date = "%Y-%m-%d %H:%M:%S" if (self._plain % 1 > 0).any() else "%Y-%m-%d"
        elif column.dtype.kind == "m":
            self._plain = column.to_numpy(na_value=np.timedelta64("NaT", "s")) / np.timedelta64(1, "D")
        elif kinds.is_numeric_dtype(column):
            self._plain = column.to_numpy(np.float64, na_value=np.nan)
        else:
            self._plain, self._uncertain, marks = _plain_numbers(column)
        self._plain_count = int((~np.isnan(self._plain)).sum())

        # The other cells are parsed one by one, unless a sample shows that they are not numeric.
        self._others = np.flatnonzero(column.notna().to_numpy() & np.isnan(self._plain))
        self._codes, self.texts = distinct_cells(column.iloc[self._others])
        self._counts = np.bincount(self._codes, minlength=len(self.texts))
        sample = self.texts[:: max(len(self.texts) // _SAMPLE, 1)]
        self._spelled: dict[int, Spelled] = {}
        if sum(number_in_cell(text) is not None or is_gap(text) for text in sample) >= len(sample) / 2:
            self._spelled = {k: number for k, text in enumerate(self.texts) if (number := number_in_cell(text))}
        if detailed_kinds:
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
        if not self.detailed_kinds:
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
        markers = self._markers(k for k in words if self._counts[k] >= _REPEATED and not number_in_cell(self.texts[k]))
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
        dates = parse_dates(self.texts, counts, detailed_kinds=self.detailed_kinds)
        return dates or parse_zoned_dates(self.texts, counts, str(self.column.name))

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
        keeps_capitals = capitals and self.detailed_kinds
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
    coded = pc.dictionary_encode(cells)  # Most columns repeat their cells, and patterns are slow.
    numbers = pc.if_else(pc.match_substring_regex(coded.dictionary, PLAIN_NUMBER), coded.dictionary, None)
    values = pc.cast(numbers, pa.float64()).take(coded.indices).to_numpy(zero_copy_only=False).astype(np.float64)
    uncertain = pc.fill_null(pc.match_substring_regex(numbers, _UNCERTAIN_POINT).take(coded.indices), False)
    proven = pc.any(pc.match_substring_regex(numbers, _CERTAIN_POINT)).as_py()
    return values, uncertain.to_numpy(zero_copy_only=False), {"."} if proven else set()
