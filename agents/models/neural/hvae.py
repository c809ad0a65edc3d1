"""A hierarchical variational autoencoder (HVAE), which is trained by symmetric equilibrium learning."""

import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import pairwise
from typing import Any, Literal, Protocol, Self, TypeAlias, cast

import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor, nn
from torch.nn import functional

from ....games import Batch, Space, SpaceError, Variable
from ....games.model_traits import ModelTags
from ....games.space import describe_variables
from ..protocol import UnsuitableDataError, require_at_least, require_choice
from .modes import inference
from .steps import RowLosses, has_secret_gaps, use_threads
from .tensors import (
    HALF_LOG_TAU,
    Result,
    Rows,
    TorchStream,
    chunk_sizes,
    cut,
    draw_bits,
    draw_classes,
    draw_values,
    grouped,
    holding,
    joined,
    length,
    normal,
    one_hot,
    perceptron,
    pixel_log_sigma,
    stratify_by,
    to_batch,
    to_float64,
    to_tensors,
    torch_stream,
    uniform,
)
from .training import SourceRows, TorchModel, named_architecture, require_label

Shape: TypeAlias = tuple[int, ...]

LogFactor: TypeAlias = Callable[[], Tensor]
"""A function that returns the logarithm, `[n]`, of one factor in a density.

The value is wrapped in a function so that it is computed only for the few callers that need it.
"""

_CHUNK = 2000
"""The number of rows per forward pass when imputing or evaluating."""

_ADAPTIVE_SCALE = 30.0
"""The factor by which the parameters of an adaptive class prior are multiplied to give its logits.

Adam moves a parameter by about the learning rate per step, whatever its gradient. Without the factor, an unseen class
keeps much of its probability for thousands of steps.
"""


