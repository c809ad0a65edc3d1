"""Checks runs and studies on a real Slurm: the time limit, scancel, and two jobs on one node.

    python benchmarks/timing/slurm.py FOLDER

FOLDER is a new folder on storage that the nodes share. The script submits jobs of one CPU with a time limit of two
minutes, two at a time, and takes several minutes. All play is synchronous on Ray, so its
results must equal those of the same command on `rounds`. Only this machine is checked for leftover processes.
"""

import argparse
import os
import re
import subprocess
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pandas as pd
import psutil

from nashgossip.runners import read_run, read_study

GAME = ["ring", "--set=play.mode=synchronous", "--set=play.samples=100", "--set=play.every=10"]
KINDS = {
    "run": ["run", *GAME, "--set=play.moves=15000"],
    "study": ["study", *GAME, "--set=play.moves=200", "--set=seeds=16"],
}
NASHGOSSIP = [sys.executable, "-m", "nashgossip.runners"]
ENDED = ("COMPLETED", "CANCELLED", "FAILED", "TIMEOUT")


def output(*command: str) -> str:
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout.strip()


def state(job: str) -> str:
    return output("squeue", "--noheader", "--states=all", "--format=%T %r", f"--jobs={job}")


def wait(condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + 1800
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError("a job did not reach the expected state within half an hour")
        time.sleep(2)


def table(kind: str, directory: str) -> pd.DataFrame:
    """Returns the records of a run or the trials of a study, without columns that depend on the machine."""
    if kind == "run":
        return read_run(directory).frame()[["time", "messages", "bytes", "nash_gap", "error_rms"]]
    return read_study(directory).table.to_pandas()[
        ["trial", "seed", "messages", "nash_gap_max", "equilibrium_error_rms"]
    ]


def count(kind: str, directory: str) -> int:
    try:
        return len(table(kind, directory))
    except ValueError, KeyError:  # Nothing has been written yet.
        return 0


def leftovers(jobs: list[str]) -> int:
    """Counts the processes that inherited the ID of one of these jobs, or have a folder open that was deleted."""
    found = 0
    for process in psutil.process_iter(["environ", "cmdline"]):
        ours = (process.info["environ"] or {}).get("SLURM_JOB_ID") in jobs
        if not ours and "".join(process.info["cmdline"] or []).startswith("ray::"):  # Ray overwrites the environment.
            links = Path(f"/proc/{process.pid}/fd").glob("*")
            ours = any(re.search(r"/ng-.*\(deleted\)", os.path.realpath(link)) for link in links)
        found += ours
    return found


def batch_script(kind: str) -> str:
    """Writes the batch script of the run or the study, and returns its name."""
    output(*NASHGOSSIP, "slurm", "--time=2", *KINDS[kind], "--set=play.runner=ray", f"--out={kind}")
    return f"{kind}.sbatch"


def on_rounds(kind: str, *options: str) -> pd.DataFrame:
    """Plays the run or the study on `rounds` without interruption, and returns its table."""
    output(*NASHGOSSIP, *KINDS[kind], *options, "--set=play.runner=rounds", f"--out={kind}-on-rounds")
    return table(kind, f"{kind}-on-rounds")


def disturbed(kind: str) -> dict[str, object]:
    """Cancels a job once it has results, submits it again, and lets it run into its time limit until it ends."""
    script = batch_script(kind)
    first = output("sbatch", "--parsable", script)
    wait(lambda: count(kind, kind) >= 2 or state(first).startswith(ENDED))
    before = table(kind, kind)
    output("scancel", first)
    wait(lambda: state(first).startswith(ENDED))
    at_cancel, left = count(kind, kind), leftovers([first])
    second = output("sbatch", "--parsable", script)
    while not (now := state(second)).startswith(ENDED):
        if now == "PENDING BeginTime":  # Slurm delays a requeued job by two minutes.
            time.sleep(2)
            left += leftovers([second])
            output("scontrol", "update", f"job={second}", "StartTime=now")
            wait(lambda: state(second) != "PENDING BeginTime")
        time.sleep(2)
    left += leftovers([first, second])
    found = table(kind, kind)
    return {
        "kind": kind,
        "rows at scancel": f"{len(before)} before, {at_cancel} after",
        "requeued": Path(f"slurm-{second}.out").read_text().count("requeuing"),
        "last state": now.split()[0],
        "rows": len(found),
        "equal to rounds": found.equals(on_rounds(kind)),
        "processes left": left,
    }


def main() -> None:
    """Prints a line for the run and one for the study, which are on the cluster at the same time."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", type=Path)
    folder = parser.parse_args().folder
    folder.mkdir(parents=True)
    os.chdir(folder)
    with ThreadPoolExecutor(len(KINDS)) as pool:
        print(pd.DataFrame(pool.map(disturbed, KINDS)).to_string(index=False))


if __name__ == "__main__":
    main()
