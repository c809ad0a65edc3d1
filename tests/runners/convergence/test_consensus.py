"""The consensus distance of parameter exchanges, and its measured and predicted factor."""

from dataclasses import replace

import networkx as nx
import numpy as np
import pytest

from nashgossip.agents import blueprints
from nashgossip.agents.metrics import parameters
from nashgossip.games import Exchange, Gossip
from nashgossip.games.adversaries import SignFlipper
from nashgossip.runners import (
    Link,
    Measurements,
    Network,
    Playthrough,
    Virtual,
    load_experiment,
    play,
    run_experiment,
    study,
)
from nashgossip.runners.convergence.consensus_distance import consensus_distance
from nashgossip.runners.reports.answer.building import answer_of_run
from nashgossip.runners.reports.plots.curves import draw_consensus
from nashgossip.runners.runs.record_tables.records import read_trace
from nashgossip.topology import attach_alpha, membership, mixing_matrix

from ...agents.exchange.parameters.games import classifiers, gaussians, private_means
from ..studies.test_variation import printed

AVERAGING = Exchange("d-psgd", rate=0)
RING = {
    "model.start": "data",
    "play.runner": "rounds",
    "play.moves": 8,
    "play.exchange": {"kind": "d-psgd", "options": {"rate": 0}},
}


def spread(vectors):
    return np.var(vectors, axis=0).sum()


def distances(outcome):
    return [record.consensus_distance for record in outcome.trace]


def second_modulus(graph):
    return np.sort(np.abs(np.linalg.eigvals(mixing_matrix(graph))))[-2]


@pytest.mark.parametrize("every", [1, 7])
def test_averaging_follows_the_powers_of_the_matrix_and_has_the_factor_of_its_second_eigenvalue(every):
    game = gaussians(AVERAGING, attach_alpha(nx.lollipop_graph(3, 3), 0.3, scheme="metropolis"))
    outcome = play(game, moves=120, every=every)
    start, matrix = private_means(game), mixing_matrix(game.graph)
    expected = [spread(np.linalg.matrix_power(matrix, int(record.time)) @ start) for record in outcome.trace]
    np.testing.assert_allclose(distances(outcome), expected, rtol=1e-6)
    factor = pytest.approx(second_modulus(game.graph), rel=1e-6)
    assert outcome.summary()["consensus"] == {
        "distance": distances(outcome)[-1],
        "factor": factor,
        "predicted_factor": factor,
        "is_bound": False,
        "drift": pytest.approx(0, abs=1e-12),
    }


def test_boyds_graph_has_its_published_factor_with_maximum_degree_weights():
    edges = [(0, 1), (1, 2), (2, 3), (0, 4), (1, 7), (1, 3), (4, 5), (4, 6), (2, 6), (3, 7), (5, 6), (6, 7), (1, 6)]
    matrix = np.eye(8) - nx.laplacian_matrix(nx.Graph(edges), range(8)).toarray() / 5
    graph = attach_alpha(nx.from_numpy_array(matrix, create_using=nx.DiGraph, edge_attr="alpha"), scheme="explicit")
    figures = play(gaussians(AVERAGING, graph), moves=90).consensus
    assert round(figures["factor"], 4) == round(figures["predicted_factor"], 4) == 0.7793


def test_rounding_noise_does_not_enter_the_factor_and_unequal_weights_move_the_mean():
    game = gaussians(AVERAGING, attach_alpha(nx.star_graph(3), 0.4))
    figures = play(game, moves=80).consensus
    assert figures["distance"] < 1e-28
    assert figures["factor"] == pytest.approx(figures["predicted_factor"], rel=1e-4)
    start = private_means(game)
    limit = np.average(start, axis=0, weights=[3, 1, 1, 1])
    assert figures["drift"] == pytest.approx(np.linalg.norm(limit - start.mean(axis=0)))


@pytest.mark.parametrize(
    ("game", "network"),
    [
        (gaussians(AVERAGING), Network(link=Link(loss=0.2))),
        (gaussians(AVERAGING), Network(link=Link(1.5))),
        (gaussians(AVERAGING, gossip=Gossip(fan_out=1)), None),
        (gaussians(Exchange("d-psgd", {"aggregation": "geometric-median"}, rate=0)), None),
        (gaussians(Exchange("push-sum", rate=0)), None),
    ],
)
def test_other_averaging_is_measured_without_a_prediction(game, network):
    figures = play(game, Virtual(network), moves=3).consensus
    assert figures["factor"] is not None
    assert figures["predicted_factor"] is None