class HVAE(TorchModel["Hierarchy"]):
    """A hierarchical VAE with binary latent variables, whose decoder and encoder are trained as a two-player game.

    The decoder is p(c) p(z_0) Π_k p(z_k | c, z_<k) p(x | c, z), and maximises E_{π q} log p(c, z, x). The encoder is
    q(c | x) Π_k q(z_k | z_>k, x, c), and maximises E_p log q(c, z | x). No reparametrisation is needed, so the latent
    variables can be discrete.

    Each step samples a minibatch from the sources in proportion to their weights. The encoder imputes the missing
    variables, and the decoder takes a gradient step on the completed rows. The encoder takes a gradient step on rows
    that the decoder generates. It is also trained on minibatch rows that contain its targets. These targets are the
    labels of private rows, and the labels and latent variables of received rows. The classifier q(c | x) is trained on
    as many generated rows as there are private rows in the minibatch. The encoder is never trained on values that it
    has sampled itself.

    Arguments:
        image: the variable x, `(rows, columns)`. It is binary with Bernoulli pixels, or real-valued and unbounded with
            Gaussian pixels that share one learned σ.
        latents: the number of bits of each latent variable by name, ordered z_0, z_1, … from the top to the image.
        label: the scalar categorical class variable c; None for a model without classes.
        class_prior: p(c), which is `uniform`, `learned`, or `adaptive` (learned with 30 times the learning rate). Use
            `adaptive` if players lack classes (label skew). With `uniform` or `learned`, a player also generates rows
            of classes that it has never seen. If a message contains only the class, it affects only p(c).
        architecture: the factory that creates the networks.
        publish_latents: whether latent variables may be sent to players that have the same latent variables.
        learns: `all`, or `classifier` to train only q(c | x), as a baseline.
        corruption: the noise that is added to private rows each time they are used. For a binary image, it is the
            probability of flipping a pixel. For a real-valued image, it is the standard deviation of the noise on each
            pixel.
        importance: the number of importance samples of the latent variables in `log_density`.
        sweeps: the number of Metropolis–Hastings proposals when imputing missing variables; see `complete`.
        training: the training options of `TorchModel`, with a default `chunk` of 125. With a privacy budget, private
            rows train only the decoder and q(c | x), and the rest of the encoder uses generated and received rows.

    Raises:
        SpaceError: a variable has an unsupported kind or shape.
        PrivacyError: the privacy settings are invalid or incomplete; see `PrivateSteps`.
        ValueError: a numeric option is out of range, or the architecture does not accept this image size.

    Source: Flach, Schlesinger & Shekhovtsov, *Symmetric Equilibrium Learning of VAEs*, 2024.

    >>> model = HVAE(Variable("x", "binary", (8, 8)), {"z0": 8, "z1": 16}, architecture=Fast(width=32))
    >>> model.generate(3, np.random.default_rng(0))["x"].shape
    (3, 8, 8)
    """

    model_tags = ModelTags(privacy="steps")
    stratifies = True

    def __init__(
        self,
        image: Variable,
        latents: Mapping[str, int],
        *,
        label: Variable | None = None,
        class_prior: Literal["uniform", "learned", "adaptive"] = "uniform",
        architecture: "Architecture | None" = None,
        publish_latents: bool = True,
        learns: Literal["all", "classifier"] = "all",
        corruption: float = 0.0,
        importance: int = 32,
        sweeps: int = 0,
        **training: Any,
    ) -> None:
        if image.kind not in ("binary", "real") or len(image.shape) != 2:
            raise SpaceError(f"the image is {image}, expected a binary or real variable of shape (rows, columns)")
        if image.low is not None or image.high is not None:
            raise SpaceError(
                f"variable {image.name!r} has bounds, but Gaussian pixels are unbounded; declare it without them"
            )
        if not latents or any(bits < 1 for bits in latents.values()):
            raise SpaceError(f"latents are {dict(latents)}, expected at least one name with a number of bits above 0")
        if label is not None and (label.kind != "categorical" or label.shape):
            raise SpaceError(f"the label is {label}, expected a scalar categorical variable")
        require_choice("class_prior", class_prior, ("uniform", "learned", "adaptive"))
        require_choice("learns", learns, ("all", "classifier"))
        if learns == "classifier" and label is None:
            raise SpaceError("a model that learns its classifier alone needs a label")
        require_at_least(1, importance=importance)
        require_at_least(0, sweeps=sweeps)
        if not 0 <= corruption < (0.5 if image.kind == "binary" else np.inf):
            raise ValueError(f"corruption is {corruption}, expected at least 0, and below 0.5 for binary pixels")
        self._image, self._label = image.name, None if label is None else label.name
        self._corruption, self._importance, self._learns, self._sweeps = corruption, importance, learns, sweeps
        self._class_prior = class_prior  # part of `kind`, since the networks of two priors can have the same shape
        self._secret_gaps = has_secret_gaps(training.get("plan"))
        hidden = [Variable(name, "binary", (bits,), publish=publish_latents) for name, bits in latents.items()]
        parts: dict[str, tuple[str, ...]] = {}
        if learns == "all":
            parts["decoder"] = ("prior.", "down.", "pixels.", "shares", "log_sigma")
        if label is not None:
            parts["classifier"] = ("labels.",)
        super().__init__(
            Space((*([] if label is None else [label]), *hidden, image)),
            lambda: Hierarchy(image, latents, label, architecture or Fast(), class_prior),
            parts=parts,
            **{"chunk": 125, **training},
        )

    @classmethod
    def from_options(
        cls,
        space: Space,
        *,
        latents: Mapping[str, int],
        architecture: str = "fast",
        networks: Mapping[str, Any] | None = None,
        label: bool = False,
        **options: Any,
    ) -> Self:
        """Builds the model from the options of an experiment.

        `architecture` is a name in `ARCHITECTURES`, and `networks` holds its arguments. `label` determines whether the
        class is modelled.
        """
        layout = named_architecture(ARCHITECTURES, architecture, networks)
        images = [v for v in space if len(v.shape) == 2]
        if len(images) != 1:
            raise UnsuitableDataError(
                f"model 'hvae' needs one image variable of shape (rows, columns), the data has "
                f"{describe_variables(space)}; for colour images, use dependency-network"
            )
        label_variable = space[space.labels[0]] if label and space.labels else None
        others = [v.name for v in space if v not in (images[0], label_variable)]
        if others:
            raise UnsuitableDataError(
                f"model 'hvae' takes one image and the label, and cannot model {', '.join(others)}; list the variables "
                "to model in its option `variables`"
            )
        return cls(images[0], latents, label=label_variable, architecture=layout, **options)

    def losses(self, minibatch: Sequence[SourceRows], stream: TorchStream) -> Iterator[RowLosses]:
        """Yields the losses of the decoder, of the encoder of each latent variable, and of the classifier.

        Raises:
            SpaceError: only the classifier is trained, and no source has a label.
        """
        net = self.network
        rows = [self._corrupted(part.rows, stream) if part.source.own else part.rows for part in minibatch]
        groups, generated = grouped(rows), Rows()
        if self._learns == "all":
            public = grouped(r for r, part in zip(rows, minibatch, strict=True) if not part.private)
            with inference(net):
                whole = [net.complete(group, stream, self.chunk, self._sweeps) for group in groups]
                given = sum(length(group) for group in public if net.holds_latents(group))
                generated = net.generate(max(self.batch - given, 1), stream, self.chunk)
            if whole:
                yield RowLosses(lambda rows: -net.log_joint(rows), joined(whole), "decoder")
            for name in net.latents:
                taught = holding([generated, *public], [name, *net.needs(name)])
                yield RowLosses(partial(net.encoder_losses, name), taught, None, length(taught))
        if self._label is not None:
            # q(c | x) is trained on the labelled rows, and on as many generated rows as there are private ones.
            names = [self._label, self._image]
            if self._learns == "classifier":
                require_label(self._label, minibatch)
            own = round(sum(part.count for part in minibatch if part.source.own))
            as_many = {name: values[:own] for name, values in generated.items()}
            counted = (p for p in minibatch if (p.private and self._secret_gaps) or all(n in p.rows for n in names))
            count = length(as_many) + sum(part.count for part in counted)
            yield RowLosses(net.class_losses, holding([as_many, *groups], names), "classifier", count)

    def draw(self, n: int, stream: TorchStream) -> Rows:
        """Samples n rows with the decoder: first the class (if any), then the latent variables, and then the image."""
        return self.network.generate(n, stream, self.chunk)

    def complete(self, batch: Batch, rng: np.random.Generator) -> Batch:
        """Imputes the missing variables of each row by sampling from the model, and keeps the observed ones.

        If the image is observed, the encoder samples the latent variables from the bottom up. Each sample ignores any
        observed latent variable above it. If the image is missing, the decoder samples from the top down, and each
        sample ignores any observed latent variable below it.

        If an observed variable was ignored, `sweeps` further samples r' are proposed. Each proposal replaces the
        current sample r with probability min(1, w(r') / w(r)), where w is the joint density divided by the proposal
        density. This Markov chain converges to p(missing | observed). It converges faster if the proposal distribution
        is close to that target.

        Source: Tierney, *Markov Chains for Exploring Posterior Distributions*, 1994 (the independence sampler).
        """
        stream = torch_stream(rng, self.device)
        if not batch:
            return self.space.empty()
        parts = self._in_chunks(batch, lambda rows: self.network.complete(rows, stream, self.chunk, self._sweeps))
        whole = to_batch(self.space, joined(parts))
        return self.space.batch({**whole.arrays, **batch.arrays})  # the original values, not rounded to float32

    def log_density(self, batch: Batch) -> NDArray[np.float64]:
        """Estimates the log-density of the observed variables of each row by importance sampling, in nats, `[n]`.

        The estimate is log 1/K Σ_k p(c, z_k, x) / q(z_k | x), with z_k sampled from the encoder. K is the option
        `importance`. In expectation, the estimate is a lower bound that approaches log p(x) as K grows. The seed is
        fixed, so that models are compared with common random numbers. The result is exact if no variable is missing.

        Source: Burda, Grosse & Salakhutdinov, *Importance Weighted Autoencoders*, 2016.
        """
        if not batch:
            return np.empty(0)
        stream = torch.Generator(self.device).manual_seed(0)
        missing = any(v.name not in batch.space for v in self.space)
        draws = self._importance if missing else 1

        def estimate(rows: Rows) -> Tensor:
            weights = torch.stack([self.network.propose(rows, stream)[1] for _ in range(draws)])
            return torch.logsumexp(weights, 0) - float(np.log(draws))

        return to_float64(torch.cat(self._in_chunks(batch, estimate)))

    def class_probabilities(self, batch: Batch) -> NDArray[np.float64]:
        """Returns the class probabilities q(c | x) of each row, `[n, classes]`.

        Raises:
            SpaceError: the model has no classes.
        """
        if self._label is None:
            raise SpaceError("this model has no label, so it cannot classify")
        if not batch:
            return np.empty((0, self.space[self._label].categories or 1))
        parts = self._in_chunks(batch, lambda rows: torch.softmax(self.network.class_logits(rows), dim=1))
        return to_float64(torch.cat(parts))

    def _corrupted(self, rows: Rows, stream: TorchStream) -> Rows:
        """Returns the rows with `corruption` noise applied to their images."""
        if not self._corruption or self._image not in rows:
            return rows
        image = rows[self._image]
        if self.network.log_sigma is None:
            flips = uniform(image.shape, stream) < self._corruption
            return {**rows, self._image: torch.where(flips, 1 - image, image)}
        return {**rows, self._image: image + self._corruption * normal(image.shape, stream)}

    def _in_chunks(self, batch: Batch, function: Callable[[Rows], Result]) -> list[Result]:
        """Applies a function to each chunk of the rows, without gradients, and returns the results."""
        use_threads(self.threads)
        with torch.inference_mode():
            return [function(rows) for rows in cut(to_tensors(self.space, batch, self.device), _CHUNK)]


