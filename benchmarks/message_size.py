"""Plays the message sizes that `nashgossip topology --target-error` advises, and compares the error with the target."""

import argparse
import os

os.environ.setdefault("OMP_NUM_THREADS", "1")

import numpy as np

from nashgossip.games import Game
from nashgossip.runners import load_experiment
from nashgossip.runners.cli.message_advice import advise_message_size
from nashgossip.runners.evaluation.reference.prediction import predict_as_played
from nashgossip.runners.experiments.prepare import prepare

CASES = {
    "digits, rounds": ("digits", ["runner=rounds", "play.moves=80"], 0.005),
    "digits, rounds, small error": ("digits", ["runner=rounds", "play.moves=60"], 0.0015),
    "census, rounds": ("census", ["play.moves=60"], 0.005),
    "Gaussian ring, delay": ("delay", ["topology.arguments.n=10", "model.dimension=32", "model.start=data"], 0.03),
}
"""The experiment of each case, its settings and the target error."""


def ratios(source: str, settings: list[str], target: float) -> dict[str, tuple[int, float]]:
    """Returns the advised message size for each sampling, and the error of a run's last quarter over the target."""
    ready = prepare(load_experiment(source, settings), examined=False)
    assert isinstance(ready.game, Game)
    advice = advise_message_size(
        ready, predict_as_played(ready.engine, ready.game, moves=ready.plan.play.moves), target
    )
    found = {}
    for sampling in ("independent", "stratified"):
        rows = advice[sampling]["rows"]
        plan = load_experiment(source, [*settings, f"play.samples={rows}", f"gossip.sampling={sampling}"])
        steps = prepare(plan).playthrough()
        for _ in steps:
            pass
        found[sampling] = rows, steps.outcome().summary()["equilibrium_error"]["rms"] / target
    return found


def main() -> None:
    """Plays each case and prints the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", type=int, default=3)
    seeds = range(1, parser.parse_args().seeds + 1)
    print("| game | target | independent rows | error ÷ target | stratified rows | error ÷ target |")
    for name, (source, settings, target) in CASES.items():
        runs = [ratios(source, [*settings, "play.measure=0", f"seed={seed}"], target) for seed in seeds]
        cells = []
        for sampling in runs[0]:
            rows, ratio = np.transpose([run[sampling] for run in runs])
            cells += [f"{rows.mean():,.0f}", f"{ratio.mean():.3f} ± {ratio.std(ddof=1) / np.sqrt(len(ratio)):.3f}"]
        print(f"| {name} | {target} | {' | '.join(cells)} |", flush=True)


if __name__ == "__main__":
    main()
