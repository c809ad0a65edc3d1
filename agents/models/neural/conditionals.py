"""General-purpose networks for one variable of a dependency network, given the other variables."""

import math
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Protocol

import torch
from torch import Tensor, nn
from torch.nn import functional

from ....games import Variable
from ..encoding import one_hot_width
from .tensors import (
    HALF_LOG_TAU,
    Rows,
    draw_classes,
    draw_values,
    is_image,
    length,
    normal,
    one_hot,
    perceptron,
    pixel_log_sigma,
)

Seen = Mapping[str, Tensor]
"""A mask that marks which input variables a network can see. It has a boolean `[n]` for each variable name."""


class ConditionalArchitecture(Protocol):
    """A factory for the conditional network of one variable given the others."""

    def conditional(self, target: Variable, others: Sequence[Variable]) -> nn.Module:
        """Returns a module that implements `Conditional` for the target variable."""
        ...


class Conditional(Protocol):
    """A network that models the distribution of one variable given the visible other variables."""

    def noise(self, n: int, stream: torch.Generator) -> Tensor:
        """Samples the standard normal noise that the losses of n rows need, `[n, size]`."""
        ...

    def losses(self, rows: Rows, seen: Seen, noise: Tensor) -> Tensor:
        """Returns −log p of the target, or the negative ELBO, in nats, `[n]`. Each loss depends only on its own row."""
        ...

    def draw(self, rows: Rows, seen: Seen, stream: torch.Generator, *, noise: bool = True) -> Tensor:
        """Samples one value of the target variable for each row, `[n, *shape]`.

        If `noise` is False, the pixels of a real-valued image are set to their means instead of being sampled.
        """
        ...


@dataclass(frozen=True)
class FastConditionals(ConditionalArchitecture):
    """Small convolutional networks for a `DependencyNetwork`, which are fast on one CPU core.

    Each 2×2 block of pixels is first moved into channels (pixel unshuffle), which makes good use of the CPU cache. A
    class or a vector is predicted by two strided convolutions and one hidden layer. An image is predicted by a VAE,
    whose decoder sees the other images at two resolutions (a two-level U-Net).

    Arguments:
        width: the number of channels of the first convolution.
        hidden: the number of units of a hidden layer.
        code: the size of the VAE's latent code h for a real-valued image.
        bits_code: the size of h for a binary image.
        prior: whether h has a learned prior given the other variables, in place of a standard normal prior.
        depth: the number of convolutions at the finer level.
    """

    width: int = 16
    hidden: int = 128
    code: int = 32
    bits_code: int = 16
    prior: bool = True
    depth: int = 1

    def conditional(self, target: Variable, others: Sequence[Variable]) -> nn.Module:
        return (ImageConditional if is_image(target) else FlatConditional)(target, others, self)


PaperConditionals = partial(FastConditionals, width=64, hidden=512, code=256, bits_code=0, prior=False, depth=2)
"""The network sizes of experiment C in Schlesinger & Flach (2025), as far as that paper states them.

A real-valued image has a 256-dimensional latent code h, and a binary image has Bernoulli pixels without h. The paper
does not specify its layers, so these are those of `FastConditionals`, but wider and with one more per level. Unlike the
authors' code and `InvertingConditionals`, they have no built-in inversion.

Source: Schlesinger & Flach, *Game-theoretic distributed learning of generative models*, 2025.
"""


# --- the network of one variable --------------------------------------------------------------------------------------


_WIDEST = 6.0
"""The bound on the absolute value of a predicted log standard deviation.

The bound prevents overflow after a large gradient step early in training.
"""

_FOLD = 4
"""Image sides are padded to a multiple of this number, because they are halved twice."""


