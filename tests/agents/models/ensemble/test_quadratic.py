"""The quadratic discriminant of received images."""

import numpy as np
import pytest
from scipy.stats import multivariate_normal

from nashgossip.agents import Source
from nashgossip.agents.models.cosines import Cosines
from nashgossip.agents.models.ensemble.discriminant import Received, Rows
from nashgossip.agents.models.ensemble.model import EnsembleClassifier
from nashgossip.agents.models.ensemble.quadratic import Quadratic, Shapes
from nashgossip.games import Space, Variable

from ....stored_states import through_store

SHAPE = (12, 12)


def images(n, seed, frequencies=144):
    """Both classes have the mean 0. Each varies strongly in a frequency of its own."""
    y = np.arange(n) % 2
    z = np.random.default_rng(seed).normal(size=(n, frequencies)) / np.sqrt(1 + np.arange(frequencies))
    z[np.arange(n), 1 + y] *= 20
    return Rows(Cosines(SHAPE, frequencies).inverse(z), y, np.full(n, 1 / n))


def test_log_densities_are_those_of_the_gaussians():
    rng = np.random.default_rng(0)
    means, variances, factors = rng.normal(size=(2, 5)), rng.uniform(1, 2, (2, 5)), rng.normal(size=(2, 2, 5))
    x = rng.normal(size=(7, 5))
    found = Quadratic(np.ones(5), np.eye(5), 3, np.array([0, 2]), means, variances, factors)(x + 1)
    for label, mean, diagonal, w in zip([0, 2], means, variances, factors, strict=True):
        expected = multivariate_normal(mean, np.diag(diagonal) + w.T @ w).logpdf(x) + 2.5 * np.log(2 * np.pi)
        assert found[:, label] == pytest.approx(expected)
    assert not found[:, 1].any()


def test_shapes_recover_a_covariance_of_low_rank():
    w = np.random.default_rng(0).normal(size=(2, 30))
    covariance = 0.5 * np.eye(30) + w.T @ w
    shapes = Shapes.of([np.linalg.cholesky(covariance).T])
    assert shapes.levels == pytest.approx([0.5])
    assert shapes.factors[0].T @ shapes.factors[0] == pytest.approx(w.T @ w)


def test_classes_of_images_with_equal_means_are_separated():
    own, new = images(200, seed=0), images(1000, seed=2)
    discriminant = Received.of(images(1000, seed=1), own, SHAPE).discriminant(own, 2)
    # A linear discriminant would be at chance.
    assert np.mean(discriminant(new.x).argmax(axis=1) != new.y) < 0.5 - 4 * 0.5 / np.sqrt(1000)


def test_weak_frequencies_above_the_sent_ones_are_ignored():
    sent, own = images(1000, seed=1, frequencies=60), images(1000, seed=0)
    received = sent._replace(x=sent.x + 0.5 * images(1000, seed=3).x)
    assert Received.of(received, own, SHAPE).basis.count == 60


def test_checkpoint_restores_the_predictions(tmp_path):
    space = Space((Variable("y", "categorical", categories=2), Variable("x", "real", SHAPE)))
    own, received = (space.batch({"y": r.y, "x": r.x.reshape(-1, *SHAPE)}) for r in (images(10, 0), images(40, 1)))
    model, restored = (EnsembleClassifier(space, "y", noisy=True) for _ in range(2))
    model.learn([Source(own, 0.2, own=True), Source(received, 0.8)], np.random.default_rng(0))
    assert "projection" in model.state()["stack"]["discriminant"]
    restored.load(through_store(model.state(), tmp_path))
    np.testing.assert_array_equal(restored.class_probabilities(own), model.class_probabilities(own))
