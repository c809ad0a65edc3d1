"""Torch's usual random functions, computed from given random bits.

Each takes a source of bits, and then the arguments of the function that it replaces. It changes nothing before it has
accepted them.
"""

from collections.abc import Callable, Sequence
from typing import Any, Protocol

import torch
from torch import Tensor

from .counter_stream import PRECISION, Conversion, as_bits, as_normal, as_uniform

_WIDEST_RANGE = 2**32
"""The number of integers up to which the remainders of 63 bits count as uniform."""


class Bits(Protocol):
    """A function that returns the next `random_bits`, converted, in the shape and on the device of a tensor."""

    def __call__(self, like: Tensor, convert: Conversion = as_bits, dtype: torch.dtype = torch.int64) -> Tensor:
        """Advances the stream."""


class UnsupportedCallError(Exception):
    """Torch must draw the numbers of this call itself, or report its error. The message is a clause with the reason.

    Unlike `UnstackableError`, it also occurs in a module that plays alone.
    """


def _rand(bits: Bits, *size: Any, **options: Any) -> Tensor:
    like = _floats(_template(torch.empty, *size, **options))
    return bits(like, as_uniform, like.dtype)


def _randn(bits: Bits, *size: Any, **options: Any) -> Tensor:
    like = _floats(_template(torch.empty, *size, **options))
    return bits(like, as_normal, like.dtype)


def _rand_like(bits: Bits, input: Tensor, **options: Any) -> Tensor:
    like = _floats(_template(torch.empty_like, input, **options))
    return _in_layout(bits(like, as_uniform, like.dtype), like)


def _randn_like(bits: Bits, input: Tensor, **options: Any) -> Tensor:
    like = _floats(_template(torch.empty_like, input, **options))
    return _in_layout(bits(like, as_normal, like.dtype), like)


def _randint(bits: Bits, *arguments: Any, dtype: torch.dtype | None = None, **options: Any) -> Tensor:
    bounds = [*arguments, *(options.pop(name) for name in ("low", "high", "size") if name in options)]
    size = bounds.pop()
    _require(isinstance(size, Sequence))
    like = _template(torch.empty, size, dtype=dtype or torch.int64, **options)
    return _integers(bits, like, *bounds)


def _randint_like(bits: Bits, like: Tensor, /, *arguments: Any, **options: Any) -> Tensor:
    bounds = [*arguments, *(options.pop(name) for name in ("low", "high") if name in options)]
    like = _template(torch.empty_like, like, **options)
    return _in_layout(_integers(bits, like, *bounds), like)


def _randperm(bits: Bits, n: int, *, dtype: torch.dtype | None = None, **options: Any) -> Tensor:
    like = _template(torch.empty, n, dtype=dtype or torch.int64, **options)
    _require(like.dtype == torch.int64 and like.dim() == 1)
    return bits(like).argsort()


def _normal(bits: Bits, mean: Any, std: Any = 1.0, size: Sequence[int] | None = None, **options: Any) -> Tensor:
    tensors = [_floats(one) for one in (mean, std) if isinstance(one, Tensor)]
    if size is None:
        # Torch gives such a draw the gradient 0, and not that of the reparametrisation.
        _require(not options and len({one.dtype for one in tensors}) == 1 and _has_no_gradient(*tensors))
        like = torch.broadcast_tensors(*tensors)[0]  # type: ignore[no-untyped-call]
    else:
        _require(not tensors)
        like = _floats(_template(torch.empty, size, **options))
    _require(std >= 0)
    result: Tensor = bits(like, as_normal, like.dtype) * std + mean
    return result


def _bernoulli(bits: Bits, input: Tensor, p: float | None = None) -> Tensor:
    like = _template(torch.empty_like, input)
    drawn = _in_layout(_coins(bits, like, _floats(input) if p is None else p).to(like.dtype), like)
    # The result of torch has the gradient 0.
    return drawn if _has_no_gradient(input) else torch.where(torch.zeros((), dtype=torch.bool), input, drawn)


def _multinomial(bits: Bits, input: Tensor, num_samples: int, replacement: bool = False) -> Tensor:
    weights = _floats(input).detach().double()
    _require(weights.dim() in (1, 2) and num_samples > 0 and weights.numel() > 0)
    ends = weights.cumsum(-1)
    total = ends[..., -1:]
    _require((weights >= 0).all() & (total > 0).all() & total.isfinite().all())
    if replacement or num_samples == 1:
        points = bits(total.expand(*weights.shape[:-1], num_samples), as_uniform, torch.float64)
        bounds = points.new_empty(ends.shape).copy_(ends / total)  # Under `vmap`, they must be laid out like these.
        return torch.searchsorted(bounds, points, right=True)
    _require(num_samples <= weights.shape[-1])
    return (weights / _exponentials(bits, weights)).topk(num_samples).indices


