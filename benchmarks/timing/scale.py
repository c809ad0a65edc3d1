"""The largest games: 100,000 players in Ray actors, and 15 million on `fleet`, played by `nashgossip run`.

Both games have Gaussian players with 4 statistics, self-weight 0.5 and 4 neighbours, and are played in rounds. The
script prints a CSV table with the time to start, the moves per second, the peak memory of all processes, the driver's
part of the costs, and the error in the run's summary divided by the predicted noise floor. The command and its output
go to standard error. The script counts only processes that the command starts, and needs Linux and psutil.

Run: python benchmarks/timing/scale.py ray | fleet [--players N] [--moves M] [--set KEY=VALUE] [--out FOLDER]
"""

import argparse
import contextlib
import json
import re
import resource
import shlex
import subprocess
import sys
import tempfile
import time
from datetime import datetime
from pathlib import Path

import numpy as np
import psutil

PLAYERS = {"ray": 100_000, "fleet": 15_000_000}
MOVES = {"ray": 8, "fleet": 40}
SAMPLING_S = 1.0


def arguments_of(engine: str, players: int) -> list[str]:
    """Returns the arguments of `nashgossip run` for the game of an engine."""
    if engine == "fleet":
        name = "fleet-million"
        settings = [f"topology.arguments={{n: {players}, k: 4}}", "model.dimension=4"]
    else:
        name = "ring"
        settings = [
            f"topology={{generator: small_world, arguments: {{n: {players}, k: 4, p: 0.1}}, seed: 1}}",
            "data.rows=20",
            "model.start=data",
            "play={runner: ray, mode: synchronous, samples: 10, every: 4, measure: 0, baseline: false}",
        ]
    return [name, *(f"--set={setting}" for setting in (*settings, "alpha.self_weight=0.5"))]


def sample(process: psutil.Process) -> dict[int, tuple[int, float]]:
    """Returns the bytes and the CPU seconds of a process and each descendant, by process id.

    The bytes are the proportional set size, so that shared pages, such as Ray's object store, count once in the sum.
    """
    found = {}
    with contextlib.suppress(psutil.NoSuchProcess):
        for member in (process, *process.children(recursive=True)):
            with contextlib.suppress(psutil.NoSuchProcess):
                found[member.pid] = member.memory_full_info().pss, sum(member.cpu_times()[:2])
    return found


def peak_of(process: int) -> int:
    """Returns the largest resident set size of a process so far, in bytes, or 0 if it has ended."""
    found = re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{process}/status").read_text())
    return 1024 * int(found[1]) if found else 0


def driver_share(history: list[tuple[float, float, float]], begin: float, end: float) -> float:
    """Returns the driver's share of the CPU time between two Unix times, given samples of (time, driver, total)."""
    times, *columns = zip(*history, strict=True)
    driver, total = (np.diff(np.interp([begin, end], times, column, left=0))[0] for column in columns)
    return float(driver / max(total, 1e-9))


def play_began(run: Path) -> float:
    """Returns the Unix time at which the prediction was written and all actors, if there are any, were ready."""
    events = [json.loads(line) for log in run.glob("logs/actor-*.jsonl") for line in log.read_text().splitlines()]
    ready = [datetime.fromisoformat(event["time"]).timestamp() for event in events if event["event"] == "begun"]
    return max([(run / "prediction.json").stat().st_mtime, *ready])


def measure(arguments: list[str], run: Path) -> dict[str, float]:
    """Runs the command, and returns its costs and its result."""
    print(shlex.join(["nashgossip", "run", *arguments]), file=sys.stderr)
    began, peak, cpu = time.time(), 0, dict[int, float]()
    driver_peak, history = 0, list[tuple[float, float, float]]()
    words = [sys.executable, "-m", "nashgossip.runners", "run", *arguments, "--out", run]
    with psutil.Popen(words, stdout=sys.stderr) as command:
        while command.poll() is None:
            found = sample(command)
            peak = max(peak, sum(size for size, _ in found.values()))
            cpu |= {pid: seconds for pid, (_, seconds) in found.items()}
            driver_peak = max(driver_peak, peak_of(command.pid))
            history.append((time.time(), cpu.get(command.pid, 0.0), sum(cpu.values())))
            with contextlib.suppress(psutil.TimeoutExpired, subprocess.TimeoutExpired):
                command.wait(SAMPLING_S)
    seconds, usage = time.time() - began, resource.getrusage(resource.RUSAGE_CHILDREN)
    if command.returncode:
        sys.exit(f"the run failed with status {command.returncode} after {seconds:.0f} s, at {peak / 1e9:.2f} GB")
    peak = max(peak, 1024 * usage.ru_maxrss)  # The kernel knows the exact peak of the largest process.
    summary = json.loads((run / "summary.json").read_text())
    error, floor = summary["equilibrium_error"]["rms"], summary["predicted"]["noise_floor_rms"]
    start = play_began(run)
    return {
        "players": summary["players"],
        "seconds to start": start - began,
        "moves per second": summary["moves"] / summary["seconds"],
        "seconds in all": seconds,
        "CPU seconds in all": sum(cpu.values()),
        "peak GB": peak / 1e9,
        "peak GB of the driver": driver_peak / 1e9,
        "CPU share of the driver in play": driver_share(history, start, start + summary["seconds"]),
        "CPU share of the driver in all": driver_share(history, began, began + seconds),
        "error over noise floor": error / floor if floor else np.nan,
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    engines = parser.add_subparsers(dest="engine", required=True)
    for engine, players in PLAYERS.items():
        options = engines.add_parser(engine, help=f"{players:,} players on the engine {engine}")
        options.add_argument("--players", type=int, default=players)
        options.add_argument("--moves", type=int, default=MOVES[engine])
        options.add_argument("--set", action="append", default=[], metavar="KEY=VALUE", help="as for `nashgossip run`")
        options.add_argument("--out", type=Path, help="keeps the run in this folder, which must not exist yet")
    chosen = parser.parse_args()
    more = [f"--moves={chosen.moves}", *(f"--set={setting}" for setting in chosen.set)]
    with tempfile.TemporaryDirectory() as folder:
        figures = measure([*arguments_of(chosen.engine, chosen.players), *more], chosen.out or Path(folder) / "run")
    print("figure,value")
    for name, value in figures.items():
        print(f"{name},{value:.6g}")


if __name__ == "__main__":
    main()
