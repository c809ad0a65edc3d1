"""Large modules that run in parallel threads give the results of separate calls to the bit."""

import random
import threading
from functools import partial

import numpy as np
import pytest
import torch
from torch import nn

from nashgossip.agents import ModelError, Source
from nashgossip.agents.activity import busy_players
from nashgossip.agents.deferred_calls import call_model, run_batched
from nashgossip.agents.models.neural import ModuleModel
from nashgossip.agents.models.neural.modules import instance, side_by_side
from nashgossip.agents.models.protocol import Request

from ..contract.test_stacks import SPACE, move, together
from ..contract.ways import SIZE, WAYS, Plain

PLAYERS = 10


@pytest.fixture(autouse=True)
def all_modules_are_large(monkeypatch):
    monkeypatch.setattr(instance, "_MOST_STACKED_WEIGHTS", 0)
    monkeypatch.setattr(side_by_side, "parallel_calls", lambda device: 2)


def group(module, **options):
    options |= {"steps": 2, "batch": 8, "rate": 0.3, "tries": False, "device": "cpu"}
    return [ModuleModel(SPACE, module, seed=k, **options) for k in range(PLAYERS)]


def assert_as_alone(models, alone):
    for number in range(3):
        expected = [move(model, k, number)["x"] for k, model in enumerate(alone)]
        assert np.array_equal(together(models, number), expected)
    assert [one.recorded_loss_curve() for one in models] == [one.recorded_loss_curve() for one in alone]


@pytest.mark.slow_after(4)
@pytest.mark.parametrize("name", sorted(WAYS, key=lambda name: name not in ("Plain", "TossesCoins")))
def test_a_group_sends_what_each_player_sends_alone(name):
    assert_as_alone(group(WAYS[name].module), group(WAYS[name].module))


SEEN = []


class NotesItsThread(Plain):
    def decode(self, z):
        SEEN.append((self.training, threading.current_thread() is threading.main_thread(), busy_players()))
        return self.decoder(z)


@pytest.mark.parametrize("stacked", [True, False])
def test_later_calls_run_in_threads_unless_the_option_forbids_it(stacked):
    models = group(NotesItsThread, stacked=stacked)
    together(models, 0)
    SEEN.clear()
    together(models, 1)
    assert {seen[:2] for seen in SEEN} == {(True, not stacked), (False, not stacked)}
    assert {player for *_, busy in SEEN for player in busy} == set(range(PLAYERS))


class SometimesTossesCoins(Plain):
    """Its first step is no exception."""

    def loss(self, x):
        has_learned = self.decoder.bias.abs().max() > 0.6
        return super().loss(x * random.random() if has_learned else x)


def test_a_late_use_of_a_global_generator_is_undone():
    models = group(SometimesTossesCoins)
    for model in (*models, *(alone := group(SometimesTossesCoins))):
        nn.init.constant_(model.network.decoder.bias, 0.59)
    assert_as_alone(models, alone)
    assert models[0].kind is None


def test_a_failure_is_that_of_one_player():
    models = group(Plain)
    together(models, 0)
    nn.init.constant_(models[3].network.encoder.weight, torch.inf)
    sources = [Source(SPACE.batch({"x": np.eye(SIZE)}), 1.0)]
    requests = [Request(k, 1, one, "learn", sources, np.random.default_rng(k)) for k, one in enumerate(models)]
    results = run_batched({one.player: partial(call_model, one) for one in requests})
    assert [k for k, result in results.items() if isinstance(result, ModelError)] == [3]
    assert "LossError" in str(results[3])
