"""Where the actors of a run live, whether there is room for them, and the errors that end a run on a cluster."""

import contextlib
import itertools
import json
import math
import sys
from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from typing import Any, Literal, final

from rich.filesize import decimal

from ....agents import Blueprint, blueprints
from ....agents.actors.plan import HostPlan
from ....games import Game, PlayerSpec
from ....topology import GraphSequence, trusted
from ....topology.old_names import old_member
from ...storage.checkpoints import CheckpointStore
from ...storage.journal import Journal
from ...storage.paths import RunPath, is_listed, write_whole
from ..published import PublishedBatches

_CHOICES = {"on_failure": ("fail", "skip", "restart"), "placement": ("default", "spread")}

_FEW_PER_CPU = 5
"""Players for each CPU up to which each has a process of its own: they start within 7 s, or 14 s with torch."""

PACKING = "cluster.json"
"""File in the storage of a run that the supervisor writes before it makes any actor; all nodes have to see it."""


def _to_standard_error(sentence: str) -> None:
    print(sentence, file=sys.stderr, flush=True)


@dataclass(frozen=True)
class Persistence:
    """The state and callbacks by which a run is resumed or audited.

    Arguments:
        resume: what a run had come to: `moves` of each player, `time`, `messages`, `bytes`, `undelivered`, `seconds`,
            and in rounds the `checkpoint` that all go back to; in gossip perhaps `heard`, of each player what the last
            record says of messages to it. The actors start from their checkpoints. None begins a new run.
        kept: takes in, at measurements and at the end, the batches that players have published and actors have kept.
        on_start: called before any actor is made, with what the start will take.
        say: is told of each step that takes more than a few seconds, while it lasts; by default the standard error is.
        on_observation: called after each observation has been consumed, and while a resumed run repeats unsaved moves,
            with a function that lets all actors save a checkpoint, after which the run can be given up and resumed.
        on_checkpoint: called in rounds when all have saved a checkpoint, with its number and what the run has come to,
            for `resume`.
    """

    resume: Mapping[str, Any] | None = None
    kept: PublishedBatches | None = None
    on_start: "Callable[[StartEstimate], None] | None" = None
    say: Callable[[str], None] = _to_standard_error
    on_observation: Callable[[Callable[[], None]], None] | None = None
    on_checkpoint: Callable[[int, dict[str, Any]], None] | None = None


