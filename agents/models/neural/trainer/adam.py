"""The optimiser Adam, and the forms in which its state is stored."""

from abc import abstractmethod
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, final

import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor
from torch.optim.adam import adam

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
        """Returns views of the state of each parameter, without creating its tensors."""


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
        if p not in self.state:
            step = torch.zeros((), dtype=torch.float32, device=p.device)
            states = self.state if isinstance(self.state, dict) else dict(self.state)
            states[p] = {"step": step, "exp_avg": p.new_zeros(p.shape), "exp_avg_sq": p.new_zeros(p.shape)}
            self.state = states
        return self.state[p]

    def moments(self) -> list[Moments | None]:
        """Returns the state of each parameter as arrays, or None for a parameter that has none."""
        return [None if own is None else {key: one.copy() for key, one in own.items()} for own in self._arrays()]

    def load_moments(self, moments: Sequence[Moments | None]) -> None:
        """Restores a result of `moments`."""
        self.state = {}
        for p, saved in zip(self.parameters, moments, strict=True):
            for key, values in (saved or {}).items():
                self.state_of(p)[key].copy_(torch.as_tensor(np.array(values)))

    def packed(self) -> State:
        """Returns the indices of the parameters that have a state, and these states as one flat array.

        For a small network, it is written several times as fast as the `moments`.
        """
        moments = {k: own for k, own in enumerate(self._arrays()) if own is not None}
        arrays = [own[key] for own in moments.values() for key in _KEYS]
        values: list[Any] = [one.ravel().view(one.real.dtype) if one.dtype.kind == "c" else one for one in arrays]
        return {"used": list(moments), "values": np.concatenate(values or [[]], axis=None)}

    def load_packed(self, saved: State) -> None:
        """Restores a result of `packed` in a new optimiser."""
        tensors = self._tensors(saved["used"])
        parts = torch.split(torch.tensor(saved["values"]), [one.numel() for one in tensors])
        for one, part in zip(tensors, parts, strict=True):
            one.copy_(part.view_as(one))

    def _arrays(self) -> list[Moments | None]:
        """Returns the `moments`, which may be views."""
        if isinstance(self.state, HeldStates):
            return list(map(self.state.arrays().get, self.parameters))
        states = map(self.state.get, self.parameters)
        return [{key: viewed_as_array(one) for key, one in state.items()} if state else None for state in states]

    def _tensors(self, indices: Sequence[int]) -> list[Tensor]:
        states = [self.state_of(self.parameters[k]) for k in indices]
        tensors = [state[key] for state in states for key in _KEYS]
        return [torch.view_as_real(one) if one.is_complex() else one for one in tensors]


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
