"""The mailbox, which stores the messages that a player has received."""

import threading
from collections.abc import Callable, Collection, Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from operator import index
from typing import Any, final
from zlib import crc32

import numpy as np
from numpy.typing import NDArray

from ..games import Batch, Memory, Space
from ..games.messages.balanced import ClassWeights
from ..topology._support.reprs import short_repr
from ..topology._support.values.mappings import only
from .models.protocol import Array, State
from .packing.saved_rows import ByteRows, saved_rows
from .streams import keyed_stream

_MOST_EMPTY = 100
"""The maximum number of empty messages that the mailbox keeps per sender.

A message becomes empty if the row budget drops all of its rows. It is kept so that duplicates can be detected.
"""

_NOBODY = frozenset[Hashable]()


@dataclass(slots=True)
class Received:
    """A message as the mailbox stores it. It is never modified, but a frozen class would be slow to create.

    Arguments:
        sequence: the sender's sequence number.
        batch: the rows.
        arrived: the number of moves that the receiver had made when the message arrived.
        keys: a random number for each row, `[n]`. A mailbox with a row budget keeps the rows with the smallest numbers.
            The value is None if there is no budget.
        verified: whether the receiver's verifier and `Gossip.receive` have been applied to the rows.
        in_transit: the number of moves that the receiver made between the sending and the arrival.
        weights: the weight of each class if the message is class-balanced, and otherwise None.
        packed: the form in which checkpoints store the rows if they were sent as bytes, and otherwise None.
    """

    sequence: int
    batch: Batch
    arrived: int
    keys: Array | None = None
    verified: bool = False
    in_transit: int = 0
    weights: ClassWeights | None = None
    packed: ByteRows | None = None

    __repr__ = short_repr

    def parts(self) -> list[tuple[Batch, float]]:
        """Returns the rows in groups of equally weighted rows, each with its share of the message's weight."""
        return [(self.batch, 1.0)] if self.weights is None else self.weights.split(self.batch)

    def select(self, kept: NDArray[np.bool_]) -> Received:
        """Returns the message with the rows that the mask `kept`, `[n]`, selects."""
        keys = None if self.keys is None else self.keys[kept]
        weights = None if self.weights is None else self.weights.of_kept(self.batch, kept)
        return replace(self, batch=self.batch.select(kept), keys=keys, weights=weights, packed=None)

    def state(self) -> State:
        """Returns the message as plain values and arrays, for a checkpoint."""
        state: dict[str, Any] = {"sequence": self.sequence, "arrived": self.arrived}
        if self.packed is None:
            state["arrays"] = saved_rows(self.batch)
        else:
            state["packed"] = self.packed.saved()
        if self.weights is not None:
            state["weights"] = [self.weights.label, self.weights.shares.copy()]
        if self.keys is not None:
            state["keys"] = self.keys.copy()
        if self.verified:
            state["verified"] = True
        if self.in_transit:
            state["in_transit"] = self.in_transit
        return state

    @staticmethod
    def from_state(state: State, space: Space) -> Received:
        """Restores a message from its `state()`."""
        keys = None if state.get("keys") is None else np.array(state["keys"], np.float64)
        packed = ByteRows.restored(state["packed"], space) if "packed" in state else None
        batch = space.batch(state["arrays"]) if packed is None else packed.batch
        verified, in_transit = bool(state.get("verified")), index(state.get("in_transit", 0))
        weights = ClassWeights(*state["weights"]).checked(batch) if "weights" in state else None
        return Received(
            index(state["sequence"]), batch, index(state["arrived"]), keys, verified, in_transit, weights, packed
        )


