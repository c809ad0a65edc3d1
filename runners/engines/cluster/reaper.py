"""A stand-alone script that kills all processes of a Ray session after its driver has exited.

The kernel ends Ray's servers together with their driver, and the workers then exit too. Without this script, two of
Ray's agents would survive for another minute while they try to report the failure. Workers that were still starting
would survive as well.
"""

import contextlib
import os
import re
import signal
import sys
import time
from pathlib import Path

VARIABLE = "NASHGOSSIP_SESSION"
"""The environment variable that marks all processes of a session."""


def reap(session: str, driver: str = "", since: str = "", folder: str = "") -> None:
    """Kills every process that was started with this session's ID in its environment.

    Ray's agents overwrite part of their environment with their process title, so they are identified by their open log
    files instead. The name of the log folder contains the time at which Ray started, and the ID of the process that
    started Ray.

    Arguments:
        session: the value of `VARIABLE` in the environment of the processes.
        driver: the ID of the process that started Ray.
        since: a time just before Ray was started, in the format `TIME`.
        folder: a temporary folder that only this session uses. It identifies the logs on a node that did not start Ray.

    Raises:
        ValueError: `session` is not of the form `uuid4().hex`. A shorter name could match unrelated processes.
    """
    if not re.fullmatch(r"[0-9a-f]{32}", session):
        raise ValueError(f"the session is {session!r}, expected 32 hexadecimal digits; pass the value of {VARIABLE}")
    passes = 0  # Consecutive passes that found nothing. A process that is still starting has no environment yet.
    for _ in range(_ATTEMPTS):  # A killed process may have started another one.
        left = [one for one in Path("/proc").glob("[0-9]*") if _belongs(one, session, driver, since, folder)]
        for process in left:
            with contextlib.suppress(ProcessLookupError):
                os.kill(int(process.name), signal.SIGKILL)
        passes = 0 if left else passes + 1
        if passes == 2:
            return
        time.sleep(0.05)


_ATTEMPTS = 200


def _belongs(process: Path, session: str, driver: str, since: str, folder: str) -> bool:
    try:
        if f"{VARIABLE}={session}".encode() in (process / "environ").read_bytes().split(b"\0"):
            return True
        if not (process / "cmdline").read_bytes().startswith(b"ray::"):
            return False
        files = [os.readlink(file) for file in (process / "fd").iterdir()]
        if folder:
            return any(Path(file).is_relative_to(folder) for file in files)
        logs = map(_LOG.search, files)
        return any(log is not None and log[2] == driver and log[1] >= since for log in logs)
    except OSError:  # it has ended, or belongs to another user
        return False


TIME = "%Y-%m-%d_%H-%M-%S"
"""The format of the time in the name of a Ray session's folder."""

_LOG = re.compile(r"/session_([\d_-]+)_\d+_(\d+)/logs/")


if __name__ == "__main__":
    sys.stdin.read()  # This returns when the driver, which holds the other end of the pipe, exits for any reason.
    reap(*sys.argv[1:])
