"""Decides when and where the trials of a study are played."""

import contextlib
import os
import pickle
import time
from collections import Counter
from collections.abc import Callable, Generator, Mapping, Sequence
from functools import cache, partial
from typing import Any

from ....agents.models.protocol import limit_process_threads
from ....topology import trusting
from ....topology._support.machine_limits import usable_cpus
from ....topology._support.names import script_definitions, using_definitions
from ....topology._support.phrases import error_text
from ....topology._support.user_code.pickling import extend_cloudpickle, why_not_pickled
from ...engines.cluster.cluster_state import survey
from ...engines.cluster.deployment import Deployment
from ...engines.cluster.gpus.visible_gpus import select_all_gpus, select_one_gpu
from ...engines.cluster.nodes import Node, Request, gpu_places
from ...engines.cluster.placement import find_shortage
from ...engines.cluster.session import is_connected, nodes_to_start, ray_session
from ..columns.trial_results import Result
from ..definition.study_file import StudyError
from ..log import warn
from ..planning.plans import Plans
from ..planning.trials import Trial
from .backlog import Backlog
from .resources import Needs, allocate, experiments_with_actors
from .single_trial import FAULTY_NODE, LOST, play_trial

type _Launch = Callable[[Trial, Needs, str | None], Any]
"""A function that starts a trial as a Ray task, on a given node or on any, and returns the reference to its result."""

_SURVEY_S = 2.0
"""The interval, in seconds, at which a study looks for nodes that have joined or left."""


def play_all(
    plans: Plans,
    trials: Sequence[Trial],
    measures: Mapping[str, Any],
    *,
    jobs: int | None,
    address: str | None,
    resumed: bool,
) -> Generator[Result]:
    """Plays the trials, and yields the result of each when it ends.

    Trials run as Ray tasks: in the open Ray session, on the named cluster, or on a local cluster that ends with the
    study. They start in order, each as soon as its resources are free. With a single job, trials are played in this
    process instead. A trial that raises an exception fails, and the others continue. A trial that loses a process, or
    whose node may lack a file, is retried first; see `Backlog`.

    Arguments:
        plans: the stage of the study to which the trials belong.
        measures: the entries of `StudyFile.measure`, or Python objects in their place.
        jobs: the maximum number of parallel trials, or None for one per CPU and at most eight per GPU.
        address: the address of a Ray cluster; see `Deployment`.
        resumed: whether the study has been played before, possibly with other GPUs; see `allocate`.

    Raises:
        StartError: there is no cluster at the address, or it does not grow in time.
        TooLargeError: the cluster can never provide the resources of a trial.
    """
    local_jobs = min(jobs or usable_cpus(), len(trials))
    if local_jobs <= 1 and not joins_cluster(address, jobs, trials):
        yield from _play_here(plans, trials, measures, jobs=jobs, address=address, resumed=resumed)
        return
    definitions = script_definitions(repr([plans.base, {one for trial in trials for one in trial.settings}]))
    _require_portable({f"the study metric {name!r}": entry for name, entry in measures.items()} | definitions)
    workers = None if experiments_with_actors(plans, trials) else local_jobs
    has_own_session = not is_connected()
    with ray_session(Deployment(address, workers=workers)):
        backlog = Backlog(trials, partial(allocate, plans, jobs=jobs, serial=False, resumed=resumed))
        # CUDA binds a process to the GPUs that it saw first, and keeps their memory. Such a process may play further
        # trials only if it ends with the study, and if nothing that needs other GPUs can take it over.
        is_uniform = not any(needs.numbers_gpus or needs.actors for needs in backlog.allocation.needs.values())
        launch = _launcher(plans, measures, definitions, reuses_gpu_workers=has_own_session and is_uniform)
        yield from _TaskQueue(backlog, launch, jobs, local_jobs).results()


