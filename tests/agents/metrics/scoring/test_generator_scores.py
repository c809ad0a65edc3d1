"""A run with the built-in predictor keeps what the same run without a personal model measures."""

from dataclasses import replace
from functools import partial
from typing import Any

import networkx as nx
import pytest
from sklearn.linear_model import LogisticRegression

from nashgossip import Game, attach_alpha, play
from nashgossip.agents import TreeModel
from nashgossip.games import Batch, Personal, PlayerSpec, Space
from nashgossip.runners import Measurements, load_personal
from nashgossip.runners.answers.columns import outcome_rows
from nashgossip.runners.plain_values import finite, flat
from nashgossip.runners.scoring.pooled_training import pooled_scores, pooled_trainer, pooling_obstacle

from ...personal.test_regression import SPACE, houses, two_towns

TEST = houses(60, 9)
TESTED = Measurements(count=3, test=TEST, label="town")


def game_with(personal: Any, lacking: str = "") -> Game:
    """Returns a game of two players, of which the second may lack a variable."""
    model = partial(TreeModel, SPACE, label="town")
    spec = partial(PlayerSpec, model=model, space=SPACE, label="town", samples=60, personal=personal)
    rows = houses(60, 0), houses(60, 1).restrict(Space(tuple(v for v in SPACE if v.name != lacking)))
    specs = {k: spec(data=rows[k], holdout=houses(20, 2 + k).restrict(rows[k].space)) for k in range(2)}
    return Game(attach_alpha(nx.complete_graph(2), 0.5), specs)


def outputs(game: Game, measurements: Measurements) -> dict[str, Any]:
    """Returns all results that have a value, by dotted name."""
    outcome = play(game, moves=2, measurements=measurements)
    values = {"summary": outcome.summary(), **{row["player"]: row for row in outcome_rows(outcome.players)}}
    values["curve"] = {f"{one.time:g}": one.accuracies[0] for one in outcome.measurements}
    assert pooling_obstacle(game) is None
    pooled = pooled_scores(game, pooled_trainer(game, outcome), measurements)
    values["pooled"] = {f"{s.player}.{s.rows}.{s.metric}": s.value for s in pooled}
    return {name: value for name, value in flat(finite(values)).items() if value is not None}


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("measurements", "lacking"),
    [(TESTED, ""), (Measurements(), ""), (replace(TESTED, baseline=False), ""), (TESTED, "size")],
)
def test_no_output_is_lost_and_likelihoods_are_unchanged(measurements: Measurements, lacking: str) -> None:
    before, after = (outputs(game_with(personal, lacking), measurements) for personal in (None, "ensemble"))
    assert not before.keys() - after.keys()
    of_generators = [
        name for name in before if "log_density" in name or "log_likelihood" in name or name in ("curve.0", "curve.1")
    ]
    assert of_generators
    assert {name: after[name] for name in of_generators} == {name: before[name] for name in of_generators}


def test_a_player_without_labels_keeps_only_the_likelihoods_of_its_generator() -> None:
    before, after = (play(game_with(one, "town"), moves=2, measurements=TESTED) for one in (None, "ensemble"))
    generator: Any = before.players[1]
    player: Any = after.players[1]
    assert player.scores.log_density == generator.scores.log_density
    assert player.gains.measured == tuple(gain for gain in generator.gains.measured if gain.metric == "log_likelihood")
    assert player.gains.measured
    assert "without labelled rows" in player.gains.note


@pytest.mark.parametrize("baseline", [True, False])
def test_a_predictor_that_failed_has_no_accuracy(baseline: bool) -> None:
    specs = game_with("ensemble", "town").specs
    isolated = Game(attach_alpha(nx.empty_graph(2), 1.0, isolated="alone"), specs)
    outcome = play(isolated, moves=1, measurements=replace(TESTED, baseline=baseline))
    player: Any = outcome.players[1]
    with pytest.raises(ValueError, match="no personal model of player 1"):
        load_personal(outcome, 1)
    assert (player.accuracy, player.auc, player.scores.log_class) == (None, None, None)
    assert {gain.metric for gain in player.gains.measured} <= {"log_likelihood"}
    assert player.scores.log_density is not None
    assert "the personal model failed" in player.gains.note


def test_the_generator_has_no_accuracy_on_held_out_or_pooled_rows() -> None:
    game: Any = game_with("ensemble")
    unlabelled = game.specs[1].data.restrict(Space(tuple(v for v in SPACE if v.name != "town")))
    game = Game(game.graph, {0: game.specs[0], 1: replace(game.specs[1], data=unlabelled)})
    outcome: Any = play(game, moves=2)
    pooled = Batch.concatenate([spec.holdout for spec in game.specs.values()])
    right = load_personal(outcome, 0).class_probabilities(pooled).argmax(axis=1) == pooled["town"]
    assert outcome.players[0].accuracy == right.mean()
    assert {gain.metric for gain in outcome.players[1].gains.measured} == {"log_likelihood"}


def test_a_player_without_rows_has_the_accuracy_of_its_predictor() -> None:
    game: Any = game_with("ensemble")
    game = Game(
        attach_alpha(nx.complete_graph(2), {0: 0.5, 1: 0.0}),
        {**game.specs, 1: replace(game.specs[1], data=None, holdout=None)},
    )
    outcome: Any = play(game, moves=2, measurements=TESTED)
    right = load_personal(outcome, 1).class_probabilities(TEST).argmax(axis=1) == TEST["town"]
    assert outcome.players[1].accuracy == right.mean()
    assert not outcome.players[1].gains.measured
    assert "without private rows" in outcome.players[1].gains.note


def test_the_final_accuracy_is_the_predictors() -> None:
    outcome: Any = play(game_with("ensemble"), moves=1, measurements=TESTED)
    right = load_personal(outcome, 0).class_probabilities(TEST).argmax(axis=1) == TEST["town"]
    assert outcome.players[0].accuracy == outcome.players[0].gains.get("accuracy", "test").played == right.mean()
    assert "log-likelihoods" in outcome.headline


def test_a_numeric_target_has_the_gains_of_both_models() -> None:
    measurements = Measurements(test=TEST, label="price")
    outcome = play(two_towns(Personal("ensemble", label="price")), moves=1, measurements=measurements)
    assert outcome.gain["test"].keys() == {"log_likelihood", "r2", "rmse"}
    assert outcome.gain["note"] is None


def test_another_personal_model_gets_no_score_of_the_generator() -> None:
    found = outputs(game_with(LogisticRegression()), TESTED)
    assert not found.keys() & {"curve.0", "0.log_density", "summary.gain.mean", "summary.generators_scored"}
