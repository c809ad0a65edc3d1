"""Starting or joining a Ray session, and running functions on the players' nodes.

Ray is imported when a session is opened, so that experiments can be loaded and planned without importing Ray.
"""

import contextlib
import logging
import math
import os
import signal
import socket
import subprocess
import sys
import threading
import time
import uuid
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from importlib import import_module
from pathlib import Path
from typing import Any

from ....topology._support.machine_limits import memory_limit, usable_cpus
from ....topology._support.names import trusted, trusting
from ....topology._support.permissions import make_private
from ....topology._support.phrases import on_one_line
from ....topology._support.user_code.pickling import extend_cloudpickle
from . import launcher, ray_internals, reaper
from .capacity import wait_limit
from .cluster_state import survey
from .deployment import Deployment
from .errors import LoopbackError, StartError
from .gpus.amd_gpus import hip_variables
from .idle import end_idle_actors
from .nodes import Node, Request
from .provisioning import provide


@contextlib.contextmanager
def ray_session(deployment: Deployment) -> Iterator[None]:
    """Connects to Ray for the duration of the block.

    If a Ray session is already open, it is used and left open. Otherwise this process joins the cluster that
    `deployment.address` or RAY_ADDRESS names. Without an address, Ray is started on this machine with
    `deployment.workers` CPUs. The processes of such a local Ray end with the block, or when this process is killed.

    Raises:
        StartError: no cluster answers at the address, or Ray does not start locally. The message gives a remedy.
        LoopbackError: this version of Ray cannot be restricted to the loopback interface; see `loopback`.
    """
    end_idle_actors()
    os.environ.setdefault("RAY_USAGE_STATS_ENABLED", "0")  # no telemetry
    os.environ.update(hip_variables(os.environ))
    import ray

    for module in trusted():  # The user's own modules are sent to the actors by value.
        by_value: Any = ray.cloudpickle.register_pickle_by_value
        by_value(import_module(module))
    extend_cloudpickle(ray.cloudpickle)
    if ray.is_initialized():
        yield
        return
    address = _address(deployment)
    quiet: dict[str, Any] = {
        "address": address,
        "log_to_driver": False,
        "logging_level": logging.WARNING,
        "namespace": deployment.namespace,
    }
    with contextlib.ExitStack() as stack:
        try:
            what = "Ray is starting on this machine" if address == _LOCAL else f"connecting to Ray at {address}"
            with own_handlers(), named_while(what, deployment.persistence.say):
                if address == _LOCAL:
                    start_head(stack, deployment.workers, quiet)
                else:
                    _require_answer(address)
                    ray.init(**quiet)
        except LoopbackError:
            raise
        except (Exception, SystemExit) as error:  # Ray calls `sys.exit` if a control store does not answer.
            raise StartError(why_not(address, error)) from error
        stack.callback(ray.shutdown)
        yield


def _address(deployment: Deployment) -> str:
    return deployment.address or os.environ.get("RAY_ADDRESS") or _LOCAL


RAY_START_S = 3.0
"""The seconds that Ray takes to start on an otherwise idle machine."""


def is_connected() -> bool:
    """Returns whether this process has an open Ray session."""
    import ray

    return ray.is_initialized()


def nodes_to_start(deployment: Deployment) -> list[Node]:
    """Returns the nodes that `ray_session` will start, or an empty list if it will use an existing cluster."""
    if is_connected() or _address(deployment) != _LOCAL:
        return []
    return [Node(float(deployment.workers or usable_cpus()), float(_gpus_of_torch()))]


def _gpus_of_torch() -> int:
    """Returns the number of GPUs that torch can use, or 0 if this process has not imported torch."""
    torch = sys.modules.get("torch")
    return 0 if torch is None else int(torch.cuda.device_count())


def may_have_gpus() -> bool:
    """Returns whether the cluster of the open session has a GPU, or is expected to gain nodes that may have one."""
    state = survey()
    may_grow = state.autoscaler is not None or state.kuberay or not any(node.cpus for node in state.nodes)
    return may_grow or any(node.gpus for node in state.nodes)


