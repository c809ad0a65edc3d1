"""Notices of idle GPUs, and runs with `device: cuda` in a process that has no GPU."""

import warnings
from dataclasses import replace
from functools import partial

import numpy as np
import pytest

torch = pytest.importorskip("torch")

from nashgossip.agents.models.neural import FlowModel  # noqa: E402
from nashgossip.agents.models.neural.trainer import devices  # noqa: E402
from nashgossip.games import PlayerSpec, Space, Variable  # noqa: E402
from nashgossip.runners import load_experiment, run_experiment  # noqa: E402
from nashgossip.runners.audits.audit import audit_run  # noqa: E402
from nashgossip.runners.engines.cluster.deployment import Deployment, Resources  # noqa: E402
from nashgossip.runners.engines.cluster.gpu_use import gpu_notes, require_requested_gpus  # noqa: E402
from nashgossip.runners.experiments.building import build_game  # noqa: E402
from nashgossip.runners.experiments.files.loading import experiment_of  # noqa: E402
from nashgossip.runners.experiments.prepare import prepare  # noqa: E402
from nashgossip.runners.experiments.sections.model.devices import device_notes, devices_of, idle_gpu_notes  # noqa: E402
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
    auto, cpu = game_on(flows, "auto"), game_on(flows, "cpu")
    assert gpu_notes(auto, Deployment(), 1) == [
        "no actor requests a GPU of the cluster; for the neural models, set cluster.gpus"
    ]
    assert "reserved for player 0 stay idle" in gpu_notes(cpu, Deployment(players={"0": Resources(gpus=1)}), 2)[0]
    ring = build_game(load_experiment("ring"))
    assert "their models use the CPU" in gpu_notes(ring, Deployment(gpus=0.1), 1)[0]
    for game, requested, gpus in ((auto, 0.5, 1), (auto, 1, 8), (auto, 0, 0), (ring, 0, 1)):
        assert gpu_notes(game, Deployment(gpus=requested), gpus) == []


def test_cuda_without_a_requested_gpu_is_refused_before_ray_starts(flows):
    game = game_on(flows, "cuda")
    require_requested_gpus(game, Deployment(gpus=0.5))
    with pytest.raises(ValueError, match="device of player 0, 1 is cuda, but an actor that requests no GPU sees none"):
        next(iter(prepare(experiment_of(flows, settings=["runner=ray", "on_failure=fail"]), game=game).playthrough()))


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
    assert "resume it on a machine that has it" in command("resume", run, "--moves", 2, status=2)
    assert (run / "summary.json").is_file()
