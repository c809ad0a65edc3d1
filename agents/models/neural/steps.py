"""Gradient steps: guarded ones, of which a failed one changes nothing, and private ones (DP-SGD)."""

import copy
import math
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, final

import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor, nn
from torch.func import grad, vmap

from ....games import Batch
from ....games.privacy import PrivacyError
from ..accounting import GradientAccountant, PrivacyPlan
from ..protocol import Source, State, took_step
from ..sampling import PrivateMinibatches
from .tensors import Rows, call_with_weights, cut, length, torch_stream


class LossError(RuntimeError):
    """A loss, or a parameter after it, was not finite. The model is as it was before the call that raised this.

    Not `BatchError`: the rows were in order.
    """


class MemoryLimitError(RuntimeError):
    """The device has too little memory for a step; the text says what to reduce.

    Not `MemoryError`, which is Python's own and says nothing about the device.
    """


class ArchitectureError(ValueError):
    """A state belongs to a model with other networks than this one.

    Not `CheckpointError`: the file could be read.
    """


@dataclass(frozen=True)
class RowLosses:
    """A loss that is a mean over rows: Σ_k loss(row k) / count.

    Arguments:
        loss: maps rows to the loss of each, `[n]`. The loss of a row depends on that row alone.
        rows: what is learned from.
        part: which part of the network learns from it, see `TorchModel`. None: no private row is among the rows, so
            that the gradient needs no noise.
        count: number of rows that the sum is divided by; None for the size of a minibatch. With a budget of privacy it
            must not depend on how many private rows came: add up the `count` of `SourceRows`. Nor may it depend on
            their gaps: count all private rows, also those that lack the variable.
    """

    loss: Callable[[Rows], Tensor]
    rows: Rows
    part: str | None = "all"
    count: float | None = None

    def sums(self, size: int, chunk: int) -> Iterator[Tensor]:
        """The loss in terms over `chunk` rows each, which sum to it, for minibatches of `size` rows."""
        for rows in cut(self.rows, chunk):
            yield self.loss(rows).sum() / (size if self.count is None else self.count)


def has_secret_gaps(plan: PrivacyPlan | None) -> bool:
    """Whether losses must count every private row, as the variables that a row holds are secret like its values."""
    return plan is None or not plan.public_gaps


# --- guarded steps ----------------------------------------------------------------------------------------------------


@final
class Trainer:
    """Adam around a module: guarded steps, and a state of plain arrays.

    Arguments:
        module: what is trained.
        rate: Adam's step size.
        decay: steps after which it has halved (it falls like 1/t); None for a constant one.
        restart: number of steps after which it begins at `rate` again, once; None for never.

    Sources: Kingma & Ba, *Adam: A Method for Stochastic Optimization*, 2015; Loshchilov & Hutter, *SGDR: Stochastic
    Gradient Descent with Warm Restarts*, 2017.
    """

    def __init__(self, module: nn.Module, rate: float, decay: float | None = None, restart: int | None = None) -> None:
        self.module = module
        self.pace = rate, decay, restart
        self.steps = 0
        self._parameters = [p for p in module.parameters() if p.requires_grad]
        self.optimizer = torch.optim.Adam(self._parameters, lr=rate, foreach=True)

    def take(self, losses: Callable[[int], Tensor | Iterator[Tensor]], steps: int) -> float:
        """Takes gradient steps on `losses(k)`, k = 0 … steps − 1.

        A loss may come in parts that sum to it. Each part's graph is let go before the next one is made. What makes
        the parts may add to the gradients itself (see `PrivateSteps`).

        Returns:
            The mean loss.

        Raises:
            LossError: a loss or a parameter was not finite; module and optimiser are as before the call.
            MemoryLimitError: the device ran out of memory; module and optimiser are as before the call.
        """
        before = copy.deepcopy((_learned(self.module), self.optimizer.state_dict()))
        total = torch.zeros((), device=self._parameters[0].device)
        try:
            for k in range(steps):
                took_step(k, steps)
                self.optimizer.param_groups[0]["lr"] = self.rate_at(self.steps + k)
                self.optimizer.zero_grad()
                terms = losses(k)
                for loss in [terms] if isinstance(terms, Tensor) else terms:
                    loss.backward()  # type: ignore[no-untyped-call]
                    total += loss.detach()
                self.optimizer.step()
            mean = float(total) / max(steps, 1)
            if not np.isfinite(mean):
                raise self.lost(f"the loss became {mean}", steps)
            # a gradient that is not finite spoils the weights of the last step, whose own loss was still in order
            if not all(bool(p.isfinite().all()) for p in self._parameters):
                raise self.lost("a parameter became infinite or NaN", steps)
        except Exception as error:
            _fill(self.module, before[0])
            self.optimizer.load_state_dict(before[1])
            if is_out_of_memory(error):
                raise MemoryLimitError(
                    "memory ran out during a gradient step; reduce the rows that are computed at a time (model chunk, "
                    "for texts below 8), the minibatch (model batch), the widths of the networks, or the number of "
                    "players a machine"
                ) from error
            # steps after a loss that is not finite raise all kinds of errors
            if not isinstance(error, LossError) and not np.isfinite(float(total)):
                raise self.lost(f"the loss became {float(total)}", steps) from error
            raise
        self.steps += steps
        return mean

    def state(self) -> State:
        """Parameters, Adam's moments and the number of steps."""
        slots = self.optimizer.state
        moments = [{key: as_array(slots[p][key]) for key in slots[p]} if p in slots else None for p in self._parameters]
        return {"module": as_arrays(self.module), "steps": self.steps, "moments": moments}

    def load(self, state: State) -> None:
        """Continues exactly as the trainer whose `state()` this is.

        Raises:
            ArchitectureError: the state is that of a module with other networks.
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
        """Adam's step size at a step."""
        rate, decay, restart = self.pace
        since = step if restart is None or step < restart else step - restart
        return rate if decay is None else rate / (1 + since / decay)

    def lost(self, what: str, steps: int) -> LossError:
        """The error of steps that led to something infinite."""
        return LossError(
            f"{what} within {steps} steps after step {self.steps}; the model is as it was before "
            "them; reduce the learning rate, or look at the rows it learns from"
        )


