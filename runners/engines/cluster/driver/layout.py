"""The assignment of players to actors."""

import math
from bisect import bisect_right
from collections.abc import Callable, Hashable, Iterable, Sequence
from functools import cached_property, partial
from itertools import chain, pairwise
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from .....agents import Blueprint, blueprints
from .....agents.actors.plan import HostPlan
from .....agents.exchange.plan import server_of
from .....agents.garbage import allocating_in_bulk
from .....games import Game
from .....games.exchange.context import is_reciprocal
from .....games.game import game_on
from .....topology import GraphSequence, trusted
from .....topology._support.values.mappings import by_key, by_position
from ....storage.checkpoints import CheckpointStore
from ....storage.journal import Journal
from ....storage.paths import is_listed
from ..deployment import PACKING, Deployment
from .partition import homes_of


@final
class Layout:
    """The assignment of a game's players to Ray actors. Neighbours share an actor where possible.

    Arguments:
        seed: the seed of all random streams.
        deployment: the number of players per process, and the failure policy.
        graphs: a sequence of graphs that replace the game's own graph.
        synchronous: whether the actors play in rounds.
        simulated: whether the actors play in simulated time. They then roll back together, as in rounds, and learn of
            other graphs from the scheduler.
        edges: the edges of those other graphs.
        moves: the length of the run, after which players stop themselves in asynchronous play.

    Attributes:
        homes: a mapping from each player to the number of its actor.
        indices: the numbers of all actors.
        changes: the times, in moves, at which the graph changes.
        absent: for each graph of the sequence, the set of players that are absent from it.
        moves: the number of moves of each player and the server, `[N + 1]`. A player makes none while it is absent.
        first_graph: the number of the graph in which the run begins or is resumed.
        pulls: whether any player sends pull requests.
        server: the name of the server of a federated method, or None. It shares the actor of the first player.
    """

    def __init__(
        self,
        game: Game,
        seed: int,
        deployment: Deployment,
        graphs: GraphSequence | None = None,
        *,
        synchronous: bool = False,
        simulated: bool = False,
        edges: Iterable[tuple[Hashable, Hashable]] = (),
        moves: float = math.inf,
    ) -> None:
        self.deployment = deployment
        self.synchronous = synchronous or simulated
        self.simulated = simulated
        self.game = game
        self._seed = seed
        self.server = server_of(game)
        exchange_pulls = self.server is not None or (game.exchange is not None and is_reciprocal(game.exchange.loaded))
        self.pulls = exchange_pulls or any(spec.gossip.pulls for spec in game.specs.values())
        self._graphs = [game.graph] if graphs is None else [piece.graph for piece in graphs]
        self.absent = [frozenset()] if graphs is None else [graphs.absent_at(piece.start) for piece in graphs]
        self.changes = () if graphs is None else graphs.changes
        if synchronous and graphs is not None and graphs.recurrence is not None:
            # As in `Virtual`, round r uses the graph at time r, and it begins after r − 1 moves.
            self.changes = tuple(at - 1 for at in self.changes)
        self.homes = homes_of(game, deployment)
        if self.server is not None:
            self.homes[self.server] = self.homes[game.players[0]]
        self._positions = by_position(self.homes)
        self._members = by_key((home, player) for player, home in self.homes.items())
        self.indices = sorted(self._members)
        missed = np.zeros(len(game.graph) + 1)
        for absent, (start, end) in zip(self.absent, pairwise([0, *self.changes, moves]), strict=True):
            missed[self.positions_of(absent)] += min(end, moves) - min(start, moves)
        self.moves = np.rint(moves - missed)
        self._later_peers: dict[int, set[Hashable]] = {index: set() for index in self.indices}
        for sender, receiver in edges:
            self._later_peers[self.homes[sender]].add(receiver)
            self._later_peers[self.homes[receiver]].add(sender)
        resume = deployment.persistence.resume or {}
        checkpoint = resume.get("checkpoint", 0)
        time = resume.get("time", 0)
        self.first_graph = self.saved_in(checkpoint) if synchronous else self.in_force(time)

    def in_force(self, now: float) -> int:
        """Returns the index of the graph that applies at time `now`, which is measured in moves."""
        return bisect_right(self.changes, now)

    def saved_in(self, now: float) -> int:
        """Returns the index of the graph that applied when a synchronous checkpoint was saved at time `now`.

        A change of the graph at exactly that time has not been applied yet.
        """
        return sum(math.ceil(at) < now for at in self.changes)

    def living(self, graph_index: int) -> list[int]:
        """Returns the numbers of the actors that should be running while the graph with this index applies.

        An actor normally ends when all of its players have left. In synchronous play, or if the run has no storage, the
        actor keeps running if one of its players returns later. That player's state then exists only in the actor's
        memory.
        """

        def needed(absences: Sequence[frozenset[Hashable]]) -> set[int]:
            return {home for absent in absences for player, home in self.homes.items() if player not in absent}

        if not any(self.absent):
            return self.indices
        if self.deployment.storage is not None and not self.synchronous:
            return sorted(needed([self.absent[graph_index]]))
        return sorted(needed(self.absent[: graph_index + 1]) & needed(self.absent[graph_index:]))

    def players_of(self, *indices: int) -> list[Hashable]:
        """Returns the players of the given actors, in the graph's order."""
        return sorted(self.hosted_by(*set(indices)), key=self._positions.__getitem__)

    def hosted_by(self, *indices: int) -> list[Hashable]:
        """Returns the players of the given actors, actor by actor."""
        players = list(chain.from_iterable(self._members.get(index, ()) for index in indices))
        return players if self.server is None else [player for player in players if player != self.server]

    def positions_of(self, players: Iterable[Hashable]) -> list[int]:
        """Returns the positions of players in the graph's order. A server is left out."""
        return [self._positions[player] for player in players if player != self.server]

    def present(self, graph_index: int, without: Iterable[Hashable] = ()) -> NDArray[np.bool_]:
        """Returns a mask of the players that take part in the graph with this index, and are not in `without`."""
        mask = np.ones(len(self.game.graph), bool)
        mask[self.positions_of([*self.absent[graph_index], *without])] = False
        return mask

    @cached_property
    def listening(self) -> list[dict[int, list[int]]]:
        """For each graph, a mapping from each actor to the other actors to which it may send messages or requests.

        The edges of earlier graphs are included.
        """
        by_graph = []
        homes: dict[int, set[int]] = {index: set() for index in self.indices}
        for row in self._blueprints_by_graph:
            for blueprint in row:
                others = (*blueprint.listeners, *blueprint.neighbours)  # Requests travel against the edges.
                homes[self.homes[blueprint.name]] |= {self.homes[other] for other in others}
            by_graph.append({index: sorted(others - {index}) for index, others in homes.items()})
        return by_graph

    def forget_blueprints(self) -> None:
        """Frees the memory of the blueprints, unless players join or leave and further actors may need them."""
        if not any(self.absent):
            vars(self).pop("_blueprints_by_graph", None)

    def plan(self, index: int, **services: Callable[..., Any]) -> HostPlan:
        """Returns the `HostPlan` from which the actor with this index is built.

        `services` holds three functions that the actor calls. `find` returns the handle of another actor, `put` stores
        a large payload, and `restarted` returns whether the actor replaces a process that died.
        """
        deployment = self.deployment
        here = [[row[self._positions[p]] for p in self._members[index]] for row in self._blueprints_by_graph]
        involved = {p for row in here for one in row for p in (one.name, *one.neighbours, *one.listeners)}
        involved |= self._later_peers[index]
        positions = {p: self._positions[p] for p in sorted(involved, key=self._positions.__getitem__)}
        storage = deployment.storage
        kept = deployment.persistence.kept
        return HostPlan(
            index=index,
            blueprints_by_graph=here,
            absent=[absent & involved for absent in self.absent],
            homes={player: self.homes[player] for player in positions},
            positions=positions,
            rate=deployment.rate,
            synchronous=self.synchronous,
            settled=deployment.settled,
            shared=(lambda: True) if storage is None else partial(is_listed, storage / PACKING),
            pulls=self.pulls,
            policy=deployment.on_failure,
            restarts=deployment.restarts,
            store=self.store(index),
            checkpoint_seconds=deployment.checkpoint_seconds,
            log=None if storage is None else Journal(storage / "logs" / f"{_name(index)}.jsonl"),
            archive=None if kept is None else kept.among(involved if self.server is None else self.homes),
            graph_index=self.first_graph,
            trusted=trusted(),
            simulated=self.simulated,
            moves={player: self.moves[positions[player]] for player in self._members[index]},
            **services,
        )

    def store(self, index: int) -> CheckpointStore | None:
        """Returns the checkpoints of the actor with this index, or None if the run has no storage."""
        storage = self.deployment.storage
        return None if storage is None else CheckpointStore(storage / "checkpoints", _name(index))

    @property
    def _sharing(self) -> int | None:
        """The argument `sharing` of `blueprints`, which limits the threads of a model.

        Ray already limits a process to the CPUs that it requested. The number of threads can change rounding, so
        simulated time keeps the limit of `virtual`, unless the user has requested CPUs.
        """
        requests = [self.deployment.cpus, *(own.cpus for own in self.deployment.players.values())]
        wants_threads = any(cpus is not None and cpus > 1 for cpus in requests)
        return None if self.simulated and not wants_threads else 1

    @cached_property
    @allocating_in_bulk()
    def _blueprints_by_graph(self) -> list[Sequence[Blueprint]]:
        built = dict[Any, Sequence[Blueprint]]()
        for graph in dict.fromkeys(self._graphs):  # A cycle repeats its graphs.
            played = self.game if graph is self.game.graph else game_on(self.game, graph)
            built[graph] = blueprints(played, self._seed, self.deployment.source, sharing=self._sharing)
        return [built[graph] for graph in self._graphs]


def _name(index: int) -> str:
    return f"actor-{index:05d}"
