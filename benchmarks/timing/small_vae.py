"""The work of `many_players.py` and `peers.py`, and the measurement of its cost.

Each player on a ring has a tiny VAE and 50 rows of 16 numbers. A move is one step of Adam on 32 rows, which mix the
private rows with those of both neighbours. The player then sends 32 generated rows to both neighbours.
"""

import contextlib
import threading
import time
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

import numpy as np
import psutil
import torch
from torch import Tensor, nn

WIDTH, ROWS, BATCH, OWN = 16, 50, 32, 10
SAMPLING_S = 0.5
ENGINES: dict[str, dict[str, Any]] = {
    "rounds": {"play.runner": "rounds"},
    "virtual": {"play.runner": "virtual", "network.compute.kind": "exponential"},
    "ray": {"play.runner": "ray", "play.mode": "synchronous", "play.workers": 2},
}


class VAE(nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.encoder = nn.Sequential(nn.Linear(WIDTH, 32), nn.ReLU(), nn.Linear(32, 8))
        self.decoder = nn.Sequential(nn.Linear(4, 32), nn.ReLU(), nn.Linear(32, WIDTH))

    def loss(self, x: Tensor) -> Tensor:
        mean, log_variance = self.encoder(x).chunk(2, 1)
        error = self.decoder(mean + (log_variance / 2).exp() * torch.randn_like(mean)) - x
        divergence = mean.square() + log_variance.exp() - log_variance - 1
        return (error.square().sum(1) + divergence.sum(1)).mean() / 2

    def sample(self, n: int) -> Tensor:
        return self.decoder(torch.randn(n, 4))


def private_rows(player: int) -> np.ndarray:
    """Returns Gaussian rows around a centre of the player's own."""
    rng = np.random.default_rng(player)
    return np.float32(rng.normal(size=(ROWS, WIDTH)) + rng.normal(size=WIDTH))


def move(model: VAE, optimiser: torch.optim.Optimizer, own: Tensor, received: Sequence[Tensor]) -> Tensor:
    """Takes one step by hand, and returns the rows to send."""
    parts = [own[torch.randint(ROWS, (OWN if received else BATCH,))]]
    parts += [rows[torch.randint(BATCH, ((BATCH - OWN) // 2,))] for rows in received]
    optimiser.zero_grad()
    model.loss(torch.cat(parts)).backward()
    optimiser.step()
    with torch.no_grad():
        return model.sample(BATCH)


def play(players: int, rounds: int, out: str, settings: dict[str, Any]) -> None:
    """Plays the game with one of the `ENGINES` in `settings`, without evaluation rows, training alone or a report."""
    import nashgossip as ng  # The environment of Flower lacks it.

    settings = {
        "model.kind": VAE,
        "model.options": {"steps": 1, "warmup": 1, "batch": BATCH},
        "data.holdout": 0,
        "data.test_share": 0,
        "play.moves": rounds,
        "play.samples": BATCH,
        "play.measure": 0,
        "play.baseline": False,
        "after_play": [],
        **settings,
    }
    data = {"x": np.concatenate([private_rows(k) for k in range(players)]), "site": np.arange(players).repeat(ROWS)}
    ng.run_data(data, player="site", graph="ring", settings=settings, out=out, progress=False)


class Cost(NamedTuple):
    """The cost of a call in this process and all its descendants. `peak` is their proportional set size in bytes."""

    seconds: float
    cpu_seconds: float
    peak: int

    def __str__(self) -> str:
        return f"{self.seconds:.1f} s, {self.cpu_seconds:.1f} CPU s, {self.peak / 1e9:.2f} GB"


def cost_of(work: Callable[[], object], meanwhile: Callable[[], object] = lambda: None) -> Cost:
    """Measures a call. A thread samples the processes and calls `meanwhile`, and its own CPU time is left out."""
    this = psutil.Process()
    cpu_seconds: dict[int, float] = {}
    sizes = [0]
    done = threading.Event()

    def watch() -> None:
        while not done.wait(SAMPLING_S):
            size = this.memory_full_info().pss
            for child in this.children(recursive=True):
                with contextlib.suppress(psutil.Error):
                    cpu_seconds[child.pid] = sum(child.cpu_times()[:2])
                    size += child.memory_full_info().pss
            sizes.append(size)
            meanwhile()
        cpu_seconds[this.pid] = -time.thread_time()

    watcher = threading.Thread(target=watch)
    began, used = time.monotonic(), time.process_time()
    watcher.start()
    try:
        work()
    finally:
        done.set()
        watcher.join()
    return Cost(time.monotonic() - began, time.process_time() - used + sum(cpu_seconds.values()), max(sizes))