class FlatConditional(nn.Module):
    """The conditional network of a non-image variable, with a softmax, Bernoulli or Gaussian output.

    The entries of one vector are independent given the other variables. If `body` is given, it creates the layers from
    the inputs and the number of outputs.
    """

    def __init__(
        self,
        target: Variable,
        others: Sequence[Variable],
        sizes: FastConditionals,
        *,
        body: Callable[[Inputs, int], nn.Module] | None = None,
    ) -> None:
        super().__init__()
        self._target, self._categories, self.inputs = target, target.categories or 1, Inputs(others)
        out = one_hot_width(target) * (2 if target.kind == "real" else 1)
        self.body = _Predictor(self.inputs, sizes, out) if body is None else body(self.inputs, out)

    def logits(self, rows: Rows, seen: Seen) -> Tensor:
        """Returns the parameters of the target variable's distribution for each row, `[n, parameters]`.

        They are logits for a discrete variable, and means and log standard deviations for a real-valued variable.
        """
        output: Tensor = self.body(*self.inputs(rows, seen))
        return output

    def noise(self, n: int, stream: torch.Generator) -> Tensor:
        """Returns an empty tensor, `[n, 0]`, because this loss needs no noise."""
        return torch.empty((n, 0), device=stream.device)

    def losses(self, rows: Rows, seen: Seen, noise: Tensor) -> Tensor:
        output = self.logits(rows, seen)
        target = rows[self._target.name].reshape(len(output), -1)
        if self._target.kind == "categorical":
            each = functional.cross_entropy(output.reshape(-1, self._categories), target.flatten(), reduction="none")
            return each.view(len(target), -1).sum(1)
        return value_losses(target, *self._split(output))

    def draw(self, rows: Rows, seen: Seen, stream: torch.Generator, *, noise: bool = True) -> Tensor:
        output, shape = self.logits(rows, seen), (-1, *self._target.shape)
        if self._target.kind == "categorical":
            shares = torch.softmax(output.reshape(len(output), -1, self._categories), dim=2)
            return draw_classes(shares, stream).view(shape)
        return draw_values(*self._split(output), stream).view(shape)

    def _split(self, output: Tensor) -> tuple[Tensor, Tensor | None]:
        """Splits the network's output into the parameters of the target variable's distribution.

        For a real-valued variable it returns the means and the log standard deviations. For a binary variable it
        returns the logits and None.
        """
        if self._target.kind == "binary":
            return output, None
        mean, log_sigma = output.chunk(2, dim=1)
        return mean, _WIDEST * torch.tanh(log_sigma / _WIDEST)


class ImageConditional(nn.Module):
    """A conditional VAE for an image x given the other variables u: p(x | u) = ∫ p(h | u) p(x | h, u) dh.

    It is trained on the ELBO. Pixels are independent given h and u, and are Bernoulli or Gaussian with one learned σ.
    With a code size of 0 there is no h, and the loss is exactly −log p. The prior p(h | u) is N(0, I) or learned. With
    a learned prior, images match their class and style after far fewer steps.

    Source: Sohn, Lee & Yan, *Learning Structured Output Representation using Deep Conditional Generative Models*, 2015.
    """

    def __init__(self, target: Variable, others: Sequence[Variable], sizes: FastConditionals) -> None:
        super().__init__()
        code = sizes.bits_code if target.kind == "binary" else sizes.code
        self._name, self._code, self.inputs = target.name, code, Inputs(others)
        self.decoder = _Decoder(target, self.inputs, code, sizes)
        # Both networks output the mean and log-variance of h: the encoder from x and u, and the prior from u.
        self.encoder = _Encoder(target, self.inputs, 2 * code, sizes) if code else None
        self.prior = _Predictor(self.inputs, sizes, 2 * code) if code and sizes.prior else None
        self.log_sigma = pixel_log_sigma(target)

    def noise(self, n: int, stream: torch.Generator) -> Tensor:
        """Samples standard normal noise for the reparametrisation trick of the VAE, `[n, size of the latent code]`."""
        return normal((n, self._code), stream)

    def losses(self, rows: Rows, seen: Seen, noise: Tensor) -> Tensor:
        vector, planes = self.inputs(rows, seen)
        image = rows[self._name]
        divergence = image.new_zeros(len(image))
        if self.encoder is not None:
            shown = 2 * image - 1 if planes is None else torch.cat([2 * image - 1, planes], dim=1)
            mean, log_variance = mean_and_variance(self.encoder(vector, shown))
            divergence = gaussian_divergence(mean, log_variance, *self._code_prior(vector, planes))
            vector = with_code(mean, log_variance, noise, vector)
        return value_losses(image, self.decoder(vector, planes), self.log_sigma) + divergence

    def draw(self, rows: Rows, seen: Seen, stream: torch.Generator, *, noise: bool = True) -> Tensor:
        vector, planes = self.inputs(rows, seen)
        if self._code:
            vector = with_code(*self._code_prior(vector, planes), self.noise(len(vector), stream), vector)
        output: Tensor = self.decoder(vector, planes)
        return draw_values(output, self.log_sigma, stream) if noise or self.log_sigma is None else output

    def _code_prior(self, vector: Tensor, planes: Tensor | None) -> tuple[Tensor, Tensor]:
        """Returns the mean and the log-variance of the prior of the VAE's latent code, given the other variables.

        Both tensors have the shape `[n, size of the latent code]`.
        """
        if self.prior is None:
            zero = vector.new_zeros((len(vector), self._code))
            return zero, zero
        return mean_and_variance(self.prior(vector, planes))


