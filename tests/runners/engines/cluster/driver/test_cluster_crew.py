"""The actors of a run as its supervisors find them: taken over, missed, ended, or placed where no node is."""

import contextlib
import math
import re
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
import pytest
import ray
from ray.exceptions import ActorDiedError, ActorUnavailableError, NodeDiedError, OutOfMemoryError
from typer.testing import CliRunner

from nashgossip.agents.actors.actor import find_actor
from nashgossip.games import Game
from nashgossip.runners import Deployment, Resources, load_experiment, play
from nashgossip.runners.cli.main import app
from nashgossip.runners.engines.cluster import PlayerLostError, StartError, StoreError, TooLargeError
from nashgossip.runners.engines.cluster.deployment import PACKING, Persistence
from nashgossip.runners.engines.cluster.driver.actors import ActorPool, Lost, Silent, ready_of
from nashgossip.runners.engines.cluster.driver.failures import FailurePolicy
from nashgossip.runners.engines.cluster.driver.layout import Layout
from nashgossip.runners.experiments.files.loading import dump_experiment
from nashgossip.runners.experiments.prepare import reading
from nashgossip.runners.storage.checkpoints import CheckpointStore

from .....agents.actors.crew import refusing
from .....ray_runs import free_cpus, ray_session, ring_game, wait_until


@pytest.fixture(scope="module", autouse=True)
def session() -> Iterator[None]:
    with ray_session(models=sys.modules[__name__]):
        yield


@pytest.fixture(autouse=True)
def nothing_is_left() -> Iterator[None]:
    yield
    assert wait_until(lambda: free_cpus() == 2.0), "an actor, or what was reserved for it, still holds CPUs"


def pool_of(deployment: Deployment, game: Game | None = None) -> ActorPool:
    return ActorPool(Layout(game or ring_game(2), 1, deployment))


def begun(pool: ActorPool) -> None:
    ray.get([handle.begin.remote() for handle in pool.handles.values()], timeout=300)


def there(run: str, index: int) -> bool:
    with contextlib.suppress(LookupError):
        find_actor("nashgossip", run, index)
        return True
    return False


def never(error: Lost) -> bool:
    raise error


@pytest.mark.exhaustive
@pytest.mark.kills
def test_patience_ends_also_where_actors_that_are_called_again_stay_away() -> None:
    asked: list[int] = []

    def again(error: Lost) -> bool:
        asked.append(error.index)
        assert len(asked) < 100, "they are called for ever"
        ready_of([pool.handles[0].report.remote()], 1, 300.0)  # however late actor 0 answers
        return True

    with pool_of(Deployment(run="away", cpus=0.25), ring_game(4)) as pool:
        pool.start(range(4))
        begun(pool)
        for index in (1, 2, 3):
            ray.kill(pool.handles[index])
        assert wait_until(lambda: [there("away", index) for index in range(4)] == [True, False, False, False])
        ready_of([handle.report.remote() for handle in pool.handles.values()], 4, 300.0)  # later ones fail at once
        with pytest.raises(Silent) as caught:
            pool.call("report", patience=3.0, lost=again)
        assert sorted(caught.value.indices) == [1, 2, 3]  # player 0 has answered
        assert {1, 2, 3} == set(asked)


@pytest.mark.slow
def test_the_named_actors_are_listed_once_for_a_start(monkeypatch: pytest.MonkeyPatch) -> None:
    listings = []

    def counted(**options: Any) -> Any:
        listings.append(options)
        return ray.util.list_named_actors(**options)

    monkeypatch.setattr(sys.modules[ActorPool.__module__], "list_named_actors", counted)
    with pool_of(Deployment(run="listed", cpus=0.25)) as pool:
        pool.start(range(2))
    assert len(listings) == 1


