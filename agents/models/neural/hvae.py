"""A hierarchical variational autoencoder (HVAE), which is trained by symmetric equilibrium learning."""

import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from itertools import pairwise
from typing import Any, Literal, Self, cast

import numpy as np
import torch
from torch import Tensor, nn
from torch.nn import functional

from ....games import Batch, Space, SpaceError, Variable
from ....games.model_traits import ModelTags
from ....games.space import describe_variables
from ..encoding import Encoding, by_moments
from ..protocol import Array, UnsuitableDataError, require_at_least, require_choice
from .hvae_networks import (
    ARCHITECTURES,
    Architecture,
    Fast,
    _Autoregressive,
)
from .steps import RowLosses, SourceRows, has_secret_gaps
from .subclassing import named_architecture, require_label
from .tensors import (
    HALF_LOG_TAU,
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
    pixel_log_sigma,
    stratify_by,
    to_batch,
    to_float64,
    torch_stream,
    uniform,
)
from .trainer.modes import inference
from .training import TorchModel

type LogFactor = Callable[[], Tensor]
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
        architecture: Architecture | None = None,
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
        if not latents:
            raise SpaceError("latents are empty, expected at least one name with its number of bits")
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
        self._image = image.name
        self.label = self._label = None if label is None else label.name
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
        self._row_encoding = Encoding([image], by_moments)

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
        groups = grouped(rows)
        generated: Rows = {}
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
        whole = to_batch(self.space, self._row_encoding, joined(parts))
        return self.space.batch({**whole.arrays, **batch.arrays})  # the original values, not rounded to float32

    def log_density(self, batch: Batch) -> Array:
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

        return to_float64(torch.cat(self._in_chunks(batch, estimate))) - self._row_encoding.log_volume(batch)

    def class_probabilities(self, batch: Batch) -> Array:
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
        deviation = self._corruption / self._row_encoding.scale_of(self._image)
        return {**rows, self._image: image + deviation * normal(image.shape, stream)}

    def _in_chunks[Result](self, batch: Batch, function: Callable[[Rows], Result]) -> list[Result]:
        """Applies a function to each chunk of the rows, without gradients, and returns the results."""
        with torch.inference_mode(), self._running():
            return [function(rows) for rows in cut(self._scaled_tensors(batch), _CHUNK)]


# --- decoder and encoder ----------------------------------------------------------------------------------------------


class Hierarchy(nn.Module):
    """The decoder and encoder networks of an `HVAE`. See `HVAE` for the model and the arguments."""

    def __init__(
        self,
        image: Variable,
        latents: Mapping[str, int],
        label: Variable | None,
        architecture: Architecture,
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
