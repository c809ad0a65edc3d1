"""The cost of branches and of pauses, relative to whole runs, for the default table model and for a torch module.

    python benchmarks/timing/forks.py [--seeds 3] [--moves 80] [--branches 20] [--models NAME ...]

Eight clinics gossip asynchronously. The branches give the last quarter of the game different rates of loss. They are
compared with whole runs that have these rates from the start. Both are finished and stored, without steps after play.
"""

import argparse
import contextlib
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pandas as pd
import torch

import nashgossip as ng

PATIENTS = Path(__file__).parents[2] / "examples" / "clinics" / "patients.csv"


class Autoencoder(torch.nn.Module):
    """A small variational autoencoder."""

    def __init__(self, shape: tuple[int, ...]) -> None:
        super().__init__()
        self.encoder = torch.nn.Sequential(torch.nn.Linear(shape[0], 64), torch.nn.ReLU(), torch.nn.Linear(64, 4))
        self.decoder = torch.nn.Sequential(torch.nn.Linear(4, 64), torch.nn.ReLU(), torch.nn.Linear(64, shape[0]))

    def loss(self, x: torch.Tensor) -> torch.Tensor:
        """Returns the negative evidence lower bound of each row, up to a constant."""
        code = self.encoder(x)
        return 2 * (self.decoder(code + torch.randn_like(code)) - x).square().sum(1) + code.square().sum(1) / 2

    def sample(self, n: int) -> torch.Tensor:
        """Returns n rows."""
        return self.decoder(torch.randn(n, 4))


MODELS = {
    "trees": {},
    "module": {"model.kind": Autoencoder, "model.options.steps": 50},
}


def main() -> None:
    """Prints both ratios for each model and seed."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", type=int, default=3)
    parser.add_argument("--moves", type=int, default=80)
    parser.add_argument("--branches", type=int, default=20)
    parser.add_argument(
        "--whole", type=int, default=3, help="how many of the whole runs are played; the rest is scaled"
    )
    parser.add_argument("--models", nargs="+", default=list(MODELS), choices=MODELS)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        for name in options.models:
            start(MODELS[name] | {"play.moves": 1}).finish()  # This run pays for the imports.
            for seed in range(options.seeds):
                print(f"{name}, seed {seed}:", compare(MODELS[name] | {"seed": seed}, options), flush=True)


def compare(settings: dict[str, Any], options: argparse.Namespace) -> str:
    """Returns the line for one model and seed."""
    settings = settings | {"play.moves": options.moves}
    losses = [{"network.loss": 0.01 * (k + 1)} for k in range(options.branches)]

    def branches() -> None:
        game = start(settings).advance(0.75 * options.moves)
        for loss in losses:
            game.fork(settings=loss).finish()

    whole = [seconds(lambda loss=loss: start(settings | loss).finish())[0] for loss in losses[: options.whole]]
    cpu = sum(whole) / len(whole)
    share = seconds(branches)[0] / (cpu * len(losses))
    return f"a run takes {cpu:.1f} s; branches {share:.0%} of the CPU time; move by move {stepwise(settings):.2f}"


def stepwise(settings: dict[str, Any]) -> float:
    """Divides the wall time of single moves by that of calls of ten moves. They alternate, to share any load."""
    single, long = start(settings).advance(0), start(settings).advance(0)
    totals = [0.0, 0.0]
    while not long.ended:
        totals[0] += seconds(lambda: [single.advance() for _ in range(10)])[1]
        totals[1] += seconds(lambda: long.advance(10))[1]
    return totals[0] / totals[1]


def start(settings: dict[str, Any]) -> Any:
    """Starts the game of the clinics."""
    common = {"network.compute.kind": "exponential", "play.runner": "virtual", "after_play": []}
    arguments = {"label": "diagnosis", "player": "clinic", "graph": "ring", "progress": False}
    return ng.start(pd.read_csv(PATIENTS), **arguments, settings=common | settings)


def seconds(work: Callable[[], object]) -> tuple[float, float]:
    """Returns the CPU time and the wall time of a call."""
    cpu, wall = time.process_time(), time.perf_counter()
    work()
    return time.process_time() - cpu, time.perf_counter() - wall


if __name__ == "__main__":
    main()
