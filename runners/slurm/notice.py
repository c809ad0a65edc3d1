"""The time that Slurm leaves a job between a signal and its end."""

import math

from .queries import QueryError, fields, job_fields
from .time_limits import seconds_of

_CLEAN_UP_S = 20.0
"""The seconds that a job reserves for stopping Ray and requeuing itself, but at most a quarter of the notice."""


def seconds_to_save() -> float:
    """Asks Slurm how long this job may take to save its progress after a signal. The result may be infinite.

    Raises:
        QueryError: Slurm did not answer.
    """
    job = job_fields()
    notice = seconds_left(job if job.get("JobState") == "RUNNING" else job | fields("config"))
    return notice - min(_CLEAN_UP_S, notice / 4)


def seconds_left(job: dict[str, str]) -> float:
    """Returns the seconds until Slurm ends a job, given the fields that `scontrol show` prints.

    A job that was cancelled or preempted is no longer `RUNNING`, and is killed after `KillWait`.

    >>> seconds_left({"JobState": "RUNNING", "TimeLimit": "1-00:00:00", "RunTime": "23:58:00"})
    120
    >>> seconds_left({"JobState": "COMPLETING", "KillWait": "30"})
    30
    """
    try:
        if job["JobState"] != "RUNNING":
            return int(job["KillWait"])
        if job["TimeLimit"] == "UNLIMITED":
            return math.inf
        return max(0, seconds_of(job["TimeLimit"]) - seconds_of(job["RunTime"]))
    except KeyError, ValueError:
        raise QueryError("scontrol printed no valid time limit") from None
