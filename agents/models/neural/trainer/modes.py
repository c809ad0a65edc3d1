"""The training mode of a network."""

from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager
from typing import Protocol, final

import torch
from torch import nn

_RANDOM_LAYERS = (nn.modules.dropout._DropoutNd, nn.RReLU, nn.RNNBase, nn.MultiheadAttention)

_KNOWN_PACKAGES = ("torch.nn.", "zuko.", "nashgossip.")
"""The packages whose models and layers, apart from `_RANDOM_LAYERS`, do not use a global generator."""


class Mode(Protocol):
    """Keeps a network in evaluation mode, except during gradient steps."""

    def training(self) -> AbstractContextManager[None]:
        """Puts the network in training mode within the block."""


@final
class TrainingMode:
    """The `Mode` of the network of a `TorchModel`.

    Layers that are in evaluation mode already, such as a frozen backbone, are never switched.

    Arguments:
        network: the network.
        model_class: the class whose methods call the network.

    Attributes:
        stackable: False if the network may be random or have side effects, neither of which a `Stack` supports.
        may_be_random: whether the network may use a global generator.
        runs_users_code: whether the model or a layer has a class or a hook of which nothing is known.
    """

    def __init__(self, network: nn.Module, model_class: type) -> None:
        self._layers = [layer for layer in network.modules() if layer.training]
        classes = [model_class, *map(type, network.modules())]
        has_hooks = any(layer._forward_hooks or layer._forward_pre_hooks for layer in network.modules())
        self.runs_users_code = has_hooks or not all(one.__module__.startswith(_KNOWN_PACKAGES) for one in classes)
        self.may_be_random = self.runs_users_code or any(isinstance(layer, _RANDOM_LAYERS) for layer in self._layers)
        keeps_statistics = any(getattr(layer, "track_running_stats", False) for layer in self._layers)
        self.stackable = not self.may_be_random and not keeps_statistics
        _set_mode(self._layers, False)

    def training(self) -> AbstractContextManager[None]:
        """Puts the network in training mode within the block."""
        return _switched(self._layers, True)


@final
class ModeSwitch:
    """The `Mode` of a user's plain network, whose own method `train` is called around gradient steps.

    Two kinds of parts stay in evaluation mode if they arrive in it: a part whose parameters are all frozen, and a
    single layer whose parent is in training mode. Other parts are trained in training mode, because loaders of
    pretrained weights return whole networks in evaluation mode.

    Attributes:
        fixed_names: the names of the parts that stay in evaluation mode.

    Raises:
        ValueError: the method `train` does not set the mode.
    """

    def __init__(self, network: nn.Module) -> None:
        self.network = network
        self._fixed = list(_fixed_parts(network))
        self.fixed_names: list[str] = []
        if self._fixed:
            self.fixed_names = [name for name, part in network.named_modules() if part in self._fixed]
        refusal = ValueError(
            f"{type(network).__name__}.train(False) does not switch to evaluation mode; if the method train of a "
            "module is a training loop, give it another name"
        )
        network.training = True
        try:
            network.train(False)
        except Exception as error:
            raise refusal from error
        if network.training:
            raise refusal

    @contextmanager
    def training(self) -> Iterator[None]:
        """Puts the network in training mode within the block."""
        self.network.train(True)
        for part in self._fixed:
            part.train(False)
        try:
            yield
        finally:
            self.network.train(False)


@contextmanager
def inference(network: nn.Module) -> Iterator[None]:
    """Evaluates a network without gradients and in evaluation mode, also in the middle of a gradient step."""
    with torch.no_grad(), _switched([layer for layer in network.modules() if layer.training], False):
        yield


def running_statistics(network: nn.Module) -> AbstractContextManager[None]:
    """Makes batch normalisation use its running statistics within the block, and leave them unchanged."""
    layers = [layer for layer in network.modules() if isinstance(layer, nn.modules.batchnorm._BatchNorm)]
    return _switched([layer for layer in layers if layer.training], False)


@contextmanager
def _switched(layers: Sequence[nn.Module], training: bool) -> Iterator[None]:
    _set_mode(layers, training)
    try:
        yield
    finally:
        _set_mode(layers, not training)


def _set_mode(layers: Sequence[nn.Module], training: bool) -> None:
    for layer in layers:
        layer.training = training  # `train()` would also switch its children.


def _fixed_parts(parent: nn.Module) -> Iterator[nn.Module]:
    for part in parent.children():
        if _is_fixed(part, parent):
            yield part
        else:
            yield from _fixed_parts(part)


def _is_fixed(part: nn.Module, parent: nn.Module) -> bool:
    if part.training or any(layer.training for layer in part.modules()):
        return False
    is_frozen = {parameter.requires_grad for parameter in part.parameters()} == {False}
    is_singled_out = parent.training and not list(part.children())
    return is_frozen or is_singled_out
