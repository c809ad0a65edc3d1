"""The built-in exchange methods against their closed forms, and a user's own method."""

import networkx as nx
import numpy as np
import pytest

from nashgossip.agents.plugins import PluginError
from nashgossip.games import Bernoulli, Exchange, Game, GameError, Gaussian, Gossip, PlayerSpec
from nashgossip.games.adversaries import Flooder, Poisoner, SignFlipper
from nashgossip.games.exchange.aggregation import geometric_median
from nashgossip.runners import Link, Network, play, rounds, virtual
from nashgossip.runners.network.durations import Duration
from nashgossip.topology import attach_alpha, generate_graph, mixing_matrix, random_graphs

from ...agents.exchange.parameters.games import classifiers, gaussians, private_means

DIRECTED = nx.DiGraph([(0, 1), (1, 2), (2, 3), (3, 4), (4, 5), (5, 0), (0, 2), (0, 3), (0, 4), (2, 0)])
LOSSY = Network(Duration("exponential", 1.0), link=Link(Duration("exponential", 2.0), loss=0.3, duplication=0.2))

pytestmark = pytest.mark.filterwarnings("ignore:the push-sum weight")  # Most of it is in transit on `LOSSY`.


def last_means(game, moves, network=None, **options):
    *_, last = virtual(game, seed=0, moves=moves, network=network, every=moves, **options)
    return last.means


def test_d_psgd_without_local_steps_reaches_the_mean_at_the_rate_of_the_second_eigenvalue():
    game = gaussians(Exchange("d-psgd", rate=0), attach_alpha(nx.lollipop_graph(3, 3), 0.3, scheme="metropolis"))
    start, alpha = private_means(game), mixing_matrix(game.graph)
    means = [observed.means for observed in rounds(game, seed=0, moves=120)]
    np.testing.assert_allclose(means[7], np.linalg.matrix_power(alpha, 7) @ start, rtol=1e-12)
    errors = [np.linalg.norm(one - start.mean(axis=0)) for one in means]
    assert errors[120] / errors[119] == pytest.approx(np.sort(np.abs(np.linalg.eigvals(alpha)))[-2], rel=1e-6)


@pytest.mark.slow
def test_push_sum_reaches_the_mean_on_a_directed_graph_where_d_psgd_does_not():
    graph = attach_alpha(DIRECTED, 0.4)
    mean = private_means(gaussians(None, graph)).mean(axis=0)
    assert np.abs(last_means(gaussians(Exchange("push-sum", rate=0), graph), 100) - mean).max() < 1e-11
    assert np.abs(last_means(gaussians(Exchange("d-psgd", rate=0), graph), 100) - mean).min() > 0.1


@pytest.mark.slow
@pytest.mark.parametrize("gossip", [Gossip(), Gossip(fan_out=1)])
def test_push_sum_keeps_its_mass_when_messages_are_lost_late_or_duplicated(gossip):
    game = gaussians(Exchange("push-sum", rate=0), attach_alpha(DIRECTED, 0.4), gossip=gossip)
    assert np.abs(last_means(game, 500, LOSSY) - private_means(game).mean(axis=0)).max() < 1e-8


@pytest.mark.slow
@pytest.mark.parametrize("method", ["d-psgd", "gossip-learning", "push-sum"])
def test_default_steps_approach_the_mean_also_on_a_lossy_network(method):
    game = gaussians(method)
    distances = [np.abs(last_means(game, moves, LOSSY) - private_means(game).mean(axis=0)).max() for moves in (10, 300)]
    assert distances[1] < distances[0] / 3


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("method", ["d-psgd", "gossip-learning", "push-sum"])
def test_players_agree_on_a_graph_that_changes_in_every_move(method):
    game = gaussians(Exchange(method, rate=0))
    graphs = random_graphs(6, degree=2, until=80, seed=0)
    means = last_means(game, 80, graphs=graphs, mode="synchronous")
    assert np.ptp(means, axis=0).max() < 1e-3 * np.ptp(private_means(game), axis=0).max()


def test_gossip_learning_sends_one_message_per_move_and_merges_models_of_equal_age_equally():
    game = gaussians(Exchange("gossip-learning", rate=0), attach_alpha(nx.path_graph(2), 0.9))
    *_, last = rounds(game, seed=0, moves=1)
    np.testing.assert_allclose(last.means, np.tile(private_means(game).mean(axis=0), (2, 1)))
    *_, last = rounds(gaussians("gossip-learning"), seed=0, moves=5)
    assert (last.messages, last.bytes) == (30, 30 * 24)


def test_fedavg_samples_clients_and_only_they_communicate():
    game = gaussians(Exchange("fedavg", {"fraction": 0.5}, rate=1.0))
    _, first, second, *_, last = rounds(game, seed=0, moves=20)
    own, rows = private_means(game), np.array([game.specs[i].rows for i in game.players])
    sampled = (first.means != own).all(axis=1)
    assert sampled.sum() == 3
    updated = (second.means != first.means).all(axis=1)
    expected = np.average(own[sampled], axis=0, weights=rows[sampled])
    np.testing.assert_allclose(second.means[updated], np.tile(expected, (3, 1)))
    assert last.messages == 6 + 3 + 19 * (3 + 3)  # All upload in the first round.


@pytest.mark.slow
def test_sampled_fedavg_remembers_earlier_rounds_by_default():
    def spread(**settings):
        game = gaussians(Exchange("fedavg", {"fraction": 0.5}, **settings))
        return np.ptp([observed.means for observed in rounds(game, seed=0, moves=100)][50:])

    assert spread() < spread(rate=1.0) / 4


