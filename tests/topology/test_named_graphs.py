"""The exponential graph, D-Cliques and nearest neighbours."""

from itertools import combinations

import networkx as nx
import numpy as np
import pytest

from nashgossip.topology import GeneratorError, d_cliques, generate_graph, nearest_neighbours


def cliques_of(graph):
    return list(nx.utils.groups(dict(graph.nodes(data="clique"))).values())


@pytest.mark.parametrize(("n", "offsets"), [(1, []), (2, [1]), (8, [1, 2, 4]), (9, [1, 2, 4, 8])])
def test_exponential_graph_sends_to_powers_of_two(n, offsets):
    graph = generate_graph("exponential", n=n)
    assert list(graph) == list(range(n))
    assert set(graph.edges) == {(i, (i + offset) % n) for i in range(n) for offset in offsets}


def test_each_clique_holds_every_class_and_each_pair_of_cliques_has_one_edge():
    graph = d_cliques(np.eye(10)[np.arange(100) // 10], seed=0)
    cliques = cliques_of(graph)
    assert [sorted(player // 10 for player in clique) for clique in cliques] == [list(range(10))] * 10
    assert all(graph.subgraph(clique).number_of_edges() == 45 for clique in cliques)
    assert all(nx.cut_size(graph, *pair) == 1 for pair in combinations(cliques, 2))
    assert max(degree for _, degree in graph.degree) == 10


def test_cliques_of_unequal_size_follow_the_seed():
    shares = np.random.default_rng(0).dirichlet(np.ones(3), 11)
    first, same, other = (d_cliques(shares, 3, seed=seed) for seed in (1, 1, 2))
    assert sorted(map(len, cliques_of(first))) == [2, 3, 3, 3]
    assert nx.is_connected(first)
    assert set(first.edges) == set(same.edges) != set(other.edges)
    assert d_cliques(shares, 20).number_of_edges() == 55


def test_each_player_receives_from_the_nearest():
    graph = nearest_neighbours([[0, 0], [1, 0], [0, 2], [9, 9], [0, 0]], k=2)
    assert [set(graph.pred[player]) for player in graph] == [{1, 4}, {0, 4}, {0, 4}, {1, 2}, {0, 1}]


@pytest.mark.parametrize(
    ("name", "arguments", "message"),
    [
        ("d_cliques", {"class_shares": [[1, 1], [1, 0]]}, "class_shares are not distributions"),
        ("d_cliques", {"class_shares": np.eye(2), "size": 1}, "size is 1, expected a whole number from 2"),
        ("d_cliques", {"class_shares": [[1], [0, 1]]}, "class_shares are not a table of numbers"),
        ("nearest_neighbours", {"feature_means": np.eye(3), "k": 3}, "k is 3, expected a whole number from 1 to 2"),
        ("nearest_neighbours", {"feature_means": [[0], [np.nan]]}, r"or not finite"),
        ("nearest_neighbours", {"feature_means": np.zeros((3001, 1))}, "2 to 3,000 players"),
    ],
)
def test_wrong_arguments_are_refused(name, arguments, message):
    with pytest.raises(GeneratorError, match=message):
        generate_graph(name, **arguments)
