"""The networks of conditional distributions: p(v | other variables) for vectors, classes and images."""

import math
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Protocol, TypeAlias

import torch
from torch import Tensor, nn
from torch.nn import functional

from ....games import Variable
from .tensors import HALF_LOG_TAU, Rows, draw_classes, draw_values, length, normal, one_hot, perceptron, pixel_log_sigma

Seen: TypeAlias = Mapping[str, Tensor]
"""Which variables of each row a network may look at: name → `[n]`, booleans."""

_WIDEST = 6.0
"""Bound of a log standard deviation, which keeps a first wild step from overflowing."""

_FOLD = 4
"""Sides are padded to a multiple of it: they are folded once and halved once."""


class ConditionalArchitecture(Protocol):
    """Makes the network of one variable given others."""

    def conditional(self, target: Variable, others: Sequence[Variable]) -> nn.Module:
        """A module that is a `Conditional`."""
        ...


@dataclass(frozen=True)
class FastConditionals(ConditionalArchitecture):
    """Images are folded to half their sides and four times their planes, so that one core makes use of its cache.

    Two strided convolutions over the images and one hidden layer predict a class or a vector. A VAE predicts an image;
    its decoder sees the other images at two resolutions (a U-net of two levels).

    Arguments:
        width: planes of the first convolution.
        hidden: units of a hidden layer.
        code: size of h of a real image.
        bits_code: size of h of a binary image.
        prior: whether h has a learned prior given the other variables, in place of a standard normal one.
    """

    width: int = 16
    hidden: int = 128
    code: int = 32
    bits_code: int = 16
    prior: bool = True

    def conditional(self, target: Variable, others: Sequence[Variable]) -> nn.Module:
        return (ImageConditional if is_image(target) else FlatConditional)(target, others, self, depth=1)


@dataclass(frozen=True)
class PaperConditionals(ConditionalArchitecture):
    """The sizes of the paper's experiment C as far as it prints them: a 256-dimensional h of a real image.

    A binary image has Bernoulli pixels without h. Layers are those of `FastConditionals`, wider and one more a level;
    the paper does not print its own.

    Arguments: as those of `FastConditionals`.

    Source: Schlesinger & Flach, *Game-theoretic distributed learning of generative models*, 2025.
    """

    width: int = 64
    hidden: int = 512
    code: int = 256
    bits_code: int = 0
    prior: bool = False

    def conditional(self, target: Variable, others: Sequence[Variable]) -> nn.Module:
        return (ImageConditional if is_image(target) else FlatConditional)(target, others, self, depth=2)


CONDITIONAL_ARCHITECTURES: dict[str, Callable[..., ConditionalArchitecture]] = {
    "fast": FastConditionals,
    "paper": PaperConditionals,
}
"""The names that experiment files know."""


_Sizes: TypeAlias = FastConditionals | PaperConditionals


class Conditional(Protocol):
    """p(v | the others that are seen)."""

    def noise(self, n: int, stream: torch.Generator) -> Tensor:
        """What the losses of n rows need to draw: `[n, size]`, standard normal."""
        ...

    def losses(self, rows: Rows, seen: Seen, noise: Tensor) -> Tensor:
        """−log p of the target in `rows`, or the negative ELBO, in nats: `[n]`. That of a row depends on it alone."""
        ...

    def draw(self, rows: Rows, seen: Seen, stream: torch.Generator, *, noise: bool = True) -> Tensor:
        """One value a row: `[n, *shape]`. Without `noise` real images are the means of their pixels."""
        ...


class FlatConditional(nn.Module):
    """Classes by softmax, bits by independent Bernoulli, real values by independent Gaussian distributions.

    The entries of one vector are independent given the other variables.
    """

    def __init__(self, target: Variable, others: Sequence[Variable], sizes: _Sizes, depth: int) -> None:
        super().__init__()
        self._target, self._categories, self.inputs = target, target.categories or 1, Inputs(others)
        self.body = _Predictor(self.inputs, sizes, _width(target) * (2 if target.kind == "real" else 1), depth)

    def logits(self, rows: Rows, seen: Seen) -> Tensor:
        """The output of the network: log-odds, or means and log standard deviations, `[n, numbers]`."""
        output: Tensor = self.body(*self.inputs(rows, seen))
        return output

    def noise(self, n: int, stream: torch.Generator) -> Tensor:
        """None is needed: `[n, 0]`."""
        return torch.empty((n, 0), device=stream.device)

    def losses(self, rows: Rows, seen: Seen, noise: Tensor) -> Tensor:
        output = self.logits(rows, seen)
        target = rows[self._target.name].reshape(len(output), -1)
        if self._target.kind == "categorical":
            each = functional.cross_entropy(output.reshape(-1, self._categories), target.flatten(), reduction="none")
            return each.view(len(target), -1).sum(1)
        return _value_losses(target, *self._split(output))

    def draw(self, rows: Rows, seen: Seen, stream: torch.Generator, *, noise: bool = True) -> Tensor:
        output, shape = self.logits(rows, seen), (-1, *self._target.shape)
        if self._target.kind == "categorical":
            return draw_classes(torch.softmax(output.reshape(-1, self._categories), dim=1), stream).view(shape)
        return draw_values(*self._split(output), stream).view(shape)

    def _split(self, output: Tensor) -> tuple[Tensor, Tensor | None]:
        """Means and log σ of real values; logits and None of bits."""
        if self._target.kind == "binary":
            return output, None
        mean, log_sigma = output.chunk(2, dim=1)
        return mean, _WIDEST * torch.tanh(log_sigma / _WIDEST)


