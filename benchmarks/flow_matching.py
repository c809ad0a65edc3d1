"""Compares `flow-matching` with the default mixture: accuracy, distance, CPU time, and the leak of the last messages.

    python benchmarks/flow_matching.py [--seeds 3]

Four players on a ring own 1,000 images each, which are sorted by class, and make five moves. Both generators get the
default predictor. The leak is the AUC of the strongest attack of a full audit, without shadow games.
"""

import argparse
import tempfile
import time
from itertools import product

import numpy as np

import nashgossip as ng
from nashgossip.games import load_dataset
from nashgossip.runners import audit_run

PLAYERS, ROWS = 4, 1000
SETTINGS = {
    "alpha.self_weight": 0.3,
    "gossip": {"balanced": False, "encoding": "plain"},
    "play": {"runner": "rounds", "moves": 5, "samples": 2000, "baseline": False},
    "model.personal.kind": "ensemble",
    "audit.batches": 1,
    "after_play": [],
}


def sites(name: str, seed: int) -> dict[str, np.ndarray]:
    """Returns images, their classes, and their sites."""
    data, rng = load_dataset(name, part="train"), np.random.default_rng(seed)
    rows = rng.permutation(len(data))[: PLAYERS * ROWS]
    rows = rows[np.argsort(data.labels[rows], kind="stable")]
    return {"x": data.batch["x"][rows], "y": data.labels[rows], "site": np.arange(len(rows)) // ROWS}


def measure(name: str, kind: str, seed: int) -> str:
    """Plays and audits one game, and returns its cells of the table."""
    settings = {**SETTINGS, "model.kind": kind, "seed": seed}
    with tempfile.TemporaryDirectory() as folder:
        began = time.process_time()
        run = ng.run_data(sites(name, seed), label="y", player="site", graph="ring", settings=settings, out=folder)
        seconds = time.process_time() - began
        last = run.frame().iloc[-1]
        findings = audit_run(run, shadows=0).together
        attacks = [one for finding in findings for one in finding.attacks.values() if one is not None]
        cells = [run.summary["accuracy"]["mean"], last["error_rms"], last["predicted_error_rms"]]
    return ",".join(f"{value:.4g}" for value in [*cells, max(attack.auc for attack in attacks), seconds])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seeds", type=int, default=3)
    seeds = range(parser.parse_args().seeds)
    print("data,kind,seed,accuracy,distance,predicted,leak,cpu_seconds")
    for name, kind, seed in product(("mnist", "fashion-mnist"), ("default", "flow-matching"), seeds):
        print(f"{name},{kind},{seed},{measure(name, kind, seed)}", flush=True)


if __name__ == "__main__":
    main()
