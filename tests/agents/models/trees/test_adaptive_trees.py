"""`TreeModel` with an adaptive budget: the privacy of its release, what it keeps of a table, and its messages."""

import numpy as np
import pandas as pd
import pytest

from nashgossip.agents import Source, TreeModel, check_model
from nashgossip.agents.models.checkpoints import checkpoint_of, restore
from nashgossip.agents.releases.tables.marginals import private_rows
from nashgossip.games import Dataset, Privacy, Space, Variable
from nashgossip.games.metadata.grid import EMPTY, UNKNOWN, Cells, Grid
from nashgossip.games.privacy import noise_multiplier

from ....stored_states import through_store
from ....transcripts import Transcript
from .test_tree_rules import broken, loaded, people, shuffled, sources

BUDGET = Privacy(4.0, seed=1, adaptive=True)
SIGMA = noise_multiplier(BUDGET.epsilon, BUDGET.delta)
N = 2000
COLUMNS = {
    "rain": {"kind": "categorical", "categories": ["no", "yes", "hail"]},
    "year": {"kind": "real", "decimals": 0},
    "pressure": {"kind": "real", "decimals": 1},
    "ozone": {"kind": "real", "gaps": True},
    "storms": {"kind": "count"},
}


def weather(n=N):
    rng = np.random.default_rng(0)
    rain, common = rng.random(n) < 0.3, rng.normal(size=n)
    columns = {
        "rain": np.where(rain, "yes", "no"),
        "year": (2010 + 5 * common).round(),
        "pressure": (101_325 - 800 * rain + 600 * (0.8 * common + 0.6 * rng.normal(size=n))).round(1),
        "ozone": np.where(rng.random(n) < np.where(rain, 0.6, 0.1), np.nan, rng.normal(3e-3, 1e-3, n)),
        "storms": rng.poisson(20, n),
    }
    return pd.DataFrame(columns)


def data_of(frame):
    return Dataset.of(frame, "rain", schema={"columns": COLUMNS}, model_gaps=True)


def release(grid, cells, rows, target):
    position = -1 if target is None else grid.places[target].start
    return private_rows(grid.fields, cells, rows, position if target == "rain" else -1, BUDGET, target=position)


def released_table(frame, target):
    data = data_of(frame)
    grid = Grid(data.batch.space)
    return data.table(grid.batch(release(grid, grid.cells([data.batch]), len(frame), target)))


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("target", ["rain", "pressure", None])
@pytest.mark.parametrize("rows", [300, 15])
def test_release_costs_at_most_the_budget_and_depends_only_on_the_noisy_answers(monkeypatch, rows, target):
    batch = data_of(weather(rows)).batch
    grid = Grid(batch.space)
    cells = grid.cells([batch])

    def answered(cells, transcript):
        monkeypatch.setattr("nashgossip.games.privacy.noise_generator", lambda *_: np.random.default_rng(0))
        monkeypatch.setattr("nashgossip.games.privacy.gaussian_mechanism", lambda rng: transcript)
        return release(grid, cells, rows + 1, target)

    expected = answered(cells, first := Transcript())
    is_number = np.array([not field.categories for field in grid.fields])
    present = np.zeros(len(is_number), int)
    gaps = np.array([EMPTY * bool(field.gap_states) for field in grid.fields])
    costs = []
    for value, states in ((1e300, present), (-1e9, present), (0, gaps), (1e9, present + UNKNOWN * is_number)):
        more = Cells(np.vstack([cells.values, np.where(is_number, value, 1)]), np.vstack([cells.states, states]))
        np.testing.assert_equal(answered(more, second := Transcript(first)), expected)
        costs.append(second.cost() * SIGMA**2)
    assert 0.3 < max(costs) <= 1 + 1e-9


@pytest.mark.parametrize("target", ["rain", "pressure", None])
def test_columns_keep_their_centres_scales_and_gaps_without_bounds(target):
    real = weather()
    new = released_table(real, target)
    for name in ("year", "pressure", "ozone", "storms"):
        low, middle, high = real[name].quantile([0.25, 0.5, 0.75])
        # Values are drawn evenly within bins, which are at most half as wide as the quartiles are apart.
        assert new[name].quantile([0.25, 0.5, 0.75]).tolist() == pytest.approx(
            [low, middle, high], abs=(high - low) / 4
        )
    error = np.hypot(10 * SIGMA / N, np.sqrt(0.25 / N))  # A histogram gets at least a hundredth of the budget.
    assert new.ozone.isna().mean() == pytest.approx(real.ozone.isna().mean(), abs=4 * error)
    assert (new.rain == "yes").mean() == pytest.approx((real.rain == "yes").mean(), abs=4 * error)
    assert (new.year % 1 == 0).all()


