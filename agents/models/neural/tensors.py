"""Rows as tensors, building blocks of networks, and random numbers of torch that follow from a seed."""

import math
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from itertools import pairwise
from typing import Any, TypeAlias

import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor, nn

from ....games import Batch, Space, Variable

Rows: TypeAlias = dict[str, Tensor]
"""Tensors by name, whose first axis is that of the rows. Categories are whole numbers, all other values float32."""

HALF_LOG_TAU = 0.5 * math.log(2 * math.pi)
"""log √(2π), of the normal density."""


def to_tensors(space: Space, batch: Batch, device: torch.device, pick: NDArray[np.int64] | slice = slice(None)) -> Rows:
    """The picked rows of a batch, without the variables that are not in `space`."""
    rows = {}
    for v in batch.space:
        if v.name in space:
            values = torch.from_numpy(np.array(batch[v.name][pick])).to(device)
            rows[v.name] = values.to(torch.int64 if v.kind == "categorical" else torch.float32)
    return rows


def to_batch(space: Space, rows: Rows) -> Batch:
    """The batch over `space` that holds these rows."""
    return space.batch({v.name: rows[v.name].cpu().numpy().astype(v.dtype) for v in space})


def to_float64(values: Tensor) -> NDArray[np.float64]:
    """A tensor of any device as an array of float64."""
    return values.cpu().numpy().astype(np.float64)


def length(rows: Rows) -> int:
    """The number of rows; 0 where there is no variable."""
    return len(next(iter(rows.values()), ()))


def joined(groups: Sequence[Rows]) -> Rows:
    """The rows of groups over the same variables, one after the other."""
    if len(groups) == 1:
        return groups[0]
    return {name: torch.cat([rows[name] for rows in groups]) for name in groups[0]}


def grouped(parts: Iterable[Rows]) -> list[Rows]:
    """The rows of all parts, those over the same variables together; parts without rows are left out."""
    groups: dict[tuple[str, ...], list[Rows]] = {}
    for rows in parts:
        if length(rows):
            groups.setdefault(tuple(rows), []).append(rows)
    return [joined(group) for group in groups.values()]


def holding(groups: Iterable[Rows], names: Sequence[str]) -> Rows:
    """These variables of the rows that hold all of them; no variable where there are no such rows."""
    chosen = [{name: rows[name] for name in names} for rows in groups if all(name in rows for name in names)]
    return joined(chosen) if chosen else {}


def cut(rows: Rows, size: int) -> Iterator[Rows]:
    """The rows in pieces of `size` rows; the last one may be shorter."""
    for start in range(0, length(rows), size):
        yield {name: values[start : start + size] for name, values in rows.items()}


def chunk_sizes(n: int, size: int) -> list[int]:
    """The lengths of the pieces that `cut` makes of n rows."""
    return [min(size, n - start) for start in range(0, n, size)]


def one_hot(classes: Tensor, count: int) -> Tensor:
    """`[…]` → `[…, count]`, float32."""
    return (classes[..., None] == torch.arange(count, device=classes.device)).to(torch.float32)


def perceptron(*widths: int, activation: Callable[[], nn.Module] = nn.SiLU) -> nn.Sequential:
    """Linear layers from the first width to the last, with activations between them."""
    layers = [layer for a, b in pairwise(widths) for layer in (nn.Linear(a, b), activation())]
    return nn.Sequential(*layers[:-1])


def pixel_log_sigma(image: Variable) -> nn.Parameter | None:
    """The learned log σ of Gaussian pixels; None for Bernoulli pixels."""
    return None if image.kind == "binary" else nn.Parameter(torch.tensor(math.log(0.3)))


def torch_stream(rng: np.random.Generator, device: torch.device) -> torch.Generator:
    """A torch generator seeded by one draw from `rng`; torch's global generator is never used."""
    return torch.Generator(device).manual_seed(int(rng.integers(2**63)))


