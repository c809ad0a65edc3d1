"""The cluster of raylets that other tests play on: a death is noticed, a new one joins, and nothing is left behind."""

import os
import time

import pytest
import ray
from ray.exceptions import ActorDiedError


class Placed:
    """An actor that says where it is."""

    def where(self) -> tuple[str, int]:
        return ray.get_runtime_context().get_node_id(), os.getpid()


@pytest.mark.kills
@pytest.mark.exhaustive
def test_a_killed_raylet_is_noticed_and_replaced_and_nothing_is_left(raylets) -> None:
    cluster = raylets(workers=2, cpus=1)
    assert cluster.alive() == {cluster.head, *cluster.workers}
    actors = [ray.remote(Placed).options(num_cpus=1).remote() for _ in range(2)]
    places = ray.get([actor.where.remote() for actor in actors], timeout=300)
    assert {node for node, _ in places} == set(cluster.workers)

    cluster.kill(places[0][0])

    def ask_until_it_is_gone() -> None:  # its process ends by itself, a little later
        for _ in range(600):
            ray.get(actors[0].where.remote(), timeout=300)
            time.sleep(0.1)

    with pytest.raises(ActorDiedError):
        ask_until_it_is_gone()
    assert ray.get(actors[1].where.remote(), timeout=300) == places[1]

    added = cluster.add()
    assert cluster.alive() == {cluster.head, places[1][0], added}
    another = ray.remote(Placed).options(num_cpus=1).remote()
    assert ray.get(another.where.remote(), timeout=300)[0] == added

    noted = cluster._processes
    cluster.close()
    assert not ray.is_initialized()
    assert len(noted) > 5
    cluster.wait(lambda: not any(process.is_running() for process in noted), "a process is left")
    cluster.wait(lambda: not any(os.path.exists(f"/proc/{pid}") for _, pid in places), "an actor is left")
