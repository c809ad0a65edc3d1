"""A study retries the trials of lost processes and of lost or faulty nodes, and uses nodes that join."""

import os
import signal
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import numpy as np
import pytest
import ray

from nashgossip.runners import study
from nashgossip.runners.studies.definition.study_file import StudyError
from nashgossip.runners.studies.playing.backlog import RETRIES
from nashgossip.topology import trust

pytestmark = [pytest.mark.slow, pytest.mark.kills]

SETTINGS = {"play.moves": 4, "play.samples": 50, "topology.arguments": {"n": 3}}
STUDY = {"name": "lossy", "experiment": "ring", "set": SETTINGS, "vary": {"alpha.self_weight": [0.2, 0.4, 0.6]}}
IN_ACTORS = {"play.runner": "ray", "play.mode": "synchronous"}
ON_ONE_CPU = {**IN_ACTORS, "play.workers": 1, "cluster.players_per_actor": 3}
ON_ALL_CPUS = {**IN_ACTORS, "cluster.players_per_actor": 2}


def gate(context, folder, doomed):
    """A player metric that reports its node, and holds a trial on the doomed node until that is killed."""
    node = ray.get_runtime_context().get_node_id()
    Path(folder, node).touch()
    if node == doomed:
        time.sleep(300)
    return 0.0


def read_weights(context, without):
    """A player metric whose file is missing on some nodes."""
    if ray.get_runtime_context().get_node_id() in without:
        raise FileNotFoundError("no weights.npz")
    return 0.0


class Model:
    """A model that accepts any device, and needs none."""

    def __init__(self, space, device):
        self.space = space

    def learn(self, sources, rng): ...

    def generate(self, n, rng):
        return self.space.batch({"x": rng.normal(size=(n, 2))})

    def state(self):
        return {}

    def load(self, state): ...


def results_of(found):
    return found.table.select(["trial", "seed", "outcome"]).to_pylist(), found.curves["error_rms"].to_pylist()


@pytest.mark.parametrize(
    ("settings", "jobs"), [({}, None), (ON_ONE_CPU, None), (ON_ALL_CPUS, 1)], ids=["tasks", "actors", "one-job"]
)
def test_trials_of_a_lost_node_are_retried_on_a_new_one(raylets, tmp_path, caplog, settings, jobs):
    undisturbed = study({**STUDY, "seeds": 1}, out=tmp_path / "undisturbed", jobs=1)
    cluster = raylets(workers=1, cpus=2)
    (doomed,) = cluster.workers
    trust(__name__)
    metric = {"kind": f"{__name__}:gate", "options": {"folder": str(tmp_path), "doomed": doomed}}
    content = {**STUDY, "seeds": 1, "set": {**SETTINGS, **settings, "play.metrics": {"gate": metric}}}

    def replace_node():
        try:
            cluster.wait((tmp_path / doomed).exists, "no trial has started")
            added = cluster.add(cpus=1)  # With one job, it is too small for the share that the trial had.
            if jobs is None:
                cluster.wait((tmp_path / added).exists, "the new node is unused")
        finally:
            cluster.kill(doomed)

    with ThreadPoolExecutor() as pool:
        replaced = pool.submit(replace_node)
        found = study(content, out=tmp_path / "disturbed", jobs=jobs)
        replaced.result()

    assert results_of(found) == results_of(undisturbed)
    assert f"retry 1 of {RETRIES}" in caplog.text
    assert ("divided anew" in caplog.text) == (jobs == 1)


@pytest.mark.usefixtures("unprepared")
def test_a_trial_that_always_kills_its_process_fails_alone_and_is_resumed(tmp_path, caplog):
    attempts = tmp_path / "attempts"
    driver = os.getpid()

    def fatal(outcome):
        if len(outcome.trace[-1].players) == 3 and os.getpid() != driver:
            with attempts.open("a") as file:
                file.write("x")
            os.kill(os.getpid(), signal.SIGKILL)
        return 0.0

    content = {**STUDY, "seeds": 1, "vary": {"topology.arguments.n": [3, 4, -1, 5]}}
    rows = []
    study(content, out=tmp_path / "s", jobs=2, measure=fatal, on_trial=rows.append)
    assert {row["trial"] for row in rows if row["outcome"] != "failed"} == {1, 3}
    assert (rows[-1]["trial"], rows[-1]["error"]) == (0, "its process died")
    assert len(attempts.read_text()) == 1 + RETRIES
    assert sum(message.startswith("retry") for message in caplog.messages) == RETRIES  # None is for the invalid graph.
    assert study(content, out=tmp_path / "s", jobs=1, measure=fatal).failed == 1


def test_trials_move_past_more_faulty_nodes_than_there_are_retries(raylets, tmp_path, caplog):
    undisturbed = study({**STUDY, "seeds": 2}, out=tmp_path / "undisturbed", jobs=1)
    cluster = raylets(workers=RETRIES + 2, cpus=1)
    trust(__name__)
    metric = {"kind": f"{__name__}:read_weights", "options": {"without": cluster.workers[1:]}}
    content = {**STUDY, "seeds": 2, "set": {**SETTINGS, "play.metrics": {"weights": metric}}}
    assert results_of(study(content, out=tmp_path / "disturbed")) == results_of(undisturbed)
    assert "retry on another node for trial" in caplog.text


def test_a_trial_that_fails_everywhere_tries_each_node_once(raylets, tmp_path, caplog):
    cluster = raylets(workers=2, cpus=1)
    content = {**STUDY, "seeds": 1, "vary": {"topology.arguments.n": [3, -1]}}
    found = study(content, out=tmp_path / "invalid")
    assert found.failed == 1
    assert "(on node " in found.table["error"][1].as_py()
    assert sum(message.startswith("retry") for message in caplog.messages) == 1

    def lacks_file(outcome):
        with (tmp_path / str(outcome.seed)).open("a") as file:
            print(ray.get_runtime_context().get_node_id(), file=file)
        raise FileNotFoundError("no reference.npz")

    with pytest.raises(StudyError, match="no reference.npz"):
        study({**STUDY, "seeds": 1}, out=tmp_path / "metric", measure=lacks_file)
    tried = [sorted(file.read_text().split()) for file in tmp_path.iterdir() if file.is_file()]
    assert sorted(cluster.workers) in tried
    assert all(len(set(nodes)) == len(nodes) for nodes in tried)


def test_a_process_gets_a_gpu_only_for_its_first_task(raylets, tmp_path):
    """CUDA reads the visible devices once in a process, and keeps its memory."""
    raylets(workers=0).add(cpus=2, gpus=2)
    experiment = {
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": {"source": {"x": np.random.default_rng(0).normal(size=(100, 2))}},
        "model": {"kind": Model},
        "play": {"runner": "rounds", "moves": 1, "measure": 0},
    }
    content = {"experiment": experiment, "vary": {"model.options.device": ["cpu", "cuda"]}, "seeds": 3}
    found = study(content, out=tmp_path, jobs=2, measure={"pid": lambda _: os.getpid()})
    processes = found.table["pid"].to_pylist()
    assert [processes.count(process) for process in processes[3:]] == [1, 1, 1]
    assert len(set(processes[:3])) <= 2
