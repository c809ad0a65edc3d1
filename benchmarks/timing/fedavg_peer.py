"""Compares the accuracy and the CPU time of FedAvg in nashgossip and in fluke.

    python -m venv peer
    peer/bin/pip install torch cerberus diskcache omegaconf psutil rich scikit-learn seaborn torchmetrics
    peer/bin/pip install --no-deps fluke-fl==0.8.1
    python benchmarks/timing/fedavg_peer.py --peer-python peer/bin/python

fluke's FedAvg needs none of its other dependencies, such as torchvision and the clients of wandb and ClearML.

Ten clients hold a Dirichlet(0.5) partition of Fashion-MNIST images, from the experiment `niid-bench`. fluke gets the
same partition, test rows, CNN and initial weights. Both programs train every client in every round by SGD with a new
optimiser, weight the clients by their numbers of rows, and score the last global model. They shuffle independently.
If an epoch ends with a single row, nashgossip adds it to the previous batch, and fluke takes a step on it. Each run has
a new process with one thread.

A first check uses few rows and full batches. The order of the rows then has no effect, so both programs must reach the
same parameters up to rounding errors.

"Training" is the CPU time of all rounds without scoring. In nashgossip it includes one more local training, whose
result is not used. "Process" adds imports, scoring and the data, which nashgossip loads and splits, whereas fluke reads
prepared tensors. nashgossip also scores the untrained network, and writes no run directory here. It stores images with
their channels last, which speeds up convolutions on a CPU. `--channels-last` does the same for fluke's network.
The script needs the extra `neural`.
"""

import argparse
import os
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any
from unittest.mock import patch

import numpy as np
import torch

from nashgossip.agents.models.neural.classification.cnn import cnn
from nashgossip.agents.models.neural.classification.predictor import TorchClassifier
from nashgossip.games import Batch
from nashgossip.runners import load_experiment
from nashgossip.runners.experiments.evaluation import build_measurements
from nashgossip.runners.experiments.prepare import prepare

SHAPE, CLASSES = (1, 28, 28), 10
ONE_THREAD = dict.fromkeys(("OMP_NUM_THREADS", "OPENBLAS_NUM_THREADS", "MKL_NUM_THREADS"), "1")
ROUNDING = 1e-3
"""The largest distance between the results of the full-batch check, relative to the change that training makes."""


@dataclass(frozen=True)
class Trial:
    """The settings of one run of each program. `more` holds further settings of the experiment."""

    seed: int
    part: str
    rounds: int
    epochs: int
    batch: int = 64
    rate: float = 0.01
    more: tuple[str, ...] = ()

    @property
    def options(self) -> dict[str, float]:
        """The options of the local training."""
        return {"rate": self.rate, "momentum": 0.9, "batch": self.batch, "epochs": self.epochs}

    @property
    def settings(self) -> list[str]:
        """The overrides of the experiment `niid-bench`."""
        return [
            *("split=dirichlet", f"data.options.part={self.part}", f"seed={self.seed}", "model.personal.sample=1"),
            *(f"play.exchange={{kind: fedavg, options: {self.options}}}", "gossip={}", f"play.moves={self.rounds}"),
            *("play.measure=0", *self.more),
        ]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--peer-python", required=True, help="the interpreter of the environment with fluke-fl")
    parser.add_argument("--seeds", type=int, default=3, help="the number of seeds; 0 runs only the full-batch check")
    parser.add_argument("--rounds", type=int, default=12)
    parser.add_argument("--epochs", type=int, default=2)
    parser.add_argument(
        "--part", choices=["validation", "train"], default="validation", help="the last 10,000 training images, or all"
    )
    parser.add_argument("--channels-last", action="store_true", help="use this memory layout for fluke's network too")
    args = parser.parse_args()
    layout = torch.channels_last if args.channels_last else torch.contiguous_format

    # Unequal sizes test the clients' weights, and a second round tests that the momentum is reset.
    check = Trial(0, args.part, 2, 3, batch=200, rate=0.1, more=("data.train_rows={min: 20, max: 200}",))
    start, results = run_both(check, args.peer_python, layout)
    ours, theirs = (results[name]["parameters"] for name in ("nashgossip", "fluke"))
    gap = distance(ours, theirs) / distance(start, theirs)
    print(f"Full batches: the parameters differ by {gap:.1e} of their change in {check.rounds} rounds.", flush=True)
    if not gap < ROUNDING:
        sys.exit(f"expected less than {ROUNDING:g}; the programs do not compute the same update")

    runs = []
    for seed in range(args.seeds):
        runs.append(run_both(Trial(seed, args.part, args.rounds, args.epochs), args.peer_python, layout)[1])
        for name, result in runs[-1].items():
            line = "accuracy {accuracy:.2%}, training {training:.1f} s, process {process:.1f} s".format(**result)
            print(f"seed {seed}, {name}: {line}", flush=True)
    if len(runs) > 1:
        summarise(runs)


