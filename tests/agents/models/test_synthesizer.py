"""Synthesizers of tables as players: a Gaussian copula that draws from global generators, as such libraries do."""

from typing import Any

import numpy as np
import pandas as pd
import pytest
from scipy.stats import norm

from nashgossip.agents import Source, SynthesizerModel, check_model
from nashgossip.games import Batch, Space, Variable

SPACE = Space(
    (
        Variable("x", "real"),
        Variable("n", "count"),
        Variable("c", "categorical", categories=3),
        Variable("b", "binary"),
    )
)


class Copula:
    """Normal scores of ranks, with their correlations; values come back by the quantiles of each column."""

    def fit(self, frame: pd.DataFrame) -> None:
        ranks = frame.rank(method="first").to_numpy() / (len(frame) + 1)
        self._correlation = np.corrcoef(norm.ppf(ranks), rowvar=False) + 1e-6 * np.eye(ranks.shape[1])
        self._columns = {name: np.sort(frame[name].to_numpy(float)) for name in frame}

    def sample(self, n: int) -> pd.DataFrame:
        scores = norm.cdf(np.random.multivariate_normal(np.zeros(len(self._columns)), self._correlation, n))  # noqa: NPY002
        drawn = zip(self._columns.items(), scores.T, strict=True)
        return pd.DataFrame({name: np.quantile(values, u) for (name, values), u in drawn})


def copula(frame: pd.DataFrame) -> Copula:
    return Copula()


def rows(n: int, seed: int) -> Batch:
    rng = np.random.default_rng(seed)
    x = rng.normal(3.0, 1.0, n)
    return SPACE.batch({"x": x, "n": rng.poisson(4, n), "c": (x > 3).astype(int) * 2, "b": rng.integers(2, size=n)})


def test_it_plays_by_the_protocol() -> None:
    checks = check_model(lambda: SynthesizerModel(SPACE, make=copula, rows=300), rows=300)
    assert {"learns", "weights", "resumes", "global-randomness"} <= set(checks)


def test_columns_keep_their_relations() -> None:
    model = SynthesizerModel(SPACE, make=copula)
    model.learn([Source(rows(1000, 0), 1.0, own=True)], np.random.default_rng(0))
    made = model.generate(1000, np.random.default_rng(1))
    assert made["x"].mean() == pytest.approx(3.0, abs=0.2)
    assert np.corrcoef(made["x"], made["c"])[0, 1] > 0.4  # 0.8 in the data; ties weaken it


@pytest.mark.parametrize(
    ("cut", "named"),
    [
        (lambda frame: frame[["x", "n"]], "c, b"),
        (lambda frame: frame[1:], r"\(4, 4\)"),
        (lambda frame: frame.to_numpy()[:, 1:], r"\(5, 3\)"),
    ],
)
def test_samples_of_another_form_are_refused(cut, named) -> None:
    with pytest.raises(ValueError, match="has not learned yet"):
        SynthesizerModel(SPACE, make=copula).generate(1, np.random.default_rng(0))

    class Cut(Copula):
        def sample(self, n: int) -> Any:
            return cut(super().sample(n))

    model = SynthesizerModel(SPACE, make=Cut)
    model.learn([Source(rows(50, 0), 1.0)], np.random.default_rng(0))
    with pytest.raises(ValueError, match=named):
        model.generate(5, np.random.default_rng(0))


def test_a_class_is_made_without_the_rows_unless_it_asks_for_them() -> None:
    space, asked = Space((Variable("a", "real"), Variable("b", "real"))), []

    class Bumps:
        def __init__(self, width: float = 0.3) -> None:
            self.width = width

        def fit(self, rows: Any) -> None:
            self.rows = np.asarray(rows)

        def sample(self, n: int) -> Any:  # an array in place of a frame
            centre = self.rows[np.random.randint(len(self.rows), size=n)]  # noqa: NPY002
            return centre + np.random.normal(0, self.width, centre.shape)  # noqa: NPY002

    class Planned(Bumps):
        def __init__(self, rows: Any = None) -> None:
            asked.append(list(rows))
            super().__init__()

    check_model(lambda: SynthesizerModel(space, make=Bumps))
    rows = space.batch({"a": [0.0, 1.0], "b": [2.0, 3.0]})
    SynthesizerModel(space, make=Planned).learn([Source(rows, 1.0)], np.random.default_rng(0))
    assert asked == [["a", "b"]]
