"""Directs and observes the players of a run on Ray, and counts their moves and messages."""

import contextlib
import logging
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from copy import copy
from dataclasses import replace
from time import perf_counter, sleep
from typing import Any, final

import numpy as np
import ray
from numpy.typing import NDArray

from ....agents.actors.plan import PlayerReport, Report, tell
from ....agents.measures import PlayerView
from ....agents.models.protocol import WaitingFor
from ....games import Game
from ....games.theory.replay import stack_moves
from ...storage.journal import Journal
from ..observation import Measurements, Observation
from .actors import ActorPool, ready_of
from .deployment import start_limit
from .errors import Lost, Rollback, Silent, StoreError, named
from .failures import FailurePolicy
from .layout import Layout

_ANSWER_S = 2.0

_REST_S = 5.0
"""Seconds that players may take for the move under way when the run is told to stop."""


@final
class Supervisor:
    """Has players start, play and stop, and observes them. The `FailurePolicy` knows what to do when an actor dies.

    Arguments:
        measurements: when players are looked at closely, and what they are asked.
        moves: of each player, when the run ends.
        keep_states: whether the last observation holds the players' states.

    `graph_index` is the number of the graph in force.
    """

    def __init__(
        self, game: Game, layout: Layout, pool: ActorPool, measurements: Measurements, moves: int, *, keep_states: bool
    ) -> None:
        self.graph_index = 0
        self._game, self._layout, self._pool, self._synchronous = game, layout, pool, layout.synchronous
        self._measurements, self._budget, self._keep_states = measurements, moves, keep_states
        self._patience, self._storage = layout.deployment.patience, layout.deployment.storage
        self._log = None if self._storage is None else Journal(self._storage / "logs" / "laboratory.jsonl")
        self._policy = FailurePolicy(layout, pool, self._tell)
        self._questions = _Questions(game, layout, measurements, self.call)
        self._counts = Counts(game.players, layout.deployment.persistence.resume or {})
        self._saved: Counts | None = None
        self._looked = self._counts.time
        self._players: dict[Hashable, PlayerReport] = {}
        self._heard: dict[Hashable, list[NDArray[np.int32]]] = {}
        self._asked: dict[int, Any] = {}
        self._processes: dict[int, int] = {}
        self._said: dict[int, list[Any]] = {}

    # --- the start and the end ------------------------------------------------------------------------------------

    def start(self, graph_index: int) -> None:
        """Starts the actors of the players that are there, which make their first publications or go on.

        Arguments:
            graph_index: number of the graph in force.

        Raises:
            StartError: they did not start in time, or died while starting.
            ModelError: a model failed.
        """
        self.graph_index = graph_index
        self._counts.note_absent(self._layout.absent[graph_index])
        self._admit(self._living())
        if not self._synchronous:  # a checkpoint may be of the graph before; rounds all go back to one
            self.call("connect", graph_index)
        self._counts.begin()

    def introduce(self) -> None:
        """Delivers the first publications, and lets every actor move."""
        self.call("introduce")
        self.call("start")

    def catch_up(self, pause: float) -> Iterator[None]:
        """Lets every actor play again what it had done after its checkpoint; yields after each pause.

        None of it is counted: the run goes on from the last record once every actor has come as far again.

        Raises:
            ModelError, PlayerLostError, StallError: see `observe`.
        """
        before = self._counts
        while True:
            self._counts = before.copy()
            present = self._read(None, thorough=True)
            made = {p: self._players[p].moves for p in present if p in self._players}
            if all(moves >= before.moves[p] for p, moves in made.items()):
                self._counts.begin()
                return
            self._policy.require_progress(list(made), made)
            sleep(pause)
            yield

    def stop(self) -> None:
        """Stops all actors after the moves under way, and saves checkpoints, as the run may be resumed."""
        self.call("stop", False)
        if self._storage is not None:
            self.save_last()

    def save_and_stop(self) -> None:
        """Stops every actor, and lets all that come to rest within seconds save a checkpoint.

        The others, whose process is dead or whose model learns on, will go on from their last one.
        """
        busy: Collection[int] = ()

        def call_resting(method: str, *arguments: Any, patience: float = self._patience) -> dict[int, Any]:
            resting = [index for index in self._pool.handles if index not in busy]
            return self._ask(method, *arguments, on=resting, patience=patience, lost=lambda error: False)

        try:
            call_resting("halt", patience=_REST_S)
        except Silent as error:
            busy = error.indices
            players = self._layout.players_of(*busy)
            self._tell("not saved", players=[str(player) for player in players])
            self._layout.deployment.persistence.say(
                f"a model still learns: of {named(players)} the last checkpoint stays"
            )
        with contextlib.suppress(Silent):
            call_resting("stop", True)
            self._questions.collect(call_resting)

    def collect(self) -> None:
        """Takes over the published batches that actors have kept, as measurements do."""
        self._questions.collect(self.call)

    @property
    def totals(self) -> dict[str, Any]:
        """What the run has come to, for `Persistence.resume`."""
        return self._counts.totals

    # --- players that join and leave ------------------------------------------------------------------------------

    def connect(self, graph_index: int, done: int = 0) -> None:
        """Goes over to another graph: actors of players that join are started, those of players that leave ended.

        Arguments:
            graph_index: its number.
            done: rounds played.
        """
        needed = set(self._layout.living(graph_index)) - self._policy.skipped
        waits = not self._synchronous and not needed <= self._pool.handles.keys()
        began = perf_counter()
        if waits:  # a process takes seconds to start, in which the others could play the whole stay of its players away
            self.call("halt")
        self._poll(thorough=True)  # the last report of players that leave
        before, self.graph_index = set(self._pool.handles), graph_index
        self._said = {}
        self._counts.mark()
        self.call("connect", graph_index)
        joining = [index for index in self._living() if index not in before]
        self._admit(joining)
        if self._synchronous:
            if self._storage is not None:  # where they have been taken back, there are later checkpoints
                self.call("restore", 0, on=joining)
            self.call("enter", done, on=joining)
        self.call("connect", graph_index, on=joining)
        if self._counts.unreported - self._layout.absent[graph_index]:
            self._poll(thorough=True)  # their counts from before the resume, before they send more
        if waits:
            self.call("introduce", on=joining)
            self.call("start")
            self._policy.excuse(perf_counter() - began)
        leaving = before - set(self._living())
        self._questions.collect(self.call, on=sorted(leaving))
        self._end(leaving)

    def _living(self) -> list[int]:
        """The actors there should be now."""
        return [index for index in self._layout.living(self.graph_index) if index not in self._policy.skipped]

    def _admit(self, indices: Sequence[int]) -> None:
        """Starts actors, and waits until all have made their first publications."""
        self._pool.start(indices)
        limit = start_limit(len(indices))
        try:
            self._pool.require_storage(indices, self._counts.moves, patience=limit, lost=self._policy.lost_at_start)
            self._ask("begin", on=indices, patience=limit, lost=self._policy.lost_at_start)
        except Silent as error:
            raise self._policy.start_error(error.indices, len(indices), limit) from None

    def _end(self, indices: Iterable[int]) -> None:
        for index in indices:
            if index in self._pool.handles:
                self._pool.end(index)
            for known in (self._asked, self._processes):
                known.pop(index, None)

    # --- rounds ---------------------------------------------------------------------------------------------------

    def play_round(self, done: int) -> None:
        """Beats time for one round: each player receives messages, answers requests, and moves.

        Arguments:
            done: rounds played before.

        Raises:
            Rollback, ModelError, PlayerLostError, StallError: see `call`.
        """
        if not self._said:
            self._beat("publish", done)
        if self._layout.asking:
            self._beat("answer", done)
        self._beat("move", done)

    def _beat(self, method: str, *number: int) -> None:
        """Calls a method of each actor with the messages to it, and keeps references to those that it sends."""
        listening = self._layout.listening[self.graph_index]
        homes = {index: [home for home in listening[index] if home in self._pool.handles] for index in listening}
        said, self._said = self._said, {}
        found = self.call(
            method,
            each=lambda index: (*number, homes[index], *said.get(index, ())),
            kept=lambda index: len(homes[index]),
        )
        self._said = {index: [] for index in found}
        for index, parcels in found.items():
            for home, parcel in zip(homes[index], parcels, strict=True):
                self._said[home].append(parcel)

    def save(self, number: int) -> None:
        """Lets every actor save a checkpoint between two rounds."""
        self.call("save", number)
        self._saved = self._counts.copy()

    def save_last(self, number: int | None = None) -> bool:
        """Saves the final checkpoints; whether all actors did. A storage that refuses takes no result away."""
        try:
            self.call("save", number)
        except StoreError as error:
            self._tell("checkpoint failed", level="error", cause=str(error))
            return False
        return True

    def take_back(self, number: int, graph_index: int) -> None:
        """Takes every actor back to a checkpoint, those that died and live again included.

        What is played again is the very same, and is counted once.
        """
        self._tell("taken back", checkpoint=number)
        self.graph_index, self._looked, self._said = graph_index, float(number), {}
        living = self._layout.living(graph_index)
        self._end(set(self._pool.handles) - set(living))
        self._admit([index for index in living if index not in self._pool.handles])
        self.call("restore", number, lost=self._policy.lost_at_restore)
        if self._saved is not None:
            self._counts = self._saved.copy()
        self._processes.clear()
        self._asked.clear()

    # --- calls ----------------------------------------------------------------------------------------------------

    def call(self, method: str, *arguments: Any, **options: Any) -> dict[int, Any]:
        """Calls one method of all actors, see `ActorPool.call`; again where the policy is to restart.

        Raises:
            Rollback: a process died in rounds, and is restarted.
            ModelError: a model failed.
            PlayerLostError: a process died.
            StallError: no actor answered for as long as patience allows; it names the players of the silent actors.
        """
        options.setdefault("lost", self._policy.lost)
        try:
            return self._ask(method, *arguments, patience=self._patience, **options)
        except Silent as error:
            self._policy.give_up(self._layout.players_of(*error.indices))

    def _ask(self, method: str, *arguments: Any, **options: Any) -> dict[int, Any]:
        with WaitingFor(lambda: self._layout.players_of(*list(self._pool.awaited.values()))):
            return self._pool.call(method, *arguments, **options)

    # --- what is seen ---------------------------------------------------------------------------------------------

    def observe(
        self, *, time: float | None = None, first: bool = False, last: bool = False, thorough: bool = False
    ) -> Observation:
        """What all players report, about one moment; of those that are away what they reported last.

        In gossip a change of the graph whose time has come takes place before, so that those who join are seen from
        then on.

        Arguments:
            time: rounds played; None for the moves per player present, counted on from graph to graph.
            first: before the first move, and thorough.
            last: after the last move, and thorough.
            thorough: waits for every actor.

        Raises:
            ModelError: a model failed.
            PlayerLostError: a process died.
            StallError: a player has made no move for longer than patience allows.
        """
        thorough = thorough or first or last or self._synchronous
        present = self._read(time, thorough=thorough)
        if (
            not self._synchronous
            and (graph_index := self._layout.in_force(self._counts.time)) != self.graph_index
            and not last
        ):
            self.connect(graph_index)
            present = self._read(time, thorough=True)
        if self._synchronous and self._saved is None:
            self._saved = self._counts.copy()
        now = self._counts.time
        close = first or last or (now < self._budget and self._measurements.due(self._looked, now, self._budget))
        self._looked = now
        if not thorough:
            self._policy.require_progress([p for p in present if p in self._players], self._counts.moves)
        totals = self._counts.totals
        return Observation(
            time=now,
            players=[self._view(p) for p in self._game.players],
            **{name: totals[name] for name in ("seconds", "messages", "bytes", "undelivered")},
            close=close,
            **(self._questions.measured(first=first, last=last) if close else {}),
            states=self._questions.answers("state") if last and self._keep_states else {},
            aside=self._policy.causes,
        )

    def forget(self, observed: Observation) -> None:
        """Takes back an observation that is not yielded, so that the next one tells what its moves have heard."""
        for player, view in zip(self._game.players, observed.players, strict=True):
            if view.heard is not None and len(view.heard):
                self._heard.setdefault(player, []).insert(0, view.heard)

    def _read(self, time: float | None, *, thorough: bool) -> list[Hashable]:
        """Polls all actors and advances the time; returns the players that are present and play."""
        self._poll(thorough=thorough)
        away = self._layout.absent[self.graph_index] | self._policy.aside.keys()
        present = [p for p in self._game.players if p not in away]
        self._policy.require_players(present)
        if time is None:
            self._counts.tick(present)
        else:
            self._counts.time = time
        return present

    def _poll(self, *, thorough: bool) -> None:
        """Takes in reports: of all actors, or of those that answer soon. A busy one is not asked again."""
        if thorough:
            self._take_in(self._patience, thorough=True)  # what was asked before has lower counts
            for index, report in self.call("report").items():
                self._take(index, report)
        else:
            for index, handle in self._pool.handles.items():
                if index not in self._asked:
                    self._asked[index] = handle.report.remote()
            self._take_in(_ANSWER_S)

    def _take_in(self, seconds: float, *, thorough: bool = False) -> None:
        """Takes in reports that were asked for and come in time; only if it is thorough, actors that are away count."""
        calls = {call: index for index, call in self._asked.items() if index in self._pool.handles}
        waited = [call for call, index in calls.items() if thorough or index not in self._policy.away]
        ready_of(waited, len(waited), seconds if waited else 0.0)
        for call in ready_of(calls, len(calls), 0.0):
            index = calls[call]
            del self._asked[index]
            try:
                self._take(index, self._pool.result(index, call))
            except Lost as error:
                self._policy.lost(error)

    def _take(self, index: int, report: Report) -> None:
        if report.failure is not None:
            raise report.failure.error
        if self._synchronous and self._processes.setdefault(index, report.process) != report.process:
            raise Rollback
        self._policy.read(index, report)
        self._counts.take(index, report)
        self._players |= {player.name: player for player in report.players}
        for player in report.players:
            if player.heard is not None:
                self._heard.setdefault(player.name, []).append(player.heard)
        if report.graph_index != self.graph_index:
            self._pool.handles[index].connect.remote(self.graph_index)

    def _view(self, name: Hashable) -> PlayerView:
        report, moves = self._players.get(name), self._counts.moves[name]
        if report is None or name in self._layout.absent[self.graph_index]:
            spent = None if report is None else report.privacy
            return PlayerView(moves, None, {}, {}, 0.0, privacy=spent, heard=stack_moves(self._heard.pop(name, [])))
        return replace(
            report,
            moves=moves,
            received=dict(self._counts.received[name]),
            rejected=dict(self._counts.rejected[name]),
            heard=stack_moves(self._heard.pop(name, [])),
        )

    def warned(self, warning: str) -> None:
        """Takes a warning of Ray's to the journal, or to the log if there is none."""
        if self._log is None:
            logging.getLogger(__name__).info("Ray: %s", warning)
        self._tell("ray", level="warning", cause=warning)

    def _tell(self, event: str, **fields: Any) -> None:
        tell(self._log, "laboratory", event, **fields)