def run_both(trial: Trial, peer_python: str, layout: torch.memory_format) -> tuple[dict[str, Any], dict[str, Any]]:
    """Runs one program after the other, and returns the initial parameters and the result of each program."""
    task = peer_task(trial)
    task["network"].to(memory_format=layout)
    with tempfile.TemporaryDirectory() as folder:
        task_file, result_file = Path(folder, "task.pt"), Path(folder, "result.pt")
        torch.save(task, task_file)
        commands = {
            "nashgossip": [sys.executable, __file__, "--child", result_file, *trial.settings],
            # -I keeps this folder and PYTHONPATH away from fluke's imports.
            "fluke": [peer_python, "-I", Path(__file__).with_name("fedavg_fluke.py"), task_file, result_file],
        }
        results = {}
        for name, command in commands.items():
            before = os.times()
            subprocess.run(command, check=True, env=os.environ | ONE_THREAD, stdout=subprocess.DEVNULL)
            after = os.times()
            seconds = after.children_user + after.children_system - before.children_user - before.children_system
            results[name] = torch.load(result_file) | {"process": seconds}
            result_file.unlink()
    return task["network"].state_dict(), results


def peer_task(trial: Trial) -> dict[str, Any]:
    """Returns the clients' rows, the test rows, the untrained network and the options of a trial, for fluke."""
    idle = replace(trial, rounds=1, rate=0.0)  # Without training, a run ends with its initial weights.
    prepared = prepare(load_experiment("niid-bench", idle.settings), examined=False)
    *_, last = prepared.playthrough(keep_states=True)
    network, players = cnn(SHAPE, CLASSES), prepared.game.players
    network.load_state_dict(global_model(last.observed.states))
    return {
        "seed": trial.seed,
        "rounds": trial.rounds,
        "options": trial.options,
        "classes": CLASSES,
        "network": network,
        "clients": [tensors(prepared.game.specs[player].data) for player in players],
        "test": tensors(build_measurements(prepared.experiment, players).test[players[0]]),
    }


def run_nashgossip(result_file: str, *settings: str) -> None:
    """Plays the experiment, and saves its accuracy, its parameters and the CPU seconds of training."""
    prepared = prepare(load_experiment("niid-bench", list(settings)))
    classify, scoring = TorchClassifier.class_probabilities, list[float]()

    def timed(classifier: TorchClassifier, rows: Batch) -> Any:
        began = time.process_time()
        probabilities = classify(classifier, rows)
        scoring.append(time.process_time() - began)
        return probabilities

    with patch.object(TorchClassifier, "class_probabilities", timed):
        began = time.process_time()
        playthrough = prepared.playthrough(keep_states=True)
        for step in playthrough:
            states = step.observed.states
        training = time.process_time() - began - sum(scoring)
    (accuracy,) = (float(player.scores.accuracy) for player in playthrough.outcome().players if player.scores)
    torch.save({"accuracy": accuracy, "training": training, "parameters": global_model(states)}, result_file)


def summarise(runs: list[dict[str, Any]]) -> None:
    """Prints the means and standard errors over the seeds, and the paired differences of the programs."""
    print(f"\n| mean ± standard error, {len(runs)} seeds | nashgossip | fluke | difference |\n|---|---|---|---|")
    titles = {"accuracy": "accuracy (%)", "training": "training (CPU s)", "process": "process (CPU s)"}
    for key, title in titles.items():
        scale = 100 if key == "accuracy" else 1
        ours, theirs = (scale * np.array([run[name][key] for run in runs]) for name in ("nashgossip", "fluke"))
        cells = (f"{x.mean():.2f} ± {x.std(ddof=1) / len(x) ** 0.5:.2f}" for x in (ours, theirs, ours - theirs))
        print(f"| {title} | {' | '.join(cells)} |")


def global_model(states: dict[Any, Any]) -> dict[str, torch.Tensor]:
    """Returns the parameters of the first player's network. Every player holds the global model."""
    return {name: torch.tensor(values) for name, values in states[0]["exchange"]["network"]["network"].items()}


def tensors(rows: Batch) -> tuple[torch.Tensor, torch.Tensor]:
    """Returns the images, `[n, 1, 28, 28]`, and their classes, `[n]`."""
    images = torch.tensor(rows["x"], dtype=torch.float32).reshape(-1, *SHAPE)
    return images, torch.tensor(rows["label"], dtype=torch.int64)


def distance(first: dict[str, torch.Tensor], second: dict[str, torch.Tensor]) -> float:
    """Returns the Euclidean distance between the parameters of two networks."""
    return float(torch.cat([(first[name] - second[name]).flatten() for name in second]).norm())


if __name__ == "__main__":
    if sys.argv[1:2] == ["--child"]:
        run_nashgossip(*sys.argv[2:])
    else:
        main()
