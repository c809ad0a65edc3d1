"""Building blocks of networks: rows as tensors, layers, and seeded random numbers."""

import math
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise, repeat
from typing import Any, cast, final

import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor, nn
from torch.func import functional_call

from ....games import Batch, Space, Variable
from ....games.messages.stratified import Stratified
from ....topology._support.values.mappings import by_key
from ..encoding import Encoding
from ..protocol import Array

# --- rows -------------------------------------------------------------------------------------------------------------

type Rows = dict[str, Tensor]
"""Tensors by variable name, with the rows along the first axis. Categories are int64, and other values float32."""


def is_image(variable: Variable) -> bool:
    """Returns whether a variable is an image, which means binary or real-valued with two or three dimensions."""
    return variable.kind in ("binary", "real") and len(variable.shape) in (2, 3)


def to_batch(space: Space, encoding: Encoding, rows: Rows, rng: np.random.Generator | None = None) -> Batch:
    """Converts the output of a network to a batch over `space`; see `Encoding.decode`."""
    return encoding.decode(space, {name: as_array(rows[name]) for name in space.names}, rng)


def as_array(tensor: Tensor) -> NDArray[Any]:
    """Returns a NumPy copy of a tensor. bfloat16, which NumPy lacks, is converted to float32."""
    return viewed_as_array(tensor).copy()


def viewed_as_array(tensor: Tensor) -> NDArray[Any]:
    """Works like `as_array`, but the result may share the memory of the tensor."""
    wide = tensor.float() if tensor.dtype == torch.bfloat16 else tensor
    return wide.detach().cpu().numpy()


def to_float64(values: Tensor) -> Array:
    """Converts a tensor on any device to a float64 array."""
    return values.cpu().numpy().astype(np.float64)


def length(rows: Rows) -> int:
    """Returns the number of rows, or 0 if there is no variable."""
    return len(next(iter(rows.values()), ()))


def joined(groups: Sequence[Rows]) -> Rows:
    """Concatenates groups of rows that have the same variables."""
    if len(groups) == 1:
        return groups[0]
    return {name: torch.cat([rows[name] for rows in groups]) for name in groups[0]}


def grouped(parts: Iterable[Rows]) -> list[Rows]:
    """Concatenates sets of rows that have the same variables, and returns one result per combination of variables.

    Each element of `parts` maps variable names to tensors. Elements without rows are dropped.
    """
    groups = by_key((tuple(rows), rows) for rows in parts if length(rows))
    return [joined(group) for group in groups.values()]


def holding(groups: Iterable[Rows], names: Sequence[str]) -> Rows:
    """Concatenates the groups of rows that have all variables in `names`, and keeps only these variables.

    The result is an empty dictionary if no group has all of them.
    """
    chosen = [{name: rows[name] for name in names} for rows in groups if all(name in rows for name in names)]
    return joined(chosen) if chosen else {}


def cut(rows: Rows, size: int) -> Iterator[Rows]:
    """Yields the rows in chunks of `size`, of which the last may be shorter."""
    for start in range(0, length(rows), size):
        yield {name: values[start : start + size] for name, values in rows.items()}


def chunk_sizes(n: int, size: int) -> list[int]:
    """Returns the lengths of the chunks into which `cut` splits n rows."""
    return [min(size, n - start) for start in range(0, n, size)]


# --- layers -----------------------------------------------------------------------------------------------------------

HALF_LOG_TAU = 0.5 * math.log(2 * math.pi)
"""The log normalising constant of the standard normal density, log √(2π)."""


def one_hot(classes: Tensor, count: int) -> Tensor:
    """Returns the one-hot encoding of class indices `[…]`, as float32 `[…, count]`."""
    return (classes[..., None] == torch.arange(count, device=classes.device)).to(torch.float32)


def perceptron(*widths: int, activation: Callable[[], nn.Module] = nn.SiLU) -> nn.Sequential:
    """Returns a multilayer perceptron with the given layer widths, and activations between the layers."""
    layers = [layer for a, b in pairwise(widths) for layer in (nn.Linear(a, b), activation())]
    return nn.Sequential(*layers[:-1])


def pixel_log_sigma(image: Variable) -> nn.Parameter | None:
    """Returns a trainable log σ for Gaussian pixels, or None for Bernoulli pixels."""
    return None if image.kind == "binary" else nn.Parameter(torch.tensor(math.log(0.3)))


# --- random numbers ---------------------------------------------------------------------------------------------------


@dataclass(frozen=True, eq=False)
class StackedStreams:
    """The separate random streams of stacked networks, which `torch.func.vmap` evaluates together.

    Arguments:
        generators: the generator of each player, in the order of the `vmap` axis.
        player: the index of the player along that axis, as a tensor that `vmap` maps over.
    """

    generators: Sequence[torch.Generator]
    player: Tensor

    @property
    def device(self) -> torch.device:
        """The device on which the random numbers are generated."""
        return self.generators[0].device


TorchStream = torch.Generator | StackedStreams


@final
class _StratifiedStream(torch.Generator):
    """A torch generator for which `uniform` and `normal` take their numbers from a `Stratified` generator.

    Torch's own sampling functions are not affected, and still draw independent numbers from this generator.
    """

    rng: Stratified


