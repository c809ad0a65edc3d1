"""The settings of a run on a Ray cluster."""

import contextlib
import itertools
import json
import math
import sys
from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Literal

from ....games import Game, PlayerSpec
from ....topology.old_names import forward_moved_names
from ...storage.atomic import write_whole
from ...storage.paths import RunPath
from ..published import PublishedBatches
from .nodes import Node, StartEstimate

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
    on_start: Callable[[StartEstimate], None] | None = None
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

    def fitted(self, players: Sequence[Hashable], nodes: Sequence[Node]) -> "Deployment":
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


def packed(deployment: Deployment, game: Game, there: Sequence[Node]) -> Deployment:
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


forward_moved_names(__name__)
