"""Waiting for the resources of a run: for an autoscaler, for workers that join, and for other runs to finish.

Resources are requested from an autoscaler through Ray placement groups. The groups belong to this driver, so they do
not replace the requests of other runs, and Ray removes them if the driver dies. The groups are removed before the
actors start. The actors then keep the nodes busy for as long as the run lasts.
"""

import contextlib
import math
import time
import uuid
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any, final

from . import ray_internals
from .capacity import wait_limit
from .cluster_state import ClusterState, survey
from .deployment import Deployment
from .errors import ShortageError, StartError
from .nodes import RESOLUTION, RESOURCES, Node, Request, rounded
from .placement import Demand, describe, describe_supply, find_shortage, supply_of, total_of

_POLL_S = 0.2

_NOTICE_S, _REMINDER_S = 3.0, 60.0
"""The delay before a wait is first reported, and the interval at which the report is repeated, in seconds."""

QUIET_S = 12.0
"""If no node is added for this many seconds, the cluster is assumed to have stopped growing.

For comparison, an autoscaler makes a decision every 5 s.
"""

_LAG_S = 2.0
"""The time in seconds that an autoscaler may take to notice a change in the use of resources."""

_CLAIM_S, _STALE_S = 5.0, 30.0
"""Two timeouts in seconds that apply when several runs start on one cluster.

`_CLAIM_S` limits the wait for Ray to count the resources of new actors as used. `_STALE_S` limits the wait for another
run to release the start lock.
"""

_LOCK = b"nashgossip/starting"

_REMEDY = (
    "request less (cluster.cpus, gpus, players, labels, nodes), raise cluster.players_per_actor, or add nodes; a "
    "process cannot span nodes, and a fraction cannot span GPUs"
)


def provide(needed: Demand, wanted: Demand, deployment: Deployment, *, private: bool = False) -> Sequence[Node]:
    """Waits for the cluster to provide the resources of a run, and returns the cluster's nodes.

    The cluster must provide `needed`, and should provide as much of `wanted` as it can. Resources count here even if
    other runs use them. A cluster without an autoscaler is expected to grow only if it has no CPU yet, or if
    `deployment.oversubscribe` is set. A cluster is `private` if this process started it. Such a cluster never grows.
    A KubeRay cluster is always expected to grow, because its workers may still be starting.

    Raises:
        ShortageError: the cluster cannot provide what is `needed`.
        StartError: the cluster did not provide the resources in time.
    """
    state = survey()
    shortage = find_shortage(needed, state.nodes)
    if shortage is None and (state.autoscaler is None or find_shortage(wanted, state.nodes) is None):
        return state.nodes
    if shortage is not None and private:
        raise ShortageError(f"{shortage}; {_REMEDY}")
    wait = _Wait(deployment)
    if shortage is not None and not deployment.oversubscribe and not state.kuberay:
        if state.autoscaler is None and any(node.cpus for node in state.nodes):
            raise ShortageError(
                f"{shortage}; {_REMEDY}; to wait for nodes that are about to join, set cluster.oversubscribe: true"
            )
        if state.autoscaler is not None and state.autoscaler.version == 2:
            _require_consent(needed, wait)
    return _grow(needed, wanted, wait)


@contextlib.contextmanager
def turn_to_start(demand: Demand, deployment: Deployment) -> Iterator[None]:
    """Waits until the cluster has free resources for all processes of `demand`.

    The caller must create the processes inside the `with` block. Concurrent runs take turns to start, and hold no
    resources while they wait. Otherwise two runs could each get half of their processes, and deadlock.

    Raises:
        StartError: the resources did not become free in time.
    """
    if not demand or _caller_holds_resources():
        yield
        return
    wait = _Wait(deployment)
    while True:
        _await_free(demand, wait)
        with _start_lock():
            before = survey()
            if find_shortage(demand, before.free) is None:
                yield
                _await_claim(demand, before)
                return


def _caller_holds_resources() -> bool:
    """Returns whether the caller runs in a Ray task or actor, and holds resources that the new actors may need.

    Ray counts the caller's resources as used. However, Ray lends out the CPUs of a caller that waits for a result, and
    it may place the actors in the caller's placement group. The caller must therefore not wait for these resources to
    become free, because that wait would never end.
    """
    import ray

    if not ray_internals.is_worker():
        return False
    context: Any = ray.get_runtime_context()
    return bool(context.get_assigned_resources().get("CPU") or context.get_placement_group_id())


