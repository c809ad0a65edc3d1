"""Measures what dividing Gaussian players among Ray processes costs, on a small-world graph with four neighbours.

`placement` plays 4,000 players in 8 processes, with the nodes in their natural order and shuffled, in turn.
`costs` measures the CPU time of a round with 2 to 32 processes, and estimates the speed-up on more cores from it.

Run: python benchmarks/timing/processes.py placement | costs [--players N] [--rounds R] [--repeats K]
"""

import argparse
import math
import time

import networkx as nx
import numpy as np
import psutil
from scipy.optimize import nnls

from nashgossip.games import Game, Gaussian, PlayerSpec
from nashgossip.runners import Deployment, Measurements, cluster
from nashgossip.runners.engines.cluster.driver.partition import homes_of
from nashgossip.runners.engines.cluster.session import ray_session
from nashgossip.topology import attach_alpha, generate_graph

PROCESSES, CORES, SIZES = (2, 4, 8, 16, 32), (8, 64, 512), (4_000, 100_000)


def game_of(players: int, *, shuffled: bool = False) -> Game:
    """Returns the game. Shuffling changes only the order in which the graph lists its nodes."""
    rng, small_world = np.random.default_rng(0), generate_graph("small_world", seed=1, n=players, k=4, p=0.1)
    graph = small_world.__class__()
    graph.add_nodes_from(rng.permutation(players).tolist() if shuffled else range(players))
    graph.add_edges_from(small_world.edges)
    spec = PlayerSpec(Gaussian((4,)), data=rng.normal(size=(20, 4)), samples=10)
    return Game(attach_alpha(graph, 0.5), dict.fromkeys(graph, spec))


def deployment_of(game: Game, processes: int) -> Deployment:
    """Returns a deployment with that many processes."""
    return Deployment(players_per_actor=math.ceil(len(game.players) / processes))


def crossings(game: Game, processes: int) -> tuple[float, int]:
    """Returns the fraction of edges that connect different processes, and the number of connected ordered pairs."""
    homes = homes_of(game, deployment_of(game, processes))
    pairs = [(homes[i], homes[j]) for i, j in game.graph.edges if homes[i] != homes[j]]
    return len(pairs) / (game.graph.size() - nx.number_of_selfloops(game.graph)), len(set(pairs))


def seconds_per_round(game: Game, processes: int, rounds: int) -> np.ndarray:
    """Returns the wall time, the driver's CPU time and the actors' CPU time of a round, without start and end."""
    asked = {"measurements": Measurements(baseline=False), "deployment": deployment_of(game, processes)}
    marks = []
    for observed in cluster(game, seed=0, moves=3 * rounds, every=rounds, mode="synchronous", **asked):
        if observed.time:
            actors = [one for one in psutil.Process().children(True) if "PlayerActor" in " ".join(one.cmdline())]
            marks.append([time.perf_counter(), time.process_time(), sum(sum(a.cpu_times()[:2]) for a in actors)])
        if len(marks) == 2:
            break
    return np.diff(marks, axis=0)[0] / rounds


def placement(players: int, rounds: int, repeats: int) -> None:
    """Prints the speed with ordered and with shuffled nodes."""
    games = {"ordered": game_of(players), "shuffled": game_of(players, shuffled=True)}
    times = np.array([[seconds_per_round(game, 8, rounds)[0] for game in games.values()] for _ in range(repeats)])
    for (name, game), own in zip(games.items(), times.T, strict=True):
        speeds = ", ".join(f"{players / seconds:,.0f}" for seconds in own)
        print(f"{name:9s}{crossings(game, 8)[0]:6.1%} of the edges between processes; moves per second: {speeds}")
    print(f"shuffled ÷ ordered: {np.median(times[:, 0]) / np.median(times[:, 1]):.2f} (medians)")


def costs(players: int, rounds: int, counts: list[int], estimated: list[int]) -> None:
    """Prints the measured costs, and the speed-up that follows if each process has a core and the network is free.

    The CPU time of a round is fitted as a N + b P + c L, for N players, P processes and L connected pairs of processes,
    separately for the driver and the actors. The actors work in parallel, and wait while the driver works.
    """
    sizes, measured = [], []
    for count, processes in [*((players, one) for one in counts), (players // 4, 2)]:
        game = game_of(count)
        sizes.append([count, processes, crossings(game, processes)[1]])
        measured.append(seconds_per_round(game, processes, rounds)[1:])
        driver, actors = 1e3 * measured[-1]
        print(f"N, P, L = {sizes[-1]}: driver {driver:.1f} ms, actors {actors:.0f} ms per round", flush=True)
    driver, actors = (nnls(np.array(sizes, float), column)[0] for column in np.array(measured).T)
    print(f"ms per player, process and pair: driver {(1e3 * driver).round(4)}, actors {(1e3 * actors).round(4)}")
    for count in estimated:
        game = game_of(count)
        for cores in CORES:
            size = np.array([count, cores, crossings(game, cores)[1]])
            seconds = driver @ size + actors @ size / cores
            speed_up = (driver + actors)[0] * count / seconds
            print(f"estimate for N, P, L = {size}: speed-up {speed_up:.1f}, driver {driver @ size / seconds:.0%}")


def main() -> None:
    """Runs one of the two measurements in a local Ray."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("what", choices=("placement", "costs"))
    parser.add_argument("--players", type=int, default=4_000)
    parser.add_argument("--rounds", type=int, default=10)
    parser.add_argument("--repeats", type=int, default=3)
    parser.add_argument("--processes", type=int, nargs="+", default=PROCESSES, help="those that `costs` measures")
    parser.add_argument("--estimate", type=int, nargs="+", default=SIZES, help="the players in its estimates")
    asked = parser.parse_args()
    with ray_session(Deployment(address="local")):
        if asked.what == "placement":
            placement(asked.players, asked.rounds, asked.repeats)
        else:
            costs(asked.players, asked.rounds, asked.processes, asked.estimate)


if __name__ == "__main__":
    main()
