"""The simulation loop, in which players train and publish, and the simulated network delivers their messages.

`Simulation` supports any clocks and any network. In `rounds` all clocks tick together and nothing else takes time. A
message takes this path:

    Player.publish → Speaker.publish → Simulation → World.send … World.until → Simulation → Player.receive → Mailbox

The receiver's next `Player.learn` reads it from the mailbox. Sent rows are computed lazily: models generate them when
the `DeferredCalls` block ends, or as soon as their values are needed. `Request.answer` makes the call to the model.
"""

import math
import time as wall
from collections import Counter, deque
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, nullcontext
from functools import lru_cache, partial
from typing import Any, TypeAlias

import numpy as np

from ....agents import Message, Move, Player, blueprints
from ....agents.deferred_calls import DeferredCalls
from ....agents.exchange.plan import require_exchange, server_of
from ....agents.garbage import allocating_in_bulk
from ....agents.metrics.view_table import ViewTable
from ....agents.models.protocol import limited_threads
from ....agents.personal.building import has_personal, require_personal
from ....agents.placement import Placements
from ....games import Game
from ....games.phases import present_game
from ....topology import GraphSequence
from ...network.settings import Network, edges_of
from ...storage.checkpoints import CheckpointError
from ..arguments import rounds_game, rounds_usage, virtual_usage
from ..observation import Measurements, Observation, measured, require_whole
from ..usage import checked
from .event_queue import MOVE
from .waiting import Mode, require_mode
from .world import Event, World

Resume: TypeAlias = Mapping[str, Any] | Callable[[], Mapping[str, Any]]
"""A saved `Simulation.state()` to resume from, or a function that returns such a state.

Passing a function allows the memory of the state to be freed once the state is loaded.
"""

_TOGETHER = 128
"""The number of moves of exponential families that are batched. So few players stay in the CPU cache."""


