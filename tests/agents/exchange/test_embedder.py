"""Embeddings that are computed together equal those that are computed alone, to the bit."""

import numpy as np
import pytest

from nashgossip.agents.exchange.embedder import Embedder, embed_together
from nashgossip.games import PlayerSpec, Space, Variable
from nashgossip.games.embedding.features import FeatureMap
from nashgossip.games.messages.balanced import ClassWeights

X = Variable("x", "real", (5,))
CLASS = Variable("c", "categorical", categories=2)
FEATURES = FeatureMap(Space((X, CLASS)), {"x": np.ones(5)}, "c")
SPACES = [Space((X, CLASS)), Space((X, CLASS)), Space((X, CLASS, Variable("other", "real")))]
LENGTHS = [1, 2, 7, 32, 150, 1100]


class Independent:
    def __init__(self, space):
        self.space = space

    def generate(self, n, rng):
        values = {"x": rng.normal(size=(n, 5)), "c": np.arange(n) * 2 // n, "other": np.zeros(n)}
        return self.space.batch({name: values[name] for name in self.space.names})

    def learn(self, sources, rng): ...

    def state(self): ...

    def load(self, state): ...


class Dependent(Independent):
    subsampling_variance = 0.01

    def variance_of_mean(self, n, *, by_class):
        return 1.5


def after_moves(k, moves):
    """Returns the embedder of the k-th player. Players differ in all that decides how their rows are embedded."""
    rng = np.random.default_rng(k)
    space = SPACES[rng.integers(len(SPACES))]
    model = Dependent(space) if rng.random() < 0.3 else Independent(space)
    length = int(rng.choice(LENGTHS))
    weights = ClassWeights("c", np.array([0.9, 0.1])) if length > 2 and rng.random() < 0.2 else None
    embedder = Embedder(FEATURES, model, PlayerSpec(model=lambda: model, space=space, samples=length))
    embedder.rows_were_changed = rng.random() < 0.2
    for move in range(moves):
        embedder.update(move, [], lambda _: (model.generate(length, rng), weights))
    return embedder


@pytest.mark.parametrize("moves", [0, 1, 3])
def test_players_that_are_embedded_together_get_their_own_embeddings(moves, monkeypatch):
    expected = [after_moves(k, moves).state() for k in range(200)]
    embedders = [after_moves(k, moves) for k in range(200)]
    embed_together([*embedders, None])
    monkeypatch.delattr(FeatureMap, "of_messages")  # Nothing is left to compute.
    for embedder, alone in zip(embedders, expected, strict=True):
        np.testing.assert_array_equal(embedder.newest, alone["newest"], strict=True)


@pytest.mark.parametrize("length", LENGTHS)
def test_statistics_of_several_messages_equal_those_of_each(length):
    rng = np.random.default_rng(0)
    messages = [(Independent(SPACES[0]).generate(length, rng), None) for _ in range(15)]
    messages.append((SPACES[0].batch({"x": np.full((length, 5), 1e30), "c": [0] * length}), None))
    expected = [np.hstack(FEATURES.of_message(*message)) for message in messages]
    np.testing.assert_array_equal(np.column_stack(FEATURES.of_messages(messages)), expected)