@final
class Counts:
    """How far a run is: moves of each player, messages and bytes of all, and time. None of it ever falls.

    An actor that was taken back to its checkpoint reports less than before. It is counted on from where it was last
    seen, for what it does again in gossip it does with other messages. In rounds, which are played again as they were,
    the supervisor goes back to a `copy` of that time.

    Arguments:
        players: all that ever play.
        before: what the run to go on with had come to, see `Persistence.resume`; empty for a new one.

    `moves` is player → moves made. `received` and `rejected` are player → what became of messages to it, as in
    `PlayerView`. `time` is in moves per player. `unreported` are the players that left before the run was resumed and
    have not reported since.
    """

    def __init__(self, players: Iterable[Hashable], before: Mapping[str, Any]) -> None:
        names = list(players)
        self.moves: dict[Hashable, int] = dict(zip(names, before.get("moves", [0] * len(names)), strict=True))
        self.time: float = before.get("time", 0.0)
        self._marked = (self.time, self.moves.copy())
        self._seconds, self._began = before.get("seconds") or 0.0, perf_counter()
        self._least = {name: before.get(name, 0) for name in ("messages", "bytes", "undelivered")}
        self._sums = dict.fromkeys(self._least, 0)
        self._reported: dict[tuple[str, Hashable], int] = {("moves", name): n for name, n in self.moves.items()}
        self.received: dict[Hashable, dict[str, int]] = {name: {} for name in names}
        self.rejected: dict[Hashable, dict[str, int]] = {name: {} for name in names}
        self._heard: dict[Hashable, Mapping[str, int | None]] = dict(zip(names, before.get("heard", ()), strict=False))
        self.unreported = set[Hashable]()

    def note_absent(self, players: Iterable[Hashable]) -> None:
        """Notes the players that are absent at the start. What they have sent is in the totals of `before` already."""
        self.unreported = {player for player in players if self.moves[player]}

    def begin(self) -> None:
        """Starts the watch: what actors take to start does not count as seconds of play."""
        self._began = perf_counter()

    def take(self, index: int, report: Report) -> None:
        """Takes in what an actor reports."""
        for player in report.players:
            self.moves[player.name] += self._risen("moves", player.name, player.moves)
            for counts, reported in ((self.received, player.received), (self.rejected, player.rejected)):
                mine = counts[player.name]
                for name, count in reported.items():
                    mine[name] = mine.get(name, 0) + self._risen(name, player.name, count)
            self._lift(player.name)
            # by player: the sum of an actor falls when one of its players leaves, and jumps when that comes back
            for name, count in (("messages", player.sent), ("bytes", player.bytes or 0)):
                increase = self._risen(name, player.name, count)
                if player.name not in self.unreported:
                    self._sums[name] += increase
            self.unreported.discard(player.name)
        self._sums["undelivered"] += self._risen("undelivered", index, report.superseded + report.unreachable)

    def _lift(self, player: Hashable) -> None:
        """What a player reports first is at least what the run to go on with had on record, without reasons."""
        heard = {name: count or 0 for name, count in self._heard.pop(player, {}).items()}
        received, rejected = self.received[player], self.rejected[player]
        lacking = heard.pop("rejected", 0) - sum(rejected.values())
        received |= {name: max(count, received.get(name, 0)) for name, count in heard.items()}
        if lacking > 0:
            rejected["any"] = lacking

    def _risen(self, name: str, teller: Hashable, count: int) -> int:
        """By how much a count has risen since this player or actor reported it last."""
        before = self._reported.get((name, teller), 0)
        self._reported[name, teller] = count
        return max(0, count - before)

    def mark(self) -> None:
        """Another graph is in force from now on: time goes on by the moves of those who are there then."""
        self._marked = (self.time, self.moves.copy())

    def tick(self, present: Sequence[Hashable]) -> None:
        """Counts the time on: the moves per player present since the last `mark`."""
        if present:
            began, moves = self._marked
            made = sum(self.moves[p] - moves[p] for p in present)
            self.time = max(self.time, began + made / len(present))

    @property
    def totals(self) -> dict[str, Any]:
        """What the run has come to: `time`, `seconds`, `moves` in the order of players, and what was sent."""
        for name, least in self._least.items():  # actors that went back further than the totals of before
            self._sums[name] = max(self._sums[name], least)
        seconds = self._seconds + perf_counter() - self._began
        return {"time": self.time, "seconds": seconds, "moves": list(self.moves.values()), **self._sums}

    def copy(self) -> "Counts":
        """Another one that is where this one is."""
        other = copy(self)
        for name in ("moves", "_sums", "_reported", "_heard", "unreported"):
            setattr(other, name, getattr(self, name).copy())
        for name in ("received", "rejected"):
            setattr(other, name, {player: counts.copy() for player, counts in getattr(self, name).items()})
        return other


