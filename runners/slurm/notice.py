"""The time that Slurm leaves a job between a signal and its end."""

import math
import os
import re
import subprocess

from ..engines.cluster.allocation import job_signals_blocked
from .time_limits import seconds_of

_CLEAN_UP_S = 20.0
"""The seconds that a job reserves for stopping Ray and requeuing itself, but at most a quarter of the notice."""

_ANSWER_S = 5.0
"""The timeout in seconds for a query to Slurm."""


def seconds_to_save() -> float:
    """Asks Slurm how long this job may take to save its progress after a signal. The result may be infinite.

    Raises:
        OSError, subprocess.SubprocessError, ValueError: Slurm did not answer.
    """
    job = _fields("job", os.environ["SLURM_JOB_ID"])
    notice = seconds_left(job if job.get("JobState") == "RUNNING" else job | _fields("config"))
    return notice - min(_CLEAN_UP_S, notice / 4)


def seconds_left(fields: dict[str, str]) -> float:
    """Returns the seconds until Slurm ends a job, given the fields that `scontrol show` prints.

    A job that was cancelled or preempted is no longer `RUNNING`, and is killed after `KillWait`.

    >>> seconds_left({"JobState": "RUNNING", "TimeLimit": "1-00:00:00", "RunTime": "23:58:00"})
    120
    >>> seconds_left({"JobState": "COMPLETING", "KillWait": "30"})
    30
    """
    try:
        if fields["JobState"] != "RUNNING":
            return int(fields["KillWait"])
        if fields["TimeLimit"] == "UNLIMITED":
            return math.inf
        return max(0, seconds_of(fields["TimeLimit"]) - seconds_of(fields["RunTime"]))
    except (KeyError, ValueError):
        raise ValueError("scontrol printed no valid time limit") from None


def _fields(*what: str) -> dict[str, str]:
    with job_signals_blocked():
        text = subprocess.check_output(["scontrol", "show", *what], text=True, timeout=_ANSWER_S)
    return dict(reversed(re.findall(r"(\w+) *= ?(\S+)", text)))  # In a job array, other jobs may follow this one.
