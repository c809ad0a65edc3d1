"""The loop of gradient steps, which all networks share."""

import cmath
import copy
import math
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from typing import final

import torch
from torch import Tensor, nn

from ....activity import note_activity, took_step
from ...seeding import seeded_globals
from .adam import Adam
from .devices import Placement
from .errors import LossError, MemoryLimitError, is_out_of_memory
from .kernels import deterministic_kernels, use_threads
from .modes import Mode
from .weights import fill_tensors, learned_tensors

type Losses = Callable[[int], Iterable[Tensor]]
"""A function that returns the terms of the loss of step k. It may also add to the gradients itself."""

type Step = Callable[[int], Tensor | float | None]
"""A function that takes step k, and returns its loss, or None if that is unknown."""


@final
class Trainer:
    """Runs and trains one network.

    Modules, subclasses of `TorchModel`, predictors and judges differ only in the losses and the updates that they give.

    Arguments:
        network: the network, which is on the device of the `placement`.
        placement: where the network computes.
        mode: the object that switches the network to training mode for the steps.
        threads: the number of threads per CPU operation, or None to leave it as it is.

    Attributes:
        adam: the optimiser whose state is kept between calls. It has no parameters until the owner replaces it.
        is_interrupted: whether another thread has asked for the steps to end with `KeyboardInterrupt`.

    >>> from nashgossip.agents.models.neural.trainer.modes import ModeSwitch
    >>> network = nn.ParameterDict({"mean": torch.zeros(())})
    >>> trainer = Trainer(network, Placement(torch.device("cpu")), ModeSwitch(network))
    >>> trainer.adam = Adam(network.parameters())
    >>> trainer.descend(lambda k: [(network["mean"] - 2).square()], lambda k: trainer.adam.step(0.5), 1, seed=0)
    {1: 4.0}
    >>> round(network["mean"].item(), 3)
    0.5
    """

    def __init__(self, network: nn.Module, placement: Placement, mode: Mode, *, threads: int | None = None) -> None:
        self.network = network
        self.placement = placement
        self.mode = mode
        self.adam = Adam(())
        self.is_interrupted = False
        self._threads = threads

    def use_threads(self) -> None:
        """Sets the number of threads per CPU operation."""
        if self._threads is not None:
            use_threads(self._threads)

    @contextmanager
    def running(self, seed: int | None = None, *, trains: bool = False) -> Iterator[None]:
        """Sets the threads, the global generators and the kernels for calls of the network within the block.

        The user's generators and flags are restored afterwards. They belong to the process, so threads take turns in
        such blocks. Only a network on the CPU that needs no `seed` runs in parallel with others.
        """
        self.use_threads()
        device, is_default = self.placement
        with ExitStack() as at_end:
            if seed is not None or device.type != "cpu":
                at_end.enter_context(seeded_globals(seed or 0))
            if device.type != "cpu":
                at_end.enter_context(deterministic_kernels(trains=trains))
            if is_default:
                at_end.enter_context(device)
            yield

    @contextmanager
    def training(self, seed: int | None) -> Iterator[None]:
        """Works like `running`, but with gradients and in training mode."""
        with self.running(seed, trains=True), self.mode.training(), torch.enable_grad():
            yield

    def descend(
        self,
        losses: Losses,
        update: Callable[[int], None],
        steps: int,
        *,
        seed: int | None,
        taken: int = 0,
        may_diverge: bool = False,
    ) -> dict[int, float]:
        """Computes the gradients of `losses(k)` and lets `update(k)` apply and drop them, for k = 0 … steps − 1.

        The computation graph of each term is freed before the next term is computed. The other arguments, the result
        and the errors are those of `take_steps`.
        """

        def step(k: int) -> Tensor | None:
            total = None
            for loss in losses(k):
                loss.backward()  # type: ignore[no-untyped-call]
                total = loss.detach() if total is None else total + loss.detach()
            update(k)
            return total

        try:
            return self.take_steps(step, steps, seed=seed, taken=taken, may_diverge=may_diverge)
        except BaseException:
            self.network.zero_grad()
            raise

    def take_steps(
        self, step: Step, steps: int, *, seed: int | None, taken: int = 0, may_diverge: bool = False
    ) -> dict[int, float]:
        """Calls `step(k)` for k = 0 … steps − 1, reports the progress, and checks the result.

        Arguments:
            seed: as for `running`.
            taken: the number of earlier steps.
            may_diverge: whether values that are not finite are no error.

        Returns:
            The known losses by the number of their step, which counts from 1 and includes the earlier steps.

        Raises:
            LossError: a loss or a parameter was not finite.
            MemoryLimitError: the device ran out of memory.
        """
        losses: dict[int, Tensor | float] = {}  # They are read at the end, because reading waits for the device.
        try:
            with self.training(seed):
                for k in range(steps):
                    if self.is_interrupted:
                        raise KeyboardInterrupt
                    took_step(k, steps)
                    note_activity()  # A move may be long, so only a step may count as a stall.
                    torch.clear_autocast_cache()  # An enclosing block of autocast would keep the old weights.
                    if (loss := step(k)) is not None:
                        losses[taken + k + 1] = loss
        except Exception as error:
            if is_out_of_memory(error):
                raise MemoryLimitError(
                    "memory ran out during a gradient step; reduce the minibatch (model batch), the rows that a "
                    "TorchModel computes at a time (model chunk, for texts below 8), the widths of the networks, or "
                    "the number of players per machine"
                ) from error
            _require_finite(_numbers(losses))  # Steps after a non-finite loss can raise arbitrary errors.
            raise
        numbers = _numbers(losses)
        if not may_diverge:
            _require_finite(numbers)
            # A non-finite gradient in the last step corrupts the weights although that step's loss was finite.
            if not all(_is_finite(one) for one in self.network.parameters() if one.requires_grad):
                raise _loss_error(f"a parameter became infinite or NaN by step {taken + steps}")
        return numbers

    @contextmanager
    def undoing_failure(self) -> Iterator[None]:
        """Restores the `learned_tensors` and the state of Adam if the block raises an exception."""
        tensors = {name: one.clone() for name, one in learned_tensors(self.network).items()}
        states = {parameter: copy.deepcopy(state) for parameter, state in self.adam.state.items()}
        try:
            yield
        except Exception:
            fill_tensors(self.network, tensors)
            self.adam.state = states
            raise


def _is_finite(values: Tensor) -> bool:
    if nn.parameter.is_lazy(values):  # Its layer has not been called yet.
        return True
    # The sum is several times faster, but it can overflow.
    return cmath.isfinite(values.detach().sum().item()) or bool(values.isfinite().all())


def _numbers(losses: Mapping[int, Tensor | float]) -> dict[int, float]:
    return {number: float(loss) for number, loss in losses.items()}


def _require_finite(losses: Mapping[int, float]) -> None:
    for number, value in losses.items():
        if not math.isfinite(value):
            raise _loss_error(f"the loss is {value} at step {number}")


def _loss_error(problem: str) -> LossError:
    return LossError(f"{problem}; reduce the learning rate, or check the training rows")