@dataclass(frozen=True)
class Resources:
    """What the process of one player asks for, by Ray's count; None as the others do.

    Arguments:
        cpus: CPUs, which may be a fraction.
        gpus: GPUs, which may be a fraction.
        memory: bytes.

    Raises:
        ValueError: a number below 0.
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
    """Where and how the actors of a run live.

    Arguments:
        address: of a Ray cluster that is there (`host:port`, or `auto`), whose owner can run code here; `local` starts
            one on this machine, on loopback, that ends with the run. None takes the session that is open, the one that
            RAY_ADDRESS names, or starts one.
        namespace: of the actors' names.
        run: name of the run, by which several on one cluster are told apart.
        workers: CPUs that Ray may use when it is started here; None for all.
        players_per_actor: players that share a process. By default each has its own while there are at most five for
            a CPU; more of them share as many processes as there are CPUs.
        cpus: CPUs that each actor asks for, which may be a fraction; None shares all CPUs of the cluster equally.
        gpus: GPUs that each actor asks for, which may be a fraction.
        placement: `spread` puts actors on as many nodes as possible; `default` leaves it to Ray, which packs.
        labels: nodes that actors may live on, by Ray's node labels.
        nodes: player → labels of the nodes that it may live on. Such a player has a process of its own.
        players: player → what its process asks for. Such a player has a process of its own.
        rate: moves per second of each player's Poisson clock in asynchronous play; None moves without pause, of which
            nothing is predicted. Time is counted in moves, so that slower clocks change no prediction. On a machine
            that cannot keep up messages come late or are replaced, and errors settle below the predicted floor.
        patience: seconds that a player may take for a move, or an actor for an answer, before the run is given up.
        on_failure: when a model raises or a process dies: `fail` ends the run, `skip` goes on without its players,
            `restart` takes them back to their last checkpoint.
        restarts: times that each process is restarted, and that the models of a process are.
        storage: folder for checkpoints and logs that all nodes can reach; None saves none.
        checkpoint_seconds: between checkpoints.
        lease: has no meaning any more: actors end with the process that started them.
        oversubscribe: whether to start more processes than there is room for by estimate.
        source: player → a function that makes its specification, rows and all, in the process where the player is
            built; the game need then hold no rows. None takes the specifications of the game.
        settled: called in each process when all of its players have been built, to let go of what `source` keeps.
        persistence: what the run goes on from, and callbacks for its progress.

    Raises:
        ValueError: a number out of range, an unknown word, or settings that exclude each other.
    """

    address: str | None = None
    namespace: str = "nashgossip"
    run: str = ""
    workers: int | None = None
    players_per_actor: int | None = None
    cpus: float | None = None
    gpus: float = 0.0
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
    lease: float = 600.0
    oversubscribe: bool = False
    source: Callable[[Hashable], Callable[[], PlayerSpec]] | None = None
    settled: Callable[[], None] | None = None
    persistence: Persistence = field(default_factory=Persistence)

    def __post_init__(self) -> None:
        if not isinstance(self.players, Mapping):
            raise ValueError(
                f"players is {self.players!r}, expected player → `Resources`; give what follows nodes by name"
            )
        if self.players_per_actor is not None and self.players_per_actor < 1:
            raise ValueError(f"players_per_actor is {self.players_per_actor}, expected a whole number of at least 1")
        for name, value in {"cpus": self.cpus or 0.0, "gpus": self.gpus, "restarts": self.restarts}.items():
            if not value >= 0:
                raise ValueError(f"{name} is {value}, expected a number of at least 0")
        for name, choices in _CHOICES.items():
            if getattr(self, name) not in choices:
                raise ValueError(f"{name} is {getattr(self, name)!r}, expected one of: {', '.join(choices)}")

    def fitted(self, players: Sequence[Hashable], nodes: "Sequence[Node]") -> "Deployment":
        """The same, with `players_per_actor` as these nodes can serve them, where it was left open."""
        if self.players_per_actor is not None:
            return self
        allowed = [node for node in nodes if node.fits(self.labels)]

        def room(cpus: float) -> int:
            """Processes that there is room for if each takes so many CPUs."""
            return sum(node.room(cpus, self.gpus) for node in allowed)

        sharing = sum(not self._alone(player) for player in players)
        if sharing <= room(self.cpus or 1 / _FEW_PER_CPU):
            return replace(self, players_per_actor=1)
        processes = max(1, room(max(self.cpus or 1.0, 1.0)))
        return replace(self, players_per_actor=math.ceil(sharing / processes))

    def homes(self, players: Sequence[Hashable]) -> dict[Hashable, int]:
        """Player → number of its process. Players that follow each other share one, but for those with nodes or
        resources of their own."""
        homes: dict[Hashable, int] = {}
        numbers, shared, room = itertools.count(), 0, 0
        for player in players:
            if self._alone(player):
                homes[player] = next(numbers)
                continue
            if room <= 0:
                shared, room = next(numbers), self.players_per_actor or 1
            homes[player], room = shared, room - 1
        return homes

    def _alone(self, player: Hashable) -> bool:
        return str(player) in self.nodes or str(player) in self.players

    def labels_of(self, player: str) -> dict[str, str]:
        """The labels of the nodes that a player may live on; none for any node."""
        return {**self.labels, **self.nodes.get(player, {})}


def packed(deployment: Deployment, game: Game, there: "Sequence[Node]") -> Deployment:
    """The deployment with a number of players to a process, which is kept beside the checkpoints.

    A run that goes on has the processes of before, however many CPUs there are now: each has a checkpoint of its own.
    """
    storage, key = deployment.storage, "players_per_actor"
    if storage is not None and deployment.persistence.resume is not None:
        saved = None  # earlier versions had no such file, and a process for each player unless told otherwise
        with contextlib.suppress(FileNotFoundError):
            saved = json.loads((storage / PACKING).read_text("utf-8")).get(key)
        deployment = replace(deployment, players_per_actor=saved or deployment.players_per_actor or 1)
    else:
        deployment = deployment.fitted(game.players, there)
    if storage is not None:
        storage.mkdir(parents=True, exist_ok=True)
        write_whole(storage / PACKING, json.dumps({"run": deployment.run, key: deployment.players_per_actor}).encode())
    return deployment


# --- which actor has which players -----------------------------------------------------------------------------------


@final
class Layout:
    """The actors of a game. Players that follow each other in the graph's order share a process.

    Arguments:
        seed: of all random streams.
        deployment: how many players share a process, and what to do in trouble.
        graphs: graphs that take over from each other; the game's own by default.
        synchronous: whether the actors play in rounds.

    `homes` is player → number of its actor, `indices` are these numbers. `changes` are the times, in moves, at which
    the next graph takes over; `absent` holds the absent players of each graph. `first_graph` is the number of the graph
    in which the run begins or is resumed. `pulls` says whether some players ask others.
    """

    def __init__(
        self,
        game: Game,
        seed: int,
        deployment: Deployment,
        graphs: GraphSequence | None = None,
        *,
        synchronous: bool = False,
    ) -> None:
        self.deployment, self.synchronous = deployment, synchronous
        self.game, self._seed = game, seed
        self.pulls = any(spec.gossip.pulls for spec in game.specs.values())
        self._graphs = [game.graph] if graphs is None else [piece.graph for piece in graphs]
        self.absent = [frozenset()] if graphs is None else [graphs.absent_at(piece.start) for piece in graphs]
        self.changes = () if graphs is None else graphs.changes
        self.homes = deployment.homes(game.players)
        self.indices = sorted(set(self.homes.values()))
        resume = deployment.persistence.resume or {}
        checkpoint, time = resume.get("checkpoint", 0), resume.get("time", 0)
        self.first_graph = self.saved_in(checkpoint) if synchronous else self.in_force(time)

    def in_force(self, now: float) -> int:
        """The number of the graph at a time, in moves."""
        return sum(at <= now for at in self.changes)

    def saved_in(self, now: float) -> int:
        """The number of the graph in which a checkpoint in rounds was saved: before those that change at that time."""
        return sum(math.ceil(at) < now for at in self.changes)

    def living(self, graph_index: int) -> list[int]:
        """The actors there should be in the graph of this number.

        An actor whose players have all left ends. In rounds, and where nothing is saved, it stays if one of them comes
        back later, as only its memory knows what that player knew.
        """

        def needed(absences: Sequence[frozenset[Hashable]]) -> set[int]:
            return {home for absent in absences for player, home in self.homes.items() if player not in absent}

        if self.deployment.storage is not None and not self.synchronous:
            return sorted(needed([self.absent[graph_index]]))
        return sorted(needed(self.absent[: graph_index + 1]) & needed(self.absent[graph_index:]))

    def players_of(self, *indices: int) -> list[Hashable]:
        """The players of some actors."""
        return [player for player, home in self.homes.items() if home in indices]

    def labels_of(self, index: int) -> dict[str, str]:
        """Labels of the nodes that an actor may live on."""
        return self.deployment.labels_of(str(self.players_of(index)[0]))

    def resources_of(self, index: int) -> Resources:
        """What an actor asks for besides what all do."""
        return self.deployment.players.get(str(self.players_of(index)[0]), Resources())

    @cached_property
    def listening(self) -> list[dict[int, list[int]]]:
        """For each graph: number of an actor → the others that may receive from it, also along earlier graphs."""
        by_graph = []
        homes: dict[int, set[int]] = {index: set() for index in self.indices}
        for row in self._blueprints_by_graph:
            for blueprint in row:
                others = (*blueprint.listeners, *blueprint.neighbours)  # requests travel against the edges
                homes[self.homes[blueprint.name]] |= {self.homes[other] for other in others}
            by_graph.append({index: sorted(others - {index}) for index, others in homes.items()})
        return by_graph

    def plan(self, index: int, **services: Callable[..., Any]) -> HostPlan:
        """The plan of the actor of this number; `services` are its `find`, `put` and `restarted`."""
        deployment, name = self.deployment, f"actor-{index:05d}"
        here = [[one for one in row if self.homes[one.name] == index] for row in self._blueprints_by_graph]
        involved = {p for row in here for one in row for p in (one.name, *one.neighbours, *one.listeners)}
        storage, kept = deployment.storage, deployment.persistence.kept
        return HostPlan(
            index=index,
            blueprints_by_graph=here,
            absent=self.absent,
            homes={player: self.homes[player] for player in self.homes if player in involved},
            positions={player: k for k, player in enumerate(self.homes) if player in involved},
            rate=deployment.rate,
            synchronous=self.synchronous,
            settled=deployment.settled,
            shared=(lambda: True) if storage is None else partial(is_listed, storage / PACKING),
            pulls=self.pulls,
            policy=deployment.on_failure,
            restarts=deployment.restarts,
            store=None if storage is None else CheckpointStore(storage / "checkpoints", name),
            checkpoint_seconds=deployment.checkpoint_seconds,
            log=None if storage is None else Journal(storage / "logs" / f"{name}.jsonl"),
            archive=None if kept is None else kept.among(involved),
            graph_index=self.first_graph,
            trusted=trusted(),
            **services,
        )

    @cached_property
    def _blueprints_by_graph(self) -> list[Sequence[Blueprint]]:
        game, by_graph = self.game, list[Sequence[Blueprint]]()
        for graph in self._graphs:
            played = game if graph is game.graph else Game(graph, game.specs, anchored=game.anchored)
            # Ray limits the threads of a process by the CPUs that it asked for
            by_graph.append([replace(one, players=1) for one in blueprints(played, self._seed, self.deployment.source)])
        return by_graph


# --- room ------------------------------------------------------------------------------------------------------------


@dataclass(frozen=True)
class Node:
    """A machine of the cluster: its CPUs and GPUs by Ray's count, and its labels."""

    cpus: float
    gpus: float = 0.0
    labels: Mapping[str, str] = field(default_factory=dict)

    def fits(self, selectors: Mapping[str, str]) -> bool:
        """Whether processes that ask for these labels can live here. Selectors are Ray's: `a`, `!a`, `in(a, b)`."""
        for name, selector in selectors.items():
            wanted = selector.removeprefix("!").strip()
            choices = wanted[3:-1].split(",") if wanted.startswith("in(") else [wanted]
            listed = self.labels.get(name) in [choice.strip() for choice in choices]
            if listed == selector.startswith("!"):
                return False
        return True

    def room(self, cpus: float, gpus: float) -> int:
        """How many processes fit that take so many CPUs and GPUs each."""
        most = self.cpus / cpus if gpus == 0 else min(self.cpus / cpus, self.gpus / gpus)
        return int(most + 1e-9)  # 0.3 / 0.1 is less than 3


