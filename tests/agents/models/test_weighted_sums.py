"""Batched weighted sums are bit-identical to a plain loop."""

from typing import Any

import numpy as np
import pytest

from nashgossip.agents.models.weighted_sums import weighted_sums


@pytest.mark.parametrize("size", [1, 4, 64, 65, 650, 20_000])
def test_sums_equal_a_loop_bit_for_bit(size: int) -> None:
    rng = np.random.default_rng(0)
    counts = [5, 1, 5, 40, 2, *[5] * 22]
    groups = [list(rng.normal(size=(count, size)) * 10.0 ** rng.integers(-8, 8, (count, 1))) for count in counts]
    groups[1][0][0] = -0.0
    weights = [rng.random(count).tolist() for count in counts]
    for found, vectors, factors in zip(weighted_sums(groups, weights, size), groups, weights, strict=True):
        expected = np.zeros(size)
        for vector, factor in zip(vectors, factors, strict=True):
            expected += factor * vector
        assert found.tobytes() == expected.tobytes()
        assert found.base is None


@pytest.mark.parametrize("size", [2, 100])
def test_vectors_that_cannot_be_stacked_are_refused(size: int) -> None:
    good = np.ones(size)
    groups: list[Any] = [[], [good[1:], np.ones(size + 1)], [good, good.astype(np.float32)]]
    for group in groups:
        with pytest.raises((ValueError, TypeError)):
            weighted_sums([[good], group], [[1.0], [0.5] * len(group)], size)
