"""Runs on cycles of graphs and on random graphs: their reference, verdict, checkpoints and experiment keys."""

from dataclasses import replace

import networkx as nx
import numpy as np
import pytest

from nashgossip.games import Game, Gaussian, PlayerSpec
from nashgossip.games.former_edges import MOST_FORMER, former_peers
from nashgossip.runners import Duration, ExperimentError, Network, Virtual, load_experiment, play
from nashgossip.runners.convergence.reference.prediction import monitor_of
from nashgossip.runners.engines.measurements import Measurements
from nashgossip.runners.evaluation.conclusion import conclude
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.topology import SequenceError, one_peer_exponential, random_graphs, repeating

POISSON = Network(compute=Duration("exponential"))


def game_of(graphs, samples=1000):
    family, rng = Gaussian((16,)), np.random.default_rng(0)
    data = {i: family.sample(rng.normal(size=16), 20, rng) for i in graphs.players}
    return Game(graphs.graphs[0], {i: PlayerSpec(family=family, data=data[i], samples=samples) for i in data})


def last_means(engine, game, moves):
    *_, last = engine(game, seed=1, moves=moves, measurements=Measurements(0))
    return np.array([view.mean for view in last.players])


def prepared(*settings):
    return prepare(load_experiment("ring", ["play.runner=virtual", "play.moves=4", *settings]), examined=False)


@pytest.mark.parametrize(("kind", "degree"), [("regular", 2), ("regular", 6), ("out", 3), ("matching", 1)])
def test_random_graphs_have_their_degree_and_depend_on_the_seed_alone(kind, degree):
    def edges(until, seed):
        return [set(G.edges) for G in random_graphs(8, kind, degree=degree, until=until, seed=seed).graphs]

    assert edges(3, 0) == edges(6, 0)[:4] != edges(3, 1)
    for graph in map(nx.DiGraph, edges(3, 0)):
        assert {count for _, count in graph.out_degree} == {degree + 1}
        assert kind == "out" or set(graph.edges) == set(graph.reverse().edges)


@pytest.mark.slow
def test_a_run_converges_to_the_long_run_mean_but_not_to_that_of_other_graphs():
    graphs = one_peer_exponential(6, until=60)
    game = game_of(graphs)
    right = monitor_of(Virtual(graphs=graphs), game)
    wrong = monitor_of(Virtual(graphs=one_peer_exponential(6, until=60, self_weight=0.7)), game)
    observations = list(Virtual(graphs=graphs)(game, seed=0, moves=60, measurements=Measurements(0)))
    outcomes = []
    for monitor in (right, wrong):
        for observed in observations:
            monitor.read(observed)
        outcomes.append(conclude("virtual", 0, game, monitor, observations[-1]))
    assert [one.outcome for one in outcomes] == ["converged", "budget reached"]
    assert "long-run mean" in outcomes[0].headline
    assert outcomes[0].summary()["predicted"]["long_run"] == "formula"
    assert outcomes[0].prediction.noise_floor_rms == right.reference.prediction.noise_floor_rms


@pytest.mark.exhaustive
def test_a_pilot_run_predicts_poisson_clocks():
    graphs = random_graphs(4, "matching", until=500, seed=0)
    outcome = play(game_of(graphs), Virtual(POISSON, graphs), moves=500, measure=0)
    assert (outcome.outcome, outcome.prediction.long_run) == ("converged", "simulation")
    squares = np.array([record.error_rms for record in outcome.trace.together[21:]]) ** 2
    error = np.sqrt(2) * squares.reshape(20, -1).mean(axis=1).std(ddof=1) / np.sqrt(20)  # The pilot has as much again.
    assert abs(squares.mean() - outcome.prediction.noise_floor_rms**2) < 4 * error