def equal_share(actors: Sequence[tuple[float | None, Mapping[str, str]]], nodes: Sequence[Node]) -> float:
    """The CPUs that each actor can ask for, 1 at most, so that all find a node.

    An actor has to fit on one node, whatever all have together. The node with the most CPUs is left out where others
    can do: should a node be lost, its players have somewhere to go.

    Arguments:
        actors: of each the CPUs that it asks for, None for an equal share, and the labels that its node must have.
        nodes: of the cluster.

    >>> three_hosts = [Node(1.0)] * 3
    >>> equal_share([(None, {})] * 10, three_hosts)
    0.2
    """
    free, sharing = [node.cpus for node in nodes], [0] * len(nodes)
    largest = max(range(len(nodes)), key=free.__getitem__, default=0)
    for cpus, labels in sorted(actors, key=lambda actor: actor[0] is None):  # those that know what they need come first
        allowed = [k for k, node in enumerate(nodes) if node.cpus > 0 and node.fits(labels)]
        allowed = [k for k in allowed if k != largest] or allowed
        if allowed and cpus is not None:
            free[max(allowed, key=free.__getitem__)] -= cpus
        elif allowed:
            sharing[max(allowed, key=lambda k: free[k] / (sharing[k] + 1))] += 1
    share = min([1.0, *(cpus / count for cpus, count in zip(free, sharing, strict=True) if count)])
    return max(int(share * 10_000 + 1e-6), 1) / 10_000  # Ray's resolution, rounded down so that all shares fit


