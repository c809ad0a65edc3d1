"""The loop: players learn, and say what they have learned; the world between them delivers it; the laboratory looks.

`Simulation` plays it on clocks of any kind, over any network. In `rounds` all clocks tick at once, and nothing else
takes time. A message goes this way:

    Player.publish → Speaker.publish → Simulation → World.send … World.until → Simulation → Player.receive → Mailbox

and the listener's next `Player.learn` reads it there. The rows that are sent are promised: models make them when the
block of `DeferredCalls` ends, or as soon as their values are needed. `Request.answer` is what calls a model.
"""

import time as wall
from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Any, get_args

import numpy as np

from ...agents import Message, Move, Player, blueprints
from ...agents.deferred_calls import DeferredCalls
from ...agents.models.protocol import limited_threads
from ...agents.placement import Placement
from ...agents.views import view_player
from ...games import Game
from ...games.phases import present_game
from ...topology import GraphSequence
from ...topology.ignored import warn_unknown
from ...topology.old_names import compatible
from ..storage.checkpoints import CheckpointError
from .averaging import Exchange, average_parameters, parameters_of
from .network import Network, edges_of
from .observation import Measurements, Observation, measured, require_whole
from .world import MOVE, OBSERVE, Event, World


class Simulation:
    """The players of a game, and the world between them.

    Arguments:
        seed: of all random streams.
        network: how long moves and messages take, and what goes wrong.
        graphs: graphs that take over from each other, or None.
        each: calls a function for every player of a moment, as `map` does. That of a pool of threads lets players work
            side by side.
        alone: whether players learn from their own rows alone.

    Raises:
        ValueError: the network or the graphs name players or edges that are not in the game.
    """

    every = 1.0
    """Units of time between observations."""

    def __init__(
        self,
        game: Game,
        seed: int,
        network: Network,
        graphs: GraphSequence | None = None,
        *,
        each: Callable[..., Iterable[Any]] = map,
        alone: bool = False,
    ) -> None:
        self.players: dict[Hashable, Player] = {
            blueprint.name: blueprint.build() for blueprint in blueprints(game, seed)
        }
        edges = edges_of(game, graphs)
        network.require_players(list(self.players), edges)
        self.began = wall.perf_counter()
        self.on_delivery: Callable[[Hashable, Hashable, Message], None] | None = None
        self._game, self._seed, self._graphs, self._each, self._alone = game, seed, graphs, each, alone
        self._world = World(self.players, edges, seed, network, graphs, partial(_moves_of, self.players))
        # Some two moves of each player may wait: they learn, and generate for each listener at most.
        self._calls = DeferredCalls(most=4 * (len(self.players) + len(edges)))
        self._placements: dict[Hashable, Placement] = {}  # of the players present in the graph numbered `_placed`
        self._placed = -1
        self._connect()

    # --- the loop ---------------------------------------------------------------------------------------------------

    def _run(
        self,
        advance: Callable[[float], None],
        moves: int,
        every: float,
        measurements: Measurements | None,
        resume: Mapping[str, Any] | None,
        keep_states: bool,
    ) -> Iterator[Observation]:
        """Plays up to each observation by `advance`, which leads to `_play`, and looks at the players."""
        measurements = measurements or Measurements()
        if resume is None:
            self.open(every)
            yield self.observe(self.began, measurements, first=True)
        else:
            self.load(resume)
        while self.time < moves:
            before = self.observations * self.every
            advance(min(self.next_observation, float(moves)))
            due = measurements if measurements.due(before, self.time, moves) else None
            last = self.time >= moves
            yield self.observe(self.began, due, last=last, keep_states=keep_states)

    def _play(self, events: Iterable[Event]) -> None:
        """Players learn and say what they have learned, and the world delivers it, event by event."""
        players, world, delivered, size = self.players, self._world, 0, 0
        with self._calls:  # calls of models may be deferred until the block ends, so that alike models run batched
            for kind, data in events:
                if kind in ("open", "move"):
                    movers, first = [players[name] for name in data], kind == "open"
                    self._learn(movers, first)
                    for name, move in self._say(movers, first):
                        world.send(name, (*move.messages.items(), *move.more))
                        world.request(name, move.requests)
                elif kind == "request":
                    for asker, neighbour in data:
                        if (answer := players[neighbour].answer(asker)) is not None:
                            world.send(neighbour, [(asker, answer)])
                elif kind == "deliver":
                    for sender, listener, message in data:
                        players[listener].receive(message)
                        if self.on_delivery is not None:
                            self.on_delivery(sender, listener, message)
                        size += message.nbytes
                    delivered += len(data)
                elif kind == "graph":
                    self._connect()
        world.counts.update(delivered=delivered, bytes=size)

    def _learn(self, movers: Sequence[Player], first: bool) -> None:
        """All players of a moment learn before any of them generates, so that alike models do both batched."""

        def learn(player: Player) -> None:
            player.learn(0 if first else player.moves + 1, alone=self._alone)

        if self._each is map:
            for player in movers:
                learn(player)
        else:
            self._calls.flush()  # other threads defer nothing: a model would learn before it has answered requests
            list(self._each(learn, movers))

    def _say(self, movers: Sequence[Player], first: bool) -> list[tuple[Hashable, Move]]:
        """Players generate rows for their listeners; returns name and move of each, in the order of `movers`."""

        def say(player: Player) -> tuple[Hashable, Move]:
            return player.name, player.publish(0 if first else player.moves + 1)

        if len(movers) == 1:  # the common case on clocks
            return [say(movers[0])]
        # Attackers come last: an attack may read its rows, which flushes all deferred calls.
        moves = dict(self._each(say, sorted(movers, key=lambda player: player.spec.conduct is not None)))
        return [(player.name, moves[player.name]) for player in movers]

    def _connect(self) -> None:
        """Gives all players their places in the graph in force."""
        graphs = self._graphs
        if graphs is None:
            return
        number = graphs.number_at(self._world.graph_at)
        if number < self._placed:  # an earlier state was loaded
            self._placements, self._placed = {}, -1
        for k in range(self._placed + 1, number + 1):  # former edges depend on all earlier graphs
            before, absent = self._placements, graphs.absent[k]
            self._placements = {
                new.name: before[new.name].followed_by(new, absent) if new.name in before else Placement(new)
                for new in blueprints(present_game(self._game, graphs.graphs[k], absent), self._seed)
            }
        self._placed = number
        for name, placement in self._placements.items():
            placement.apply(self.players[name], number)
        for name in graphs.absent[number]:
            self.players[name].connect(1.0, {}, {}, number)

    # --- step by step -----------------------------------------------------------------------------------------------

    @property
    def time(self) -> float:
        """Units of time played so far."""
        return self._world.time

    @property
    def counts(self) -> Counter[str]:
        """Messages `delivered` and their `bytes`, those `lost`, and those `missed` because a player was away."""
        return self._world.counts

    @property
    def number(self) -> int:
        """The round that comes next, from 1."""
        return int(self.time) + 1

    @property
    def observations(self) -> int:
        """Observations made after the first."""
        return int(np.floor(self.time / self.every + 1e-9))

    @property
    def next_observation(self) -> float:
        """When the next observation is due."""
        return (self.observations + 1) * self.every

    def open(self, every: float) -> None:
        """Lets every player that is present make its first publication; `every` is the time between observations."""
        self.every = every
        self._play(self._world.open())
        self.began = wall.perf_counter()

    def hear(self) -> None:
        """Delivers what was said in the last round, and stops before any player moves in the next."""
        self._play(self._world.until(self.number, MOVE))

    def advance(self, until: float) -> None:
        """Plays what happens before the observation at time `until`."""
        self._play(self._world.until(until, OBSERVE))
        self._world.time = until

    @compatible
    def observe(
        self,
        began: float,
        measurements: Measurements | None,
        *,
        first: bool = False,
        last: bool = False,
        keep_states: bool = False,
    ) -> Observation:
        """All players at this moment, closely if there are `measurements`; `began` is the wall clock's time of the
        start.

        Those that are absent from the graph in force are not looked at closely.
        """
        absent = frozenset[Hashable]() if self._graphs is None else self._graphs.absent_at(self._world.graph_at)
        here = {name: p for name, p in self.players.items() if name not in absent}
        answers = measured(here, measurements, first=first, last=last) if measurements is not None else {}
        return Observation(
            time=self.time,
            seconds=wall.perf_counter() - began,
            messages=self.counts["delivered"],
            bytes=self.counts["bytes"],
            players=[view_player(p) for p in self.players.values()],
            undelivered=self.counts["lost"] + self.counts["missed"],
            close=measurements is not None,
            states={name: p.state() for name, p in self.players.items()} if last and keep_states else {},
            **answers,
        )

    def state(self) -> dict[str, Any]:
        """Everything that the rest of the run depends on, messages on their way included; players by position."""
        players = self.players.values()
        return {
            **self._world.state(),
            "every": self.every,
            "seconds": wall.perf_counter() - self.began,
            "players": [player.state() for player in players],
            "heard": [player.logged for player in players],
        }

    def load(self, state: Mapping[str, Any]) -> None:
        """Goes on exactly as the simulation of the same game, seed and network whose `state()` this is.

        Raises:
            CheckpointError: it is no such state.
        """
        try:
            if "number" in state:  # saved in `rounds` by an earlier version: all have been heard, and move next
                queue = [[state["number"], MOVE, k, "move", [k, 0]] for k in range(len(self.players))]
                time, counts = state["number"] - 1.0, {"delivered": state["sent"], "bytes": state["size"]}
                state = {**self._world.state(), **state, "time": time, "queue": queue, "counts": counts}
            self.every, self.began = state["every"], wall.perf_counter() - state.get("seconds", 0.0)
            self._world.load(state)
            self._connect()
            for player, saved in zip(self.players.values(), state["players"], strict=True):
                player.load(saved)
            for player, heard in zip(self.players.values(), state.get("heard", ()), strict=False):
                player.logged = heard
        except (ArithmeticError, AttributeError, LookupError, TypeError, ValueError) as error:
            raise CheckpointError(
                f"the state is not one of this game ({type(error).__name__}: {error!s:.200}); remove the checkpoint to "
                "go on from the one before"
            ) from error


