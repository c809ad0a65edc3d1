"""Many players with the default table generator, on a Ray cluster of three simulated hosts.

    python benchmarks/cluster/table_players.py defaults     # 1,000 players in rounds, with the default models
    python benchmarks/cluster/table_players.py gossip       # 10,000 players in real time; one worker is killed

Each site has 80 rows and seven columns of Adult, which is read from NASHGOSSIP_DATA. Its rows are drawn with
replacement from a tenth of the table, sorted by age. The graph is random and 4-regular. Each player is scored on
200 other rows. `gossip` has messages of 100 rows, no predictors and no training alone. It kills a worker once the
records show one move per player.

The script plays `nashgossip run PATH`, and prints a CSV table. The driver's costs are those of the whole command,
including imports and the report. Its bytes are the sizes of all Ray objects that it deserialises. The memory of all
processes is their proportional set size, with Ray's own processes. The hosts share the cores, memory and files of this
machine. The script needs root, iproute2, util-linux and Chromium.
"""

import argparse
import contextlib
import json
import os
import resource
import runpy
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import numpy as np
import pandas as pd
import psutil

sys.path.insert(0, str(Path(__file__).parents[2]))

COLUMNS = ["age", "education_num", "marital_status", "occupation", "sex", "hours_per_week", "income"]
ROWS = 80
TEST_ROWS = 200
MOVES = 7
PLAYERS = {"defaults": 1_000, "gossip": 10_000}
SETTINGS = {
    "defaults": ["play.mode=synchronous"],
    "gossip": [
        "play.mode=asynchronous",
        "play.clock=real",
        "play.samples=100",
        "play.measure=100",
        f"play.moves={MOVES}",
        "play.baseline=false",
        "model.personal.kind=null",
        "cluster.on_failure=restart",
    ],
}
SAMPLING_S = 3.0
LONGEST_S = 7200


def write_sites(file: Path, players: int) -> None:
    """Writes the table of all sites, and `test.csv` beside it."""
    adult = pd.read_csv(Path(os.environ["NASHGOSSIP_DATA"], "adult", "adult.csv.gz"))
    adult = adult[COLUMNS].dropna()
    adult[:TEST_ROWS].to_csv(file.with_name("test.csv"), index=False)
    adult = adult[TEST_ROWS:].sort_values("age", kind="stable")
    rng = np.random.default_rng(0)
    width = len(adult) // 10
    chosen = rng.integers(len(adult) - width, size=(players, 1)) + rng.integers(width, size=(players, ROWS))
    adult.iloc[chosen.ravel()].assign(site=np.repeat(np.arange(players), ROWS)).to_csv(file, index=False)


def drive() -> None:
    """Runs the command line of nashgossip in this process, and writes its costs to `driver.json`."""
    from ray._private.serialization import SerializationContext

    sizes = []
    deserialise = SerializationContext.deserialize_objects

    def counting(context, objects, *arguments, **options):
        sizes.extend(len(one[0]) for one in objects if one[0] is not None)
        return deserialise(context, objects, *arguments, **options)

    SerializationContext.deserialize_objects = counting
    try:
        runpy.run_module("nashgossip.runners", run_name="__main__")
    finally:
        usage = resource.getrusage(resource.RUSAGE_SELF)
        costs = {"seconds": usage.ru_utime + usage.ru_stime, "received": sum(sizes), "peak": 1024 * usage.ru_maxrss}
        Path("driver.json").write_text(json.dumps(costs))


def play(folder: Path, settings: list[str], *, kills: bool) -> tuple[float, int]:
    """Plays the game in `folder`, and returns its seconds and the peak memory of all processes."""
    from benchmarks.timing.scale import sample
    from tests import three_hosts

    # With the short health checks of the tests, a busy host would count as dead.
    variables = {name: value for name, value in three_hosts.SETTINGS.items() if "health_check" not in name}
    words = ["env", f"--chdir={folder}", f"RAY_ADDRESS={three_hosts.ADDRESSES[1]}:6379", sys.executable, __file__]
    words += ["run", "sites.csv", "--label=income", "--player=site", "--runner=ray", "--out=run"]
    peak = 0
    with three_hosts.ThreeHosts(cpus=1, store=500 * 10**6, settings=variables) as hosts:
        began = time.monotonic()
        command = hosts.run(1, *words, *(f"--set={setting}" for setting in settings), stdout=sys.stderr)
        while command.poll() is None and time.monotonic() < began + LONGEST_S:
            peak = max(peak, sum(size for size, _ in sample(psutil.Process()).values()))
            if kills and recorded_moves(folder / "run") >= 1:
                descendants = psutil.Process().children(recursive=True)
                next(one for one in descendants if one.name().startswith("ray::Player")).kill()
                kills = False
            with contextlib.suppress(subprocess.TimeoutExpired):
                command.wait(SAMPLING_S)
        if command.returncode != 0:
            sys.exit(f"the run failed or did not end (status {command.returncode})")
        return time.monotonic() - began, peak


def recorded_moves(run: Path) -> float:
    """Returns the moves per player in the newest record, or 0 while there is none to read."""
    from nashgossip.runners import Run

    with contextlib.suppress(OSError, ValueError):
        return Run.existing(run).frame("run")["time"].max()
    return 0.0


def results_of(folder: Path) -> dict[str, float]:
    """Returns the driver's costs, the agreement with theory, and the time in which a browser shows the report."""
    from nashgossip.runners import Run

    driver = json.loads((folder / "driver.json").read_text())
    run = Run.existing(folder / "run")
    players = run.summary["players"]
    measured = run.frame("run")
    ratios = measured["error_rms"] / measured["predicted_error_rms"]
    events = [json.loads(line) for log in run.folder.glob("logs/actor-*") for line in log.read_text().splitlines()]
    browser = ["chromium", "--headless", "--no-sandbox", "--window-size=1200,2400", f"--screenshot={folder}/report.png"]
    began = time.monotonic()
    subprocess.run(["unshare", "--net", *browser, run.folder / "report.html"], check=True, capture_output=True)
    return {
        "seconds to show the report": time.monotonic() - began,
        "players": players,
        "moves per player": run.summary["moves"] / players,
        "restarted workers": sum(event["event"] == "restored" for event in events),
        "CPU ms of the driver per player": 1e3 * driver["seconds"] / players,
        "kB into the driver per player": driver["received"] / players / 1e3,
        "peak GB of the driver": driver["peak"] / 1e9,
        "first distance": measured["error_rms"].iloc[0],
        "last distance": measured["error_rms"].iloc[-1],
        "smallest measured over predicted": ratios.min(),
        "largest measured over predicted": ratios.max(),
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("game", choices=PLAYERS)
    parser.add_argument("--players", type=int)
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE", help="as for `nashgossip run`")
    given = parser.parse_args()
    players = given.players or PLAYERS[given.game]
    graph = f"topology={{generator: regular, arguments: {{n: {players}, d: 4}}}}"
    Path("runs").mkdir(exist_ok=True)
    folder = Path(tempfile.mkdtemp(prefix=f"{given.game}-{players}-", dir="runs")).absolute()
    print(f"the run is kept in {folder}", file=sys.stderr)
    write_sites(folder / "sites.csv", players)
    seconds, peak = play(
        folder, [graph, "data.test.file=test.csv", *SETTINGS[given.game], *given.set], kills=given.game == "gossip"
    )
    print("figure,value")
    for name, value in {"seconds in all": seconds, "peak GB": peak / 1e9, **results_of(folder)}.items():
        print(f"{name},{value:.6g}")


if __name__ == "__main__":
    if sys.argv[1:2] == ["run"]:
        drive()
    else:
        main()
