"""The architectures of an `HVAE`, and the networks that they create."""

import math
from collections.abc import Callable
from dataclasses import dataclass
from typing import Protocol

import torch
from torch import Tensor, nn
from torch.nn import functional

from .tensors import (
    TorchStream,
    draw_bits,
    perceptron,
)

type Shape = tuple[int, ...]


class Architecture(Protocol):
    """A factory for the networks of an `HVAE`.

    Every network is called as `network(vector, image)`. The argument `vector`, `[n, given]`, concatenates the one-hot
    class and the bits of the input latent variables, encoded as ±1. Its width `given` is passed to the method that
    creates the network. The argument `image` is `[n, rows, columns]` or None. Each method describes the output of its
    network.
    """

    def prior(self, given: int, size: int) -> nn.Module | None:
        """Returns the network of p(z_0 | c), or None for a uniform prior.

        The network takes the one-hot class and the bits of z_0, and returns logits `[n, size]`. The logit of each bit
        depends only on the class and the preceding bits.
        """
        ...

    def latent(self, given: int, size: int) -> nn.Module:
        """Returns the network of p(z_k | variables above).

        The network maps the concatenated class and higher latent variables to logits `[n, size]`.
        """
        ...

    def image(self, given: int, shape: Shape) -> nn.Module:
        """Returns the image decoder, which maps the class and the latents to pixel logits or means, `[n, *shape]`."""
        ...

    def encoder(self, given: int, size: int, shape: Shape, *, lowest: bool) -> nn.Module:
        """Returns the encoder network of one latent variable z_k, which outputs the logits of its bits, `[n, size]`.

        The network models q(z_k | latents below, x), where x is the image. `lowest` is True if z_k is the lowest latent
        variable of the hierarchy, directly above the image.
        """
        ...

    def classifier(self, classes: int, shape: Shape) -> nn.Module:
        """Returns the network of q(c | x), which maps the image to logits `[n, classes]`."""
        ...


@dataclass(frozen=True)
class Fast(Architecture):
    """The default `HVAE` architecture: dense networks, a small convolutional classifier and an autoregressive prior.

    On a CPU a dense layer over a 28×28 image costs far less than the paper's stack of convolutions, and learns in fewer
    steps.

    The prior of the top latent variable is learned, so that the proportions of the generated classes converge quickly.
    The prior is fitted to the encoder's codes, so each class is generated as often as it occurs. With a uniform prior,
    a class could change its proportion only if its region of the code space grew or shrank. That happens only through
    the encoder's errors at the border of the region.

    Arguments:
        width: the width of the hidden layers.
        depth: the number of hidden layers of p(z_k | variables above).
        linear: whether the decoder and the encoder have a linear skip connection around their hidden layer.

    Source: Germain, Gregor, Murray & Larochelle, *MADE: Masked Autoencoder for Distribution Estimation*, 2015, for the
    prior.
    """

    width: int = 300
    depth: int = 2
    linear: bool = True

    def prior(self, given: int, size: int) -> nn.Module | None:
        return _Autoregressive(given, size, 8 * size)

    def latent(self, given: int, size: int) -> nn.Module:
        return _Dense(given, *[self.width] * max(self.depth, 1), size)

    def image(self, given: int, shape: Shape) -> nn.Module:
        return _DenseImage(_Dense(given, self.width, math.prod(shape), linear=self.linear), shape)

    def encoder(self, given: int, size: int, shape: Shape, *, lowest: bool) -> nn.Module:
        return _WithImage(_Dense(given + math.prod(shape), self.width, size, linear=self.linear))

    def classifier(self, classes: int, shape: Shape) -> nn.Module:
        return _Classifier(self.width, classes, shape)


class _Paper(Architecture):
    """What the architectures of Schlesinger & Flach (2025) share. `width` is the base number of channels."""

    width: int

    def prior(self, given: int, size: int) -> None:
        """Returns None, because the prior is uniform."""

    def image(self, given: int, shape: Shape) -> nn.Module:
        """Returns an image decoder made of transposed convolutions that mirror the encoder."""
        return _TransposedStack(given, self.width, shape)

    def classifier(self, classes: int, shape: Shape) -> nn.Module:
        """Returns a classifier with the same convolutional architecture as the encoder."""
        return _ConvolutionStack(0, self.width, classes, shape)


