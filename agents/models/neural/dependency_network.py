"""A dependency network: one network for each variable given the others, and Gibbs sampling with them."""

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, Literal, Self, cast

import numpy as np
import torch
from torch import Tensor, nn

from ....games import Batch, Space, SpaceError, Variable
from ....games.model_traits import ModelTags
from ..encoding import Encoding, by_moments
from ..protocol import Array, require_at_least, require_choice
from .conditionals import (
    Conditional,
    ConditionalArchitecture,
    FastConditionals,
    FlatConditional,
    PaperConditionals,
    Seen,
)
from .inverting import InvertingConditionals
from .steps import RowLosses, SourceRows, has_secret_gaps
from .subclassing import named_architecture, require_label
from .tensors import (
    Rows,
    grouped,
    is_image,
    joined,
    length,
    stratify_by,
    to_batch,
    to_float64,
    torch_stream,
)
from .trainer.modes import inference
from .training import TorchModel

CONDITIONAL_ARCHITECTURES: dict[str, Callable[..., ConditionalArchitecture]] = {
    "fast": FastConditionals,
    "inverting": InvertingConditionals,
    "paper": PaperConditionals,
}
"""The architectures of a `DependencyNetwork`, by their names in experiment files."""

_COLOURS = (1, 3, 4)
"""The channel counts by which the channel axis of an image is recognised."""


