"""Parses a column as numbers or dates, and infers the conventions that a single cell leaves open."""

import re
from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ...errors import DatasetCorrupt
from .columns import distinct_cells
from .dates import DAY_OR_MONTH_FIRST, NEARLY_ALL, days_of, parse_dates
from .number_cells import PLAIN_NUMBER, Spelled, decimals_of, is_gap, number_in_cell

_SAMPLE = 200  # the number of texts that are sampled before all are parsed
_FEW = 10  # up to this many distinct values, a column may hold categories

_REPEATED, _MOST_MARKS = 3, 5
"""How often a word must occur to mark missing values, and how many such words a column may have."""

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
        unit, pattern, date, capitals, placeholder: see `Column`.
    """

    values: NDArray[np.float64]
    decimals: int
    strange: Mapping[str, int] = field(default_factory=dict)
    unit: str = ""
    pattern: str = "{}"
    date: str | None = None
    capitals: bool = False
    placeholder: float | None = None

    @cached_property
    def present(self) -> NDArray[np.float64]:
        """The values that are not missing."""
        return self.values[~np.isnan(self.values)]

    @property
    def are_whole(self) -> bool:
        """Whether all values that are not missing are integers."""
        return bool((self.present == np.round(self.present)).all())


class NumberReader:
    """Parses one column as numbers or dates.

    Numbers in plain notation are parsed in one vectorised step. The distinct values of all other cells are `texts`,
    and each is parsed once.

    Arguments:
        column: the cells as a pandas series. Empty cells are missing values in this series.
        place: a function that returns the location of a row for error messages.
        decimal: the decimal separator, if the user specifies it.
        detailed_kinds: see `dataset_of`.
    """

    def __init__(
        self, column: Any, place: Callable[[int], str], decimal: str | None, *, detailed_kinds: bool = True
    ) -> None:
        if column.dtype.kind == "b" or column.dtype == "category":
            column = column.astype(object)
        self.column = column
        self.detailed_kinds = detailed_kinds
        self._place = place
        self._plain, marks = _plain_numbers(column, decimal)
        self._plain_count = np.count_nonzero(~np.isnan(self._plain))
        self._others = np.flatnonzero(column.notna().to_numpy() & np.isnan(self._plain))
        self._codes, self.texts = distinct_cells(column.iloc[self._others])
        self._counts = np.bincount(self._codes, minlength=len(self.texts))

        self._spelled = self._spelled_numbers()
        units: Counter[str] = Counter()
        for k, number in self._spelled.items():
            if number.unit:
                units[number.unit] += self._counts[k]
            if number.decimal and number.thousands is None:
                marks.add(number.decimal)
        self._decimal = decimal or _unanimous(marks)
        self._units = [unit for unit, _ in units.most_common()] or [""]
        self._numbers = [k for k, number in self._spelled.items() if number.unit in ("", self._units[0])]

    def has_long_codes(self) -> bool:
        """Returns whether the column contains integers that are written out in full and are too long for float64."""
        large = self.column[np.abs(self._plain) >= 2**53].tolist()
        large += [self.texts[k] for k, number in self._spelled.items() if abs(number.value) >= 2**53]
        return any(str(cell).isdecimal() for cell in large)

    def conventions(self) -> Conventions:
        """Returns the decimal separator and the order of day and month, as far as this column's cells reveal them."""
        if self._share >= NEARLY_ALL:
            return Conventions(self._decimal)
        form = _unanimous(self._dates) or ""
        return Conventions(None, form.startswith("%d") if any(map(form.startswith, DAY_OR_MONTH_FIRST)) else None)

    def numbers(self, table: Conventions, *, asked: bool = False) -> Numbers | None:
        """Returns the column as numbers or dates if nearly all its cells parse that way, and None otherwise.

        Arguments:
            table: the conventions of the table, which apply where this column is ambiguous.
            asked: whether the user requested a numeric kind, in which case a few numeric cells are enough.

        Raises:
            DatasetCorrupt: the numbers or dates are ambiguous, or have several units.
        """
        if self._share < NEARLY_ALL:
            if self._dates:
                return self._as_dates(table.day_first)
            self._require_one_unit()
            if not asked or self._share == 0:
                return None
        if self.column.dtype.kind == "M":
            return Numbers(self._plain, 0, date="%Y-%m-%d %H:%M:%S" if (self._plain % 1 > 0).any() else "%Y-%m-%d")
        decimal = self._decimal or table.decimal
        parsed = np.full(len(self.texts), np.nan)
        patterns = Counter({"{}": self._plain_count})
        for k in self._numbers:
            number = self._spelled[k]
            patterns[number.pattern] += self._counts[k]
            if number.thousands is None or number.decimal == decimal:
                parsed[k] = number.value
            elif decimal is None:
                raise self._unclear(
                    k, "it may have a decimal or a thousands separator; set the option decimal to '.' or ','"
                )
            else:
                parsed[k] = round(number.thousands)
        numbers = self._with_texts(parsed, unit=self._units[0], pattern=patterns.most_common(1)[0][0])
        return replace(numbers, decimals=decimals_of(numbers.values))

    def _spelled_numbers(self) -> dict[int, Spelled]:
        """Parses `texts`, unless a sample shows that they are not numeric, and returns the numbers by their index.

        The date 05JAN2023 is no number with a unit, and neither is the code 1a in a column that also has 1 or 1b.
        """
        sample = self.texts[:: max(len(self.texts) // _SAMPLE, 1)]
        if sum(is_gap(text) or number_in_cell(text) is not None for text in sample) < len(sample) / 2:
            return {}
        spelled = {k: number for k, text in enumerate(self.texts) if (number := number_in_cell(text))}
        if not self.detailed_kinds:
            return spelled
        spelled = {k: number for k, number in spelled.items() if not _MONTH.fullmatch(number.unit)}
        if not self._plain_count and len({number.pattern for number in spelled.values()}) == 1:
            return spelled
        letters = _UNIT_LETTERS if self._count_plain_values() + len(spelled) > _FEW else ()
        return {k: one for k, one in spelled.items() if one.unit in letters or not _LETTER.fullmatch(one.pattern)}

    def _count_plain_values(self) -> int:
        return len(np.unique(self._plain[~np.isnan(self._plain)])) if self.texts else 0

    @cached_property
    def _weights(self) -> NDArray[np.int64]:
        """The number of cells with each of `texts`, or 0 if the text marks a missing value.

        Among many distinct numbers or dates, a few repeated words such as `N` are such marks too.
        """
        weights = np.where([is_gap(text) for text in self.texts], 0, self._counts)
        others = (k for k in np.flatnonzero(weights).tolist() if k not in self._spelled)
        words = [k for k in others if not re.search(r"\d", str(self.texts[k]))]
        if self.detailed_kinds and self._count_plain_values() + np.count_nonzero(weights) - len(words) > _FEW:
            frequent = sorted(words, key=lambda k: -weights[k])[:_MOST_MARKS]
            weights[[k for k in frequent if weights[k] >= _REPEATED]] = 0
        return weights

    @cached_property
    def _share(self) -> float:
        """The fraction of the column's non-missing cells that are numbers; 0 if the column has codes such as 0303."""
        numbers = self._plain_count + self._counts[self._numbers].sum()
        if not numbers or any(isinstance(text, str) and _CODE.fullmatch(text) for text in self.texts):
            return 0.0
        return float(numbers / (self._plain_count + self._weights.sum()))

    @cached_property
    def _dates(self) -> dict[str, NDArray[np.float64]]:
        """The result of `parse_dates` for `texts`; empty if any cell is a plain number."""
        if self._plain_count or not self._weights.any():
            return {}
        return parse_dates(self.texts, self._weights, str(self.column.name), detailed_kinds=self.detailed_kinds)

    def _as_dates(self, day_first: bool | None) -> Numbers:
        (form, days), *month_first = self._dates.items()
        if month_first and not np.array_equal(days, month_first[0][1], equal_nan=True):
            if day_first not in (True, False):
                raise self._unclear(
                    int((np.isfinite(days) & (days != month_first[0][1])).argmax()),
                    "it is unclear whether the day or month comes first; set the option day_first to true or false",
                )
            if not day_first:
                form, days = month_first[0]
        capitals = "%b" in form.lower() and str(self.texts[np.isfinite(days).argmax()]).isupper()
        return self._with_texts(days, date=form, capitals=capitals and self.detailed_kinds)

    def _with_texts(self, parsed: NDArray[np.float64], **form: Any) -> Numbers:
        """Returns the whole column, given the value of each of `texts`."""
        values = self._plain.copy()
        values[self._others] = parsed[self._codes]
        failed = [k for k in np.flatnonzero(np.isnan(parsed)) if self.texts[k] != ""]
        return Numbers(values, 0, {str(self.texts[k]): int(self._counts[k]) for k in failed}, **form)

    def _require_one_unit(self) -> None:
        """Refuses numbers in mixed units, such as 180 cm and 1.8 m, which would become categories."""
        with_unit = sum(" " in number.pattern for number in self._spelled.values())
        if with_unit > _FEW and with_unit >= NEARLY_ALL * len(self.texts) and 1 < len(self._units) < with_unit / 4:
            raise self._unclear(
                next(k for k, number in self._spelled.items() if number.unit == self._units[1]),
                f"other cells are in {self._units[0]}; write all in one unit, or leave the column out with the option "
                "drop",
            )

    def _unclear(self, k: int, why: str) -> DatasetCorrupt:
        row = self._others[self._codes == k][0]
        return DatasetCorrupt(f"{self._place(row)}: {self.column.name} is {self.texts[k]!r}, and {why}")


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


def _plain_numbers(column: Any, decimal: str | None) -> tuple[NDArray[np.float64], set[str]]:
    """Returns the cells that are typed or hold a plain number such as `-1.5`, with NaN for all others.

    Times and durations become days. The second result is `{"."}` if a cell proves that the point is the decimal
    separator. A number such as `1.234` is plain only if this is certain.
    """
    import pyarrow as pa
    import pyarrow.compute as pc

    if column.dtype.kind == "M":
        return days_of(column), set()
    if column.dtype.kind == "m":
        return column.to_numpy(na_value=np.timedelta64("NaT", "s")) / np.timedelta64(1, "D"), set()
    if column.dtype.kind in "iuf":
        return column.to_numpy(np.float64, na_value=np.nan), set()
    try:
        cells = pa.table({"cells": pa.array(column, pa.string(), from_pandas=True)})["cells"]
    except pa.ArrowInvalid, pa.ArrowTypeError, TypeError:  # Some cells are not strings.
        return np.full(len(column), np.nan), set()
    coded = pc.dictionary_encode(cells.combine_chunks())  # Most columns repeat their cells, and patterns are slow.
    texts = coded.dictionary
    numbers = pc.if_else(pc.match_substring_regex(texts, PLAIN_NUMBER), texts, None)
    is_proven = pc.any(pc.match_substring_regex(numbers, _CERTAIN_POINT)).as_py()
    if decimal == "," or not is_proven or pc.any(pc.match_substring(texts, ",")).as_py():
        numbers = pc.if_else(pc.match_substring_regex(numbers, _UNCERTAIN_POINT), None, numbers)
    values = numbers.cast(pa.float64()).take(coded.indices).to_numpy(zero_copy_only=False)
    return values, {"."} if is_proven else set()
