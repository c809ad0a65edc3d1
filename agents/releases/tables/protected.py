"""The protected stand-ins for the rows of a table."""

import hashlib
from collections.abc import Sequence

import numpy as np

from ....games import Batch
from ....games.folds import first_rows
from ....games.metadata.grid import PRESENT, Cells
from ....games.space import groups_of
from ...models.protocol import Source
from ...models.trees.clustered.clustering import USUAL_LEAF
from ...models.trees.table import Table
from ...models.trees.training_rows import WeightedRows
from ..task import Task
from .people import people_rows
from .sources import sources_of
from .stand_ins import draw_stand_ins
from .withheld import filled, thinned, with_indicators, without_rare

_EFFECT_SCALE = 2.0
"""The label is regularised less than in a generator, because a model of the stand-ins regularises it again."""


def protected_table(task: Task, private: Sequence[Batch]) -> list[Source]:
    """Returns stand-ins from a smooth chain of trees, which has no value that fewer than five people of the game have.

    The fewer people a class has for its columns, the fewer stand-ins it gets. This weakens membership inference, but
    guarantees no ε. A class or a player with fewer than five people gets none.
    """
    table = Table(task.space, task.label)
    cells = table.grid.cells(private)
    groups = groups_of(private)
    people = np.arange(len(cells.values)) if groups is None else first_rows(groups)
    rng = np.random.default_rng(_digest_of(cells))
    chosen = people_rows(cells, people, table.label, rng)
    if chosen is None:
        return []

    rows = WeightedRows(without_rare(table, chosen.rows.cells, chosen.people), chosen.rows.weights)
    leaf = USUAL_LEAF * len(rows) / chosen.effective_people
    chain = with_indicators(table, rows.cells).fit(
        rows, len(rows), rng, leaf=leaf, effect_scale=_EFFECT_SCALE, clustered=True, people=chosen.people
    )
    chain = thinned(table, chain, rows.cells, chosen.people, rng)
    stand_ins = draw_stand_ins(table, chain, chosen._replace(rows=rows), rng)
    return sources_of(table, WeightedRows(filled(table, chain, stand_ins.cells, rng), stand_ins.weights), rng)


def _digest_of(cells: Cells) -> int:
    """Returns the seed of the stand-ins. It depends on the rows alone, so that no other seed can remove the noise."""
    known = np.where(cells.states == PRESENT, cells.values, 0.0)
    return int.from_bytes(hashlib.sha256(known.tobytes() + cells.states.tobytes()).digest())
