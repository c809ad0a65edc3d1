"""Times the start of Gaussian players with one Ray actor each, and counts the lines that such an actor imports.

Ray is already running. A start lasts until the first observation, and that of bare actors until each has answered a
call. The lines are counted after the last move, so they include the code that measures the player.

Run: python benchmarks/timing/actor_start.py [--actors N] [--repeats K]
"""

import argparse
import statistics
import sys
import time
from pathlib import Path

import numpy as np

from nashgossip.games import Game, Gaussian, PlayerSpec
from nashgossip.runners import Cluster, Deployment
from nashgossip.runners.engines.cluster.session import ray_session
from nashgossip.topology import attach_alpha, generate_graph


def main() -> None:
    """Prints the median and the range of the times."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--actors", type=int, default=10)
    parser.add_argument("--repeats", type=int, default=5)
    options = parser.parse_args()

    times: dict[str, list[float]] = {"bare actors": [], "players": []}
    with ray_session(Deployment(address="local")):
        for _ in range(options.repeats):
            times["bare actors"].append(start_bare_actors(options.actors))
            seconds, lines = start_players(options.actors)
            times["players"].append(seconds)
    for kind, values in times.items():
        print(f"{kind:12} {statistics.median(values):.2f} s ({min(values):.2f} to {max(values):.2f})")
    print(f"an actor imports {lines:,.0f} lines of nashgossip")


def start_players(actors: int) -> tuple[float, float]:
    """Returns the seconds of the start, and the lines that an actor has imported at the end of the game."""
    family = Gaussian((2,))
    graph = attach_alpha(generate_graph("ring", n=actors), 0.5)
    rows = family.sample(np.zeros(2), 50, np.random.default_rng(0))
    game = Game(graph, {i: PlayerSpec(family, data=rows, metrics={"lines": imported_lines}) for i in graph})
    began = time.perf_counter()
    observations = Cluster(deployment=Deployment(players_per_actor=1))(game, seed=0, moves=3)
    next(observations)
    seconds = time.perf_counter() - began
    *_, last = observations
    return seconds, last.figures[0]["lines"]


def imported_lines(context: object) -> int:
    """Counts the lines of the modules of this package that the calling process has imported."""
    modules = [module for name, module in list(sys.modules.items()) if name.partition(".")[0] == "nashgossip"]
    return sum(len(Path(module.__file__).read_bytes().splitlines()) for module in modules)


def start_bare_actors(actors: int) -> float:
    """Returns the seconds until actors without any of our code have answered."""
    import ray

    class Idle:
        def answer(self) -> None:
            pass

    began = time.perf_counter()
    actor_class = ray.remote(num_cpus=0)(Idle)
    handles = [actor_class.remote() for _ in range(actors)]
    ray.get([handle.answer.remote() for handle in handles])
    return time.perf_counter() - began


if __name__ == "__main__":
    main()
