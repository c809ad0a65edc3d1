"""The driver of the Ray engine.

In asynchronous play, a supervisor observes the actors while they gossip. In synchronous play, the supervisor calls the
actors for each phase of a round.
"""

import contextlib
import logging
import time
import uuid
from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from copy import copy
from dataclasses import replace
from functools import partial
from typing import Any, Literal, final

import numpy as np
import ray
from numpy.typing import NDArray

from ....agents import Player
from ....agents.actors.plan import Report, tell
from ....agents.exchange.plan import require_exchange
from ....agents.metrics.views import PlayerView
from ....agents.personal.building import require_personal
from ....games import Batch, Game
from ....games.theory.replay import stack_moves
from ....topology import GraphSequence
from ....topology._support.ignored import warn_unknown
from ...storage.journal import Journal
from ..compatibility import Setup, require_support
from ..observation import Measurements, Observation, measured, require_whole
from .actors import ActorPool, FailurePolicy, Lost, Rollback, Silent, ready_of
from .capacity import estimate_start, require_room
from .deployment import Deployment, as_saved, packed
from .errors import PlayerLostError, StoreError, named
from .gpu_use import gpu_notes, require_requested_gpus
from .layout import Layout
from .nodes import Node
from .placement import find_shortage
from .provisioning import provide, require_whole_devices
from .session import RAY_START_S, nodes_to_start, ray_session, warnings_of_ray

_INTERVAL_S, _INTERVAL_PER_PLAYER_S = 0.1, 5e-4
"""The minimum and the per-player value of the default interval between observations, in seconds.

In asynchronous play, the interval is the per-player value times the number of players, but at least the minimum.
"""

_ANSWER_S = 2.0
"""The timeout in seconds for the actors' reports at an observation in asynchronous play."""

_LEAST_SPACING = 20.0
"""The minimum interval between synchronous checkpoints, as a multiple of the time that the last save took."""

_REST_S = 5.0
"""The seconds that players get to finish their current move when the run is asked to stop."""


def cluster(
    game: Game,
    *,
    seed: int,
    moves: int,
    every: float | None = None,
    measurements: Measurements | None = None,
    keep_states: bool = False,
    mode: Literal["asynchronous", "synchronous"] = "asynchronous",
    graphs: GraphSequence | None = None,
    deployment: Deployment | None = None,
) -> Iterator[Observation]:
    """Plays a game in Ray actors, which gossip directly with each other or play rounds that this process directs.

    Arguments:
        seed: the seed of all random streams. Synchronous play gives exactly the same states as the engine `rounds`.
            Asynchronous play also depends on the timing of the machine.
        moves: the number of rounds, or the mean number of moves per player.
        every: the interval between observations. In synchronous play it is in rounds, and the default is 1. In
            asynchronous play it is in seconds, and the default is the larger of 0.1 s and 0.5 ms per player.
        measurements: the metrics to compute for the players, and when to compute them.
        keep_states: whether the last observation holds the players' states.
        mode: `asynchronous` gossip or `synchronous` rounds.
        graphs: a sequence of graphs in which players may join and leave, with times in moves.
        deployment: the placement of the actors, the players per actor, their move rate, and the failure policy. By
            default the actors use the open Ray session or start a session on this machine, and a failure ends the run.

    Yields:
        An observation before the first move, one at each interval of `every`, and one at the end.

    Raises:
        ModelError: a model failed; the other players are stopped.
        StartError: the actors did not start.
        PlayerLostError: a player's process died.
        StallError: a player did not move within the timeout `patience`.
        StoreError: an actor could not save a checkpoint, or could not read the one to roll back to.
        TooLargeError: the cluster cannot provide the requested resources, or has no room for so many processes.
        ValueError: `moves` is not a whole number of at least 1. In synchronous play, the same is required of `every`.
    """
    warn_unknown("mode", mode, ("asynchronous", "synchronous"), treated_as="asynchronous")
    synchronous = mode == "synchronous"
    require_support(Setup("ray", "synchronous" if synchronous else "asynchronous"), game)
    require_personal(game)
    require_exchange(game)
    require_whole(moves=moves, every=(every or 1) if synchronous else 1)
    deployment = deployment or Deployment()
    if deployment.on_failure == "restart" and deployment.storage is None:
        raise ValueError(
            "on_failure is restart, but there is no storage for checkpoints; set the deployment's storage, or use "
            "fail or skip"
        )
    deployment = replace(deployment, run=deployment.run or f"run-{uuid.uuid4().hex[:12]}")
    require_requested_gpus(game, deployment)
    deployment = as_saved(deployment)
    absent = frozenset() if graphs is None else graphs.absent_at((deployment.persistence.resume or {}).get("time", 0))
    needed = deployment.needed(game.players, absent)
    local = nodes_to_start(deployment)
    # The CPUs of this machine are known without Ray. If they suffice, the start cost is reported before Ray starts.
    early = bool(local) and find_shortage(needed, local) is None
    if early:
        deployment = _announced(deployment, game, moves, local, RAY_START_S)
    with ray_session(deployment):
        there = provide(needed, deployment.wanted(game.players), deployment, private=bool(local))
        if not local:
            require_whole_devices(deployment, game.players, there)
        if not early:
            deployment = _announced(deployment, game, moves, there)
        if not deployment.oversubscribe:
            resources: dict[str, float] = ray.cluster_resources()  # type: ignore[no-untyped-call]
            require_room(estimate_start(game, deployment, resources.get("CPU", 1.0), moves), resources)
        for note in gpu_notes(game, deployment, sum(node.gpus for node in there)):
            deployment.persistence.say(note)
        layout = Layout(game, seed, deployment, graphs, synchronous=synchronous)
        with ActorPool(layout) as pool:
            supervisor = Supervisor(pool, measurements or Measurements(), moves, keep_states=keep_states)
            with warnings_of_ray(supervisor.warned):
                supervisor.start()
                if synchronous:
                    yield from _in_rounds(supervisor, deployment, moves, int(every or 1))
                else:
                    pause = every or max(_INTERVAL_S, _INTERVAL_PER_PLAYER_S * len(game.players))
                    yield from _asynchronously(supervisor, deployment, moves, pause)


