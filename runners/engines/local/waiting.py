"""The synchronisation rules by which players wait for each other in a discrete-event simulation.

Under each rule a move reads its mailbox when it begins. Messages that arrive in the meantime are held until the next
move begins. Failures are detected perfectly. In rounds, no player waits for an offline player or sends to it. A
receiver waits for a lost message only until the time at which the message would have arrived.
"""

import math
from collections import Counter
from collections.abc import Hashable, Iterable, Mapping, Sequence
from typing import Any, Literal, final, get_args

from .event_queue import BEGIN, EventQueue
from .transfers import RestorePayload, Transfer

Mode = Literal["asynchronous", "synchronous", "neighbours"]
"""The rule for waiting before the next move: no waiting, a global barrier, or a barrier among neighbours."""


def require_mode(mode: str, deadline: float | None, *, changing: bool) -> None:
    """Raises ValueError if the mode is unknown, or is incompatible with the deadline or with a changing graph."""
    from ..usage import Setup, Usage  # It imports SciPy, which loading an experiment does not need.

    if mode not in get_args(Mode):
        raise ValueError(f"mode is {mode!r}, expected asynchronous, synchronous or neighbours")
    if deadline is not None and not 0 < deadline < math.inf:
        raise ValueError(f"deadline is {deadline}, expected a finite time above 0")
    used = {"play.deadline": deadline is not None, "changes.kind": changing}
    Usage(Setup("virtual", mode), settings={name: () for name in used if used[name]}).check()


class Waiting:
    """The base class of the rules that decide when a player may begin its next move.

    This class implements asynchronous play, in which a move reads its mailbox when it begins. Subclasses also make
    players wait for rounds.

    Arguments:
        queue: the event queue. A `BEGIN` event is scheduled in it whenever a player may be able to begin a move.
        order: a mapping from each player to its index.
        deadline: the longest time from the start of one round to the start of the next, or None.

    Attributes:
        computing: the players that are in the middle of a move.
        completed: the number of rounds that are over.
        round_of: a mapping from each player to the last round that it began. The player's outgoing messages belong to
            that round.
    """

    has_rounds = False
    """Whether the progress of the run is counted in rounds."""

    def __init__(self, queue: EventQueue, order: Mapping[Hashable, int], deadline: float | None = None) -> None:
        self._queue = queue
        self._order = order
        self._deadline = deadline
        self.computing = set[Hashable]()
        self._ready = set[Hashable]()
        self.completed = 0
        self.round_of = dict.fromkeys(order, 0)
        self._held: dict[Hashable, list[Transfer]] = {player: [] for player in order}

    @property
    def needs_every_message(self) -> bool:
        """Whether every queued message must be delivered, instead of being replaced by a newer message.

        This is the case in rounds without a deadline, where a receiver waits for each message.
        """
        return self.has_rounds and self._deadline is None

    @property
    def mean_rounds(self) -> float:
        """The mean number of rounds in which the online players have made their moves."""
        online = self._ready | self.computing
        return (sum(self.round_of[player] for player in online) - len(self.computing)) / max(len(online), 1)

    def open(self) -> None:
        """Starts the run, after all present players have joined."""

    def join(self, player: Hashable) -> None:
        """Records that a player has come online."""
        self._ready.add(player)
        self._wake(player)

    def leave(self, player: Hashable) -> None:
        """Records that a player has gone offline, which cancels its move."""
        self._ready.discard(player)
        self.computing.discard(player)

    def finish(self, player: Hashable) -> None:
        """Records the end of a player's move."""
        self.computing.remove(player)
        self._ready.add(player)
        self._wake(player)

    def expect(self, player: Hashable, round_: int) -> None:
        """Records that a player has to wait for a transfer of the given round."""

    def settle(self, player: Hashable, round_: int) -> None:
        """Records that a transfer announced by `expect` has arrived, or never will."""

    def hold(self, transfer: Transfer) -> None:
        """Keeps a message until its receiver begins a move that may use it."""
        self._held[transfer.receiver].append(transfer)

    def begin(self, woken: Iterable[Hashable]) -> tuple[list[Hashable], list[Transfer]]:
        """Decides which players begin a move now. `woken` holds the players whose `BEGIN` events are due.

        It returns the players that begin a move, and the messages that were held back for these moves.
        """
        players = sorted(self._admit(set(woken)), key=self._order.__getitem__)
        self._ready.difference_update(players)
        self.computing.update(players)
        return players, [transfer for player in players for transfer in self._release(player)]

    def _admit(self, woken: set[Hashable]) -> Iterable[Hashable]:
        """Returns the players that begin a move now, and sets their rounds."""
        return woken & self._ready

    def _release(self, player: Hashable) -> list[Transfer]:
        held, self._held[player] = self._held[player], []
        return held

    def _wake(self, *players: Hashable, at: float | None = None) -> None:
        """Schedules a `BEGIN` event, at which the given players are checked for whether they may begin a move.

        The event is scheduled for the time `at`, or by default for the current time. If no players are given, the event
        holds None in place of a player.
        """
        self._queue.at(self._queue.time if at is None else at, BEGIN).extend(players or [None])

    def state(self) -> dict[str, Any]:
        """Returns the state of the synchronisation rule for a checkpoint. Players are identified by index."""
        order = self._order
        return {
            "computing": sorted(map(order.__getitem__, self.computing)),
            "ready": sorted(map(order.__getitem__, self._ready)),
            "completed": self.completed,
            "round_of": list(self.round_of.values()),
            "held": [list(transfer.state(order)) for held in self._held.values() for transfer in held],
        }

    def load(self, state: Mapping[str, Any], names: Sequence[Hashable], payload: RestorePayload) -> None:
        """Restores the waiting players and the held messages from the result of `state()`."""
        self.computing, self._ready = ({names[k] for k in state[key]} for key in ("computing", "ready"))
        self.completed = state["completed"]
        self.round_of = dict(zip(names, state["round_of"], strict=True))
        self._held = {player: [] for player in names}
        for content, fields in state["held"]:
            self.hold(Transfer.from_state(names, content, fields, payload))


