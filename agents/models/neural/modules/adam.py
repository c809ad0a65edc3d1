"""The optimiser of a plain module."""

from collections import defaultdict
from collections.abc import Sequence
from typing import Any, final

import numpy as np
import torch
from torch import Tensor
from torch.optim.adam import adam

from ...protocol import State
from ..tensors import as_array

_BETAS, _EPS = (0.9, 0.99), 1e-8

_KEYS = ("exp_avg", "exp_avg_sq", "step")


@final
class Adam:
    """Takes the steps of `torch.optim.Adam`, and has those of its attributes that a `Stack` uses.

    That class imports torch's compiler, which costs each process seconds and about 100 MB. Its saved state is also many
    times slower to write and to load.
    """

    param_groups = ({"betas": _BETAS, "eps": _EPS},)

    def __init__(self, parameters: Sequence[Tensor]) -> None:
        self._parameters = parameters
        self.state = defaultdict[Tensor, dict[str, Tensor]](dict)

    @torch.no_grad()
    def step(self, rate: float) -> None:
        """Updates the parameters that have a gradient."""
        used = [p for p in self._parameters if p.grad is not None]
        means, squares, steps = ([self._state_of(p)[key] for p in used] for key in _KEYS)
        # Fused Adam takes each parameter as one block of real numbers. A module can change the layout in any step.
        fused = all(p.is_floating_point() and p.is_contiguous() for p in used)
        gradients: list[Any] = [p.grad for p in used]
        adam(
            used,
            gradients,
            means,
            squares,
            [],
            steps,
            fused=fused,
            lr=rate,
            beta1=_BETAS[0],
            beta2=_BETAS[1],
            eps=_EPS,
            weight_decay=0,
            amsgrad=False,
            maximize=False,
        )

    def saved(self) -> State:
        """Returns the indices of the parameters that have a state, and these states as one flat array."""
        used = [k for k, p in enumerate(self._parameters) if p in self.state]
        values: list[Any] = [as_array(one) for one in self._tensors(used)]
        return {"used": used, "values": np.concatenate(values or [[]], axis=None)}

    def load(self, saved: State) -> None:
        """Restores a result of `saved` in a new optimiser."""
        tensors = self._tensors(saved["used"])
        parts = torch.split(torch.tensor(saved["values"]), [one.numel() for one in tensors])
        for one, part in zip(tensors, parts, strict=True):
            one.copy_(part.view_as(one))

    def _tensors(self, indices: Sequence[int]) -> list[Tensor]:
        states = [self._state_of(self._parameters[k]) for k in indices]
        tensors = [state[key] for state in states for key in _KEYS]
        return [torch.view_as_real(one) if one.is_complex() else one for one in tensors]

    def _state_of(self, p: Tensor) -> dict[str, Tensor]:
        state = self.state[p]
        if not state:
            step = torch.zeros((), dtype=torch.float32, device=p.device)
            state.update(step=step, exp_avg=p.new_zeros(p.shape), exp_avg_sq=p.new_zeros(p.shape))
        return state