def test_numbers_and_gaps_depend_on_the_class_as_in_the_table():
    real = weather()
    new = released_table(real, "rain")
    for rain in ("no", "yes"):
        found, true = new[new.rain == rain], real[real.rain == rain]
        error = np.sqrt((2.5 * SIGMA * 2 / len(true)) ** 2 + 1 / len(found))
        assert found.pressure.mean() == pytest.approx(true.pressure.mean(), abs=4 * error * real.pressure.std())
        assert found.ozone.isna().mean() == pytest.approx(true.ozone.isna().mean(), abs=4 * error)
        assert found.pressure.corr(found.year) == pytest.approx(
            true.pressure.corr(true.year), abs=4 / np.sqrt(len(true))
        )


def test_target_with_a_large_offset_stays_predictable():
    real = weather()
    new = released_table(real, "pressure")

    def design(frame):
        return np.c_[np.ones(len(frame)), frame.year - 2010, frame.rain == "yes"]

    def explained(frame):
        weights = np.linalg.lstsq(design(frame), frame.pressure.to_numpy(float))[0]
        return 1 - np.mean((design(real) @ weights - real.pressure) ** 2) / real.pressure.var()

    assert explained(new) > 0.9 * explained(real)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(("rows", "epsilon"), [(300, 4.0), (5, 0.1)])
@pytest.mark.parametrize("label", ["status", None])
def test_messages_keep_declared_bounds_and_rules_that_the_rows_break(rows, epsilon, label):
    data = loaded(shuffled(people(rows)))
    model = TreeModel(data.batch.space, label=label, resample=True, privacy=Privacy(epsilon, adaptive=True, seed=0))
    model.learn(sources(data), np.random.default_rng(0))
    sent = data.table(message(model, 500))
    assert broken(sent) == 0
    assert sent.age.between(0, 99).all()
    assert sent.income.dropna().between(1, 10_000).all()
    assert sent[["start", "middle", "end"]].stack().between(0, 400).all()


SPACE = Space((Variable("x", "real", (2,)), Variable("y", "categorical", categories=3)))


def gaussians(n, classes=(0, 1), seed=0):
    y = np.resize(classes, n)
    return SPACE.batch({"x": np.random.default_rng(seed).normal(y[:, None], size=(n, 2)), "y": y})


def unfitted():
    return TreeModel(SPACE, label="y", resample=True, privacy=BUDGET)


def fitted(own, *received):
    model = unfitted()
    model.learn([Source(own, 0.5, own=True), *(Source(one, 0.5) for one in received)], np.random.default_rng(0))
    return model


def message(model, n=400):
    return model._generate_message(n, np.random.default_rng(1))


def test_received_rows_are_passed_on_unchanged_over_two_hops():
    sent = first = gaussians(1000, classes=[2])
    for hop in (1, 2):
        own = gaussians(400, seed=hop)
        sent = message(fitted(own, sent), 1000)
        assert not np.isin(sent["x"], own["x"]).any()
        passed = np.isin(sent["x"][:, 0], first["x"][:, 0])
        assert passed.mean() == pytest.approx(0.5**hop, abs=4 * np.sqrt(0.25 / 1000))
        assert sent["x"][passed].mean(axis=0) == pytest.approx(2.0, abs=4 / np.sqrt(passed.sum()))


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("has_received", [True, False])
@pytest.mark.parametrize("of_player", [True, False])
def test_checkpoint_restores_messages_predictions_and_the_release(tmp_path, has_received, of_player):
    own, other = gaussians(400), gaussians(300, classes=[1, 2], seed=1)
    model, restored = fitted(own, *[other] * has_received), unfitted()
    if of_player:
        restore(restored, through_store(checkpoint_of(model, [own]), tmp_path), [own])
    else:
        restored.load(through_store(model.state(), tmp_path))
    assert message(restored) == message(model)
    np.testing.assert_array_equal(restored.class_probabilities(other), model.class_probabilities(other))
    for one, private in ((model, own), (restored, gaussians(400, seed=5))):  # The private rows are not read again.
        one.learn([Source(private, 0.3, own=True), Source(other, 0.7)], np.random.default_rng(2))
    assert message(restored) == message(model)
    np.testing.assert_array_equal(restored.class_probabilities(other), model.class_probabilities(other))


@pytest.mark.slow
def test_model_with_resample_keeps_the_protocol():
    assert check_model(unfitted)
