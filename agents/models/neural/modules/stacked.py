"""Trains or samples the small modules of many players as one stacked network.

Nothing of one player reaches another, and each module gets the minibatches and the random numbers that it would get
alone. Three guards ensure that only the rounding differs:

1. All modules hold only tensors, which the stack substitutes, and plain values, which are equal; see `layout_of`.
2. Their code keeps no state, catches no error of `vmap`, and uses no global generator that the stack cannot substitute.
3. In every stack, one player in turn is also computed alone. Its first samples, or the loss and the gradients of its
   first step, must agree with those of the stack.

If a guard fails, the results of the stack are discarded, and each module is computed alone.
"""

import warnings
import weakref
from collections.abc import Iterator, Sequence
from contextlib import nullcontext
from typing import Any, NamedTuple

import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor, nn

from .....topology._support.values.mappings import by_key
from ...protocol import note_activity
from ...seeding import global_states
from ..stacks.layout import Layout, UnstackableError, structure_of, with_tensors
from ..stacks.stack import Stack
from ..stacks.status import Task
from ..tensors import Rows, StackedStreams, as_array
from ..trainer.adam import Adam
from .instance import FEWEST_STACKED, Instance
from .jobs import Sampling, Training
from .own_streams import OwnStreams
from .watched_tensors import WatchedTensors

_MOST = 128
"""The largest number of modules in one stack."""

_ROUNDING, _ROUNDING_OF_ZEROS = 1e-4, 1e-6
"""The allowed difference, relative to the largest value of a tensor, and to that of all compared tensors."""

type _Values = list[NDArray[Any] | None]
"""Samples, or a loss followed by the gradient of each trainable parameter, which is None if it is unused."""


class _Member(NamedTuple):
    """A module in a stack, with its `Training` or `Sampling`."""

    instance: Instance
    job: Any
    layout: Layout


class _DisagreementError(UnstackableError):
    """A player's values in a stack differ from those alone. Rounding causes this on rare occasions, as at a kink."""


