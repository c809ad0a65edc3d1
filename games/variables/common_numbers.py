"""What all players know about the numbers of a column."""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

type _Numbers = NDArray[np.float64]


@dataclass(frozen=True)
class CommonNumbers:
    """The facts about a numeric column that rest on at least five people. They include no frequency.

    All numbers count in the steps of the column; see `games.metadata.grid.Field.to_steps`.

    Arguments:
        frequent: the values that are far more frequent than their neighbours, such as 0 in a column of debts.
        bounds: the lower and the upper bound of the other values. It is empty if too few people have any.
        grid: the ascending values that most rows take, or their remainders if there is a `period`. It is empty if the
            column takes any value.
        period: the number of steps after which the grid repeats, or 0 if it does not.

    >>> months = CommonNumbers(grid=tuple(range(1, 13)), period=100)
    >>> months.value_at(months.position_of(np.array([200712.0])) + 1).tolist()
    [200801.0]
    """

    frequent: tuple[float, ...] = ()
    bounds: tuple[float, ...] = ()
    grid: tuple[float, ...] = ()
    period: int = 0

    def __post_init__(self) -> None:
        for name in ("frequent", "bounds", "grid"):
            object.__setattr__(self, name, tuple(map(float, getattr(self, name))))

    @property
    def is_list(self) -> bool:
        """Whether the column takes its values from a fixed list."""
        return bool(self.grid) and not self.period

    def is_on_grid(self, x: _Numbers) -> NDArray[np.bool_]:
        """Returns which values are points of the grid."""
        return np.isin(x % self.period if self.period else x, self.grid)

    def position_of(self, x: _Numbers) -> _Numbers:
        """Numbers the points of the grid consecutively. A value between two points gets a fractional position."""
        if not self.period:
            return np.interp(x, self.grid, np.arange(len(self.grid)))
        cycles, rest = np.divmod(x - self.grid[0], self.period)
        points = np.array([*self.grid, self.grid[0] + self.period])
        return np.asarray(cycles * len(self.grid) + np.interp(rest + self.grid[0], points, np.arange(len(points))))

    def value_at(self, positions: _Numbers) -> _Numbers:
        """Returns the points of the grid at whole positions."""
        cycles, rest = np.divmod(positions, len(self.grid))
        return np.asarray(cycles * self.period + np.take(self.grid, rest.astype(np.int64)))
