"""Starting, calling and ending the Ray actors of a run."""

import contextlib
import copy
import math
import re
import time
from collections import Counter
from collections.abc import Callable, Collection, Hashable, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, final

import numpy as np
import ray
from numpy.typing import NDArray
from ray.exceptions import (
    ActorUnavailableError,
    NodeDiedError,
    ObjectLostError,
    OutOfMemoryError,
    RayActorError,
    RayError,
    RayTaskError,
)
from ray.util import list_named_actors

from .....agents import ModelError, PlayerActor
from .....agents.activity import WaitingFor
from .....agents.actors.actor import fetch_plan, find_actor, was_restarted
from .....agents.actors.compact import Compact
from .....agents.actors.synchronous import OutOfStepError
from .....agents.actors.transport import LARGE
from .....agents.garbage import allocating_in_bulk
from .....topology._support.phrases import error_text
from .....topology._support.user_code.pickling import why_not_pickled
from ....storage.checkpoints import CheckpointError
from ..capacity import equal_share, start_limit
from ..cluster_state import survey
from ..errors import CHECK_CLUSTER, StartError, StoreError, named
from ..gpus.gpu_use import gpu_devices, highest_number
from ..gpus.visible_gpus import after_selecting, select_all_gpus, select_one_gpu
from ..nodes import RESOLUTION, Request
from ..provisioning import turn_to_start
from ..ray_internals import reference_as_bytes
from .layout import Layout
from .watchdog import PULSE_GROUP, Watchdog

_RETRY_S = 0.2
"""The delay in seconds before a call to an unavailable actor is retried."""

_LONGEST_S = 3600.0
"""The longest timeout in seconds of a single `ray.wait`, which does not accept infinity."""

_END_S = 30.0

_CONCURRENCY = 1000

_SET_BACK = (OutOfStepError, RayError)
"""The errors that an actor raises in synchronous play if another actor has died, or if it was restarted itself."""

_LOOPING = frozenset({"begin", "play_until", "measure"})
"""The methods of an actor that loop over its players."""


class Rollback(Exception):
    """A process died in synchronous play, so all actors must roll back to the last checkpoint.

    Unlike with `PlayerLostError`, the run continues.
    """


class Lost(Exception):
    """A call to an actor failed because the actor died or was unreachable. The `FailurePolicy` handles it.

    This exception is internal. `PlayerLostError` reports to the user that such a failure ended the run.

    Arguments:
        index: the number of the actor.
        error: the error that Ray raised.
        lives: whether the process may still be alive, with only the connection lost.
        forever: whether the process is dead and will not be restarted.
    """

    def __init__(self, index: int, error: Exception, *, lives: bool = False, forever: bool = False) -> None:
        super().__init__(f"actor {index}: {error}")
        self.index = index
        self.error = error
        self.lives = lives
        self.forever = forever


class Silent(Exception):
    """The actors with the numbers `indices` did not answer within the timeout.

    This class does not derive from `TimeoutError`. That exception is an `OSError`, which drops some of its arguments if
    it is given three to five arguments.
    """

    def __init__(self, *indices: int) -> None:
        super().__init__(*indices)
        self.indices = indices