# --- decoder and encoder ----------------------------------------------------------------------------------------------


class Hierarchy(nn.Module):
    """The decoder and encoder networks of an `HVAE`. See `HVAE` for the model and the arguments."""

    def __init__(
        self,
        image: Variable,
        latents: Mapping[str, int],
        label: Variable | None,
        architecture: "Architecture",
        class_prior: str,
    ) -> None:
        super().__init__()
        self.latents = dict(latents)
        self._image = image.name
        self._label = "" if label is None else label.name  # read only where there are classes
        self.classes = 0 if label is None else cast("int", label.categories)
        names, bits = list(latents), list(latents.values())
        self._top = names[0]
        self._above = {name: names[:k] for k, name in enumerate([*names, image.name])}  # the decoder's inputs
        self._below = {name: names[k + 1 :] for k, name in enumerate(names)}  # the encoder's inputs
        self.prior = architecture.prior(self.classes, bits[0])
        self.down = nn.ModuleDict(
            {name: architecture.latent(self.classes + sum(bits[:k]), bits[k]) for k, name in enumerate(names) if k > 0}
        )
        self.pixels = architecture.image(self.classes + sum(bits), image.shape)
        self.up = nn.ModuleDict()
        for k, name in enumerate(names):
            given = self.classes + sum(bits[k + 1 :])
            self.up[name] = architecture.encoder(given, bits[k], image.shape, lowest=name == names[-1])
        self.labels = architecture.classifier(self.classes, image.shape) if self.classes else None
        self.shares = nn.Parameter(torch.zeros(self.classes)) if class_prior != "uniform" and self.classes else None
        self._shares_scale = _ADAPTIVE_SCALE if class_prior == "adaptive" else 1.0
        self.log_sigma = pixel_log_sigma(image)

    def generate(self, n: int, stream: TorchStream, chunk: int) -> Rows:
        """Samples n rows with the decoder, from the top of the hierarchy down to the image, `chunk` rows at a time."""
        return joined([self._fill_down({}, size, stream)[0] for size in chunk_sizes(n, chunk)])

    def complete(self, rows: Rows, stream: TorchStream, chunk: int, sweeps: int = 0) -> Rows:
        """Imputes missing variables with the encoder if the image is observed, and otherwise with the decoder.

        If this pass ignores an observed variable, `sweeps` further samples are proposed for each row. Each proposal is
        accepted or rejected by the Metropolis–Hastings rule.
        """
        if sweeps and self._is_given_beyond(rows):
            return joined([self._metropolis(part, stream, sweeps) for part in cut(rows, chunk)])
        return joined([self._complete(part, stream)[0] for part in cut(rows, chunk)])

    def propose(self, rows: Rows, stream: TorchStream) -> tuple[Rows, Tensor]:
        """Imputes the missing variables once, and returns the completed rows and their log importance weights.

        The log weight of a row is its joint log-density under the decoder minus the log-density of the proposal from
        which the missing values were sampled. The weights have the shape `[n]`.
        """
        whole, factors = self._complete(rows, stream)
        return whole, self.log_joint(whole) - sum(log_factor() for log_factor in factors)

    def log_joint(self, rows: Rows) -> Tensor:
        """Returns log p(c, z, x) of complete rows, in nats, `[n]`."""
        total = self._log_top(rows)
        if self.classes:
            total = total + self._log_shares(rows[self._label])
        for name in self.down:
            total = total + _log_bits(self._decode(name, rows), rows[name])
        return total + self._log_pixels(self._decode(self._image, rows), rows[self._image])

    def encoder_losses(self, name: str, rows: Rows) -> Tensor:
        """Returns the encoder's loss for the latent variable `name` in each row, `[n]`.

        The loss is −log q of that variable, conditional on the variables that `needs(name)` lists.
        """
        return -_log_bits(self._encode(name, rows), rows[name])

    def class_losses(self, rows: Rows) -> Tensor:
        """Returns the classifier's loss, −log q(c | x), for each row, `[n]`."""
        return functional.cross_entropy(self.class_logits(rows), rows[self._label], reduction="none")

    def needs(self, name: str) -> list[str]:
        """Returns the names of the variables from which the encoder predicts the latent variable `name`.

        They are the latent variables below it, the image, and the class if the model has one.
        """
        return [*self._below[name], self._image, *([self._label] if self.classes else [])]

    def class_logits(self, rows: Rows) -> Tensor:
        """Returns the logits of the classifier q(c | x), `[n, classes]`."""
        assert self.labels is not None
        image = rows[self._image]
        logits: Tensor = self.labels(image.new_empty((len(image), 0)), image)
        return logits

    def holds_latents(self, rows: Rows) -> bool:
        """Returns whether the rows have all latent variables and all inputs of the encoder."""
        return all(name in rows for name in [self._top, *self.needs(self._top)])

    def _is_given_beyond(self, rows: Rows) -> bool:
        """Returns whether the rows have an observed variable that a single imputation pass would ignore.

        The encoder samples a latent from the image, the class and the latents below it, and ignores the latents above
        it. The decoder samples the class and each latent from the variables above, and ignores the latents below.
        """
        latents = list(reversed(self.latents) if self._image in rows else self.latents)
        drawing_order = [self._label, *latents] if self.classes else latents
        return any(earlier not in rows and later in rows for earlier, later in pairwise(drawing_order))

    def _metropolis(self, rows: Rows, stream: TorchStream, proposals: int) -> Rows:
        """Samples from p(missing | observed) with an independence Metropolis–Hastings sampler."""
        whole, weight = self.propose(rows, stream)
        for _ in range(proposals):
            other, other_weight = self.propose(rows, stream)
            taken = uniform(weight.shape, stream).log() < other_weight - weight
            weight = torch.where(taken, other_weight, weight)
            whole = {
                name: torch.where(taken.view(-1, *[1] * (values.dim() - 1)), other[name], values)
                for name, values in whole.items()
            }
        return whole

    def _complete(self, rows: Rows, stream: TorchStream) -> tuple[Rows, list[LogFactor]]:
        """Imputes the missing variables in a single pass.

        Returns the completed rows, and a list of functions. The missing values were sampled from a proposal density.
        Each function computes the logarithm of one factor of that density.
        """
        if self._image not in rows:
            return self._fill_down(rows, length(rows), stream)
        whole, factors = dict(rows), list[LogFactor]()
        if self.classes and self._label not in whole:
            log_shares = torch.log_softmax(self.class_logits(rows), dim=1)
            whole[self._label] = draw_classes(log_shares.exp(), stream)
            factors.append(lambda: log_shares.gather(1, whole[self._label][:, None])[:, 0])
        for name in reversed(self.latents):
            if name not in whole:
                logits = self._encode(name, whole)
                whole[name] = draw_bits(logits, stream)
                factors.append(partial(_log_bits, logits, whole[name]))
        return whole, factors

    def _fill_down(self, rows: Rows, n: int, stream: TorchStream) -> tuple[Rows, list[LogFactor]]:
        """Samples the image and the other missing variables with the decoder, from the top of the hierarchy down.

        Returns the completed rows, and a list of functions. The missing values were sampled from a proposal density.
        Each function computes the logarithm of one factor of that density.
        """
        whole, factors = dict(rows), list[LogFactor]()
        if self.classes and self._label not in whole:
            if self.shares is None:
                whole[self._label] = (self.classes * uniform((n,), stream)).long()
            else:
                shares = torch.softmax(self._shares_scale * self.shares, dim=0)
                whole[self._label] = draw_classes(shares.expand(n, -1), stream)
            factors.append(partial(self._log_shares, whole[self._label]))
            stream = stratify_by(stream, whole[self._label])
        if self._top not in whole:
            whole[self._top] = self._draw_top(whole, n, stream)
            factors.append(partial(self._log_top, whole))
        for name in self.down:
            if name not in whole:
                logits = self._decode(name, whole)
                whole[name] = draw_bits(logits, stream)
                factors.append(partial(_log_bits, logits, whole[name]))
        output = self._decode(self._image, whole)
        whole[self._image] = draw_values(output, self.log_sigma, stream)
        factors.append(partial(self._log_pixels, output, whole[self._image]))
        return whole, factors

    def _log_shares(self, classes: Tensor) -> Tensor:
        """Returns the log prior probability log p(c) of each row's class, `[n]`."""
        if self.shares is None:
            return torch.full(classes.shape, -math.log(self.classes), device=classes.device)
        return torch.log_softmax(self._shares_scale * self.shares, dim=0)[classes]

    def _log_top(self, rows: Rows) -> Tensor:
        """Returns log p(z_0 | c) of the top latent variable of each row, `[n]`."""
        return _log_bits(self._top_logits(rows, rows[self._top]), rows[self._top])

    def _top_logits(self, rows: Rows, bits: Tensor) -> Tensor:
        """Returns the logits of the bits of the top latent variable, each given the preceding bits."""
        if self.prior is None:
            return torch.zeros_like(bits)
        logits: Tensor = self.prior(self._class_vector(rows, bits), 2 * bits - 1)
        return logits

    def _draw_top(self, rows: Rows, n: int, stream: TorchStream) -> Tensor:
        """Samples the top latent variable bit by bit, or all at once if its prior is uniform."""
        bits = torch.zeros(n, self.latents[self._top], device=stream.device)
        if self.prior is None:
            return draw_bits(bits, stream)
        if isinstance(self.prior, _Autoregressive):
            return self.prior.draw(self._class_vector(rows, bits), stream)
        places = torch.arange(bits.shape[1], device=bits.device)
        for k in range(bits.shape[1]):
            drawn = draw_bits(self._top_logits(rows, bits)[:, k : k + 1], stream)
            bits = torch.where(places == k, drawn, bits)
        return bits

    def _class_vector(self, rows: Rows, like: Tensor) -> Tensor:
        """Returns the one-hot encoded classes, `[n, classes]`, or `[n, 0]` for a model without classes."""
        return one_hot(rows[self._label], self.classes) if self.classes else like.new_empty((len(like), 0))

    def _decode(self, name: str, rows: Rows) -> Tensor:
        """Returns the decoder's output for the variable `name`, given the variables above it, `[n, *shape]`.

        The output is logits for a binary variable, and pixel means for a real-valued image.
        """
        network = self.pixels if name == self._image else self.down[name]
        output: Tensor = network(self._vector(rows, self._above[name]))
        return output

    def _encode(self, name: str, rows: Rows) -> Tensor:
        """Returns the encoder's logits for a latent variable given the image and the latents below, `[n, bits]`."""
        logits: Tensor = self.up[name](self._vector(rows, self._below[name]), rows[self._image])
        return logits

    def _vector(self, rows: Rows, latents: Sequence[str]) -> Tensor:
        """Concatenates the one-hot class and the given latent variables, as ±1, into one vector per row."""
        like = rows[latents[0]] if latents else rows[self._image]
        return torch.cat([self._class_vector(rows, like), *(2 * rows[name] - 1 for name in latents)], dim=1)

    def _log_pixels(self, output: Tensor, image: Tensor) -> Tensor:
        """Returns the log-likelihood of each image under the decoder's output, `[n]`."""
        if self.log_sigma is None:
            return _log_bits(output.flatten(1), image.flatten(1))
        scaled = (image - output).flatten(1) * torch.exp(-self.log_sigma)
        return -0.5 * scaled.square().sum(1) - scaled.shape[1] * (self.log_sigma + HALF_LOG_TAU)


