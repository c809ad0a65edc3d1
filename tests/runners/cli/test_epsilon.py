"""The option `--epsilon` of `nashgossip run`."""

import json
import shlex
import sys
from pathlib import Path

import numpy as np
import pytest
import yaml
from typer.testing import CliRunner

from nashgossip.runners.cli.main import app
from nashgossip.runners.experiments import without_budget
from nashgossip.runners.runs.session import Session

from .pictures import no_layout as no_layout
from .pictures import no_pictures as no_pictures

SMALL = ["--moves", "1", "--set", "play.samples=30", "--set", "privacy.secret=false", "--json"]


@pytest.fixture(autouse=True)
def _in_own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    values = np.random.default_rng(0).normal(size=120)
    lines = [f"{'AB'[k // 60]},{1000 + value + k % 2:.2f},{'ab'[k % 2]}" for k, value in enumerate(values)]
    Path("rows.csv").write_text("\n".join(["site,x,label", *lines, ""]))


def call(*arguments):
    return CliRunner().invoke(app, list(arguments), catch_exceptions=False)


def read(file):
    return yaml.safe_load(Path(file).read_text())


@pytest.mark.parametrize("value", ["0", "-1", "inf", "nan"])
def test_an_invalid_budget_is_refused(value):
    result = call("run", "rows.csv", f"--epsilon={value}")
    assert result.exit_code == 2
    assert f"epsilon is {value}," in result.stderr
    assert not Path("rows.yaml").exists()


def test_a_path_gets_the_recipe_and_a_schema_to_review():
    Path("rows-schema.yaml").write_text("mine")
    result = call("run", "rows.csv", "--epsilon", "4", "--out", "run", *SMALL)
    assert result.exit_code == 0, result.stderr
    assert read("rows.yaml")["privacy"] == {"epsilon": 4.0, "secret": False, "recipe": True}
    assert Path("rows-schema.yaml").read_text() == "mine"
    assert read("rows-schema-2.yaml") == read("run/schema-draft.yaml")
    assert result.stderr.count("--set data.schema=rows-schema-2.yaml") == 1
    assert "column x," in json.loads(result.stdout)["privacy"]["not_covered"][1]
    assert "releases.safetensors" in result.stderr
    assert result.stderr.count("ε does not cover personal models") == 1  # With --json, no answer states the caveats.


@pytest.mark.slow
def test_a_setting_wins_over_the_option_which_wins_over_the_file():
    data = {"source": "table", "file": "rows.csv", "label": "label", "player": "site"}
    content = {
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": data,
        "privacy": {"epsilon": 9, "secret": False},
    }
    Path("own.yaml").write_text(json.dumps(content))
    options = ["--epsilon", "1e-3", "--set", "data.classes=[a, b]", "--runner", "rounds", "--out", "run"]
    result = call("run", "own.yaml", *options, *SMALL)
    assert result.exit_code == 0, result.stderr
    privacy = read("run/experiment.yaml")["privacy"]
    assert (privacy["epsilon"], privacy["secret"], privacy["recipe"]) == (0.001, False, True)
    assert "--set data.schema=run/schema-draft.yaml" in result.stderr


@pytest.mark.slow
def test_the_score_without_a_budget_is_that_of_the_printed_command():
    result = call("run", "rows.csv", "--epsilon", "4", "--out", "run", *SMALL)
    summary = json.loads(result.stdout)
    price = summary["price_of_privacy"]
    assert (price["metric"], price["rows"]) == ("accuracy", "test")
    assert price["with_budget"] == pytest.approx(summary["accuracy"]["mean"])
    assert price["alone"] is not None
    assert "without a privacy budget" in Path("run/report.html").read_text()
    assert price["command"] not in result.stderr
    assert sorted(path.name for path in Path().glob("r*")) == ["rows-schema.yaml", "rows.csv", "rows.yaml", "run"]

    again = call(*shlex.split(price["command"])[1:], "--json")
    assert "warning" not in again.stderr
    public = json.loads(again.stdout)
    assert "price_of_privacy" not in public
    assert price["without_budget"] == pytest.approx(public["accuracy"]["mean"])


@pytest.mark.slow
def test_a_larger_game_prints_the_command_instead(monkeypatch):
    monkeypatch.setattr(without_budget, "MOST_PLAYERS", 1)
    result = call("run", "rows.csv", "--epsilon", "4", *SMALL)
    price = json.loads(result.stdout)["price_of_privacy"]
    assert price["without_budget"] is None
    assert price["command"] == "nashgossip run rows.yaml --set 'privacy={}' --set data.blind=true"
    assert price["command"] in result.stderr


def test_too_few_rows_are_reported_once_before_the_first_move(monkeypatch):
    def stop(*_):
        print("first move", file=sys.stderr)
        raise KeyboardInterrupt

    monkeypatch.setattr(Session, "_play_until", stop)
    result = call("run", "rows.csv", "--epsilon", "0.01", "--set", "data.classes=[a, b]", *SMALL)
    before, _ = result.stderr.split("first move")
    (warning,) = [line for line in before.splitlines() if line.startswith("warning:")]
    assert "fewer than" in warning


def write_arrays():
    y = np.arange(600) % 3
    np.savez("rows.npz", x=np.random.default_rng(0).normal(1000 + 3 * np.eye(3, 6)[y]), y=y)


def summary_of(*arguments):
    result = call(*arguments, "--json")
    assert result.exit_code == 0, result.stderr
    return json.loads(result.stdout)


SEEDED = ["--epsilon", "4", "--set", "privacy.secret=false", "--set", f"seed={2**40}"]


@pytest.mark.slow
def test_a_default_private_run_on_arrays_learns_and_does_not_diverge(monkeypatch):
    monkeypatch.setattr(without_budget, "MOST_PLAYERS", 1)
    write_arrays()
    summary = summary_of("run", "rows.npz", *SEEDED)
    assert summary["outcome"] != "diverging"
    assert summary["accuracy"]["mean"] > 0.8  # The Bayes accuracy is 0.97, and guessing gives a third.


@pytest.mark.slow
@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("file", ["rows.npz", "rows.csv"])
def test_seeded_noise_gives_the_same_scores_after_resuming_and_on_ray(monkeypatch, file):
    monkeypatch.setattr(without_budget, "MOST_PLAYERS", 1)
    write_arrays()
    options = [*SEEDED, "--set", "play.samples=60", "--set", "play.baseline=false", "--set", "play.mode=synchronous"]
    whole = summary_of("run", file, *options, "--runner", "rounds", "--moves", "3", "--out", "whole")
    drafted = ["run", "rows.yaml", *options]
    summary_of(*drafted, "--runner", "rounds", "--moves", "2", "--out", "resumed")
    resumed = summary_of("resume", "resumed", "--moves", "3")
    on_ray = summary_of(*drafted, "--runner", "ray", "--moves", "3", "--out", "ray")
    assert resumed["accuracy"] == whole["accuracy"]
    assert on_ray["accuracy"] == whole["accuracy"]