_MIB = 2**20

PROCESS_COSTS = {False: (70 * _MIB, 1.4), True: (240 * _MIB, 2.8)}
"""Memory and processor seconds that a Ray worker takes to start, by whether it imports torch (measured in 2026): 60 to
69 MiB and 1.2 s to 1.5 s; with torch 180 to 240 MiB and 2 s to 3.5 s, and the networks come on top."""

PLAYER_BYTES = 30_000
"""Memory of a player besides its rows, its messages and its process: 20 kB were measured of Gaussian players
(`benchmarks/cluster.py memory`)."""

PROCESSES_PER_CPU = 100
"""Processes on one processor from which on a run is refused: players that share one are late by a hundred turns."""


@dataclass(frozen=True)
class StartEstimate:
    """What it takes to start the actors of a run: `memory` in bytes, and `seconds` if nothing else needs the CPUs."""

    processes: int
    players: int
    memory: int
    seconds: float

    sentence = old_member("__str__", called=True)

    def __str__(self) -> str:
        players, processes = (
            f"{count} {name}{ending if count > 1 else ''}"
            for count, name, ending in ((self.players, "player", "s"), (self.processes, "process", "es"))
        )
        return f"{players} in {processes}: about {decimal(self.memory)} of memory, {self.seconds:.0f} s to start"


