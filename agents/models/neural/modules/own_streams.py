"""Gives each of several stacked modules the random numbers that it would get from the global generator alone."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any, final

import torch
from torch import Tensor
from torch.overrides import TorchFunctionMode

from ..stacks.layout import UnstackableError
from ..tensors import StackedStreams, for_each_player

_DRAWING = {torch.rand, torch.randn, torch.randint, torch.randperm, torch.normal, torch.bernoulli, torch.multinomial}
_DRAWING |= {torch.rand_like, torch.randn_like, torch.randint_like, Tensor.bernoulli, Tensor.multinomial}

_FILLING = {Tensor.normal_, Tensor.uniform_, Tensor.bernoulli_, Tensor.exponential_, Tensor.random_}


@final
class OwnStreams(TorchFunctionMode):
    """A context manager inside `vmap` in which torch's usual random functions draw from each player's generator.

    `vmap` refuses all other random functions, so no number comes from a shared generator. An error of torch is raised
    again at the end of the block, because code that has caught it may have taken another path than it would alone.
    """

    def __init__(self, streams: StackedStreams) -> None:
        self._streams = streams
        self._error: Exception | None = None

    def __exit__(self, kind: Any, error: Any, traceback: Any) -> None:
        super().__exit__(kind, error, traceback)  # type: ignore[no-untyped-call]
        if error is None and self._error is not None:
            raise self._error

    def __torch_function__(
        self, func: Any, types: Any, args: Sequence[Any] = (), kwargs: Mapping[str, Any] | None = None
    ) -> Any:
        try:
            return self._result(func, args, kwargs or {})
        except Exception as error:
            self._error = error
            raise

    def _result(self, func: Any, args: Sequence[Any], options: Mapping[str, Any]) -> Any:
        if func in _DRAWING:
            return self._drawn(func, *args, **options)
        if func in _FILLING:
            return args[0].copy_(
                self._drawn(lambda out, *more, **named: func(out.clone(), *more, **named), *args, **options)
            )
        if func is torch.nn.functional.dropout:
            return self._dropout(*args, **options)
        result = func(*args, **options)
        if func is torch.empty:  # Distributions fill such a tensor, which must then differ between the players.
            return self._streams.player.new_empty(result.shape, dtype=result.dtype)
        return result

    def _drawn(self, function: Callable[..., Tensor], *arguments: Any, **options: Any) -> Tensor:
        if options.pop("generator", None) is not None:
            raise UnstackableError("their code draws from a generator of its own")

        def draw(player: int, *tensors: Tensor) -> Tensor:
            remaining = iter(tensors)
            own = [next(remaining) if isinstance(one, Tensor) else one for one in arguments]
            return function(*own, **options, generator=self._streams.generators[player])

        return for_each_player(self._streams.player, draw, *(one for one in arguments if isinstance(one, Tensor)))

    def _dropout(self, values: Tensor, p: float, training: bool, inplace: bool) -> Tensor:
        if not (training and p):
            return values
        mask = self._drawn(lambda own, generator: torch.empty_like(own).bernoulli_(1 - p, generator=generator), values)
        return values.mul_(mask / (1 - p)) if inplace else values * (mask / (1 - p))
