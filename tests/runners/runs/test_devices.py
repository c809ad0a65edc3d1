"""Notices of idle GPUs, and runs with `device: cuda` in a process that has no GPU."""

import warnings
from dataclasses import replace
from functools import partial
from pathlib import Path

import numpy as np
import pytest

torch = pytest.importorskip("torch")

from nashgossip import start  # noqa: E402
from nashgossip.agents.models.neural import FlowModel  # noqa: E402
from nashgossip.agents.models.neural.trainer import devices  # noqa: E402
from nashgossip.games import PlayerSpec, Space, Variable  # noqa: E402
from nashgossip.runners import load_experiment, read_run, run_experiment  # noqa: E402
from nashgossip.runners.audits.audit import audit_run  # noqa: E402
from nashgossip.runners.engines.cluster.deployment import Deployment, Resources  # noqa: E402
from nashgossip.runners.engines.cluster.gpus.gpu_use import gpu_devices, gpu_notes, with_shared_gpus  # noqa: E402
from nashgossip.runners.engines.cluster.nodes import Node  # noqa: E402
from nashgossip.runners.experiments.building import build_game  # noqa: E402
from nashgossip.runners.experiments.files.loading import experiment_of  # noqa: E402
from nashgossip.runners.experiments.prepare import prepare  # noqa: E402
from nashgossip.runners.experiments.sections.model.devices import (  # noqa: E402
    device_notes,
    devices_of,
    idle_gpu_notes,
    on_present_devices,
)
from nashgossip.runners.runs.trained.generate import generate  # noqa: E402
from nashgossip.runners.studies.run import study  # noqa: E402

from .test_moving import command, write_rows  # noqa: E402

pytestmark = pytest.mark.skipif(torch.cuda.is_available(), reason="these tests are about a process without a GPU")


@pytest.fixture
def flows(tmp_path, monkeypatch):
    """A small experiment of two neural players."""
    monkeypatch.chdir(tmp_path)
    write_rows(tmp_path / "rows.npz")
    return {
        "name": "flows",
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": {"source": "npz", "file": "rows.npz"},
        "model": {"kind": "flow", "options": {"steps": 1, "batch": 8}},
        "play": {"moves": 1, "samples": 10, "measure": 10},
        "audit": {"batches": 2},
    }


def game_on(content, device):
    return build_game(experiment_of(content, settings=[f"model.options.device={device}"]))


@pytest.mark.parametrize(
    ("named", "gpus", "note"),
    [
        ({"cpu"}, 1, "the GPU cuda:0 stays idle"),
        ({"auto"}, 2, "the GPU cuda:1 stays idle"),
        ({"auto"}, 1, None),
        ({"cuda", "cuda:1"}, 2, None),
        ({"cpu"}, 0, None),
        (set(), 1, None),
    ],
)
def test_notice_of_an_idle_gpu_in_this_process(monkeypatch, named, gpus, note):
    monkeypatch.setattr(devices, "usable_gpus", lambda: gpus)
    monkeypatch.setattr(devices, "unsupported_gpus", lambda: 0)
    notes = idle_gpu_notes(named)
    assert notes == [] if note is None else note in notes[0]


@pytest.mark.slow
def test_study_reports_a_gpu_without_cuda_support_once(flows, monkeypatch):
    monkeypatch.setattr(devices, "unsupported_gpus", lambda: 1)
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        study({"experiment": flows, "seeds": 2}, out="study", jobs=1)
    assert sum("torch was built without CUDA" in str(one.message) for one in caught) == 1
    assert "built without CUDA" in device_notes(experiment_of(flows), in_process=True)[0]
    assert devices_of(load_experiment("ring")) == set()


def test_notices_of_idle_gpus_on_a_cluster(flows):
    def notes(game, deployment, gpus):
        nodes = [Node(2.0, gpus)]
        return gpu_notes(game, with_shared_gpus(deployment, gpu_devices(game), game.players, nodes), nodes)

    auto = game_on(flows, "auto")
    cpu = game_on(flows, "cpu")
    ring = build_game(load_experiment("ring"))
    first_reserves = Deployment(players={"0": Resources(gpus=1)})
    assert "no GPU is shared with player 1" in notes(auto, first_reserves, 1)[0]
    assert "reserved for player 0 stay idle" in notes(cpu, first_reserves, 2)[0]
    assert "their models use the CPU" in notes(ring, Deployment(gpus=0.1), 1)[0]
    assert notes(auto, first_reserves, 2) == []
    for game, requested, gpus in ((auto, None, 1), (auto, None, 0), (auto, 0.5, 1), (auto, 0, 1), (ring, None, 1)):
        assert notes(game, Deployment(gpus=requested), gpus) == []


