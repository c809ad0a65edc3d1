"""Expresses the calls of several instances of a `TorchModel` as the work of stacks."""

import copy
from collections.abc import Sequence
from functools import partial
from typing import Any, NamedTuple, final

import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor, nn

from ..protocol import Source
from ..sampling import minibatches
from .population.guards import Work, parts_of, run_stacks, with_gradients
from .population.member import Task
from .population.stack import Stack, Values
from .steps import SourceRows
from .tensors import Rows, StackedStreams, TorchStream, as_array, joined, length, to_batch, torch_stream
from .trainer.errors import LossError

FEWEST = 8
"""The smallest number of networks for which stacking is faster than separate calls."""

_MOST = 64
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
    """Calls `learn` or `generate` for models of one kind; see `Batchable.at_once`."""
    answers: Answers = [None] * len(models)
    task: Task = "training" if method == "learn" else "sampling"
    members = [model._member for model in models]
    if len(models) < FEWEST or not all(member.layout_for(task) for member in members):
        return answers
    if task == "sampling" and {n for n, _ in requests} != {requests[0][0] or None}:
        return answers
    for parts in parts_of(members, _MOST):
        calls = [_Calls([models[k] for k in part], [requests[k] for k in part]) for part in parts]
        for part, call, results in zip(parts, calls, run_stacks(task, [one.work(task) for one in calls]), strict=True):
            for k, answer in zip(part, call.answers(task, results), strict=True):
                answers[k] = answer
    return answers


@final
class _Calls:
    """The calls of one stack. They draw from copies of the random generators, until their results are accepted."""

    def __init__(self, models: Sequence[_Model], requests: _Requests) -> None:
        self._models = models
        self._first = models[0]
        self._requests = requests
        self._rngs = [copy.deepcopy(rng) for _, rng in requests]

    def work(self, task: Task) -> Work:
        members = [model._member for model in self._models]
        if task == "training":
            return Work(members, self._train, self._first_step_alone)
        return Work(members, self._sample, self._samples_alone)

    def answers(self, task: Task, results: Any) -> Answers:
        if results is None:
            return [None] * len(self._models)
        for (_, rng), used in zip(self._requests, self._rngs, strict=True):
            rng.bit_generator.state = used.bit_generator.state
        if task == "sampling":
            return [(batch,) for batch in results]
        for model in self._models:
            model._taken += model._next_steps
        return [(None,)] * len(self._models)

    def _train(self, stack: Stack) -> bool:
        """Takes the gradient steps of all models, each on its own minibatches.

        Only tensors of the same shape can be stacked. Each step is therefore taken in groups of players whose
        minibatches have equal numbers of private and received rows over the same variables.
        """
        device = self._first.device
        streams, picks = zip(*map(self._drawn_move, range(len(self._models)), self._rngs, strict=True), strict=True)
        total = torch.zeros((), device=device)
        for k in range(self._first._next_steps):
            groups: dict[tuple[_Part, ...], dict[int, list[Rows]]] = {}
            for player, (sources, _) in enumerate(self._requests):
                parts = _parts(self._models[player], sources, picks[player][k])
                groups.setdefault(tuple(parts), {})[player] = list(parts.values())
            for kinds, rows_of in groups.items():
                players = list(rows_of)
                rows = [_stacked(part) for part in zip(*rows_of.values(), strict=True)]
                rates = [self._models[p]._rate_at(self._models[p]._taken + k) for p in players]
                total += stack.descend(
                    partial(self._stacked_loss, kinds, [streams[p] for p in players]),
                    rows,
                    torch.arange(len(players), device=device),
                    rates=torch.tensor(rates, dtype=torch.float64, device=device),
                    chosen=players,
                ).sum()
        if not total.isfinite():
            raise LossError("the loss of a player is not finite")
        return True

    def _drawn_move(self, player: int, rng: np.random.Generator) -> tuple[torch.Generator, list[Any]]:
        """Returns the random stream and the minibatches that `learn` would draw."""
        model = self._models[player]
        sources, _ = self._requests[player]
        model._row_encoding.fit(sources)
        return torch_stream(rng, model.device), list(minibatches(sources, model.batch, model._next_steps, rng))

    def _stacked_loss(
        self,
        kinds: Sequence[_Part],
        streams: Sequence[torch.Generator],
        network: nn.Module,
        rows: Sequence[Rows],
        player: Tensor,
    ) -> Tensor:
        model = _with_network(self._first, network)
        minibatch = [
            SourceRows(Source(model.space.empty(), kind.rows / model.batch, kind.own), part, kind.rows, private=False)
            for kind, part in zip(kinds, rows, strict=True)
        ]
        return _total_loss(model, minibatch, StackedStreams(streams, player))

    def _first_step_alone(self, player: int, network: nn.Module) -> Values:
        model = _with_network(self._models[player], network)
        sources, rng = self._requests[player]
        stream, picks = self._drawn_move(player, copy.deepcopy(rng))
        with model._trainer.training(None):
            return with_gradients(_total_loss(model, model._minibatch(sources, picks[0]), stream), network)

    def _sample(self, stack: Stack) -> list[Any]:
        first = self._first
        streams = [torch_stream(rng, first.device) for rng in self._rngs]

        def draw(network: nn.Module, player: Tensor) -> list[Tensor]:
            return self._drawn_rows(first, network, StackedStreams(streams, player))

        drawn = stack.sample(draw, torch.arange(len(streams), device=first.device))
        batches = []
        for k, (model, rng) in enumerate(zip(self._models, self._rngs, strict=True)):
            own = {name: values[k] for name, values in zip(first.space.names, drawn, strict=True)}
            batches.append(to_batch(model.space, model._row_encoding, own, rng))
        return batches

    @torch.no_grad()
    def _samples_alone(self, player: int, network: nn.Module) -> Values:
        model = self._models[player]
        stream = torch_stream(copy.deepcopy(self._requests[player][1]), model.device)
        return [as_array(one) for one in self._drawn_rows(model, network, stream)]

    def _drawn_rows(self, model: _Model, network: nn.Module, stream: TorchStream) -> list[Tensor]:
        rows = _with_network(model, network).draw(self._requests[0][0], stream)
        return [rows[name] for name in model.space.names]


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


def _total_loss(model: _Model, minibatch: Sequence[SourceRows], stream: TorchStream) -> Tensor:
    losses = [term for each in model.losses(minibatch, stream) for term in each.sums(model.batch, model.chunk)]
    return torch.stack(losses).sum()
