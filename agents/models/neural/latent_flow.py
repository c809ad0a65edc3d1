"""A class-conditional flow in the latent space of an autoencoder, which `flow` uses with the option `latent`."""

import math
from collections.abc import Iterator, Sequence
from typing import Any

import numpy as np
import torch
from torch import Tensor, nn

from ....games import Batch, Space, SpaceError
from ....games.model_traits import ModelTags
from ....games.space import describe_variables
from ....topology._support.values.counts import require_count
from ..protocol import Array, not_learned
from ..sampling import class_weights
from .steps import RowLosses, SourceRows
from .subclassing import refuse_privacy, whole_rows
from .tensors import draw_classes, normal, one_hot, perceptron, to_batch, to_float64, torch_stream, uniform
from .training import TorchModel

_TRAINING = {"batch": 128, "warmup": 8000, "steps": 500, "rate": 3e-3, "decay": 1000.0}

_CODE_NOISE, _CODE_PENALTY = 0.1, 0.01
"""The standard deviation of the noise on a code, and the weight of its squared norm. They keep codes near size 1."""

_GRAIN = 0.15
"""The largest standard deviation of the noise on generated pixels, as a fraction of the range of the pixels."""

_MOST_CHANNELS = 4
"""The length up to which an axis of an image is taken to hold colours."""

_SOLVER_STEPS = 8
"""The number of midpoint steps that carry noise to a code."""

_CHUNK = 1000
"""The number of rows per forward pass when generating."""


class LatentFlowModel(TorchModel["_Networks"]):
    """A model p(c) p(z | c) p(x | z) of images, with a dense autoencoder and a continuous flow over its codes z.

    The autoencoder minimises the squared error. In the same steps, a velocity field v learns the codes of each class by
    flow matching: it minimises ‖v(ε + t (z − ε), t, c) − (z − ε)‖² for standard normal ε and uniform t. A sample
    follows v from noise to a code, and is decoded. Decoded images are too smooth, so pixels inside the range of the
    training pixels get noise. No pixel leaves this range. p(c) is the class frequency in the newest weighted sources.

    The model has no log-density, and does not impute missing variables.

    Arguments:
        space: one real-valued array, such as a grey or colour image, and optionally a class.
        latent: the number of values in a code.
        width: the width of the hidden layers. The last hidden layer of the decoder is twice as wide.
        training: the training options of `TorchModel`. The defaults are 8,000 steps in the first call of `learn` and
            500 in later calls, with a batch size of 128.

    Raises:
        SpaceError: the space is not one real-valued array and at most one class.
        PrivacyError: a privacy budget is given, which this model does not support.
        ValueError: an option is out of range.

    Sources: Xiao, Yan & Amit, *Generative Latent Flow*, 2019; Lipman et al., *Flow Matching for Generative Modeling*,
    2023.

    >>> from nashgossip.agents import Source
    >>> from nashgossip.games import Variable
    >>> space = Space((Variable("c", "categorical", categories=3), Variable("x", "real", (4, 4))))
    >>> model, rng = LatentFlowModel(space, latent=2, width=8, warmup=5), np.random.default_rng(0)
    >>> model.learn([Source(space.batch({"c": [0, 2, 2, 2], "x": rng.random((4, 4, 4))}), 1.0)], rng)
    >>> model.class_shares().tolist()
    [0.25, 0.0, 0.75]
    """

    # The constructor receives a budget only to refuse it, so that the error can name the option `latent`.
    model_tags = ModelTags(label=True, numeric=True, privacy="steps")

    def __init__(self, space: Space, *, latent: int = 32, width: int = 256, **training: Any) -> None:
        arrays = [v for v in space if v.kind == "real" and v.shape]
        if len(arrays) != 1 or len(space.names) != 1 + len(space.labels[:1]):
            raise SpaceError(
                f"a flow with `latent` is over {describe_variables(space)}, expected one real-valued array and at most "
                "one class; select them with the option `variables`, or use low-rank-mixture"
            )
        require_count("latent is", latent)
        require_count("width is", width)
        refuse_privacy("a flow with `latent`", training.get("privacy"))
        self._image = arrays[0]
        self.label = next(iter(space.labels), None)
        classes = 1 if self.label is None else space[self.label].categories or 1
        super().__init__(space, lambda: _Networks(arrays[0].shape, latent, width, classes), **{**_TRAINING, **training})

    def losses(self, minibatch: Sequence[SourceRows], stream: torch.Generator) -> Iterator[RowLosses]:
        """Yields the sum of the autoencoder's and the flow's loss for each row.

        It also updates the class shares and the range of the pixels. The first call sets the scaling of the pixels.

        Raises:
            SpaceError: the rows lack the image or the class.
        """
        rows, network = whole_rows(self.space, minibatch), self.network
        x = rows[self._image.name].flatten(1)
        if not network.has_learned:
            network.scale_by(x)
        network.widen_range(x)

        network.shares.copy_(torch.as_tensor(class_weights([part.source for part in minibatch], self.label)))
        code = len(x), network.latent
        examples = {
            "x": x,
            "class": x.new_zeros(len(x), dtype=torch.int64) if self.label is None else rows[self.label],
            "jitter": normal(code, stream),
            "start": normal(code, stream),
            "time": uniform((len(x), 1), stream),
        }
        yield RowLosses(network.loss, examples)

    def generate(self, n: int, rng: np.random.Generator) -> Batch:
        """Samples n images, each with its class if the model has one."""
        stream = torch_stream(rng, self.device)
        return self._images_of(draw_classes(self._learned.shares.expand(n, -1), stream), stream)

    def generate_classes(self, batch: Batch, rng: np.random.Generator) -> Batch:
        """Samples one image for the class of each row.

        Raises:
            SpaceError: the model has no class.
            ValueError: a row has a class whose share in `class_shares` is 0.
        """
        if self.label is None:
            raise SpaceError("this flow has no class variable, so it cannot generate rows of given classes")
        classes = batch[self.label].astype(np.int64)
        if len(unknown := classes[self.class_shares()[classes] == 0]):
            raise ValueError(
                f"cannot generate rows of class {unknown[0]}, expected a class of the newest training rows; see "
                "class_shares()"
            )
        return self._images_of(torch.as_tensor(classes, device=self.device), torch_stream(rng, self.device))

    def class_shares(self) -> Array:
        """Returns p(c), `[classes]`. A model without a class has the single share 1."""
        shares = to_float64(self._learned.shares)
        return np.asarray(shares / shares.sum())

    @property
    def _learned(self) -> _Networks:
        if not self.network.has_learned:
            raise not_learned("flow")
        return self.network

    def _images_of(self, classes: Tensor, stream: torch.Generator) -> Batch:
        if not len(classes):
            return self.space.empty()
        with torch.no_grad(), self._running():
            x = torch.cat([self.network.draw(part, stream) for part in torch.split(classes, _CHUNK)])
        rows = {self._image.name: x.reshape(-1, *self._image.shape)}
        if self.label is not None:
            rows[self.label] = classes
        return to_batch(self.space, self._row_encoding, rows)


