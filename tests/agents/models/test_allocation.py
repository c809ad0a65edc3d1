"""Allocation of rows: sums, bounds and no bias, whatever the weights."""

from types import SimpleNamespace
from typing import Any

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from nashgossip.agents.models import allocate

PROPERTY = settings(max_examples=60)
WEIGHTS = st.lists(st.floats(0.0, 1.0), min_size=1, max_size=8).filter(lambda w: sum(w) > 1e-3)


def normalised(weights: list[float]) -> np.ndarray:
    shares: np.ndarray = np.array(weights) / np.sum(weights)
    return shares


@given(weights=WEIGHTS, n=st.integers(0, 10_000), seed=st.integers(0, 2**32))
@PROPERTY
def test_all_rows_are_given_away_and_each_share_is_rounded_up_or_down(weights: list[float], n: int, seed: int) -> None:
    shares = normalised(weights)
    counts = allocate(shares.tolist(), n, np.random.default_rng(seed))
    assert counts.sum() == n
    assert (counts >= 0).all()
    assert (np.abs(counts - n * shares) < 1.0 + 1e-6).all()


@given(counts=st.lists(st.integers(0, 50), min_size=1, max_size=6).filter(sum), seed=st.integers(0, 2**32))
@PROPERTY
def test_whole_shares_are_met_exactly(counts: list[int], seed: int) -> None:
    n = sum(counts)
    given_away = allocate([c / n for c in counts], n, np.random.default_rng(seed))
    assert given_away.tolist() == counts


@pytest.mark.parametrize(
    ("weights", "n"),
    [([0.5, 0.3, 0.2], 7), ([0.05, 0.05, 0.9], 3), ([1 / 3, 1 / 3, 1 / 3], 1), ([0.99, 0.0, 0.01], 10)],
)
def test_shares_are_met_on_average(weights: list[float], n: int) -> None:
    """One uniform number decides. A count has two jumps in it, so a grid of midpoints errs by one cell at most."""
    cells = 1000
    grid: Any = SimpleNamespace(random=iter((np.arange(cells) + 0.5) / cells).__next__)
    counts = np.array([allocate(weights, n, grid) for _ in range(cells)])
    assert (np.abs(counts.mean(axis=0) - n * np.array(weights)) <= 1 / cells).all()


def test_one_stream_one_allocation() -> None:
    weights, n = [0.35, 0.35, 0.3], 5
    drawn = {seed: allocate(weights, n, np.random.default_rng(seed)).tolist() for seed in range(20)}
    assert all(allocate(weights, n, np.random.default_rng(seed)).tolist() == c for seed, c in drawn.items())
    assert len({tuple(c) for c in drawn.values()}) > 1


@pytest.mark.parametrize("weights", [[0.5, 0.4], [1.5, -0.5], [], [float("nan"), 1.0], [float("inf"), 1.0]])
def test_bad_weights_are_refused(weights: list[float]) -> None:
    with pytest.raises(ValueError, match=r"weights are \[.*\], expected numbers of at least 0 that sum to 1"):
        allocate(weights, 10, np.random.default_rng(0))