def test_storage_that_fails_is_told_with_players_cause_and_remedy(tmp_path: Path) -> None:
    deployment = Deployment(run="full", storage=tmp_path, players_per_actor=2, cpus=0.25)
    store = CheckpointStore(tmp_path / "checkpoints", "actor-00000")
    with pool_of(deployment) as pool:
        pool.start([0])
        begun(pool)
        with refusing(store), pytest.raises(StoreError) as caught:
            pool.call("save", 1, patience=300.0, lost=never)
        assert str(caught.value) == (
            f"the storage of player 0, 1 failed: FileExistsError: [Errno 17] File exists: '{store.folder}'; free some "
            "space and make sure that all nodes can reach it, then continue with `nashgossip resume`"
        )
        with pytest.raises(StoreError, match=r"the storage of player 0, 1 failed: CheckpointError: .*000000007"):
            pool.call("restore", 7, patience=300.0, lost=never)
        assert pool.call("save", 1, patience=math.inf, lost=never) == {0: 1}


@pytest.mark.slow
def test_an_actor_without_its_files_is_named_before_it_saves_anything(tmp_path: Path) -> None:
    deployment = Deployment(run="apart", storage=tmp_path, players_per_actor=2, cpus=0.25)
    with pool_of(deployment) as pool:
        with pytest.raises(StartError) as caught:
            pool.admit([0], np.array([0, 0]))
        assert str(caught.value) == (
            f"{tmp_path} lacks the files or checkpoints of this run on node 127.0.0.1 for player 0, 1; all nodes must "
            "share the run directory"
        )
        (tmp_path / PACKING).touch()
        with pytest.raises(StartError, match="on node 127.0.0.1 for player 0, 1; all nodes must share the run"):
            pool.admit([0], np.array([0, 7]))  # who has moved has had a checkpoint
        assert not (tmp_path / "checkpoints").exists()
        pool.admit([0], np.array([0, 0]))
        pool.admit([0], np.array([0, 7]))


@pytest.mark.parametrize(
    ("error", "lives"),
    [
        (ActorDiedError(), False),
        (OutOfMemoryError("the node ran out of memory"), False),  # which is no RayActorError
        (NodeDiedError("the node is gone"), False),
        (ActorUnavailableError("the way to it is cut off", None), True),
    ],
)
def test_a_lost_call_is_made_again_unless_the_process_has_died(
    error: Exception, lives: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    def get(call: Any) -> Any:
        raise error

    layout = Layout(ring_game(2), 1, Deployment(run="errors"))
    pool = ActorPool(layout)
    with monkeypatch.context() as patched:
        patched.setattr(ray, "get", get)
        with pytest.raises(Lost) as caught:
            pool.result(0, None)
    policy = FailurePolicy(pool, lambda *event, **fields: None)
    if lives:
        assert policy.lost(caught.value)
    else:
        with pytest.raises(PlayerLostError, match="the process of player 0 died; if memory is short"):
            policy.lost(caught.value)


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"labels": {"site": "north"}}, "no node has the labels {'site': 'north'}; request less"),
        ({"cpus": 1.0, "players_per_actor": 1}, "3 processes with 1 CPU each on 1 node with a total of 2 CPUs"),
        ({"gpus": 0.4}, "no room for 1 process with 0.4 GPUs on 1 node with a total of 0 GPUs"),
        ({"players": {"1": Resources(memory=1e15)}}, "1 process with 1.0 PB of memory"),
    ],
)
def test_a_request_that_no_node_can_meet_is_refused(settings: dict[str, Any], message: str) -> None:
    with pytest.raises(TooLargeError, match=re.escape(message) + ".*about to join, set cluster.oversubscribe: true$"):
        play(ring_game(3), "ray", moves=5, deployment=Deployment(**settings))


@pytest.mark.slow
def test_oversubscribe_waits_for_nodes_until_the_timeout() -> None:
    deployment = Deployment(labels={"site": "north"}, oversubscribe=True, start_timeout=0.3)
    with pytest.raises(StartError) as caught:
        play(ring_game(2), "ray", moves=5, deployment=deployment)
    assert str(caught.value).startswith(
        "waited 0.3 s for room for 1 process with 1 CPU on a node with {'site': 'north'}; the cluster has 2 CPUs"
    )
    assert {group["state"] for group in ray.util.placement_group_table().values()} == {"REMOVED"}


