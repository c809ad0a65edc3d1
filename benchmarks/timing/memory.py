"""Measures the memory of a long run: 1,000 Gaussian players in simulated time, with 20,000 records.

    python benchmarks/timing/memory.py --records 20000 --directory

The script prints the resident memory of the process at some records, and its peak while the outcome is computed. With
`--directory` the records are also written as `nashgossip run` writes them, and the writer is closed. Linux only.
"""

import argparse
import os
import re
import tempfile
import time
from contextlib import nullcontext
from pathlib import Path

os.environ.setdefault("OMP_NUM_THREADS", "1")

import numpy as np

from nashgossip.games import Game, Gaussian, PlayerSpec
from nashgossip.games.families import synthetic_data
from nashgossip.runners import Duration, Network, Playthrough
from nashgossip.runners.runs import RecordWriter
from nashgossip.topology import attach_alpha, generate_graph

SHOWN = (1, 100, 500, 1000, 2000, 2100, 5000, 10_000, 20_000, 50_000, 100_000)


def resident(line: str = "VmRSS") -> float:
    """Returns a value of /proc/self/status in MB. `VmHWM` is the peak since the last call of `forget_peak`."""
    status = Path("/proc/self/status").read_text()
    return int(re.findall(rf"{line}:\s+(\d+) kB", status)[0]) / 1024


def forget_peak() -> None:
    """Resets the peak resident memory `VmHWM`."""
    Path("/proc/self/clear_refs").write_text("5")


def main() -> None:
    """Plays the game, and prints a line for each memory reading."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--players", type=int, default=1000)
    parser.add_argument("--records", type=int, default=20_000)
    parser.add_argument("--every", type=float, default=0.02, help="moves per player between records")
    parser.add_argument("--directory", action="store_true", help="write the records into a directory too")
    asked = parser.parse_args()
    graph = attach_alpha(generate_graph("regular", n=asked.players, d=4, seed=1), 0.3)
    family = Gaussian((2,))
    data = synthetic_data(family, asked.players, 50, np.random.default_rng(0))
    game = Game(graph, {p: PlayerSpec(family=family, data=data[k], samples=20) for k, p in enumerate(graph)})
    steps = Playthrough(
        game,
        "virtual",
        moves=round(asked.records * asked.every),
        every=asked.every,
        network=Network(compute=Duration("exponential")),
    )
    with tempfile.TemporaryDirectory() as folder:
        began = time.perf_counter()
        with RecordWriter(folder, game.players) if asked.directory else nullcontext() as writer:
            for number, step in enumerate(steps):
                if writer is not None:
                    writer.write(step.record)
                if number in SHOWN:
                    print(f"record {number:>7}: {resident():6.0f} MB", flush=True)
            forget_peak()
        if asked.directory:
            print(f"writer closed : {resident('VmHWM'):6.0f} MB at most", flush=True)
        played = time.perf_counter()
        forget_peak()
        outcome = steps.outcome()
        print(f"conclusion    : {resident('VmHWM'):6.0f} MB at most, {resident():.0f} MB after it")
        ended = time.perf_counter()
        print(f"{outcome.outcome}; {played - began:.0f} s of play, {ended - played:.1f} s to conclude")


if __name__ == "__main__":
    main()
