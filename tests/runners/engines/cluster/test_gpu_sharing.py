"""Actors and trials share the logical GPUs of a cluster. Each model reports the GPUs that its process sees."""

import json
import os
import signal
import tempfile
from collections import Counter
from pathlib import Path

import numpy as np
import pytest
import ray

import nashgossip as ng
from nashgossip.runners import run_experiment, study
from nashgossip.runners.engines.cluster.deployment import Deployment, Resources
from nashgossip.runners.engines.cluster.errors import ShortageError
from nashgossip.runners.engines.cluster.gpus.gpu_use import with_shared_gpus
from nashgossip.runners.engines.cluster.idle import end_idle_actors
from nashgossip.runners.engines.cluster.nodes import PROCESSES_PER_GPU, Node

from ....ray_runs import wait_until

SOUTH = {"site": "south"}


class Witness:
    """A model that needs no device. It writes a file for its process when it learns."""

    def __init__(self, space, folder, device="auto"):
        self.space = space
        self.folder = folder
        self.device = device

    def learn(self, sources, rng):
        context = ray.get_runtime_context()
        if context.get_actor_id() or context.get_task_id():
            gpus = os.environ.get("CUDA_VISIBLE_DEVICES")
            seen = {"gpus": gpus, "node": context.get_node_id(), "device": self.device}
            Path(self.folder, str(os.getpid())).write_text(json.dumps(seen))

    def generate(self, n, rng):
        return self.space.batch({"x": rng.normal(size=(n, 2))})

    def state(self):
        return {}

    def load(self, state): ...


@pytest.fixture
def folder(tmp_path, monkeypatch):
    monkeypatch.delenv("CUDA_VISIBLE_DEVICES", raising=False)
    (tmp_path / "seen").mkdir()
    return tmp_path / "seen"


@pytest.fixture
def pausing(raylets):
    """Ends the actors of a paused game before their cluster ends."""
    yield
    end_idle_actors()


def experiment(folder, players):
    return {
        "topology": {"generator": "complete", "arguments": {"n": players}},
        "data": {"source": {"x": np.random.default_rng(0).normal(size=(100, 2))}},
        "model": {"kind": Witness, "options": {"folder": str(folder)}},
        "play": {"runner": "ray", "mode": "synchronous", "moves": 2, "samples": 5, "measure": 0, "baseline": False},
    }


def reports(folder):
    """Removes the files of the models, and returns their content by process."""
    found = {int(file.name): json.loads(file.read_text()) for file in folder.iterdir()}
    for process in found:
        (folder / str(process)).unlink()
    return found


def visible(folder):
    return sorted(report["gpus"] for report in reports(folder).values())


def play(folder, players, settings=()):
    run_experiment(experiment(folder, players), settings, out=tempfile.mkdtemp(dir=folder.parent), progress=False)


def start(folder, players):
    """Returns a game of sites that can pause."""
    rows = {"x": np.random.default_rng(0).normal(size=(100, 2)), "site": np.arange(100) % players}
    settings = {
        "model.kind": Witness,
        "model.options": {"folder": str(folder)},
        "play": {"runner": "ray", "mode": "synchronous", "moves": 9, "samples": 5, "measure": 0},
    }
    return ng.start(rows, player="site", settings=settings, progress=False)


def play_study(folder, content, **options):
    found = study(content, out=folder.parent / "study", progress=False, **options)
    assert not found.failed


def processes(players, networks, nodes, settings):
    """Returns the numbers of processes with and without a shared GPU."""
    devices = {player: {"auto"} for player in range(networks)}
    deployment = with_shared_gpus(Deployment(**settings), devices, range(players), nodes).fitted(range(players), nodes)
    counts = Counter(request.shares_gpu for request in deployment.requests(range(players)).values())
    return counts[True], counts[False]


@pytest.mark.parametrize(
    ("players", "networks", "nodes", "settings", "expected"),
    [
        (6, 6, [Node(16.0, 1.0)], {}, (6, 0)),
        (80, 80, [Node(16.0, 1.0)], {}, (PROCESSES_PER_GPU, 0)),
        (80, 80, [Node(16.0, 2.0)], {}, (2 * PROCESSES_PER_GPU, 0)),
        (80, 80, [Node(16.0, 1.0)], {"players_per_actor": 1}, (80, 0)),
        (80, 80, [Node(16.0)], {}, (0, 80)),
        (80, 80, [Node(16.0, 1.0)], {"gpus": 0}, (0, 80)),
        (80, 2, [Node(16.0, 1.0)], {}, (2, 78)),
        (8, 8, [Node(16.0), Node(2.0, 1.0)], {"cpus": 1.0}, (2, 0)),
        (8, 8, [Node(16.0), Node(2.0, 1.0)], {"cpus": 1.0, "players_per_actor": 1}, (0, 8)),
        (3, 3, [Node(4.0, labels=SOUTH), Node(4.0, 1.0)], {"nodes": {"0": SOUTH}}, (2, 1)),
        (3, 3, [Node(4.0, 1.0)], {"players": {"0": Resources(gpus=0)}}, (2, 1)),
        (3, 3, [Node(4.0, 1.0)], {"players": {"0": Resources(gpus=1)}}, (0, 3)),
        (3, 3, [Node(4.0, 2.0)], {"players": {"0": Resources(gpus=1)}}, (2, 1)),
    ],
)
def test_processes_that_share_gpus(players, networks, nodes, settings, expected):
    assert processes(players, networks, nodes, settings) == expected


