"""The losses of single rows, and their differentially private gradients (DP-SGD)."""

import math
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, final

import numpy as np
import torch
from torch import Tensor, nn
from torch.func import grad, vmap

from ....games import Batch
from ....games.privacy import PrivacyError, noise_generator
from ....games.releases.secret_noise import SecretGenerator
from ....topology._support.reprs import short_repr
from ..accounting import PrivacyPlan
from ..protocol import Source
from ..sampling import PrivateMinibatches
from ..schedule_accounting import StepAccountant
from .tensors import Rows, call_with_weights, cut, length, torch_stream


@dataclass(frozen=True)
class SourceRows:
    """The rows that a minibatch takes from one source.

    Arguments:
        source: the source of the rows.
        rows: the rows as tensors, which may be empty.
        count: the number of rows. A loss is divided by this number to give a mean. If the rows are used with DP-SGD, it
            is the expected number of rows, because the actual number must stay secret.
        private: whether the model may train on the rows only with DP-SGD.
    """

    source: Source
    rows: Rows
    count: float
    private: bool

    __repr__ = short_repr


@dataclass(frozen=True)
class RowLosses:
    """A loss that is a mean over rows: Σ_k loss(row k) / count.

    Arguments:
        loss: a function that returns the loss of each row, `[n]`. The loss of a row must depend on that row alone.
        rows: the training rows.
        part: the part of the network that the loss trains; see `TorchModel`. None means that no row is private, so the
            gradient needs no noise.
        count: the number by which the sum is divided, or None for the batch size. With a privacy budget, this number
            must not depend on how many private rows were sampled. Compute it by adding up `SourceRows.count` over the
            sources. The number must not depend on which private values are missing either. Therefore count all private
            rows, including the rows that lack the predicted variable.
    """

    loss: Callable[[Rows], Tensor]
    rows: Rows
    part: str | None = "all"
    count: float | None = None

    def sums(self, size: int, chunk: int) -> Iterator[Tensor]:
        """Yields the loss in partial sums, one for each chunk of `chunk` rows.

        Each sum is divided by `count`, or by the batch size `size` if `count` is None.
        """
        for rows in cut(self.rows, chunk):
            yield self.loss(rows).sum() / (size if self.count is None else self.count)


def has_secret_gaps(plan: PrivacyPlan | None) -> bool:
    """Returns whether it must stay secret which values are missing in the private rows.

    If so, the row count by which a loss is divided must include all private rows, even those with missing values.
    """
    return plan is None or not plan.public_gaps


# --- private steps ----------------------------------------------------------------------------------------------------

_MOST_NUMBERS, _MOST_ROWS = 2**23, 128
"""Limits on the size of one chunk of per-sample gradients, as a number of floats and as a number of rows."""


