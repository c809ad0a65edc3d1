"""Measures whether gossip between players with different biased selections preserves their variance.

    python benchmarks/biased_selections.py gaussians    # eight Gaussian players, beside the predicted fixed point
    python benchmarks/biased_selections.py digits       # four small networks on the 8 × 8 digits

All players have the same real data, in which a feature x has mean 0 and variance 1. Player j sends a generated row with
probability exp(−(x − u_j)² / 2), where u_j is its target. If its model is N(m_j, v_j), the rows that it sends are

    N(m'_j, v'_j),  with  m'_j = (m_j + v_j u_j) / (1 + v_j)  and  v'_j = v_j / (1 + v_j).

Player i fits the moments of its real data and of these messages, with the weights α:

    m_i = Σ_j α_ij m'_j,    v_i = α_ii + Σ_j α_ij (v'_j + m'_j²) − m_i²,    where j ≠ i.

`predicted_variance` iterates these equations. Suppose that each player gives equal weight to senders with the targets d
and −d, and has the self-weight a. Then m = 0, and v = a + (1 − a) (k + k² d²) with k = v / (1 + v). For a = 0, the
stable solution is v = max(0, d² − 1), whatever the variance of the real data.

The script prints a CSV table with one row for each run. Variances are those of the players' models, before selection,
and `variance` is their mean over the players.
"""

import argparse
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import Any

import networkx as nx
import numpy as np
import pandas as pd

from nashgossip.games import Batch, Game, Gossip, MessageContext, PlayerSpec, Rows, load_dataset
from nashgossip.games.families import GaussianDiagonal
from nashgossip.runners import play
from nashgossip.topology import attach_alpha, listening_matrix

SEEDS = range(3)
SELF_WEIGHTS = (0.0, 0.1, 0.5)
HALVES = np.repeat([1.0, -1.0], 4)
GAUSSIAN_CASES = {
    "same": (nx.complete_graph(8), np.full(8, 1.5)),
    "close": (nx.complete_graph(8), 0.5 * HALVES),
    "opposite": (nx.complete_graph(8), 1.5 * HALVES),
    "ring of pairs": (nx.cycle_graph(8), np.tile([1.5, 1.5, -1.5, -1.5], 2)),
    "ring of halves": (nx.cycle_graph(8), 1.5 * HALVES),
    "alternating ring": (nx.cycle_graph(8), np.tile([1.5, -1.5], 4)),
}
DIGIT_CASES = {"none": None, "same": [1.5] * 4, "opposite": [1.5, 1.5, -1.5, -1.5]}

Feature = Callable[[Batch | Rows], np.ndarray]


def main() -> None:
    """Prints the table of one kind of data."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", choices=["gaussians", "digits"])
    rows = gaussians() if parser.parse_args().data == "gaussians" else digits()
    print(pd.DataFrame(rows).to_csv(index=False), end="")


def gaussians() -> Iterator[dict[str, Any]]:
    """Yields the measured and the predicted variance for each graph, assignment of targets and self-weight."""
    family = GaussianDiagonal((1,))
    player = partial(PlayerSpec, family, data=np.array([[-1.0], [1.0]]), samples=4000)
    for case, (edges, targets) in GAUSSIAN_CASES.items():
        for self_weight in SELF_WEIGHTS:
            graph = attach_alpha(edges, self_weight)
            specs = {i: player(gossip=selecting(lambda rows: rows["x"][:, 0], targets[i])) for i in graph}
            game = Game(graph, specs, anchored=self_weight > 0)
            fixed_point = predicted_variance(graph, targets, moves=100_000)
            for seed in SEEDS:
                generated = play(game, moves=100, seed=seed, measure=10_000).after.values()
                variances = [rows["x"].var() for rows in generated]
                yield {
                    "case": case,
                    "self_weight": self_weight,
                    "seed": seed,
                    "variance": np.mean(variances),
                    "smallest": min(variances),
                    "largest": max(variances),
                    "predicted": predicted_variance(graph, targets, moves=100),
                    "fixed_point": fixed_point,
                }


def digits() -> Iterator[dict[str, Any]]:
    """Yields the variances of networks on a ring that select by the first principal component of the images."""
    from sklearn.decomposition import PCA

    from nashgossip.agents.models.neural import FlowMatching, ModuleModel

    real = load_dataset("digits").batch
    components = PCA(1, whiten=True, random_state=0).fit(real.matrix(["x"]))
    real_variance = real["x"].var(axis=0).sum()

    def feature(rows: Batch | Rows) -> np.ndarray:
        return components.transform(rows.matrix(["x"]))[:, 0]

    graph = attach_alpha(nx.cycle_graph(4), 0.1)
    model = partial(ModuleModel, real.space, FlowMatching, label="label", warmup=150, steps=60, rate=0.003)
    for case, targets in DIGIT_CASES.items():
        gossips = [Gossip()] * 4 if targets is None else [selecting(feature, target) for target in targets]
        predicted = 1.0 if targets is None else predicted_variance(graph, targets, moves=8)
        for seed in SEEDS:
            player = partial(PlayerSpec, model=partial(model, seed=seed), data=real, samples=2000)
            game = Game(graph, {i: player(gossip=gossips[i]) for i in graph})
            generated = play(game, moves=8, seed=seed, measure=2000).after.values()
            variance = np.mean([feature(rows).var() for rows in generated])
            pixels = np.mean([rows["x"].var(axis=0).sum() for rows in generated]) / real_variance
            yield {"case": case, "seed": seed, "variance": variance, "predicted": predicted, "pixels": pixels}


def selecting(feature: Feature, target: float) -> Gossip:
    """Returns the policy of a player that prefers to send rows whose feature is near the target."""

    def send(context: MessageContext) -> Rows:
        probabilities = np.exp(-((feature(context.rows) - target) ** 2) / 2)
        return context.rows.select(context.rng.random(len(context.rows)) < probabilities)

    return Gossip(send=send)


def predicted_variance(graph: nx.DiGraph, targets: Sequence[float], moves: int) -> float:
    """Returns the mean variance of Gaussian players after some rounds with infinitely large messages."""
    listening = listening_matrix(graph)
    self_weights = 1 - listening.sum(axis=1)
    means = np.zeros(len(graph))
    variances = np.ones(len(graph))
    for _ in range(moves):
        sent_means = (means + variances * targets) / (1 + variances)
        sent_variances = variances / (1 + variances)
        means = listening @ sent_means
        variances = self_weights + listening @ (sent_variances + sent_means**2) - means**2
    return float(variances.mean())


if __name__ == "__main__":
    main()
