"""Why exchanging data is less accurate than averaging parameters: an ablation on digits, clothes and Adult.

Digits and clothes are those of the study `baselines`, with its seeds. Adult has 8 owners of 200 rows on a complete
graph, and comes from the loader `adult`. docs/baselines.md discusses the results. The methods are:

- real rows: messages hold real rows of all players, in the proportions of the sender's equilibrium mixture.
- more rows: messages have 2,000 rows, instead of 500 for images and 330 for Adult.
- better generator: PPCA generates the images. On Adult, the sender's classifier labels real feature values.
- no repeated prior: the class prior is adaptive on digits.
- averaging: neighbours average their networks. On Adult, FedAvg trains an L2-regularised logistic regression.
- common start: all networks have the same initial weights.

The number of components and the message size were chosen on validation rows with other seeds. The networks of all seeds
are trained in one batch, which changes rounding, so the scores differ slightly from those of the study.

Some methods put real rows into messages, to show what a perfect generator would achieve. Players of the package never
do that. A run of all methods takes about an hour of one core, most of it for clothes; use `--cache` to continue one.
"""

import argparse
import json
import os
import sys
import tempfile
from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import dataclass
from functools import cache, partial
from pathlib import Path

os.environ.setdefault("OMP_NUM_THREADS", "1")
os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")

import numpy as np
import pandas as pd
import yaml
from numpy.typing import NDArray
from scipy.special import expit
from sklearn.metrics import roc_auc_score
from tables import MESSAGE, OWNED, OWNERS, adult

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

TASKS = ("digits", "clothes", "adult")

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


def real_features(trial: Trial, sender: Player) -> Batch:
    """Returns real rows with labels drawn from the sender's classifier, as if its features were generated perfectly."""
    rows = real_rows(trial, sender)
    positive = sender.streams["generate"].random(len(rows)) < sender.model.class_probabilities(rows)[:, 1]
    return rows.space.batch({**rows.arrays, trial.label: positive.astype(rows[trial.label].dtype)})


# --- the methods ------------------------------------------------------------------------------------------------------


@dataclass(frozen=True)
class Method:
    """One cell of the table.

    Arguments:
        settings: overrides of the experiment.
        message: returns the rows that a player sends in place of those of its model.
        fedavg: whether a logistic regression is trained by FedAvg in place of the game.
    """

    settings: tuple[str, ...] = ()
    message: Callable[[Trial, Player], Batch] | None = None
    fedavg: bool = False


def images(*settings: str, message: Callable[[Trial, Player], Batch] | None = None) -> dict[str, Method]:
    """Returns the same method for the two image tasks, digits and clothes."""
    return dict.fromkeys(("digits", "clothes"), Method(settings, message))


ADAPTIVE, CLASSIFIER = "model.options.class_prior=adaptive", "model.options.learns=classifier"
ALONE, AVERAGE, COMMON = "alpha.self_weight=1.0", "play.exchange=parameters", "model.options.seed=0"

METHODS: dict[str, dict[str, Method]] = {
    "alone": images(ALONE, CLASSIFIER) | {"adult": Method((ALONE, "play.moves=1"))},
    "game": dict.fromkeys(TASKS, Method()),
    "real rows": images(CLASSIFIER, message=real_rows) | {"adult": Method(("play.moves=1",), real_rows)},
    "more rows": dict.fromkeys(TASKS, Method(("play.samples=2000",))),
    "better generator": images(CLASSIFIER, "model.options.generator={kind: ppca}")
    | {"adult": Method(message=real_features)},
    "no repeated prior": {"digits": Method((ADAPTIVE,))},
    "naive Bayes": {"adult": Method(("model.kind=naive-bayes",))},
    "averaging": images(AVERAGE) | {"adult": Method(fedavg=True)},
    "averaging, no repeated prior": {"digits": Method((AVERAGE, ADAPTIVE))},
    "averaging, classifier only": images(AVERAGE, CLASSIFIER),
    "averaging, common start": {"digits": Method((AVERAGE, COMMON)), "clothes": Method((AVERAGE, COMMON, CLASSIFIER))},
}


# --- playing ----------------------------------------------------------------------------------------------------------


