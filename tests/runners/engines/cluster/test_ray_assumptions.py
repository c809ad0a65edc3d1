"""Behaviour of Ray that the package relies on, although Ray does not promise it.

Each entry gives the assumption, its place in the source of Ray 2.60, and what depends on it.

- `ActorDiedError` and `ActorUnavailableError` are the only kinds of `RayActorError` (exceptions.py). The kind decides
  whether a call is retried, a process is given up, or rounds are rolled back.
- An actor's exception is the `cause` of a `RayTaskError` (exceptions.py), so `ModelError` keeps its player.
- An actor with an argument above 100 kB restarts only if its creator holds the argument (Ray issue 53727).
- A named actor is listed while it lives or restarts, but `get_actor` may return a dead one (util/__init__.py,
  _private/worker.py). A run therefore does not wait for a dead process, and `resume` can reuse the names.
- An actor knows that it was restarted (runtime_context.py), and continues without a call from the driver.
- Calls to an asynchronous actor may overtake each other (actor.py), so the driver numbers the steps of a round.
- A process without a GPU request sees all GPUs unless RAY_ACCEL_ENV_VAR_OVERRIDE_ON_ZERO is 1 (_private/utils.py).
- A fraction of a GPU goes to the fullest device that has room, and a worker keeps the devices that its node was started
  with (_private/worker.py). Workers that share GPUs therefore select their own; see test_gpu_sharing.py.
- `RAY_worker_niceness` is the niceness of workers, 15 by default (_private/ray_constants.py).
- `RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER=0` gives a node the address 127.0.0.1 (_private/services.py), which keeps a local
  session unreachable from other machines.
- `ray.init` writes a token to ~/.ray if it finds none (_private/authentication). The package sets RAY_AUTH_TOKEN, so
  that the home folder may be read-only.
- Without a dashboard, `Node.start_api_server` starts only the usage reporter (_private/services.py), so the package
  can omit that process; see test_telemetry.py.
- The raylet gets the commands of workers and agents as options, and the driver imports the dashboard's libraries only
  to pass `--minimal` (_private/services.py). A local node can therefore start them through `launcher`.
- A worker imports the libraries in `launcher.DEFERRED` without using them, and those in `launcher.SERIALIZED` only for
  `SerializationContext.serialize` (util/serialization_addons.py), so these imports can wait.
- `ray.init` installs signal handlers that exit at once (_private/worker.py). The package keeps its own, which saves.
- The kernel ends Ray's servers with their parent (_private/utils.py), so a killed run leaves no process.
- `print_to_stdstream` prints the warnings of servers (_private/worker.py), which the package sends to the journal.
- A socket path that is too long raises an `OSError` with `AF_UNIX` (_private/utils.py), which triggers the advice to
  set RAY_TMPDIR.
- Label selectors are `a`, `!a`, `in(a, b)` and `!in(a, b)` (_private/label_utils.py), as the capacity check assumes.
- `ray.wait` accepts no infinite timeout, and a single result is not wrapped in a list (_private/worker.py,
  remote_function.py).
"""

import inspect
import math
import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from types import SimpleNamespace
from typing import Any

import pytest
import ray
from ray import _raylet, exceptions
from ray._common.usage import usage_constants
from ray._private import accelerators, label_utils, ray_constants, services, utils, worker
from ray.actor import ActorClass
from ray.util import list_named_actors

from nashgossip.agents.actors.actor import fetch_plan, find_actor, was_restarted
from nashgossip.agents.actors.compact import Compact
from nashgossip.runners.engines.cluster import session as sessions
from nashgossip.runners.engines.cluster.ray_internals import reference_as_bytes

from ....ray_runs import ray_session, wait_until


def test_errors_tell_death_from_a_lost_way() -> None:
    actor, lost = exceptions.RayActorError, exceptions.ObjectLostError
    assert {one for one in vars(exceptions).values() if isinstance(one, type) and issubclass(one, actor)} == {
        actor,
        exceptions.ActorDiedError,
        exceptions.ActorUnavailableError,
    }
    others = (lost, exceptions.OutOfMemoryError, exceptions.NodeDiedError, exceptions.WorkerCrashedError)
    assert all(issubclass(one, exceptions.RayError) for one in (actor, *others))
    assert issubclass(exceptions.OwnerDiedError, lost)
    assert issubclass(exceptions.ReferenceCountingAssertionError, lost)


def test_what_an_actor_raises_is_the_cause_of_a_task_error() -> None:
    error = exceptions.RayTaskError("learn", "its traceback", KeyError("x"), ip="127.0.0.1").as_instanceof_cause()
    assert isinstance(error, exceptions.RayTaskError)
    assert isinstance(error, KeyError)
    assert repr(error.cause) == "KeyError('x')"


def test_variables_and_switches_have_their_names() -> None:
    assert ray_constants.RAY_WORKER_NICENESS == sessions._NICENESS
    assert accelerators.RAY_ACCEL_ENV_VAR_OVERRIDE_ON_ZERO_ENV_VAR == sessions._HIDES_GPUS
    assert ray_constants.RAY_ADDRESS_ENVIRONMENT_VARIABLE == "RAY_ADDRESS"
    assert usage_constants.USAGE_STATS_ENABLED_ENV_VAR == "RAY_USAGE_STATS_ENABLED"
    assert ray_constants.ENABLE_RAY_CLUSTERS_ENV_VAR == "RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER"
    assert "ray_constants.ENABLE_RAY_CLUSTER" in inspect.getsource(services.get_node_ip_address)