@pytest.mark.slow
def test_actors_get_the_gpus_that_their_settings_ask_for(raylets, folder, monkeypatch):
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "4,6,7")
    raylets(workers=0).add(cpus=2, gpus=3)
    play(folder, 5, {"model.players": {"4": {"options": {"device": "cpu"}}}})
    assert visible(folder) == ["", "4", "4", "6", "7"]
    play(folder, 2, {"model.options.device": "cuda:2", "cluster.players_per_actor": 2})
    assert visible(folder) == ["4,6,7"]
    with pytest.raises(ShortageError, match="cuda:3"):
        play(folder, 2, {"model.options.device": "cuda:3"})
    play(folder, 2, {"cluster.gpus": 0, "cluster.players_per_actor": 2})
    assert visible(folder) == [""]
    play(folder, 2, {"cluster.gpus": 0.5})
    assert visible(folder) == ["4", "4"]


@pytest.mark.slow
def test_reserved_gpus_are_not_shared(raylets, folder):
    raylets(workers=0).add(cpus=2, gpus=2)
    play(folder, 3, {"cluster.players": {"2": {"gpus": 1}}})
    assert sorted(Counter(visible(folder)).values()) == [1, 2]

    wait_until(lambda: ray.available_resources().get("GPU") == 2)
    group = ray.util.placement_group([{"GPU": 1}])
    wait_until(lambda: group.wait(1) and ray.available_resources().get("GPU") == 1)
    play(folder, 2)
    assert visible(folder) == ["1", "1"]


@pytest.mark.slow
@pytest.mark.kills
@pytest.mark.usefixtures("pausing")
def test_a_replacement_and_a_fork_get_their_gpus(raylets, folder):
    raylets(workers=0).add(cpus=2, gpus=2)
    game = start(folder, 2)
    game.advance(moves=1)
    before = reports(folder)
    os.kill(next(process for process in before if before[process]["gpus"] == "1"), signal.SIGKILL)
    game.advance(moves=1)
    assert visible(folder) == ["0", "1"]
    branch = game.fork()
    branch.advance(moves=1)
    assert visible(folder) == ["0", "1"]
    game.advance(moves=1)
    assert visible(folder) == ["0", "1"]


@pytest.mark.slow
@pytest.mark.kills
@pytest.mark.usefixtures("pausing")
def test_networks_stay_on_the_nodes_with_gpus_when_one_is_lost(raylets, folder):
    cluster = raylets(workers=1, cpus=8)
    kept = cluster.add(cpus=1, gpus=1)
    lost = cluster.add(cpus=1, gpus=1)
    game = start(folder, 4)
    game.advance(moves=1)
    assert Counter(report["node"] for report in reports(folder).values()) == {kept: 2, lost: 2}
    cluster.kill(lost)
    game.advance(moves=1)
    assert [(report["node"], report["gpus"]) for report in reports(folder).values()] == [(kept, "0")] * 4


@pytest.mark.slow
def test_trials_share_the_gpus(raylets, folder):
    raylets(workers=1).add(cpus=2, gpus=2)
    content = {"experiment": experiment(folder, 2), "set": {"play.runner": "rounds"}}
    play_study(folder, content | {"seeds": 1, "vary": {"model.options.device": ["cpu", "auto", "cuda", "cuda:1"]}})
    seen = {report["device"]: report["gpus"] for report in reports(folder).values()}
    assert not seen["cpu"]
    assert {seen["auto"], seen["cuda"]} <= {"0", "1"}
    assert seen["cuda:1"] == "0,1"


@pytest.mark.slow
@pytest.mark.parametrize("jobs", [1, 2])
def test_actors_of_trials_share_the_gpus(raylets, folder, jobs):
    raylets(workers=1).add(cpus=2, gpus=2)
    play_study(folder, {"experiment": experiment(folder, 2), "seeds": jobs}, jobs=jobs)
    assert set(visible(folder)) == {"0", "1"}


@pytest.mark.slow
def test_a_study_on_its_own_connection_reuses_one_process_for_each_gpu(raylets, folder):
    cluster = raylets(workers=0)
    cluster.add(cpus=2, gpus=2)
    ray.shutdown()
    content = {"experiment": experiment(folder, 2), "set": {"play.runner": "rounds"}, "seeds": 6}
    play_study(folder, content, address=cluster.address)
    assert visible(folder) == ["0", "1"]


@pytest.mark.slow
def test_a_local_ray_has_the_gpus_that_torch_counts(folder, monkeypatch):
    torch = pytest.importorskip("torch")
    monkeypatch.setattr(torch.cuda, "device_count", lambda: 2)
    play(folder, 2)
    assert visible(folder) == ["0", "1"]
