"""Ways in which people write a module. All take rows of `SIZE` values, and are small enough to be stacked."""

import copy
import random
from dataclasses import dataclass
from typing import NamedTuple

import numpy as np
import torch
from torch import nn
from torch.nn import functional

SIZE = 6

BETAS = torch.linspace(0.5, 1.5, 10)


class Way(NamedTuple):
    """A module, whether it is trained in a stack, and whether its code can run on a GPU."""

    module: type
    stacks: bool
    fits_gpu: bool


WAYS = {}


def way(*, stacks, fits_gpu=True):
    def register(module):
        WAYS[module.__name__] = Way(module, stacks, fits_gpu)
        return module

    return register


@way(stacks=True)
class Plain(nn.Module):
    """The base of the others. It creates its noise without naming a device."""

    def __init__(self):
        super().__init__()
        self.encoder = nn.Linear(SIZE, 3)
        self.decoder = nn.Linear(3, SIZE)

    def decode(self, z):
        return self.decoder(z)

    def loss(self, x):
        z = self.encoder(x)
        return (self.decode(z + 0.1 * torch.randn_like(z)) - x).square().sum(1)

    def sample(self, n):
        return self.decode(torch.randn(n, 3))


# --- modules that hold only tensors and plain values ------------------------------------------------------------------


@way(stacks=True)
class NamesItsDevice(Plain):
    def sample(self, n):
        return self.decode(torch.randn(n, 3, device=self.decoder.weight.device))


@way(stacks=True)
class LayerUsedTwice(Plain):
    def __init__(self):
        super().__init__()
        shared = nn.Linear(3, 3)
        self.decoder = nn.Sequential(shared, nn.Tanh(), shared, self.decoder)


@way(stacks=True)
class TiedWeights(Plain):
    def __init__(self):
        super().__init__()
        self.tied = self.encoder.weight

    def decode(self, z):
        return z @ self.tied


@way(stacks=True)
class TensorAttribute(Plain):
    def __init__(self):
        super().__init__()
        self.gain = 1 + torch.rand(SIZE)
        self.register_buffer("shift", torch.randn(SIZE), persistent=False)

    def decode(self, z):
        return self.gain * self.decoder(z) + self.shift


@dataclass
class Settings:
    gain: float = 2.0
    widths: tuple = (3, SIZE)


@way(stacks=True)
class WithSettingsAndFunctions(Plain):
    def __init__(self):
        super().__init__()
        self.settings = Settings()
        self.first = functional.silu
        self.second = lambda z: z.tanh()

    def decode(self, z):
        return self.settings.gain * self.decoder(self.second(self.first(z)))


@way(stacks=True)
class PartlyFrozen(Plain):
    def __init__(self):
        super().__init__()
        self.encoder.requires_grad_(False)
        self.unused = nn.Linear(2, 2)


@way(stacks=True)
class PenalisesItsParameters(Plain):
    def loss(self, x):
        return super().loss(x).mean() + sum(p.square().sum() for p in self.parameters())


@way(stacks=True)
class Convolutional(Plain):
    def __init__(self):
        super().__init__()
        self.smooth = nn.Sequential(nn.Conv1d(1, 4, 3, padding=1), nn.GroupNorm(2, 4), nn.Conv1d(4, 1, 1))

    def decode(self, z):
        return self.smooth(self.decoder(z)[:, None])[:, 0]


@way(stacks=True)
class Dropping(Plain):
    def decode(self, z):
        return self.decoder(functional.dropout(z, 0.3, self.training))


@way(stacks=True)
class ChoosesAComponent(Plain):
    def sample(self, n):
        components = torch.distributions.Categorical(logits=self.encoder.bias).sample((n,))
        return super().sample(n) + self.encoder.weight[components]


@way(stacks=True)
class PadsItsTokens(Plain):
    def __init__(self):
        super().__init__()
        self.tokens = nn.Embedding(2, 3, padding_idx=0)

    def decode(self, z):
        signs = (z > 0).long()
        shift = self.tokens(signs[:, 0]) + functional.embedding(signs[:, 1], self.encoder.weight.T[:2], -1)
        return self.decoder(z + shift)


@way(stacks=True)
class HasTransposedWeights(Plain):
    def __init__(self):
        super().__init__()
        self.mixing = nn.Parameter(torch.randn(3, 3).T)
        self.gain = nn.Parameter(torch.ones(()))

    def decode(self, z):
        return self.decoder(self.gain * z @ self.mixing.T.view(9).view(3, 3))


