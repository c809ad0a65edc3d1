"""The settings of the simulated network."""

import math
from collections import Counter
from collections.abc import Hashable, Mapping
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, Literal, Protocol

import numpy as np
from numpy.typing import NDArray

from ...games import Game
from ...games.exchange.settings import SERVER
from ...games.game import specs_of
from ...games.specs.task import has_timed_training
from ...games.theory.schedule import ReadAt, Schedule
from ...topology import GraphSequence
from ...topology._support.phrases import abridged
from ...topology._support.units import Dimension, Timed, quantity
from ...topology.graph import used_edges
from .durations import Duration, DurationLike


@dataclass(frozen=True, init=False)
class Link:
    """The latency, bandwidth and failures of an edge.

    Arguments:
        latency: the time in transit, in addition to the transfer time. It is a number, a time such as `25 ms`, a
            `Duration`, or a function of sender, receiver and time.
        bandwidth: the bytes per unit of time, a text such as `10 Mbit/s`, or None for no limit.
        loss: the probability that a message is lost.
        duplication: the probability that a message arrives twice. Each copy has its own latency.
        ordered: whether messages arrive in the order in which they were sent.

    Raises:
        ValueError: a probability is outside [0, 1], or the bandwidth is not positive.
    """

    latency: Duration
    bandwidth: float | None
    loss: float
    duplication: float
    ordered: bool

    def __init__(
        self,
        latency: DurationLike = 0.0,
        bandwidth: float | str | None = None,
        loss: float = 0.0,
        duplication: float = 0.0,
        ordered: bool = False,
    ) -> None:
        vars(self).update(latency=Duration.of(latency), bandwidth=quantity(bandwidth, "bandwidth", "bandwidth"))
        vars(self).update(loss=loss, duplication=duplication, ordered=ordered)
        for name in ("loss", "duplication"):
            value = getattr(self, name)
            if not 0 <= value <= 1:
                raise ValueError(f"{name} is {value}, expected a probability in [0, 1]")
        if self.bandwidth is not None and not self.bandwidth > 0:
            raise ValueError(f"bandwidth is {self.bandwidth}, expected above 0 bytes per unit of time")


@dataclass(frozen=True)
class Churn:
    """Random failure and recovery of players or links, each as an independent two-state process.

    Arguments:
        up: the mean of the exponentially distributed uptime, as a number or with a unit, such as `2 min`.
        down: the mean of the exponentially distributed downtime.

    Raises:
        ValueError: a mean is not positive and finite.
    """

    up: float
    down: float

    if TYPE_CHECKING:

        def __init__(self, up: float | str, down: float | str) -> None: ...

    def __post_init__(self) -> None:
        vars(self).update(up=quantity(self.up, "time", "up"), down=quantity(self.down, "time", "down"))
        if not (self.up > 0 and self.down > 0 and math.isfinite(self.up + self.down)):
            raise ValueError(f"mean times up and down are {self.up} and {self.down}, expected finite times above 0")


@dataclass(frozen=True)
class Partition:
    """A network partition, during which messages pass only between players of the same group.

    The partition lasts from `start` to `end`. The players that are in none of the `groups` form one more group.

    Raises:
        ValueError: the partition ends before it begins, or a player is in two groups.
    """

    start: float
    end: float
    groups: tuple[frozenset[Hashable], ...]

    if TYPE_CHECKING:

        def __init__(self, start: float | str, end: float | str, groups: tuple[frozenset[Hashable], ...]) -> None: ...

    def __post_init__(self) -> None:
        vars(self).update(start=quantity(self.start, "time", "start"), end=quantity(self.end, "time", "end"))
        if not 0 <= self.start < self.end:
            raise ValueError(f"a partition lasts from {self.start} to {self.end}, expected 0 ≤ start < end")
        if sum(map(len, self.groups)) > len(frozenset().union(*self.groups)):
            raise ValueError("a player is in two groups of a partition")

    def separates(self, time: float, sender: Hashable, listener: Hashable) -> bool:
        """Returns whether the partition blocks a message that is sent at this time."""
        if not self.start <= time < self.end:
            return False
        return any((sender in group) != (listener in group) for group in self.groups)