def _announced(
    deployment: Deployment, game: Game, moves: int, there: Sequence[Node], more_seconds: float = 0.0
) -> Deployment:
    """Chooses `players_per_actor` to fit the nodes in `there`, and returns the deployment with that value.

    It also reports the estimated memory and time that are needed to start the actors.
    """
    if deployment.players_per_actor is None and deployment.gpus:
        single = Counter(deployment.requests(game.players).values())
        if (shortage := find_shortage(single, there)) is not None and shortage.resource == "gpus":
            deployment.persistence.say(f"players share processes, because {shortage}")
    deployment = packed(deployment, game, there)
    estimate = estimate_start(game, deployment, max(1.0, sum(node.cpus for node in there)), moves)
    estimate = replace(estimate, seconds=estimate.seconds + more_seconds)
    deployment.persistence.say(f"starting {estimate}")
    if deployment.persistence.on_start is not None:
        deployment.persistence.on_start(estimate)
    return deployment


def _asynchronously(
    supervisor: "Supervisor", deployment: Deployment, moves: int, pause: float
) -> Iterator[Observation]:
    """Plays asynchronously, and yields an observation every `pause` seconds."""
    on_observation = deployment.persistence.on_observation or (lambda save: None)
    if deployment.persistence.resume is None:
        supervisor.poll()
        yield supervisor.observe(first=True)
        supervisor.introduce()
    else:
        supervisor.introduce()
        while not supervisor.has_caught_up():
            time.sleep(pause)
            on_observation(supervisor.save_and_stop)
        supervisor.follow(thorough=True)
        yield supervisor.observe()
    while True:
        time.sleep(pause)
        supervisor.follow(thorough=False)
        if supervisor.counts.time >= moves:
            break
        yield supervisor.observe()
        on_observation(supervisor.save_and_stop)
    supervisor.call("stop")
    supervisor.save(last=True)  # the run may be resumed
    supervisor.poll()
    yield supervisor.observe(last=True)


