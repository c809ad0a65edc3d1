"""Jobs on three Slurm nodes, under conditions that are common at computing sites."""

import re
import sys
import time

import pytest

from nashgossip.runners import read_records, run_experiment
from nashgossip.runners.slurm.job import _progress

from ...ray_runs import wait_until
from ..runs.test_interruption import EXPERIMENT, MODEL
from .cluster import slurm_cluster

pytestmark = pytest.mark.exhaustive

WRITE = [sys.executable, "-m", "nashgossip.runners", "slurm", "--time=20"]
SETTINGS = ["topology.arguments.n=3", "play.samples=20", "play.measure=0"]
RING = ["run", "ring", "--out=run", *(f"--set={one}" for one in SETTINGS)]
ON_RAY = [*RING, "--runner=ray", "--set=play.mode=synchronous", "--set=cluster.players_per_actor=1"]


@pytest.fixture
def slurm():
    with slurm_cluster() as cluster:
        yield cluster


def submit(slurm, *prefix):
    return re.search(r"batch job (\d+)", slurm(*prefix, "sbatch", "--output=log", "run.sbatch"))[1]


def log(slurm):
    return (slurm.shared / "log").read_text() if (slurm.shared / "log").exists() else ""


def wait(slurm, job, condition):
    """Waits for a condition, and fails if the job ends without it."""
    wait_until(lambda: time.sleep(0.5) or condition() or slurm.state(job) in ("COMPLETED", "FAILED"), 300)
    assert condition(), log(slurm)


@pytest.mark.parametrize("site", ["shared TMPDIR", "GPUs for the whole job", "inside salloc", "Debian's host names"])
def test_job_uses_all_three_nodes(slurm, site):
    options, prefix, gpus = [], [], 0
    if site == "shared TMPDIR":
        prefix = ["env", f"TMPDIR={slurm.shared}"]
    elif site == "GPUs for the whole job":
        options, gpus = ["--sbatch=--gpus=4"], 4  # The nodes get different numbers.
    elif site == "inside salloc":
        options, prefix = ["--memory=3G"], ["salloc", "--mem-per-cpu=10", "--gpus=1", "srun"]
    else:
        slurm.name_hosts_like_debian()
    slurm(*WRITE, "--nodes=3", *options, *ON_RAY, "--moves=3", "--set=cluster.cpus=1")
    job = submit(slurm, *prefix)
    wait(slurm, job, lambda: slurm.state(job) == "COMPLETED")
    assert re.search(rf"Ray at 10\.77\.0\.1:\d+: nodes 3, CPUs 3, GPUs {gpus}\n", log(slurm)), log(slurm)
    assert not [*slurm.temporary_folders(), *slurm.shared.glob("ng-*")]


def test_job_survives_a_lost_node(slurm, tmp_path):
    spread = ["--set=cluster.cpus=0.5", "--set=cluster.placement=spread", "--set=play.checkpoint_seconds=1"]
    slurm(*WRITE, "--nodes=3", *ON_RAY, "--moves=1000000", *spread)
    job, run = submit(slurm), slurm.shared / "run"
    wait(slurm, job, lambda: _progress(str(run)))
    slurm.hosts.cut_power(3)
    slurm("scontrol", "update", "node=host3", "state=down", "reason=test")
    reached = len(read_records(run / "records"))
    wait(slurm, job, lambda: _progress(str(run)) > reached + 50)
    assert "Restarts=0" in slurm("scontrol", "show", "job", job)
    slurm("scancel", "--batch", "--signal=USR1", job)
    wait(slurm, job, lambda: "requeuing" in log(slurm))
    found = read_records(run / "records")["error_rms"]
    alone = [*SETTINGS, "play.runner=rounds", f"play.moves={len(found) - 1}"]
    expected = run_experiment("ring", alone, out=str(tmp_path / "rounds"), progress=False)
    assert found.equals(read_records(expected.records)["error_rms"])


def test_job_waits_for_a_long_move_and_saves_between_records(slurm):
    """The move ends only after the eight seconds that a run waits outside Slurm."""
    until_go = 'while not os.path.exists("go"): threading.Event().wait(0.1)'
    (slurm.shared / "endless.py").write_text(MODEL.replace("threading.Event().wait()", until_go))
    (slurm.shared / "endless.yaml").write_text(EXPERIMENT)
    rarely = ["--set=play.every=10000", "--set=play.checkpoint_seconds=3600", "--moves=100000"]
    slurm(*WRITE, "run", "endless.yaml", "--trust=endless", "--runner=virtual", "--out=run", *rarely)
    job = submit(slurm, "env", f"DESK={slurm.shared}")
    wait(slurm, job, (slurm.shared / "learns").exists)
    slurm("scancel", "--batch", "--signal=USR1", job)
    wait(slurm, job, lambda: "waiting up to" in log(slurm))
    time.sleep(12)
    (slurm.shared / "go").touch()
    wait(slurm, job, lambda: slurm.state(job) == "PENDING")
    assert len(read_records(slurm.shared / "run/records")) == 1 < _progress(str(slurm.shared / "run"))