def test_ray_looks_for_a_token_and_can_leave_signals_alone() -> None:
    assert callable(_raylet.AuthenticationTokenLoader.has_token)
    assert callable(_raylet.AuthenticationTokenLoader.reset_cache)
    assert "RAY_DISABLE_FAILURE_SIGNAL_HANDLER" in vars(ray_constants)


def test_too_long_a_path_of_a_socket_is_told_by_the_word_that_is_looked_for() -> None:
    with pytest.raises(OSError, match="AF_UNIX"):
        utils.validate_socket_filepath("/" + "x" * 200)


def test_ray_takes_over_a_signal_and_its_servers_end_with_their_driver() -> None:
    assert "ray._private.utils.set_sigterm_handler(sigterm_handler)" in inspect.getsource(worker.init)
    assert utils.detect_fate_sharing_support() == (sys.platform in ("linux", "win32"))


def test_labels_are_selected_as_nodes_are_counted() -> None:
    for selector in ("north", "!north", "in(north, south)", "!in(north, south)"):
        assert label_utils.validate_label_selector({"site": selector}) is None


LOCAL_NODE = """
import gc, os, sys, ray, psutil
from nashgossip.runners import Deployment
from nashgossip.runners.engines.cluster import launcher, ray_internals, session

def state(names=launcher.DEFERRED + launcher.SERIALIZED):
    return [name for name in names if name in sys.modules], gc.isenabled()

def registers_serializers():
    import pyarrow
    ray.put(pyarrow.table({"x": [1]}))
    return pyarrow.Table in ray.cloudpickle.CloudPickler.dispatch

with session.ray_session(Deployment(address="local", workers=1)):
    (raylet,) = (child for child in psutil.Process().children() if child.name() == "raylet")
    assert " ".join(raylet.cmdline()).count(launcher.__file__) == len(ray_internals.SCRIPTS)
    assert "ray.dashboard.optional_deps" not in sys.modules
    assert (found := ray.get(ray.remote(state).remote())) == ([], True), found
    assert ray.get(ray.remote(registers_serializers).remote())
    task = ray.remote(runtime_env={"env_vars": {"SITE": "north"}})(lambda: os.environ["SITE"])
    assert ray.get(task.remote()) == "north"
"""


@pytest.mark.exhaustive
def test_local_workers_start_without_unused_libraries_and_keep_their_features() -> None:
    done = subprocess.run([sys.executable, "-c", LOCAL_NODE], capture_output=True, text=True, timeout=300)
    assert done.returncode == 0, done.stderr


def test_driver_checks_the_libraries_of_the_dashboard_only_to_choose_a_minimal_agent() -> None:
    _, after = inspect.getsource(services.start_raylet).split("get_dashboard_dependency_error() is not None:")
    assert after.partition("\n\n")[0].endswith('dashboard_agent_command.append("--minimal")')


class Witness:
    """An actor whose process the test ends."""

    async def facts(self) -> tuple[int, bool]:
        return os.getpid(), was_restarted()

    async def gpus(self, stored: list[Any]) -> tuple[Any, str]:
        return fetch_plan(*stored), os.environ["CUDA_VISIBLE_DEVICES"]


@pytest.fixture
def session() -> Iterator[None]:
    with ray_session(models=sys.modules[__name__]):
        yield


@pytest.mark.slow
@pytest.mark.kills
@pytest.mark.usefixtures("session")
def test_a_named_actor_is_listed_until_it_has_died_for_the_last_time() -> None:
    name = {"name": "witness/0", "namespace": "assumptions"}
    actor: Any = ray.remote(Witness)
    assert isinstance(actor, ActorClass)
    handle = actor.options(**name, num_cpus=0, max_restarts=1).remote()
    process, restarted = ray.get(handle.facts.remote(), timeout=120)
    assert not restarted
    plan = SimpleNamespace(blueprints_by_graph=[[]])
    assert ray.get(handle.gpus.remote([ray.put(Compact(plan))]), timeout=120) == (plan, "")  # as it asked for none
    stored = ray.put(Compact(plan))
    assert isinstance(pickled := reference_as_bytes(stored), bytes)
    assert ray.get(handle.gpus.remote([pickled]), timeout=120) == (plan, "")
    key, counts = stored.hex().encode(), ray._private.worker.global_worker.core_worker.get_all_reference_counts
    assert counts()[key]["local"] == 1  # so the plan is freed with its reference

    def again() -> Any:
        assert name in list_named_actors(all_namespaces=True)  # while it is away, too
        try:
            return ray.get(handle.facts.remote(), timeout=120)
        except exceptions.RayActorError:
            return None

    found: list[Any] = []
    os.kill(process, signal.SIGKILL)
    assert wait_until(lambda: (answer := again()) is not None and not found.append(answer))
    assert found[0][1]
    assert found[0][0] != process
    os.kill(found[0][0], signal.SIGKILL)
    assert wait_until(lambda: name not in list_named_actors(all_namespaces=True))
    with pytest.raises(exceptions.ActorDiedError):
        ray.get(handle.facts.remote(), timeout=120)
    with pytest.raises(LookupError):
        find_actor("assumptions", "witness", 1)


@pytest.mark.slow
@pytest.mark.usefixtures("session")
def test_ray_waits_for_no_infinite_time_and_gives_one_result_alone() -> None:
    two, one = (ray.remote(lambda: (1, 2)).options(num_returns=n, num_cpus=0) for n in (2, 1))
    assert ray.get(two.remote(), timeout=120) == [1, 2]
    result = one.remote()
    assert isinstance(result, ray.ObjectRef)
    with pytest.raises(OverflowError):
        ray.wait([result], timeout=math.inf)
