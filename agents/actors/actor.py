"""The Ray actor that hosts one player or several."""

import asyncio
import gc
import os
import pickle
from collections.abc import Awaitable, Callable, Container, Hashable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, final

import numpy as np
import ray
from numpy.typing import NDArray

from ...topology import trust
from ..activity import WaitingFor, busy_players, inactive_seconds, note_activity
from ..exchange.embedder import embed_together
from ..garbage import collect_as_in_play, keep_freed_memory, space_out_collections
from ..metrics.view_table import ViewTable, objects
from ..metrics.views import mean_parameters, spending, view_player
from ..models.protocol import ModelError, State, limit_process_threads
from ..player import Player
from ..player_loops import begin_evaluation, loop_progress
from .asynchronous import AsynchronousPlay
from .checkpointing import Checkpointer, ModelFailures
from .compact import Compact
from .host import Host
from .packet_exchange import RoutedPackets
from .plan import HostPlan, Pulse, Report
from .round_loop import RoundLoop, RoundProgress
from .send_loop import SendLoop
from .side_thread import SideThread
from .simulated.play import SimulatedPlay
from .synchronous import SynchronousPlay
from .transport import Envelope, Outbox, Packet, pack


@final
class PlayerActor:
    """Runs one or more players in one process. Create it with `ray.remote(PlayerActor)`.

    Moves run in a worker thread, so that the event loop keeps receiving messages. Only very fast moves run in the event
    loop itself. In asynchronous play, sending is fire-and-forget: at most one batch is in transit to each other
    process, and a newer message replaces a queued message on the same edge.

    An actor that finds a checkpoint in its store resumes from that checkpoint. In asynchronous play, the resumed actor
    starts a new incarnation: its sequence numbers are higher than all the numbers that it used before. If an actor was
    restarted after a crash, it plays immediately, because `start` will not be called again. Any other actor waits for
    `start`, so that it does not play while the other actors are being built.

    Arguments:
        plan: the settings of the actor, or a function that fetches them. A function is needed for large plans, because
            Ray keeps no argument above 100 kB for restarting an actor.

    Raises:
        FileNotFoundError: the actor was restarted on a node that cannot access the files of the run.
    """

    def __init__(self, plan: HostPlan | Callable[[], HostPlan]) -> None:
        plan = plan() if callable(plan) else plan
        trust(*plan.trusted, at_once=False)
        self._plan = plan
        if plan.restarted() and not plan.shared():
            raise FileNotFoundError("the files of the run are not there; all nodes must share the run directory")
        self._failures = ModelFailures(plan, lambda player: self._checkpointer.restart(player))
        self._host = Host(
            plan.blueprints_by_graph,
            plan.absent,
            plan.positions,
            plan.graph_index,
            silent=self._failures.silent,
            failed=self._failures.handle,
            archive=None if plan.archive is None else plan.archive(),
        )
        if plan.settled is not None:
            plan.settled()
        self._thread = SideThread()
        self._send_loop = SendLoop(plan.find)
        self._outbox = Outbox(self._send, plan.homes.__getitem__)
        self._rounds = SynchronousPlay(plan, self._host, self._thread)
        self._round_loop = RoundLoop(plan, self._rounds, self.report)
        self._checkpointer = Checkpointer(plan, self._host, self._rounds, self._failures)
        self._gossip = AsynchronousPlay(
            plan, self._host, self._failures, self._checkpointer, self._outbox, self._thread
        )
        self._starting = asyncio.Lock()
        self._simulated: SimulatedPlay | None = None
        self._begun = plan.simulated or self._checkpointer.resume()
        note_activity()
        if self._begun and not plan.synchronous and plan.restarted():
            self._gossip.start()

    # --- starting and stopping ------------------------------------------------------------------------------------

    async def storage(self) -> tuple[str, bool, bool]:
        """Reports whether this actor can access the files of the run.

        The result has three elements: the IP address of the actor's node, whether the run's files are visible on that
        node, and whether the actor has already generated its first messages (see `begin`).
        """
        node: str = ray.util.get_node_ip_address()  # type: ignore[no-untyped-call]
        return node, self._plan.shared(), self._begun

    async def begin(self) -> bool:
        """Generates the first messages without sending them, and saves the first checkpoint.

        Returns False and does nothing if the actor has already begun, in this process or before a restart.

        Raises:
            ModelError: a model failed.
        """
        async with self._starting:
            begun = self._begun
            self._begun = True
            if not begun:
                self._rounds.held = await self._thread.run(lambda: self._host.move(first=True))
                self._failures.raise_if_ended()
                await self._thread.run(lambda: self._checkpointer.save(0))
                self._plan.tell("begun", players=len(self._host.players), process=os.getpid())
        return not begun

    async def introduce(self) -> None:
        """Delivers the players' first messages, so that each player has its neighbours' rows before it moves."""
        if self._rounds.held:
            held, self._rounds.held = self._rounds.held, []
            self._outbox.post(await self._thread.run(lambda: self._host.deliver(held)))
            await self._outbox.sent()

    async def start(self) -> None:
        """Starts asynchronous play until `stop`. Players move at the ticks of Poisson clocks, or without pauses.

        A stopped actor resumes play. The call has no effect on an actor that is already playing.
        """
        async with self._starting:  # a `stop` in progress finishes first
            self._gossip.start()

    async def halt(self) -> None:
        """Pauses play after the current move, until `start` is called. Messages in transit are still delivered."""
        await self._gossip.halt()

    async def stop(self, save: bool = False) -> None:
        """Stops play after the current move, and waits until the messages in transit have arrived.

        Arguments:
            save: whether to save a checkpoint from which the run can be resumed.
        """
        async with self._starting:
            await self._gossip.stop()
            if save:
                await self._thread.run(self._checkpointer.save)
        self._plan.tell("stopped", saved=save)

    # --- messages in asynchronous play ----------------------------------------------------------------------------

    async def _send(self, home: int, envelopes: list[Envelope]) -> bool:
        """Sends a batch of envelopes and waits for its arrival. Returns False if the other actor is unreachable."""

        def deliver(actor: Any) -> Any:
            packet = pack(envelopes, self._plan.put)
            # Ray fetches only references that are arguments themselves.
            return actor.deliver.remote(packet._replace(large=()), *packet.large)

        if not await self._send_loop.send(home, deliver, retry=False):
            return False
        for envelope in envelopes:
            self._host.count(envelope)
        return True

    async def deliver(self, packet: Packet, *large: Mapping[str, Any]) -> None:
        """Receives the messages from the players of another process, and answers their pull requests.

        Arguments:
            packet: the messages and pull requests, as created by `pack`.
            large: the large payloads, which are sent separately from the packet.
        """
        if requests := self._host.receive(packet._replace(large=large)):
            self._outbox.post(await self._thread.run(lambda: self._host.answers(requests)))

    # --- changing graphs ------------------------------------------------------------------------------------------

    async def connect(self, graph_index: int) -> None:
        """Switches the players to the graph with the given index; see `Host.connect`.

        The call has no effect if that graph is already the current graph.

        Raises:
            ModelError: a model failed.
        """
        if graph_index == self._host.graph_index:
            return
        self._send_loop.forget_handles()  # an actor that left and rejoins may run in another process
        envelopes = await self._thread.run(lambda: self._connect(graph_index))
        self._failures.raise_if_ended()
        if self._plan.synchronous:
            self._rounds.connected(envelopes)
        else:
            self._outbox.post(envelopes)

    def _connect(self, graph_index: int) -> list[Envelope]:
        """Switches the graph in the worker thread, between two moves. Returns the envelopes that remain to be sent."""
        before = set(self._host.players)
        publish = self._host.connect(graph_index)
        joined = [player for player in self._host.players if player not in before]
        left = before - self._host.players.keys()
        for player in joined:
            self._plan.tell("joined", player)
        for player in left:
            self._plan.tell("left", player)
        if self._plan.settled is not None:
            self._plan.settled()
        if self._plan.synchronous:
            return publish
        self._gossip.connected(joined, left)
        envelopes = self._host.deliver(publish)
        if any(spending(self._host.players[player]) for player in joined):
            self._checkpointer.save()  # before other processes receive the new players' messages
        else:
            self._checkpointer.attempt()
        return envelopes

    # --- play in rounds -------------------------------------------------------------------------------------------

    async def link(self, epoch: int, number: int, peers: Sequence[int], relays: Sequence[int]) -> None:
        """Sets the actors with which this actor exchanges packets; see `RoundLoop.link`."""
        self._round_loop.link(epoch, number, peers, relays)

    async def play_until(self, epoch: int, until: int, seconds: float, report: bool) -> RoundProgress:
        """Plays rounds together with the linked actors; see `RoundLoop.play_until`."""
        return await self._round_loop.play_until(epoch, until, seconds, report=report)

    @ray.method(enable_task_events=False)  # Ray's head node would otherwise record every call.
    async def receive_packets(self, epoch: int, step: int, sender: int, routed: RoutedPackets) -> None:
        """Receives packets from another actor. It never waits, so packets cannot exhaust Ray's concurrent calls."""
        self._round_loop.receive(epoch, step, sender, routed)

    async def enter(self, number: int) -> None:
        """Sets the actor's round counter to `number`, so that it can join a synchronous run that is in progress."""
        await self._rounds.go_on(number)

    async def restore(self, number: int) -> None:
        """Rolls back to the checkpoint that was saved after `number` rounds, and removes later checkpoints.

        Raises:
            CheckpointError: the checkpoint cannot be read.
        """
        self._round_loop.unlink()
        await self._rounds.go_on(number, lambda: self._checkpointer.go_back(number))
        self._begun = True

    # --- play in simulated time -----------------------------------------------------------------------------------

    async def begin_attempt(self, attempt: int) -> None:
        """Begins an attempt at a run in simulated time, with players that have not moved. An earlier attempt ends."""
        async with self._starting:
            if self._simulated is not None:
                self._simulated.close()
                await self._thread.run(self._host.rebuild)
                if self._plan.settled is not None:
                    self._plan.settled()
            self._simulated = SimulatedPlay(self._plan, self._host, self._thread, attempt)
        self._plan.tell("begun", players=len(self._host.players), process=os.getpid())

    async def simulate[T](self, attempt: int, method: Callable[..., Awaitable[T]], *arguments: Any) -> T | None:
        """Calls a method of `SimulatedPlay`. Returns None if the actor is not in this attempt, as after a restart."""
        if self._simulated is None or self._simulated.attempt != attempt:
            return None
        return await method(self._simulated, *arguments)

    # --- queries of the supervisor --------------------------------------------------------------------------------

    async def report(self) -> Report:
        """Returns a `Report` with the actor's counters and failures, and a `PlayerView` of each of its players."""
        self._gossip.raise_if_crashed()
        players = self._host.players.copy()
        table = replace(
            self._views(list(players.values())),
            name=objects(players),
            sent=np.array([self._host.sent[name] for name in players], np.int64),
            bytes=np.array([self._host.bytes[name] for name in players], np.int64),
        )
        return Report(
            process=os.getpid(),
            incarnation=self._checkpointer.incarnation,
            graph_index=self._host.graph_index,
            players=table,
            positions=np.array([self._plan.positions[name] for name in players], np.int64),
            superseded=self._outbox.superseded,
            unreachable=self._outbox.unreachable,
            failure=self._failures.ended,
            aside=dict(self._failures.aside),
            restarted=self._failures.restarted,
        )

    def _views(self, players: Sequence[Player]) -> ViewTable:
        if not self._thread.busy:
            return ViewTable.of_players(players, [False] * len(players), self._mean)
        embed_together(player.embedder for player in players)
        return ViewTable.of([view_player(player, self._mean) for player in players])

    def _mean(self, player: Player) -> NDArray[np.float64] | None:
        """Returns the mean parameters of a player's model, or None if they cannot be read at the moment.

        The parameters are also read for a player that was set aside after a failure.
        """
        # An error is ignored if the player has already failed, or if the model may be in the middle of an update.
        excused = player.name in self._failures.aside or self._thread.busy
        try:
            return mean_parameters(player)
        except ModelError as error:
            if not excused:
                self._failures.skip_or_raise(player.name, error)
            return None

    async def pulse(self) -> Pulse:
        """Returns what the actor is doing. It does not wait for a move, and may be called in any thread."""
        return Pulse(busy_players(), inactive_seconds(), loop_progress())

    async def published(self) -> Any:
        """Returns the archive of messages that the players have delivered, or None if there is no archive."""
        return await self._thread.run(self._host.published)

    async def measure[T](self, ask: Callable[..., T], *arguments: Any) -> dict[Hashable, T]:
        """Calls `ask(player, *arguments)` for each player, and returns the results by player name.

        The calls are made between two moves. A player is omitted if it was set aside after a failure. With the failure
        policy `skip`, a player is also omitted if its model fails during this call.
        """

        def ask_all() -> dict[Hashable, T]:
            answers = {}
            players = self._host.players
            loop = begin_evaluation(max((player.moves for player in players.values()), default=0), len(players))
            for name, player in players.items():
                if name not in self._failures.aside and not player.serves:
                    try:
                        with WaitingFor(partial(list, [name])):
                            answers[name] = ask(player, *arguments)
                    except ModelError as error:
                        self._failures.skip_or_raise(name, error)
                loop.finish("evaluating")
            return answers

        return await self._thread.run(ask_all)

    async def models(self, skipped: Container[Hashable] = ()) -> Compact:
        """Returns the entries `model` and `ready` of each player's state by name. They suffice to generate rows."""
        players = [(name, player) for name, player in self._host.players.items() if name not in skipped]
        return await self._thread.run(
            lambda: Compact({name: {"model": p.model.state(), "ready": p.ready} for name, p in players})
        )

    async def state(self) -> dict[Hashable, State]:
        """Returns the `Player.state` of each player by name."""
        players = list(self._host.players.items())
        return await self._thread.run(lambda: {name: player.state() for name, player in players})

    async def save(self, number: int | None = None) -> int:
        """Saves a checkpoint between two rounds or moves, and returns its number.

        Raises:
            OSError: the checkpoint could not be written.
        """
        await self._thread.run(lambda: self._checkpointer.save(number))
        return self._checkpointer.number


