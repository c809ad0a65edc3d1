"""Labels that were drawn by lot cannot be predicted, however the rows repeat and through whichever entrance."""

from pathlib import Path

import numpy as np
import pandas as pd
import pytest

import nashgossip as ng
from nashgossip.runners import ExperimentError
from nashgossip.runners.experiments import prepare
from nashgossip.runners.own_data.arguments import data_and_settings
from nashgossip.topology._support.notes import as_note, has_kind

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
    return ng.run_data(columns, label="y", player="site", settings=settings_of(rows), progress=False)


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


@pytest.fixture
def prepared(monkeypatch):
    """Returns a function that calls an entrance, and returns the rows that it has prepared."""

    def stop(_, data):
        raise PreparedError(data)

    def call(entrance, *arguments, **keys):
        with pytest.raises(PreparedError) as stopped:
            entrance(*arguments, **keys)
        return stopped.value.args[0]

    monkeypatch.setattr(prepare, "_with_data", stop)
    return call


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
def test_the_nearest_training_row_predicts_a_coin_only_by_chance(prepared, kind, entrance):
    data = prepared(ENTRANCES[entrance], KINDS[kind])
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


VISITS = KINDS["visits"].drop(columns="site")
INDEXED = VISITS.set_index("patient_id")
X = INDEXED.drop(columns="y")
ARRAYS = {"x": X.to_numpy(), "y": COIN.astype(str), "subject": UNIT + 1000}
FEW = UNIT < 8  # Too few to be recognised on their own.


def selected(arrays, rows):
    return {name: array[rows] for name, array in arrays.items()}


def run(data, settings=None, **keys):
    return ng.run_data(data, label="y", settings=SHORT | (settings or {}), progress=False, **keys)


PERSONS = {
    "index": INDEXED,
    "level": INDEXED.set_index(np.arange(len(UNIT)) % 4, append=True),
    "unnamed codes": INDEXED.set_axis([f"P{k:04}" for k in UNIT]),
    "index and column": VISITS.set_index("patient_id", drop=False),
    "index at sites": {"a": INDEXED[FEW].rename_axis("subject"), "b": INDEXED[~FEW].rename_axis("subject")},
    "index of a pair": (X, INDEXED["y"]),
    "index beside arrays": {"x": X.to_numpy(), "y": INDEXED["y"]},
    "index of texts": KINDS["notes of patients"].drop(columns="site").set_index("patient_id"),
    "array": ARRAYS,
    "array of strings": ARRAYS | {"subject": np.array([f"S{k:03}" for k in UNIT])},
    "archives of sites": "sites",
}


@pytest.mark.parametrize("form", PERSONS)
def test_persons_in_an_index_or_an_array_are_groups_and_no_variable(prepared, form):
    Path("sites").mkdir()
    np.savez("sites/a.npz", **selected(ARRAYS, FEW))
    np.savez("sites/b.npz", **selected(ARRAYS, ~FEW))
    data = prepared(run, PERSONS[form])
    for part in data.parts.values():
        assert part.group in ("patient_id", "subject", "level_0")
        assert set(part.dataset.batch.space.names) <= {*"abcdexy", "text"}
        keys = part.dataset.row_keys[part.group]
        assert set(keys[part.training_rows]).isdisjoint(keys[part.held_out_rows])
    if form != "index of texts":
        assert any(has_kind(note, "left out") and as_note(note).about == part.group for note in part.dataset.notes)


@pytest.mark.parametrize("form", ["index", "index at sites", "array"])
def test_a_budget_refuses_such_persons(form):
    with pytest.raises(ExperimentError, match=r"share their (patient_id|subject)"):
        run(PERSONS[form], epsilon=4)


def test_a_few_such_persons_are_found_in_test_rows():
    rows = INDEXED.rename_axis("subject")
    is_test = FEW & (np.arange(len(UNIT)) % 4 == 0)
    for training, test in ((rows[~is_test], rows[is_test]), (selected(ARRAYS, ~is_test), selected(ARRAYS, is_test))):
        with pytest.raises(ExperimentError, match="share their subject"):
            run(training, {"data.test": test})


def test_ordinary_indices_change_nothing():
    rows = VISITS.drop(columns="patient_id")
    halves = [rows[:160], rows[160:].reset_index(drop=True)]
    days = pd.date_range("2024-01-01", periods=UNITS, name="day")[UNIT]
    frames = [rows, pd.concat(halves), pd.concat(halves, keys=["a", "b"], names=["site_id", None])]
    frames += [rows.set_axis(days), rows.set_axis(pd.Index(UNIT / 7, name="dose")), rows.set_axis(SITE)]
    assert len({data_and_settings(frame, "y", None, None)[0] for frame in frames}) == 1


@pytest.mark.parametrize("settings", [{"data.columns": ["x", "subject"]}, {"data.plain_split": True}], ids=str)
@pytest.mark.filterwarnings("ignore:the array subject")
def test_an_array_of_persons_can_be_kept(prepared, settings):
    data = prepared(run, ARRAYS, settings | {"model.release": "public"})
    assert "subject" in data.datasets[0].batch.space


def test_copies_with_a_timestamp_are_found_once_it_is_dropped(prepared):
    rows = KINDS["copies"].assign(exported=pd.date_range("2024-01-01", periods=len(UNIT), freq="h"))
    assert prepared(run, as_file(rows), {"data.drop": ["exported"]}).parts[0].group == "*"


@pytest.mark.slow
@pytest.mark.parametrize("kind", KINDS)
def test_a_run_scores_a_coin_at_chance(kind):
    scores = experiment(KINDS[kind]).frame("scores").query("population == 'all' and metric == 'accuracy'")
    assert_chance(scores["score"].mean(), UNITS / 5)
