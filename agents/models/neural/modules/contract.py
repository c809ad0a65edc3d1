"""Calls the methods of a plain torch module, and checks what they return."""

import math
import traceback
from collections.abc import Callable, Collection, Mapping, Sequence
from functools import lru_cache
from inspect import Parameter
from numbers import Real
from typing import Any, cast

import torch
from torch import Tensor, nn

from .....topology._support.extras import is_instance
from .....topology._support.phrases import error_text
from .....topology._support.signatures import parameters_of
from ...protocol import UnsuitableDataError
from ..trainer.errors import is_out_of_memory


class ContractError(UnsuitableDataError):
    """A module lacks a method of the contract, or does not fit the shape of the data.

    Unlike `LossError`, it does not depend on the values of the rows, and is found before play.
    """


def training_method(module_class: type) -> str:
    """Returns `train_step`, the `training_step` of a `LightningModule`, or `loss`, whichever the class has first.

    Raises:
        ContractError: the class has none of them, or it lacks `sample`.
    """
    names = ["train_step", *(["training_step"] if _has_lightning_step(module_class) else []), "loss", "sample"]
    methods = [name for name in names if callable(getattr(module_class, name, None))]
    if len(methods) < 2 or "sample" not in methods:
        raise ContractError(
            f"a torch module that generates needs the method sample(n), and loss(x) or train_step(x), but "
            f"{module_class.__name__} has {'only ' + ' and '.join(methods) if methods else 'none of them'}; add what "
            "is missing (docs/guides/models.md), or give a classifier as model.personal"
        )
    return methods[0]


def is_conditional(module_class: type) -> bool:
    """Returns whether a module takes the labels as a parameter `y`. That of `sample` decides for Lightning.

    Raises:
        ContractError: see `training_method`. It is also raised if the module trains on labels, but samples without.
    """
    method = training_method(module_class)
    trains, samples = ("y" in _parameters_of(getattr(module_class, one)) for one in (method, "sample"))
    if trains and not samples:
        raise ContractError(
            f"{module_class.__name__}.{method} takes the labels y, but its method sample does not, so generated rows "
            "would have none; write sample(n, y)"
        )
    return samples if method == "training_step" else trains


def uncompiled[Module](module: Module) -> Module:
    """Returns the module inside a result of `torch.compile`, or else the argument.

    That wrapper compiles only calls of itself. Its methods `loss` and `sample` are those of the inner module.
    """
    while is_instance(module, "torch._dynamo.eval_frame", "OptimizedModule"):
        module = cast("Any", module)._orig_mod
    return module


def constructor_parameters(module_class: type) -> Mapping[str, Parameter]:
    """Returns the parameters of a class's constructor by name."""
    return _parameters_of(module_class, cast("Any", module_class).__init__)


def asks_for_tokens(module: object, options: Collection[str]) -> bool:
    """Returns whether the constructor of a class needs `vocab_size`, and neither a default nor an option gives it."""
    if not isinstance(module, type) or "vocab_size" in options:
        return False
    parameter = constructor_parameters(module).get("vocab_size")
    return parameter is not None and parameter.default is parameter.empty


def mean_loss(module: Any, x: Tensor, labels: Mapping[str, Tensor]) -> Tensor:
    """Returns the mean loss of a minibatch. `labels` holds `y`, or is empty.

    Raises:
        ContractError: the module returned neither one value, nor one for each row.
    """
    loss = module.loss(x, **labels)
    if not isinstance(loss, Tensor) or loss.shape not in ((), (1,), (len(x),), (len(x), 1)):
        raise ContractError(
            f"{type(module).__name__}.loss returned {_described(loss)} for {len(x)} rows, expected a tensor with the "
            "mean, or with one value for each row"
        )
    return loss.mean() if loss.dim() else loss