@dataclass(frozen=True, init=False, eq=False)
class PhysicalNetwork(Protocol):
    """The sites of the players and the routes between them. `Routes` implements it, and describes the fields."""

    sites: Mapping[Any, int]
    latency: NDArray[np.float64]
    bandwidth: NDArray[np.float64] | None
    in_seconds: bool
    notes: tuple[str, ...]

    def between(self, sender: Hashable, receiver: Hashable) -> tuple[float, float]:
        """Returns the latency and the bandwidth from one player to another."""
        ...


@dataclass(frozen=True, init=False)
class Network:
    """The simulated network of the engines `virtual` and `ray`.

    By default, a move takes one unit of time, and messages arrive instantly.

    Times, bandwidths and sizes may be texts with a unit, such as `25 ms`, `10 Mbit/s` and `5.6 MB`. If any time or
    bandwidth has a unit, times without a unit are in seconds, and bandwidths without a unit are in bytes per second.

    Arguments:
        compute: the time from one move of a player to its next. It is a number, a `Duration`, or a function of sender,
            receiver and time. The function gets the moving player as both sender and receiver. An `exponential`
            duration gives a Poisson clock.
        speed: for each player, a factor that divides its compute times. The default is 1.
        link: the properties of every edge.
        links: the properties of single edges, by (sender, receiver), in place of `link`.
        churn: random failures of players, or None.
        link_churn: random failures of edges, or None. The two directions between a pair of players fail independently.
            Edges that appear only in a later graph can fail too.
        events: triples (time, player, event), where the event is `down`, `up`, `join` or `leave`. A player with a
            `join` event is absent until that event. A player that leaves does not return. Churn does not end a downtime
            that an event began, and an event does not end a downtime that churn began.
        partitions: time windows in which the network is split.
        routes: the `Routes` between the sites of the players, which apply in addition to `link` and `links`.
        uplink: the upload bandwidth of a player, in bytes per unit of time. All transfers from the player share it
            equally. It is one number for all players, or a mapping from players to bandwidths. The default is no limit.
        downlink: the download bandwidth of a player, in the same form as `uplink`. All transfers to the player share it
            equally.
        message_size: the size in bytes that is assumed for every message, in place of its actual size. A small model
            can thereby simulate the traffic of a large model.
        read_at: when a move reads its mailbox in asynchronous play. With `start`, messages that arrive during a move
            are left for the next move, as on real machines. With `end`, the compute time is a pause before an
            instantaneous move. A player that waits for a round always reads at the start.
        in_seconds: whether the unit of time is the second. Any value with a unit sets it to True. It only changes how
            results are labelled.
        example_time: the time that a player of speed 1 needs to train a personal network on one example, or None. If
            it is given, a move that trains such a network takes this time per example, and varies as `compute` does.
            This replaces the mean of `compute` in an exchange of parameters, and adds to it with continual training.

    Raises:
        ValueError: a speed, bandwidth or size is not positive, or an event is unknown or has a negative time.
    """

    compute: Duration
    speed: Mapping[Any, float]
    link: Link
    links: Mapping[tuple[Any, Any], Link]
    churn: Churn | None
    link_churn: Churn | None
    events: tuple[tuple[float, Any, str], ...]
    partitions: tuple[Partition, ...]
    routes: PhysicalNetwork | None
    uplink: float | Mapping[Any, float] | None
    downlink: float | Mapping[Any, float] | None
    message_size: float | None
    read_at: ReadAt
    in_seconds: bool
    example_time: float | None

    def __init__(
        self,
        compute: DurationLike = 1.0,
        speed: Mapping[Any, float] | None = None,
        link: Link | None = None,
        links: Mapping[tuple[Any, Any], Link] | None = None,
        churn: Churn | None = None,
        link_churn: Churn | None = None,
        events: tuple[tuple[float | str, Any, str], ...] = (),
        partitions: tuple[Partition, ...] = (),
        *,
        routes: PhysicalNetwork | None = None,
        uplink: float | str | Mapping[Any, float | str] | None = None,
        downlink: float | str | Mapping[Any, float | str] | None = None,
        message_size: float | str | None = None,
        read_at: ReadAt = "start",
        in_seconds: bool = False,
        example_time: float | str | None = None,
    ) -> None:
        vars(self).update(
            compute=Duration.of(compute),
            speed=speed or {},
            link=link or Link(),
            links=links or {},
            churn=churn,
            link_churn=link_churn,
            events=tuple((quantity(time, "time", "the time of an event"), *event) for time, *event in events),
            partitions=partitions,
            routes=routes,
            uplink=_bandwidths(uplink, "uplink"),
            downlink=_bandwidths(downlink, "downlink"),
            message_size=_positive(message_size, "size", "message_size"),
            read_at=read_at,
            example_time=_positive(example_time, "time", "example_time"),
        )
        vars(self).update(in_seconds=in_seconds or self._has_unit_of_time())
        if read_at not in ("start", "end"):
            raise ValueError(f"read_at is {read_at!r}, expected start or end")
        if not self.compute.average > 0:
            raise ValueError("compute times of moves are 0, expected a mean above 0")
        for player, factor in self.speed.items():
            if not 0 < factor < math.inf:
                raise ValueError(f"speed of player {player} is {factor}, expected a finite factor above 0")
        for time, player, what in self.events:
            if not 0 <= time < math.inf:
                raise ValueError(f"an event of player {player} is at time {time}, expected a finite time of at least 0")
            if what not in ("down", "up", "join", "leave"):
                raise ValueError(f"player {player} has event {what!r}, expected down, up, join or leave")

    def _has_unit_of_time(self) -> bool:
        numbers = [
            self.example_time,
            *(link.bandwidth for link in self._all_links),
            *(time for churn in (self.churn, self.link_churn) if churn for time in (churn.up, churn.down)),
            *(time for time, _, _ in self.events),
            *(time for part in self.partitions for time in (part.start, part.end)),
        ]
        for shared in (self.uplink, self.downlink):
            numbers += shared.values() if isinstance(shared, Mapping) else [shared]
        return (
            any(isinstance(number, Timed) for number in numbers)
            or any(duration.in_seconds for _, duration in self.durations())
            or (self.routes is not None and self.routes.in_seconds)
        )

    @property
    def _all_links(self) -> list[Link]:
        return [self.link, *self.links.values()]

    def durations(self) -> list[tuple[str, Duration]]:
        """Returns all durations of the network: the compute time, and the latency of each `Link`.

        Each is returned as a pair of its role (`compute time` or `latency`) and its `Duration`.
        """
        return [
            ("compute time", self.compute),
            *(("latency", one.latency) for one in self._all_links),
        ]

    @property
    def has_bandwidth(self) -> bool:
        """Whether the size of a message affects when it arrives."""
        routed = self.routes is not None and self.routes.bandwidth is not None
        return bool(routed or self.uplink or self.downlink or any(one.bandwidth for one in self._all_links))

    def require_players(self, players: list[Hashable], edges: set[tuple[Hashable, Hashable]]) -> None:
        """Checks that every player and edge that the network names is in the game.

        The server of a federated method may always be named, so that one network serves all methods of a comparison.

        Raises:
            ValueError: a player or an edge is not in the game.
        """
        named = [
            *self.speed,
            *(p for shared in (self.uplink, self.downlink) if isinstance(shared, Mapping) for p in shared),
            *(p for _, p, _ in self.events),
            *(p for part in self.partitions for g in part.groups for p in g),
        ]
        strangers = sorted({str(p) for p in set(named) - {*players, SERVER}})
        if strangers:
            raise ValueError(f"the network names players that are not in the game: {abridged(strangers, 10)}")
        if self.routes is not None and (unplaced := [str(p) for p in players if p not in self.routes.sites]):
            raise ValueError(f"the routes have no site for players {abridged(unplaced, 10)}; add them")
        missing = [f"{a}→{b}" for a, b in self.links if (a, b) not in edges and not _of_server(a, b, players)]
        if missing:
            raise ValueError(f"the network names edges that are not in the graph: {abridged(missing, 10)}")

    def with_server(self, server: str | None) -> Network:
        """Returns the network with a site for a server that has none: the most central site of a player."""
        routes = self.routes
        if server is None or routes is None or server in routes.sites:
            return self
        used = sorted(set(routes.sites.values()))
        round_trips = (routes.latency + routes.latency.T)[np.ix_(used, used)]
        site = used[int(round_trips.max(axis=1).argmin())]
        return replace(self, routes=replace(routes, sites={**routes.sites, server: site}))


