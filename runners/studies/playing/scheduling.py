"""Decides when and where the trials of a study are played."""

import contextlib
import os
from collections import Counter, deque
from collections.abc import Callable, Generator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, TypeAlias

from ....topology import trusting
from ....topology._support.ignored import warn_ignored
from ....topology._support.machine_limits import usable_cpus
from ....topology._support.names import script_definitions, using_definitions
from ...engines.cluster.cluster_state import survey
from ...engines.cluster.deployment import Deployment
from ...engines.cluster.errors import ShortageError
from ...engines.cluster.nodes import Node, Request
from ...engines.cluster.placement import find_shortage
from ...engines.cluster.provisioning import provide, require_whole_devices
from ...engines.cluster.session import nodes, nodes_to_start, ray_session
from ...engines.cluster.sharing import within_share
from ...experiments.experiment import Experiment
from ...experiments.prepare import deployment_of
from ...experiments.sections.topology.graph import topology_graph
from ...storage.credentials import without_credentials
from ..definition.study_file import StudyError, StudyFile
from ..planning.trials import Trial
from ..results import Result
from .idle_gpus import study_gpu_notes

Play: TypeAlias = Callable[..., Result]
"""A function with the signature of `play_trial`."""


@dataclass(frozen=True)
class Needs:
    """The cluster resources that a trial needs.

    Arguments:
        cpus: the number of CPUs for the Ray task that plays the trial.
        gpus: the number of GPUs for that task.
        actors: maps each resource request to the number of the trial's actors that make this request. It is None if the
            trial has no actors.
        settings: the overrides `key=value` that make its actors request these resources.
    """

    cpus: float = 1.0
    gpus: float = 0.0
    actors: Counter[Request] | None = None
    settings: tuple[str, ...] = ()

    @property
    def demand(self) -> Counter[Request]:
        """A counter that maps each resource request to the number of the trial's processes that make this request."""
        return Counter([Request(self.cpus, self.gpus)]) if self.actors is None else self.actors


def play_all(
    play: Play,
    file: StudyFile,
    base: Mapping[str, Any],
    measures: Mapping[str, Any],
    trials: Sequence[Trial],
    with_actors: Mapping[int, Experiment],
    devices: Mapping[int, set[str]],
    *,
    jobs: int | None,
    address: str | None,
) -> Generator[Result]:
    """Plays the trials, and yields the result of each when it ends.

    Trials run as Ray tasks: in the open Ray session, on the named cluster, or on a local cluster that ends with the
    study. They start in order, each as soon as its resources are free. A trial fails if it raises an exception or its
    process dies, and the others continue. With a single job, trials are played in this process instead.

    Arguments:
        base: the experiment of the study, including the folders that are searched for its input files.
        measures: the entries of `StudyFile.measure`, or Python objects in their place.
        with_actors: the experiment of each point whose players run in actors.
        devices: the devices of the models at each point that has no actors. The task of a trial requests one GPU if
            these devices include `cuda`.
        jobs: the maximum number of parallel trials, or None for one per CPU.
        address: the address of a Ray cluster; see `Deployment`.

    Raises:
        StartError: there is no cluster at the address, or it does not grow in time.
        TooLargeError: the cluster can never provide the resources of a trial.
    """
    points = {trial.point for trial in trials}
    with_actors = {point: plan for point, plan in with_actors.items() if point in points}
    here = min(jobs or usable_cpus(), len(trials))
    serial = here <= 1 and not joins_cluster(address, jobs, trials)
    with contextlib.ExitStack() as stack:
        if not serial:
            definitions = script_definitions(repr([base, {one for trial in trials for one in trial.settings}]))
            _require_portable({f"the study metric {name!r}": entry for name, entry in measures.items()} | definitions)
        if with_actors or not serial:
            stack.enter_context(ray_session(Deployment(address, workers=None if with_actors else here)))
        needs, there = _needs_of(with_actors, jobs, file.planned)
        on_gpu = set() if serial else {point for point in points if "cuda" in devices.get(point, ())}
        if on_gpu:
            there = _provide_gpus(min(jobs or 1, len(trials)))
            needs |= dict.fromkeys(on_gpu, Needs(gpus=1.0))
        gpus = 0.0 if serial else sum(node.gpus for node in there or nodes())
        others = {device for point in points - on_gpu for device in devices.get(point, ())}
        for note in study_gpu_notes(others, with_actors.values(), gpus, serial=serial):
            warn_ignored(note)
        trials = [replace(one, settings=(*one.settings, *needs.get(one.point, Needs()).settings)) for one in trials]
        if serial:
            for trial in trials:
                yield play(base, trial, measures, curves=file.curves)
            return
        # Without `needs`, Ray schedules the tasks by their resources, and pending tasks make an autoscaler add nodes.
        limit = jobs or max(here, int(sum(node.cpus for node in there or nodes())))
        yield from _as_tasks(play, file, base, measures, definitions, trials, needs, there, limit)


def joins_cluster(address: str | None, jobs: int | None, trials: Sequence[Trial]) -> bool:
    """Returns whether the trials are sent to an existing Ray cluster.

    The answer does not depend on the number of CPUs of this machine.
    """
    if jobs == 1 or not trials:
        return False
    return address not in (None, "local") or (len(trials) > 1 and not nodes_to_start(Deployment(address)))


