"""The stand-ins of all sites together resemble the real rows, and so do the generators that learn from them."""

import numpy as np
import pandas as pd
import pytest
from scipy.stats import ks_2samp

import nashgossip as ng

SETTINGS = {
    "play.runner": "rounds",
    "play.baseline": False,
    "model.personal.kind": None,
    "data.test_share": 0,
    "data.holdout": 0,
    "after_play": [],
}


@pytest.fixture(autouse=True)
def own_cache(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))


def generated(columns, sites):
    """Deals the rows to sites unless they name theirs, and returns the rows that all sites generate before a move."""
    table = pd.DataFrame(columns)
    if "site" not in table:
        table["site"] = np.resize([f"site {k}" for k in range(sites)], len(table))
    game = ng.start(table, player="site", graph="ring", settings=SETTINGS, progress=False)
    return pd.concat([game.generate(site, rows=6000 // sites).frame() for site in table.site.unique()])


def test_a_drug_of_one_patient_is_not_sent_however_many_visits_have_it():
    rng = np.random.default_rng(0)
    people = pd.DataFrame({"patient_id": [f"P{k:04d}" for k in range(90)], "site": np.resize(list("ABC"), 90)})
    people["drug"] = [f"orphanol {k}" for k in range(10)] + ["aspirin", "statin"] * 40
    people["address"] = [f"house {k // 2}" for k in range(90)]
    visits = people.loc[people.index.repeat(6)].assign(pulse=rng.normal(70, 8, 540).round(1))
    rows = generated(visits, 3)
    assert set(rows.drug) == {"aspirin", "statin"}
    assert rows.address.isna().all()


def test_what_is_rare_at_each_small_site_but_common_in_the_game_keeps_its_share():
    rng = np.random.default_rng(0)
    real = pd.DataFrame(
        {
            "diabetes": rng.choice(["no", "yes"], 600, p=[0.9, 0.1]),
            "debt": np.where(rng.random(600) < 0.1, rng.lognormal(8, 1, 600).round(2), 0),
            "weight": rng.normal(75, 12, 600).round(1),
        }
    )
    rows = generated(real, 20)
    error = 3 * np.sqrt(0.09 / 600)
    assert (rows.diabetes == "yes").mean() == pytest.approx((real.diabetes == "yes").mean(), abs=error)
    assert (rows.debt > 0).mean() == pytest.approx((real.debt > 0).mean(), abs=error)
    assert ks_2samp(real.weight, rows.weight).statistic < 1.36 / np.sqrt(600)


def test_a_flag_of_a_vector_that_is_rare_at_each_small_site_is_sent():
    rng = np.random.default_rng(0)
    x = np.c_[rng.normal(size=(600, 3)), rng.random(600) < 0.08]
    sites = [f"site {k}" for k in range(20)]
    game = ng.start({"x": x, "site": np.resize(sites, 600)}, player="site", graph="ring", settings=SETTINGS)
    flags = np.concatenate([game.generate(site, rows=300)["x"][:, 3] for site in sites])
    assert set(flags) == {0, 1}
    assert flags.mean() == pytest.approx(x[:, 3].mean(), abs=3 * np.sqrt(0.08 / 600))


def test_a_grid_of_many_thousand_points_is_kept():
    prices = 1000 * np.random.default_rng(0).lognormal(7, 1, 600).round()
    rows = generated({"price": prices}, 2)
    assert (rows.price % 1000 == 0).mean() > 0.99
    assert ks_2samp(prices, rows.price).statistic < 1.36 / np.sqrt(600)


def test_small_classes_keep_a_strong_correlation():
    rng = np.random.default_rng(0)
    a, noise, other = rng.normal(size=(3, 200)).round(2)
    b = (0.9 * a + 0.44 * noise).round(2)
    rows = generated({"a": a, "b": b, "other": other, "label": rng.choice(["no", "yes"], 200)}, 10)
    assert rows.a.corr(rows.b) > 0.75


def test_withheld_towns_leave_their_region_its_share_and_its_towns():
    rng = np.random.default_rng(0)
    town = np.r_[rng.integers(4, size=600), np.full(60, 4), 5 + np.arange(240) // 2]
    rows = generated({"town": [f"T{k}" for k in town], "region": np.where(town < 4, "coast", "hills")}, 3)
    assert (rows.region == "hills").mean() == pytest.approx(1 / 3, abs=3 * np.sqrt(2 / 9 / 900))
    assert set(rows.town[rows.region == "hills"]) == {"T4"}


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    "possible",
    [
        pd.Series(np.add.outer(100 * np.arange(2000, 2020), np.arange(1, 13)).ravel()),
        pd.Series(np.add.outer(100 * np.arange(24), np.arange(60)).ravel()),
        pd.Series(np.arange(10, 200, 0.25)),
        pd.Series(pd.bdate_range("2015-01-01", "2020-01-01")),
        pd.Series(pd.date_range("2015-01-01", "2020-01-01", freq="MS")),
    ],
    ids=["months", "times", "quarters", "working days", "first days"],
)
def test_numbers_and_dates_stay_on_their_grid(possible):
    rng = np.random.default_rng(0)
    rows = generated({"value": rng.choice(possible, 900), "amount": rng.lognormal(4, 0.5, 900).round(2)}, 3)
    assert rows.value.isin(possible).mean() > 0.95


def test_paired_columns_stay_together():
    rng = np.random.default_rng(0)
    before = rng.normal(80, 15, 1500)
    rows = generated({"before": before.round(1), "after": (before + rng.normal(-1, 0.5, 1500)).round(1)}, 3)
    assert (rows.after - rows.before).std() < 2 * 0.5


def test_a_small_group_keeps_its_level():
    rng = np.random.default_rng(0)
    ward = rng.choice(["general", "surgery", "intensive"], 3000, p=[0.7, 0.28, 0.02])
    cost = (rng.normal(1000, 100, 3000) + 2000 * (ward == "intensive")).round()
    rows = generated({"ward": ward, "cost": cost, "age": rng.integers(20, 80, 3000)}, 3)
    assert rows.cost[rows.ward == "intensive"].mean() == pytest.approx(3000, abs=100)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("with_gaps", [["admitted", "left"], ["left"], ["admitted"]], ids=str)
def test_empty_dates_do_not_stretch_a_duration(with_gaps):
    rng = np.random.default_rng(0)
    admitted = pd.Timestamp("2012-01-01") + pd.to_timedelta(rng.integers(3650, size=900), "D")
    real = pd.DataFrame({"admitted": admitted, "left": admitted + pd.to_timedelta(rng.integers(1, 10, 900), "D")})
    for name in with_gaps:
        real.loc[rng.random(900) < 0.3, name] = pd.NaT
    rows = generated(real, 3)
    assert (rows.left - rows.admitted).dt.days.dropna().between(0, 12).all()