# --- Ray functions for a plan ----------------------------------------------------------------------------------------


def find_actor(namespace: str, run: str, index: int) -> Any:
    """Returns the handle of one of a run's actors, given the actor's index.

    Raises:
        LookupError: the actor does not exist now, or is dead and will not be restarted.
    """
    try:
        return ray.get_actor(f"{run}/{index}", namespace)
    except ValueError:
        raise LookupError(f"run {run} has no actor {index} now") from None


def fetch_plan(plan: Any) -> HostPlan:
    """Returns the plan of the calling actor, fetching the plan from Ray's object store if given a reference.

    If the actor requested no GPU, this function also hides all GPUs from the actor. Otherwise every actor would use the
    first GPU. Likewise, it limits the threads of BLAS and OpenMP to the CPUs that the actor requested.
    """
    context: Any = ray.get_runtime_context()
    cpus = context.get_assigned_resources().get("CPU", 0.0)
    limit_process_threads(max(1, int(cpus)))
    if not ray.get_gpu_ids():
        os.environ["CUDA_VISIBLE_DEVICES"] = ""
    if isinstance(plan, bytes):  # a pickled reference
        plan = pickle.loads(plan)
    fetched: HostPlan = ray.get(plan) if isinstance(plan, ray.ObjectRef) else plan
    keep_freed_memory()
    gc.freeze()  # The plan and the imported modules last as long as the process, so no collection needs to visit them.
    players = len(fetched.blueprints_by_graph[0])
    space_out_collections(players)
    collect_as_in_play(players)
    return fetched


def was_restarted() -> bool:
    """Returns whether Ray has restarted the calling actor after its process died."""
    return bool(ray.get_runtime_context().was_current_actor_reconstructed)