FEW_S = 3.0
"""If a step runs for more than this many seconds, it is reported in a progress message."""


@contextlib.contextmanager
def named_while(what: str, say: Callable[[str], None]) -> Iterator[None]:
    """Passes the progress message `what` to `say` if the `with` block takes more than a few seconds."""
    timer = threading.Timer(FEW_S, say, [what])
    timer.daemon = True
    timer.start()
    try:
        yield
    finally:
        timer.cancel()


def nodes() -> list[Node]:
    """Returns the live nodes of the cluster."""
    return list(survey().nodes)


# --- starting Ray, or joining it -------------------------------------------------------------------------------------

_NICENESS = "RAY_worker_niceness"

_HIDES_GPUS = "RAY_ACCEL_ENV_VAR_OVERRIDE_ON_ZERO"
"""The environment variable that makes Ray hide the GPUs from processes that request no GPU.

Since Ray 2.60, all such processes would otherwise use the first GPU.
"""

_LOCAL = "local"
"""The address that starts a new session on this machine, both here and in `ray.init`."""


def start_head(
    stack: contextlib.ExitStack, cpus: int | None, options: Mapping[str, Any], *, joinable: bool = False
) -> None:
    """Starts the head node of a Ray cluster, within the resource limits of this process.

    The head node is killed when `stack` closes or when this process ends.

    Arguments:
        cpus: the number of CPUs, or None for all that this process may use.
        options: further arguments of `ray.init`.
        joinable: whether other machines can join. Otherwise Ray listens on loopback alone.
    """
    import ray

    with contextlib.ExitStack() as patches:
        if joinable:
            patches.enter_context(ray_internals.without_telemetry())
        else:
            patches.enter_context(loopback())
            patches.enter_context(ray_internals.without_monitors())
            patches.enter_context(ray_internals.launched_by(launcher.__file__))
        ray_internals.provide_token()
        size: dict[str, Any] = {"num_cpus": cpus or usable_cpus()}
        if gpus := _gpus_of_torch():  # Otherwise Ray counts them with its copy of NVML's bindings.
            size["num_gpus"] = gpus
        if (memory := limited_memory()) is not None:
            size |= {ray_internals.MEMORY_OPTION: memory[0], "object_store_memory": memory[1]}

        def start() -> None:
            context: Any = ray.init(include_dashboard=False, **{**size, **options})
            make_private(Path(context.address_info["session_dir"]))  # Ray spills objects there, and keeps logs.

        with _environment(start_reaper(stack, driver=str(os.getpid()))):
            start_with_retries(start)


def start_reaper(stack: contextlib.ExitStack, *, driver: str = "", folder: str = "") -> dict[str, str]:
    """Starts the reaper process, which kills the leftover processes of a Ray node.

    It returns the environment variables with which that node must be started.

    `driver` is the ID of the process that starts Ray, and `folder` is a temporary folder that only this session uses.
    The reaper uses them to recognise the node's processes; see `reaper.reap`.
    """
    session = uuid.uuid4().hex
    command = [sys.executable, "-I", "-S", reaper.__file__, session, driver, time.strftime(reaper.TIME), folder]
    stack.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, start_new_session=True))
    niceness = os.environ.get(_NICENESS, "0")  # At Ray's default of 15, players hardly move beside other programs.
    # Without SPT_NOENV a worker writes its title over its environment, and would be missed until it has opened a log.
    return {reaper.VARIABLE: session, "SPT_NOENV": "1", _NICENESS: niceness, _HIDES_GPUS: "1"}


_STORE_SHARE, _SMALLEST_STORE = 0.3, 80 * 2**20
"""The fraction of the memory that Ray gives to its object store, and the store's minimum size in bytes."""


def limited_memory() -> tuple[int, int] | None:
    """Splits the memory limit of this process between Ray's actors and Ray's object store.

    It returns the bytes for the actors and the bytes for the object store. The result is None if there is no limit, or
    if the limit is not below Ray's own estimate of the available memory.

    This function is needed because Ray detects the memory limit of a container, but not the limit of a batch job or of
    another nested cgroup.
    """
    limit = memory_limit()
    if limit is None or limit >= ray_internals.available_memory():
        return None
    wanted = max(int(_STORE_SHARE * limit), _SMALLEST_STORE)
    store = min(wanted, ray_internals.largest_object_store())
    return max(limit - store, 1), store