class ImageConditional(nn.Module):
    """An image x given the others u by a conditional VAE: p(x | u) = ∫ p(h | u) p(x | h, u) dh, learned by the ELBO.

    Pixels are independent given h and u: Bernoulli, or Gaussian of one learned σ. With a code of size 0 there is no h,
    and the loss is −log p itself. p(h | u) is N(0, I), or learned: images then agree with their class and style after
    far fewer steps.

    Source: Sohn, Lee & Yan, *Learning Structured Output Representation using Deep Conditional Generative Models*, 2015.
    """

    def __init__(self, target: Variable, others: Sequence[Variable], sizes: _Sizes, depth: int) -> None:
        super().__init__()
        code = sizes.bits_code if target.kind == "binary" else sizes.code
        self._name, self._code, self.inputs = target.name, code, Inputs(others)
        self.decoder = _Decoder(target, self.inputs, code, sizes, depth)
        # both give mean and log-variance of h: the encoder from x and u, the prior from u
        self.encoder = _Encoder(target, self.inputs, 2 * code, sizes) if code else None
        self.prior = _Predictor(self.inputs, sizes, 2 * code, depth) if code and sizes.prior else None
        self.log_sigma = pixel_log_sigma(target)

    def noise(self, n: int, stream: torch.Generator) -> Tensor:
        """That of h: `[n, code]`."""
        return normal((n, self._code), stream)

    def losses(self, rows: Rows, seen: Seen, noise: Tensor) -> Tensor:
        vector, planes = self.inputs(rows, seen)
        image = rows[self._name]
        divergence = image.new_zeros(len(image))
        if self.encoder is not None:
            shown = 2 * image - 1 if planes is None else torch.cat([2 * image - 1, planes], dim=1)
            mean, log_variance = _mean_and_variance(self.encoder(vector, shown))
            prior_mean, prior_log_variance = self._code_prior(vector, planes)
            log_ratio = log_variance - prior_log_variance
            scaled = (mean - prior_mean).square() * torch.exp(-prior_log_variance)
            divergence = 0.5 * (scaled + log_ratio.exp() - 1 - log_ratio).sum(1)
            vector = torch.cat([mean + torch.exp(0.5 * log_variance) * noise, vector], dim=1)
        return _value_losses(image, self.decoder(vector, planes), self.log_sigma) + divergence

    def draw(self, rows: Rows, seen: Seen, stream: torch.Generator, *, noise: bool = True) -> Tensor:
        vector, planes = self.inputs(rows, seen)
        if self._code:
            mean, log_variance = self._code_prior(vector, planes)
            vector = torch.cat([mean + torch.exp(0.5 * log_variance) * normal(mean.shape, stream), vector], dim=1)
        output: Tensor = self.decoder(vector, planes)
        return draw_values(output, self.log_sigma, stream) if noise or self.log_sigma is None else output

    def _code_prior(self, vector: Tensor, planes: Tensor | None) -> tuple[Tensor, Tensor]:
        """Mean and log-variance of h before x is seen: `[n, code]` each."""
        if self.prior is None:
            zero = vector.new_zeros((len(vector), self._code))
            return zero, zero
        return _mean_and_variance(self.prior(vector, planes))


