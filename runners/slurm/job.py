"""The process that supervises a run or a study inside a Slurm job."""

import contextlib
import math
import os
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any

from ..engines.cluster.allocation import job_cluster, job_signals_blocked, join_cluster
from ..engines.cluster.deployment import PACKING
from ..engines.cluster.errors import StartError
from ..engines.cluster.session import nodes, start_reaper
from ..runs.interruption import PATIENCE_VARIABLE
from ..storage.checkpoints import CheckpointStore
from ..storage.paths import run_path
from .inheritance import RESOURCE_VARIABLES, stale_variables
from .notice import seconds_to_save
from .queries import QueryError, fields, job_fields, show

_INTERRUPTED = 130
"""The exit status of a command that was asked to stop."""


@dataclass(frozen=True)
class Work:
    """The command that a Slurm job runs.

    Batch scripts store the command in the format of the method `arguments`, and a queued job may start after an
    update of the package, so that format must stay.

    Arguments:
        directory: the directory or URL of the run or study.
        ray: whether the command needs a Ray cluster.
        first: the arguments of `nashgossip` that start the run or study.
        later: the arguments of `nashgossip` that resume the run or study.
    """

    directory: str
    ray: bool
    first: Sequence[str]
    later: Sequence[str]

    def arguments(self) -> list[list[str]]:
        """Returns this object as command-line arguments for `main`, with one list for each line of the batch script."""
        place = ["--directory", self.directory, *(["--ray"] if self.ray else [])]
        return [place, ["--first", *self.first], ["--later", *self.later]]

    @staticmethod
    def of(arguments: Sequence[str]) -> Work:
        """Creates a `Work` from the command-line arguments that the method `arguments` produces."""
        if arguments[:1] != ["--directory"] or not {"--first", "--later"} <= set(arguments):
            raise ValueError("expected --directory, --first and --later; write the script with `nashgossip slurm`")
        first = arguments.index("--first")
        later = arguments.index("--later")
        return Work(arguments[1], "--ray" in arguments[2:first], arguments[first + 1 : later], arguments[later + 1 :])


def main(arguments: Sequence[str]) -> int:
    """Runs the command of a Slurm job, and returns the exit status.

    With `--join ADDRESS FOLDER`, this process instead runs one node of the job's Ray cluster.
    """
    received: set[int] = set()

    def note(number: int, frame: Any) -> None:
        received.add(number)

    for number in (signal.SIGUSR1, signal.SIGTERM, signal.SIGINT):
        signal.signal(number, note)
    try:
        if "SLURM_JOB_ID" not in os.environ:
            raise ValueError("this is not a Slurm job; submit the script with sbatch")
        if arguments[:1] == ["--join"]:
            return join_cluster(*arguments[1:])
        _drop_inherited()
        return _supervise(Work.of(arguments), received)
    except (StartError, ValueError) as error:
        _say(f"error: {error}")
        return 1 if isinstance(error, StartError) else 2


def _drop_inherited() -> None:
    """Removes the memory and GPU variables of an enclosing allocation from the environment."""
    if present := RESOURCE_VARIABLES & os.environ.keys():
        try:
            for name in present & stale_variables(job_fields()):
                del os.environ[name]
        except QueryError as error:
            _say(f"warning: {', '.join(sorted(present))} cannot be compared with the allocation ({error})")


def _supervise(work: Work, received: set[int]) -> int:
    """Runs the job's command until it ends or a signal arrives, and returns an exit status.

    `received` holds the signals that have arrived. The job is requeued if it has reached its time limit.
    """
    before = _progress(work.directory)
    with contextlib.ExitStack() as stack:
        with job_signals_blocked():
            variables = start_reaper(stack)  # The command must not outlive this process, even if that is killed.
        if work.ray:
            join = [sys.executable, "-m", __package__, "--join"]
            variables["RAY_ADDRESS"] = stack.enter_context(job_cluster(join, lambda: bool(received), head_address))
            cpus = sum(node.cpus for node in nodes())
            gpus = sum(node.gpus for node in nodes())
            _say(f"Ray at {variables['RAY_ADDRESS']}: nodes {len(nodes())}, CPUs {cpus:g}, GPUs {gpus:g}")
        command = work.first if before is None else work.later
        status = _INTERRUPTED if received else _run(command, os.environ | variables, lambda: bool(received))
    if status == 0 or not received:
        return status
    if received != {signal.SIGUSR1}:
        _say("stopped; unless Slurm requeues the job, submit the script again to resume")
        return status
    if status != _INTERRUPTED:  # The command failed for a reason of its own.
        return status
    if (_progress(work.directory) or 0) <= (before or 0):
        _say("error: the job saved no progress within its time limit, so it is not requeued; request more time")
        return 1
    return _requeue()


