"""The simulated network: its settings (`Network`), and its clocks, messages and absences in play (`World`)."""

import heapq
import math
from collections import Counter
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache
from operator import itemgetter
from pathlib import Path
from typing import Any, Literal, TypeAlias, final

import numpy as np

from ...agents import Message
from ...agents.streams import stream
from ...games import Game
from ...games.theory.schedule import Schedule
from ...topology import GraphSequence
from ..storage.paths import read_times

_NEEDS = {"constant": (), "exponential": (), "lognormal": ("sigma",), "pareto": ("shape",), "trace": ("trace",)}

_LONGEST_TRACE = 100_000


@dataclass(frozen=True)
class Duration:
    """A law of times: `constant`, `exponential`, `lognormal`, `pareto` (stragglers), or a `trace` that is repeated.

    Arguments:
        kind: the law.
        mean: its mean, in units of virtual time; of a trace, its own mean counts.
        sigma: standard deviation of the logarithm, for `lognormal`.
        shape: tail exponent above 1, for `pareto`; the smaller, the heavier the tail.
        trace: times to go through one after the other, for `trace`.
        file: a text file that holds the trace instead, one time a line, at most 100,000.

    Raises:
        ValueError: a negative or infinite time, a missing or wrong parameter, or a file that cannot be read.

    >>> Duration("constant", 2.0).draw(np.random.default_rng(0), 0)
    2.0
    """

    kind: Literal["constant", "exponential", "lognormal", "pareto", "trace"] = "constant"
    mean: float = 1.0
    sigma: float | None = None
    shape: float | None = None
    trace: tuple[float, ...] | None = None
    file: Path | None = field(default=None, compare=False)

    def __post_init__(self) -> None:
        if self.file is not None and self.trace is None:
            times = tuple(time for (time,) in read_times(self.file))
            if len(times) > _LONGEST_TRACE:
                raise ValueError(f"{self.file} holds {len(times)} times, expected at most {_LONGEST_TRACE}; cut it")
            object.__setattr__(self, "trace", times)
        if self.kind not in _NEEDS:
            raise ValueError(f"duration kind is {self.kind!r}, expected one of {', '.join(_NEEDS)}")
        if not (math.isfinite(self.mean) and self.mean >= 0):
            raise ValueError(f"mean of a duration is {self.mean}, expected a finite time of at least 0")
        for name in _NEEDS[self.kind]:
            if getattr(self, name) is None:
                raise ValueError(f"a {self.kind} duration needs {name}")
        if self.kind == "lognormal" and not (math.isfinite(self.sigma or 0.0) and (self.sigma or 0.0) >= 0):
            raise ValueError(f"sigma of a duration is {self.sigma}, expected a finite number of at least 0")
        if self.kind == "pareto" and not 1 < (self.shape or 0.0) < math.inf:
            raise ValueError(f"shape of a Pareto duration is {self.shape}, expected above 1, where the mean is finite")
        if self.trace is not None and not (self.trace and all(math.isfinite(t) and t >= 0 for t in self.trace)):
            raise ValueError("a trace of durations needs at least one time, and no negative or infinite ones")

    @property
    def average(self) -> float:
        """The mean of the law."""
        return float(np.mean(self.trace)) if self.kind == "trace" and self.trace else self.mean

    def draw(self, rng: np.random.Generator, turn: int) -> float:
        """One time; `turn` counts the draws, for a trace."""
        if self.kind == "constant":
            return self.mean
        if self.kind == "exponential":
            return self.mean * float(rng.standard_exponential())
        if self.kind == "lognormal":
            sigma = self.sigma or 0.0
            return self.mean * math.exp(sigma * float(rng.standard_normal()) - sigma**2 / 2)
        if self.kind == "pareto":
            shape = self.shape or 2.0
            return self.mean * (shape - 1) / shape * (1.0 + float(rng.pareto(shape)))
        trace = self.trace or (self.mean,)
        return trace[turn % len(trace)]


