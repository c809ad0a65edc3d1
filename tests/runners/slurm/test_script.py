"""The batch scripts of `nashgossip slurm`, without Slurm."""

import os
import shlex
import signal
import subprocess
from pathlib import Path

import pytest
from typer.testing import CliRunner

from nashgossip.runners import read_run, run_experiment
from nashgossip.runners.cli.main import app
from nashgossip.runners.engines.cluster.allocation import _short_parent
from nashgossip.runners.slurm import job
from nashgossip.runners.slurm.job import Work
from nashgossip.topology._support import names

SMALL = ["ring", "--runner", "rounds", "--moves", "3", "--set", "play.samples=20"]
TOO_MANY = "'data.split={kind: label, options: {classes_per_player: 11}}'"


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.setattr(names, "_TRUSTED", [])
    (tmp_path / "my project").mkdir()
    monkeypatch.chdir(tmp_path / "my project")


def written(*arguments):
    """Returns the options of sbatch and the work of the script that a command writes."""
    result = CliRunner().invoke(app, ["slurm", *arguments])
    assert result.exit_code == 0, result.output
    text = Path(shlex.split(result.stdout)[-1]).read_text()
    options = [line.removeprefix("#SBATCH ") for line in text.splitlines() if line.startswith("#SBATCH")]
    return options, Work.of(shlex.split(text.partition("\nexec ")[2].replace("\\\n", ""))[3:])


def test_script_requests_the_resources_and_keeps_the_arguments():
    setting = "topology={generator: ring, arguments: {n: 4}}"
    size = ["--nodes=3", "--cpus=8", "--gpus=2", "--memory=16G", "--time=1-0", "--sbatch=--partition=gpu"]
    options, work = written(*size, "run", "ring", "--runner", "ray", "--set", setting)
    wanted = {"--nodes=3", "--cpus-per-task=8", "--gres=gpu:2", "--mem=16G", "--time=1-0", "--partition=gpu"}
    assert wanted | {"--signal=B:USR1@120", "--requeue", "--no-kill"} <= set(options)
    assert work.ray
    assert work.first == ["run", "ring", "--runner", "ray", "--set", setting, "--out", work.directory]
    assert work.later == ["resume", work.directory]


def test_two_scripts_of_one_command_have_different_directories():
    directories = {written("run", *SMALL)[1].directory for _ in range(2)}
    assert len(directories) == len(list(Path().glob("*.sbatch"))) == 2


def test_study_is_resumed_from_its_directory_with_the_same_jobs():
    _, work = written("study", "ring", "--vary", "play.runner=rounds,ray", "--jobs", "3", "--out", "graphs")
    assert (work.ray, work.later) == (True, ["study", "graphs", "--jobs", "3"])


def test_run_at_a_url_is_resumed_with_the_trackers_that_the_user_allowed():
    allowed = "--set=observe.wandb={enabled: true, online: true}"
    _, work = written("run", *SMALL, allowed, "--out=memory://jobs/tracked")
    assert work.later == ["resume", "memory://jobs/tracked", allowed]


def test_fleet_is_requeued_at_the_time_limit():
    options, work = written("run", "fleet")
    assert not work.ray
    assert any(option.startswith("--signal") for option in options)


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("ring", "command 'ring'"),
        ("--time soon run ring", "--time is 'soon', expected minutes"),
        ("--time 0:30 run ring", "expected at least one minute"),
        ("--memory 1.5G run ring", "--memory is '1.5G', expected a whole number and a unit"),
        ("--sbatch partition=gpu run ring", "expected one option of sbatch"),
        ("--sbatch '--qos=a\nb' run ring", "expected one option of sbatch"),
        ("--nodes 2 run ring --runner rounds", "played in one process; add --runner ray"),
        ("run ring --nodes 2", "No such option"),
        ("run ring --set play.mvoes=3", "play.moves"),
        ("run ring --runner ray --address head:6379", "a job starts its own cluster; leave it out"),
        ("run ring --runner ray --set cluster.address=local", "add --address auto"),
        (f"run digits --out new --set {TOO_MANY}", "nashgossip slurm --no-load"),
        (f"study digits --set {TOO_MANY}", "nashgossip slurm --no-load"),
        ("run ring --out taken", "taken exists already"),
        ("--script taken/file run ring", "exists already; choose another --script"),
        ("--script missing/job.sh run ring", "the script cannot be written to"),
        ("resume taken", "is not a run directory"),
        ("study ring --vary alpha.slef_weight=1,2", "self_weight"),
        ("study ring --out taken", "holds no study.yaml"),
        ("reproduce nothing", "claim 'nothing'"),
    ],
)
def test_wrong_request_is_refused_before_anything_is_written(arguments, message):
    Path("taken").mkdir()
    Path("taken/file").touch()
    result = CliRunner().invoke(app, ["slurm", *shlex.split(arguments)])
    assert result.exit_code == 2
    assert message in " ".join(result.output.split())
    assert os.listdir() == ["taken"]


