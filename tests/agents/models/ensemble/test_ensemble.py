"""The default predictor."""

import numpy as np
import pandas as pd
import pytest
from scipy.stats import norm
from sklearn.ensemble import ExtraTreesClassifier, ExtraTreesRegressor

from nashgossip.agents import Source
from nashgossip.agents.models.ensemble.members import Forest
from nashgossip.agents.models.ensemble.model import EnsembleClassifier, ensemble_for
from nashgossip.games import Dataset, Space, Variable

from ....row_losses import row_losses


def rows_of(x, y, classes=None):
    target = Variable("y", "categorical", categories=classes) if classes else Variable("y", "real")
    return Space((Variable("x", "real", x.shape[1:]), target)).batch({"x": x, "y": y})


def fitted(batch, seed=0):
    model = ensemble_for(batch.space, "y")(batch.space, "y")
    model.learn([Source(batch, 1.0, own=True)], np.random.default_rng(seed))
    return model


@pytest.mark.parametrize("kind", [ExtraTreesClassifier, ExtraTreesRegressor])
def test_a_stored_forest_predicts_like_scikit_learn(kind):
    rng = np.random.default_rng(0)
    x, new = rng.normal(size=(2, 200, 3)).astype(np.float32)
    forest = kind(5, min_samples_leaf=3, random_state=0).fit(x, rng.integers(3, size=200), rng.random(200))
    expected = getattr(forest, "predict_proba", forest.predict)(new).reshape(200, -1)
    np.testing.assert_allclose(Forest.of(forest.estimators_, 1 / 5)(new), expected, atol=1e-6)


def test_it_reaches_the_bayes_accuracy_if_a_class_has_no_rows():
    rng = np.random.default_rng(0)
    y = 2 * rng.integers(2, size=2000)
    rows = rows_of(rng.normal(y[:, None], size=(2000, 1)), y, classes=3)
    p = fitted(rows.select(slice(1000))).class_probabilities(rows.select(slice(1000, None)))
    best = norm.cdf(1)
    assert (p.argmax(axis=1) == y[1000:]).mean() > best - 3 * np.sqrt(best * (1 - best) / 1000)
    assert 0 < p[:, 1].max() < 1e-5


@pytest.mark.parametrize("scale", [1e-4, 1e6])
def test_a_linear_target_of_any_scale_is_predicted_almost_exactly(scale):
    x = np.random.default_rng(0).normal(size=(200, 8))
    rows = rows_of(x, scale * (100 + x.sum(axis=1)))
    predicted = fitted(rows.select(slice(100))).predict_values(rows.select(slice(100, None)))
    assert np.mean((predicted - rows["y"][100:]) ** 2) < 1e-3 * rows["y"].var()


@pytest.mark.parametrize("n", [1, 2, 30])
def test_the_state_restores_the_predictions(n):
    rng = np.random.default_rng(0)
    rows = rows_of(rng.normal(size=(n, 2)), rng.normal(size=n))
    restored = ensemble_for(rows.space, "y")(rows.space, "y")
    restored.load(fitted(rows).state())
    assert np.isfinite(restored.predict_values(rows)).all()
    np.testing.assert_array_equal(restored.predict_values(rows), fitted(rows).predict_values(rows))


@pytest.mark.parametrize(("prior", "share"), [("fitted", 0.2), ("received", 0.4), ("equal", 0.5)])
def test_without_information_it_predicts_its_prior(prior, share):
    own, received = (rows_of(np.zeros((5, 1)), np.array(y), classes=2) for y in ([0] * 5, [0, 0, 0, 1, 1]))
    model = EnsembleClassifier(own.space, "y", prior=prior)
    model.learn([Source(own, 0.5, own=True), Source(received, 0.5, own=False)], np.random.default_rng(0))
    assert model.class_probabilities(own)[:, 1] == pytest.approx(share, abs=1e-5)


def test_a_missing_value_is_an_input():
    y = np.arange(100) % 2
    frame = pd.DataFrame({"x": np.where(y, np.nan, np.random.default_rng(0).normal(size=100)), "y": y})
    rows = Dataset.of(frame, "y", model_gaps=True).batch
    assert (fitted(rows).class_probabilities(rows).argmax(axis=1) == y).all()


def test_a_code_for_missing_values_does_not_erase_its_column():
    frame = pd.DataFrame(np.random.default_rng(0).normal(size=(400, 2)).round(2), columns=["a", "b"])
    frame["y"] = frame.a > 0
    frame.loc[:5, "a"] = 999_999_999
    rows = Dataset.of(frame, "y").batch
    clear = rows.select(np.flatnonzero((frame.index >= 300) & (frame.a.abs() > 0.2)))
    assert not row_losses(fitted(rows.select(slice(300))), clear).any()


def test_images_are_reduced_to_principal_components():
    rng = np.random.default_rng(0)
    y = rng.normal(size=200)
    rows = rows_of(y[:, None, None] + rng.normal(size=(200, 20, 20)), y)
    model = fitted(rows.select(slice(150)))
    assert model.state()["axes"].shape == (400, 50)
    assert row_losses(model, rows.select(slice(150, None))).mean() < 2 / 20  # twice the error of the mean pixel


@pytest.mark.parametrize("shift", [0, -1])
def test_predictions_are_negative_only_if_targets_are(shift):
    x = np.linspace(0, 5, 30)[:, None]
    predicted = fitted(rows_of(x, x[:, 0] + shift)).predict_values(rows_of(x - 2, x[:, 0]))
    assert (predicted.min() < 0) == (shift < 0)
