"""Times 96 players with a default generator, in one process or in one Ray actor for each of 16 cores.

    OMP_NUM_THREADS=1 python benchmarks/cluster/many_cores.py table|images rounds|simulated [--actors 16]

A site has 400 rows of 16 correlated numbers and a label, or 200 MNIST images without one. The graph is random and
4-regular. Each player makes three moves, and generates messages of 500 rows, so that every move has a fit. `simulated`
has exponential compute times. The script prints the wall time of the whole call, and that of the play, which includes
the final evaluation. Divide the times without `--actors` by those with it.
"""

import argparse
import tempfile
import time

import networkx as nx
import numpy as np
import pandas as pd

import nashgossip as ng
from nashgossip.games import load_dataset

PLAYERS = 96


def table():
    rng = np.random.default_rng(0)
    factors = rng.normal(size=(PLAYERS * 400, 4))
    values = factors @ rng.normal(size=(4, 16)) + rng.normal(size=(len(factors), 16))
    rows = pd.DataFrame(values.round(2)).add_prefix("c")
    rows["y"] = np.where(factors[:, 0] + factors[:, 1] * factors[:, 2] > 0, "a", "b")
    rows["site"] = np.arange(len(rows)) % PLAYERS
    return rows, "y"


def images():
    pixels = load_dataset("mnist").batch.select(slice(PLAYERS * 200))["x"]
    return {"x": np.uint8((pixels * 255).round()), "site": np.arange(len(pixels)) % PLAYERS}, None


def engine_settings(clock, actors):
    settings = {"network.compute.kind": "exponential"} if clock == "simulated" else {}
    if actors is None:
        return settings | {"play.runner": "rounds" if clock == "rounds" else "virtual"}
    if clock == "rounds":
        settings["play.mode"] = "synchronous"
    return settings | {"play.runner": "ray", "play.workers": actors}


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("data", choices=["table", "images"])
    parser.add_argument("clock", choices=["rounds", "simulated"])
    parser.add_argument("--actors", type=int)
    given = parser.parse_args()
    data, label = table() if given.data == "table" else images()
    settings = {"play.moves": 3, "play.samples": 500, "model.sender": "generate", "after_play": []}
    settings |= engine_settings(given.clock, given.actors)
    graph = nx.random_regular_graph(4, PLAYERS, seed=0)
    with tempfile.TemporaryDirectory() as folder:
        start = time.perf_counter()
        run = ng.run_data(
            data, label=label, player="site", graph=graph, settings=settings, out=f"{folder}/run", progress=False
        )
        print(f"whole call {time.perf_counter() - start:.1f} s; play {run.summary['seconds']:.1f} s")


if __name__ == "__main__":
    main()