def _moves_of(players: Mapping[Hashable, Player], name: Hashable) -> int:
    return players[name].moves


@compatible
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
    resume: Mapping[str, Any] | None = None,
    on_observation: Callable[[Simulation], None] | None = None,
    on_delivery: Callable[[Hashable, Hashable, Message], None] | None = None,
) -> Iterator[Observation]:
    """Plays asynchronously in virtual time.

    A move reads the mailbox, learns and publishes, all at the end of its compute time. Time is counted in mean compute
    times, so that every player with speed 1 makes one move per unit of time on average. With constant compute times
    and a perfect network this is `rounds`, bit for bit.

    Models work later than their players move, when their rows are needed, and at the latest before an observation.
    Networks of one shape then work at once, so that `every` may change the last digits of their results.

    Arguments:
        seed: of all random streams.
        moves: units of time to play.
        every: units of time between observations.
        measurements: when players are looked at closely, and what they are asked.
        keep_states: whether the last observation holds the players' states.
        network: the world; perfect by default.
        graphs: graphs that take over from each other; the game's own by default. Players that are absent from one
            neither move nor hear nor send while it is in force; one that comes for the first time publishes what it
            makes of its own data, one that comes back goes on from its own state. A message that was sent along an
            earlier graph is still used once; see `games.former_edges`.
        resume: a `Simulation.state()` to go on from; the observations before it are not repeated.
        on_observation: called after each observation has been consumed, with the simulation, which can be saved then.
        on_delivery: called with sender, listener and message of each delivery.

    Yields:
        Observations: before the first move, then every `every` units of time, and at the end.

    Raises:
        ModelError: a model failed.
        ValueError: the network or the graphs do not fit the game.
    """
    require_whole(moves=moves)
    if not (np.isfinite(every) and every > 0):
        raise ValueError(f"every is {every}, expected a finite number of units of time above 0")
    simulation = Simulation(game, seed, network or Network(), graphs)
    simulation.on_delivery = on_delivery
    for observation in simulation._run(simulation.advance, moves, every, measurements, resume, keep_states):
        yield observation
        if on_observation is not None:
            on_observation(simulation)