STARTS = 4


def start_with_retries[Started](start: Callable[[], Started]) -> Started:
    """Calls `start` to start a Ray node, and tries up to four times if the start times out.

    Ray's start-up timeout is 30 s, which a busy machine can exceed.
    """
    import ray

    for _ in range(STARTS - 1):
        try:
            return start()
        except Exception as error:
            if "timed out during startup" not in str(error):
                raise
            ray.shutdown()
    return start()


@contextlib.contextmanager
def own_handlers() -> Iterator[None]:
    """Keeps Ray from replacing the signal handlers of this process within the block.

    Ray's handlers would exit at once on SIGTERM and print stack traces.
    """
    handler = signal.getsignal(signal.SIGTERM)
    try:
        with ray_internals.without_signal_handlers():
            yield
    finally:
        if callable(handler) and threading.current_thread() is threading.main_thread():
            signal.signal(signal.SIGTERM, handler)  # Some versions of Ray, such as 2.50, replace it nevertheless.


_ANSWER_S = 10.0

_REFUSED = "AuthenticationError"
"""The name of the exception that Ray raises if a token is missing or differs from the cluster's."""


def _require_answer(address: str) -> None:
    """Raises OSError if nothing listens at `host:port`, and AuthenticationError if the cluster's token differs.

    Ray itself would retry for a long time, and then fail without giving the reason.
    """
    host, _, port = address.rpartition("://")[2].rpartition(":")
    if host and port.isdecimal():
        socket.create_connection((host.strip("[]"), int(port)), _ANSWER_S).close()
        if "://" not in address:
            ray_internals.check_token(address)


def why_not(address: str, error: BaseException) -> str:
    """Returns one line that explains why Ray is unavailable, and what to do."""
    reason = on_one_line(error) or type(error).__name__
    if isinstance(error, ray_internals.UnsupportedRayError):
        return reason
    if address == _LOCAL:
        return (
            f"Ray did not start on this machine ({reason}); it needs free CPUs and memory, a readable token if "
            "RAY_AUTH_TOKEN_PATH is set, and space in a folder RAY_TMPDIR with a short path, such as /tmp"
        )
    if type(error).__name__ == _REFUSED:
        return (
            f"the Ray cluster at {address} refuses this process, whose token is missing or different; set "
            "RAY_AUTH_MODE as on the head node, usually to token, and put the head's token into ~/.ray/auth_token, or "
            "into RAY_AUTH_TOKEN, which takes precedence"
        )
    if "Version mismatch" in reason:
        return f"the Ray cluster at {address} refuses this process; install its versions here ({reason})"
    return (
        f"no Ray cluster answers at {address} ({reason}); start one there with `ray start --head`, give another "
        "address or RAY_ADDRESS, or play on this machine with the address `local`"
    )


@contextlib.contextmanager
def loopback() -> Iterator[None]:
    """Restricts a Ray session that is started in the block to 127.0.0.1: `with loopback(): ray.init(...)`.

    By default, Ray's control store (`gcs_server`), its node daemon (`raylet`), every worker and this process listen on
    all interfaces. In a cluster that `ray start` creates with its defaults, the control store uses port 6379, and the
    workers and the driver use ports 10002 to 19999. The raylet uses two further ports, which `--node-manager-port` and
    `--object-manager-port` set. Ray's agents and metrics endpoints use further ports. The dashboard and the jobs API
    use port 8265, and listen only on 127.0.0.1.

    The only switch that makes Ray's servers bind to 127.0.0.1 is `RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER=0`, the default on
    Windows and macOS. `ray.init(_node_ip_address="127.0.0.1")` has no such effect, because Ray replaces that address
    with the address of a network interface. The environment variable is read when `ray` is imported, and child
    processes inherit it. This function therefore sets both the variable and Ray's constant in this process, and
    restores them after the block.

    No other node can join such a session, and this process cannot join a cluster on other machines inside the block.
    With `include_dashboard=False`, the session also sends no usage report and queries no cloud metadata service.

    Raises:
        LoopbackError: this version of Ray does not have the switch, or its telemetry cannot be turned off.
    """
    with contextlib.ExitStack() as guards:
        try:
            guards.enter_context(ray_internals.loopback_switch())
            guards.enter_context(_environment({ray_internals.loopback_variable(): "0"}))
            guards.enter_context(ray_internals.without_telemetry())
        except ray_internals.UnsupportedRayError as error:
            raise LoopbackError(
                f"{error}, or start it in a network namespace as docs/explanation/limits.md#securing-a-cluster shows"
            ) from error
        yield


