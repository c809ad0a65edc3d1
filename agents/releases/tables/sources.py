"""Converts the weighted cells of stand-ins to training sources."""

import numpy as np

from ....games import Space
from ....games.metadata.grid import UNKNOWN
from ....topology._support.values.mappings import by_key
from ...models.protocol import Source
from ...models.trees.table import Table
from ...models.trees.training_rows import WeightedRows


def sources_of(table: Table, rows: WeightedRows, rng: np.random.Generator) -> list[Source]:
    """Returns one source for each weight and each pattern of unknown variables. The rows keep the declared rules.

    A variable with a missing-value indicator marks its unknown cells there. Any other is left out of the batch.
    """
    grid = table.grid
    cells = table.within_rules(rows.cells, rng)
    batch = grid.batch(cells)
    unmarked = {name: place.start for name, place in grid.places.items() if grid.fields[place.start].gap is None}
    is_unknown = cells.states[:, list(unmarked.values())] == UNKNOWN
    keys = zip(rows.weights.tolist(), map(bytes, is_unknown), strict=True)
    sources = []
    for (weight, _), chosen in by_key((key, k) for k, key in enumerate(keys)).items():
        lacking = {name for name, lacks in zip(unmarked, is_unknown[chosen[0]], strict=True) if lacks}
        if known := tuple(variable for variable in grid.space if variable.name not in lacking):
            sources.append(Source(batch.select(chosen).restrict(Space(known)), weight * len(chosen)))
    return sources
