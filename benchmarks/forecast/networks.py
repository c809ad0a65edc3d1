"""Compares designs for measured networks with designs for the data alone, and with the overlays of Marfoq et al.

    python -m benchmarks.forecast.networks [--networks gaia planetlab …] [--modes synchronous asynchronous]
        [--seeds 0 1 2]

Each site has 160 rows of Letter Recognition, in two shards of the rows sorted by class. A move takes 20 ms, and an
uplink has 20 Mbit/s. Designs have at most three neighbours, and the target is a quarter of the distance of training
alone. Each baseline gets the search over edge weights, self-weights and message sizes that a design has on this
network. The design and the baseline with the best forecast are played with the default models, each for the length that
a design chooses. A time in play counts only if the target is held to the end. The accuracy is measured with seed 0,
because the predictors take most of the time.
"""

import argparse
import math
import tempfile
import time
from collections.abc import Iterator
from typing import Any

import networkx as nx
import numpy as np

import nashgossip as ng
from nashgossip.runners import Routes
from nashgossip.topology.overlays import overlay_ring, overlay_star, overlay_tree

from .design import ROLES, cost, divided, tuner_of

SITES = {"gaia": 11, "aws": 22, "geant": 40, "exodus": 79, "ebone": 87, "planetlab": 100}
NEIGHBOURS = 3
COLUMNS = (
    "network,mode,seed,design,data_alone,overlay,played,played_baseline,accuracy,accuracy_baseline,rows,rows_baseline,"
    "design_seconds"
)


def settings_of(network: str, mode: str, seed: int) -> dict[str, Any]:
    """Returns the settings of a game on a public network."""
    return {
        "seed": seed,
        "play.runner": "virtual",
        "play.mode": mode,
        "network.compute": "20 ms",
        "network.uplink": "20 Mbit/s",
        "network.sites": {"file": network, "assignment": "sample", "seed": seed},
    }


def baselines(rows: Any, network: str, seed: int) -> Iterator[tuple[str, Any]]:
    """Yields the name and the graph of each baseline."""
    graph = ng.design(rows, **ROLES, max_neighbours=NEIGHBOURS, settings={"seed": seed}).graph
    yield "data alone", nx.relabel_nodes(graph, int)
    routes = Routes.read(network, range(SITES[network]), assignment="sample", seed=seed)
    hosts = list(routes.sites.values())
    delays = routes.latency[np.ix_(hosts, hosts)]
    for name, overlay in (("ring", overlay_ring), ("tree", overlay_tree), ("star", overlay_star)):
        yield name, overlay(delays)


def in_play(rows: Any, graph: Any, settings: dict[str, Any], target: float) -> tuple[float, float]:
    """Returns the time from which a run holds the target, and the mean accuracy of its sites at the end."""
    with tempfile.TemporaryDirectory() as folder:
        quick = {"after_play": [], "play.baseline": False, "play.every": 1, "play.measure": 0}
        is_scored = settings["seed"] == 0
        quick |= {"model.personal.curve": False} if is_scored else {"model.personal.kind": None}
        run = ng.run_data(rows, **ROLES, graph=graph, settings=settings | quick, out=f"{folder}/run")
        frame = run.frame()
        accuracy = run.summary["accuracy"]["mean"] if is_scored else math.nan
    is_held = frame["pooled_mean"][::-1].cummax()[::-1] <= target
    return frame["simulated_time"][is_held].min() if is_held.any() else math.inf, accuracy


def compare(network: str, mode: str, seed: int, rows: Any, graphs: dict[str, Any]) -> None:
    """Prints a line with the forecast times of all graphs, and with the results in play."""
    settings = settings_of(network, mode, seed)
    began = time.process_time()
    design = ng.design(rows, **ROLES, max_neighbours=NEIGHBOURS, settings=settings)
    seconds = time.process_time() - began
    (forecast,) = design.forecast.settings
    target = forecast.target.distance

    tuner = tuner_of(rows, settings)
    grid = tuner.grid(target, keeps_samples=False)
    found = {}
    for name, graph in graphs.items():
        links = nx.to_numpy_array(graph, range(len(graph)), weight=None).T > 0
        np.fill_diagonal(links, val=False)
        found[name] = grid.on_links(links)
    for_data = tuner.best(found.pop("data alone"), grid.goal, resizes=True)
    overlay = tuner.best(min(found.values(), key=lambda candidates: candidates[0].rank), grid.goal, resizes=True)
    best = min(for_data, overlay, key=lambda one: one.score)

    own_time, own_accuracy = in_play(rows, design.graph, design.settings, target)
    length = {"play.samples": best.candidate.samples, "play.moves": len(best.run.times) - 1}
    other_time, other_accuracy = in_play(rows, best.game.graph, design.settings | length, target)
    figures = (
        *(cost(run, target, "times") for run in (forecast.runs[0], for_data.run, overlay.run)),
        own_time,
        other_time,
    )
    sizes = design.settings["play.samples"], best.candidate.samples
    texts = [f"{value:.4g}" for value in (*figures, own_accuracy, other_accuracy, *sizes, seconds)]
    print(network, mode, seed, *texts, sep=",", flush=True)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--networks", nargs="+", default=list(SITES))
    parser.add_argument("--modes", nargs="+", default=["synchronous", "asynchronous"])
    parser.add_argument("--seeds", type=int, nargs="+", default=[0, 1, 2])
    options = parser.parse_args()
    print(COLUMNS)
    for source in options.networks:
        for one in options.seeds:
            table = divided("letters", SITES[source], one)
            compared = dict(baselines(table, source, one))
            for schedule in options.modes:
                compare(source, schedule, one, table, compared)
