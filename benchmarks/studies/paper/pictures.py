"""Draws the pictures of docs/results/paper.md into docs/pictures.

    python benchmarks/studies/paper/pictures.py figure-1 | figure-2 | figure-1-samples

The figures are drawn from the records in benchmarks/manual. For the samples, four games are played.
"""

import argparse
import json
from collections.abc import Sequence
from pathlib import Path

import numpy as np
import pandas as pd
import pyarrow as pa
from matplotlib.figure import Figure

from nashgossip.games import Batch
from nashgossip.runners import Study, build_game, draw_figure, load_experiment, load_study, play

ROOT = Path(__file__).parents[3]
RECORDS = {"figure-1": ["figure-1-small", "figure-1-flow-matching"], "figure-2": ["figure-2-small"]}
PANELS = {
    "figure-1": ["distances", "distances-flow-matching", "distances-mixture"],
    "figure-2": ["player-0", "player-1", "player-2", "player-3"],
}
UNLABELLED = ["method=flow-matching", "model.options.variables=[x]"]
GAMES = {
    "small HVAE, α = 0.5": ["method=hvae"],
    "mixture, α = 0.5": ["method=mixture"],
    "flow matching, α = 0.5": [*UNLABELLED, "seed=2069373513"],
    "flow matching, α = 0.2": [*UNLABELLED, "alpha.self_weight=0.2", "play.moves=14", "seed=760220672"],
}
"""The settings of the games whose samples are shown. Flow matching has the third seeds of its record."""

ROWS, COLUMNS = 3, 20


def main() -> None:
    """Draws the picture that the command line names."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("name", choices=[*PANELS, "figure-1-samples"])
    name = parser.parse_args().name
    figure = panels(_recorded_study(RECORDS[name]), PANELS[name]) if name in PANELS else samples()
    figure.savefig(ROOT / "docs" / "pictures" / f"{name}.png", dpi=110)


def panels(study: Study, names: Sequence[str]) -> Figure:
    """Draws figures of a study side by side, with a common vertical axis and one legend."""
    figure = Figure(figsize=(11, 4.6), layout="constrained")
    for name, panel in zip(names, figure.subplots(1, len(names), sharey=True), strict=True):
        draw_figure(study, name, ax=panel)
        panel.get_legend().remove()
        panel.grid(alpha=0.3)
        panel.label_outer()
    figure.legend(*figure.axes[0].get_legend_handles_labels(), loc="outside right center", frameon=False)
    return figure


def samples() -> Figure:
    """Plays `mnist-split` with each model, and draws images of each player without selecting them."""
    figure = Figure(figsize=(11, 4.8), layout="constrained")
    for (title, settings), row in zip(GAMES.items(), figure.subplots(len(GAMES), 2), strict=True):
        experiment = load_experiment("mnist-split", ["scale=small", *settings])
        game = build_game(experiment)
        outcome = play(game, "rounds", moves=experiment.play.moves, measure=2000, seed=experiment.seed)
        for player, digits in enumerate(("0–4", "5–9")):
            generated = outcome.after[player]
            assert generated is not None
            row[player].imshow(_sheet(generated, by_class="label" in generated.space), cmap="gray_r")
            row[player].set(title=f"{title}, owner of {digits}", xticks=[], yticks=[])
    return figure


def _recorded_study(names: Sequence[str]) -> Study:
    """Joins the trials of records. The first is named after the study that defines the figures."""
    files = [ROOT / "benchmarks" / "manual" / "records" / f"{name}.json" for name in names]
    trials = pd.concat(pd.DataFrame(json.loads(file.read_text("utf-8"))["trials"]) for file in files)
    return Study(files[0].parent, load_study(names[0]), len(trials), pa.Table.from_pandas(trials), curves=None)


def _sheet(generated: Batch, *, by_class: bool) -> np.ndarray:
    """Arranges the first images, or the first ones of each class, column by column."""
    images = generated["x"][: ROWS * COLUMNS]
    if by_class:
        images = np.concatenate([generated["x"][generated["label"] == k][: len(images) // 10] for k in range(10)])
    return np.hstack([np.vstack(column) for column in np.split(images, COLUMNS)])


if __name__ == "__main__":
    main()