def _log_bits(logits: Tensor, bits: Tensor) -> Tensor:
    """Returns the log-probability of each row of bits under independent Bernoulli distributions, `[n]`."""
    return -functional.softplus((1 - 2 * bits) * logits).sum(1)


# --- architectures ----------------------------------------------------------------------------------------------------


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


@dataclass(frozen=True)
class PaperDigits(Architecture):
    """The `HVAE` architecture of experiment A in Schlesinger & Flach (2025), for binarised 28×28 digits.

    It is designed for two latent variables, z0 and z1.

    Source: Schlesinger & Flach, *Game-theoretic distributed learning of generative models*, 2025, and its code.
    """

    def prior(self, given: int, size: int) -> nn.Module | None:
        """Returns None, because the prior is uniform."""
        return None

    def latent(self, given: int, size: int) -> nn.Module:
        """Returns a perceptron with two tanh layers of 600 units and a linear skip connection."""
        return _Dense(given, 600, 600, size, activation=nn.Tanh)

    def image(self, given: int, shape: Shape) -> nn.Module:
        """Returns an image decoder made of transposed convolutions."""
        return _TransposedStack(given, 32, shape)

    def encoder(self, given: int, size: int, shape: Shape, *, lowest: bool) -> nn.Module:
        """Returns a convolutional encoder of the image.

        Every layer also adds a linear function of the input vector, which holds the class and the lower latents.
        """
        return _ConvolutionStack(given, 32, size, shape)

    def classifier(self, classes: int, shape: Shape) -> nn.Module:
        """Returns a classifier with the same convolutional architecture as the encoder."""
        return _ConvolutionStack(0, 32, classes, shape)