@pytest.mark.parametrize(("device", "gpus"), [("cuda", 0), ("cuda:1", 0.5), ("cuda:2", 2)])
def test_device_beyond_the_requested_gpus_is_refused_before_ray_starts(flows, device, gpus):
    experiment = experiment_of(flows, settings=["runner=ray", "on_failure=fail", f"cluster.gpus={gpus}"])
    with pytest.raises(ValueError, match=f"device of player 0 is {device}, .* cluster.gpus"):
        next(iter(prepare(experiment, game=game_on(flows, device)).playthrough()))


def test_driver_builds_no_model_on_the_device_of_the_players(flows):
    space = Space((Variable("x", "real", (2,)),))
    spec = PlayerSpec(model=lambda: FlowModel(space, device="cuda"), data=space.batch({"x": np.eye(2)}))
    assert (spec.variables, spec.traits.device) == (space, "cuda")
    with pytest.raises(ValueError, match="device is 'cuda', which cannot be used here"):
        spec.model()
    with pytest.raises(ValueError, match="device is 'gpu', which cannot be used here"):
        _ = replace(spec, model=partial(FlowModel, space, device="gpu")).traits
    with pytest.raises(ValueError, match="device is 'cuda', which cannot be used here"):  # There is no silent fallback.
        run_experiment(flows, ["model.options.device=cuda"], progress=False)


@pytest.mark.slow
def test_stored_cuda_run_is_evaluated_on_the_cpu(flows):
    run = run_experiment(flows, ["model.options.device=cpu"], out="run", progress=False).path
    before = generate(run, rows=5)
    file = run / "experiment.yaml"
    file.write_text(file.read_text().replace("device: cpu", "device: cuda"))
    after = generate(run, rows=5)
    assert (after.batches, before.notes) == (before.batches, ())
    assert after.notes == ("the run was played on cuda, which is not available here, so the models use the CPU",)
    audit = audit_run(run, shadows=8)
    assert audit.notes[-1].endswith("so the models use the CPU.")
    assert audit.settings["model"]["options"]["device"] == "cuda"
    assert "report.html" in command("report", run)
    assert command("resume", run, "--moves", 2).count("so the models use the CPU") == 1
    extended = read_run(run)
    assert extended.ended
    assert (extended.experiment.play.moves, extended.experiment.model.options["device"]) == (2, "cuda")


@pytest.mark.slow
def test_stored_cuda_run_is_forked_on_the_cpu(flows, caplog):
    run = run_experiment(flows, ["model.options.device=cpu"], out="run", progress=False).path
    file = run / "experiment.yaml"
    file.write_text(file.read_text().replace("device: cpu", "device: cuda:1"))
    assert start(run, settings={"play.moves": 2}, progress=False).finish().ended
    assert caplog.text.count("played on cuda:1, which is not available here") == 1


@pytest.mark.slow
@pytest.mark.parametrize(("runner", "jobs"), [("rounds", 1), ("rounds", 2), ("ray", 1)])
def test_cuda_study_is_resumed_on_the_cpu(flows, runner, jobs, caplog):
    settings = {"model.options.device": "cpu", "play.runner": runner, "play.mode": "synchronous"}
    if runner == "ray":
        settings["cluster.players_per_actor"] = 2

    def interrupt(row):
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        study({"experiment": flows, "set": settings, "seeds": 1 + jobs}, out="study", jobs=1, on_trial=interrupt)
    for file in (Path("study/study.yaml"), Path("study/played.yaml")):
        file.write_text(file.read_text().replace("device: cpu", "device: cuda"))
    found = study("study", jobs=jobs)
    assert (len(found.table), found.failed) == (1 + jobs, 0)
    assert caplog.text.count("its remaining trials use the CPU") == 1


def test_default_device_of_a_users_model_is_replaced_too(flows):
    experiment = load_experiment(
        flows | {"model": {"kind": on_cuda, "players": {"1": {"options": {"device": "cuda:3"}}}}}
    )
    assert devices_of(experiment) == {"cuda", "cuda:3"}
    assert devices_of(on_present_devices(experiment)[0]) == {"cpu"}


def on_cuda(space, device="cuda"):
    return FlowModel(space, device=device)
