"""Counts the false alarms of the convergence diagnosis in games that are known to converge.

    python benchmarks/false_alarms.py --seeds 50

Six games are played on six schedules for 200 moves each. `objections` counts the runs that passed the tests of the
trend and of the noise floor, but failed a check that does not rely on the replay. `signatures` counts the runs that
show a pattern of failure.
"""

import argparse
from collections import Counter
from itertools import product

import numpy as np

from nashgossip.games import Game, PlayerSpec
from nashgossip.games.families import synthetic_data, synthetic_family
from nashgossip.runners import Duration, Link, Network, play
from nashgossip.topology import attach_alpha, generate_graph

POISSON = Duration("exponential")

GAMES = [
    ("ring", "gaussian", 0.3, {}),
    ("complete", "categorical", 0.3, {}),
    ("star", "bernoulli", 0.3, {}),
    ("star", "gaussian", 0.1, {}),
    ("small_world", "gaussian-diagonal", 0.3, {"k": 4, "p": 0.2}),
    ("ring", "poisson", 0.3, {}),
]

NETWORKS = [
    Network(),
    Network(POISSON),
    Network(POISSON, link=Link(loss=0.2)),
    Network(POISSON, link=Link(Duration("constant", 1.0))),
    Network(POISSON, link=Link(Duration("exponential", 0.5), loss=0.1)),
    Network(Duration("lognormal", 1.0, sigma=0.5), speed={0: 0.5, 1: 2.0}),
]


def main() -> None:
    """Prints the counts."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seeds", type=int, default=50)
    counts = Counter(dict.fromkeys(("runs", "not converged", "objections", "signatures"), 0))
    for seed, (generator, name, alpha, arguments), network in product(
        range(parser.parse_args().seeds), GAMES, NETWORKS
    ):
        graph = attach_alpha(generate_graph(generator, seed=1, n=10, **arguments), alpha)
        family = synthetic_family(name, 4)
        data = synthetic_data(family, len(graph), 200, np.random.default_rng(seed), spread=16.0)
        specs = {player: PlayerSpec(family, data=data[player], smoothing=1.0, start="reference") for player in graph}
        diagnosis = play(Game(graph, specs), "virtual", seed=seed, moves=200, network=network).diagnosis
        counts["runs"] += 1
        counts["not converged"] += diagnosis.outcome != "converged"
        counts["objections"] += bool(diagnosis.objections)
        counts["signatures"] += bool(diagnosis.signatures)
    print(", ".join(f"{name}: {count}" for name, count in counts.items()))


if __name__ == "__main__":
    main()