@pytest.mark.parametrize(
    "engine", [Virtual(), Virtual(POISSON), Virtual(Network(compute=Duration("exponential", 0.1)), mode="synchronous")]
)
def test_an_extended_run_equals_a_longer_one(engine):
    unit, states = engine.traits.time_unit, []
    short, long = (random_graphs(5, "out", degree=2, every=unit, until=moves * unit, seed=0) for moves in (3, 8))
    game = game_of(short)
    last_means(replace(engine, graphs=short, on_observation=lambda run: states.append(run.state())), game, 3)
    whole = last_means(replace(engine, graphs=long), game, 8)
    np.testing.assert_array_equal(last_means(replace(engine, graphs=long, resume=states[-1]), game, 8), whole)


@pytest.mark.slow
@pytest.mark.parametrize(
    "settings", [["network.compute=0.1"], ["network.compute.kind=exponential", "play.mode=synchronous"]]
)
def test_the_graph_changes_once_per_round_in_any_unit_of_time(settings):
    runs = [prepared("changes.kind=random-matching", "play.moves=13", *more) for more in ([], settings)]
    np.testing.assert_array_equal(*(last_means(run.engine, run.game, 13) for run in runs))


def test_a_cycle_of_a_generator_and_a_file_holds_each_graph_once(tmp_path):
    (tmp_path / "pair.csv").write_text("source,target\n3,7\n")
    ready = prepared(f"changes={{kind: cycle, graphs: [{{generator: star}}, {{file: {tmp_path}/pair.csv}}]}}")
    star, pair, again, *_ = ready.engine.traits.graphs.graphs
    assert again is star
    assert pair.edges[3, 7]["alpha"] == pytest.approx(0.7)
    assert ready.game.graph.edges[3, 7]["alpha"] == pytest.approx(0.35)


def test_the_number_of_former_peers_is_bounded():
    former = {}
    for peer in range(2 * MOST_FORMER):
        former = former_peers(former, {peer: 0.7}, (), ())
    assert list(former) == list(reversed(range(MOST_FORMER - 1, 2 * MOST_FORMER)))


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        (["changes.kind=random-out", "play.runner=rounds"], "set play.runner=virtual"),
        (["changes.kind=cycle"], "give changes.graphs"),
        (["changes.kind=random-out", "alpha.scheme=degree"], "makes its own edges and weights"),
        (["changes={kind: cycle, graphs: [{generator: ring, arguments: {n: 4}}]}"], "has 4 players, expected the 10"),
    ],
)
def test_wrong_settings_are_refused(settings, message):
    with pytest.raises(ExperimentError, match=message):
        prepared(*settings)


@pytest.mark.parametrize(
    ("make", "message"),
    [
        (lambda: random_graphs(5, degree=3, until=1, seed=0), "both are odd"),
        (lambda: random_graphs(5, degree=5, until=1, seed=0), "from 1 to 4"),
        (lambda: random_graphs(6, "matching", degree=2, until=1, seed=0), "expected 1 for a matching"),
        (lambda: random_graphs(6, until=1, seed=-1), "seed is -1"),
        (lambda: random_graphs(6, until=1e9, seed=0), "play fewer moves"),
        (lambda: one_peer_exponential(1, until=1), "at least two"),
        (lambda: one_peer_exponential(4, until=1, every=0), "every is 0"),
        (lambda: one_peer_exponential(4, until=np.inf), "until is inf"),
        (lambda: repeating([], until=1), "0 graphs"),
        (lambda: repeating(nx.path_graph(2), until=1), "one graph"),
        (lambda: repeating([nx.path_graph(2), nx.path_graph(3)], until=1), "differs in 2"),
    ],
)
def test_wrong_arguments_are_refused(make, message):
    with pytest.raises(SequenceError, match=message):
        make()


def test_graphs_that_end_before_the_run_are_refused():
    graphs = one_peer_exponential(4, until=5)
    with pytest.raises(ValueError, match="make them with until=10"):
        play(game_of(graphs), Virtual(graphs=graphs), moves=10)
