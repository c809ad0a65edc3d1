"""The metadata of a table's column, which converts the values of a variable back to cells.

A "word" is a category label, and a "gap" is a missing value. `games.data` creates columns when it reads a table.
"""

from collections.abc import Iterable, Mapping
from dataclasses import asdict, dataclass, field, replace
from typing import Any

import numpy as np
from numpy.typing import ArrayLike, NDArray

from ..variables.variable import Units, Variable
from .dates import date_text, is_in_utc

_EXACT_DIGITS = 15  # float64 represents every whole number of this length
_LARGEST_LOGARITHM = 700.0  # keeps exp() within the range of float64
_OPTIONAL = ("dtype", "constant", "capitals", "source_dtype", "placeholder")  # stored only if they are set


@dataclass(frozen=True)
class Column:
    """The metadata of a column of a user's table. It contains no rows, and can be stored with a trained model.

    Arguments:
        name: the name of the column in the table.
        variable: the name of its variable; None if the column is not modelled.
        kind: the kind of the variable. If the column is not modelled, this is the reason instead: `player` (the column
            names the owner of each row), `identifier`, `empty` or `dropped`.
        words: the category labels, in the order of their codes.
        mean, deviation: the scaling of a real-valued variable. The variable's value is (number - mean) / deviation.
        unit: the unit before or after each number, such as `kg`; empty if there is none.
        decimals: the number of decimal places; None for non-numeric categories.
        date: the format of dates and times, as for `datetime.strftime`. Dates are represented as days since 1970.
        gaps: the number of missing values.
        note: a sentence that describes how the column was interpreted.
        pattern: the format of a number with its unit, such as `{} kg`.
        least: the lower bound of the numbers. It is 0 if the column has no negative number, as for ages.
        offset: the constant that is added before a log transform; None if there is no such transform. If there is one,
            `mean` and `deviation` refer to the logarithms.
        most: the upper bound of the numbers; None unless a schema declares it.
        public: whether a reviewed schema declares the column, so that none of this metadata comes from the rows.
        gap_variable: the variable that indicates missing cells; None if missing values are not modelled.
        gap_texts: the texts that stand for missing values, such as `<5`. Each has its own category in `gap_variable`.
        dtype: the data type that is restored in Parquet files and workbooks, such as `boolean`; see `stored_types`.
        constant: the value of a constant numeric column, as text; empty if the column has several values.
        capitals: whether the names of months are written in capital letters.
        source_dtype: the pandas data type of the column in a frame or a Parquet file. It affects no variable;
            see `stored_types`.
        placeholder: the number that stands for a missing value in the table, such as -999; None if there is none.

    >>> fever = Column("fever", "fever", "real", mean=38.0, deviation=0.5, decimals=1)
    >>> fever.cells([0.0, 1.23, 2.0], missing=[False, False, True])
    [38.0, 38.6, None]
    >>> Column("illness", "illness", "categorical", words=("cold", "flu")).cells([1, 0])
    ['flu', 'cold']
    """

    name: str
    variable: str | None
    kind: str
    words: tuple[str, ...] = ()
    mean: float = 0.0
    deviation: float = 1.0
    unit: str = ""
    decimals: int | None = None
    date: str | None = None
    gaps: int = 0
    note: str = ""
    pattern: str = "{}"
    least: float | None = None
    offset: float | None = None
    most: float | None = None
    public: bool = False
    gap_variable: str | None = None
    gap_texts: tuple[str, ...] = ()
    dtype: str = ""
    constant: str = ""
    capitals: bool = False
    source_dtype: str = field(default="", kw_only=True, repr=False, compare=False)
    placeholder: float | None = field(default=None, kw_only=True, repr=False)

    def numbers(self, values: ArrayLike) -> NDArray[np.float64]:
        """Converts values of a numeric variable to the table's scale, bounds and decimal places, `[n]`."""
        numbers = np.asarray(values, np.float64)
        if self.kind == "real":
            numbers = self._unscaled(numbers)
        if self.least is not None:
            numbers = np.clip(numbers, self.least, self.most)
        return numbers if self.decimals is None or self.date is not None else numbers.round(self.decimals)

    def too_low(self, values: ArrayLike) -> float:
        """Returns the fraction of values that lie below the column's lower bound `least`.

        The method `numbers` replaces these values with the bound. The result is 0 if a schema declares the bounds.
        """
        if self.kind != "real" or self.least is None or self.most is not None:
            return 0.0
        rounding = 1e-9 * max(self.deviation, 1.0)  # an exact 0 does not survive standardising
        return float((self._unscaled(np.asarray(values, np.float64)) < self.least - rounding).mean())

    def _unscaled(self, values: NDArray[np.float64]) -> NDArray[np.float64]:
        numbers = values * (0.0 if self.constant else self.deviation) + self.mean
        return numbers if self.offset is None else np.exp(np.minimum(numbers, _LARGEST_LOGARITHM)) - self.offset

    def cells(self, values: ArrayLike, missing: ArrayLike | None = None) -> list[Any]:
        """Converts values of the variable to cells in the format of the table.

        Arguments:
            values: the values as they are stored in a batch, `[n]`.
            missing: a mask of the missing values, `[n]`. These cells become None.

        Returns:
            A list with one cell per value. The cells are category labels, integers, numbers rounded to the column's
            decimal places, or texts with a unit or a date.
        """
        values = np.asarray(values)
        gaps = [False] * len(values) if missing is None else np.asarray(missing, bool).tolist()
        if self.kind == "categorical":
            words = [word if self.decimals is None else self._cell(_exact(word)) for word in self.words]
            # A column with one category has a variable with two. Without an indicator, the second means empty.
            words += words if len(words) == 1 and (self.gap_variable or not self.gaps) else [None] * 2
            return [None if gap else words[k] for k, gap in zip(values.tolist(), gaps, strict=True)]
        numbers = (self.numbers(values) if self.kind == "real" or self.most is not None else values).tolist()
        return [None if gap else self._cell(number) for number, gap in zip(numbers, gaps, strict=True)]

    def _cell(self, number: float) -> Any:
        if self.date is not None:
            text = date_text(number, self.date)
            return text.upper() if self.capitals else text
        if self.constant and self.decimals and self.pattern == "{}":
            return self.mean if self.kind == "real" else number
        # Without decimal places, `round` returns an integer.
        rounded = number if self.decimals is None else round(number, self.decimals or None)
        if self.pattern == "{}":
            return rounded
        return self.pattern.format(rounded if self.decimals is None else f"{rounded:.{self.decimals}f}")

    def as_json(self) -> dict[str, Any]:
        """Returns the fields as a dictionary that can be written to JSON."""
        plain = {**asdict(self), "words": list(self.words), "note": str(self.note)}
        if self.public:  # A single missing cell can change the type of a column.
            del plain["source_dtype"]
        if self.most is None and not self.public:
            del plain["most"], plain["public"]
        if self.gap_variable is None:
            del plain["gap_variable"], plain["gap_texts"]
        return {key: value for key, value in plain.items() if value or key not in _OPTIONAL}

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> Column:
        """Builds a column from the result of `as_json`."""
        return cls(**{**stored, "words": tuple(stored["words"]), "gap_texts": tuple(stored.get("gap_texts", ()))})


