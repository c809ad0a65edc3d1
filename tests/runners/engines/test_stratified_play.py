"""Games with stratified messages, compared with their predictions."""

from dataclasses import replace

import numpy as np
import pytest

from nashgossip import games
from nashgossip.games import Bernoulli, ClassConditional, Game, Gaussian, Gossip, PlayerSpec, predict
from nashgossip.games.checks.rounding_warning import RoundingWarning
from nashgossip.games.families.real import GaussianDiagonal, GaussianFull
from nashgossip.games.fleet.support import NoShortcutError
from nashgossip.games.theory import expected_regrets
from nashgossip.runners import Duration, ExperimentError, Network, Virtual, load_experiment, play
from nashgossip.runners.convergence.diagnosis.confirmation import distances
from nashgossip.runners.convergence.diagnosis.evidence import gather
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.topology import attach_alpha, generate_graph

STRATIFIED = Gossip(sampling="stratified")


def game_of(family, gossip=STRATIFIED, samples=24):
    rng, graph = np.random.default_rng(0), attach_alpha(generate_graph("ring", n=5), 0.3)
    data = {i: family.sample(family.reference, 20, rng) for i in graph}
    return Game(
        graph, {i: PlayerSpec(family, data=data[i], smoothing=1, samples=samples, gossip=gossip) for i in graph}
    )


def assert_floor_agrees(outcome):
    (floor,) = [one for one in outcome.diagnosis.comparisons if one.figure == "floor"]
    assert abs(floor.measured - floor.predicted) < 4 * floor.error < 0.25 * floor.predicted
    assert outcome.outcome == "converged"
    assert not outcome.diagnosis.signatures


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("family", "engine"),
    [
        (ClassConditional(3, Bernoulli((16,))), "rounds"),
        (Gaussian((32,)), Virtual(Network(Duration("exponential", 1.0)))),
        (Bernoulli((32,)), "fleet"),
    ],
    ids=["rounds", "virtual", "fleet"],
)
def test_the_floor_is_as_predicted_and_far_below_that_of_independent_rows(family, engine):
    outcome = play(game_of(family), engine, seed=1, moves=80)
    assert_floor_agrees(outcome)
    assert outcome.prediction.noise_floor_rms < predict(game_of(family, Gossip())).noise_floor_rms / 3


@pytest.mark.slow
def test_players_may_differ_in_their_sampling_except_on_the_fleet():
    game = game_of(Gaussian((32,)))
    game = Game(game.graph, {**game.specs, 0: replace(game.specs[0], gossip=Gossip())})
    assert_floor_agrees(play(game, seed=1, moves=200))
    with pytest.raises(NoShortcutError, match="sample or encode their messages differently"):
        games.FleetGame.of(game)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("mode", ["play.mode=synchronous", "play.mode=synchronous gossip.fresh=true", "seed=2"])
def test_a_game_of_arrays_has_the_predicted_floor(mode):
    settings = ["topology.arguments.n=1000", "gossip.sampling=stratified", "play.samples=16", "play.moves=60"]
    prepared = prepare(load_experiment("fleet", [*settings, *mode.split()]))
    assert prepared.game.stratified
    steps = prepared.playthrough()
    for _ in steps:
        pass
    assert_floor_agrees(steps.outcome())


@pytest.mark.slow
@pytest.mark.parametrize("family", [GaussianDiagonal((8,)), GaussianFull(3)], ids=lambda family: family.name)
def test_the_regret_is_as_predicted(family):
    game = game_of(family, samples=64)
    regrets = np.array([record.regrets.mean() for record in play(game, seed=1, moves=130).trace[-120:]])
    blocks = regrets.reshape(12, -1).mean(axis=1)  # blocks of ten rounds are nearly independent
    assert abs(blocks.mean() - expected_regrets(game).mean()) < 4 * blocks.std(ddof=1) / np.sqrt(12) < blocks.mean() / 2


@pytest.mark.parametrize(("wrong", "meant"), [("play.sampling", "gossip.sampling"), ("gossip.samples", "play.samples")])
def test_a_key_in_the_wrong_section_is_pointed_to_its_own(wrong, meant):
    with pytest.raises(ExperimentError, match=f"did you mean '{meant}'"):
        load_experiment("ring", [f"{wrong}=40"])


def test_a_run_whose_variances_are_inflated_by_rounding_has_not_converged():
    game = game_of(GaussianDiagonal(), Gossip(encoding="compact-16"))
    narrow = {i: replace(spec, data=500 + 0.1 * spec.data["x"], smoothing=0) for i, spec in game.specs.items()}
    with pytest.warns(RoundingWarning):
        outcome = play(Game(game.graph, narrow), seed=1, moves=40)
    assert outcome.outcome == "budget reached"
    assert "the rounding of messages inflates the variances" in outcome.headline


@pytest.mark.parametrize("engine", ["rounds", "fleet"])
def test_noise_dies_out_if_messages_can_reproduce_the_equilibrium(engine):
    game, data = game_of(Bernoulli((2,))), np.arange(4)[:, None] < [1, 3]
    specs = {i: replace(spec, data=data, smoothing=0, start="reference") for i, spec in game.specs.items()}
    outcome = play(Game(game.graph, specs), engine, seed=1, moves=100)
    assert outcome.prediction.noise_floor_rms == 0
    assert outcome.outcome == "converged"
    assert all(one.verdict != "disagrees" for one in outcome.diagnosis.comparisons)


def test_the_noise_of_a_memory_budget_is_no_objection():
    outcome = play(game_of(Gaussian((8,)), Gossip(sampling="stratified", memory=games.Memory(budget=48))), moves=30)
    assert not distances(gather(outcome.examiner.game, outcome.trace, outcome.prediction))


def test_a_single_category_can_be_played():
    outcome = play(game_of(games.Categorical(1)), seed=1, moves=20)
    assert outcome.equilibrium_error["rms"] < 1e-12


def test_the_predicted_regret_of_long_messages_does_not_depend_on_the_origin():
    game = game_of(GaussianFull(2), samples=1000)
    near, far = (
        Game(game.graph, {i: replace(s, data=s.data["x"] + shift, smoothing=0) for i, s in game.specs.items()})
        for shift in (0.0, 10.0)
    )
    # Each of the 5 senders has 40 simulated messages, whose variance has the relative standard error √(2/40).
    assert expected_regrets(far).mean() == pytest.approx(expected_regrets(near).mean(), rel=3 * np.sqrt(2 / 200))