class DependencyNetwork(TorchModel["Gibbs"]):
    """A dependency network, which models p(v | all other variables) with a separate network for every variable v.

    Each training step samples a minibatch from the sources in proportion to their weights, and imputes missing
    variables by Gibbs sweeps. Every network then takes a gradient step on the rows in which its own variable was
    observed. The imputed values of the other variables serve as inputs.

    An imputed value serves as a target only for a latent variable, and only if another missing variable was sampled
    after that latent variable. The reason is that a network learns nothing from its own unchanged samples. A model with
    latent variables also generates rows. These rows train only the networks of the latent variables. Symmetric
    equilibrium learning trains its encoder in the same way.

    Before the Gibbs sweeps, an initial pass samples the missing variables in the order of `space`: first classes and
    vectors, then latent variables, then images. The initial pass uses the same networks as the sweeps. To make this
    possible, a fraction `hide` of the training rows has randomly masked inputs. The sweeps sample the variables in the
    same order. `generate` starts a new chain with no observed variable and runs `sweeps` sweeps.

    The model has no joint density, because separately trained networks need not be the conditionals of any joint
    distribution. The Gibbs sampler defines what the model generates.

    Arguments:
        variables: categorical, binary and unbounded real-valued variables. Binary and real-valued variables with two or
            three dimensions are images, shaped (rows, columns), (channels, rows, columns) or (rows, columns, channels)
            with 1, 3 or 4 channels. Real-valued variables should have roughly unit scale, and pixels should be in
            [0, 1].
        latents: the number of bits of each latent variable, by name. No data source observes these variables.
        label: the scalar categorical variable that `class_probabilities` predicts; None for the first such variable.
        architecture: the factory that creates the networks.
        publish_latents: whether latent variables may be sent to players that have the same latent variables.
        learns: `all`, or `classifier` to train only p(label | observed variables), as a baseline.
        sweeps: the number of Gibbs sweeps over the missing variables, after the initial pass.
        class_sweeps: the number of sweeps over which `class_probabilities` averages.
        hide: the fraction of training rows in which a random subset of the inputs is masked.
        pixel_noise: whether `generate` and `complete` add pixel noise to the real-valued images that they return. If
            False, these methods return the decoder's means. During training, imputed images always include pixel noise.
            With `InvertingConditionals`, False also makes a mask consist of its most probable pixels.
        training: the training options of `TorchModel`.

    Raises:
        SpaceError: a variable is not supported.
        PrivacyError: the privacy settings are invalid or incomplete; see `TorchModel`.
        ValueError: a numeric option is out of range.

    Source: Heckerman et al., *Dependency Networks for Inference, Collaborative Filtering, and Data Visualization*,
    2000; Schlesinger & Flach, *Game-theoretic distributed learning of generative models for heterogeneous data
    collections*, 2025, experiment C; for the masked inputs Ivanov, Figurnov & Vetrov, *Variational Autoencoder with
    Arbitrary Conditioning*, 2019.

    >>> from nashgossip.games import Variable
    >>> model = DependencyNetwork(Space((Variable("c", "categorical", categories=3), Variable("s", "binary", (8, 8)))))
    >>> only_s = Space((Variable("s", "binary", (8, 8)),)).batch({"s": np.zeros((2, 8, 8), int)})
    >>> model.complete(only_s, np.random.default_rng(0)).space.names, model.class_probabilities(only_s).shape
    (('c', 's'), (2, 3))
    """

    model_tags = ModelTags(label=True, privacy="steps")
    stratifies = True

    def __init__(
        self,
        variables: Space,
        latents: Mapping[str, int] | None = None,
        *,
        label: str | None = None,
        architecture: ConditionalArchitecture | None = None,
        publish_latents: bool = True,
        learns: Literal["all", "classifier"] = "all",
        sweeps: int = 10,
        class_sweeps: int = 100,
        hide: float = 0.5,
        pixel_noise: bool = True,
        **training: Any,
    ) -> None:
        require_at_least(1, class_sweeps=class_sweeps)
        if sweeps < 0 or not 0 <= hide <= 1:
            raise ValueError(f"sweeps is {sweeps} and hide {hide}, expected at least 0, and a share from 0 to 1")
        require_choice("learns", learns, ("all", "classifier"))
        space = _model_space(variables, latents or {}, publish_latents)
        if label is not None and label not in space.labels:
            raise SpaceError(
                f"label is {label!r}, expected a scalar categorical variable: {', '.join(space.labels) or 'none here'}"
            )
        self.label = label
        self._label = label or next(iter(space.labels), None)
        if learns == "classifier" and self._label is None:
            raise SpaceError("a model that learns its classifier alone needs a scalar categorical variable")
        self._has_latents, self._alone = bool(latents), self._label if learns == "classifier" else None
        self._sweeps, self._class_sweeps, self._hide, self._pixel_noise = sweeps, class_sweeps, hide, pixel_noise
        self._observed, self._secret_gaps = variables.names, has_secret_gaps(training.get("plan"))
        taught = [v.name for v in space if learns == "all" or v.name == self._label]
        super().__init__(
            space,
            lambda: Gibbs([_planes_first(v) for v in space], list(latents or {}), architecture or FastConditionals()),
            parts={name: (f"networks.{space.names.index(name)}.",) for name in taught},  # as `Gibbs` names them
            **training,
        )
        self._row_encoding = Encoding(space, by_moments)

    @classmethod
    def from_options(
        cls,
        space: Space,
        *,
        latents: Mapping[str, int] | None = None,
        architecture: str = "fast",
        networks: Mapping[str, Any] | None = None,
        **options: Any,
    ) -> Self:
        """Builds the model from the options of an experiment.

        `architecture` is a name in `CONDITIONAL_ARCHITECTURES`, and `networks` holds its arguments.
        """
        layout = named_architecture(CONDITIONAL_ARCHITECTURES, architecture, networks)
        return cls(space, latents, architecture=layout, **options)

    def losses(self, minibatch: Sequence[SourceRows], stream: torch.Generator) -> Iterator[RowLosses]:
        """Yields the losses of each network, on the rows that are valid training targets for it.

        Raises:
            SpaceError: only the classifier is trained, and no source has a label.
        """
        net, groups = self.network, grouped(self._network_rows(part.rows) for part in minibatch)
        held = [self._observed if part.private and self._secret_gaps else part.rows for part in minibatch]

        def counted(name: str) -> float:
            """Returns the number of rows by which the summed loss of the variable `name` is divided.

            The number does not depend on which values are missing in the private rows. Otherwise one private row could
            rescale the gradients of all other rows.
            """
            return sum(part.count for part, names in zip(minibatch, held, strict=True) if name in net.taught(names))

        if (label := self._alone) is not None:
            require_label(label, minibatch)
            if lessons := [net.lesson_alone(label, rows, stream) for rows in groups if label in rows]:
                yield RowLosses(partial(net.losses, label), joined(lessons), label, counted(label))
            return
        with inference(self.network):
            whole = [
                (net.taught(rows), net.complete(rows, length(rows), stream, self._sweeps, self.chunk))
                for rows in groups
            ]
            if self._has_latents:
                whole.append((net.taught(()), net.complete({}, self.batch, stream, self._sweeps, self.chunk)))
        for name in net.names:
            teaching = [rows for taught, rows in whole if name in taught]
            if teaching:
                lesson = net.lesson(name, joined(teaching), self._hide, stream)
                generated = self.batch if name in net.taught(()) else 0
                yield RowLosses(partial(net.losses, name), lesson, name, generated + counted(name))

    def generate(self, n: int, rng: np.random.Generator) -> Batch:
        """Samples n rows by an initial pass followed by `sweeps` Gibbs sweeps over all variables."""
        return self._completed(None, n, rng)

    def complete(self, batch: Batch, rng: np.random.Generator) -> Batch:
        """Imputes the missing variables of each row by Gibbs sweeps, and keeps the observed ones."""
        return self._completed(batch, len(batch), rng)

    def class_probabilities(self, batch: Batch) -> Array:
        """Returns p(label | other variables), averaged over `class_sweeps` Gibbs sweeps, `[n, classes]`.

        The observed variables are held fixed, and a label in the rows is ignored. If no other variable is missing, one
        evaluation is exact. The random seed is fixed, so the result is deterministic.

        Raises:
            SpaceError: the model has no label.
        """
        if self._label is None:
            raise SpaceError("this model has no label, so it cannot classify")
        if not batch:
            return np.empty((0, self.space[self._label].categories or 1))
        stream = torch.Generator(self.device).manual_seed(0)
        pieces = _pieces(self._network_rows(self._scaled_tensors(batch)), len(batch), self.chunk)
        sweeps = self._class_sweeps if self._alone is None else 0
        with torch.inference_mode(), self._running():
            shares = [self.network.class_shares(rows, self._label, n, stream, sweeps) for rows, n in pieces]
        return to_float64(torch.cat(shares))

    def _completed(self, given: Batch | None, n: int, rng: np.random.Generator) -> Batch:
        stream = torch_stream(rng, self.device)
        if n == 0:
            return self.space.empty()
        rows = {} if given is None else self._network_rows(self._scaled_tensors(given))
        with torch.inference_mode(), self._running(stream):
            whole = self.network.complete(
                rows, n, stream, self._sweeps, self.chunk, noise=self._pixel_noise, label=self._label
            )
        for v in filter(is_image, self.space):
            planes = whole[v.name]
            whole[v.name] = (planes.movedim(1, -1) if _channels_last(v) else planes).reshape(-1, *v.shape)
        drawn = to_batch(self.space, self._row_encoding, whole)
        kept = {} if given is None else {name: given[name] for name in rows}  # not rounded to float32
        return self.space.batch({**drawn.arrays, **kept})

    def _network_rows(self, rows: Rows) -> Rows:
        """Converts rows to the layout of the networks: in the order of `space`, and with images channels-first."""
        return {v.name: _to_planes(v, rows[v.name]) for v in self.space if v.name in rows}


