"""Linear methods on changing graphs, compared with the product of the mixing matrices."""

import networkx as nx
import numpy as np
import pytest

from nashgossip.games import Exchange, Game, Gaussian, Gossip, PlayerSpec
from nashgossip.runners import Cluster, Deployment, Virtual, play
from nashgossip.runners.engines.local.loop import virtual
from nashgossip.runners.network.durations import Duration
from nashgossip.runners.network.settings import Link, Network
from nashgossip.topology import attach_alpha, mixing_matrix, random_graphs, repeating, sequence

from ...ray_runs import ray_session

N, MOVES, ROWS = 5, 8, 100

# The values are so far apart that a wrong weight stands out from the noise of the game's messages.
VALUES = np.array([[9e4], [0.0], [-3e4], [1e4], [5e4]])


def graph_of(matrix):
    graph = nx.from_numpy_array(matrix.T, create_using=nx.DiGraph, edge_attr="alpha")
    return attach_alpha(graph, scheme="explicit", isolated="alone")


def random_matrix(rng):
    """Successive matrices share about half of their edges, with other weights. Some players receive nothing."""
    matrix = rng.random((N, N)) * (rng.random((N, N)) < 0.4)
    np.fill_diagonal(matrix, rng.uniform(0.05, 1.0, N))
    return matrix / matrix.sum(axis=1, keepdims=True)


def at_times(times):
    def graphs(seed):
        rng = np.random.default_rng(seed)
        return sequence([(time, graph_of(random_matrix(rng))) for time in times])

    return graphs


SEQUENCES = {
    "every round": at_times(range(MOVES)),
    "some rounds": at_times([0, 2, 3, 6]),
    "thrice a round": at_times(np.arange(3 * MOVES) / 3),
    "matchings": lambda seed: random_graphs(N, "matching", until=MOVES, seed=seed, self_weight=0.5),
    "out": lambda seed: random_graphs(N, "out", degree=2, until=MOVES, seed=seed),
}


def average(context):
    """A user's method, which relies on weights that sum to 1."""
    return context.self_weight * context.own + sum(context.weights[j] * x for j, x in context.received.items())


def averaging(matrices):
    values = VALUES
    for matrix in matrices:
        values = matrix @ values
        yield values


def push_sum(matrices):
    sums, weights = VALUES, np.ones((N, 1))
    for matrix in matrices:
        shares = (matrix > 0) / (matrix > 0).sum(axis=0)
        shares = np.where(weights.T < 0.01, np.eye(N), shares)  # A player with so little weight sends none.
        sums = shares @ sums
        weights = shares @ weights
        yield sums / weights


def gossip_learning(matrices):
    """All models have the same age, so each is merged with the weight 1/2."""
    values = VALUES
    for matrix in matrices:
        merged = values.copy()
        for i, j in np.argwhere(matrix - np.diag(np.diag(matrix))):
            merged[i] = (merged[i] + values[j]) / 2
        values = merged
        yield values


def best_responses(matrices):
    values = VALUES
    for matrix in matrices:
        own = np.diag(np.diag(matrix))
        values = own @ VALUES + (matrix - own) @ values
        yield values


METHODS = {
    "d-psgd": (averaging, {"exchange": Exchange("d-psgd", rate=0)}),
    "game": (best_responses, {}),
    "push-sum": (push_sum, {"exchange": Exchange("push-sum", rate=0)}),
    "parameters": (averaging, {"exchange": Exchange("parameters", rate=0)}),
    "own": (averaging, {"exchange": Exchange(average, rate=0)}),
    "game with pull": (best_responses, {"gossip": Gossip("pull")}),
}

ENGINES = {
    "synchronous": lambda graphs: Virtual(graphs=graphs, mode="synchronous"),
    "equal clocks": lambda graphs: Virtual(graphs=graphs),
    "equal clocks with latency": lambda graphs: Virtual(Network(link=Link(0.4), read_at="end"), graphs=graphs),
    "synchronous with random times": lambda graphs: Virtual(
        Network(Duration("exponential"), link=Link(Duration("exponential", 0.7))), graphs=graphs, mode="synchronous"
    ),
}


def game_of(graphs, values=VALUES, **settings):
    family = Gaussian((1,))
    specs = {i: PlayerSpec(family, data=np.full((2, 1), x), samples=ROWS, **settings) for i, x in enumerate(values)}
    return Game(graphs.graphs[0], specs)


def assert_product(engine, graphs, method):
    product, settings = METHODS[method]
    found = [observed.means for observed in engine(game_of(graphs, **settings), seed=0, moves=MOVES)][1:]
    expected = list(product(mixing_matrix(graphs.at(time)) for time in range(MOVES)))
    # Each round adds at most the variance of one message.
    noise = 0 if "exchange" in settings else 4.5 * np.sqrt(MOVES / ROWS)
    np.testing.assert_allclose(found, expected, rtol=0, atol=noise + 1e-9)


