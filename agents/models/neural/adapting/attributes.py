"""Finds, stores and restores what training changes beside the trainable parameters, such as averaged weights."""

import copy
from collections import deque
from collections.abc import Callable, Container, Mapping, Sequence
from contextlib import suppress
from functools import partial
from types import FunctionType
from typing import Any, NamedTuple, final

import numpy as np
import torch
from torch import Tensor, nn

from .....topology._support.user_code.ownership import is_users
from ....plugin_state import decode, encode
from ...protocol import State
from ...seeding import seed_of
from ..tensors import as_array
from ..trainer.errors import ArchitectureError

Path = tuple[str, ...]
"""The attribute names, keys and indices that lead from a model to a value."""

_OF_EVERY_MODULE = frozenset(vars(nn.Module()))

_SCALARS = (bool, int, float, str, type(None), np.bool_, np.integer, np.floating)

_NEVER_CHANGED = (*_SCALARS, nn.Module)
"""The objects that can only be replaced. The values of a module have slots of their own."""

_CONTAINERS = (dict, list, tuple, deque, set)

_HOLDING_VALUES = ("types", "torch.distributions", "sklearn")
"""The libraries whose objects are followed. Those of others, such as loggers, lead to the state of the process."""

_NEW = (object(), ())
"""The record of a path that a snapshot does not have."""


class _Slot(NamedTuple):
    """A value, which is `holder[key]`. The holder is number `place` among the `_holders` of the value's owner."""

    holder: Any
    key: Any
    value: Any
    place: int = 0


