"""Plays an experiment on words with several seeds, and prints each player's total variation with its standard error.

    python benchmarks/languages.py --seeds 0,1,2 --picture shares.png
    python benchmarks/languages.py --set play.runner=virtual --set network.compute.kind=exponential
    python benchmarks/languages.py --mixtures 12

Each seed samples new words. `noise` is the total variation that the standard errors of the language identifier would
cause if the predicted shares were exact. `other script` is measured on the second spelling of players that have two.
`--mixtures N` plays no game, but tests the identifier on N known mixtures of new words.
"""

import argparse
import itertools
from collections import defaultdict
from pathlib import Path
from typing import Any

import numpy as np

from nashgossip.games import Batch, Game, Space
from nashgossip.games.theory import total_variation
from nashgossip.runners import Experiment, Outcome, build_game, load_experiment
from nashgossip.runners.experiments.prepare import build_examiner, prepare
from nashgossip.runners.experiments.sections.data.loading import load_data
from nashgossip.runners.runs.samples import word_sheet


def main() -> None:
    """Plays all seeds, then prints the table and the generated words of the first seed."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("experiment", nargs="?", default="languages")
    parser.add_argument("--seeds", default="0,1,2")
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE", dest="settings")
    parser.add_argument("--picture", type=Path, help="predicted and measured shares as heat maps, mean over seeds")
    parser.add_argument("--mixtures", type=int, help="test the identifier on known mixtures instead")
    given = parser.parse_args()
    if given.mixtures:
        print(on_known_mixtures(load_experiment(given.experiment, given.settings), given.mixtures))
        return
    figures: dict[str, dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))
    outcomes = [played(given, seed, figures) for seed in map(int, given.seeds.split(","))]
    columns = list(dict.fromkeys(itertools.chain.from_iterable(figures.values())))
    print("| player | " + " | ".join(columns) + " |")
    print("|---|" + "---|" * len(columns))
    for player, found in figures.items():
        print(f"| {player} | " + " | ".join(shown(found.get(c, [])) for c in columns) + " |")
    below = sum(np.mean(found["total variation"]) <= 0.1 for found in figures.values())
    print(f"\n{below} of {len(figures)} players at most 0.10 in the mean; outcomes: {[o.outcome for o in outcomes]}")
    print(f"seconds of play: {[round(o.last.seconds, 1) for o in outcomes]}\n\n{word_sheet(outcomes[0])}")
    if given.picture is not None:
        draw(outcomes, given.picture)


def played(given: argparse.Namespace, seed: int, figures: Any) -> Outcome:
    """Plays one run, and appends each player's metrics to `figures`."""
    plan = load_experiment(given.experiment, [*given.settings, f"data.options.seed={seed}", f"seed={seed}"])
    ready = prepare(plan)
    game, examiner = ready.game, ready.examiner
    assert isinstance(game, Game)
    assert examiner is not None
    steps = ready.playthrough()
    for _ in steps:
        pass
    outcome = steps.outcome()
    for player in outcome.players:
        batch, found = outcome.after[player.player], figures[str(player.player)]
        assert batch is not None
        assert player.mixture is not None
        assert player.predicted_mixture is not None
        own = player.own_classes[0]
        found["own share, predicted"].append(player.predicted_mixture[own])
        found["own share, measured"].append(player.mixture[own])
        found["total variation"].append(player.total_variation)
        told = examiner.references.estimate(batch)  # type: ignore[union-attr]
        found["noise"].append(np.sqrt(2 / np.pi) * told.errors.sum() / 2)
        found["held-out"].append(player.held_out)
        for shares in other_spellings(examiner.references, batch):
            found["other script"].append(total_variation(shares, player.predicted_mixture))
    return outcome


def on_known_mixtures(plan: Experiment, number: int) -> str:
    """Reports the error of the identifier's shares on real words, and that of classifying each word separately."""
    game = build_game(plan)
    assert isinstance(game, Game)
    ear: Any = build_examiner(plan, game).references
    fresh, rng, found = load_data(plan, seed=1).batch, np.random.default_rng(0), []
    first = Space((tuple(fresh.space)[1],))
    words, labels = fresh.restrict(first), fresh["language"]
    end = (fresh.space[first.names[0]].categories or 0) - 1
    written = np.unique(labels[words[first.names[0]][:, 0] != end])
    classes = fresh.space["language"].categories or 0
    for _ in range(number):
        truth = np.zeros(classes)
        truth[written] = rng.dirichlet(np.ones(len(written)))
        counts = rng.multinomial(2000, truth)
        rows = [rng.choice(np.flatnonzero(labels == c), k, replace=False) for c, k in enumerate(counts)]
        heard = words.select(np.concatenate(rows))
        likeliest = np.bincount(ear.log_likelihoods(heard).argmax(axis=1), minlength=classes)
        shares = (ear.shares(heard), likeliest / 2000)
        found.append([total_variation(told, counts / 2000) for told in shares])
    errors = np.array(found)
    return f"total variation: likeliest shares {shown(list(errors[:, 0]))}, likeliest words {shown(list(errors[:, 1]))}"


def other_spellings(ear: Any, batch: Batch) -> list[Any]:
    """Returns the language shares estimated from each spelling other than the first."""
    return [ear.shares(batch.restrict(Space((v,)))) for v in tuple(batch.space)[1:]]


def shown(values: list[float]) -> str:
    """Formats the mean with its standard error."""
    if not values:
        return ""
    error = f" ± {np.std(values, ddof=1) / np.sqrt(len(values)):.3f}" if len(values) > 1 else ""
    return f"{np.mean(values):.3f}{error}"


def draw(outcomes: list[Outcome], path: Path) -> None:
    """Draws heat maps of the predicted shares, the measured shares and their difference, averaged over runs."""
    from matplotlib.figure import Figure

    names = [str(p.player) for p in outcomes[0].players]
    predicted = np.mean([[p.predicted_mixture for p in o.players] for o in outcomes], axis=0)
    measured = np.mean([[p.mixture for p in o.players] for o in outcomes], axis=0)
    figure = Figure(figsize=(15, 5), layout="constrained")
    panels = figure.subplots(1, 3)
    most = float(max(predicted.max(), measured.max()))
    parts = (
        (predicted, "predicted (influence matrix)", {"cmap": "viridis", "vmin": 0, "vmax": 100 * most}, 0),
        (measured, "measured on generated words", {"cmap": "viridis", "vmin": 0, "vmax": 100 * most}, 0),
        (measured - predicted, "measured − predicted", {"cmap": "RdBu_r", "vmin": -5, "vmax": 5}, 1),
    )
    for panel, (shares, title, how, digits) in zip(panels, parts, strict=True):
        image = panel.imshow(100 * shares, **how)
        for i, j in itertools.product(range(len(names)), repeat=2):
            if abs(shares[i, j]) >= 0.005:
                ink = "white" if not digits and shares[i, j] < 0.6 * most else "black"
                text = f"{100 * shares[i, j]:.{digits}f}"
                panel.text(j, i, text, ha="center", va="center", fontsize=6.5, color=ink)
        panel.set_xticks(range(len(names)), names)
        panel.set_yticks(range(len(names)), names)
        panel.set(title=title, xlabel="language of the words", ylabel="player")
        figure.colorbar(image, ax=panel, shrink=0.8, label="percentage points" if digits else "share of the words (%)")
    figure.savefig(path, dpi=110)


if __name__ == "__main__":
    main()