def test_proximal_term_shortens_the_step_and_fine_tuning_changes_no_message():
    plain, tuned = (gaussians(Exchange("fedavg", proximal=3.0, fine_tune=share)) for share in (0.0, 1.0))
    merged, own = last_means(plain, 5, mode="synchronous"), private_means(plain)
    np.testing.assert_allclose(last_means(tuned, 5, mode="synchronous"), merged + (own - merged) / 4)


@pytest.mark.slow
def test_automatic_fine_tuning_follows_the_own_rows_only_if_they_differ_from_the_others():
    graph, rng = attach_alpha(generate_graph("ring", n=40), 0.5), np.random.default_rng(0)
    exchange = Exchange("fedavg", fine_tune="auto")
    specs = {
        i: PlayerSpec(Gaussian((30,)), data=rng.normal(5 * (i == 0), 1, (10, 30)), exchange=exchange) for i in graph
    }
    game = Game(graph, specs)
    own, means = private_means(game), last_means(game, 1, mode="synchronous")
    shares = ((means - own.mean(axis=0)) / (own - own.mean(axis=0)))[:, 0]
    assert shares[0] > 0.9
    assert shares[1:].mean() < 0.5
    with pytest.raises(ValueError, match="fine_tune is auto, which player 0 cannot use"):
        play(classifiers(exchange), moves=1)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("method", ["d-psgd", "fedavg"])
@pytest.mark.parametrize("attack", [SignFlipper(1e6), Poisoner("shift", 1e6)])
def test_geometric_median_bounds_what_an_attacker_does_to_the_mean(method, attack):
    graph, damage = attach_alpha(generate_graph("complete", n=6), 1 / 6), {}
    for aggregation in ("mean", "geometric-median"):
        game = gaussians(Exchange(method, {"aggregation": aggregation}), graph, attackers=[2], conduct=attack)
        damage[aggregation] = np.abs(np.delete(last_means(game, 3, mode="synchronous"), 2, axis=0)).max()
    assert damage["geometric-median"] < 6 < 1e4 < damage["mean"]


def test_geometric_median_minimises_the_weighted_distances():
    rng = np.random.default_rng(0)
    points, weights = rng.normal(size=(7, 3)), rng.uniform(0.5, 1, 7)
    offsets = points - geometric_median([*points], [*weights])
    assert np.abs(weights @ (offsets / np.linalg.norm(offsets, axis=1, keepdims=True))).max() < 1e-4
    assert np.abs(geometric_median([*points, np.full(3, 1e308)], [*weights, 1.0])).max() < 5


@pytest.mark.parametrize("far", [1e3, 1e30, 1e308])
@pytest.mark.parametrize("spread", [0.0, 1e-9, 0.1])
def test_geometric_median_ignores_a_majority_with_little_weight(far, spread):
    rng = np.random.default_rng(0)
    honest = rng.uniform(-1, 1, (2, 3))
    hostile = far * (1 - spread * rng.random((4, 3)))
    assert np.abs(geometric_median([*honest, *hostile], [1000] * 2 + [10] * 4)).max() < 1


def test_geometric_median_leaves_a_point_that_is_only_the_median_of_each_coordinate():
    points = np.array([[0.0, 0.0], [1.0, 0.0], [0.0, 1.0]])
    fermat_point = (3 - np.sqrt(3)) / 6
    assert geometric_median([*points], [1.0] * 3) == pytest.approx([fermat_point] * 2, abs=1e-5)


@pytest.mark.parametrize(("attack", "reason"), [(SignFlipper(), "range"), (Flooder(1, 2), "size")])
def test_impossible_parameters_are_rejected_and_counted(attack, reason):
    graph, rows = attach_alpha(nx.path_graph(2), 0.5), np.array([[0], [1], [1]])
    specs = {i: PlayerSpec(Bernoulli((1,)), data=rows, exchange="d-psgd", conduct=[None, attack][i]) for i in graph}
    *_, last = rounds(Game(graph, specs), seed=0, moves=3)
    assert last.players[0].rejected == {reason: 3}
    assert last.means[0] == pytest.approx(2 / 3)


def test_sign_flipper_needs_real_values_in_the_game():
    spec = PlayerSpec(Bernoulli((1,)), data=np.array([[0], [1]]), conduct=SignFlipper())
    with pytest.raises(GameError, match="is set to flip signs, but x have no real values"):
        Game(attach_alpha(nx.path_graph(2), 0.5), {0: spec, 1: spec})


def largest(context):
    return np.max([context.own, *context.received.values()], axis=0)


class ServerMomentum:
    server = True

    def __init__(self):
        self.rounds = 0

    def __call__(self, context):
        self.rounds += 1
        return np.full_like(context.own, self.rounds)


def test_own_methods_run_on_players_or_on_a_server_and_keep_their_state():
    game = gaussians(Exchange(largest, rate=0))
    np.testing.assert_array_equal(last_means(game, 3), np.tile(private_means(game).max(axis=0), (6, 1)))
    states, game = [], gaussians(ServerMomentum)
    list(rounds(game, seed=0, moves=4, on_round=lambda simulation: states.append(simulation.state())))
    *_, last = rounds(game, seed=0, moves=4, resume=states[2])
    assert (last.means == 4).all()


@pytest.mark.parametrize(
    ("method", "message"),
    [
        (lambda context: context.own[:1], r"it returned float64 of the shape \[1\], expected 2 numbers"),
        (lambda context: context.own * np.nan, "it returned NaN or an infinity"),
        (lambda context: context.own.fill(0), "it raised ValueError.*read-only"),
    ],
)
def test_a_broken_method_is_named(method, message):
    with pytest.raises(PluginError, match=f"the exchange method .* failed for player 0 at move 1: {message}"):
        play(gaussians(method), moves=2)
