"""Collapse over time with independent and with stratified messages, measured and predicted.

Five players on a ring start from the same rows, have no real data, and send 20 rows per message. The script prints the
fraction of each metric that is left after the last round, with its standard error over runs.
"""

import argparse
import os
from typing import NamedTuple

os.environ.setdefault("OMP_NUM_THREADS", "1")

import numpy as np
from numpy.typing import NDArray

from nashgossip.games import Game, PlayerSpec
from nashgossip.games.data.sets.bundled import load_zipf
from nashgossip.games.families.registry import family_for, synthetic_family
from nashgossip.games.gossip import Gossip
from nashgossip.games.theory.collapse import predict_collapse
from nashgossip.games.theory.volume import log_volume, predict_log_volume
from nashgossip.runners import rounds
from nashgossip.runners.evaluation.pictures import COLOURS, Picture
from nashgossip.topology import attach_alpha, generate_graph

PLAYERS, SAMPLES, ROUNDS, EVERY = 5, 20, 200, 20
TIMES = np.arange(0, ROUNDS + 1, EVERY)
SAMPLINGS = ("independent", "stratified")

CASES = {  # title: family, dimension, runs, and the metric that is shown beside the variance
    "200 bits": ("bernoulli", 200, 4, None),
    "40 categories": ("categorical", 40, 20, "categories"),
    "200 Gaussian values": ("gaussian-diagonal", 200, 4, "volume"),
    "4 values, full covariance": ("gaussian-full", 4, 20, "volume"),
}


class Curve(NamedTuple):
    """The share of a metric that is left at `TIMES`, with its standard error and its prediction, which may be NaN."""

    mean: NDArray[np.float64]
    error: NDArray[np.float64]
    predicted: NDArray[np.float64]


def game_of(name: str, dimension: int, sampling: str) -> Game:
    """Returns the game without real data for one exponential family."""
    if name == "categorical":
        data = load_zipf(words=dimension).batch
        family = family_for(name, data.space)
    else:
        family = synthetic_family(name, dimension)
        data = family.sample(family.reference, 1000, np.random.default_rng(0))
    graph = attach_alpha(generate_graph("ring", n=PLAYERS), 0.0)
    spec = PlayerSpec(family=family, data=data, samples=SAMPLES, gossip=Gossip(sampling=sampling))
    return Game(graph, dict.fromkeys(graph, spec), anchored=False)


def curves_of(game: Game, runs: int, second: str | None) -> dict[str, Curve]:
    """Plays the game, and returns the curves of the variance and of a second metric."""
    family, predicted = game.specs[0].family, predict_collapse(game, ROUNDS)
    means = np.array([[r.means for r in rounds(game, seed=seed, moves=ROUNDS, every=EVERY)] for seed in range(runs)])
    expected = predicted.variance[TIMES].mean(axis=1)
    variance = family.variance(means)[..., : predicted.level.shape[1]].mean(axis=(2, 3))
    curves = {"variance": Curve(*summary(variance / expected[0]), expected / expected[0])}
    if second == "categories":
        limit = np.nan if predicted.survival is None else predicted.survival.mean()
        curves[second] = Curve(*summary((means > 1e-9).mean(axis=(2, 3))), np.full(len(TIMES), limit))
    elif second == "volume":
        expected = np.array([predict_log_volume(game, time).mean() for time in TIMES])
        mean, error = summary(log_volume(family, means).mean(axis=2) - expected[0])
        curves[second] = Curve(np.exp(mean), np.exp(mean) * error, np.exp(expected - expected[0]))
    return curves


def summary(values: NDArray[np.float64]) -> tuple[NDArray[np.float64], NDArray[np.float64]]:
    """Returns the mean over runs and its standard error."""
    return values.mean(axis=0), values.std(axis=0, ddof=1) / np.sqrt(len(values))


def main() -> None:
    """Prints a line for each metric, and draws the curves."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--picture", help="file to draw the curves into")
    asked = parser.parse_args()
    figure = Picture(figsize=(10.0, 3.9), layout="constrained")
    panels = figure.subplots(1, len(CASES), sharey=True)
    print(f"{'model':27s}{'sampling':13s}{'metric':12s}{'measured':>20s}{'predicted':>11s}")
    for panel, (title, (name, dimension, runs, second)) in zip(panels, CASES.items(), strict=True):
        for colour, sampling in zip(COLOURS, SAMPLINGS, strict=False):
            for metric, curve in curves_of(game_of(name, dimension, sampling), runs, second).items():
                measured = f"{curve.mean[-1]:.3g} ± {curve.error[-1]:.1g}"
                print(f"{title:27s}{sampling:13s}{metric:12s}{measured:>20s}{curve.predicted[-1]:11.3g}", flush=True)
                line, mark, face = ("-", "o", colour) if metric == "variance" else ("--", "s", "white")
                style = {"color": colour, "markerfacecolor": face, "markersize": 4, "linewidth": 1}
                panel.errorbar(TIMES, curve.mean, curve.error, fmt=mark, label=f"{metric}, {sampling}", **style)
                panel.plot(TIMES, curve.predicted, line, color=colour, linewidth=1.2)
        panel.set(title=title, xlabel="rounds", ylim=(-0.03, 1.6))
        panel.grid(linewidth=0.4, alpha=0.6)
        panel.spines[["top", "right"]].set_visible(False)
        panel.legend(fontsize=8, loc="upper center", bbox_to_anchor=(0.5, -0.22), frameon=False)
    panels[0].set(ylabel="share that is left")
    if asked.picture:
        figure.savefig(asked.picture, dpi=130)


if __name__ == "__main__":
    main()
