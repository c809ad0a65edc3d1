"""Finds, stores and restores what training changes beside the trainable parameters, such as averaged weights."""

import copy
from collections.abc import Container, Hashable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple, TypeAlias, final

import numpy as np
import torch
from torch import Tensor, nn

from ....topology._support.ignored import warn_caller
from ....topology._support.user_code.ownership import is_users
from ..protocol import State
from .steps import ArchitectureError, as_array

Path: TypeAlias = tuple[str, ...]
"""The attribute names, keys and indices that lead from a model to a value."""

_REGISTERS = ("_parameters", "_buffers", "_modules")
"""The dictionaries in which a module keeps attributes apart from its `__dict__`."""

_OF_EVERY_MODULE = frozenset(vars(nn.Module()))

_SCALARS = (bool, int, float, str, type(None), np.bool_, np.integer, np.floating)


class _Slot(NamedTuple):
    """A value, which is `holder[key]`."""

    holder: Any
    key: Any
    value: Any


@final
class Snapshot:
    """Copies of the tensors, arrays and numbers that a model holds, with which later changes are found or undone.

    The snapshot follows attributes into modules, lists, dictionaries, objects of the user's classes, and objects with a
    `state_dict`. It keeps its copies on the CPU.

    Arguments:
        model: an object with the attribute `network`.
        ignored: the dotted paths that are left out, such as `network.layer.weight`.
    """

    def __init__(self, model: Any, ignored: Container[str]) -> None:
        self._ignored = ignored
        self._objects = {path: slot.value for path, slot in self._slots(model).items()}
        self._copies = {path: _copied(value) for path, value in self._objects.items() if _is_value(value)}

    def changes(self, model: Any) -> list[Path]:
        """Returns the paths of the values and objects that are new or have changed since the snapshot."""
        return [path for path, slot in self._slots(model).items() if self._has_changed(path, slot.value)]

    def undo(self, model: Any) -> None:
        """Gives the model the values of the snapshot again."""
        for path, (holder, key, _) in self._slots(model).items():
            if isinstance(holder, dict | list) and path in self._objects:
                holder[key] = self._objects[path]
            elif isinstance(holder, dict) and self._is_within_known(model, path, holder):
                del holder[key]
        for path, values in self._copies.items():
            if not _equal(self._objects[path], values):
                _fill(self._objects[path], values)

    def saved_changes(self, model: Any, *, withheld: Container[Path] = ()) -> list[State]:
        """Returns the changes since the snapshot as plain values, and warns of those that cannot be restored."""
        saved: list[State] = []
        lost: list[Path] = []
        for path, (holder, key, value) in self._slots(model).items():
            if path in withheld or not self._has_changed(path, value):
                continue
            has_place = path in self._objects or (isinstance(key, str) and self._is_within_known(model, path, holder))
            if not (has_place and _is_value(value)):
                lost.append(path)
                continue
            in_place = value is self._objects.get(path)
            saved.append(
                {"path": list(path), "value": _plain(value), "in_place": in_place, "tensor": isinstance(value, Tensor)}
            )
        if lost:
            warn_caller(
                f"{type(model).__name__} created its attribute {'.'.join(lost[0])} during training, so stored runs and "
                "checkpoints lack it; if the model needs it, create it in the constructor and update it in place",
                UserWarning,
            )
        return saved

    def load_changes(self, model: Any, saved: Sequence[State], device: torch.device) -> None:
        """Gives the model the values of the snapshot, and then applies a result of `saved_changes`.

        Raises:
            ArchitectureError: the model has no place for a saved value.
        """
        self.undo(model)
        slots = self._slots(model)
        for change in saved:
            path, value = tuple(change["path"]), copy.copy(change["value"])
            holder, key, old = slots.get(path) or _new_slot(model, slots, path)
            if change["tensor"]:
                value = torch.as_tensor(np.array(value)).to(old.device if isinstance(old, Tensor) else device)
            if change["in_place"] and old is not None:
                _fill(old, value)
            elif isinstance(old, nn.Parameter):
                old.data = value
            else:
                holder[key] = tuple(value) if isinstance(old, tuple) else value

    def _slots(self, model: Any) -> dict[Path, _Slot]:
        # The network comes first, so that a tensor with several names is found under its name in the network.
        names = sorted(vars(model), key=lambda name: name != "network")
        slots = {name: _Slot(vars(model), name, vars(model)[name]) for name in names}
        return dict(_walk(slots, (), self._ignored, {id(model)}))

    def _has_changed(self, path: Path, value: Any) -> bool:
        if _is_temporary(value):
            return False
        if _is_value(value):
            return path not in self._copies or not _equal(value, self._copies[path])
        return path in self._copies or path not in self._objects

    def _is_within_known(self, model: Any, path: Path, holder: Any) -> bool:
        """Returns whether the object that holds a value existed at the snapshot."""
        owner = self._objects.get(path[:-1]) if path[:-1] else model
        return any(holder is one for one in _holders(owner))


