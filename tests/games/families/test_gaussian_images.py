"""The shortcuts that make a class-conditional full Gaussian fast on images agree with its definition."""

import numpy as np
import pytest

from nashgossip.games import ClassConditional, Variable
from nashgossip.games.families import GaussianFull
from nashgossip.games.families.registry import synthetic_anchor
from nashgossip.games.messages.stratified import Stratified


def gaussian(*shape):
    return GaussianFull(variable=Variable("x", "real", shape))


def test_image_has_the_density_of_its_flattened_pixels():
    rng = np.random.default_rng(0)
    mu = synthetic_anchor(gaussian(6), rng)
    images = gaussian(2, 3).sample(mu, 5, rng)
    vectors = gaussian(6).space.batch({"x": images["x"].reshape(5, 6)})
    assert np.array_equal(gaussian(2, 3).log_density(images, mu), gaussian(6).log_density(vectors, mu))


@pytest.mark.parametrize("shape", [(1,), (4,), (8, 8)])
@pytest.mark.parametrize("wrap", [np.random.default_rng, Stratified])
def test_shared_factorisation_draws_the_same_bits(shape, wrap):
    family = gaussian(*shape)
    mu = np.array([synthetic_anchor(family, np.random.default_rng(seed)) for seed in range(4)])
    chosen = np.array([3, 0, 0, 1, 3, 0])
    shared = family.draw_members(mu, chosen, wrap(np.random.default_rng(0)))
    separate = family.draw(mu[chosen], 1, wrap(np.random.default_rng(0)))
    assert np.array_equal(shared["x"], separate["x"])


def test_group_means_equal_the_means_of_the_statistics():
    family = ClassConditional(3, gaussian(8, 8))
    rows = family.space.batch({"label": [0, 2, 0, 1, 1, 2], "x": np.random.default_rng(0).random((6, 8, 8))})
    np.testing.assert_allclose(family.group_means(rows, 2), family.statistics(rows).reshape(2, 3, -1).mean(axis=1))
