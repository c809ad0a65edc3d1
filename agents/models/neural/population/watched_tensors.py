"""Notices whether a module's code keeps a new tensor or uses autocast."""

import gc
import weakref
from collections.abc import Mapping, Sequence
from typing import Any, final

import torch
from torch import Tensor
from torch.overrides import TorchFunctionMode


@final
class WatchedTensors(TorchFunctionMode):
    """A context manager that watches all tensors that torch functions create inside it.

    Attributes:
        uses_autocast: whether a function has run under autocast, which `vmap` ignores.
    """

    def __init__(self) -> None:
        self.uses_autocast = False
        self._created: list[weakref.ref[Tensor]] = []

    def __torch_function__(
        self, func: Any, types: Any, args: Sequence[Any] = (), kwargs: Mapping[str, Any] | None = None
    ) -> Any:
        self.uses_autocast |= torch.is_autocast_enabled("cpu") or torch.is_autocast_enabled("cuda")
        result = func(*args, **kwargs or {})
        for one in result if isinstance(result, tuple) else (result,):
            if isinstance(one, Tensor) and not any(one is argument for argument in args):
                self._created.append(weakref.ref(one))
        return result

    def keeps_tensors(self) -> bool:
        """Returns whether a created tensor is still in use, as in a global list."""
        if self._keeps_any():
            gc.collect()  # Distributions form reference cycles.
        return self._keeps_any()

    def _keeps_any(self) -> bool:
        return any(reference() is not None for reference in self._created)
