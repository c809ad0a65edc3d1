"""How the time and the peak memory of commands grow with the size of their input.

    python benchmarks/timing/growth.py                      # both parts
    python benchmarks/timing/growth.py players              # 200, 300 and 1,000 players; or --players 50 100
    python benchmarks/timing/growth.py commands             # other commands at 1, 3 and 10 times a usual size

`players` plays the experiment `ring` on a small world for 50 rounds. In each, every player sends the same 10,000 rows
of 4 values (320 kB) to its four neighbours on average. Three processes are measured:

- play: the experiment in Python, with its measurements and its outcome, but without a run directory or plots;
- run: `nashgossip run`, which also writes records, checkpoints, models, results and a plot;
- resume: `nashgossip resume`, which extends that run by five rounds from its last checkpoint.

Memory is the peak resident set size of a process. The exponent of time is that between the two largest sizes: it is 1
if ten times the work takes ten times as long, and 2 if it takes a hundred times as long. Times include the start of
the process, which takes about two seconds. Linux only.
"""

import argparse
import math
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

import networkx as nx
import numpy as np
import pandas as pd

SIZES = (1, 3, 10)
ROUNDS = 50
COMMAND = ("-m", "nashgossip.runners")
PLAY = """
import sys
from nashgossip.runners import load_experiment
from nashgossip.runners.experiments.prepare import prepare

steps = prepare(load_experiment("ring", sys.argv[1:])).playthrough()
for _ in steps:
    pass
steps.outcome()
"""


class Cost(NamedTuple):
    """The wall-clock seconds, the CPU seconds and the peak memory in MB of a process."""

    seconds: float
    cpu: float
    memory: float


def measured(*arguments: str) -> Cost:
    """Runs Python with the given arguments, and returns the time and memory that the process used."""
    began = time.perf_counter()
    process = subprocess.Popen([sys.executable, *arguments], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
    assert process.stderr is not None
    errors = process.stderr.read()
    _, status, usage = os.wait4(process.pid, 0)
    if status:
        raise SystemExit(f"{' '.join(arguments)}: {errors.decode()[-500:]}")
    return Cost(time.perf_counter() - began, usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024)


def exponent(sizes: Sequence[int], times: Sequence[float]) -> float:
    """Returns the slope of log time over log size between the last two sizes."""
    return math.log(times[-1] / times[-2]) / math.log(sizes[-1] / sizes[-2])


def players(folder: Path, counts: Sequence[int]) -> None:
    """Prints the cost of playing, running and resuming for each number of players."""
    print("players  process  seconds    CPU      MB  MB / play  checkpoint MB")
    runs = []
    for count in counts:
        out = folder / f"players-{count}"
        settings = [f"topology={{generator: small_world, arguments: {{n: {count}}}}}", f"play.moves={ROUNDS}"]
        costs = {
            "play": measured("-c", PLAY, *settings),
            "run": measured(*COMMAND, "run", "ring", *(f"--set={one}" for one in settings), "--out", str(out)),
            "resume": measured(*COMMAND, "resume", str(out), "--moves", str(ROUNDS + 5)),
        }
        runs.append(costs["run"])
        checkpoint = max(file.stat().st_size for file in (out / "checkpoints").iterdir()) / 2**20
        for name, (seconds, cpu, memory) in costs.items():
            line = f"{count:7,}  {name:7}{seconds:9.1f}{cpu:7.1f}{memory:8,.0f}{memory / costs['play'].memory:11.2f}"
            print(line + (f"{checkpoint:15,.0f}" if name == "run" else ""), flush=True)
    if len(counts) > 1:
        wall, cpu = exponent(counts, [run.seconds for run in runs]), exponent(counts, [run.cpu for run in runs])
        print(f"exponent of run from {counts[-2]:,} to {counts[-1]:,} players: {wall:.2f}, of its CPU time {cpu:.2f}")


def command_lines(folder: Path, size: int) -> dict[str, list[str]]:
    """Returns the commands at a multiple of their usual size, and writes the files that they read."""
    graph = nx.gnm_random_graph(1000 * size, 3000 * size, seed=1)
    graph.add_edges_from((k, (k + 1) % len(graph)) for k in graph)
    nx.write_edgelist(graph, folder / f"{size}.edgelist", data=False)
    rng = np.random.default_rng(0)
    table = pd.DataFrame(rng.normal(size=(2000, 20 * size)), columns=[f"value {k}" for k in range(20 * size)])
    table.to_csv(folder / f"{size}.csv", index=False)
    run = ["run", "ring", "--set", "play.every=1", "--out", str(folder / f"long-{size}")]
    return {
        "moves of a run, from 1,000": [*run, "--moves", str(1000 * size)],
        "records of a report, from 1,000": ["report", str(folder / f"long-{size}")],
        "edges of a graph file, from 4,000": ["topology", str(folder / f"{size}.edgelist")],
        "columns of a table, from 20": ["data", str(folder / f"{size}.csv")],
        "trials of a study, from 6": [
            *("study", "ring", "--set", f"seeds={6 * size}", "--set", "play.moves=20"),
            *("--out", str(folder / f"study-{size}")),
        ],
    }


def commands(folder: Path) -> None:
    """Prints a line for each command."""
    found: dict[str, list[Cost]] = {}
    for size in SIZES:
        for what, arguments in command_lines(folder, size).items():
            found.setdefault(what, []).append(measured(*COMMAND, *arguments))
    print(f"{'what grows':36s}{'seconds at 1, 3, 10 times':>28s}{'exponent':>10s}{'MB at 1, 3, 10 times':>24s}")
    for what, costs in found.items():
        seconds, _, memory = zip(*costs, strict=True)
        times, sizes = ", ".join(f"{s:.1f}" for s in seconds), ", ".join(f"{m:,.0f}" for m in memory)
        print(f"{what:36s}{times:>28s}{exponent(SIZES, seconds):10.1f}{sizes:>24s}")


def main() -> None:
    """Measures the chosen part, or both."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("part", nargs="?", choices=["players", "commands"])
    parser.add_argument("--players", type=int, nargs="+", default=[200, 300, 1000], help="the numbers of players")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as name:
        if options.part != "commands":
            players(Path(name), sorted(set(options.players)))
        if options.part != "players":
            commands(Path(name))


if __name__ == "__main__":
    main()
