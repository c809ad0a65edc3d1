"""Conditional networks for images whose colours are inverted inside a mask, as in PolyMNIST."""

import math
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from functools import partial

import torch
from torch import Tensor, nn
from torch.nn import functional

from ....games import SpaceError, Variable
from .conditionals import (
    ConditionalArchitecture,
    FastConditionals,
    FlatConditional,
    Inputs,
    Seen,
    channels_of,
    folded_sides,
    gaussian_divergence,
    mean_and_variance,
    value_losses,
    with_code,
)
from .tensors import Rows, draw_bits, draw_values, is_image, normal, perceptron

_LABEL_GAIN = 5.0
"""Scales the variables on which the VAE of shapes is conditioned, so that it learns to use them before its code."""


@dataclass(frozen=True)
class InvertingConditionals(ConditionalArchitecture):
    """Networks for a `DependencyNetwork` whose image x is a background b that is inverted inside a binary mask s.

        x = (1 − s) b + s (1 − b)

    If no row has both x and s, the data do not determine how they are related. These networks assume the equation, as
    the authors' code does, and learn the background, the shapes of masks, and the segmentation of an image.

    The model may have one binary image, the mask, and after it one real-valued image with pixels in [0, 1]. In a model
    without a mask, the image has the VAE of `FastConditionals`. The arguments are the same as those of that class.

    Source: Schlesinger & Flach, *Game-theoretic distributed learning of generative models*, 2025, experiment C.
    """

    width: int = 16
    hidden: int = 128
    code: int = 8
    bits_code: int = 8
    prior: bool = True

    def conditional(self, target: Variable, others: Sequence[Variable]) -> nn.Module:
        mask = _only_image("binary", [target, *others])
        image = _only_image("real", [target, *others])
        flat = Inputs([v for v in others if not is_image(v)])
        sizes = FastConditionals(**asdict(self))
        if target is mask:
            return _Mask(target, image, flat, sizes)
        if target is image and mask is not None:
            return _InvertedImage(target, mask, flat, sizes)
        if target is image or image is None:
            return sizes.conditional(target, others)
        return FlatConditional(target, others, sizes, body=partial(_Classifier, image, sizes))


def _only_image(kind: str, variables: Sequence[Variable]) -> Variable | None:
    found = [v for v in variables if is_image(v) and v.kind == kind]
    if len(found) > 1:
        raise SpaceError(
            f"architecture 'inverting' got the {kind} images {', '.join(v.name for v in found)}, expected at most one; "
            "use the architecture 'fast'"
        )
    return next(iter(found), None)


class _InvertedImage(nn.Module):
    """The conditional of the image: a VAE of the background, whose output is inverted inside the mask.

    The mean and the standard deviation of the background have a quarter of the image's resolution. They are too coarse
    to draw a stroke, so only the mask can explain it.
    """

    def __init__(self, image: Variable, mask: Variable, inputs: Inputs, sizes: FastConditionals) -> None:
        super().__init__()
        self._image, self._mask, self.inputs = image, mask.name, inputs
        self._coarse = folded_sides(image)
        area = math.prod(self._coarse)
        self.vae = _DenseVAE(channels_of(image) * area, (channels_of(image) + 1) * area, inputs.size, sizes.code, sizes)

    def noise(self, n: int, stream: torch.Generator) -> Tensor:
        return normal((n, self.vae.code), stream)

    def losses(self, rows: Rows, seen: Seen, noise: Tensor) -> Tensor:
        background = _invert(rows[self._image.name], rows[self._mask])
        coarse = functional.adaptive_avg_pool2d(background, self._coarse)
        output, divergence = self.vae.reconstruct(4 * coarse - 2, self.inputs(rows, seen)[0], noise)
        mean, log_sigma = self._pixels(output)
        return value_losses(background, mean, log_sigma.expand_as(mean).flatten(1)) + divergence

    def draw(self, rows: Rows, seen: Seen, stream: torch.Generator, *, noise: bool = True) -> Tensor:
        if not seen[self._mask].all():
            raise SpaceError(
                f"architecture 'inverting' cannot sample the image {self._image.name!r} before its mask "
                f"{self._mask!r}; put the mask first among the variables of the data"
            )
        mean, log_sigma = self._pixels(self.vae.draw(self.inputs(rows, seen)[0], stream))
        return _invert(draw_values(mean, log_sigma, stream) if noise else mean, rows[self._mask])

    def _pixels(self, output: Tensor) -> tuple[Tensor, Tensor]:
        """Returns the background's mean, `[n, channels, height, width]`, and its log σ, `[n, 1, height, width]`."""
        coarse = output.view(len(output), -1, *self._coarse)
        fine = functional.interpolate(coarse, self._image.shape[-2:], mode="bilinear")
        sigma = 0.02 + 0.3 * torch.sigmoid(fine[:, -1:])  # Without a floor, plain backgrounds would dominate the loss.
        return 0.5 + 0.25 * fine[:, :-1], sigma.log()


