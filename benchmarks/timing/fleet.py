"""Times the `fleet` engine by number of players, compared with a bare sparse product and a noise draw."""

import argparse
import json
import resource
import statistics
import time
from collections.abc import Callable
from typing import Any

import numpy as np

from nashgossip.games import FleetGame
from nashgossip.games.families import synthetic_family
from nashgossip.games.fleet import FleetClosedForm, FleetSchedule, array_graph, predict_fleet, synthetic_fleet
from nashgossip.games.fleet.blocks import Blocks
from nashgossip.runners.engines.fleet.clocks import Clocks
from nashgossip.runners.engines.fleet.rounds import Rounds
from nashgossip.runners.engines.fleet.simulation import fleet

STATISTICS, DEGREE = 16, 8
FLOAT = np.dtype("float32")


def game_of(n: int) -> FleetGame:
    rng = np.random.default_rng(0)
    shares = array_graph("array_k_out", rng, n=n, k=DEGREE)
    return synthetic_fleet(synthetic_family("gaussian", STATISTICS), shares, rng, spread=4.0, start="common")


def seconds(work: Callable[[], Any]) -> float:
    began = time.perf_counter()
    work()
    return time.perf_counter() - began


def interleaved(works: dict[str, Callable[[], Any]], repeats: int) -> dict[str, list[float]]:
    """Times the functions in turn, `repeats` times, so that changes in machine load affect all of them equally."""
    found: dict[str, list[float]] = {name: [] for name in works}
    for _ in range(repeats + 1):
        for name, work in works.items():
            found[name].append(seconds(work))
    return {name: times[1:] for name, times in found.items()}  # the first repeat is slowed by page faults


def one_size(n: int, threads: int | None, repeats: int) -> dict[str, Any]:
    """Returns the median times in seconds for `n` players, and the ratios of a round to product plus noise."""
    game = game_of(n)
    y = np.random.default_rng(1).standard_normal((n, STATISTICS), dtype=np.float32)
    out, rng = np.empty_like(y), np.random.default_rng(2)
    with Blocks(threads) as blocks, Blocks(1) as alone:
        rounds = Rounds(game, 1, FLOAT, blocks, fresh=False)
        single = Rounds(game, 1, FLOAT, alone, fresh=False)
        clocks = Clocks(game, 1, FLOAT, blocks, FleetSchedule("poisson"))
        times = interleaved(
            {
                "product": lambda: game.listening @ y,
                "noise": lambda: rng.standard_normal(dtype=np.float32, out=out),
                "round": lambda: rounds.play(rounds.time + 1),
                "round on one thread": lambda: single.play(single.time + 1),
                "move per player on clocks": lambda: clocks.play(clocks.time + 1),
            },
            repeats,
        )
        used = blocks.threads
    medians = {name: statistics.median(found) for name, found in times.items()}
    raw = [a + b for a, b in zip(times["product"], times["noise"], strict=True)]
    for name in ("round", "round on one thread"):
        medians[f"{name} ÷ raw"] = statistics.median([a / b for a, b in zip(times[name], raw, strict=True)])
    return {"players": n, "threads": used, **medians, "ns per player and round": medians["round"] / n * 1e9}


def to_the_floor(n: int, threads: int | None) -> dict[str, Any]:
    """Times a whole run, including its prediction, until the error is within 1 % of the noise floor."""
    began = time.perf_counter()
    game = game_of(n)
    built = time.perf_counter()
    closed_form = FleetClosedForm(game, threads)
    _, floor = predict_fleet(game, FleetSchedule(), closed_form=closed_form)
    predicted = time.perf_counter()
    assert floor is not None
    for observed in fleet(game, seed=1, moves=200, every=2, threads=threads):
        error = float(np.sqrt((closed_form.errors(observed.mean_parameters) ** 2).mean()))
        if error <= 1.01 * floor.rms:
            break
    done = time.perf_counter()
    return {
        "players": n,
        "building the game": built - began,
        "equilibrium and floor": predicted - built,
        "playing": done - predicted,
        "whole": done - began,
        "rounds": observed.time,
        "error": error,
        "floor": floor.rms,
        "largest memory, GB": resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * 1024 / 1e9,
    }


def main() -> None:
    """Prints one JSON object per line: a whole run of the largest game, then each size from 1,000 players up."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--largest", type=int, default=1_000_000, help="number of players in the largest game")
    parser.add_argument("--threads", type=int, default=None, help="number of threads; by default one per CPU")
    parser.add_argument("--repeats", type=int, default=7)
    chosen = parser.parse_args()
    print(json.dumps(to_the_floor(chosen.largest, chosen.threads)), flush=True)
    n = 1000
    while n <= chosen.largest:
        print(json.dumps(one_size(n, chosen.threads, chosen.repeats)), flush=True)
        n *= 10


if __name__ == "__main__":
    main()
