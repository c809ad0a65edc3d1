"""Trains or samples several instances of a `TorchModel` as one stacked network."""

import copy
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Any, NamedTuple

import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor, nn

from .....topology._support.machine_limits import usable_cpus
from ...protocol import Source
from ...sampling import minibatches
from ..steps import SourceRows
from ..tensors import Rows, TorchStream, joined, length, to_batch, torch_stream
from ..trainer.errors import LossError
from .layout import Layout
from .stack import Stack

FEWEST = 8
"""The smallest number of networks for which stacking is faster than separate calls."""


_STACKED = 64
"""The maximum number of networks in one stack. A larger stack would not fit into the caches of a CPU."""

type _Model = Any
"""A `TorchModel`, whose module imports this one."""

type _Requests = Sequence[tuple[Any, np.random.Generator]]
"""The arguments of `learn` or `generate` for each model."""


type Answers = list[tuple[Any] | None]
"""The result of each model in a tuple of length one, or None if it must be called separately."""


class _Part(NamedTuple):
    """The key by which the rows of a minibatch are grouped for stacking.

    It records whether the rows are private, the names of their variables, and the number of rows.
    """

    own: bool
    names: tuple[str, ...]
    rows: int


def run_in_stacks(method: str, models: Sequence[_Model], requests: _Requests) -> Answers:
    """Divides models of one kind into stacks, and runs these. The result is as for `run_stacked`."""
    if len(models) < FEWEST:
        return [None] * len(models)
    # Stacks run in parallel with one thread each, as threads that share an operation wait for the slowest.
    workers = usable_cpus() if models[0].device.type == "cpu" else 1
    size = min(_STACKED, -(-len(models) // workers))
    begins = range(0, len(models), size)
    with ThreadPoolExecutor(workers) as pool:
        each = map if workers == 1 else pool.map  # A GPU needs the global generators, which this thread may hold.
        parts = each(lambda k: run_stacked(method, models[k : k + size], requests[k : k + size]), begins)
        return [answer for answers in parts for answer in answers]


def run_stacked(method: str, models: Sequence[_Model], requests: _Requests) -> Answers:
    """Calls `learn` or `generate` for several models of one kind as a single stacked network.

    Returns the result of each model in a tuple of length one. If the stacked call fails, it returns None for each
    model, and the models must be called separately.
    """
    before = [rng.bit_generator.state for _, rng in requests]
    try:
        with models[0]._running():
            return _learn_stacked(models, requests) if method == "learn" else _generate_stacked(models, requests)
    except Exception as error:  # Each model is then called separately, and reports an error that is its own.
        for model, (_, rng), state in zip(models, requests, before, strict=True):
            rng.bit_generator.state = state
            if not isinstance(error, LossError):
                model._stacking.exclude("training", error)
        return [None] * len(models)


def _learn_stacked(models: Sequence[_Model], requests: _Requests) -> Answers:
    """Takes the gradient steps of all models as one stacked network, each on its own minibatches.

    Only tensors of the same shape can be stacked. Each step is therefore taken in groups of players whose minibatches
    have equal numbers of private and received rows over the same variables.
    """
    first = models[0]
    steps = first._next_steps
    for model, (sources, _) in zip(models, requests, strict=True):
        model._row_encoding.fit(sources)
    streams = [torch_stream(rng, first.device) for _, rng in requests]
    picks = [list(minibatches(sources, first.batch, steps, rng)) for sources, rng in requests]
    with first._mode.training():
        stack = Stack(first.network, _layouts(models), streams, [model._trainer.adam for model in models])
    total = torch.zeros((), device=first.device)
    for k in range(steps):
        groups: dict[tuple[_Part, ...], dict[int, list[Rows]]] = {}
        for player, (sources, _) in enumerate(requests):
            parts = _parts(models[player], sources, picks[player][k])
            groups.setdefault(tuple(parts), {})[player] = list(parts.values())
        for kinds, parts_of in groups.items():
            players = list(parts_of)
            rows = [_stacked(part) for part in zip(*parts_of.values(), strict=True)]
            loss = stack.compute(partial(_loss, first, kinds), rows, players).sum()
            loss.backward()  # type: ignore[no-untyped-call]
            total += loss.detach()
            stack.step([models[p]._rate_at(models[p]._taken + k) for p in players], players)
    if not (bool(total.isfinite()) and stack.is_finite()):
        raise LossError("the loss of a player is not finite")
    stack.write()
    for model in models:
        model._taken += steps
        model._stacking.has_played = model._stacking.was_stacked = True
    return [(None,)] * len(models)


def _layouts(models: Sequence[_Model]) -> list[Layout]:
    return [model._stacking.layout_for("training", model._layout) for model in models]


def _parts(model: _Model, sources: Sequence[Source], picks: Sequence[NDArray[np.int64]]) -> dict[_Part, Rows]:
    """Groups the selected rows of the sources by whether they are private, and by their variables."""
    groups: dict[tuple[bool, tuple[str, ...]], list[Rows]] = {}
    for source, pick in zip(sources, picks, strict=True):
        if len(pick):
            rows = model._scaled_tensors(source.batch, pick)
            groups.setdefault((source.own, tuple(rows)), []).append(rows)
    whole = {kind: joined(parts) for kind, parts in groups.items()}
    return {_Part(own, names, length(rows)): rows for (own, names), rows in whole.items()}


def _stacked(groups: Sequence[Rows]) -> Rows:
    """Stacks equally shaped rows from each player into tensors `[players, n, …]`."""
    return {name: torch.stack([rows[name] for rows in groups]) for name in groups[0]}


def _with_network(model: _Model, network: nn.Module) -> _Model:
    other = copy.copy(model)
    other.network = network
    return other


def _loss(
    first: _Model, kinds: Sequence[_Part], network: nn.Module, rows: Sequence[Rows], stream: TorchStream
) -> Tensor:
    """Returns the total loss of one minibatch.

    `rows` holds the minibatch as groups of rows. `kinds` states the size of each group, and whether it is private.
    """
    model = _with_network(first, network)
    minibatch = [
        SourceRows(Source(model.space.empty(), kind.rows / model.batch, kind.own), part, kind.rows, private=False)
        for kind, part in zip(kinds, rows, strict=True)
    ]
    losses = [term for each in model.losses(minibatch, stream) for term in each.sums(model.batch, model.chunk)]
    return torch.stack(losses).sum()


def _generate_stacked(models: Sequence[_Model], requests: _Requests) -> Answers:
    """Samples rows for several models as a single stacked network, and returns the result of each model.

    All models must be asked for the same positive number of rows. Otherwise the result is None for each model.
    """
    first, n = models[0], requests[0][0]
    if n == 0 or any(asked != n for asked, _ in requests):
        return [None] * len(models)
    streams = [torch_stream(rng, first.device) for _, rng in requests]
    stack = Stack(first.network, _layouts(models), streams)
    with torch.no_grad():
        drawn = stack.compute(lambda network, _, stream: _with_network(first, network).draw(n, stream), [])
    answers: Answers = []
    for k, (model, (_, rng)) in enumerate(zip(models, requests, strict=True)):
        own = {name: values[k] for name, values in drawn.items()}
        answers.append((to_batch(model.space, model._row_encoding, own, rng),))
    return answers
