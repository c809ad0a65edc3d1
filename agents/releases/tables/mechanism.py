"""The stand-ins for the rows of a table under a privacy budget."""

from collections.abc import Sequence
from typing import Any, final

import numpy as np

from ....games import Batch, Privacy
from ....games.metadata.grid import Cells
from ....games.privacy import noise_multiplier
from ...models.protocol import Source
from ...models.trees.table import Table
from ...models.trees.training_rows import WeightedRows
from ..estimation.location import rows_to_locate
from ..task import Task
from .adaptive.histograms import declared_bounds
from .marginals import fewest_rows, private_rows
from .sources import sources_of


@final
class NoisyMarginals:
    """The `Mechanism` of tables, which draws rows from noisy marginals.

    Column histograms use 30 % of the budget, pairwise dependence scores 10 %, and contingency tables along their
    maximum spanning tree 60 %. Columns more than 20 positions apart are not paired. The bins come from the declared
    schema. A histogram's counts get noise with the standard deviation σ√(columns / 0.3) for the noise multiplier σ, and
    nothing is released if that exceeds a quarter of the rows.

    An adaptive budget, which a column without bounds also gets, estimates the bins. With a label or a target, it then
    releases a histogram of each column, and one mean for each class or for each of two to five ranges of the target.
    From 4σ rows per column on, a Gaussian copula adds the correlations within these groups.
    """

    def __init__(self, task: Task, budget: Privacy) -> None:
        self._task = task
        self._budget = budget
        self._table = Table(task.space, task.label)
        fields = self._table.grid.fields
        self.rows_needed = fewest_rows(len(fields), budget)
        numeric = [field for field in fields if not field.categories]
        if budget.adaptive and not np.isfinite(list(map(declared_bounds, numeric))).all():
            self.rows_needed = max(self.rows_needed, rows_to_locate(noise_multiplier(budget.epsilon, budget.delta)))

    def measure(self, private: Sequence[Batch]) -> Any:
        """Returns the values and the states of the drawn cells."""
        grid = self._table.grid
        predicted = self._task.target or self._task.label
        target = -1 if predicted is None else grid.places[predicted].start
        cells = grid.cells(private)
        return list(private_rows(grid.fields, cells, self._task.rows, self._table.label, self._budget, target=target))

    def stand_ins(self, measured: Any, rng: np.random.Generator) -> list[Source]:
        """Returns the drawn cells as rows."""
        cells = Cells(*map(np.array, measured))
        return sources_of(self._table, WeightedRows(cells, np.ones(len(cells.values))), rng)
