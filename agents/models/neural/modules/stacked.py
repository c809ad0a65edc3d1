"""Trains or samples the small modules of many players as one stacked network.

Each module gets the minibatches and the random numbers that it would get alone, so only the rounding differs. Whether
a module can be stacked is tried on two scratch copies. They must give the same values stacked as alone, keep or
overwrite no tensor, change no attribute, and use neither Python's nor NumPy's global generator.
"""

import warnings
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from typing import Any, NamedTuple

import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor

from .....topology._support.values.mappings import by_key
from ...protocol import note_activity
from ...seeding import global_states, seeded_for, seeded_globals
from ..stacks.stack import Stack
from ..steps import use_threads
from ..tensors import Rows, StackedStreams, as_array
from . import contract
from .own_streams import OwnStreams
from .watched_tensors import WatchedTensors

_FEWEST = 16
"""The number of modules from which they are stacked. Smaller games stay the same to the bit on all engines."""

_MOST = 128
"""The largest number of modules in one stack."""

type _Model = Any
"""A `ModuleModel`, whose module imports this one."""


class Training(NamedTuple):
    """A move of one module: its encoded rows and classes, the rows of each step, `[steps, batch]`, and its seed."""

    x: Tensor
    y: Tensor
    minibatches: Tensor
    seed: int

    @property
    def size(self) -> int:
        """The number of steps."""
        return len(self.minibatches)


class Sampling(NamedTuple):
    """A request for rows: their classes, the same divided among the calls of `sample`, and its seed."""

    classes: NDArray[Any]
    chunks: Sequence[Tensor]
    seed: int

    @property
    def size(self) -> int:
        """The number of rows."""
        return len(self.classes)


