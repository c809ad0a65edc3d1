"""Measures the CPU time of `play` on the discrete-event engine `virtual`.

Without an argument, Gaussian players with 4 statistics make 30 moves on a 4-regular graph, with 20 rows per message,
latency and loss. The script prints three figures: the speed of 1,000 players relative to a minimal event loop with the
same arithmetic, the share of the call that prediction and diagnosis take, and the time for ten times the players.

The other modes time the engine alone, with 8 statistics, 100 rows, Poisson clocks and random latency. With `links`,
shared links and barriers are compared for 100 and 1,000 players. With `growth`, 1,000 and 10,000 players play on shared
links.
"""

import argparse
import gc
import heapq
import os
import time
from dataclasses import replace
from typing import Any

os.environ.setdefault("OMP_NUM_THREADS", "1")

import numpy as np

from nashgossip.games import Game, Gaussian, PlayerSpec
from nashgossip.games.families import synthetic_data
from nashgossip.runners import Duration, Link, Network, Playthrough, virtual
from nashgossip.topology import attach_alpha, generate_graph

SIZE, SAMPLES, DEGREE = 8, 100, 4
SELF_WEIGHT, MOVES, LATENCY, LOSS = 0.3, 30, 0.2, 0.1
NETWORK = Network(compute=Duration("exponential"), link=Link(latency=Duration("exponential", 0.3), loss=0.1))


def build(players: int, size: int = SIZE, samples: int = SAMPLES) -> Game:
    """Returns the game with a number of players."""
    family, graph = Gaussian((size,)), attach_alpha(generate_graph("regular", n=players, d=DEGREE, seed=1), SELF_WEIGHT)
    data = synthetic_data(family, players, 50, np.random.default_rng(0))
    return Game(graph, {p: PlayerSpec(family=family, data=data[k], samples=samples) for k, p in enumerate(graph)})


def moves_per_second(game: Game, moves: int, **options: Any) -> float:
    """Returns the moves per CPU second of one run, without its start."""
    engine = virtual(game, seed=0, moves=moves, every=10.0, **options)
    next(engine)
    began = time.process_time()
    *_, last = engine
    return sum(view.moves for view in last.players) / (time.process_time() - began)


def whole_call(game: Game) -> tuple[float, float]:
    """Returns the CPU seconds of the steps of `play`, and those before and after the moves, which evaluate the run."""
    gc.collect()
    began = time.process_time()
    steps = Playthrough(game, "virtual", moves=MOVES, network=Network(link=Link(latency=LATENCY, loss=LOSS)))
    predicted = time.process_time()
    for _ in steps._steps():  # as `play` does without a callback
        pass
    played = time.process_time()
    steps.outcome()
    total = time.process_time() - began
    return total, total - (played - predicted)


def minimal_loop(game: Game) -> float:
    """Returns the CPU seconds of the same moves with a heap and NumPy, without validation, records or theory."""
    rng, weight = np.random.default_rng(0), (1 - SELF_WEIGHT) / DEGREE
    anchors = {player: SELF_WEIGHT * spec.private_mean() for player, spec in game.specs.items()}
    receivers = {player: [other for other in game.graph[player] if other != player] for player in anchors}
    mailboxes: dict[Any, dict[Any, Any]] = {player: {} for player in anchors}
    shape = game.specs[0].samples, len(anchors[0])
    events: list[tuple[Any, ...]] = sorted((1.0, player, player, None) for player in anchors)
    began = time.process_time()
    while events[0][0] <= MOVES:
        at, source, player, message = heapq.heappop(events)
        mailbox = mailboxes[player]
        if message is None:
            response = (anchors[player] + weight * sum(mailbox.values())) / (SELF_WEIGHT + weight * len(mailbox))
            message = (response + rng.standard_normal(shape)).mean(axis=0)
            heapq.heappush(events, (at + 1, player, player, None))
            for receiver in receivers[player]:
                if rng.random() >= LOSS:
                    heapq.heappush(events, (at + LATENCY, player, receiver, message))
        else:
            mailbox[source] = message
    return time.process_time() - began


def measure(players: int) -> None:
    """Prints the three figures. Those of the smaller game are medians of three alternating runs."""
    whole_call(build(10))  # It imports what a run needs.
    game = build(players, 4, 20)
    total, evaluation, minimal = np.median([(*whole_call(game), minimal_loop(game)) for _ in range(3)], axis=0)
    print(f"speed ÷ minimal loop      {minimal / total:.3f} ({players * MOVES / total:,.0f} moves/s)")
    print(f"prediction and diagnosis  {evaluation / total:.1%} of the call", flush=True)
    game = build(10 * players, 4, 20)
    growth, least = whole_call(game)[0] / total, minimal_loop(game) / minimal
    print(f"ten times the players     {growth:.1f} times the time (minimal loop: {least:.1f})")


def shared(capacity: float) -> Network:
    """Returns the network with links whose bandwidth is a multiple of what a player sends."""
    rate = capacity * DEGREE * SAMPLES * SIZE * 8
    return replace(NETWORK, uplink=rate, downlink=rate)


def compare_links(largest: int) -> None:
    """Prints the median moves per second of each setting, from three alternating runs."""
    busy, overloaded = shared(1.5), shared(0.5)
    settings: dict[str, dict[str, Any]] = {
        "perfect network": {"network": Network(NETWORK.compute)},
        "latency and loss": {"network": NETWORK},
        "shared links, 2/3 busy": {"network": busy},
        "shared links, overloaded": {"network": overloaded},
        "and a global barrier": {"network": busy, "mode": "synchronous"},
        "and a neighbour barrier": {"network": busy, "mode": "neighbours"},
    }
    for players, moves in ((max(largest // 10, DEGREE + 1), 100), (largest, 15)):
        game = build(players)
        runs = [[moves_per_second(game, moves, **options) for options in settings.values()] for _ in range(3)]
        for name, speed in zip(settings, np.median(runs, axis=0), strict=True):
            print(f"{players:>6} players  {name:<26}{speed:8.0f} moves/s", flush=True)


def compare_sizes(players: int) -> None:
    """Prints the moves per second on shared links, also for ten times the players."""
    for n in (players, 10 * players):
        print(f"{n:>6} players {moves_per_second(build(n), 6, network=shared(1.5)):8.0f} moves/s")


def main() -> None:
    """Runs the chosen mode."""
    modes = {"play": measure, "links": compare_links, "growth": compare_sizes}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("mode", nargs="?", choices=modes, default="play")
    parser.add_argument("--players", type=int, default=1000)
    asked = parser.parse_args()
    modes[asked.mode](asked.players)


if __name__ == "__main__":
    main()
