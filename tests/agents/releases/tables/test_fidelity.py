"""What messages of the default table model keep of the private rows: the links between columns, but not the rows."""

import os
import runpy
from pathlib import Path
from types import SimpleNamespace

import numpy as np
import pandas as pd
import pytest
from scipy.spatial.distance import cdist
from sklearn.datasets import load_breast_cancer

pairs = SimpleNamespace(**runpy.run_path(str(Path(__file__).parents[4] / "benchmarks" / "column_pairs.py")))

TABLES = ["houses", "schools", "jobs", "salaries", "wages", "churn", "heart", "adult", "crashes", "breast-cancer"]
TABLES += ["concrete", "letters", "phonemes", "power-plant", "spam", "wine"]


def houses(districts, rows=1000):
    rng = np.random.default_rng(0)
    district = rng.integers(districts, size=rows)
    size = rng.uniform(50, 150, rows)
    price = 300 + rng.normal(0, 60, districts)[district] + size + rng.normal(0, 10, rows)
    names = [f"district {k}" for k in district]
    sold = rng.choice(["no", "yes"], rows)
    return pd.DataFrame({"district": names, "size": size.round(1), "price": price.round(1), "sold": sold})


def test_the_strength_is_spearmans_correlation_or_the_correlation_ratio():
    table = houses(4)
    found = pairs.strengths(table)
    ranks = table.price.rank()
    explained = ranks.groupby(table.district).transform("mean").var() / ranks.var()
    chance = 3 / len(table)
    assert found["size", "price"] ** 2 == pytest.approx(ranks.corr(table["size"].rank()) ** 2, abs=chance)
    assert found["district", "price"] ** 2 == pytest.approx(explained, abs=chance)


@pytest.mark.parametrize(
    ("districts", "classes"), [(3, True), (40, True), pytest.param(40, False, marks=pytest.mark.slow)]
)
def test_a_category_keeps_its_link_to_a_number(districts, classes):
    table = houses(districts)
    if not classes:
        table = table.drop(columns="sold")
    generated = pairs.strengths(pairs.first_message(table, classes=classes))
    # The standard error of a correlation is at most 1/√n.
    assert (generated - pairs.strengths(table))[:, "price"].abs().max() < 3 / np.sqrt(len(table))


def test_missing_numbers_do_not_weaken_the_link():
    table = houses(40)
    table["price"] = table.price.mask(np.arange(len(table)) % 3 == 0)
    message = pairs.first_message(table, classes=True)
    real, generated = (pairs.strengths(rows.dropna())["district", "price"] for rows in (table, message))
    assert abs(real - generated) < 3 / np.sqrt(table.price.count())


@pytest.mark.slow
@pytest.mark.parametrize("name", TABLES)
def test_no_pair_of_columns_is_clearly_weaker_than_with_plain_trees(name):
    folder = Path(os.environ.get("NASHGOSSIP_DATA", ""))
    if not (folder / "sites").is_dir():
        pytest.skip("set NASHGOSSIP_DATA to a folder with the public tables")
    table = pairs.public_tables(folder)[name]
    classes = name not in pairs.NUMERIC_TARGETS
    rows = 500
    # Protection shrinks the covariances of a wide table.
    real, default = pairs.mean_strengths(table, rows, classes=classes, model="public" if name == "spam" else "default")
    _, plain = pairs.mean_strengths(table, rows, classes=classes, model="trees")
    assert (np.minimum(real, plain) - default).max() < 4 / np.sqrt(rows)


@pytest.mark.slow
def test_a_wide_table_leaks_little_to_a_receiver_who_compares_messages():
    table = load_breast_cancer(as_frame=True).frame.sample(frac=1, random_state=0)
    *sites, held_out = (table[k::4] for k in range(4))
    messages = [pairs.first_message(site, classes=True) for site in sites]

    def distance(rows, sent):
        return np.sort(cdist(rows / table.std(), sent / table.std()), axis=1)[:, :5].mean(axis=1)

    aucs = []
    for k, site in enumerate(sites):
        others = pd.concat(messages[:k] + messages[k + 1 :])
        inside, outside = (distance(rows, others) / distance(rows, messages[k]) for rows in (site, held_out))
        aucs.append((inside[:, None] > outside).mean())
    assert np.mean(aucs) <= 0.72