def possible_stacks(task: Task, instances: Sequence[Instance]) -> Iterator[list[int]]:
    """Yields the indices of the modules that may form each stack."""
    if len(instances) < FEWEST_STACKED:
        return
    layouts = [one.stacking.layout_for(task, one.layout) for one in instances]
    for alike in by_key((layout.key, k) for k, layout in enumerate(layouts) if layout is not None).values():
        if len(alike) >= FEWEST_STACKED:
            yield from (block.tolist() for block in np.array_split(alike, -(-len(alike) // _MOST)))


def run_stacked(task: Task, instances: Sequence[Instance], jobs: Sequence[object]) -> list[Any]:
    """Returns what `Instance.train` or `Instance.sample` would, or None for a module that must be computed alone.

    The modules are those of one of the `possible_stacks`. A job that is no `Training` or `Sampling` is skipped.
    """
    results: list[Any] = [None] * len(jobs)
    sizes = by_key((job.size, k) for k, job in enumerate(jobs) if isinstance(job, Training | Sampling) and job.size)
    for chosen in sizes.values():
        if len(chosen) < FEWEST_STACKED:
            continue
        layouts: list[Any] = [instances[k].stacking.layout_for(task, instances[k].layout) for k in chosen]
        members = [_Member(instances[k], jobs[k], layout) for k, layout in zip(chosen, layouts, strict=True)]
        for k, result in zip(chosen, _guarded(task, members), strict=False):
            results[k] = result
    return results


def _guarded(task: Task, members: Sequence[_Member]) -> Sequence[Any]:
    """Returns the results of a stack, or none if its members must be computed alone. It records the reason."""
    statuses = [member.instance.stacking for member in members]
    checks = [status.checks[task] for status in statuses]
    witness = checks.index(min(checks))
    statuses[witness].checks[task] += 1
    try:
        with members[0].instance.trainer.running(0, trains=task == "training"), warnings.catch_warnings():
            warnings.filterwarnings("error", "There is a performance drop")  # `vmap` would loop over the modules.
            if not any(checks):
                _rehearse(members[witness])
            results = _train(members, witness) if task == "training" else _sample(members, witness)
    except Exception as error:  # The user's code can raise anything under `vmap`.
        may_be_rounding = isinstance(error, _DisagreementError) and not any(one.has_disagreed[task] for one in statuses)
        for status in statuses:
            status.has_disagreed[task] = True
            if not may_be_rounding:
                status.exclude(task, error)
        return ()
    for status in statuses:
        status.has_disagreed[task] = False
        status.was_stacked |= task == "training" and bool(results)
    return results


def _train(members: Sequence[_Member], witness: int) -> Sequence[Any]:
    """Takes the steps of all modules. If a value is not finite, it returns no losses and leaves them untrained."""
    instances, jobs, _ = zip(*members, strict=True)
    first = members[0].instance
    starts = np.cumsum([0, *(len(job.x) for job in jobs[:-1])])
    x = first.tensor(np.concatenate([job.x for job in jobs]))
    y = first.tensor(np.concatenate([job.y for job in jobs]))
    minibatches = first.tensor(np.stack([job.minibatches for job in jobs], axis=1) + starts[:, None])

    def loss_of(network: nn.Module, rows: Sequence[Rows], streams: StackedStreams) -> Tensor:
        with OwnStreams(streams):
            return first.loss(network, rows[0]["x"], rows[0]["y"])

    random_states = global_states()
    with first.trainer.mode.training():
        stack = _stack_of(members, [one.trainer.adam for one in instances])
    losses = []
    for k, rows in enumerate(minibatches):
        note_activity()
        with torch.enable_grad():
            loss = stack.compute(loss_of, [{"x": x[rows], "y": y[rows]}])
            loss.sum().backward()  # type: ignore[no-untyped-call]
        if k == 0:
            _require_no_effects(stack, random_states)
            _compare([loss, *(one.grad for one in stack.weights if one.requires_grad)], members, witness)
        stack.step([job.rates[k] for job in jobs], range(len(jobs)))
        losses.append(loss.detach())
    by_player = torch.stack(losses, dim=1)
    if not (by_player.isfinite().all() and stack.is_finite()):
        return ()
    _require_no_effects(stack, random_states)
    stack.write()
    for instance in instances:
        instance.complete(may_create=False)
    return [dict(enumerate(own, job.taken + 1)) for job, own in zip(jobs, by_player.tolist(), strict=True)]


def _sample(members: Sequence[_Member], witness: int) -> Sequence[Any]:
    first = members[0].instance

    def draw(network: nn.Module, rows: Sequence[Rows], streams: StackedStreams) -> Tensor:
        with OwnStreams(streams):
            return first.draw(network, rows[0]["y"])

    random_states = global_states()
    stack = _stack_of(members)
    with torch.no_grad():
        chunks = zip(*(member.job.chunks() for member in members), strict=True)
        parts = [stack.compute(draw, [{"y": first.tensor(np.stack(chunk))}]) for chunk in chunks]
    _require_no_effects(stack, random_states)
    _compare(parts[:1], members, witness)
    return list(as_array(torch.cat(parts, dim=1)))


def _stack_of(members: Sequence[_Member], optimizers: Sequence[Adam] = ()) -> Stack:
    first = members[0].instance
    streams = [torch.Generator(first.device).manual_seed(member.job.seed) for member in members]
    return Stack(first.network, [member.layout for member in members], streams, optimizers)


def _require_no_effects(stack: Stack, random_states: object) -> None:
    stack.require_constants()
    if global_states() != random_states:
        raise UnstackableError("their code uses the global generator of Python or NumPy, or seeds that of torch")


def _rehearse(member: _Member) -> None:
    """Runs a copy of a module alone, to find the effects that must not happen under `vmap` even once."""
    with WatchedTensors() as watched:
        keeps_state = _keeps_state(member)
    if watched.uses_autocast:
        raise UnstackableError("they use autocast")
    if watched.keeps_tensors():
        raise UnstackableError("their code keeps tensors outside the module")
    if keeps_state:
        raise UnstackableError("their code keeps state between calls")


def _keeps_state(member: _Member) -> bool:
    """Returns whether a second call of a copy gives other values, or a weak table has an entry for that copy."""
    own = member.layout.tensors
    copies = [one.detach().clone().requires_grad_(one.requires_grad) for one in own]
    with member.instance.trainer.mode.training() if isinstance(member.job, Training) else nullcontext():
        network = with_tensors(member.instance.network, own, copies)
    first, second = (_values_alone(member, network) for _ in range(2))
    is_finite = all(np.isfinite(one).all() for one in first if one is not None)
    return (is_finite and not _agree(first, second)) or any(map(weakref.getweakrefcount, network.modules()))


def _compare(stacked: Sequence[Tensor | None], members: Sequence[_Member], witness: int) -> None:
    """Raises an error unless the witness has the values of the stack, `[players, …]`, when it is computed alone."""
    member = members[witness]
    expected = _values_alone(member, member.instance.network)
    if member.instance.layout().key != member.layout.key:
        raise UnstackableError("their code changes an attribute")
    found = [None if one is None else as_array(one[witness]) for one in stacked]
    if not (_agree(found[:1], expected[:1]) and _agree(found[1:], expected[1:])):
        raise _DisagreementError("a player's values in a stack differed from those alone")


def _agree(found: _Values, expected: _Values) -> bool:
    sizes = [0.0 if one is None else float(np.abs(one, dtype=float).max(initial=0)) for one in expected]
    if not np.isfinite(sizes).all():
        return False
    for one, other, size in zip(found, expected, sizes, strict=True):
        if one is None or other is None:
            is_equal = one is other
        else:
            is_equal = np.allclose(one, other, rtol=0, atol=_ROUNDING * size + _ROUNDING_OF_ZEROS * max(sizes))
        if not is_equal:
            return False
    return True


def _values_alone(member: _Member, network: nn.Module) -> _Values:
    """Returns the first samples of a job, or the loss and the gradients of its first step."""
    instance, job, _ = member
    if isinstance(job, Sampling):
        with instance.trainer.running(job.seed), torch.no_grad():
            return [as_array(instance.draw(network, instance.tensor(job.chunks()[0]).clone()))]
    rows = job.minibatches[0]
    with instance.trainer.training(job.seed):
        loss = instance.loss(network, instance.tensor(job.x[rows]).clone(), instance.tensor(job.y[rows]).clone())
        parameters = [one for one in structure_of(network)[1] if one.requires_grad]
        gradients = torch.autograd.grad(loss, parameters, allow_unused=True)
    return [None if one is None else as_array(one) for one in (loss, *gradients)]
