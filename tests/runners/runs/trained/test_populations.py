"""The scores, tables and predictions of a run refer to the population that they name."""

import json
import shutil

import numpy as np
import pandas as pd
import pytest
from typer.testing import CliRunner

from nashgossip.runners import predict, read_run, run_experiment
from nashgossip.runners.cli.main import app
from nashgossip.runners.reports.run_page import players_table

pytestmark = pytest.mark.slow

NEW = pd.DataFrame({"u": np.linspace(-1, 1, 5), "v": 0.0})


@pytest.fixture(scope="module")
def experiment(tmp_path_factory):
    """Each site has mostly one class, about which the inputs say nothing. Its best answer is thus a constant."""
    rng = np.random.default_rng(0)
    site = np.arange(900) % 3
    kind = np.where(rng.random(900) < 0.8, site, rng.integers(3, size=900))
    columns = {"site": np.take(["a", "b", "c"], site), "kind": np.take(["x", "y", "z"], kind)}
    file = tmp_path_factory.mktemp("sites") / "sites.csv"
    pd.DataFrame({**columns, "u": rng.uniform(-2, 2, 900), "v": rng.uniform(-2, 2, 900)}).to_csv(file, index=False)
    return {
        "name": "sites",
        "topology": {"generator": "complete", "arguments": {"n": 3}},
        "alpha": {"self_weight": 0.1},
        "data": {"source": "table", "file": str(file), "label": "kind", "player": "site"},
        "model": {"kind": "naive-bayes"},
        "play": {"runner": "rounds", "moves": 2, "samples": 300, "measure": 0},
    }


@pytest.fixture(scope="module")
def run(experiment, tmp_path_factory):
    return run_experiment(experiment, ["cares_about=own", "data.test_share=0.2"], out=tmp_path_factory.mktemp("run"))


def own_accuracy(run):
    return next(one for one in run._answer().scores if (one.rows, one.metric) == ("held_out", "accuracy"))


def test_only_own_rows_are_scored_with_the_own_prior(run):
    own = own_accuracy(run)
    assert own.means["played"] == own.constant
    assert run.summary["accuracy"]["mean"] == pytest.approx(run.summary["gain"]["test"]["accuracy"]["played"])


def test_scores_of_the_driver_use_the_own_prior(experiment, tmp_path):
    file = tmp_path / "sites.yaml"
    file.write_text(json.dumps(experiment))
    options = ["--set", "play.baseline=false", "--pooled", "--out", str(tmp_path / "run")]
    assert CliRunner().invoke(app, ["run", str(file), *options]).exit_code == 0
    own = own_accuracy(read_run(tmp_path / "run"))
    assert own.means["played"] == own.means["pooled"] == own.constant


def test_headline_counts_by_the_metric_of_the_opening_sentence(run):
    assert run.summary["gain"]["metric"] == "log_likelihood"
    for text in (run.headline, run._answer().gain_sentences, run._answer().lead):
        assert "accuracy for each player's own population" in text
        assert "the overall population" in text


def test_each_gain_stands_beside_the_scores_of_its_rows(run):
    frame = run.frame("outcome")
    for name in ("accuracy_own", "accuracy_all", "log_likelihood_own", "log_likelihood_all"):
        np.testing.assert_allclose(frame[name] - frame[f"{name}_alone"], frame[f"{name}_gain"])
    assert frame["accuracy_all"].equals(frame["accuracy"])
    assert frame["accuracy_own_gain"].equals(frame["gain_accuracy"])
    heads = [head for head in players_table(run).heads if "accuracy" in head]
    assert [head.split(", ")[1] for head in heads] == ["own population"] * 3 + ["overall population"] * 3


def test_predict_follows_cares_about_unless_told_otherwise(run):
    own = predict(run, NEW, player="a")
    overall = predict(run, NEW, player="a", population="all")
    assert (own.attrs["population"], overall.attrs["population"]) == ("own", "all")
    assert (own["x"] > overall["x"]).all()
    with pytest.raises(ValueError, match="population is 'mine'"):
        predict(run, NEW, player="a", population="mine")


def test_command_names_the_population(experiment, tmp_path):
    run_experiment(experiment, out=tmp_path / "run")
    NEW.to_csv(tmp_path / "new.csv", index=False)
    command = ["predict", str(tmp_path / "run"), str(tmp_path / "new.csv"), "--player", "a"]
    assert "overall population" in CliRunner().invoke(app, command).stderr
    assert "own population" in CliRunner().invoke(app, [*command, "--population", "own"]).stderr


def test_run_without_class_counts_keeps_its_predictions(run, tmp_path, caplog):
    earlier = shutil.copytree(run.path, tmp_path / "run", ignore=shutil.ignore_patterns("personal"))
    frame = predict(earlier, NEW, player="a")
    assert "cares_about is ignored" in caplog.text
    assert frame.attrs["population"] == "all"
    assert frame.equals(predict(run, NEW, player="a", population="all"))
    with pytest.raises(ValueError, match="--population all"):
        predict(earlier, NEW, player="a", population="own")


@pytest.mark.parametrize("setting", ["alpha.self_weight=0.1", "privacy={epsilon: 4, secret: false, recipe: true}"])
def test_the_default_predictor_keeps_the_level_of_each_site(experiment, setting, tmp_path):
    rng = np.random.default_rng(0)
    rows = pd.DataFrame({"site": np.arange(300) % 3, "u": rng.normal(size=300), "v": rng.normal(size=300)})
    rows.assign(pay=10 * rows["site"] + rows["u"] + rng.normal(0, 0.3, 300)).to_csv(tmp_path / "pay.csv", index=False)
    data = experiment["data"] | {"file": str(tmp_path / "pay.csv"), "label": "pay"}
    run = run_experiment(experiment | {"data": data, "model": {}}, ["cares_about=own", setting], out=tmp_path / "run")
    np.testing.assert_allclose(predict(run, NEW, player=2)["pay"], 20 + NEW["u"], atol=0.3)
    assert run.summary["gain"]["held_out"]["r2"]["lost"] == []


def test_generated_rows_do_not_stand_for_the_own_population(experiment, tmp_path):
    run = run_experiment(experiment, ["model.personal={kind: ensemble, own_rows: generated}"], out=tmp_path / "run")
    with pytest.raises(ValueError, match="own population"):
        predict(run, NEW, player="a", population="own")
