"""The trial of a module before play."""

import sys
from collections.abc import Callable, Mapping, Sequence
from contextlib import nullcontext
from functools import partial
from typing import Any, final
from weakref import WeakValueDictionary

import numpy as np
import torch
from torch import Tensor
from torch.overrides import TorchFunctionMode

from ..tensors import as_array
from . import contract
from .contract import ContractError
from .instance import Instance
from .jobs import Sampling

_ROWS = 5
"""The rows of the trial sample. The number is unlikely to equal the length of another axis."""


def try_module(new: Callable[[], Instance]) -> None:
    """Raises `ContractError` if a module does not fit the data, or if two of its instances share what they learn.

    `new` creates an instance. The instances are trained on noise.
    """
    first = new()
    second = new()
    seed = first.seed
    name = first.design.name
    theirs = set(second.network.parameters())
    if shared := [key for key, one in first.network.named_parameters() if one.requires_grad and one in theirs]:
        raise _sharing_error(name, f"the parameter {shared[0]}")
    losses = first.try_step(seed)
    if not losses:
        return
    outcome = _outcome(first, losses)

    sample = partial(first.sample, Sampling(first.trial_classes(_ROWS), seed))
    call = f"{name}.sample(n{', y' if first.design.is_conditional else ''})"
    before = []
    has_compiler = "torch._dynamo" in sys.modules  # It would try to trace the observers.
    with torch.compiler.set_stance("force_eager") if has_compiler else nullcontext():
        with _WrittenTensors() as written:  # The first step has filled any caches, so this one leaves only state.
            first.try_step(seed + 1)
        contract.tried(lambda: before.append(sample()), call, "sample runs in evaluation mode without gradients")
        with _Reading(written.tensors) as reading:
            second_losses = second.try_step(seed)
        # A module with a generator of its own never repeats its samples.
        if before and not np.array_equal(before[0], after := sample()) and np.array_equal(after, sample()):
            raise _sharing_error(name, "state, since training one changes the samples of another")
    if reading.has_read and not np.array_equal(outcome, _outcome(second, second_losses), equal_nan=True):
        raise _sharing_error(name, "tensors, since training one changes the loss of another")


def _outcome(instance: Instance, losses: Sequence[Tensor | float | None]) -> list[float]:
    """Returns the loss of a step, and the sum of each parameter after it."""
    parameters = [one for one in instance.network.parameters() if not torch.nn.parameter.is_lazy(one)]
    return [*(float(one) for one in losses if one is not None), *(np.abs(as_array(one)).sum() for one in parameters)]


def _sharing_error(name: str, what: str) -> ContractError:
    return ContractError(
        f"all instances of {name} share {what}, so the players would learn from each other without messages; create "
        "it in the constructor, and not as a global variable, a class attribute or a default argument"
    )


@final
class _WrittenTensors(TorchFunctionMode):
    """Collects the tensors that are created or changed within the block by their ids, for as long as they live."""

    def __init__(self) -> None:
        self.tensors = WeakValueDictionary[int, Tensor]()

    def __torch_function__(
        self, func: Any, types: Any, args: Sequence[Any] = (), kwargs: Mapping[str, Any] | None = None
    ) -> Any:
        result = func(*args, **kwargs or {})
        written = [one for one in _tensors_in([result]) if not any(one is argument for argument in args)]
        name = getattr(func, "__name__", "")
        if name == "__setitem__" or (name.endswith("_") and not name.endswith("__")):
            targets = _tensors_in(args[:1])
            written += [*targets, *_tensors_in([one._base for one in targets])]
        self.tensors.update((id(one), one) for one in written)
        return result


@final
class _Reading(TorchFunctionMode):
    """Notices whether a torch function gets one of these tensors within the block."""

    def __init__(self, tensors: Mapping[int, Tensor]) -> None:
        self._tensors = tensors
        self.has_read = False

    def __torch_function__(
        self, func: Any, types: Any, args: Sequence[Any] = (), kwargs: Mapping[str, Any] | None = None
    ) -> Any:
        options = kwargs or {}
        self.has_read |= any(id(one) in self._tensors for one in _tensors_in([*args, *options.values()]))
        return func(*args, **options)


def _tensors_in(values: Sequence[Any]) -> list[Tensor]:
    members = (one for value in values for one in (value if isinstance(value, list | tuple) else [value]))
    return [one for one in members if isinstance(one, Tensor)]
