"""Compares runs with two predictions: the one made before play, and a replay of the moves that were made.

The script prints a line for each experiment. It has the error predicted before play for the last quarter of the run,
the error that the replay predicts for the last half, and the measured error. `inside` is the fraction of the recorded
errors that lie within two standard deviations of the replay, and should be about 95 %.
"""

import argparse
import shlex
import time
from dataclasses import replace
from typing import Any

import numpy as np

from nashgossip.games import Game
from nashgossip.runners import play
from nashgossip.runners.evaluation.reference.prediction import simulate_run
from nashgossip.runners.experiments.building import build_game
from nashgossip.runners.experiments.files.loading import experiment_names, load_experiment
from nashgossip.runners.experiments.prepare import prepare

GRAPHS = (
    "ring 'topology.arguments={n: 10}'",
    "ring topology.generator=complete 'topology.arguments={n: 10}'",
    "ring topology.generator=scale_free 'topology.arguments={n: 10, m: 2}'",
)
CLUSTER = [
    f"{graph} model.dimension=256 play.samples=100 play.moves=100 play.runner=ray "
    f"cluster.players_per_actor={packed} play.rate={rate}"
    for graph in GRAPHS
    for packed, rate in ((1, 10), (5, 10), (5, 1000))
]
"""The runs on Ray: one and five players per actor on slow clocks, and clocks that are faster than the machine."""


def _end(replay: Any) -> float:
    """Returns the expected error over the last quarter of a run."""
    return float(np.sqrt(replay.together[-max(1, len(replay.together) // 4) :].mean()))


def compared(words: str, seed: int) -> dict[str, Any] | None:
    """Returns the predicted and measured errors of one run, or None if its game has no closed-form solution."""
    name, *settings = shlex.split(words)
    plan = load_experiment(name, settings)
    game = build_game(plan)
    if not isinstance(game, Game):
        return None
    options = prepare(plan, game=game, examined=False).options
    if plan.play.runner == "ray":  # there is no folder for checkpoints
        options["deployment"] = replace(options["deployment"], on_failure="fail")
    begun = time.perf_counter()
    foretold = simulate_run(plan.play.runner, game, options, moves=plan.play.moves)
    if foretold is None:
        return None
    foreseen = time.perf_counter() - begun
    outcome = play(game, plan.play.runner, seed=seed, moves=plan.play.moves, **options)
    replay = outcome.prediction.replay
    if replay is None or any(record.errors is None for record in outcome.trace):
        return None
    errors = np.stack([record.errors for record in outcome.trace])  # type: ignore[misc]
    times = np.array([record.time for record in outcome.trace])
    late = times >= times[-1] / 2
    known = ~np.isnan(errors) & (replay.deviations > 0)
    expected, deviation = replay.mean(late)
    measured = float(np.sqrt(np.nanmean(errors[late] ** 2, axis=1).mean()))
    inside = np.abs(errors**2 - replay.squares) < 2 * replay.deviations
    return {
        "predicted": _end(foretold.replay),
        "replayed": float(np.sqrt(expected)),
        "measured": measured,
        "ratio": measured / float(np.sqrt(expected)),
        "standard errors": (measured**2 - expected) / deviation,
        "inside": float(inside[known].mean()),
        "seconds": foreseen,
    }


def main() -> None:
    """Prints the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("experiments", nargs="*", help="names, each with its settings in quotes; all by default")
    parser.add_argument(
        "--cluster", action="store_true", help="three graphs on Ray, with one and five players per actor"
    )
    parser.add_argument("--seed", type=int, default=1)
    arguments = parser.parse_args()
    names = arguments.experiments or (CLUSTER if arguments.cluster else experiment_names())
    heads: list[str] = []
    for words in names:
        found = compared(words, arguments.seed)
        if found is None:
            print(f"| `{words}` | no closed form |", flush=True)
            continue
        if not heads:
            heads = list(found)
            print(f"| experiment | {' | '.join(heads)} |\n|{'---|' * (len(heads) + 1)}")
        cells = " | ".join("–" if found[head] is None else f"{found[head]:.3g}" for head in heads)
        print(f"| `{words}` | {cells} |", flush=True)


if __name__ == "__main__":
    main()