@final
class _Questions:
    """Asks all players, through their actors, what measurements want to know.

    Arguments:
        measurements: what they are asked.
        call: calls a method of all actors, with the same arguments or, by `each`, with its own: number → result.
    """

    def __init__(
        self, game: Game, layout: Layout, measurements: Measurements, call: Callable[..., Mapping[int, Any]]
    ) -> None:
        self._players, self._homes, self._measurements, self._call = game.players, layout.homes, measurements, call
        self._kept = layout.deployment.persistence.kept
        self._spaces = {name: game.space(name) for name in game.players}
        tests = {player: rows for player in game.players if (rows := measurements.test_of(player)) is not None}
        put = {id(rows): ray.put(rows) for rows in tests.values()}
        self._tests = {player: put[id(rows)] for player, rows in tests.items()}

    def measured(self, *, first: bool, last: bool) -> dict[str, Any]:
        """What the players answer, as the fields of an `Observation`; see `observation.measured`."""
        measurements, found = self._measurements, {}
        self.collect(self._call)
        if measurements.rows:
            drawn = self.answers("measure", measurements.rows)
            found["samples"] = {
                p: None if drawn.get(p) is None else self._spaces[p].batch(drawn[p]) for p in self._players
            }
        if measurements.regret_steps and not first:
            found["regret_estimates"] = self.answers("estimate_regret", measurements.regret_steps)
        if self._tests:
            found["scores"] = self._scores()
        if last or (measurements.count > 2 and not first):
            found["figures"] = self.answers("figures")
        return found

    def collect(self, call: Callable[..., Mapping[int, Any]], **options: Any) -> None:
        """Takes over the published batches that actors have kept, where any are kept.

        Arguments:
            call: calls a method of actors: number → result.
            options: of that call.
        """
        if self._kept is not None:
            for found in call("published", **options).values():
                self._kept.merge(found)

    def answers(self, method: str, *arguments: Any) -> dict[Hashable, Any]:
        """What a method says of each player, in the order of the game; nothing of those who do not answer."""
        found = {p: a for answer in self._call(method, *arguments).values() for p, a in answer.items()}
        return {p: found[p] for p in self._players if p in found}

    def _scores(self) -> dict[Hashable, Any]:
        def own(index: int) -> tuple[Any, ...]:
            here = [p for p in self._tests if self._homes[p] == index]
            rows = list({id(self._tests[p]): self._tests[p] for p in here}.values())
            return (self._measurements.label, {p: rows.index(self._tests[p]) for p in here}, *rows)

        answers = self._call("score", each=own)
        return {p: s for answer in answers.values() for p, s in answer.items()}
