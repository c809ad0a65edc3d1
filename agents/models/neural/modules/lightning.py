"""Takes the steps of a `LightningModule` with its own optimisers, schedulers and hooks."""

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any, Self, final

import torch
from torch import Tensor
from torch.optim import Optimizer
from torch.optim.lr_scheduler import ReduceLROnPlateau

from .....topology._support.phrases import error_text
from .....topology._support.signatures import parameters_of
from ...protocol import State
from ..adapting.attributes import decoded, encoded, fill
from .contract import ContractError

_FORMS: dict[str, Callable[[Tensor, Tensor], Any]] = {
    "[x, y]": lambda x, y: [x, y],
    "[x]": lambda x, y: [x],
    "x": lambda x, y: x,
}
"""The batches that a `DataLoader` may yield. The plain tensor comes last, because `batch[0]` would not reject it."""


@final
class LightningSteps:
    """Stands in for Lightning's `Trainer`, whose `fit` would create new optimisers in every move.

    A move counts as an epoch. Nothing is logged or validated, and the hooks that load data are not called.

    Raises:
        ContractError: the module has no optimiser, or needs a logged metric, a callback or the length of training.
    """

    def __init__(self, module: Any) -> None:
        self._module = module
        self._form: str | None = None
        self._takes_index = len(parameters_of(module.training_step)) > 1
        self._trainer = _Trainer()
        self._optimizers: list[Optimizer] = self._trainer.optimizers
        self._schedulers: list[dict[str, Any]] = []
        with self._attached():
            self._configure()
            module.on_fit_start()
            module.on_train_start()

    def step(self, x: Tensor, y: Tensor, k: int, steps: int) -> Tensor | None:
        """Takes step k of a move, and returns its loss if the module gives one."""
        module = self._module
        self._trainer.is_last_batch = k == steps - 1
        with self._attached():
            if k == 0:
                module.on_train_epoch_start()
            loss = self._first_step(x, y, k, steps) if self._form is None else self._step(self._form, x, y, k, steps)
            if k == steps - 1:
                module.on_train_epoch_end()
                self._trainer.current_epoch += 1
        return loss

    def state(self) -> State:
        """Returns the states of the optimisers and the schedulers, and the counters."""
        return {
            "parts": encoded([part.state_dict() for part in self._parts]),
            "counters": [self._trainer.global_step, self._trainer.current_epoch],
            "form": self._form,
        }

    def load(self, state: State) -> None:
        """Restores a result of `state()`."""
        for part, saved in zip(self._parts, decoded(state["parts"], torch.device("cpu")), strict=True):
            fill(part, saved)
        self._trainer.global_step, self._trainer.current_epoch = map(int, state["counters"])
        self._form = state["form"]

    @property
    def _parts(self) -> list[Any]:
        return [*self._optimizers, *(one["scheduler"] for one in self._schedulers)]

    def _configure(self) -> None:
        name = type(self._module).__name__
        self._add(self._module.configure_optimizers())
        if not self._optimizers or (self._module.automatic_optimization and len(self._optimizers) > 1):
            raise ContractError(
                f"{name}.configure_optimizers returned {len(self._optimizers)} optimisers, expected one, or several "
                "with automatic_optimization = False"
            )
        on_plateau = any(isinstance(one["scheduler"], ReduceLROnPlateau) for one in self._schedulers)
        if on_plateau and self._module.automatic_optimization:
            raise ContractError(f"{name} lowers its rate on a plateau, but no metric is logged; use another scheduler")
        if self._module.configure_callbacks():
            raise ContractError(f"{name} configures callbacks, which are not run; move their work into its hooks")
        for optimizer in self._optimizers:
            optimizer.register_step_post_hook(self._count_step)

    def _add(self, configured: Any) -> None:
        """Collects the optimisers and schedulers in any result that `configure_optimizers` may have."""
        if isinstance(configured, Optimizer):
            self._optimizers.append(configured)
        elif isinstance(configured, list | tuple):
            for one in configured:
                self._add(one)
        elif isinstance(configured, Mapping) and "optimizer" in configured:
            self._add([configured["optimizer"], configured.get("lr_scheduler")])
        elif configured is not None:
            settings = configured if isinstance(configured, Mapping) else {"scheduler": configured}
            self._schedulers.append({"interval": "epoch", "frequency": 1, **settings})

    def _count_step(self, *_: object) -> None:
        self._trainer.global_step += 1

    def _first_step(self, x: Tensor, y: Tensor, k: int, steps: int) -> Tensor | None:
        """Takes the step with the first form of batch that the module can unpack, and keeps that form."""
        errors = []
        for form in _FORMS:
            try:
                loss = self._step(form, x, y, k, steps)
            except (AttributeError, TypeError, ValueError) as error:
                if isinstance(error, ValueError) and "unpack" not in str(error):
                    raise
                errors.append(f"{form} ({error_text(error)})")
            else:
                self._form = form
                return loss
        name = type(self._module).__name__
        raise ContractError(f"{name}.training_step fails on the batch {', on '.join(errors)}; let it take one of these")

    def _step(self, form: str, x: Tensor, y: Tensor, k: int, steps: int) -> Tensor | None:
        module = self._module
        batch = module.on_after_batch_transfer(module.on_before_batch_transfer(_FORMS[form](x, y), 0), 0)
        module.on_train_batch_start(batch, k)
        outputs: dict[str, Any] = {}

        def compute() -> Tensor | None:
            result = module.training_step(batch, k) if self._takes_index else module.training_step(batch)
            outputs.update(result if isinstance(result, Mapping) else {"loss": result})
            return outputs.get("loss")

        if module.automatic_optimization:
            self._optimise(compute, k)
            self._schedule("step", k)
            if k == steps - 1:
                self._schedule("epoch", self._trainer.current_epoch)
        else:
            compute()
        module.on_train_batch_end(outputs, batch, k)
        loss = outputs.get("loss")
        return loss.detach() if isinstance(loss, Tensor) else None

    def _optimise(self, compute: Callable[[], Tensor | None], k: int) -> None:
        module = self._module
        (optimizer,) = self._optimizers

        def closure() -> Tensor | None:
            loss = compute()
            module.on_before_zero_grad(optimizer)
            module.optimizer_zero_grad(self._trainer.current_epoch, k, optimizer)
            if loss is not None:
                self._backward(loss)
            module.on_before_optimizer_step(optimizer)
            module.configure_gradient_clipping(optimizer, gradient_clip_val=None, gradient_clip_algorithm=None)
            return loss

        module.optimizer_step(self._trainer.current_epoch, k, optimizer, closure)

    def _backward(self, loss: Tensor, *arguments: Any, **options: Any) -> None:
        self._module.on_before_backward(loss)
        self._module.backward(loss, *arguments, **options)
        self._module.on_after_backward()

    def _schedule(self, interval: str, index: int) -> None:
        for one in self._schedulers:
            if one["interval"] == interval and (index + 1) % one["frequency"] == 0:
                self._module.lr_scheduler_step(one["scheduler"], None)

    @contextmanager
    def _attached(self) -> Iterator[None]:
        """Gives the module what it gets from a trainer. Outside the block, it is as its author built it."""
        methods = {
            "log": _Ignored(),
            "log_dict": _Ignored(),
            "print": print,
            "optimizers": lambda use_pl_optimizer=True: _one_or_all(self._optimizers),
            "lr_schedulers": lambda: _one_or_all([one["scheduler"] for one in self._schedulers]),
            "manual_backward": self._backward,
            "clip_gradients": _clip_gradients,
        }
        self._module.trainer = self._trainer
        vars(self._module).update(methods)
        try:
            yield
        finally:
            self._module.trainer = None
            for name in methods:
                del vars(self._module)[name]