@final
class Mailbox:
    """Stores the messages of a player's neighbours. What is stored does not depend on their order of arrival.

    If the memory is limited to a number of messages (a window), the messages with the highest sequence numbers are
    kept. If it is limited to a number of rows (a budget), each row gets a random key that depends only on its message,
    and the rows with the smallest keys are kept. The kept rows are then a uniform sample of all received rows.

    Arguments:
        neighbours: the accepted senders.
        memory: what is kept per sender, as a number of messages or a `Memory`.
        key: the seed of the random keys. It is a tuple with three elements: the run's seed, the player's position in
            the graph's order, and the random stream's index in `PURPOSES`.
        retains: whether the used messages of former neighbours are retained for `with_retained`. No move sees them.

    `put` may be called from a different thread than the other methods.

    The attribute `counts` holds the number of messages with each of four outcomes. A message is `accepted` if it is
    stored, a `duplicate` if its sequence number was already stored, and `outdated` if newer messages were already
    stored. It is `replaced` if a newer message evicted it before any move used it. With a verifier, `counts` also holds
    the numbers of rows that `passed` and `failed`.

    If the memory has no window, the attribute `news` holds the sequence numbers of the messages that the last move used
    for the first time.
    """

    __slots__ = (
        "_former",
        "_key",
        "_lock",
        "_read_up_to",
        "_received",
        "_retained",
        "_retains",
        "_unread",
        "counts",
        "memory",
        "news",
    )

    def __init__(
        self,
        neighbours: Iterable[Hashable],
        memory: Memory | int = Memory(window=1),  # noqa: B008  # it is frozen
        key: tuple[int, int, int] = (0, 0, 0),
        *,
        retains: bool = False,
    ) -> None:
        self._received: dict[Hashable, tuple[Received, ...]] = dict.fromkeys(neighbours, ())
        self.memory, self._key = Memory.of(memory), key
        self._read_up_to: dict[Hashable, int] = dict.fromkeys(self._received, -1)
        self._former = _NOBODY
        self._retains = retains
        self._retained: dict[Hashable, tuple[Received, ...]] = {}
        self._unread: dict[Hashable, list[int]] = {}
        self.news: Mapping[Hashable, Sequence[int]] = {}
        self._lock = threading.Lock()
        self.counts = {"accepted": 0, "duplicate": 0, "outdated": 0, "replaced": 0}

    def put(self, sender: Hashable, message: Received) -> bool:
        """Stores a message. Returns False if it is a duplicate or outdated, or if the sender is not accepted."""
        with self._lock:
            held = self._received.get(sender)
            if held is None:  # the sender left while its message was being validated
                return False
            sequence = message.sequence
            memory = self.memory
            may_be_old = self._former or (held and sequence <= held[0].sequence)
            if may_be_old and (reason := self._refusal(sender, sequence)):
                self.counts[reason] += 1
                return False
            if len(held) == memory.window:  # the window is full, so the oldest message is evicted
                if held[-1].sequence > self._read_up_to[sender]:
                    self.counts["replaced"] += 1
                held = held[:-1]
            elif memory.window is None:
                self._unread.setdefault(sender, []).append(sequence)
            self.counts["accepted"] += 1
            if memory.budget is not None:
                rng = keyed_stream(*self._key, crc32(str(sender).encode()), sequence)
                message = replace(message, keys=rng.random(len(message.batch)))
            self._received[sender] = _merged(held, [message], memory) if held or memory.budget else (message,)
            return True

    def _refusal(self, sender: Hashable, sequence: int) -> str | None:
        """Returns whether a message is `outdated` or a `duplicate`, or None if it is to be stored."""
        held = self._received[sender]
        if sender in self._former and sequence <= self._read_up_to[sender]:
            return "outdated"
        if sequence in [one.sequence for one in held]:
            return "duplicate"
        if len(held) == self.memory.window and sequence < held[-1].sequence:
            return "outdated"
        return None

    def kept(
        self, keep: Callable[[Hashable, Received], Received], *, commit: bool
    ) -> tuple[dict[Hashable, list[Received]], int]:
        """Returns the stored messages like `read`, but only with the rows that the player keeps of them.

        A message is omitted if no rows are kept.

        Arguments:
            keep: returns what is kept of a sender's message. Once its result for a message has been stored, it is not
                called for that message again.
            commit: whether a move trains on the messages, as in `read`. The result of the verification is stored only
                if `commit` is True.

        Returns:
            A pair of the messages by sender, and the number of messages that lost all their rows in this call.
        """
        passed: dict[Hashable, list[Received]] = {}
        emptied = 0
        for sender, received in self.read(commit=commit).items():
            for message in received:
                if not message.verified:  # without the lock: a verifier may be slow, and messages keep arriving
                    whole, message = message, replace(keep(sender, message), verified=True)
                    emptied += not message.batch
                    if commit:
                        self._settle(sender, whole, message)
                if message.batch:
                    passed.setdefault(sender, []).append(message)
        return passed, emptied

    def _settle(self, sender: Hashable, old: Received, new: Received) -> None:
        """Records the result of verifying the message `old`. The message `new` holds only the rows that passed.

        The numbers of passed and failed rows are added to `counts`. If `old` is still stored, `new` replaces it.
        """
        with self._lock:
            self.count("passed", len(new.batch))
            self.count("failed", max(len(old.batch) - len(new.batch), 0))
            held = self._received.get(sender, ())
            self._received[sender] = tuple(new if other is old else other for other in held)

    def read(self, *, commit: bool = False) -> dict[Hashable, tuple[Received, ...]]:
        """Returns the stored messages by sender, newest first.

        The senders are in the order of the neighbours. A sender is omitted if it has no stored messages.

        Arguments:
            commit: whether the player is going to train on the returned messages. If False, the call changes nothing.
                If True, the messages are marked as used. Only unused messages are counted in `counts["replaced"]` when
                newer ones evict them.
        """
        with self._lock:
            held = self._received.copy()
            if self.memory.budget is not None:
                held = {sender: tuple(one for one in received if one.batch) for sender, received in held.items()}
            if not all(held.values()):
                held = {sender: received for sender, received in held.items() if received}
            if commit:
                read_up_to = self._read_up_to
                for sender, received in held.items():
                    read_up_to[sender] = received[0].sequence
                if self.news or self._unread:
                    self.news = self._unread
                    self._unread = {}
                if self._former:
                    for sender in self._former & held.keys():
                        self._retain(sender, held[sender])
                        self._received[sender] = ()
            return held

    def with_retained(self) -> Mailbox:
        """Returns a new mailbox with the stored and the retained messages, within the memory of each sender.

        It holds what this mailbox would hold if the former neighbours had remained neighbours, and had stopped sending.
        """
        with self._lock:
            whole = Mailbox(self._received, self.memory, self._key)
            for sender, held in self._received.items():
                whole._received[sender] = _merged(self._retained.get(sender, ()), held, self.memory)
        return whole

    def _retain(self, sender: Hashable, messages: Sequence[Received]) -> None:
        if self._retains and messages:
            self._retained[sender] = _merged(self._retained.get(sender, ()), messages, self.memory)

    def unread(self) -> dict[Hashable, Received]:
        """Returns what `take_unread` would return, and changes nothing."""
        return {j: held[0] for j, held in self.read().items() if held[0].sequence > self._read_up_to[j]}

    def take_unread(self) -> dict[Hashable, Received]:
        """Returns each sender's newest message if no move has used it, and marks these messages as used."""
        before = dict(self._read_up_to)
        return {j: held[0] for j, held in self.read(commit=True).items() if held[0].sequence > before[j]}

    def count(self, name: str, amount: int = 1) -> None:
        """Increases an entry of `counts`, which starts at 0. It is recorded if `metrics.recorded` declares it."""
        self.counts[name] = self.counts.get(name, 0) + amount

    def ages(self, move: int) -> dict[Hashable, int]:
        """Returns the age of the newest stored message from each sender.

        The age of a message is the number of moves that the receiver has made since the message arrived.
        """
        return {sender: move - received[0].arrived for sender, received in list(self._received.items()) if received}

    def mean_ages(self, move: int) -> tuple[float, float]:
        """Returns the mean age of the senders' newest messages since their arrival, and since they were sent.

        An age is a number of moves of the receiver. Both results are 0 if there are no messages.
        """
        count = stored = in_transit = 0
        for held in list(self._received.values()):
            if held:
                newest = held[0]
                count += 1
                stored += move - newest.arrived
                in_transit += newest.in_transit
        return (stored / count, (stored + in_transit) / count) if count else (0.0, 0.0)

    def resize(self, neighbours: Iterable[Hashable], former: Collection[Hashable] = ()) -> None:
        """Sets the accepted senders. If a sender is still accepted, its messages are kept.

        Arguments:
            neighbours: the current neighbours. Their messages are kept up to the limit that `memory` sets.
            former: former neighbours. Their messages are kept only until the player has trained on them once.
        """
        with self._lock:
            self._former = frozenset(former) or _NOBODY
            held, used = self._received, self._read_up_to
            self._received = {sender: held.get(sender, ()) for sender in (*neighbours, *former)}
            self._read_up_to = {sender: used.get(sender, -1) for sender in self._received}
            self._retained = only(self._retained, self._received)
            for sender in former:
                if messages := held.get(sender):
                    self._retain(sender, [one for one in messages if one.sequence <= used[sender]])
                    self._received[sender] = tuple(one for one in messages if one.sequence > used[sender])

    def state(self) -> State:
        """Returns the state for a checkpoint. Senders are identified by their position, not by name."""
        with self._lock:
            state: dict[str, Any] = {
                "counts": dict(self.counts),
                "read_up_to": list(self._read_up_to.values()),
                **({"came": [self._unread.get(sender, []) for sender in self._received]} if self._unread else {}),
                "received": [[message.state() for message in received] for received in self._received.values()],
            }
            if self._retained:
                state["retained"] = [[one.state() for one in self._retained.get(j, ())] for j in self._received]
            return state

    def load(self, state: State, spaces: Iterable[Space]) -> None:
        """Restores the mailbox from a result of `state()`.

        `spaces` lists the variables of each sender's messages, in the order of the senders.
        """
        with self._lock:
            self.counts = {name: index(count) for name, count in ({**self.counts, **state["counts"]}).items()}
            self._read_up_to = dict(zip(self._received, map(index, state["read_up_to"]), strict=True))
            self._unread, self._retained = {}, {}
            nothing: list[Any] = [[]] * len(self._received)
            columns = state["received"], state.get("retained", nothing), state.get("came") or nothing, spaces
            for sender, held, kept, came, space in zip(list(self._received), *columns, strict=True):
                self._received[sender] = tuple(Received.from_state(one, space) for one in held)
                self._retain(sender, [Received.from_state(one, space) for one in kept])
                if len(came):
                    self._unread[sender] = list(map(index, came))


def _merged(retained: Sequence[Received], held: Sequence[Received], memory: Memory) -> tuple[Received, ...]:
    """Returns what `memory` keeps of two groups of messages from one sender, newest first."""
    by_sequence = {one.sequence: one for one in (*retained, *held)}
    newest = sorted(by_sequence, reverse=True)[: memory.window]
    messages = tuple(by_sequence[sequence] for sequence in newest)
    if messages and memory.budget is not None:
        return _thinned(messages, memory.budget)
    return messages


def _thinned(held: tuple[Received, ...], budget: int) -> tuple[Received, ...]:
    """Reduces the stored messages of one sender to the `budget` rows with the smallest random keys.

    A message may lose all its rows. The newest such messages are kept as empty messages, so that duplicates can still
    be detected by their sequence numbers.
    """
    keys = np.concatenate([one.keys for one in held if one.keys is not None])
    if len(keys) <= budget:
        return held
    limit = np.partition(keys, budget - 1)[budget - 1]
    kept = [(one, one.keys <= limit) for one in held if one.keys is not None]
    empty = [one.sequence for one, rows in kept if not rows.any()][:_MOST_EMPTY]
    return tuple(one if rows.all() else one.select(rows) for one, rows in kept if rows.any() or one.sequence in empty)