def own_step(module: Any, x: Tensor, labels: Mapping[str, Tensor]) -> Tensor | float | None:
    """Calls `train_step`, and returns its result if that is a number, which is taken for the loss."""
    result = module.train_step(x, **labels)
    if isinstance(result, Tensor) and result.numel() == 1:
        return result.detach()
    return float(result) if isinstance(result, Real) else None


def samples(module: Any, n: int, labels: Mapping[str, Tensor], shape: tuple[int, ...]) -> Tensor:
    """Returns n samples, `[n, *shape]`. The module may return them flat, or without the axis of a single channel.

    Raises:
        ContractError: the samples have another shape.
    """
    drawn = module.sample(n, **labels)
    allowed = [(n, *shape), (n, math.prod(shape))]
    if shape[0] == 1:
        allowed.append((n, *shape[1:]))
    if tuple(getattr(drawn, "shape", ())) not in allowed:
        raise ContractError(
            f"{type(module).__name__}.sample({n}) returned {_described(drawn)}, expected the shape "
            f"{' or '.join(map(str, dict.fromkeys(allowed)))}; a constructor parameter `shape` receives {shape}"
        )
    return torch.as_tensor(drawn).reshape(n, *shape)


def tried(attempt: Callable[[], object], call: str, hint: str) -> bool:
    """Makes a trial call on invented values, and returns whether it succeeds.

    A module that rejects these values may still accept real rows, so this is no error.

    Raises:
        ContractError: the call has failed for another reason. The message describes the `call`.
    """
    try:
        attempt()
    except ContractError:
        raise
    except Exception as error:
        if is_out_of_memory(error) or _may_concern_values(error):  # A real step reports it if it fails too.
            return False
        raise ContractError(
            f"the trial call {call} failed ({error_text(error)}); the constructor can take `shape` and `classes`, and "
            f"{hint}; see docs/guides/models.md"
        ) from error
    return True


def require_gradients(module: nn.Module) -> None:
    """Raises `ContractError` if the backward pass of a module's loss has reached none of its parameters."""
    if all(parameter.grad is None for parameter in module.parameters()):
        raise ContractError(
            f"{type(module).__name__}.loss depends on none of the module's parameters, so it cannot learn; use its "
            "layers through `self`, and not through a global variable, because each player has its own module"
        )


def require_same_parameters(module: nn.Module, before: Sequence[Tensor], *, by_identity: bool) -> None:
    """Raises `ValueError` if training has added parameters, or with `by_identity`, if it has replaced any."""
    now = list(module.parameters())
    if len(now) != len(before) or (by_identity and set(now) != set(before)):
        raise ValueError(
            f"{type(module).__name__} has created parameters during training, which can be neither optimised nor "
            "stored for it; create all layers, also averaged copies, in its constructor or its first step"
        )


def _has_lightning_step(module_class: type) -> bool:
    """Returns whether a class derives from `LightningModule`, and replaces its `training_step`."""
    owners = [base.__name__ for base in module_class.__mro__ if "training_step" in vars(base)]
    return "LightningModule" in owners[1:]


@lru_cache(maxsize=32)
def _parameters_of(function: Callable[..., Any], _constructor: object = None) -> Mapping[str, Parameter]:
    """Caches the signatures that each player needs. A class is read again if its `_constructor` has been replaced."""
    return parameters_of(function)


def _may_concern_values(error: Exception) -> bool:
    """Returns whether an error may come from a check of values. Those of torch's layers check only shapes."""
    *_, (frame, _) = traceback.walk_tb(error.__traceback__)
    is_of_layer = frame.f_globals.get("__name__", "").startswith("torch.nn.")
    is_singular = isinstance(error, torch.linalg.LinAlgError)  # type: ignore[attr-defined]
    return is_singular or (isinstance(error, ValueError | AssertionError) and not is_of_layer)


def _described(value: object) -> str:
    shape = getattr(value, "shape", None)
    return f"a {type(value).__name__}" if shape is None else f"the shape {tuple(shape)}"
