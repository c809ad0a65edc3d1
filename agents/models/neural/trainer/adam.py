"""The optimiser Adam, and the forms in which its state is stored."""

from abc import abstractmethod
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, final

import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor
from torch.optim.adam import adam

from .....topology._support.values.blocks import consecutive_slices
from ...protocol import State
from ..tensors import viewed_as_array

EPS = 1e-8

_KEYS = ("exp_avg", "exp_avg_sq", "step")

type Moments = Mapping[str, NDArray[Any]]
"""The step count and the two moments of one parameter."""


class HeldStates(Mapping[Tensor, dict[str, Tensor]]):
    """The `Adam.state` of parameters whose moments another object holds."""

    @abstractmethod
    def arrays(self) -> dict[Tensor, Moments]:
        """Returns the state of each parameter without creating its tensors. On the CPU, the arrays are views."""


@final
class Adam:
    """Takes the steps of `torch.optim.AdamW`, which are those of Adam if there is no weight decay.

    That class imports torch's compiler, which costs each process seconds and about 100 MB. Its saved state is also many
    times slower to write and to load.

    Attributes:
        parameters, betas: the arguments. They may be changed between steps.
        state: the step count and the moments of each parameter that has been updated. A population may hold them.

    Sources: Kingma & Ba, *Adam: A Method for Stochastic Optimization*, 2015; Loshchilov & Hutter, *Decoupled Weight
    Decay Regularization*, 2019.
    """

    def __init__(
        self, parameters: Iterable[Tensor], betas: tuple[float, float] = (0.9, 0.999), weight_decay: float = 0.0
    ) -> None:
        self.parameters = list(parameters)
        self.betas = betas
        self.state: Mapping[Tensor, dict[str, Tensor]] = {}
        self._weight_decay = weight_decay

    @torch.no_grad()
    def step(self, rate: float) -> None:
        """Updates the parameters that have a gradient, and drops the gradients."""
        used = [p for p in self.parameters if p.grad is not None]
        states = list(map(self.state_of, used))
        can_fuse = list(map(_align, used, states, strict=True))
        gradients: list[Any] = [p.grad for p in used]
        adam(
            used,
            gradients,
            [state["exp_avg"] for state in states],
            [state["exp_avg_sq"] for state in states],
            [],
            [state["step"] for state in states],
            fused=all(can_fuse),
            lr=rate,
            beta1=self.betas[0],
            beta2=self.betas[1],
            eps=EPS,
            weight_decay=self._weight_decay,
            decoupled_weight_decay=True,
            amsgrad=False,
            maximize=False,
        )
        for p in used:
            p.grad = None

    def state_of(self, p: Tensor) -> dict[str, Tensor]:
        """Returns the state of a parameter, which begins as zeros."""
        if isinstance(self.state, _SavedStates):
            self.state = dict(self.state)
        if p not in self.state:
            states = self.state if isinstance(self.state, dict) else dict(self.state)
            states[p] = _zeros_for(p)
            self.state = states
        return self.state[p]

    def arrays(self) -> dict[Tensor, Moments]:
        """Returns the state of each parameter that has one, as arrays that may be views."""
        if isinstance(self.state, HeldStates):
            return self.state.arrays()
        return {p: {key: viewed_as_array(one) for key, one in state.items()} for p, state in self.state.items()}

    def moments(self) -> list[Moments | None]:
        """Returns the state of each parameter as arrays, or None for a parameter that has none."""
        states = map(self.arrays().get, self.parameters)
        return [None if own is None else {key: one.copy() for key, one in own.items()} for own in states]

    def load_moments(self, moments: Sequence[Moments | None]) -> None:
        """Restores a result of `moments`."""
        self.state = dict(_SavedStates({p: own for p, own in zip(self.parameters, moments, strict=True) if own}))

    def packed(self) -> State:
        """Returns the indices of the parameters that have a state, and these states as one flat array.

        For a small network, it is written several times as fast as the `moments`.
        """
        moments = {k: own for k, own in enumerate(map(self.arrays().get, self.parameters)) if own is not None}
        arrays = [own[key] for own in moments.values() for key in _KEYS]
        values: list[Any] = [one.ravel().view(one.real.dtype) if one.dtype.kind == "c" else one for one in arrays]
        return {"used": list(moments), "values": np.concatenate(values or [[]], axis=None)}

    def load_packed(self, saved: State) -> None:
        """Restores a result of `packed`. If a population holds the state of the same parameters, it stays there.

        Raises:
            ValueError: the number of values does not fit the parameters.
        """
        loaded = _unpacked([self.parameters[k] for k in saved["used"]], np.array(saved["values"]))
        held = {}
        if isinstance(self.state, HeldStates) and all(p.is_cpu for p in loaded):  # Other arrays are no views.
            held = self.state.arrays()
        if not held or held.keys() != loaded.keys():
            self.state = _SavedStates(loaded)
            return
        for p, moments in loaded.items():
            copy_moments(held[p], moments)