def _model_space(variables: Space, latents: Mapping[str, int], publish: bool) -> Space:
    """Validates the variables, and returns the model's space: classes and vectors, then latents, then images."""
    for v in variables:
        if v.kind == "count":
            raise SpaceError(
                f"variable {v.name!r} is a count, which this model does not support; make it categorical or real"
            )
        if v.low is not None or v.high is not None:
            raise SpaceError(
                f"variable {v.name!r} has bounds, but Gaussian conditionals are unbounded; declare it without them"
            )
    images = [v for v in variables if is_image(v)]
    if latents and not images:
        raise SpaceError(
            f"latents {', '.join(latents)} were given without an image, but they are trained from images that are "
            "sampled after them; leave them out"
        )
    sides = {v.name: _planes_first(v).shape[-2:] for v in images}
    if len(set(sides.values())) > 1:
        raise SpaceError(f"images have sides {sides}, expected the same for all of them; resize them, or flatten one")
    hidden = [Variable(name, "binary", (bits,), publish=publish) for name, bits in latents.items()]
    return Space((*(v for v in variables if not is_image(v)), *hidden, *images))


def _planes_first(v: Variable) -> Variable:
    """Returns the variable with its channel axis first if it is an image, as the networks expect."""
    return replace(v, shape=(v.shape[2], *v.shape[:2])) if is_image(v) and _channels_last(v) else v


