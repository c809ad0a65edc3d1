"""Black-box models get a distance to the equilibrium, its prediction, and an honest verdict."""

from dataclasses import replace
from functools import partial

import networkx as nx
import numpy as np
import pytest

from nashgossip.agents import blueprints
from nashgossip.games import Game, Gossip, PlayerSpec, Space, Variable
from nashgossip.games.embedding.choice import feature_map_of
from nashgossip.games.specs.lean import without_rows
from nashgossip.runners import play
from nashgossip.topology import attach_alpha, influence

SPACE = Space((Variable("x", "real", (2,)),))


class Mixer:
    """Samples its training mixture exactly, unless it is given a fault."""

    def __init__(self, space=SPACE, *, deaf=False, variance=1.0):
        self.space, self.deaf, self.variance = space, deaf, variance

    def learn(self, sources, rng):
        sources = [source for source in sources if source.own or not self.deaf]
        self.rows = np.concatenate([source.batch["x"] for source in sources])
        weights = np.concatenate([np.full(len(s.batch), s.weight / len(s.batch)) for s in sources])
        self.weights = weights / weights.sum()

    def generate(self, n, rng):
        mean = self.weights @ self.rows
        x = mean + np.sqrt(self.variance) * (rng.choice(self.rows, n, p=self.weights) - mean)
        return self.space.batch(dict.fromkeys(self.space.names, x))

    def complete(self, batch, rng):
        return self.space.batch(dict.fromkeys(self.space.names, batch["x"]))

    def state(self):
        return {"rows": self.rows, "weights": self.weights}

    def load(self, state):
        self.rows, self.weights = state["rows"], state["weights"]


def game_of(model=Mixer, graph=None, *, apart=3.0, samples=400, **settings):
    rng = np.random.default_rng(0)
    graph = attach_alpha(graph or nx.cycle_graph(6), 0.2)
    data = {i: rng.normal(apart * i, 1, (200, 2)) for i in graph}
    settings = {"samples": samples, "release": "public", **settings}  # A `Mixer` copies its rows.
    return Game(graph, {i: PlayerSpec(model=model, data=data[i], **settings) for i in graph})


def with_player(game, player, **changes):
    return Game(game.graph, {**game.specs, player: replace(game.specs[player], **changes)})


def test_the_prediction_starts_at_the_distance_of_the_private_rows():
    game = game_of()
    anchors = np.array([feature_map_of(game).mean(spec.parts) for spec in game.specs.values()])
    expected = ((anchors - influence(game.graph) @ anchors) ** 2).mean(axis=1)
    np.testing.assert_allclose(play(game, moves=1).prediction.replay.squares[0], expected)


@pytest.mark.slow_after(2)
@pytest.mark.parametrize(
    ("runner", "settings"),
    [
        ("rounds", {}),
        ("virtual", {"gossip": Gossip(fan_out=1)}),
        ("virtual", {"gossip": Gossip(style="pull")}),
        ("rounds", {"gossip": Gossip(every=2)}),
        ("rounds", {"graph": nx.DiGraph([(0, 1), (1, 2), (2, 0), (2, 3)])}),
    ],
)
def test_an_exact_model_follows_the_replay_and_converges(runner, settings):
    outcome = play(game_of(**settings), runner, moves=40)
    _, low, high = outcome.prediction.replay.band(width=5)
    measured = np.array([record.error_rms for record in outcome.trace])
    assert ((low <= measured) & (measured <= high)).all()
    assert outcome.outcome == "converged"
    assert [one.verdict for one in outcome.diagnosis.comparisons] == ["agrees"]


@pytest.mark.slow
def test_the_sampling_bias_of_the_measurement_is_removed():
    outcome = play(game_of(samples=50), moves=200)
    late = np.arange(201) > 30
    expected, error = outcome.prediction.replay.mean(late)
    measured = np.mean([record.error_rms**2 for record in outcome.trace], where=late)
    assert abs(measured - expected) < 4 * error < 0.3 / 50 / 2


