"""A `TorchModel` stores and restores what training changes beside its trainable parameters."""

import copy
import math
from collections import deque
from types import SimpleNamespace
from typing import NamedTuple

import numpy as np
import pytest
import torch
from sklearn.preprocessing import StandardScaler
from torch import nn
from torch.distributions import Normal

from nashgossip.agents import Source
from nashgossip.agents.models.neural import ArchitectureError, LossError
from nashgossip.games import Space, Variable
from nashgossip.runners.storage.checkpoints import CheckpointStore

from ..ordinary_code import AVERAGING, AverageBeside, Shift, field

PAIR = Space((Variable("x", "real", (2,)),))


def learn(model, value=3.0):
    model.learn([Source(PAIR.batch({"x": np.full((9, 2), value)}), 1.0, own=True)], np.random.default_rng(0))
    return model


def sample(model):
    return model.generate(5, np.random.default_rng(0))


class Remembering(Shift):
    def __init__(self, space):
        super().__init__(space, steps=2)
        self.mean, self.calls, self.history, self.range = None, 0, [], (0.0, 0.0)
        self.counts, self.constant = np.zeros(2), torch.ones(3)

    def make(self):
        made = nn.ModuleDict({"field": field(), "backbone": field().requires_grad_(False)})
        made.register_buffer("late", None)
        made.register_buffer("unsaved", torch.zeros(()), persistent=False)
        return made

    def before_step(self, x):
        self.mean, self.range, self.lowest = x.mean(0), (float(x.min()), math.inf), x.numpy().min()
        self.calls += 1
        self.counts += 1
        self.history.append(len(x))
        self.network.late = x[0].clone()
        self.network.unsaved += 1


def test_changed_attributes_are_restored_and_constant_ones_are_not_stored(tmp_path):
    store, model = CheckpointStore(tmp_path, "model"), Remembering(PAIR)
    store.save(learn(Remembering(PAIR)).state(), 0)
    state = store.load(0)
    model.load(state)
    assert (model.calls, model.history, model.range, model.lowest) == (2, [20, 20], (3.0, math.inf), 3.0)
    assert model.mean.tolist() == model.network.late.tolist() == [3.0, 3.0]
    assert (model.counts.tolist(), float(model.network.unsaved)) == ([2.0, 2.0], 2.0)
    stored = {*state["module"], *(".".join(change["path"]) for change in state["attributes"])}
    assert not [name for name in stored if "backbone" in name or "constant" in name]


@pytest.mark.parametrize("make", AVERAGING)
def test_an_earlier_state_undoes_later_changes(make):
    model = make(PAIR, steps=2)
    untrained = model.state()
    learn(model).load(untrained)
    assert sample(model) == sample(make(PAIR))


@pytest.mark.parametrize("make", AVERAGING)
def test_a_failed_call_leaves_the_average_unchanged(make):
    model = make(PAIR, steps=3)
    for _ in range(2):
        before = sample(model)
        with pytest.raises(LossError):
            learn(model, 1e38)
        assert sample(model) == before
        learn(model)


@pytest.mark.parametrize("make", AVERAGING)
def test_training_anew_starts_from_the_initial_average(make):
    once, twice = (make(PAIR, steps=2, anew=True) for _ in range(2))
    assert sample(learn(learn(twice, -5.0))) == sample(learn(once))


def test_a_copy_of_a_model_has_attributes_of_its_own():
    model = AverageBeside(PAIR, steps=2)
    untrained, trained = model.state(), sample(learn(model))
    other = copy.deepcopy(model)
    other.load(untrained)
    assert sample(model) == trained != sample(other) == sample(AverageBeside(PAIR))


def test_a_module_that_training_creates_is_refused():
    class Late(Shift):
        def before_step(self, x):
            self.average = copy.deepcopy(self.network)

    with pytest.raises(ValueError, match="attribute average"):
        learn(Late(PAIR, steps=1)).state()


class Statistics(NamedTuple):
    mean: torch.Tensor
    count: int


class Varied(Shift):
    """Keeps state in many ways. All of it affects the generated rows."""

    def __init__(self, space):
        super().__init__(space, steps=3)
        self.pair, self.unset, self.named = (torch.zeros(2), torch.ones(2)), None, Statistics(torch.zeros(2), 0)
        self.short, self.recent, self.replay = torch.zeros(2, dtype=torch.bfloat16), deque(maxlen=2), []
        self.generator, self.rng = torch.Generator().manual_seed(0), np.random.default_rng(0)
        self.space_of_names, self.prior = SimpleNamespace(mean=0.0), Normal(torch.zeros(2), 1.0)
        self.scaler = StandardScaler()
        self.critic = nn.Linear(2, 1)
        nn.init.ones_(self.critic.weight), nn.init.ones_(self.critic.bias)
        self.optimizer = torch.optim.Adam(self.critic.parameters(), 0.1)
        self.schedule = torch.optim.lr_scheduler.StepLR(self.optimizer, 2, 0.5)

    def before_step(self, x):
        noise = torch.rand(2, generator=self.generator) + self.rng.random()
        self.pair, self.unset, self.named = (x.mean(0), noise), (noise, 1), Statistics(noise, self.named.count + 1)
        self.short = self.short + noise.bfloat16()
        self.recent.append(noise), self.replay.append(noise)
        self.space_of_names.mean, self.prior = noise, Normal(noise, 1.0)
        self.scaler.partial_fit(noise[None].numpy())
        if not hasattr(self.network, "registered"):
            self.network.register_buffer("registered", noise.clone())
        with torch.enable_grad():
            self.optimizer.zero_grad()
            self.critic(x + noise).square().mean().backward()
        self.optimizer.step(), self.schedule.step()

    def draw(self, n, stream):
        short = (self.short * torch.ones(2, dtype=torch.bfloat16)).dot(torch.ones(2, dtype=torch.bfloat16))
        parts = [*self.pair, self.unset[0], self.named.mean, *self.recent, *self.replay, self.network.registered]
        parts += [self.space_of_names.mean, self.prior.mean, torch.tensor(self.scaler.mean_)]
        return {"x": self.critic(torch.ones(n, 2)) + sum(parts) + short + self.named.count}


@pytest.mark.filterwarnings("error")
def test_containers_generators_and_optimisers_resume_exactly(tmp_path):
    store, playing, reloaded = CheckpointStore(tmp_path, "model"), learn(Varied(PAIR)), Varied(PAIR)
    store.save(playing.state(), 0)
    reloaded.load(store.load(0))
    expected = sample(playing), sample(learn(playing))
    assert (sample(reloaded), sample(learn(reloaded))) == expected
    playing.load(store.load(0))
    assert (sample(playing), sample(learn(playing))) == expected


def test_loading_leaves_a_log_alone_that_other_models_share():
    log = []

    class Logging(Shift):
        def __init__(self):
            super().__init__(PAIR, steps=1)
            self.log = log

        def before_step(self, x):
            self.log.append(len(x))

    model = learn(Logging())
    state = model.state()
    learn(model)
    Logging().load(state)
    assert log == [20, 20]


def test_a_state_with_attributes_of_another_model_is_refused():
    with pytest.raises(ArchitectureError, match=r"average\.n_averaged"):
        Shift(PAIR).load(learn(AverageBeside(PAIR, steps=1)).state())
