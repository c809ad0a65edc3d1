"""The mailbox, which stores the messages that a player has received."""

import threading
from collections.abc import Callable, Collection, Hashable, Iterable, Mapping, Sequence
from operator import index
from typing import Any, NamedTuple, final
from zlib import crc32

import numpy as np
from numpy.typing import NDArray

from ..games import Batch, Memory, Space
from ..topology.old_names import compatible
from .streams import keyed_stream

_MOST_EMPTY = 100
"""Messages of a sender that are known by number, so that copies of them are recognised, though no row is left."""


class Received(NamedTuple):
    """A message as the mailbox holds it.

    Arguments:
        sequence: the sender's number of the publication.
        batch: its rows.
        arrived: the receiver's own number of moves when it arrived.
        keys: a random number for each row, `[n]`, by which a memory with a budget chooses; None without one.
        verified: whether the receiver's verifier has seen the rows.
    """

    sequence: int
    batch: Batch
    arrived: int
    keys: NDArray[np.float64] | None = None
    verified: bool = False

    def select(self, kept: NDArray[np.bool_]) -> "Received":
        """The same message with some of its rows, `[n]`."""
        return self._replace(batch=self.batch.select(kept), keys=None if self.keys is None else self.keys[kept])

    def state(self) -> dict[str, Any]:
        """Plain values and arrays, for a checkpoint."""
        return {
            "sequence": self.sequence,
            "arrived": self.arrived,
            "arrays": {n: a.copy() for n, a in self.batch.arrays.items()},
            **({} if self.keys is None else {"keys": self.keys.copy()}),
            **({"verified": True} if self.verified else {}),
        }

    @staticmethod
    def from_state(state: Mapping[str, Any], space: Space) -> "Received":
        """Restores `state()`."""
        keys = None if state.get("keys") is None else np.array(state["keys"], np.float64)
        batch = space.batch(state["arrays"])
        return Received(index(state["sequence"]), batch, index(state["arrived"]), keys, bool(state.get("verified")))


