"""The simulation, in which players train and publish, and the simulated network delivers their messages.

`World` schedules the events, an `Executor` computes the moves, and `Simulation` connects the two. It supports any
clocks and any network. In `rounds` all clocks tick together and nothing else takes time. A message takes this path:

    Player.publish → Exchanger.publish → Speaker → World.send … World.until → Player.receive → Mailbox

The receiver's next `Player.learn` reads it from the mailbox. Sent rows are computed lazily: models generate them when
the `DeferredCalls` block ends, or as soon as their values are needed. `Request.answer` makes the call to the model.
"""

import math
import time as wall
from array import array
from collections import Counter, deque
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import lru_cache, partial
from typing import Any, final

import numpy as np

from ....agents import blueprints
from ....agents.exchange.plan import server_of
from ....agents.parts import require_parts
from ....agents.placement import Connection, Placements
from ....games import Game
from ....games.phases import present_game
from ....topology import GraphSequence
from ....topology._support.phrases import error_text
from ....topology._support.values.mappings import by_position
from ...network.settings import Network, edges_of
from ...storage.checkpoints import CheckpointError
from ..measurements import Measurements, stored_states
from ..observation import ANSWERED, Observation
from ..pause import Pause, Timing
from .event_queue import MOVE
from .executor import Executor, OnDelivery
from .local_executor import LocalExecutor
from .transfers import Payload
from .waiting import Mode, require_mode
from .world import ROUNDING, Delivery, Event, World


