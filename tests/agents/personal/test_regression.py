"""Personal models of a numeric target, and their scores."""

from dataclasses import replace
from functools import partial
from typing import Any

import networkx as nx
import numpy as np
import pytest
from scipy import stats
from sklearn.linear_model import Lasso, LogisticRegression, PoissonRegressor, Ridge
from sklearn.metrics import mean_squared_error, r2_score
from torch import nn

from nashgossip import attach_alpha
from nashgossip.agents import Source, TreeModel
from nashgossip.agents.metrics.scoring.comparison import compare
from nashgossip.agents.personal.building import build_personal
from nashgossip.games import Batch, Exchange, Game, GameError, Personal, PlayerSpec, Space, Variable
from nashgossip.games.variables.variable import Units
from nashgossip.runners import Measurements, load_personal, play

MEAN, DEVIATION = 5000.0, 300.0
PRICE = Variable("price", "real", units=Units(mean=MEAN, deviation=DEVIATION))
SPACE = Space((Variable("size", "real"), Variable("town", "categorical", categories=2), PRICE))


def houses(n: int, seed: int, town: int | None = None, scale: float = 1.0) -> Batch:
    """Returns rows in which the size explains 50 % of the price's variance, and the town 48 %."""
    rng = np.random.default_rng(seed)
    size = rng.normal(size=n)
    towns = rng.integers(2, size=n) if town is None else np.full(n, town)
    return SPACE.batch({"size": size, "town": towns, "price": scale * (10 + size + 2 * towns + rng.normal(0, 0.2, n))})


def amounts(values: Any) -> Any:
    return values * DEVIATION + MEAN


def two_towns(personal: Personal, scale: float = 1.0, **settings: Any) -> Game:
    spec = partial(PlayerSpec, model=partial(TreeModel, SPACE), space=SPACE, samples=150, personal=personal, **settings)
    specs = {k: spec(data=houses(150, k, k, scale), holdout=houses(40, 2 + k, k, scale)) for k in range(2)}
    return Game(attach_alpha(nx.complete_graph(2), 0.5), specs)


def fitted(kind: Any, rows: Batch, **options: Any) -> Any:
    model = build_personal(Personal(kind, options), rows.space, "price", 0)
    model.learn([Source(rows, 1.0)], np.random.default_rng(0))
    return model


def test_a_regressor_gets_the_target_in_the_users_unit() -> None:
    rows = houses(100, 0)
    model = fitted(Lasso(alpha=30), rows)
    inputs = model.inputs.encode(rows)
    expected = Lasso(alpha=30).fit(inputs, amounts(rows["price"])).predict(inputs)
    assert amounts(model.predict_values(rows)) == pytest.approx(expected, rel=1e-5)


def test_a_standardised_zero_does_not_become_negative() -> None:
    rows = houses(20, 0)
    prices = np.nextafter((np.arange(20) % 3 - MEAN) / DEVIATION, -np.inf)
    assert fitted(PoissonRegressor(), SPACE.batch({**rows.arrays, "price": prices})).estimator is not None


def test_scores_and_gains_agree_with_scikit_learn() -> None:
    test = houses(200, 9)
    outcome = play(
        two_towns(Personal(Ridge(), label="price")), moves=1, measurements=Measurements(test=test, label="price")
    )
    for player in outcome.players:
        pair = amounts(test["price"]), amounts(load_personal(outcome, player.player).predict_values(test))
        assert (player.r2, player.rmse) == pytest.approx((r2_score(*pair), mean_squared_error(*pair) ** 0.5))
    summary = outcome.summary()
    assert summary["accuracy"]["mean"] is None
    for metric in ("r2", "rmse"):
        assert summary["gain"]["test"][metric]["played"] == pytest.approx(summary[metric]["mean"])
        assert summary["gain"]["test"][metric]["gained"] == ["0", "1"]


def test_a_personal_model_is_found_by_the_name_of_its_site() -> None:
    game = two_towns(Personal(Ridge(), label="price"))
    specs = {k: replace(game.specs[k], owner=site) for k, site in enumerate(["east", "west"])}
    outcome = play(Game(game.graph, specs), moves=1)
    by_site, first, second = (load_personal(outcome, name).estimator.coef_.tolist() for name in ("west", 0, 1))
    assert by_site == second != first


