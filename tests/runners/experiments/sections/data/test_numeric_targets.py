"""A numeric target on its way from files to the players' rows, and from a stored run to predictions."""

import io
import json
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from PIL import Image
from typer.testing import CliRunner

from nashgossip import runners, topology
from nashgossip.games import Dataset
from nashgossip.games.data.checks.findings import findings_in
from nashgossip.games.data.errors import DatasetOptionError
from nashgossip.runners.cli.main import app
from nashgossip.runners.experiments.data_view import view_data
from nashgossip.runners.experiments.drafting.draft import draft_experiment
from nashgossip.runners.experiments.experiment import ExperimentError
from nashgossip.runners.experiments.files.loading import experiment_of
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.experiments.sections.data.loading import load_tests, prepared_data

from .....summaries import answer_here

PLAYERS = [0, 1]
RIDGE = {"personal": {"kind": "sklearn.linear_model:Ridge"}}
FORMS = {
    "table": {"source": "table"},
    "arrays": {"source": "npz"},
    "parquet": {"source": "images"},
    "paths": {"source": "table", "encoders": {"x": None}},
    "features": {"source": "images", "encoders": {"x": "patches"}},
}


@pytest.fixture(autouse=True)
def in_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    topology.trust("sklearn.linear_model")


def prices(n, seed=0):
    return np.random.default_rng(seed).uniform(1000, 9000, n).round(1)


def saved(form, name, target, label="price"):
    """Writes rows whose features rise with the target, and returns the option `file`."""
    rng = np.random.default_rng(len(target))
    x = (np.nan_to_num(target)[:, None, None] / 50 + rng.uniform(0, 30, (len(target), 8, 8))).astype(np.uint8)
    columns = {label: target} if label else {}
    if form == "arrays":
        np.savez(name, x=x, **columns)
        return {"file": f"{name}.npz"}
    if form == "table":
        columns |= {"a": x[:, 0, 0] + 0.5, "b": x[:, 0, 1] + 0.5}
    elif form == "paths":
        columns["x"] = [f"{name}{k}.png" for k in range(len(x))]
        for file, image in zip(columns["x"], x, strict=True):
            Image.fromarray(image).save(file)
    else:
        streams = [io.BytesIO() for _ in x]
        for stream, image in zip(streams, x, strict=True):
            Image.fromarray(image).save(stream, "PNG")
        pd.DataFrame(columns | {"x": [one.getvalue() for one in streams]}).to_parquet(f"{name}.parquet")
        return {"file": f"{name}.parquet"}
    pd.DataFrame(columns).to_csv(f"{name}.csv", index=False)
    return {"file": f"{name}.csv"}


def content_of(data, **sections):
    graph = {"generator": "complete", "arguments": {"n": 2}}
    data = {"source": "table", "label": "price", **data}
    return {"name": "prices", "topology": graph, "data": data, "play": {"runner": "rounds"}, **sections}


def plan_of(data, **sections):
    return experiment_of(content_of(data, **sections))


def prepared(data, **sections):
    return prepared_data(plan_of(data, **sections), PLAYERS)


def in_unit(batch):
    units = batch.space["price"].units
    return batch["price"] * units.deviation + units.mean


def test_python_loaders_give_classes_unless_the_kind_is_declared():
    frame = {"price": prices(30), "a": prices(30, 1)}
    assert Dataset.of(frame, "price").classes == 30
    declared = Dataset.of(frame, "price", kinds={"price": "real"})
    assert (declared.label, declared.target) == (None, "price")
    assert in_unit(declared.batch) == pytest.approx(frame["price"])
    with pytest.raises(DatasetOptionError, match="target is 'cost', expected"):
        Dataset("rows", declared.batch, target="cost")