@final
class GlobalBarrier(Waiting):
    """A barrier at which all players begin each round together.

    A round ends when all its moves have ended and its messages have arrived, or at the deadline. A player that misses
    the deadline finishes its move, and takes part in the first round that begins after that. Late messages are used
    once they have arrived. If no player takes part in a round, the round lasts until the deadline, or for one mean
    compute time if there is no deadline.

    With a server, each round is followed by a phase in which the server sends the global model; see `begin_serving`.
    No player takes part in a round while the server is offline.

    Arguments:
        server: the name of the server, or None.

    Attributes:
        round: the number of the current round. Round 0 is the first publication.
        awaited: the value of `Transfer.round` of the transfers that the barrier waits for. It is `round`, or a negative
            number while the server sends.
    """

    has_rounds = True

    def __init__(
        self, queue: EventQueue, order: Mapping[Hashable, int], deadline: float | None = None, server: str | None = None
    ) -> None:
        super().__init__(queue, order, deadline)
        self.round = 0
        self.awaited = 0
        self._server = server
        self._pending = 0  # The moves and transfers of this round that have not ended.
        self._ends: float | None = None

    def open(self) -> None:
        """Starts round 0, and schedules its deadline if there is one."""
        self._end_after(self._deadline)
        self._wake()

    def join(self, player: Hashable) -> None:
        """Records that a player has come online. The player waits for the next round."""
        self.round_of[player] = self.round
        super().join(player)

    def leave(self, player: Hashable) -> None:
        """Records that a player has gone offline. Its move is cancelled, and the round no longer waits for the move."""
        if player in self.computing:
            self.settle(player, self.round_of[player])
            self._wake()
        super().leave(player)

    def finish(self, player: Hashable) -> None:
        """Records the end of a player's move, so that the round no longer waits for that move."""
        self.settle(player, self.round_of[player])
        super().finish(player)

    def expect(self, player: Hashable, round_: int) -> None:
        """Records that the current round has to wait for a transfer, if the transfer belongs to that round."""
        self._pending += round_ == self.awaited

    def settle(self, player: Hashable, round_: int) -> None:
        """Records the end of a transfer or a move that the round was waiting for.

        If the round waits for nothing else, the next round may begin.
        """
        self._pending -= round_ == self.awaited
        if not self._pending:
            self._wake()

    def begin_serving(self) -> list[Transfer] | None:
        """Begins the phase in which the server sends, if the round has ended and has been observed.

        Returns the uploads that were held back for the server, or None if the phase does not begin now. The phase ends
        when the server's messages have arrived, or after a deadline of its own.
        """
        if self._server is None or self.awaited < 0 or self._waits() or self.completed < self.round:
            return None
        self.awaited = -1 - self.round
        self._pending = 0
        self._end_after(self._deadline)
        return self._release(self._server)

    def _waits(self) -> bool:
        return bool(self._pending) and (self._ends is None or self._queue.time < self._ends)

    def _admit(self, woken: set[Hashable]) -> Iterable[Hashable]:
        if self._waits():
            return ()
        if self.completed < self.round:  # The run is observed between two rounds.
            self.completed = self.round
            self._wake()
            return ()
        self.round = self.awaited = self.round + 1
        can_meet = self._server is None or (self._server in self._ready and len(self._ready) > 1)
        admitted = self._ready if can_meet else set()
        self.round_of |= dict.fromkeys(admitted, self.round)
        # A round without players keeps one pending item, so that only its time limit ends it.
        self._pending = len(admitted) or 1
        self._end_after(self._deadline if admitted else self._deadline or 1.0)
        return admitted

    def _end_after(self, duration: float | None) -> None:
        self._ends = None if duration is None else self._queue.time + duration
        if self._ends is not None:
            self._wake(at=self._ends)

    def state(self) -> dict[str, Any]:
        """Returns the state of the barrier for a checkpoint. Players are identified by index."""
        serving = {"awaited": self.awaited} if self.awaited < 0 else {}
        return {**super().state(), "round": self.round, "pending": self._pending, "ends": self._ends, **serving}

    def load(self, state: Mapping[str, Any], names: Sequence[Hashable], payload: RestorePayload) -> None:
        """Restores the barrier from the result of `state()`."""
        super().load(state, names, payload)
        self.round = state["round"]
        self._pending = state["pending"]
        self._ends = state["ends"]
        self.awaited = state.get("awaited", self.round)


