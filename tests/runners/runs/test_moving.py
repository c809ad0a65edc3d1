"""Runs and studies find their input files from other working directories, and after they were moved."""

import json
import shutil
import sys
from pathlib import Path

import numpy as np
import pytest
import yaml
from typer.testing import CliRunner

from nashgossip.games.data import DatasetNotFound
from nashgossip.runners import load_experiment, read_run, run_experiment
from nashgossip.runners.cli.main import app
from nashgossip.runners.experiments.building import build_game
from nashgossip.runners.experiments.experiment import ExperimentError, inputs_of
from nashgossip.runners.experiments.files.loading import dump_experiment, load_stored
from nashgossip.runners.experiments.remote_rows import spec_sources
from nashgossip.runners.runs.trackers import setting_figures
from nashgossip.runners.studies.definition.study_file import StudyError
from nashgossip.runners.studies.run import study

EXPERIMENT = {
    "name": "own-files",
    "topology": {"file": "ring.csv"},
    "data": {"source": "npz", "file": "data/rows.npz"},
    "model": {"family": "gaussian"},
    "network": {"sites": "sites.csv", "events_file": "events.csv"},
    "play": {"runner": "virtual", "moves": 4, "samples": 10, "measure": 0},
    "audit": {"batches": 2},
}


def write_rows(file: Path, seed: int = 0) -> None:
    file.parent.mkdir(exist_ok=True)
    np.savez(file, x=np.random.default_rng(seed).normal(size=(90, 2)))


def write_yaml(file: Path, content: dict) -> Path:
    file.write_text(yaml.safe_dump(content))
    return file


@pytest.fixture
def project(tmp_path, monkeypatch):
    """A folder with an experiment and its inputs. The working directory and the user's cache are elsewhere."""
    folder = tmp_path / "project"
    for made in (folder, tmp_path / "elsewhere"):
        made.mkdir()
    write_rows(folder / "data/rows.npz")
    (folder / "ring.csv").write_text("from,to\na,b\nb,c\nc,a\n")
    (folder / "sites.csv").write_text(",a,b,c\na,0,0.1,0.2\nb,0.1,0,0.3\nc,0.2,0.3,0\n")
    (folder / "events.csv").write_text("time,player,what\n1,a,down\n2,a,up\n")
    write_yaml(folder / "exp.yaml", EXPERIMENT)
    monkeypatch.chdir(tmp_path / "elsewhere")
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    return folder


@pytest.fixture
def run(project):
    return run_experiment(str(project / "exp.yaml"), out=str(project / "results/first"), progress=False).path


def command(*arguments, status=0):
    result = CliRunner().invoke(app, list(map(str, arguments)))
    assert result.exit_code == status, result.output
    return " ".join(result.output.split())


def files_that_name(folder: Path, text: str) -> list[str]:
    return [file.name for file in folder.rglob("*") if file.is_file() and text.encode() in file.read_bytes()]


@pytest.mark.slow
def test_commands_work_after_the_project_was_moved(project, run, tmp_path):
    whole = run_experiment(str(project / "exp.yaml"), ["play.moves=8"], out="whole", progress=False)
    moved = project.rename(tmp_path / "moved") / "results/first"
    shutil.rmtree(tmp_path / "cache")
    command("resume", moved, "--moves", 8)
    assert read_run(moved).player_rows.equals(whole.player_rows)
    (moved / "summary.json").unlink()
    for name, *options in (["conclude"], ["data"], ["audit", "--shadows", 0], ["report"]):
        command(name, moved, *options)
    assert read_run(moved).summary is not None
    assert files_that_name(moved, str(tmp_path)) == []


