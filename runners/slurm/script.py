"""The batch script of a Slurm job."""

import re
import shlex
import sys
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from .job import Work
from .time_limits import seconds_of

_LONGEST_NOTICE_S = 120
"""How many seconds before its time limit a Slurm job is asked to save its progress.

For a short job, the notice is a quarter of the time limit instead.
"""


@dataclass(frozen=True)
class Request:
    """The resources that a job requests.

    Arguments:
        nodes: the number of nodes.
        cpus: the CPUs on each node.
        gpus: the GPUs on each node.
        memory: the memory on each node in Slurm's notation, such as `16G`, or None for the default of the site.
        time: the time limit as Slurm writes it, such as `4:00:00`.
        options: further options of `sbatch`.

    Raises:
        ValueError: the memory, the time or an option is malformed.
    """

    nodes: int = 1
    cpus: int = 1
    gpus: int = 0
    memory: str | None = None
    time: str = "1:00:00"
    options: Sequence[str] = ()

    def __post_init__(self) -> None:
        if seconds_of(self.time) < 60:
            raise ValueError(f"--time is {self.time!r}, expected at least one minute")
        if self.memory is not None and not re.fullmatch(r"[0-9]+([KMGT]B?)?", self.memory, re.IGNORECASE):
            raise ValueError(f"--memory is {self.memory!r}, expected a whole number and a unit, such as 16G")
        for option in self.options:
            if not option.startswith("-") or not option.isprintable():
                raise ValueError(f"--sbatch is {option!r}, expected one option of sbatch, such as --partition=gpu")


def batch_script(name: str, request: Request, work: Work, *, resumable: bool) -> str:
    """Returns a Slurm batch script that runs `work` in the current directory, with the current Python environment.

    Arguments:
        name: the name of the job, without spaces.
        resumable: whether the work saves its progress, so that the job can be requeued at its time limit.
    """
    notice = min(_LONGEST_NOTICE_S, seconds_of(request.time) // 4)
    options = [
        f"--job-name={name}",
        f"--nodes={request.nodes}",
        "--ntasks-per-node=1",
        f"--cpus-per-task={request.cpus}",
        *([f"--gres=gpu:{request.gpus}"] if request.gpus else []),
        *([f"--mem={request.memory}"] if request.memory else []),
        f"--time={request.time}",
        *([f"--signal=B:USR1@{notice}"] if resumable else []),
        *(["--no-kill"] if request.nodes > 1 else []),  # Ray restarts the work of a lost node on the others.
        "--requeue",
        "--open-mode=append",
        *request.options,
    ]
    command = [[sys.executable, "-m", __package__], *work.arguments()]
    lines = [
        "#!/usr/bin/env bash",
        *(f"#SBATCH {option}" for option in options),
        "set -eo pipefail",
        "trap '' USR1  # This signal would end the job before Python handles it.",
        "",
        "# Load modules and export variables here, such as HF_HUB_OFFLINE=1 if the nodes have no internet access.",
        f"cd {shlex.quote(str(Path.cwd()))}",
        "",
        "# The job runs `nashgossip` with the arguments after --first, or those after --later if the directory holds",
        "# earlier work. To resume after scancel or a failure, submit this script again.",
        *(_ABOUT_RAY if work.ray else []),
        *(_ABOUT_REQUEUING if resumable else []),
        "exec " + " \\\n    ".join(map(shlex.join, command)),
    ]
    return "\n".join(lines) + "\n"


_ABOUT_RAY = [
    "# With --ray it starts a Ray head on the first node and, with srun, a worker on each other node. They get the",
    "# allocated CPUs, GPUs and memory, a random token, free ports and a temporary folder of their own. At the end the",
    "# job removes that folder and ends these processes, and no others.",
]

_ABOUT_REQUEUING = [
    "# On USR1, which precedes the time limit, it saves and requeues itself. On TERM (scancel, preemption) it saves.",
]
