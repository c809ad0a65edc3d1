"""Each run is compared with the right reference, or with none."""

from dataclasses import replace

import networkx as nx
import numpy as np
import pytest

from nashgossip.games import Defence, Game, Gaussian, Gossip, PlayerSpec, equilibrium, predict
from nashgossip.games.adversaries import Poisoner, Screen, Trust
from nashgossip.games.game_features import FEATURES, Feature
from nashgossip.games.theory.coverage import THEORY
from nashgossip.games.training_weights import clipped_graph, learned_weights
from nashgossip.runners import Link, Network, Rounds, Virtual, play, rounds
from nashgossip.runners.convergence.monitor import Monitor
from nashgossip.runners.convergence.reference.prediction import predict_as_played, reference_of
from nashgossip.runners.evaluation.conclusion import conclude
from nashgossip.topology import (
    attach_alpha,
    listening_matrix,
    membership,
    one_peer_exponential,
    random_graphs,
    self_weights,
    sequence,
)

from ....table_games import random_table_game

FAMILY, MOVES = Gaussian((3,)), 60
RING = attach_alpha(nx.cycle_graph(6), 0.3)
TRUST, CLIP = Defence(trust=Trust(), rows=20), Defence(clip=0.1)


def game_of(graph=RING, spread=2.0, **options):
    rng = np.random.default_rng(0)
    data = {i: FAMILY.sample(rng.normal(4.0, spread, 3), 40, rng) for i in graph}
    return Game(graph, {i: PlayerSpec(FAMILY, data=data[i], samples=100, start="reference", **options) for i in graph})


def with_specs(game, **options):
    return Game(game.graph, {player: replace(spec, **options) for player, spec in game.specs.items()})


def in_rounds(graphs):
    return Virtual(Network(link=Link(0.2)), graphs, mode="synchronous")


@pytest.mark.parametrize(
    ("options", "graphs", "kind"),
    [
        ({}, None, "equilibrium"),
        ({}, sequence([(0, RING), (5, attach_alpha(nx.path_graph(6), 0.3))]), "graphs"),
        ({}, membership(RING, [(5, 4, "leave")]), "phases"),
        ({}, one_peer_exponential(6, until=MOVES), "long-run mean"),
        ({"defence": CLIP}, None, "equilibrium"),
        ({"defence": Defence(clip=0.9)}, one_peer_exponential(6, until=MOVES), "long-run mean"),
        ({"defence": CLIP}, one_peer_exponential(6, until=MOVES), "none"),
        ({"defence": TRUST}, None, "none"),
        ({"rule": "learned"}, membership(RING, [(5, 4, "leave")]), "none"),
    ],
)
def test_kind_of_reference(options, graphs, kind):
    game, engine = game_of(RING if graphs is None else graphs.graphs[0], **options), in_rounds(graphs)
    reference = reference_of(engine, game)
    assert reference.kind == kind
    assert (reference.reason is not None) == (kind == "none")
    if kind == "none":
        assert reference.prediction.noise_floor_rms is None
        assert predict_as_played(engine, game, moves=MOVES).noise_floor_rms is None


class TestClipping:
    def test_honest_game_agrees_with_the_theory_of_the_clipped_weights(self):
        outcome, same = play(game_of(defence=CLIP), moves=MOVES), game_of(attach_alpha(nx.cycle_graph(6), 0.8))
        assert outcome.prediction.floors == pytest.approx(predict(same).floors)
        assert outcome.headline.startswith("The players reached the equilibrium, as theory predicts.")
        assert outcome.diagnosis.signatures == ()

    @pytest.mark.parametrize("sparse", [False, True])
    def test_weights_equal_those_of_the_clipped_graph(self, sparse):
        game = game_of(attach_alpha(nx.star_graph(5), 0.3), defence=Defence(clip=0.2))
        (own, w), graph = learned_weights(game, sparse=sparse), clipped_graph(game)
        assert own == pytest.approx([0.3, *[0.8] * 5])
        assert own == pytest.approx(self_weights(graph))
        assert (w.toarray() if sparse else w) == pytest.approx(listening_matrix(graph))
        assert self_weights(game.graph) == pytest.approx(np.full(6, 0.3))

    def test_echo_is_clipped_like_any_other_message(self):
        outcome = play(game_of(defence=CLIP, gossip=Gossip(echo=0.3)), moves=MOVES)
        assert {comparison.verdict for comparison in outcome.diagnosis.comparisons} == {"agrees"}

    @pytest.mark.slow
    def test_joint_tables_reach_the_equilibrium_of_the_clipped_weights(self):
        outcome = play(
            with_specs(random_table_game(4, np.random.default_rng(3), start="reference"), defence=CLIP), moves=MOVES
        )
        assert outcome.outcome == "converged"

    def test_attack_is_measured_from_the_equilibrium_of_the_graph(self):
        game = game_of(defence=CLIP)
        attacked = Game(RING, {**game.specs, 0: replace(game.specs[0], conduct=Poisoner())})
        assert (equilibrium(attacked) == equilibrium(game_of())).all()


@pytest.mark.slow
def test_screening_blames_no_honest_player():
    outcome = play(game_of(defence=Defence(Screen(0.05), rows=20)), moves=MOVES)
    assert outcome.diagnosis.signatures == ()
    assert outcome.diagnosis.comparisons == ()
    assert outcome.prediction.noise_floor_rms is None


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    "graphs", [random_graphs(6, "matching", until=MOVES, seed=0), one_peer_exponential(6, until=MOVES)]
)
@pytest.mark.parametrize("spread", [0.5, 2.0])
def test_recurring_graphs_with_trust_show_neither_loss_nor_oscillation(graphs, spread):
    diagnosis = play(game_of(graphs.graphs[0], spread, defence=TRUST), in_rounds(graphs), moves=MOVES).diagnosis
    assert diagnosis.outcome in ("converged", "budget reached")
    assert diagnosis.signatures == ()


def test_edges_that_appear_late_are_not_counted_as_lost_messages():
    graphs = sequence([(0, RING), (9, attach_alpha(nx.complete_graph(6), 0.3))])
    game = with_specs(game_of(), start="data", samples=10)
    assert play(game, in_rounds(graphs), moves=10).diagnosis.signatures == ()


def test_feature_that_the_theory_does_not_declare_gets_no_prediction(monkeypatch):
    assert set(THEORY.features) <= set(FEATURES)
    game = game_of()
    observations = list(rounds(game, seed=0, moves=MOVES))
    monkeypatch.setitem(FEATURES, "balance", Feature("balance", "balanced messages", lambda spec: True))
    monitor = Monitor(reference_of(Rounds(), game))
    assert all(monitor.read(observed).errors is None for observed in observations)
    outcome = conclude("rounds", 0, game, monitor, observations[-1])
    assert outcome.prediction.noise_floor_rms is None
    assert predict(game).noise_floor_rms is None
    assert outcome.headline.startswith(
        "Convergence is not confirmed: no floor is predicted, because the theory does not cover balanced messages."
    )
