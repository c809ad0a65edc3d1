"""Networks as people write them, for images of 4 × 4 pixels and three classes."""

from types import SimpleNamespace

import torch
from torch import nn
from torch.nn.utils import parametrizations, prune


def body():
    return nn.Sequential(nn.Flatten(), nn.Linear(16, 8, bias=False), nn.BatchNorm1d(8), nn.Tanh(), nn.Dropout(0.2))


class Plain(nn.Module):
    """`scores` returns the logits for the plain loop, and `output` turns them into the result of `forward`."""

    def __init__(self):
        super().__init__()
        self.body = body()
        self.head = nn.Linear(8, 3)
        self.adjust()

    def adjust(self):
        pass

    def begin_training(self):
        self.train()

    def scores(self, x):
        return self.head(self.body(x))

    def output(self, x, logits):
        return logits

    def forward(self, x):
        return self.output(x, self.scores(x))


class ArrivesInEvaluationMode(Plain):
    def adjust(self):
        self.eval()


class PretrainedBody(Plain):
    def adjust(self):
        self.body.eval()


class FrozenWeights(Plain):
    def adjust(self):
        self.body.requires_grad_(False)


class FrozenByTrain(Plain):
    def train(self, mode=True):
        super().train(mode)
        self.body.eval().requires_grad_(False)


class FrozenOnce(Plain):
    def adjust(self):
        self.body.eval().requires_grad_(False)

    def begin_training(self):
        self.head.train()


class FixedStatistics(Plain):
    def adjust(self):
        self.body[2].eval()

    def begin_training(self):
        self.train()
        self.adjust()


class OwnFlag(Plain):
    noise = 0.0

    def train(self, mode=True):
        self.noise = 0.5 * mode
        return super().train(mode)

    def scores(self, x):
        return super().scores(x + self.noise * torch.randn(x.shape))


class TwoNames(Plain):
    def adjust(self):
        self.all = nn.Sequential(self.body, self.head)


class Tied(Plain):
    def adjust(self):
        self.body.extend([nn.Linear(8, 8), nn.Tanh(), nn.Linear(8, 8)])
        self.body[-1].weight = self.body[-3].weight


class Constants(Plain):
    def adjust(self):
        self.register_buffer("mask", nn.Transformer.generate_square_subsequent_mask(4))
        self.register_buffer("ones", torch.ones(4, 4).tril())
        self.register_buffer("order", torch.randperm(4))
        self.register_buffer("shown", torch.arange(4) > 0)
        self.register_buffer("positions", torch.randn(4), persistent=False)

    def scores(self, x):
        attended = (x + self.mask).softmax(-1) * (self.ones == 1)
        return super().scores(attended + x[..., self.order] * self.shown + self.positions)


class OwnStatistics(Plain):
    def adjust(self):
        self.register_buffer("level", torch.zeros(()))

    def scores(self, x):
        if self.training:
            self.level = 0.9 * self.level + 0.1 * x.mean()
        return super().scores((x - self.level).tanh())


class MixedUnits(Plain):
    """The running variances of its first layer differ by ten orders of magnitude."""

    def adjust(self):
        self.register_buffer("units", torch.logspace(-1, 4, 16))
        self.first = nn.BatchNorm1d(16, momentum=0.5)

    def scores(self, x):
        return super().scores(self.first(x.flatten(1) * self.units))


class SkipsLayers(Plain):
    def adjust(self):
        self.block = nn.Sequential(nn.BatchNorm1d(8), nn.Linear(8, 8))
        self.unused = nn.Linear(2, 2)

    def scores(self, x):
        x = self.body(x)
        if not self.training or torch.rand(()) < 0.4:
            x = x + self.block(x)
        return self.head(x)


class Lazy(Plain):
    def adjust(self):
        self.body[2] = nn.LazyBatchNorm1d()
        self.head = nn.LazyLinear(3)


class Reparametrised(Plain):
    def adjust(self):
        prune.l1_unstructured(self.body[1], "weight", 0.5)
        parametrizations.spectral_norm(self.head)
        # With the first weights, rounding decides whether the power iteration has converged and so looks constant.
        nn.init.normal_(self.head.parametrizations.weight.original)


class Recurrent(Plain):
    def adjust(self):
        self.body = nn.LSTM(4, 8, 2, batch_first=True, dropout=0.1)

    def scores(self, x):
        return self.head(self.body(x[:, 0])[0][:, -1])


class Squeezes(Plain):
    def adjust(self):
        self.body = nn.Sequential(nn.Conv2d(1, 8, 3), nn.Tanh(), nn.AdaptiveAvgPool2d(1))

    def scores(self, x):
        return self.head(self.body(x).squeeze())


def returning(name, output):
    return type(name, (Plain,), {"output": output})


EXACT = [
    *Plain.__subclasses__(),
    Plain,
    returning("Features", lambda _, x, logits: (x.flatten(1), logits)),
    returning("Dictionary", lambda _, x, logits: {"auxiliary": -logits, "logits": logits}),
    returning("Attribute", lambda _, x, logits: SimpleNamespace(logits=logits)),
    returning("TupleInTraining", lambda net, x, logits: (logits, x) if net.training else logits),
    returning("SoftmaxInEvaluation", lambda net, x, logits: logits if net.training else logits.softmax(1)),
]
EXACT.remove(Squeezes)

ROUNDED = [
    Squeezes,  # Convolutions run in another memory layout.
    returning("Softmax", lambda _, x, logits: logits.softmax(1)),
    returning("LogSoftmax", lambda _, x, logits: logits.log_softmax(1)),
]
"""The networks whose gradients differ from those of the plain loop by rounding."""