class Simulation:
    """The players of a game and the simulated network between them.

    Arguments:
        seed: the seed of all random streams.
        network: compute times, latencies and failures.
        graphs: a sequence of graphs that replace each other, or None.
        each: a function like `map`. It applies a function to all players that move at one moment. The `map` of a thread
            pool runs these calls in parallel.
        alone: whether players train on their private rows only.
        timed: whether observations report the simulated time.
        mode, deadline: the rule by which players wait for each other, and the longest wait in a round; see `Virtual`.

    Raises:
        ValueError: the network or the graphs name players or edges that are not in the game.
    """

    every = 1.0
    """The time between observations."""

    def __init__(
        self,
        game: Game,
        seed: int,
        network: Network,
        graphs: GraphSequence | None = None,
        *,
        each: Callable[..., Iterable[Any]] = map,
        alone: bool = False,
        timed: bool = False,
        mode: Mode = "asynchronous",
        deadline: float | None = None,
    ) -> None:
        require_mode(mode, deadline, changing=graphs is not None)
        require_personal(game)
        require_exchange(game)
        self._personal, server = has_personal(game), server_of(game)
        # The models of families create no reference cycles, and gain nothing from large batches.
        light = all(spec.model is None for spec in game.specs.values())
        self._allocating: Callable[[], AbstractContextManager[None]] = allocating_in_bulk if light else nullcontext
        self._together = _TOGETHER if light else len(game.specs) + 1
        with self._allocating():
            self._nodes: dict[Hashable, Player] = {  # the players, and the server if there is one
                blueprint.name: blueprint.build() for blueprint in blueprints(game, seed)
            }
        self.players = self._nodes if server is None else {name: self._nodes[name] for name in game.graph}
        edges = edges_of(game, graphs)
        if graphs is not None and graphs.recurrence is not None and network.link_churn is not None:
            # Include every edge that the recurring graphs can have, so that the random link failures do not depend on
            # the length of the run.
            edges |= {(a, b) for a, b in graphs.recurrence.mean_graph().edges if a != b}
        network.require_players(list(self.players), edges)
        if server is not None:
            edges = {edge for player in self.players for edge in ((player, server), (server, player))}
        self._observed_at = 0.0  # The time on the clock at the last observation.
        self.began = wall.perf_counter()
        self.on_delivery: Callable[[Hashable, Hashable, Message], None] | None = None
        self._graphs, self._each, self._alone = graphs, each, alone
        self._unit = network.compute.average if timed else None
        self._message_size = network.message_size
        self._of_rows = game.exchange is None
        self._world = World(
            self._nodes,
            edges,
            seed,
            network.with_server(server),
            graphs,
            _moves_of(self._nodes),
            mode,
            deadline,
            server=server,
            work_of=partial(_work_of, self._nodes, network) if timed and not self._of_rows else None,
        )
        # About two moves per player may be deferred. A move trains once, and generates at most once per receiver.
        self._calls = DeferredCalls(most=2 * _TOGETHER if light else 4 * (len(self.players) + len(edges)))
        self._placements = None if graphs is None else _placements(game, graphs, seed)
        self._connect()

    def _run(
        self,
        advance: Callable[[float], None],
        moves: int,
        every: float,
        measurements: Measurements | None,
        resume: Resume | None,
        keep_states: bool,
        overrides: Mapping[str, Any],
        time_limit: float | None = None,
    ) -> Iterator[Observation]:
        """Runs the simulation by calling `advance` with each observation time, and yields the observations.

        If the run is resumed, the saved state is updated with the mapping `overrides` before it is loaded.
        """
        measurements = measurements or Measurements()
        if resume is None:
            self.open(every)
            yield self.observe(self.began, measurements, first=True)
        else:
            self.load({**(resume() if callable(resume) else resume), **overrides})

        def on_the_clock() -> float:
            """Returns the share of the time limit that had passed at the last observation, times `moves`."""
            return 0.0 if time_limit is None else moves * self._observed_at * (self._unit or 1.0) / time_limit

        last = self.time >= moves
        while not last:
            before = max(self.observations * self.every, on_the_clock())
            advance(min(self.next_observation, float(moves)))
            self._observed_at = self._world.time
            now = max(self.time, on_the_clock())
            due = measurements if measurements.due(before, now, moves) else None
            last = now >= moves
            yield self.observe(self.began, due, last=last, keep_states=keep_states)

    def _play(self, events: Iterable[Event]) -> None:
        """Processes events in order, so that players train, publish, answer requests and receive messages."""
        players, world, delivered, size = self._nodes, self._world, 0, 0
        on_delivery = self.on_delivery if self._of_rows else None
        unsized: deque[Message] = deque()  # Delivered messages whose size is known once their rows are generated.
        # Model calls may be deferred until the block ends, so that similar models are batched.
        with self._allocating(), self._calls:
            for kind, data in events:
                if kind in ("open", "move"):
                    for name, move in self._move(data, first=kind == "open"):
                        world.send(name, (*move.messages.items(), *move.more))
                        world.request(name, move.requests)
                        if move.revealed and self.on_delivery is not None:
                            for observer, rows in move.revealed:
                                self.on_delivery(name, observer, rows)
                elif kind == "request":
                    for asker, neighbour in data:
                        if (answer := players[neighbour].answer(asker)) is not None:
                            world.send(neighbour, [(asker, answer)], answer=True)
                elif kind == "deliver":
                    sized, nbytes = None, 0
                    for sender, listener, message, in_transit in data:
                        players[listener].receive(message, in_transit)
                        if on_delivery is not None:
                            on_delivery(sender, listener, message)
                        if self._message_size is not None:
                            size += math.ceil(self._message_size)
                        elif message is sized:  # The receivers of a message often follow each other.
                            size += nbytes
                        elif message.size_is_pending:
                            unsized.append(message)
                        else:
                            sized, nbytes = message, message.nbytes
                            size += nbytes
                    while unsized and not unsized[0].size_is_pending:
                        size += unsized.popleft().nbytes
                    delivered += len(data)
                elif kind == "graph":
                    self._connect()
        world.counts.update(delivered=delivered, bytes=size + sum(message.nbytes for message in unsized))

    def _move(self, names: Sequence[Hashable], *, first: bool) -> list[tuple[Hashable, Move]]:
        """Makes the moves that end at the same moment, and returns each with the name of its player."""
        moves = []
        for k in range(0, len(names), self._together):
            movers = [self._nodes[name] for name in names[k : k + self._together]]
            self._learn(movers, first)
            moves += self._say(movers, first)
        return moves

    def _learn(self, movers: Sequence[Player], first: bool) -> None:
        """Trains the players that move at the same moment.

        All of them train before any of them generates rows, so that similar models can be batched.
        """

        def learn(player: Player) -> None:
            if player.party is not None:
                player.party.audited = self.on_delivery is not None
                player.party.offline = self._world.offline
            player.learn(0 if first else player.moves + 1, alone=self._alone)

        if self._each is map:
            for player in movers:
                learn(player)
        else:
            self._calls.flush()  # Other threads do not defer, so a model would train before answering requests.
            list(self._each(learn, movers))

    def _say(self, movers: Sequence[Player], first: bool) -> list[tuple[Hashable, Move]]:
        """Makes each player in `movers` publish, and returns pairs of the player's name and its `Move`, in order."""

        def say(player: Player) -> tuple[Hashable, Move]:
            return player.name, player.publish(0 if first else player.moves + 1)

        if len(movers) == 1:  # This is the common case in asynchronous play.
            return [say(movers[0])]
        # Attackers come last: an attack may read its rows, which flushes all deferred calls.
        moves = dict(self._each(say, sorted(movers, key=lambda player: player.spec.conduct is not None)))
        return [(player.name, moves[player.name]) for player in movers]

    def _connect(self) -> None:
        """Updates the neighbours and weights of all players to the current graph."""
        graphs = self._graphs
        if graphs is None or self._placements is None:
            return
        number = graphs.number_at(self._world.graph_at)
        for name, placement in self._placements.at(number).items():
            placement.apply(self.players[name], number)
        for name in graphs.absent[number]:
            self.players[name].connect(1.0, {}, {}, number)

    @property
    def time(self) -> float:
        """How far the run has been played, in rounds or in mean compute times; see `Observation.time`."""
        return self._world.progress

    @property
    def counts(self) -> Counter[str]:
        """The message counts of the run so far.

        `delivered` counts the messages that arrived, and `bytes` is their total size. `lost` counts the transfers that
        the network lost. `replaced` counts the queued messages that a newer message replaced. `missed` counts the
        transfers that were dropped because the receiver was offline or the sender had left.
        """
        return self._world.counts

    @property
    def number(self) -> int:
        """The number of the next round. The first round has the number 1."""
        return int(self.time) + 1

    @property
    def observations(self) -> int:
        """The number of observations so far, not counting the initial one before the first move."""
        return int(np.floor(self.time / self.every + 1e-9))

    @property
    def next_observation(self) -> float:
        """The time of the next observation."""
        return (self.observations + 1) * self.every

    def open(self, every: float) -> None:
        """Makes the first publication of every present player, and sets the time between observations."""
        self.every = every
        self._play(self._world.open())
        self.began = wall.perf_counter()

    def hear(self) -> None:
        """Delivers the messages of the previous round, and stops before any player moves in the next round."""
        self._play(self._world.until(self.number, MOVE))

    def advance(self, until: float) -> None:
        """Processes all events that precede the observation at time `until`."""
        self._play(self._world.advance(until))

    def observe(
        self,
        began: float,
        measurements: Measurements | None,
        *,
        first: bool = False,
        last: bool = False,
        keep_states: bool = False,
    ) -> Observation:
        """Returns an observation of all players, with a measurement of the present players if `measurements` is given.

        `began` is the wall-clock time at which play started.
        """
        absent = frozenset[Hashable]() if self._graphs is None else self._graphs.absent_at(self._world.graph_at)
        here = {name: p for name, p in self.players.items() if name not in absent}
        answers = {}
        if measurements is not None:
            answers = measured(
                here, measurements, first=first, last=last, streamed=not self._alone, personal=self._personal
            )
        return Observation(
            time=self.time,
            seconds=wall.perf_counter() - began,
            messages=self.counts["delivered"],
            bytes=self.counts["bytes"],
            players=ViewTable.of_players(list(self.players.values()), map(self._world.has_read, self.players)),
            undelivered=self.counts["lost"] + self.counts["missed"] + self.counts["replaced"],
            close=measurements is not None,
            states={name: p.state() for name, p in self.players.items()} if last and keep_states else {},
            simulated_time=None if self._unit is None else self._world.time * self._unit,
            **answers,
        )

    def state(self) -> dict[str, Any]:
        """Returns the complete state, including messages in transit. Players are identified by index."""
        players = self._nodes.values()
        return {
            **self._world.state(),
            "every": self.every,
            "observed_at": self._observed_at,
            "seconds": wall.perf_counter() - self.began,
            "players": [player.state() for player in players],
            "heard": [player.logged for player in players],
        }

    def load(self, state: Mapping[str, Any]) -> None:
        """Restores the `state()` of a simulation with the same game, seed and network.

        Raises:
            CheckpointError: the state does not belong to such a simulation.
        """
        try:
            if "number" in state:  # An earlier version saved `rounds` after all deliveries and before the moves.
                queue = [[state["number"], MOVE, k, "move", [k, 0]] for k in range(len(self._nodes))]
                time, counts = state["number"] - 1.0, {"delivered": state["sent"], "bytes": state["size"]}
                state = {
                    **self._world.state(),
                    **state,
                    "time": time,
                    "progress": time,
                    "queue": queue,
                    "counts": counts,
                }
            self.every, self.began = state["every"], wall.perf_counter() - state.get("seconds", 0.0)
            self._observed_at = state.get("observed_at", state["time"])
            self._world.load(state)
            self._connect()
            for player, saved in zip(self._nodes.values(), state["players"], strict=True):
                player.load(saved)
            for player, heard in zip(self._nodes.values(), state.get("heard", ()), strict=False):
                player.logged = heard
        except (ArithmeticError, AttributeError, LookupError, TypeError, ValueError) as error:
            raise CheckpointError(
                f"the state does not belong to this game ({type(error).__name__}: {error!s:.200}); remove the "
                "checkpoint to resume from the previous one"
            ) from error


