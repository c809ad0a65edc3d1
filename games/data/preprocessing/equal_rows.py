"""Finds rows that are equal in all features, and judges whether chance explains that."""

from dataclasses import replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ....topology._support.values.blocks import blocks_of
from ...variables.variable import Variable
from ..dataset import Dataset
from ..spec import ALL_FEATURES, DataSpec

_CELLS_AT_ONCE = 200_000
"""The number of values that are converted at a time, which keeps images of bytes from becoming floats together."""

_INSPECTED = 60
"""The number of repeated rows for which chance is estimated."""

_COMPARED_CELLS = 5_000_000
"""The number of values in the sample of rows with which they are compared."""

_RARE = 0.01
"""The expected number of equal rows, if the columns were independent, below which a repetition is improbable."""

_NEAR = 2
"""The number of values in which a similar row may differ. Changing one category of a one-hot code changes two."""


def features_of(dataset: Dataset) -> list[Variable]:
    """Returns the variables beside the label and the indicators of missing values, in the order of their names."""
    features = [v for v in dataset.batch.space if v.name != dataset.predicted and v.gap_of is None]
    return sorted(features, key=lambda variable: variable.name)


def with_digests(dataset: Dataset, spec: DataSpec) -> Dataset:
    """Returns a data set with the row key `ALL_FEATURES`, which is equal if features are equal in single precision."""
    if spec.preprocessing.noise and ALL_FEATURES in dataset.row_keys:  # They were taken before the noise.
        return dataset
    return replace(dataset, row_keys={**dataset.row_keys, ALL_FEATURES: _digests(dataset)})


def improbable_share(dataset: Dataset, repeated: NDArray[np.int64]) -> float:
    """Estimates the share of the rows with the indices `repeated` that do not occur again by chance.

    Rows with few possible values repeat by chance. A repetition is attributed to chance if independent columns would
    make it likely, or if several other rows are nearly equal, as they are when columns depend on each other.
    """
    rng = np.random.default_rng(0)
    width = sum(variable.size for variable in features_of(dataset))
    inspected = feature_matrix(dataset, rng.permutation(repeated)[:_INSPECTED])
    sample = feature_matrix(dataset, np.sort(rng.permutation(len(dataset))[: max(1, _COMPARED_CELLS // width)]))
    radius = min(_NEAR, (width - 1) // 2)
    improbable = 0
    for row in inspected:
        equal = sample == row
        frequencies = (equal.sum(axis=0) + 1) / (len(sample) + 1)
        expected = len(dataset) * np.exp(np.log(frequencies).sum())
        if expected >= _RARE:
            continue
        distances = width - equal.sum(axis=1)
        similar = sample[(distances > 0) & (distances <= radius)]
        improbable += bool((similar == similar[:1]).all())
    return improbable / len(inspected)


def _digests(dataset: Dataset) -> NDArray[np.uint64]:
    width = sum(variable.size for variable in features_of(dataset))
    rows = np.arange(len(dataset))
    digests = np.zeros(len(rows), np.uint64)
    if not width:
        return digests
    # Two different rows of 32-bit values have the same random linear form modulo 2^64 with a probability below 2^-32.
    weights = np.random.default_rng(0).integers(2**64, size=width, dtype=np.uint64)
    for block in blocks_of(rows, max(1, _CELLS_AT_ONCE // width)):
        digests[block] = feature_matrix(dataset, block).view(np.uint32).astype(np.uint64) @ weights
    return digests


def feature_matrix(dataset: Dataset, rows: NDArray[Any]) -> NDArray[np.float32]:
    """Returns the features of some rows, `[m, values]`. A missing value is infinite."""
    batch = dataset.batch.select(rows)
    blocks = []
    for variable in features_of(dataset):
        with np.errstate(over="ignore"):
            block = batch[variable.name].reshape(len(rows), -1).astype(np.float32) + np.float32(0)  # -0 becomes 0.
        if dataset.gaps is not None:
            block[dataset.gaps[rows, batch.space.names.index(variable.name)]] = np.inf
        blocks.append(block)
    return np.ascontiguousarray(np.concatenate(blocks, axis=1))
