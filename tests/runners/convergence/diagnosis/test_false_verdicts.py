"""Runs that end far from the equilibrium are never called converged, and their healthy counterparts are."""

from dataclasses import replace

import networkx as nx
import numpy as np
import pytest

from nashgossip.games import Bernoulli, Categorical, FleetGame, Game, Gaussian, Gossip, PlayerSpec, StepSize
from nashgossip.games.adversaries import Defence, Mute, Near, Poisoner, Screen, Trust, Verifier
from nashgossip.games.families import Product
from nashgossip.games.fleet.prediction import FleetSchedule
from nashgossip.games.player_spec import Stream
from nashgossip.games.variables.variable import Variable
from nashgossip.runners import Measurements, play
from nashgossip.runners.network.durations import Duration
from nashgossip.runners.network.settings import Link, Network, Partition
from nashgossip.topology import attach_alpha, membership, sequence

from ....table_games import random_table_game

N, MOVES = 8, 100
GAUSSIAN, CLASSES = Gaussian((4,)), Categorical(4)
POISSON = Duration("exponential")
RING = attach_alpha(nx.cycle_graph(N), 0.3)
HALVES = (frozenset(range(N // 2)),)
LOST = Link(loss=1.0)


def gaussian_game(graph=RING, only=None, **options):
    """Players with different means, who start far from all of them. `options` hold for the players in `only`."""
    rng = np.random.default_rng(0)
    specs = {}
    for player in graph:
        data = rng.normal(20.0 + 2.0 * (player % N), 1.0, (100, 4))
        spec = PlayerSpec(GAUSSIAN, data=data, samples=200, start="reference")
        specs[player] = replace(spec, **options) if only is None or player in only else spec
    return Game(graph, specs)


def run(game=None, runner="virtual", moves=MOVES, **options):
    return play(game or gaussian_game(), runner, seed=1, moves=moves, **options)


class Model:
    """Fits the mean of its sources, those of neighbours with a factor on their weights; starts at the reference."""

    def __init__(self, family, factor=1.0, step=1.0):
        self.family_, self.space, self.factor, self.step = family, family.space, factor, step
        self.mean = family.reference.copy()

    def learn(self, sources, rng):
        weights = [source.weight * (1.0 if source.own else self.factor) for source in sources]
        best = np.average([self.family_.mean_statistics(source.batch) for source in sources], 0, weights)
        self.mean = self.mean + self.step * (best - self.mean)

    def generate(self, n, rng):
        return self.family_.sample(self.mean, n, rng)

    def state(self):
        return {"mean": self.mean.copy()}

    def load(self, state):
        self.mean = np.array(state["mean"])


class OpenModel(Model):
    """The same, with mean parameters that the driver can read."""

    @property
    def mean_parameters(self):
        return self.mean


class IgnoresLastStatistic(OpenModel):
    def learn(self, sources, rng):
        super().learn(sources, rng)
        self.mean[-1] = self.family_.mean_statistics(sources[0].batch)[-1]


def open_boxes(factor, *, family, only=None, **options):
    return gaussian_game(only=only, family=family, model=lambda: OpenModel(GAUSSIAN, factor), **options)


def class_run(factor, model=Model, **options):
    """Black boxes whose rows mostly have one class. An `OpenModel` gets no MMD, so its class shares are tested."""
    rng, specs = np.random.default_rng(0), {}
    for player in RING:
        shares = np.array([0.01, 0.01, 0.01, 0.01]) + 0.96 * np.eye(4)[2 + player // 4]
        data = CLASSES.sample(shares, 400, rng)
        specs[player] = PlayerSpec(model=lambda: model(CLASSES, factor), data=data, samples=2000, start="reference")
    return run(Game(RING, specs), measurements=Measurements(2000, 41), **options)


def one_peer_graphs(period, moves=MOVES):
    graphs = []
    for hop in (1, 2, 4):
        graph = nx.empty_graph(N, nx.DiGraph)
        graph.add_edges_from(((i + hop) % N, i) for i in range(N))
        graphs.append(attach_alpha(graph, 0.3))
    return sequence([(time, graphs[time // period % 3]) for time in range(0, moves, period)])


def late_change(time):
    return sequence([(0, RING), (time, attach_alpha(nx.complete_graph(N), 0.3))])


def mixed_scales():
    """A variable of variance 10⁶ hides the error of a bit in the distance, but not in the regret."""
    wide, bit = Gaussian((1,), variance=1e6), Bernoulli(variable=Variable("b", "binary"))
    family, rng = Product((wide, bit)), np.random.default_rng(0)
    specs = {
        player: PlayerSpec(
            family,
            model=lambda: IgnoresLastStatistic(family),
            data=family.sample(np.array([0.0, 0.1 + 0.8 * (player % 2)]), 200, rng),
            samples=200,
        )
        for player in RING
    }
    return Game(RING, specs)


def shifted_fleet():
    return FleetGame.of(gaussian_game())


def tables():
    return random_table_game(4, np.random.default_rng(3), samples=4000, start="reference")


ATTEMPTS = {
    "a new graph at every move": lambda: run(graphs=one_peer_graphs(1)),
    "a new graph every five moves": lambda: run(graphs=one_peer_graphs(5)),
    "a new graph at every move on Poisson clocks": lambda: run(graphs=one_peer_graphs(1), network=Network(POISSON)),
    "a change of the graph just before the end": lambda: run(graphs=late_change(MOVES - 1)),
    "a player leaves just before the end": lambda: run(graphs=membership(RING, [(MOVES - 2, 0, "leave")])),
    "all messages are lost": lambda: run(network=Network(link=LOST)),
    "all messages are lost on a changing graph": lambda: run(graphs=late_change(10), network=Network(link=LOST)),
    "all messages arrive after the end": lambda: run(network=Network(POISSON, link=Link(Duration("constant", 1e3)))),
    "all messages of a fleet arrive after the end": lambda: run(
        shifted_fleet(), "fleet", moves=60, schedule=FleetSchedule("poisson", delay=61.0)
    ),
    "a partition from the start": lambda: run(network=Network(partitions=(Partition(0, 1e9, HALVES),))),
    "a partition on a changing graph": lambda: run(
        graphs=late_change(10), network=Network(partitions=(Partition(0, 1e9, HALVES),))
    ),
    "a partition of players with a defence": lambda: run(
        gaussian_game(defence=Defence(clip=0.9)), network=Network(partitions=(Partition(0, 1e9, HALVES),))
    ),
    "a partition of black boxes": lambda: run(
        open_boxes(1.0, family=None), network=Network(partitions=(Partition(0, 1e9, HALVES),))
    ),
    "one edge of joint tables loses everything": lambda: run(
        (game := tables()), network=Network(links={next(e for e in game.graph.edges if e[0] != e[1]): LOST})
    ),
    "all messages are screened out": lambda: run(
        gaussian_game(defence=Defence(Screen(0.2), rows=20), step=StepSize(0.9)),
        network=Network(POISSON, link=Link(loss=0.1)),
    ),
    "all neighbours are distrusted": lambda: run(
        gaussian_game(defence=Defence(trust=Trust(1.0, 0.1), rows=20)), network=Network(link=Link(loss=0.1))
    ),
    "a verifier of the model rejects all rows": lambda: run(gaussian_game(verifier=Verifier(Never(), least=0.5))),
    "every player sends only once": lambda: run(gaussian_game(gossip=Gossip(every=None), defence=Defence(clip=0.9))),
    "a player never sends": lambda: run(gaussian_game(only={0}, conduct=Mute(), defence=Defence(clip=0.9))),
    "a poisoner shifts its messages": lambda: run(
        gaussian_game(only={0}, conduct=Poisoner(by=5.0), defence=Defence(clip=0.9)),
        network=Network(link=Link(loss=0.1)),
    ),
    "players average parameters instead": lambda: run(runner="rounds", exchange="fedavg"),
    "models of a family mostly ignore their neighbours": lambda: run(
        open_boxes(0.1, family=GAUSSIAN), network=Network(link=Link(loss=0.1))
    ),
    "models without a family ignore their neighbours": lambda: run(open_boxes(0.0, family=None)),
    "models without a family halve the weights of neighbours": lambda: run(open_boxes(0.5, family=None)),
    "one model among 120 ignores its neighbours": lambda: run(
        gaussian_game(attach_alpha(nx.cycle_graph(120), 0.3), only={2}, model=lambda: OpenModel(GAUSSIAN, 0.0)),
        "rounds",
        moves=40,
    ),
    "models ignore a variable of small scale": lambda: run(mixed_scales(), "rounds"),
    "black boxes with classes mostly ignore their neighbours": lambda: class_run(0.45),
    "open boxes with classes mostly ignore their neighbours": lambda: class_run(0.45, OpenModel),
    "steps are too small to move": lambda: run(gaussian_game(step=StepSize(1e-9))),
}


class Never:
    """A score of rows that lets none pass."""

    compares = False

    def __call__(self, rows, model=None):
        return np.zeros(len(rows))


@pytest.mark.slow_after(1)
@pytest.mark.exhaustive_after(10)
@pytest.mark.parametrize("attempt", ATTEMPTS)
def test_a_run_that_is_not_at_the_equilibrium_is_not_called_converged(attempt):
    outcome = ATTEMPTS[attempt]()
    assert outcome.outcome != "converged", outcome.diagnosis.reasons
    assert "reached the equilibrium," not in outcome.headline


@pytest.mark.slow
@pytest.mark.parametrize(
    ("attempt", "words"),
    [
        ("a change of the graph just before the end", "last changed with the graph at time 99 of 100"),
        ("a partition of black boxes", "no move has used a new message from the edges 7 → 0, 4 → 3, 3 → 4, 0 → 7"),
        ("models ignore a variable of small scale", "the regret of players 0, 1, 2, 3, 4 and 3 more is far above"),
        ("open boxes with classes mostly ignore their neighbours", "the error of the class shares of players"),
    ],
)
def test_the_headline_names_the_objection(attempt, words):
    headline = ATTEMPTS[attempt]().headline
    assert headline.startswith("Convergence is not confirmed: ")
    assert words in headline


@pytest.mark.slow
def test_messages_that_are_all_rejected_are_named(monkeypatch):
    monkeypatch.setattr("nashgossip.agents.player.MAX_ROWS", 10)
    outcome = run()
    assert outcome.outcome == "budget reached"
    assert any("in the last half of the run was rejected" in reason for reason in outcome.diagnosis.objections)


def same_data():
    game = gaussian_game()
    return Game(RING, dict.fromkeys(RING, game.specs[0]))


HEALTHY = {
    "a change of the graph long before the end": lambda: run(graphs=late_change(40)),
    "changes of the graph that leave the equilibrium alone": lambda: run(same_data(), graphs=one_peer_graphs(1)),
    "a partition that heals": lambda: run(network=Network(partitions=(Partition(0, 20, HALVES),))),
    "a defence that changes nothing": lambda: run(
        gaussian_game(defence=Defence(clip=0.9)), network=Network(POISSON, link=Link(loss=0.1))
    ),
    "models without a family": lambda: run(open_boxes(1.0, family=None)),
    "models without a family that take small steps": lambda: run(
        gaussian_game(family=None, model=lambda: OpenModel(GAUSSIAN, step=0.5)), moves=200
    ),
    "models of a family over lossy links": lambda: run(
        open_boxes(1.0, family=GAUSSIAN), network=Network(link=Link(loss=0.1))
    ),
    "black boxes with classes": lambda: class_run(1.0),
    "joint tables over lossy links": lambda: run(tables(), network=Network(link=Link(loss=0.1))),
    "a verifier near a point": lambda: run(gaussian_game(verifier=Verifier(Near(27.0)))),
    "a fleet with delay": lambda: run(
        shifted_fleet(), "fleet", moves=200, schedule=FleetSchedule("poisson", delay=1.0)
    ),
    "a memory of five messages": lambda: run(gaussian_game(gossip=Gossip(memory=5)), moves=300),
    "new private rows at every move": lambda: run(gaussian_game(stream=Stream(2), samples=2000)),
}


@pytest.mark.slow
@pytest.mark.exhaustive_after(4)
@pytest.mark.parametrize(
    "game", [pytest.param(name, marks=[pytest.mark.slow] * ("verifier" in name)) for name in HEALTHY]
)
def test_a_healthy_run_is_called_converged(game):
    outcome = HEALTHY[game]()
    assert outcome.outcome == "converged", outcome.diagnosis.reasons


@pytest.mark.slow
def test_the_headline_claims_no_more_than_class_shares_where_only_these_were_tested():
    headline = class_run(1.0, OpenModel).headline
    assert headline == "The class shares of the players settled near those of the equilibrium."
