"""Runs on clusters that have no worker when the run starts."""

import re
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
import ray

from nashgossip.runners import Deployment, Resources, play
from nashgossip.runners.engines.cluster import TooLargeError, provisioning
from nashgossip.runners.engines.cluster.deployment import Persistence

from ....autoscaling import autoscaling_cluster, workers
from ....ray_runs import ring_game, wait_until
from ....trees import frozen

pytestmark = pytest.mark.slow(first=True)

IMPOSSIBLE = {
    "3 processes with 1 CPU each": {"cpus": 1.0, "players_per_actor": 1},
    "3 processes with 0.6 GPUs each": {"gpus": 0.6, "players_per_actor": 1},
    "1 process with 1.0 PB of memory": {"players": {"0": Resources(memory=1e15)}},
    "1 process on a node with {'site': 'south'}": {"labels": {"site": "south"}},
}


def test_a_cluster_without_workers_grows_plays_and_shrinks() -> None:
    worker = {"resources": {"CPU": 1, "GPU": 1}, "labels": {"site": "north"}, "max_workers": 2}
    # A worker must not be removed as idle while the other one is still starting.
    with autoscaling_cluster({"small": worker}, idle_seconds=30):
        for request, settings in IMPOSSIBLE.items():
            with pytest.raises(TooLargeError, match=f"the autoscaler cannot provide .*{re.escape(request)}.*: no node"):
                play(ring_game(3), "ray", moves=2, deployment=Deployment(**settings))
        assert len(ray.nodes()) == 1, "a node was started for a run that was refused"

        said: list[str] = []
        sizes: set[int] = set()
        options: dict[str, Any] = {"seed": 3, "moves": 2, "keep_states": True}
        deployment = Deployment(labels={"site": "north"}, persistence=Persistence(say=said.append))
        outcome = play(
            ring_game(100),
            "ray",
            mode="synchronous",
            deployment=deployment,
            on_record=lambda record: sizes.add(workers()),
            **options,
        )
        assert sizes == {2}
        assert any(re.search(r"^waiting up to \d+ s for room for 20 processes with 1 CPU each", line) for line in said)
        assert any(line.startswith("starting 100 players in 2 processes") for line in said)
        assert frozen(dict(outcome.states)) == frozen(dict(play(ring_game(100), **options).states))
        assert {group["state"] for group in ray.util.placement_group_table().values()} == {"REMOVED"}
        assert wait_until(lambda: workers() == 0)


@pytest.mark.exhaustive
def test_a_driver_without_gpus_waits_for_a_worker_with_gpus(
    raylets: Callable[..., Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(provisioning, "QUIET_S", 1.0)
    cluster = raylets(workers=0)
    said: list[str] = []
    deployment = Deployment(gpus=0.4, persistence=Persistence(say=said.append))
    held: list[bool] = []

    def note_gpus(record: Any) -> None:
        if not held:
            held.append(wait_until(lambda: ray.available_resources().get("GPU") == pytest.approx(2 - 3 * 0.4)))

    with ThreadPoolExecutor(1) as threads:
        options: dict[str, Any] = {"mode": "synchronous", "deployment": deployment, "on_record": note_gpus}
        run = threads.submit(play, ring_game(6), "ray", moves=2, **options)
        assert wait_until(lambda: said)
        assert "for room for 6 processes with 0.4 GPUs each; the cluster has 0 GPUs" in said[0]
        cluster.add(cpus=4, gpus=2)
        assert run.result().last.time == 2
    assert held[0]
    assert any(line.startswith("starting 6 players in 3 processes") for line in said)

    each = Deployment(players={str(player): Resources(gpus=0.4) for player in range(5)})
    with pytest.raises(
        TooLargeError, match="no room for 5 processes with 0.4 GPUs each .* a fraction cannot span GPUs"
    ):
        play(ring_game(5), "ray", moves=2, deployment=each)
