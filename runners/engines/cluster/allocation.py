"""A private Ray cluster on the nodes of a Slurm allocation.

The command `ray symmetric-run` is unsuitable here. It refuses to start if another Ray instance runs on the same node.
It also finishes by calling `ray stop`, which would end the user's other Ray jobs on that node.
"""

import contextlib
import ipaddress
import logging
import os
import secrets
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator, Mapping, Sequence

from ....topology._support.machine_limits import usable_cpus
from .errors import StartError
from .gpus.amd_gpus import hip_variables
from .ray_internals import ADDRESS_OPTION, warnings_of_ray
from .session import STARTS, limited_memory, loopback, nodes, own_handlers, start_head, start_reaper, why_not

JOIN_S = 300.0
"""The timeout in seconds for all nodes of the Slurm job to join the Ray cluster."""

_LEAVE_S = 15.0
"""The time in seconds that the worker nodes get to clean up when the job ends.

By default, Slurm kills a job 30 s after asking it to end.
"""

_LONGEST_PARENT = 24
"""The maximum path length, in bytes, of the directory that holds Ray's temporary folder.

Ray creates its sockets in that folder, and the path of a socket is limited to 107 bytes.
"""

_REQUESTS = (
    "CPU_BIND", "CPUS_PER_GPU", "DISTRIBUTION", "EXACT", "EXCLUSIVE", "GPU", "GRES", "HINT", "JOB_GPUS", "MEM_BIND",
    "MEM_PER_GPU", "NTASKS_PER_", "STEP_", "THREADS", "TRES_",
)  # fmt: skip
"""The prefixes, after `SLURM_`, of variables that `srun` reads as requests, or that describe only this node."""

_HEAD = "NASHGOSSIP_HEAD_NODE"
"""The environment variable that gives the tasks of `srun` the name of the node on which Ray already runs."""


@contextlib.contextmanager
def job_signals_blocked() -> Iterator[None]:
    """Blocks SIGTERM and SIGUSR1 in this thread for the duration of a `with` block.

    Processes that are started inside the `with` block keep these signals blocked permanently. Slurm sends a signal to
    all processes of a job at once. Ray must survive that signal, or no actor could save a checkpoint.
    """
    before = signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM, signal.SIGUSR1})
    try:
        yield
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, before)


@contextlib.contextmanager
def job_cluster(
    join: Sequence[str], stop_requested: Callable[[], bool], own_address: Callable[[], str]
) -> Iterator[str]:
    """Starts Ray on all nodes of the Slurm allocation, and yields the address of the head, which is this node.

    The cluster has its own authentication token and uses free ports. If the job has one node, Ray listens only on
    loopback. If it has several nodes, they must be able to reach each other on ports above 1024. The environment
    variables that a client needs are set in this process. All processes of the cluster end with the `with` block.

    Ray's sockets and logs are in a new temporary folder, which is removed at the end. The folder is created in the
    first of `RAY_TMPDIR` and `TMPDIR` that exists and has a path of at most 24 bytes, or else in `/tmp`. If the cluster
    does not start, the logs of the head are first copied to `slurm-JOB-ray-logs` in the working directory, where JOB is
    the ID of the job.

    Arguments:
        join: the command that is run on each node. The address of the head and the temporary folder are appended
            to the command. The command must pass them to `join_cluster`.
        stop_requested: a function that returns whether to stop waiting for the other nodes.
        own_address: a function that returns the IP address of this node. It is called if Ray would advertise a loopback
            address to other nodes.

    Raises:
        StartError: Ray did not start, or a node did not join.
    """
    count = int(os.environ["SLURM_JOB_NUM_NODES"])
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(
            tempfile.TemporaryDirectory(prefix="ng-", dir=_short_parent(), ignore_cleanup_errors=True)
        )
        token = secrets.token_hex(32)  # Other users can read a command line, but not the environment.
        os.environ.update(RAY_AUTH_MODE="token", RAY_AUTH_TOKEN=token, RAY_TMPDIR=folder, RAY_USAGE_STATS_ENABLED="0")
        of_step = _step_variables(os.environ)
        os.environ.update(hip_variables(os.environ))
        import ray  # It reads these variables when it is imported.

        stack.enter_context(_logs_kept_on_failure(folder))
        if count == 1:
            stack.enter_context(loopback())
        options = {"address": "local", "num_gpus": _gpus(), "log_to_driver": False, "logging_level": logging.WARNING}
        advertised: Callable[[], str] = ray.util.get_node_ip_address
        if count > 1 and ipaddress.ip_address(advertised()).is_loopback:
            options[ADDRESS_OPTION] = own_address()
        try:
            with job_signals_blocked(), own_handlers():
                start_head(stack, None, options, joinable=count > 1)
        except (Exception, SystemExit) as error:
            remedy = "if the job is short of memory or CPUs, request more with --memory or --cpus"
            raise StartError(f"{why_not('local', error)}; {remedy}") from error
        # Ray's warnings are dropped here, because the command that connects to this cluster also receives them.
        stack.enter_context(warnings_of_ray(lambda warning: None))
        stack.callback(ray.shutdown)
        address = str(ray.get_runtime_context().gcs_address)
        if count > 1:
            step = stack.enter_context(_on_all_nodes([*join, address, folder], count, of_step))
            _await_nodes(count, step, stop_requested)
        yield address


