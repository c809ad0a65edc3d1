"""The settings of a run on a Ray cluster."""

import contextlib
import itertools
import json
import math
import sys
from collections import Counter
from collections.abc import Callable, Collection, Hashable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Literal

from ....games import Game, PlayerSpec
from ....topology._support.json_text import load_json
from ...storage.atomic import write_whole
from ...storage.paths import RunPath
from ..pause import Wanted
from ..published import PublishedBatches
from .nodes import RESOLUTION, SHARED_GPU, Node, Request, gpu_places
from .placement import left_after

_CHOICES = {"on_failure": ("fail", "skip", "restart"), "placement": ("default", "spread")}

_FEW_PER_CPU = 5
"""The largest number of players per CPU for which each player gets its own process by default.

This many processes start in 7 s, or in 14 s if they import torch.
"""

_MOST_WANTED = 256
"""The upper limit on the optional resources that a run requests from an autoscaler.

The limit counts CPUs. For processes with an explicit resource request, it counts processes instead.
"""

PACKING = "cluster.json"
"""The name of the file that stores the name of a run and its number of players per actor.

The driver writes this file to the run's storage before it creates any actor. All nodes must be able to see it.
"""


def _to_standard_error(sentence: str) -> None:
    print(sentence, file=sys.stderr, flush=True)


@dataclass(frozen=True)
class Persistence:
    """The state and the callbacks with which a run is resumed or audited.

    Arguments:
        resume: the progress of an interrupted run, or None for a new run. The key `moves` holds each player's number of
            moves. The keys `time`, `messages`, `bytes`, `undelivered` and `seconds` hold the totals of the run. In
            synchronous play, `checkpoint` is the number of the common checkpoint. In asynchronous play, the optional
            key `heard` holds each player's message counts in the last record. The actors start from their checkpoints.
            A checkpoint between two observations also needs the keys `observed_at` and `logged` of `on_checkpoint`.
        kept: an archive for a privacy audit. The actors keep published batches. These batches are merged into the
            archive at each measurement and at the end.
        say: a callback that receives a message about each step that takes more than a few seconds. The default prints
            to standard error.
        on_observation: a callback that is called after the caller has processed an observation and asks for the next
            one. It is also called while a resumed run repeats the moves that were made after its checkpoint. Its
            argument is a function that makes all actors save a checkpoint. After a call of that function, the run can
            be stopped and resumed later. In simulated time, it is called only at measurements, checkpoints and stop
            requests, because the actors are otherwise ahead of the observations.
        on_checkpoint: a callback that is called when all actors have saved a common checkpoint. It gets
            the checkpoint's number and the progress for `resume`.
        whole_states: whether `keep_states` fetches the whole state of each player. Otherwise the mailboxes and random
            streams stay with the actors, and only the models are fetched.
        stop_requested: a function that is asked between observations. If it returns True, `on_observation` is called
            without waiting for the next observation.
    """

    resume: Mapping[str, Any] | None = None
    kept: PublishedBatches | None = None
    say: Callable[[str], None] = _to_standard_error
    on_observation: Callable[[Callable[[], None]], None] = lambda save: None
    on_checkpoint: Callable[[int, dict[str, Any]], None] = lambda number, progress: None
    whole_states: bool = True
    stop_requested: Callable[[], bool] = lambda: False
    _wanted: Wanted | None = field(default=None, kw_only=True, repr=False)


@dataclass(frozen=True)
class Resources:
    """The Ray resources that the process of one player requests.

    For a field that is None, the process requests the same amount as the other actors.

    Arguments:
        cpus: the number of CPUs, which may be a fraction.
        gpus: a fraction of one GPU, or a whole number of GPUs.
        memory: the memory in bytes.

    Raises:
        ValueError: a number is negative or not finite.
    """

    cpus: float | None = None
    gpus: float | None = None
    memory: float | None = None

    def __post_init__(self) -> None:
        for name, value in vars(self).items():
            if value is not None and not 0 <= value < math.inf:
                raise ValueError(f"{name} of a player is {value}, expected a finite number of at least 0")