@pytest.mark.slow_after(40)
@pytest.mark.parametrize("method", METHODS)
@pytest.mark.parametrize("kind", SEQUENCES)
@pytest.mark.parametrize("engine", ENGINES)
def test_rounds_multiply_the_matrices(method, kind, engine):
    graphs = SEQUENCES[kind](seed=len(method) + len(engine))
    assert_product(ENGINES[engine](graphs), graphs, method)


def test_gossip_learning_merges_the_models_that_were_sent_along_each_graph():
    graphs = SEQUENCES["matchings"](seed=0)
    game = game_of(graphs, exchange=Exchange("gossip-learning", rate=0))
    found = [observed.means for observed in Virtual(graphs=graphs, mode="synchronous")(game, seed=0, moves=MOVES)]
    np.testing.assert_allclose(found[1:], list(gossip_learning(map(mixing_matrix, graphs.graphs[:MOVES]))))


@pytest.mark.slow
@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize("method", [name for name in METHODS if name != "own"])
@pytest.mark.parametrize("clock", ["real", "simulated"])
def test_rounds_on_ray_multiply_the_matrices(clock, method):
    graphs = repeating(SEQUENCES["every round"](seed=1).graphs[:3], until=MOVES, scheme="explicit")
    with ray_session():
        assert_product(Cluster(Deployment(workers=2), graphs=graphs, mode="synchronous", clock=clock), graphs, method)


def test_a_base_2_graph_reaches_the_mean_after_one_cycle():
    def pair(a, b, weight):
        matrix = np.eye(3)
        matrix[np.ix_([a, b], [a, b])] = [[1 - weight, weight], [weight, 1 - weight]]
        return graph_of(matrix)

    graphs = repeating([pair(0, 1, 1 / 2), pair(1, 2, 2 / 3), pair(0, 1, 1 / 2)], until=3, scheme="explicit")
    game = game_of(graphs, [9.0, 0.0, 0.0], exchange=Exchange("d-psgd", rate=0))
    *_, last = Virtual(graphs=graphs, mode="synchronous")(game, seed=0, moves=3)
    np.testing.assert_allclose(last.means, 3)


RANDOM_TIMES = Network(Duration("exponential"), link=Link(Duration("exponential", 0.7), loss=0.1))


@pytest.mark.parametrize("kind", SEQUENCES)
def test_asynchronous_weights_sum_to_one(kind):
    graphs = SEQUENCES[kind](seed=2)
    game = game_of(graphs, [7.0] * N, exchange=Exchange(average, rate=0))
    *_, last = Virtual(RANDOM_TIMES, graphs=graphs)(game, seed=0, moves=MOVES)
    np.testing.assert_allclose(last.means, 7)


@pytest.mark.parametrize("method", ["d-psgd", "game"])
def test_a_run_resumes_exactly_between_a_change_and_the_next_move(method):
    graphs, states = SEQUENCES["thrice a round"](seed=3), []
    game = game_of(graphs, **METHODS[method][1])
    world = {"seed": 1, "moves": MOVES, "graphs": graphs, "network": RANDOM_TIMES}
    *_, whole = virtual(game, **world, on_observation=lambda simulation: states.append(simulation.state()))
    for state in states[2:5]:
        *_, resumed = virtual(game, **world, resume=state)
        np.testing.assert_array_equal(resumed.means, whole.means)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("gossip", [Gossip(), Gossip(memory=2, echo=0.2), Gossip(weights="rows")])
@pytest.mark.parametrize("kind", ["thrice a round", "some rounds"])
def test_the_replay_follows_asynchronous_players(kind, gossip):
    graphs = SEQUENCES[kind](seed=4)
    outcome = play(game_of(graphs, gossip=gossip), "virtual", seed=1, moves=MOVES, graphs=graphs, network=RANDOM_TIMES)
    replay = outcome.prediction.replay
    errors = np.stack([record.errors for record in outcome.trace])
    assert (np.abs(errors - np.sqrt(replay.squares)) <= 4.5 * np.sqrt(replay.variances) + 1e-6).all()


def test_the_long_run_mean_is_that_of_the_product():
    graphs = repeating(SEQUENCES["every round"](seed=5).graphs[:3], until=3, scheme="explicit")
    outcome = play(game_of(graphs), "virtual", seed=0, moves=3, graphs=graphs, mode="synchronous")
    *_, a, b, c = best_responses([mixing_matrix(graph) for graph in graphs.graphs[:3]] * 100)
    errors = np.abs(np.stack([view.mean for view in outcome.last.players]) - (a + b + c) / 3).ravel()
    np.testing.assert_allclose(outcome.trace[-1].errors, errors)