def _in_rounds(supervisor: "Supervisor", deployment: Deployment, moves: int, every: int) -> Iterator[Observation]:
    """Plays rounds and periodically saves a common checkpoint. When a process dies, all actors roll back to it.

    The variable `done` is the number of rounds played. `saved` is the round of the last checkpoint, and `shown` is the
    round of the last observation that was yielded. Rounds that are replayed after a rollback give identical results, so
    their observations are not yielded again.
    """
    persistence = deployment.persistence
    resumed = persistence.resume is not None
    done = 0 if persistence.resume is None else int(persistence.resume["checkpoint"])
    # A run resumed at its end yields its last observation again.
    shown = done if resumed and done < moves else done - 1
    saved, due = done, time.monotonic() + deployment.checkpoint_seconds
    taken_back = resumed

    def save() -> None:
        nonlocal saved, due
        began = time.monotonic()
        if supervisor.save(done, last=done >= moves):
            now = time.monotonic()
            saved, due = done, now + max(deployment.checkpoint_seconds, _LEAST_SPACING * (now - began))
            if persistence.on_checkpoint is not None:
                persistence.on_checkpoint(done, supervisor.counts.totals)

    def leave() -> None:
        save()
        supervisor.collect()

    while done < moves or shown < done:
        try:
            if taken_back:
                done, taken_back = saved, False
                supervisor.take_back(saved)
            elif shown >= 0:  # the first observation comes before any round
                supervisor.play_round(done)
                done += 1
                if done % every and done < moves:
                    continue
            supervisor.poll(rounds=done)
            observed = supervisor.observe(first=shown < 0, last=done == moves)
            if done > shown:
                shown = done
                yield observed
                if persistence.on_observation is not None and done < moves:  # A finished run has nothing to resume.
                    persistence.on_observation(leave)
            if done in (0, moves) or time.monotonic() > due:
                save()
        except Rollback as error:
            if deployment.on_failure != "restart":
                raise PlayerLostError("the process of a player died, so the rounds were aborted") from error
            taken_back = True


