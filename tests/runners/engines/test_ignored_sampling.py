"""Stratified sampling with a model that cannot do it gives one warning before play."""

import pickle
import warnings
from functools import partial

import numpy as np
import pytest

from nashgossip.agents import ConditionalGaussianModel, EmpiricalModel
from nashgossip.games import Game, Gaussian, Gossip, PlayerSpec
from nashgossip.games.data import load_digits
from nashgossip.games.game import unused_sampling
from nashgossip.runners import Playthrough, Rounds, load_experiment, play
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.experiments.sections.model.black_boxes import black_box
from nashgossip.topology import IgnoredSettingWarning, attach_alpha, generate_graph

FAMILY, STRATIFIED = Gaussian((2,)), Gossip(sampling="stratified")
ROWS = FAMILY.sample(np.zeros(2), 20, np.random.default_rng(0))
EMPIRICAL = partial(EmpiricalModel, FAMILY.space)


def game_of(*players):
    graph = attach_alpha(generate_graph("ring", n=len(players)), 0.5)
    return Game(graph, {i: PlayerSpec(data=ROWS, **{"gossip": STRATIFIED, **one}) for i, one in enumerate(players)})


def test_one_warning_names_the_models_the_players_and_the_line_that_opts_in():
    game = game_of(
        {"family": FAMILY},
        {"model": EMPIRICAL},
        {"family": FAMILY, "model": EMPIRICAL},
        {"model": partial(ConditionalGaussianModel, FAMILY.space)},
        {"family": FAMILY, "commons": True},
        {"model": EMPIRICAL, "gossip": Gossip()},
    )
    assert [spec.stratified for spec in game.specs.values()] == [True, False, False, True, False, False]
    with pytest.warns(IgnoredSettingWarning) as caught:
        Playthrough(game, moves=2)
    assert [str(warning.message) for warning in caught] == [
        "gossip.sampling has no effect on EmpiricalModel (players 1, 2) and a commons (player 4), whose rows stay "
        "independent; a model or family of your own opts in with the line `stratifies = True` in its class "
        "(docs/reference/methods.md#extensions)"
    ]
    assert caught[0].filename == __file__


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(("kind", "count"), [("empirical", 1), ("table", 0)])
def test_an_experiment_warns_once_and_only_of_a_model_that_cannot_stratify(kind, count):
    settings = [f"model={{kind: {kind}}}", "data={source: random-tables}", "gossip.sampling=stratified", "play.moves=1"]
    with warnings.catch_warnings(record=True, action="always", category=IgnoredSettingWarning) as caught:
        prepared = prepare(load_experiment("ring", settings))
        list(prepared.playthrough())
    assert len(caught) == len(prepared.ignored) == count


def test_exchanging_parameters_ignores_the_sampling():
    with pytest.warns(IgnoredSettingWarning, match="gossip.sampling .* no effect: the exchange 'parameters'"):
        play(game_of(*[{"family": FAMILY}] * 3), Rounds(exchange="parameters"), moves=1, measure=0)


class Large:
    def __init__(self):
        raise AssertionError("the model was built")


class LargeAndStratifying(Large):
    stratifies = True


def test_no_model_is_built_for_the_warning():
    large = [{"model": Large, "space": FAMILY.space}] * 12
    game = game_of({"model": partial(LargeAndStratifying), "space": FAMILY.space}, *large)
    assert "on Large (players 1, 2, 3, 4, 5, 6, 7, 8, 9, 10 and 2 more), whose" in unused_sampling(game)


def test_the_factory_of_an_experiment_knows_the_sampling_in_another_process():
    factory = pickle.loads(pickle.dumps(black_box("naive-bayes", {"generator": {"kind": "ppca"}}, load_digits(), 0)))
    assert factory.sampling == ("PPCAModel", True)
    assert "traits" not in vars(factory)
