"""`TreeModel`: what it reproduces of a table, with and without protection, and its conditional distributions."""

from functools import partial

import numpy as np
import pandas as pd
import pytest

from nashgossip.agents import Source, TreeModel, check_model
from nashgossip.games import Dataset, Space
from nashgossip.games.data.partition.private_rows import by_variables
from nashgossip.games.data.preprocessing.schemas.rules import find_rules
from nashgossip.games.metadata.grid import Grid
from nashgossip.runners.storage.checkpoints import CheckpointStore

from ...single_player import respond, trained_player


def patients(n=600, seed=0):
    rng = np.random.default_rng(seed)
    age, city = rng.integers(20, 90, n), rng.choice(["Oslo", "Bergen", "Rome", "Milan"], n)
    admitted = pd.Timestamp("2020-01-01") + pd.to_timedelta(rng.integers(0, 700, n), "D")
    left = admitted + pd.to_timedelta(rng.integers(0, 20, n), "D")
    died = rng.random(n) < (age - 20) / 250
    return pd.DataFrame(
        {
            "age": age,
            "city": city,
            "country": np.where(np.isin(city, ["Oslo", "Bergen"]), "NO", "IT"),
            "admitted": admitted.strftime("%Y-%m-%d"),
            "left": left.strftime("%Y-%m-%d"),
            "outcome": np.where(died, "dead", "alive"),
            "death": np.where(died, left.strftime("%Y-%m-%d"), None),
            "cost": np.where(rng.random(n) < 0.6, 0, rng.lognormal(6, 1, n).round(2)),
            "weight": np.where(rng.random(n) < 0.1, -999, rng.normal(50 + age / 3, 5).round(1)),
            "crp": np.where(rng.random(n) < 0.3, "<5", rng.uniform(5, 90, n).round(1).astype(str)),
        }
    )


def parts(data):
    return (data.batch,) if data.gaps is None else tuple(by_variables(data.batch, ~data.gaps))


def fitted(frame, label=None, release="real"):
    data = Dataset.of(frame, label, model_gaps=True)
    return data, trained_player(partial(TreeModel, data.batch.space, label=label), parts(data), release=release).model


@pytest.fixture(scope="module", params=["real", "protected"])
def clinic(request):
    real = patients()
    data, model = fitted(real, "outcome", request.param)
    return real, data, model, data.table(model.generate(4000, np.random.default_rng(1)))


def test_values_stay_in_range_and_frequent_ones_stay_exact(clinic):
    real, _, _, rows = clinic
    for name in ("age", "cost", "admitted", "left"):
        assert real[name].min() <= rows[name].min() <= rows[name].max() <= real[name].max()
    for name, value in (("cost", 0), ("crp", "<5")):
        assert (rows[name] == value).mean() == pytest.approx((real[name] == value).mean(), abs=0.03)
    assert rows.weight.isna().mean() == pytest.approx((real.weight == -999).mean(), abs=0.03)
    assert rows.weight.min() >= real.weight[real.weight != -999].min()


def test_rules_hold_and_gaps_depend_on_other_columns(clinic):
    real, _, _, rows = clinic
    assert set(zip(rows.city, rows.country, strict=True)) == set(zip(real.city, real.country, strict=True))
    assert (rows.admitted <= rows.left).all()
    assert (rows.death.notna() == (rows.outcome == "dead")).all()
    assert (rows.outcome == "dead").mean() == pytest.approx((real.outcome == "dead").mean(), abs=0.03)


def test_dependence_is_kept_and_no_row_is_copied(clinic):
    real, _, _, rows = clinic
    correlations = [one.age.corr(one.weight[one.weight > 0]) for one in (real, rows)]
    assert correlations[1] == pytest.approx(correlations[0], abs=0.1)
    assert real.merge(rows, on=["age", "admitted", "left", "weight", "city"]).empty


def test_independent_columns_have_no_significant_rules():
    rng = np.random.default_rng(0)
    frame = {f"c{k}": rng.integers(0, 3 + 4 * k, 60) for k in range(12)}
    batch = Dataset.of(frame, model_gaps=True).batch
    grid = Grid(batch.space)
    assert not [rule for rule in find_rules(grid.fields, grid.cells([batch])) if rule.significant]


def test_complete_draws_from_the_conditional_distribution(clinic):
    _, data, model, _ = clinic
    country = next(column for column in data.columns if column.name == "country")
    given = Space((data.batch.space["country"],)).batch({"country": [country.words.index("NO")] * 200})
    assert set(data.table(model.complete(given, np.random.default_rng(0))).city) == {"Oslo", "Bergen"}


