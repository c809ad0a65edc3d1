"""Expresses the calls of many small modules as the work of stacks."""

from collections.abc import Iterator, Sequence
from functools import partial
from typing import Any

import numpy as np
import torch
from torch import Tensor, nn

from .....games import Batch
from .....topology._support.values.mappings import by_key
from ..population.guards import Work, parts_of, run_stacks
from ..population.member import Task
from ..population.stack import Stack, Values
from ..tensors import as_array
from ..trainer.errors import LossError, outcome
from .instance import FEWEST_STACKED, Instance
from .jobs import Sampling, Training, decoded, trainings
from .learner import Learner
from .randomness.draws import Draws

_VALUES_PER_STACK = 2**21
"""The number of weights and of values in the rows of one call up to which modules share a stack."""

_VALUES_ON_GPU = 2**25
"""The same on a GPU, where the weights, Adam's state and the temporary tensors of a stack then take about 1 GB."""


def run_in_stacks(
    task: Task, learners: Sequence[Learner], requests: Sequence[tuple[Any, ...]]
) -> list[tuple[Any] | None]:
    """Trains or samples the modules of which 16 or more are alike; see `Batchable.at_once`."""
    answers: list[tuple[Any] | None] = [None] * len(learners)
    if len(learners) < FEWEST_STACKED:
        return answers
    instances = [learner.placed.instance for learner in learners]
    orders = [_order_of(task, learner, *request) for learner, request in zip(learners, requests, strict=True)]
    for (_, size), alike in _alike(task, instances, orders).items():
        if len(alike) < FEWEST_STACKED:
            continue
        for parts in parts_of([instances[k].member for k in alike], _widest(task, instances[alike[0]], size)):
            stacks = [[alike[k] for k in part] for part in parts]
            for k, answer in _run_at_once(task, stacks, learners, orders):
                answers[k] = (answer,)
    return answers


def _run_at_once(
    task: Task, stacks: Sequence[list[int]], learners: Sequence[Learner], orders: Sequence[tuple[int, Any]]
) -> Iterator[tuple[int, Any]]:
    """Computes the stacks with these indices, and yields the index and the result or the error of each call."""
    prepared = []
    for stack in stacks:
        own = [learners[k] for k in stack]
        jobs = outcome(partial(_jobs_of, task, own, [orders[k] for k in stack]))
        if not isinstance(jobs, Exception):  # Otherwise separate calls raise it again, with the name of its player.
            prepared.append((stack, own, jobs))
    works = [_work(task, [learner.placed.instance for learner in own], jobs) for _, own, jobs in prepared]
    finish = _finish_training if task == "training" else _finish_sampling
    for (stack, own, jobs), results in zip(prepared, run_stacks(task, works), strict=True):
        yield from zip(stack, finish(own, jobs, results), strict=True)


def _order_of(task: Task, learner: Learner, what: Any, rng: np.random.Generator) -> tuple[int, Any]:
    """Returns the number of steps or rows of a call, which is 0 if it is not stacked, and what its job is made from."""
    if task == "training":
        order = learner.order(what, rng)
        return (0 if order is None else order.size), order
    if isinstance(what, Batch):
        return len(what), (what, rng)
    return (0 if learner.jobs.shares is None else what), (what, rng)


def _alike(task: Task, instances: Sequence[Instance], orders: Sequence[tuple[int, Any]]) -> dict[Any, list[int]]:
    """Groups the indices of the calls by the key of their layout and by their size."""
    layouts = [instance.member.layout_for(task) for instance in instances]
    calls = enumerate(zip(layouts, orders, strict=True))
    return by_key(((layout.key, size), k) for k, (layout, (size, _)) in calls if layout is not None and size)