def joins_cluster(address: str | None, jobs: int | None, trials: Sequence[Trial]) -> bool:
    """Returns whether the trials are sent to an existing Ray cluster.

    The answer does not depend on the number of CPUs of this machine.
    """
    if jobs == 1 or not trials:
        return False
    return address not in (None, "local") or (len(trials) > 1 and not nodes_to_start(Deployment(address)))


def _require_portable(objects: Mapping[str, Any]) -> None:
    import ray.cloudpickle

    extend_cloudpickle(ray.cloudpickle)
    for name, entry in objects.items():
        try:
            ray.cloudpickle.dumps(entry)  # type: ignore[no-untyped-call]
        except Exception as error:
            raise StudyError(
                f"{name} cannot be sent to other processes ({why_not_pickled(error)}); use jobs=1, or create that "
                "object inside the code that uses it"
            ) from error


def _play_here(
    plans: Plans,
    trials: Sequence[Trial],
    measures: Mapping[str, Any],
    *,
    jobs: int | None,
    address: str | None,
    resumed: bool,
) -> Generator[Result]:
    """Plays trials one after another in this process. Ray is needed only for their actors."""
    with contextlib.ExitStack() as stack:
        if experiments_with_actors(plans, trials):
            stack.enter_context(ray_session(Deployment(address, workers=None)))
        backlog = Backlog(trials, partial(allocate, plans, jobs=jobs, serial=True, resumed=resumed))
        while backlog.waiting:
            backlog.fit_to_cluster()
            trial = backlog.waiting.popleft()
            result = play_trial(plans.base, backlog.allocation.applied_to(trial), measures, curves=plans.file.curves)
            if not backlog.retry(trial, result):
                yield result


def _launcher(
    plans: Plans, measures: Mapping[str, Any], definitions: Mapping[str, Any], *, reuses_gpu_workers: bool
) -> _Launch:
    """Sends what all trials share to the cluster once, and returns a function that starts a trial."""
    import ray
    from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy

    curves = plans.file.curves
    folder = os.getcwd()

    def play_remote_trial(shared: bytes, trial: Trial, needs: Needs) -> Result:
        if needs.numbers_gpus:
            select_all_gpus()
        elif needs.gpus:
            select_one_gpu()
        limit_process_threads(1)  # The limit of `play_trial` misses the libraries that a trial loads itself.
        node_id = ray.get_runtime_context().get_node_id()
        try:
            own_definitions, base, own_measures = pickle.loads(shared)
        except ImportError as error:  # If Ray unpickled the objects, its error would not identify the node.
            return trial.failure(error_text(error)) | {FAULTY_NODE: node_id}
        with using_definitions(own_definitions):
            return play_trial(base, trial, own_measures, curves=curves, folder=folder, node_id=node_id)

    @cache
    def task(gpus: float) -> Any:
        # Ray's own retries would be silent, and would miss a trial that has lost only an actor.
        most_calls = 1 if gpus and not reuses_gpu_workers else 0
        return ray.remote(max_retries=0, num_gpus=gpus, max_calls=most_calls)(trusting(play_remote_trial))

    pickled = ray.cloudpickle.dumps((definitions, dict(plans.base), dict(measures)))  # type: ignore[no-untyped-call]
    sent = ray.put(pickled)

    def launch(trial: Trial, needs: Needs, node_id: str | None) -> Any:
        place: Any = "SPREAD" if needs.gpus else None
        if node_id is not None:
            place = NodeAffinitySchedulingStrategy(node_id, soft=True)  # It waits for the node, unless that is lost.
        sized = task(needs.gpus).options(name="play_trial", num_cpus=needs.cpus, scheduling_strategy=place)
        return sized.remote(sent, trial, needs)

    return launch


