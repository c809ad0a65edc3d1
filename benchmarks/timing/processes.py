"""Measures what dividing Gaussian players among Ray processes costs, on a small-world graph with four neighbours.

`placement` plays 4,000 players in 8 processes, with the nodes in their natural order and shuffled, in turn.
`costs` measures the CPU time of a round with 2 to 32 processes, and estimates the speed-up on more cores from it.

Run: python benchmarks/timing/processes.py placement | costs [--players N] [--rounds R] [--repeats K]
"""

import argparse
import gc
import math
import time
from collections import Counter
from contextlib import closing
from unittest.mock import patch

import networkx as nx
import numpy as np
import psutil
from scipy.optimize import nnls

from nashgossip.agents.actors.routing import choose_relays, hops_of
from nashgossip.games import Game, Gaussian, PlayerSpec
from nashgossip.runners import Deployment, Measurements, cluster
from nashgossip.runners.engines.cluster.driver import round_calls, watchdog
from nashgossip.runners.engines.cluster.driver.partition import homes_of
from nashgossip.runners.engines.cluster.session import ray_session
from nashgossip.topology import attach_alpha, generate_graph

PROCESSES, CORES, SIZES = (2, 4, 8, 16, 32), (8, 64, 512), (4_000, 100_000)


def game_of(players: int, *, shuffled: bool = False, rewired: float = 0.1) -> Game:
    """Returns the game. Shuffling changes only the order in which the graph lists its nodes."""
    rng, small_world = np.random.default_rng(0), generate_graph("small_world", seed=1, n=players, k=4, p=rewired)
    graph = small_world.__class__()
    graph.add_nodes_from(rng.permutation(players).tolist() if shuffled else range(players))
    graph.add_edges_from(small_world.edges)
    spec = PlayerSpec(Gaussian((4,)), data=rng.normal(size=(20, 4)), samples=10)
    return Game(attach_alpha(graph, 0.5), dict.fromkeys(graph, spec))


def deployment_of(game: Game, processes: int) -> Deployment:
    """Returns a deployment with that many processes."""
    return Deployment(players_per_actor=math.ceil(len(game.players) / processes), checkpoint_seconds=3600.0)


def crossings(game: Game, homes: dict) -> list[tuple[int, int]]:
    """Returns the two processes of each edge that connects different processes."""
    return [(homes[i], homes[j]) for i, j in game.graph.edges if homes[i] != homes[j]]


def loads(game: Game, processes: int) -> np.ndarray:
    """Returns what each process handles in a round, `[P, 4]`: players, 1, and calls and messages from other processes.

    The sums of the columns are called N, P, C and M. Relays do not unpack messages, so their work counts as calls.
    """
    homes = homes_of(game, deployment_of(game, processes))
    players = np.bincount(list(homes.values()))
    senders = {index: Counter() for index in range(len(players))}
    for sender, receiver in crossings(game, homes):
        senders[receiver][sender] += 1
    relays = choose_relays(senders)
    rows = []
    for index, messages in senders.items():
        hops = hops_of(index, list(messages), relays)
        rows.append([players[index], 1, sum(len(hop.sources) for hop in hops), messages.total()])
    return np.array(rows)


def seconds_per_round(game: Game, processes: int, rounds: int) -> np.ndarray:
    """Returns the wall time, the driver's CPU time and the actors' CPU time of a round, without start and end.

    They are means over `rounds` rounds and the one observation that follows them. The CPU time that Ray's threads use
    in an idle driver is subtracted, because it follows the wall time and delays no actor.
    """
    asked = {"measurements": Measurements(baseline=False), "deployment": deployment_of(game, processes)}
    with closing(cluster(game, seed=0, moves=3 * rounds, every=rounds, mode="synchronous", **asked)) as observations:
        next(observations)
        next(observations)  # The first rounds open the connections.
        actors = [one for one in psutil.Process().children(True) if "PlayerActor" in " ".join(one.cmdline())]

        def clocks() -> np.ndarray:
            return np.array([time.perf_counter(), time.process_time(), sum(sum(a.cpu_times()[:2]) for a in actors)])

        gc.collect()  # Otherwise the garbage of the start may be collected during the measurement.
        idle = idle_share()
        before = clocks()
        next(observations)
        wall, driver, playing = (clocks() - before) / rounds
    return np.array([wall, max(0.0, driver - idle * wall), playing])


