"""The discrete-event simulation of the players' clocks and presence."""

import math
from bisect import bisect_right
from collections import Counter
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from functools import cache
from operator import itemgetter
from typing import Any, final

from ....agents.streams import stream
from ....topology import GraphSequence
from ....topology._support.values.mappings import by_position
from ...network.durations import CheckedDuration, Duration, identity_of
from ...network.settings import Link, Network
from .event_queue import BEGIN, CHANGE, DELIVER, MOVE, OBSERVE, REQUEST, SERVE, TRANSMIT, EventQueue
from .transfers import Payload, RestorePayload, Transfer
from .transport import Transport
from .waiting import GlobalBarrier, Mode, NeighbourBarrier, Waiting

Event = tuple[str, Any]
"""An event that the players must handle, as a pair of the event's kind and its data.

For the kinds `open` (first publication) and `move`, the data is a list of players. For `request`, the data is a list of
pairs of the requesting player and its neighbour. For `deliver`, the data is a list of `Delivery` tuples. The kind
`graph` has no data, and means that the graph has changed. The new graph is the graph at time `World.graph_at`.
"""

type Delivery = tuple[Hashable, Hashable, Any, int]
"""The sender, the receiver, the `Payload`, and the number of moves that the receiver has made since it was sent."""

ROUNDING = 1e-9
"""The difference in mean compute times within which an event counts as simultaneous with a time limit."""

_LEAST_PROGRESS = 1e-6
"""The rounds that a time limit adds if no move has ended since the last round, so that records have distinct times."""

_KINDS = {MOVE: "move", REQUEST: "request", SERVE: "request", DELIVER: "deliver", TRANSMIT: "transmit", BEGIN: "begin"}

_PLAYERS_IN = {"move": 1, "event": 1, "link": 2, "churn": 1, "come": 1, "graph": 0}
"""For each kind of event, how many leading fields of its data are names of players.

A checkpoint stores these players by their indices.
"""

_REASONS = ("absent", "gone", "event", "churn", "membership")
"""The reasons for a player's absence.

`absent` means that the player has not joined yet, and `gone` means that it has left permanently. `event` means that a
planned event took the player down, and `churn` means that a random failure did. `membership` means that the player is
not in the current graph.
"""