@dataclass(frozen=True)
class PaperFashion(Architecture):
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

    def prior(self, given: int, size: int) -> nn.Module | None:
        """Returns None, because the prior is uniform."""
        return None

    def latent(self, given: int, size: int) -> nn.Module:
        """Returns a perceptron with two hidden tanh layers."""
        return _Dense(given, self.hidden, self.hidden, size, activation=nn.Tanh, linear=False)

    def image(self, given: int, shape: Shape) -> nn.Module:
        """Returns an image decoder made of transposed convolutions that mirror the encoder."""
        return _TransposedStack(given, self.width, shape)

    def encoder(self, given: int, size: int, shape: Shape, *, lowest: bool) -> nn.Module:
        """Returns the encoder of one latent variable.

        The lowest latent variable gets a convolutional network. Each other latent variable gets a perceptron that
        ignores the image.
        """
        if not lowest:
            return _Dense(given, self.hidden, self.hidden, size, activation=nn.Tanh, linear=False)
        return _ConvolutionStack(given, self.width, size, shape)

    def classifier(self, classes: int, shape: Shape) -> nn.Module:
        """Returns a classifier with the same convolutional architecture as the encoder."""
        return _ConvolutionStack(0, self.width, classes, shape)


ARCHITECTURES: dict[str, Callable[..., Architecture]] = {
    "fast": Fast,
    "paper-digits": PaperDigits,
    "paper-fashion": PaperFashion,
}
"""The architectures of an `HVAE`, by their names in experiment files."""

# --- the networks that architectures make -----------------------------------------------------------------------------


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
