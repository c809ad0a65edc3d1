"""Moves a user's network to a device."""

from typing import Any

import torch
from torch import Tensor, nn

from .attributes import slots_in
from .copying import shares_memory


def move_tensors(network: nn.Module, device: torch.device) -> None:
    """Moves a network to a device, with the tensors in its plain attributes, which `network.to` leaves behind.

    A tensor that is trained keeps its identity, so that its optimiser still updates it.

    Raises:
        RuntimeError: a tensor is a view of another, and would no longer follow it.
    """
    slots = slots_in(network)
    tensors = [slot.value for slot in slots if isinstance(slot.value, Tensor)]
    if shares_memory([one for one in tensors if not nn.parameter.is_lazy(one) and not _is_on(one, device)]):
        raise RuntimeError("two tensors of the module share their memory, but would not do so on another device")
    for one in tensors:
        if _is_trained(one) and not nn.parameter.is_lazy(one) and not _is_on(one, device):
            _move_in_place(one, device)
    registered = dict(network.named_buffers(remove_duplicate=False))
    network.to(device)
    moved = {id(old): network.get_buffer(name) for name, old in registered.items()}
    for holder, key, value, _ in slots:
        if not isinstance(holder, tuple) and (new := _moved(value, device, moved)) is not value:
            holder[key] = new
    for slot in slots:
        if isinstance(slot.value, torch.optim.Optimizer) and slot.value.state:
            slot.value.load_state_dict(slot.value.state_dict())  # It moves the state to the parameters.


def _moved(value: Any, device: torch.device, moved: dict[int, Tensor]) -> Any:
    """Returns a tensor on the device, a tuple of such values, or any other value as it is. `moved` is a memo."""
    if isinstance(value, tuple):
        members = [_moved(one, device, moved) for one in value]
        if all(new is old for new, old in zip(members, value, strict=True)):
            return value
        return getattr(type(value), "_make", type(value))(members)
    if not isinstance(value, Tensor) or nn.parameter.is_lazy(value) or _is_on(value, device):
        return value
    if id(value) not in moved:
        moved[id(value)] = value.detach().to(device)
    return moved[id(value)]


def _is_trained(tensor: Tensor) -> bool:
    return isinstance(tensor, nn.Parameter) or (tensor.is_leaf and tensor.requires_grad)


def _move_in_place(tensor: Tensor, device: torch.device) -> None:
    values = tensor.detach().to(device)
    tensor.grad = None
    if torch._has_compatible_shallow_copy_type(tensor, values):
        tensor.data = values  # This keeps the hooks of the tensor.
        return
    is_parameter = isinstance(tensor, nn.Parameter)
    other = nn.Parameter(values, tensor.requires_grad) if is_parameter else values.requires_grad_()
    torch.utils.swap_tensors(tensor, other)  # type: ignore[no-untyped-call]


def _is_on(tensor: Tensor, device: torch.device) -> bool:
    return tensor.device.type == device.type and device.index in (None, tensor.device.index)