@final
class World:
    """The scheduler of the simulation, which decides when players move, fail and receive messages.

    It holds only the names of the players, and never calls the player objects.

    Arguments:
        players: all players, in the order of the game.
        edges: every pair (sender, receiver) that is an edge at some time.
        seed: the seed of the run.
        network: compute times, latencies and failures.
        graphs: a sequence of graphs that replace each other, or None.
        moves_of: a function that returns the number of moves that a player has made.
        mode: the synchronisation rule, as for `Virtual`.
        deadline: the maximum duration of a round, in the unit of the network.
        server: the one of `players` that is a server, or None. Churn does not affect it. Requests to it take no time,
            and it answers them once the uploads of the round have arrived.
        work_of: a function that returns the duration of a player's next move, relative to an ordinary move.

    Attributes:
        progress: how far the run has been played. It is counted in rounds if players wait for rounds, and otherwise in
            mean compute times.
    """

    def __init__(
        self,
        players: Iterable[Hashable],
        edges: Iterable[tuple[Hashable, Hashable]],
        seed: int,
        network: Network,
        graphs: GraphSequence | None = None,
        moves_of: Callable[[Hashable], int] = lambda player: 0,
        mode: Mode = "asynchronous",
        deadline: float | None = None,
        *,
        server: str | None = None,
        work_of: Callable[[Hashable], float] | None = None,
    ) -> None:
        self._server = server
        self._work_of = work_of
        self.progress = self.graph_at = 0.0
        self._lead = 0.0  # How far asynchronous progress is ahead of the clock, if a fork has changed the schedule.
        self.counts = Counter[str]()
        self._network = network
        self._graphs = graphs
        self._unit = network.compute.average
        self._moves_of = moves_of
        self._order = order = by_position(players)
        self._edges = sorted(edges, key=lambda edge: (order[edge[0]], order[edge[1]]))
        # Links that have the same custom duration object share one instance of it, and so one state.
        custom = {(role, identity_of(one)): one for role, one in network.durations() if one.is_custom}
        self._instances = {key: CheckedDuration(key[0], one, moves_of) for key, one in custom.items()}
        self._compute = self._function_of(network.compute, "compute time")
        self._pace = cache(lambda player: stream(seed, order[player], "pace"))  # Streams are created on first use.
        self._wire = cache(lambda player: stream(seed, order[player], "network"))
        self._away = _absent_at_start(order, network, graphs)
        self._opened = set[Hashable]()  # The players that have published.
        self._epoch = dict.fromkeys(order, 0)  # It increases when a player goes down, which cancels its pending move.
        self._turn = dict.fromkeys(order, 0)  # The positions in a trace of compute times.

        self._queue = queue = EventQueue()
        self._waiting = self._waiting_rule(mode, deadline)
        # In a round without a deadline, requests are sent when all moves have ended, so that answers are up to date.
        self._postponed: dict[Hashable, Sequence[Hashable]] | None = (
            {} if mode == "synchronous" and (deadline is None or server is not None) else None
        )
        barrier = None if mode == "asynchronous" else self._waiting
        self._transport = Transport(network, queue, order, self._wire, self._function_of, self.counts, barrier)
        # A perfect network is the common case. On its fast path, events are tuples that arrive when they are sent.
        obstacles = network.links, network.link_churn, network.partitions, network.routes, network.has_bandwidth
        self._instant = network.link == Link() and not any(obstacles) and self._waiting is None

    def _waiting_rule(self, mode: Mode, deadline: float | None) -> Waiting | None:
        longest = None if deadline is None else deadline / self._unit
        if mode == "synchronous":
            return GlobalBarrier(self._queue, self._order, longest, self._server)
        if mode == "neighbours":
            return NeighbourBarrier(self._queue, self._order, longest, self._edges)
        if self._network.read_at == "start":
            return Waiting(self._queue, self._order)
        return None

    def _function_of(self, duration: Duration, role: str = "latency") -> Callable[..., float]:
        return self._instances[role, identity_of(duration)] if duration.is_custom else duration.__call__

    @property
    def time(self) -> float:
        """The time on the clock, in mean compute times."""
        return self._queue.time

    @property
    def offline(self) -> Collection[Hashable]:
        """The players that are absent for any reason. The collection stays up to date."""
        return self._away

    def has_read(self, player: Hashable) -> bool:
        """Returns whether a player is in the middle of a move for which it has already read its mailbox."""
        return self._waiting is not None and player in self._waiting.computing

    def open(self) -> Iterator[Event]:
        """Starts the simulation by scheduling the network's planned events, the changes of graph, and the churn.

        It yields the event in which all present players make their first publication.
        """
        network = self._network
        for at, player, what in network.events:
            if player in self._order:  # A network may describe a server that this method does not use.
                self._queue.at(at / self._unit, CHANGE).append(("event", player, what))
        if self._graphs is not None and not isinstance(self._waiting, GlobalBarrier):
            for at in self._graphs.changes:
                self._queue.at(at / self._unit, CHANGE).append(("graph", at))
        if network.churn is not None:
            for player in self._order:
                if player != self._server:
                    self._flip_later(network.churn.up, "churn", player)
        if network.link_churn is not None:
            for sender, listener in self._edges:
                self._flip_later(network.link_churn.up, "link", sender, listener)
        yield from self._come([player for player in self._order if player not in self._away])
        if self._waiting is not None:
            self._waiting.open()

    def advance(self, progress: float, limit: float = math.inf) -> Iterator[Event]:
        """Advances the simulation to the next observation, and yields all events on the way.

        `progress` is the time of that observation. It is counted in rounds if players wait for rounds, and otherwise in
        mean compute times. The simulation stops earlier if the clock reaches `limit`, even in the middle of a round.
        """
        waiting = self._waiting
        if waiting is not None and waiting.has_rounds:
            while waiting.completed < progress and self._queue.moments[0][0] <= limit + ROUNDING:
                yield from self._next()
            if waiting.completed < progress:
                self._queue.time = limit
                progress = min(progress, max(waiting.mean_rounds, self.progress + _LEAST_PROGRESS))
        else:
            time = min(progress - self._lead, limit)
            progress = min(progress, limit + self._lead)
            # With a lead, the times of moves and of observations are rounded differently.
            yield from self.until(time + ROUNDING if self._lead else time, OBSERVE)
            self._queue.time = max(time, self._queue.time)
        self.progress = progress

    def until(self, time: float, priority: int) -> Iterator[Event]:
        """Processes the events up to `time`, and yields the events that the players must handle.

        An event at exactly `time` is processed only if its priority comes before `priority`.
        """
        end = time, priority
        moments = self._queue.moments
        while moments and moments[0] < end:
            yield from self._next()

    def _next(self) -> Iterable[Event]:
        """Takes the earliest group of events from the queue, and returns the events that the players must handle."""
        what, events = self._queue.pop()
        if what == MOVE:
            return [("move", self._end_moves(events))]
        if what == CHANGE:
            return (event for kind, *data in events for event in self._change(kind, data))
        if what == TRANSMIT:
            self._transport.transmit(events)
            return ()
        if what == BEGIN and self._waiting is not None:
            return self._begin_moves(self._waiting, events)
        if not self._instant:
            return self._arrive(what, events)
        if self._away:
            events = [event for event in events if not self._misses(what, event[0], event[1])]
        return [(_KINDS[what], events)]

    def _end_moves(self, scheduled: Iterable[tuple[Hashable, int]]) -> list[Hashable]:
        """Ends the moves that no absence has cancelled, and returns their players."""
        epochs = self._epoch
        movers = [player for player, epoch in scheduled if epoch == epochs[player]]
        if self._waiting is None:
            self._schedule_moves(movers)
        else:
            for player in movers:
                self._waiting.finish(player)
        return movers

    def _arrive(self, what: int, transfers: list[Transfer]) -> Iterable[Event]:
        """Returns the event for requests or messages that arrive. Messages are held back if their receivers wait."""
        arrived = self._not_missed(what, self._transport.arrivals(transfers, requests=what == REQUEST))
        if what == REQUEST:
            return [("request", [(one.sender, one.receiver) for one in arrived])]
        if self._waiting is None:
            return [self._delivery(arrived)] if arrived else ()
        for transfer in arrived:
            self._waiting.hold(transfer)
        return ()

    def _begin_moves(self, waiting: Waiting, woken: Sequence[Hashable]) -> Iterator[Event]:
        """Begins the moves of the players that need not wait any longer, after delivering their messages."""
        if self._server is not None:
            yield from self._serve(waiting)
        elif self._postponed and not waiting.computing:
            for asker in sorted(self._postponed, key=self._order.__getitem__):
                self._request(asker, self._postponed.pop(asker))
        players, held = waiting.begin(woken)
        if held:
            yield self._delivery(self._not_missed(DELIVER, held))
        if isinstance(waiting, GlobalBarrier) and self._graphs is not None:  # Its graphs change from round to round.
            yield from self._change_graphs_until(self._graphs, waiting)
        self._schedule_moves([player for player in players if player in waiting.computing])

    def _change_graphs_until(self, graphs: GraphSequence, barrier: GlobalBarrier) -> Iterator[Event]:
        """Applies the changes of the graph that are due in the current round."""
        changes = graphs.changes
        while (k := bisect_right(changes, self.graph_at)) < len(changes):
            if changes[k] / self._unit > barrier.round:
                break
            yield from self._change_graph(graphs, changes[k])

    def _serve(self, waiting: Waiting) -> Iterator[Event]:
        """Delivers the uploads of a finished round to the server, and then the requests for its global model."""
        assert isinstance(waiting, GlobalBarrier)  # A server needs synchronous rounds.
        if (uploads := waiting.begin_serving()) is None:
            return
        yield self._delivery(self._not_missed(DELIVER, uploads))
        if self._postponed and self._server not in self._away:
            askers = sorted(self._postponed, key=self._order.__getitem__)
            self._postponed = {}
            yield "request", [(asker, self._server) for asker in askers]

    def _delivery(self, transfers: Iterable[Transfer]) -> Event:
        moves_of = self._moves_of
        return "deliver", [
            (t.sender, t.receiver, t.message, age if (age := moves_of(t.receiver) - t.sent) > 0 else 0)
            for t in transfers
        ]

    def send(self, sender: Hashable, messages: Iterable[tuple[Hashable, Payload]], *, answer: bool = False) -> None:
        """Schedules the delivery of messages to their receivers.

        `answer` is whether the messages answer a pull request. An answer belongs to the round of the requesting player,
        whereas any other message belongs to the round of its sender.
        """
        waiting = self._waiting
        if self._instant:
            self._queue.at(self.time, DELIVER).extend(
                [(sender, receiver, message, 0) for receiver, message in messages]
            )
            return
        moves_of = self._moves_of
        if waiting is None:
            self._transport.send([Transfer(sender, to, message, moves_of(to)) for to, message in messages])
            return
        transfers = []
        for receiver, message in messages:
            if self._away and self._skips(receiver):
                continue
            sent = moves_of(receiver) + self.has_read(receiver)
            round_ = waiting.round_of[receiver if answer else sender]
            if sender == self._server and isinstance(waiting, GlobalBarrier):
                round_ = waiting.awaited
            transfers.append(Transfer(sender, receiver, message, sent, round_))
        self._transport.send(transfers)

    def request(self, asker: Hashable, neighbours: Sequence[Hashable]) -> None:
        """Schedules the delivery of pull requests."""
        if not neighbours:
            return
        if self._instant:
            when = REQUEST if self._server is None else SERVE
            self._queue.at(self.time, when).extend([(asker, neighbour) for neighbour in neighbours])
        elif self._postponed is not None:
            self._postponed[asker] = neighbours
        else:
            self._request(asker, neighbours)

    def _request(self, asker: Hashable, neighbours: Iterable[Hashable]) -> None:
        round_ = 0 if self._waiting is None else self._waiting.round_of[asker]
        for neighbour in neighbours:
            if not self._skips(neighbour):
                self._transport.send([Transfer(asker, neighbour, None, 0, round_)])

    def _skips(self, receiver: Hashable) -> bool:
        """Returns whether a transfer to this receiver is skipped, and if so counts the transfer as missed.

        A transfer is skipped if players wait for rounds and the receiver is offline.
        """
        skipped = receiver in self._away and self._waiting is not None and self._waiting.has_rounds
        if skipped:
            self.counts["missed"] += 1
        return skipped

    def _not_missed(self, what: int, transfers: list[Transfer]) -> list[Transfer]:
        if not self._away:
            return transfers
        return [one for one in transfers if not self._misses(what, one.sender, one.receiver)]

    def _misses(self, what: int, sender: Hashable, receiver: Hashable) -> bool:
        """Returns whether a transfer is dropped on arrival, and if so counts it as `missed`.

        It is dropped if its receiver is absent, or if it is a message whose sender has left the graph.
        """
        missed = receiver in self._away or (what == DELIVER and "membership" in self._away.get(sender, ()))
        if missed:
            self.counts["missed"] += 1
        return missed

    def _come(self, players: Sequence[Hashable]) -> Iterator[Event]:
        """Brings players online.

        A player that has never published makes its first publication. Each player then begins a move, or waits until
        the synchronisation rule lets it begin.
        """
        new = [player for player in players if player not in self._opened]
        self._opened.update(new)
        if self._waiting is not None:
            for player in players:
                self._waiting.join(player)
        yield "open", new
        if self._waiting is None:
            self._schedule_moves(players)

    def _schedule_moves(self, players: Iterable[Hashable]) -> None:
        """Begins a move of each player, and schedules its end."""
        now = self._queue.time
        unit = self._unit
        is_constant = self._network.compute.kind == "constant"  # A constant time needs no random stream.
        speeds = self._network.speed
        last_end = None
        ending: list[tuple[Hashable, int]] = []
        for player in players:
            takes = 1.0
            if not is_constant:
                takes = self._compute(player, player, now * unit, self._pace(player), self._turn[player]) / unit
            if self._work_of is not None:
                takes *= self._work_of(player)
            if speeds:
                takes /= speeds.get(player, 1.0)
            self._turn[player] += 1
            end = now + takes
            if end != last_end:
                last_end = end
                ending = self._queue.at(end, MOVE)
            ending.append((player, self._epoch[player]))

    def _go(self, player: Hashable, why: str) -> None:
        self._away.setdefault(player, set()).add(why)
        self._epoch[player] += 1
        if self._waiting is not None:
            self._waiting.leave(player)

    def _come_back(self, player: Hashable, why: str) -> Iterator[Event]:
        """Removes one reason for a player's absence, and brings the player online if no other reason is left.

        Churn therefore does not bring back a player that a planned event took down. Nor does a planned event bring back
        a player that churn took down.
        """
        reasons = self._away.get(player, set())
        if reasons == {why}:
            del self._away[player]
            yield from self._come([player])
        else:
            reasons.discard(why)

    def _change(self, kind: str, data: Sequence[Any]) -> Iterator[Event]:
        """Applies one change to the network.

        The change is a planned event, a random failure or recovery of a player or a link, a switch to the next graph,
        or the start of a player after a fork.
        """
        if kind == "event":
            player, what = data
            if what in ("up", "join"):
                yield from self._come_back(player, "event" if what == "up" else "absent")
            else:
                self._go(player, "event" if what == "down" else "gone")
        elif kind == "churn" and (churn := self._network.churn) is not None:
            (player,) = data
            if "churn" in self._away.get(player, ()):
                yield from self._come_back(player, "churn")
                self._flip_later(churn.up, "churn", player)
            else:
                self._go(player, "churn")
                self._flip_later(churn.down, "churn", player)
        elif kind == "link" and (churn := self._network.link_churn) is not None:
            edge = tuple(data)
            self._transport.cut ^= {edge}
            self._flip_later(churn.down if edge in self._transport.cut else churn.up, "link", *edge)
        elif kind == "come" and data[0] not in self._away:
            yield from self._come(data)
        elif kind == "graph" and self._graphs is not None:
            yield from self._change_graph(self._graphs, *data)

    def _change_graph(self, graphs: GraphSequence, at: float) -> Iterator[Event]:
        before = graphs.absent_at(self.graph_at)
        self.graph_at = at
        absent = graphs.absent_at(at)
        # Players leave before the graph changes and join after it, so that they publish to their new receivers.
        for player in sorted(absent - before, key=self._order.__getitem__):
            self._go(player, "membership")
        yield "graph", None
        for player in sorted(before - absent, key=self._order.__getitem__):
            yield from self._come_back(player, "membership")

    def _flip_later(self, mean: float, kind: str, *players: Hashable) -> None:
        """Schedules the next failure or recovery of a player or a link, after an exponentially distributed time.

        `players` holds one player, or the sender and the receiver of a link. The time is drawn from the random stream
        that the network uses for `players[0]`.
        """
        at = self.time + mean / self._unit * self._wire(players[0]).standard_exponential()
        self._queue.at(at, CHANGE).append((kind, *players))

    def state(self) -> dict[str, Any]:
        """Returns the complete state, including messages in transit. Players are identified by index."""
        order = self._order
        events = [(at, what, *self._saved(what, event)) for at, what, event in self._queue]
        state = {
            "time": self.time,
            "progress": self.progress,
            "lead": self._lead,
            "graph_at": self.graph_at,
            "counts": dict(self.counts),
            "queue": [[at, what, k, kind, data] for k, (at, what, kind, data, _) in enumerate(events)],
            "transit": [] if self._instant else [fields for *_, fields in events],
            "presence": self._presence_state(),
            "pace": [self._pace(player).bit_generator.state for player in order],
            "wire": [self._wire(player).bit_generator.state for player in order],
            "turn": [self._turn[player] for player in order],
            **self._transport.state(),
        }
        if self._waiting is not None:
            state["waiting"] = self._waiting.state()
        if self._postponed:
            state["postponed"] = [[order[p] for p in (asker, *asked)] for asker, asked in self._postponed.items()]
        if self._instances:
            state["durations"] = [one.plugin.state("any", int(self.time)) for one in self._instances.values()]
        return state

    def _presence_state(self) -> dict[str, list[int]]:
        order = self._order
        away = {why: [order[player] for player, reasons in self._away.items() if why in reasons] for why in _REASONS}
        return {
            **away,
            "started": [order[player] for player in order if player in self._opened],
            "epoch": [self._epoch[player] for player in order],
        }

    def _saved(self, what: int, event: Any) -> tuple[str, list[Any], list[Any]]:
        """Converts a pending event to the form in which a checkpoint stores it.

        It returns the kind of the event, a list with its data, and a list with the remaining fields of a `Transfer`.
        The last list is empty for other events.
        """
        if what in (TRANSMIT, BEGIN):
            return _KINDS[what], [event if what == TRANSMIT else self._order.get(event)], []
        if what in (REQUEST, DELIVER, SERVE):
            if self._instant:
                event = Transfer(event[0], event[1], event[2] if what == DELIVER else None)
            numbers, contents = event.state(self._order)
            return _KINDS[what], numbers, contents
        kind, *data = event if what == CHANGE else (_KINDS[what], *event)
        return kind, [*(self._order[player] for player in data[: _PLAYERS_IN[kind]]), *data[_PLAYERS_IN[kind] :]], []

    def _restored(
        self, names: Sequence[Hashable], kind: str, saved: Sequence[Any], fields: Sequence[Any], payload: RestorePayload
    ) -> Any:
        """Rebuilds a pending event from the form in which `_saved` stored it in a checkpoint."""
        if kind == "transmit":
            return saved[0]
        if kind == "begin":
            return None if saved[0] is None else names[saved[0]]
        if kind in ("request", "deliver"):
            one = Transfer.from_state(names, saved, fields, payload)
            if not self._instant:
                return one
            return (one.sender, one.receiver) if kind == "request" else (one.sender, one.receiver, one.message, 0)
        data = *(names[k] for k in saved[: _PLAYERS_IN[kind]]), *saved[_PLAYERS_IN[kind] :]
        return data if kind == "move" else (kind, *data)

    def load(self, state: Mapping[str, Any], payload: RestorePayload) -> None:
        """Restores the `state()` of a world with the same game, seed and network."""
        names = list(self._order)
        self.progress = state["progress"]
        self._lead = state.get("lead", 0.0)
        self.graph_at = state["graph_at"]
        self.counts.clear()
        self.counts.update(state["counts"])
        self._load_queue(state, names, payload)
        self._load_presence(state["presence"], names)
        for player, pace, wire in zip(names, state["pace"], state["wire"], strict=True):
            self._pace(player).bit_generator.state = pace
            self._wire(player).bit_generator.state = wire
        self._turn = dict(zip(names, state["turn"], strict=True))
        self._transport.load(state, payload)
        if self._waiting is not None:
            self._waiting.load(state["waiting"], names, payload)
        if self._postponed is not None:
            self._postponed = {names[k]: [names[j] for j in asked] for k, *asked in state.get("postponed", ())}
        for one, saved in zip(self._instances.values(), state.get("durations", ()), strict=True):
            one.plugin.load(saved, "any", int(self.time))

    def _load_queue(self, state: Mapping[str, Any], names: Sequence[Hashable], payload: RestorePayload) -> None:
        self._queue.reset(state["time"])
        for at, priority, k, kind, saved in sorted(state["queue"], key=itemgetter(0, 1, 2)):
            fields = () if self._instant else state["transit"][k]
            self._queue.at(at, priority).append(self._restored(names, kind, saved, fields, payload))
        if self._graphs is not None and not isinstance(self._waiting, GlobalBarrier):
            # An extended run has graph changes that the saved run had not scheduled.
            known = max([self.graph_at, *(saved[0] for *_, kind, saved in state["queue"] if kind == "graph")])
            for at in self._graphs.changes[bisect_right(self._graphs.changes, known) :]:
                self._queue.at(max(at / self._unit, state["time"]), CHANGE).append(("graph", at))

    def _load_presence(self, presence: Mapping[str, Sequence[int]], names: Sequence[Hashable]) -> None:
        self._away.clear()
        for why in _REASONS:
            for k in presence.get(why, ()):
                self._away.setdefault(names[k], set()).add(why)
        self._opened = {names[k] for k in presence["started"]}
        self._epoch = dict(zip(names, presence["epoch"], strict=True))


def _absent_at_start(
    players: Collection[Hashable], network: Network, graphs: GraphSequence | None
) -> dict[Hashable, set[str]]:
    """Returns the players that are absent at first, each with its reasons."""
    away = {player: {"absent"} for _, player, what in network.events if what == "join" and player in players}
    if graphs is not None:
        for player in graphs.absent_at(0.0):
            away.setdefault(player, set()).add("membership")
    return away
