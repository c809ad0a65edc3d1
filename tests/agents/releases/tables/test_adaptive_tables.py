"""The release of a table under an adaptive budget: its privacy, what it keeps, and the messages that pass it on."""

from functools import partial

import numpy as np
import pandas as pd
import pytest

from nashgossip.agents import Source, TreeModel
from nashgossip.agents.releases.tables.marginals import private_rows
from nashgossip.games import Dataset, Privacy, Space, Variable
from nashgossip.games.metadata.grid import EMPTY, UNKNOWN, Cells, Grid
from nashgossip.games.privacy import noise_multiplier

from ....stored_states import through_store
from ....transcripts import Transcript
from ...models.trees.test_tree_rules import broken, loaded, people, shuffled
from ...models.trees.test_trees import parts
from ...single_player import listen, message, new_player, respond, trained_player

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
@pytest.mark.parametrize(("rows", "epsilon"), [(300, 4.0), (1000, 0.1)])
@pytest.mark.parametrize("label", ["status", None])
def test_messages_keep_declared_bounds_and_rules_that_the_rows_break(rows, epsilon, label):
    data = loaded(shuffled(people(rows)))
    model = partial(TreeModel, data.batch.space, label=label)
    player = trained_player(model, parts(data), sender="pass-on", privacy=Privacy(epsilon, adaptive=True, seed=0))
    sent = data.table(message(player, 500))
    assert broken(sent) == 0
    assert sent.age.between(0, 99).all()
    assert sent.income.dropna().between(1, 10_000).all()
    assert sent[["start", "middle", "end"]].stack().between(0, 400).all()


SPACE = Space((Variable("x", "real", (2,)), Variable("y", "categorical", categories=3)))


def gaussians(n, classes=(0, 1), seed=0):
    y = np.resize(classes, n)
    return SPACE.batch({"x": np.random.default_rng(seed).normal(y[:, None], size=(n, 2)), "y": y})


def player_of(own):
    return new_player(partial(TreeModel, SPACE, label="y"), own, sender="pass-on", privacy=BUDGET)


def test_received_rows_are_passed_on_unchanged_over_two_hops():
    sent = first = gaussians(1000, classes=[2])
    for hop in (1, 2):
        own = gaussians(400, seed=hop)
        player = player_of(own)
        respond(player, [Source(sent, 0.5)])
        sent = message(player, 1000)
        assert not np.isin(sent["x"], own["x"]).any()
        passed = np.isin(sent["x"][:, 0], first["x"][:, 0])
        assert passed.mean() == pytest.approx(0.5**hop, abs=4 * np.sqrt(0.25 / 1000))
        assert sent["x"][passed].mean(axis=0) == pytest.approx(2.0, abs=4 / np.sqrt(passed.sum()))


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("has_received", [True, False])
def test_checkpoint_restores_messages_predictions_and_the_release(tmp_path, has_received):
    other = gaussians(300, classes=[1, 2], seed=1)
    received = [Source(other, 0.5)] * has_received
    player = player_of(gaussians(400))
    respond(player, received)
    restored = player_of(gaussians(400, seed=5))  # The private rows are not read again.
    listen(restored, received)
    restored.load(through_store(player.state(), tmp_path))
    for _ in range(2):
        assert message(restored, 400) == message(player, 400)
        np.testing.assert_array_equal(
            restored.model.class_probabilities(other), player.model.class_probabilities(other)
        )
        for one in (player, restored):
            respond(one, [Source(other, 0.7)])


@pytest.mark.parametrize("seed", range(3))
def test_a_column_without_any_value_stays_empty(seed):
    data = data_of(weather(300).assign(ozone=np.nan))
    model = partial(TreeModel, data.batch.space, label=data.label)
    player = trained_player(model, data.batch, privacy=Privacy(4.0, seed=seed, adaptive=True))
    assert data.table(message(player, 2000)).ozone.isna().all()
