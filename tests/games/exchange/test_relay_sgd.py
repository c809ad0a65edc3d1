"""RelaySGD, against the exact averages that RelaySum delivers."""

import networkx as nx
import numpy as np
import pytest

from nashgossip.agents import Message, blueprints
from nashgossip.games import Exchange
from nashgossip.games.exchange.settings import ExchangeError
from nashgossip.games.exchange.spanning_tree import spanning_tree
from nashgossip.runners import play, rounds, virtual
from nashgossip.topology import attach_alpha

from ...agents.exchange.parameters.games import gaussians, private_means


@pytest.mark.parametrize("momentum", [0.0, 0.5])
@pytest.mark.parametrize("graph", [nx.cycle_graph(6), nx.petersen_graph()])
def test_each_player_has_the_uniform_mean_of_all_results_delayed_by_their_distances(graph, momentum):
    game = gaussians(Exchange("relay-sgd", {"outer_momentum": momentum}, rate=0.3), attach_alpha(graph, 0.4))
    distances = dict(nx.shortest_path_length(nx.Graph(spanning_tree(game.graph))))
    targets = private_means(game)
    results = [targets]
    update = 0
    for t, observed in enumerate(list(rounds(game, seed=0, moves=8))[1:], 1):
        for i in graph:
            arrived = [results[t - max(d, 1)][j] for j, d in distances[i].items() if d <= t]
            assert observed.means[i] == pytest.approx(np.mean(arrived, axis=0), abs=1e-12)
        update = momentum * update + 0.3 * (targets - observed.means)
        results.append(observed.means + update)
        assert observed.messages == t * 2 * (len(graph) - 1)


@pytest.mark.parametrize("mode", ["synchronous", "neighbours"])
def test_a_constant_step_reaches_the_optimum_of_non_iid_players(mode):
    game = gaussians(Exchange("relay-sgd", rate=0.5))
    *_, last = virtual(game, seed=0, moves=60, mode=mode)
    assert np.abs(last.means - private_means(game).mean(axis=0)).max() < 1e-6


@pytest.mark.parametrize(("graph", "degree"), [(nx.complete_graph(10), 3), (nx.star_graph(7), 7)])
def test_the_tree_has_small_degrees_where_the_graph_allows_it(graph, degree):
    tree = spanning_tree(attach_alpha(graph, 0.5))
    assert nx.is_tree(nx.Graph(tree))
    assert max(map(len, tree.values())) == degree


def test_invalid_graphs_options_and_counts_are_refused():
    with pytest.raises(ExchangeError, match="needs a spanning tree"):
        play(gaussians("relay-sgd", attach_alpha(nx.cycle_graph(3, nx.DiGraph), 0.5)), moves=1)
    with pytest.raises(ValueError, match="outer_momentum is 1, expected"):
        Exchange("relay-sgd", {"outer_momentum": 1})
    message = Message.received(1, 0, {"<parameters>": np.ones((1, 2)), "<number>": -np.ones(1)})
    assert blueprints(gaussians("relay-sgd"), 0)[0].build().receive(message) == "content"
