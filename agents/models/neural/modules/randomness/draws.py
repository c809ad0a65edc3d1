"""Lets torch's usual random functions draw from a player's counter-based stream, alone and in a stack alike."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any, final

import torch
from torch import Tensor
from torch.overrides import TorchFunctionMode

from ...population.corrections import CORRECTIONS
from ...population.layout import UnstackableError
from .counter_stream import Conversion, CounterStream, as_bits
from .random_functions import SUBSTITUTES, UnsupportedCallError


@final
class Draws(TorchFunctionMode):
    """A context manager in which the `SUBSTITUTES` replace torch's random functions. Their distributions are the same.

    A draw is left to torch if the code names a generator, has seeded the global one, or may repeat the draw in the
    backward pass, as `torch.utils.checkpoint` does. Code that restores the global generator gets its numbers again.
    Under `vmap`, the block also applies the `CORRECTIONS`, because a second mode would slow down every operation.

    Arguments:
        seed: the seed of the player's move. Under `vmap`, it is a tensor.
        is_alone: whether the global generator is reserved for this player. Otherwise, a draw that would be left to
            torch raises `UnstackableError`. Any error of torch is then raised again at the end of the block, because
            code that has caught it may have taken another path than it would alone.

    Attributes:
        position: the position of the next number in the stream.
    """

    def __init__(self, seed: int | Tensor, *, is_alone: bool, position: int = 0) -> None:
        self._seed = seed
        self._stream = CounterStream(seed)
        self._is_alone = is_alone
        self.position = position
        self._global_seed: int | None = None
        self._starts: dict[int, int] = {}  # The position of each draw, by the number that the global generator gave.
        self._error: Exception | None = None

    def __enter__(self) -> Draws:
        if self._global_seed is None:
            self._global_seed = torch.initial_seed()
        super().__enter__()  # type: ignore[no-untyped-call]
        return self

    def __exit__(self, kind: Any, error: Any, traceback: Any) -> None:
        super().__exit__(kind, error, traceback)  # type: ignore[no-untyped-call]
        if error is None and self._error is not None:
            raise self._error

    def __torch_function__(
        self, func: Any, types: Any, args: Sequence[Any] = (), kwargs: Mapping[str, Any] | None = None
    ) -> Any:
        try:
            if func in _WATCHED and not torch.compiler.is_compiling():
                return self._result(func, args, kwargs or {})
            return func(*args, **kwargs) if kwargs else func(*args)
        except Exception as error:
            if not self._is_alone:
                self._error = error
            raise

    def _result(self, func: Callable[..., Tensor], args: Sequence[Any], options: Mapping[str, Any]) -> Tensor:
        if func in CORRECTIONS:
            return (CORRECTIONS[func] if isinstance(self._seed, Tensor) else func)(*args, **options)
        if func is torch.empty:
            result = func(*args, **options)
            if isinstance(self._seed, Tensor):  # Distributions fill it, so it must differ between the players.
                return self._seed.new_empty(result.shape, dtype=result.dtype, device=result.device)
            return result
        if func is torch.nn.functional.dropout and not (options["training"] and options["p"]):
            return func(*args, **options)
        try:
            self._require_plain_draw(options)
            return SUBSTITUTES[func](self._bits, *args, **{k: v for k, v in options.items() if k != "generator"})
        except UnsupportedCallError as error:
            reason = str(error)
        except TypeError:  # The substitute lacks a parameter, or torch will report a wrong argument.
            reason = "they use a rare argument of a random function"
        if not self._is_alone:
            raise UnstackableError(reason)
        return func(*args, **options)

    def _require_plain_draw(self, options: Mapping[str, Any]) -> None:
        if options.get("generator") is not None:
            raise UnsupportedCallError("their code draws from a generator of its own")
        if torch.initial_seed() != self._global_seed:
            raise UnsupportedCallError("their code seeds the global generator")
        if _may_be_recomputed():
            raise UnsupportedCallError("their code may draw again in the backward pass")

    def _bits(self, like: Tensor, convert: Conversion = as_bits, dtype: torch.dtype = torch.int64) -> Tensor:
        start = self.position
        if self._is_alone:
            start = self._starts.setdefault(int(torch.randint(2**62, (), device="cpu")), start)
        numbers = self._stream.read(start, like.shape, convert, dtype, like.device)
        self.position = max(self.position, start + numbers.numel())
        return numbers


_WATCHED = {torch.empty, *SUBSTITUTES, *CORRECTIONS}


def _may_be_recomputed() -> bool:
    """Returns whether this runs in the method `forward` of an `autograd.Function`, or under hooks on saved tensors."""
    is_in_function = not torch._C._is_fwd_grad_enabled() and not torch.is_inference_mode_enabled()
    return is_in_function or torch._C._autograd._top_saved_tensors_default_hooks(False) is not None
