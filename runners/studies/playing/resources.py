"""Divides the CPUs and GPUs of a cluster among the trials of a study."""

import math
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache, partial
from typing import Any

from ....topology._support.ignored import warn_ignored
from ...engines.cluster.deployment import Deployment
from ...engines.cluster.gpus.gpu_use import (
    can_use_gpu,
    highest_number,
    needs_gpu,
    provide_gpu,
    with_shared_gpus,
)
from ...engines.cluster.nodes import SHARED_GPU, Node, Request, gpu_places
from ...engines.cluster.placement import find_shortage
from ...engines.cluster.provisioning import provide
from ...engines.cluster.session import may_have_gpus, nodes
from ...engines.cluster.sharing import within_share
from ...experiments.building import deployment_of
from ...experiments.engine_settings import engine_uses
from ...experiments.experiment import Experiment
from ...experiments.present_gpus import names_gpus, without_gpus
from ...experiments.sections.model.devices import absent_devices, devices_of, idle_gpu_notes
from ...experiments.sections.topology.graph import topology_graph
from ..log import warn
from ..planning.plans import Plans
from ..planning.trials import Trial

_GPU_TASK = Request(cpus=1.0, gpus=SHARED_GPU)
"""The request of a trial that has networks, and no actors."""


@dataclass(frozen=True)
class Needs:
    """The cluster resources that a trial needs.

    Arguments:
        cpus: the number of CPUs for the Ray task that plays the trial.
        gpus: `SHARED_GPU` if that task shares a GPU, and otherwise 0.
        numbers_gpus: whether its models name their GPUs by number, so that the task must see all GPUs of its node.
        actors: maps each resource request to the number of the trial's actors that make this request. It is None if the
            trial has no actors.
        settings: the overrides `key=value` that make its actors request these resources.
    """

    cpus: float = 1.0
    gpus: float = 0.0
    numbers_gpus: bool = False
    actors: Counter[Request] | None = None
    settings: tuple[str, ...] = ()

    @property
    def demand(self) -> Counter[Request]:
        """A counter that maps each resource request to the number of the trial's processes that make this request."""
        return Counter([Request(self.cpus, self.gpus)]) if self.actors is None else self.actors


@dataclass(frozen=True)
class Allocation:
    """The resources of the trials that need actors or a GPU. Any other trial needs one CPU.

    Arguments:
        needs: the needs of a trial, for each point that has actors or uses a GPU.
        provided: the nodes of the cluster after it has grown to meet these needs. It is empty if there are no needs.
        lacking_gpus: the points that are played without the GPUs that they name.
    """

    needs: Mapping[int, Needs]
    provided: Sequence[Node]
    lacking_gpus: Collection[int] = ()

    def needs_at(self, point: int) -> Needs:
        """Returns the needs of a trial at any point."""
        return self.needs.get(point, Needs())

    def applied_to(self, trial: Trial) -> Trial:
        """Returns a trial with the settings that make its actors request their share."""
        trial = replace(trial, lacks_gpus=trial.point in self.lacking_gpus)
        return trial.with_settings(*self.needs_at(trial.point).settings)


def allocate(plans: Plans, trials: Sequence[Trial], *, jobs: int | None, serial: bool, resumed: bool) -> Allocation:
    """Waits until the cluster can provide the resources of the trials, and warns of GPUs that would stay idle.

    The trials with networks share the GPUs, in their actors or else in their tasks. `serial` trials are played in this
    process, and have no tasks. The trials of a `resumed` study use the CPU if the GPUs that they name are missing.
    """
    experiments = {trial.point: plans.experiments[trial.point] for trial in trials}
    lacks_gpus = partial(_lacks_gpus, serial=serial, on_cluster=cache(may_have_gpus))
    lacking = [point for point, experiment in experiments.items() if resumed and lacks_gpus(experiment)]
    if lacking:
        warn("the study names GPUs that are not available here, so its remaining trials use the CPU")
    experiments |= {point: without_gpus(experiments[point]) for point in lacking}

    with_actors = {point: experiments[point] for point in experiments_with_actors(plans, trials)}
    of_actors = _allocate_actors(with_actors, jobs, plans.file.planned)
    devices = {point: devices_of(experiment) for point, experiment in experiments.items() if point not in with_actors}
    if serial:
        for note in idle_gpu_notes(set[str]().union(*devices.values())):
            warn_ignored(note)
        return replace(of_actors, lacking_gpus=lacking)
    of_tasks = _allocate_gpu_tasks(devices, min(jobs or 1, len(trials)))
    return Allocation({**of_actors.needs, **of_tasks.needs}, of_tasks.provided or of_actors.provided, lacking)


