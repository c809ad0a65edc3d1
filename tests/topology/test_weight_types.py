"""Weights of any numeric type give the same α as floats, on each way into a game."""

from decimal import Decimal
from fractions import Fraction

import networkx as nx
import numpy as np
import pytest
import torch

from nashgossip.games import Game, Gaussian, PlayerSpec, equilibrium
from nashgossip.runners import load_experiment
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.topology import (
    AlphaError,
    GraphSequence,
    RowSumError,
    attach_alpha,
    influence,
    mixing_matrix,
    normalize,
    read_graph,
    validate,
    write_graph,
)

TYPES = {
    "float32": np.float32,
    "tensor": torch.tensor,
    "tensor with a gradient": lambda x: torch.tensor([x], requires_grad=True),
    "array": np.array,
    "decimal": lambda x: Decimal(f"{x:.12f}"),
    "fraction": Fraction,
}
each_type = pytest.mark.parametrize("number", TYPES.values(), ids=list(TYPES))

MATRIX = np.random.default_rng(0).dirichlet(np.ones(7), size=7)


def complete(number, attribute="alpha", matrix=MATRIX):
    graph = nx.empty_graph(len(matrix), nx.DiGraph)
    graph.add_edges_from((j, i, {attribute: number(float(x))}) for (i, j), x in np.ndenumerate(matrix))
    return graph


def specs(n=7):
    return {i: PlayerSpec(Gaussian((1,)), data=np.full((2, 1), 1e9)) for i in range(n)}


def of_experiment(graph):
    rows = np.random.default_rng(0).normal(size=(70, 2)), np.arange(70) % 2
    return prepare(load_experiment({"topology": graph, "data": {"source": rows}})).game.graph


WAYS = {
    "explicit": lambda graph: attach_alpha(graph, scheme="explicit"),
    "mapping": lambda graph: attach_alpha(
        nx.complete_graph(7), scheme="explicit", alpha=nx.get_edge_attributes(graph, "alpha")
    ),
    "normalize": normalize,
    "game": lambda graph: Game(graph, specs()).graph,
    "sequence": lambda graph: GraphSequence((0.0,), (graph,)).graphs[0],
    "experiment": of_experiment,
}


def assert_plain(graph, expected):
    assert {type(alpha) for *_, alpha in graph.edges(data="alpha")} == {float}
    np.testing.assert_allclose(mixing_matrix(graph), expected, atol=1e-7)
    np.testing.assert_allclose(mixing_matrix(graph).sum(axis=1), 1, rtol=0, atol=1e-9)


@each_type
@pytest.mark.parametrize("way", WAYS)
def test_alpha_becomes_floats_that_sum_to_one(way, number):
    graph = complete(number)
    types = [type(alpha) for *_, alpha in graph.edges(data="alpha")]
    assert_plain(WAYS[way](graph), MATRIX)
    assert [type(alpha) for *_, alpha in graph.edges(data="alpha")] == types


@each_type
def test_schemes_take_weights_self_weights_and_sizes(number):
    def graphs(number):
        weighted = complete(number, "weight")
        yield attach_alpha(weighted, number(0.4), "weight")
        yield attach_alpha(weighted, 0.4, lambda graph: nx.get_edge_attributes(graph, "weight"))
        yield attach_alpha(weighted, scheme="size", sizes={i: number(i + 1.0) for i in weighted})
        yield of_experiment(weighted)

    for found, expected in zip(graphs(number), graphs(float), strict=True):
        assert_plain(found, mixing_matrix(expected))


@each_type
def test_a_graph_file_keeps_the_weights(number, tmp_path):
    write_graph(complete(number), tmp_path / "graph.graphml")
    np.testing.assert_allclose(mixing_matrix(read_graph(tmp_path / "graph.graphml")), MATRIX, atol=1e-7)


def test_a_large_softmax_in_single_precision_is_accepted():
    matrix = torch.randn(100, 100, generator=torch.Generator().manual_seed(0)).softmax(1).numpy()
    graph = complete(np.float32, matrix=matrix)
    validate(graph)
    np.testing.assert_allclose(influence(graph).sum(axis=1), 1, atol=1e-4)
    np.testing.assert_allclose(equilibrium(Game(graph, specs(100))), 1e9, rtol=1e-12)


def test_a_game_keeps_a_graph_that_needs_no_conversion():
    graph = complete(float)
    assert Game(graph, specs()).graph is graph


def test_a_refusal_shows_by_how_much_the_rows_miss_one():
    with pytest.raises(RowSumError, match=r"sums to 1\.000002, 1\.000002"):
        validate(complete(lambda x: x * 1.000002))


@pytest.mark.parametrize("value", [torch.ones(2), torch.tensor(1j), "1"], ids=["vector", "complex", "text"])
def test_a_weight_that_is_no_real_number_is_refused(value):
    with pytest.raises(AlphaError, match="expected a finite number"):
        attach_alpha(complete(lambda _: value, "weight"), scheme="weight")


def test_a_weight_that_no_file_can_hold_is_refused():
    with pytest.raises(ValueError, match="from 0 to 1 has the weight .tensor"):
        of_experiment(nx.Graph([(0, 1, {"weight": torch.ones(2)}), (1, 2, {"weight": 1.0})]))