def _invert(image: Tensor, mask: Tensor) -> Tensor:
    return image + mask * (1 - 2 * image)


class _Mask(nn.Module):
    """The conditional of the mask: a segmentation of the image if that is visible, and otherwise a VAE of shapes.

    Every row trains both. The segmentation does not see the label, so it cannot pass the label on to the classifier.
    """

    def __init__(self, mask: Variable, image: Variable | None, inputs: Inputs, sizes: FastConditionals) -> None:
        super().__init__()
        if channels_of(mask) != 1:
            raise SpaceError(
                f"the mask {mask.name!r} has {channels_of(mask)} channels, expected 1; use the architecture 'fast'"
            )
        self._name, self.inputs = mask.name, inputs
        self.vae = _DenseVAE(mask.size, mask.size, inputs.size, sizes.bits_code, sizes)
        self.segmenter = None if image is None else _Segmenter(image, sizes.width)

    def noise(self, n: int, stream: torch.Generator) -> Tensor:
        return normal((n, self.vae.code), stream)

    def losses(self, rows: Rows, seen: Seen, noise: Tensor) -> Tensor:
        mask = rows[self._name]
        logits, divergence = self.vae.reconstruct(mask, _LABEL_GAIN * self.inputs(rows, seen)[0], noise)
        losses = value_losses(mask.flatten(1), logits, None) + divergence
        return losses if self.segmenter is None else losses + value_losses(mask, self.segmenter(rows), None)

    def draw(self, rows: Rows, seen: Seen, stream: torch.Generator, *, noise: bool = True) -> Tensor:
        logits = self.vae.draw(_LABEL_GAIN * self.inputs(rows, seen)[0], stream).view_as(rows[self._name])
        if self.segmenter is not None:
            logits = torch.where(seen[self.segmenter.name][:, None, None, None], self.segmenter(rows), logits)
        return draw_bits(logits, stream) if noise else _likeliest_pixels(logits)


def _likeliest_pixels(logits: Tensor) -> Tensor:
    """Returns masks of the expected area from the most probable pixels. A fixed threshold would break faint strokes."""
    flat = logits.flatten(1)
    ranks = flat.argsort(dim=1, descending=True).argsort(dim=1)
    area = torch.sigmoid(flat).sum(1, keepdim=True).round()
    return (ranks < area).to(logits.dtype).view_as(logits)


