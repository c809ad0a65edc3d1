"""Queries to Slurm's controller."""

import os
import re
import subprocess

from ..engines.cluster.allocation import job_signals_blocked

_ANSWER_S = 15.0
"""The timeout in seconds for a query. By default, Slurm's own commands wait 10 s for an answer."""


class QueryError(OSError):
    """Slurm gave no usable answer. Unlike with `StartError`, the job may be able to continue."""


def job_fields() -> dict[str, str]:
    """Returns the fields of Slurm's record of this job, or raises `QueryError`."""
    job = os.environ["SLURM_JOB_ID"]
    task = os.environ.get("SLURM_ARRAY_TASK_ID")
    if task and job == os.environ.get("SLURM_ARRAY_JOB_ID"):  # This ID alone would name the whole array.
        job = f"{job}_{task}"
    return fields("job", job)


def fields(*what: str) -> dict[str, str]:
    """Returns the `NAME=VALUE` pairs that `scontrol show` prints, or raises `QueryError`."""
    return dict(re.findall(r"(\w+)(?:=| += )(\S+)", show(*what)))


def show(*what: str) -> str:
    """Returns the output of `scontrol show`, or raises `QueryError`."""
    try:
        with job_signals_blocked():
            command = ["scontrol", "--details", "show", *what]
            return subprocess.check_output(command, text=True, errors="replace", timeout=_ANSWER_S)
    except (OSError, subprocess.SubprocessError) as error:
        raise QueryError(f"scontrol failed: {error}") from None
