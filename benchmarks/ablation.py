"""Why exchanging data is less accurate than averaging parameters: an ablation on digits and clothes.

Digits and clothes are those of the study `baselines`, with its seeds.
docs/baselines.md discusses the results. The methods are:

- real rows: messages hold real rows of all players, in the proportions of the sender's equilibrium mixture.
- more rows: messages have 2,000 rows, instead of 500.
- better generator: PPCA generates the images.
- averaging: neighbours average their networks.
- common start: all networks have the same initial weights.

The number of components and the message size were chosen on validation rows with other seeds. The networks of all seeds
are trained in one batch, which changes rounding, so the scores differ slightly from those of the study.

One method puts real rows into messages, to show what a perfect generator would achieve.
A run of all methods takes up to an hour of one core, most of it for clothes; use `--cache` to continue one.
"""

import argparse
import json
import os
import sys
import tempfile
from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path

os.environ.setdefault("OMP_NUM_THREADS", "1")
os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")

import numpy as np
import yaml
from numpy.typing import NDArray

from nashgossip.agents import Message, Player, blueprints
from nashgossip.agents.deferred_calls import run_batched
from nashgossip.agents.models import allocate
from nashgossip.games import Batch, Game, Space
from nashgossip.runners import Experiment
from nashgossip.runners.experiments.building import build_game
from nashgossip.runners.experiments.files.loading import parse_experiment
from nashgossip.runners.experiments.prepare import build_measurements
from nashgossip.runners.studies.study import load_study
from nashgossip.runners.studies.trials import plan_trials
from nashgossip.topology import influence

TASKS = ("digits", "clothes")

Array = NDArray[np.float64]


@dataclass(frozen=True, eq=False)
class Trial:
    """One game with its players and test rows."""

    plan: Experiment
    game: Game
    players: dict[Hashable, Player]
    test: Batch
    label: str


# --- what replaces a player's message ---------------------------------------------------------------------------------


def real_rows(trial: Trial, sender: Player) -> Batch:
    """Draws real rows of all owners, in the proportions in which the sender models them at equilibrium."""
    rng, shares = sender.streams["generate"], influence(trial.game.graph, listeners=[sender.name])[0]
    owned = [player.data[0] for player in trial.players.values()]
    counts = allocate(list(shares / shares.sum()), sender.spec.samples, rng)
    picks = [np.resize(rng.permutation(len(rows)), count) for rows, count in zip(owned, counts, strict=True)]
    return Batch.concatenate([rows.select(pick) for rows, pick in zip(owned, picks, strict=True)])


# --- the methods ------------------------------------------------------------------------------------------------------


@dataclass(frozen=True)
class Method:
    """One cell of the table.

    Arguments:
        settings: overrides of the experiment.
        message: returns the rows that a player sends in place of those of its model.
    """

    settings: tuple[str, ...] = ()
    message: Callable[[Trial, Player], Batch] | None = None


def images(*settings: str, message: Callable[[Trial, Player], Batch] | None = None) -> dict[str, Method]:
    """Returns the same method for the two image tasks, digits and clothes."""
    return dict.fromkeys(("digits", "clothes"), Method(settings, message))


CLASSIFIER = "model.options.learns=classifier"
ALONE, AVERAGE, COMMON = "alpha.self_weight=1.0", "play.exchange=parameters", "model.options.seed=0"

METHODS: dict[str, dict[str, Method]] = {
    "alone": images(ALONE, CLASSIFIER),
    "game": images(),
    "real rows": images(CLASSIFIER, message=real_rows),
    "more rows": images("play.samples=2000"),
    "better generator": images(CLASSIFIER, "model.options.generator={kind: ppca}"),
    "averaging": images(AVERAGE),
    "averaging, common start": {"digits": Method((AVERAGE, COMMON)), "clothes": Method((AVERAGE, COMMON, CLASSIFIER))},
}


# --- playing ----------------------------------------------------------------------------------------------------------


def measure(task: str, method: Method, replicates: Sequence[int]) -> list[float]:
    """Returns the players' mean test accuracy for each replicate."""
    trials = [build(experiment(task, replicate, method.settings)) for replicate in replicates]
    play(trials, method.message)
    return [float(np.mean([score(trial, player) for player in trial.players.values()])) for trial in trials]


def experiment(task: str, replicate: int, settings: Sequence[str]) -> Experiment:
    """Returns the experiment of one replicate. Its rows and their split do not depend on `settings`."""
    study = load_study("baselines", [f"seeds={replicate + 1}", f"vary.rows=[{task}]", "vary.method=[game]"])
    base = study.base()
    chosen = plan_trials(study, base)[replicate].settings
    return parse_experiment(yaml.safe_dump(base), task, [*chosen, *settings])


def build(plan: Experiment) -> Trial:
    """Builds the players and the test rows of an experiment."""
    game = build_game(plan)
    players = {blueprint.name: blueprint.build() for blueprint in blueprints(game, plan.seed)}
    measurements = build_measurements(plan, game.players)
    return Trial(plan, game, players, measurements.test[game.players[0]], measurements.label)