def test_the_game_has_no_consensus_distance_and_local_training_has_no_factor():
    outcome = play(gaussians(None), moves=2)
    assert "consensus" not in outcome.summary()
    assert distances(outcome) == [None] * 3
    assert draw_consensus(outcome) is None
    figures = play(gaussians("d-psgd"), moves=2).summary()["consensus"]
    assert [name for name, value in figures.items() if value is not None] == ["distance"]


def test_the_clients_of_fedavg_agree_exactly():
    game = gaussians("fedavg")
    assert distances(play(game, moves=2)) == [pytest.approx(spread(private_means(game))), 0, 0]


def test_attackers_and_absent_players_are_left_out():
    game = gaussians(AVERAGING, attackers=[2], conduct=SignFlipper())
    graphs = membership(game.graph, [(2, 5, "leave")])
    first, *_, last = Playthrough(game, Virtual(graphs=graphs), moves=4)
    for step, counted in ((first, [0, 1, 3, 4, 5]), (last, [0, 1, 3, 4])):
        assert step.record.consensus_distance == pytest.approx(spread([step.record.players[i].mean for i in counted]))


@pytest.mark.slow
def test_networks_have_the_distance_of_their_weights_at_measurements():
    game = classifiers(Exchange("d-psgd", steps=2))
    game = replace(game, graph=attach_alpha(nx.path_graph(3), 0.5))
    steps = list(Playthrough(game, moves=4, measurements=Measurements(count=3)))
    found = [step.record.consensus_distance for step in steps]
    assert found[:2] == [0, None]
    assert found[3] is None
    weights = np.array(list(steps[-1].observed.parameters.values()), float)
    assert weights.shape == (3, 5 * 64 + 65 * 3)
    assert found[4] == pytest.approx(spread(weights))
    assert found[4] > 0


@pytest.mark.slow
def test_large_networks_report_a_scaled_sample_and_nothing_to_a_driver_without_rows(monkeypatch):
    game = classifiers("d-psgd")
    players = {one.name: one.build() for one in blueprints(game, 0)}
    for name, player in players.items():
        learner = player.exchanger.local.learner
        learner.set(learner.get() + name)
    options = {"absent": (), "first": True, "last": False}
    assert "parameters" not in Measurements()._function(game, states=False, **options)(players[0], None)
    monkeypatch.setattr(parameters, "MOST_COMPARED", 100)
    measure = Measurements()._function(game, **options)
    sampled = np.array([measure(player, None)["parameters"] for player in players.values()])
    assert sampled.shape == (3, 100)
    assert consensus_distance(sampled) == pytest.approx(learner.size * np.var([0, 1, 2]), rel=1e-5)


@pytest.mark.slow
def test_a_run_stores_describes_and_draws_the_distance(tmp_path):
    run = run_experiment("ring", RING, out=tmp_path, progress=False)
    recorded = run.column("consensus_distance").tolist()
    assert recorded[-1] == run.summary["consensus"]["distance"]
    assert [record.consensus_distance for record in read_trace(run.records)] == recorded
    factor = second_modulus(run.graph)
    assert f"per round, predicted {factor:.4f}" in str(run)
    (panel,) = draw_consensus(run).panels
    measured_line, predicted_line = (line.get_ydata() for line in panel.lines)
    assert panel.get_yscale() == "log"
    assert measured_line.tolist() == recorded
    assert predicted_line[1] == pytest.approx(recorded[0] * factor**2)


@pytest.mark.slow
def test_a_study_has_the_curve_and_the_columns(tmp_path):
    found = study({"name": "averaging", "experiment": "ring", "set": RING, "seeds": 1}, out=tmp_path, jobs=1)
    (row,) = found.table.to_pylist()
    assert found.curves["consensus_distance"].to_pylist()[-1] == row["consensus_distance"]
    assert 0 < row["consensus_factor"] <= row["consensus_predicted_factor"] < 1
    assert row["consensus_drift"] < 1e-12
    assert "consensus" in printed(found, 200)
    assert "radius" not in printed(found, 200)


def test_the_answer_of_a_run_compares_the_factor_with_its_prediction(tmp_path):
    run = run_experiment(load_experiment("ring", RING), out=tmp_path / "run")
    assert f"{run.summary['consensus']['predicted_factor']:.4f}" in answer_of_run(run).lines["theory"]
