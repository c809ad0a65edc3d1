"""`PPCAModel` against scikit-learn's PCA, and against the moments of its training rows."""

from collections.abc import Sequence
from functools import partial
from typing import Any

import numpy as np
import pytest
from sklearn.decomposition import PCA

from nashgossip.agents import PPCAModel, Source, check_model
from nashgossip.games import Privacy, Space, SpaceError, Variable

from ..single_player import message, trained_player

LABEL, REAL, BITS = (
    Variable("c", "categorical", categories=4),
    Variable("x", "real", (6,)),
    Variable("b", "binary", (5,)),
)
N = 20_000


def fitted(sources: Sequence[Source], **options: Any) -> PPCAModel:
    model = PPCAModel(sources[0].batch.space, **options)
    model.learn(sources, np.random.default_rng(0))
    return model


@pytest.mark.parametrize("variables", [(LABEL, REAL), (LABEL, BITS), (REAL, BITS)])
def test_it_passes_the_conformance_check(variables: tuple[Variable, ...]) -> None:
    assert "resumes" in check_model(lambda: PPCAModel(Space(variables), components=2))


@pytest.mark.parametrize(("n", "d"), [(40, 6), (12, 30)])
def test_the_covariance_is_the_maximum_likelihood_estimate(n: int, d: int) -> None:
    rng = np.random.default_rng(1)
    x = rng.normal(size=(n, d)) @ rng.normal(size=(d, d))
    rows = Space((Variable("x", "real", (d,)),)).batch({"x": x})
    drawn = fitted([Source(rows, 1.0)], components=2).generate(N, rng)["x"]
    pca = PCA(2).fit(x)
    variances = pca.explained_variance_ * (n - 1) / n
    noise = (x.var(axis=0).sum() - variances.sum()) / (d - 2)
    expected = (pca.components_.T * (variances - noise)) @ pca.components_ + noise * np.eye(d)
    errors = np.sqrt((np.outer(np.diag(expected), np.diag(expected)) + expected**2) / N)
    assert (np.abs(np.cov(drawn.T) - expected) < 4.5 * errors).all()


def test_class_shares_and_frequencies_of_bits_follow_the_weights_of_the_sources() -> None:
    rng, space = np.random.default_rng(2), Space((LABEL, BITS))
    first = space.batch({"c": np.zeros(200, int), "b": rng.random((200, 5)) < [0, 0.03, 0.3, 0.8, 1]})
    second = space.batch({"c": np.repeat([0, 2], 20), "b": rng.random((40, 5)) < [0, 0.1, 0.9, 0.5, 1]})
    drawn = fitted([Source(first, 0.4, own=True), Source(second, 0.6)]).generate(N, rng)
    shares = np.array([0.7, 0, 0.3, 0])
    assert (np.abs(np.bincount(drawn["c"], minlength=4) / N - shares) <= 4 * np.sqrt(shares * (1 - shares) / N)).all()
    bits, p = drawn["b"][drawn["c"] == 0], (0.4 * first["b"].mean(axis=0) + 0.3 * second["b"][:20].mean(axis=0)) / 0.7
    assert (np.abs(bits.mean(axis=0) - p) <= 4 * np.sqrt(np.abs(p * (1 - p)) / len(bits)) + 1e-12).all()


def test_bits_keep_the_sign_of_their_correlation_with_real_values() -> None:
    rng = np.random.default_rng(3)
    x = rng.normal(size=(100, 6))
    drawn = fitted([Source(Space((REAL, BITS)).batch({"x": x, "b": x[:, :5] > 0}), 1.0)]).generate(N, rng)
    assert np.corrcoef(drawn["x"][:, 0], drawn["b"][:, 0])[0, 1] > 4 / np.sqrt(N)


def test_small_classes_are_not_reproduced() -> None:
    rng = np.random.default_rng(4)
    rows = Space((LABEL, REAL)).batch({"c": [0, 1, 1, 2, 2, 2], "x": rng.normal(size=(6, 6))})
    drawn = fitted([Source(rows, 1.0, own=True)]).generate(200, rng)
    assert set(drawn["c"]) == {1, 2}
    for label in (1, 2):  # the rows leave the span of the training rows
        assert np.linalg.matrix_rank(drawn["x"][drawn["c"] == label]) == 6
    with pytest.raises(ValueError, match="no class has more than one row, expected at least two"):
        fitted([Source(rows.select(np.array([0, 1])), 1.0, own=True)])


def test_bad_input_is_refused() -> None:
    space, rng = Space((LABEL, REAL)), np.random.default_rng(0)
    with pytest.raises(ValueError, match="components is 0"):
        PPCAModel(space, components=0)
    with pytest.raises(SpaceError, match="at most one categorical variable, a scalar, and at least one other"):
        PPCAModel(Space((LABEL,)))
    with pytest.raises(SpaceError, match="a PPCA model does not support bounds"):
        PPCAModel(Space((Variable("x", "real", low=0.0),)))
    with pytest.raises(SpaceError, match="got rows without c"):
        PPCAModel(space).learn([Source(Space((REAL,)).batch({"x": np.zeros((3, 6))}), 1.0)], rng)
    with pytest.raises(ValueError, match="has not learned yet"):
        PPCAModel(space).generate(1, rng)


def test_under_a_privacy_budget_it_learns_from_a_release() -> None:
    rows = Space((Variable("x", "binary", (16,)),)).batch({"x": np.random.default_rng(0).random((2000, 16)) < 0.3})
    player = trained_player(partial(PPCAModel, rows.space), rows, privacy=Privacy(8.0, seed=0))
    assert player.accountant is not None
    assert player.accountant.spent().epsilon == 8.0
    assert message(player, 2000)["x"].mean() == pytest.approx(0.3, abs=4 * np.sqrt(0.21 / len(rows)))
