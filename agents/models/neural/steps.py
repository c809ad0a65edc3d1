"""Gradient steps that are rolled back if they fail, and differentially private gradient steps (DP-SGD)."""

import cmath
import copy
import math
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any, final

import numpy as np
import torch
from torch import Tensor, nn
from torch.func import grad, vmap

from ....games import Batch
from ....games.privacy import PrivacyError, noise_generator
from ....games.releases.secret_noise import SecretGenerator
from ....topology._support.reprs import short_repr
from ....topology._support.values.mappings import only
from ..accounting import PrivacyPlan
from ..protocol import Source, State, took_step
from ..sampling import PrivateMinibatches
from ..schedule_accounting import StepAccountant
from .tensors import Rows, as_array, call_with_weights, cut, length, torch_stream


class LossError(RuntimeError):
    """A loss or an updated parameter was not finite. A `Trainer` restores its state from before the call.

    Unlike `BatchError`, this error does not mean that the rows were invalid.
    """


class MemoryLimitError(RuntimeError):
    """The device has too little memory for a step. The message states which setting to reduce.

    Unlike Python's `MemoryError`, this error also covers the memory of a GPU.
    """


class ArchitectureError(ValueError):
    """A saved state belongs to a model with a different network architecture.

    Unlike `CheckpointError`, this error does not mean that the file is unreadable.
    """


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


# --- guarded steps ----------------------------------------------------------------------------------------------------


type Losses = Callable[[int], Iterable[Tensor]]
"""A function that returns the terms of the loss of step k."""


@final
class Trainer:
    """Trains a module with Adam, rolls back failed calls, and saves its state as plain arrays.

    Arguments:
        module: the module to train.
        rate: the learning rate.
        decay: the number of steps after which the learning rate has halved (it decays like 1/t); None for no decay.
        restart: the step at which the learning rate is reset to `rate`, once; None for never.

    Sources: Kingma & Ba, *Adam: A Method for Stochastic Optimization*, 2015; Loshchilov & Hutter, *SGDR: Stochastic
    Gradient Descent with Warm Restarts*, 2017.
    """

    def __init__(self, module: nn.Module, rate: float, decay: float | None = None, restart: int | None = None) -> None:
        self.module = module
        self.pace = rate, decay, restart
        self.steps = 0
        self._parameters = [p for p in module.parameters() if p.requires_grad]
        self.optimizer = torch.optim.Adam(self._parameters, lr=rate, foreach=True)

    def take(self, losses: Losses, steps: int) -> None:
        """Takes gradient steps on `losses(k)`, k = 0 … steps − 1.

        The computation graph of each term is freed before the next term is computed. The iterator of the terms may also
        add to the gradients directly (see `PrivateSteps`).

        Raises:
            LossError: a loss or a parameter was not finite. The module and the optimiser are restored.
            MemoryLimitError: the device ran out of memory. The module and the optimiser are restored.
        """
        before = copy.deepcopy((learned_tensors(self.module), self.optimizer.state_dict()))
        try:
            take_steps(partial(self._descend, losses), steps, self.steps, self._parameters)
        except Exception:
            _fill(self.module, before[0])
            self.optimizer.load_state_dict(before[1])
            raise
        self.steps += steps

    def state(self) -> State:
        """Returns the parameters, Adam's moments and the number of steps."""
        slots = self.optimizer.state
        moments = [{key: as_array(slots[p][key]) for key in slots[p]} if p in slots else None for p in self._parameters]
        arrays = {name: as_array(tensor) for name, tensor in learned_tensors(self.module).items()}
        return {"module": arrays, "steps": self.steps, "moments": moments}

    def load(self, state: State) -> None:
        """Restores a result of `state()`. Training then continues exactly as in the saved trainer.

        Raises:
            ArchitectureError: the state is from a module with a different architecture.
        """
        load_arrays(self.module, state["module"])
        self.steps = int(state["steps"])
        self.optimizer.state.clear()
        for parameter, moments in zip(self._parameters, state["moments"], strict=True):
            if moments is not None:
                self.optimizer.state[parameter] = {
                    # Adam counts its steps on the CPU, whatever the device of the moments
                    key: torch.as_tensor(np.array(value)).to("cpu" if key == "step" else parameter)
                    for key, value in moments.items()
                }

    def rate_at(self, step: int) -> float:
        """Returns the learning rate at a given step."""
        rate, decay, restart = self.pace
        since = step if restart is None or step < restart else step - restart
        return rate if decay is None else rate / (1 + since / decay)

    def _descend(self, losses: Losses, k: int) -> Tensor:
        self.optimizer.param_groups[0]["lr"] = self.rate_at(self.steps + k)
        self.optimizer.zero_grad()
        total = torch.zeros((), device=self._parameters[0].device)
        for loss in losses(k):
            loss.backward()  # type: ignore[no-untyped-call]
            total += loss.detach()
        self.optimizer.step()
        return total


