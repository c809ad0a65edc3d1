"""The population, which owns the weights and Adam's state of networks with one layout."""

import weakref
from collections.abc import Iterator, Sequence
from functools import cached_property
from typing import Any, NamedTuple, final

import torch
from numpy.typing import NDArray
from torch import Tensor
from torch.utils.dlpack import from_dlpack

from ..tensors import as_array
from ..trainer.adam import HeldStates, Moments, copy_moments
from .member import Member, Seat

_ALIGNMENT = 16
"""Rows begin at multiples of this many values, like new tensors. The rounding of kernels may depend on the address."""


class Table(NamedTuple):
    """One parameter of several networks.

    Arguments:
        memory: its values, and optionally Adam's two moments, `[1 or 3, players, padded size]`.
        shape, strides: those of the parameter of one network.
    """

    memory: Tensor
    shape: tuple[int, ...]
    strides: tuple[int, ...]

    @property
    def shaped(self) -> Tensor:
        """A view of the memory, `[1 or 3, players, *shape]`."""
        memory = self.memory
        return memory.as_strided((*memory.shape[:2], *self.shape), (*memory.stride()[:2], *self.strides))


@final
class Population:
    """Holds the trainable parameters of networks and Adam's state as tensors `[players, …]`.

    The parameters of a member, and the state of its optimiser, are views of one row. The member can therefore also
    be trained alone, saved or inspected. If other code replaces one of these tensors, it is admitted anew.

    Arguments:
        members: the first members. They have the same layout.
        capacity: the number of rows.

    Attributes:
        tables: the table of each parameter.
        steps: Adam's step counts, `[players, parameters]`.
    """

    def __init__(self, members: Sequence[Member], capacity: int) -> None:
        parameters = members[0].layout.trained
        self.tables = [_empty_table(one, capacity) for one in parameters]
        self.steps = parameters[0].new_zeros(capacity, len(parameters), dtype=torch.float32)
        self._members: list[weakref.ref[Member]] = []
        self._admit(members)

    @staticmethod
    def of(members: Sequence[Member]) -> Population:
        """Returns a population that holds all these networks. They join the largest one that holds any of them."""
        homes = [member.population() for member in members]
        existing = [home for home in dict.fromkeys(homes) if home is not None]
        if not existing:
            return Population(members, len(members))
        host: Population = max(existing, key=lambda home: len(home._members))
        newcomers = [member for member, home in zip(members, homes, strict=True) if home is not host]
        if len(host._members) + len(newcomers) > len(host.steps):
            everyone = host._residents() + newcomers
            return Population(everyone, 2 * len(everyone))
        if newcomers:
            host._admit(newcomers)
        return host

    @cached_property
    def arrays(self) -> list[Any]:
        """Views of `steps` and of the shaped tables. On the CPU they are NumPy's, whose rows are read faster."""
        tensors = [self.steps, *(table.shaped for table in self.tables)]
        return [one.numpy() for one in tensors] if self.steps.is_cpu else tensors

    def take(self, rows: Tensor, *, with_moments: bool) -> list[Table]:
        """Returns copies of these rows of all tables."""
        layers = 3 if with_moments else 1
        return [table._replace(memory=table.memory[:layers].index_select(1, rows)) for table in self.tables]

    def put(self, rows: Tensor, tables: Sequence[Table], steps: Tensor) -> None:
        """Replaces rows by changed results of `take`, and by their step counts."""
        for table, changed in zip(self.tables, tables, strict=True):
            table.memory.index_copy_(1, rows, changed.memory)
        self.steps.index_copy_(0, rows, steps)

    def _residents(self) -> list[Member]:
        living = filter(None, (reference() for reference in self._members))
        return [member for member in dict.fromkeys(living) if member.population() is self]

    @torch.no_grad()
    def _admit(self, members: Sequence[Member]) -> None:
        first_row = len(self._members)
        rows = slice(first_row, first_row + len(members))
        for k, table in enumerate(self.tables):
            table.memory[:, rows] = 0
            parameters = [member.layout.trained[k] for member in members]
            table.shaped[0, rows] = torch.stack(parameters)
            for row, parameter in enumerate(parameters, first_row):
                parameter.data = _tensor_in(self.arrays[1 + k], 0, row)
        for row, member in enumerate(members, first_row):
            parameters = member.layout.trained
            adam = member.trainer.adam
            states = _AdamStates(self, row, parameters)
            if not self.steps.is_cpu:
                for parameter in filter(adam.state.__contains__, parameters):
                    for key, view in states[parameter].items():
                        view.copy_(adam.state[parameter][key])
            elif before := adam.arrays():
                for parameter, views in states.arrays().items():
                    if parameter in before:
                        copy_moments(views, before[parameter])
            adam.state = states
            member.seat = Seat(self, row, member.layout.key, list(map(Tensor.data_ptr, parameters)), states)
            self._members.append(weakref.ref(member))


@final
class _AdamStates(HeldStates):
    """The `Adam.state` of one member. Its views are created when they are read, because most members never are."""

    __slots__ = ("_parameters", "_population", "_row")

    def __init__(self, population: Population, row: int, parameters: Sequence[Tensor]) -> None:
        self._population = population
        self._row = row
        self._parameters = parameters

    def arrays(self) -> dict[Tensor, Moments]:
        """Returns the state of each parameter, as views if it is on the CPU."""
        row = self._row
        steps, *tables = self._population.arrays
        states = {
            parameter: {"step": steps[row, k, ...], "exp_avg": table[1, row, ...], "exp_avg_sq": table[2, row, ...]}
            for k, (parameter, table) in enumerate(zip(self._parameters, tables, strict=True))
        }
        if isinstance(steps, Tensor):
            return {p: {key: as_array(one) for key, one in state.items()} for p, state in states.items()}
        return dict(states)

    def __getitem__(self, parameter: Tensor) -> dict[str, Tensor]:
        for k, own in enumerate(self._parameters):
            if own is parameter:
                steps, *tables = self._population.arrays
                mean, square = (_tensor_in(tables[k], layer, self._row) for layer in (1, 2))
                return {"step": _tensor_in(steps, self._row, k), "exp_avg": mean, "exp_avg_sq": square}
        raise KeyError(parameter)

    def __contains__(self, parameter: object) -> bool:
        return any(own is parameter for own in self._parameters)

    def __iter__(self) -> Iterator[Tensor]:
        return iter(self._parameters)

    def __len__(self) -> int:
        return len(self._parameters)

    def __reduce__(self) -> tuple[Any, ...]:
        return dict, (list(self.items()),)


def _empty_table(parameter: Tensor, capacity: int) -> Table:
    size = parameter.numel() + -parameter.numel() % _ALIGNMENT
    return Table(parameter.new_empty(3, capacity, size), tuple(parameter.shape), torch.empty_like(parameter).stride())


def _tensor_in(table: NDArray[Any] | Tensor, *index: int) -> Tensor:
    """Returns a tensor in a part of an array. Unlike a view of torch, it is copied and pickled without the rest."""
    key: Any = (*index, ...)
    part: Any = table[key]  # A scalar would be a copy.
    return from_dlpack(part) if isinstance(part, Tensor) else torch.from_numpy(part)