@final
class Snapshot:
    """Copies of the tensors, arrays and numbers that a model holds, with which later changes are found or undone.

    The snapshot follows attributes into modules, containers, distributions, estimators and objects of the user's
    classes. It also covers random generators, and objects with a `state_dict`, such as optimisers. It keeps copies of
    single tensors on the CPU.

    Arguments:
        model: an object with the attributes `network` and `device`.
        ignored: the dotted paths that are left out, such as `network.layer.weight`.
        saves_constants: whether `saved_changes` includes the tensors and arrays that have not changed. They are
            then not copied, and `undo` keeps the changes inside them until `copy_constants` has been called.
    """

    def __init__(self, model: Any, ignored: Container[str], *, saves_constants: bool = False) -> None:
        self._model = model
        self._ignored = ignored
        self._always_saved = (Tensor, np.ndarray) if saves_constants else ()
        self._adopted: set[Path] = set()
        # Each path has its object and the content of that object.
        slots = self._slots()
        self._records = {path: self._record_of(slot.value) for path, slot in slots.items()}
        self._places = [(path, slot.place) for path, slot in slots.items() if isinstance(slot.value, Tensor)]

    def copy_constants(self) -> None:
        """Copies the tensors and arrays that are always saved, so that `undo` also restores their present values."""
        for path, (original, content) in self._records.items():
            if content is original:
                self._records[path] = original, _copied(original)

    def adopt(self) -> bool:
        """Adds the parameters, layers and other objects that the model has created since, and returns whether it has.

        Their values are always saved. A model that loads them must have created and adopted such objects too.
        """
        slots = self._slots()
        created = self._outermost(self._is_created, slots)
        for path, slot in slots.items():
            if _is_within(path, created):
                self._records[path] = self._record_of(slot.value)
                self._adopted.add(path)
        return bool(created)

    def changes(self) -> set[Path]:
        """Returns the paths of the values and objects that are new or have changed since the snapshot."""
        return set(self._outermost(self._has_changed))

    def undo(self, *, kept: Container[Path] = ()) -> None:
        """Gives the model the values of the snapshot again, apart from those at the paths `kept`."""
        changed = {path: slot for path, slot in self._outermost(self._has_changed).items() if path not in kept}
        for path, (holder, key, _, _) in changed.items():
            if path not in self._records:
                del holder[key]
            elif not isinstance(holder, tuple):
                holder[key] = self._records[path][0]
        for path, (original, content) in self._records.items():
            if content is not None and _is_within(path, changed) and self._has_changed(path, original):
                fill(original, content)

    def saved_changes(self, may_store: Callable[[Path], bool] = bool) -> list[State]:
        """Returns the changes since the snapshot as plain values, at the paths that `may_store` accepts.

        Raises:
            ValueError: training has created an object that a checkpoint cannot hold.
        """
        saved: list[State] = []
        for path, (_, _, value, place) in self._outermost(self._is_saved).items():
            if not may_store(path):
                continue
            original, _ = self._records.get(path, _NEW)
            # A container is replaced, because other models may share it, as they may share a log.
            in_place = value is original and not isinstance(value, _CONTAINERS + _SCALARS)
            if _has_state(value) and type(value) is type(original):
                value = _content(value)
                in_place = True
            elif hasattr(value, "_make") and type(value) is type(original):  # a named tuple
                value = tuple(value)
            try:
                saved.append({"path": list(path), "value": encoded(value), "in_place": in_place, "place": place})
            except TypeError as error:
                raise ValueError(
                    f"training has set the attribute {'.'.join(path)}, but {error}; create the object in the "
                    "constructor, and change only its tensors and numbers"
                ) from None
        return saved

    def saved_tensors(self) -> list[State]:
        """Returns `saved_changes` faster, if constants are saved and only the values of tensors can have changed."""
        return [
            {"path": list(path), "value": encoded(self._records[path][0]), "in_place": True, "place": place}
            for path, place in self._places
        ]

    def matching_tensors(self, saved: Sequence[State]) -> list[tuple[Tensor, Tensor]] | None:
        """Pairs each tensor of the snapshot with its saved values, or returns None if `saved` changes anything else."""
        if len(saved) != len(self._places):
            return None
        pairs = []
        for change, (path, _) in zip(saved, self._places, strict=True):
            if tuple(change["path"]) != path or not change["in_place"]:
                return None
            tensor = self._records[path][0]
            values = decoded(change["value"], tensor.device)
            if not isinstance(values, Tensor) or (values.shape, values.dtype) != (tensor.shape, tensor.dtype):
                return None
            if tensor.requires_grad or _key(values) != _key(tensor):  # A constant may be read-only.
                pairs.append((tensor, values))
        return None if any(0 in tensor.stride() for tensor, _ in pairs) else pairs

    def load_changes(self, saved: Sequence[State]) -> None:
        """Applies a result of `saved_changes`, and undoes the other changes.

        Raises:
            ArchitectureError: the model has no place for a saved value.
        """
        self.undo(kept={tuple(change["path"]) for change in saved if not change["in_place"]})
        slots = self._slots()
        for change in saved:
            path = tuple(change["path"])
            holder, key, old, _ = slots.get(path) or self._new_slot(slots, path, change["place"])
            value = decoded(change["value"], self._device_for(old))
            in_place = change["in_place"] or isinstance(holder, tuple)
            if in_place and _key(value) == _key(_content(old)):  # A constant may be read-only.
                continue
            is_resized = isinstance(old, np.ndarray) and old.shape != np.shape(value)
            if isinstance(old, nn.Parameter) or (in_place and old is not None and not is_resized):
                fill(old, value)
            else:
                holder[key] = old._make(value) if hasattr(old, "_make") else value

    def _record_of(self, value: Any) -> tuple[Any, Any]:
        if isinstance(value, self._always_saved) and _is_value(value):
            return value, value
        return value, _copied(value)

    def _device_for(self, old: Any) -> torch.device:
        """Returns the device of the tensors that replace a value."""
        if isinstance(old, torch.optim.Optimizer):  # It moves its moments itself, and keeps its counts on the CPU.
            return torch.device("cpu")
        device: torch.device = old.device if isinstance(old, Tensor) else self._model.device
        return device

    def _new_slot(self, slots: Mapping[Path, _Slot], path: Path, place: int) -> _Slot:
        holders = [vars(self._model)]
        if len(path) > 1:
            holders = _holders(slots[path[:-1]].value) if path[:-1] in slots else []
        if place >= len(holders):
            raise ArchitectureError(
                f"the state has {'.'.join(path)}, which this model lacks; create the model with the settings with "
                "which it was saved"
            )
        return _Slot(holders[place], path[-1], None)

    def _slots(self) -> dict[Path, _Slot]:
        attributes = vars(self._model)
        # The network comes first, so that a tensor with several names is found under its name in the network.
        slots = {name: _Slot(attributes, name, attributes[name]) for name in ("network", *attributes)}
        return _walk(slots, self._ignored, self._model)

    def _outermost(
        self, is_wanted: Callable[[Path, Any], bool], slots: Mapping[Path, _Slot] | None = None
    ) -> dict[Path, _Slot]:
        found: dict[Path, _Slot] = {}
        for path, slot in (slots or self._slots()).items():
            if not _is_within(path, found) and is_wanted(path, slot.value):
                found[path] = slot
        return found

    def _has_changed(self, path: Path, value: Any) -> bool:
        original, content = self._records.get(path, _NEW)
        if value is original and isinstance(value, _NEVER_CHANGED):
            return False
        if _is_value(value):
            return path not in self._records or bool(_key(_content(value)) != _key(content))
        if isinstance(value, _CONTAINERS):  # Its members have slots of their own.
            return value is not original or len(value) != len(content)
        is_alike = type(value) is type(original) and _is_transparent(value)
        return value is not original and not is_alike and not _is_temporary(value)

    def _is_saved(self, path: Path, value: Any) -> bool:
        is_always_saved = path in self._adopted or isinstance(value, self._always_saved)
        return (is_always_saved and _is_value(value)) or self._has_changed(path, value)

    def _is_created(self, path: Path, value: Any) -> bool:
        """Returns whether a value can be restored only by filling an object that the model's code has created."""
        original, content = self._records.get(path, _NEW)
        if not self._has_changed(path, value):
            return False
        if value is original and not isinstance(value, _CONTAINERS):
            return content is None  # A lazy layer has materialised it.
        try:
            encoded(value)
        except TypeError:
            return _is_followed(value)
        return isinstance(value, nn.Parameter)


