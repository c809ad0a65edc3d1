"""Jobs on a real Slurm."""

import sys
import time

import pytest

from nashgossip.runners import read_run, run_experiment

from ...ray_runs import wait_until
from .cluster import slurm_cluster

pytestmark = pytest.mark.slow(first=True)

SETTINGS = ["topology.arguments.n=4", "play.samples=20", "play.every=1", "play.measure=0"]


def test_job_on_two_nodes_survives_time_limit_preemption_and_scancel(tmp_path):
    # Without periodic checkpoints, the run can advance only by the saves that the signals cause.
    on_ray = ["play.mode=synchronous", "play.checkpoint_seconds=3600", "cluster.players_per_actor=2", "cluster.cpus=1"]
    command = ["run", "ring", "--runner=ray", "--moves=100000", *(f"--set={one}" for one in SETTINGS + on_ray)]
    with slurm_cluster() as slurm:
        idle = slurm.programs()
        slurm(sys.executable, "-m", "nashgossip.runners", "slurm", "--nodes=2", "--time=20", *command, "--out=run")
        job = slurm("sbatch", "--parsable", "run.sbatch")
        log, saved = slurm.shared / f"slurm-{job}.out", [0.0]

        def last_time():
            time.sleep(0.5)  # Reading without pause would take a CPU from the job.
            try:
                return float(read_run(slurm.shared / "run").frame()["time"].max())
            except ValueError, KeyError:  # The run has not begun.
                return 0.0

        def interrupt(state, *action):
            assert wait_until(lambda: last_time() > saved[-1] + 2, 300), log.read_text() + slurm("squeue")
            assert len(slurm.temporary_folders()) == 2
            reached = last_time()
            slurm(*action)
            assert wait_until(lambda: slurm.state(job) == state, 200), log.read_text()
            assert wait_until(lambda: slurm.programs() == idle, 30), (slurm.programs() - idle, log.read_text())
            assert slurm.temporary_folders() == []
            newest = max((slurm.shared / "run/checkpoints/laboratory").iterdir())
            assert int("".join(filter(str.isdigit, newest.name))) == last_time() >= reached, log.read_text()
            saved.append(last_time())

        def release():
            """Ends Slurm's delay of two minutes, but not in the second in which it revoked the job's credential."""
            time.sleep(2)
            slurm("scontrol", "update", f"job={job}", "StartTime=now")

        interrupt("PENDING", "sbatch", "--partition=urgent", "--nodes=3", "--wrap=true")
        release()
        interrupt("PENDING", "scancel", "--batch", "--signal=USR1", job)
        release()
        interrupt("CANCELLED", "scancel", job)

        assert log.read_text().count("nodes 2, CPUs 2, GPUs 0") == 3
        found = read_run(slurm.shared / "run").frame()
    alone = [*SETTINGS, "play.runner=rounds", f"play.moves={saved[-1]:.0f}"]
    expected = run_experiment("ring", alone, out=str(tmp_path / "rounds"), progress=False).frame()
    columns = ["time", "messages", "nash_gap", "error_rms"]
    assert found[columns].equals(expected[columns])
