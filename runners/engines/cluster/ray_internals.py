"""Every use of Ray's private names, which any release of Ray may change.

What happens if a name is missing depends on its purpose:

- A guard for loopback or against telemetry raises `UnsupportedRayError` before Ray starts.
- A patch for a faster start, or for tokens, signals and messages, is skipped. Ray then behaves as it does by default.
- A query that a run cannot do without raises `UnsupportedRayError`, which gives the name and a remedy.

`launcher` loads this file outside the package, so it imports only the standard library and Ray.
"""

import contextlib
import functools
import inspect
import logging
import os
import pkgutil
import secrets
import subprocess
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any, final

_CONSTANTS = "ray._private.ray_constants"
_NODE = "ray._private.node:Node"
_SERIALIZATION = "ray._private.serialization"
_SERVICES = "ray._private.services"
_STATE = "ray._private.state"
_UTILS = "ray._private.utils"
_WORKER = "ray._private.worker"
_THIS_PROCESS = "ray._private.worker:global_worker"

MEMORY_OPTION = "_memory"
"""The argument of `ray.init` that sets the memory for actors, in bytes."""

ADDRESS_OPTION = "_node_ip_address"
"""The argument of `ray.init` that sets the IP address that a node advertises."""


class UnsupportedRayError(ValueError):
    """The installed version of Ray lacks a private name that is needed.

    Unlike with most causes of `StartError`, trying again does not help.
    """


# --- guards ----------------------------------------------------------------------------------------------------------


def loopback_variable() -> str:
    """Returns the environment variable that, set to 0, keeps Ray's child processes on loopback."""
    return str(_require(_CONSTANTS, "ENABLE_RAY_CLUSTERS_ENV_VAR"))


def loopback_switch() -> contextlib.AbstractContextManager[None]:
    """Returns a context in which this process uses loopback, although Ray has already read `loopback_variable`."""
    switch = "ENABLE_RAY_CLUSTER"
    if _find(_CONSTANTS, switch) is None or _find(_SERVICES, "get_node_ip_address") is None:
        raise _unsupported(f"switch {switch} that keeps a session on loopback")
    return _replaced(_CONSTANTS, switch, False)


@contextlib.contextmanager
def without_telemetry() -> Iterator[None]:
    """Omits Ray's usage reporter from head nodes that are started in the block without a dashboard.

    Even if usage statistics are disabled, the reporter queries the metadata services of three cloud providers, and
    after `ray start` it reports that they are disabled. Ray has no setting against this. Without a dashboard, the
    reporter is the only module of Ray's API server, so that process is not started at all.
    """
    original = _find(_NODE, "start_api_server")
    if "include_dashboard" not in _parameters(original):
        raise _unsupported("Node.start_api_server(include_dashboard), which is needed to turn off its telemetry")

    @functools.wraps(original)
    def start_api_server(*arguments: Any, **options: Any) -> None:
        call = inspect.signature(original).bind(*arguments, **options)
        if call.arguments["include_dashboard"] is not False:  # None is Ray's default, and starts the dashboard.
            original(*arguments, **options)

    with _replaced(_NODE, "start_api_server", start_api_server):
        yield


# --- a faster start; each patch saves more than a tenth of it ---------------------------------------------------------

METRICS_AGENT = os.path.join("dashboard", "agent.py")

SCRIPTS = (
    os.path.join("_private", "workers", "default_worker.py"),
    os.path.join("_private", "runtime_env", "agent", "main.py"),
    METRICS_AGENT,
)
"""The scripts that a node of Ray runs, relative to Ray's folder."""


@contextlib.contextmanager
def without_monitors() -> Iterator[None]:
    """Omits the autoscaler and the log forwarder from a node that is started in the block.

    This suits a single node, which does not scale, and whose logs stay in their files.
    """
    with _replaced(_NODE, "start_monitor", _do_nothing), _replaced(_NODE, "start_log_monitor", _do_nothing):
        yield


@contextlib.contextmanager
def launched_by(launcher: str) -> Iterator[None]:
    """Makes a node that is started in the block run each of `SCRIPTS` as `python launcher script`.

    This process then does not import the dashboard's libraries to check them. The launcher must do that, by calling
    `options_of_script`.
    """
    start = _find(_SERVICES, "start_ray_process")
    scripts = _script_paths()
    if not scripts or _parameters(start)[:1] != ["command"]:
        yield
        return

    def with_launcher(option: str) -> str:  # The raylet gets the commands of workers and agents as options.
        for script in scripts:
            option = option.replace(subprocess.list2cmdline([script]), subprocess.list2cmdline([launcher, script]))
        return option

    def start_process(command: Sequence[str], *arguments: Any, **options: Any) -> Any:
        return start([with_launcher(option) for option in command], *arguments, **options)

    with contextlib.ExitStack() as stack:
        stack.enter_context(_replaced(_SERVICES, "start_ray_process", start_process))
        if _dashboard_check() is not None:
            stack.enter_context(_replaced(_UTILS, "get_dashboard_dependency_error", _do_nothing))
        yield


