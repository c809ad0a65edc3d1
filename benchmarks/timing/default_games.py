"""The cost of `nashgossip run PATH` with the default models, as a CSV table.

    python benchmarks/timing/default_games.py letters fashion heart --beside OTHER/bin/nashgossip
    python benchmarks/timing/default_games.py letters --tenfold nothing players rows columns
    python benchmarks/timing/default_games.py letters fashion sites ring digits-hvae --memory --set play.moves=3

`letters` has 200 rows of 16 columns for each of 40 players on a 4-regular graph, and `fashion` has 100 images of
Fashion-MNIST for each. `heart` has one file for each of four hospitals. `--tenfold` multiplies one size by ten. Further
rows and columns of letters are copies with noise, and images are enlarged, so their accuracy means little.
`sites` has 80 training rows of 7 columns for each player, messages of 150 rows, 200 test rows and no personal model.

`--memory` plays on Ray, and prints only the announced and the measured memory. It also takes any experiment as a game.

The yardstick is the time that one core needs to fit scikit-learn's extra trees to the pooled rows, once for each
player. CPU time and memory (the proportional set size) cover all processes of the command. The times for 16 and 64
cores are estimates by Amdahl's law. Their serial part is the time in which the busiest actor does not work, plus the
time that an actor needs for its imports. Use an idle machine, leave OMP_NUM_THREADS unset, and set NASHGOSSIP_DATA.
"""

import argparse
import contextlib
import itertools
import json
import math
import os
import re
import sys
import tempfile
import time
import timeit
from collections.abc import Sequence
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import pandas as pd
import psutil
from numpy.typing import NDArray
from scipy.ndimage import zoom
from sklearn.ensemble import ExtraTreesClassifier

from nashgossip.games import load_dataset

HOSPITALS = ("cleveland", "hungarian", "switzerland", "va")
HEART_COLUMNS = "age,sex,cp,trestbps,chol,fbs,restecg,thalach,exang,oldpeak,slope,ca,thal,disease"
ACTOR_IMPORTS = "import nashgossip.agents.actors.actor, nashgossip.agents.models.mixture.model, sklearn.tree"
POLL_S = 0.2


class Case(NamedTuple):
    """The `arguments` of the command, the number of `players`, and the pooled rows `x` and classes `y`."""

    arguments: list[str]
    players: int
    x: NDArray[Any]
    y: NDArray[Any]


class Usage(NamedTuple):
    """The wall-clock `seconds` of a command, the CPU seconds of its processes, and their peak memory in bytes."""

    seconds: float
    cpu: float
    driver_cpu: float
    actor_cpus: list[float]
    memory: int


def main() -> None:
    """Runs each case with each program in turn."""
    writers = {"letters": _letters, "fashion": _fashion, "heart": _heart, "sites": _sites}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("games", nargs="+", help=", ".join(writers))
    parser.add_argument("--tenfold", nargs="+", default=["nothing"], choices=["nothing", "players", "rows", "columns"])
    parser.add_argument("--players", type=int, default=40)
    parser.add_argument("--beside", type=Path, help="the executable of another version")
    parser.add_argument("--memory", action="store_true", help="compare the announced with the measured memory")
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE", help="a setting of every run")
    given = parser.parse_args()
    if not given.memory and not writers.keys() >= set(given.games):
        parser.error(f"without --memory, the games are {', '.join(writers)}")
    if "heart" in given.games and given.tenfold != ["nothing"]:
        parser.error("the hospitals have only one size")
    programs = {"this": [sys.executable, "-m", "nashgossip"]}
    if given.beside:
        programs["other"] = [str(given.beside.absolute())]
    rows = []
    for game, tenfold in itertools.product(given.games, given.tenfold):
        with tempfile.TemporaryDirectory() as scratch:
            players = given.players * (10 if tenfold == "players" else 1)
            folder = Path(scratch)
            case = writers[game](folder, players, tenfold) if game in writers else None
            arguments = case.arguments if case else [os.path.abspath(game) if os.path.exists(game) else game]
            measure = _memory if given.memory else partial(_measured, case=case, yardstick=_yardstick(case))
            for version, program in programs.items():
                rows.append({"game": game, "tenfold": tenfold, "version": version})
                rows[-1] |= measure([*program, "run", *arguments, *(f"--set={one}" for one in given.set)], folder)
                print(rows[-1], file=sys.stderr, flush=True)
    print(pd.DataFrame(rows).to_csv(index=False, float_format="%.4g"), end="")


def _memory(command: Sequence[str], folder: Path) -> dict[str, float]:
    usage = _run([*command, "--runner", "ray", "--address", "local"], folder)
    log = " ".join((folder / "errors").read_text("utf-8").split())
    players, actors, size, unit = re.findall(r"(\d+) players? in (\d+) process\w*: about ([\d.]+) ([MG]B)", log)[0]
    announced = float(size) * {"MB": 1e6, "GB": 1e9}[unit]
    return {
        "players": int(players),
        "actors": int(actors),
        "announced_gigabytes": announced / 1e9,
        "gigabytes": usage.memory / 1e9,
        "ratio": announced / usage.memory,
    }


