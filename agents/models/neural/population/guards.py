"""Computes the members of a population in stacks, and ensures that only the rounding differs from separate calls.

Nothing of one player reaches another, and each network gets the minibatches and the random numbers that it would get
alone. There are three guards:

1. All networks hold only tensors, which the stack substitutes, and plain values, which are equal; see `layout_of`.
2. Their code keeps no state, catches no error of `vmap`, and uses no global generator that the stack cannot substitute.
3. In every stack, one player in turn is also computed alone. Its first samples, or the loss and the gradients of its
   first step, must agree with those of the stack.

If a guard fails, the results of the stack are discarded, and each network is computed alone.
"""

import warnings
import weakref
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext
from functools import partial
from typing import Any, NamedTuple

import numpy as np
import torch
from torch import Tensor, nn

from .....topology._support.values.blocks import blocks_of
from ...seeding import global_states
from ..tensors import as_array
from ..trainer.errors import LossError
from ..trainer.kernels import exact_convolutions, parallel_calls
from .layout import UnstackableError, structure_of, with_tensors
from .member import Member, Task
from .stack import Stack, Values
from .tables import Population
from .watched_tensors import WatchedTensors

_ROUNDING, _ROUNDING_OF_ZEROS = 1e-4, 1e-6
"""The allowed difference, relative to the largest value of a tensor, and to that of all compared tensors."""

type FirstValues = Callable[[nn.Module], Values]
"""A function that returns the first samples of a network, or the loss and the gradients of its first step."""


class Work(NamedTuple):
    """What one stack computes.

    Arguments:
        members: its networks.
        stacked: a function that computes all results in a stack. It raises `LossError` if a loss is not finite.
        alone: a function that returns the first values of the k-th member, given its network or a copy of that.
        rehearsed: the same with the restrictions of a stack, if it has any that show without `vmap`.
    """

    members: Sequence[Member]
    stacked: Callable[[Stack], Any]
    alone: Callable[[int, nn.Module], Values]
    rehearsed: Callable[[int, nn.Module], Values] | None = None


class _DisagreementError(UnstackableError):
    """A player's values in a stack differ from those alone. Rounding causes this on rare occasions, as at a kink."""