@contextlib.contextmanager
def _environment(variables: Mapping[str, str]) -> Iterator[None]:
    """Sets environment variables for the processes that are started in the block."""
    before = {name: os.environ[name] for name in variables if name in os.environ}
    os.environ.update(variables)
    try:
        yield
    finally:
        for name in variables:
            del os.environ[name]
        os.environ.update(before)


# --- functions on the players' nodes -------------------------------------------------------------------------------


def call_where_players_live(
    function: Callable[..., Any], arguments: Mapping[Hashable, Sequence[Any]], deployment: Deployment
) -> list[Any]:
    """Calls a function once per player as a Ray task, and returns the results in the order of `arguments`.

    Each call runs on a node that is eligible to host the player's actor. A `ray_session` must be open.

    Arguments:
        function: the function, which runs as a Ray task.
        arguments: the arguments of each player's call. The key None stands for one call on behalf of all players.
        deployment: the deployment, whose labels select the eligible nodes.

    Raises:
        TooLargeError: the cluster cannot provide a node with the labels of a player.
        StartError: no node starts a task in time, or the process of a task dies.
        ValueError: the function raised this error.
    """
    import ray
    from ray.exceptions import RayError, RayTaskError

    labels = {player: deployment.labels_of("" if player is None else str(player)) for player in arguments}
    _require_nodes(labels, deployment)
    try:
        with named_while("the players' data are being processed on their nodes", deployment.persistence.say):
            calls = [_task(function, labels[player]).remote(*given) for player, given in arguments.items()]
            return list(ray.get(calls))
    except RayTaskError as error:
        if isinstance(error.cause, ValueError):
            raise error.cause from error
        raise
    except RayError as error:
        reason = str(error).strip().splitlines()[-1]
        raise StartError(f"a process that reads the players' data died: {reason}") from error


def _require_nodes(labels: Mapping[Hashable, Mapping[str, str]], deployment: Deployment) -> None:
    """Checks that each player has an available node, by running an empty Ray task on such a node.

    It raises StartError if a task does not finish in time. The check is needed because `call_where_players_live` then
    runs its own tasks without a timeout.
    """
    import ray

    places = {Request(labels=tuple(sorted(selectors.items()))): 1 for selectors in labels.values()}
    provide(places, places, deployment)
    limit = wait_limit(deployment)
    tasks = [_task(_nothing, dict(place.labels)).remote() for place in places]
    with named_while("waiting for a free CPU to read the players' data", deployment.persistence.say):
        _, waiting = ray.wait(tasks, num_returns=len(tasks), timeout=limit if limit < math.inf else None)
    if not waiting:
        return
    for task in waiting:
        ray.cancel(task)
    raise StartError(
        f"no node had a free CPU within {limit:.0f} s to read the data of the players; end other runs, start more "
        "nodes, or raise cluster.start_timeout"
    )


def _task(function: Callable[..., Any], labels: Mapping[str, str]) -> Any:
    import ray

    options: dict[str, Any] = {"num_cpus": 1, "max_retries": 0} | ({"label_selector": labels} if labels else {})
    return ray.remote(trusting(function)).options(**options)


def _nothing() -> None:
    """Does nothing. It runs as a task to check that a node is available."""