class Inputs(nn.Module):
    """Encodes variables as network inputs. It has no parameters.

    Categories are one-hot encoded, bits become ±1, images are rescaled from [0, 1] to [−1, 1], and real-valued vectors
    are unchanged. A masked variable is all zeros, and an additional flag marks it as masked. If there are no input
    variables, the input vector is a constant 1.
    """

    def __init__(self, variables: Sequence[Variable]) -> None:
        super().__init__()
        self._flat = [v for v in variables if not is_image(v)]
        self.images = [v for v in variables if is_image(v)]
        self.size = sum(one_hot_width(v) for v in self._flat) + max(len(variables), 1)
        self.planes = sum(channels_of(v) for v in self.images)

    def forward(self, rows: Rows, seen: Seen) -> tuple[Tensor, Tensor | None]:
        """Encodes the rows, and returns a vector of the non-image inputs and the channels of the images.

        The vector has the shape `[n, size]`. The channels of all input images are concatenated into one tensor
        `[n, channels, height, width]`, which is None if no input is an image.
        """
        n = length(rows)
        flags = [seen[v.name].to(torch.float32)[:, None] for v in (*self._flat, *self.images)]
        if not flags:
            return torch.ones((n, 1), device=next(iter(rows.values())).device), None
        parts = []
        for v, flag in zip(self._flat, flags, strict=False):
            values = rows[v.name]
            if v.kind == "categorical":
                values = one_hot(values, v.categories or 1)
            parts.append((2 * values - 1 if v.kind == "binary" else values).reshape(n, -1) * flag)
        shown = [
            (2 * rows[v.name] - 1) * flag[:, :, None, None]
            for v, flag in zip(self.images, flags[len(self._flat) :], strict=True)
        ]
        return torch.cat([*parts, *flags], dim=1), torch.cat(shown, dim=1) if shown else None


class _Predictor(nn.Module):
    """A network that maps an input vector and optional image channels to outputs `[n, out]`.

    If there are no images, the network has a linear skip connection from the input to the output.
    """

    def __init__(self, inputs: Inputs, sizes: FastConditionals, out: int) -> None:
        super().__init__()
        given, size = inputs.size, sizes.width
        self.convolutions = self.linear = None
        if inputs.images:
            self.convolutions = nn.Sequential(
                nn.Conv2d(inputs.planes, size, 5, stride=2, padding=2),
                nn.SiLU(),
                *_more(size, sizes.depth - 1),
                nn.Conv2d(size, 2 * size, 3, stride=2, padding=1),
                nn.SiLU(),
                nn.Flatten(),
            )
            given += 2 * size * math.prod(folded_sides(inputs.images[0]))
        else:
            self.linear = nn.Linear(given, out, bias=False)
        self.dense = perceptron(given, sizes.hidden, out)

    def forward(self, vector: Tensor, planes: Tensor | None) -> Tensor:
        if self.convolutions is not None:
            vector = torch.cat([vector, self.convolutions(planes)], dim=1)
        output: Tensor = self.dense(vector)
        return output if self.linear is None else output + self.linear(vector)


class _Encoder(nn.Module):
    """The VAE encoder, which maps a vector and pixel-unshuffled image channels to outputs `[n, out]`."""

    def __init__(self, target: Variable, inputs: Inputs, out: int, sizes: FastConditionals) -> None:
        super().__init__()
        size = sizes.width
        self.first = nn.Conv2d(4 * (channels_of(target) + inputs.planes), size, 3, padding=1)
        self.second = nn.Conv2d(size, 2 * size, 3, stride=2, padding=1)
        self.dense = perceptron(2 * size * math.prod(folded_sides(target)) + inputs.size, sizes.hidden, out)

    def forward(self, vector: Tensor, planes: Tensor) -> Tensor:
        hidden = functional.silu(self.first(_fold(planes)))
        hidden = functional.silu(self.second(hidden)).flatten(1)
        numbers: Tensor = self.dense(torch.cat([hidden, vector], dim=1))
        return numbers