def test_run_that_was_moved_alone_finds_its_inputs(project, run, tmp_path, monkeypatch):
    moved = run.rename(tmp_path / "first")
    assert load_stored(moved).data.file == project / "data/rows.npz"
    shutil.rmtree(tmp_path / "cache")  # as on another machine
    with pytest.raises(
        ExperimentError, match=rf"data.file is data/rows.npz, .* not in the working directory .*, {moved}"
    ):
        load_stored(moved)
    assert read_run(moved).experiment.data.file == Path("data/rows.npz")
    monkeypatch.chdir(project)
    assert load_stored(moved).data.file == Path("data/rows.npz")


def test_resume_refuses_a_changed_input_and_skips_another_of_the_same_name(project, run):
    for name, key in (("sites.csv", "network.sites"), ("events.csv", "network.events_file")):
        original = (project / name).read_text()
        Path(name).write_text(original.replace("2", "3"))
        assert project / name in {Path(one.path) for one in inputs_of(load_stored(run)).entries}
        (project / name).write_text(original.replace("2", "3"))
        assert f"{key} is {name}, but" in command("resume", run, "--moves", 8, status=2)
        (project / name).write_text(original)
    (run / "inputs.json").write_text("[]")
    with pytest.raises(ExperimentError, match="inputs.json is damaged"):
        load_stored(run)


def test_earlier_run_finds_its_inputs_beside_the_folder_runs(project, run):
    (run / "inputs.json").unlink()
    runs = run.parent.rename(project / "runs")
    assert load_stored(runs / "first").topology.file == project / "ring.csv"


def test_different_files_of_one_name_are_refused_and_errors_name_all_places(project):
    write_rows(Path("data/rows.npz"), seed=1)
    with pytest.raises(ExperimentError, match=f"which may be .* or {project}/data/rows.npz"):
        load_experiment(project / "exp.yaml")
    places = f"in the working directory {Path.cwd()}, {project}"
    with pytest.raises(DatasetNotFound, match=f"looked for none.npz of data.file {places}"):
        build_game(load_experiment(project / "exp.yaml", ["data.file=none.npz"]))
    with pytest.raises(ExperimentError, match=f"looked for none.yaml of data.schema {places}"):
        load_experiment(project / "exp.yaml", ["data.source=table", "data.schema=none.yaml"])


@pytest.mark.parametrize(
    "setting",
    [
        "data.test={file: it.csv}",
        "data.options.root=it",
        "data.players.a={file: it.csv}",
        "changes={kind: files, files: [[2, it.csv]]}",
        "changes={kind: cycle, graphs: [{file: it.csv}]}",
        "changes={kind: membership, events_file: it.csv}",
        "network.latency={kind: trace, file: it.csv}",
        "network.edges=[{sender: a, listener: b, latency: {kind: trace, file: it.csv}}]",
        "model={kind: it}",
        "model={kind: ngram, players: {a: {kind: it}}}",
        "model={kind: causal-lm, options: {model: it}}",
        "model={kind: ngram, players: {a: {kind: causal-lm, options: {model: owner/name, tokenizer: it}}}}",
    ],
)
def test_input_is_found_beside_the_experiment_and_stored_as_written(project, setting):
    (project / "it.csv").write_text("1\n2\n")
    (project / "it").mkdir()
    (project / "it/config.json").write_text("{}")
    plan = load_experiment(project / "exp.yaml", [setting])
    assert str(project / "it") in plan.model_dump_json()
    assert str(project) not in dump_experiment(plan)


def test_changed_file_in_a_folder_is_noticed(project):
    for name in ("a", "b", "c"):
        (project / "texts" / name).mkdir(parents=True)
        (project / "texts" / name / "one.txt").write_text(f"{name} b c\n\n" * 9)
    content = {
        "topology": {"file": "ring.csv"},
        "data": {"source": "text", "file": "texts"},
        "model": {"kind": "ngram"},
    }
    file = write_yaml(project / "texts.yaml", content | {"play": {"moves": 1, "samples": 5, "measure": 0}})
    run = run_experiment(str(file), out="run", progress=False).path
    (project / "texts/.DS_Store").write_text("hidden")
    assert load_stored(run).data.file == project / "texts"
    (project / "texts/b/one.txt").write_text("other")
    with pytest.raises(ExperimentError, match="texts differs from what run was played with"):
        load_stored(run)