@compatible
@final
class Mailbox:
    """Holds what a player keeps of its neighbours' messages, which is the same whatever their order of arrival.

    Of a window, the messages with the highest sequence numbers are held. Of a budget, each row has a random number that
    depends on its message alone, and the rows with the smallest ones are held: an even sample of everything heard.

    Arguments:
        neighbours: the accepted senders.
        memory: what is held of each; a number of messages, or a `Memory`.
        key: of the random numbers: seed of the run, position of the player in the graph's order, and their purpose.

    `put` may be called by another thread than the other methods. `counts` tells what became of messages:
    `accepted`, `duplicate` (its number was there already), `outdated` (a newer one was there already), `replaced`
    (pushed out by a newer one before any move used it). With a verifier it also tells how many rows `passed` and
    `failed`. Without a window, `news` has the numbers of the messages that the last move was the first to learn from.
    """

    def __init__(
        self,
        neighbours: Iterable[Hashable],
        memory: Memory | int = Memory(window=1),  # noqa: B008  # it is frozen
        key: tuple[int, int, int] = (0, 0, 0),
    ) -> None:
        self._received: dict[Hashable, tuple[Received, ...]] = dict.fromkeys(neighbours, ())
        self.memory, self._key = Memory.of(memory), key
        self._read_up_to: dict[Hashable, int] = dict.fromkeys(self._received, -1)
        self._former = frozenset[Hashable]()
        self._unread: dict[Hashable, list[int]] = {}
        self.news: Mapping[Hashable, Sequence[int]] = {}
        self._lock = threading.Lock()
        self.counts = {"accepted": 0, "duplicate": 0, "outdated": 0, "replaced": 0}

    def put(self, sender: Hashable, message: Received) -> bool:
        """Takes a message in; False if one as new was there already, or the sender is no neighbour (any more)."""
        with self._lock:
            held = self._received.get(sender)
            if held is None:  # it has left while its message was being checked
                return False
            if self._former and sender in self._former and message.sequence <= self._read_up_to[sender]:
                self.counts["outdated"] += 1
                return False
            if held and message.sequence <= held[0].sequence and message.sequence in [one.sequence for one in held]:
                self.counts["duplicate"] += 1
                return False
            if self.memory.window is None:
                self._unread.setdefault(sender, []).append(message.sequence)
            elif len(held) == self.memory.window:  # full: the oldest message makes room
                oldest = held[-1].sequence
                if message.sequence < oldest:
                    self.counts["outdated"] += 1
                    return False
                self.counts["replaced"] += oldest > self._read_up_to[sender]
                held = held[:-1]
            self.counts["accepted"] += 1
            if self.memory.budget is not None:
                rng = keyed_stream(*self._key, crc32(str(sender).encode()), message.sequence)
                message = message._replace(keys=rng.random(len(message.batch)))
            held = tuple(sorted((message, *held), key=lambda one: -one.sequence)) if held else (message,)
            self._received[sender] = held if self.memory.budget is None else _thinned(held, self.memory.budget)
            return True

    def verified(
        self, passes: Callable[[Batch], NDArray[np.bool_]], *, commit: bool
    ) -> tuple[dict[Hashable, list[Received]], int]:
        """As `read`, less the rows that do not pass, and without messages of which no row is left.

        Arguments:
            passes: rows → which of them pass, `[n]`. Each message is verified once, unless it is forgotten.
            commit: as that of `read`; only then is it remembered what passed.

        Returns:
            The messages, and how many have just lost all of their rows.
        """
        passed: dict[Hashable, list[Received]] = {}
        emptied = 0
        for sender, received in self.read(commit=commit).items():
            for message in received:
                if not message.verified:  # without the lock: a verifier may be slow, and messages keep arriving
                    whole, message = message, message.select(passes(message.batch))._replace(verified=True)
                    emptied += not message.batch
                    if commit:
                        self._settle(sender, whole, message)
                if message.batch:
                    passed.setdefault(sender, []).append(message)
        return passed, emptied

    def _settle(self, sender: Hashable, old: Received, new: Received) -> None:
        """Holds a verified message in place of what came, if that is still there."""
        with self._lock:
            for name, count in (("passed", len(new.batch)), ("failed", len(old.batch) - len(new.batch))):
                self.counts[name] = self.counts.get(name, 0) + count
            held = self._received.get(sender, ())
            self._received[sender] = tuple(new if other is old else other for other in held)

    def read(self, *, commit: bool = False) -> dict[Hashable, tuple[Received, ...]]:
        """The messages held of those heard, newest first, in the order of neighbours.

        Arguments:
            commit: whether a move learns from them, so that they do not count as `replaced` later. Otherwise the call
                changes nothing.
        """
        with self._lock:
            held = {sender: received for sender, received in self._received.items() if received}
            if self.memory.budget is not None:
                rows = {sender: tuple(one for one in received if one.batch) for sender, received in held.items()}
                held = {sender: received for sender, received in rows.items() if received}
            if commit:
                self.news, self._unread = self._unread, {}
                self._read_up_to |= {sender: received[0].sequence for sender, received in held.items()}
                if self._former:
                    self._received |= dict.fromkeys(self._former & held.keys(), ())
            return held

    def ages(self, move: int) -> dict[Hashable, int]:
        """Returns the age of the newest message held from each sender, in moves of the receiver since it arrived."""
        return {sender: move - received[0].arrived for sender, received in list(self._received.items()) if received}

    def staleness(self, move: int) -> float:
        """Mean age of the newest messages held, in the receiver's moves; 0 if there is none."""
        ages = [move - received[0].arrived for received in list(self._received.values()) if received]
        return sum(ages) / len(ages) if ages else 0.0

    def resize(self, neighbours: Iterable[Hashable], former: Collection[Hashable] = ()) -> None:
        """Sets the accepted senders; messages of the remaining ones are kept.

        Arguments:
            neighbours: senders whose messages are held as the memory says.
            former: senders whose messages are held only until a move has used them.
        """
        with self._lock:
            self._former = frozenset(former)
            self._received = {sender: self._received.get(sender, ()) for sender in (*neighbours, *former)}
            self._read_up_to = {sender: self._read_up_to.get(sender, -1) for sender in self._received}
            for sender in former:
                used = self._read_up_to[sender]
                self._received[sender] = tuple(one for one in self._received[sender] if one.sequence > used)

    def state(self) -> dict[str, Any]:
        """Everything held, for a checkpoint; neighbours by position."""
        with self._lock:
            return {
                "counts": dict(self.counts),
                "read_up_to": list(self._read_up_to.values()),
                **({"came": [self._unread.get(sender, []) for sender in self._received]} if self._unread else {}),
                "received": [[message.state() for message in received] for received in self._received.values()],
            }

    def load(self, state: Mapping[str, Any], spaces: Iterable[Space]) -> None:
        """Restores `state()`; `spaces` are those of the neighbours' messages, in order."""
        with self._lock:
            self.counts = {name: index(count) for name, count in ({**self.counts, **state["counts"]}).items()}
            self._read_up_to = dict(zip(self._received, map(index, state["read_up_to"]), strict=True))
            came = state.get("came") or [[]] * len(self._received)
            self._unread = {s: list(map(index, new)) for s, new in zip(self._received, came, strict=True) if len(new)}
            for sender, held, space in zip(list(self._received), state["received"], spaces, strict=True):
                self._received[sender] = tuple(Received.from_state(one, space) for one in held)


def _thinned(held: tuple[Received, ...], budget: int) -> tuple[Received, ...]:
    """The `budget` rows with the smallest keys; of messages that have none left, the numbers of the newest stay."""
    keys = np.concatenate([one.keys for one in held if one.keys is not None])
    if len(keys) <= budget:
        return held
    limit = np.partition(keys, budget - 1)[budget - 1]
    kept = [(one, one.keys <= limit) for one in held if one.keys is not None]
    empty = [one.sequence for one, rows in kept if not rows.any()][:_MOST_EMPTY]
    return tuple(one if rows.all() else one.select(rows) for one, rows in kept if rows.any() or one.sequence in empty)