@pytest.mark.parametrize("form", FORMS)
def test_sites_and_test_rows_share_the_task_and_the_scale(form):
    north, south, tests = prices(30), np.array([2000, 3000] * 4), np.array([5000, np.nan, 9500])
    players = {"0": saved(form, "north", north), "1": saved(form, "south", south)}
    plan = plan_of({**FORMS[form], "players": players, "test": saved(form, "test", tests)})
    datasets = [*prepared_data(plan, PLAYERS).datasets, load_tests(plan, PLAYERS)[1]]
    for dataset, expected in zip(datasets, [north, south, [5000, 9500]], strict=True):
        assert (dataset.label, dataset.target) == (None, "price")
        assert in_unit(dataset.batch) == pytest.approx(expected)
        assert dataset.batch.space["price"].units.deviation == pytest.approx(np.r_[north, south].std())


@pytest.mark.parametrize("form", ["table", "arrays", "parquet"])
def test_a_site_without_the_target_learns_it_from_others(form):
    players = {"0": saved(form, "north", prices(60)), "1": saved(form, "south", prices(30), label=None)}
    data = {**FORMS[form], "players": players, "test_share": 0.2, "options": {"kinds": {"price": "real"}}}
    assert prepare(plan_of(data, model=RIDGE)).game.specs[1].awaits == ("price",)


@pytest.mark.parametrize("form", ["table", "arrays", "parquet"])
def test_declarations_override_the_values(form):
    grades = FORMS[form] | saved(form, "grades", np.arange(60) % 5)
    ages = FORMS[form] | saved(form, "ages", 18 + np.arange(120) % 60)
    assert prepared(grades).datasets[0].classes == 5
    assert prepared(grades | {"options": {"kinds": {"price": "real"}}}).datasets[0].target == "price"
    assert prepared(ages).datasets[0].target == "price"
    assert prepared(ages | {"options": {"kinds": {"price": "categorical"}}}).datasets[0].target is None
    assert prepared(ages | {"classes": list(range(18, 78))}).datasets[0].classes == 60
    with pytest.raises(ExperimentError, match="both as numeric and as classes"):
        prepared(grades | {"classes": 5, "options": {"kinds": {"price": "real"}}})


def test_an_inferred_task_is_recorded_and_a_schema_declares_it():
    data = saved("table", "rows", prices(40))
    view = view_data(plan_of(data))
    assert any("regression" in subject for subject in view.inferred)
    assert any("kinds.price=categorical" in note for note in view.notes)
    schema = {"columns": {"price": {"kind": "real", "bounds": [0, 10_000], "decimals": 1}}}
    view = view_data(plan_of(data | {"schema": schema}))
    assert not any("regression" in subject for subject in view.inferred)
    assert in_unit(view.datasets[0].batch) == pytest.approx(prices(40))


def test_a_python_caller_is_told_of_an_assumed_regression(caplog):
    runners.build_game(plan_of(saved("table", "rows", prices(40), "rent") | {"label": "rent"}))
    assert "regression of 'rent' is assumed" in caplog.text


@pytest.mark.parametrize(
    ("data", "sections"),
    [
        ({"split": {"kind": "label", "options": {"classes_per_player": 30}}}, {}),
        ({}, {"model": {"personal": {"kind": "sklearn.linear_model:LogisticRegression"}}}),
        ({}, {"model": {"family": "class-conditional-product"}}),
        ({}, {"privacy": {"epsilon": 1, "secret": False}}),
    ],
)
def test_an_experiment_that_classifies_keeps_its_classes_with_a_finding(data, sections):
    found = prepared(saved("table", "ages", 18 + np.arange(240) % 60) | data, **sections)
    assert found.datasets[0].classes == 60
    assert any("looks like an amount" in finding for finding in findings_in(found))


@pytest.mark.parametrize("form", ["table", "arrays"])
def test_players_that_read_their_own_rows_agree_on_the_task(form):
    players = {"0": saved(form, "north", prices(40)), "1": saved(form, "south", np.array([2000, 3000] * 9))}
    players["0"] |= FORMS[form]
    data = {**FORMS[form], "players": players, "where": "players", "test": saved(form, "test", np.array([5000, 6000]))}
    ready = prepare(plan_of(data, play={"runner": "ray"}, model=RIDGE), answer_here)
    tests = load_tests(ready.experiment, PLAYERS)[1].batch
    assert in_unit(tests).tolist() == [5000, 6000]
    assert {spec.variables["price"] for spec in ready.game.specs.values()} == {tests.space["price"]}


