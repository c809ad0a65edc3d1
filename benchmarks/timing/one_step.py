"""Times an exchange at every gradient step against a hand-written loop. `modules.py one-step` runs it.

A move is one step of a small conditional VAE on 64 rows, and sends 64 rows. Its time is the difference between a long
and a short call of `run_data`, so it includes the records and their replay, but not the start. Four players on a ring
are timed in CPU time, in rounds or on Poisson clocks. On Ray, the wall time of two synchronous actors is compared with
that of two hand-written ones, which needs two idle cores.

The hand-written loop gets encoded rows, and neither decodes nor validates what it sends.
"""

import asyncio
import logging
import tempfile
import time
from collections.abc import Sequence
from typing import Any

import numpy as np
import pandas as pd
import torch
from sklearn.datasets import load_digits
from torch import Tensor

import nashgossip as ng
from nashgossip.games import load_dataset

from ..studies.convergence.networks import VAE

ENGINES = {
    "rounds": {},
    "virtual": {"network.compute.kind": "exponential"},
    "ray": {"play.mode": "synchronous", "cluster.players_per_actor": 1},
}
DATA = ("digits", "mnist", "table")
BATCH, OWN_ROWS, SHORT_RUN = 64, 20, 20


def print_times(engines: Sequence[str], data: Sequence[str], seeds: int, moves: int) -> None:
    print("data,engine,seed,game_ms,loop_ms,ratio")
    for name in data:
        for engine in engines:
            players = 2 if engine == "ray" else 4
            rows, x, y = private_rows(name, players)
            game_seconds(rows, engine, SHORT_RUN, 0)  # It imports all that a game needs.
            for seed in range(seeds):
                long, short = (game_seconds(rows, engine, SHORT_RUN + more, seed) for more in (moves, 0))
                loop = actor_seconds(x, y, moves) if engine == "ray" else loop_seconds(x, y, moves)
                game = long - short
                times = f"{1e3 * game / moves:.1f},{1e3 * loop / moves:.1f},{game / loop:.2f}"
                print(f"{name},{engine},{seed},{times}", flush=True)


def private_rows(name: str, players: int) -> tuple[Any, Tensor, Tensor]:
    """Returns the argument of `run_data`, and the encoded rows and labels of each player, `[players, n, …]`.

    A player has 100 digits of 8 × 8 pixels, 3,000 MNIST images, or 5,000 rows with 8 numbers and 6 categories.
    """
    n = players * {"digits": 100, "mnist": 3000, "table": 5000}[name]
    if name == "table":
        rng = np.random.default_rng(0)
        y = rng.integers(10, size=n)
        numbers = {f"number {k}": rng.normal(y) for k in range(8)}
        categories = {f"category {k}": rng.choice(list("abcde"), n) for k in range(6)}
        table = pd.DataFrame(numbers | categories)
        x = pd.get_dummies(table).to_numpy(np.float32)
    elif name == "mnist":
        mnist = load_dataset("mnist", part="train")
        x, y = mnist.batch.select(slice(n))["x"], mnist.labels[:n]
    else:
        digits = load_digits()
        x, y = digits.images[:n] / 16, digits.target[:n]
    columns = {"y": y, "site": np.arange(n) * players // n}
    rows = table.assign(**columns) if name == "table" else {"x": x, **columns}
    return rows, torch.tensor(x).float().view(players, n // players, -1), torch.tensor(y).long().view(players, -1)


def game_seconds(rows: Any, engine: str, moves: int, seed: int) -> float:
    settings = ENGINES[engine] | {
        "seed": seed,
        "model.kind": VAE,
        "model.options.steps": 1,
        "model.options.batch": BATCH,
        "model.personal.kind": None,
        "play.runner": engine,
        "play.moves": moves,
        "play.samples": BATCH,
        "play.measure": 0,
        "play.baseline": False,
        "after_play": [],
    }
    graph, clock = ("complete", time.perf_counter) if engine == "ray" else ("ring", time.process_time)
    with tempfile.TemporaryDirectory() as folder:
        began = clock()
        ng.run_data(rows, label="y", player="site", graph=graph, settings=settings, out=f"{folder}/run", progress=False)
        return clock() - began


class PlainPlayer:
    """A player of the hand-written loop. As an actor, it exchanges rows with one other actor."""

    def __init__(self, x: Tensor, y: Tensor) -> None:
        torch.set_num_threads(1)
        self.x, self.y = x, y
        self.module = VAE(x.shape[1:], 10)
        self.optimiser = torch.optim.Adam(self.module.parameters(), fused=True)
        self.inbox: asyncio.Queue[Any] = asyncio.Queue()

    @torch.no_grad()
    def generate(self) -> tuple[Tensor, Tensor]:
        y = torch.randint(10, (BATCH,))
        return self.module.sample(BATCH, y), y

    def learn(self, messages: Sequence[Sequence[Tensor]]) -> None:
        own = torch.randint(len(self.x), (OWN_ROWS,))
        received = (BATCH - OWN_ROWS) // len(messages)
        x = torch.cat([self.x[own], *(x[:received] for x, _ in messages)])
        y = torch.cat([self.y[own], *(y[:received] for _, y in messages)])
        self.optimiser.zero_grad()
        self.module.loss(x, y).mean().backward()
        self.optimiser.step()

    async def receive(self, arrays: Any) -> None:
        self.inbox.put_nowait(arrays)

    async def play(self, other: Any, moves: int) -> float:
        began = time.perf_counter()
        for _ in range(moves):
            other.receive.remote([values.numpy() for values in self.generate()])
            self.learn([[torch.tensor(values) for values in await self.inbox.get()]])
        return time.perf_counter() - began


def loop_seconds(x: Tensor, y: Tensor, moves: int) -> float:
    players = list(map(PlainPlayer, x, y, strict=True))
    began = time.process_time()
    for _ in range(moves):
        sent = [player.generate() for player in players]
        for k, player in enumerate(players):
            player.learn([sent[k - 1], sent[(k + 1) % len(players)]])
    return time.process_time() - began


def actor_seconds(x: Tensor, y: Tensor, moves: int) -> float:
    import ray

    from nashgossip.runners.engines.cluster.session import loopback

    with loopback():
        ray.init(num_cpus=2, log_to_driver=False, logging_level=logging.ERROR, include_dashboard=False)
    try:
        a, b = map(ray.remote(PlainPlayer).remote, x, y, strict=True)
        ray.get([a.play.remote(b, SHORT_RUN), b.play.remote(a, SHORT_RUN)])
        return max(ray.get([a.play.remote(b, moves), b.play.remote(a, moves)]))
    finally:
        ray.shutdown()