def take_steps(
    step: Callable[[int], Tensor | float | None], steps: int, taken: int, parameters: Iterable[Tensor]
) -> dict[int, float]:
    """Calls `step(k)` for k = 0 … steps − 1, reports the progress, and checks the result.

    Arguments:
        step: takes one gradient step, and returns its loss, or None if that is unknown.
        taken: the number of earlier steps.
        parameters: the tensors that must stay finite.

    Returns:
        The known losses by the number of their step, which counts from 1 and includes the earlier steps.

    Raises:
        LossError: a loss or a parameter was not finite.
        MemoryLimitError: the device ran out of memory.
    """
    losses: dict[int, Tensor | float] = {}  # They are read at the end, because reading waits for the device.
    try:
        for k in range(steps):
            took_step(k, steps)
            if (loss := step(k)) is not None:
                losses[taken + k + 1] = loss
    except Exception as error:
        if is_out_of_memory(error):
            raise MemoryLimitError(
                "memory ran out during a gradient step; reduce the minibatch (model batch), the rows that a TorchModel "
                "computes at a time (model chunk, for texts below 8), the widths of the networks, or the number of "
                "players per machine"
            ) from error
        _finite_losses(losses)  # Steps after a non-finite loss can raise arbitrary errors.
        raise
    values = _finite_losses(losses)
    # A non-finite gradient in the last step corrupts the weights although that step's loss was finite.
    if not all(map(_is_finite, parameters)):
        raise _loss_error(f"a parameter became infinite or NaN by step {taken + steps}")
    return values


def _is_finite(values: Tensor) -> bool:
    # The sum is several times faster, but it can overflow.
    return cmath.isfinite(values.detach().sum().item()) or bool(values.isfinite().all())


def _finite_losses(losses: Mapping[int, Tensor | float]) -> dict[int, float]:
    values = {number: float(loss) for number, loss in losses.items()}
    for number, value in values.items():
        if not math.isfinite(value):
            raise _loss_error(f"the loss is {value} at step {number}")
    return values


def _loss_error(problem: str) -> LossError:
    return LossError(f"{problem}; reduce the learning rate, or check the training rows")


def use_threads(count: int) -> None:
    """Sets the number of threads that torch uses for one CPU operation in this process.

    With one thread, a player's results do not depend on the number of cores. Running players in parallel is also faster
    than parallelising one small step.
    """
    if torch.get_num_threads() != count:
        torch.set_num_threads(count)


def is_out_of_memory(error: Exception) -> bool:
    """Returns whether an exception means that the device or the machine ran out of memory."""
    return isinstance(error, torch.OutOfMemoryError | MemoryError) or "can't allocate memory" in str(error)


# --- weights as plain arrays ------------------------------------------------------------------------------------------


def load_arrays(module: nn.Module, arrays: Mapping[str, Any]) -> None:
    """Loads the `learned_tensors` of a module from arrays.

    Raises:
        ArchitectureError: the names or shapes differ. The message lists the first differences.
    """
    own = {name: tuple(tensor.shape) for name, tensor in learned_tensors(module).items()}
    given = {name: np.shape(array) for name, array in arrays.items()}
    odd = [
        f"{name} has shape {given.get(name, 'none')}, expected {own.get(name, 'none')}"
        for name in own | given
        if own.get(name) != given.get(name)
    ]
    if odd:
        raise ArchitectureError(
            f"the state is from another architecture, with {len(odd)} other parameters: {'; '.join(odd[:3])}; create "
            "the model with the settings with which it was saved"
        )
    _fill(module, {name: torch.as_tensor(np.array(array)) for name, array in arrays.items()})


def learned_tensors(module: nn.Module) -> dict[str, Tensor]:
    """Returns the tensors that a `Trainer` stores: each trainable parameter once, and the persistent buffers."""
    saved = module.state_dict()
    trained = {name: p.detach() for name, p in module.named_parameters() if p.requires_grad}
    return trained | only(dict(module.named_buffers()), saved)


def _fill(module: nn.Module, tensors: Mapping[str, Tensor]) -> None:
    for name, tensor in learned_tensors(module).items():
        tensor.detach().copy_(tensors[name])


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
