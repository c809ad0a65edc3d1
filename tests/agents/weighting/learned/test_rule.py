"""Games in which the players learn their weights and choose their neighbours."""

from collections import Counter
from dataclasses import replace
from functools import partial

import networkx as nx
import numpy as np
import pytest
from typer.testing import CliRunner

from nashgossip import games
from nashgossip.agents import ConditionalGaussianModel, blueprints
from nashgossip.games import Game, GameError, Gaussian, Gossip, LearnedWeights, PlayerSpec, Privacy, Space, Variable
from nashgossip.games.adversaries import AttackOutput, Mute, Poisoner
from nashgossip.games.families.registry import family_for
from nashgossip.runners import Link, Measurements, Network, play, read_run, rounds, run_experiment, virtual
from nashgossip.runners.cli.main import app
from nashgossip.runners.reports.layout import drawing_of
from nashgossip.runners.storage.checkpoints import CheckpointStore
from nashgossip.topology import attach_alpha, mixing_matrix

D = 20
LABELLED = Space((Variable("label", "categorical", categories=4), Variable("x", "real", (5,))))


def groups(centres=(0, 0, 0, 2, 2, 2), *, rows=20, rule="learned", family=None, **settings):
    """A complete graph of players whose rows are standard normal around a centre."""
    family, rng = family or Gaussian((D,)), np.random.default_rng(0)
    specs = {
        i: PlayerSpec(
            family,
            data=rng.normal(centre, 1, (rows, D)),
            holdout=family.space.batch({"x": rng.normal(centre, 1, (200, D))}),
            samples=300,
            rule=rule,
            **settings,
        )
        for i, centre in enumerate(centres)
    }
    return Game(attach_alpha(nx.complete_graph(len(centres)), 0.3), specs)


def labelled(classes, *, black_box, rule="learned"):
    """A complete graph of players, each with 30 rows of the classes that it is given."""
    rng = np.random.default_rng(0)
    model = {"family": family_for("class-conditional-gaussian", LABELLED), "smoothing": 0.5}
    if black_box:
        model = {"model": partial(ConditionalGaussianModel, LABELLED, smoothing=0.5)}
    specs = {}
    for i, own in enumerate(classes):
        label = rng.choice(own, 30)
        rows = {"label": label, "x": rng.normal(label[:, None], 1, (30, 5))}
        specs[i] = PlayerSpec(**model, data=rows, samples=300, rule=rule)
    return Game(attach_alpha(nx.complete_graph(len(classes)), 0.3), specs)


def changed(game, player, **changes):
    return Game(game.graph, {**game.specs, player: replace(game.specs[player], **changes)})


def last_weights(outcome):
    last = outcome.frame("weights").query("time == time.max()")
    return last.pivot(index="player", columns="source", values="weight").fillna(0.0).to_numpy()


@pytest.mark.parametrize("engine", ["rounds", "virtual"])
def test_players_find_their_group_and_gain_where_fixed_weights_lose(engine):
    outcome = play(groups(), engine, moves=12)
    weights = last_weights(outcome)
    assert weights[:3, 3:].max() < 0.01
    assert weights[3:, :3].max() < 0.01
    assert weights.diagonal().min() >= 0.3 - 1e-12
    assert outcome.gain["gained"] == play(groups(rule=None), engine, moves=12).gain["lost"] == 6


def test_held_out_rows_do_not_affect_the_weights():
    game = groups()
    other = changed(game, 0, holdout=game.specs[5].holdout)
    assert np.array_equal(last_weights(play(game, moves=3)), last_weights(play(other, moves=3)))


@pytest.mark.parametrize("black_box", [False, True])
def test_players_ignore_neighbours_with_other_classes(black_box):
    weights = last_weights(play(labelled([[0], [2, 3], [2, 3]], black_box=black_box), moves=8))
    assert weights[0, 0] > 0.97
    assert min(weights[1, 2], weights[2, 1]) > 0.2 > 0.03 > weights[1:, 0].max()


@pytest.mark.parametrize("attack", [Poisoner("shift", 1.0), Poisoner("collapse"), Poisoner("shift", 1e200)])
def test_poisoner_gets_almost_no_weight(attack):
    game = groups([0] * 5, family=family_for("gaussian-diagonal", Gaussian((D,)).space))
    with np.errstate(over="ignore"):
        outcome = play(changed(game, 4, conduct=attack), moves=12)
    weight = outcome.summary()["honest_error"]["hostile_weight"]
    assert weight == pytest.approx(last_weights(outcome)[:4, 4].mean())
    assert weight < 0.02
    assert f"an honest player gives {weight:.1%} weight" in outcome.headline
    assert outcome.gain["gained"] == 4