@pytest.mark.slow
def test_actors_that_start_too_slowly_name_the_timeout() -> None:
    deployment = Deployment(players_per_actor=3, cpus=0.5, start_timeout=0.5, settled=partial(time.sleep, 300))
    with pytest.raises(StartError) as caught:
        play(ring_game(3), "ray", moves=5, deployment=deployment)
    assert str(caught.value).startswith(
        "the actors of player 0, 1, 2 did not start within 0.5 s; raise cluster.start_timeout"
    )


@pytest.mark.slow
def test_runs_wait_for_busy_cpus_without_holding_any_and_then_take_turns() -> None:
    """Each run needs both CPUs. If each got one of them, they would wait for each other."""
    holder = ray.remote(Holder).options(num_cpus=1).remote()
    ray.get(holder.there.remote(), timeout=300)
    assert wait_until(lambda: free_cpus() == 1.0)
    busy = "for room for 2 processes with 1 CPU each; the cluster has 2 CPUs, with 1 CPU free"
    said: list[str] = []

    def run(seconds: float) -> Any:
        deployment = Deployment(cpus=1.0, start_timeout=seconds, persistence=Persistence(say=said.append))
        return play(ring_game(2), "ray", moves=2, mode="synchronous", deployment=deployment)

    with pytest.raises(StartError, match=f"^waited 0.3 s {busy}; raise cluster.start_timeout, end other runs"):
        run(0.3)
    with ThreadPoolExecutor(2) as threads:
        runs = [threads.submit(run, 300.0) for _ in "ab"]
        assert wait_until(lambda: sum(line.endswith(busy) for line in said) == 2)
        assert free_cpus() == 1.0
        ray.kill(holder)
        assert [one.result().last.time for one in runs] == [2, 2]


@pytest.mark.exhaustive
def test_run_inside_a_task_does_not_wait_for_the_cpu_of_that_task() -> None:
    def run(game: Game) -> float:
        deployment = Deployment(cpus=1.0, start_timeout=120)
        return play(game, "ray", moves=2, mode="synchronous", deployment=deployment).last.time

    assert ray.get(ray.remote(run).options(num_cpus=1).remote(ring_game(2)), timeout=300) == 2


@pytest.mark.slow
def test_data_on_nodes_that_are_not_there_is_not_waited_for(tmp_path: Path) -> None:
    lean = ["play.runner=ray", "topology.arguments.n=3", "data.rows=30", "data.where=players"]

    def asking(*settings: str) -> Any:
        return reading(load_experiment("ring", [*lean, *settings]))

    text = dump_experiment(load_experiment("ring", lean))
    with asking("cluster.nodes={'1': {site: north}, '2': {site: north}}") as ask:
        with pytest.raises(TooLargeError, match="^no node has the labels {'site': 'north'}; request less"):
            ask(text, [1, 2])
        (spec,) = ask(text, [0])
        assert spec.data is None
        assert spec.rows == 24  # of 30 a fifth is held out
    settings = ["play.runner=ray", "topology.arguments.n=3", "data.where=players", "cluster.labels={site: south}"]
    told = CliRunner().invoke(app, ["run", "ring", "--out", str(tmp_path / "run"), *(f"--set={s}" for s in settings)])
    assert told.exit_code == 2
    assert "error: no node has the labels {'site': 'south'}" in re.sub(r"\s+", " ", told.stderr)
    with asking("cluster.start_timeout=1") as ask:
        holder = ray.remote(Holder).options(num_cpus=2).remote()
        ray.get(holder.there.remote(), timeout=300)
        with pytest.raises(StartError, match="^no node had a free CPU within 1 s to read the data of the players; end"):
            ask(text, None)
        ray.kill(holder)


class Holder:
    """Holds CPUs."""

    def there(self) -> bool:
        return True
