"""A study retries the trials of lost processes and nodes, and uses nodes that join."""

import os
import signal
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
import ray

from nashgossip.runners import study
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
