"""Methods of the kind that users write, at the top level of a module so that experiments and actors can name them."""

from collections import Counter, defaultdict, deque
from dataclasses import dataclass

import numpy as np

from nashgossip.games import Game, Gaussian, PlayerSpec
from nashgossip.topology import attach_alpha, generate_graph

MODULE = __name__


def ring(n=4, **settings):
    graph, rng = attach_alpha(generate_graph("ring", n=n), 0.3), np.random.default_rng(0)
    rows = {i: rng.normal(i, 1, (40, 2)) for i in graph}
    return Game(graph, {i: PlayerSpec(Gaussian((2,)), data=rows[i], samples=20, **settings) for i in graph})


class Oldest:
    def __init__(self):
        self.chosen = Counter()

    def __call__(self, context):
        peer = max(context.peers, key=lambda j: (context.ages[j], -self.chosen[j] + 3 * context.rng.random()))
        self.chosen[peer] += 1
        return peer


class Momentum:
    """Weights that depend on all earlier moves, and on random numbers."""

    def __init__(self, rate=0.1):
        self.rate, self.weights, self.recent = rate, defaultdict(float), deque(maxlen=3)

    def __call__(self, context):
        for j, received in context.messages.items():
            self.weights[j] += self.rate * (abs(received[0].batch["x"].mean()) + context.rng.random())
        self.recent.append(context.rng.random())
        return 1 + sum(self.recent), dict(self.weights)


class Calls:
    """A metric with explicit state."""

    def __init__(self):
        self._calls = {0: 0}

    def __call__(self, context):
        self._calls[0] += 1
        return self._calls[0] + context.model.generate(5, context.rng)["x"].mean()

    def state(self):
        return self._calls

    def load(self, state):
        self._calls = state


class Congestion:
    def __init__(self):
        self.load_of = {}

    def __call__(self, sender, receiver, time, rng):
        self.load_of[sender, receiver] = 0.7 * self.load_of.get((sender, receiver), 0.0) + 0.5 * rng.random()
        return 0.1 + self.load_of[sender, receiver]


@dataclass
class Fixed:
    own: float = 0.5

    def __call__(self, context):
        return self.own, dict.fromkeys(context.alpha, (1 - self.own) / 2)


def negative_at_five(context):
    return (-1.0 if (context.player, context.move) == (2, 5) else 1.0), context.alpha


def not_a_number(context):
    return float("nan")


class Unsavable:
    """A weighting rule whose state no checkpoint can hold."""

    def __init__(self):
        self.calls = bytearray(1)

    def __call__(self, context):
        self.calls[0] += 1
        return 1, {}