def test_poisoner_does_not_separate_honest_black_boxes():
    game = changed(labelled([[0, 1, 2, 3]] * 4, black_box=True), 3, conduct=Poisoner("shift", 1e4))
    weights = last_weights(play(game, moves=5))
    assert weights[:3, 3].max() == 0
    assert weights.diagonal()[:3].max() < 0.7


def test_values_far_from_zero_are_compared_too():
    family = family_for("gaussian-diagonal", Gaussian((D,)).space)
    weights = last_weights(play(groups([1e6, 1e6, 1e6, 1e6 + 3], family=family), moves=5))
    assert weights.diagonal()[:3].max() < 0.8
    assert weights[:3, 3].max() < 0.01


def test_attack_that_begins_between_two_fits_is_excluded_at_once():
    def sleeper(context):
        honest = context.honest()
        return (
            honest
            if context.move < 24
            else AttackOutput(context.space.batch({"x": honest.batch["x"] + 3}), honest.sequence)
        )

    weights = play(changed(groups([0] * 3), 2, conduct=sleeper), moves=26).frame("weights")
    course = weights.query("player == 0 and source == 2").set_index("time")["weight"]
    assert course[23] == course[24] > 0.1
    assert course[25] < 0.01


class TestFinalWeights:
    @pytest.mark.slow
    def test_run_is_compared_with_the_equilibrium_of_its_final_weights(self):
        game = groups()
        outcome = play(game, moves=80)
        assert np.allclose(mixing_matrix(outcome.graph), last_weights(outcome))
        final = Game(outcome.graph, {i: replace(spec, rule=None) for i, spec in game.specs.items()})
        means = np.array([view.mean for view in outcome.last.players])
        assert outcome.last.error_rms == pytest.approx(np.sqrt(((means - games.equilibrium(final)) ** 2).mean()))
        assert outcome.prediction.noise_floor_rms == pytest.approx(games.predict(final).noise_floor_rms)
        assert outcome.headline.startswith("The players reached the equilibrium of the weights that they learned, as")
        assert outcome.summary()["predicted"]["rate"] is None

    @pytest.mark.slow
    def test_verdict_is_rebuilt_from_the_records(self, tmp_path):
        settings = ["alpha.rule=learned", "data.spread=0.05", "topology.arguments.n=4", "play.samples=50"]
        run = run_experiment("ring", [*settings, "play.moves=30"], out=str(tmp_path / "run"), progress=False)
        (tmp_path / "run" / "summary.json").unlink()
        done = CliRunner().invoke(app, ["conclude", str(tmp_path / "run")])
        assert done.exit_code == 0, done.output
        assert read_run(tmp_path / "run").summary["equilibrium_error"] == pytest.approx(
            run.summary["equilibrium_error"]
        )

        last = run.frame("weights").query("time == time.max() and weight > 0 and player != source")
        assert sorted(alpha for *_, alpha in drawing_of(run).edges) == pytest.approx(sorted(last["weight"]), abs=1e-4)

    def test_short_run_and_black_boxes_are_not_called_converged(self):
        assert play(groups(), moves=3).outcome == "budget reached"
        outcome = play(labelled([[0, 1]] * 2, black_box=True), moves=10)
        assert (outcome.outcome, outcome.prediction.noise_floor_rms) == ("budget reached", None)