def _of_server(a: Hashable, b: Hashable, players: list[Hashable]) -> bool:
    return SERVER not in players and ((a == SERVER and b in players) or (b == SERVER and a in players))


def _bandwidths(given: Any, name: str) -> Any:
    if isinstance(given, Mapping):
        return {player: _positive(one, "bandwidth", name) for player, one in given.items()}
    return _positive(given, "bandwidth", name)


def _positive(given: Any, dimension: Dimension, name: str) -> Any:
    """Parses a quantity that is None, or finite and above 0."""
    value = quantity(given, dimension, name)
    if value is not None and not 0 < value < math.inf:
        raise ValueError(f"{name} is {value}, expected a finite number above 0")
    return value


def edges_of(game: Game, graphs: GraphSequence | None) -> set[tuple[Hashable, Hashable]]:
    """Returns every pair (sender, receiver) that is an edge of the game's graph or of one of `graphs`.

    Raises:
        ValueError: the graphs and the game have different players.
    """
    if graphs is not None and set(graphs.players) != set(game.players):
        raise ValueError("the graph sequence has other players than the game; give it the same ones")
    all_graphs = [game.graph, *(graphs.graphs if graphs is not None else ())]
    return {(a, b) for graph in dict.fromkeys(all_graphs) for a, b in graph.edges if a != b}