def _exact(word: str) -> float:
    """Returns the number that a category label stands for. Whole numbers keep all their digits."""
    return int(word) if len(word) > _EXACT_DIGITS and word.lstrip("-").isdecimal() else float(word)


def column_of(variable: Variable, columns: Iterable[Column]) -> Column:
    """Returns the column of a variable. One without a column keeps its name, and its categories are numbered."""
    for column in columns:
        if column.variable == variable.name:
            return column
    words = tuple(map(str, range(variable.categories or 0)))
    return Column(variable.name, variable.name, variable.kind, words, decimals=0)


def has_plain_numbers(column: Column) -> bool:
    """Returns whether the numbers of a numeric column have no unit, and stand for neither dates nor durations."""
    return column.date is None and column.pattern == "{}" and not column.dtype.startswith("duration")


def zone_of(column: Column) -> str:
    """Returns the time zone whose local times a column holds, or an empty string if that is unknown."""
    if column.dtype.startswith("datetime["):
        return column.dtype.removeprefix("datetime[").removesuffix("]")
    return "UTC" if is_in_utc(column.date) else ""


def on_scale(column: Column, numbers: Any) -> Any:
    """Converts numbers in the unit of the table to the values of a column's variable."""
    if column.offset is not None:
        numbers = np.log(numbers + column.offset)
    return (numbers - column.mean) / column.deviation


def with_units(variable: Variable, column: Column) -> Variable:
    """Returns a copy of a numeric variable that records the resolution, scale and bounds of its column as `Units`.

    Other variables are returned unchanged.
    """
    if variable.kind not in ("real", "count"):
        return variable
    exact = column.date is not None or ((column.decimals or 0) <= 9 and column.offset is None)
    step = resolution(column) if exact else 0.0

    def scaled(bound: float | None) -> float | None:
        if bound is None or (column.offset is not None and column.most is None):
            return None
        return float(on_scale(column, bound))

    unit = "date" if column.date else column.unit
    return replace(
        variable, units=Units(step, column.mean, column.deviation, unit, scaled(column.least), scaled(column.most))
    )


def resolution(column: Column) -> float:
    """Returns the smallest difference between two numbers of a column. For dates, it is in days."""
    if column.date is None:
        return float(10.0 ** -(column.decimals or 0))
    return 1 / 86_400 if any(part in column.date for part in ("%S", "%T")) else 1 / 1440 if "%M" in column.date else 1.0
