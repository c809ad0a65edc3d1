"""Every model and every rule gets the distance to the equilibrium and to the pooled data."""

from functools import partial

import networkx as nx
import numpy as np
import pytest

from nashgossip.games import Defence, Game, Gaussian, LearnedWeights, PlayerSpec, Verifier, equilibrium
from nashgossip.games.adversaries import Screen
from nashgossip.games.embedding.choice import feature_map_of
from nashgossip.runners import Virtual, draw_convergence, play
from nashgossip.runners.answers.presentation import Presentation
from nashgossip.topology import attach_alpha, influence, membership, one_peer_exponential

from .test_distance import Mixer, game_of, with_player

FAMILY = Gaussian((2,))


def graph_weights(context):
    return context.own, dict(context.alpha)


def mostly_alone(context):
    return 0.9, {sender: 0.1 / len(context.alpha) for sender in context.alpha}


def keep_all(batch, model):
    return np.zeros(len(batch))


def gaussians(graph=None, **settings):
    rng = np.random.default_rng(0)
    graph = graph or attach_alpha(nx.cycle_graph(4), 0.3)
    data = {i: rng.normal(3.0 * i, 1, (50 * (1 + i), 2)) for i in graph}
    return Game(graph, {i: PlayerSpec(FAMILY, data=data[i], **settings) for i in graph})


def curves(outcome):
    return np.array([(r.error_rms, r.pooled_mean, r.pooled_worst) for r in outcome.trace], np.float64)


@pytest.mark.parametrize("make", [game_of, gaussians])
@pytest.mark.parametrize("runner", ["rounds", "virtual"])
@pytest.mark.parametrize("idle", [{"rule": graph_weights}, {"verifier": Verifier(keep_all, keep=1.0)}])
def test_a_rule_or_verifier_that_changes_nothing_has_the_curves_of_the_plain_run(make, runner, idle):
    plain, ruled = (curves(play(make(**settings), runner, moves=4)) for settings in ({}, idle))
    assert np.isfinite(plain).all()
    np.testing.assert_allclose(ruled, plain, atol=1e-6)


@pytest.mark.parametrize("settings", [{"rule": LearnedWeights()}, {"defence": Defence(screen=Screen())}])
def test_learned_weights_and_defences_have_curves(settings):
    assert np.isfinite(curves(play(game_of(**settings), moves=3))).all()


@pytest.mark.parametrize("make", [game_of, gaussians])
def test_a_rule_has_its_distance_on_graphs_that_change(make):
    graph = make().graph
    recurring = one_peer_exponential(len(graph), until=6, self_weight=0.5)
    for graphs in (membership(graph, [(3.0, 1, "leave")]), recurring):
        first = graphs.graphs[0]
        plain, ruled = (Game(first, make(**settings).specs) for settings in ({}, {"rule": graph_weights}))
        expected, found = (curves(play(game, Virtual(graphs=graphs), moves=6)) for game in (plain, ruled))
        assert np.isfinite(found).all()
        np.testing.assert_allclose(found[0], expected[0], rtol=1e-6)


def test_a_rule_that_aims_elsewhere_is_not_said_to_fail():
    outcome = play(game_of(rule=mostly_alone), moves=12)
    assert outcome.equilibrium_error["rms"] > 0.5 * outcome.mmd["first"]
    assert "may aim elsewhere" in outcome.diagnosis.reasons[0]
    assert (outcome.outcome, outcome.diagnosis.signatures, outcome.mmd["moves_needed"]) == ("budget reached", (), None)
    assert (outcome.mmd["predicted"], outcome.mmd["model_error"]) == (None, None)


def test_a_run_with_a_rule_is_told_to_play_longer_only_while_its_distance_falls():
    short, settled = (play(game_of(rule=rule), moves=n) for rule, n in ((graph_weights, 2), (mostly_alone, 12)))
    assert "play.moves" in short.diagnosis.reasons[0]
    assert "play.moves" not in settled.diagnosis.reasons[0]


def test_a_rule_gives_no_regret_for_weights_that_the_players_do_not_use():
    outcome = play(gaussians(rule=mostly_alone), moves=5)
    assert outcome.nash_gap["max"] is None
    assert [panel.get_ylabel() for panel in draw_convergence(outcome).panels] == ["distance to the equilibrium (RMS)"]


def test_gaussian_players_end_at_the_distance_of_their_equilibrium_from_the_pooled_rows():
    game = gaussians(samples=20_000)
    pooled = np.concatenate([spec.data[FAMILY.space.names[0]] for spec in game.specs.values()]).mean(axis=0)
    expected = np.sqrt(((equilibrium(game) - pooled) ** 2).mean(axis=1))
    outcome = play(game, moves=40)
    tolerance = 4 * outcome.prediction.noise_floor_rms
    assert outcome.pooled["mean"] == pytest.approx(expected.mean(), abs=tolerance)
    assert outcome.pooled["worst"] == pytest.approx(expected.max(), abs=tolerance)


def test_the_pooled_distance_of_black_boxes_has_the_same_target_on_every_graph():
    starts = []
    for graph in (nx.cycle_graph(6), nx.complete_graph(6)):
        game = game_of(graph=graph, samples=4000)
        anchors = np.array([feature_map_of(game).mean(spec.parts) for spec in game.specs.values()])
        expected = np.sqrt(((influence(game.graph) @ anchors - anchors.mean(axis=0)) ** 2).mean(axis=1))
        outcome = play(game, moves=24)
        assert outcome.pooled["mean"] == pytest.approx(expected.mean(), abs=3 * outcome.prediction.noise_floor_rms)
        starts.append(outcome.pooled["first"])
    assert starts[0] == starts[1]


def test_a_run_without_scores_is_judged_by_the_pooled_distance():
    outcome = play(game_of(), moves=3)
    answer = outcome._answer()
    assert f"{outcome.pooled['mean']:.2g} with the exchange, {outcome.pooled['first']:.2g} alone" in answer.lead
    assert answer.lines["status"] == outcome.headline
    assert draw_convergence(outcome).panels[1].get_ylabel() == "distance to the pooled data (MMD)"


def test_a_biased_model_is_named_as_the_limit_once_the_data_has_mixed():
    class Shifted(Mixer):
        def generate(self, n, rng):
            x = super().generate(n, rng)["x"]
            return self.space.batch({"x": np.column_stack([x[:, 0], np.full(n, 2.0)])})

    game = game_of(Shifted, nx.cycle_graph(4), samples=2000)
    outcome = play(game, moves=8)
    assert outcome.diagnosis.reasons[0].startswith("gossip worked")
    assert "The model limits the distance" in outcome.diagnosis.reasons[0]
    assert Presentation(outcome).diagnosis_values()["status_has_sources"]
    assert outcome.mmd["first_error"] > 0.5 * outcome.equilibrium_error["rms"]
    assert outcome.mmd["moves_needed"] is None
    assert outcome.headline.count(". ") == 1


def test_more_moves_are_advised_only_where_they_help():
    assert play(game_of(), moves=2).mmd["moves_needed"] > 0
    similar = play(game_of(apart=0.0, samples=4000), moves=1)
    assert ("little to mix" in similar.headline, similar.mmd["moves_needed"]) == (True, None)
    constant = play(game_of(partial(Mixer, variance=0.0)), moves=3)
    assert (", and the estimated shares" in constant.headline, constant.mmd["moves_needed"]) == (True, None)


def test_a_good_model_has_no_first_error_beyond_noise():
    game = with_player(game_of(samples=4000), 0, samples=2000)
    assert play(game, moves=1).mmd["first_error"] < 1 / np.sqrt(2000)