@dataclass(frozen=True)
class PaperDigits(_Paper):
    """The `HVAE` architecture of experiment A in Schlesinger & Flach (2025), for binarised 28×28 digits.

    It is designed for two latent variables, z0 and z1.

    Source: Schlesinger & Flach, *Game-theoretic distributed learning of generative models*, 2025, and its code.
    """

    width = 32

    def latent(self, given: int, size: int) -> nn.Module:
        """Returns a perceptron with two tanh layers of 600 units and a linear skip connection."""
        return _Dense(given, 600, 600, size, activation=nn.Tanh)

    def encoder(self, given: int, size: int, shape: Shape, *, lowest: bool) -> nn.Module:
        """Returns a convolutional encoder of the image.

        Every layer also adds a linear function of the input vector, which holds the class and the lower latents.
        """
        return _ConvolutionStack(given, self.width, size, shape)


@dataclass(frozen=True)
class PaperFashion(_Paper):
    """The `HVAE` architecture of experiment B in Schlesinger & Flach (2025), for 28×28 Fashion-MNIST images.

    It is designed for a class c and two latent variables, z0 and z1.

    Arguments:
        width: the base number of channels w. The convolutions have w, 2w, 2w, 2w and 4w channels, followed by the
            output layer.
        hidden: the width of the hidden layers of p(z1 | z0, c) and q(z0 | z1, c). The paper uses
            4 × (10 + bits of z0 + bits of z1).

    Source: Schlesinger & Flach, *Game-theoretic distributed learning of generative models*, 2025, and its code.
    """

    width: int
    hidden: int

    def latent(self, given: int, size: int) -> nn.Module:
        """Returns a perceptron with two hidden tanh layers."""
        return _Dense(given, self.hidden, self.hidden, size, activation=nn.Tanh, linear=False)

    def encoder(self, given: int, size: int, shape: Shape, *, lowest: bool) -> nn.Module:
        """Returns the encoder of one latent variable.

        The lowest latent variable gets a convolutional network. Each other latent variable gets a perceptron that
        ignores the image.
        """
        if not lowest:
            return self.latent(given, size)
        return _ConvolutionStack(given, self.width, size, shape)


ARCHITECTURES: dict[str, Callable[..., Architecture]] = {
    "fast": Fast,
    "paper-digits": PaperDigits,
    "paper-fashion": PaperFashion,
}
"""The architectures of an `HVAE`, by their names in experiment files."""

# The class names of layers seed the noise of DP-SGD (`TorchModel._query`), so stored runs depend on them.


class _Autoregressive(nn.Module):
    """An autoregressive network that predicts each bit from an input vector and from the preceding bits.

    It has one hidden layer, whose weights are masked so that no prediction depends on later bits.
    """

    def __init__(self, given: int, size: int, width: int) -> None:
        super().__init__()
        self.first, self.last = nn.Linear(given + size, width), nn.Linear(width, size)
        # Unit h sees the vector and the first `seen[h]` bits. Without a vector, each unit must see at least one bit.
        self.every = size if given else max(size - 1, 1)
        seen = torch.arange(width) % self.every + (0 if given else 1)
        position = torch.arange(size)
        bits = (position[None, :] < seen[:, None]).to(torch.float32)
        self.register_buffer("inputs", torch.cat([torch.ones(width, given), bits], dim=1), persistent=False)
        self.register_buffer("outputs", (seen[None, :] <= position[:, None]).to(torch.float32), persistent=False)
        self.inputs: Tensor
        self.outputs: Tensor

    def forward(self, vector: Tensor, bits: Tensor) -> Tensor:
        hidden = functional.linear(torch.cat([vector, bits], dim=1), self.first.weight * self.inputs, self.first.bias)
        return functional.linear(functional.silu(hidden), self.last.weight * self.outputs, self.last.bias)

    def draw(self, vector: Tensor, stream: TorchStream) -> Tensor:
        """Samples the bits one by one. Each hidden unit is computed once, as soon as its inputs are known."""
        size, every, first = len(self.last.weight), self.every, int(vector.shape[1] == 0)
        seen, logits = vector, self.last.bias.expand(len(vector), size)
        for k in range(size):
            if k >= first:
                units = slice(k - first, None, every)
                weight = self.first.weight[units, : seen.shape[1]]
                hidden = functional.silu(functional.linear(seen, weight, self.first.bias[units]))
                logits = logits + functional.linear(hidden, self.last.weight[:, units])
            seen = torch.cat([seen, 2 * draw_bits(logits[:, k : k + 1], stream) - 1], dim=1)
        return (seen[:, vector.shape[1] :] + 1) / 2


class _Dense(nn.Module):
    """A multilayer perceptron with an optional linear skip connection."""

    def __init__(self, *widths: int, activation: Callable[[], nn.Module] = nn.SiLU, linear: bool = True) -> None:
        super().__init__()
        self.hidden = perceptron(*widths, activation=activation)
        self.linear = nn.Linear(widths[0], widths[-1], bias=False) if linear else None

    def forward(self, vector: Tensor, image: Tensor | None = None) -> Tensor:
        output: Tensor = self.hidden(vector)
        return output if self.linear is None else output + self.linear(vector)


