"""Rows in the precision of an encoding, as columns from which single rows can be selected without decoding them.

In `encoding.py`, all rows of a message share the grid of `compact-8`. Here each row keeps the grid of its owner, so
that rows of many owners can be forwarded together without being rounded again.
"""

from collections.abc import Mapping
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from ...topology._support.values.arrays import Array
from ..space import Batch, Space
from ..variables.variable import BatchError, Variable
from .byte_grid import ByteGrid
from .encoding import Encoding
from .rounding import round_rows

type Columns = Mapping[str, NDArray[Any]]

_REAL_TYPES = {"compact": "f8", "compact-32": "f4", "compact-16": "f2", "compact-8": "u1"}

_MARGIN = 0.25
"""The share of a sample's range by which a grid extends beyond it on each side."""


@final
class RowCodec:
    """Converts between batches and columns `[n, width]`. With a compact encoding, binary variables share one column.

    Attributes:
        gridded: the g variables whose values are levels of a grid. Grids are given by their ends, `[g, 2]`.
    """

    def __init__(self, space: Space, encoding: Encoding) -> None:
        self._space = space
        self._encoding = encoding
        self._binary = [v for v in space if v.kind == "binary" and encoding != "plain"]
        self._numeric = {self.column_of(v.name): v for v in space if v not in self._binary}
        self.gridded = [v for v in space if v.kind == "real" and encoding == "compact-8"]

    def column_of(self, name: str) -> str:
        """Returns the name of the column that holds a variable which is not binary."""
        return f"values.{self._space.names.index(name)}"

    def grids_for(self, sample: Batch) -> Array:
        """Returns grids for rows like those of a sample. Values beyond them will be clipped."""
        return np.array([_grid_ends(v, sample[v.name]) for v in self.gridded]).reshape(-1, 2)

    def encode(self, rows: Batch, grids: Array, rng: np.random.Generator) -> Columns:
        """Rounds rows stochastically, and returns their columns."""
        if not self.gridded:
            rows = round_rows(rows, self._encoding, rng)
        values: dict[str, NDArray[Any]] = {v.name: rows[v.name].reshape(len(rows), v.size) for v in self._space}
        for variable, (low, high) in zip(self.gridded, grids, strict=True):
            grid = ByteGrid(variable, low, high)
            rounded = grid.rounded(values[variable.name].clip(low, high), rng)
            values[variable.name] = grid.codes(rounded).reshape(rounded.shape)
        columns = {key: values[v.name].astype(self._dtype(v, values[v.name])) for key, v in self._numeric.items()}
        if self._binary:
            columns["bits"] = np.packbits(np.hstack([values[v.name] for v in self._binary]), axis=1)
        return columns

    def decode(self, columns: Columns, grids: Array) -> Batch:
        """Returns the rows of valid columns, given the grids of each row, `[n, g, 2]`."""
        values = {v.name: columns[key] for key, v in self._numeric.items()}
        for k, variable in enumerate(self.gridded):
            low, high = np.split(grids[:, k], 2, axis=1)
            values[variable.name] = low + (high - low) * (values[variable.name] / 255)
        for variable in self._space:
            if variable.low is not None or variable.high is not None:  # A short float may lie beyond a bound.
                values[variable.name] = values[variable.name].astype(np.float64).clip(*variable.bounds)
        if self._binary:
            ends = np.cumsum([v.size for v in self._binary])
            bits = np.split(np.unpackbits(columns["bits"], axis=1), ends, axis=1)
            values |= {v.name: part for v, part in zip(self._binary, bits, strict=False)}
        return self._space.batch({v.name: values[v.name].reshape(-1, *v.shape) for v in self._space})

    def checked(self, arrays: Columns, n: int) -> Columns:
        """Returns the columns of n rows from untrusted, finite arrays. Raises `BatchError` if they are invalid."""
        columns = {}
        for key, variable in self._numeric.items():
            values = arrays[key]
            is_count = variable.kind == "count" and self._encoding != "plain" and values.dtype.kind == "u"
            dtype = values.dtype if is_count else self._dtype(variable, values)
            columns[key] = require_array(values, dtype, (n, variable.size))
            if variable.kind != "real":
                variable.check(values.reshape(n, *variable.shape))
        if self._binary:
            width = (sum(v.size for v in self._binary) + 7) // 8
            columns["bits"] = require_array(arrays["bits"], np.uint8, (n, width))
        return columns

    def _dtype(self, variable: Variable, values: NDArray[Any]) -> np.dtype[Any]:
        if self._encoding == "plain":
            return variable.dtype
        if variable.kind == "real":
            return np.dtype(_REAL_TYPES[self._encoding])
        largest = values.max(initial=0) if variable.kind == "count" else variable.bounds[1]
        return np.min_scalar_type(int(largest))


def require_array(values: NDArray[Any], dtype: Any, shape: tuple[int, ...]) -> NDArray[Any]:
    """Returns an untrusted array if it has this type and shape, and raises `BatchError` otherwise."""
    if values.dtype != dtype or values.shape != shape:
        raise BatchError("shape", f"got {values.dtype} {values.shape}, expected {np.dtype(dtype)} {shape}")
    return values


def _grid_ends(variable: Variable, sample: Array) -> tuple[float, float]:
    grid = ByteGrid.of(variable, sample)
    if (grid.low, grid.high) in ((0, 1), (0, 255)):  # Pixels arrive exactly.
        return grid.low, grid.high
    margin = _MARGIN * (grid.high - grid.low)
    low = max(grid.low - margin, variable.bounds[0])
    if grid.low == 0:  # Zeros stay exact.
        low = 0.0
    return low, min(grid.high + margin, variable.bounds[1])
