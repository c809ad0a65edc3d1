"""Compares the measured distance to the equilibrium with its prediction, and prints a CSV table of the runs.

    python -m benchmarks.studies.convergence.study letters | power-plant | fashion    # four graphs, three schedules
    python -m benchmarks.studies.convergence.study models    # faulty models, and a game of several kinds
    python -m benchmarks.studies.convergence.study scores    # the test score beside the distance
    python -m benchmarks.studies.convergence.study pictures    # draws the curves of the guides

Eight players own 200 rows each, which are sorted by the target. Images have 14 × 14 pixels. The models, weights and
message sizes are the defaults. $NASHGOSSIP_DATA must hold the tables.

The games of the part `models` name the common kind. Messages beside the network therefore have only 100 rows,
and sampling noise explains most of the final distance of the game with one network.
"""

import argparse
import itertools
import os
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd

import nashgossip as ng
from nashgossip.games import load_dataset
from nashgossip.runners import Run, draw_figure

from .models import EnergyNetwork, Faulty

PLAYERS, ROWS, TEST_ROWS = 8, 200, 1000
DATA = ("letters", "power-plant", "fashion")
GRAPHS = {
    "ring": {"generator": "ring", "arguments": {"n": PLAYERS}},
    "star": {"generator": "star", "arguments": {"n": PLAYERS}},
    "regular": {"generator": "regular", "arguments": {"n": PLAYERS, "d": 3}},
    "complete": {"generator": "complete", "arguments": {"n": PLAYERS}},
}
_POISSON = {"play.runner": "virtual", "network.compute.kind": "exponential"}
SCHEDULES = {
    "rounds": {"play.moves": 18},
    "asynchronous": {**_POISSON, "play.moves": 40},
    "lossy": {**_POISSON, "network.loss": 0.3, "play.moves": 50},
}
_OTHERS = {"0": {"kind": "gaussian-mixture"}, "2": {"kind": "trees"}, "4": {"kind": "naive-bayes"}}
MODELS: dict[str, dict[str, Any]] = {
    "naive Bayes": {"kind": "naive-bayes"},
    "deaf": {"kind": Faulty, "options": {"deaf": True}},
    "half the variance": {"kind": Faulty, "options": {"variance": 0.5}},
    "one deaf": {"kind": "trees", "players": {"0": {"kind": Faulty, "options": {"deaf": True}}}},
    "one network": {"kind": "trees", "players": {"6": {"kind": EnergyNetwork}}},
    "five kinds": {"kind": "trees", "players": {**_OTHERS, "6": {"kind": EnergyNetwork}}},
}
UNSCORED = {"model.personal.kind": None, "data.test": None}