class Inputs(nn.Module):
    """Brings variables into the form that networks take, without parameters of its own.

    Classes become one-hot numbers, bits become ±1, images with values in [0, 1] values in [−1, 1]; real vectors stay as
    they are. A hidden variable is all zeros, and a flag says so. Where there is no other variable the vector is a
    constant 1.
    """

    def __init__(self, variables: Sequence[Variable]) -> None:
        super().__init__()
        self._flat = [v for v in variables if not is_image(v)]
        self.images = [v for v in variables if is_image(v)]
        self.size = sum(_width(v) for v in self._flat) + max(len(variables), 1)
        self.planes = sum(_channels(v) for v in self.images)

    def forward(self, rows: Rows, seen: Seen) -> tuple[Tensor, Tensor | None]:
        """The vector, `[n, size]`, and the planes, `[n, planes, rows, columns]`; None for no images."""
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
    """Numbers `[n, out]` from a vector and planes; a linear path runs beside the hidden layers of vectors alone."""

    def __init__(self, inputs: Inputs, sizes: _Sizes, out: int, depth: int) -> None:
        super().__init__()
        given, size = inputs.size, sizes.width
        self.convolutions = self.linear = None
        if inputs.images:
            self.convolutions = nn.Sequential(
                nn.Conv2d(inputs.planes, size, 5, stride=2, padding=2),
                nn.SiLU(),
                *_more(size, depth - 1),
                nn.Conv2d(size, 2 * size, 3, stride=2, padding=1),
                nn.SiLU(),
                nn.Flatten(),
            )
            given += 2 * size * math.prod(_folded_sides(inputs.images[0]))
        else:
            self.linear = nn.Linear(given, out, bias=False)
        self.dense = perceptron(given, sizes.hidden, out)

    def forward(self, vector: Tensor, planes: Tensor | None) -> Tensor:
        if self.convolutions is not None:
            vector = torch.cat([vector, self.convolutions(planes)], dim=1)
        output: Tensor = self.dense(vector)
        return output if self.linear is None else output + self.linear(vector)


class _Encoder(nn.Module):
    """Numbers `[n, out]` from a vector and planes, folded."""

    def __init__(self, target: Variable, inputs: Inputs, out: int, sizes: _Sizes) -> None:
        super().__init__()
        size = sizes.width
        self.first = nn.Conv2d(4 * (_channels(target) + inputs.planes), size, 3, padding=1)
        self.second = nn.Conv2d(size, 2 * size, 3, stride=2, padding=1)
        self.dense = perceptron(2 * size * math.prod(_folded_sides(target)) + inputs.size, sizes.hidden, out)

    def forward(self, vector: Tensor, planes: Tensor) -> Tensor:
        hidden = functional.silu(self.first(_fold(planes)))
        hidden = functional.silu(self.second(hidden)).flatten(1)
        numbers: Tensor = self.dense(torch.cat([hidden, vector], dim=1))
        return numbers


class _Decoder(nn.Module):
    """An image `[n, out, rows, columns]` from a vector and the planes of the other images."""

    def __init__(self, target: Variable, inputs: Inputs, code: int, sizes: _Sizes, depth: int) -> None:
        super().__init__()
        size, hidden, given = sizes.width, sizes.hidden, inputs.size + code
        self._sides, self._folded = target.shape[-2:], (2 * size, *_folded_sides(target))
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
            *_more(size, depth - 1),
        )
        self.out = nn.Conv2d(size, 4 * _channels(target), 3, padding=1)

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
    """Further convolutions that keep planes and sides."""
    return [layer for _ in range(count) for layer in (nn.Conv2d(size, size, 3, padding=1), nn.SiLU())]


def _folded_sides(image: Variable) -> tuple[int, int]:
    """Sides of an image that was folded once and halved once."""
    rows, columns = image.shape[-2:]
    return -(-rows // _FOLD), -(-columns // _FOLD)


def _fold(planes: Tensor) -> Tensor:
    """Four times the planes at half the sides, which are padded so that they can be halved once more."""
    rows, columns = planes.shape[-2:]
    return functional.pixel_unshuffle(functional.pad(planes, (0, -columns % _FOLD, 0, -rows % _FOLD)), 2)


def is_image(variable: Variable) -> bool:
    """Whether networks take a variable as planes: bits or real values of shape (rows, columns) or (channels, …)."""
    return variable.kind in ("binary", "real") and len(variable.shape) in (2, 3)


def _channels(variable: Variable) -> int:
    """Planes of an image."""
    return variable.shape[0] if len(variable.shape) == 3 else 1


def _width(variable: Variable) -> int:
    """Numbers by which a vector sees a variable, or a network describes it."""
    return variable.size * (variable.categories or 1)


def _mean_and_variance(output: Tensor) -> tuple[Tensor, Tensor]:
    mean, log_variance = output.chunk(2, dim=1)
    return mean, log_variance.clamp(-2 * _WIDEST, 2 * _WIDEST)


def _value_losses(values: Tensor, output: Tensor, log_sigma: Tensor | None) -> Tensor:
    """−log p of values `[n, …]` that are distributed as in `draw_values`: `[n]`."""
    if log_sigma is None:
        return functional.binary_cross_entropy_with_logits(output, values, reduction="none").flatten(1).sum(1)
    scaled = (values.flatten(1) - output.flatten(1)) * torch.exp(-log_sigma)
    return (0.5 * scaled.square() + log_sigma + HALF_LOG_TAU).sum(1)