def run_stacked(method: str, models: Sequence[_Model], requests: Sequence[tuple[Any, ...]]) -> list[tuple[Any] | None]:
    """Calls `learn`, `generate` or `generate_classes` for models of one kind; see `Batchable.at_once`."""
    if len(models) < _FEWEST or any(model._can_stack.get(method) is False for model in models):
        return [None] * len(models)
    use_threads(models[0]._threads)
    answers: list[tuple[Any] | None] = []
    with seeded_for(models[0]):
        for indices in np.array_split(np.arange(len(models)), -(-len(models) // _MOST)):
            block: list[int] = indices.tolist()
            answers += _run(method, [models[k] for k in block], [requests[k] for k in block], models[0])
    return answers


def _run(method: str, models: Sequence[_Model], requests: Sequence[tuple[Any, ...]], first: _Model) -> list[tuple[Any]]:
    learns = method == "learn"
    jobs = [
        _outcome(model._training_of if learns else model._sampling_of, *request)
        for model, request in zip(models, requests, strict=True)
    ]
    results = list(jobs)  # A model without a job has nothing to do, or has failed.
    sizes = by_key((job.size, k) for k, job in enumerate(jobs) if isinstance(job, Training | Sampling))
    for chosen in sizes.values():
        own_models = [models[k] for k in chosen]
        own_jobs = [jobs[k] for k in chosen]
        stacked = None
        if len(chosen) >= _FEWEST:
            if method not in first._can_stack:
                first._can_stack[method] = _outcome(_agree, first, own_jobs[:2]) is True
            if first._can_stack[method]:
                stacked = _outcome(_train if learns else _sample, own_models, own_jobs)
            for model in own_models:
                model._can_stack[method] = first._can_stack[method]
        if not isinstance(stacked, list):  # Alone, a model reports its own error.
            pairs = zip(own_models, own_jobs, strict=True)
            stacked = [_outcome(model._train if learns else model._sample, job) for model, job in pairs]
        for k, result in zip(chosen, stacked, strict=True):
            results[k] = result
    return [(result,) for result in results]


def _outcome(function: Callable[..., Any], *arguments: Any) -> Any:
    """Returns the result of a call, or the exception that it raises."""
    try:
        return function(*arguments)
    except Exception as error:
        return error


def _train(models: Sequence[_Model], jobs: Sequence[Training]) -> list[None] | None:
    """Takes the steps of all models. If a value is not finite, it returns None and leaves them untrained."""
    for model in models:
        if model._creates is None:
            model._complete(may_create=False)
    first = models[0]
    stack = _stack_of(models, jobs, [model._optimizer for model in models])
    x, y = torch.cat([job.x for job in jobs]), torch.cat([job.y for job in jobs])
    starts = torch.tensor([0, *(len(job.x) for job in jobs[:-1])]).cumsum(0)
    minibatches = torch.stack([job.minibatches for job in jobs], dim=1) + starts[:, None]
    steps = len(minibatches)
    losses = []
    with first._training():
        for k, rows in enumerate(minibatches):
            note_activity()
            loss = stack.compute(partial(_loss, first), [{"x": x[rows], "y": y[rows]}])
            loss.sum().backward()  # type: ignore[no-untyped-call]
            stack.step([one._schedule.rate(k, steps, one._history.steps) for one in models], range(len(models)))
            losses.append(loss.detach())
    by_model = torch.stack(losses, dim=1)
    if not (by_model.isfinite().all() and stack.is_finite()):
        return None
    stack.write()
    for model, own in zip(models, by_model.tolist(), strict=True):
        model._history.add(dict(enumerate(own, model._history.steps + 1)), steps)
    return [None] * len(models)


def _sample(models: Sequence[_Model], jobs: Sequence[Sampling]) -> list[Any]:
    triples = zip(models, _drawn(models, jobs), jobs, strict=True)
    return [_outcome(model._decoded, drawn, job) for model, drawn, job in triples]


def _drawn(models: Sequence[_Model], jobs: Sequence[Sampling]) -> NDArray[Any]:
    """Returns the samples of all models, `[models, n, …]`."""
    first = models[0]
    stack = _stack_of(models, jobs)

    def draw(rows: Sequence[Rows], streams: StackedStreams) -> Tensor:
        note_activity()
        y = rows[0]["y"]
        with OwnStreams(streams):
            return contract.samples(first.network, len(y), first._labels(y), first._rows.shape)

    with torch.no_grad():
        chunks = zip(*(job.chunks for job in jobs), strict=True)
        return torch.cat([stack.compute(draw, [{"y": torch.stack(chunk)}]) for chunk in chunks], dim=1).numpy()


def _loss(model: _Model, rows: Sequence[Rows], streams: StackedStreams) -> Tensor:
    with OwnStreams(streams):
        return contract.mean_loss(model.network, rows[0]["x"], model._labels(rows[0]["y"]))


def _stack_of(models: Sequence[_Model], jobs: Sequence[Training | Sampling], optimizers: Sequence[Any] = ()) -> Stack:
    streams = [torch.Generator().manual_seed(job.seed) for job in jobs]
    return Stack(models[0].network, [model._tensors for model in models], streams, optimizers)


def _agree(model: _Model, jobs: Sequence[Any]) -> bool:
    """Returns whether two new modules of this model give the same values stacked as alone, without side effects."""
    scratch = [model._restarted(seed) for seed in range(2)]
    alone = []
    for one, job in zip(scratch, jobs, strict=True):
        with seeded_globals(job.seed), WatchedTensors(one._tensors.values()) as watched:
            before = global_states()[:2]
            alone.append(_values_alone(one, job))
            uses_globals = global_states()[:2] != before
        if uses_globals or watched.has_side_effects() or one._untrained.changes():
            return False

    with warnings.catch_warnings():
        warnings.filterwarnings("error", "There is a performance drop")  # `vmap` would loop over the modules.
        if isinstance(jobs[0], Sampling):
            together = [_drawn(scratch, jobs)]
        else:
            stack = _stack_of(scratch, jobs)
            rows = {name: torch.stack([getattr(job, name)[job.minibatches[0]] for job in jobs]) for name in "xy"}
            with scratch[0]._training():
                together = _with_gradients(stack.compute(partial(_loss, scratch[0]), [rows]), stack.weights)
    expected = map(np.stack, zip(*alone, strict=True))
    pairs = zip(together, expected, strict=True)
    return all(np.abs(found - one).max() <= 1e-4 * np.abs(one).max() + 1e-7 for found, one in pairs)


def _values_alone(model: _Model, job: Training | Sampling) -> list[NDArray[Any]]:
    """Returns the samples of a job, or the loss and the gradients of its first step."""
    if isinstance(job, Sampling):
        return [np.concatenate([model._draw(chunk) for chunk in job.chunks])]
    rows = job.minibatches[0]
    with model._training():
        loss = contract.mean_loss(model.network, job.x[rows], model._labels(job.y[rows]))
        return _with_gradients(loss, model._tensors.values())


def _with_gradients(loss: Tensor, tensors: Iterable[Tensor]) -> list[NDArray[Any]]:
    gradients = torch.autograd.grad(loss.sum(), [one for one in tensors if one.requires_grad], materialize_grads=True)
    return list(map(as_array, (loss, *gradients)))
