"""Finds, stores and restores what training changes beside the trainable parameters, such as averaged weights."""

import copy
from collections import deque
from collections.abc import Callable, Container, Hashable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from types import FunctionType
from typing import Any, NamedTuple, TypeAlias, final

import numpy as np
import torch
from torch import Tensor, nn

from .....topology._support.ignored import warn_caller
from .....topology._support.user_code.ownership import is_users
from .....topology._support.values.mappings import without
from ....plugin_state import decode, encode
from ...protocol import State
from ..steps import ArchitectureError
from ..tensors import as_array

Path: TypeAlias = tuple[str, ...]
"""The attribute names, keys and indices that lead from a model to a value."""

_REGISTERS = ("_parameters", "_buffers", "_modules")
"""The dictionaries in which a module keeps attributes apart from its `__dict__`."""

_OF_EVERY_MODULE = frozenset(vars(nn.Module()))

_SCALARS = (bool, int, float, str, type(None), np.bool_, np.integer, np.floating)

_CONTAINERS = (dict, list, tuple, deque, set)

_HOLDING_VALUES = ("types", "torch.distributions", "sklearn")
"""The libraries whose objects are followed. Those of others, such as loggers, lead to the state of the process."""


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
        model: an object with the attribute `network`.
        ignored: the dotted paths that are left out, such as `network.layer.weight`.
        saves_constants: whether `saved_changes` includes the tensors and arrays that have not changed.
    """

    def __init__(self, model: Any, ignored: Container[str], *, saves_constants: bool = False) -> None:
        self._ignored = ignored
        self._saves_constants = saves_constants
        self._objects: dict[Path, Any] = {}
        self._copies: dict[Path, Any] = {}
        self._adopted: set[Path] = set()
        for path, slot in self._slots(model).items():
            self._record(path, slot.value)

    def adopt(self, model: Any) -> bool:
        """Adds the parameters, layers and other objects that the model has created since, and returns whether it has.

        Their values are always saved. A model that loads them must have created and adopted such objects too.
        """
        created = {path for path, slot in self._changed_slots(model).items() if self._is_created(path, slot.value)}
        for path, slot in self._slots(model).items():
            if path in created or _is_within(path, created):
                self._record(path, slot.value)
                self._adopted.add(path)
        return bool(created)

    def changes(self, model: Any) -> list[Path]:
        """Returns the paths of the values and objects that are new or have changed since the snapshot."""
        return list(self._changed_slots(model))

    def undo(self, model: Any, *, kept: Container[Path] = ()) -> None:
        """Gives the model the values of the snapshot again, apart from those at the paths `kept`."""
        for path, (holder, key, _, _) in self._changed_slots(model).items():
            if path in kept:
                continue
            if path not in self._objects:
                del holder[key]
                continue
            if not isinstance(holder, tuple):
                holder[key] = self._objects[path]
            # A replaced container may have had its members changed in place before.
            for inner in (one for one in self._copies if one[: len(path)] == path):
                if self._has_changed(inner, self._objects[inner]):
                    _fill(self._objects[inner], self._copies[inner])

    def saved_changes(self, model: Any, may_store: Callable[[Path], bool]) -> list[State]:
        """Returns the changes since the snapshot as plain values, and warns of those that are left out."""
        saved, lost = self._encoded_changes(model, may_store)
        if lost:
            warn_caller(
                f"stored runs and checkpoints lack the attribute {'.'.join(lost[0])} of {type(model).__name__}, which "
                "training has changed. They can hold neither a new object nor, under a privacy budget, values that may "
                "depend on private rows; if the model needs it, make it a part of the network",
                UserWarning,
            )
        return saved

    def load_changes(self, model: Any, saved: Sequence[State], may_store: Callable[[Path], bool]) -> None:
        """Applies a result of `saved_changes`, and undoes the other changes. What cannot be stored is left alone.

        Raises:
            ArchitectureError: the model has no place for a saved value.
        """
        replaced = {tuple(change["path"]) for change in saved if not change["in_place"]}
        self.undo(model, kept={*replaced, *self._encoded_changes(model, may_store)[1]})
        slots = self._slots(model)
        for change in saved:
            path = tuple(change["path"])
            holder, key, old, _ = slots.get(path) or _new_slot(model, slots, path, change["place"])
            value = decoded(change["value"], old.device if isinstance(old, Tensor) else model.device)
            in_place = change["in_place"] and not (isinstance(old, np.ndarray) and old.shape != value.shape)
            if (in_place or isinstance(holder, tuple)) and _equal(value, _copied(old)):  # A constant may be read-only.
                continue
            if old is not None and (in_place or isinstance(old, nn.Parameter)):
                _fill(old, value)
            else:
                holder[key] = old._make(value) if old is not None and _is_named_tuple(old) else value

    def _record(self, path: Path, value: Any) -> None:
        self._objects[path] = value
        self._copies.pop(path, None)
        if _is_value(value) or isinstance(value, _CONTAINERS):
            self._copies[path] = _copied(value)

    def _is_created(self, path: Path, value: Any) -> bool:
        """Returns whether a changed value can be restored only by filling an object that the model's code creates."""
        if value is self._objects.get(path) and not isinstance(value, _CONTAINERS):
            return path not in self._copies  # A lazy layer has materialised it.
        try:
            encoded(value)
        except TypeError:
            return _is_followed(value)
        return isinstance(value, nn.Parameter)

    def _encoded_changes(self, model: Any, may_store: Callable[[Path], bool]) -> tuple[list[State], list[Path]]:
        """Returns the changes that can be stored, and the paths of the others."""
        saved: list[State] = []
        lost: list[Path] = []
        for path, (_, _, value, place) in self._outermost(model, self._is_saved).items():
            original: Any = self._objects.get(path)
            # A container is replaced, because other models may share it, as they may share a log.
            in_place = value is original and not isinstance(value, _CONTAINERS + _SCALARS)
            if _has_state(value) and type(value) is type(original):
                value, in_place = _state(value), True
            elif _is_named_tuple(value) and type(value) is type(original):
                value = tuple(value)
            try:
                change = {"path": list(path), "value": encoded(value), "in_place": in_place, "place": place}
            except TypeError:
                change = None
            if change is None or not may_store(path):
                lost.append(path)
            else:
                saved.append(change)
        return saved, lost

    def _changed_slots(self, model: Any) -> dict[Path, _Slot]:
        """Returns the outermost slots that have changed."""
        return self._outermost(model, self._has_changed)

    def _outermost(self, model: Any, is_wanted: Callable[[Path, Any], bool]) -> dict[Path, _Slot]:
        found: dict[Path, _Slot] = {}
        for path, slot in self._slots(model).items():
            if not _is_within(path, found) and is_wanted(path, slot.value):
                found[path] = slot
        return found

    def _slots(self, model: Any) -> dict[Path, _Slot]:
        # The network comes first, so that a tensor with several names is found under its name in the network.
        names = sorted(vars(model), key=lambda name: name != "network")
        slots = {name: _Slot(vars(model), name, vars(model)[name]) for name in names}
        return dict(_walk(slots, (), self._ignored, set(), {id(model)}))

    def _is_saved(self, path: Path, value: Any) -> bool:
        is_always_saved = path in self._adopted or (self._saves_constants and isinstance(value, Tensor | np.ndarray))
        return (is_always_saved and _is_value(value)) or self._has_changed(path, value)

    def _has_changed(self, path: Path, value: Any) -> bool:
        if _is_temporary(value):
            return False
        if path not in self._copies:
            original: Any = self._objects.get(path)
            if isinstance(value, Tensor) and _is_value(value):
                return True
            return value is not original and not (type(value) is type(original) and _is_transparent(value))
        before = self._copies[path]
        if _is_value(value) or not isinstance(value, _CONTAINERS):
            return not _equal(_state(value) if _has_state(value) else value, before)
        return value is not self._objects[path] or len(value) != len(before)  # Its members have slots of their own.