def join_cluster(address: str, folder: str) -> int:
    """Runs a Ray node that joins the cluster at `address`, and returns an exit status.

    The node runs until standard input is closed (status 0). A node that exits by itself is started again, because a
    busy machine can exceed Ray's start-up timeout of 30 s. After the fourth exit, the status is 1. The temporary
    `folder` is removed if this function created it. On the node of the head, the function returns at once.
    """
    if os.environ["SLURMD_NODENAME"] == os.environ.get(_HEAD):
        return 0
    os.environ.update(hip_variables(os.environ))
    size = [f"--num-cpus={usable_cpus()}", f"--num-gpus={_gpus()}"]
    if (memory := limited_memory()) is not None:
        size += [f"--memory={memory[0]}", f"--object-store-memory={memory[1]}"]
    # By default these ports are fixed, so that two jobs on one node would collide.
    ports = ["--min-worker-port=0", "--max-worker-port=0", "--dashboard-agent-listen-port=0"]
    command = [sys.executable, "-m", "ray.scripts.scripts", "start", "--block", f"--address={address}", *size, *ports]
    # Nodes that share `folder` would otherwise choose the same names for their sockets.
    command.append(f"--temp-dir={folder}/{os.environ['SLURM_NODEID']}")
    closed = threading.Event()

    def await_end_of_input() -> None:
        while os.read(sys.stdin.fileno(), 1):
            pass
        closed.set()

    threading.Thread(target=await_end_of_input, daemon=True).start()
    with contextlib.ExitStack() as stack:
        with contextlib.suppress(FileExistsError):  # Nodes that share the folder leave its removal to the head.
            os.makedirs(folder, mode=0o700)
            stack.callback(shutil.rmtree, folder, ignore_errors=True)
        if os.stat(folder).st_uid != os.getuid():
            raise StartError(f"{folder} on this node belongs to another user; submit the job again")
        for _ in range(STARTS):
            _run_node(command, folder, closed)
            if closed.is_set():
                return 0
    return 1


def _run_node(command: Sequence[str], folder: str, closed: threading.Event) -> None:
    """Runs a Ray node until it exits or `closed` is set, and then kills its remaining processes."""
    with contextlib.ExitStack() as stack:
        with job_signals_blocked():
            variables = os.environ | start_reaper(stack, folder=folder)
            node = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, env=variables)
        while node.poll() is None and not closed.wait(0.2):
            pass