@final
class NeighbourBarrier(Waiting):
    """A barrier at which each player waits only for its neighbours.

    A player begins round k + 1 when it has finished round k and has received its neighbours' messages of round k.

    The progress of the run is the mean number of rounds that the online players have finished. While no player is
    online, one round passes in each mean compute time.

    Three rules keep the players' round numbers close together. First, a player that comes online skips to the round of
    its most advanced peer. Second, if there is a deadline, a player also skips ahead when it is more than one round
    behind a neighbour. Third, no sender gets more than N rounds ahead of a receiver, where N is the number of players.
    The third rule bounds the memory use, and has no effect in a strongly connected graph.

    Arguments:
        edges: the pairs of sender and receiver.

    Source: Marfoq et al., *Throughput-optimal topology design for cross-silo federated learning*, 2020.
    """

    has_rounds = True

    def __init__(
        self,
        queue: EventQueue,
        order: Mapping[Hashable, int],
        deadline: float | None,
        edges: Iterable[tuple[Hashable, Hashable]],
    ) -> None:
        super().__init__(queue, order, deadline)
        self._senders: dict[Hashable, list[Hashable]] = {player: [] for player in order}
        self._listeners: dict[Hashable, list[Hashable]] = {player: [] for player in order}
        for sender, receiver in edges:
            self._senders[receiver].append(sender)
            self._listeners[sender].append(receiver)
        self._done: dict[Hashable, int] = {}  # The last round that each online player has finished.
        self._total = 0  # The sum of `_done`.
        self._pending = {player: Counter[int]() for player in order}  # The transfers on their way, by round.
        # The time at which each player stops waiting. The key None holds the end of a round in which no player is
        # online.
        self._ends: dict[Hashable, float] = {}

    def open(self) -> None:
        """Starts counting the completed rounds, after all present players have joined."""
        self._count_rounds()

    def join(self, player: Hashable) -> None:
        """Records that a player has come online. The player skips to the round of its most advanced online peer."""
        peers = [self._done[peer] for peer in (*self._senders[player], *self._listeners[player]) if peer in self._done]
        self.round_of[player] = self._done[player] = max(self.round_of[player], max(peers, default=self.completed))
        self._total += self._done[player]
        self._start_deadline(player)
        super().join(player)

    def leave(self, player: Hashable) -> None:
        """Records that a player has gone offline, which cancels its move.

        The cancelled move counts as a finished round, so that the run ends even if no move is ever completed.
        """
        super().leave(player)
        if player in self._done:
            self._set_done(player)
            self._total -= self._done.pop(player)
            self._count_rounds()

    def finish(self, player: Hashable) -> None:
        """Records the end of a player's move, which completes the player's current round."""
        super().finish(player)
        self._set_done(player)

    def expect(self, player: Hashable, round_: int) -> None:
        """Records that a player has to wait for one more transfer of the given round."""
        self._pending[player][round_] += 1

    def settle(self, player: Hashable, round_: int) -> None:
        """Records that a transfer announced by `expect` has arrived, or never will.

        If the player waits for no other transfer of that round, the barrier checks whether the player may begin its
        next move.
        """
        pending = self._pending[player]
        pending[round_] -= 1
        if not pending[round_]:
            del pending[round_]
            self._wake(player)

    def _set_done(self, player: Hashable) -> None:
        self._total += self.round_of[player] - self._done[player]
        self._done[player] = self.round_of[player]
        self._count_rounds()
        self._wake(*self._listeners[player], *self._senders[player])

    def _count_rounds(self) -> None:
        if self._done:
            self.completed = max(self.completed, self._total // len(self._done))
        else:
            self._ends[None] = self._queue.time + 1.0
            self._wake(at=self._ends[None])

    def _start_deadline(self, player: Hashable) -> None:
        if self._deadline is not None:
            self._ends[player] = self._queue.time + self._deadline
            self._wake(player, at=self._ends[player])

    def _admit(self, woken: set[Hashable]) -> Iterable[Hashable]:
        if not self._done and self._queue.time >= self._ends[None]:
            self.completed += 1
            self._count_rounds()
        players = sorted(filter(self._may_begin, woken & self._ready), key=self._order.__getitem__)
        for player in players:
            ahead = () if self._deadline is None else [self._done.get(peer, 0) for peer in self._senders[player]]
            self.round_of[player] = max([self._done[player] + 1, *ahead])
            self._start_deadline(player)
        return players

    def _may_begin(self, player: Hashable) -> bool:
        if self._queue.time >= self._ends.get(player, math.inf):
            return True
        done = self._done
        last = self._done[player]
        return (
            all(round_ > last for round_ in self._pending[player])
            and all(done.get(peer, last) >= last for peer in self._senders[player])
            and all(done.get(peer, last) >= last - len(self._order) for peer in self._listeners[player])
        )

    def _release(self, player: Hashable) -> list[Transfer]:
        held = self._held[player]
        begins = self.round_of[player]
        self._held[player] = [transfer for transfer in held if transfer.round >= begins]
        return [transfer for transfer in held if transfer.round < begins]

    def state(self) -> dict[str, Any]:
        """Returns the state of the barrier for a checkpoint. Players are identified by index."""
        return {
            **super().state(),
            "done": [self._done.get(player) for player in self._order],
            "pending": [sorted(map(list, pending.items())) for pending in self._pending.values()],
            "ends": [self._ends.get(player) for player in (*self._order, None)],
        }

    def load(self, state: Mapping[str, Any], names: Sequence[Hashable], payload: RestorePayload) -> None:
        """Restores the barrier from the result of `state()`."""
        super().load(state, names, payload)
        self._done = {player: k for player, k in zip(names, state["done"], strict=True) if k is not None}
        self._total = sum(self._done.values())
        self._pending = {p: Counter(dict(pairs)) for p, pairs in zip(names, state["pending"], strict=True)}
        self._ends = {p: at for p, at in zip((*names, None), state["ends"], strict=True) if at is not None}