def layer_settings(network: nn.Module) -> Hashable:
    """Returns a key of the layers' classes and plain attributes, which is equal only if they compute alike.

    Objects that define no equality are compared by identity. The key may be unhashable.
    """
    return tuple(
        (name, type(layer), _key(without(vars(layer), *_REGISTERS))) for name, layer in network.named_modules()
    )


def move_tensors(network: nn.Module, device: torch.device) -> None:
    """Moves a network to a device, with the tensors in its plain attributes, which `network.to` leaves behind."""
    network.to(device)
    for _, (holder, key, value, _) in list(_walk(_slots_of(network), (), (), set(), {id(network)})):
        if isinstance(value, torch.optim.Optimizer) and value.state:
            value.load_state_dict(value.state_dict())  # It moves the state to the devices of the parameters.
        elif not isinstance(holder, tuple) and (moved := _moved(value, device)) is not value:
            holder[key] = moved


def encoded(value: Any) -> Any:
    """Converts containers of numbers and tensors to plain values, or raises `TypeError` for any other object."""
    return encode(value, _arrays)


def decoded(tree: Any, device: torch.device) -> Any:
    """Restores a result of `encoded`."""
    return decode(tree, partial(_tensor, device))


# --- the attributes of a model ----------------------------------------------------------------------------------------


