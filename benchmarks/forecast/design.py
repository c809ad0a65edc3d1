"""Plays the graph that `nashgossip topology --optimise` proposes, beside three other graphs at equal bytes.

    python -m benchmarks.forecast.design [--seeds 0 1 2]

Each of 24 sites has 200 rows of Letter Recognition, in two shards of the rows sorted by class, and so two to four of
the 26 classes. All games have twelve rounds, and their message size makes the traffic equal. The other graphs are
played with the default self-weight and with a low one. The accuracy is that on 2,000 test rows of all classes.
"""

import argparse
import os
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

import networkx as nx
import numpy as np
import pandas as pd

import nashgossip as ng
from nashgossip.topology import d_cliques

SITES, ROWS, TEST_ROWS, MOVES = 24, 200, 2000, 12
ROWS_PER_ROUND = 3 * SITES * 1500
ROLES = {"label": "letter", "player": "site"}


def divided_letters(seed: int) -> tuple[pd.DataFrame, pd.DataFrame]:
    """Returns the private rows with their sites, and the test rows."""
    table = pd.read_csv(Path(os.environ["NASHGOSSIP_DATA"], "tables/letters.csv.gz")).drop_duplicates()
    table = table.sample(TEST_ROWS + SITES * ROWS, random_state=seed)
    owners = np.random.default_rng(seed).permutation(np.arange(2 * SITES) % SITES)
    return table[TEST_ROWS:].sort_values("letter").assign(site=owners.repeat(ROWS // 2)), table[:TEST_ROWS]


def proposed_graph(private: pd.DataFrame, folder: str) -> Any:
    private.to_csv(f"{folder}/private.csv", index=False)
    command = [sys.executable, "-m", "nashgossip.runners", "topology", f"{folder}/private.csv", "--optimise"]
    command += ["--label=letter", "--player=site", "--max-neighbours=3", f"--out={folder}/best.graphml"]
    subprocess.run([*command, f"--set=play.samples={ROWS_PER_ROUND // (3 * SITES)}"], check=True, capture_output=True)
    return ng.read_graph(f"{folder}/best.graphml")


def play(seed: int, folder: str) -> None:
    private, test = divided_letters(seed)
    others = {
        "ring": nx.cycle_graph(SITES),
        "random regular": nx.random_regular_graph(3, SITES, seed=seed),
        "D-Cliques": d_cliques(pd.crosstab(private["site"], private["letter"], normalize="index"), size=4, seed=seed),
    }
    games = [("proposed", "optimised", proposed_graph(private, folder), {})]
    for weights, self_weight in (("default", 0.3), ("low", 0.1)):
        games += [(name, weights, graph, {"alpha.self_weight": self_weight}) for name, graph in others.items()]
    for name, weights, graph, alpha in games:
        edges = sum(one != other for one, other in graph.to_directed().edges)
        settings = {"seed": seed, "data.test": test, "play.moves": MOVES, "play.samples": ROWS_PER_ROUND // edges}
        settings |= {"play.runner": "rounds", "play.baseline": False, "after_play": [], **alpha}
        pooled = ng.forecast(private, **ROLES, graph=graph, settings=settings).frame()["pooled_mean"][0]
        run = ng.run_data(private, **ROLES, graph=graph, settings=settings, out=f"{folder}/{name}-{weights}")
        accuracies = [player["accuracy"] for player in run.players]
        figures = f"{pooled:.4f},{np.mean(accuracies):.4f},{min(accuracies):.4f},{run.summary['bytes']}"
        print(f"{name},{weights},{seed},{figures}", flush=True)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seeds", type=int, nargs="+", default=[0, 1, 2])
    print("graph,weights,seed,pooled,accuracy_mean,accuracy_worst,bytes")
    for one in parser.parse_args().seeds:
        with tempfile.TemporaryDirectory() as place:
            play(one, place)