def parts_of(members: Sequence[Member], most: int) -> Iterator[Sequence[list[int]]]:
    """Divides networks of one layout into stacks of at most `most`, and yields the indices of those that run at once.

    The stacks do not depend on the number of cores, because their width may change the rounding.
    """
    parts = [part.tolist() for part in np.array_split(np.arange(len(members)), -(-len(members) // most))]
    if len(parts) > 1:
        Population.of(members)
    yield from blocks_of(parts, parallel_calls(members[0].trainer.placement.device))


def run_stacks(task: Task, works: Sequence[Work]) -> list[Any]:
    """Returns the results of each stack, or None if its members must be computed alone, and records the reason.

    Each stack has a thread, because threads that share an operation wait for the slowest.
    """
    if not works:
        return []
    trainer = works[0].members[0].trainer
    with trainer.running(0, trains=task == "training"), exact_convolutions(), warnings.catch_warnings():
        warnings.filterwarnings("error", "There is a performance drop")  # `vmap` would loop over the networks.
        Population.of([member for work in works for member in work.members])
        runs = [_Run(task, work) for work in works]
        random_states = global_states()
        _compute(runs)
        has_used_generators = global_states() != random_states
        return [run.accepted(has_used_generators=has_used_generators) for run in runs]


def rehearse(task: Task, member: Member, first: FirstValues, again: FirstValues) -> None:
    """Calls two functions that must agree on a copy of a network, to find effects that must not happen even once.

    Raises:
        UnstackableError: its code has such an effect.
    """
    with WatchedTensors() as watched:
        keeps_state = _keeps_state(task, member, first, again)
    if watched.uses_autocast:
        raise UnstackableError("they use autocast")
    if watched.keeps_tensors():
        raise UnstackableError("their code keeps tensors outside the module")
    if keeps_state:
        raise UnstackableError("their code keeps state between calls, or restores the global generator")


def with_gradients(loss: Tensor, network: nn.Module) -> Values:
    """Returns a loss, and its gradients in the order of the network's layout."""
    parameters = [one for one in structure_of(network)[1] if one.requires_grad]
    gradients = torch.autograd.grad(loss, parameters, allow_unused=True)
    return [None if one is None else as_array(one) for one in (loss, *gradients)]


class _Run:
    """One stack on its way through the guards. Only `compute` may run beside other stacks."""

    def __init__(self, task: Task, work: Work) -> None:
        self._task = task
        self._work = work
        checks = [member.checks[task] for member in work.members]
        # A fault of `vmap` often spares the first or the last player, so the turn begins in the middle.
        due = np.flatnonzero(np.equal(checks, min(checks)))
        self._witness = int(due[len(due) // 2])
        witness = work.members[self._witness]
        witness.checks[task] += 1
        self._error: Exception | None = None
        self._results: Any = None
        try:
            if not any(checks):
                again = work.rehearsed or work.alone
                rehearse(task, witness, partial(work.alone, self._witness), partial(again, self._witness))
            self._stack = Stack(witness.population(), work.members, trains=task == "training", witness=self._witness)
        except Exception as error:  # The user's code can raise anything.
            self._error = error

    def compute(self) -> None:
        if self._error is not None:
            return
        try:
            self._work.members[0].trainer.use_threads()
            self._results = self._work.stacked(self._stack)
        except Exception as error:
            self._error = error

    def accepted(self, *, has_used_generators: bool) -> Any:
        """Returns the results and keeps the trained weights if all guards pass, and returns None otherwise."""
        task = self._task
        members = self._work.members
        try:
            self._check(has_used_generators=has_used_generators)
        except LossError:  # It is reported by the player whose error it is.
            return None
        except Exception as error:
            is_first = isinstance(error, _DisagreementError) and not any(one.has_disagreed[task] for one in members)
            for member in members:
                member.has_disagreed[task] = True
                if not is_first:
                    member.exclude(task, error)
            return None
        for member in members:
            member.has_disagreed[task] = False
        if task == "training":
            self._stack.write()
            for member in members:
                member.has_played = member.was_stacked = True
        return self._results

    def _check(self, *, has_used_generators: bool) -> None:
        if self._error is not None:
            raise self._error
        self._stack.require_constants()
        if has_used_generators:
            raise UnstackableError("their code uses the global generator of Python or NumPy, or seeds that of torch")
        if self._task == "training" and not self._stack.is_finite():
            raise LossError("a parameter is not finite")
        witness = self._work.members[self._witness]
        expected = self._work.alone(self._witness, witness.trainer.network)
        if witness.read_layout().key != witness.layout.key:
            raise UnstackableError("their code changes an attribute")
        if not _agree(self._stack.first_values or [None], expected):
            reason = "a player's values in a stack differed from those alone"
            if any(member.was_stacked for member in self._work.members):
                reason += " (earlier stacks may have too, so repeat the run with the option stacked: false)"
            raise _DisagreementError(reason)


def _compute(runs: Sequence[_Run]) -> None:
    if len(runs) == 1:
        runs[0].compute()
        return
    pool = ThreadPoolExecutor(len(runs))
    try:
        list(pool.map(_Run.compute, runs))
    finally:
        pool.shutdown(wait=False)  # An interrupted run does not wait. The stacks change only their copies.


def _keeps_state(task: Task, member: Member, first: FirstValues, again: FirstValues) -> bool:
    """Returns whether a second call of a copy gives other values, or a weak table has an entry for that copy."""
    own = member.read_layout().tensors
    copies = [one.detach().clone().requires_grad_(one.requires_grad) for one in own]
    with member.trainer.mode.training() if task == "training" else nullcontext():
        network = with_tensors(member.trainer.network, own, copies)
    values = first(network)
    repeated = again(network)
    is_finite = all(np.isfinite(one).all() for one in values if one is not None)
    return (is_finite and not _agree(values, repeated)) or any(map(weakref.getweakrefcount, network.modules()))


def _agree(found: Values, expected: Values) -> bool:
    """Returns whether values differ only by rounding. A loss is no measure for the size of its gradients."""
    return _are_close(found[:1], expected[:1]) and _are_close(found[1:], expected[1:])


def _are_close(found: Values, expected: Values) -> bool:
    sizes = [0.0 if one is None else float(np.abs(one, dtype=float).max(initial=0)) for one in expected]
    if not np.isfinite(sizes).all():
        return False
    for one, other, size in zip(found, expected, sizes, strict=True):
        if one is None or other is None:
            is_equal = one is other
        else:
            difference = np.abs(np.subtract(one, other, dtype=float)).max(initial=0)
            is_equal = difference <= _ROUNDING * size + _ROUNDING_OF_ZEROS * max(sizes)
        if not is_equal:
            return False
    return True