def _script_paths() -> list[str]:
    """Returns the paths of `SCRIPTS`, or an empty list unless all of them exist."""
    folder = _find(_SERVICES, "RAY_PATH")
    if folder is None:
        return []
    paths = [os.path.join(folder, script) for script in SCRIPTS]
    return paths if all(map(os.path.isfile, paths)) else []


def options_of_script(script: str) -> list[str]:
    """Returns the options of a script that Ray omits within `launched_by`."""
    if not script.endswith(METRICS_AGENT):
        return []
    check = _dashboard_check()
    lacks_libraries = check is not None and check() is not None
    return ["--minimal"] if lacks_libraries else []


def _dashboard_check() -> Any:
    """Returns the function that imports the dashboard's libraries, or None if it is missing or takes arguments."""
    check = _find(_UTILS, "get_dashboard_dependency_error")
    return None if _parameters(check) else check


def import_worker_modules() -> None:
    """Imports Ray, and the module that a worker would import when it connects."""
    import ray  # noqa: F401

    _resolve("ray._common.usage.usage_lib")


def defer_serializers(needed: Callable[[], bool]) -> None:
    """Makes Ray register its serializers for other libraries only once `needed` returns True."""
    addons = _find(_SERIALIZATION, "serialization_addons")
    context_class = _find(_SERIALIZATION, "SerializationContext")
    register: Any = getattr(addons, "apply", None)
    serialize = getattr(context_class, "serialize", None)
    if _parameters(register) != ["serialization_context"] or serialize is None:
        return

    def register_if_needed(serialization_context: Any) -> None:
        if needed():
            register(serialization_context)
            addons.apply = register
            context_class.serialize = serialize

    def register_and_serialize(context: Any, *arguments: Any, **options: Any) -> Any:
        register_if_needed(context)
        return serialize(context, *arguments, **options)

    addons.apply = register_if_needed
    context_class.serialize = register_and_serialize


# --- tokens, signals and messages ------------------------------------------------------------------------------------


def provide_token() -> None:
    """Creates an authentication token for Ray in the environment, if no token exists yet.

    Ray would otherwise write a token to the home folder, which may be read-only.
    """
    # Suppress the message about token authentication that Ray logs at every start.
    logging.getLogger("ray._private.authentication").setLevel(logging.ERROR)
    try:
        loader = _find("ray._raylet", "AuthenticationTokenLoader").instance()
        reset_cache = loader.reset_cache
        has_token = loader.has_token(ignore_auth_mode=True)
    except AttributeError, TypeError:  # A Ray with another loader creates its own.
        return
    if not has_token:
        os.environ["RAY_AUTH_TOKEN"] = secrets.token_hex(32)
        reset_cache()


def check_token(address: str) -> None:
    """Raises Ray's AuthenticationError if the cluster at `host:port` refuses the token of this process."""
    ensure_token = _find("ray._private.authentication.authentication_token_setup", "ensure_token_if_auth_enabled")
    connect = _find("ray._raylet", "GcsClient")
    if "create_token_if_missing" in _parameters(ensure_token) and connect is not None:
        ensure_token(create_token_if_missing=False)  # Without a token, the next line would end this process.
        connect(address=address)


@contextlib.contextmanager
def without_signal_handlers() -> Iterator[None]:
    """Keeps `ray.init` from installing its signal handlers in the block, as far as this version of Ray allows."""
    if (constants := _resolve(_CONSTANTS)) is not None:
        constants.RAY_DISABLE_FAILURE_SIGNAL_HANDLER = True
    with _replaced(_UTILS, "set_sigterm_handler", _do_nothing):
        yield


def warnings_of_ray(note: Callable[[str], None]) -> contextlib.AbstractContextManager[None]:
    """Returns a context that redirects Ray's warnings from standard output to the callback `note`.

    An example is Ray's warning that too many processes were started.
    """

    def redirect(data: Mapping[str, Any], *arguments: Any, **options: Any) -> None:
        note("\n".join(data["lines"]))

    return _replaced(_WORKER, "print_to_stdstream", redirect)


def reference_as_bytes(reference: Any) -> Any:
    """Returns a reference to an object as bytes, which are valid while the caller keeps the reference.

    If a restartable actor gets a reference as an argument, Ray prints an error about objects that go out of scope,
    although the pool keeps them. The reference of a Ray Client has no such form, and is returned as it is.
    """
    import ray

    release = _find(f"{_THIS_PROCESS}.core_worker", "remove_object_ref_reference")
    if type(reference) is not ray.ObjectRef or release is None:
        return reference
    cloudpickle: Any = ray.cloudpickle
    pickled = cloudpickle.dumps(reference)
    release(reference)  # Pickling would keep the object for ever.
    return pickled