def copy_moments(views: Moments, moments: Moments) -> None:
    """Writes the state of a parameter into views of the memory that holds it."""
    for key, view in views.items():
        view[...] = moments[key]


@final
class _SavedStates(HeldStates):
    """A loaded `Adam.state`. Reading creates new tensors, which a network that joins a population never needs."""

    def __init__(self, moments: dict[Tensor, Moments]) -> None:
        self._moments = moments

    def arrays(self) -> dict[Tensor, Moments]:
        """Returns the state of each parameter."""
        return self._moments

    def __getitem__(self, p: Tensor) -> dict[str, Tensor]:
        state = _zeros_for(p)
        for key, values in self._moments[p].items():
            state[key].copy_(torch.as_tensor(np.array(values)))
        return state

    def __iter__(self) -> Iterator[Tensor]:
        return iter(self._moments)

    def __len__(self) -> int:
        return len(self._moments)


def _zeros_for(p: Tensor) -> dict[str, Tensor]:
    step = torch.zeros((), dtype=torch.float32, device=p.device)
    return {"step": step, "exp_avg": p.new_zeros(p.shape), "exp_avg_sq": p.new_zeros(p.shape)}


def _unpacked(parameters: Sequence[Tensor], values: NDArray[Any]) -> dict[Tensor, Moments]:
    """Returns the state of each parameter as views of the flat array of `Adam.packed`."""
    sizes = [(4 if p.is_complex() else 2) * p.numel() + 1 for p in parameters]
    if sum(sizes) != len(values):
        raise ValueError(f"the state of Adam has {len(values)} values, expected {sum(sizes)} for these parameters")
    states: dict[Tensor, Moments] = {}
    for p, place in zip(parameters, consecutive_slices(sizes), strict=True):
        own = values[place]
        both = own[:-1].view(np.result_type(own, 1j)) if p.is_complex() else own[:-1]
        both = both.reshape(2, *p.shape)
        states[p] = {"step": own[-1, ...], "exp_avg": both[0, ...], "exp_avg_sq": both[1, ...]}
    return states


def _align(p: Any, state: dict[str, Tensor]) -> bool:
    """Gives the moments the memory layout of their parameter, and returns whether the fused kernel can update it.

    That kernel pairs real numbers by their addresses. A module can change the layout of a parameter in any step.
    """
    if p.is_contiguous():
        layout = torch.contiguous_format
    elif p.is_contiguous(memory_format=torch.channels_last):
        layout = torch.channels_last
    else:
        return False
    if not state["exp_avg"].is_contiguous(memory_format=layout):
        for key in ("exp_avg", "exp_avg_sq"):
            state[key] = state[key].contiguous(memory_format=layout)
    return bool(p.grad.is_contiguous(memory_format=layout) and p.is_floating_point() and (p.is_cpu or p.is_cuda))