@dataclass(frozen=True)
class Link:
    """What happens to messages on an edge.

    Arguments:
        latency: time on the way, besides what bandwidth takes.
        bandwidth: bytes per unit of time; None for no limit.
        loss: probability that a message is lost.
        duplication: probability that one arrives twice, each copy with a latency of its own.
        ordered: whether messages arrive in the order in which they were sent.

    Raises:
        ValueError: a probability outside [0, 1], or a bandwidth that is not above 0.
    """

    latency: Duration = field(default_factory=lambda: Duration("constant", 0.0))
    bandwidth: float | None = None
    loss: float = 0.0
    duplication: float = 0.0
    ordered: bool = False

    def __post_init__(self) -> None:
        for name in ("loss", "duplication"):
            value = getattr(self, name)
            if not 0 <= value <= 1:
                raise ValueError(f"{name} is {value}, expected a probability in [0, 1]")
        if self.bandwidth is not None and not self.bandwidth > 0:
            raise ValueError(f"bandwidth is {self.bandwidth}, expected above 0 bytes per unit of time")


@dataclass(frozen=True)
class Churn:
    """Players or links that go down and come up again, each as an independent two-state process.

    Arguments:
        up: mean time up, exponential.
        down: mean time down, exponential.

    Raises:
        ValueError: a time that is not above 0.
    """

    up: float
    down: float

    def __post_init__(self) -> None:
        if not (self.up > 0 and self.down > 0 and math.isfinite(self.up + self.down)):
            raise ValueError(f"mean times up and down are {self.up} and {self.down}, expected finite times above 0")


@dataclass(frozen=True)
class Partition:
    """A time window in which messages pass inside each group of players only. Players in no group form one more.

    Raises:
        ValueError: a window that ends before it begins, or a player in two groups.
    """

    start: float
    end: float
    groups: tuple[frozenset[Hashable], ...]

    def __post_init__(self) -> None:
        if not 0 <= self.start < self.end:
            raise ValueError(f"a partition lasts from {self.start} to {self.end}, expected 0 ≤ start < end")
        if sum(map(len, self.groups)) > len(frozenset().union(*self.groups)):
            raise ValueError("a player is in two groups of a partition")

    def separates(self, time: float, sender: Hashable, listener: Hashable) -> bool:
        """Whether a message of this moment cannot pass."""
        if not self.start <= time < self.end:
            return False
        return any((sender in group) != (listener in group) for group in self.groups)


@dataclass(frozen=True)
class Network:
    """The world of a run in virtual time. The default is perfect: moves of length 1, and nothing else takes time.

    Arguments:
        compute: time from one move of a player to its next; `exponential` makes a Poisson clock.
        speed: player → factor that divides its compute times; 1 for the others.
        link: what happens on an edge.
        links: (sender, listener) → another link for that edge.
        churn: of players; None for none.
        link_churn: of edges, each direction on its own, those that only a later graph has too; None for none.
        events: (time, player, what), `what` one of `down`, `up`, `join`, `leave`. A player that has a `join` is absent
            until then; one that leaves does not come back. Churn and events do not end each other's down times.
        partitions: time windows.

    Raises:
        ValueError: a speed that is not above 0, negative event times, an unknown event.
    """

    compute: Duration = field(default_factory=Duration)
    speed: Mapping[Any, float] = field(default_factory=dict)
    link: Link = field(default_factory=Link)
    links: Mapping[tuple[Any, Any], Link] = field(default_factory=dict)
    churn: Churn | None = None
    link_churn: Churn | None = None
    events: tuple[tuple[float, Any, str], ...] = ()
    partitions: tuple[Partition, ...] = ()

    def __post_init__(self) -> None:
        if not self.compute.average > 0:
            raise ValueError("compute times of moves are 0, expected a mean above 0")
        for player, factor in self.speed.items():
            if not (factor > 0 and math.isfinite(factor)):
                raise ValueError(f"speed of player {player} is {factor}, expected a finite factor above 0")
        for time, player, what in self.events:
            if not (math.isfinite(time) and time >= 0):
                raise ValueError(f"an event of player {player} is at time {time}, expected a finite time of at least 0")
            if what not in ("down", "up", "join", "leave"):
                raise ValueError(f"player {player} has event {what!r}, expected down, up, join or leave")

    def require_players(self, players: list[Hashable], edges: set[tuple[Hashable, Hashable]]) -> None:
        """Checks that all players and edges named are in the game.

        Raises:
            ValueError: one is not.
        """
        named = [
            *self.speed,
            *(p for _, p, _ in self.events),
            *(p for part in self.partitions for g in part.groups for p in g),
        ]
        strangers = sorted({str(p) for p in set(named) - set(players)})
        if strangers:
            raise ValueError(f"the network names players that are not in the game: {', '.join(strangers[:10])}")
        missing = [f"{a}→{b}" for a, b in self.links if (a, b) not in edges]
        if missing:
            raise ValueError(f"the network names edges that are not in the graph: {', '.join(missing[:10])}")


