"""The protected release of a table: rare values stay at their site, and members stay hidden."""

from functools import partial

import numpy as np
import pandas as pd
import pytest
from sklearn.metrics import roc_auc_score

from nashgossip.agents import Source, TreeModel
from nashgossip.games import Dataset
from nashgossip.games.space import with_groups

from ...single_player import message, stand_ins, trained_player

DERIVED = {"clusters": True, "sender": "pass-on"}
KINDS = {"remark": "categorical"}
ROWS = 200


def site(rng):
    """Each of the first rows has a rare remark, amount, town, fee, outlier, text or class."""
    x = rng.normal(size=ROWS)
    town = rng.choice(["Oslo", "Rome"], ROWS).astype(object)
    town[:4] = "Visby"
    table = pd.DataFrame(
        {
            "x": x.round(6),
            "amount": np.where(rng.random(ROWS) < 0.5, 0, rng.lognormal(8, 1, ROWS).round(2)),
            "town": town,
            "fee": pd.Series(town).map({"Oslo": 10.25, "Rome": 31.75, "Visby": 77.77}),
            "remark": "none",
            "level": rng.uniform(5, 90, ROWS).round(3).astype(str),
            "ill": np.where(x > 0, "yes", "no"),
        }
    )
    table.loc[:9, "remark"] = [f"call 555-01{k}" for k in range(10)]
    table.loc[:3, "amount"] = 1234.56
    table.loc[4:7, "x"] = 99999.0
    table.loc[:3, "level"] = "<5"
    table.loc[0, "ill"] = "unsure"
    return table


def fitted(data, rows=slice(None), received=(), *, clusters=False, **settings):
    model = partial(TreeModel, data.batch.space, label=data.label, clusters=clusters)
    return trained_player(model, data.batch.select(rows), received, **settings)


def outputs(data, player):
    """Returns a message and rows of the generator, as one table."""
    generated = player.model.generate(4000, np.random.default_rng(2))
    return pd.concat([data.table(message(player, 4000)), data.table(generated)])


def rare_values(real, generated):
    counts = {name: real[name].value_counts() for name in ("x", "amount", "town", "fee", "remark")}
    return {name for name, count in counts.items() if generated[name].isin(count.index[count < 5]).mean() > 0.001}


@pytest.mark.parametrize("options", [DERIVED, {}], ids=["derived", "plain"])
def test_rare_values_are_not_generated_but_common_ones_are(options):
    real = site(np.random.default_rng(0))
    data = Dataset.of(real, "ill", model_gaps=True, kinds=KINDS)
    rows = outputs(data, fitted(data, **options))
    assert not rare_values(real, rows)
    assert set(zip(rows.town, rows.fee.astype(float), strict=True)) == {("Oslo", 10.25), ("Rome", 31.75)}
    assert set(rows.remark) == {"none"}
    assert "<5" not in set(rows.level)
    assert set(rows.ill) == {"yes", "no"}
    assert rows.amount.max() < real.amount.max()
    assert (rows.amount == 0).mean() == pytest.approx((real.amount == 0).mean(), abs=3 * np.sqrt(0.25 / ROWS))


def test_a_public_release_keeps_rare_values():
    real = site(np.random.default_rng(0))
    data = Dataset.of(real, "ill", model_gaps=True, kinds=KINDS)
    assert {"amount", "town", "remark"} <= rare_values(real, outputs(data, fitted(data, release="public")))


def test_a_declared_category_of_one_row_is_generated():
    drugs = [f"drug {k}" for k in range(8)]
    table = {"drug": ["none"] * 32 + drugs, "x": np.random.default_rng(0).normal(size=40)}
    schema = {"columns": {"drug": {"kind": "categorical", "categories": ["none", *drugs]}}}
    data = Dataset.of(table, schema=schema, model_gaps=True)
    assert set(outputs(data, fitted(data, **DERIVED)).drug) == {"none", *drugs}


def test_a_site_with_only_rare_categories_generates_those_that_are_common_elsewhere():
    table = {"remark": [f"call {k}" for k in range(10)] + ["none"] * 90, "x": np.random.default_rng(0).normal(size=100)}
    data = Dataset.of(table, model_gaps=True, kinds=KINDS)
    assert set(outputs(data, fitted(data, slice(10), **DERIVED)).remark) == {"none"}


def test_a_column_without_any_common_category_stays_empty():
    table = {"remark": [f"call {k // 3}" for k in range(30)], "x": np.random.default_rng(0).normal(size=30)}
    data = Dataset.of(table, model_gaps=True, kinds=KINDS)
    assert outputs(data, fitted(data, **DERIVED)).remark.isna().all()


def test_fewer_than_five_private_rows_are_not_used():
    data = Dataset.of({"x": np.r_[np.full(4, 50.5), np.random.default_rng(0).normal(size=100)]}, model_gaps=True)
    alone = fitted(data, slice(4))
    assert not stand_ins(alone)
    assert not alone.ready
    assert outputs(data, fitted(data, slice(4), [Source(data.batch.select(slice(4, None)), 0.5)])).x.max() < 5


def test_later_moves_and_other_seeds_send_the_same_stand_ins_and_other_rows_do_not():
    data = Dataset.of(site(np.random.default_rng(0)), "ill", model_gaps=True, kinds=KINDS)

    def sent(player):
        return set(message(player, 20_000)["x"])

    player = fitted(data, **DERIVED)
    first = sent(player)
    player.move()
    assert first == sent(player) == sent(fitted(data, seed=1, **DERIVED))
    assert len(first & sent(fitted(data, slice(1, None), **DERIVED))) < 0.01 * len(first)