@compatible
def rounds(
    game: Game,
    *,
    seed: int,
    moves: int,
    every: int = 1,
    measurements: Measurements | None = None,
    keep_states: bool = False,
    workers: int = 1,
    exchange: Exchange = "data",
    resume: Mapping[str, Any] | None = None,
    on_round: Callable[[Simulation], None] | None = None,
    on_delivery: Callable[[Hashable, Hashable, Message], None] | None = None,
) -> Iterator[Observation]:
    """Plays in rounds: all batches of a round are delivered before any player moves.

    Arguments:
        game, seed, measurements, keep_states, on_delivery: as for `virtual`.
        moves: rounds to play.
        every: rounds between observations.
        workers: threads in which players move side by side. It changes no result; it pays where a move is long and
            leaves Python alone, as a network's is.
        exchange: what players give each other. With `parameters` and `fedavg` each learns from its own rows alone in a
            round, and their parameters are averaged after it, see `average_parameters`.
        resume: a `Simulation.state()` to go on from; the observations before it are not repeated.
        on_round: called in each round before the moves, with the simulation, which can be saved then. Its `number`
            is that of the round.

    Yields:
        Observations: before the first round, then every `every` rounds, and after the last.

    Raises:
        ModelError: a model failed.
        ExchangeError: parameters that cannot be averaged.
        ValueError: `moves`, `every` or `workers` is not a whole number of at least 1.
    """
    require_whole(moves=moves, every=every, workers=workers)
    warn_unknown("exchange", exchange, get_args(Exchange), treated_as="parameters")
    pool = ThreadPoolExecutor(workers)  # starts no thread before it is used

    def side_by_side(function: Callable[[Player], Any], players: Sequence[Player]) -> list[Any]:
        # limited here too: some libraries count threads by process, so that the first to end would lift the limit
        with limited_threads(min((player.threads or 1 for player in players), default=1)):
            return list(pool.map(function, players))

    averaging = exchange != "data"
    simulation = Simulation(game, seed, Network(), each=side_by_side if workers > 1 else map, alone=averaging)
    simulation.on_delivery = on_delivery
    if averaging:
        if any(spec.rule is not None for spec in game.specs.values()):
            raise ValueError(
                f"exchange is {exchange!r}, which ignores weighting rules; use exchange 'data', or no rule"
            )
        parameters_of(simulation.players)  # refuses models that cannot be averaged before any player learns
        for player in simulation.players.values():
            player.speaker.connect({})  # no rows are sent

    def advance(until: float) -> None:
        for number in range(simulation.number, int(until) + 1):
            if on_round is not None:
                simulation.hear()
                on_round(simulation)
            simulation.advance(number)
            if averaging:
                simulation.counts.update(average_parameters(simulation.players, exchange, number, on_delivery))

    state = None if resume is None else {**resume, "every": every}
    try:
        yield from simulation._run(advance, moves, every, measurements, state, keep_states)
    finally:
        pool.shutdown(wait=False, cancel_futures=True)  # an interrupted run does not wait for models that learn