def layer_settings(network: nn.Module) -> Hashable:
    """Returns a key of the layers' classes and plain attributes, which is equal only if they compute alike.

    Objects that define no equality, such as closures, are compared by identity. The key may be unhashable.
    """
    return tuple(
        (name, type(layer), _key({key: value for key, value in vars(layer).items() if key not in _REGISTERS}))
        for name, layer in network.named_modules()
    )


def _key(value: Any) -> Any:
    if isinstance(value, Tensor):
        return _key(as_array(value.to_dense()))
    if isinstance(value, np.ndarray):
        return value.dtype.str, value.shape, value.tobytes()
    if isinstance(value, Mapping):
        return tuple((key, _key(inner)) for key, inner in value.items())
    if isinstance(value, list | tuple | set):
        return tuple(map(_key, value))
    return value


def _walk(
    slots: Mapping[str, _Slot], above: Path, ignored: Container[str], seen: set[int]
) -> Iterator[tuple[Path, _Slot]]:
    """Yields the slots and all that they hold. A tensor or a container that was seen before is left out."""
    for name, slot in slots.items():
        path = (*above, name)
        is_scalar = isinstance(slot.value, _SCALARS) or (isinstance(slot.value, tuple) and _is_value(slot.value))
        if not is_scalar and id(slot.value) in seen:
            continue
        seen.add(id(slot.value))
        if ".".join(path) not in ignored:
            yield path, slot
            if not _is_value(slot.value):
                yield from _walk(_slots_of(slot.value), path, ignored, seen)


def _slots_of(owner: Any) -> dict[str, _Slot]:
    slots = {}
    skipped = _OF_EVERY_MODULE if isinstance(owner, nn.Module) else ()
    for holder in _holders(owner):
        for position, (key, value) in enumerate(holder.items() if isinstance(holder, dict) else enumerate(holder)):
            name = str(key if isinstance(key, str | int) else position)
            if name not in skipped:
                slots[name] = _Slot(holder, key, value)
    return slots


def _holders(owner: Any) -> list[Any]:
    """Returns the dictionaries or the sequence in which an object keeps its values, with its `__dict__` last."""
    if isinstance(owner, dict | list | tuple):
        return [owner]
    if isinstance(owner, nn.Module):
        return [*(getattr(owner, name) for name in _REGISTERS), vars(owner)]
    attributes = getattr(owner, "__dict__", None)
    if not isinstance(attributes, dict):
        return []
    kind = type(owner)
    return [attributes] if hasattr(kind, "state_dict") or is_users(kind.__module__) else []


def _new_slot(model: Any, slots: Mapping[Path, _Slot], path: Path) -> _Slot:
    if len(path) == 1:
        return _Slot(vars(model), path[0], None)
    holders = _holders(slots[path[:-1]].value) if path[:-1] in slots else []
    if not holders:
        raise ArchitectureError(
            f"the state has {'.'.join(path)}, which this model lacks; create the model with the settings with which it "
            "was saved"
        )
    return _Slot(holders[-1], path[-1], None)


def _is_value(value: Any) -> bool:
    """Returns whether an object is stored as a whole."""
    if isinstance(value, Tensor):
        return not _is_temporary(value) and value.layout == torch.strided and not value.is_quantized
    if isinstance(value, np.ndarray):
        return value.dtype.kind in "biuf"
    if isinstance(value, list | tuple):
        return all(isinstance(inner, _SCALARS) for inner in value)
    return isinstance(value, _SCALARS)


def _is_temporary(value: Any) -> bool:
    """Returns whether a value is left over from a forward pass under `torch.func.vmap`, and so cannot be read."""
    return isinstance(value, Tensor) and torch.func.debug_unwrap(value) is not value


def _copied(value: Any) -> Any:
    return value.detach().to("cpu", copy=True) if isinstance(value, Tensor) else copy.copy(value)


def _plain(value: Any) -> Any:
    if isinstance(value, Tensor):
        return as_array(value)
    if isinstance(value, list | tuple):
        return list(map(_plain, value))
    return value.item() if isinstance(value, np.generic) else copy.copy(value)


def _equal(value: Any, other: Any) -> bool:
    """Returns whether two values are equal. NaN equals NaN."""
    if not isinstance(value, Tensor) or not isinstance(other, Tensor):
        return value is other or bool(_key(value) == _key(other))
    if value.shape != other.shape or value.dtype != other.dtype:
        return False
    return torch.equal(value.cpu(), other) or torch.allclose(value.cpu(), other, rtol=0, atol=0, equal_nan=True)


def _fill(target: Any, values: Any) -> None:
    """Changes a tensor, an array or a list in place, so that other references to it see the values too."""
    if not isinstance(target, Tensor):
        target[... if isinstance(target, np.ndarray) else slice(None)] = values
    elif target.shape == values.shape:
        target.detach().copy_(values)
    else:
        target.data = values.to(target.device, copy=True)
