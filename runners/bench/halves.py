"""Disjoint validation and test halves of the data sets that have no published parts."""

from typing import Any

import numpy as np

from ...games import Dataset, load_dataset
from ...topology import require_name

_HALVES = ("validation", "test")


def load_half(*, of: str, half: str, **options: Any) -> Dataset:
    """Loads a fixed random half of the built-in data set `of`. The other `options` go to its loader.

    Players draw their training rows and their held-out rows from one half, so tuning reads no row of the other. Another
    seed would not achieve this, because it divides the same rows again.

    >>> [len(load_half(of="digits", half=half)) for half in ("validation", "test")]
    [899, 898]
    """
    first = _HALVES.index(require_name("half", half, _HALVES))
    dataset = load_dataset(of, **options)
    return dataset.select(np.sort(np.random.default_rng(0).permutation(len(dataset))[first::2]))