def slots_in(network: nn.Module) -> list[_Slot]:
    """Returns the places of all values in a network that a snapshot would see."""
    return list(_walk(_slots_of(network), (), network).values())


def fill(target: Any, content: Any) -> None:
    """Changes an object in place, so that other references to it see the content too."""
    if isinstance(target, Tensor) and target.shape == content.shape and 0 not in target.stride():
        target.detach().copy_(content)
    elif isinstance(target, Tensor):
        target.data = content.to(target.device, copy=True)
    elif isinstance(target, np.ndarray):
        target[...] = content
    elif isinstance(target, dict | set):
        target.clear()
        target.update(content)
    elif isinstance(target, list | deque):
        target.clear()
        target.extend(content)
    elif isinstance(target, np.random.Generator):
        target.bit_generator.state = content
    elif isinstance(target, np.random.RandomState):
        target.set_state(content)
    elif isinstance(target, torch.Generator):
        _set_generator(target, content.cpu())
    else:
        target.load_state_dict(copy.deepcopy(content))
    if isinstance(target, torch.optim.Optimizer):
        # A fused optimiser pairs moments and parameters by their addresses, so they need the same memory layout.
        for parameter, state in target.state.items():
            for name, values in state.items():
                if isinstance(values, Tensor) and values.ndim > 1 and values.shape == parameter.shape:
                    state[name] = torch.empty_like(parameter, dtype=values.dtype).copy_(values)


def encoded(value: Any) -> Any:
    """Converts containers of numbers and tensors to plain values, or raises `TypeError` for any other object."""
    return encode(value, _arrays)


def decoded(tree: Any, device: torch.device) -> Any:
    """Restores a result of `encoded`."""
    return decode(tree, partial(_tensor, device))


# --- the attributes of a model ----------------------------------------------------------------------------------------


def _walk(slots: dict[str, _Slot], ignored: Container[str], owner: Any) -> dict[Path, _Slot]:
    """Returns the slots of an owner and all that they hold, depth first. Each object is entered once."""
    found = {}
    skipped = set()  # The ids of ignored tensors, which are left out under other names too.
    entered = {id(owner)}
    pending: list[tuple[Path, _Slot]] = [((name,), slot) for name, slot in reversed(slots.items())]
    while pending:
        path, slot = pending.pop()
        value = slot.value
        if ".".join(path) in ignored or id(value) in skipped:
            if isinstance(value, Tensor):
                skipped.add(id(value))
            continue
        found[path] = slot
        if not _is_value(value) and id(value) not in entered:
            entered.add(id(value))
            pending += [((*path, name), inner) for name, inner in reversed(_slots_of(value).items())]
    return found


def _slots_of(owner: Any) -> dict[str, _Slot]:
    slots = {}
    skipped = _OF_EVERY_MODULE if isinstance(owner, nn.Module) else ()
    for place, holder in enumerate(_holders(owner)):
        for position, key in enumerate(holder if isinstance(holder, dict) else range(len(holder))):
            if key not in skipped:
                slots[str(key if isinstance(key, (str, int)) else position)] = _Slot(holder, key, holder[key], place)
    return slots


def _holders(owner: Any) -> list[Any]:
    """Returns the dictionaries or the sequence in which an object keeps its values."""
    if isinstance(owner, dict | list | tuple | deque):
        return [owner]
    if isinstance(owner, nn.Module):
        return [vars(owner), owner._parameters, owner._buffers, owner._modules]
    if isinstance(owner, FunctionType):
        return [_Captured(owner)] if is_users(str(owner.__module__)) else []
    attributes, module = getattr(owner, "__dict__", None), type(owner).__module__
    is_followed = module.startswith(_HOLDING_VALUES) or is_users(module)
    return [attributes] if isinstance(attributes, dict) and is_followed else []