@dataclass(frozen=True)
class Deployment:
    """Where the actors of a run are placed, and how they run.

    Arguments:
        address: the address of an existing Ray cluster (`host:port` or `auto`). The owner of that cluster can run code
            on this machine. `local` starts a cluster that listens on loopback and ends with the run. None uses the open
            Ray session, or else the cluster that RAY_ADDRESS names, or else starts a local cluster.
        namespace: the Ray namespace of the actors.
        run: the name of the run, which distinguishes runs on one cluster.
        workers: the number of CPUs that Ray may use if it is started here, or None for all.
        players_per_actor: the number of players that share a process. By default each player has its own process if
            there are at most five players per CPU. With more players, they are divided among one process per CPU.
            By default, at most eight processes share a GPU.
        cpus: the CPUs that each actor requests, which may be a fraction. None divides the cluster's CPUs equally.
        gpus: the GPUs that each actor requests, as a fraction of one device or a whole number. With None, the actors
            whose models have the device `auto` or `cuda` share all GPUs of the cluster. With 0, no actor sees a GPU.
        placement: `spread` puts actors on as many nodes as possible. `default` leaves the placement to Ray, which packs
            actors onto few nodes.
        labels: the Ray node labels that restrict where actors run.
        nodes: node labels for single players. Each of these players has its own process.
        players: resources for single players. Each of these players has its own process.
        rate: the moves per second of each player's Poisson clock in asynchronous play. With None, players move without
            pause and nothing is predicted. Time is counted in moves, so the rate does not change predictions. If the
            machine cannot keep up, messages are late or replaced, and errors settle below the predicted floor.
        patience: the timeout in seconds for one player's move or evaluation, or for an actor's answer, after which the
            run is abandoned. The time for which a player waits for its turn does not count.
        on_failure: what happens when a model raises an exception or a process dies. `fail` ends the run. `skip`
            continues without the affected players. `restart` rolls the affected players back to their last checkpoint.
        restarts: the limit on restarts of each process, and on restarts of the models in a process.
        storage: a folder for checkpoints and logs, or None to save nothing. All nodes must be able to reach the folder.
        checkpoint_seconds: the interval between checkpoints, in seconds.
        oversubscribe: whether to start even if the estimated resources exceed those available, and to wait for more
            nodes instead of refusing a request that the cluster cannot meet.
        source: a function that takes a player and returns a builder function. The builder is called in the player's own
            process, and creates the player's specification and rows. The game then need not hold any rows. None uses
            the specifications of the game.
        settled: a callback that each process calls after building its players, to release what `source` caches.
        persistence: the state to resume from, and callbacks for the progress of the run.
        start_timeout: the timeout in seconds for each step of the start, which may be infinite. The steps are waiting
            for nodes to join, waiting for busy resources to become free, and starting the processes. With None, each of
            the two waits may take 600 s. Starting the processes may then take 60 s, plus 5 s per process and 1 s per 50
            players.

    Raises:
        ValueError: a number is out of range, a choice is unknown, or settings conflict.
    """

    address: str | None = None
    namespace: str = "nashgossip"
    run: str = ""
    workers: int | None = None
    players_per_actor: int | None = None
    cpus: float | None = None
    gpus: float | None = None
    placement: Literal["default", "spread"] = "default"
    labels: Mapping[str, str] = field(default_factory=dict)
    nodes: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    players: Mapping[str, Resources] = field(default_factory=dict)
    rate: float | None = 20.0
    patience: float = 600.0
    on_failure: Literal["fail", "skip", "restart"] = "fail"
    restarts: int = 10
    storage: RunPath | None = None
    checkpoint_seconds: float = 10.0
    oversubscribe: bool = False
    source: Callable[[Hashable], Callable[[], PlayerSpec]] | None = None
    settled: Callable[[], None] | None = None
    persistence: Persistence = field(default_factory=Persistence)
    start_timeout: float | None = None
    _gpu_sharers: frozenset[Hashable] = field(default=frozenset(), kw_only=True, repr=False)

    def __post_init__(self) -> None:
        if self.players_per_actor is not None and self.players_per_actor < 1:
            raise ValueError(f"players_per_actor is {self.players_per_actor}, expected a whole number of at least 1")
        gpus = self.gpus or 0.0
        for name, value in {"cpus": self.cpus or 0.0, "gpus": gpus, "restarts": self.restarts}.items():
            if not value >= 0:
                raise ValueError(f"{name} is {value}, expected a number of at least 0")
        if self.start_timeout is not None and not self.start_timeout > 0:
            raise ValueError(f"start_timeout is {self.start_timeout}, expected a number of seconds above 0")
        own = {f"gpus of player {player}": resources.gpus or 0.0 for player, resources in self.players.items()}
        for name, value in {"gpus": gpus, **own}.items():
            if value > 1 and value % 1 != 0:
                raise ValueError(
                    f"{name} is {value}, expected a fraction of one GPU or a whole number, because Ray does not "
                    "combine parts of several devices"
                )
        for name, choices in _CHOICES.items():
            if getattr(self, name) not in choices:
                raise ValueError(f"{name} is {getattr(self, name)!r}, expected one of: {', '.join(choices)}")

    def fitted(self, players: Sequence[Hashable], nodes: Sequence[Node]) -> Deployment:
        """Returns a copy of the deployment with `players_per_actor` chosen to fit the nodes, if it is not set."""
        if self.players_per_actor is not None:
            return self
        alone = [self.request_of(player) for player in players if self._alone(player)]
        left = left_after(alone, nodes)
        common = self.request_of(None)

        def room(request: Request) -> float:
            """Returns the number of processes with this request that fit."""
            if request.shares_gpu:
                return sum(min(node.room(request), gpu_places([node])) for node in left)
            return sum(node.room(request) for node in left)

        def most_processes(count: int, request: Request) -> float:
            """Returns the limit on processes for `count` players, which is infinite if each can have its own."""
            if count <= room(replace(request, cpus=self.cpus or 1 / _FEW_PER_CPU)):
                return math.inf
            return max(1, room(replace(request, cpus=max(self.cpus or 1.0, 1.0))))

        sharing = len(players) - len(alone)
        on_cpus = most_processes(sharing, common)
        on_gpus = most_processes(self._common_gpu_sharers(), replace(common, gpus=SHARED_GPU))
        return replace(self, players_per_actor=max(1, math.ceil(sharing / min(on_cpus, on_gpus))))

    def request_of(self, player: Hashable | None) -> Request:
        """Returns the resource request of a player's process, or the default request if `player` is None."""
        name = "" if player is None else str(player)
        own = self.players.get(name, Resources())
        cpus = self.cpus if own.cpus is None else own.cpus
        return Request(
            cpus=RESOLUTION if cpus is None else cpus,
            gpus=SHARED_GPU if player in self._gpu_sharers else self.given_gpus(player) or 0.0,
            memory=own.memory or 0.0,
            labels=tuple(sorted(self.labels_of(name).items())),
        )

    def given_gpus(self, player: Hashable | None) -> float | None:
        """Returns the GPUs that the settings give to a player's process, or None if they leave that open."""
        own = self.players.get("" if player is None else str(player))
        if own is None or own.gpus is None:
            return self.gpus
        return own.gpus

    def requests(self, players: Sequence[Hashable], absent: Collection[Hashable] = ()) -> dict[int, Request]:
        """Returns the resource request of each process, by process index.

        A process is left out if all of its players are in `absent`. Since a run may permute the players that share
        processes, those that share GPUs are assumed to be in as many processes as possible.
        """
        members = {home: player for player, home in self.homes(players).items() if player not in absent}
        common = self.request_of(None)
        on_gpus = itertools.repeat(replace(common, gpus=SHARED_GPU), self._common_gpu_sharers())
        return {
            home: self.request_of(player) if self._alone(player) else next(on_gpus, common)
            for home, player in members.items()
        }

    def needed(self, players: Sequence[Hashable], absent: Collection[Hashable] = ()) -> Counter[Request]:
        """Returns the minimum resources of a run, as a mapping from each resource request to a number of processes.

        If `players_per_actor` is unset, one process is counted for all players that have no nodes or resources of their
        own.
        """
        tightest = replace(self, players_per_actor=self.players_per_actor or len(players))
        return Counter(tightest.requests(players, absent).values())

    def wanted(self, players: Sequence[Hashable]) -> Counter[Request]:
        """Returns the resources to ask an autoscaler for, as a mapping from each resource request to a count.

        With these resources, the method `fitted` can give each player its own process. A process without an explicit
        resource request counts as 1/5 CPU for each of its players, up to one CPU. These fractions are added up and
        requested as whole CPUs.
        """
        share = min(1.0, (self.players_per_actor or 1) / _FEW_PER_CPU)
        wanted = Counter[Request]()
        for request, count in Counter(self.requests(players).values()).items():
            if request.is_share:
                wanted[replace(request, cpus=1.0)] += math.ceil(count * share - 1e-9)
            else:
                wanted[request] += count
        return Counter({request: min(count, _MOST_WANTED) for request, count in wanted.items()})

    def homes(self, players: Sequence[Hashable]) -> dict[Hashable, int]:
        """Assigns the players to processes, and returns the index of each player's process.

        Consecutive players share a process, except that a player with its own node labels or resources gets its own
        process. A run has these processes, but may permute the players that share them; see `partition.homes_of`.
        """
        homes: dict[Hashable, int] = {}
        numbers = itertools.count()
        shared = 0
        room = 0
        for player in players:
            if self._alone(player):
                homes[player] = next(numbers)
                continue
            if room <= 0:
                shared = next(numbers)
                room = self.players_per_actor or 1
            homes[player], room = shared, room - 1
        return homes

    def _alone(self, player: Hashable) -> bool:
        return str(player) in self.nodes or str(player) in self.players

    def _common_gpu_sharers(self) -> int:
        """Returns the number of players that share GPUs, and have no nodes or resources of their own."""
        return sum(not self._alone(player) for player in self._gpu_sharers)

    def labels_of(self, player: str) -> dict[str, str]:
        """Returns the node labels that restrict where a player runs. Without labels it may run anywhere."""
        return {**self.labels, **self.nodes.get(player, {})}


def as_saved(deployment: Deployment) -> Deployment:
    """Returns the deployment with `players_per_actor` set to the value that a resumed run has stored.

    The deployment of a new run is returned unchanged. A resumed run keeps its assignment of players to processes even
    if the number of CPUs has changed, because each process has its own checkpoint.
    """
    if deployment.storage is None or deployment.persistence.resume is None:
        return deployment
    saved = None  # The run may have been killed before it wrote the file.
    with contextlib.suppress(FileNotFoundError):
        saved = load_json(deployment.storage / PACKING, dict).get("players_per_actor")
    return replace(deployment, players_per_actor=saved or deployment.players_per_actor or 1)


def packed(deployment: Deployment, game: Game, there: Sequence[Node]) -> Deployment:
    """Decides how many players share an actor, and returns the deployment with `players_per_actor` set to that number.

    The number is also stored beside the checkpoints. The argument `there` lists the nodes of the cluster.
    """
    storage = deployment.storage
    key = "players_per_actor"
    deployment = as_saved(deployment).fitted(game.players, there)
    if storage is not None:
        storage.mkdir(parents=True, exist_ok=True)
        write_whole(storage / PACKING, json.dumps({"run": deployment.run, key: deployment.players_per_actor}).encode())
    return deployment