def measure(task: str, method: Method, replicates: Sequence[int], folder: Path) -> list[float]:
    """Returns the players' mean test accuracy, or AUC on Adult, for each replicate."""
    trials = [build(experiment(task, replicate, method.settings, folder)) for replicate in replicates]
    if method.fedavg:
        return [logistic_fedavg(trial) for trial in trials]
    play(trials, method.message)
    return [float(np.mean([score(task, trial, player) for player in trial.players.values()])) for trial in trials]


def experiment(task: str, replicate: int, settings: Sequence[str], folder: Path) -> Experiment:
    """Returns the experiment of one replicate. Its rows and their split do not depend on `settings`."""
    if task == "adult":
        content = {
            "name": task,
            "seed": replicate,
            "topology": {"generator": "complete", "arguments": {"n": OWNERS}},
            "data": {"source": "table", "file": adult_file(replicate, folder), "label": "income", "holdout": 0.0},
            "model": {"kind": "trees"},
            "play": {"runner": "rounds", "moves": 5, "samples": MESSAGE},
        }
        return parse_experiment(yaml.safe_dump(content), task, [f"data.test_share={5 / 6}", *settings])
    study = load_study("baselines", [f"seeds={replicate + 1}", f"vary.rows=[{task}]", "vary.method=[game]"])
    base = study.base()
    chosen = plan_trials(study, base)[replicate].settings
    return parse_experiment(yaml.safe_dump(base), task, [*chosen, *settings])


@cache
def adult_file(replicate: int, folder: Path) -> str:
    """Writes a sample of 9,600 rows of Adult, of which a sixth become private rows, and returns its path."""
    file = folder / f"adult-{replicate}.csv"
    rows = pd.concat(adult(Path(os.environ["NASHGOSSIP_DATA"])).split(replicate, OWNERS * OWNED))
    rows.to_csv(file, index=False, float_format="%.10g")
    return str(file)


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


def score(task: str, trial: Trial, player: Player) -> float:
    """Returns a player's accuracy on the test rows, or its AUC on Adult."""
    features = Space(tuple(variable for variable in trial.test.space if variable.name != trial.label))
    probabilities, truth = player.model.class_probabilities(trial.test.restrict(features)), trial.test[trial.label]
    return roc_auc_score(truth, probabilities[:, 1]) if task == "adult" else np.mean(probabilities.argmax(1) == truth)


def logistic_fedavg(trial: Trial, *, rounds: int = 400, steps: int = 5, rate: float = 0.5, C: float = 0.3) -> float:
    """Returns the test AUC of a logistic regression trained by FedAvg, with scikit-learn's penalty `C`."""
    owned = [player.data[0] for player in trial.players.values()]
    pooled = Batch.concatenate(owned)

    def features(rows: Batch) -> Array:
        columns = [np.ones(len(rows))]
        for variable in pooled.space:
            values, known = rows[variable.name], pooled[variable.name]
            if variable.kind != "categorical":
                columns.append((values - known.mean()) / (known.std() or 1.0))
            elif variable.name != trial.label:
                columns.append(np.eye(variable.categories)[values])
        return np.column_stack(columns)

    shards = [(features(rows), rows[trial.label]) for rows in owned]
    average = np.zeros(shards[0][0].shape[1])
    penalty = np.r_[0.0, np.full(len(average) - 1, 1 / (C * len(pooled)))]
    for _ in range(rounds):
        local = [average.copy() for _ in shards]
        for theta, (X, y) in zip(local, shards, strict=True):
            for _ in range(steps):
                theta -= rate * (X.T @ (expit(X @ theta) - y) / len(y) + penalty * theta)
        average = np.average(local, axis=0, weights=[len(rows) for rows in owned])
    return float(roc_auc_score(trial.test[trial.label], features(trial.test) @ average))


# --- the table --------------------------------------------------------------------------------------------------------


def results_of(task: str, name: str, seeds: int, folder: Path) -> Array:
    """Returns the score of each replicate, and computes those that are not in the folder yet."""
    files = [folder / f"{task}, {name}, {replicate}.json" for replicate in range(seeds)]
    if missing := [replicate for replicate, file in enumerate(files) if not file.exists()]:
        print(f"running {task}: {name}", file=sys.stderr, flush=True)
        for replicate, value in zip(missing, measure(task, METHODS[name][task], missing, folder), strict=True):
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
    if "adult" in arguments.tasks and "NASHGOSSIP_DATA" not in os.environ:
        parser.error("NASHGOSSIP_DATA is not set, expected the folder of the tables; see benchmarks/tables.py")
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
