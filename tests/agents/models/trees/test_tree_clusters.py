"""The local Gaussians of the table model, which learns from protected rows as it does in a game."""

import itertools
from functools import partial

import numpy as np
import pandas as pd
import pytest
from scipy.stats import multivariate_normal

from nashgossip.agents import TreeModel, check_model
from nashgossip.agents.models.trees.clustered.copula import Copula
from nashgossip.games import Dataset, Space, Variable

from ...single_player import trained_player


def fitted(batch, label=None, clusters=True):
    model = trained_player(partial(TreeModel, batch.space, label=label, clusters=clusters), batch).model
    assert (model.state()["chain"]["clusters"] is not None) == clusters
    return model


def generated(frame, label=None, clusters=True, n=2000):
    data = Dataset.of(frame, label, model_gaps=True)
    return data.table(fitted(data.batch, label, clusters).generate(n, np.random.default_rng(1)))


@pytest.fixture(scope="module")
def counts():
    """Returns a model of two dependent counts and a label, all possible rows, and generated rows."""
    rng = np.random.default_rng(0)
    y = rng.integers(2, size=300)
    a = rng.binomial(5, 0.3 + 0.3 * y)
    space = Space((Variable("a", "count"), Variable("b", "count"), Variable("y", "categorical", categories=2)))
    model = fitted(space.batch({"a": a, "b": rng.binomial(5, (a + 1) / 7), "y": y}), "y")
    grid = np.array(list(itertools.product(range(6), range(6), range(2))))
    return model, space.batch(dict(zip("aby", grid.T, strict=True))), model.generate(40_000, rng)


def test_the_density_is_close_to_the_frequency_of_generated_rows(counts):
    model, grid, rows = counts
    frequencies = np.bincount(12 * rows["a"] + 2 * rows["b"] + rows["y"], minlength=72) / len(rows)
    distance = np.abs(np.exp(model.log_density(grid)) - frequencies).sum() / 2
    of_training_rows = np.sqrt(2 / np.pi * frequencies / 300).sum() / 2  # the expected distance of a sample
    assert distance < of_training_rows


def test_conditional_rows_are_distributed_like_the_matching_generated_rows(counts):
    model, _, rows = counts
    drawn = model.generate_given(Space((model.space["b"],)).batch({"b": [4]}), 2000, np.random.default_rng(1))
    expected = rows["a"][rows["b"] == 4]
    assert (drawn["b"] == 4).all()
    assert abs(drawn["a"].mean() - expected.mean()) < 4 * expected.std() * np.sqrt(1 / 2000 + 1 / len(expected))


def test_missing_latent_values_are_integrated_out():
    rng = np.random.default_rng(0)
    roots = (np.tril(rng.normal(size=(2, 3, 3)), -1) + np.eye(3)).astype(np.float32)
    means = rng.normal(size=(2, 3))
    found = Copula([0, 1, 2], means, roots, [], [], np.zeros(0)).log_likelihoods(np.array([[0.3, np.nan, -1.0]]))
    expected = [
        multivariate_normal(m[::2], (r @ r.T)[::2, ::2]).logpdf([0.3, -1]) for m, r in zip(means, roots, strict=True)
    ]
    assert np.diff(found[0]) == pytest.approx(np.diff(expected), rel=1e-5)


def test_clusters_keep_a_sum_of_many_columns_that_trees_lose():
    frame = pd.DataFrame(np.random.default_rng(0).normal(size=(400, 6)).round(2), columns=list("abcdef"))
    frame["total"] = frame.sum(axis=1).round(2)
    errors = [generated(frame, clusters=on).eval("total - a - b - c - d - e - f").var() for on in (True, False)]
    assert errors[0] < errors[1] / 10


def test_rules_codes_missing_values_and_class_shares_are_kept():
    rng = np.random.default_rng(0)
    frame = pd.DataFrame(rng.normal(50, 10, (600, 4)).round(1), columns=["age", "weight", "height", "low"])
    frame["high"] = (frame.low + rng.exponential(3, 600)).round(1)
    frame["band"] = np.where(frame.age > 55, "old", "young")
    frame["dose"] = rng.choice([0, 2.5, 10, 40.5], 600)
    frame["ill"] = np.where(rng.random(600) < 0.2, "yes", "no")
    frame.loc[frame.band == "old", "weight"] = np.nan
    rows = generated(frame, "ill")
    assert (rows.high >= rows.low).all()
    assert rows.age[rows.band == "old"].min() > rows.age[rows.band == "young"].max()
    assert set(rows.dose.astype(float)) == set(frame.dose)
    assert (rows.weight.isna() == (rows.band == "old")).all()
    assert rows.height.between(frame.height.min(), frame.height.max()).all()
    for column, value in (("ill", "yes"), ("band", "old")):
        share = (frame[column] == value).mean()
        assert abs((rows[column] == value).mean() - share) < 4 * np.sqrt(share * (1 - share) / len(rows))


@pytest.mark.slow
def test_the_default_options_keep_the_contract_of_models():
    space = Space((Variable("x", "real", (2,)), Variable("y", "categorical", categories=2)))
    check_model(lambda: TreeModel(space, label="y", clusters=True))


def test_many_rows_in_many_clusters_get_the_likelihoods_of_single_rows():
    rng = np.random.default_rng(0)
    roots = np.tril(rng.uniform(0.2, 1, (9, 3, 3))).astype(np.float32)
    copula = Copula(range(3), rng.normal(size=(9, 3)), roots, [], [], np.zeros((3, 81)))
    z = rng.normal(size=(20, 3))
    np.testing.assert_allclose(copula.log_likelihoods(z), np.vstack([copula.log_likelihoods(row[None]) for row in z]))


def test_clusters_keep_the_share_of_a_rare_category():
    rng = np.random.default_rng(0)
    real = pd.DataFrame(rng.normal(size=(4000, 3)), columns=list("uvw"))
    real = real.assign(flag=np.where(np.arange(4000) < 400, "yes", "no"), y=["a", "b"] * 2000)
    data = Dataset.of(real, "y")
    model = trained_player(partial(TreeModel, data.batch.space, label="y", clusters=True), data.batch).model
    flags = data.table(model.generate(100_000, rng))["flag"]
    assert (flags == "yes").mean() == pytest.approx(0.1, abs=2 * np.sqrt(0.09 / 4000))  # 4,000 stand-ins