@pytest.mark.parametrize("setting", ["data={source: table, file: staged.csv}", "topology={file: staged.csv}"])
def test_input_that_only_compute_nodes_may_have_gets_a_warning(setting):
    result = CliRunner().invoke(app, ["slurm", "run", "digits", "--set", setting])
    assert result.exit_code == 0, result.output
    assert "the job will fail unless its nodes can load this input" in " ".join(result.output.split())


def test_study_whose_first_point_alone_is_impossible_gets_a_script():
    result = CliRunner().invoke(app, ["slurm", "study", "ring", "--vary", "gossip.fan_out=5,1"])
    assert result.exit_code == 0, result.output
    assert "some trials will fail" in " ".join(result.output.split())


@pytest.mark.parametrize(("other", "expected"), [("star", 1), ("random_labeled_tree", 0)])
def test_study_refuses_a_setting_that_has_no_effect_at_any_point(other, expected):
    command = ["slurm", "study", "ring", "--set=topology.seed=3", f"--vary=topology.generator=ring,{other}"]
    result = CliRunner().invoke(app, command)
    assert result.exit_code == 2 * expected, result.output
    assert result.output.count("topology.seed has no effect") == expected


def test_data_are_not_checked_with_no_load():
    command = ["run", "digits", "--set", *shlex.split(TOO_MANY)]
    assert CliRunner().invoke(app, command).exit_code == 2
    written("--no-load", *command)


def test_study_with_one_impossible_point_gets_a_warning():
    result = CliRunner().invoke(
        app,
        [
            "slurm",
            "study",
            "digits",
            "--set",
            *shlex.split(TOO_MANY),
            "--vary=data.split.options.classes_per_player=2,11",
        ],
    )
    assert (result.exit_code, "some trials will fail" in result.output) == (0, True), result.output


def test_temporary_folder_is_the_first_short_one(monkeypatch, tmp_path):
    monkeypatch.delenv("RAY_TMPDIR", raising=False)
    monkeypatch.setenv("TMPDIR", "/usr")
    assert _short_parent() == "/usr"
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    assert _short_parent() == "/tmp"


def test_job_without_progress_is_not_requeued(capsys):
    run_experiment("ring", ["play.runner=rounds", "play.moves=2", "play.samples=20"], out="run", progress=False)
    assert job._progress("run") == 2
    assert job._supervise(Work("run", False, [], ["resume", "run", "--moves=9"]), {signal.SIGUSR1}) == 1
    assert "saved no progress within its time limit, so it is not requeued" in capsys.readouterr().err


@pytest.mark.slow
def test_script_plays_the_run_from_any_directory_and_only_once():
    written("--script=job.sh", "run", *SMALL, "--out=run")
    script = ["bash", str(Path("job.sh").absolute())]
    outside = {name: value for name, value in os.environ.items() if not name.startswith("SLURM_")}
    refused = subprocess.run(script, env=outside, capture_output=True, text=True)
    assert (refused.returncode, "submit the script with sbatch" in refused.stderr) == (2, True)
    for expected in ("written to run", "nothing was changed"):
        done = subprocess.run(script, cwd="/", env=outside | {"SLURM_JOB_ID": "1"}, capture_output=True, text=True)
        assert (done.returncode, expected in done.stderr) == (0, True), done.stderr
    assert read_run("run").ended
