"""The CPU time and the memory of each feature, on tables, images and texts, at a usual size and at ten times that.

    python benchmarks/timing/features.py [--data table images texts] [--scales 1 10] [--profile FOLDER]

Six sites on a ring have 100 rows each of Adult, MNIST or SIB-200, times the scale. Games play on `rounds`, and
those of `study_data`, `start` and `resume` have four moves. `generate` and `predict` handle as many rows as all sites
have. The baseline fits scikit-learn's extra trees to the pooled rows, once for each site. Each size runs in a new
process, after a tiny run that imports the modules. The memory is the peak of that process during the call.
"""

import argparse
import contextlib
import cProfile
import gc
import io
import multiprocessing
import os
import re
import tempfile
import time
import warnings
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
from sklearn.ensemble import ExtraTreesClassifier
from sklearn.feature_extraction.text import HashingVectorizer

import nashgossip as ng
from nashgossip.runners.cli.main import app

SITES, ROWS = 6, 100
GAME = {"label": "label", "player": "site", "graph": "ring", "progress": False}


def sample(data: str, rows: int) -> tuple[Any, Any, Any, Any]:
    """Returns the rows with their sites, the same without labels, their numbers for the baseline, and the labels."""
    folder = Path(os.environ["NASHGOSSIP_DATA"])
    sites = np.array([f"site {k % SITES}" for k in range(rows)])
    if data == "images":
        batch = ng.load_dataset("mnist").batch.select(slice(rows))
        (name,) = set(batch.space.names) - {"label"}
        x = np.asarray(batch[name], np.float32)
        return {"x": x, "label": batch["label"], "site": sites}, x, x.reshape(rows, -1), batch["label"]
    if data == "texts":
        table = pd.read_csv(folder / "sib200/sib200.csv").sample(rows, random_state=0)[["text", "category"]]
        table = table.rename(columns={"category": "label"})
        numbers = (
            HashingVectorizer(n_features=2**8, analyzer="char", ngram_range=(3, 3)).transform(table["text"]).toarray()
        )
    else:
        table = pd.read_csv(folder / "adult/adult.csv.gz").sample(rows, random_state=0)
        table = table.rename(columns={"income": "label"})
        numbers = pd.get_dummies(table.drop(columns="label"))
    return table.assign(site=sites), table.drop(columns="label"), numbers, table["label"]


def command(*words: str) -> None:
    """Runs a command of nashgossip in this process."""
    with contextlib.redirect_stdout(io.StringIO()), contextlib.redirect_stderr(io.StringIO()) as errors:
        status = app(list(words), standalone_mode=False)
    if status:
        raise RuntimeError(errors.getvalue())


def features(data: str, count: int) -> Iterator[tuple[str, Callable[[], Any]]]:
    """Yields the name and the call of each feature. Later calls use the results of earlier ones."""
    rows, unlabelled, numbers, labels = sample(data, count)
    here = {"play.runner": "rounds"}  # The time of other processes would not be counted.
    short = here | {"play.moves": 4}
    yield "baseline", lambda: [ExtraTreesClassifier().fit(numbers, labels) for _ in range(SITES)]
    yield "run_data", lambda: ng.run_data(rows, **GAME, settings=here, out="run")
    yield "generate", lambda: ng.generate("run", "site 0", rows=count).batches
    yield "predict", lambda: ng.predict("run", unlabelled, player="site 0")
    yield "report", lambda: command("report", "run")
    yield "audit", lambda: command("audit", "run")
    yield "topology", lambda: command("topology", "run/experiment.yaml")
    vary = {"alpha.self_weight": [0.1, 0.5]}
    yield "forecast", lambda: ng.forecast(rows, **GAME, vary=vary).answer
    yield "design", lambda: ng.design(rows, **GAME | {"graph": None}, max_neighbours=2)
    yield (
        "study_data",
        lambda: ng.study_data(rows, **GAME, vary=vary, settings=short | {"seeds": 1}, jobs=1, out="study").answer,
    )
    games = []
    yield "start", lambda: games.append(ng.start(rows, **GAME, settings=short, out="paused").advance(2))
    yield "fork", lambda: games[0].fork(settings={"alpha.self_weight": 0.5}).advance(1)
    games.clear()
    gc.collect()  # The paused game releases its directory.
    yield "resume", lambda: command("resume", "paused")


def measure(data: str, scale: int, profiles: Path | None) -> None:
    """Prints a line for each feature."""
    warnings.simplefilter("ignore")
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        ng.run_data(sample(data, 20 * SITES)[0], **GAME, settings={"play.moves": 1, "play.runner": "rounds"})
        for name, call in features(data, SITES * ROWS * scale):
            Path("/proc/self/clear_refs").write_text("5")  # It resets the peak of the memory.
            began = time.process_time()
            if profiles is None:
                call()
            else:
                with cProfile.Profile() as profile:
                    call()
                profile.dump_stats(profiles / f"{data}-{scale}-{name}.prof")
            seconds = time.process_time() - began
            peak = int(re.findall(r"VmHWM:\s+(\d+)", Path("/proc/self/status").read_text())[0])
            print(f"{data},{scale},{name},{seconds:.2f},{peak / 1000:.0f}", flush=True)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--data", nargs="+", default=["table", "images", "texts"])
    parser.add_argument("--scales", type=int, nargs="+", default=[1, 10])
    parser.add_argument("--profile", type=lambda path: Path(path).resolve())
    options = parser.parse_args()
    print("data,scale,feature,cpu_seconds,megabytes", flush=True)
    for source in options.data:
        for factor in options.scales:
            process = multiprocessing.get_context("spawn").Process(
                target=measure, args=(source, factor, options.profile)
            )
            process.start()
            process.join()