# --- GPUs ------------------------------------------------------------------------------------------------------------


def show_gpus(indices: Iterable[int]) -> None:
    """Makes only these GPUs of its node visible to a worker. The indices count the GPUs that Ray was started with."""
    identifiers = _require(_THIS_PROCESS, "original_visible_accelerator_ids").get("GPU")
    manager = _require("ray._private.accelerators", "get_accelerator_manager_for_resource")("GPU")
    visible = [str(identifiers[index] if identifiers else index) for index in indices]
    manager.set_current_process_visible_accelerator_ids(visible)


# --- queries ---------------------------------------------------------------------------------------------------------


def available_memory() -> int:
    """Returns Ray's estimate of the available memory of this machine, in bytes."""
    return int(_require(_UTILS, "estimate_available_memory")())


def largest_object_store() -> int:
    """Returns the largest size that Ray would give to the object store of this machine, in bytes."""
    largest: int = _require(_CONSTANTS, "DEFAULT_OBJECT_STORE_MAX_MEMORY_BYTES")
    if sys.platform == "linux":  # Ray refuses to start with a large store that does not fit into /dev/shm.
        shared = int(0.95 * _require(_UTILS, "get_shared_memory_bytes")())
        largest = min(largest, max(shared, _require(_CONSTANTS, "REQUIRE_SHM_SIZE_THRESHOLD")))
    return largest


def is_worker() -> bool:
    """Returns whether this process runs a Ray task or actor."""
    worker_mode = _require(_WORKER, "WORKER_MODE")
    return bool(_require(_WORKER, "global_worker").mode == worker_mode)


def session_folder() -> str:
    """Returns the temporary folder of the Ray session on the node of this worker."""
    return str(_require(f"{_THIS_PROCESS}.node", "get_session_dir_path")())


def free_resources() -> dict[str, dict[str, float]]:
    """Returns the unused resources of each node, by the ID of the node."""
    return dict(_require(_STATE, "available_resources_per_node")())


def autoscaler_status(timeout: int) -> Any:
    """Returns the `GetClusterStatusReply` that version 2 of the autoscaler fills in."""
    reply = _require("ray.core.generated.autoscaler_pb2", "GetClusterStatusReply")
    ask = _require(f"{_THIS_PROCESS}.gcs_client", "get_cluster_status")
    return reply.FromString(ask(timeout_s=timeout))


def autoscaler_report(timeout: int) -> bytes | None:
    """Returns the JSON status that version 1 of the autoscaler writes, or None if there is none."""
    key = _require(_CONSTANTS, "DEBUG_AUTOSCALING_STATUS")
    get = _require(f"{_THIS_PROCESS}.gcs_client", "internal_kv_get")
    report: bytes | None = get(key.encode(), None, timeout)
    return report


@final
class KeyValueStore:
    """The cluster's key-value store, whose keys and values are bytes. `put` returns whether the key existed."""

    def __init__(self) -> None:
        module = "ray.experimental.internal_kv"
        self.put: Callable[..., bool] = _require(module, "_internal_kv_put")
        self.get: Callable[[bytes], bytes | None] = _require(module, "_internal_kv_get")
        self.delete: Callable[[bytes], object] = _require(module, "_internal_kv_del")


# --- looking names up ------------------------------------------------------------------------------------------------


def _resolve(place: str) -> Any:
    """Imports `module` or `module:object`, or returns None if it does not exist."""
    try:
        return pkgutil.resolve_name(place if ":" in place else f"{place}:")
    except ImportError, AttributeError:
        return None


def _find(place: str, name: str) -> Any:
    return getattr(_resolve(place), name, None)


def _require(place: str, name: str) -> Any:
    found = _find(place, name)
    if found is None:
        raise _unsupported(f"{name} in {place}")
    return found


def _unsupported(missing: str) -> UnsupportedRayError:
    import ray

    return UnsupportedRayError(f"Ray {ray.__version__} has no {missing}; install the version of constraints.txt")


def _parameters(function: Any) -> list[str]:
    """Returns the names of the parameters of a Python function, or an empty list for anything else."""
    return list(inspect.signature(function).parameters) if inspect.isfunction(function) else []


@contextlib.contextmanager
def _replaced(place: str, name: str, replacement: object) -> Iterator[None]:
    """Replaces an attribute for the duration of the block, if it exists."""
    owner = _resolve(place)
    with contextlib.ExitStack() as stack:
        if hasattr(owner, name):
            stack.callback(setattr, owner, name, getattr(owner, name))
            setattr(owner, name, replacement)
        yield


def _do_nothing(*arguments: Any, **options: Any) -> None:
    pass