def estimate_start(game: Game, deployment: Deployment, cpus: float, moves: int = 1) -> StartEstimate:
    """What it takes to start the actors of a game on so many CPUs, and to hold what they hear in so many moves."""
    processes = len(set(deployment.homes(game.players).values()))
    neural = "torch" in sys.modules and any(spec.model is not None for spec in game.specs.values())
    base, seconds = PROCESS_COSTS[neural]
    kept = deployment.persistence.kept
    rows = sum(_bytes_of_rows(game, player, 0 if kept is None else kept.limit, moves) for player in game.players)
    memory = processes * base + len(game.players) * PLAYER_BYTES + rows
    return StartEstimate(processes, len(game.players), memory, seconds * max(1.0, processes / cpus))


def _bytes_of_rows(game: Game, player: Hashable, kept: int, moves: int) -> int:
    """Bytes of a player's own rows, of its neighbours' messages, and of the batches that are kept of it.

    Messages and batches that are replaced count twice: one is there while it replaces another.
    """
    spec, heard = game.specs[player], 0
    for other in (game.specs[j] for j in game.graph.pred[player] if j != player):
        if (most := spec.gossip.keeps.budget or other.samples * (spec.gossip.keeps.window or 0)) > 0:
            heard += 2 * most
        else:  # everything that is said
            every = (other if other.gossip.pushes else spec).gossip.every
            heard += other.samples * (1 if every is None else 1 + moves // every)
    row = sum(math.prod(v.shape) * v.dtype.itemsize for v in game.space(player))
    return row * (spec.rows + heard + 2 * kept * spec.samples)


def require_room(estimate: StartEstimate, resources: Mapping[str, float]) -> None:
    """Refuses a run for which there is no room.

    Arguments:
        estimate: what it takes.
        resources: what there is, as `ray.cluster_resources()` tells: `CPU`, and `memory` in bytes.

    Raises:
        TooLargeError: more memory than there is, or more than `PROCESSES_PER_CPU` processes to a CPU.
    """
    cpus, memory = resources.get("CPU", 1.0), resources.get("memory", math.inf)
    most = int(PROCESSES_PER_CPU * cpus)
    if estimate.memory > memory:
        lack = f"only {decimal(int(memory))} of memory is available"
    elif estimate.processes > most:
        lack = f"{cpus:g} CPUs take at most {most} processes ({PROCESSES_PER_CPU} each)"
    else:
        return
    raise TooLargeError(
        f"{estimate}, but {lack}; put more players into one process (cluster.players_per_actor), play fewer players, "
        "let them keep less (gossip.memory), add nodes, or set cluster.oversubscribe: true to try all the same"
    )


START_S, START_PER_PROCESS_S = 60.0, 5.0


def start_limit(processes: int) -> float:
    """Seconds that so many processes may take to start, while none of them does."""
    return START_S + START_PER_PROCESS_S * processes


# --- errors ----------------------------------------------------------------------------------------------------------


class LoopbackError(ValueError):
    """This version of Ray has no switch that keeps it on loopback.

    Not `StartError`: nothing has been started.
    """


class TooLargeError(ValueError):
    """A run needs more memory, or more processes, than this machine or cluster has room for.

    Not `StartError`: no actor has been started.
    """


class StartError(RuntimeError):
    """The players' actors, or the tasks that read their data, did not start in time, or died while starting.

    Not `ModelError`: no model was asked to do anything yet.
    """


class PlayerLostError(RuntimeError):
    """A player's process died during the run, and was not to be restarted, or not as often.

    Not `ModelError`: its model did not raise, the process ended. Memory is the usual cause.
    """


class StallError(RuntimeError):
    """A player has not moved, or not answered, for as long as `patience` allows.

    Not `PlayerLostError`: its process lives, or is being restarted.
    """


class StoreError(RuntimeError):
    """An actor could not save a checkpoint, or read the one that it is to go back to.

    Not `StorageError`, which tells of a storage that cannot be had at all.
    """


def named(players: Sequence[Hashable]) -> str:
    """The first ten players of some, for a message."""
    shown = ", ".join(map(str, players[:10])) + (", …" if len(players) > 10 else "")
    return f"player {shown}" if players else "a player"