def _require_portable(objects: Mapping[str, Any]) -> None:
    import ray.cloudpickle

    for name, entry in objects.items():
        try:
            ray.cloudpickle.dumps(entry)  # type: ignore[no-untyped-call]
        except Exception as error:
            raise StudyError(f"{name} cannot be sent to other processes ({error}); use jobs=1") from error


def _provide_gpus(count: int) -> Sequence[Node]:
    """Waits until the cluster has a GPU for at least one trial, and returns the nodes of the cluster.

    A cluster that can grow is asked for enough GPUs for `count` trials.
    """
    request = Request(cpus=1.0, gpus=1.0)
    try:
        return provide({request: 1}, {request: count}, Deployment())
    except ShortageError:
        raise ShortageError(
            "the models have the device cuda, but no node has a GPU; add one, or set model.options.device=cpu"
        ) from None


def _needs_of(
    with_actors: Mapping[int, Experiment], jobs: int | None, planned: int
) -> tuple[dict[int, Needs], Sequence[Node]]:
    """Computes the cluster resources of the trials whose players run in Ray actors.

    Returns a pair. The first element maps each point with actors to the `Needs` of that point. The second element lists
    the nodes of the cluster after it has grown to meet these needs.

    A trial gets `play.workers` CPUs if that is set, and otherwise the CPUs are divided equally among the `jobs`. If
    neither is set, a trial gets one CPU for every five players, or more if the cluster would otherwise stay partly
    idle. The division is based on all `planned` trials, so that the last trials of a resumed study get no more CPUs
    than the earlier trials did.
    """
    games = {point: (deployment_of(plan), list(topology_graph(plan))) for point, plan in with_actors.items()}
    there: Sequence[Node] = ()
    at_once, asked = min(jobs or 1, planned), []
    for deployment, players in games.values():
        demands = deployment.needed(players), deployment.wanted(players)
        if demands not in asked:
            asked.append(demands)
            there = provide(demands[0], Counter({one: n * at_once for one, n in demands[1].items()}), deployment)
    needs = {}
    for point, (deployment, players) in games.items():
        require_whole_devices(deployment, players, there)
        total = sum(node.cpus for node in there if node.fits(deployment.labels))
        wanted = sum(request.cpus * count for request, count in deployment.wanted(players).items())
        share = deployment.workers or (total / at_once if jobs else max(wanted, total / planned))
        chosen = within_share(deployment, players, there, min(share, total) or 1.0)
        settings = [f"cluster.players_per_actor={chosen.players_per_actor}", f"cluster.cpus={chosen.cpus:.4f}"]
        if chosen.on_failure == "restart":  # A trial saves no checkpoints. If it fails, a resumed study replays it.
            settings.append("cluster.on_failure=fail")
        needs[point] = Needs(0.0, 0.0, Counter(chosen.requests(players).values()), tuple(settings))
    return needs, there


def _as_tasks(
    play: Play,
    file: StudyFile,
    base: Mapping[str, Any],
    measures: Mapping[str, Any],
    definitions: Mapping[str, Any],
    trials: Sequence[Trial],
    needs: Mapping[int, Needs],
    there: Sequence[Node],
    limit: int,
) -> Generator[Result]:
    """Plays trials as Ray tasks, at most `limit` at a time, and yields their results.

    `needs` maps the index of a setting to the resources that each of its trials needs, and `there` lists the cluster's
    nodes. If `needs` is not empty, a further trial starts only when its resources are free on these nodes.
    """
    import ray

    def play_trial(received: Mapping[str, Any], *arguments: Any, **options: Any) -> Result:
        with using_definitions(received):
            return play(*arguments, **options)

    task: Any = ray.remote(max_retries=0)(trusting(play_trial))
    sent = ray.put(definitions)
    experiment, metrics, folder = ray.put(dict(base)), ray.put(dict(measures)), os.getcwd()
    waiting, running, taken = deque(trials), dict[Any, Trial](), Counter[Request]()

    def start_those_that_fit() -> None:
        nonlocal there
        if needs and (state := survey()).autoscaler is None:  # Nodes may have been lost. An autoscaler replaces them.
            there = state.nodes
        while waiting and len(running) < limit:
            own = needs.get(waiting[0].point, Needs())
            if needs and running and find_shortage(taken + own.demand, there) is not None:
                return
            trial = waiting.popleft()
            taken.update(own.demand)
            sized = task.options(num_cpus=own.cpus, num_gpus=own.gpus)
            running[sized.remote(sent, experiment, trial, metrics, curves=file.curves, folder=folder)] = trial

    try:
        start_those_that_fit()
        while running:
            (done,), _ = ray.wait(list(running))
            trial = running.pop(done)
            taken -= needs.get(trial.point, Needs()).demand
            start_those_that_fit()
            try:
                result = ray.get(done)
            except ray.exceptions.RayError as error:
                died = isinstance(error, ray.exceptions.WorkerCrashedError)
                why = "its process died" if died else f"{type(error).__name__}: {' '.join(str(error).split())}"
                result = without_credentials({"row": {**trial.row(why), "seconds": 0.0}, "curve": None})
            yield result
    finally:
        for left in running:
            ray.cancel(left, force=True)  # The actors of a trial end with its process.