_CACHED_GRAPHS = 16
"""The number of graphs for which the players' blueprints are cached.

If a run cycles through at most this many graphs, the blueprints of each graph are built only once.
"""


def _placements(game: Game, graphs: GraphSequence, seed: int) -> Placements:
    built = lru_cache(_CACHED_GRAPHS)(lambda graph, absent: blueprints(present_game(game, graph, absent), seed))
    return Placements(lambda k: built(graphs.graphs[k], graphs.absent[k]), graphs.absent)


def _moves_of(players: Mapping[Hashable, Player]) -> Callable[[Hashable], int]:
    return lambda name: players[name].moves


def _work_of(players: Mapping[Hashable, Player], network: Network, name: Hashable) -> float:
    """Returns the duration of the next move of a player that exchanges parameters, relative to `network.compute`."""
    party = players[name].party
    assert party is not None
    if party.idle:
        return 0.0
    if network.example_time is None or not party.examples:
        return 1.0
    return party.examples * network.example_time / network.compute.average


@checked(virtual_usage)
def virtual(
    game: Game,
    *,
    seed: int,
    moves: int,
    every: float = 1.0,
    measurements: Measurements | None = None,
    keep_states: bool = False,
    network: Network | None = None,
    graphs: GraphSequence | None = None,
    mode: Mode = "asynchronous",
    deadline: float | None = None,
    time_limit: float | None = None,
    resume: Resume | None = None,
    on_observation: Callable[[Simulation], None] | None = None,
    on_pause: Callable[[Simulation], None] | None = None,
    on_delivery: Callable[[Hashable, Hashable, Message], None] | None = None,
) -> Iterator[Observation]:
    """Plays a game as a discrete-event simulation. `Virtual` calls this function, and documents the modes.

    Calls to models are deferred until their rows are needed, and at most for one unit of time. If neural networks
    have the same shape, their deferred calls are computed in one batch. Changing `every` can change these batches, and
    therefore the last digits of the results.

    Arguments:
        seed: the seed of all random streams.
        moves: the length of the run, in mean compute times, or in rounds if players wait for them.
        every: the interval between observations, in the same unit.
        measurements: what is measured of the players, and when.
        keep_states: whether the last observation holds the players' states.
        network: compute times, latencies and failures. The default is a perfect network.
        graphs: a sequence of graphs that replace the game's own. A player that is absent from the current graph does
            not move, send or receive. A player that joins for the first time trains on its private data and then
            publishes. A player that returns continues from its previous state. A message that was sent along an earlier
            graph is still used once; see `games.former_edges`.
        mode, deadline: the rule by which players wait for each other, and the longest wait in a round; see `Virtual`.
        time_limit: the simulated time after which the run ends early; see `Virtual`.
        resume: a `Simulation.state()` to continue from, or a function that returns such a state. Earlier observations
            are not repeated.
        on_observation: a callback that gets the simulation after the caller has processed an observation and asks for
            the next one. At that point the simulation can be saved.
        on_pause: a callback that gets the `Simulation` after each unit of the run's length between two observations.
            At that point the simulation can be saved too.
        on_delivery: a callback that gets the sender, the receiver and the message of each delivery.

    Yields:
        An observation before the first move, one every `every` units of time, and one at the end.

    Raises:
        ModelError: a model failed.
        ValueError: the network or the graphs do not fit the game.
    """
    require_whole(moves=moves)
    if not (np.isfinite(every) and every > 0):
        raise ValueError(f"every is {every}, expected a finite number of units of time above 0")
    if time_limit is not None and not 0 < time_limit < math.inf:
        raise ValueError(f"time_limit is {time_limit}, expected a finite time above 0")
    if mode != "asynchronous":
        require_whole(every=every)
    simulation = Simulation(game, seed, network or Network(), graphs, timed=True, mode=mode, deadline=deadline)
    simulation.on_delivery = on_delivery

    def advance(until: float) -> None:
        # A pause runs the deferred calls. Pauses are at fixed times, so that saving at one cannot change the results.
        while simulation.time + 1 < until - 2e-9 * every:  # A later time would count as the observation itself.
            simulation.advance(simulation.time + 1)
            if on_pause is not None:
                on_pause(simulation)
        simulation.advance(until)

    run = simulation._run(advance, moves, every, measurements, resume, keep_states, {}, time_limit)
    for observation in run:
        yield observation
        at_limit = time_limit is not None and (observation.simulated_time or 0.0) >= time_limit
        if on_observation is not None and not at_limit:  # A finished run has nothing to resume.
            on_observation(simulation)