@contextlib.contextmanager
def _logs_kept_on_failure(folder: str) -> Iterator[None]:
    """Saves the logs of Ray's head node if the `with` block raises a `StartError`.

    The logs are copied from the temporary `folder` to `slurm-JOB-ray-logs`, where JOB is the ID of the Slurm job.
    """
    try:
        yield
    except StartError as error:
        kept = f"slurm-{os.environ['SLURM_JOB_ID']}-ray-logs"
        with contextlib.suppress(OSError):  # Ray may have failed before it had logs.
            shutil.copytree(f"{folder}/ray/session_latest/logs", kept, dirs_exist_ok=True)
            error.args = (f"{error}; the logs of Ray's head are in {os.path.abspath(kept)}",)
        raise


def _gpus() -> int:
    """Returns the number of GPUs that Slurm has allocated to the job on this node.

    Ray's own detection would also count the GPUs of other jobs.
    """
    if count := os.environ.get("SLURM_GPUS_ON_NODE"):
        return int(count)
    devices = os.environ.get("SLURM_STEP_GPUS") or os.environ.get("SLURM_JOB_GPUS")  # before Slurm 21.08
    return len(devices.split(",")) if devices else 0


def _short_parent() -> str:
    """Returns the parent directory for Ray's temporary folder.

    The result is the first of `RAY_TMPDIR` and `TMPDIR` that exists and has a path of at most 24 bytes. If neither
    qualifies, the result is `/tmp`.
    """
    folders = (os.path.realpath(os.environ[name]) for name in ("RAY_TMPDIR", "TMPDIR") if os.environ.get(name))
    return next((one for one in folders if len(one.encode()) <= _LONGEST_PARENT and os.path.isdir(one)), "/tmp")


def _step_variables(variables: Mapping[str, str]) -> dict[str, str]:
    """Returns the environment for `srun`, in which a step gets all resources that the job has on each node.

    A job that was submitted from another job inherits that job's requests, which may not fit these nodes.
    """
    requests = tuple(f"SLURM_{name}" for name in _REQUESTS)
    return {name: value for name, value in variables.items() if not name.startswith(requests)}


@contextlib.contextmanager
def _on_all_nodes(command: Sequence[str], count: int, variables: dict[str, str]) -> Iterator[subprocess.Popen[bytes]]:
    """Runs a command once on every node of the job, and closes the command's standard input after the block.

    This node is included, because a step on fewer nodes cannot satisfy a request for the whole job, such as `--gpus`.
    """
    where = [f"--nodes={count}", f"--ntasks={count}", "--ntasks-per-node=1"]
    # The run survives the loss of a node, and a step does not inherit --cpus-per-task in all versions of Slurm.
    options = ["--export=ALL", "--no-kill", "--kill-on-bad-exit=0", "--wait=0"]
    if cpus := os.environ.get("SLURM_CPUS_PER_TASK"):
        options.append(f"--cpus-per-task={cpus}")
    variables = variables | {_HEAD: variables["SLURMD_NODENAME"]}
    with subprocess.Popen(["srun", *where, *options, *command], stdin=subprocess.PIPE, env=variables) as step:
        try:
            yield step
        finally:
            try:
                step.communicate(timeout=_LEAVE_S)
            except subprocess.TimeoutExpired:
                step.terminate()  # srun then kills its tasks.


def _await_nodes(count: int, step: subprocess.Popen[bytes], stop_requested: Callable[[], bool]) -> None:
    deadline = time.monotonic() + JOIN_S
    while (joined := len(nodes())) < count and not stop_requested():
        if step.poll() is not None or time.monotonic() > deadline:
            when = f"within {JOIN_S:.0f} s" if step.returncode is None else "before srun ended"
            raise StartError(
                f"only {joined} of {count} nodes joined the Ray cluster {when}; all nodes must have this Python "
                "environment, and reach each other on ports above 1024"
            )
        time.sleep(0.5)