@final
class _Trainer:
    """The attributes of Lightning's trainer that a game can give."""

    global_rank = local_rank = 0
    world_size = 1
    is_global_zero = training = True
    loggers = ()

    def __init__(self) -> None:
        self.global_step = 0
        self.current_epoch = 0
        self.is_last_batch = False
        self.optimizers: list[Optimizer] = []
        self.logger = _Ignored()

    def __getattr__(self, name: str) -> Any:
        raise _MissingAttributeError(
            f"the LightningModule reads trainer.{name}, but a game has no Trainer, and a player does not know how many "
            "moves it will make; give that value as an argument of the constructor, in model.options"
        )


class _MissingAttributeError(ContractError, AttributeError):
    """The module reads an attribute that the stand-in for the trainer lacks."""


@final
class _Ignored:
    """A logger whose attributes can all be called, without any effect."""

    def __getattr__(self, name: str) -> Self:
        return self

    def __call__(self, *arguments: object, **options: object) -> None:
        pass


def _one_or_all(parts: list[Any]) -> Any:
    return parts[0] if len(parts) == 1 else parts or None


def _clip_gradients(
    optimizer: Optimizer, gradient_clip_val: float | None = None, gradient_clip_algorithm: str | None = None
) -> None:
    parameters = [one for group in optimizer.param_groups for one in group["params"]]
    if gradient_clip_val and gradient_clip_algorithm == "value":
        torch.nn.utils.clip_grad_value_(parameters, gradient_clip_val)
    elif gradient_clip_val:
        torch.nn.utils.clip_grad_norm_(parameters, gradient_clip_val)
