"""The protected stand-ins for the rows of a table."""

from collections.abc import Sequence
from functools import partial

import numpy as np

from ....games import Batch
from ....games.variables.variable import FEWEST_ROWS
from ...models.protocol import Source, own_sources
from ...models.trees.chain import Chain
from ...models.trees.clustered.clustering import USUAL_LEAF
from ...models.trees.table import Table
from ...models.trees.training_rows import WeightedRows
from ..task import Task
from .sources import sources_of
from .stand_ins import digest_of, draw_stand_ins

_EFFECT_SCALE = 2.0
"""The label is regularised less than in a generator, because a model of the stand-ins regularises it again."""


def protected_table(task: Task, private: Sequence[Batch]) -> list[Source]:
    """Returns stand-ins from a smooth chain of trees, which has no category or exact number of fewer than five rows.

    The fewer rows a class has for its columns, the fewer stand-ins it gets. This weakens membership inference, but
    guarantees no ε. Fewer than five rows get none.
    """
    table = Table(task.space, task.label)
    rows = WeightedRows.of(table.grid, own_sources(private, 1.0))
    if len(rows) < FEWEST_ROWS:
        return []
    stand_ins = draw_stand_ins(table.grid.fields, rows.normalised(), table.label, partial(_smooth_chain, table))
    return sources_of(table, stand_ins, np.random.default_rng(digest_of(rows)))


def _smooth_chain(table: Table, rows: WeightedRows, rng: np.random.Generator) -> Chain:
    return table.fit(rows, len(rows), rng, leaf=USUAL_LEAF, effect_scale=_EFFECT_SCALE, clustered=True, smooth=True)