def edges_of(game: Game, graphs: GraphSequence | None) -> set[tuple[Hashable, Hashable]]:
    """Every (sender, listener) that is an edge at some time; of a game whose graph stays, those of its graph.

    Raises:
        ValueError: the graphs have other players than the game.
    """
    if graphs is not None and set(graphs.players) != set(game.players):
        raise ValueError("the graph sequence has other players than the game; give it the same ones")
    all_graphs = [game.graph, *(graphs.graphs if graphs is not None else ())]
    return {(a, b) for graph in all_graphs for a, b in graph.edges if a != b}


def schedule_of(network: Network, game: Game, *, changing: bool) -> Schedule:
    """What formulas can say of a run in virtual time: its clocks, delay, and the share of publications that arrive.

    Arguments:
        network, game: that are played.
        changing: whether graphs take over from each other.
    """
    clock: Literal["rounds", "poisson"] = "rounds" if network.compute.kind == "constant" else "poisson"
    unknown, link = Schedule(clock, known=False), network.link
    gossip, *others = {game.specs[player].gossip for player in game.players}
    if (
        others
        or (gossip.style, gossip.every, gossip.keeps.window, gossip.order) != ("push", 1, 1, "random")
        or any((changing, network.speed, network.links, network.churn, network.link_churn))
        or any((network.events, network.partitions, link.bandwidth, link.duplication, link.loss == 1))
        or network.compute.kind not in ("constant", "exponential")
        or link.latency.kind != "constant"
    ):
        return unknown
    if gossip.echo and (clock == "poisson" or gossip.fan_out is not None or link != Link()):
        return unknown  # what a player says itself is neither late nor lost
    arrives = 1.0 - link.loss
    if gossip.fan_out is not None:
        speakers = [a for a, b in game.graph.edges if a != b and game.graph.edges[a, b]["alpha"] > 0]
        shares = {min(gossip.fan_out / listeners, 1.0) for listeners in Counter(speakers).values()}
        if len(shares) != 1:
            return unknown  # some are heard more often than others
        arrives *= shares.pop()
    return Schedule(clock, delay=link.latency.mean / network.compute.mean, delivery=arrives, fresh=gossip.fresh)


CHANGE, MOVE, OBSERVE, REQUEST, DELIVER = range(5)
"""What comes first at one moment. All who move do so before anything that was published then arrives."""

Event: TypeAlias = tuple[str, Any]
"""What happens to players at one moment, and to which.

`open`, `move`: players. `request`: pairs (asker, neighbour). `deliver`: triples (sender, listener, message).
`graph`: nothing; the graph of the time `World.graph_at` is in force from now on.
"""

_KINDS = {MOVE: "move", REQUEST: "request", DELIVER: "deliver"}

_PLAYERS_IN = {"move": 1, "deliver": 2, "request": 2, "event": 1, "link": 2, "churn": 1, "graph": 0}
"""How many players the data of an event begin with. A saved event names them by position."""

