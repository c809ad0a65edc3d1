"""The columns of a user's table: what each became, and the way back from variables to its cells."""

from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass
from datetime import datetime, timedelta
from typing import Any

import numpy as np
from numpy.typing import ArrayLike, NDArray

from ..space import Batch, Space, SpaceError

_EPOCH = datetime(1970, 1, 1)
_MOST_DAYS = (datetime.max - _EPOCH).days
_LEAST_DAYS = (datetime.min - _EPOCH).days + 1
_LARGEST_LOGARITHM = 700.0  # of numbers that float64 holds
_MEANINGS = {"binary": "0 or 1", "count": "counts", "real": "real values"}


@dataclass(frozen=True)
class Column:
    """A column of a user's table. It holds no row, and can be stored beside what was learned from the table.

    Arguments:
        name: as in the table.
        variable: what it is called as a variable; None if it is none.
        kind: of the variable. Where there is none, why: `player` (it says whose row it is), `identifier`, `empty` or
            `dropped`.
        words: the categories, in the order of their numbers.
        mean, deviation: a real variable is (number - mean) / deviation.
        unit: what stands before or after each number, such as `kg`; empty for nothing.
        decimals: digits after the point. None for words, which are no numbers.
        date: the format of dates and times, as for `datetime.strftime`; their numbers are days since 1970.
        gaps: how many cells lack a value.
        note: what was made of it, in a sentence.
        pattern: how a number and its unit are written.
        least: what no number is below; 0 where the table has no negative one, such as an age.
        offset: added to the numbers before their logarithm is taken, which is then what mean and deviation are of; None
            where it is not taken.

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

    def numbers(self, values: ArrayLike) -> NDArray[np.float64]:
        """Values of a variable that is no category as numbers of the table, `[n]`, with the column's digits."""
        numbers = np.asarray(values, np.float64)
        if self.kind == "real":
            numbers = self._unscaled(numbers)
        if self.least is not None:
            numbers = np.maximum(numbers, self.least)
        return numbers if self.decimals is None or self.date is not None else numbers.round(self.decimals)

    def too_low(self, values: ArrayLike) -> float:
        """The share of values that stand for numbers below `least`, which then become that."""
        if self.kind != "real" or self.least is None:
            return 0.0
        return float((self._unscaled(np.asarray(values, np.float64)) < self.least).mean())

    def _unscaled(self, values: NDArray[np.float64]) -> NDArray[np.float64]:
        numbers = values * self.deviation + self.mean
        return numbers if self.offset is None else np.exp(np.minimum(numbers, _LARGEST_LOGARITHM)) - self.offset

    def cells(self, values: ArrayLike, missing: ArrayLike | None = None) -> list[Any]:
        """Values of the variable as the table writes them.

        Arguments:
            values: `[n]`, as a batch has them.
            missing: `[n]`, where there is none; these cells are None.

        Returns:
            Words, whole numbers, numbers with the column's digits, or texts with its unit or date.
        """
        values = np.asarray(values)
        gaps = [False] * len(values) if missing is None else np.asarray(missing, bool).tolist()
        if self.kind == "categorical":
            words = [self._cell(float(word)) if self.decimals is not None else word for word in self.words]
            words += [None] * 2  # a single category is one of two
            return [None if gap else words[k] for k, gap in zip(values.tolist(), gaps, strict=True)]
        numbers = (self.numbers(values) if self.kind == "real" else values).tolist()
        return [None if gap else self._cell(number) for number, gap in zip(numbers, gaps, strict=True)]

    def _cell(self, number: float) -> Any:
        if self.date is not None:
            return (_EPOCH + timedelta(days=min(max(number, _LEAST_DAYS), _MOST_DAYS))).strftime(self.date)
        # Without digits after the point a number is a whole one.
        rounded = number if self.decimals is None else round(number, self.decimals or None)
        if self.pattern == "{}":
            return rounded
        return self.pattern.format(rounded if self.decimals is None else f"{rounded:.{self.decimals}f}")

    def as_json(self) -> dict[str, Any]:
        """Plain values, for a JSON file."""
        return {**asdict(self), "words": list(self.words)}

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> "Column":
        """What `as_json` gave."""
        return cls(**{**stored, "words": tuple(stored["words"])})


def table_of(columns: Sequence[Column], batch: Batch, gaps: NDArray[np.bool_] | None = None) -> Any:
    """The rows of a batch as a pandas frame, in the columns and words of a user's table.

    Arguments:
        columns: of the table; those that are no variable of the batch are left out.
        batch: the rows. Variables that are no column keep their names and values.
        gaps: `[n, variables]`, which values are missing; None for none.

    Raises:
        SpaceError: a variable that is no column holds more than one value a row.
    """
    import pandas as pd

    names = batch.space.names
    in_table = {column.variable for column in columns}
    for variable in batch.space:
        if variable.name not in in_table and variable.shape:
            raise SpaceError(f"variable {variable.name!r} has shape {variable.shape}, expected one value a row")
    lacking = {name: None if gaps is None else gaps[:, k] for k, name in enumerate(names)}
    cells = {
        column.name: column.cells(batch[column.variable], lacking[column.variable])
        for column in columns
        if column.variable in names
    }
    cells |= {name: batch[name].tolist() for name in names if name not in in_table}
    return pd.DataFrame(cells)


@dataclass(frozen=True)
class ColumnView:
    """A column in words.

    Arguments:
        column: its name.
        kind: that of its variable, or `date`; why it is none where it was left out.
        unit: of its numbers.
        gaps: how many cells lack a value.
        meaning: what was made of it.
    """

    column: str
    kind: str
    unit: str
    gaps: int
    meaning: str


def column_views(columns: Sequence[Column], space: Space, notes: Sequence[str] = ()) -> list[ColumnView]:
    """What was made of each column of a table, in its order, and of each variable that is no column.

    One of `notes` that begins with the name of a variable is about it.
    """
    views = [
        ColumnView(c.name, "date" if c.date else c.kind, c.unit, c.gaps, meaning=c.note.removeprefix(f"{c.name}: "))
        for c in columns
    ]
    in_table = {column.variable for column in columns}
    meanings = {name: text for name, colon, text in (note.partition(": ") for note in notes) if colon}
    for v in space:
        if v.name not in in_table:
            values = f"{v.categories} categories" if v.kind == "categorical" else _MEANINGS[v.kind]
            each = f", {'×'.join(map(str, v.shape))} a row" if v.shape else ""
            views.append(ColumnView(v.name, v.kind, unit="", gaps=0, meaning=meanings.get(v.name) or values + each))
    return views
