"""Games of torch modules that exchange rows at every gradient step."""

import random
from functools import partial

import numpy as np
import pytest
import torch

from nashgossip.agents.models.neural import ModuleModel
from nashgossip.agents.models.seeding import global_states
from nashgossip.games import Game, PlayerSpec, Space, Variable
from nashgossip.games.embedding.features import FeatureMap
from nashgossip.runners import Cluster, Deployment, Duration, Measurements, Network, Rounds, Virtual, play
from nashgossip.topology import attach_alpha, generate_graph

from ...plain_modules import ClassMeans

pytestmark = pytest.mark.slow

SPACE = Space((Variable("c", "categorical", categories=3), Variable("x", "real", (2,))))
MOVES = 48
POISSON = Network(compute=Duration("exponential"))


class Noisy(ClassMeans):
    """It draws from the global generators of Python, NumPy and torch."""

    def loss(self, x, y):
        return super().loss(x + torch.randn_like(x) * random.random() * np.random.randn(), y)  # noqa: NPY002


def played(engine):
    """Returns the distances by the time of their record."""
    rng, graph = np.random.default_rng(0), attach_alpha(generate_graph("ring", n=3), 0.5)
    model = partial(ModuleModel, SPACE, Noisy, label="c", steps=1, batch=8, rate=0.05)
    rows = [SPACE.batch({"c": [k] * 50, "x": rng.normal(3 * k, size=(50, 2))}) for k in graph]
    game = Game(graph, {k: PlayerSpec(model=model, data=rows[k], samples=8) for k in graph})
    records = []
    play(game, engine, moves=MOVES, measurements=Measurements(0, baseline=False), on_record=records.append)
    return {record.time: record.errors.tolist() for record in records}


@pytest.mark.parametrize(
    ("often", "rarely"),
    [
        (Rounds(), Rounds(every=8)),
        (Rounds(), Rounds(every=8, workers=2)),
        (Rounds(), Virtual(mode="synchronous", every=8)),
        (Rounds(), Cluster(Deployment(players_per_actor=2), "synchronous", every=8)),
        (Virtual(network=POISSON), Virtual(network=POISSON, every=8)),
    ],
    ids=["rounds", "threads", "virtual", "ray", "asynchronous"],
)
def test_distances_depend_neither_on_the_engine_nor_on_the_records(often, rarely):
    all_records, few = played(often), played(rarely)
    assert len(few) == MOVES // 8 + 1
    assert few == {time: all_records[time] for time in few}


def test_only_recorded_moves_are_measured(monkeypatch):
    calls = []
    of_messages = FeatureMap.of_messages

    def counted(features, messages):
        calls.append(len(messages))
        return of_messages(features, messages)

    monkeypatch.setattr(FeatureMap, "of_messages", counted)
    records = len(played(Rounds(every=16)))
    assert calls == [3] * records


def test_the_callers_random_generators_are_restored():
    np.random.randn()  # noqa: NPY002 - NumPy now holds a second normal number.
    before = global_states()
    played(Rounds(every=16))
    assert global_states() == before
