"""The columns of a table with its label and its declared rules, and the fit of a chain of trees to its rows."""

from typing import final

import numpy as np

from ....games import Batch, Space
from ....games.data.preprocessing.schemas.allowed import mended
from ....games.data.preprocessing.schemas.declared_rules import DeclaredRules
from ....games.metadata.grid import PRESENT, UNKNOWN, Cells, Grid
from ..protocol import Indices
from . import inference
from .chain import Chain
from .fitting import Rules, fit_chain
from .training_rows import WeightedRows, counted_row, effective_row


@final
class Table:
    """The variables of a space as columns.

    Attributes:
        grid: the converter between batches and cells.
        label: the position of the class column, or −1.
        rules: the rules that the schema declares.
    """

    def __init__(self, space: Space, label: str | None = None) -> None:
        self.grid = Grid(space)
        self.label = -1 if label is None else self.grid.places[label].start
        self.rules = DeclaredRules(self.grid.fields)

    def fit(
        self,
        rows: WeightedRows,
        own: int,
        rng: np.random.Generator,
        *,
        leaf: float,
        effect_scale: float,
        clustered: bool,
        rules: Rules = "exact",
        people: Indices | None = None,
        previous: Chain | None = None,
    ) -> Chain:
        """Fits a chain; see `fit_chain` for the options.

        Arguments:
            own: the number of the player's own rows, which come first.
            leaf: the least size of a leaf, in such rows.
            previous: an earlier chain, which imputes the unknown cells.
        """
        weights = rows.weights
        own_row = max(float(weights[:own].mean()) if own else 0.0, effective_row(weights))
        one_row = counted_row(weights, own)
        return fit_chain(
            self.grid.fields,
            rows.cells,
            self._imputed(rows.cells, previous, rng),
            weights / one_row,
            real=own,
            label=self.label,
            leaf=leaf * own_row / one_row,
            rows=weights.sum() / own_row,
            declared=self.rules,
            rng=rng,
            effect_scale=effect_scale,
            clustered=clustered,
            detected=rules,
            people=people,
        )

    def within_rules(self, cells: Cells, rng: np.random.Generator, ranks: Indices | None = None) -> Cells:
        """Mends the rows that break a declared rule, and replaces those that cannot be mended by others.

        Arguments:
            ranks: the order, from 1, in which the columns keep their values. A column of the rank 0 never changes.

        Raises:
            ConditionError: no row can be mended.
        """
        if not self.rules:
            return cells
        if ranks is None:
            ranks = np.arange(1, len(self.grid.fields) + 1)
        cells = mended(self.rules, cells, ranks, rng)
        broken = self.rules.broken(cells)
        is_left = np.asarray(broken.any(axis=0))
        if not is_left.any():
            return cells
        if is_left.all():
            rule = self.rules.clauses[int(broken[:, 0].argmax())].text
            raise inference.ConditionError(f"the model finds no row that keeps {rule!r} and the other rules")
        others = rng.choice(np.flatnonzero(~is_left), len(is_left))
        return cells.select(np.where(is_left, others, np.arange(len(is_left))))

    def rows_within_rules(self, rows: Batch, rng: np.random.Generator) -> Batch:
        """Applies `within_rules` to complete rows. They are returned as they are if they keep the rules."""
        cells = self.grid.cells([rows])
        return self.grid.batch(self.within_rules(cells, rng)) if self.rules.broken(cells).any() else rows

    def _imputed(self, cells: Cells, previous: Chain | None, rng: np.random.Generator) -> Cells:
        """Returns the training rows with their unknown cells imputed.

        The cells are sampled from the previously fitted model. If there is no such model, or it has never seen one of
        the columns, each unknown cell is copied from a random known cell of its column.
        """
        unknown = cells.states == UNKNOWN
        columns = [int(j) for j in np.flatnonzero(unknown.any(axis=0) & ~unknown.all(axis=0)) if j != self.label]
        if columns and previous is not None and all(previous.codings[j].known for j in columns):
            return inference.complete(previous, self.rules, cells, rng, quick=True)
        values = cells.values.copy()
        states = np.where(unknown, PRESENT, cells.states)
        for j in columns:
            donors = rng.choice(np.flatnonzero(~unknown[:, j]), unknown[:, j].sum())
            values[unknown[:, j], j] = cells.values[donors, j]
            states[unknown[:, j], j] = cells.states[donors, j]
        return Cells(values, states)
