"""Divides the CPUs and GPUs of a cluster among the trials of a study."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ....topology._support.ignored import warn_ignored
from ...engines.cluster.deployment import Deployment
from ...engines.cluster.errors import ShortageError
from ...engines.cluster.nodes import Node, Request
from ...engines.cluster.provisioning import provide
from ...engines.cluster.session import nodes
from ...engines.cluster.sharing import within_share
from ...experiments.building import deployment_of
from ...experiments.engine_settings import engine_uses
from ...experiments.experiment import Experiment
from ...experiments.sections.model.devices import devices_of, idle_gpu_notes
from ...experiments.sections.topology.graph import topology_graph
from ..planning.plans import Plans
from ..planning.trials import Trial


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


@dataclass(frozen=True)
class Allocation:
    """The resources of the trials that need actors or a GPU. Any other trial needs one CPU.

    Arguments:
        needs: the needs of a trial, for each point that has actors or uses a GPU.
        provided: the nodes of the cluster after it has grown to meet these needs. It is empty if there are no needs.
    """

    needs: Mapping[int, Needs]
    provided: Sequence[Node]

    def needs_at(self, point: int) -> Needs:
        """Returns the needs of a trial at any point."""
        return self.needs.get(point, Needs())

    def applied_to(self, trial: Trial) -> Trial:
        """Returns a trial with the settings that make its actors request their share."""
        return trial.with_settings(*self.needs_at(trial.point).settings)


def allocate(plans: Plans, trials: Sequence[Trial], *, jobs: int | None, serial: bool) -> Allocation:
    """Waits until the cluster can provide the resources of the trials, and warns of GPUs that would stay idle.

    The task of a trial without actors requests one GPU if a model has the device `cuda`. `serial` trials are played in
    this process, and have no tasks.
    """
    with_actors = experiments_with_actors(plans, trials)
    allocation = _allocate_actors(with_actors, jobs, plans.file.planned)
    on_gpu = {}
    devices: set[str] = set()
    for point in {trial.point for trial in trials}.difference(with_actors):
        named = devices_of(plans.experiments[point])
        if "cuda" in named and not serial:
            on_gpu[point] = Needs(gpus=1.0)
        else:
            devices |= named
    if on_gpu:
        allocation = Allocation({**allocation.needs, **on_gpu}, _provide_gpus(min(jobs or 1, len(trials))))

    if serial:
        for note in idle_gpu_notes(devices):
            warn_ignored(note)
    elif devices and any(node.gpus for node in allocation.provided or nodes()):
        warn_ignored("parallel trials request no GPU; set model.options.device=cuda to give each trial one")
    return allocation


def experiments_with_actors(plans: Plans, trials: Sequence[Trial]) -> dict[int, Experiment]:
    """Returns the experiments of those trials whose players run in Ray actors, by point."""
    experiments = {trial.point: plans.experiments[trial.point] for trial in trials}
    return {point: experiment for point, experiment in experiments.items() if engine_uses(experiment, "cluster")}


def _allocate_actors(with_actors: Mapping[int, Experiment], jobs: int | None, planned: int) -> Allocation:
    """Computes the cluster resources of the trials whose players run in Ray actors.

    A trial gets `play.workers` CPUs if that is set, and otherwise the CPUs are divided equally among the `jobs`. If
    neither is set, a trial gets one CPU for every five players, or more if the cluster would otherwise stay partly
    idle. The division is based on all `planned` trials, so that the last trials of a resumed study get no more CPUs
    than the earlier trials did.
    """
    games = {
        point: (deployment_of(experiment), list(topology_graph(experiment)))
        for point, experiment in with_actors.items()
    }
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
        chosen = within_share(deployment, players, provided, min(share, total) or 1.0)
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
