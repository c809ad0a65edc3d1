"""Measures throughput, start-up time and memory of the Ray engine, compared with bare Ray actors.

Run: python benchmarks/timing/cluster.py throughput | start | packed | pace | memory | costs | soak | all
"""

import argparse
import asyncio
import json
import logging
import math
import os
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np
import ray

from nashgossip.agents import Source, State
from nashgossip.games import Batch, Game, PlayerSpec, Space, Variable
from nashgossip.games.families import synthetic_data, synthetic_family
from nashgossip.runners import Deployment, cluster, play
from nashgossip.runners.engines.cluster.session import loopback
from nashgossip.topology import attach_alpha, generate_graph

ACTORS = 4
MESSAGE_SIZES = (1_000, 10_000, 100_000, 1_000_000, 10_000_000)


class Parrot:
    """A model that always generates the same rows and does not learn, so that only communication is timed."""

    def __init__(self, size: int) -> None:
        self.space = Space((Variable("x", "real", (max(1, size // 8),)),))
        self._rows = self.space.batch({"x": np.random.default_rng(0).standard_normal((1, max(1, size // 8)))})

    def learn(self, sources: list[Source], rng: np.random.Generator) -> None:
        return

    def generate(self, n: int, rng: np.random.Generator) -> Batch:
        return self._rows

    def state(self) -> State:
        return {}

    def load(self, state: State) -> None:
        return


class Bare:
    """A bare Ray actor that sends to two neighbours, with one call in flight to each."""

    def __init__(self, size: int) -> None:
        self._content = {"x": np.random.default_rng(0).standard_normal((1, max(1, size // 8)))}
        self._held: dict[int, Any] = {}

    async def meet(self, peers: list[Any]) -> None:
        self._peers = peers

    async def take(self, sender: int, number: int, content: dict[str, Any]) -> None:
        self._held[sender] = content

    async def play(self, seconds: float) -> int:
        """Sends messages for the given time, and returns their number."""
        until = time.monotonic() + seconds

        async def to(peer: Any, k: int) -> int:
            number = 0
            while time.monotonic() < until:
                await peer.take.remote(k, number, self._content)
                number += 1
            return number

        return sum(await asyncio.gather(*(to(peer, k) for k, peer in enumerate(self._peers))))


def ring(size: int, players: int = ACTORS) -> Game:
    """Returns a ring of players whose messages have `size` bytes."""
    graph = attach_alpha(generate_graph("ring", n=players), 0.5)
    rows = Parrot(size).generate(1, np.random.default_rng(0))
    spec = PlayerSpec(model=lambda: Parrot(size), data=rows, samples=1, release="public")
    return Game(graph, dict.fromkeys(graph, spec))


def bare(size: int, seconds: float) -> float:
    """Returns the messages per second of the bare Ray actors."""
    actors = [ray.remote(Bare).options(num_cpus=0.1, max_concurrency=1000).remote(size) for _ in range(ACTORS)]
    ray.get([a.meet.remote([actors[(k + 1) % ACTORS], actors[(k - 1) % ACTORS]]) for k, a in enumerate(actors)])
    ray.get([a.play.remote(0.5) for a in actors])
    before = time.monotonic()
    sent = sum(ray.get([a.play.remote(seconds) for a in actors]))
    took = time.monotonic() - before
    for actor in actors:
        ray.kill(actor)
    return sent / took


def ours(size: int, seconds: float) -> tuple[float, bool]:
    """Returns the messages per second of players that move without pause, and whether the byte count is exact."""
    game = ring(size)
    first: Any = None
    for observed in cluster(game, seed=0, moves=10**9, every=0.5, deployment=Deployment(rate=None)):
        if first is None and observed.seconds > 1.0 and observed.messages:
            first = observed
        if first is not None and observed.seconds - first.seconds > seconds:
            break
    rate = (observed.messages - first.messages) / (observed.seconds - first.seconds)
    each = max(1, size // 8) * 8
    return rate, observed.bytes == observed.messages * each


def throughput(seconds: float, repeats: int) -> None:
    """Prints the messages per second of bare actors and of players, from alternating runs with three message sizes."""
    print(f"{'bytes':>10} {'bare /s':>10} {'ours /s':>10} {'ratio':>6}  bytes exact")
    for size in (1_000, 100_000, 10_000_000):
        pairs = []
        exact = True
        for _ in range(repeats):
            plain = bare(size, seconds)
            rate, right = ours(size, seconds)
            exact &= right
            pairs.append((plain, rate))
        plain, rate = (float(np.median(column)) for column in zip(*pairs, strict=True))
        print(f"{size:>10} {plain:>10.0f} {rate:>10.0f} {rate / plain:>6.2f}  {exact}", flush=True)


def gaussians(players: int, *, graph: str = "small_world", **arguments: Any) -> Game:
    """Returns a game of Gaussian players, by default on a small-world graph."""
    options = arguments or {"n": players, "k": 4, "p": 0.1}
    weighted = attach_alpha(generate_graph(graph, seed=1, **options), 0.3)
    family = synthetic_family("gaussian", 4)
    data = synthetic_data(family, players, 50, np.random.default_rng(0))
    return Game(
        weighted, {p: PlayerSpec(family=family, data=rows, samples=20) for p, rows in zip(weighted, data, strict=True)}
    )


def start() -> None:
    """Prints the start-up time and the throughput of 100 actors with one player each."""
    game = gaussians(100)
    began = time.monotonic()
    for observed in cluster(game, seed=0, moves=10**9, every=1.0, deployment=Deployment(rate=1.0, players_per_actor=1)):
        if observed.time == 0:
            print(f"100 actors: started in {time.monotonic() - began:.1f} s", flush=True)
        if observed.time > 5:
            break
    print(f"100 actors: {observed.messages} messages in {observed.seconds:.1f} s, time {observed.time:.1f}", flush=True)


def packed(players: int = 2_000, actors: int = 4, seconds: float = 20.0, rate: float | None = 50.0) -> None:
    """Prints the start-up time and the throughput of many players that share a few actors."""
    game = gaussians(players)
    began, first = time.monotonic(), None
    deployment = Deployment(players_per_actor=math.ceil(players / actors), rate=rate)
    for observed in cluster(game, seed=0, moves=10**9, deployment=deployment):
        made = sum(p.moves for p in observed.players)
        if observed.time == 0:
            print(f"{players} players in {actors} actors: started in {time.monotonic() - began:.1f} s", flush=True)
        if first is None and observed.time > 0:
            first = (observed.seconds, made, observed.messages, observed.undelivered)
        if first is not None and observed.seconds - first[0] > seconds:
            break
    assert first is not None
    took = observed.seconds - first[0]
    print(
        f"{players} players in {actors} actors, {'no pause' if rate is None else f'{rate:g} moves/s each'}: "
        f"{(made - first[1]) / took:.0f} moves/s, {(observed.messages - first[2]) / took:.0f} messages/s, "
        f"{(observed.undelivered - first[3]) / took:.0f} replaced/s",
        flush=True,
    )


def pace(seconds: float) -> None:
    """Compares players on Poisson clocks with players that move without pause, in alternating runs."""
    for players, actors in ((100, 2), (4, 4)):
        for rate in (10.0, None, 10.0, None):
            packed(players, actors, seconds, rate)


def memory(players: int = 10_000, actors: int = 4) -> None:
    """Prints the unique memory of all processes in a run with many players."""
    game = gaussians(players)
    deployment = Deployment(players_per_actor=math.ceil(players / actors), rate=1.0)
    for observed in cluster(game, seed=0, moves=10**9, every=5.0, deployment=deployment):
        if observed.time > 3:
            break
        used = usage()
    print(f"{players} players in {actors} actors: {json.dumps({k: round(v / 2**20) for k, v in used.items()})} MiB")
    print(f"all processes together: {sum(used.values()) / 1e9:.2f} GB", flush=True)


def costs(seconds: float, largest: int, most_actors: int, message_sizes: list[int]) -> None:
    """Prints the cost of a player, an actor, a move, a message and a byte, fitted to runs of several sizes."""
    memory_rows, move_rows, message_rows = [], [], []
    small, medium = largest // 40, largest // 4
    for players, actors in ((small, 1), (medium, 1), (largest, 1), (small, most_actors), (medium, most_actors)):
        game = gaussians(players)
        deployment = Deployment(players_per_actor=math.ceil(players / actors), rate=2.0)
        marks: list[tuple[float, float, int, int]] = []
        for observed in cluster(game, seed=0, moves=10**9, every=seconds / 5, deployment=deployment):
            made = sum(p.moves for p in observed.players)
            marks.append((observed.seconds, processor_seconds(), made, observed.messages))
            if len(marks) > 2 and made > marks[1][2] and observed.seconds > 1.2 * seconds:
                break
            used = usage()["actors"]
        first, last = marks[1], marks[-1]
        memory_rows.append((players, actors, used))
        if actors == 1:
            spent, moved = last[1] - first[1], last[2] - first[2]
            move_rows.append((players, moved / (last[0] - first[0]), 1e3 * spent / moved))
    for size in message_sizes:
        game, marks = ring(size, min(ACTORS, most_actors)), []
        for observed in cluster(game, seed=0, moves=10**9, every=seconds / 20, deployment=Deployment(rate=None)):
            marks.append((observed.seconds, processor_seconds(), 0, observed.messages))
            if len(marks) > 3 and observed.messages > marks[2][3] and observed.seconds > 0.6 * seconds:
                break
        first, last = marks[2], marks[-1]
        message_rows.append((size, 1e3 * (last[1] - first[1]) / (last[3] - first[3])))
    table = np.array(memory_rows)
    design = np.column_stack([table[:, 0], table[:, 1]])
    (each, base), *_ = np.linalg.lstsq(design, table[:, 2], rcond=None)
    print(f"memory: {each / 1e3:.1f} kB per player, {base / 2**20:.0f} MiB per actor")
    for players, rate, spent in move_rows:
        print(f"one actor, {players} players: {rate:.0f} moves/s, {spent:.3f} CPU ms per move with its 4 messages")
    sizes, spent = (np.array(column) for column in zip(*message_rows, strict=True))
    weights = 1 / spent  # minimises relative errors
    design = np.column_stack([np.ones_like(sizes), sizes]) * weights[:, None]
    (fixed, per_byte), *_ = np.linalg.lstsq(design, spent * weights, rcond=None)
    for size, one in message_rows:
        print(f"message of {size} bytes between actors: {one:.2f} CPU ms with moves, fit {fixed + per_byte * size:.2f}")
    print(f"message: {fixed:.2f} ms + {1e6 * per_byte:.2f} ns per byte", flush=True)


def processor_seconds() -> float:
    """Returns the CPU time that this process and all its children have used so far."""
    import psutil  # Ray's own copy, on the path since ray was imported

    total = 0.0
    for process in (psutil.Process(), *psutil.Process().children(recursive=True)):
        try:
            total += sum(process.cpu_times()[:2])
        except psutil.Error:
            continue
    return total


def usage() -> dict[str, float]:
    """Returns the unique memory in bytes of this process, of the actors, and of Ray's other processes."""
    import psutil  # Ray's own copy, on the path since ray was imported

    me = psutil.Process()
    found = {"driver": float(me.memory_full_info().uss), "actors": 0.0, "ray": 0.0}
    for child in me.children(recursive=True):
        try:
            name = "actors" if "PlayerActor" in " ".join(child.cmdline()) else "ray"
            found[name] += child.memory_full_info().uss
        except psutil.Error:
            continue
    return found


def soak(seconds: float, out: Path | None) -> None:
    """Prints the memory of the actors, the driver and the object store during a long run, and its growth rate."""
    game = gaussians(10, graph="small_world", n=10, k=4, p=0.2)
    family = synthetic_family("gaussian", 64)
    data = synthetic_data(family, 10, 100, np.random.default_rng(0))
    specs = {p: PlayerSpec(family=family, data=d, samples=250) for p, d in zip(game.graph, data, strict=True)}
    rows: list[dict[str, float]] = []
    last = [0.0]
    with tempfile.TemporaryDirectory() as folder:
        deployment = Deployment(storage=Path(folder), checkpoint_seconds=10.0, on_failure="restart", rate=2.0)

        def read(record: Any) -> None:
            if record.seconds - last[0] < 5.0:
                return
            last[0] = record.seconds
            total, free = (
                r.get("object_store_memory", 0.0) for r in (ray.cluster_resources(), ray.available_resources())
            )
            store = total - free
            rows.append({"seconds": record.seconds, **usage(), "store": store, "messages": record.messages})

        moves = int(seconds * 2)
        play(Game(game.graph, specs), "ray", seed=0, moves=moves, deployment=deployment, on_record=read)
    if out is not None:
        out.write_text(json.dumps(rows))
    table = {name: np.array([row[name] for row in rows]) for name in rows[0]}
    kept = table["seconds"] > table["seconds"][-1] * 0.3
    t = table["seconds"][kept]
    print(f"{len(rows)} readings over {table['seconds'][-1]:.0f} s, {int(table['messages'][-1])} messages")
    for name in ("driver", "actors", "ray", "store"):
        y = table[name][kept] / 2**20
        design = np.column_stack([np.ones_like(t), t])
        slope = np.linalg.lstsq(design, y, rcond=None)[0][1]
        blocks = [np.polyfit(a, b, 1)[0] for a, b in zip(np.array_split(t, 6), np.array_split(y, 6), strict=True)]
        error = np.std(blocks, ddof=1) / np.sqrt(len(blocks))
        print(f"{name:>7}: {y.mean():8.1f} MiB, slope {3600 * slope:+8.2f} ± {3600 * error:.2f} MiB/h", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("what", choices=["throughput", "start", "packed", "pace", "memory", "costs", "soak", "all"])
    parser.add_argument("--seconds", type=float)
    parser.add_argument("--repeats", type=int, default=3)
    parser.add_argument("--out", type=Path)
    parser.add_argument("--players", type=int, default=4_000, help="the most players in `costs`, at least 200")
    parser.add_argument("--actors", type=int, default=8, help="the most actors in `costs`")
    parser.add_argument("--bytes", type=int, nargs="+", default=MESSAGE_SIZES, help="the message sizes in `costs`")
    chosen = parser.parse_args()
    os.environ.setdefault("RAY_USAGE_STATS_ENABLED", "0")
    ray.cloudpickle.register_pickle_by_value(sys.modules[__name__])
    with loopback():
        ray.init(log_to_driver=False, logging_level=logging.ERROR, include_dashboard=False)
    runs: dict[str, Callable[[], None]] = {
        "throughput": lambda: throughput(chosen.seconds or 4.0, chosen.repeats),
        "start": start,
        "packed": lambda: packed(seconds=chosen.seconds or 20.0),
        "pace": lambda: pace(chosen.seconds or 5.0),
        "memory": memory,
        "costs": lambda: costs(chosen.seconds or 10.0, chosen.players, chosen.actors, chosen.bytes),
        "soak": lambda: soak(chosen.seconds or 900.0, chosen.out),
    }
    for name, run in runs.items():
        if chosen.what in (name, "all"):
            run()
    ray.shutdown()


if __name__ == "__main__":
    main()