def exact_values(candidates, sent):
    """Compares how often each value is sent with how common it is among the candidates."""
    found, usual = ((candidates[:, None] == rows).mean(axis=1) for rows in (sent, candidates))
    return np.log((found + 0.001) / (usual + 0.001)).sum(axis=1)


def second_moments(candidates, sent):
    """The log-likelihood ratio of the sent rows' Gaussian and the true one."""
    centred = candidates - sent.mean(axis=0)
    precision = np.linalg.inv(np.cov(sent.T) + 1e-3 * np.eye(sent.shape[1]))
    return (candidates**2).sum(axis=1) - (centred @ precision * centred).sum(axis=1)


@pytest.mark.parametrize(("columns", "decimals", "attack"), [(20, 6, second_moments), (20, 1, exact_values)])
def test_an_attack_finds_the_members_only_without_protection(columns, decimals, attack):
    x = np.random.default_rng(0).normal(size=(2 * ROWS, columns)).round(decimals)
    data = Dataset.of(pd.DataFrame(x).add_prefix("x"), model_gaps=True)
    aucs = []
    for release in ("protected", "public"):
        sent = message(fitted(data, slice(ROWS), release=release, **DERIVED), 2000)
        scores = attack(x, data.table(sent).to_numpy(float).round(decimals))
        aucs.append(roc_auc_score(np.arange(len(x)) < ROWS, scores))
    error = np.sqrt(1 / (6 * ROWS))
    assert aucs[0] < min(0.7, aucs[1] - 2 * error)


@pytest.mark.parametrize(("people", "classes"), [(4, {"no"}), (5, {"no", "yes"})])
def test_a_class_is_sent_with_its_own_values_or_not_at_all(people, classes):
    rng = np.random.default_rng(0)
    person = np.repeat(np.arange(100), 3)
    is_ill = person < people
    table = {"marker": rng.normal(8.0 * is_ill), "age": rng.normal(50, 10, 300), "ill": np.where(is_ill, "yes", "no")}
    data = Dataset.of(table, "ill", model_gaps=True)
    rows = outputs(data, with_people(data, person))
    assert set(rows.ill) == classes
    assert ((rows.marker > 4) == (rows.ill == "yes")).mean() > 0.98


def with_people(data, person):
    model = partial(TreeModel, data.batch.space, label=data.label, clusters=True)
    return trained_player(model, with_groups(data.batch, person + 1), sender="pass-on")


def test_many_rows_of_four_people_get_no_stand_ins():
    data = Dataset.of({"x": np.random.default_rng(0).normal(size=200)}, model_gaps=True)
    assert not stand_ins(with_people(data, np.arange(200) % 4))


@pytest.mark.parametrize("classes", [1, 6])
def test_the_number_of_one_person_is_not_sent_however_many_rows_have_it(classes):
    rng = np.random.default_rng(0)
    person = np.repeat(np.arange(60), 12)
    income = rng.lognormal(10, 0.3, 60).round()
    income[0] = 1.5 * income.max()
    table = {"income": income[person], "x": rng.normal(size=720), "y": [f"class {k % classes}" for k in range(720)]}
    data = Dataset.of(table, "y", model_gaps=True)
    rows = outputs(data, with_people(data, person))
    assert rows.income.isin(income).mean() < 0.02
    assert rows.income.max() < 0.9 * income[0]


def test_ten_rows_of_a_person_reveal_no_more_than_one():
    rng = np.random.default_rng(0)
    people = rng.normal(size=(2 * ROWS, 20))
    person = np.repeat(np.arange(ROWS), 10)
    rows = people[person] + 0.1 * rng.normal(size=(len(person), 20))
    data = Dataset.of(pd.DataFrame(rows).add_prefix("x"), model_gaps=True)
    sent = data.table(message(with_people(data, person), 2000)).to_numpy(float)
    assert roc_auc_score(np.arange(2 * ROWS) < ROWS, second_moments(people, sent)) < 0.7


def test_many_categories_that_are_rare_at_the_site_do_not_identify_its_people():
    codes = np.random.default_rng(0).integers(150, size=(3000, 6))
    table = pd.DataFrame(codes).add_prefix("x").map("town {}".format)
    data = Dataset.of(table, model_gaps=True, kinds=dict.fromkeys(table, "categorical"))
    sent = data.table(message(fitted(data, slice(ROWS), **DERIVED), 2000))
    scores = sum(table[name][: 2 * ROWS].isin(sent[name]) for name in table)
    assert roc_auc_score(np.arange(2 * ROWS) < ROWS, scores) < 0.7


def test_a_narrow_table_keeps_its_spread_and_its_share_of_empty_cells():
    rng = np.random.default_rng(0)
    real = pd.DataFrame({"x": np.where(rng.random(2000) < 0.4, np.nan, rng.normal(size=2000)), "y": ["a", "b"] * 1000})
    data = Dataset.of(real, "y", model_gaps=True)
    x = data.table(message(fitted(data, **DERIVED), 20_000))["x"].astype(float)
    assert x.isna().mean() == pytest.approx(real.x.isna().mean(), abs=4 * np.sqrt(0.24 / 4000))
    assert x.var() == pytest.approx(real.x.var(), rel=0.1)
