"""Stored runs and studies in simulated time on Ray have the results of `virtual`."""

import json
import shutil
import signal
from pathlib import Path

import numpy as np
import pytest
from typer.testing import CliRunner

from nashgossip.runners import load_experiment, study
from nashgossip.runners.cli.main import app
from nashgossip.runners.experiments.files.loading import experiment_names
from nashgossip.runners.runs.run import Run
from nashgossip.runners.runs.trained.stored_models import stored_players
from nashgossip.runners.storage.checkpoints import CheckpointStore

from ....ray_runs import ray_session
from .test_cluster_audit import AUDITED
from .test_cluster_resume import ended, require_nobody_left, rows, saved, start, wait_for

FOR_VIRTUAL = [
    *("churn", "damping", "data-or-parameters", "delay", "elastic", "failing-edges", "fresh", "loss"),
    *("one-neighbour", "partition", "poisson", "rewiring", "stragglers"),
]

SHORTENED = {
    **dict.fromkeys(["damping", "delay", "loss", "one-neighbour", "poisson"], ("--moves=20",)),
    "data-or-parameters": ("--set=data.train_rows=100", "--set=model.personal.options.steps=20"),
}


@pytest.fixture
def session(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("RAY_ADDRESS", raising=False)
    with ray_session():
        yield


def command(*arguments):
    result = CliRunner().invoke(app, [*arguments, "--json"])
    assert result.exit_code == 0, result.output
    return result


def results_of(folder):
    """Returns the summary, the records and the final models of a run, without its engine and its wall-clock time."""
    path = Path(folder)
    return {
        "summary": json.loads((path / "summary.json").read_text()) | {"runner": None, "seconds": None},
        **{table: rows(path, table) for table in ("run", "players", "measurements")},
        "models": [player.state and dict(player.state) for player in stored_players(Run.existing(path))[1]],
    }


def assert_same_results(there, here):
    found = results_of(there)
    for name, expected in results_of(here).items():
        if name == "models" or found[name] != expected:  # This comparison is slow, but handles arrays and NaN.
            np.testing.assert_equal(found[name], expected, err_msg=name)


def checkpointed_models(folder):
    shutil.rmtree(Path(folder, "models"))
    return [player.state for player in stored_players(Run.existing(folder))[1]]


@pytest.mark.kills
@pytest.mark.exhaustive
def test_a_killed_run_resumes_on_another_number_of_processes(session):
    churn = ["run", "churn", "--moves=40", "--set=network.partitions=[]", "--set=play.measurements=3"]
    command(*churn, "--out=here")
    on_ray = ["--runner=ray", "--set=cluster.players_per_actor=20", "--set=play.checkpoint_seconds=0.01"]
    driver = start(*churn, *on_ray, "--out=there")
    wait_for(lambda: saved(Path("there")) >= 1, driver)
    driver.kill()
    status, _, said = ended(driver)
    assert status == -signal.SIGKILL
    assert "playing in simulated time" in said
    require_nobody_left(Path("there"))

    _, players, _, notes = stored_players(Run.existing("there"))
    assert "newest checkpoint" in notes[-1]
    assert [len(player.generate(3, seed=0)) for player in players] == [3] * 20

    resumed = command("resume", "there", "--set=cluster.players_per_actor=10")
    assert "no checkpoint" not in resumed.stderr
    assert len(list(Path("there/logs").glob("actor-*"))) == 2
    assert_same_results("there", "here")


@pytest.mark.kills
@pytest.mark.exhaustive
@pytest.mark.parametrize("runner", ["rounds", "virtual", "ray"])
def test_a_killed_run_resumes_to_the_same_continual_classifier(session, runner):
    experiment = {
        "topology": {"generator": "ring", "arguments": {"n": 4}},
        "data": {"source": "digits", "test_share": 0.2, "split": {"kind": "iid"}},
        "model": {"personal": {"kind": "cnn", "training": "continual", "sample": 2, "options": {"steps": 5}}},
        "play": {"runner": "rounds", "moves": 16, "samples": 100, "every": 1, "measure": 0, "baseline": False},
    }
    if runner != "rounds":
        experiment["play"]["runner"] = "virtual"
        experiment["network"] = {"latency": 0.3, "loss": 0.1, "example_time": 0.001}
    Path("continual.yaml").write_text(json.dumps(experiment))
    ended(start("run", "continual.yaml", "--out=here"))
    settings = [f"--runner={runner}", "--set=play.checkpoint_seconds=0.01"]
    checkpoints = CheckpointStore(Path("there"), "checkpoints")
    if runner == "ray":
        settings.append("--set=cluster.players_per_actor=2")
        checkpoints = CheckpointStore(Path("there/checkpoints"), "laboratory")
    driver = start("run", "continual.yaml", *settings, "--out=there")
    wait_for(lambda: max(checkpoints.numbers(), default=0) >= 2, driver)
    driver.kill()
    assert ended(driver)[0] == -signal.SIGKILL
    if runner == "ray":
        require_nobody_left(Path("there"))
    assert not Path("there/personal").exists()

    assert "no checkpoint" not in command("resume", "there").stderr
    there, here = (CheckpointStore(Path(name), "personal").load(0) for name in ("there", "here"))
    np.testing.assert_equal(there, here)


@pytest.mark.exhaustive
def test_a_finished_run_is_extended_on_fewer_processes(session):
    run = ["run", "stragglers", "--moves=6", "--set=play.every=2"]
    command(*run, "--out=here")
    command(*run, "--out=there", "--runner=ray", "--set=cluster.players_per_actor=10")
    command("resume", "here", "--moves=12")
    command("resume", "there", "--moves=12", "--set=cluster.players_per_actor=20")
    assert_same_results("there", "here")
    np.testing.assert_equal(checkpointed_models("there"), checkpointed_models("here"))


@pytest.mark.exhaustive
def test_players_read_their_own_rows_and_are_audited_as_on_virtual(session):
    run = ["run", "ring", *(f"--set={one}" for one in AUDITED), "--set=network={latency: 0.5, loss: 0.2}"]
    command(*run, "--out=here", "--runner=virtual")
    command(*run, "--out=there", "--runner=ray", "--set=data.where=players", "--set=cluster.players_per_actor=2")
    assert rows(Path("there")) == rows(Path("here"))
    assert command("audit", "there", "--shadows=8").stdout == command("audit", "here", "--shadows=8").stdout


@pytest.mark.exhaustive
def test_trials_have_the_same_results_on_both_engines(session):
    source = {
        "experiment": "ring",
        "set": {"topology.arguments.n": 4, "play.moves": 8},
        "vary": {"play.runner": ["ray", "virtual"], "network.latency": [0, "1500 ms"]},
        "seeds": [3],
    }
    trials = study(source, out="study", jobs=2).frame()
    assert "error" not in trials
    results = trials.drop(columns=["trial", "point", "play.runner", "runner", "seconds"]).to_dict("records")
    np.testing.assert_equal(results[:2], results[2:])


@pytest.mark.exhaustive
def test_all_built_in_experiments_for_virtual_are_listed():
    assert [name for name in experiment_names() if load_experiment(name).play.runner == "virtual"] == FOR_VIRTUAL


@pytest.mark.exhaustive
@pytest.mark.parametrize("name", FOR_VIRTUAL)
def test_a_built_in_experiment_has_the_same_results_on_both_engines(name, session, require_data):
    require_data(name)
    run = ["run", name, *SHORTENED.get(name, ())]
    half = load_experiment(name).topology.arguments["n"] // 2
    command(*run, "--out=here")
    command(*run, "--out=there", "--runner=ray", f"--set=cluster.players_per_actor={half}")
    assert_same_results("there", "here")