def idle_share(seconds: float = 3.0) -> float:
    """Returns the fraction of a core that this process uses while it sleeps."""
    before = time.process_time()
    time.sleep(seconds)
    return (time.process_time() - before) / seconds


def placement(players: int, rounds: int, repeats: int) -> None:
    """Prints the speed with ordered and with shuffled nodes."""
    games = {"ordered": game_of(players), "shuffled": game_of(players, shuffled=True)}
    times = np.array([[seconds_per_round(game, 8, rounds)[0] for game in games.values()] for _ in range(repeats)])
    for (name, game), own in zip(games.items(), times.T, strict=True):
        speeds = ", ".join(f"{players / seconds:,.0f}" for seconds in own)
        homes = homes_of(game, deployment_of(game, 8))
        cut = len(crossings(game, homes)) / (game.graph.size() - nx.number_of_selfloops(game.graph))
        print(f"{name:9s}{cut:6.1%} of the edges between processes; moves per second: {speeds}")
    print(f"shuffled ÷ ordered: {np.median(times[:, 0]) / np.median(times[:, 1]):.2f} (medians)")


def costs(players: int, rounds: int, counts: list[int], estimated: list[int]) -> None:
    """Prints the measured costs, and the speed-up that follows if each process has a core and the network is free."""
    driver, actors = fit_costs(players, rounds, counts)
    print(f"driver, ms per observation for a player, a process and the rest: {(1e3 * driver).round(4)}")
    print(f"actors, ms per round for a player, a process, a call and a message: {(1e3 * actors).round(4)}")
    for count in estimated:
        game = game_of(count)
        for cores in CORES:
            load = loads(game, cores)
            speed_up, share = estimate(load, driver, actors, every=rounds)
            always_observed, _ = estimate(load, driver, actors, every=1)
            print(
                f"estimate for N, P, C, M = {load.sum(axis=0)}: speed-up {speed_up:.1f}, driver {share:.0%}; "
                f"{always_observed:.1f} if every round is observed"
            )


def fit_costs(players: int, rounds: int, counts: list[int]) -> tuple[np.ndarray, np.ndarray]:
    """Returns the driver's CPU time per observation for N, P and 1, and the actors' per round for N, P, C and M.

    A smaller game separates the cost of players from that of processes, and a random graph separates the cost of
    messages from that of calls.
    """
    game = game_of(players)
    trials = [(game, processes) for processes in counts]
    trials += [(game_of(players // 4), 2), (game_of(players, rewired=1.0), 2)]
    sizes = np.array([loads(*trial).sum(axis=0) for trial in trials])
    measured = []
    # The driver calls each actor once per observation, however slow this machine is. `estimate` adds the other calls.
    # The watchdog's polls follow the wall time, and no actor waits for them, so they are not a cost of an observation.
    with patch.object(round_calls, "_BATCH_S", 3600.0), patch.object(watchdog, "_INTERVAL_S", 3600.0):
        for trial, size in zip(trials, sizes, strict=True):
            measured.append(seconds_per_round(*trial, rounds)[1:])
            driver, actors = 1e3 * measured[-1]
            print(f"N, P, C, M = {size}: driver {driver:.1f} ms, actors {actors:.0f} ms per round", flush=True)
    driver, actors = np.array(measured).T
    driver_sizes = np.column_stack([sizes[:, :2], np.ones(len(sizes))])
    return nnls(driver_sizes, rounds * driver)[0], nnls(sizes, actors)[0]


def estimate(load: np.ndarray, driver: np.ndarray, actors: np.ndarray, *, every: int) -> tuple[float, float]:
    """Returns the speed-up over one process, and the driver's share of the time, if every `every`th round is observed.

    A round lasts as long as its busiest actor needs, and all actors wait while the driver works. Each batch of rounds
    is charged the driver's whole cost per process, although only the last batch returns reports.
    """
    players = load[:, 0].sum()
    round_seconds = (load @ actors).max()
    call_seconds = driver[1] * len(load)
    batch_size = max(1, (round_calls.batch_seconds(len(load)) - call_seconds) // max(round_seconds, 1e-6))
    driver_seconds = driver[0] * players + math.ceil(every / batch_size) * call_seconds + driver[2]
    seconds = driver_seconds + every * round_seconds
    in_one_process = (driver[0] + every * actors[0]) * players
    return in_one_process / seconds, driver_seconds / seconds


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
