"""Generators and a function of users, for the tests of the stages."""

import numpy as np
import pandas as pd
import torch

RECEIVED = []
"""The sender, the receiver, the move and the rows of each message that `keep` has seen in this process."""


def keep(context):
    RECEIVED.append((context.sender, context.player, context.move, context.rows))
    return context.rows


class Normal:
    """A class with `fit` and `sample`, which draws independent normal columns."""

    def fit(self, frame):
        self.mean = frame.mean()
        self.deviation = frame.std()

    def sample(self, n):
        return pd.DataFrame(np.random.normal(self.mean, self.deviation, (n, len(self.mean))), columns=self.mean.index)  # noqa: NPY002


class NormalModule(torch.nn.Module):
    def __init__(self, shape):
        super().__init__()
        self.mean = torch.nn.Parameter(torch.zeros(shape))

    def loss(self, x):
        return (x - self.mean).square().flatten(1).sum(1)

    def sample(self, n):
        return self.mean + torch.randn(n, *self.mean.shape)


class Remembering(NormalModule):
    """Every fourth sample is a row of its last minibatch, or every sample if `step` is 1."""

    def __init__(self, shape, step=4):
        super().__init__(shape)
        self.step = step
        self.register_buffer("last", torch.zeros(8, *shape))

    def loss(self, x):
        self.last.copy_(x[:8])
        return super().loss(x)

    def sample(self, n):
        rows = super().sample(n)
        rows[:: self.step] = self.last[torch.randint(8, (len(rows[:: self.step]),))]
        return rows


class Memorising(torch.nn.Module):
    """A module that can be stacked. Half of its samples are one fixed image, and the others are noise."""

    def __init__(self, shape):
        super().__init__()
        self.unused = torch.nn.Parameter(torch.zeros(()))
        self.register_buffer("image", torch.linspace(0, 1, 16).view(shape))

    def loss(self, x):
        return (x.mean() - self.unused).square()

    def sample(self, n):
        noise = torch.rand(n, *self.image.shape)
        return torch.where(torch.arange(n).view(-1, 1, 1, 1) % 2 == 0, self.image, noise)
