"""Finds out how a network behaves in training mode, by forward passes of a copy on random inputs."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import TypeAlias

import torch
from torch import Tensor, nn

from ...seeding import seeded_globals
from .outputs import OutputError
from .switching import ModeSwitch

Reader: TypeAlias = Callable[[object, int], Tensor]
"""A function that finds the logits or the predictions in a network's output, given the number of rows."""

_PASSES = 3

_SQUASHING = {"SigmoidBackward0": "sigmoid", "TanhBackward0": "tanh"}
"""The activations with bounded values, by the names of their nodes in the autograd graph."""


@dataclass(frozen=True)
class Behaviour:
    """What a rehearsal has shown.

    Arguments:
        constants: the names of the buffers that did not change, apart from running statistics in training mode.
        needs_two_rows: whether the network fails on a batch of one row, as with `squeeze()` or batch normalisation.
        squashing: the name of the bounded activation in which the network ends, or None.
    """

    constants: frozenset[str]
    needs_two_rows: bool
    squashing: str | None = None


def rehearse(switch: ModeSwitch, blank: Tensor, read: Reader) -> Behaviour:
    """Returns the behaviour of a network, which is not changed. `blank` is a batch of the right shape and layout.

    If the network cannot be copied or rejects random inputs, only its non-finite buffers count as constants.

    Raises:
        OutputError: in training mode, the output does not identify the logits.
    """
    with seeded_globals(0), torch.enable_grad():
        try:
            return _observe(switch.of_copy(), blank, read)
        except OutputError:
            raise
        except Exception:  # If real rows fail too, their training reports it.
            buffers = switch.network.named_buffers()
            masks = frozenset(name for name, values in buffers if not _dense(values).isfinite().all())
            return Behaviour(masks, needs_two_rows=True)


def copied_buffers(network: nn.Module) -> dict[str, Tensor]:
    """Returns copies of the floating-point buffers that `state_dict` includes."""
    saved = network.state_dict().keys()
    buffers = network.named_buffers()
    return {name: _dense(values).clone() for name, values in buffers if name in saved and values.is_floating_point()}


def changed_buffers(network: nn.Module, before: dict[str, Tensor]) -> set[str]:
    """Returns the names of the buffers that differ from their copies in `before`."""
    now = dict(network.named_buffers(remove_duplicate=False))
    return {
        name for name, values in before.items() if not torch.equal(values.nan_to_num(), _dense(now[name]).nan_to_num())
    }


def _dense(values: Tensor) -> Tensor:
    """Returns a tensor itself, or only its stored values if it is sparse."""
    if values.layout == torch.strided:
        return values.detach()
    return values.detach().to_sparse(layout=torch.sparse_coo).coalesce().values()


def _observe(switch: ModeSwitch, blank: Tensor, read: Reader) -> Behaviour:
    network = switch.network
    before = copied_buffers(network)
    with switch.training():
        for _ in range(_PASSES):
            outputs = read(network(torch.rand_like(blank)), len(blank))
        constants = before.keys() - changed_buffers(network, before) - _running_statistics(network)
        needs_two_rows = _fails(network, blank[:1], read)
    needs_two_rows |= _fails(network, blank[:1], read)
    return Behaviour(frozenset(constants), needs_two_rows, _SQUASHING.get(type(outputs.grad_fn).__name__))


def _running_statistics(network: nn.Module) -> set[str]:
    """Returns the buffers of the normalisation layers in training mode, which a random pass may have skipped."""
    names = set[str]()
    for prefix, layer in network.named_modules():
        if layer.training and getattr(layer, "track_running_stats", False):
            names.update(name for name, _ in layer.named_buffers(prefix))
    return names


def _fails(network: nn.Module, inputs: Tensor, read: Reader) -> bool:
    try:
        read(network(inputs), len(inputs))
    except Exception:
        return True
    return False