def _require_consent(needed: Demand, wait: _Wait) -> None:
    """Asks the autoscaler for all resources in `needed` at once, and waits until it agrees to provide them.

    The request is all or nothing, so the autoscaler starts no node if it declines. In that case `ShortageError` is
    raised.
    """
    # Processes that take an equal share of the CPUs can all run on one node.
    least = [request for request, n in needed.items() for _ in range(1 if request.is_share else n)]
    with _placement_groups([least]) as (group,):
        verdict, busy_at = _Verdict([group]), time.monotonic()
        while True:
            state = survey()
            declined = verdict.declined(state)
            if find_shortage(needed, state.nodes) is None or declined == set():
                return
            # Busy nodes may become free and, together with new nodes, satisfy the demand. A refusal by the autoscaler
            # is therefore final only if the cluster was idle.
            if not state.idle:
                busy_at = time.monotonic()
            if declined and time.monotonic() - busy_at < _LAG_S:
                verdict = _Verdict([group])
            elif declined:
                raise ShortageError(
                    f"the autoscaler cannot provide {describe(needed)}: no node type has these resources and labels, "
                    f"or max_workers is too low; {_REMEDY}"
                )
            wait.pause(needed, state)


def _grow(needed: Demand, wanted: Demand, wait: _Wait) -> Sequence[Node]:
    """Waits until the cluster stops growing, and returns its nodes.

    Each process in `wanted` is requested separately, so that the autoscaler can grant only some of them.
    """
    with _placement_groups([[request] for request, count in wanted.items() for _ in range(count)]) as groups:
        verdict, first = _Verdict(groups), survey()
        known, changed = first.nodes, time.monotonic()
        starting = first.kuberay and find_shortage(needed, first.nodes) is not None
        while True:
            state = survey()
            autoscaler = state.autoscaler
            failing = autoscaler and first.autoscaler and autoscaler.failures != first.autoscaler.failures
            launching = bool(autoscaler and autoscaler.launching and not failing)
            if len(state.nodes) != len(known) or launching:
                known, changed = state.nodes, time.monotonic()
            if find_shortage(needed, state.nodes) is None:
                granted = autoscaler is not None and find_shortage(wanted, state.nodes) is None
                declined = verdict.declined(state)
                if autoscaler is not None and autoscaler.version == 2 and not failing and not starting:
                    exhausted = not launching and declined == verdict.pending(state)
                else:
                    exhausted = time.monotonic() - changed > QUIET_S
                if granted or exhausted or wait.expired:
                    return state.nodes
            wait.pause(wanted, state)


def _await_free(demand: Demand, wait: _Wait) -> None:
    """Waits until the free resources are enough for the demand. An autoscaler is asked to add what is missing."""
    since, group = time.monotonic(), None
    with contextlib.ExitStack() as asking:
        while find_shortage(demand, (state := survey()).free):
            if group is not None and group.wait(_POLL_S):
                asking.close()
                since, group = time.monotonic(), None
            elif group is None and state.autoscaler is not None and time.monotonic() - since > _LAG_S:
                bundles = [request for request, count in demand.items() for _ in range(count)]
                (group,) = asking.enter_context(_placement_groups([bundles]))
            wait.pause(demand, state)


def _await_claim(demand: Demand, before: ClusterState) -> None:
    """Waits until Ray reports the resources of the new actors as used.

    Otherwise the next run to start would consider these resources free.
    """
    left = {name: supply_of(before.free, name) - total_of(demand, name) for name in RESOURCES}
    until = time.monotonic() + _CLAIM_S
    while time.monotonic() < until:
        free = survey().free
        if all(supply_of(free, name) <= left[name] + RESOLUTION / 2 for name in RESOURCES):
            return
        time.sleep(_POLL_S / 4)


