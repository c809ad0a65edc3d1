"""Whole runs on a cluster with a logical GPU, from a driver that has none."""

import pytest
import ray

from nashgossip.runners import read_run
from nashgossip.runners.engines.cluster.session import loopback
from nashgossip.topology._support import names

from ...runs.test_moving import command, write_rows, write_yaml

MODULE = '''
import ray
from nashgossip.agents import PPCAModel

def model(space, device="auto"):
    """Like a network, it cannot be built on cuda in a process that has no GPU."""
    if device == "cuda" and not (ray.is_initialized() and ray.get_runtime_context().get_accelerator_ids()["GPU"]):
        with open(__file__ + ".refused", "w"):
            raise RuntimeError("no GPU")
    return PPCAModel(space)
'''


@pytest.fixture
def logical_gpu(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(names, "_TRUSTED", [])
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    with loopback():
        ray.init("local", num_cpus=1, num_gpus=1, include_dashboard=False, object_store_memory=100_000_000)
        yield
        ray.shutdown()


@pytest.mark.slow
def test_driver_without_a_gpu_plays_a_cuda_run(logical_gpu, tmp_path):
    (tmp_path / "on_gpu.py").write_text(MODULE)
    write_rows(tmp_path / "rows.npz")
    experiment = {
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": {"source": "npz", "file": "rows.npz"},
        "model": {"kind": "on_gpu:model"},
        "play": {"runner": "ray", "mode": "synchronous", "moves": 3, "samples": 20, "measure": 20, "baseline": True},
        "cluster": {"players_per_actor": 2},
    }
    run = ["run", write_yaml(tmp_path / "gpu.yaml", experiment), "--trust", "on_gpu"]
    run += ["--set", "model.options.device=cuda"]
    assert "cluster.gpus" in command(*run, "--set", "cluster.gpus=0", status=2)
    command(*run, "--out", "shared")
    command(*run, "--set", "cluster.gpus=1", "--out", "reserved")
    assert read_run("shared").ended
    assert "use the CPU" not in command("resume", "reserved", "--moves", 4)

    ray.shutdown()
    ray.init("local", num_cpus=1, num_gpus=0, include_dashboard=False, object_store_memory=100_000_000)
    assert "no node has a GPU" in command(*run, status=2)
    for name in ("shared", "reserved"):
        assert command("resume", name, "--moves", 5).count("so the models use the CPU") == 1
        assert read_run(name).ended
    assert read_run("reserved").experiment.cluster.gpus == 1
    assert not (tmp_path / "on_gpu.py.refused").exists()
