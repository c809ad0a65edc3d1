"""The supervisor, which starts, directs, observes and stops the actors of a run."""

import contextlib
import math
from collections.abc import Iterable
from dataclasses import replace
from functools import partial
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from .....agents.actors.plan import Report
from .....agents.garbage import allocating_in_bulk
from .....agents.metrics.view_table import ViewTable
from ...measurements import Measurements, stored_states
from ...observation import Observation
from ..errors import StoreError, named
from .actors import ActorPool, Lost, Rollback, Silent, ready_of
from .counts import Counts
from .failures import FailurePolicy
from .journal import DriverJournal
from .queries import Queries
from .round_calls import RoundCalls, batch_seconds
from .views import LatestViews

_ANSWER_S, _ANSWER_PER_PLAYER_S = 2.0, 2e-4
"""The timeout in seconds for the actors' reports in asynchronous play, and the seconds that each player adds."""

_REST_S = 5.0
"""The seconds that players get to finish their current move when the run is asked to stop."""


@final
class Supervisor:
    """Starts, directs, observes and stops the players. The `FailurePolicy` decides what to do when an actor dies.

    If the run has storage, the supervisor writes events to the journal `logs/laboratory.jsonl`. Every entry has the
    fields `time`, `level`, `event` and `player`. Each actor has its own journal, such as `logs/actor-00003.jsonl`,
    whose events are listed in `HostPlan.tell`.

    The event `away` reports that an actor is being restarted, with the fields `actor`, `players` and `cause`. The event
    `back` reports that the actor answers again, with the fields `actor` and `incarnation`. The event `taken back`
    reports a rollback of all actors, and its field `checkpoint` is the number of the checkpoint.

    The event `aside` reports that players were dropped from the run. If a model failed, its fields are `player`, `move`
    and `cause`. If a process died, its fields are `actor`, `players` and `cause`.

    The event `not saved` lists the `players` that were still training when the run was stopped. The event
    `checkpoint failed` reports that the final checkpoint could not be saved, and the event `ray` reports a warning from
    Ray. Both have the text of the error or warning in the field `cause`.

    Arguments:
        measurements: the metrics to compute for the players, and when to compute them.
        moves: the length of the run, in moves per player.
        keep_states: whether the last observation holds the players' states.

    `graph_index` is the number of the current graph, and `counts` holds the progress of the run.
    """

    def __init__(self, pool: ActorPool, measurements: Measurements, moves: int, *, keep_states: bool) -> None:
        layout = pool.layout
        deployment = pool.layout.deployment
        self._game = layout.game
        self._layout = layout
        self._pool = pool
        self._synchronous = layout.synchronous
        self._measurements = measurements
        self._budget = moves
        self._keep_states = keep_states
        self._patience = deployment.patience
        self._storage = deployment.storage
        self._persistence = deployment.persistence
        self.journal = DriverJournal(self._storage)
        self._tell = self.journal.tell
        self._policy = FailurePolicy(pool, self._tell)
        self.call = self._policy.call
        self.graph_index = layout.first_graph
        earlier = layout.absent[: self.graph_index]
        players = len(self._game.graph)
        left = [p for p in layout.absent[self.graph_index] if any(p not in absent for absent in earlier)]
        before = self._persistence.resume or {}
        self.counts = Counts(players, before, layout.positions_of(left))
        self._saved: Counts  # the counts at `start`, and later at the last checkpoint
        self._observed_at = before.get("observed_at", self.counts.time)
        self._unobserved = self._observed_at, before.get("logged", [])  # as at the last checkpoint
        self._views = LatestViews(players)
        self._own_moves = np.zeros(players + 1, np.int64)  # as last reported, so lower after a rollback
        self._pending: dict[int, Any] = {}  # actor → the call of `report` that it has not answered yet
        self._processes: dict[int, int] = {}  # actor → its process, which changes if the actor was restarted
        self._rounds = RoundCalls(layout, self.call)
        self._queries = Queries(layout, measurements)

    # --- the start and the end ------------------------------------------------------------------------------------

    def start(self) -> None:
        """Starts the present players' actors. Each actor makes its first publications or resumes from a checkpoint.

        Raises:
            StartError: the actors did not start in time, or died while starting.
            ModelError: a model failed.
        """
        self._pool.admit(self._living(self.graph_index), self.counts.moves)
        self._layout.forget_blueprints()
        if not self._synchronous:  # Asynchronous checkpoints may be from an earlier graph. Rounds share one checkpoint.
            self.call("connect", self.graph_index)
        self.counts.begin()
        self._saved = self.counts.copy()

    def introduce(self) -> None:
        """Makes the actors deliver their players' first messages, and then lets the players start moving."""
        self.call("introduce")
        self.call("start")

    def has_caught_up(self) -> bool:
        """Returns whether every player of a resumed asynchronous run has made as many moves as the last record shows.

        A player's checkpoint may be older than the last record. The player then repeats the moves that it made after
        the checkpoint, and these moves are not counted again.
        """
        self.counts = self._saved.copy()
        moving = self.poll() & self._views.seen
        recorded = np.minimum(self._saved.moves, self._layout.moves[:-1])
        if (self._own_moves[:-1] >= recorded)[moving].all():
            self.counts.begin()
            return True
        self._policy.require_progress()
        return False

    @property
    def has_finished(self) -> bool:
        """Whether all present players have reported that they have made their moves in asynchronous play."""
        present = self._layout.present(self.graph_index, without=self._policy.aside)
        return bool((self._own_moves >= self._layout.moves)[:-1][present].all())

    def save(self, number: int | None = None, *, last: bool = False) -> bool:
        """Makes every actor save a checkpoint, and returns whether all actors succeeded.

        It is called between rounds, or after gossip has stopped.

        Raises:
            StoreError: the write failed. If `last` is set, the failure is only logged, so that the result of the run is
                not lost.
        """
        if self._storage is None:
            return False
        try:
            if number != 0 or self._queries.measures_at_start:  # Otherwise `begin` has saved this state.
                self.call("save", number)
        except StoreError as error:
            if not last:
                raise
            self._tell("checkpoint failed", level="error", cause=str(error))
            return False
        self._saved, self._unobserved = self.counts.copy(), (self._observed_at, self._views.logged)
        return True

    @property
    def progress(self) -> dict[str, Any]:
        """The value of `Persistence.resume` for a synchronous checkpoint that has just been saved."""
        observed_at, logged = self._unobserved
        return self.counts.totals | {"observed_at": observed_at, "logged": logged}

    def save_and_stop(self) -> None:
        """Stops every actor, and saves a checkpoint of each actor that halts within a few seconds.

        An actor will resume from its previous checkpoint if its process is dead or its model is still training.
        """
        resting = list(self._pool.handles)

        def call_resting(method: str, *arguments: Any, patience: float = self._patience) -> dict[int, Any]:
            return self._pool.call(
                method, *arguments, on=resting, patience=patience, move_limit=math.inf, lost=lambda error: False
            )

        try:
            call_resting("halt", patience=_REST_S)
        except Silent as error:
            resting = [index for index in resting if index not in error.indices]
            players = self._layout.players_of(*error.indices)
            self._tell("not saved", players=[str(player) for player in players])
            self._persistence.say(f"a model is still training, so the previous checkpoint of {named(players)} is kept")
        with contextlib.suppress(Silent):
            call_resting("stop", True)
            self._queries.collect_published(call_resting)

    def collect(self) -> None:
        """Fetches the published batches of all actors."""
        self._queries.collect_published(self.call)

    # --- players that join and leave ------------------------------------------------------------------------------

    def connect(self, graph_index: int, done: int = 0) -> None:
        """Switches to another graph after `done` rounds, and starts or ends actors as players join or leave."""
        needed = set(self._living(graph_index))
        waits = not self._synchronous and not needed <= self._pool.handles.keys()
        # Halt the running players while new actors start. That takes seconds, in which the run could otherwise advance
        # past the time at which the new players leave again.
        if waits:
            self.call("halt")
        self._take_reports()  # the last report of players that leave
        before = set(self._pool.handles)
        self.graph_index = graph_index
        self.counts.mark()
        self.call("connect", graph_index)
        joining = [index for index in self._living(graph_index) if index not in before]
        self._pool.admit(joining, self.counts.moves)
        if self._synchronous:
            if self._storage is not None:  # After a rollback, later checkpoints may exist.
                self.call("restore", 0, on=joining)
            self.call("enter", done, on=joining)
        self.call("connect", graph_index, on=joining)
        if self.counts.unreported[:-1][self._layout.present(graph_index)].any():
            # A player that left before the resume is returning, and its first report is the baseline for its counts.
            # Request that report at once, because in asynchronous play the messages that it sends earlier are not
            # counted.
            self._take_reports()
        if waits:
            self.call("introduce", on=joining)
            self.call("start")
        leaving = before - set(self._living(graph_index))
        self._queries.collect_published(partial(self.call, on=sorted(leaving)))
        self._end(leaving)

    def _living(self, graph_index: int) -> list[int]:
        """Returns the numbers of the actors that should be running while the graph with this index applies."""
        return [index for index in self._layout.living(graph_index) if index not in self._policy.skipped]

    def _end(self, indices: Iterable[int]) -> None:
        for index in indices:
            if index in self._pool.handles:
                self._pool.end(index)
            self._pending.pop(index, None)
            self._processes.pop(index, None)

    # --- rounds ---------------------------------------------------------------------------------------------------

    @property
    def batch_seconds(self) -> float:
        """How long one call of `play_rounds` should last."""
        return batch_seconds(len(self._pool.handles))

    def play_rounds(self, done: int, until: int, *, poll_at: int) -> int:
        """Continues after `done` rounds up to round `until` or the next change of graph. Returns the round reached.

        If that round is `poll_at`, the method also polls. The reports then come with the replies, which saves a call.
        """
        if (graph_index := self._layout.in_force(done)) != self.graph_index:
            self.connect(graph_index, done)
        if graph_index < len(self._layout.changes):
            until = math.ceil(min(until, self._layout.changes[graph_index]))
        reports = self._rounds.play(graph_index, done, until, report=until == poll_at)
        if until == poll_at:
            for index, report in reports.items():
                self._take_report(index, report)
            self._advance_time(until)
        return until

    def take_back(self, number: int) -> None:
        """Rolls every actor back to a checkpoint, including the actors that were restarted.

        The replayed rounds are identical to the original ones, and are counted once.
        """
        self._tell("taken back", checkpoint=number)
        self.graph_index = self._layout.saved_in(number)
        self._rounds.forget_links()
        living = self._layout.living(self.graph_index)
        self._end(set(self._pool.handles) - set(living))
        self._pool.admit([index for index in living if index not in self._pool.handles], self.counts.moves)
        self.call("restore", number, lost=self._policy.lost_at_restore)
        self.counts = self._saved.copy()
        self._processes.clear()
        self._pending.clear()
        self._observed_at, self._views.logged = self._unobserved
        self.poll(rounds=number)
        self.counts.catch_up()

    # --- reports --------------------------------------------------------------------------------------------------

    def follow(self, *, thorough: bool) -> None:
        """Polls the actors in asynchronous play, and switches to the next graph when it is due.

        Raises:
            StallError: a move has exceeded the timeout `patience`.
        """
        self.poll(thorough=thorough)
        if self.has_finished:  # If players have come and gone, their mean may stop short of the next change or the end.
            upcoming = self._layout.changes[self.graph_index : self.graph_index + 1]
            self.counts.time = max(self.counts.time, min([self._budget, *upcoming]))
        # Players keep moving while the graph is switched, so the time of the next change may have come by then.
        while (graph_index := self._layout.in_force(self.counts.time)) != self.graph_index:
            self.connect(graph_index)
            self.poll()
            if not any(self._layout.absent):
                break  # Graphs that change at every move would leave no time for observations.
        if not thorough:
            self._policy.require_progress()

    def poll(self, *, rounds: int | None = None, thorough: bool = True) -> NDArray[np.bool_]:
        """Collects the actors' reports, advances the time, and returns a mask of the present and active players.

        Arguments:
            rounds: the number of rounds played so far. If it is None, the time advances by the mean number of new moves
                per present player.
            thorough: whether to wait for every actor.

        Raises:
            ModelError: a model failed.
            PlayerLostError: a process died.
        """
        self._take_reports(thorough=thorough)
        return self._advance_time(rounds)

    def _advance_time(self, rounds: int | None) -> NDArray[np.bool_]:
        """Completes a `poll` whose reports have been collected."""
        present = self._layout.present(self.graph_index, without=self._policy.aside)
        self._policy.require_players(present)
        if rounds is None:
            self.counts.tick(present)
        else:
            self.counts.time = float(rounds)
        return present

    def _take_reports(self, *, thorough: bool = True) -> None:
        """Collects the reports of the actors.

        If `thorough` is set, the method waits for every actor. Otherwise it skips actors that do not answer in time.
        """
        if thorough:
            # Read the pending reports first, because they are older and have lower counts.
            self._await_reports(self._patience, thorough=True)
            for index, report in self.call("report").items():
                self._take_report(index, report)
        else:
            for index, handle in self._pool.handles.items():
                if index not in self._pending:
                    self._pending[index] = handle.report.remote()
            self._await_reports(_ANSWER_S + _ANSWER_PER_PLAYER_S * len(self._game.graph))

    def _await_reports(self, seconds: float, *, thorough: bool = False) -> None:
        """Collects the requested reports that arrive within `seconds`.

        Unless `thorough` is set, the method does not wait for actors that are being restarted.
        """
        calls = {call: index for index, call in self._pending.items() if index in self._pool.handles}
        waited = [call for call, index in calls.items() if thorough or index not in self._policy.away]
        ready_of(waited, len(waited), seconds if waited else 0.0)
        for call in ready_of(calls, len(calls), 0.0):
            index = calls[call]
            del self._pending[index]
            try:
                self._take_report(index, self._pool.result(index, call))
            except Lost as error:
                self._policy.lost(error)

    def _take_report(self, index: int, report: Report) -> None:
        if report.failure is not None:
            raise report.failure.error
        if self._synchronous and self._processes.setdefault(index, report.process) != report.process:
            raise Rollback
        self._policy.read(index, report)
        self.counts.take(index, report)
        self._views.take(index, report)
        self._own_moves[report.positions] = ViewTable.of(report.players).moves
        if report.graph_index != self.graph_index:
            self._pool.handles[index].connect.remote(self.graph_index)

    # --- observations ---------------------------------------------------------------------------------------------

    @allocating_in_bulk()
    def observe(self, *, first: bool = False, last: bool = False) -> Observation:
        """Returns an observation of all players as of the last `poll`, with a measurement if one is due.

        For a player whose actor is being restarted, the observation holds the values of the player's last report.

        Arguments:
            first: whether this is the observation before the first move.
            last: whether this is the observation after the last move.
        """
        now = min(self.counts.time, float(self._budget))
        is_due = first or last or (now < self._budget and self._measurements.due(self._observed_at, now, self._budget))
        self._observed_at = now
        measured = self._measure(first=first, last=last) if is_due else {}
        if is_due and not (self._synchronous or first or last):
            self._take_reports()  # The players move on, and the counts must include all that the measurement has seen.
        totals = self.counts.totals
        views = self._views.observe(self.counts, self._layout.present(self.graph_index))
        if not self._synchronous:  # An actor cannot know how many moves a player made while a message was in transit.
            views = replace(views, staleness_since_sent=np.full(len(views), np.nan))
        return Observation(
            time=now,
            players=views,
            **{name: totals[name] for name in ("seconds", "messages", "bytes", "undelivered")},
            has_measurement=is_due,
            **measured,
            states=self._queries.states(self.call, stored_states(measured)) if last and self._keep_states else {},
            aside=self._policy.causes,
        )

    def _measure(self, *, first: bool, last: bool) -> dict[str, Any]:
        """Measures the players inside their actors, and returns the results as fields of an `Observation`."""
        if first and not self._queries.measures_at_start:
            return {}
        self.collect()
        fields = self._queries.measure(self.call, self._layout.absent[self.graph_index], first=first, last=last)
        if self._measurements.rows:
            fields["samples"] = dict.fromkeys(self._game.players) | fields.get("samples", {})
        return fields
