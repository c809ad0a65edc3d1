"""A table as two matrices: the value of each cell, and its state, which says whether the value is missing.

Rules between columns and tree models use this form.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple, final

import numpy as np
from numpy.typing import NDArray

from ..checks.model_space import require_known
from ..space import Batch, Space
from ..variables.variable import Units, Variable

PRESENT, UNKNOWN, EMPTY = 0, 1, 2
"""The state codes of a table cell. They are also the categories of a missing-value indicator.

`EMPTY` and the higher codes, which stand for texts such as `<5`, are part of the data. `UNKNOWN` is not data. It means
that the player lacks the column, so nothing is known about the cell.
"""


class Cells(NamedTuple):
    """The cells of n table rows. Each cell has a value and a state, which says whether the value is missing.

    Arguments:
        values: the value of each cell, `[n, columns]`. If a column has a resolution, its values are stored as whole
            multiples of that resolution.
        states: the state code of each cell, `[n, columns]`. A value is data only where its state is `PRESENT`.
    """

    values: NDArray[np.float64]
    states: NDArray[np.int64]

    def select(self, rows: Any) -> Cells:
        """Returns a copy of some rows."""
        return Cells(self.values[rows], self.states[rows])


@dataclass(frozen=True)
class Field:
    """One column of the `Cells` matrices. An array-valued variable has one column for each of its elements.

    Arguments:
        variable: the variable that the column belongs to.
        gap: the variable that marks the missing values of `variable`, or None if there is no such variable.
    """

    variable: Variable
    gap: Variable | None

    @property
    def categories(self) -> int:
        """The number of categories of the column, or 0 for a numeric column."""
        return 2 if self.variable.kind == "binary" else self.variable.categories or 0

    @property
    def gap_states(self) -> int:
        """The number of kinds of missing value that this column can hold, such as an empty cell or the text `<5`.

        Each kind has its own code in `Cells.states`. These codes start at `EMPTY`.
        """
        return 0 if self.gap is None else (self.gap.categories or EMPTY) - EMPTY

    @property
    def units(self) -> Units:
        """The scale and resolution that relate the column's values to the numbers in the user's table."""
        return self.variable.units or Units(step=1.0 if self.variable.kind == "count" else 0.0)

    @property
    def stepped(self) -> bool:
        """Whether the column is stored as whole numbers, which are category codes or multiples of a resolution."""
        return bool(self.categories or self.units.step)

    def to_steps(self, values: Any) -> NDArray[np.float64]:
        """Converts values of the variable to multiples of its resolution, if it has one."""
        units, numbers = self.units, np.asarray(values, np.float64)
        if self.categories or not units.step:
            return numbers
        with np.errstate(over="ignore"):  # A warning would depend on a single private row.
            return np.round((numbers * units.deviation + units.mean) / units.step)

    def from_steps(self, values: NDArray[np.float64]) -> NDArray[Any]:
        """Inverts `to_steps`, and clips the result to the bounds of the variable."""
        units, variable = self.units, self.variable
        if units.step and not self.categories:
            values = (values * units.step - units.mean) / units.deviation
        values = np.clip(values, *variable.bounds)
        return values if variable.kind == "real" else np.minimum(values.round(), 2.0**62).astype(variable.dtype)


@final
class Grid:
    """A converter between batches and the `Cells` matrices of a table. A batch may have only some of the variables."""

    def __init__(self, space: Space) -> None:
        self.space = space
        gaps = {v.gap_of: v for v in space if v.gap_of in space}
        self.fields: list[Field] = []
        self.places: dict[str, slice] = {}
        for variable in space:
            if variable.gap_of not in space:
                self.places[variable.name] = slice(len(self.fields), len(self.fields) + variable.size)
                self.fields += [Field(variable, gaps.get(variable.name))] * variable.size

    def cells(self, batches: Sequence[Batch]) -> Cells:
        """Converts the rows of all batches to one `Cells` object.

        If a batch lacks a column, its cells in that column get the state `UNKNOWN`.

        Raises:
            SpaceError: a batch has a variable that the space lacks.
        """
        shape = sum(map(len, batches)), len(self.fields)
        values, states, start = np.zeros(shape, order="F"), np.full(shape, UNKNOWN, order="F"), 0
        for batch in batches:
            rows, arrays = slice(start, start := start + len(batch)), batch.arrays
            require_known(self.space, batch)
            for name, place in self.places.items():
                if name in arrays:
                    values[rows, place] = arrays[name].reshape(-1, place.stop - place.start)
                    states[rows, place] = PRESENT
                if (gap := self.fields[place.start].gap) is not None and gap.name in arrays:
                    given = arrays[gap.name]
                    states[rows, place.start] = given if name in arrays else np.maximum(given, UNKNOWN)
        for place in self.places.values():
            values[:, place] = self.fields[place.start].to_steps(values[:, place])
        return Cells(values, states)

    def batch(self, cells: Cells) -> Batch:
        """Converts cells to a batch that has all variables of the space.

        A cell that is marked as missing keeps its entry in `cells.values`, such as an imputed value. The mark is stored
        in the column's missing-value indicator, if the column has one.
        """
        arrays = {}
        for name, place in self.places.items():
            field = self.fields[place.start]
            arrays[name] = field.from_steps(cells.values[:, place]).reshape(-1, *field.variable.shape)
            if field.gap is not None:
                arrays[field.gap.name] = cells.states[:, place.start]
        return self.space.batch(arrays)