def main() -> None:
    """Plays one part of the study."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("part", choices=[*DATA, "models", "scores", "pictures"])
    parser.add_argument("--seeds", type=int, nargs="+", default=[0, 1, 2])
    given = parser.parse_args()
    if given.part == "pictures":
        _draw_pictures(given.seeds)
        return
    play = {"models": _other_models, "scores": _scores}.get(given.part, lambda seed: _defaults(given.part, seed))
    rows = [{"seed": seed, **row} for seed in given.seeds for row in play(seed)]
    print(pd.DataFrame(rows).round(5).to_csv(index=False), end="")


def _defaults(data: str, seed: int) -> Iterator[dict[str, Any]]:
    for graph, schedule in itertools.product(GRAPHS, SCHEDULES):
        with tempfile.TemporaryDirectory() as folder:
            experiment = experiment_on(data, seed, folder) | {"topology": GRAPHS[graph]}
            run = _play(experiment, SCHEDULES[schedule] | UNSCORED, folder)
            yield {"graph": graph, "schedule": schedule, **ending(run), **_agreement(run)}


def _other_models(seed: int) -> Iterator[dict[str, Any]]:
    for name, graph in itertools.product(MODELS, ("ring", "complete")):
        with tempfile.TemporaryDirectory() as folder:
            experiment = experiment_on("power-plant", seed, folder) | {"topology": GRAPHS[graph], "model": MODELS[name]}
            run = _play(experiment, SCHEDULES["asynchronous"] | UNSCORED, folder)
            yield {"model": name, "graph": graph, **ending(run)}


def _scores(seed: int) -> Iterator[dict[str, Any]]:
    for data, moves in itertools.product(DATA, (1, 2, 4, 12)):
        with tempfile.TemporaryDirectory() as folder:
            run = _play(experiment_on(data, seed, folder), {"play.moves": moves, "play.baseline": False}, folder)
            score = run.summary["r2" if data == "power-plant" else "accuracy"]["mean"]
            yield {"data": data, "moves": moves, "distance": run.column("error_rms")[-1], "score": score}


def _draw_pictures(seeds: list[int]) -> None:
    compute = {"compute": {"kind": "lognormal", "mean": "2 s", "sigma": 1}}
    studies = {
        "graphs": ("topology.generator", ["ring", "star", "regular"], {"play.moves": 12}),
        "schedules": (
            "play.mode",
            ["synchronous", "neighbours", "asynchronous"],
            {"play.runner": "virtual", "network": compute, "play.moves": 20, "play.time_limit": "40 s"},
        ),
    }
    for name, (key, values, settings) in studies.items():
        with tempfile.TemporaryDirectory() as folder:
            experiment = experiment_on("letters", 0, folder)
            file = {"experiment": experiment, "set": settings | UNSCORED, "vary": {key: values}, "seeds": seeds}
            figure = draw_figure(ng.study(file, out=f"{folder}/study", jobs=1), "convergence")
            figure.savefig(Path(__file__).parents[3] / f"docs/pictures/convergence-{name}.png", dpi=110)


def experiment_on(data: str, seed: int, folder: str) -> dict[str, Any]:
    """Writes the rows of one seed into a folder, and returns their experiment on the ring."""
    section = _images(seed, folder) if data == "fashion" else _table(data, seed, folder)
    return {
        "seed": seed,
        "topology": GRAPHS["ring"],
        "data": section | {"player": "owner", "holdout": 0},
        "play": {"runner": "rounds", "measure": 0},
    }


def _table(name: str, seed: int, folder: str) -> dict[str, Any]:
    table = pd.read_csv(f"{os.environ['NASHGOSSIP_DATA']}/tables/{name}.csv.gz").drop_duplicates()
    table = table.sample(TEST_ROWS + PLAYERS * ROWS, random_state=seed)
    label = table.columns[-1]
    private = table[TEST_ROWS:].sort_values(label).assign(owner=np.arange(PLAYERS).repeat(ROWS))
    private.to_csv(f"{folder}/private.csv", index=False)
    table[:TEST_ROWS].to_csv(f"{folder}/test.csv", index=False)
    return {"source": "table", "file": f"{folder}/private.csv", "test": {"file": f"{folder}/test.csv"}, "label": label}


def _images(seed: int, folder: str) -> dict[str, Any]:
    images = load_dataset("fashion-mnist", part="test").batch
    rows = images.select(np.random.default_rng(seed).choice(len(images), TEST_ROWS + PLAYERS * ROWS, replace=False))
    x = np.rint(255 * rows["x"][:, ::2, ::2]).astype(np.uint8)
    y = rows["label"]
    private = TEST_ROWS + np.argsort(y[TEST_ROWS:], kind="stable")
    np.savez(f"{folder}/private.npz", x=x[private], y=y[private], owner=np.arange(PLAYERS).repeat(ROWS))
    np.savez(f"{folder}/test.npz", x=x[:TEST_ROWS], y=y[:TEST_ROWS])
    return {"source": "npz", "file": f"{folder}/private.npz", "test": {"file": f"{folder}/test.npz"}, "label": "y"}


def _play(experiment: dict[str, Any], settings: dict[str, Any], folder: str) -> Run:
    return ng.run_experiment(experiment, settings, out=f"{folder}/run", progress=False)


def ending(run: Run) -> dict[str, Any]:
    """Returns the distances of a run, and how it ended."""
    summary = run.summary
    outcome = summary["outcome"]
    return {
        "first": summary["mmd"]["first"],
        "final": summary["equilibrium_error"]["rms"],
        "floor": summary["predicted"]["noise_floor_rms"],
        "model_error": summary["mmd"]["model_error"],
        "converged": int(outcome == "converged"),
        "settled": int(outcome == "budget reached" and summary["mmd"]["model_error"] is not None),
        "failed": int(outcome not in ("converged", "budget reached")),
    }


def _agreement(run: Run) -> dict[str, Any]:
    """Compares the curves while the distance is above three times its final level, and until it is at a quarter."""
    measured = run.column("error_rms")
    predicted = run.frame()["predicted_error_rms"].to_numpy()
    ratios = (measured / predicted)[measured > 3 * run.summary["equilibrium_error"]["rms"]]
    return {
        "records": len(ratios),
        "within_5": int((abs(ratios - 1) <= 0.05).sum()),
        "within_15": int((abs(ratios - 1) <= 0.15).sum()),
        "lowest_ratio": ratios.min(),
        "highest_ratio": ratios.max(),
        "quarter": run.times[measured <= measured[0] / 4][0],
        "predicted_quarter": run.times[predicted <= predicted[0] / 4][0],
        "rate": run.summary["measured"]["rate"],
        "predicted_rate": run.summary["predicted"]["rate"],
    }


if __name__ == "__main__":
    main()
