"""Plays the private rows of two built-in experiments through `run_data`, without settings, beside these experiments.

    python benchmarks/modalities.py [--seeds 3] [EXPERIMENT ...]

Both games are scored on the test rows of the experiment, at the last player, which has no labels. `run_data` gets the
experiment's graph without its weights, and keeps a fifth of the rows for its own tests.
"""

import argparse
import tempfile

import networkx as nx
import numpy as np

import nashgossip as ng
from nashgossip.runners import load_experiment
from nashgossip.runners.experiments.prepare import prepare

EXPERIMENTS = {
    "six-views": {},
    "speech-and-images": {"play.runner": "virtual", "data.where": "driver", "play.rate": None},
}
"""The settings with which each experiment plays in this process."""


def accuracies(name: str, seed: int, folder: str) -> tuple[float, float]:
    """Returns the accuracy of the last player in the experiment, and in `run_data`."""
    settings = {**EXPERIMENTS[name], "seed": seed}
    built_in = ng.run_experiment(name, settings, out=f"{folder}/built-in", progress=False)
    ready = prepare(load_experiment(name, settings))
    sites = {site: dict(spec.data.arrays) for site, spec in ready.game.specs.items()}
    run = ng.run_data(
        sites,
        label="label",
        graph=nx.path_graph(list(sites)),
        settings={"seed": seed},
        out=f"{folder}/own",
        progress=False,
    )
    last = list(sites)[-1]
    test = ready.measurements.test_of(last)
    predicted = ng.predict(run, {variable: test[variable] for variable in sites[last]}, player=last)
    probabilities = predicted.to_numpy()[:, -test.space["label"].categories :].astype(float)
    return built_in.players[-1]["accuracy"], float(np.mean(probabilities.argmax(axis=1) == test["label"]))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("experiments", nargs="*", default=list(EXPERIMENTS))
    parser.add_argument("--seeds", type=int, default=3)
    arguments = parser.parse_args()
    print("experiment,seed,built_in,run_data")
    for name in arguments.experiments:
        for seed in range(arguments.seeds):
            with tempfile.TemporaryDirectory() as folder:
                built_in, own = accuracies(name, seed, folder)
            print(f"{name},{seed},{built_in:.4f},{own:.4f}", flush=True)


if __name__ == "__main__":
    main()