class _Decoder(nn.Module):
    """The VAE decoder, which predicts one image from the latent code and the other variables.

    Its inputs are a vector and the channels of the other images. Its output is `[n, channels, height, width]`.
    """

    def __init__(self, target: Variable, inputs: Inputs, code: int, sizes: FastConditionals) -> None:
        super().__init__()
        size, hidden, given = sizes.width, sizes.hidden, inputs.size + code
        self._sides, self._folded = target.shape[-2:], (2 * size, *folded_sides(target))
        area = math.prod(self._folded)
        if inputs.planes:
            self.first = nn.Conv2d(4 * inputs.planes, size, 3, padding=1)
            self.second = nn.Conv2d(size, 2 * size, 3, stride=2, padding=1)
            self.context = nn.Linear(area, hidden // 4)
            given += hidden // 4
        self.dense = perceptron(given, hidden, area)
        self.up = nn.Sequential(
            nn.Conv2d((3 if inputs.planes else 2) * size, size, 3, padding=1),
            nn.SiLU(),
            *_more(size, sizes.depth - 1),
        )
        self.out = nn.Conv2d(size, 4 * channels_of(target), 3, padding=1)

    def forward(self, vector: Tensor, planes: Tensor | None) -> Tensor:
        beside = below = None
        if planes is not None:
            beside = functional.silu(self.first(_fold(planes)))
            below = functional.silu(self.second(beside))
            vector = torch.cat([vector, self.context(below.flatten(1))], dim=1)
        hidden = self.dense(vector).view(-1, *self._folded)
        hidden = functional.interpolate(functional.silu(hidden if below is None else hidden + below), scale_factor=2)
        if beside is not None:
            hidden = torch.cat([hidden, beside], dim=1)
        image = functional.pixel_shuffle(self.out(self.up(hidden)), 2)
        return image[:, :, : self._sides[0], : self._sides[1]]


def _more(size: int, count: int) -> list[nn.Module]:
    """Returns `count` additional convolution layers that preserve the number of channels and the image size."""
    return [layer for _ in range(count) for layer in (nn.Conv2d(size, size, 3, padding=1), nn.SiLU())]


def folded_sides(image: Variable) -> tuple[int, int]:
    """Returns the height and the width of an image after it has been padded and downsampled twice by a factor of 2."""
    rows, columns = image.shape[-2:]
    return -(-rows // _FOLD), -(-columns // _FOLD)


def _fold(planes: Tensor) -> Tensor:
    """Halves the height and the width of images by moving each 2×2 block of pixels into channels (pixel unshuffle).

    The images are first padded so that their height and width are multiples of 4.
    """
    rows, columns = planes.shape[-2:]
    return functional.pixel_unshuffle(functional.pad(planes, (0, -columns % _FOLD, 0, -rows % _FOLD)), 2)


def channels_of(variable: Variable) -> int:
    """Returns the number of channels of an image."""
    return variable.shape[0] if len(variable.shape) == 3 else 1


def gaussian_divergence(mean: Tensor, log_variance: Tensor, prior_mean: Tensor, prior_log_variance: Tensor) -> Tensor:
    """Returns the Kullback-Leibler divergence of a diagonal Gaussian from a diagonal Gaussian prior, `[n]`."""
    log_ratio = log_variance - prior_log_variance
    scaled = (mean - prior_mean).square() * torch.exp(-prior_log_variance)
    return 0.5 * (scaled + log_ratio.exp() - 1 - log_ratio).sum(1)


def with_code(mean: Tensor, log_variance: Tensor, noise: Tensor, given: Tensor) -> Tensor:
    """Returns the input of a VAE's decoder: a code from a diagonal Gaussian, followed by the `given` values."""
    return torch.cat([mean + torch.exp(0.5 * log_variance) * noise, given], dim=1)


def mean_and_variance(output: Tensor) -> tuple[Tensor, Tensor]:
    """Splits a network's output into means and bounded log-variances."""
    mean, log_variance = output.chunk(2, dim=1)
    return mean, log_variance.clamp(-2 * _WIDEST, 2 * _WIDEST)


def value_losses(values: Tensor, output: Tensor, log_sigma: Tensor | None) -> Tensor:
    """Returns the negative log-likelihood of each row of `values`, `[n]`.

    As in `draw_values`, the values are Gaussian with the means `output`. If `log_sigma` is None, they are instead
    Bernoulli with the logits `output`.
    """
    if log_sigma is None:
        return functional.binary_cross_entropy_with_logits(output, values, reduction="none").flatten(1).sum(1)
    scaled = (values.flatten(1) - output.flatten(1)) * torch.exp(-log_sigma)
    return (0.5 * scaled.square() + log_sigma + HALF_LOG_TAU).sum(1)
