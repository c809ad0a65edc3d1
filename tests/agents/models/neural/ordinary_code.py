"""Subclasses of `TorchModel` that are written as torch code usually is."""

import copy
import random

import numpy as np
import torch
from torch import nn
from torch.optim.swa_utils import AveragedModel, get_ema_multi_avg_fn

from nashgossip.agents.models.neural import RowLosses, TorchModel


def field(layer=nn.Identity):
    return nn.Sequential(nn.Linear(2, 8), layer(), nn.SiLU(), nn.Linear(8, 2))


class Shift(TorchModel):
    """Learns to map noise to the mean of the rows. Subclasses choose the network with which it samples."""

    def __init__(self, space, **training):
        super().__init__(space, self.make, **{"steps": 30, "batch": 20, "rate": 0.1, **training})

    def make(self):
        return nn.ModuleDict({"field": field()})

    def before_step(self, x):
        pass

    def sampler(self):
        return self.network["field"]

    def losses(self, minibatch, stream):
        x = torch.cat([part.rows["x"] for part in minibatch])
        with torch.no_grad():
            self.before_step(x)
        rows = {"x": x, "noise": torch.randn_like(x)}
        yield RowLosses(lambda rows: (self.network["field"](rows["noise"]) - rows["x"]).square().sum(1), rows)

    def draw(self, n, stream):
        return {"x": self.sampler()(torch.randn(n, 2)) + 0.5 * torch.randn(n, 2)}


class WithDropout(Shift):
    def make(self):
        return nn.ModuleDict({"field": field(lambda: nn.Dropout(0.1))})


class WithBatchNorm(Shift):
    def make(self):
        return nn.ModuleDict({"field": field(lambda: nn.BatchNorm1d(8))})


class WithOtherGenerators(Shift):
    def draw(self, n, stream):
        noise = torch.tensor(np.random.standard_normal((n, 2)) + 0.01 * random.random())  # noqa: NPY002
        return {"x": self.sampler()(torch.zeros(n, 2)) + 0.5 * noise}


class WithOwnGenerate(Shift):
    def generate(self, n, rng):
        with torch.no_grad():
            return self.space.batch({"x": self.draw(n, None)["x"].numpy()})


class FrozenAverage(Shift):
    def make(self):
        made = field()
        return nn.ModuleDict({"field": made, "average": copy.deepcopy(made).requires_grad_(False)})

    def before_step(self, x):
        for mean, now in zip(self.sampler().parameters(), self.network["field"].parameters(), strict=True):
            mean.data.lerp_(now.data, 0.3)

    def sampler(self):
        return self.network["average"]


class AverageBeside(Shift):
    def __init__(self, space, **training):
        super().__init__(space, **training)
        self.average = AveragedModel(self.network["field"], multi_avg_fn=get_ema_multi_avg_fn(0.7))

    def before_step(self, x):
        self.average.update_parameters(self.network["field"])

    def sampler(self):
        return self.average


class Shadow:
    """Averages weights in a dictionary that it fills at its first update."""

    def __init__(self):
        self.weights, self.updates = {}, 0

    def update(self, network):
        self.updates += 1
        for name, now in network.named_parameters():
            self.weights[name] = self.weights.get(name, now).lerp(now, max(0.3, 1 / self.updates))


class AverageInHelper(Shift):
    def __init__(self, space, **training):
        super().__init__(space, **training)
        self.shadow = Shadow()

    def before_step(self, x):
        self.shadow.update(self.network["field"])

    def sampler(self):
        return lambda noise: torch.func.functional_call(self.network["field"], self.shadow.weights, (noise,))


class OwnDropoutModel:
    """A model with `learn` and `generate`, whose initial weights and dropout use torch's global generator."""

    def __init__(self, space):
        self.space, self.network = space, field(lambda: nn.Dropout(0.1))

    def learn(self, sources, rng):
        mean = torch.tensor(sum(source.weight * source.batch["x"].mean(axis=0) for source in sources))
        optimizer = torch.optim.Adam(self.network.parameters(), 0.1)
        for _ in range(30):
            optimizer.zero_grad()
            (self.network(torch.randn(20, 2)) - mean).square().mean().backward()
            optimizer.step()

    def generate(self, n, rng):
        with torch.no_grad():
            return self.space.batch({"x": (self.network(torch.randn(n, 2)) + 0.5 * torch.randn(n, 2)).numpy()})

    def state(self):
        return {name: values.numpy().copy() for name, values in self.network.state_dict().items()}

    def load(self, state):
        self.network.load_state_dict({name: torch.tensor(values) for name, values in state.items()})


AVERAGING = [FrozenAverage, AverageBeside, AverageInHelper]
USERS_MODELS = [*AVERAGING, WithDropout, WithBatchNorm, WithOtherGenerators, WithOwnGenerate, OwnDropoutModel]