class Simulation:
    """The players of a game and the simulated network between them.

    Arguments:
        seed: the seed of all random streams.
        network: compute times, latencies and failures.
        graphs: a sequence of graphs that replace each other, or None.
        each: a function like `map`. It applies a function to all players that move at one moment. The `map` of a thread
            pool runs these calls in parallel.
        timed: whether observations report the simulated time.
        mode, deadline: the rule by which players wait for each other, and the longest wait in a round; see `Virtual`.
        executor: where the moves are computed. By default the players are built in this process, as `players`.

    Raises:
        ValueError: the network or the graphs name players or edges that are not in the game.
    """

    every = 1.0
    """The time between observations."""

    observed = 0.0
    """The `time` of the last observation."""

    is_new_branch = False
    """Whether the state is that of a fork whose settings have changed, and has not been observed since."""

    time_limit = math.inf
    """The simulated time after which no event is processed, in the unit of the network."""

    def __init__(
        self,
        game: Game,
        seed: int,
        network: Network,
        graphs: GraphSequence | None = None,
        *,
        each: Callable[..., Iterable[Any]] = map,
        timed: bool = False,
        mode: Mode = "asynchronous",
        deadline: float | None = None,
        executor: Executor | None = None,
    ) -> None:
        require_mode(mode, deadline, changing=graphs is not None)
        require_parts(game)
        edges = len(_possible_edges(game, network, graphs))
        self._executor: Executor = executor or LocalExecutor(game, seed, edges, each=each)
        self._nodes = self._executor.nodes
        self.players = {name: player for name, player in self._nodes.items() if not player.serves}
        self._world = world_of(game, seed, Timing(network, graphs, mode, deadline, timed), self._executor)
        self._executor.watch(self._world.offline)

        self._unit = network.compute.average if timed else None
        self._message_size = network.message_size
        self._observed_at = 0.0  # The time on the clock at the last observation.
        self.began = wall.perf_counter()
        self._graphs = graphs
        self._placements = None if graphs is None else placements_of(game, graphs, seed)
        self._positions = by_position(game.graph) if timed and game.exchange is None else {}
        self._fresh = {player for player, spec in game.specs.items() if spec.gossip.fresh}
        self._sendings = array("d")  # The rows of `Observation._sendings` since the last observation.
        self._connect()

    @property
    def on_delivery(self) -> OnDelivery | None:
        """The callback of an audit. It gets the delivered messages that hold rows, and the rows of `Move.revealed`."""
        return self._executor.on_delivery

    @on_delivery.setter
    def on_delivery(self, callback: OnDelivery | None) -> None:
        self._executor.on_delivery = callback
        for player in self._nodes.values():
            player.audited = callback is not None

    def _play(self, events: Iterable[Event]) -> None:
        """Processes events in order, so that players train, publish, answer requests and receive messages."""
        traffic = Traffic(self._message_size)
        with self._executor.batching():
            for kind, data in events:
                if kind == "deliver":
                    self._executor.deliver(data)
                    traffic.add(data)
                elif kind in ("move", "open"):
                    self._move(data, first=kind == "open")
                elif kind == "request":
                    self._answer(data)
                elif kind == "graph":
                    self._connect()
        self._world.counts.update(traffic.counts())

    def _move(self, names: Sequence[Hashable], *, first: bool) -> None:
        world = self._world
        time = self._clock
        for name, messages, requests in self._executor.move(names, first):
            world.send(name, messages)
            if self._positions:
                self._log_sending(name, len(messages) if name in self._fresh else bool(messages), time)
            if requests:
                world.request(name, requests)

    def _answer(self, requests: Sequence[tuple[Hashable, Hashable]]) -> None:
        for neighbour, messages, _ in self._executor.answer(requests):
            self._world.send(neighbour, messages, answer=True)
        for _, neighbour in requests if self._positions else ():
            self._log_sending(neighbour, ANSWERED, self._clock)

    def _log_sending(self, name: Hashable, pushed: int, time: float) -> None:
        self._sendings.fromlist([self._positions[name], self._executor.moves_of(name), pushed, time])

    @property
    def _clock(self) -> float:
        return self._world.time * (self._unit or 1.0)

    def _connect(self) -> None:
        """Updates the neighbours and weights of all players to the current graph."""
        graphs = self._graphs
        if graphs is None or self._placements is None:
            return
        number = graphs.number_at(self._world.graph_at)
        for name, placement in self._placements.at(number).items():
            self._executor.connect(name, placement, number)
        for name in graphs.absent[number]:
            self._executor.connect(name, Connection(), number)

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
        return math.floor(self.observed / self.every + 1e-9)

    @property
    def next_observation(self) -> float:
        """The time of the next observation."""
        return (self.observations + 1) * self.every

    @property
    def simulated_time(self) -> float | None:
        """The time on the clock in the unit of the network, or None if the simulation is not timed."""
        if self._unit is None:
            return None
        return self.time_limit if self.is_at_limit else self._world.time * self._unit

    def open(self) -> None:
        """Makes the first publication of every present player."""
        self._play(self._world.open())
        self.began = wall.perf_counter()

    def hear(self) -> None:
        """Delivers the messages of the previous round, and stops before any player moves in the next round."""
        self._play(self._world.until(self.number, MOVE))

    def advance(self, until: float) -> None:
        """Processes all events that precede the observation at time `until`, or the time limit if that is earlier."""
        self._play(self._world.advance(until, self._limit))

    @property
    def is_at_limit(self) -> bool:
        """Whether the clock has reached the time limit."""
        return self._world.time >= self._limit - ROUNDING

    @property
    def _limit(self) -> float:
        """The time limit in mean compute times. It is rounded, because 0.3 / 0.1 must allow three moves."""
        return round(self.time_limit / (self._unit or 1.0), 12)

    def read_clock(self) -> None:
        """Notes the time on the clock for the coming observation; see `scaled_clock`."""
        self._observed_at = self._world.time

    def scaled_clock(self, moves: int) -> float:
        """Returns the share of the time limit that had passed at the last `read_clock`, multiplied by `moves`."""
        return moves * self._observed_at * (self._unit or 1.0) / self.time_limit

    def pause(self, *, is_last: bool = False) -> Pause:
        """Returns the pause at the current time."""
        return Pause(self.time, self.simulated_time, is_last, self.state, self._executor.player_state)

    def wait_at(self, pause: Pause) -> Iterator[Pause]:
        """Yields a pause, and stops the wall clock of the run until the caller continues."""
        seconds = wall.perf_counter() - self.began
        yield replace(pause, state=lambda: pause.state() | {"seconds": seconds})
        self.began = wall.perf_counter() - seconds

    def observe(
        self,
        measurements: Measurements | None,
        *,
        first: bool = False,
        last: bool = False,
        keep_states: bool = False,
    ) -> Observation:
        """Returns an observation of all players, with a measurement of the present ones if `measurements` is given."""
        answers = {}
        if measurements is not None:
            absent = () if self._graphs is None else self._graphs.absent_at(self._world.graph_at)
            answers = self._executor.measure(measurements, absent, first=first, last=last)
        views = self._executor.views(self._world.has_read)
        sendings = np.array(self._sendings) if self._positions else None
        self._sendings = array("d")
        self.observed = self.time
        self.is_new_branch = False
        return Observation(
            time=self.time,
            seconds=wall.perf_counter() - self.began,
            messages=self.counts["delivered"],
            bytes=self.counts["bytes"],
            players=views,
            undelivered=self.counts["lost"] + self.counts["missed"] + self.counts["replaced"],
            has_measurement=measurements is not None,
            states=self._executor.final_states(stored_states(answers)) if last and keep_states else {},
            simulated_time=self.simulated_time,
            _sendings=sendings,
            **answers,
        )

    def state(self) -> dict[str, Any]:
        """Returns the complete state, including messages in transit. Players are identified by index."""
        return {
            **self._world.state(),
            "observed": self.observed,
            "sendings": np.array(self._sendings),
            "observed_at": self._observed_at,
            "seconds": wall.perf_counter() - self.began,
            **self._executor.state(),
        }

    def load(self, state: Mapping[str, Any]) -> None:
        """Restores the `state()` of a simulation with the same game, seed and network.

        Raises:
            CheckpointError: the state does not belong to such a simulation.
        """
        try:
            self.observed = state.get("observed", state["progress"])
            self.is_new_branch = state.get("is_new_branch", False)
            self._sendings = array("d", state.get("sendings", ()))
            self.began = wall.perf_counter() - state["seconds"]
            self._observed_at = state["observed_at"]
            self._world.load(state, self._executor.restore_payload)
            self._connect()
            self._executor.load(state)
        except (ArithmeticError, AttributeError, LookupError, TypeError, ValueError) as error:
            raise CheckpointError(
                f"the state does not belong to this game ({error_text(error):.200}); remove the "
                "checkpoint to resume from the previous one"
            ) from error


