"""A message that was sent along an earlier graph is used once, with the weight of its edge."""

import networkx as nx
import numpy as np
import pytest

from nashgossip.games import Game, Gaussian, Gossip, PlayerSpec
from nashgossip.games.adversaries import Defence
from nashgossip.runners import play
from nashgossip.runners.engines.local.loop import virtual
from nashgossip.runners.network.durations import Duration
from nashgossip.runners.network.settings import Link, Network
from nashgossip.topology import attach_alpha, mixing_matrix, sequence

N, MOVES, ROWS = 8, 12, 2000


def one_peer(hop, self_weight=0.3):
    graph = nx.empty_graph(N, nx.DiGraph)
    graph.add_edges_from(((i + hop) % N, i) for i in range(N))
    return attach_alpha(graph, self_weight)


EXPONENTIAL = [one_peer(hop) for hop in (1, 2, 4)]
ON_AND_OFF = [one_peer(1), one_peer(1, 1.0)]


def cycle(graphs, moves=MOVES):
    return sequence([(time, graphs[time % len(graphs)]) for time in range(moves)])


def game_of(samples=ROWS, **options):
    rng = np.random.default_rng(0)
    data = [rng.normal(8.0 * (i == 0), 1.0, (50, 2)) for i in range(N)]
    return Game(
        EXPONENTIAL[0], {i: PlayerSpec(Gaussian((2,)), data=data[i], samples=samples, **options) for i in range(N)}
    )


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("graphs", [EXPONENTIAL, ON_AND_OFF])
@pytest.mark.parametrize("style", ["push", "pull"])
@pytest.mark.parametrize("network", [Network(), Network(link=Link(0.4), read_at="end")])
def test_rounds_follow_the_matrix_of_the_graph_along_which_messages_were_sent(graphs, style, network):
    game = game_of(gossip=Gossip(style))
    anchors = np.stack([game.specs[i].private_mean() for i in range(N)])
    expected = anchors
    for time, observed in enumerate(virtual(game, seed=1, moves=MOVES, graphs=cycle(graphs), network=network)):
        # The variance is at most 0.7² / (1 − 0.7²) < 1 times that of one message.
        np.testing.assert_allclose(observed.means, expected, atol=4.5 / np.sqrt(ROWS))
        matrix = mixing_matrix(graphs[time % len(graphs)])
        own = np.diag(matrix)
        expected = own[:, None] * anchors + (matrix - np.diag(own)) @ expected


NETWORKS = {
    "rounds": Network(),
    "late messages": Network(link=Link(Duration("constant", 1.5))),
    "Poisson clocks": Network(Duration("exponential"), link=Link(Duration("exponential", 0.7), duplication=0.2)),
}


@pytest.mark.slow_after(1)
@pytest.mark.exhaustive_after(5)
@pytest.mark.parametrize("network", NETWORKS)
@pytest.mark.parametrize("gossip", [Gossip(), Gossip(memory=2, echo=0.2), Gossip(weights="rows")])
def test_the_replay_predicts_every_record(network, gossip):
    graphs = cycle([*EXPONENTIAL, one_peer(3, 0.6)], 24)
    outcome = play(game_of(gossip=gossip), "virtual", seed=1, moves=24, graphs=graphs, network=NETWORKS[network])
    replay = outcome.prediction.replay
    squares = np.stack([record.errors for record in outcome.trace]) ** 2
    # Squares have heavy tails where the bias is small; roots differ by at most the noise.
    assert (np.abs(np.sqrt(squares) - np.sqrt(replay.squares)) <= 4.5 * np.sqrt(replay.variances) + 1e-9).all()
    assert not any(player.rejected for player in outcome.players)


@pytest.mark.parametrize("options", [{}, {"defence": Defence(clip=0.9)}])
def test_a_run_resumes_exactly_with_messages_of_former_edges_in_its_mailboxes(options):
    game, states = game_of(20, **options), []
    world = {"seed": 1, "moves": MOVES, "graphs": cycle(EXPONENTIAL), "network": NETWORKS["Poisson clocks"]}
    whole = list(virtual(game, **world, on_observation=lambda simulation: states.append(simulation.state())))
    assert any(any(player["mailbox"]["received"][1:]) for player in states[5]["players"])
    np.testing.assert_array_equal(list(virtual(game, **world, resume=states[5]))[-1].means, whole[-1].means)


@pytest.mark.slow
@pytest.mark.parametrize("style", ["push", pytest.param("pull", marks=pytest.mark.exhaustive)])
def test_rounds_on_ray_use_messages_of_former_edges(style):
    from nashgossip.runners import Deployment

    game, graphs = game_of(gossip=Gossip(style)), cycle(EXPONENTIAL)
    outcome = play(
        game, "ray", seed=1, moves=MOVES, mode="synchronous", graphs=graphs, deployment=Deployment(workers=2)
    )
    means = np.stack([view.mean for view in outcome.last.players])
    assert (means[1:] > 0.2).all(axis=1).sum() >= 4
    assert {comparison.verdict for comparison in outcome.diagnosis.comparisons} == {"agrees"}