def experiments_with_actors(plans: Plans, trials: Sequence[Trial]) -> dict[int, Experiment]:
    """Returns the experiments of those trials whose players run in Ray actors, by point."""
    experiments = {trial.point: plans.experiments[trial.point] for trial in trials}
    return {point: experiment for point, experiment in experiments.items() if engine_uses(experiment, "cluster")}


def _lacks_gpus(experiment: Experiment, *, serial: bool, on_cluster: Callable[[], bool]) -> bool:
    """Returns whether an experiment names GPUs that its trials cannot get. `on_cluster` is as `may_have_gpus`."""
    if serial and not engine_uses(experiment, "cluster"):
        return bool(absent_devices(devices_of(experiment)))
    return names_gpus(experiment) and not on_cluster()


def _allocate_gpu_tasks(devices: Mapping[int, set[str]], at_once: int) -> Allocation:
    """Lets the tasks of the trials with networks share the cluster's GPUs. `devices` has the devices of each point."""
    neural = {point: own for point, own in devices.items() if can_use_gpu(own)}
    if not neural:
        return Allocation({}, ())
    is_needed = any(map(needs_gpu, neural.values()))
    provided = provide_gpu(Deployment(), _GPU_TASK, at_once) if is_needed else nodes()
    if find_shortage({_GPU_TASK: 1}, provided) is not None:
        return Allocation({}, ())
    needs = {
        point: Needs(gpus=SHARED_GPU, numbers_gpus=highest_number(own) is not None) for point, own in neural.items()
    }
    return Allocation(needs, provided)


def _allocate_actors(with_actors: Mapping[int, Experiment], jobs: int | None, planned: int) -> Allocation:
    """Computes the cluster resources of the trials whose players run in Ray actors.

    A trial gets `play.workers` CPUs if that is set, and otherwise the CPUs are divided equally among the `jobs`. If
    neither is set, a trial gets one CPU for every five players, or more if the cluster would otherwise stay partly
    idle. The division is based on all `planned` trials, so that the last trials of a resumed study get no more CPUs
    than the earlier trials did. The `gpu_places` are divided in the same way.
    """
    games = {
        point: (deployment_of(experiment), list(topology_graph(experiment)))
        for point, experiment in with_actors.items()
    }
    devices = {point: devices_of(experiment) for point, experiment in with_actors.items()}
    if any(deployment.gpus is None and needs_gpu(devices[point]) for point, (deployment, _) in games.items()):
        provide_gpu(Deployment(), Request(gpus=SHARED_GPU))
    at_once = min(jobs or 1, planned)
    provided = _provide_actors(games.values(), at_once)
    needs = {}
    for point, (deployment, players) in games.items():
        total = sum(node.cpus for node in provided if node.fits(deployment.labels))
        if deployment.workers:
            share: float = deployment.workers
        elif jobs:
            share = total / at_once
        else:
            wanted = sum(request.cpus * count for request, count in deployment.wanted(players).items())
            share = max(wanted, total / planned)
        share = min(share, total) or 1.0
        if can_use_gpu(devices[point]):  # No model is built here, so any player may have a network.
            deployment = with_shared_gpus(deployment, {player: {"auto"} for player in players}, players, provided)
        chosen = within_share(deployment, players, provided, share)
        on_gpus = sum(request.shares_gpu for request in chosen.requests(players).values())
        places = max(1, gpu_places(provided) // min(jobs or planned, planned))
        if on_gpus > places and deployment.players_per_actor is None:
            deployment = replace(deployment, players_per_actor=math.ceil(len(players) / places))
            chosen = within_share(deployment, players, provided, share)
        needs[point] = _actor_needs(chosen, players)
    return Allocation(needs, provided)


def _actor_needs(deployment: Deployment, players: Sequence[Any]) -> Needs:
    settings = [f"cluster.players_per_actor={deployment.players_per_actor}", f"cluster.cpus={deployment.cpus:.4f}"]
    if deployment.on_failure == "restart":  # A trial saves no checkpoints. It is retried from its start.
        settings.append("cluster.on_failure=fail")
    return Needs(cpus=0.0, actors=Counter(deployment.requests(players).values()), settings=tuple(settings))


def _provide_actors(games: Iterable[tuple[Deployment, Sequence[Any]]], at_once: int) -> Sequence[Node]:
    """Waits until the cluster has room for the actors of each game, and returns the nodes of the cluster.

    A cluster that can grow is asked for enough resources for `at_once` trials.
    """
    provided: Sequence[Node] = ()
    asked = []
    for deployment, players in games:
        needed = deployment.needed(players)
        wanted = deployment.wanted(players)
        if (needed, wanted) not in asked:
            asked.append((needed, wanted))
            provided = provide(needed, Counter({one: n * at_once for one, n in wanted.items()}), deployment)
    return provided