def _to_planes(v: Variable, values: Tensor) -> Tensor:
    """Returns images as `[n, channels, rows, columns]`, and other values unchanged."""
    if not is_image(v):
        return values
    if len(v.shape) == 2:
        return values[:, None]
    return values.movedim(-1, 1) if _channels_last(v) else values


def _channels_last(v: Variable) -> bool:
    return len(v.shape) == 3 and v.shape[-1] in _COLOURS and v.shape[0] not in _COLOURS


# --- Gibbs sampling with all networks ---------------------------------------------------------------------------------


class Gibbs(nn.Module):
    """The conditional networks of all variables and their Gibbs sampler; see `DependencyNetwork`.

    Arguments:
        variables: all variables, in the order in which they are sampled. Images are `(channels, rows, columns)` or
            `(rows, columns)`.
        latents: the names of the latent variables.
        architecture: the factory that creates the networks.
    """

    def __init__(
        self, variables: Sequence[Variable], latents: Collection[str], architecture: ConditionalArchitecture
    ) -> None:
        super().__init__()
        self._variables = {v.name: v for v in variables}
        self.names = list(self._variables)
        self._latents = frozenset(latents)
        self.networks = nn.ModuleList(
            architecture.conditional(v, [u for u in variables if u is not v]) for v in variables
        )

    def network(self, name: str) -> Conditional:
        """Returns the network that models the named variable conditional on all other variables."""
        return cast("Conditional", self.networks[self.names.index(name)])

    def complete(
        self,
        rows: Rows,
        n: int,
        stream: torch.Generator,
        sweeps: int,
        chunk: int,
        *,
        noise: bool = True,
        label: str | None = None,
    ) -> Rows:
        """Imputes missing variables by an initial pass and `sweeps` Gibbs sweeps, `chunk` rows at a time.

        Arguments:
            noise: whether the last sample of a real-valued image includes pixel noise. Earlier samples always include
                the noise.
            label: the name of the class variable. If `stream` is stratified, the random numbers are stratified within
                each class.
        """
        missing = [name for name in self.names if name not in rows]
        last = sweeps if len(missing) > 1 else 0  # the initial pass samples a single missing variable exactly
        parts = []
        for part, size in _pieces(rows, n, chunk):
            whole, seen = self._padded(part, size, stream.device)
            for sweep in range(last + 1):
                self._sweep(whole, seen, missing, stream, noise=noise or sweep < last, label=label)
            parts.append(whole)
        return joined(parts)

    def class_shares(self, rows: Rows, label: str, n: int, stream: torch.Generator, sweeps: int) -> Tensor:
        """Returns p(label | other variables), averaged over Gibbs sweeps with `rows` held fixed, `[n, classes]`.

        The other missing variables are first sampled with the label masked, so that they do not depend on an initial
        guess of the label. With 0 sweeps, the missing variables stay masked, and the label's network is evaluated once.
        """
        network = cast("FlatConditional", self.network(label))
        whole, seen = self._padded(rows, n, stream.device, without=label)
        if not sweeps:
            return torch.softmax(network.logits(whole, seen), dim=1)
        missing = [name for name in self.names if name not in rows and name != label]
        self._sweep(whole, seen, missing, stream)
        seen[label] = torch.ones_like(seen[label])
        total = torch.zeros((), device=stream.device)
        for _ in range(sweeps if missing else 1):
            shares = torch.softmax(network.logits(whole, seen), dim=1)
            total = total + shares
            whole[label] = torch.multinomial(shares, 1, generator=stream)[:, 0]
            self._sweep(whole, seen, missing, stream)
        return total / total.sum(1, keepdim=True)

    def taught(self, given: Collection[str]) -> list[str]:
        """Returns the names of the variables whose networks can be trained on rows with the observed variables `given`.

        The other variables of these rows are imputed. Every observed variable is a valid training target. A latent
        variable is also a valid target if another missing variable was sampled after it. A network would learn nothing
        from a value that it has just sampled itself.
        """
        missing = [name for name in self.names if name not in given]
        return [name for name in self.names if name in given or (name in self._latents and name != missing[-1])]

    def lesson(self, name: str, rows: Rows, hide: float, stream: torch.Generator) -> Rows:
        """Converts imputed rows into training inputs for the network that predicts the variable `name`.

        The result has the values of all variables, the mask of the visible inputs, and the noise that the loss needs.

        In a fraction `hide` of the rows, variables are masked at random. Each of these rows has its own randomly drawn
        masking probability. In the other rows, all variables are visible.
        """
        drawn = torch.rand((len(self._variables) + 2, length(rows)), generator=stream, device=stream.device)
        level = torch.where(drawn[0] < hide, drawn[1], torch.zeros_like(drawn[1]))
        return self._lesson(name, rows, {v: drawn[k + 2] >= level for k, v in enumerate(self.names)}, stream)

    def lesson_alone(self, name: str, rows: Rows, stream: torch.Generator) -> Rows:
        """Returns one network's training inputs for rows that are not imputed, with missing variables masked."""
        whole, seen = self._padded(rows, length(rows), stream.device, without=name)
        return self._lesson(name, {**whole, name: rows[name]}, seen, stream)

    def losses(self, name: str, lesson: Rows) -> Tensor:
        """Returns the loss of each row, `[n]`, for the network that predicts the variable `name`.

        The argument `lesson` holds the network's training inputs, as the method `lesson` returns them.
        """
        rows = {v: lesson[f"value {v}"] for v in self.names}
        seen = {v: lesson[f"seen {v}"] for v in self.names}
        return self.network(name).losses(rows, seen, lesson["noise"])

    def _lesson(self, name: str, rows: Rows, seen: Seen, stream: torch.Generator) -> Rows:
        """Packs the values, masks and noise of a network's training rows into one dictionary of tensors.

        In this form, the training inputs can be split into single rows.
        """
        return {
            **{f"value {v}": values for v, values in rows.items()},
            **{f"seen {v}": flags for v, flags in seen.items()},
            "noise": self.network(name).noise(length(rows), stream),
        }

    def _sweep(
        self,
        whole: Rows,
        seen: Rows,
        names: list[str],
        stream: torch.Generator,
        *,
        noise: bool = True,
        label: str | None = None,
    ) -> None:
        """Runs one Gibbs sweep, which samples the named variables in turn and writes them into `whole`.

        Each sampled variable is marked as visible in `seen`. A first sweep over masked variables is therefore the
        initial pass, in which a variable is not conditioned on the missing variables that follow it.
        """
        for name in names:
            in_class = stream if label is None else stratify_by(stream, whole[label])
            whole[name] = self.network(name).draw(whole, seen, in_class, noise=noise)
            seen[name] = torch.ones_like(seen[name])

    def _padded(self, rows: Rows, n: int, device: torch.device, *, without: str | None = None) -> tuple[Rows, Rows]:
        """Fills the missing variables of the rows with zeros, and returns the filled rows and a visibility mask.

        The variable `without` is treated as missing. The mask is True for the variables that were not filled in.
        """
        whole, seen = {}, {}
        for name, v in self._variables.items():
            there = name in rows and name != without
            shape = (n, 1, *v.shape) if is_image(v) and len(v.shape) == 2 else (n, *v.shape)
            kind = torch.int64 if v.kind == "categorical" else torch.float32
            whole[name] = rows[name] if there else torch.zeros(shape, dtype=kind, device=device)
            seen[name] = torch.full((n,), there, device=device)
        return whole, seen


def _pieces(rows: Rows, n: int, chunk: int) -> Iterator[tuple[Rows, int]]:
    """Splits n rows into chunks of at most `chunk` rows, and yields each chunk with its number of rows.

    The number is needed because a chunk without any variables has no tensor from which to read its length.
    """
    for start in range(0, n, chunk):
        yield {name: values[start : start + chunk] for name, values in rows.items()}, min(chunk, n - start)