@checked(rounds_usage)
def rounds(
    game: Game,
    *,
    seed: int,
    moves: int,
    every: int = 1,
    measurements: Measurements | None = None,
    keep_states: bool = False,
    workers: int = 1,
    exchange: Any = "data",
    resume: Resume | None = None,
    on_round: Callable[[Simulation], None] | None = None,
    on_delivery: Callable[[Hashable, Hashable, Message], None] | None = None,
) -> Iterator[Observation]:
    """Plays in rounds, in which all messages are delivered before any player moves. `Rounds` calls this function.

    Arguments:
        game, seed, measurements, keep_states, on_delivery: as for `virtual`.
        moves: the number of rounds.
        every, workers, exchange: as for `Rounds`.
        resume: a `Simulation.state()` to continue from, or a function that returns such a state. Earlier observations
            are not repeated.
        on_round: a callback that gets the simulation before the moves of each round. At that point the simulation can
            be saved, and `Simulation.number` is the number of the round.

    Yields:
        An observation before the first round, one every `every` rounds, and one after the last.

    Raises:
        ModelError: a model failed.
        ExchangeError: the parameters cannot be averaged.
        ValueError: `moves`, `every` or `workers` is not a whole number of at least 1.
    """
    require_whole(moves=moves, every=every, workers=workers)
    game = rounds_game(game, exchange)
    pool = ThreadPoolExecutor(workers)  # It starts no thread until it is used.

    def side_by_side(function: Callable[[Player], Any], players: Sequence[Player]) -> list[Any]:
        # Some libraries have one thread limit per process. This outer limit keeps the first player that finishes from
        # resetting it while the others are still running.
        with limited_threads(min((player.threads or 1 for player in players), default=1)):
            return list(pool.map(function, players))

    simulation = Simulation(game, seed, Network(), each=side_by_side if workers > 1 else map)
    simulation.on_delivery = on_delivery

    def advance(until: float) -> None:
        for number in range(simulation.number, int(until) + 1):
            if on_round is not None:
                simulation.hear()
                on_round(simulation)
            simulation.advance(number)

    try:
        yield from simulation._run(advance, moves, every, measurements, resume, keep_states, {"every": every})
    finally:
        pool.shutdown(wait=False, cancel_futures=True)  # An interrupted run does not wait for training to finish.
