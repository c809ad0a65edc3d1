"""Compares the graphs that `design` proposes with tuned baselines of at most four neighbours.

    python -m benchmarks.forecast.design [--data letters fashion schools alike] [--seeds 0 1 2] [--play]

Each site has 160 rows of Letter Recognition or of Fashion-MNIST, in two shards of the rows sorted by class. With
`alike`, the letters are dealt at random. `schools` has 65 real sites.
The target is 15 % of the distance to the pooled data that sites have alone.
The baselines are random regular graphs, directed exponential graphs, and D-Cliques of four that form a ring. Each gets
the search over edge weights, self-weights and message sizes that a design has. With `--play`, the proposal and the
best random regular graph are played with the default models.
"""

import argparse
import os
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import networkx as nx
import numpy as np
import pandas as pd

import nashgossip as ng
from nashgossip.games.theory.graph_design.goal import Goal
from nashgossip.games.theory.graph_design.links import usual_links
from nashgossip.runners.convergence.forecast.expected_run import Target
from nashgossip.runners.experiments.tuned_weights import Tuner
from nashgossip.topology import d_cliques

ROWS, NEIGHBOURS, SHARE, MOST_MOVES = 160, 4, 0.15, 10
ROLES = {"label": "label", "player": "site", "progress": False}


def divided(data: str, sites: int, seed: int) -> Any:
    """Returns the rows with their sites."""
    rng = np.random.default_rng(seed)
    owners = rng.permutation(np.arange(2 * sites) % sites).repeat(ROWS // 2)
    if data == "schools":
        table = pd.read_csv(Path(os.environ["NASHGOSSIP_DATA"], "sites/schools.csv.gz"))
        return table.rename(columns={"intake": "label"})
    if data == "fashion":
        images = ng.load_dataset("fashion-mnist").batch
        chosen = rng.choice(len(images), len(owners), replace=False)
        chosen = chosen[np.argsort(images["label"][chosen], kind="stable")]
        (name,) = set(images.space.names) - {"label"}
        return {"x": images.select(chosen)[name], "label": images["label"][chosen], "site": owners}
    table = pd.read_csv(Path(os.environ["NASHGOSSIP_DATA"], "tables/letters.csv.gz")).drop_duplicates()
    table = table.sample(len(owners), replace=len(owners) > len(table), random_state=seed)
    table = table.rename(columns={"letter": "label"})
    return (table if data == "alike" else table.sort_values("label")).assign(site=owners)


def baselines(game: Any, seed: int) -> Iterator[tuple[str, Any]]:
    """Yields the name and the matrix of senders of each baseline."""
    count = len(game.players)
    for degree in range(2, NEIGHBOURS + 1):
        if degree * count % 2 == 0:
            graph = nx.random_regular_graph(degree, count, seed=seed + 1)
            yield "random regular", nx.to_numpy_array(graph, nodelist=range(count)) > 0
        yield "exponential", list(usual_links(count, degree))[-1]
    shares = [spec.class_shares for spec in game.specs.values()]
    cliques = np.array([clique for _, clique in d_cliques(shares, size=NEIGHBOURS, seed=seed).nodes(data="clique")])
    links = (cliques[:, None] == cliques) & ~np.eye(count, dtype=bool)
    members = [np.flatnonzero(cliques == clique) for clique in np.unique(cliques)]
    for one, following in zip(members, members[1:] + members[:1], strict=True):
        links[one[0], following[-1]] = links[following[-1], one[0]] = True
    yield "D-Cliques", links


def compare(data: str, sites: int, seed: int, *, plays: bool) -> None:
    """Prints a line for each family of graphs."""
    rows = divided(data, sites, seed)
    settings = {"seed": seed, "play.runner": "rounds"}
    tuner = tuner_of(rows, settings)
    grid = tuner.grid(None, keeps_samples=False)
    target = SHARE * grid.mixing.first

    results: dict[str, list[float]] = {}
    fastest = {}
    for objective, key in (("time", "times"), ("bytes", "bytes")):
        goal = Goal(target, objective)
        found: dict[str, list[Any]] = {}
        for name, links in baselines(tuner.game, seed):
            found.setdefault(name, []).extend(grid._replace(goal=goal).on_links(links))
        for name, candidates in found.items():
            best = tuner.best(sorted(candidates, key=lambda one: one.rank), goal, resizes=True)
            fastest.setdefault(name, best)
            results.setdefault(name, []).append(cost(best.run, target, key))

    began = time.process_time()
    designs = [
        ng.design(rows, **ROLES, max_neighbours=NEIGHBOURS, objective=goal, target_pooled=target, settings=settings)
        for goal in ("time", "bytes")
    ]
    seconds = (time.process_time() - began) / 2
    runs = [one.forecast.settings[0].runs[0] for one in designs]
    results["proposed"] = [cost(runs[0], target, "times"), cost(runs[1], target, "bytes")]

    played = {}
    if plays:  # The baseline gets at least the message size of the proposal.
        proposed = designs[0]
        played["proposed"] = rounds_in_play(rows, proposed.graph, proposed.settings, target)
        best = fastest["random regular"]
        samples = max(best.candidate.samples, proposed.settings["play.samples"])
        graph = best.game.graph
        played["random regular"] = rounds_in_play(rows, graph, proposed.settings | {"play.samples": samples}, target)
    for name, (rounds, size) in results.items():
        print(f"{data},{name},{seed},{rounds:g},{size / 1e6:.2f},{played.get(name, 'nan')},{seconds:.1f}", flush=True)


def tuner_of(rows: Any, settings: dict[str, Any]) -> Tuner:
    """Returns the object with which a design tunes and forecasts graphs."""
    ready = ng.start(rows, **ROLES, graph="ring", settings=settings)._ready
    return Tuner(ready.experiment, ready.game, ready.engine, None, keeps_self_weight=False)


def cost(run: Any, target: float, key: str) -> float:
    """Returns the time or the bytes in which a forecast reaches the target."""
    record = run.record_at(Target(target))
    return np.inf if record is None else getattr(run, key)[record]


def rounds_in_play(rows: Any, graph: Any, settings: dict[str, Any], target: float) -> float:
    """Returns the rounds until the measured distance is at the target, or infinity."""
    unscored = {"play.moves": MOST_MOVES + 1, "play.measure": 0, "play.baseline": False, "play.every": 1}
    game = ng.start(rows, **ROLES, graph=graph, settings=settings | unscored)
    game.advance(MOST_MOVES, until=lambda game: game.frame()["pooled_mean"].iloc[-1] <= target)
    return game.time if game.frame()["pooled_mean"].iloc[-1] <= target else np.inf


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--data", nargs="+", default=["letters", "fashion", "schools", "alike"])
    parser.add_argument("--sites", type=int, default=100)
    parser.add_argument("--seeds", type=int, nargs="+", default=[0, 1, 2])
    parser.add_argument("--play", action="store_true")
    options = parser.parse_args()
    print("data,graph,seed,rounds,megabytes,played_rounds,design_seconds")
    for source in options.data:
        for one in options.seeds:
            plays = options.play and source in ("letters", "fashion")
            compare(source, options.sites, one, plays=plays)