def _uniform_(bits: Bits, out: Tensor, low: float = 0.0, high: float = 1.0, /) -> Tensor:
    _require(low <= high)
    drawn = bits(_floats(out), as_uniform, out.dtype)
    if (low, high) != (0, 1):
        drawn = drawn * (high - low) + low
        drawn = drawn.where(drawn < high, low)  # Rounding can reach the end, which is excluded.
    return out.copy_(drawn)


def _normal_(bits: Bits, out: Tensor, mean: float = 0.0, std: float = 1.0) -> Tensor:
    _require(std >= 0)
    return out.copy_(bits(_floats(out), as_normal, out.dtype) * std + mean)


def _bernoulli_(bits: Bits, out: Tensor, p: Any = 0.5) -> Tensor:
    return out.copy_(_coins(bits, out, p))


def _exponential_(bits: Bits, out: Tensor, lambd: float = 1.0) -> Tensor:
    _require(lambd > 0)
    return out.copy_(_exponentials(bits, _floats(out)) / lambd)


def _random_(bits: Bits, out: Tensor, /, *bounds: int) -> Tensor:
    _require(_is_plain(out))
    return out.copy_(_integers(bits, out, *bounds))


def _dropout(bits: Bits, values: Tensor, p: float, training: bool, inplace: bool) -> Tensor:
    _require(training and 0 < p < 1)
    is_kept = bits(_floats(values)) >= int((p - 0.5) * 2**64)
    factors = is_kept.to(values.dtype).div_(1 - p)
    return values.mul_(factors) if inplace else values * factors


SUBSTITUTES: dict[Callable[..., Any], Callable[..., Tensor]] = {
    torch.rand: _rand,
    torch.randn: _randn,
    torch.rand_like: _rand_like,
    torch.randn_like: _randn_like,
    torch.randint: _randint,
    torch.randint_like: _randint_like,
    torch.randperm: _randperm,
    torch.normal: _normal,
    torch.bernoulli: _bernoulli,
    Tensor.bernoulli: _bernoulli,
    torch.multinomial: _multinomial,
    Tensor.multinomial: _multinomial,
    Tensor.uniform_: _uniform_,
    Tensor.normal_: _normal_,
    Tensor.bernoulli_: _bernoulli_,
    Tensor.exponential_: _exponential_,
    Tensor.random_: _random_,
    torch.nn.functional.dropout: _dropout,
}


def _integers(bits: Bits, like: Tensor, *bounds: Any) -> Tensor:
    _require(len(bounds) in (1, 2) and like.dtype in (torch.int64, torch.int32, *PRECISION))
    _require(not any(isinstance(one, Tensor | float) for one in bounds))
    low, high = map(int, bounds if len(bounds) == 2 else (0, *bounds))
    largest = _WIDEST_RANGE // 2 if like.dtype != torch.float32 else 2 ** PRECISION[torch.float32]
    _require(-largest <= low < high <= largest)
    return (bits(like).remainder(high - low) + low).to(like.dtype)


def _coins(bits: Bits, like: Tensor, p: Any) -> Tensor:
    _require(_is_plain(like))
    _require((p >= 0) & (p <= 1))
    heads: Tensor = bits(like, as_uniform, torch.float64) < p
    return heads


def _exponentials(bits: Bits, like: Tensor) -> Tensor:
    """Returns standard exponential numbers in double precision. They are above 0."""
    return -bits(like, as_uniform, torch.float64).clamp(min=2.0**-54).log()


def _template(empty: Callable[..., Tensor], *arguments: Any, **options: Any) -> Tensor:
    """Lets torch read the arguments that describe the result, and returns an empty tensor of that kind."""
    _require(options.get("out") is None and not options.get("requires_grad"))
    like = empty(*arguments, **options)
    _require(_is_plain(like))
    return like


def _in_layout(values: Tensor, like: Tensor) -> Tensor:
    return values if like.is_contiguous() else values.new_empty_strided(like.shape, like.stride()).copy_(values)


def _floats(tensor: Tensor) -> Tensor:
    _require(tensor.dtype in PRECISION and _is_plain(tensor))
    return tensor


def _is_plain(tensor: Tensor) -> bool:
    return (tensor.is_cpu or tensor.is_cuda) and tensor.layout == torch.strided and not tensor.is_nested


def _has_no_gradient(*tensors: Tensor) -> bool:
    return not torch.is_grad_enabled() or not any(torch.func.debug_unwrap(one).requires_grad for one in tensors)


def _require(condition: bool | Tensor) -> None:
    """Raises `UnsupportedCallError` unless the condition holds. Under `vmap`, it must hold for all players."""
    if not (torch.func.debug_unwrap(condition).all() if isinstance(condition, Tensor) else condition):
        raise UnsupportedCallError("they call a random function with rare or invalid arguments")