def _walk(
    slots: Mapping[str, _Slot], above: Path, ignored: Container[str], skipped: set[int], entered: set[int]
) -> Iterator[tuple[Path, _Slot]]:
    """Yields the slots and all that they hold.

    `skipped` collects the ids of ignored tensors, which are left out under other names too. `entered` collects those of
    the objects whose slots were yielded.
    """
    for name, slot in slots.items():
        path, value = (*above, name), slot.value
        if ".".join(path) in ignored or id(value) in skipped:
            if isinstance(value, Tensor):
                skipped.add(id(value))
            continue
        yield path, slot
        if not _is_value(value) and id(value) not in entered:
            entered.add(id(value))
            yield from _walk(_slots_of(value), path, ignored, skipped, entered)


def _slots_of(owner: Any) -> dict[str, _Slot]:
    slots = {}
    skipped = _OF_EVERY_MODULE if isinstance(owner, nn.Module) else ()
    for place, holder in enumerate(_holders(owner)):
        for position, (key, value) in enumerate(holder.items() if isinstance(holder, dict) else enumerate(holder)):
            name = str(key if isinstance(key, str | int) else position)
            if name not in skipped:
                slots[name] = _Slot(holder, key, value, place)
    return slots


def _holders(owner: Any) -> list[Any]:
    """Returns the dictionaries or the sequence in which an object keeps its values."""
    if isinstance(owner, dict | list | tuple | deque):
        return [owner]
    if isinstance(owner, torch.jit.ScriptModule):  # It keeps its values outside Python.
        return []
    if isinstance(owner, nn.Module):
        return [vars(owner), *(getattr(owner, name) for name in _REGISTERS)]
    if isinstance(owner, FunctionType):
        captured = _Captured(owner) if is_users(str(owner.__module__)) else {}
        return [captured] if captured else []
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
                    super().__setitem__(name, cell.cell_contents)

    def __setitem__(self, name: str, value: Any) -> None:
        self._cells[name].cell_contents = value
        super().__setitem__(name, value)


def _is_within(path: Path, outer: Container[Path]) -> bool:
    return any(path[:length] in outer for length in range(1, len(path)))


def _is_followed(value: Any) -> bool:
    """Returns whether a snapshot sees the values of an object, or of all members of a container."""
    if isinstance(value, _CONTAINERS):
        return all(map(_is_followed, value.values() if isinstance(value, dict) else value))
    return _is_value(value) or _is_transparent(value)


def _is_transparent(owner: Any) -> bool:
    """Returns whether the `_holders` of an object have all of its values. Those of a function lack its numbers."""
    return bool(_holders(owner)) and not isinstance(owner, FunctionType)


def _new_slot(model: Any, slots: Mapping[Path, _Slot], path: Path, place: int) -> _Slot:
    if len(path) == 1:
        return _Slot(vars(model), path[0], None)
    holders = _holders(slots[path[:-1]].value) if path[:-1] in slots else []
    if place >= len(holders):
        raise ArchitectureError(
            f"the state has {'.'.join(path)}, which this model lacks; create the model with the settings with which it "
            "was saved"
        )
    return _Slot(holders[place], path[-1], None)


# --- single values ----------------------------------------------------------------------------------------------------


def _is_value(value: Any) -> bool:
    """Returns whether an object is compared as a whole."""
    if isinstance(value, Tensor):
        has_values = not nn.parameter.is_lazy(value) and not _is_temporary(value)
        return has_values and value.layout == torch.strided and not value.is_quantized
    if isinstance(value, np.ndarray):
        return value.dtype.kind in "biuf"
    if isinstance(value, _CONTAINERS):
        kinds = set(map(type, value.values() if isinstance(value, dict) else value))
        return all(issubclass(kind, _SCALARS) for kind in kinds)
    return isinstance(value, _SCALARS) or _has_state(value)


def _is_temporary(value: Any) -> bool:
    """Returns whether a value is left over from a forward pass under `torch.func.vmap`, and so cannot be read."""
    return isinstance(value, Tensor) and torch.func.debug_unwrap(value) is not value


def _is_named_tuple(value: Any) -> bool:
    return isinstance(value, tuple) and hasattr(value, "_make")