@dataclass(frozen=True, eq=False)
class Streams:
    """The random streams of stacked networks, which `torch.func.vmap` computes at once. Each draws from its own.

    Arguments:
        generators: one for each player, in the order of `vmap`.
        player: its position there, as a tensor that `vmap` takes apart.
    """

    generators: Sequence[torch.Generator]
    player: Tensor

    @property
    def device(self) -> torch.device:
        """Of the numbers."""
        return self.generators[0].device


Stream: TypeAlias = torch.Generator | Streams


def uniform(shape: Sequence[int], stream: Stream) -> Tensor:
    """Numbers from [0, 1)."""
    return _draw(shape, stream, torch.Tensor.uniform_)


def normal(shape: Sequence[int], stream: Stream) -> Tensor:
    """Standard normal numbers."""
    return _draw(shape, stream, torch.Tensor.normal_)


def _draw(shape: Sequence[int], stream: Stream, fill: Callable[..., Tensor]) -> Tensor:
    if isinstance(stream, torch.Generator):
        return fill(torch.empty(tuple(shape), device=stream.device), generator=stream)
    drawn: Tensor = _Drawn.apply(stream.player, stream, tuple(shape), fill)  # type: ignore[no-untyped-call]
    return drawn


class _Drawn(torch.autograd.Function):
    """Random numbers under `vmap`, which has no rule for a generator for each of its parts."""

    @staticmethod
    def forward(player: Tensor, streams: Streams, shape: tuple[int, ...], fill: Callable[..., Tensor]) -> Tensor:
        return fill(torch.empty(shape, device=player.device), generator=streams.generators[int(player)])

    @staticmethod
    def setup_context(ctx: Any, inputs: Any, output: Tensor) -> None:
        ctx.mark_non_differentiable(output)

    @staticmethod
    def backward(ctx: Any, *gradients: Any) -> Any:
        return None, None, None, None

    @staticmethod
    def vmap(info: Any, dims: Any, player: Tensor, streams: Streams, shape: Any, fill: Any) -> tuple[Tensor, int]:
        drawn = torch.empty((info.batch_size, *shape), device=player.device)
        for rows, generator in zip(drawn, streams.generators, strict=True):
            fill(rows, generator=generator)
        return drawn, 0


def draw_bits(logits: Tensor, stream: Stream) -> Tensor:
    """Independent bits, 1 with probability sigmoid(logits)."""
    return (uniform(logits.shape, stream) < torch.sigmoid(logits)).to(torch.float32)


def draw_values(output: Tensor, log_sigma: Tensor | None, stream: Stream) -> Tensor:
    """Independent Gaussian values around the output of a network; without `log_sigma`, bits with it as logits."""
    return draw_bits(output, stream) if log_sigma is None else output + log_sigma.exp() * normal(output.shape, stream)


def draw_classes(shares: Tensor, stream: Stream) -> Tensor:
    """One class for each row, `[n]`, from shares `[n, k]`.

    A row whose shares are not finite gets the first class. Its loss is not finite either, so that training notices it.
    An error here would reveal something about a single private row.
    """
    ends = shares.cumsum(1)
    return (ends[:, :-1] <= uniform((len(shares), 1), stream) * ends[:, -1:]).sum(1)


@contextmanager
def initial_weights(seed: int) -> Iterator[None]:
    """Networks made on the CPU inside this block take their initial weights from the seed.

    Layers of torch draw from its global generator and accept no other. The block seeds that generator and restores it
    at the end, so that other code sees no change.

    >>> with initial_weights(3):
    ...     first = torch.nn.Linear(2, 2)
    >>> with initial_weights(3):
    ...     second = torch.nn.Linear(2, 2)
    >>> bool((first.weight == second.weight).all())
    True
    """
    with torch.random.fork_rng(devices=[]):
        torch.default_generator.manual_seed(seed)  # torch.manual_seed would seed every device, which is not put back
        yield
