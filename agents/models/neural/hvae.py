"""A hierarchical variational autoencoder as a player, learned by symmetric equilibrium learning."""

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import Any, Literal, final

import numpy as np
import torch
from numpy.typing import NDArray

from ....games import Batch, Space, SpaceError, Variable
from ..protocol import require_at_least, require_choice
from .hvae_networks import Architecture, Fast, Hierarchy
from .steps import RowLosses, use_threads
from .tensors import (
    Rows,
    Stream,
    cut,
    grouped,
    holding,
    joined,
    length,
    normal,
    to_batch,
    to_float64,
    to_tensors,
    torch_stream,
    uniform,
)
from .training import SourceRows, TorchModel, require_label

_CHUNK = 2000
"""Rows that are looked at together where nothing is learned."""


@final
class HVAE(TorchModel[Hierarchy]):
    """A decoder and an encoder, as two players.

    p is p(c) p(z_0) Π_k p(z_k | c, z_<k) p(x | c, z), and q is q(c | x) Π_k q(z_k | z_>k, x, c). The decoder ascends
    E_{π q} log p(c, z, x), the encoder E_p log q(c, z | x). One step: a minibatch is filled from the sources in
    proportion to their weights, what a row lacks is drawn from the encoder, and the decoder takes a gradient step on
    these rows; the encoder takes one on rows that the decoder generates, and on those of the minibatch that came with
    what it has to predict (labels of real rows; labels and latents of synthetic ones). For q(c | x) as many generated
    rows count as the player has of its own in the minibatch. The encoder never learns from a value that it has drawn
    itself. There is no reparametrisation, so that latents can be discrete.

    Arguments:
        image: the variable x, `(rows, columns)`; binary with Bernoulli pixels, or real and unbounded with Gaussian
            ones of one learned σ.
        latents: z_0, z_1, …, from the top to the image: name → number of bits.
        label: the variable c, a scalar categorical one; None for a model without classes.
        class_prior: p(c), `uniform` or `learned`. Neighbours that share the class alone teach p(c) alone.
        architecture: makes the networks.
        publish_latents: whether latents may travel to players that have the same ones.
        learns: `all`, or the `classifier` q(c | x) alone, for comparison.
        corruption: of real rows, each time they are used: the probability with which a binary pixel flips, or the
            standard deviation of what is added to a real one.
        importance: draws of the latents in `log_density`.
        sweeps: of `complete`, where what is given lies on the far side of what is missing: further draws proposed.
        training: how it learns, see `TorchModel`; `chunk` is 125 unless it says otherwise. With a budget of privacy
            private rows teach the decoder and q(c | x). The encoder learns from rows that were generated or heard.

    Raises:
        SpaceError: variables of a kind or shape that the model cannot have.
        PrivacyError: see `PrivateSteps`.
        ValueError: a number out of range, or images of a size that the architecture does not take.

    Source: Flach, Schlesinger & Shekhovtsov, *Symmetric Equilibrium Learning of VAEs*, 2024.

    >>> model = HVAE(Variable("x", "binary", (8, 8)), {"z0": 8, "z1": 16}, architecture=Fast(width=32))
    >>> model.generate(3, np.random.default_rng(0))["x"].shape
    (3, 8, 8)
    """

    def __init__(
        self,
        image: Variable,
        latents: Mapping[str, int],
        *,
        label: Variable | None = None,
        class_prior: Literal["uniform", "learned"] = "uniform",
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
                f"variable {image.name!r} has bounds, but Gaussian pixels know none; declare it without them"
            )
        if not latents or any(bits < 1 for bits in latents.values()):
            raise SpaceError(f"latents are {dict(latents)}, expected at least one name with a number of bits above 0")
        if label is not None and (label.kind != "categorical" or label.shape):
            raise SpaceError(f"the label is {label}, expected a scalar categorical variable")
        require_choice("class_prior", class_prior, ("uniform", "learned"))
        require_choice("learns", learns, ("all", "classifier"))
        if learns == "classifier" and label is None:
            raise SpaceError("a model that learns its classifier alone needs a label")
        require_at_least(1, importance=importance)
        require_at_least(0, sweeps=sweeps)
        if not 0 <= corruption < (0.5 if image.kind == "binary" else np.inf):
            raise ValueError(f"corruption is {corruption}, expected at least 0, and below 0.5 for binary pixels")
        self._image, self._label = image.name, None if label is None else label.name
        self._corruption, self._importance, self._learns, self._sweeps = corruption, importance, learns, sweeps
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

    def losses(self, minibatch: Sequence[SourceRows], stream: Stream) -> Iterator[RowLosses]:
        """The losses of the decoder, of the encoder of each latent, and of the classifier.

        Raises:
            SpaceError: the classifier alone learns, and no source has a label.
        """
        net = self.network
        rows = [self._corrupted(part.rows, stream) if part.source.own else part.rows for part in minibatch]
        groups, generated = grouped(rows), Rows()
        if self._learns == "all":
            public = grouped(r for r, part in zip(rows, minibatch, strict=True) if not part.private)
            with torch.no_grad():
                whole = [net.complete(group, stream, self.chunk, self._sweeps) for group in groups]
                given = sum(length(group) for group in public if net.holds_latents(group))
                generated = net.generate(max(self.batch - given, 1), stream, self.chunk)
            if whole:
                yield RowLosses(lambda rows: -net.log_joint(rows), joined(whole), "decoder")
            for name in net.latents:
                taught = holding([generated, *public], [name, *net.needs(name)])
                yield RowLosses(partial(net.encoder_losses, name), taught, None, length(taught))
        if self._label is not None:
            # q(c | x) learns from the rows with a label, and from as many generated rows as there are own ones
            names = [self._label, self._image]
            if self._learns == "classifier":
                require_label(self._label, minibatch)
            own = round(sum(part.count for part in minibatch if part.source.own))
            as_many = {name: values[:own] for name, values in generated.items()}
            count = length(as_many) + sum(part.count for part in minibatch if all(name in part.rows for name in names))
            yield RowLosses(net.class_losses, holding([as_many, *groups], names), "classifier", count)

    def draw(self, n: int, stream: Stream) -> Rows:
        """n rows: a class, latents and an image each, from the top down."""
        return self.network.generate(n, stream, self.chunk)

    def complete(self, batch: Batch, rng: np.random.Generator) -> Batch:
        """The rows with what they lack drawn by the model itself.

        Where there is an image the encoder draws the rest, from the image upwards, without regard to latents given
        above; where there is none the decoder does, from the top downwards, without regard to latents given below.
        Where there are such, `sweeps` further draws r' are proposed, and each row takes one in place of its own r with
        probability min(1, w(r') / w(r)), w = p(all) / density of the draw: p(missing | given) is where this settles,
        the sooner the nearer the draws come to it. Values that are given are kept.

        Source: Tierney, *Markov Chains for Exploring Posterior Distributions*, 1994 (the independence sampler).
        """
        use_threads(self.threads)
        stream = torch_stream(rng, self.device)
        if not batch:
            return self.space.empty()
        with torch.inference_mode():
            parts = [self.network.complete(rows, stream, self.chunk, self._sweeps) for rows in self._chunks(batch)]
        whole = to_batch(self.space, joined(parts))
        return self.space.batch({**whole.arrays, **batch.arrays})  # as given, not as rounded to float32

    def log_density(self, batch: Batch) -> NDArray[np.float64]:
        """An estimate of log p of what the rows hold, in nats: `[n]`.

        log 1/K Σ_k p(c, z_k, x) / q(z_k | x), z_k drawn by the encoder: on average a lower bound that rises to log p(x)
        with K = `importance`. Its random numbers are always the same ones, so that two models are compared with
        common ones. Exact where no variable is missing.

        Source: Burda, Grosse & Salakhutdinov, *Importance Weighted Autoencoders*, 2016.
        """
        if not batch:
            return np.empty(0)
        use_threads(self.threads)
        stream = torch.Generator(self.device).manual_seed(0)
        missing = any(v.name not in batch.space for v in self.space)
        draws = self._importance if missing else 1
        parts = []
        with torch.inference_mode():
            for rows in self._chunks(batch):
                weights = torch.stack([self.network.propose(rows, stream)[1] for _ in range(draws)])
                parts.append(torch.logsumexp(weights, 0) - float(np.log(draws)))
        return to_float64(torch.cat(parts))

    def class_probabilities(self, batch: Batch) -> NDArray[np.float64]:
        """q(c | x) of each row: `[n, classes]`.

        Raises:
            SpaceError: the model has no classes.
        """
        if self._label is None:
            raise SpaceError("this model has no label, and tells no classes apart")
        if not batch:
            return np.empty((0, self.space[self._label].categories or 1))
        use_threads(self.threads)
        with torch.inference_mode():
            parts = [torch.softmax(self.network.class_logits(rows), dim=1) for rows in self._chunks(batch)]
        return to_float64(torch.cat(parts))

    def _corrupted(self, rows: Rows, stream: Stream) -> Rows:
        """The rows with noise in their images."""
        if not self._corruption or self._image not in rows:
            return rows
        image = rows[self._image]
        if self.network.log_sigma is None:
            flips = uniform(image.shape, stream) < self._corruption
            return {**rows, self._image: torch.where(flips, 1 - image, image)}
        return {**rows, self._image: image + self._corruption * normal(image.shape, stream)}

    def _chunks(self, batch: Batch) -> Iterator[Rows]:
        return cut(to_tensors(self.space, batch, self.device), _CHUNK)