def play(trials: Sequence[Trial], message: Callable[[Trial, Player], Batch] | None) -> None:
    """Plays synchronous rounds. All trials move together, so that their networks are trained in one batch."""
    moves = trials[0].plan.play.moves
    everyone = {(k, name): player for k, trial in enumerate(trials) for name, player in trial.players.items()}
    for number in range(moves + 1):
        together({key: partial(player.learn, number) for key, player in everyone.items()})
        if message is None:
            published = together({key: partial(player.publish, number) for key, player in everyone.items()})
            sent = [(k, *pair) for (k, _), move in published.items() for pair in move.messages.items()]
        else:
            rows = {(k, name): message(trials[k], player) for (k, name), player in everyone.items()}
            sent = [
                (k, name, Message.of(rows[k, sender].restrict(edge.space), sender=sender, sequence=number))
                for (k, name), player in everyone.items()
                for sender, edge in player.neighbours.items()
            ]
        for k, listener, one in sent:
            if reason := everyone[k, listener].receive(one):
                raise RuntimeError(f"player {listener} rejected a message because of its {reason}")


def together(calls: Mapping[Hashable, Callable[[], object]]) -> dict:
    """Makes one call for each player, and raises the first failure."""
    results = run_batched(calls)
    for result in results.values():
        if isinstance(result, Exception):
            raise result
    return results


def score(trial: Trial, player: Player) -> float:
    """Returns a player's accuracy on the test rows."""
    features = Space(tuple(variable for variable in trial.test.space if variable.name != trial.label))
    probabilities, truth = player.model.class_probabilities(trial.test.restrict(features)), trial.test[trial.label]
    return np.mean(probabilities.argmax(1) == truth)


# --- the table --------------------------------------------------------------------------------------------------------


def results_of(task: str, name: str, seeds: int, folder: Path) -> Array:
    """Returns the score of each replicate, and computes those that are not in the folder yet."""
    files = [folder / f"{task}, {name}, {replicate}.json" for replicate in range(seeds)]
    if missing := [replicate for replicate, file in enumerate(files) if not file.exists()]:
        print(f"running {task}: {name}", file=sys.stderr, flush=True)
        for replicate, value in zip(missing, measure(task, METHODS[name][task], missing), strict=True):
            files[replicate].write_text(json.dumps(value))
    return np.array([json.loads(file.read_text()) for file in files])


def print_table(results: Mapping[str, Mapping[str, Array]]) -> None:
    """Prints each mean with its gap to `averaging`, and then the gaps to each task's best way of averaging."""
    print(f"| method | {' | '.join(f'{task} | gap' for task in results)} |\n" + "|---" * (2 * len(results) + 1) + "|")
    for name in METHODS:
        cells = []
        for scores in results.values():
            compared = name != "averaging" and {name, "averaging"} <= scores.keys()
            cells.append(f"{scores[name].mean():.3f}" if name in scores else "")
            cells.append(gap(scores["averaging"], scores[name]) if compared else "")
        if any(cells):
            print(f"| {name} | {' | '.join(cells)} |")
    for task, scores in results.items():
        means = {name: values.mean() for name, values in scores.items() if name.startswith("averaging")}
        if (best := max(means, key=means.__getitem__, default="averaging")) != "averaging":
            gaps = [f"{name} {gap(scores[best], values)}" for name, values in scores.items() if name not in means]
            print(f"\nGaps on {task} to '{best}': {'; '.join(gaps)}")


def gap(baseline: Array, scores: Array) -> str:
    """Formats the mean difference of paired seeds with its standard error."""
    gaps = baseline - scores
    return f"{gaps.mean():.3f} ± {gaps.std(ddof=1) / np.sqrt(len(gaps)):.3f}".replace("-", "−")


def main() -> None:
    """Prints the ablation table in Markdown."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--tasks", nargs="+", default=TASKS, choices=TASKS)
    parser.add_argument("--methods", nargs="+", default=list(METHODS), choices=list(METHODS), metavar="METHOD")
    parser.add_argument("--seeds", type=int, default=5)
    parser.add_argument(
        "--cache", type=Path, help="a folder that keeps finished runs; empty it after changing the code"
    )
    arguments = parser.parse_args()
    if arguments.seeds < 2:
        parser.error(f"--seeds is {arguments.seeds}, expected at least 2 for a standard error")
    with tempfile.TemporaryDirectory() as temporary:
        folder = arguments.cache or Path(temporary)
        folder.mkdir(parents=True, exist_ok=True)
        results = {
            task: {
                name: results_of(task, name, arguments.seeds, folder)
                for name in arguments.methods
                if task in METHODS[name]
            }
            for task in arguments.tasks
        }
    print_table(results)


if __name__ == "__main__":
    main()
