"""Notices whether a module's code keeps a new tensor or overwrites one of its own, even with equal values."""

import gc
import weakref
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, final

from torch import Tensor
from torch.overrides import TorchFunctionMode


@final
class WatchedTensors(TorchFunctionMode):
    """A context manager that watches the given tensors, and all that torch functions create inside it."""

    def __init__(self, tensors: Iterable[Tensor]) -> None:
        self._versions = [(one, one._version) for one in tensors]
        self._created: list[weakref.ref[Tensor]] = []

    def __torch_function__(
        self, func: Any, types: Any, args: Sequence[Any] = (), kwargs: Mapping[str, Any] | None = None
    ) -> Any:
        result = func(*args, **kwargs or {})
        for one in result if isinstance(result, tuple) else (result,):
            if isinstance(one, Tensor) and not any(one is argument for argument in args):
                self._created.append(weakref.ref(one))
        return result

    def has_side_effects(self) -> bool:
        """Returns whether a given tensor was written to, or a created one is still in use, as in a global list."""
        if self._keeps_any():
            gc.collect()  # Distributions form reference cycles.
        return self._keeps_any() or any(one._version != version for one, version in self._versions)

    def _keeps_any(self) -> bool:
        return any(reference() is not None for reference in self._created)