class TestNeighbourChoice:
    def test_players_receive_and_use_at_most_k_messages_and_keep_their_group(self):
        game, received = groups([0, 0, 0, 2, 2, 2, 4, 4, 4], rule=LearnedWeights(neighbours=2)), Counter()
        previous = Counter()
        for observed in rounds(game, seed=0, moves=14, on_delivery=lambda _, to, message: received.update([to])):
            assert max((received - previous).values(), default=0) <= 2
            assert all(np.count_nonzero(list(view.shares.values())) <= 2 for view in observed.players)
            previous = received.copy()
        for i, view in enumerate(observed.players):
            assert {j for j, share in view.shares.items() if share} == {j for j in range(9) if j // 3 == i // 3} - {i}

    @pytest.mark.slow
    def test_unused_candidates_are_no_objection(self):
        outcome = play(groups(rule=LearnedWeights(neighbours=1)), moves=60)
        assert not any("no move has used" in reason for reason in outcome.diagnosis.reasons)
        assert max(degree for _, degree in outcome.graph.in_degree) == 2  # with the self-loop


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("black_box", [False, True])
def test_simulation_resumes_exactly(black_box, tmp_path):
    game = labelled([[0, 1], [0, 1], [0, 1], [2]], black_box=black_box, rule=LearnedWeights(neighbours=2))
    network, store = Network(link=Link(loss=0.2)), CheckpointStore(tmp_path, "store")
    run = partial(virtual, game, seed=1, moves=12, network=network, measurements=Measurements(count=2))

    def save(simulation):
        if simulation.time == 7:
            store.save(simulation.state(), 0)

    *_, whole = run(on_observation=save)
    *_, resumed = run(resume=store.load(0))
    assert [view.shares for view in resumed.players] == [view.shares for view in whole.players]
    assert any(whole.players[0].shares.values())


def test_looking_at_the_mixture_changes_nothing():
    first, second = (one.build() for one in blueprints(groups([0, 0]), 0))
    first.open()
    first.receive(second.open().messages[0])
    before = repr(first.state()["guard"])
    assert first.mixture()[0].weight < 1
    assert repr(first.state()["guard"]) == before


class TestUnusualPlayers:
    @pytest.mark.parametrize("limit", [None, 1])
    def test_player_with_one_row_keeps_the_self_weight_of_the_graph(self, limit):
        game = groups([0, 0, 0], rule=LearnedWeights(neighbours=limit))
        weights = last_weights(play(changed(game, 0, data=np.zeros((1, D)), holdout=None), moves=4))
        assert sorted(weights[0]) == pytest.approx([0.3, 0.35, 0.35] if limit is None else [0.0, 0.3, 0.7])

    def test_player_without_rows_keeps_the_weights_of_the_graph(self):
        game = groups([0, 0, 0])
        graph = attach_alpha(nx.complete_graph(3), {0: 0.0, 1: 0.3, 2: 0.3})
        outcome = play(Game(graph, {**game.specs, 0: replace(game.specs[0], data=None, holdout=None)}), moves=4)
        assert last_weights(outcome)[0] == pytest.approx([0, 0.5, 0.5])
        assert outcome.equilibrium_error["rms"] is not None

    def test_player_with_one_row_replaces_peers_that_do_not_answer(self):
        game = changed(groups([0] * 4, rule=LearnedWeights(1)), 0, data=np.zeros((1, D)), holdout=None)
        game = changed(changed(game, 1, conduct=Mute()), 2, conduct=Mute())
        assert last_weights(play(game, moves=20))[0] == pytest.approx([0.3, 0, 0, 0.7])

    def test_player_with_identical_rows_trains_alone(self):
        assert last_weights(play(changed(groups([0, 0]), 0, data=np.ones((5, D))), moves=3))[0].tolist() == [1, 0]

    @pytest.mark.parametrize("limit", [None, 2])
    def test_player_without_neighbours_trains_alone(self, limit):
        game, graph = groups([0, 0, 0], rule=LearnedWeights(neighbours=limit)), nx.Graph([(0, 1)])
        graph.add_node(2)
        outcome = play(Game(attach_alpha(graph, 0.3, isolated="alone"), game.specs), moves=3)
        assert outcome.players[2].gain.value == 0
        assert outcome.graph.edges[2, 2]["alpha"] == 1


class TestRefusals:
    @pytest.mark.parametrize(
        ("settings", "message"),
        [
            ({"privacy": Privacy(1.0, clip=3.0, seed=0)}, "a privacy budget does not cover"),
            ({"gossip": Gossip(echo=0.2)}, "cannot judge a player's own output"),
            ({"gossip": Gossip(fan_out=1), "rule": LearnedWeights(2)}, "decides whom to ask"),
        ],
    )
    def test_settings_that_do_not_fit(self, settings, message):
        with pytest.raises(GameError, match=message):
            groups(**settings)

    def test_player_with_a_limit_needs_peers_that_pull(self):
        limited, plain = groups([0], rule=LearnedWeights(1)).specs[0], groups([0]).specs[0]
        with pytest.raises(GameError, match="player 0 limits its incoming edges, but player 1 pushes"):
            Game(attach_alpha(nx.DiGraph([(1, 0)])), {0: limited, 1: plain})
        with pytest.raises(GameError, match="sends only on request, but player 1 requests no messages"):
            Game(attach_alpha(nx.DiGraph([(0, 1)])), {0: limited, 1: plain})

    @pytest.mark.parametrize("options", [{"neighbours": 0}, {"neighbours": 1.5}, {"min_self_weight": 0}])
    def test_options_outside_their_range(self, options):
        with pytest.raises(ValueError, match=rf"`{next(iter(options))}` is"):
            LearnedWeights(**options)


def test_accurate_stratified_messages_earn_more_weight_than_independent_ones_of_the_same_size():
    own = {}
    for sampling in ("independent", "stratified"):
        game = groups(gossip=Gossip(sampling=sampling))
        game = Game(game.graph, {player: replace(spec, samples=10) for player, spec in game.specs.items()})
        weights = last_weights(play(game, "rounds", moves=8))
        own[sampling] = weights.diagonal()
        assert max(weights[:3, 3:].max(), weights[3:, :3].max()) < 0.05
    assert (own["stratified"] < own["independent"]).all()
