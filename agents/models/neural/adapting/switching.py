"""Switches a classifier's network between training and evaluation mode, as a plain PyTorch loop does."""

import copy
import inspect
from collections.abc import Iterator
from contextlib import contextmanager
from typing import final

from torch import nn

from .....topology._support.ignored import warn_caller
from .....topology._support.phrases import error_text
from .copying import copy_network


@final
class ModeSwitch:
    """Keeps a network in evaluation mode, and calls its own method `train` around gradient steps.

    Two kinds of parts stay in evaluation mode if they arrive in it: a part whose parameters are all frozen, and a
    single layer whose parent is in training mode. Other parts are trained in training mode, because loaders of
    pretrained weights return whole networks in evaluation mode.
    """

    def __init__(self, network: nn.Module) -> None:
        self.network = network
        fixed = set(_fixed_parts(network))
        self._fixed = [name for name, part in network.named_modules() if part in fixed]
        _switch(network, False)

    def of_copy(self) -> "ModeSwitch":
        """Returns a switch that treats a copy of the network in the same way."""
        switch = copy.copy(self)
        switch.network = copy_network(self.network)
        return switch

    @contextmanager
    def training(self) -> Iterator[None]:
        """Puts the network in training mode within the block."""
        _switch(self.network, True)
        for name, part in self.network.named_modules() if self._fixed else ():
            if name in self._fixed:
                _switch(part, False)
        try:
            yield
        finally:
            _switch(self.network, False)


def _fixed_parts(parent: nn.Module) -> Iterator[nn.Module]:
    for part in parent.children():
        in_evaluation_mode = not any(layer.training for layer in part.modules())
        trainable = {parameter.requires_grad for parameter in part.parameters()}
        singled_out = parent.training and not list(part.children())
        if in_evaluation_mode and (trainable == {False} or singled_out):
            yield part
        else:
            yield from _fixed_parts(part)


def _switch(module: nn.Module, training: bool) -> None:
    if _has_plain_mode(module):  # This is what `train` does, which is slow beside one step of a small network.
        vars(module)["training"] = training
        for child in module._modules.values():
            if child is not None:
                _switch(child, training)
        return
    if all(map(_train_takes_mode, module.modules())):
        try:
            module.train(training)
        except (AttributeError, LookupError, TypeError, ValueError) as error:
            warn_caller(
                f"{type(module).__name__}.train(mode) failed ({error_text(error)}), so the mode is set "
                "without it; if it is a training loop, give it another name",
                UserWarning,
            )
        else:
            return
    module.training = training
    for part in module.children():
        _switch(part, training)


def _has_plain_mode(module: nn.Module) -> bool:
    """Returns whether a module's mode is an ordinary attribute, and `train` is torch's own method."""
    kind, attributes = type(module), vars(module)
    has_own_methods = kind.train is not nn.Module.train or kind.__setattr__ is not nn.Module.__setattr__
    return "training" in attributes and "train" not in attributes and not has_own_methods


def _train_takes_mode(module: nn.Module) -> bool:
    """Returns False if `train` has another purpose, such as a training loop, or if `torch.export` has disabled it."""
    if "train" in vars(module):
        return not hasattr(module, "graph") and callable(module.train)
    if type(module).train is nn.Module.train:
        return True
    first = next(iter(inspect.signature(module.train).parameters.values()), None)
    if first is None:
        return False
    named_as_mode = first.name in ("mode", "flag", "train", "training")
    return named_as_mode or isinstance(first.default, bool) or first.kind is first.VAR_POSITIONAL
