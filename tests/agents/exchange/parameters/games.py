"""Small games in which players exchange parameters."""

import numpy as np

from nashgossip.games import Game, Gaussian, PlayerSpec, Space, Variable
from nashgossip.games.families.composite import ClassConditional
from nashgossip.topology import attach_alpha, generate_graph

METHODS = ("d-psgd", "gossip-learning", "push-sum", "fedavg")
LABELLED = Space((Variable("c", "categorical", categories=3), Variable("x", "real", (4,))))


def gaussians(exchange, graph=None, *, attackers=(), conduct=None, **spec):
    """Player i has 10 + 10 i rows around i."""
    graph = attach_alpha(generate_graph("ring", n=6), 0.4) if graph is None else graph
    rng = np.random.default_rng(0)
    specs = {
        i: PlayerSpec(
            Gaussian((2,)),
            data=rng.normal(i, 1, (10 + 10 * i, 2)),
            exchange=exchange,
            conduct=conduct if i in attackers else None,
            **spec,
        )
        for i in graph
    }
    return Game(graph, specs)


def private_means(game):
    return np.stack([game.specs[i].private_mean() for i in game.players])


def labelled(classes, n, seed):
    rng = np.random.default_rng(seed)
    c = np.resize(classes, n)
    return LABELLED.batch({"c": c, "x": 3 * np.eye(4)[c] + rng.normal(size=(n, 4))})


def classifiers(exchange, personal="mlp", **spec):
    """Three players with one class each, who cannot classify alone."""
    graph, family = attach_alpha(generate_graph("ring", n=3), 1 / 3), ClassConditional(3, Gaussian((4,)), label="c")
    specs = {
        i: PlayerSpec(
            family,
            data=labelled([i], 20 + 10 * i, i),
            smoothing=1.0,
            personal=personal(i) if callable(personal) else personal,
            exchange=exchange,
            **spec,
        )
        for i in graph
    }
    return Game(graph, specs)