@final
class PrivateSteps:
    """Computes DP-SGD gradients, (Σ_k g_k · min(1, C / ‖g_k‖) + N(0, σ²C² I)) / B.

    g_k is the gradient of the loss of row k, and B is the expected batch size. One row therefore changes the sum by a
    norm of at most C. If K parts of a network have separate losses, each part is clipped at C/√K, so that no part
    dominates the others. A non-finite per-sample gradient is set to 0, because a failed step would reveal information
    about that row. An empty minibatch yields only noise. Received rows are clipped like private ones, so that clipping
    does not distort the aggregation weights.

    Arguments:
        module: the network.
        parts: maps the name of each part to the prefixes of its parameter names. If a parameter is in no part, it is
            never trained on private rows.
        accountant: the privacy accountant. The `clip` of its budget is C, which defaults to 1.

    Raises:
        PrivacyError: a layer mixes information across rows, or the extra `privacy` is not installed.

    Sources: Abadi et al., *Deep Learning with Differential Privacy*, 2016; McMahan et al., *A General Approach to
    Adding Differential Privacy to Iterative Training Procedures*, 2018, for the parts; the library Opacus.
    """

    def __init__(self, module: nn.Module, parts: Mapping[str, tuple[str, ...]], accountant: StepAccountant) -> None:
        try:
            from opacus.optimizers import DPOptimizer
            from opacus.validators import ModuleValidator
        except ModuleNotFoundError as error:
            raise PrivacyError.without_extra("privacy of a network", error) from None
        if errors := ModuleValidator.validate(module, strict=False):
            raise PrivacyError(
                f"a network of this model cannot learn privately: {str(errors[0]).strip()}; use an architecture whose "
                "layers keep rows apart, such as GroupNorm in place of BatchNorm"
            )
        self.accountant = accountant
        self._module, self._optimizer = module, DPOptimizer
        self._clip = 1.0 if accountant.budget.clip is None else accountant.budget.clip
        trained = {name: p for name, p in module.named_parameters() if p.requires_grad}
        self._parts = {
            part: {name: p for name, p in trained.items() if name.startswith(beginnings)}
            for part, beginnings in parts.items()
        }
        self._digests: list[tuple[Batch, bytes]] = []

    def streams(
        self,
        filled: PrivateMinibatches,
        steps: int,
        rng: np.random.Generator,
        device: torch.device,
        model: object = None,
    ) -> tuple[np.random.Generator, torch.Generator]:
        """Returns the two random generators for one call of `learn`.

        The first is a NumPy generator that samples the minibatches. The second is a torch generator for the random
        numbers of the losses, and for repeatable privacy noise. Torch keeps only 32 bits of a seed on a CPU, so secret
        noise does not come from it.

        If the budget has a seed, both generators are seeded from it and from one draw from `rng`. Their seeds also
        depend on ε, δ, the clipping norm, the noise multiplier, the sampling rate, the batch size, the number of steps,
        and all rows with their weights. `model` holds the settings and the state of the model, which determine the
        gradients too. Different gradients therefore get different noise even if all seeds are equal; see
        `games.privacy.noise_generator`.
        """
        budget = self.accountant.budget
        settings = [budget.epsilon, budget.delta, self._clip, self.accountant.noise, filled.rate, filled.size, steps]
        words = np.array(settings + [s.weight for s in filled.sources], np.float64).view(np.uint64).tolist()
        drawn = int(rng.integers(2**63))
        parts = {part: list(parameters) for part, parameters in self._parts.items()}
        query = model, parts, [source.own for source in filled.sources]
        coins = noise_generator(budget, [drawn, *words, *self._words(filled.sources)], query)
        return coins, torch_stream(coins, device)

    def losses(self, losses: Iterable[RowLosses], size: int, chunk: int, stream: torch.Generator) -> Iterator[Tensor]:
        """Computes the DP-SGD gradient of the losses on private rows, and adds it to the gradients of the parameters.

        Arguments:
            losses: the losses of one minibatch.
            size: the expected batch size B, which must be public.
            chunk: the number of rows per forward pass, for losses without private rows.
            stream: the random generator of repeatable noise.

        Yields:
            The losses without private rows. The caller backpropagates these losses as usual.

        Raises:
            PrivacyError: two losses are for the same part of the network.
        """
        clippers = {part: self._clipper(list(ps.values()), size, stream) for part, ps in self._parts.items()}
        learned = set()
        for each in losses:
            if each.part is None:
                yield from each.sums(size, chunk)
                continue
            if each.part in learned:  # a row in both would count twice, but the noise covers it once
                raise PrivacyError(
                    f"`losses` gave two losses for the part {each.part!r} of the network; with a privacy budget "
                    "give one, over all rows that this part learns from"
                )
            learned.add(each.part)
            weight = 1.0 if each.count is None else size / max(each.count, 1.0)
            clipper = clippers[each.part]
            for gradients in self._row_gradients(each, weight):
                for p, gradient in zip(clipper.params, gradients, strict=True):
                    p.grad_sample = gradient
                clipper.signal_skip_step(do_skip=True)  # clip and sum only: noise comes once, after the last rows
                clipper.pre_step()
        for clipper in clippers.values():
            _add_noise(clipper, secret=self.accountant.budget.seed is None)

    def _words(self, sources: Sequence[Source]) -> list[int]:
        """Returns the hashes of the sources' rows as a list of integers. Hashes from the previous call are reused."""
        before = {id(batch): digest for batch, digest in self._digests}
        self._digests = [(s.batch, before.get(id(s.batch)) or s.batch.digest()) for s in sources]
        return [word for _, digest in self._digests for word in np.frombuffer(digest, np.uint64).tolist()]

    def _clipper(self, parameters: list[nn.Parameter], size: int, stream: torch.Generator) -> Any:
        """Returns an Opacus optimiser that is used only to compute private gradients, never to update parameters.

        It clips the per-sample gradients, sums them, adds noise, and divides by the expected batch size.
        """
        share = math.sqrt(len(self._parts))
        return self._optimizer(
            torch.optim.SGD(parameters),
            noise_multiplier=self.accountant.noise * share,
            max_grad_norm=self._clip / share,
            expected_batch_size=size,
            generator=stream,
        )

    def _row_gradients(self, losses: RowLosses, weight: float) -> Iterator[list[Tensor]]:
        """Yields the per-sample gradients of a loss, for one chunk of rows at a time.

        The loss trains one part of the network. Each result is a list with one tensor `[n, *shape]` for each parameter
        of that part.
        """
        parameters = {name: p.detach() for name, p in self._parts[losses.part or ""].items()}

        def row_loss(parameters: dict[str, Tensor], row: Rows) -> Tensor:
            alone = {name: values[None] for name, values in row.items()}
            return weight * call_with_weights(self._module, parameters, lambda: losses.loss(alone)).sum()

        row_gradients = vmap(grad(row_loss), in_dims=(None, 0), randomness="different")  # for dropout
        chunk = max(1, min(_MOST_ROWS, _MOST_NUMBERS // sum(p.numel() for p in parameters.values())))
        for rows in cut(losses.rows, chunk):
            gradients = list(row_gradients(parameters, rows).values())
            finite = torch.stack([g.reshape(length(rows), -1).sum(1).isfinite() for g in gradients]).all(0)
            if not bool(finite.all()):
                gradients = [torch.where(finite.view(-1, *[1] * (g.dim() - 1)), g, 0.0) for g in gradients]
            yield gradients


def _add_noise(clipper: Any, *, secret: bool) -> None:
    """Finishes a DP-SGD gradient, and adds it to the gradients that the parameters already have.

    It adds noise to the sum of the clipped per-sample gradients, and divides by the expected batch size.
    """
    before = [p.grad for p in clipper.params]
    for p in clipper.params:
        p.grad_sample = p.new_zeros((0, *p.shape))
    if secret:
        deviation = clipper.noise_multiplier * clipper.max_grad_norm
        clipper.noise_multiplier = 0.0
        for p in clipper.params:
            noise = p.new_tensor(SecretGenerator().normal(scale=deviation, size=tuple(p.shape)))
            p.summed_grad = noise if p.summed_grad is None else p.summed_grad + noise
    clipper.signal_skip_step(do_skip=False)
    clipper.pre_step()
    for p, public in zip(clipper.params, before, strict=True):
        if public is not None and p.grad is not None:
            p.grad += public
        p.grad_sample = p.summed_grad = None