class _Networks(nn.Module):
    """The encoder, the decoder and the velocity field, with the statistics of the training rows.

    `mean` and `scale` standardise the flattened images, `low` and `high` are the extreme pixels seen, and `shares` is
    p(c). A scale of 0 means that the networks have not been trained.
    """

    mean: Tensor
    scale: Tensor
    low: Tensor
    high: Tensor
    shares: Tensor

    def __init__(self, shape: tuple[int, ...], latent: int, width: int, classes: int) -> None:
        super().__init__()
        self.shape, self.latent, size = shape, latent, math.prod(shape)
        self.encoder = perceptron(size, width, latent, activation=nn.ReLU)
        self.decoder = perceptron(latent, width, 2 * width, size, activation=nn.ReLU)
        self.field = perceptron(latent + 1 + classes, width, width, width, latent)
        for name, sizes in {"mean": (size,), "scale": (), "low": (), "high": (), "shares": (classes,)}.items():
            self.register_buffer(name, torch.zeros(sizes))

    @property
    def has_learned(self) -> bool:
        return bool(self.scale > 0)

    def scale_by(self, x: Tensor) -> None:
        """Sets the scaling from images `[n, d]`. One scale for all pixels keeps nearly constant ones small."""
        spread = 3 * x.std(correction=0)
        self.mean.copy_(x.mean(0))
        self.scale.fill_(float(spread) or 1.0)
        self.low.copy_(x.min())
        self.high.copy_(x.max())

    def widen_range(self, x: Tensor) -> None:
        self.low.clamp_(max=x.min())
        self.high.clamp_(min=x.max())

    def loss(self, rows: dict[str, Tensor]) -> Tensor:
        """Returns the loss of each row, `[n]`."""
        x = rows["x"]
        target = (x - self.mean) / self.scale
        code = self.encoder(target)
        noisy = code + _CODE_NOISE * rows["jitter"]
        error = self.decoder(noisy) - target
        # Samples are clipped, so an output below the range is right for a black pixel. This keeps backgrounds clean.
        error = error * ((x > self.low) | (error > 0))
        step = noisy.detach() - rows["start"]
        missed = self._velocity(rows["start"] + rows["time"] * step, rows["time"], rows["class"]) - step
        each: Tensor = self._distortion(error) + _CODE_PENALTY * code.square().sum(1) + missed.square().sum(1)
        return each

    def draw(self, classes: Tensor, stream: torch.Generator) -> Tensor:
        """Samples a flattened image, `[n, d]`, for each class, `[n]`."""
        code, step = normal((len(classes), self.latent), stream), 1 / _SOLVER_STEPS
        for k in range(_SOLVER_STEPS):
            time = code.new_full((len(code), 1), k * step)
            middle = code + step / 2 * self._velocity(code, time, classes)
            code = code + step * self._velocity(middle, time + step / 2, classes)
        x: Tensor = self.mean + self.scale * self.decoder(code)
        grain = torch.minimum(_GRAIN * (self.high - self.low), (x - self.low).relu())
        return (x + grain * self._texture(len(x), stream)).clamp(self.low, self.high)

    def _texture(self, n: int, stream: torch.Generator) -> Tensor:
        """Returns fine plus coarse noise, `[n, d]`. Their strengths vary between images, as those of textures do."""
        fine, coarse = normal((2, n, *self.shape), stream)
        for axis, side in enumerate(self.shape, 1):
            if side > _MOST_CHANNELS:
                coarse = (coarse + coarse.roll(1, axis)) / math.sqrt(2)
        strengths = uniform((2, n, 1), stream).square()
        texture: Tensor = strengths[0] * fine.flatten(1) + strengths[1] * coarse.flatten(1)
        return texture

    def _distortion(self, error: Tensor) -> Tensor:
        """Returns the squared error of the pixels plus that of the differences between adjacent pixels, `[n]`."""
        images = error.reshape(-1, *self.shape)
        edges = [images.diff(dim=axis) for axis, side in enumerate(self.shape, 1) if side > _MOST_CHANNELS]
        return torch.stack([part.square().flatten(1).sum(1) for part in (error, *edges)]).sum(0)

    def _velocity(self, code: Tensor, time: Tensor, classes: Tensor) -> Tensor:
        # The factors give the time and the class about as much influence at the start as the code has.
        velocity: Tensor = self.field(torch.cat([code, 4 * time - 2, 3 * one_hot(classes, len(self.shares))], dim=1))
        return velocity
