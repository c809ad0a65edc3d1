"""Valid modules with unusual parameters, state or first steps. All take rows of `SIZE` values."""

import random
from functools import partial

import numpy as np
import torch
from sklearn.decomposition import PCA
from torch import nn
from torch.distributions import Bernoulli, Normal

SIZE = 6


class Linear(nn.Module):
    """The base of the others, which change `layer` or `code`."""

    def __init__(self):
        super().__init__()
        self.layer = nn.Linear(SIZE, SIZE)

    def code(self, x):
        return self.layer(x)

    def loss(self, x):
        return (self.code(x) - x.flip(1)).square().mean()

    def sample(self, n):
        return self.code(torch.rand(n, SIZE)).sigmoid()


class Sliced(Linear):
    def __init__(self):
        super().__init__()
        self.layer.weight = nn.Parameter(torch.randn(SIZE, 2 * SIZE)[:, :SIZE])


class ByColumns(Linear):
    def __init__(self):
        super().__init__()
        self.layer.weight = nn.Parameter(torch.linalg.qr(torch.randn(SIZE, SIZE)).Q)


class Retracted(Linear):
    """Its weights are contiguous only until the first step."""

    def loss(self, x):
        self.layer.weight.data = torch.linalg.qr(self.layer.weight.data).Q
        return super().loss(x)


class OwnFusedAdam(ByColumns):
    def __init__(self):
        super().__init__()
        self.adam = torch.optim.Adam(self.parameters(), 0.01, fused=True)

    def train_step(self, x):
        self.adam.zero_grad()
        self.loss(x).backward()
        self.adam.step()


class Complex(Linear):
    def __init__(self):
        super().__init__()
        self.filter = nn.Parameter(torch.randn(SIZE, dtype=torch.complex64))

    def code(self, x):
        return torch.fft.ifft(torch.fft.fft(self.layer(x)) * self.filter).real


class Closures(Linear):
    def __init__(self):
        super().__init__()
        self.second, self.gain = nn.Linear(SIZE, SIZE), nn.Parameter(torch.ones(()))
        layers = [self.second]
        self.steps = [lambda x: self.layer(x), lambda x: layers[0](x), lambda x, gain=self.gain: gain * x]
        self.last = (partial(lambda shift, x: x * self.gain + shift, 0.1),)
        self.layer.register_forward_hook(lambda layer, inputs, output: output + self.gain)

    def code(self, x):
        for step in (*self.steps, *self.last):
            x = step(x)
        return x


class Tied(Linear):
    def __init__(self):
        super().__init__()
        self.back = nn.Linear(SIZE, SIZE)
        self.back.weight = self.layer.weight
        normed = nn.utils.parametrizations.spectral_norm(nn.Linear(SIZE, SIZE))
        self.norm = nn.Sequential(nn.BatchNorm1d(SIZE), normed)

    def code(self, x):
        return self.back(self.layer(self.norm(x)))


class Unseeded(Linear):
    """No seed reproduces its constants."""

    def __init__(self):
        super().__init__()
        values = np.random.default_rng().random((4, SIZE), np.float32)
        self.frozen = nn.Parameter(torch.tensor(values[0]), requires_grad=False)
        self.register_buffer("buffer", torch.tensor(values[1]), persistent=False)
        self.tensor, self.array = torch.tensor(values[2]), values[3]

    def sample(self, n):
        return super().sample(n) * self.frozen * self.buffer * self.tensor * torch.tensor(self.array)


class ExtraState(Linear):
    def __init__(self):
        super().__init__()
        self.random = random.Random(0)

    def code(self, x):
        return self.layer(x) * (self.random.random() if self.training else 1)

    def get_extra_state(self):
        return {"random": self.random.getstate()}

    def set_extra_state(self, state):
        self.random.setstate(state["random"])


class FittedToFirstBatch(Linear):
    """Its estimator needs more than five rows."""

    def __init__(self):
        super().__init__()
        self.components = self.prior = None

    def code(self, x):
        if self.components is None:
            self.components, self.prior = PCA(SIZE).fit(x.numpy()), Normal(x.mean(0), x.std())
        return self.layer(torch.tensor(self.components.transform(x.numpy())) + self.prior.log_prob(x))


class ParameterOfFirstBatch(Linear):
    def __init__(self):
        super().__init__()
        self.is_ready = False

    def code(self, x):
        if not self.is_ready:
            self.centre, self.late = nn.Parameter(x.mean(0)), nn.Linear(SIZE, SIZE)
            self.late.weight.data, self.late.bias.data = x[:SIZE].clone(), x[0].clone()
            self.is_ready = True
        return self.late(self.layer(x - self.centre))


class LazyWithScheduler(Linear):
    def __init__(self):
        super().__init__()
        self.norm, self.parts = nn.LazyBatchNorm1d(), []

    def code(self, x):
        return self.norm(self.layer(x))

    def train_step(self, x):
        loss = self.loss(x)
        if not self.parts:
            sgd = torch.optim.SGD(self.parameters(), 0.1, momentum=0.9)
            self.parts += [sgd, torch.optim.lr_scheduler.StepLR(sgd, 2, 0.5)]
        self.zero_grad()
        loss.backward()
        for part in self.parts:
            part.step()


class Bits(Linear):
    def loss(self, x):
        return -Bernoulli(logits=self.layer(x.flip(1))).log_prob(x).sum(1)


class ChecksItsRows(Linear):
    def loss(self, x):
        assert (x[:, 0] + x[:, 1] == 1).all()
        return super().loss(x)


class FixedBatch(Linear):
    def loss(self, x):
        return (self.code(x) - torch.ones(16, SIZE)).square().mean()


class MixedPrecision(Linear):
    def __init__(self):
        super().__init__()
        self.adam = torch.optim.Adam(self.parameters(), 0.01)
        self.scaler = torch.amp.GradScaler("cpu", growth_interval=2)

    def train_step(self, x):
        self.adam.zero_grad()
        self.scaler.scale(self.loss(x)).backward()
        self.scaler.step(self.adam)
        self.scaler.update()


class Accumulating(Linear):
    """Its gradients add up across the end of a move."""

    def __init__(self):
        super().__init__()
        self.sgd, self.count = torch.optim.SGD(self.parameters(), 0.1), 0

    def train_step(self, x):
        self.loss(x).backward()
        self.count += 1
        if self.count % 3 == 0:
            self.sgd.step()
            self.sgd.zero_grad()


class CapturedState(Linear):
    """Only a closure holds the running mean on which its loss depends."""

    def __init__(self):
        super().__init__()
        mean = torch.zeros(SIZE)
        self.centred = lambda x: x - mean.lerp_(x.mean(0), 0.3)

    def loss(self, x):
        return super().loss(self.centred(x))


MODULES = [
    *(Accumulating, CapturedState),
    *(Sliced, ByColumns, Retracted, OwnFusedAdam, Complex, Closures, Tied, Unseeded, ExtraState),
    *(FittedToFirstBatch, ParameterOfFirstBatch, LazyWithScheduler, Bits, ChecksItsRows, FixedBatch, MixedPrecision),
]
