"""How a job interprets its environment and the answers of Slurm."""

import math
import os
import signal
import subprocess

import pytest
from ray._private.accelerators.amd_gpu import AMDGPUAcceleratorManager

from nashgossip.runners.engines.cluster.allocation import _step_variables
from nashgossip.runners.engines.cluster.errors import StartError
from nashgossip.runners.engines.cluster.gpus.amd_gpus import hip_variables
from nashgossip.runners.slurm import job
from nashgossip.runners.slurm.job import head_address
from nashgossip.runners.slurm.notice import seconds_to_save


@pytest.fixture
def scontrol(tmp_path, monkeypatch):
    """Returns a function that sets the output and the exit status of `scontrol`."""
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    monkeypatch.setenv("SLURM_JOB_ID", "1")

    def answer(text, status=0):
        (tmp_path / "scontrol").write_text(f"#!/bin/sh\necho '{text}'\nexit {status}\n")
        (tmp_path / "scontrol").chmod(0o755)

    return answer


@pytest.mark.parametrize(
    ("answer", "seconds"),
    [
        ("Comment= JobState=RUNNING RunTime=00:58:00 TimeLimit=01:00:00", 100),
        ("JobState=RUNNING RunTime=00:58:00 TimeLimit=UNLIMITED", math.inf),
        ("JobState=COMPLETING\nKillWait        = 40 sec", 30),
    ],
)
def test_wait_follows_the_notice(scontrol, answer, seconds):
    scontrol(answer)
    assert seconds_to_save() == seconds


def test_command_is_aborted_only_when_the_notice_is_known_to_have_run_out(scontrol, capsys):
    with subprocess.Popen(
        ["env", "--default-signal=INT", "sh", "-c", "echo; exec cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE
    ) as process:
        process.stdout.readline()
        scontrol("")
        job._await_save(process)
        assert "the remaining time is unknown" in capsys.readouterr().err
        assert process.poll() is None
        scontrol("JobState=RUNNING RunTime=01:00:00 TimeLimit=01:00:00")
        job._await_save(process)
        assert "not saved in time" in capsys.readouterr().err
        assert process.wait(60) == -signal.SIGINT


@pytest.mark.parametrize(
    ("answer", "kept"),
    [
        ("MinMemoryNode=3G JobName=gpu JOB_GRES=(null)", {"SLURM_MEM_PER_NODE"}),
        ("MinMemoryCPU=3G TresPerJob=gres:gpu:3", {"SLURM_MEM_PER_CPU", "SLURM_GPUS_ON_NODE"}),
        ("MinMemoryNode=0", set()),
    ],
)
def test_resources_of_an_enclosing_allocation_are_dropped(scontrol, monkeypatch, answer, kept):
    names = {"SLURM_MEM_PER_NODE", "SLURM_MEM_PER_CPU", "SLURM_GPUS_ON_NODE"}
    for name in names:
        monkeypatch.setenv(name, "1")
    scontrol(answer)
    job._drop_inherited()
    assert names & set(os.environ) == kept


def test_step_inherits_no_requests():
    kept = dict.fromkeys(["PATH", "SLURM_CONF", "SLURM_JOB_ID", "SLURM_MEM_PER_NODE"], "1")
    assert _step_variables(kept | dict.fromkeys(["SLURM_GPUS", "SLURM_GRES", "SLURM_CPU_BIND_LIST"], "3")) == kept


def test_unknown_route_to_the_other_nodes_is_reported(scontrol, monkeypatch):
    monkeypatch.setenv("SLURM_JOB_NODELIST", "host[1-2]")
    scontrol("", 1)
    with pytest.raises(StartError, match="no route to the other nodes was found"):
        head_address()


@pytest.mark.parametrize(
    ("given", "devices"),
    [
        ({"ROCR": "2,3"}, ["0", "1"]),
        ({"ROCR": "GPU-4f2a"}, ["0"]),
        ({"ROCR": ""}, []),
        ({"ROCR": "0,1", "CUDA": "0,1"}, ["0", "1"]),
        ({"ROCR": "2,3", "CUDA": "1"}, ["1"]),
        ({"ROCR": "2,3", "HIP": "1"}, ["1"]),
        ({}, None),
    ],
)
def test_ray_accepts_the_amd_gpus_that_slurm_selects(given, devices, monkeypatch):
    variables = {f"{name}_VISIBLE_DEVICES": value for name, value in given.items()}
    for name in ("ROCR", "CUDA", "HIP"):
        monkeypatch.delenv(f"{name}_VISIBLE_DEVICES", raising=False)
    for name, value in (variables | hip_variables(variables)).items():
        monkeypatch.setenv(name, value)
    assert AMDGPUAcceleratorManager.get_current_process_visible_accelerator_ids() == devices