class _TaskQueue:
    """Starts trials as Ray tasks in their order, at most `jobs` at a time.

    Without `jobs`, the limit is the largest number of CPUs that the cluster has had, and at least `least_jobs`. The
    processes that share GPUs are then also limited to `gpu_places`.

    If any trial has actors or a GPU, a further trial starts only when its resources are free. Otherwise Ray schedules
    the tasks by their resources, and pending tasks make an autoscaler add nodes.
    """

    def __init__(self, backlog: Backlog, launch: _Launch, jobs: int | None, least_jobs: int) -> None:
        self._backlog = backlog
        self._launch = launch
        self._jobs = jobs
        self._most_cpus = least_jobs
        self._nodes = backlog.allocation.provided
        self._survey_due = 0.0
        self._running: dict[Any, Trial] = {}
        self._taken = Counter[Request]()

    def results(self) -> Generator[Result]:
        """Yields the result of each trial when it ends. Closing the generator cancels the running trials."""
        import ray

        try:
            while self._running or self._backlog.waiting:
                if not self._running:
                    self._backlog.fit_to_cluster()
                self._start_those_that_fit()
                ended, _ = ray.wait(list(self._running), timeout=_SURVEY_S)
                for task in ended:
                    trial = self._running.pop(task)
                    self._taken -= self._backlog.allocation.needs_at(trial.point).demand
                    result = _result_of(task, trial)
                    if self._backlog.retry(trial, result):
                        continue
                    if self._running:  # The free CPU does not wait until the result is stored.
                        self._start_those_that_fit()
                    yield result
        finally:
            for task in self._running:
                ray.cancel(task, force=True)  # The actors of a trial end with its process.

    def _start_those_that_fit(self) -> None:
        backlog = self._backlog
        if backlog.allocation.needs or time.monotonic() >= self._survey_due:
            self._update_nodes()
        while backlog.waiting and self._has_room():
            needs = backlog.next_needs
            trial = backlog.waiting.popleft()
            self._taken.update(needs.demand)
            node_id = backlog.relocation.targets.get(trial.number)
            self._running[self._launch(backlog.allocation.applied_to(trial), needs, node_id)] = trial

    def _update_nodes(self) -> None:
        state = survey()
        self._survey_due = time.monotonic() + _SURVEY_S
        cpus = _cpus_of(state.nodes)
        if state.autoscaler is not None and cpus < _cpus_of(self._nodes):
            return  # The autoscaler replaces lost nodes only if trials keep asking for them.
        if not cpus and _cpus_of(self._nodes):
            warn("the cluster has no CPU left; the study waits for a node to join")
        self._nodes = state.nodes
        self._most_cpus = max(self._most_cpus, cpus)

    def _has_room(self) -> bool:
        backlog = self._backlog
        if not self._running:
            return True
        if len(self._running) >= (self._jobs or self._most_cpus):
            return False
        # A last attempt runs alone, so that no trial fails because another one exhausts the memory of their node.
        # Only last attempts wait behind it.
        if backlog.is_last_attempt(backlog.waiting[0]):
            return False
        demand = self._taken + backlog.next_needs.demand
        on_gpus = sum(count for request, count in demand.items() if request.shares_gpu)
        adds_to_gpus = any(request.shares_gpu for request in backlog.next_needs.demand)
        if self._jobs is None and adds_to_gpus and on_gpus > gpu_places(self._nodes):
            return False
        return not backlog.allocation.needs or find_shortage(demand, self._nodes) is None


def _cpus_of(nodes: Sequence[Node]) -> int:
    return int(sum(node.cpus for node in nodes))


def _result_of(task: Any, trial: Trial) -> Result:
    import ray

    try:
        result: Result = ray.get(task)
    except ray.exceptions.WorkerCrashedError:
        return trial.failure("its process died") | {LOST: True}
    except ray.exceptions.NodeDiedError, ray.exceptions.ObjectLostError:
        return trial.failure("its node was lost") | {LOST: True}
    except ray.exceptions.RayError as error:
        lost = isinstance(error, ray.exceptions.OutOfMemoryError)
        return trial.failure(f"{type(error).__name__}: {' '.join(str(error).split())}") | {LOST: lost}
    return result