def _measured(command: Sequence[str], folder: Path, case: Case, yardstick: float) -> dict[str, float]:
    usage = _run([*command, "--json"], folder)
    summary = json.loads((folder / "output").read_text("utf-8"))
    results = {
        "seconds": usage.seconds,
        "yardsticks": usage.seconds / yardstick,
        "cpu_seconds": usage.cpu,
        "cpu_per_move": usage.cpu / summary["moves"],
        "moves_per_player": summary["moves"] / case.players,
        "actors": len(usage.actor_cpus),
        "driver_share": usage.driver_cpu / usage.cpu,
        "gigabytes": usage.memory / 1e9,
        "sent_megabytes": summary["bytes"] / 1e6,
        "accuracy": 100 * summary["accuracy"]["mean"],
        "leak": summary.get("leak", {}).get("auc"),
    }
    if not usage.actor_cpus:
        return results
    imports = _run([sys.executable, "-c", ACTOR_IMPORTS], folder).seconds
    serial = usage.seconds - max(usage.actor_cpus) + imports
    per_player = sum(cpu - imports for cpu in usage.actor_cpus) / case.players
    estimates = {f"estimate_{n}_cores": serial + per_player * math.ceil(case.players / n) for n in (16, 64)}
    return results | {"serial_seconds": serial} | estimates


def _run(command: Sequence[str], folder: Path) -> Usage:
    """Runs a command, and polls its processes. Ray's are not waited for, so `getrusage` would miss them."""
    cpus: dict[int, float] = {}
    actors: set[int] = set()
    memory = 0
    began = time.perf_counter()
    with (folder / "output").open("wb") as output, (folder / "errors").open("wb") as errors:
        driver = psutil.Popen(command, cwd=folder, stdout=output, stderr=errors)
        for poll in itertools.count():
            in_use = 0
            for process in (driver, *driver.children(recursive=True)):
                with contextlib.suppress(psutil.Error):
                    cpus[process.pid] = sum(process.cpu_times()[:2])
                    if poll % 10 == 0:  # Reading the memory takes milliseconds.
                        in_use += process.memory_full_info().pss
                        if "PlayerActor" in "".join(process.cmdline()):
                            actors.add(process.pid)
            memory = max(memory, in_use)
            with contextlib.suppress(psutil.TimeoutExpired):
                status = driver.wait(POLL_S)
                break
    if status:
        raise SystemExit((folder / "errors").read_text("utf-8"))
    return Usage(time.perf_counter() - began, sum(cpus.values()), cpus[driver.pid], [cpus[a] for a in actors], memory)


def _yardstick(case: Case) -> float:
    rows = len(case.y) * 4 // 5
    fit = partial(ExtraTreesClassifier(100, random_state=0).fit, case.x[:rows], case.y[:rows])
    return case.players * min(timeit.repeat(fit, number=1, repeat=3))


def _graph(players: int) -> list[str]:
    return ["--set", f"topology={{generator: regular, arguments: {{n: {players}, d: 4}}}}"]


def _letters(folder: Path, players: int, tenfold: str) -> Case:
    rng = np.random.default_rng(0)
    rows = 200 * players * (10 if tenfold == "rows" else 1)
    real = pd.read_csv(Path(os.environ["NASHGOSSIP_DATA"]) / "tables/letters.csv.gz").drop_duplicates()
    table = real.sample(rows, random_state=0, replace=rows > len(real))
    x = table.drop(columns="letter")
    if rows > len(real):
        x += rng.integers(-1, 2, x.shape)
    if tenfold == "columns":
        x = pd.concat([x, *((x + rng.integers(-2, 3, x.shape)).add_suffix(f"_{k}") for k in range(9))], axis=1)
    x.copy().assign(letter=table["letter"].to_numpy()).to_csv(folder / "letters.csv", index=False)
    return Case(["letters.csv", "--label", "letter", *_graph(players)], players, x.to_numpy(), table["letter"].values)


def _fashion(folder: Path, players: int, tenfold: str) -> Case:
    rows = load_dataset("fashion-mnist", part="train").batch.select(
        slice(100 * players * (10 if tenfold == "rows" else 1))
    )
    x = np.rint(255 * rows["x"]).astype(np.uint8)
    if tenfold == "columns":
        x = zoom(x, (1, 10**0.5, 10**0.5), order=1)
    np.savez(folder / "fashion.npz", x=x, y=rows["label"])
    return Case(["fashion.npz", "--label", "y", *_graph(players)], players, x.reshape(len(x), -1), rows["label"])


def _sites(folder: Path, players: int, tenfold: str) -> Case:
    rows = 100 * players * (10 if tenfold == "rows" else 1)
    x = np.random.default_rng(0).normal(size=(rows + 200, 60 if tenfold == "columns" else 6)).cumsum(axis=1).round(2)
    y = x[:, 0] > x[:, -1]
    table = pd.DataFrame(x).add_prefix("x").assign(y=y)
    table[:rows].assign(site=np.arange(rows) % players).to_csv(folder / "sites.csv", index=False)
    table[rows:].to_csv(folder / "test.csv", index=False)
    arguments = ["sites.csv", "--label", "y", "--player", "site", "--set=data.test.file=test.csv", *_graph(players)]
    return Case([*arguments, "--set=play.samples=150", "--set=model.personal.kind=null"], players, x, y)


def _heart(folder: Path, players: int, tenfold: str) -> Case:
    (folder / "heart").mkdir()
    tables = []
    for name in HOSPITALS:
        file = Path(os.environ["NASHGOSSIP_DATA"]) / "heart-disease" / f"processed.{name}.data"
        table = pd.read_csv(file, names=HEART_COLUMNS.split(","), na_values="?")
        tables.append(table.assign(disease=(table["disease"] > 0).astype(int)))
        tables[-1].to_csv(folder / "heart" / f"{name}.csv", index=False)
    pooled = pd.concat(tables).fillna(-1).to_numpy()
    return Case(["heart", "--label", "disease"], len(HOSPITALS), pooled[:, :-1], pooled[:, -1])


if __name__ == "__main__":
    main()
