"""Labels that were drawn by lot cannot be predicted, however the rows repeat and through whichever entrance."""

from pathlib import Path

import numpy as np
import pandas as pd
import pytest

import nashgossip as ng
from nashgossip.runners.experiments import prepare

UNITS = 80
UNIT = np.repeat(np.arange(UNITS), 4)
SITE = np.take(["east", "west"], UNIT % 2)
COIN = np.random.default_rng(0).choice(["ill", "well"], UNITS)[UNIT]
SHORT = {"play.moves": 1, "play.samples": 100, "play.measure": 0, "after_play": []}


def measurements(noise):
    rng = np.random.default_rng(1)
    values = rng.normal(size=(UNITS, 5))[UNIT] + noise * rng.normal(size=(len(UNIT), 5))
    return pd.DataFrame(values, columns=list("abcde")).assign(y=COIN, site=SITE)


def sentences():
    """Returns a sentence for each row, from the words of its unit."""
    rng = np.random.default_rng(2)
    words = [["".join(rng.choice(list("abcdefghijklmnop"), 5)) for _ in range(4)] for _ in range(UNITS)]
    return pd.DataFrame(
        {"text": [" ".join(rng.choice(words[k], rng.integers(4, 9))) for k in UNIT], "y": COIN, "site": SITE}
    )


KINDS = {
    "visits": measurements(0.01).assign(patient_id=UNIT + 1000),
    "copies": measurements(0),
    "copies at several sites": measurements(0).assign(site=np.resize(["east", "west"], len(UNIT))),
    "notes of patients": sentences().assign(patient_id=UNIT + 1000),
    "documents": sentences().groupby(UNIT).agg({"text": "\n".join, "y": "first", "site": "first"}),
}


def settings_of(rows):
    return SHORT | ({"data.options.by": "line"} if rows is KINDS["documents"] else {})


def by_site(rows):
    return {site: own.drop(columns="site") for site, own in rows.groupby("site")}


def as_file(rows):
    rows.to_csv("rows.csv", index=False)
    return "rows.csv"


def experiment(rows):
    source = "text" if "text" in rows else "table"
    data = {"source": source, "file": as_file(rows), "label": "y", "player": "site", "test_share": 0.2}
    content = {"topology": {"generator": "complete", "arguments": {"n": 2}}, "data": data, "play": {"runner": "rounds"}}
    return ng.run_experiment(ng.load_experiment(content, settings_of(rows)), progress=False)


def arrays(rows):
    columns = {name: np.array(cells.tolist()) for name, cells in rows.items()}
    dropped = {"data.drop": ["patient_id"]} if "patient_id" in rows else {}
    return ng.run_data(columns, label="y", player="site", settings=settings_of(rows) | dropped, progress=False)


def folders(rows):
    if rows is not KINDS["documents"]:
        for site, own in by_site(rows).items():
            Path("sites").mkdir(exist_ok=True)
            own.to_csv(f"sites/{site}.csv", index=False)
        return ng.run_data("sites", label="y", settings=settings_of(rows), progress=False)
    for k, row in rows.iterrows():
        file = Path("sites", row["site"], row["y"], f"{k}.txt")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(row["text"])
    return ng.run_data("sites", settings=settings_of(rows), progress=False)


ENTRANCES = {
    "experiment": experiment,
    "file": lambda rows: ng.run_data(as_file(rows), label="y", player="site", settings=settings_of(rows)),
    "simulated sites": lambda rows: ng.run_data(rows.drop(columns="site"), label="y", settings=settings_of(rows)),
    "sites": lambda rows: ng.run_data(by_site(rows), label="y", settings=settings_of(rows)),
    "arrays": arrays,
    "folders": folders,
    "study": lambda rows: ng.study_data(by_site(rows), label="y", settings={"seeds": 1, **settings_of(rows)}, jobs=1),
    "forecast": lambda rows: ng.forecast(by_site(rows), label="y", settings={"seeds": 1, **settings_of(rows)}),
}


class PreparedError(BaseException):
    """Ends an entrance as soon as it has divided the rows."""


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def features(dataset, rows):
    """Returns the measurements of some rows, or the counts of the pairs of letters in their texts."""
    batch = dataset.batch.select(rows)
    if "a" in batch.space:
        return np.column_stack([batch[name] for name in "abcde"])
    letters = batch[next(v.name for v in batch.space if v.shape)] % 32
    return np.array([np.bincount(32 * row[:-1] + row[1:], minlength=1024)[32:] > 0 for row in letters], float)


def assert_chance(accuracy, units):
    assert abs(accuracy - 0.5) < 3 * 0.5 / np.sqrt(units)


@pytest.mark.parametrize(
    ("kind", "entrance"),
    [(kind, way) for kind in KINDS for way in (("experiment", "folders") if kind == "documents" else ENTRANCES)],
)
def test_the_nearest_training_row_predicts_a_coin_only_by_chance(monkeypatch, kind, entrance):
    def stop(_, data):
        raise PreparedError(data)

    monkeypatch.setattr(prepare, "_with_data", stop)
    with pytest.raises(PreparedError) as stopped:
        ENTRANCES[entrance](KINDS[kind])

    data = stopped.value.args[0]
    parts = data.parts.values()
    training = [(part.dataset, part.training_rows) for part in parts]
    known = np.concatenate([features(*one) for one in training])
    labels = np.concatenate([dataset.labels[rows] for dataset, rows in training])
    tests = list(zip(data.datasets, data.test_shares, strict=True))
    assert abs(sum(len(rows) for _, rows in tests) / len(UNIT) - 0.2) < 0.08
    for scored in (tests, [(part.dataset, part.held_out_rows) for part in parts]):
        new = np.concatenate([features(*one) for one in scored])
        nearest = np.linalg.norm(new[:, None] - known, axis=2).argmin(axis=1)
        assert_chance(
            np.mean(labels[nearest] == np.concatenate([one.labels[rows] for one, rows in scored])), len(new) / 4
        )
    assert (
        len(known) + len(new) + sum(len(rows) for _, rows in tests if data.spec.partitioning.holdout != "test") == 320
    )


@pytest.mark.slow
@pytest.mark.parametrize("kind", KINDS)
def test_a_run_scores_a_coin_at_chance(kind):
    scores = experiment(KINDS[kind]).frame("scores").query("population == 'all' and metric == 'accuracy'")
    assert_chance(scores["score"].mean(), UNITS / 5)
