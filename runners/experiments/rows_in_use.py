"""Identifies the rows on which a game is trained and tested, so that studies can compare them."""

from collections.abc import Iterable, Sequence
from hashlib import blake2b
from typing import Any

import numpy as np

from ...games.data.dataset import Dataset
from ...games.data.partition.splits import Rows
from ...games.data.pipeline import PreparedData


def rows_in_use(data: PreparedData | None, tests: Sequence[Dataset | None] | None) -> dict[str, Any]:
    """Returns the names of the `sites`, and a pair of a count and a digest for the `training` and the `test` rows.

    A digest covers the positions of the rows in their data sets. It depends neither on their preprocessing, which may
    differ between models, nor on the player that has them. The result is empty for synthetic rows, which each player
    draws for itself.

    Arguments:
        tests: the test rows of each player. The largest of these sets is counted.
    """
    if data is None:
        return {}
    parts = data.parts.values()
    has_own_files = len(data.datasets) > 1
    training = [(part.dataset.name, part.training_rows) for part in parts]
    tested = [one for one in tests or () if one is not None]
    set_aside = [(one.name, rows) for one, rows in zip(data.datasets, data.test_shares, strict=True) if len(rows)]
    whole_files = [(one.name, np.arange(len(one))) for one in tested]
    return {
        "sites": [part.shard.owner or part.player.name for part in parts if part.shard.owner or has_own_files],
        "training": [sum(len(rows) for _, rows in training), _digest(training)],
        "test": [max(map(len, tested), default=0), _digest(set_aside or whole_files)],
    }


def _digest(positions: Iterable[tuple[str, Rows]]) -> str:
    """Returns a hash of a set of rows, which are given as pairs of a data set's name and indices."""
    by_name: dict[str, set[int]] = {}
    for name, rows in positions:
        by_name.setdefault(name, set()).update(rows.tolist())
    return blake2b(repr(sorted((name, sorted(rows)) for name, rows in by_name.items())).encode()).hexdigest()[:16]