@final
class _Captured(dict[str, Any]):
    """The tensors, arrays, modules and optimisers in a function's closure, by name. An assignment reaches its cell."""

    def __init__(self, function: FunctionType) -> None:
        self._cells = dict(zip(function.__code__.co_freevars, function.__closure__ or (), strict=True))
        for name, cell in self._cells.items():
            with suppress(ValueError):  # The variable of a cell may be unassigned.
                if isinstance(cell.cell_contents, Tensor | np.ndarray | nn.Module | torch.optim.Optimizer):
                    self[name] = cell.cell_contents

    def __setitem__(self, name: str, value: Any) -> None:
        self._cells[name].cell_contents = value
        super().__setitem__(name, value)


def _is_within(path: Path, outer: Container[Path]) -> bool:
    """Returns whether a path is one of `outer`, or continues one."""
    while path and path not in outer:
        path = path[:-1]
    return bool(path)


def _is_followed(value: Any) -> bool:
    """Returns whether a snapshot sees the values of an object, or of all members of a container."""
    if isinstance(value, _CONTAINERS):
        return all(map(_is_followed, value.values() if isinstance(value, dict) else value))
    return _is_value(value) or _is_transparent(value)


def _is_transparent(owner: Any) -> bool:
    """Returns whether the `_holders` of an object have all of its values. Those of a function lack its numbers."""
    return bool(_holders(owner)) and not isinstance(owner, FunctionType)


# --- single values ----------------------------------------------------------------------------------------------------


def _is_value(value: Any) -> bool:
    """Returns whether an object is compared as a whole."""
    if isinstance(value, _NEVER_CHANGED):
        return not isinstance(value, nn.Module)
    if isinstance(value, Tensor):
        has_values = not nn.parameter.is_lazy(value) and not _is_temporary(value)
        return has_values and value.layout == torch.strided and not value.is_quantized
    if isinstance(value, np.ndarray):
        return value.dtype.kind in "biuf"
    if isinstance(value, _CONTAINERS):
        return all(isinstance(member, _SCALARS) for member in (value.values() if isinstance(value, dict) else value))
    return _has_state(value)


def _is_temporary(value: Any) -> bool:
    """Returns whether a value is left over from a forward pass under `torch.func.vmap`, and so cannot be read."""
    return isinstance(value, Tensor) and torch.func.debug_unwrap(value) is not value


def _has_state(value: Any) -> bool:
    """Returns whether an object exports its state itself. A module does not count, because it has slots."""
    is_exporting = hasattr(type(value), "load_state_dict") and not isinstance(value, nn.Module)
    return is_exporting or isinstance(value, torch.Generator | np.random.Generator | np.random.RandomState)


def _content(value: Any) -> Any:
    """Returns the state that an object exports, or else the object itself."""
    if not _has_state(value):
        return value
    if isinstance(value, np.random.Generator):
        return value.bit_generator.state
    return value.state_dict() if hasattr(value, "state_dict") else value.get_state()


def _copied(value: Any) -> Any:
    """Returns a copy of the content of a value, a shallow copy of a container, and None for other objects."""
    if isinstance(value, _SCALARS):
        return value
    if isinstance(value, _CONTAINERS):
        return copy.copy(value)
    if not _is_value(value):
        return None
    return value.detach().to("cpu", copy=True) if isinstance(value, Tensor) else copy.deepcopy(_content(value))


def _set_generator(generator: torch.Generator, state: Tensor) -> None:
    """Restores a generator. That of another device uses another algorithm, so its state can only serve as a seed."""
    if state.shape == generator.get_state().shape:
        generator.set_state(state)
    else:
        generator.manual_seed(seed_of(*state.tolist()))


def _key(value: Any) -> Any:
    """Returns a key that is equal for equal contents. Unlike with `==`, a NaN equals itself."""
    if isinstance(value, Tensor):
        value = as_array(value.to_dense())
    if isinstance(value, np.ndarray):
        return value.dtype, value.shape, value.tobytes()
    if isinstance(value, Mapping):
        return [(key, _key(inner)) for key, inner in value.items()]
    return list(map(_key, value)) if isinstance(value, list | tuple | deque) else [value]


def _arrays(value: Any) -> list[Any]:
    """Returns a tensor or a shape as its values and the name of its type, or raises `TypeError` for other objects."""
    if isinstance(value, torch.Size):
        return [list(value), "Size"]
    if not isinstance(value, Tensor) or not _is_value(value):
        raise TypeError(f"a checkpoint cannot hold a {type(value).__name__}")
    real = torch.view_as_real(value.resolve_conj()) if value.is_complex() else value
    return [as_array(real), str(value.dtype).removeprefix("torch.")]


def _tensor(device: torch.device, arrays: list[Any]) -> Tensor | torch.Size:
    if arrays[1] == "Size":
        return torch.Size(arrays[0])
    values, dtype = torch.as_tensor(arrays[0]), getattr(torch, arrays[1])
    return (torch.view_as_complex(values) if dtype.is_complex else values).to(device, dtype)