@way(stacks=True)
class SamplesFromAFixedSeed(Plain):
    def sample(self, n):
        torch.manual_seed(0)
        return super().sample(n)


@way(stacks=True)
class InDoublePrecision(Plain):
    def __init__(self):
        super().__init__()
        self.double()

    def sample(self, n):
        return self.decode(torch.randn(n, 3).double())


@way(stacks=True)
class ChangesItsInput(Plain):
    def loss(self, x):
        return super().loss(x.mul_(2).sub_(1))


@way(stacks=True)
class BranchesInItsSampler(Plain):
    def sample(self, n):
        rows = super().sample(n)
        return rows if rows.mean() > 0 else -rows


@way(stacks=True, fits_gpu=False)
class GlobalTensor(Plain):
    def loss(self, x):
        return super().loss(x) * BETAS[: x.shape[1]].mul(x).mean(1).abs()


@way(stacks=True, fits_gpu=False)
class SamplesFromNumpy(Plain):
    def sample(self, n):
        return self.decode(torch.from_numpy(np.random.randn(n, 3)).float())  # noqa: NPY002


# --- modules with state -----------------------------------------------------------------------------------------------


@way(stacks=False)
class KeepsItsLastRows(Plain):
    def __init__(self):
        super().__init__()
        self.centres = torch.zeros(1, SIZE)

    def loss(self, x):
        self.centres = x
        return super().loss(x)

    def sample(self, n):
        return self.centres[torch.randint(len(self.centres), (n,))] + 0.1 * super().sample(n)


@way(stacks=False)
class AssignsABuffer(Plain):
    def __init__(self):
        super().__init__()
        self.register_buffer("average", torch.zeros(SIZE))

    def loss(self, x):
        self.average = 0.5 * self.average + 0.5 * x.square().mean(0)
        return super().loss(x)

    def sample(self, n):
        return self.average * super().sample(n)


@way(stacks=False)
class WritesABuffer(AssignsABuffer):
    def loss(self, x):
        self.average.lerp_(x.square().mean(0), 0.5)
        return Plain.loss(self, x)


@way(stacks=False)
class WritesThroughData(AssignsABuffer):
    def loss(self, x):
        self.average.data.lerp_(x.square().mean(0), 0.5)
        return Plain.loss(self, x)


@way(stacks=False)
class NormalisesByFunction(Plain):
    """Torch updates these statistics without raising their version."""

    def __init__(self):
        super().__init__()
        self.register_buffer("mean", torch.zeros(3))
        self.register_buffer("variance", torch.ones(3))
        self.encoder.bias.requires_grad_(False)  # Its gradient would be rounding noise.

    def decode(self, z):
        return self.decoder(functional.batch_norm(z, self.mean, self.variance, training=self.training))


@way(stacks=False)
class AveragesItsWeights(Plain):
    def __init__(self):
        super().__init__()
        self.average = copy.deepcopy(self.decoder).requires_grad_(False)

    def loss(self, x):
        with torch.no_grad():
            for mean, p in zip(self.average.parameters(), self.decoder.parameters(), strict=True):
                mean.lerp_(p, 0.5)
        return super().loss(x)

    def sample(self, n):
        return self.average(torch.randn(n, 3))


@way(stacks=False)
class ClipsItsWeights(Plain):
    def loss(self, x):
        with torch.no_grad():
            self.decoder.weight.clamp_(-0.3, 0.3)
        return super().loss(x)


@way(stacks=False)
class Anneals(Plain):
    steps = 0

    def loss(self, x):
        self.steps += 1
        return super().loss(x) + self.steps * self.encoder(x).square().sum(1)


@way(stacks=False)
class RemembersInAList(Plain):
    def __init__(self):
        super().__init__()
        self.seen = []

    def loss(self, x):
        self.seen.append(x[:2])
        return super().loss(x)

    def sample(self, n):
        return torch.cat(self.seen).mean(0) + super().sample(n)


@way(stacks=False)
class HasItsOwnModeSwitch(Plain):
    def train(self, mode=True):
        self.gain = 1.0 if mode else self.decoder.weight.std().item()
        return super().train(mode)

    def decode(self, z):
        return self.gain * self.decoder(z)


@way(stacks=False)
class CatchesErrors(Plain):
    def loss(self, x):
        try:
            gain = 5.0 if x[0, 0] > 1 else 1.0
        except RuntimeError:
            gain = 1.0
        return super().loss(gain * x)