def world_of(game: Game, seed: int, timing: Timing, executor: Executor | None = None) -> World:
    """Returns the scheduler of a game. Without an executor, it serves only to hold and to change a saved state."""
    network = timing.network
    server = server_of(game)
    work_of = None
    moves_differ = game.exchange is not None or network.example_time is not None  # See `_work_of`.
    if timing.timed and executor is not None and moves_differ:
        work_of = partial(_work_of, executor, network)
    return World(
        game.graph if server is None else [*game.graph, server],
        _possible_edges(game, network, timing.graphs),
        seed,
        network.with_server(server),
        timing.graphs,
        (lambda player: 0) if executor is None else executor.moves_of,
        timing.mode,
        timing.deadline,
        server=server,
        work_of=work_of,
    )


def _possible_edges(game: Game, network: Network, graphs: GraphSequence | None) -> set[tuple[Hashable, Hashable]]:
    """Returns every pair (sender, receiver) that is an edge at some time, after checking those of the network."""
    edges = edges_of(game, graphs)
    if graphs is not None and graphs.recurrence is not None and network.link_churn is not None:
        # Include every edge that the recurring graphs can have, so that the random link failures do not depend on the
        # length of the run.
        edges |= {(a, b) for a, b in graphs.recurrence.mean_graph().edges if a != b}
    network.require_players(list(game.graph), edges)
    if (server := server_of(game)) is not None:
        return {edge for player in game.graph for edge in ((player, server), (server, player))}
    return edges


_CACHED_GRAPHS = 16
"""The number of graphs for which the players' blueprints are cached.

If a run cycles through at most this many graphs, the blueprints of each graph are built only once.
"""


def placements_of(game: Game, graphs: GraphSequence, seed: int) -> Placements:
    """Returns the edges of all players in each graph of a sequence."""
    built = lru_cache(_CACHED_GRAPHS)(lambda graph, absent: blueprints(present_game(game, graph, absent), seed))
    return Placements(lambda k: built(graphs.graphs[k], graphs.absent[k]), graphs.absent)


def _work_of(executor: Executor, network: Network, name: Hashable) -> float:
    """Returns the duration of a player's next move, relative to `network.compute`."""
    work = executor.next_work(name)
    if work.idle:
        return 0.0
    if network.example_time is None:
        return 1.0
    if work.examples:
        return work.examples * network.example_time / network.compute.average
    return 1.0 + work.further_examples * network.example_time / network.compute.average


@final
class Traffic:
    """Counts messages without making models generate their deferred rows.

    Arguments:
        message_size: the number of bytes that is charged for each message, or None for its true size.
    """

    def __init__(self, message_size: float | None) -> None:
        self._message_size = message_size
        self._messages = 0
        self._bytes = 0
        self._unsized: deque[Payload] = deque()  # Their sizes are known once their rows are generated.

    def add(self, deliveries: Sequence[Delivery]) -> None:
        """Counts the messages that have arrived at one moment."""
        self._messages += len(deliveries)
        if self._message_size is not None:
            self._bytes += len(deliveries) * math.ceil(self._message_size)
            return
        last = None
        size = 0
        for _, _, message, _ in deliveries:
            if message is not last:  # The receivers of a message often follow each other.
                if message.size_is_pending:
                    self._unsized.append(message)
                    continue
                last = message
                size = message.nbytes
            self._bytes += size
        while self._unsized and not self._unsized[0].size_is_pending:
            self._bytes += self._unsized.popleft().nbytes

    def counts(self) -> dict[str, int]:
        """Returns the totals `delivered` and `bytes`. Call it after the deferred rows have been generated."""
        return {"delivered": self._messages, "bytes": self._bytes + sum(one.nbytes for one in self._unsized)}
