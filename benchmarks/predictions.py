"""Holds runs against their predictions: before play, and by a replay of the moves that were made.

Prints a line for each experiment: the error foretold before play for the last quarter of the run, the one that the
replay expects over the last half, the measured one, and the share of single moves within two standard deviations of
what the replay expects of them (about 95 %).
"""

import argparse
import shlex
import time
from dataclasses import replace
from typing import Any

import numpy as np

from nashgossip.games import Game
from nashgossip.runners import play
from nashgossip.runners.evaluation.prediction import simulate_run
from nashgossip.runners.experiments.building import build_game
from nashgossip.runners.experiments.loading import experiment_names, load_experiment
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
"""A player an actor, and five, on slow clocks; and clocks that are faster than the machine."""


def _end(replay: Any) -> float:
    """Error expected over the last quarter."""
    return float(np.sqrt(replay.together[-max(1, len(replay.together) // 4) :].mean()))


def compared(words: str, seed: int) -> dict[str, Any] | None:
    """Figures of one run; None where its game has no closed form."""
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
        "foretold": _end(foretold.replay),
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
    parser.add_argument("--cluster", action="store_true", help="three graphs on Ray, a player an actor and five")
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