# --- modules with references ------------------------------------------------------------------------------------------


@way(stacks=False)
class ListsAParameter(Plain):
    def __init__(self):
        super().__init__()
        self.shift = nn.Parameter(torch.zeros(SIZE))
        self.penalised = [self.shift]

    def loss(self, x):
        return super().loss(x - self.shift) + 30 * sum(p.square().sum() for p in self.penalised)

    def sample(self, n):
        return super().sample(n) + self.shift


@way(stacks=False)
class CapturesItself(Plain):
    def __init__(self):
        super().__init__()
        self.decode = lambda z: self.decoder(z.tanh())


@way(stacks=False)
class KeepsABoundMethod(Plain):
    def __init__(self):
        super().__init__()
        self.decode = self.decoder.forward


@way(stacks=False, fits_gpu=False)
class ViewsAParameter(Plain):
    def __init__(self):
        super().__init__()
        self.first_row = self.decoder.weight.data[0]

    def sample(self, n):
        return super().sample(n) + self.first_row.sum()


@way(stacks=False)
class Hooked(Plain):
    def __init__(self):
        super().__init__()
        self.decoder.register_forward_hook(lambda layer, inputs, output: output + layer.bias)


@way(stacks=False)
class HooksAGradient(Plain):
    def __init__(self):
        super().__init__()
        self.decoder.weight.register_hook(torch.neg)


@way(stacks=False)
class DrawsItsOwnConstant(Plain):
    def __init__(self):
        super().__init__()
        self.gain = 1 + random.random()

    def decode(self, z):
        return self.gain * self.decoder(z)


@way(stacks=False)
class LimitsInATuple(Plain):
    def __init__(self):
        super().__init__()
        self.limits = -torch.rand(SIZE), torch.rand(SIZE)

    def sample(self, n):
        return super().sample(n).clamp(*self.limits)


# --- other arithmetic and other optimisers ----------------------------------------------------------------------------


@way(stacks=False)
class ComplexWeights(Plain):
    def __init__(self):
        super().__init__()
        self.filter = nn.Parameter(torch.randn(SIZE, dtype=torch.cfloat))

    def decode(self, z):
        return torch.fft.ifft(torch.fft.fft(self.decoder(z)) * self.filter).real


@way(stacks=False)
class Autocasting(Plain):
    def decode(self, z):
        with torch.autocast(z.device.type, torch.bfloat16):
            return self.decoder(z)


@way(stacks=False)
class Recurrent(Plain):
    def __init__(self):
        super().__init__()
        self.cell = nn.GRU(3, 3, batch_first=True)

    def decode(self, z):
        return self.decoder(self.cell(z[:, None].repeat(1, 2, 1))[0][:, -1])


@way(stacks=False)
class Lazy(Plain):
    def __init__(self):
        super().__init__()
        self.encoder = nn.LazyLinear(3)


@way(stacks=False)
class CreatesAParameterInItsFirstStep(Plain):
    def __init__(self):
        super().__init__()
        self.centre = None

    def loss(self, x):
        if self.centre is None:
            self.centre = nn.Parameter(x.mean(0))
        return super().loss(x - self.centre)

    def sample(self, n):
        return super().sample(n) + self.centre


@way(stacks=False)
class RepeatsItsNoise(Plain):
    def loss(self, x):
        with torch.random.fork_rng(devices=[x.device] if x.is_cuda and torch.cuda.is_available() else []):
            first = super().loss(x)
        return first + super().loss(-x)


@way(stacks=False)
class TossesCoins(Plain):
    def loss(self, x):
        return super().loss(x if random.random() < 0.9 else -x)


@way(stacks=False, fits_gpu=False)
class HasAGenerator(Plain):
    def __init__(self):
        super().__init__()
        self.generator = torch.Generator().manual_seed(0)

    def loss(self, x):
        return super().loss(x + 0.1 * torch.randn(x.shape, generator=self.generator))


@way(stacks=False)
class TrainsALooseTensor(Plain):
    def __init__(self):
        super().__init__()
        self.log_scale = torch.zeros(SIZE, requires_grad=True)
        self.adam = torch.optim.Adam([*self.parameters(), self.log_scale], 0.05)

    def decode(self, z):
        return self.log_scale.exp() * self.decoder(z)

    def train_step(self, x):
        self.adam.zero_grad()
        loss = self.loss(x).mean()
        loss.backward()
        self.adam.step()
        return loss