def use_threads(count: int) -> None:
    """Sets the threads of one operation on the CPU, for this process.

    With one thread a player's results do not depend on the machine, and players share cores by running side by side,
    which is faster than sharing the rows of one small step.
    """
    if torch.get_num_threads() != count:
        torch.set_num_threads(count)


def is_out_of_memory(error: Exception) -> bool:
    """Whether an error says that the device, or the machine, has too little memory."""
    return isinstance(error, torch.OutOfMemoryError | MemoryError) or "can't allocate memory" in str(error)


# --- weights as plain arrays ------------------------------------------------------------------------------------------


def as_array(tensor: Tensor) -> NDArray[Any]:
    """A copy, as float32 where numpy has no such type."""
    wide = tensor.float() if tensor.dtype == torch.bfloat16 else tensor
    return wide.detach().cpu().numpy().copy()


def as_arrays(module: nn.Module) -> dict[str, NDArray[Any]]:
    """What learning can change of a module, as copies: name → array. Parameters that are frozen are left out."""
    return {name: as_array(tensor) for name, tensor in _learned(module).items()}


def load_arrays(module: nn.Module, arrays: Mapping[str, Any]) -> None:
    """Fills a module with what `as_arrays` gave.

    Raises:
        ArchitectureError: names or shapes differ; the first differences are named.
    """
    own = {name: tuple(tensor.shape) for name, tensor in _learned(module).items()}
    given = {name: np.shape(array) for name, array in arrays.items()}
    odd = [
        f"{name} has shape {given.get(name, 'none')}, expected {own.get(name, 'none')}"
        for name in own | given
        if own.get(name) != given.get(name)
    ]
    if odd:
        raise ArchitectureError(
            f"the state is that of another architecture, with {len(odd)} other parameters: {'; '.join(odd[:3])}; make "
            "the model as it was saved"
        )
    _fill(module, {name: torch.as_tensor(np.array(array)) for name, array in arrays.items()})


def _learned(module: nn.Module) -> dict[str, Tensor]:
    """What learning can change: the parameters that are trained, each once, and the buffers that are saved."""
    saved = module.state_dict()
    trained = {name: p.detach() for name, p in module.named_parameters() if p.requires_grad}
    return trained | {name: buffer for name, buffer in module.named_buffers() if name in saved}


def _fill(module: nn.Module, tensors: Mapping[str, Tensor]) -> None:
    with torch.no_grad():
        for name, tensor in _learned(module).items():
            tensor.copy_(tensors[name])


# --- private steps ----------------------------------------------------------------------------------------------------

_MOST_NUMBERS, _MOST_ROWS = 2**23, 128
"""How many numbers, and how many rows, the gradients of single rows may take at a time."""


