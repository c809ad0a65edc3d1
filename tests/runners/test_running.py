"""The experiment decides which steps follow its play, however it is started."""

import json
from pathlib import Path

import numpy as np
import pytest
import yaml
from typer.testing import CliRunner

from nashgossip import load_experiment, read_run, run_data, run_experiment, study
from nashgossip.runners.cli.main import app
from nashgossip.runners.experiments.files.written_file import HEADER
from nashgossip.runners.studies.definition.drafting import draft_study

from .cli.pictures import no_layout as no_layout
from .cli.pictures import no_pictures as no_pictures

ALL_STEPS = ["plots", "leak", "report"]
SMALL = ["play.moves=1", "play.samples=30", "model.kind=naive-bayes"]
RING = {
    "topology": {"generator": "ring", "arguments": {"n": 3}},
    "model": {"family": "gaussian"},
    "play": {"moves": 2},
}


@pytest.fixture(autouse=True)
def _in_own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    values = np.random.default_rng(0).normal(size=240)
    lines = [f"{'AB'[k // 120]},{value + k % 2:.2f},{'ab'[k % 2]}" for k, value in enumerate(values)]
    Path("rows.csv").write_text("\n".join(["site,x,label", *lines, ""]))


def command(*arguments):
    result = CliRunner().invoke(app, ["run", *arguments], catch_exceptions=False)
    assert result.exit_code == 0, result.output


@pytest.mark.slow
def test_all_ways_to_play_the_data_have_the_same_ending():
    command("rows.csv", "--out", "path", *(f"--set={setting}" for setting in SMALL))
    assert yaml.safe_load(Path("rows.yaml").read_text())["after_play"] == ALL_STEPS
    command("rows.yaml", "--out", "file")
    run_experiment("rows.yaml", out="experiment", progress=False)
    run_data("rows.csv", settings=SMALL, out="data", progress=False)
    leak = read_run("path").summary["leak"]
    assert leak["auc"] is not None
    for name in ("path", "file", "experiment", "data"):
        run = read_run(name)
        assert run.about["requests"] == sorted(ALL_STEPS)
        assert run.summary["leak"] == leak
        assert Path(name, "report.html").is_file()


def test_an_experiment_without_steps_only_plays():
    run = run_experiment(RING, out="run", progress=False)
    assert "requests" not in run.about
    assert "leak" not in run.summary
    assert not [file for file in Path("run").iterdir() if file.suffix in (".png", ".html")]


@pytest.mark.parametrize(
    ("header", "keys", "steps"),
    [(HEADER, {}, ALL_STEPS), (HEADER, {"after_play": []}, []), ("# Mine.", {}, [])],
)
def test_a_written_file_of_an_earlier_version_takes_the_steps_of_its_first_run(header, keys, steps):
    Path("ring.yaml").write_text(f"{header}\n{json.dumps(RING | keys)}")
    assert load_experiment("ring.yaml").after_play == steps


def test_the_draft_of_a_study_names_no_steps():
    assert "after_play" not in draft_study(Path("rows.csv")).content["experiment"]


@pytest.mark.slow
def test_trials_take_no_steps_and_are_reused_if_the_steps_change():
    def played(steps, seeds):
        experiment = {"name": "ring", **RING, "after_play": steps}
        return study({"name": "steps", "experiment": experiment, "seeds": seeds}, out="study", jobs=1).frame()

    first = played([], 1)
    assert played(ALL_STEPS, 1).equals(first)
    assert played(ALL_STEPS, 2)["seconds"][0] == first["seconds"][0]
    assert not list(Path("study").rglob("published*"))