# --- the supervisor --------------------------------------------------------------------------------------------------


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
        layout, deployment = pool.layout, pool.layout.deployment
        self._game, self._layout, self._pool, self._synchronous = layout.game, layout, pool, layout.synchronous
        self._measurements, self._budget, self._keep_states = measurements, moves, keep_states
        self._patience, self._storage = deployment.patience, deployment.storage
        self._persistence = deployment.persistence
        self._log = None if self._storage is None else Journal(self._storage / "logs" / "laboratory.jsonl")
        self._tell = partial(tell, self._log, "laboratory")
        self._policy = FailurePolicy(pool, self._tell)
        self.graph_index = layout.first_graph
        earlier = layout.absent[: self.graph_index]
        left = [p for p in layout.absent[self.graph_index] if any(p not in absent for absent in earlier)]
        self.counts = Counts(self._game.players, self._persistence.resume or {}, left)
        self._saved: Counts  # the counts at `start`, and later at the last checkpoint
        self._observed_at = self.counts.time
        self._views: dict[Hashable, PlayerView] = {}  # as last reported
        self._move_logs: dict[Hashable, list[NDArray[np.int32]]] = {}  # reported since the last observation
        self._pending: dict[int, Any] = {}  # actor → the call of `report` that it has not answered yet
        self._processes: dict[int, int] = {}  # actor → its process, which changes if the actor was restarted
        self._parcels: dict[int, list[Any]] = {}  # actor → references to its incoming messages for the next phase
        tests = {player: rows for player in self._game.players if (rows := measurements.test_of(player)) is not None}
        references = {id(rows): ray.put(rows) for rows in tests.values()}  # players may share their test rows
        self._tests = {player: references[id(rows)] for player, rows in tests.items()}

    # --- the start and the end ------------------------------------------------------------------------------------

    def start(self) -> None:
        """Starts the present players' actors. Each actor makes its first publications or resumes from a checkpoint.

        Raises:
            StartError: the actors did not start in time, or died while starting.
            ModelError: a model failed.
        """
        self._pool.admit(self._living(self.graph_index), self.counts.moves)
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
        moves = {p: self._views[p].moves for p in self.poll() if p in self._views}
        if all(moves[p] >= self._saved.moves[p] for p in moves):
            self.counts.begin()
            return True
        self._policy.require_progress(moves)
        return False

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
            self.call("save", number)
        except StoreError as error:
            if not last:
                raise
            self._tell("checkpoint failed", level="error", cause=str(error))
            return False
        self._saved = self.counts.copy()
        return True

    def save_and_stop(self) -> None:
        """Stops every actor, and saves a checkpoint of each actor that halts within a few seconds.

        An actor will resume from its previous checkpoint if its process is dead or its model is still training.
        """
        resting = list(self._pool.handles)

        def call_resting(method: str, *arguments: Any, patience: float = self._patience) -> dict[int, Any]:
            return self._pool.call(method, *arguments, on=resting, patience=patience, lost=lambda error: False)

        try:
            call_resting("halt", patience=_REST_S)
        except Silent as error:
            resting = [index for index in resting if index not in error.indices]
            players = self._layout.players_of(*error.indices)
            self._tell("not saved", players=[str(player) for player in players])
            self._persistence.say(f"a model is still training, so the previous checkpoint of {named(players)} is kept")
        with contextlib.suppress(Silent):
            call_resting("stop", True)
            self.collect(call_resting)

    def collect(self, call: Callable[[str], Mapping[int, Any]] | None = None) -> None:
        """Fetches the published batches that the actors keep for an audit, if they keep any.

        `call` is the function that calls a method on the actors. By default all actors are called.
        """
        if self._persistence.kept is not None:
            for batches in (call or self.call)("published").values():
                self._persistence.kept.merge(batches)

    # --- players that join and leave ------------------------------------------------------------------------------

    def connect(self, graph_index: int, done: int = 0) -> None:
        """Switches to another graph after `done` rounds, and starts or ends actors as players join or leave."""
        needed = set(self._living(graph_index))
        waits = not self._synchronous and not needed <= self._pool.handles.keys()
        began = time.perf_counter()
        # Halt the running players while new actors start. That takes seconds, in which the run could otherwise advance
        # past the time at which the new players leave again.
        if waits:
            self.call("halt")
        self._take_reports()  # the last report of players that leave
        before, self.graph_index = set(self._pool.handles), graph_index
        self._parcels = {}
        self.counts.mark()
        self.call("connect", graph_index)
        joining = [index for index in self._living(graph_index) if index not in before]
        self._pool.admit(joining, self.counts.moves)
        if self._synchronous:
            if self._storage is not None:  # After a rollback, later checkpoints may exist.
                self.call("restore", 0, on=joining)
            self.call("enter", done, on=joining)
        self.call("connect", graph_index, on=joining)
        if self.counts.unreported - self._layout.absent[graph_index]:
            # A player that left before the resume is returning, and its first report is the baseline for its counts.
            # Request that report at once, because in asynchronous play the messages that it sends earlier are not
            # counted.
            self._take_reports()
        if waits:
            self.call("introduce", on=joining)
            self.call("start")
            self._policy.excuse(time.perf_counter() - began)
        leaving = before - set(self._living(graph_index))
        self.collect(partial(self.call, on=sorted(leaving)))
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

    def play_round(self, done: int) -> None:
        """Plays round number `done` + 1, in which each player receives messages, answers requests, and moves."""
        if (graph_index := self._layout.in_force(done)) != self.graph_index:
            self.connect(graph_index, done)
        if not self._parcels:
            self._beat("publish", done)
        if self._layout.pulls:
            self._beat("answer", done)
        self._beat("move", done)

    def _beat(self, method: str, done: int) -> None:
        """Runs one phase of a round by calling `method` on every actor.

        Each actor receives the messages that were sent to it in the previous phase. The supervisor keeps Ray references
        to each actor's outgoing messages for the next phase. `done` is the number of rounds played so far.
        """
        listening = self._layout.listening[self.graph_index]
        homes = {index: [home for home in listening[index] if home in self._pool.handles] for index in listening}
        incoming, self._parcels = self._parcels, {}
        outgoing = self.call(
            method,
            each=lambda index: (done, homes[index], *incoming.get(index, ())),
            kept=lambda index: len(homes[index]),
        )
        self._parcels = {index: [] for index in outgoing}
        for index, parcels in outgoing.items():
            for home, parcel in zip(homes[index], parcels, strict=True):
                self._parcels[home].append(parcel)

    def take_back(self, number: int) -> None:
        """Rolls every actor back to a checkpoint, including the actors that were restarted.

        The replayed rounds are identical to the original ones, and are counted once.
        """
        self._tell("taken back", checkpoint=number)
        self.graph_index, self._observed_at, self._parcels = self._layout.saved_in(number), float(number), {}
        living = self._layout.living(self.graph_index)
        self._end(set(self._pool.handles) - set(living))
        self._pool.admit([index for index in living if index not in self._pool.handles], self.counts.moves)
        self.call("restore", number, lost=self._policy.lost_at_restore)
        self.counts = self._saved.copy()
        self._processes.clear()
        self._pending.clear()

    # --- calls ----------------------------------------------------------------------------------------------------

    def call(self, method: str, *arguments: Any, **options: Any) -> dict[int, Any]:
        """Calls one method on all actors, and retries lost calls as the failure policy decides; see `ActorPool.call`.

        Raises:
            Rollback: a process died in synchronous play, and is being restarted.
            ModelError: a model failed.
            PlayerLostError: a process died.
            StallError: no actor answered within the timeout `patience`. The error names the players concerned.
        """
        options.setdefault("lost", self._policy.lost)
        options.setdefault("patience", self._patience)
        try:
            return self._pool.call(method, *arguments, **options)
        except Silent as error:
            self._policy.give_up(self._layout.players_of(*error.indices))

    def _by_player(self, method: str, **options: Any) -> dict[Hashable, Any]:
        """Calls a method on the actors, and merges their results into one mapping from player to result.

        The players are in the order of the game. A player is missing if no actor returned a result for it.
        """
        answers = {p: answer for part in self.call(method, **options).values() for p, answer in part.items()}
        return {p: answers[p] for p in self._game.players if p in answers}

    def warned(self, warning: str) -> None:
        """Writes a warning from Ray to the run's event log, or to Python's `logging` if the run has no event log."""
        if self._log is None:
            logging.getLogger(__name__).info("Ray: %s", warning)
        self._tell("ray", level="warning", cause=warning)

    # --- reports --------------------------------------------------------------------------------------------------

    def follow(self, *, thorough: bool) -> None:
        """Polls the actors in asynchronous play, and switches to the next graph when it is due.

        Raises:
            StallError: a player has made no move within the timeout `patience`.
        """
        present = self.poll(thorough=thorough)
        # Players keep moving while the graph is switched, so the time of the next change may have come by then.
        while (graph_index := self._layout.in_force(self.counts.time)) != self.graph_index:
            self.connect(graph_index)
            present = self.poll()
            if not any(self._layout.absent):
                break  # Graphs that change at every move would leave no time for observations.
        if not thorough:
            self._policy.require_progress({p: self.counts.moves[p] for p in present if p in self._views})

    def poll(self, *, rounds: int | None = None, thorough: bool = True) -> list[Hashable]:
        """Collects the actors' reports, advances the time, and returns the players that are present and active.

        Arguments:
            rounds: the number of rounds played so far. If it is None, the time advances by the mean number of new moves
                per present player.
            thorough: whether to wait for every actor.

        Raises:
            ModelError: a model failed.
            PlayerLostError: a process died.
        """
        self._take_reports(thorough=thorough)
        away = self._layout.absent[self.graph_index] | self._policy.aside.keys()
        present = [p for p in self._game.players if p not in away]
        self._policy.require_players(present)
        if rounds is None:
            self.counts.tick(present)
        else:
            self.counts.time = float(rounds)
        return present

    def _take_reports(self, *, thorough: bool = True) -> None:
        """Collects the reports of the actors.

        If `thorough` is set, the method waits for every actor. Otherwise it skips actors that do not answer within 2 s.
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
            self._await_reports(_ANSWER_S)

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
        for player in report.players:
            self._views[player.name] = player
            if player.heard is not None and player.name != self._layout.server:
                self._move_logs.setdefault(player.name, []).append(player.heard)
        if report.graph_index != self.graph_index:
            self._pool.handles[index].connect.remote(self.graph_index)

    # --- observations ---------------------------------------------------------------------------------------------

    def observe(self, *, first: bool = False, last: bool = False) -> Observation:
        """Returns an observation of all players as of the last `poll`, with a measurement if one is due.

        For a player whose actor is being restarted, the observation holds the values of the player's last report.

        Arguments:
            first: whether this is the observation before the first move.
            last: whether this is the observation after the last move.
        """
        now, totals = self.counts.time, self.counts.totals
        close = first or last or (now < self._budget and self._measurements.due(self._observed_at, now, self._budget))
        self._observed_at = now
        return Observation(
            time=now,
            players=[self._view(p) for p in self._game.players],
            **{name: totals[name] for name in ("seconds", "messages", "bytes", "undelivered")},
            close=close,
            **(self._measure(first=first, last=last) if close else {}),
            states=self._by_player("state") if last and self._keep_states else {},
            aside=self._policy.causes,
        )

    def _view(self, name: Hashable) -> PlayerView:
        """Returns the `PlayerView` of a player, based on its last report.

        The counts in the view cover the whole run. The view's log of moves starts at the previous observation.
        """
        view, moves, heard = self._views.get(name), self.counts.moves[name], stack_moves(self._move_logs.pop(name, []))
        if view is None or name in self._layout.absent[self.graph_index]:
            spent = None if view is None else view.privacy
            view = PlayerView(moves, None, {}, {}, 0.0, privacy=spent, staleness_since_sent=0.0)
            received, rejected = dict[str, int](), dict[str, int]()
        else:
            received, rejected = self.counts.received[name].copy(), self.counts.rejected[name].copy()
        # Without rounds, an actor cannot know how many moves a player made while a message was in transit.
        since_sent = view.staleness_since_sent if self._synchronous else None
        return replace(
            view, moves=moves, received=received, rejected=rejected, heard=heard, staleness_since_sent=since_sent
        )

    def _measure(self, *, first: bool, last: bool) -> dict[str, Any]:
        """Measures the players inside their actors, and returns the results as fields of an `Observation`.

        Each actor calls the function `measured` separately for each of its players.
        """
        without_tests = replace(self._measurements, test=None)
        states = self._layout.deployment.source is None  # a driver without rows gets only aggregates
        personal = sum(spec.personal is not None for spec in self._game.specs.values())

        # Ray sends this function by value, with all that it refers to: it must not refer to `self`.
        def ask(player: Player, tests: Mapping[Hashable, int], *rows: Batch | Sequence[Batch]) -> dict[str, Any]:
            test = {player.name: rows[tests[player.name]]} if player.name in tests else None
            asked = replace(without_tests, test=test)
            return measured({player.name: player}, asked, first=first, last=last, states=states, personal=personal > 0)

        def arguments(index: int) -> tuple[Any, ...]:
            tests = {p: self._tests[p] for p in self._layout.players_of(index) if p in self._tests}
            distinct = list(dict.fromkeys(tests.values()))  # Ray resolves only references that are arguments themselves
            return ask, {p: distinct.index(rows) for p, rows in tests.items()}, *distinct

        self.collect()
        fields: dict[str, Any] = {"samples": dict.fromkeys(self._game.players)} if self._measurements.rows else {}
        # A requested baseline repeats all moves of a player within this one call.
        repeated = self._budget if last and self._measurements.baseline is True else 0
        repeated += 0 if first else personal  # One actor may have to train all personal models.
        for answer in self._by_player("measure", each=arguments, patience=self._patience * (1 + repeated)).values():
            for name, values in answer.items():
                fields.setdefault(name, {}).update(values)
        return fields


@final
class Counts:
    """The progress of a run: each player's moves, the total messages and bytes, and the time. No count decreases.

    An actor that was rolled back to its checkpoint reports lower counts than before. In asynchronous play its repeated
    moves use different messages, so these moves are added to the totals. In synchronous play the repeated rounds are
    identical, so the supervisor instead restores the counts from the time of the checkpoint.

    Arguments:
        players: all players that take part at any time.
        before: the totals of the run that is resumed (see `Persistence.resume`), or an empty mapping for a new run.
        left: the players that left before the run was resumed. The totals of `before` already include their messages.

    `moves` maps each player to its number of moves. `received` and `rejected` map each player to the counts of its
    incoming messages, as in `PlayerView`. `time` is in moves per player. `unreported` holds the players that left
    before the run was resumed and have not reported since.
    """

    def __init__(self, players: Iterable[Hashable], before: Mapping[str, Any], left: Iterable[Hashable] = ()) -> None:
        names = list(players)
        self.moves: dict[Hashable, int] = dict(zip(names, before.get("moves", [0] * len(names)), strict=True))
        self.time: float = before.get("time", 0.0)
        self._marked = (self.time, self.moves.copy())
        self._seconds, self._began = before.get("seconds") or 0.0, time.perf_counter()
        self._least = {name: before.get(name, 0) for name in ("messages", "bytes", "undelivered")}
        self._sums = dict.fromkeys(self._least, 0)
        self._reported: dict[tuple[str, Hashable], int] = {("moves", name): n for name, n in self.moves.items()}
        self.received: dict[Hashable, dict[str, int]] = {name: {} for name in names}
        self.rejected: dict[Hashable, dict[str, int]] = {name: {} for name in names}
        self._recorded: dict[Hashable, Mapping[str, int | None]] = dict(
            zip(names, before.get("heard", ()), strict=False)
        )
        self.unreported = set(left)

    def copy(self) -> "Counts":
        """Returns an independent copy of the counts. It is many times faster than `copy.deepcopy`."""
        other = copy(self)
        vars(other).update({name: copy(value) for name, value in vars(self).items()})
        other.received = {player: counts.copy() for player, counts in self.received.items()}
        other.rejected = {player: counts.copy() for player, counts in self.rejected.items()}
        return other

    def begin(self) -> None:
        """Starts the wall clock, so that the start-up time of the actors is not counted as play."""
        self._began = time.perf_counter()

    def take(self, index: int, report: Report) -> None:
        """Updates the counts of moves, messages and bytes from a progress report of the actor with this index."""
        for player in report.players:
            if player.name in self.moves:  # Of a server, only the messages that it sends are counted.
                self.moves[player.name] += self._increase("moves", player.name, player.moves)
                for counts, reported in ((self.received, player.received), (self.rejected, player.rejected)):
                    mine = counts[player.name]
                    for name, count in reported.items():
                        mine[name] = mine.get(name, 0) + self._increase(name, player.name, count)
                self._raise_to_record(player.name)
            # Count by player, because the sum of an actor drops when a player leaves, and jumps when it returns.
            for name, count in (("messages", player.sent), ("bytes", player.bytes or 0)):
                increase = self._increase(name, player.name, count)
                if player.name not in self.unreported:
                    self._sums[name] += increase
            self.unreported.discard(player.name)
        self._sums["undelivered"] += self._increase("undelivered", index, report.superseded + report.unreachable)

    def _raise_to_record(self, player: Hashable) -> None:
        """Increases a player's message counts after a resume, so that none is below its value in the last record.

        This is done once, at the player's first report. Records do not store why messages were rejected, so the added
        rejections get the reason `any`.
        """
        heard = {name: count or 0 for name, count in self._recorded.pop(player, {}).items()}
        received, rejected = self.received[player], self.rejected[player]
        lacking = heard.pop("rejected", 0) - sum(rejected.values())
        received |= {name: max(count, received.get(name, 0)) for name, count in heard.items()}
        if lacking > 0:
            rejected["any"] = lacking

    def _increase(self, name: str, reporter: Hashable, count: int) -> int:
        """Returns the increase of a count since this player or actor last reported it."""
        before = self._reported.get((name, reporter), 0)
        self._reported[name, reporter] = count
        return max(0, count - before)

    def mark(self) -> None:
        """Saves the current time and move counts, from which `tick` measures further progress.

        It is called when the graph changes, because the time is an average over the players that are present.
        """
        self._marked = (self.time, self.moves.copy())

    def tick(self, present: Sequence[Hashable]) -> None:
        """Updates the time of the run from the moves of the players in `present`.

        The new time is the time of the last call of `mark`, plus the mean number of moves that these players have made
        since that call. The time never decreases.
        """
        if present:
            began, moves = self._marked
            new_moves = sum(self.moves[p] - moves[p] for p in present)
            self.time = max(self.time, began + new_moves / len(present))

    @property
    def totals(self) -> dict[str, Any]:
        """The progress of the run, in the format of `Persistence.resume`.

        The keys are `time`, `seconds`, `messages`, `bytes`, `undelivered` and `moves`. The value of `moves` is a list
        with each player's number of moves.
        """
        for name, least in self._least.items():  # Actors may have rolled back to before the resumed totals.
            self._sums[name] = max(self._sums[name], least)
        seconds = self._seconds + time.perf_counter() - self._began
        return {"time": self.time, "seconds": seconds, "moves": list(self.moves.values()), **self._sums}