def _has_state(value: Any) -> bool:
    """Returns whether an object exports its state itself. A module does not count, because it has slots."""
    is_exporting = hasattr(type(value), "load_state_dict") and not isinstance(value, nn.Module)
    return is_exporting or isinstance(value, torch.Generator | np.random.Generator | np.random.RandomState)


def _state(value: Any) -> Any:
    if isinstance(value, np.random.Generator):
        return value.bit_generator.state
    return value.get_state() if isinstance(value, torch.Generator | np.random.RandomState) else value.state_dict()


def _copied(value: Any) -> Any:
    if isinstance(value, Tensor):
        return value.detach().to("cpu", copy=True)
    return copy.deepcopy(_state(value)) if _has_state(value) else copy.copy(value)


def _moved(value: Any, device: torch.device) -> Any:
    if type(value) is tuple and any(isinstance(member, Tensor) for member in value):
        return tuple(_moved(member, device) for member in value)
    return value.to(device) if isinstance(value, Tensor) and _is_value(value) else value


def _fill(target: Any, values: Any) -> None:
    """Changes an object in place, so that other references to it see the values too."""
    if isinstance(target, Tensor) and target.shape == values.shape and 0 not in target.stride():
        target.detach().copy_(values)
    elif isinstance(target, Tensor):
        target.data = values.to(target.device, copy=True)
    elif isinstance(target, np.ndarray):
        target[...] = values
    elif isinstance(target, dict | set):
        target.clear()
        target.update(values)
    elif isinstance(target, list | deque):
        target.clear()
        target.extend(values)
    elif isinstance(target, np.random.Generator):
        target.bit_generator.state = values
    elif isinstance(target, np.random.RandomState):
        target.set_state(values)
    elif isinstance(target, torch.Generator):
        target.set_state(values.cpu())
    else:
        target.load_state_dict(copy.deepcopy(values))
        if isinstance(target, torch.optim.Optimizer):
            _match_layouts(target)


def _match_layouts(optimizer: torch.optim.Optimizer) -> None:
    """Gives loaded moments the memory layout of their parameters. A fused optimiser pairs them by their addresses."""
    for parameter, state in optimizer.state.items():
        if isinstance(parameter, Tensor) and not parameter.is_contiguous():
            for name, values in state.items():
                if isinstance(values, Tensor) and values.shape == parameter.shape:
                    state[name] = torch.empty_like(parameter, dtype=values.dtype).copy_(values)


def _equal(value: Any, other: Any) -> bool:
    """Returns whether two values are equal. A NaN that has not changed equals itself."""
    if isinstance(value, Tensor) and isinstance(other, Tensor):
        is_alike = value.shape == other.shape and value.dtype == other.dtype
        return is_alike and bool(((value.cpu() == other) | (value.cpu().isnan() & other.isnan())).all())
    if isinstance(value, _CONTAINERS) and _is_value(value) and _is_value(other):
        return type(value) is type(other) and bool(value == other)
    return value is other or bool(_key(value) == _key(other))


def _key(value: Any) -> Any:
    if isinstance(value, Tensor):
        return _key(as_array(value.to_dense()))
    if isinstance(value, np.ndarray):
        return value.dtype.str, value.shape, value.tobytes()
    if isinstance(value, FunctionType):
        return value.__code__, _key([value.__defaults__, *(cell.cell_contents for cell in value.__closure__ or ())])
    if isinstance(value, Mapping):
        return tuple((key, _key(inner)) for key, inner in value.items())
    return tuple(map(_key, value)) if isinstance(value, _CONTAINERS) else value


def _arrays(value: Any) -> list[Any]:
    """Returns a tensor or a shape as its values and the name of its type, or raises `TypeError` for other objects."""
    if isinstance(value, torch.Size):
        return [list(value), "Size"]
    if not isinstance(value, Tensor) or not _is_value(value):
        raise TypeError(f"a checkpoint cannot hold this {type(value).__name__}")
    real = torch.view_as_real(value.resolve_conj()) if value.is_complex() else value
    return [as_array(real), str(value.dtype).removeprefix("torch.")]


def _tensor(device: torch.device, arrays: list[Any]) -> Tensor | torch.Size:
    if arrays[1] == "Size":
        return torch.Size(arrays[0])
    values, dtype = torch.as_tensor(arrays[0]), getattr(torch, arrays[1])
    return (torch.view_as_complex(values) if dtype.is_complex else values).to(device, dtype)
