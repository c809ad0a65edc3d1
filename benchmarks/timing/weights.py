"""Compares the CPU time of a move with learned and with fixed aggregation weights, records included."""

import argparse
import time

from nashgossip.runners import load_experiment
from nashgossip.runners.experiments.prepare import prepare

DIGITS = ["data.split={kind: dirichlet, options: {concentration: 5.0}}", "play.runner=rounds"]
MODELS = {
    "Gaussian, 4 statistics": ("ring", ["play.samples=200"]),
    "digits, 650 statistics": ("digits", DIGITS),
    "digits, naive Bayes": ("digits", [*DIGITS, "model={kind: naive-bayes}"]),
}


def main() -> None:
    """Prints a line for each model and graph, with the best times of two alternating runs."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--players", type=int, default=100)
    parser.add_argument("--moves", type=int, default=30)
    asked = parser.parse_args()
    graphs = {"small_world": {"n": asked.players, "k": 4, "p": 0.2}, "complete": {"n": asked.players}}
    for model, (experiment, settings) in MODELS.items():
        for graph, arguments in graphs.items():
            slow = "naive" in model and graph == "complete"
            chosen = [f"topology={{generator: {graph}, arguments: {arguments}}}", *settings]
            chosen += [f"play.moves={3 if slow else asked.moves}", "play.measure=0", "play.baseline=false"]
            times = [_round_seconds(experiment, [*chosen, f"alpha.rule={rule}"]) for rule in ("null", "learned") * 2]
            fixed, learned = (1e6 * min(times[k::2]) / asked.players for k in (0, 1))
            print(f"{model}, {graph}: fixed {fixed:.0f} µs, learned {learned:.0f} µs, ratio {learned / fixed:.1f}")


def _round_seconds(experiment: str, settings: list[str]) -> float:
    """Returns the mean CPU time of the rounds after the first."""
    steps = iter(prepare(load_experiment(experiment, settings)).playthrough())
    next(steps), next(steps)
    start, count = time.process_time(), sum(1 for _ in steps)
    return (time.process_time() - start) / count


if __name__ == "__main__":
    main()