class _DenseVAE(nn.Module):
    """A conditional VAE of dense layers, which encodes `size` values and decodes `out` values, given `given` values."""

    def __init__(self, size: int, out: int, given: int, code: int, sizes: FastConditionals) -> None:
        super().__init__()
        self.code = code
        self.encoder = perceptron(size + given, sizes.hidden, 2 * code) if code else None
        self.decoder = perceptron(code + given, sizes.hidden, sizes.hidden, out)
        self.prior = perceptron(given, sizes.hidden, 2 * code) if code and sizes.prior else None

    def reconstruct(self, values: Tensor, given: Tensor, noise: Tensor) -> tuple[Tensor, Tensor]:
        """Returns the output for a code from the posterior, and the divergence of the posterior from the prior."""
        mean, log_variance = self._gaussian(self.encoder, torch.cat([values.flatten(1), given], dim=1))
        divergence = gaussian_divergence(mean, log_variance, *self._gaussian(self.prior, given))
        return self.decoder(with_code(mean, log_variance, noise, given)), divergence

    def draw(self, given: Tensor, stream: torch.Generator) -> Tensor:
        """Returns the output for a code from the prior, `[n, out]`."""
        mean, log_variance = self._gaussian(self.prior, given)
        output: Tensor = self.decoder(with_code(mean, log_variance, normal(mean.shape, stream), given))
        return output

    def _gaussian(self, network: nn.Module | None, inputs: Tensor) -> tuple[Tensor, Tensor]:
        return mean_and_variance(inputs.new_zeros((len(inputs), 2 * self.code)) if network is None else network(inputs))


class _Contrast(nn.Module):
    """A strided convolution of an image in [−1, 1], after its mean colour and its contrast have been normalised.

    The mean colour scales the outputs, because it determines whether an inverted stroke is lighter or darker.
    """

    def __init__(self, channels: int, width: int) -> None:
        super().__init__()
        self.convolution = nn.Conv2d(channels, width, 5, stride=2, padding=2)
        self.gain = nn.Linear(channels, width)

    def forward(self, image: Tensor) -> Tensor:
        colour = image.mean((2, 3))
        centred = image - colour[:, :, None, None]
        contrast = centred.square().mean((1, 2, 3), keepdim=True).sqrt()
        output: Tensor = self.convolution(centred / (contrast + 0.02)) * (1 + self.gain(4 * colour)[:, :, None, None])
        return output


class _Segmenter(nn.Module):
    """A convolutional network that maps the image to the logits of its mask, `[n, 1, height, width]`."""

    def __init__(self, image: Variable, width: int) -> None:
        super().__init__()
        self.name = image.name
        self.first = _Contrast(channels_of(image), width)
        self.context = nn.Sequential(
            nn.SiLU(),
            nn.Conv2d(width, width, 3, padding=1),
            nn.SiLU(),
            nn.Conv2d(width, width, 3, padding=1),
            nn.SiLU(),
        )
        self.detail = nn.Sequential(nn.Conv2d(width, width, 1), nn.SiLU())
        self.out = nn.Conv2d(width, 4, 1)

    def forward(self, rows: Rows) -> Tensor:
        image = rows[self.name]
        hidden = self.first(2 * image - 1)
        output = functional.pixel_shuffle(self.out(self.context(hidden) + self.detail(hidden)), 2)
        # Masks start nearly empty. With half of the pixels inverted, every background would average to grey.
        return 3 * output[:, :, : image.shape[2], : image.shape[3]] - 2


class _Classifier(nn.Module):
    """The layers that predict a class or a vector from the image, any mask, and the other variables.

    It begins like the segmenter, so a plain classifier has the same normalisation of colours as a model with a mask.
    """

    def __init__(self, image: Variable, sizes: FastConditionals, inputs: Inputs, out: int) -> None:
        super().__init__()
        width = sizes.width
        self._channels = [channels_of(v) for v in inputs.images]
        self.first = nn.ModuleList(
            _Contrast(channels, width) if v is image else nn.Conv2d(channels, width, 5, stride=2, padding=2)
            for v, channels in zip(inputs.images, self._channels, strict=True)
        )
        self.second = nn.Sequential(nn.SiLU(), nn.Conv2d(width, 2 * width, 3, stride=2, padding=1), nn.SiLU())
        self.dense = perceptron(inputs.size + 2 * width * math.prod(folded_sides(image)), sizes.hidden, out)

    def forward(self, vector: Tensor, planes: Tensor) -> Tensor:
        images = torch.split(planes, self._channels, dim=1)
        hidden = sum(layer(image) for layer, image in zip(self.first, images, strict=True))
        output: Tensor = self.dense(torch.cat([vector, self.second(hidden).flatten(1)], dim=1))
        return output
