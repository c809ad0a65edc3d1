"""Who collapses: the condition against exact moments on all directed graphs of three players."""

import itertools

import networkx as nx
import numpy as np
import pytest

from nashgossip.topology import UnknownNameError, collapsing_players
from nashgossip.topology.orphans import CollapsingPlayers


def graph_of(w, own):
    graph = nx.DiGraph()
    graph.add_nodes_from(range(len(w)))
    graph.add_edges_from((j, i, {"alpha": w[i, j]}) for i, j in zip(*np.nonzero(w), strict=True))
    graph.add_edges_from((i, i, {"alpha": own[i]}) for i in np.flatnonzero(own))
    return graph


def all_of_three():
    pairs = list(itertools.permutations(range(3), 2))
    for edges in itertools.product((0, 1), repeat=6):
        heard = np.zeros((3, 3))
        for there, (i, j) in zip(edges, pairs, strict=True):
            heard[i, j] = there
        degree = heard.sum(axis=1)
        for owners in itertools.product((0, 1), repeat=3):
            if (degree + owners > 0).all():
                own = np.where(np.array(owners) > 0, np.where(degree > 0, 0.6, 1.0), 0.0)
                yield (1 - own)[:, None] * heard / np.maximum(degree, 1)[:, None], own


def squares(w, rows, doublings):
    """E μ² of bits ±1 after 2^doublings rounds: X ← W (X + diag((1 − X_jj)/n)) Wᵀ, by repeated squaring."""
    n = len(w)
    step, diagonal = np.zeros((n * n + 1, n * n + 1)), np.arange(n) * (n + 1)
    kept = np.eye(n * n)
    kept[diagonal, diagonal] -= 1 / rows
    pairs = np.kron(w, w)
    step[:-1, :-1], step[:-1, -1], step[-1, -1] = pairs @ kept, pairs[:, diagonal].sum(axis=1) / rows, 1
    return np.linalg.matrix_power(step, 2**doublings)[:-1, -1][diagonal]


def test_the_condition_is_that_of_exact_moments():
    drifting = uniform = 0
    for w, own in all_of_three():
        found = collapsing_players(graph_of(w, own))
        alike = np.flatnonzero(1 - squares(w, 8, 12) < 1e-6)
        far = np.flatnonzero(squares(w, 800, 18) > 0.03)
        assert found.uniform == tuple(alike), (w, own)
        assert found.drifting == tuple(far), (w, own)
        drifting, uniform = drifting + len(far), uniform + len(alike)
    assert drifting > uniform > 100, "some hear two lines, and keep their variety"


def test_two_lines_of_a_pair_stay_apart_in_rounds_alone():
    pair = graph_of(np.array([[0, 1, 0], [1, 0, 0], [0.5, 0.5, 0]]), np.zeros(3))
    assert collapsing_players(pair).uniform == (0, 1)
    assert collapsing_players(pair, "poisson").uniform == (0, 1, 2)


def test_the_rescue_saves_as_many_as_it_says():
    rng = np.random.default_rng(0)
    tried = 0
    while tried < 50:
        heard = (rng.random((9, 9)) < 0.15) * (1 - np.eye(9))
        own = np.where(heard.sum(axis=1) > 0, 0.0, 1.0)
        w = heard / np.maximum(heard.sum(axis=1), 1)[:, None]
        found = collapsing_players(graph_of(w, own))
        if found.edge is None or not found.orphans:
            continue
        tried += 1
        helped = own.copy()
        helped[found.helper] = 0.5
        left = collapsing_players(graph_of((1 - helped)[:, None] * w, helped))
        assert len(found.drifting) - len(left.drifting) == found.saved > 0
        sender, listener = found.edge
        more = w.copy()
        more[listener, sender] = 1.0
        assert len(found.drifting) - len(collapsing_players(graph_of(more, own)).drifting) == found.saved


def test_nobody_collapses_where_all_have_data():
    assert collapsing_players(graph_of(np.array([[0, 0.5], [0.5, 0]]), np.full(2, 0.5))) == CollapsingPlayers()


@pytest.mark.slow
def test_long_chains_are_followed_to_their_end():
    chain = 20_000
    graph = nx.path_graph(chain, create_using=nx.DiGraph)
    graph.add_edge(1, 0)
    nx.set_edge_attributes(graph, 1.0, "alpha")
    assert len(collapsing_players(graph).uniform) == chain


def test_a_misspelt_clock_is_refused():
    with pytest.raises(UnknownNameError, match="rounds"):
        collapsing_players(graph_of(np.array([[0.0, 1.0], [1.0, 0.0]]), np.zeros(2)), "round")