def _run(arguments: Sequence[str], variables: dict[str, str], stop_requested: Callable[[], bool]) -> int:
    """Runs a command of `nashgossip`, and returns its exit status as a shell would.

    The command saves a checkpoint at the first signal, and aborts at the second. The command is therefore shielded from
    the signals of Slurm. To stop the command, this function sends one signal. It sends the second only when the
    notice that Slurm has given runs out.
    """
    variables = {PATIENCE_VARIABLE: "inf"} | variables
    with job_signals_blocked():
        process = subprocess.Popen([sys.executable, "-m", __package__.rpartition(".")[0], *arguments], env=variables)
    while process.poll() is None and not stop_requested():
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(0.2)
    if process.poll() is None:
        process.send_signal(signal.SIGINT)
        _await_save(process)
    status = process.wait()
    return status if status >= 0 else 128 - status


def _await_save(process: subprocess.Popen[bytes]) -> None:
    """Waits for a command that was asked to stop, and aborts it shortly before Slurm would end the job."""
    begun = time.monotonic()
    try:
        seconds = seconds_to_save()
    except QueryError as error:
        _say(f"warning: the remaining time is unknown ({error}); waiting until the progress is saved")
        return
    if seconds < math.inf:
        _say(f"waiting up to {seconds:.0f} s for the progress to be saved")
        try:
            process.wait(begun + seconds - time.monotonic())
        except subprocess.TimeoutExpired:
            _say("the progress was not saved in time, so the last periodic checkpoint is kept")
            process.send_signal(signal.SIGINT)


def _progress(directory: str) -> float | None:
    """Returns a number that measures how far a study or a run has progressed, or None if it has not started.

    For a study it is the number of successful trials. For a run it is the number of the newest checkpoint, which may
    lie between two records. Asynchronous actors have no common checkpoint, so there it is the time of the last record.
    """
    where = run_path(directory)
    if (where / "study.yaml").is_file():
        from ..studies.columns.trial_results import FAILED
        from ..studies.definition.loading import load_study
        from ..studies.directory import read_trials

        return len([one for one in read_trials(where, load_study(where))[0] if one["row"]["outcome"] != FAILED])
    if (where / "experiment.yaml").is_file():
        for store in (CheckpointStore(where, "checkpoints"), CheckpointStore(where / "checkpoints", "laboratory")):
            if numbers := store.numbers():
                return numbers[-1]
        if not (where / PACKING).is_file():  # Without actors or a checkpoint, the run starts from the beginning.
            return 0.0
        from ..runs.record_tables.record_schemas import RUN_SCHEMA
        from ..runs.run import Run
        from ..storage.growing_table import read_table

        records = read_table(Run.existing(where).records, "run", RUN_SCHEMA)
        return 0.0 if records is None else float(records["time"][-1].as_py())
    return None


def _requeue() -> int:
    _say("the time limit is near and the progress is saved; requeuing")
    with job_signals_blocked():  # Slurm terminates the job as soon as it has accepted the request.
        done = subprocess.run(["scontrol", "requeue", os.environ["SLURM_JOB_ID"]], check=False)
    if done.returncode:
        _say("error: Slurm did not requeue the job; submit the script again to resume")
    return done.returncode


def _say(text: str) -> None:
    print(f"job {os.environ.get('SLURM_JOB_ID', 'script')}: {text}", file=sys.stderr, flush=True)


def head_address() -> str:
    """Returns the address of the interface through which this node reaches another node of the job.

    Raises:
        StartError: there is no route to that node.
    """
    try:
        names = show("hostnames", os.environ["SLURM_JOB_NODELIST"]).split()
        other = next(name for name in names if name != os.environ["SLURMD_NODENAME"])
        found = socket.getaddrinfo(fields("node", other).get("NodeAddr", other), 1, type=socket.SOCK_DGRAM)
        family, kind, _, _, target = min(found, key=lambda one: one[0] != socket.AF_INET)
        with socket.socket(family, kind) as probe:
            probe.connect(target)  # This selects a route, and sends nothing.
            return str(probe.getsockname()[0])
    except OSError as error:
        raise StartError(
            f"the name of this node resolves to loopback, and no route to the other nodes was found ({error}); ask "
            "the site to correct /etc/hosts, or use --nodes 1"
        ) from None