def torch_stream(rng: np.random.Generator, device: torch.device) -> torch.Generator:
    """Returns a torch generator seeded by one draw from `rng`; torch's global generator is never used.

    If `rng` is a `Stratified` generator, then `uniform`, `normal` and the `draw_` functions return stratified numbers
    when they are given the returned generator. The numbers are stratified along the first axis of each draw.
    """
    if not isinstance(rng, Stratified):
        return torch.Generator(device).manual_seed(int(rng.integers(2**63)))
    stream = _StratifiedStream(device)
    stream.manual_seed(int(rng.independent.integers(2**63)))
    stream.rng = rng
    return stream


def stratify_by[Stream: TorchStream](stream: Stream, groups: Tensor) -> Stream:
    """Returns a stream that stratifies within each group of rows, or `stream` itself if it does not stratify.

    This function is the counterpart of `games.stratify_by` for torch generators. `groups` holds the integer group label
    of each row, `[n]`.
    """
    if isinstance(stream, _StratifiedStream):
        return cast("Stream", torch_stream(stream.rng.within(groups.cpu().numpy()), stream.device))
    if not isinstance(stream, StackedStreams) or not any(isinstance(g, _StratifiedStream) for g in stream.generators):
        return stream
    generators, grouped = stream.generators, list[torch.Generator]()

    def add(player: int, own: Tensor) -> Tensor:
        grouped.append(stratify_by(generators[player], own))
        return own

    for_each_player(stream.player, add, groups)
    return cast("Stream", StackedStreams(grouped, stream.player))


def uniform(shape: Sequence[int], stream: TorchStream) -> Tensor:
    """Samples uniform numbers from [0, 1)."""
    return _draw(shape, stream, Tensor.uniform_, Stratified.random)


def normal(shape: Sequence[int], stream: TorchStream) -> Tensor:
    """Samples standard normal numbers."""
    return _draw(shape, stream, Tensor.normal_, Stratified.standard_normal)


def draw_bits(logits: Tensor, stream: TorchStream) -> Tensor:
    """Samples independent bits, each of which is 1 with probability sigmoid(logits)."""
    return (uniform(logits.shape, stream) < torch.sigmoid(logits)).to(torch.float32)


def draw_values(output: Tensor, log_sigma: Tensor | None, stream: TorchStream) -> Tensor:
    """Samples independent Gaussian or Bernoulli values from the output of a network.

    The values are Gaussian with the means `output` and the log standard deviation `log_sigma`. If `log_sigma` is None,
    they are bits with the logits `output`.
    """
    return draw_bits(output, stream) if log_sigma is None else output + log_sigma.exp() * normal(output.shape, stream)


def draw_classes(shares: Tensor, stream: TorchStream) -> Tensor:
    """Samples class indices, `[n, …]`, from class probabilities `[n, …, k]`.

    A row with non-finite probabilities gets the first class. Its loss is not finite either, so training detects the
    problem. Raising an error here would reveal information about a single private row.
    """
    ends = shares.cumsum(-1)
    return (ends[..., :-1] <= uniform((*shares.shape[:-1], 1), stream) * ends[..., -1:]).sum(-1)


def _draw(shape: Sequence[int], stream: TorchStream, fill: Callable[..., Tensor], stratified: Any) -> Tensor:
    """Draws numbers by `fill`, which is a method of a tensor, or by the same method of a `Stratified` generator."""
    if isinstance(stream, StackedStreams):
        return for_each_player(stream.player, lambda k: _draw(shape, stream.generators[k], fill, stratified))
    out = torch.empty(tuple(shape), device=stream.device)
    if isinstance(stream, _StratifiedStream):
        return out.copy_(torch.as_tensor(stratified(stream.rng, tuple(shape), np.float32)))
    return fill(out, generator=stream)


def for_each_player(player: Tensor, function: Callable[..., Tensor], *values: Tensor) -> Tensor:
    """Calls `function(k, *values)` for each player inside `vmap`, which has no separate random generators itself.

    The function gets the player's index and its part of the values as ordinary tensors. The result has no gradient.
    """
    result: Tensor = _ForEachPlayer.apply(player, function, *values)
    return result


class _ForEachPlayer(torch.autograd.Function):
    """The torch operation of `for_each_player`."""

    @staticmethod
    def forward(player: Tensor, function: Callable[..., Tensor], *values: Tensor) -> Tensor:
        return function(int(player), *values)

    @staticmethod
    def setup_context(ctx: Any, inputs: Any, output: Tensor) -> None:
        ctx.mark_non_differentiable(output)

    @staticmethod
    def vmap(_: Any, dims: Any, players: Tensor, function: Any, *values: Tensor) -> tuple[Tensor, int]:
        parts = [
            repeat(one.detach()) if axis is None else one.detach().unbind(axis)
            for one, axis in zip(values, dims[2:], strict=True)
        ]
        return torch.stack(list(map(function, range(len(players)), *parts, strict=False))), 0


# --- substituted weights ----------------------------------------------------------------------------------------------


def call_with_weights[Result](
    network: nn.Module, weights: Mapping[str, Tensor], function: Callable[[], Result]
) -> Result:
    """Calls `function` while the network's weights are temporarily replaced by `weights`.

    The replacement applies to every use of the network during the call.
    """
    renamed = {f"network.{name}": values for name, values in weights.items()}
    result: Result = functional_call(_Around(network), renamed, (function,))
    return result


class _Around(nn.Module):
    """A module that wraps a network and calls a given function, because `functional_call` accepts only modules."""

    def __init__(self, network: nn.Module) -> None:
        super().__init__()
        self.network = network

    def forward[Result](self, function: Callable[[], Result]) -> Result:
        return function()