def test_a_short_run_says_how_many_moves_it_lacks():
    short = play(game_of(), moves=3)
    assert "still approaching the equilibrium, as predicted" in short.headline
    needed = short.summary()["mmd"]["moves_needed"]
    assert play(game_of(), moves=3 + needed).outcome == "converged"
    assert play(game_of(), moves=3 + needed // 3).outcome == "budget reached"


def test_a_short_run_at_twice_the_predicted_distance_gives_both_distances():
    short = play(game_of(partial(Mixer, variance=0.93), samples=1500), moves=6)
    assert "as predicted" not in short.headline
    assert "where fully expressive models would be at" in short.headline


@pytest.mark.parametrize("fault", [{"deaf": True}, {"variance": 0.5}])
def test_a_faulty_model_settles_at_a_distance(fault):
    outcome = play(game_of(partial(Mixer, **fault)), moves=30)
    assert (outcome.outcome, outcome.diagnosis.stationary) == ("budget reached", True)
    assert "cannot represent its training mixture" in outcome.headline
    assert outcome.mmd["model_error"] > 2 * outcome.prediction.noise_floor_rms


def test_a_slow_model_is_not_said_to_have_settled():
    class Slow(Mixer):
        def learn(self, sources, rng):
            if len(sources) > 1:
                kept = sources[0]._replace(batch=self.generate(4000, rng), weight=49.0)
                sources = [*sources, kept]
            super().learn(sources, rng)

    assert "still falling" in play(game_of(Slow), moves=12).headline


def test_neither_an_offset_nor_an_outlier_hides_the_distance():
    game = game_of()
    first = play(game, moves=1).mmd["first"]
    shifted = Game(game.graph, {i: replace(spec, data=spec.data["x"] + 1e8) for i, spec in game.specs.items()})
    stray = with_player(game, 0, data=np.vstack([[9999.0, 9999.0], game.specs[0].data["x"][1:]]))
    assert [play(other, moves=1).mmd["first"] for other in (shifted, stray)] == pytest.approx([first] * 2, rel=0.02)


def test_the_noise_of_single_rows_is_no_model_error():
    assert play(game_of(samples=1), moves=20).mmd["model_error"] == 0


def test_one_faulty_player_prevents_convergence():
    outcome = play(with_player(game_of(), 0, model=partial(Mixer, deaf=True)), moves=30)
    assert outcome.outcome == "budget reached"
    assert "player 0 is the farthest" in outcome.headline


def test_players_that_start_within_the_noise_are_not_called_converged():
    outcome = play(game_of(partial(Mixer, deaf=True), apart=0.0, samples=100), moves=30)
    assert outcome.outcome == "budget reached"
    assert "started too close" in outcome.headline


@pytest.mark.slow
def test_a_network_gets_a_distance_but_no_predicted_rate():
    torch = pytest.importorskip("torch")

    def with_network():
        model = Mixer()
        model.network = torch.nn.Identity()
        return model

    outcome = play(with_player(game_of(), 0, model=with_network), moves=6)
    assert outcome.rate < 0 < outcome.equilibrium_error["rms"]
    assert outcome.prediction.rate is None
    assert "gradient steps" in str(outcome)


def test_players_are_compared_on_the_variables_that_all_share():
    wider = Space((*SPACE, Variable("sound", "real", (2,))))
    outcome = play(with_player(game_of(), 0, model=partial(Mixer, wider)), moves=4)
    assert outcome.equilibrium_error == play(game_of(), moves=4).equilibrium_error
    assert "leaves out sound" in outcome.mmd["note"]


def test_a_game_without_an_equilibrium_says_why_it_has_no_distance():
    game = game_of()
    unanchored = nx.cycle_graph(6).to_directed()
    nx.set_edge_attributes(unanchored, 0.5, "alpha")
    outcome = play(Game(unanchored, game.specs, anchored=False), moves=2)
    assert outcome.equilibrium_error["rms"] is None
    assert "no distance to the equilibrium is measured, because real data does not reach" in str(outcome)


def test_rows_that_are_generated_only_for_the_distance_change_no_message():
    blueprint = blueprints(game_of(gossip=Gossip(every=2)), seed=0)[0]
    sent = []
    for player in (blueprint.build(), replace(blueprint, features=None).build()):
        moves = [player.open(), *(player.move() for _ in range(4))]
        sent.append([message.content for move in moves for message in move.messages.values()])
    assert len(sent[0]) == 6
    assert sent[0] == sent[1]


def test_a_player_that_only_receives_need_not_generate():
    class Mute(Mixer):
        def generate(self, n, rng):
            raise NotImplementedError

    outcome = play(with_player(game_of(graph=nx.DiGraph([(0, 1), (1, 0), (1, 2)])), 2, model=Mute), moves=2)
    assert "failed to generate" in outcome.mmd["note"]


def test_features_need_no_rows():
    game = game_of()
    lean = Game(game.graph, {player: without_rows(spec) for player, spec in game.specs.items()})
    assert (feature_map_of(lean).space, feature_map_of(lean).scales) == (SPACE, {})