def test_noise_does_not_depend_on_where_a_file_was_found(project, monkeypatch):
    write_rows(project / "own.npz", seed=2)
    settings = ["model={kind: ppca}", "data.noise=0.5", "data.players.a={file: ./own.npz}"]
    plan = load_experiment(project / "exp.yaml", settings)
    on_driver, with_player = build_game(plan).specs["a"].data, spec_sources(plan)("a")().data
    monkeypatch.chdir(project)
    assert on_driver == with_player == build_game(load_experiment("exp.yaml", settings)).specs["a"].data


@pytest.mark.slow
@pytest.mark.parametrize("experiment", ["exp.yaml", pytest.param(EXPERIMENT, marks=pytest.mark.slow, id="inline")])
def test_study_resumes_after_a_move_and_refuses_a_changed_input(project, tmp_path, experiment):
    write_rows(project / "more.npz", seed=2)
    content = {"experiment": experiment, "seeds": 1, "vary": {"data.file": ["data/rows.npz", "more.npz"]}}
    first = study(write_yaml(project / "sweep.yaml", content), out=project / "results/sweep", jobs=1)
    assert first.table["error"].is_null().to_pylist() == [True, True]
    (first.path / "trials/000001.json").unlink()
    moved = project.rename(tmp_path / "moved")
    write_rows(moved / "data/rows.npz", seed=1)
    with pytest.raises(StudyError, match="data/rows.npz differs from what"):
        study(moved / "results/sweep", jobs=1)
    write_rows(moved / "data/rows.npz")
    assert study(moved / "results/sweep", jobs=1).table["error"].null_count == 2
    assert files_that_name(moved / "results", str(tmp_path)) == []


def test_study_names_a_missing_experiment(project):
    with pytest.raises(ExperimentError, match="there is no file none.yaml"):
        study(write_yaml(project / "sweep.yaml", {"experiment": "none.yaml"}))


def test_run_stores_no_folder_of_this_machine_and_no_private_row(project, tmp_path, monkeypatch):
    monkeypatch.setattr(sys, "argv", [str(tmp_path / "bin/nashgossip"), "run", str(project / "exp.yaml")])
    run = run_experiment(str(project / "exp.yaml"), out="run", progress=False)
    assert run.about["command"] == ["nashgossip", "run", "…/exp.yaml"]
    assert files_that_name(run.path, str(tmp_path)) == []
    assert list(run.path.rglob("*.npz")) == []
    assert json.loads((run.path / "inputs.json").read_text())["folders"] == ["../../project"]


def test_checksum_applies_however_the_path_was_spelt(project, tmp_path, monkeypatch):
    monkeypatch.chdir(project)
    run = run_experiment("exp.yaml", ["data.file=./data/rows.npz"], out=str(project / "run"), progress=False).path
    monkeypatch.chdir(tmp_path / "elsewhere")
    write_rows(Path("data/rows.npz"), seed=1)
    assert load_stored(run).data.file == project / "data/rows.npz"


def test_only_inputs_that_the_experiment_names_are_checked(project, run):
    (project / "data/rows.npz").rename(project / "renamed.npz")
    assert load_stored(run, ["data.file=renamed.npz"]).data.file == project / "renamed.npz"


def test_output_of_a_run_is_not_taken_for_its_input(project, run):
    stored = run / "experiment.yaml"
    stored.write_text(stored.read_text().replace("ring.csv", "graph.graphml"))
    assert load_experiment(stored).topology.file == Path("graph.graphml")
    (project / "graph.graphml").touch()
    assert load_experiment(stored).topology.file == project / "graph.graphml"


def test_trackers_get_the_paths_as_written(project):
    assert setting_figures(load_experiment(project / "exp.yaml"))["data.file"] == "data/rows.npz"
