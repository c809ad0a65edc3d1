"""Base-(k+1) graphs have the properties that their paper proves, as matrices and when D-PSGD plays them."""

import math

import numpy as np
import pytest

from nashgossip.games import Exchange, Game, Gaussian, PlayerSpec
from nashgossip.runners import Virtual
from nashgossip.runners.engines.measurements import Measurements
from nashgossip.topology import SequenceError, base_graphs, mixing_matrix

SIZES = range(2, 41)
DEGREES = range(1, 5)


def cycle_of(n, k):
    return base_graphs(n, degree=k, until=0).recurrence.graphs


def assert_exact(n, k):
    matrices = [mixing_matrix(graph) for graph in cycle_of(n, k)]
    assert len(matrices) <= 2 * math.log(n, k + 1) + 2
    product = np.eye(n)
    for matrix in matrices:
        np.testing.assert_array_equal(matrix, matrix.T)
        np.testing.assert_allclose(matrix.sum(axis=0), 1, rtol=0, atol=1e-12)
        assert matrix.diagonal().min() > 0
        assert (matrix > 0).sum(axis=1).max() <= k + 1
        product = matrix @ product
    np.testing.assert_allclose(product, 1 / n, rtol=0, atol=1e-10)


@pytest.mark.slow
@pytest.mark.parametrize("k", DEGREES)
def test_a_short_cycle_of_sparse_matrices_multiplies_to_the_mean(k):
    for n in SIZES:
        assert_exact(n, k)


@pytest.mark.parametrize(("n", "k"), [(2, 5), (23, 2), (38, 3), (39, 4), (101, 6)])
def test_other_sizes_and_degrees_are_exact(n, k):
    assert_exact(n, k)


@pytest.mark.parametrize(("n", "k", "rounds"), [(16, 1, 4), (6, 1, 4), (25, 1, 9), (25, 2, 6)])
def test_a_cycle_is_as_long_as_that_of_the_authors(n, k, rounds):
    assert len(cycle_of(n, k)) == rounds


def test_a_hyper_hypercube_has_the_fewest_rounds():
    assert len(cycle_of(216, 7)) == 3  # 6 · 6 · 6, and not 8 · 3 · 3 · 3


def assert_played_exactly(n, k):
    """Each player starts from a unit vector, so the final parameters are the product of the played matrices."""
    rounds = len(cycle_of(n, k))
    graphs = base_graphs(n, degree=k, until=rounds)
    family, exchange = Gaussian((n,)), Exchange("d-psgd", rate=0)
    specs = {i: PlayerSpec(family, data=np.tile(np.eye(n)[i], (2, 1)), exchange=exchange) for i in range(n)}
    engine = Virtual(graphs=graphs, mode="synchronous")
    *_, before, last = engine(Game(graphs.graphs[0], specs), seed=0, moves=rounds, measurements=Measurements(0))
    np.testing.assert_allclose(last.means, 1 / n, rtol=0, atol=1e-10)
    assert np.abs(before.means - 1 / n).max() > 1e-10


@pytest.mark.parametrize(("n", "k"), [(3, 1), (6, 1), (25, 1), (25, 2), (14, 4)])
def test_d_psgd_reaches_the_mean_in_one_cycle(n, k):
    assert_played_exactly(n, k)


@pytest.mark.exhaustive
@pytest.mark.parametrize("k", DEGREES)
def test_d_psgd_reaches_the_mean_for_every_size(k):
    for n in SIZES:
        assert_played_exactly(n, k)


def test_players_keep_their_names_and_the_cycle_repeats():
    graphs = base_graphs(["c", "a", "b"], until=6, every=2)
    assert graphs.players == ["c", "a", "b"]
    assert graphs.at(6) is graphs.at(0) is not graphs.at(2)


@pytest.mark.parametrize(
    ("players", "degree", "message"), [(1, 1, "at least two"), (5, 0, "degree is 0"), (5, 1.5, "degree is 1.5")]
)
def test_wrong_arguments_are_refused(players, degree, message):
    with pytest.raises(SequenceError, match=message):
        base_graphs(players, degree=degree, until=1)
