"""The rows that a synthesizer is fitted to: no private row twice, and each source with its weight."""

import numpy as np
import pandas as pd
import pytest
from sklearn.tree import DecisionTreeRegressor

from nashgossip.agents import Source, SynthesizerModel
from nashgossip.games import Space, Variable

ONE = Space((Variable("x", "real"),))


class Cart:
    """Sequential trees: each column is drawn from the leaf that the earlier columns lead to."""

    def fit(self, frame):
        self.rows = frame.to_numpy(float)
        self.trees = [
            DecisionTreeRegressor(min_samples_leaf=5).fit(self.rows[:, :k], self.rows[:, k])
            for k in range(1, self.rows.shape[1])
        ]

    def sample(self, n):
        drawn = np.empty((n, self.rows.shape[1]))
        drawn[:, 0] = np.random.choice(self.rows[:, 0], n)  # noqa: NPY002
        for k, tree in enumerate(self.trees, 1):
            leaves, reached = tree.apply(self.rows[:, :k]), tree.apply(drawn[:, :k])
            for leaf in np.unique(reached):
                drawn[reached == leaf, k] = np.random.choice(self.rows[leaves == leaf, k], (reached == leaf).sum())  # noqa: NPY002
        return drawn


class Recorder:
    def fit(self, frame):
        pass


def fitted_to(sources, rng, rows=1000):
    model = SynthesizerModel(ONE, make=Recorder, rows=rows)
    model.learn(sources, rng)
    return model.state()["training"]["x"]


def numbered(start, count):
    return ONE.batch({"x": np.arange(start, start + count, dtype=float)})


def test_trees_do_not_reproduce_private_rows():
    space, rng = Space(tuple(Variable(name, "real") for name in "abcde")), np.random.default_rng(0)
    private = space.batch({name: rng.normal(size=200) for name in space.names})
    model = SynthesizerModel(space, make=Cart)
    model.learn([Source(private, 1.0, own=True)], rng)
    known = set(map(tuple, private.matrix()))
    copies = sum(tuple(row) in known for row in model.generate(1000, rng).matrix())
    expected = 1000 / 5**4  # each of four columns is drawn from at least five different rows
    assert copies <= expected + 4 * np.sqrt(expected)


def test_a_single_source_is_fitted_once():
    assert sorted(fitted_to([Source(numbered(0, 200), 1.0)], np.random.default_rng(0))) == list(range(200))


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("private", "received", "weight", "size"),
    [(200, 100, 0.5, 400), (7, 500, 0.3, 23), (5000, 10, 0.9, 1000), (20, 50, 0.01, 1000)],
)
def test_shares_are_unbiased_and_no_private_row_is_repeated(private, received, weight, size):
    sources = [Source(numbered(0, private), weight, own=True), Source(numbered(-received, received), 1 - weight)]
    rng, counts = np.random.default_rng(1), []
    for _ in range(100):
        rows = fitted_to(sources, rng)
        assert len(rows) == size
        assert pd.Series(rows[rows >= 0]).is_unique
        assert np.ptp(np.unique(rows[rows < 0], return_counts=True)[1]) <= 1
        counts.append((rows >= 0).sum())
    assert abs(np.mean(counts) - weight * size) <= 4 * 0.5 / np.sqrt(100)  # rounding has a deviation of at most 0.5