def test_without_test_rows_the_scores_are_those_on_all_held_out_rows() -> None:
    outcome = play(two_towns(Personal(Ridge(), label="price")), moves=1)
    pool = Batch.concatenate([houses(40, 2 + k, k) for k in range(2)])
    assert outcome.players[0].r2 == pytest.approx(
        r2_score(pool["price"], load_personal(outcome, 0).predict_values(pool))
    )
    assert outcome.gain["held_out"].keys() == {"r2", "rmse"}


def test_both_gains_are_a_paired_t_test_of_the_squared_errors() -> None:
    test = houses(80, 9)
    good, poor = fitted(Ridge(), houses(50, 0)), fitted(Ridge(), houses(50, 0, town=0))
    t = stats.ttest_rel(*((model.predict_values(test) - test["price"]) ** 2 for model in (poor, good))).statistic
    gains = compare(good, poor, [test], "test", "price").measured
    assert [gain.error for gain in gains] == pytest.approx([gain.value / t for gain in gains])
    for played, alone, verdict in ((good, poor, "gained"), (poor, good, "lost"), (good, good, "unclear")):
        assert [gain.verdict for gain in compare(played, alone, [test], "test", "price").measured] == [verdict] * 2


def test_scoring_repeats_no_fit() -> None:
    fits = []

    class Counting(Ridge):  # type: ignore[misc]
        def fit(self, X: Any, y: Any) -> Any:
            fits.append(len(y))
            return super().fit(X, y)

    play(two_towns(Personal(Counting(), label="price")), moves=1)
    assert len(fits) == 1 + 2 * 2  # the trial, and each player with and without the exchange


def test_a_constant_target_is_predicted_and_has_no_r2() -> None:
    rows = houses(10, 0, scale=0.0)
    model = fitted(Ridge(), rows)
    assert [(one.metric, one.played) for one in compare(model, model, [rows], "test", "price").measured] == [
        ("rmse", 0)
    ]


@pytest.mark.parametrize(
    ("personal", "remedy"),
    [
        (Personal(LogisticRegression(), label="price"), "is a classifier, but the target price is numeric"),
        (Personal(Ridge(), label="town"), "use a classifier"),
        (Personal(Ridge(), label="cost"), "target cost is not one number"),
        (Personal(Ridge(solver="lbfgs"), label="price"), "Ridge fails"),
        (Personal(Ridge(), label="price", class_weights="equal"), "class_weights"),
    ],
)
def test_a_model_that_does_not_fit_the_task_is_refused_before_play(personal: Personal, remedy: str) -> None:
    with pytest.raises(GameError, match=remedy):
        play(two_towns(personal), moves=1)


@pytest.mark.slow_after(2)
@pytest.mark.parametrize("method", ["final", "continual", "relay", "fedavg", "d-psgd"])
def test_a_network_learns_from_the_other_town_at_any_scale(method: Any) -> None:
    exchange = None if method in ("final", "continual") else Exchange(method)
    merges = method in ("fedavg", "d-psgd")
    options = {} if merges else {"steps": 60}
    personal = Personal("mlp", options, label="price", training="final" if exchange else method)
    for scale in (1e-4, 1e6):
        measurements = Measurements(test=houses(200, 9, scale=scale), label="price")
        outcome = play(
            two_towns(personal, scale, exchange=exchange), moves=6 if merges else 2, measurements=measurements
        )
        assert outcome.summary()["r2"]["min"] > 0.75  # The size alone gives 0.5.


def test_a_network_needs_one_output_in_either_shape() -> None:
    rows = houses(50, 0)
    layer = nn.Linear(3, 1)
    column, flat = (fitted(network, rows, steps=5) for network in (layer, nn.Sequential(layer, nn.Flatten(0))))
    assert column.predict_values(rows) == pytest.approx(flat.predict_values(rows))
    with pytest.raises(ValueError, match="one for a numeric target"):
        fitted(nn.Linear(3, 2), rows)
    with pytest.raises(ValueError, match="label_smoothing"):
        fitted(layer, rows, label_smoothing=0.1)


def test_a_cnn_predicts_a_count_from_images_and_is_restored() -> None:
    rng = np.random.default_rng(0)
    images = rng.random((200, 6, 6)) < rng.random((200, 1, 1))
    space = Space((Variable("image", "binary", (6, 6)), Variable("price", "count")))
    rows = space.batch({"image": images, "price": 1000 * images.sum(axis=(1, 2))})
    restored: Any = build_personal(Personal("cnn"), space, "price", 1)
    restored.load(fitted("cnn", rows, steps=80).state())
    assert r2_score(rows["price"], restored.predict_values(rows)) > 0.75