def training_lengthens_moves(network: Network, game: Game) -> bool:
    """Returns whether the continual training of a personal network adds to the compute time of some player."""
    if network.example_time is None:
        return False
    return any(map(has_timed_training, game.specs.values()))


def schedule_of(network: Network, game: Game, *, changing: bool) -> Schedule:
    """Returns the `Schedule` that theoretical predictions assume for a discrete-event simulation.

    The schedule consists of the kind of clock, the delay, the delivery probability and the moment of reading.

    The schedule is marked as unknown if no formula covers the network or the gossip policy.

    Arguments:
        network: the simulated network.
        game: the game, whose players have the gossip policies.
        changing: whether the graph changes during the run.
    """
    clock: Literal["rounds", "poisson"] = "rounds" if network.compute.kind == "constant" else "poisson"
    unknown = Schedule(clock, known=False, read_at=network.read_at)
    link = network.link
    gossip, *others = {spec.gossip for spec in specs_of(game)}
    if (
        others
        or (gossip.style, gossip.every, gossip.keeps.window, gossip.order) != ("push", 1, 1, "random")
        or any((changing, network.speed, network.links, network.churn, network.link_churn))
        or any((network.events, network.partitions, network.has_bandwidth, link.duplication, link.loss == 1))
        or training_lengthens_moves(network, game)
        or network.routes is not None
        or network.compute.kind not in ("constant", "exponential")
        or link.latency.kind != "constant"
    ):
        return unknown
    if gossip.echo and (clock == "poisson" or gossip.fan_out is not None or link != Link()):
        return unknown  # No formula applies, because a player's own message (echo) is neither delayed nor lost.
    arrives = 1.0 - link.loss
    if gossip.fan_out is not None:
        speakers = [sender for sender, _ in used_edges(game.graph)]
        shares = {min(gossip.fan_out / listeners, 1.0) for listeners in Counter(speakers).values()}
        if len(shares) != 1:
            return unknown  # The delivery probability differs between senders.
        arrives *= shares.pop()
    delay = link.latency.mean / network.compute.mean
    return Schedule(clock, delay=delay, delivery=arrives, fresh=gossip.fresh, read_at=network.read_at)
