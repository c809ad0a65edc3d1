"""Trains or samples the small modules of many players as one stacked network.

Nothing of one player reaches another, and each module gets the minibatches and the random numbers that it would get
alone. Three guards ensure that only the rounding differs:

1. All modules hold only tensors, which the stack substitutes, and plain values, which are equal; see `layout_of`.
2. Their code changes no attribute and no tensor, and uses no global generator that the stack cannot substitute.
3. In every stack, one player in turn is also computed alone. Its samples, or the loss and the gradients of its first
   step, must agree with those of the stack.

If a guard fails, the results of the stack are discarded, and each module is computed alone.
"""

import warnings
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any, NamedTuple

import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor, nn

from .....topology._support.values.mappings import by_key
from ...protocol import note_activity
from ...seeding import global_states, seeded_for
from ..stacks.layout import Layout, UnstackableError, structure_of, with_tensors
from ..stacks.stack import Stack
from ..stacks.status import Task
from ..tensors import Rows, StackedStreams, as_array
from . import contract
from .own_streams import OwnStreams
from .watched_tensors import WatchedTensors

FEWEST = 16
"""The number of modules from which they are stacked. Smaller games stay the same to the bit on all engines."""

_MOST = 128
"""The largest number of modules in one stack."""

_ROUNDING, _ROUNDING_OF_ZEROS = 1e-4, 1e-6
"""The allowed difference, relative to the largest value of a tensor, and to that of all compared tensors."""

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


class _Member(NamedTuple):
    """A model in a stack, with its job and its layout."""

    model: _Model
    job: Any
    layout: Layout


class _DisagreementError(UnstackableError):
    """A player's values in a stack differ from those alone. Rounding causes this on rare occasions, as at a kink."""