_REASONS = ("absent", "gone", "event", "churn", "membership")
"""Why a player can be away: it has not joined yet, it has left for good, an event or random churn took it down, or the
graph in force leaves it out."""


@final
class World:
    """Virtual time and all that happens in it, but for what players do. It knows players by name only.

    Events of one moment and priority stand in one list, in the order in which they came up. So all events of a run have
    an order, which its seed alone decides. And a round, in which all move at one moment, takes no more than two lists.

    Arguments:
        players: all players, in the order of the game.
        edges: every (sender, listener) that is an edge at some time.
        seed: of the run.
        network: how long things take, and what goes wrong.
        graphs: graphs that take over from each other, or None.
    """

    def __init__(
        self,
        players: Iterable[Hashable],
        edges: Iterable[tuple[Hashable, Hashable]],
        seed: int,
        network: Network,
        graphs: GraphSequence | None = None,
    ) -> None:
        self.time = self.graph_at = 0.0
        self.counts = Counter[str]()
        self._network, self._graphs, self._unit = network, graphs, network.compute.average
        self._order = order = {player: position for position, player in enumerate(players)}
        self._edges = sorted(edges, key=lambda edge: (order[edge[0]], order[edge[1]]))
        self._pace = cache(lambda player: stream(seed, order[player], "pace"))  # made when first needed
        self._wire = cache(lambda player: stream(seed, order[player], "network"))
        self._moments: list[tuple[float, int]] = []  # a heap of the keys of `_events`
        self._events: dict[tuple[float, int], list[tuple[Any, ...]]] = {}
        self._away: dict[Hashable, set[str]] = {
            player: {"absent"} for _, player, what in network.events if what == "join"
        }
        for player in () if graphs is None else graphs.absent_at(0.0):
            self._away.setdefault(player, set()).add("membership")
        self._opened = set[Hashable]()  # players that have published
        self._epoch = Counter[Hashable]()  # changes whenever a player goes, which makes the move void that it had begun
        # Most often nothing between players takes time or gets lost, and a message arrives at the moment it is sent.
        self._instant = (network.link, network.links, network.link_churn, network.partitions) == (Link(), {}, None, ())
        self._cut = set[tuple[Hashable, Hashable]]()
        self._last_arrival = dict[tuple[Hashable, Hashable], float]()
        self._turn, self._link_turn = Counter[Hashable](), Counter[tuple[Hashable, Hashable]]()  # in a trace of times

    # --- what happens next --------------------------------------------------------------------------------------

    def open(self) -> Iterator[Event]:
        """Begins: all players present publish for the first time."""
        network = self._network
        for at, player, what in network.events:
            self._at(at / self._unit, CHANGE).append(("event", player, what))
        for at in () if self._graphs is None else self._graphs.changes:
            self._at(at / self._unit, CHANGE).append(("graph", at))
        if network.churn is not None:
            for player in self._order:
                self._flip_later(network.churn.up, "churn", player)
        if network.link_churn is not None:
            for sender, listener in self._edges:
                self._flip_later(network.link_churn.up, "link", sender, listener)
        yield from self._come([player for player in self._order if player not in self._away])

    def until(self, time: float, priority: int) -> Iterator[Event]:
        """Everything that happens to players before a moment and priority."""
        end = time, priority
        while self._moments and self._moments[0] < end:
            moment = self.time, what = heapq.heappop(self._moments)
            events = self._events.pop(moment)
            if what == CHANGE:
                for kind, *data in events:
                    yield from self._change(kind, data)
            elif what == MOVE:
                movers = [player for player, epoch in events if epoch == self._epoch[player]]
                for player in movers:
                    self._begin_move(player)
                yield "move", movers
            else:
                yield _KINDS[what], self._not_missed(what, events) if self._away else events

    def send(self, sender: Hashable, messages: Iterable[tuple[Hashable, Message]]) -> None:
        """Puts messages on their way to their listeners."""
        if self._instant:
            self._at(self.time, DELIVER).extend([(sender, listener, message) for listener, message in messages])
            return
        for listener, message in messages:
            for at in self._arrivals((sender, listener), message.nbytes):
                self._at(at, DELIVER).append((sender, listener, message))

    def request(self, asker: Hashable, neighbours: Iterable[Hashable]) -> None:
        """Puts requests for a message on their way."""
        for neighbour in neighbours:
            for at in [self.time] if self._instant else self._arrivals((asker, neighbour), 0):
                self._at(at, REQUEST).append((asker, neighbour))

    def _arrivals(self, edge: tuple[Hashable, Hashable], size: int) -> list[float]:
        """When something of so many bytes arrives: never, once, or twice."""
        network, rng = self._network, self._wire(edge[0])
        link = network.links.get(edge, network.link) if network.links else network.link
        cut = bool(self._cut) and edge in self._cut
        if network.partitions and not cut:
            cut = any(part.separates(self.time * self._unit, *edge) for part in network.partitions)
        if cut or (link.loss and rng.random() < link.loss):
            self.counts["lost"] += 1
            return []
        arrivals = []
        for _ in range(2 if link.duplication and rng.random() < link.duplication else 1):
            turn = self._link_turn[edge]
            takes = link.latency.draw(rng, turn) + (size / link.bandwidth if link.bandwidth else 0.0)
            self._link_turn[edge] = turn + 1
            at = self.time + takes / self._unit
            if link.ordered:
                at = self._last_arrival[edge] = max(at, self._last_arrival.get(edge, 0.0))
            arrivals.append(at)
        return arrivals

    def _at(self, time: float, priority: int) -> list[tuple[Any, ...]]:
        """The events of a moment and priority, to add to."""
        moment = time, priority
        events = self._events.get(moment)
        if events is None:
            events = self._events[moment] = []
            heapq.heappush(self._moments, moment)
        return events

    def _not_missed(self, what: int, events: list[tuple[Any, ...]]) -> list[tuple[Any, ...]]:
        """Drops and counts arrivals at players that are away, and messages of senders that have left the graph."""

        def is_missed(sender: Hashable, receiver: Hashable) -> bool:
            return receiver in self._away or (what == DELIVER and "membership" in self._away.get(sender, ()))

        arrived = [event for event in events if not is_missed(event[0], event[1])]
        self.counts["missed"] += len(events) - len(arrived)
        return arrived

    # --- presence -----------------------------------------------------------------------------------------------

    def _come(self, players: Sequence[Hashable]) -> Iterator[Event]:
        """Players are here from now on: they publish if they never have, and begin a move."""
        new = [player for player in players if player not in self._opened]
        self._opened.update(new)
        yield "open", new
        for player in players:
            self._begin_move(player)

    def _begin_move(self, player: Hashable) -> None:
        takes = self._network.compute.draw(self._pace(player), self._turn[player]) / self._unit
        self._turn[player] += 1
        at = self.time + takes / self._network.speed.get(player, 1.0)
        self._at(at, MOVE).append((player, self._epoch[player]))

    def _go(self, player: Hashable, why: str) -> None:
        self._away.setdefault(player, set()).add(why)
        self._epoch[player] += 1

    def _come_back(self, player: Hashable, why: str) -> Iterator[Event]:
        """A reason to be away ends. A player is here again when all its reasons have ended.

        So churn does not bring back a player that an event took down, nor the other way round.
        """
        reasons = self._away.get(player, set())
        if reasons == {why}:
            del self._away[player]
            yield from self._come([player])
        else:
            reasons.discard(why)

    def _change(self, kind: str, data: Sequence[Any]) -> Iterator[Event]:
        """Applies a planned event, a step of the churn of a player or a link, or the next graph."""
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
            self._cut ^= {edge}
            self._flip_later(churn.down if edge in self._cut else churn.up, "link", *edge)
        elif kind == "graph" and self._graphs is not None:
            before = self._graphs.absent_at(self.graph_at)
            (self.graph_at,) = data
            absent = self._graphs.absent_at(self.graph_at)
            # Players leave before the graph changes and join after it, so that they publish to their new listeners.
            for player in sorted(absent - before, key=self._order.__getitem__):
                self._go(player, "membership")
            yield "graph", None
            for player in sorted(before - absent, key=self._order.__getitem__):
                yield from self._come_back(player, "membership")

    def _flip_later(self, mean: float, kind: str, *players: Hashable) -> None:
        """Schedules the next step of churn after an exponential time, drawn from the wire of the first player."""
        at = self.time + mean / self._unit * self._wire(players[0]).standard_exponential()
        self._at(at, CHANGE).append((kind, *players))

    # --- what is saved ------------------------------------------------------------------------------------------

    def state(self) -> dict[str, Any]:
        """Everything that the rest of the run depends on, messages on their way included; players by position."""
        order = self._order
        away = {why: [order[player] for player, reasons in self._away.items() if why in reasons] for why in _REASONS}
        queue: list[list[Any]] = []
        for at, priority in sorted(self._events):
            for event in self._events[at, priority]:
                kind, *data = event if priority == CHANGE else (_KINDS[priority], *event)
                data[: _PLAYERS_IN[kind]] = [order[player] for player in data[: _PLAYERS_IN[kind]]]
                if kind == "deliver":
                    data[2:] = data[2].wire()[1:]  # number and arrays
                queue.append([at, priority, len(queue), kind, data])
        return {
            "time": self.time,
            "graph_at": self.graph_at,
            "counts": dict(self.counts),
            "queue": queue,
            "presence": {
                **away,
                "started": [order[player] for player in order if player in self._opened],
                "epoch": [self._epoch[player] for player in order],
            },
            "pace": [self._pace(player).bit_generator.state for player in order],
            "wire": [self._wire(player).bit_generator.state for player in order],
            "cut": sorted([order[a], order[b]] for a, b in self._cut),
            "turn": [self._turn[player] for player in order],
            "link_turn": [[order[a], order[b], count] for (a, b), count in self._link_turn.items()],
            "last_arrival": [[order[a], order[b], at] for (a, b), at in self._last_arrival.items()],
        }

    def load(self, state: Mapping[str, Any]) -> None:
        """Goes on exactly as the world of the same game, seed and network whose `state()` this is."""
        names, presence = list(self._order), state["presence"]
        self.time, self.graph_at, self.counts = state["time"], state["graph_at"], Counter(state["counts"])
        self._events = {}
        for at, priority, _, kind, saved in sorted(state["queue"], key=itemgetter(0, 1, 2)):
            data = [*(names[k] for k in saved[: _PLAYERS_IN[kind]]), *saved[_PLAYERS_IN[kind] :]]
            if kind == "deliver":
                data[2:] = [Message.received(data[0], *data[2:])]
            self._events.setdefault((at, priority), []).append((kind, *data) if priority == CHANGE else tuple(data))
        self._moments = sorted(self._events)  # which is a heap
        self._away = {}
        away = {**presence, **presence.get("down", {})}  # earlier versions kept some reasons under `down`
        for why, players in away.items():
            for k in players if why in _REASONS else ():
                self._away.setdefault(names[k], set()).add(why)
        self._opened = {names[k] for k in presence["started"]}
        self._epoch = Counter(dict(zip(names, presence["epoch"], strict=True)))
        for player, pace, wire in zip(names, state["pace"], state["wire"], strict=True):
            self._pace(player).bit_generator.state = pace
            self._wire(player).bit_generator.state = wire
        self._cut = {(names[a], names[b]) for a, b in state["cut"]}
        self._turn = Counter(dict(zip(names, state["turn"], strict=True)))
        self._link_turn = Counter({(names[a], names[b]): count for a, b, count in state["link_turn"]})
        self._last_arrival = {(names[a], names[b]): at for a, b, at in state["last_arrival"]}
