"""Pairwise averaging against Boyd's model, and on networks on which exchanges overlap."""

from itertools import pairwise

import networkx as nx
import numpy as np
import pytest

from nashgossip.games import Exchange
from nashgossip.runners import Churn, Link, Measurements, Network, Virtual, play, rounds, virtual
from nashgossip.runners.network.durations import Duration
from nashgossip.topology import attach_alpha

from ...agents.exchange.parameters.games import classifiers, gaussians, labelled, private_means
from ...trees import frozen

AVERAGING = Exchange("pairwise", rate=0)
CLOCKS = Duration("exponential", 1.0)
POISSON = Network(CLOCKS)
ATOMIC = Network(CLOCKS, read_at="end")

pytestmark = pytest.mark.filterwarnings("ignore:the push-sum weight")  # With long latencies, much of it is in transit.


def averaging_on(graph):
    return gaussians(AVERAGING, attach_alpha(graph, 0.5))


def test_each_exchange_gives_two_neighbours_their_mean_and_keeps_the_mean_of_all():
    game = averaging_on(nx.lollipop_graph(3, 2))
    checked = 0
    for before, after in pairwise(virtual(game, seed=0, moves=6, every=0.05, network=ATOMIC)):
        np.testing.assert_allclose(after.means.mean(axis=0), private_means(game).mean(axis=0), rtol=1e-13)
        assert after.messages == 2 * sum(view.moves for view in after.players)
        changed = np.flatnonzero(np.abs(after.means - before.means).max(axis=1) > 1e-12)
        if after.messages == before.messages + 2 and len(changed):
            assert game.graph.has_edge(*changed)
            np.testing.assert_allclose(after.means[changed], [before.means[changed].mean(axis=0)] * 2)
            checked += 1
    assert checked > 5


def test_observing_does_not_change_the_play():
    game = gaussians("pairwise")
    options = {"seed": 0, "moves": 4, "network": POISSON, "keep_states": True}
    *_, often = virtual(game, every=0.25, **options)
    *_, once = virtual(game, every=4, **options)
    assert frozen(often.states) == frozen(once.states)


@pytest.mark.slow
def test_the_complete_graph_has_boyds_rate():
    game = averaging_on(nx.complete_graph(8))
    runs = [play(game, Virtual(ATOMIC), seed=seed, moves=16).consensus for seed in range(20)]
    second_eigenvalue = 1 - 1 / 7
    assert runs[0]["predicted_factor"] == pytest.approx(np.exp(-8 * (1 - second_eigenvalue) / 2))
    assert not runs[0]["is_bound"]
    factors = np.array([one["factor"] for one in runs])
    assert abs(factors.mean() - runs[0]["predicted_factor"]) < 2 * factors.std(ddof=1) / np.sqrt(len(factors))
    assert max(one["drift"] for one in runs) < 1e-13


@pytest.mark.slow
def test_the_expected_matrix_bounds_the_rate_on_other_graphs():
    graph = nx.lollipop_graph(4, 2)
    unit = np.eye(6)
    expected = unit.copy()
    for i in graph:
        for j in graph[i]:
            expected -= np.outer(unit[i] - unit[j], unit[i] - unit[j]) / (2 * 6 * len(graph[i]))
    bound = np.exp(-6 * (1 - np.linalg.eigvalsh(expected)[-2]) / 2)
    runs = [play(averaging_on(graph), Virtual(ATOMIC), seed=seed, moves=20).consensus for seed in range(5)]
    assert runs[0]["predicted_factor"] == pytest.approx(bound)
    assert runs[0]["is_bound"]
    assert np.mean([one["factor"] for one in runs]) < bound


@pytest.mark.slow
@pytest.mark.parametrize(
    "network",
    [
        Network(),  # All players move at once, so the hub answers everybody.
        POISSON,  # A half waits until the move of its receiver has ended.
        Network(CLOCKS, link=Link(1.5), read_at="end"),
        Network(CLOCKS, link=Link(Duration("exponential", 1.0), loss=0.2, duplication=0.2), churn=Churn(20.0, 2.0)),
    ],
)
def test_players_converge_to_their_initial_mean_if_exchanges_overlap_or_fail(network):
    game = averaging_on(nx.star_graph(4))
    start = private_means(game)
    means = np.array([one.means for one in virtual(game, seed=0, moves=300, every=10, network=network)])
    assert ((start.min(axis=0) <= means) & (means <= start.max(axis=0))).all()
    assert np.abs(means[-1] - start.mean(axis=0)).max() < 1e-10


def test_a_one_way_edge_gets_no_answer_and_no_prediction():
    game = averaging_on(nx.cycle_graph(3, nx.DiGraph))
    *_, last = rounds(game, seed=0, moves=3)
    assert last.messages == 3 * 2
    assert play(game, Virtual(ATOMIC), moves=1).consensus["predicted_factor"] is None


def test_exchanges_that_wait_for_a_move_have_no_prediction():
    assert play(averaging_on(nx.complete_graph(4)), Virtual(POISSON), moves=1).consensus["predicted_factor"] is None


@pytest.mark.slow
def test_networks_with_one_class_each_learn_all_classes():
    measurements = Measurements(test=labelled([0, 1, 2], 300, 9), label="c", baseline=False)
    outcome = play(classifiers(Exchange("pairwise", steps=2)), Virtual(POISSON), moves=30, measurements=measurements)
    assert min(player.accuracy for player in outcome.players) > 2 / 3