def _widest(task: Task, instance: Instance, size: int) -> int:
    rows = instance.design.batch if task == "training" else size
    values = sum(map(Tensor.numel, instance.member.layout.tensors)) + rows * int(np.prod(instance.design.shape))
    most = _VALUES_PER_STACK if instance.device.type == "cpu" else _VALUES_ON_GPU
    return max(most // values, FEWEST_STACKED)


def _jobs_of(task: Task, learners: Sequence[Learner], orders: Sequence[tuple[int, Any]]) -> list[Any]:
    if task == "training":
        return trainings([order for _, order in orders])
    return [learner.jobs.sampling(*request) for learner, (_, request) in zip(learners, orders, strict=True)]


def _work(task: Task, instances: Sequence[Instance], jobs: Sequence[Any]) -> Work:
    stacked = partial(_train if task == "training" else _sample, instances[0], jobs)

    def first_values(k: int, network: nn.Module, *, is_alone: bool = True) -> Values:
        return instances[k].first_values(jobs[k], network, is_alone=is_alone)

    members = [instance.member for instance in instances]
    return Work(members, stacked, first_values, partial(first_values, is_alone=False))


def _train(first: Instance, jobs: Sequence[Training], stack: Stack) -> list[list[float]]:
    """Takes the steps of all modules, and returns the losses of each."""
    starts = np.cumsum([0, *(len(job.x) for job in jobs[:-1])])
    x = first.tensor(np.concatenate([job.x for job in jobs]))
    y = first.tensor(np.concatenate([job.y for job in jobs]))
    minibatches = first.tensor(np.array([job.minibatches for job in jobs]) + starts[:, None, None])
    rates = torch.from_numpy(np.array([job.rates for job in jobs])).to(first.device)
    streams = _Streams(first, jobs)
    losses = []
    for rows, step_rates in zip(minibatches.unbind(1), rates.unbind(1), strict=True):
        minibatch = [values.index_select(0, rows.flatten()).view(*rows.shape, *values.shape[1:]) for values in (x, y)]
        losses.append(stack.descend(streams.loss, streams.seeds, *minibatch, rates=step_rates))
    by_player = torch.stack(losses, dim=1)
    if not by_player.isfinite().all():
        raise LossError("the loss of a player is not finite")
    return by_player.tolist()


def _sample(first: Instance, jobs: Sequence[Sampling], stack: Stack) -> Any:
    """Returns the samples of all modules, `[players, n, *shape]`."""
    streams = _Streams(first, jobs)
    chunks = zip(*(job.chunks(first.most_sampled) for job in jobs), strict=True)
    parts = [stack.sample(streams.samples, streams.seeds, first.tensor(np.array(chunk)))[0] for chunk in chunks]
    drawn = np.concatenate(list(map(as_array, parts)), axis=1)
    if not np.isfinite(drawn).all():
        raise LossError("the samples of a player are not finite")
    return drawn


class _Streams:
    """Calls a module under `vmap` with the random streams of all players, which continue from call to call."""

    def __init__(self, instance: Instance, jobs: Sequence[Training | Sampling]) -> None:
        self._instance = instance
        self._position = 0
        self.seeds = instance.tensor(np.array([job.seed for job in jobs]))

    def loss(self, network: nn.Module, seed: Tensor, x: Tensor, y: Tensor) -> Tensor:
        with Draws(seed, is_alone=False, position=self._position) as draws:
            loss = self._instance.loss(network, x, y)
        self._position = draws.position
        return loss

    def samples(self, network: nn.Module, seed: Tensor, y: Tensor) -> list[Tensor]:
        with Draws(seed, is_alone=False, position=self._position) as draws:
            samples = self._instance.draw(network, y)
        self._position = draws.position
        return [samples]


def _finish_training(learners: Sequence[Learner], jobs: Sequence[Training], losses: Any) -> list[Any]:
    """Records the losses of a stack, or trains each module alone if there are none. Returns the errors, or None."""
    if losses is None:
        return [outcome(partial(learner.train, job)) for learner, job in zip(learners, jobs, strict=True)]
    for learner, job, own in zip(learners, jobs, losses, strict=True):
        learner.placed.instance.complete(may_create=False)
        learner.record(job, dict(enumerate(own, job.taken + 1)))
    return [None] * len(learners)


def _finish_sampling(learners: Sequence[Learner], jobs: Sequence[Sampling], drawn: Any) -> list[Any]:
    """Returns the rows of each module, or its error. They are sampled alone unless the stack has drawn valid ones."""
    if drawn is not None:
        batches = outcome(partial(decoded, [learner.jobs for learner in learners], jobs, drawn))
        if not isinstance(batches, Exception):
            return batches
    return [outcome(partial(learner.sample, job)) for learner, job in zip(learners, jobs, strict=True)]