def run_stacked(method: str, models: Sequence[_Model], requests: Sequence[tuple[Any, ...]]) -> list[tuple[Any] | None]:
    """Calls `learn`, `generate` or `generate_classes` for models of one kind; see `Batchable.at_once`."""
    answers: list[tuple[Any] | None] = [None] * len(models)
    if len(models) < FEWEST:
        return answers
    task: Task = "training" if method == "learn" else "sampling"
    layouts = {k: model._stacking.layout_for(task) for k, model in enumerate(models)}
    for alike in by_key((layout.key, k) for k, layout in layouts.items() if layout is not None).values():
        if len(alike) < FEWEST:
            continue
        for block in np.array_split(alike, -(-len(alike) // _MOST)):
            with seeded_for(models[0]):
                results = _run(task, [models[k] for k in block], [requests[k] for k in block])
            for k, result in zip(block, results, strict=True):
                answers[k] = (result,)
    return answers


def _run(task: Task, models: Sequence[_Model], requests: Sequence[tuple[Any, ...]]) -> list[Any]:
    learns = task == "training"
    jobs = [
        _outcome(model._training_of if learns else model._sampling_of, *request)
        for model, request in zip(models, requests, strict=True)
    ]
    results = list(jobs)  # A model without a job has nothing to do, or has failed.
    sizes = by_key((job.size, k) for k, job in enumerate(jobs) if isinstance(job, Training | Sampling))
    for size, chosen in sizes.items():
        members = [_Member(models[k], jobs[k], models[k]._stacking.layout_for(task)) for k in chosen]
        stacked = _guarded(task, members) if size and len(members) >= FEWEST else None
        if stacked is None:  # Alone, a model reports its own error.
            stacked = [_outcome(model._train if learns else model._sample, job) for model, job, _ in members]
        for k, result in zip(chosen, stacked, strict=True):
            results[k] = result
    return results


def _outcome(function: Callable[..., Any], *arguments: Any) -> Any:
    """Returns the result of a call, or the exception that it raises."""
    try:
        return function(*arguments)
    except Exception as error:
        return error


def _guarded(task: Task, members: Sequence[_Member]) -> list[Any] | None:
    """Returns the results of a stack, or None if its members must be computed alone. It records the reason."""
    statuses = [member.model._stacking for member in members]
    checks = [status.checks[task] for status in statuses]
    witness = checks.index(min(checks))
    statuses[witness].checks[task] += 1
    try:
        with members[0].model._running(0), warnings.catch_warnings():
            warnings.filterwarnings("error", "There is a performance drop")  # `vmap` would loop over the modules.
            if not any(checks):
                _rehearse(members[witness])
            results = _train(members, witness) if task == "training" else _sample(members, witness)
    except Exception as error:  # The user's code can raise anything under `vmap`.
        is_rounding = isinstance(error, _DisagreementError) and not any(one.has_disagreed[task] for one in statuses)
        for status in statuses:
            status.has_disagreed[task] = True
            if not is_rounding:
                status.exclude(task, error)
        return None
    for status in statuses:
        status.has_disagreed[task] = False
        status.was_stacked |= results is not None
    return results


def _train(members: Sequence[_Member], witness: int) -> list[None] | None:
    """Takes the steps of all models. If a value is not finite, it returns None and leaves them untrained."""
    models, jobs, _ = zip(*members, strict=True)
    for model in models:
        if model._creates is None:
            model._complete(may_create=False)
    first = models[0]
    x = torch.cat([job.x for job in jobs])
    y = torch.cat([job.y for job in jobs])
    starts = torch.tensor([0, *(len(job.x) for job in jobs[:-1])]).cumsum(0)
    minibatches = torch.stack([job.minibatches for job in jobs], dim=1) + starts[:, None]
    steps = len(minibatches)

    def loss_of(network: nn.Module, rows: Sequence[Rows], streams: StackedStreams) -> Tensor:
        with OwnStreams(streams):
            return contract.mean_loss(network, rows[0]["x"], first._labels(rows[0]["y"]))

    losses = []
    random_states = global_states()
    with first._training():
        stack = _stack_of(members, [model._optimizer for model in models])
    with torch.enable_grad():
        for k, rows in enumerate(minibatches):
            note_activity()
            loss = stack.compute(loss_of, [{"x": x[rows], "y": y[rows]}])
            loss.sum().backward()  # type: ignore[no-untyped-call]
            if k == 0:
                _require_no_effects(stack, random_states)
                gradients = [one.grad for one in stack.weights if one.requires_grad]
                _compare([loss.detach(), *gradients], members, witness)
            stack.step([one._schedule.rate(k, steps, one._history.steps) for one in models], range(len(models)))
            losses.append(loss.detach())
    by_model = torch.stack(losses, dim=1)
    if not (by_model.isfinite().all() and stack.is_finite()):
        return None
    _require_no_effects(stack, random_states)
    stack.write()
    for model, own in zip(models, by_model.tolist(), strict=True):
        model._history.add(dict(enumerate(own, model._history.steps + 1)), steps)
    return [None] * len(models)


def _sample(members: Sequence[_Member], witness: int) -> list[Any]:
    first = members[0].model

    def draw(network: nn.Module, rows: Sequence[Rows], streams: StackedStreams) -> Tensor:
        note_activity()
        y = rows[0]["y"]
        with OwnStreams(streams):
            return contract.samples(network, len(y), first._labels(y), first._rows.shape)

    random_states = global_states()
    stack = _stack_of(members)
    with torch.no_grad():
        chunks = zip(*(member.job.chunks for member in members), strict=True)
        parts = [stack.compute(draw, [{"y": torch.stack(chunk)}]) for chunk in chunks]
    _require_no_effects(stack, random_states)
    _compare(parts[:1], members, witness)
    drawn = as_array(torch.cat(parts, dim=1))
    return [_outcome(model._decoded, own, job) for (model, job, _), own in zip(members, drawn, strict=True)]


def _stack_of(members: Sequence[_Member], optimizers: Sequence[Any] = ()) -> Stack:
    streams = [torch.Generator().manual_seed(member.job.seed) for member in members]
    return Stack(members[0].model.network, [member.layout for member in members], streams, optimizers)


def _require_no_effects(stack: Stack, random_states: object) -> None:
    stack.require_constants()
    if global_states() != random_states:
        raise UnstackableError("its code uses the global generator of Python or NumPy, or seeds that of torch")


def _rehearse(member: _Member) -> None:
    """Runs a copy of a module alone, to find the effects that must not happen under `vmap` even once."""
    model, job, layout = member
    tensors = [one.detach().clone().requires_grad_(one.requires_grad) for one in layout.tensors]
    with WatchedTensors() as watched:
        _values_alone(member, partial(with_tensors, model.network, layout.tensors, tensors))
    if watched.uses_autocast:
        raise UnstackableError("it uses autocast")
    if watched.keeps_tensors():
        raise UnstackableError("its code keeps tensors outside the module")


def _compare(stacked: Sequence[Tensor | None], members: Sequence[_Member], witness: int) -> None:
    """Raises an error unless the witness has the values of the stack, `[players, …]`, when it is computed alone."""
    member = members[witness]
    expected = _values_alone(member, lambda: member.model.network)
    if member.model._layout().key != member.layout.key:
        raise UnstackableError("its code changes its attributes")
    if not all(np.isfinite(one).all() for one in expected if one is not None):
        raise _DisagreementError("its values are not finite")
    found = [None if one is None else as_array(one[witness]) for one in stacked]
    if not (_agree(found[:1], expected[:1]) and _agree(found[1:], expected[1:])):
        raise _DisagreementError("a player's values in a stack differed from those alone")


def _agree(found: Sequence[NDArray[Any] | None], expected: Sequence[NDArray[Any] | None]) -> bool:
    sizes = [0.0 if one is None else float(np.abs(one, dtype=float).max(initial=0)) for one in expected]
    for one, other, size in zip(found, expected, sizes, strict=True):
        if one is None or other is None:
            is_equal = one is other
        else:
            is_equal = np.allclose(one, other, rtol=0, atol=_ROUNDING * size + _ROUNDING_OF_ZEROS * max(sizes))
        if not is_equal:
            return False
    return True


def _values_alone(member: _Member, get_network: Callable[[], nn.Module]) -> list[NDArray[Any] | None]:
    """Returns the first samples of a job, or the loss and the gradients of its first step."""
    model, job, _ = member
    with model._running(job.seed):
        if isinstance(job, Sampling):
            y = job.chunks[0].clone()
            with torch.no_grad():
                return [as_array(contract.samples(get_network(), len(y), model._labels(y), model._rows.shape))]
        rows = job.minibatches[0]
        with model._training():
            network = get_network()
            loss = contract.mean_loss(network, job.x[rows], model._labels(job.y[rows]))
        parameters = [one for one in structure_of(network)[1] if one.requires_grad]
        gradients = torch.autograd.grad(loss, parameters, allow_unused=True)
        return [None if one is None else as_array(one) for one in (loss, *gradients)]