@final
class ActorPool:
    """The Ray actors of a run. Use the pool as a context manager, which kills all actors on exit.

    `handles` maps the number of each actor that should be running to its Ray handle. An actor stays in `handles` while
    it is being restarted.
    """

    def __init__(self, layout: Layout) -> None:
        self.layout = layout
        self._deployment = layout.deployment
        self._class = ray.remote(concurrency_groups={PULSE_GROUP: 1})(PlayerActor)  # type: ignore[call-overload]
        self.handles: dict[int, Any] = {}
        self._plans: dict[int, Any] = {}  # references that keep large plans in the object store, for restarts
        self._devices = gpu_devices(layout.game)
        requests = {index: self._request_of(index) for index in layout.indices}
        share = RESOLUTION
        if self._deployment.cpus is None:
            cluster = survey()
            share = equal_share(requests.values(), cluster.nodes, reserve=cluster.autoscaler is None)
        self._requests = {index: _with_cpus(request, share) for index, request in requests.items()}
        self._reserves_gpus = any(request.reserves_gpus for request in requests.values())

    def __enter__(self) -> ActorPool:
        return self

    def __exit__(self, *_: object) -> None:
        for handle in self.handles.values() if ray.is_initialized() else ():  # The call would start another Ray.
            with contextlib.suppress(Exception):
                ray.kill(handle)

    # --- starting and ending actors -------------------------------------------------------------------------------

    def admit(self, indices: Sequence[int], moves: NDArray[np.int64]) -> None:
        """Starts actors, and waits until each has published its first messages or has loaded its checkpoint.

        Arguments:
            indices: the numbers of the actors.
            moves: the number of recorded moves of each player, `[N]`.

        Raises:
            StartError: the resources for the actors did not become free, or an actor did not start in time, died while
                starting, or cannot see the files of the run.
            StallError: a first fit exceeded both the time limit of a move and that of the start.
            ModelError: a model failed.
        """
        new = [index for index in indices if index not in self.handles]
        if self._deployment.persistence.resume is not None:
            for index in new:
                with contextlib.suppress(ValueError):  # An actor of the interrupted run may still have the name.
                    ray.kill(ray.get_actor(f"{self._deployment.run}/{index}", self._deployment.namespace))
        with turn_to_start(Counter(self._requests[index] for index in new), self._deployment):
            self.start(new)
        limit = start_limit(self._deployment, len(indices), len(self.layout.players_of(*indices)))
        call = partial(self.call, on=indices, patience=limit, lost=self._lost_at_start)
        try:
            if self._deployment.storage is not None:
                self._require_storage(call("storage"), moves)
                if self._deployment.start_timeout is None:  # The actors run, and their checkpoints may take long.
                    limit = max(limit, self._deployment.patience)
            # A first fit also loads libraries, so it may take longer than a move.
            call("begin", patience=limit, move_limit=max(limit, self._deployment.patience))
        except Silent as error:
            raise StartError(
                f"the actors of {named(self.layout.players_of(*error.indices))} did not start within {limit:g} s; "
                f"raise cluster.start_timeout if the nodes are slow; {CHECK_CLUSTER}"
            ) from None

    @allocating_in_bulk()
    def start(self, indices: Iterable[int]) -> None:
        """Creates the actors with these numbers that do not exist yet, without waiting for them to start.

        Raises:
            StartError: an earlier actor with the same name was killed, but is still alive. The earlier actor may belong
                to this process, or to the run before it was resumed.
            ValueError: the user's code refers to an object that cannot be pickled.
        """
        namespace = self._deployment.namespace
        run = self._deployment.run
        new = [index for index in indices if index not in self.handles]
        until = time.monotonic() + _END_S
        while new and (alive := self._existing(new)):
            if time.monotonic() > until:
                raise StartError(
                    f"actor {alive[0]} of run {run} was killed, but is still alive after {_END_S:.0f} s; check its "
                    "node, and continue with `nashgossip resume`"
                )
            time.sleep(_RETRY_S / 10)
        # Actors with a GPU fit on fewer nodes, whose CPUs the other actors must not take first.
        for index in sorted(new, key=lambda index: not self._requests[index].gpus):
            finder = partial(find_actor, namespace, run)
            plan: Any = _pickled(self.layout.plan(index, find=finder, put=ray.put, restarted=was_restarted))
            select = self._gpu_selection(index)
            # Ray discards large arguments, and could then not restart the actor. It also unpickles arguments at once,
            # which may initialise CUDA.
            if plan.nbytes > LARGE / 2 or select is not None:
                self._plans[index] = ray.put(plan)
                plan = reference_as_bytes(self._plans[index])
            fetch: Callable[[], Any] = partial(fetch_plan, plan)
            if select is not None:
                fetch = partial(after_selecting, select, fetch)
            self.handles[index] = self._class.options(**self._options(index)).remote(fetch)

    def end(self, index: int) -> None:
        """Kills one actor permanently."""
        ray.kill(self.handles.pop(index))
        self._plans.pop(index, None)

    def _existing(self, indices: Iterable[int]) -> list[int]:
        """Returns those of the numbers whose actors are alive or will be restarted.

        `ray.get_actor` is unsuitable, because it also returns a dead actor if this process has held a handle to it.
        """
        actors: list[Any] = list_named_actors(all_namespaces=True)
        names = {actor["name"] for actor in actors if actor["namespace"] == self._deployment.namespace}
        return [index for index in indices if f"{self._deployment.run}/{index}" in names]

    def _request_of(self, index: int) -> Request:
        """Returns the request of an actor, which shares a GPU if one of its players does."""
        players = self.layout.hosted_by(index)
        sharers = (player for player in players if player in self._deployment._gpu_sharers)
        return self._deployment.request_of(next(sharers, players[0]))

    def _gpu_selection(self, index: int) -> Callable[[], None] | None:
        """Returns the function with which an actor selects its GPUs, or None if it keeps those that Ray gives it."""
        if not self._requests[index].shares_gpu:
            return None
        devices = [device for player in self.layout.hosted_by(index) for device in self._devices.get(player, ())]
        if highest_number(devices) is not None:
            return select_all_gpus
        # An actor cannot see the reservation of another one that starts later.
        return None if self._reserves_gpus else select_one_gpu

    def _options(self, index: int) -> dict[str, Any]:
        deployment = self._deployment
        own = self._requests[index]
        options: dict[str, Any] = {
            "name": f"{deployment.run}/{index}",
            "namespace": deployment.namespace,
            "num_cpus": own.cpus,
            "num_gpus": own.gpus,
            "max_restarts": deployment.restarts if deployment.on_failure == "restart" else 0,
            "max_concurrency": _CONCURRENCY,
        }
        if own.labels:
            options["label_selector"] = dict(own.labels)
        if own.memory:
            options["memory"] = int(own.memory)
        if deployment.placement == "spread" or own.shares_gpu:
            options["scheduling_strategy"] = "SPREAD"
        return options

    def _lost_at_start(self, error: Lost) -> bool:
        """Handles a call that failed because a starting actor was dead or unreachable.

        It returns True, so that the call is retried. If the actor has died and will not be restarted, it raises
        `StartError` instead.
        """
        if error.forever or (self._deployment.on_failure != "restart" and not error.lives):
            raise StartError(f"an actor died while starting: {reason_of(error.error)}") from error.error
        return True

    def _require_storage(self, found: Mapping[int, tuple[str, bool, bool]], moves: NDArray[np.int64]) -> None:
        """Raises StartError if an actor cannot see the shared storage of the run.

        Every actor must see the run's files. If an actor's players have already moved, the actor must also see its
        checkpoint. Otherwise the actor would start from scratch, and save checkpoints that no other node can read.
        """
        lacking: dict[str, list[Hashable]] = {}
        for index, (node, shared, saved) in found.items():
            players = self.layout.players_of(index)
            if not shared or (not saved and moves[self.layout.positions_of(players)].any()):
                lacking.setdefault(node, []).extend(players)
        if lacking:
            where = " and ".join(f"on node {node} for {named(players)}" for node, players in sorted(lacking.items()))
            raise StartError(
                f"{self._deployment.storage} lacks the files or checkpoints of this run {where}; all nodes must share "
                "the run directory"
            )

    # --- calling actors -------------------------------------------------------------------------------------------

    def call(
        self,
        method: str,
        *arguments: Any,
        on: Sequence[int] | None = None,
        patience: float,
        move_limit: float | None = None,
        each: Callable[[int], tuple[Any, ...]] | None = None,
        lost: Callable[[Lost], bool],
    ) -> dict[int, Any]:
        """Calls one method on several actors, waits for all of them, and returns the results by actor number.

        Arguments:
            method: the name of the method.
            arguments: the arguments that all actors get.
            on: the numbers of the actors, or None for all. Actors that do not exist are skipped.
            patience: the timeout in seconds, which restarts whenever an actor answers. Except in `halt`, it does not
                expire while a missing actor works through its players.
            move_limit: the time limit for one call of a player, if it differs from `patience`.
            each: a function that returns the arguments for an actor number, in place of `arguments`.
            lost: a callback for each call that failed because the actor was dead or unreachable. It returns True to
                retry the call, or False to continue without the result.

        Raises:
            ModelError, StoreError, Rollback: a model failed, a checkpoint could not be written or read, or a process
                died in synchronous play; see `result`.
            StallError: a call of a player exceeded its time limit.
            Silent: no actor answered for `patience` seconds. The exception lists all actors that are still missing.
        """
        wanted = [index for index in (self.handles if on is None else on) if index in self.handles]
        results: dict[int, Any] = {}

        def issue(index: int) -> Any:
            own = arguments if each is None else each(index)
            return getattr(self.handles[index], method).remote(*own)

        calls = {issue(index): index for index in wanted}
        ready: list[Any] = []
        missed: list[int] = []  # These calls are retried together, after one pause.
        answered = time.monotonic()
        retry = math.inf
        called = {index: self.handles[index] for index in wanted}
        watchdog = Watchdog(called, patience, move_limit, shows_loops=method in _LOOPING)
        while calls or missed:
            watchdog.poll()
            if not ready:
                may_expire = method == "halt" or watchdog.silent.issuperset([*calls.values(), *missed])
                deadline = answered + patience if may_expire else math.inf
                seconds = min(deadline, retry, watchdog.due) - time.monotonic()
                with WaitingFor(partial(self.layout.hosted_by, *calls.values())):
                    ready = all_ready(calls, seconds)
            if ready:
                finished = ready.pop(0)
                index = calls.pop(finished)
                try:
                    results[index] = self.result(index, finished)
                except Lost as error:
                    if lost(error):
                        missed.append(index)
                        retry = min(retry, time.monotonic() + _RETRY_S)
                else:
                    answered = time.monotonic()
            elif time.monotonic() >= deadline:
                raise Silent(*calls.values(), *missed)
            elif time.monotonic() >= retry:
                calls |= {issue(index): index for index in missed}
                missed = []
                retry = math.inf
        watchdog.close()
        return {index: results[index] for index in wanted if index in results}

    def result(self, index: int, call: Any) -> Any:
        """Returns the result of a finished actor call, and converts Ray's errors to the exceptions below.

        Raises:
            ModelError: a model failed.
            StoreError: a checkpoint could not be written or read.
            Lost: the actor's process is dead or unreachable.
            Rollback: a process died during synchronous rounds.
        """
        try:
            return ray.get(call)
        except RayTaskError as error:
            cause = error.cause
            if isinstance(cause, ModelError):
                failure = copy.copy(cause)
                failure.add_note(str(error))
                raise failure from error
            if self.layout.synchronous and isinstance(cause, _SET_BACK) and not isinstance(cause, RayTaskError):
                raise Rollback from error
            if isinstance(cause, OSError | CheckpointError):
                raise StoreError(
                    f"the storage of {named(self.layout.players_of(index))} failed: {error_text(cause)}; "
                    "free some space and make sure that all nodes can reach it, then continue with `nashgossip resume`"
                ) from error
            raise
        except ActorUnavailableError as error:
            raise Lost(index, error, lives=True) from error
        except (RayActorError, OutOfMemoryError, NodeDiedError) as error:
            raise Lost(index, error, forever=not self._existing([index])) from error
        except ObjectLostError as error:  # A large result was lost, or the messages of a process that died in rounds.
            if self.layout.synchronous:
                raise Rollback from error
            raise Lost(index, error, lives=True) from error  # If the process is dead, the next call detects it.


