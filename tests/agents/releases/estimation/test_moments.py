"""Noisy class counts, class means and covariances."""

import numpy as np
import pytest

from nashgossip.agents.releases.estimation.moments import noisy_classes, noisy_moments
from nashgossip.games.releases.queries import Queries, gaussian_mechanism


def queries_with(sigma):
    return Queries(sigma, gaussian_mechanism(np.random.default_rng(1)))


def moments_of(u, groups, sigma):
    queries = queries_with(sigma)
    classes = noisy_classes(groups, groups.max() + 1, len(u), queries)
    moments = noisy_moments(u, groups, classes, np.sqrt(u.shape[1]), queries)
    assert queries.spent == pytest.approx(1.0)
    return moments


def test_only_classes_with_significant_counts_are_kept():
    queries = queries_with(1.0)
    classes = noisy_classes(np.repeat([0, 2, 3], [600, 399, 1]), 5, 1000, queries)
    assert classes.groups.tolist() == [0, 2]
    assert classes.significant
    assert classes.counts == pytest.approx([600, 399], abs=4 * queries.deviation(queries.spent))


def test_errors_of_the_means_have_the_stated_deviation():
    groups = np.arange(600) % 3
    u = np.random.default_rng(0).normal(0.3 * (groups[:, None] - 1), size=(600, 100))
    moments = moments_of(u, groups, sigma=3.0)
    errors = (moments.means - [u[groups == c].mean(axis=0) for c in range(3)]) / moments.noise[:, None]
    assert errors.std() == pytest.approx(1.0, abs=4 / np.sqrt(2 * errors.size))
    assert abs(errors.mean()) < 4 / np.sqrt(errors.size)


def test_covariance_is_that_within_the_classes():
    n, groups = 4000, np.arange(4000) % 2
    covariance = np.array([[1.0, 0.8, 0.0], [0.8, 1.0, 0.0], [0.0, 0.0, 0.5]])
    u = np.random.default_rng(0).multivariate_normal(np.zeros(3), covariance, n) + (groups[:, None] - 0.5)
    found = moments_of(u, groups, sigma=1.0).covariance.mean(axis=0)
    # Clipping shrinks all entries by about the same factor.
    assert 0.7 < found.trace() / covariance.trace() < 1.1
    deviations = np.sqrt(found.diagonal())
    correlations = (found / np.outer(deviations, deviations))[np.triu_indices(3, 1)]
    assert correlations == pytest.approx([0.8, 0.0, 0.0], abs=4 / np.sqrt(n))


@pytest.mark.parametrize(("rows", "classes", "axes"), [(30, 1, 1), (1000, 1, 2), (200, 4, 2), (1000, 4, 3)])
def test_number_of_covariances_follows_the_rows(rows, classes, axes):
    u = np.random.default_rng(0).normal(size=(rows, 16))
    assert moments_of(u, np.arange(rows) % classes, sigma=2.0).covariance.ndim == axes


def test_small_class_gets_the_average_covariance_of_the_large_ones():
    groups = np.repeat([0, 1, 2], [1000, 1000, 60])
    found = moments_of(np.random.default_rng(0).normal(size=(len(groups), 100)), groups, sigma=1.0).covariance
    assert not np.allclose(found[0], found[1])
    assert np.all((found[2] - found[0]) * (found[2] - found[1]) <= 1e-12)
