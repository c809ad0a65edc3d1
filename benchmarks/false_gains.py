"""Measures how often a player is said to gain or lose although its true gain is 0, and how often a true gain is found.

    python benchmarks/false_gains.py --players 10000

Each player compares two fixed models on its own held-out rows. The CSV table gives the percentage of players with the
verdict `gained` or `lost`. The true gain is 0 in every case except the last.
"""

import argparse
from collections.abc import Callable
from functools import partial

import numpy as np
from numpy.typing import NDArray

from nashgossip.agents.metrics.gains import Gain
from nashgossip.agents.metrics.scoring.comparison import _class_gains, _likelihood_gain
from nashgossip.agents.metrics.scoring.scores import Classified

ROWS = (2, 3, 5, 7, 10, 15, 20, 30, 40, 50)

Draw = Callable[[np.random.Generator, int], Gain | None]


def likelihood(differences: Callable[[np.random.Generator, int], NDArray[np.float64]]) -> Draw:
    """Returns a sampler of gains in log-likelihood, given a sampler of the differences of the rows' log-densities."""
    return lambda rng, n: _likelihood_gain("held_out", differences(rng, n), np.zeros(n))


def guessing(metric: str, rng: np.random.Generator, n: int) -> Gain | None:
    """Returns the gain between two classifiers that independently guess one of two equally frequent classes."""
    classes = (rng.random(n) < 0.5).astype(np.int64)
    scores = rng.normal(size=(2, n))
    probabilities = 1 / (1 + np.exp(np.stack([scores, -scores], axis=2)))
    played, alone = (Classified(classes, one, one.argmax(axis=1)) for one in probabilities)
    return next((gain for gain in _class_gains("held_out", played, alone) if gain.metric == metric), None)


CASES: dict[str, Draw] = {
    "log-likelihood, normal": likelihood(lambda rng, n: rng.normal(size=n)),
    "log-likelihood, chi-squared (1)": likelihood(lambda rng, n: rng.chisquare(1, n) - 1),
    "log-likelihood, log-normal": likelihood(lambda rng, n: rng.lognormal(size=n) - np.exp(0.5)),
    "log-likelihood, rare outliers (5 %)": likelihood(
        lambda rng, n: 20 * (rng.random(n) < 0.05) + rng.normal(-1, 1, n)
    ),
    "accuracy, guessing": partial(guessing, "accuracy"),
    "AUC, guessing": partial(guessing, "auc"),
    "true gain of one standard deviation": likelihood(lambda rng, n: rng.normal(1.0, size=n)),
}


def verdict_rate(draw: Draw, rows: int, players: int) -> float:
    """Returns the fraction of players that are said to gain or lose."""
    rng = np.random.default_rng(rows)
    gains = (draw(rng, rows) for _ in range(players))
    return sum(gain is not None and gain.verdict != "unclear" for gain in gains) / players


def main() -> None:
    """Prints the table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--players", type=int, default=10_000)
    players = parser.parse_args().players
    print("case,rows,percent")
    for name, draw in CASES.items():
        for rows in ROWS:
            print(f'"{name}",{rows},{100 * verdict_rate(draw, rows, players):g}', flush=True)


if __name__ == "__main__":
    main()