def _with_cpus(request: Request, share: float) -> Request:
    """Replaces the placeholder for an equal share of the CPUs.

    An actor that shares a GPU reserves no CPU, so that it and its replacements fit on any node with a GPU.
    """
    if request.cpus != RESOLUTION:
        return request
    return replace(request, cpus=0.0 if request.shares_gpu else share)


def ready_of(calls: Iterable[Any], count: int, seconds: float) -> list[Any]:
    """Waits until `count` of the Ray calls have finished, or until `seconds` have passed.

    It returns the finished calls, but at most `count` of them.
    """
    calls = list(calls)
    seconds = min(max(seconds, 0.0), _LONGEST_S)
    if not calls:
        time.sleep(seconds)
        return []
    ready, _ = ray.wait(calls, num_returns=min(count, len(calls)), timeout=seconds)
    return ready


def all_ready(calls: Collection[Any], seconds: float) -> list[Any]:
    """Waits up to `seconds` for one of the Ray calls, and returns all that have finished.

    Each wait inspects every call, so taking the results one by one would need quadratic time.
    """
    ready = ready_of(calls, 1, seconds)
    if ready and len(calls) > 2:
        return ready_of(calls, len(calls), 0.0)
    return ready


_NODE = re.compile(r"\bip(?:=|: )([\w.:]+)")


def reason_of(error: Exception) -> str:
    """Returns the last line of a Ray error, followed by the node on which it occurred."""
    text = str(error).strip()
    node = _NODE.search(text)
    return text.splitlines()[-1].strip() + (f" (on node {node[1]})" if node else "")


def _pickled(plan: object) -> Compact:
    try:
        return Compact(plan)
    except Exception as error:  # The user's objects can raise anything.
        raise ValueError(
            f"the players' code cannot be sent to Ray's actors ({why_not_pickled(error)}); create that object inside "
            "the code that uses it, or set play.runner to rounds or virtual"
        ) from error