def test_probabilities_of_a_discrete_table_sum_to_one_and_match_its_samples():
    rng = np.random.default_rng(0)
    a = rng.integers(0, 3, 900)
    data, model = fitted({"a": np.array([*"xyz"])[a], "b": np.where(rng.random(900) < 0.2 + 0.3 * a, "u", "v")}, "b")
    cells = data.batch.space.batch({"a": np.repeat([0, 1, 2], 2), "b": np.tile([0, 1], 3)})
    p, drawn = np.exp(model.log_density(cells)), model.generate(40_000, rng)
    assert p.sum() == pytest.approx(1.0)
    np.testing.assert_allclose(np.bincount(2 * drawn["a"] + drawn["b"]) / 40_000, p, atol=0.01)
    np.testing.assert_allclose(model.class_probabilities(cells)[::2, 0], [0.2, 0.5, 0.8], atol=0.06)


def test_sources_count_by_their_weights():
    data = Dataset.of({"a": ["x"] * 50 + ["y"] * 500}, model_gaps=True)
    model, rng = TreeModel(data.batch.space), np.random.default_rng(0)
    parts = data.batch.select(slice(50)), data.batch.select(slice(50, None))
    model.learn([Source(parts[0], 0.7, own=True), Source(parts[1], 0.3)], rng)
    assert model.generate(10_000, rng)["a"].mean() == pytest.approx(0.3, abs=0.02)


def test_state_survives_a_checkpoint(clinic, tmp_path):
    _, data, model, _ = clinic
    store, other = CheckpointStore(tmp_path, "models"), TreeModel(data.batch.space, label="outcome")
    store.save({"model": model.state()}, 0)
    other.load(store.load(0)["model"])
    assert data.table(other.generate(50, np.random.default_rng(2))).equals(
        data.table(model.generate(50, np.random.default_rng(2)))
    )


@pytest.mark.slow
def test_it_keeps_the_contract_of_models():
    data = Dataset.of(patients(120)[["age", "city", "cost", "outcome"]], "outcome", model_gaps=True)
    assert check_model(lambda: TreeModel(data.batch.space, label="outcome"))


def test_rounded_values_that_repeat_in_messages_do_not_become_a_closed_list():
    rng = np.random.default_rng(0)
    data = Dataset.of({"bmi": rng.normal(27, 4, 660).round(1), "age": rng.integers(20, 80, 660)}, model_gaps=True)
    own, received = data.batch.select(slice(60)), data.batch.select(slice(60, None))
    model = TreeModel(data.batch.space)
    model.learn([Source(own, 0.3, own=True), Source(received, 0.7)], rng)
    seen, generated = data.table(data.batch)["bmi"], data.table(model.generate(5000, rng))["bmi"]
    assert set(generated) - set(seen)
    assert generated.nunique() > seen.nunique()


def answers(n, rng):
    columns = {f"q{k}": rng.choice(list("abcde"), n, p=[0.5, 0.3, 0.12, 0.05, 0.03]) for k in range(10)}
    return Dataset.of(columns, model_gaps=True).batch


def test_the_sampling_noise_of_a_message_is_fitted_no_more_than_that_of_private_rows():
    rows = answers(2500, np.random.default_rng(0))
    train, test, densities = rows.select(slice(500)), rows.select(slice(500, None)), []
    for own in (True, False):
        model = TreeModel(rows.space)
        model.learn([Source(train, 1.0, own=own)], np.random.default_rng(0))
        densities.append(model.log_density(test))
    assert densities[1] == pytest.approx(densities[0])


@pytest.mark.slow
@pytest.mark.parametrize("samples", [240, 500])
def test_iid_players_gain_by_gossiping(samples):
    rng = np.random.default_rng(0)
    rows = answers(720 + 4000, rng)
    owned, test = [rows.select(slice(k, 720, 3)) for k in range(3)], rows.select(slice(720, None))
    players = [trained_player(partial(TreeModel, rows.space), own, seed=k) for k, own in enumerate(owned)]
    alone = np.mean([player.model.log_density(test) for player in players], axis=0)
    for _ in range(5):
        messages = [Source(player.model.generate(samples, rng), 0.35) for player in players]
        for k, player in enumerate(players):
            respond(player, [messages[k - 1], messages[k - 2]])
    gains = np.mean([player.model.log_density(test) for player in players], axis=0) - alone
    assert gains.mean() > 3 * gains.std() / np.sqrt(len(gains))