def test_test_rows_and_skewed_sites_follow_the_quintiles():
    target = prices(200)
    fifth = pd.qcut(target, 5, labels=False)
    split = {"kind": "label", "options": {"assignment": [[0, 1], [2, 3, 4]]}}
    data = {"test_share": 0.2, "split": split, "options": {"kinds": {"price": "real"}}}
    found = prepared(saved("table", "rows", target) | data)
    assert np.bincount(fifth[found.test_shares[0]]).tolist() == [8] * 5
    assert set(fifth[found.parts[0].training_rows]) == {0, 1}


def test_groups_stay_together_and_a_copy_of_the_target_is_found():
    frame = pd.read_csv(saved("table", "rows", prices(120))["file"])
    frame.assign(street=np.arange(120) // 4, logged=np.log(frame.price)).to_csv("rows.csv", index=False)
    found = prepared({"file": "rows.csv", "group": "street", "test_share": 0.2})
    assert set(np.bincount(found.test_shares[0] // 4)) == {0, 4}
    assert ["logged alone" in finding for finding in findings_in(found)] == [True]


def test_a_placeholder_is_a_missing_target():
    target = np.r_[prices(30), -1, -1]
    (dataset,) = prepared(saved("table", "rows", target) | {"players": {"default": {"unlabelled": -1}}}).datasets
    assert dataset.labelled.tolist() == (target > 0).tolist()


def test_a_draft_writes_its_task():
    draft = draft_experiment(Path(saved("table", "rows", prices(150), "target")["file"]))
    assert draft.content["data"]["options"] == {"kinds": {"target": "real"}}


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("form", ["table", "arrays", "parquet", "paths"])
def test_predictions_are_those_that_were_scored_in_the_unit_of_the_file(form):
    target = prices(20, 1)
    tests = saved(form, "test", target)
    data = {**FORMS[form], **saved(form, "rows", np.r_[prices(80), np.nan]), "test": tests}
    run = runners.run_experiment(content_of(data, model=RIDGE, play={"runner": "rounds", "samples": 100}), out="run")
    predicted = runners.predict(run, tests["file"], player=0)["price"].to_numpy()
    error = np.sqrt(np.mean((predicted - target) ** 2))
    assert error < target.std() / 2
    assert error == pytest.approx(json.loads(Path("run/players.json").read_text())[0]["rmse"], rel=1e-4)

    CliRunner().invoke(app, ["predict", "run", tests["file"], "--player", "0", "--out", "new.csv"])
    assert pd.read_csv("new.csv")["price"].to_numpy() == pytest.approx(predicted)
    CliRunner().invoke(app, ["generate", "run", "--out", "new.npz"])
    assert np.nanmean(np.load("new.npz")["price"]) == pytest.approx(5000, abs=4 * target.std() / np.sqrt(64))


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("scale", [1e-6, 1e6])
def test_exchanged_arrays_keep_their_dependence_on_the_target(scale):
    rng = np.random.default_rng(2)
    x = rng.normal(size=(1000, 100))
    y = scale * (x[:, :9].sum(axis=1) + rng.normal(size=1000))  # The best R² is 0.9.
    data = {"source": (x[:800], y[:800]), "label": "label", "train_rows": [20, 400], "holdout": 0}
    public = RIDGE | {"release": "public"}  # Twenty protected rows show no relation, and come back.
    runners.run_experiment(content_of(data | {"test": (x[800:], y[800:])}, model=public), out="run")
    assert json.loads(Path("run/players.json").read_text())[0]["r2"] > 0.7  # Its own 20 rows explain about a fifth.