@contextlib.contextmanager
def _start_lock() -> Iterator[None]:
    """Holds a cluster-wide lock for the duration of the block, so that only one run starts at a time.

    If the holder of the lock has died, the lock is taken over after 30 s.
    """
    store = ray_internals.KeyValueStore()
    mine = uuid.uuid4().bytes
    holder = None
    since = time.monotonic()
    while store.put(_LOCK, mine, overwrite=False):  # It returns whether the key existed.
        if (current := store.get(_LOCK)) != holder:
            holder = current
            since = time.monotonic()
        elif time.monotonic() - since > _STALE_S:
            store.delete(_LOCK)
        time.sleep(_POLL_S / 4)
    try:
        yield
    finally:
        if store.get(_LOCK) == mine:
            store.delete(_LOCK)


@contextlib.contextmanager
def _placement_groups(groups: Sequence[Sequence[Request]]) -> Iterator[list[Any]]:
    """Requests a placement group for each list of processes, and removes all of them after the block."""
    from ray.util.placement_group import placement_group, remove_placement_group

    # The autoscaler adds up GPU fractions across the devices of a node, and would start too few nodes. If all fractions
    # are equal, each is therefore rounded up to `occupied_gpus`. Different fractions are left unchanged, because
    # together they may fill a device.
    equal = len({request.gpus for requests in groups for request in requests if 0 < request.gpus < 1}) == 1
    with contextlib.ExitStack() as stack:
        made = []
        for requests in groups:
            selectors = [dict(request.labels) for request in requests]
            labelled: dict[str, Any] = {"bundle_label_selector": selectors} if any(selectors) else {}
            bundles = [_bundle(replace(one, gpus=one.occupied_gpus) if equal else one) for one in requests]
            made.append(placement_group(bundles, **labelled))
            stack.callback(remove_placement_group, made[-1])
        yield made


def _bundle(request: Request) -> dict[str, float]:
    amounts = {"CPU": max(request.cpus, RESOLUTION), "GPU": request.gpus, "memory": int(request.memory)}
    return {name: rounded(amount) for name, amount in amounts.items() if amount}


@final
class _Verdict:
    """Tracks the decision of autoscaler version 2 on a set of placement groups."""

    def __init__(self, groups: Sequence[Any]) -> None:
        self._ids = {group.id.hex() for group in groups}
        self._asked: int | None = None

    def pending(self, state: ClusterState) -> set[str]:
        """Returns the IDs of the tracked placement groups that still wait for resources."""
        return self._ids & state.autoscaler.pending if state.autoscaler else set()

    def declined(self, state: ClusterState) -> set[str] | None:
        """Returns the IDs of the pending placement groups that the autoscaler cannot satisfy.

        The result is None if the autoscaler has not examined the groups yet.
        """
        if state.autoscaler is None:
            return None
        if self._asked is None and self.pending(state):
            self._asked = state.autoscaler.clock
        if self._asked is None or state.autoscaler.seen < self._asked:
            return None
        return self.pending(state) & state.autoscaler.declined


@final
class _Wait:
    """A wait for cluster resources that has a timeout, and regularly reports what it is waiting for."""

    def __init__(self, deployment: Deployment) -> None:
        self._limit, self._say = wait_limit(deployment), deployment.persistence.say
        self._began = self._said_at = time.monotonic()
        self._said = ""

    @property
    def expired(self) -> bool:
        """Whether the timeout of the wait has passed."""
        return time.monotonic() - self._began > self._limit

    def pause(self, demand: Demand, state: ClusterState) -> None:
        """Sleeps until the cluster is next polled, or raises StartError if the timeout has passed."""
        awaited = (
            f"room for {describe(demand)}; the cluster has {describe_supply(state.nodes, demand)}, with "
            f"{describe_supply(state.free, demand)} free"
        )
        if state.autoscaler is not None:
            awaited += f", and {state.autoscaler}"
        if self.expired:
            raise StartError(
                f"waited {self._limit:g} s for {awaited}; raise cluster.start_timeout, end other runs, {_REMEDY}"
            )
        now = time.monotonic()
        if now - self._said_at > (_REMINDER_S if awaited == self._said else _NOTICE_S):
            left = self._limit - (now - self._began)
            self._say(f"waiting {f'up to {left:.0f} s ' if left < math.inf else ''}for {awaited}")
            self._said, self._said_at = awaited, now
        time.sleep(_POLL_S)