class _DenseImage(nn.Module):
    def __init__(self, dense: _Dense, shape: Shape) -> None:
        super().__init__()
        self.dense, self.shape = dense, shape

    def forward(self, vector: Tensor, image: Tensor | None = None) -> Tensor:
        pixels: Tensor = self.dense(vector)
        return pixels.view(-1, *self.shape)


class _WithImage(nn.Module):
    """A dense network whose input is the given vector concatenated with the pixels."""

    def __init__(self, dense: _Dense) -> None:
        super().__init__()
        self.dense = dense

    def forward(self, vector: Tensor, image: Tensor) -> Tensor:
        logits: Tensor = self.dense(torch.cat([vector, image.flatten(1)], dim=1))
        return logits


class _Classifier(nn.Module):
    def __init__(self, width: int, classes: int, shape: Shape) -> None:
        super().__init__()
        if min(shape) < 6:
            raise ValueError(
                f"images have shape {shape}, expected sides of at least 6 for the convolutional classifier"
            )
        channels = max(4, width // 16)
        self.convolutions = nn.Sequential(_Convolution(1, channels), _Convolution(channels, 2 * channels))
        rows, columns = ((side + 3) // 4 for side in shape)
        self.dense = perceptron(2 * channels * rows * columns, width, classes)

    def forward(self, vector: Tensor, image: Tensor) -> Tensor:
        logits: Tensor = self.dense(self.convolutions(image[:, None]).flatten(1))
        return logits


class _Convolution(nn.Conv2d):
    """A 3×3 convolution with stride 2 and SiLU, computed as a matrix product so that stacked networks stay fast."""

    def __init__(self, before: int, after: int) -> None:
        super().__init__(before, after, 3, stride=2, padding=1)

    def forward(self, image: Tensor) -> Tensor:
        rows, columns = ((side + 1) // 2 for side in image.shape[-2:])
        patches = functional.unfold(image, 3, padding=1, stride=2).transpose(1, 2)
        output = functional.silu(functional.linear(patches, self.weight.flatten(1), self.bias))
        return output.transpose(1, 2).reshape(len(image), -1, rows, columns)


class _ConvolutionStack(nn.Module):
    """The convolutional encoder of Schlesinger & Flach (2025), with tanh activations.

    Its feature maps have the side lengths 28 → 27 → 13 → 11 → 9 → 4 → 1. Every layer also adds a linear function of the
    input vector, which holds the class and the lower latents.
    """

    def __init__(self, given: int, width: int, size: int, shape: Shape) -> None:
        super().__init__()
        layers = [nn.Conv2d(*layer) for layer in _paper_layers(width, size, shape)]
        self.layers = nn.ModuleList(layers)
        self.added = nn.ModuleList(nn.Linear(given, one.out_channels, bias=False) for one in layers) if given else None

    def forward(self, vector: Tensor, image: Tensor) -> Tensor:
        planes = image[:, None]
        for k, layer in enumerate(self.layers):
            planes = layer(torch.tanh(planes) if k else planes)
            if self.added is not None:
                planes = planes + self.added[k](vector)[:, :, None, None]
        return planes.flatten(1)


class _TransposedStack(nn.Module):
    """The image decoder of Schlesinger & Flach (2025), made of transposed convolutions with tanh activations.

    Its feature maps have the side lengths 1 → 4 → 9 → 11 → 13 → 27 → 28.
    """

    def __init__(self, given: int, width: int, shape: Shape) -> None:
        super().__init__()
        layers = reversed(_paper_layers(width, given, shape))
        self.layers = nn.ModuleList(nn.ConvTranspose2d(b, a, kernel, stride) for a, b, kernel, stride in layers)

    def forward(self, vector: Tensor, image: Tensor | None = None) -> Tensor:
        planes = vector[:, :, None, None]
        for k, layer in enumerate(self.layers):
            planes = layer(torch.tanh(planes) if k else planes)
        return planes[:, 0]


def _paper_layers(w: int, size: int, shape: Shape) -> list[tuple[int, int, int, int]]:
    """Returns the layers of the encoder of Schlesinger & Flach (2025), which maps an image to `size` outputs.

    Each layer is a tuple (input channels, output channels, kernel size, stride).
    """
    if tuple(shape) != (28, 28):
        raise ValueError(
            f"images have shape {tuple(shape)}, expected (28, 28) for the paper's networks; "
            "take architecture 'fast' for other sizes"
        )
    channels = (1, w, 2 * w, 2 * w, 2 * w, 4 * w, size)
    kernels, strides = (2, 3, 3, 3, 3, 4), (1, 2, 1, 1, 2, 1)
    return list(zip(channels[:-1], channels[1:], kernels, strides, strict=True))
