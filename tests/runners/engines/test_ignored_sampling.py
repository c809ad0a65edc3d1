"""Stratified sampling is refused if no model can do it."""

import pickle
from functools import partial

import numpy as np
import pytest

from nashgossip.agents import ConditionalGaussianModel, EmpiricalModel
from nashgossip.games import Game, Gaussian, Gossip, PlayerSpec
from nashgossip.games.data import load_digits
from nashgossip.games.game import unused_sampling
from nashgossip.runners import Playthrough, Rounds, load_experiment, play
from nashgossip.runners.experiments.conditions import ignored_in
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.experiments.sections.model.black_boxes import black_box
from nashgossip.topology import attach_alpha, generate_graph

FAMILY, STRATIFIED = Gaussian((2,)), Gossip(sampling="stratified")
ROWS = FAMILY.sample(np.zeros(2), 20, np.random.default_rng(0))
EMPIRICAL = partial(EmpiricalModel, FAMILY.space)


def game_of(*players):
    graph = attach_alpha(generate_graph("ring", n=len(players)), 0.5)
    return Game(graph, {i: PlayerSpec(data=ROWS, **{"gossip": STRATIFIED, **one}) for i, one in enumerate(players)})


def test_a_game_is_refused_unless_one_of_its_players_stratifies():
    game = game_of(
        {"family": FAMILY},
        {"model": EMPIRICAL},
        {"family": FAMILY, "model": EMPIRICAL},
        {"model": partial(ConditionalGaussianModel, FAMILY.space)},
        {"family": FAMILY, "commons": True},
        {"model": EMPIRICAL, "gossip": Gossip()},
    )
    assert [spec.stratified for spec in game.specs.values()] == [True, False, False, True, False, False]
    Playthrough(game, moves=2)
    with pytest.raises(ValueError, match="gossip.sampling has no effect: .*`stratifies = True`"):
        Playthrough(game_of(*[{"model": EMPIRICAL}] * 3), moves=2)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(("kind", "count"), [("empirical", 1), ("table", 0)])
def test_an_experiment_finds_only_a_model_that_cannot_stratify(kind, count):
    settings = [f"model={{kind: {kind}}}", "data={source: random-tables}", "gossip.sampling=stratified", "play.moves=1"]
    assert len(ignored_in(prepare(load_experiment("ring", settings)).review)) == count


def test_exchanging_parameters_ignores_the_sampling():
    with pytest.raises(ValueError, match="gossip.sampling .* no effect: the exchange 'parameters'"):
        play(game_of(*[{"family": FAMILY}] * 3), Rounds(exchange="parameters"), moves=1, measure=0)


class Large:
    def __init__(self):
        raise AssertionError("the model was built")


class LargeAndStratifying(Large):
    stratifies = True


def test_no_model_is_built_for_the_check():
    large = [{"model": Large, "space": FAMILY.space}] * 12
    game = game_of({"model": partial(LargeAndStratifying), "space": FAMILY.space}, *large)
    assert unused_sampling(game) is None
    assert "has no effect" in unused_sampling(game_of(*large))


def test_the_factory_of_an_experiment_knows_the_sampling_in_another_process():
    factory = pickle.loads(pickle.dumps(black_box("naive-bayes", {"generator": {"kind": "ppca"}}, load_digits(), 0)))
    assert factory.sampling == ("PPCAModel", True)
    assert "traits" not in vars(factory)