@final
class PrivateSteps:
    """Gradients with differential privacy: (Σ_k g_k · min(1, C / ‖g_k‖) + N(0, σ²C² I)) / B.

    g_k is the gradient of the loss of row k alone, and B the expected number of rows, so that one row changes the sum
    by a norm of C at most. Where K parts of a network have losses of their own, each part is clipped at C/√K, so that
    none drowns the others. A row whose gradient is not finite counts as one that teaches nothing, because a failed step
    would reveal it. A minibatch without rows gives noise alone.

    Arguments:
        module: the network.
        parts: name of each part → beginnings of the names of its parameters. Parameters in no part never learn from a
            private row.
        accountant: of the budget; its `clip` is C, 1 if it is None.

    Raises:
        PrivacyError: a layer mixes rows, or the extra `privacy` is not installed.

    Sources: Abadi et al., *Deep Learning with Differential Privacy*, 2016; McMahan et al., *A General Approach to
    Adding Differential Privacy to Iterative Training Procedures*, 2018, for the parts; the library Opacus.
    """

    def __init__(self, module: nn.Module, parts: Mapping[str, tuple[str, ...]], accountant: GradientAccountant) -> None:
        try:
            from opacus.optimizers import DPOptimizer
            from opacus.validators import ModuleValidator
        except ModuleNotFoundError as error:
            raise PrivacyError.without_extra("privacy of a network", error) from None
        if errors := ModuleValidator.validate(module, strict=False):
            raise PrivacyError(
                f"a network of this model cannot learn privately: {str(errors[0]).strip()}; take an architecture whose "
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
        self, filled: PrivateMinibatches, steps: int, rng: np.random.Generator, device: torch.device
    ) -> tuple[np.random.Generator, torch.Generator]:
        """The random numbers of one call of `learn`: those that fill minibatches, and all others, noise among them.

        They follow from the seed of the budget, from ε, δ, C, σ, q, B and the number of steps, from all rows and their
        weights, and from one draw of `rng`. Another budget or other rows therefore have other noise, even if all seeds
        are the same: two gradients with equal noise would together reveal both.
        """
        budget = self.accountant.budget
        settings = [budget.epsilon, budget.delta, self._clip, self.accountant.noise, filled.rate, filled.size, steps]
        words = np.array(settings + [s.weight for s in filled.sources], np.float64).view(np.uint64).tolist()
        drawn = int(rng.integers(2**63))
        seeds = np.random.SeedSequence([budget.seed, drawn, *words, *self._words(filled.sources)])
        coins = np.random.default_rng(seeds)
        return coins, torch_stream(coins, device)

    def losses(self, losses: Iterable[RowLosses], size: int, chunk: int, stream: torch.Generator) -> Iterator[Tensor]:
        """Adds the private gradient to the gradients of the parameters.

        Arguments:
            losses: of one minibatch.
            size: B, which must be public.
            chunk: rows that go through the network at a time where no private row is among them.
            stream: of the noise.

        Yields:
            The losses without private rows, for a plain gradient.

        Raises:
            PrivacyError: two losses are for one part of the network.
        """
        clippers = {part: self._clipper(list(ps.values()), size, stream) for part, ps in self._parts.items()}
        learned = set()
        for each in losses:
            if each.part is None:
                yield from each.sums(size, chunk)
                continue
            if each.part in learned:  # a row in both would count twice, but the noise covers it once
                raise PrivacyError(
                    f"`losses` gave two losses for the part {each.part!r} of the network; with a budget of privacy "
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
            _add_noise(clipper)

    def _words(self, sources: Sequence[Source]) -> list[int]:
        """Digests of all rows. A batch that the call before had too is not read again."""
        before = {id(batch): digest for batch, digest in self._digests}
        self._digests = [(s.batch, before.get(id(s.batch)) or s.batch.digest()) for s in sources]
        return [word for _, digest in self._digests for word in np.frombuffer(digest, np.uint64).tolist()]

    def _clipper(self, parameters: list[nn.Parameter], size: int, stream: torch.Generator) -> Any:
        """Opacus's optimiser, which clips, sums, adds noise and divides. Its own step is never taken."""
        share = math.sqrt(len(self._parts))
        return self._optimizer(
            torch.optim.SGD(parameters),
            noise_multiplier=self.accountant.noise * share,
            max_grad_norm=self._clip / share,
            expected_batch_size=size,
            generator=stream,
        )

    def _row_gradients(self, losses: RowLosses, weight: float) -> Iterator[list[Tensor]]:
        """The gradient of each row's own loss, `[n, *shape]` for each parameter of the part, some rows at a time."""
        parameters = {name: p.detach() for name, p in self._parts[losses.part or ""].items()}

        def row_loss(parameters: dict[str, Tensor], row: Rows) -> Tensor:
            alone = {name: values[None] for name, values in row.items()}
            return weight * call_with_weights(self._module, parameters, lambda: losses.loss(alone)).sum()

        row_gradients = vmap(grad(row_loss), in_dims=(None, 0))
        chunk = max(1, min(_MOST_ROWS, _MOST_NUMBERS // sum(p.numel() for p in parameters.values())))
        for rows in cut(losses.rows, chunk):
            gradients = list(row_gradients(parameters, rows).values())
            finite = torch.stack([g.reshape(length(rows), -1).sum(1).isfinite() for g in gradients]).all(0)
            if not bool(finite.all()):
                gradients = [torch.where(finite.view(-1, *[1] * (g.dim() - 1)), g, 0.0) for g in gradients]
            yield gradients


def _add_noise(clipper: Any) -> None:
    """Adds noise to the sum, divides it by B and adds it to the gradients that the parameters have already."""
    before = [p.grad for p in clipper.params]
    for p in clipper.params:
        p.grad_sample = p.new_zeros((0, *p.shape))
    clipper.signal_skip_step(do_skip=False)
    clipper.pre_step()
    for p, public in zip(clipper.params, before, strict=True):
        if public is not None and p.grad is not None:
            p.grad += public
        p.grad_sample = p.summed_grad = None
