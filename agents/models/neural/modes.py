"""The training mode of a network, and the seeding of layers that are random in that mode."""

from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext
from threading import RLock
from typing import final

import numpy as np
import torch
from torch import nn

_RANDOM_LAYERS = (nn.modules.dropout._DropoutNd, nn.RReLU, nn.RNNBase, nn.MultiheadAttention)

_KNOWN_PACKAGES = ("torch.nn.", "zuko.", "nashgossip.")
"""The packages whose layers, apart from `_RANDOM_LAYERS`, do not use torch's global generator."""

_GLOBAL_GENERATOR = RLock()


@final
class TrainingMode:
    """Keeps a network in evaluation mode, except during gradient steps.

    Layers that are in evaluation mode already, such as a frozen backbone, are never switched.

    Attributes:
        stackable: False if a layer is random or keeps running statistics, neither of which a `Stack` supports.
    """

    def __init__(self, network: nn.Module) -> None:
        self._layers = [layer for layer in network.modules() if layer.training]
        random = any(isinstance(layer, _RANDOM_LAYERS) for layer in self._layers)
        known = all(type(layer).__module__.startswith(_KNOWN_PACKAGES) for layer in self._layers)
        self._may_be_random = random or not known
        self.stackable = not random and not any(getattr(each, "track_running_stats", False) for each in self._layers)
        _set_mode(self._layers, False)

    def enabled(self) -> AbstractContextManager[None]:
        """Puts the network in training mode within the block."""
        return _switched(self._layers, True)

    @contextmanager
    def seeded(self, stream: torch.Generator) -> Iterator[None]:
        """Puts the network in training mode within the block, and seeds its random layers without advancing `stream`.

        Seeding holds a lock. It is skipped for a network that cannot be random, which threads may train in parallel.
        """
        seed = int(np.random.SeedSequence(stream.initial_seed()).generate_state(1, np.uint64)[0])
        with self.enabled(), global_seed(seed, stream.device) if self._may_be_random else nullcontext():
            yield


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
def global_seed(seed: int, device: torch.device) -> Iterator[None]:
    """Seeds torch's global generators of the CPU and of `device` within the block, and restores them afterwards.

    Threads share these generators, so only one thread at a time is inside such a block.
    """
    others = [] if device.type == "cpu" else [device]
    with _GLOBAL_GENERATOR, torch.random.fork_rng(others, device_type=device.type):
        torch.default_generator.manual_seed(seed)  # torch.manual_seed would seed all GPUs, which are not restored.
        for other in others:
            torch.get_device_module(other).set_rng_state(torch.Generator(other).manual_seed(seed).get_state(), other)
        yield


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
