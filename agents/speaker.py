"""The sending side of a player: content, recipients and timing of its messages."""

from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import dataclass
from operator import index
from typing import Any, TypeAlias, final

import numpy as np

from ..games import Batch, PlayerSpec, Space, SpaceError
from ..games.adversaries import Occasion, Speech
from ..games.player_spec import ORDERS
from ..topology import named
from .messages import Mailbox, Message
from .models.protocol import ModelError

Rows: TypeAlias = Callable[[int], Batch]


@dataclass(frozen=True, eq=False, slots=True)
class Move:
    """What a move leaves for others.

    Arguments:
        number: the player's number of moves.
        messages: listener → message; none while the model knows nothing.
        requests: neighbours that are asked to answer.
        more: further messages of a player that floods its listeners, each as (listener, message).
    """

    number: int
    messages: Mapping[Hashable, Message]
    requests: tuple[Hashable, ...] = ()
    more: tuple[tuple[Hashable, Message], ...] = ()


@final
class Speaker:
    """Makes a player's messages out of what its model generates, or out of what its attack makes of that.

    Arguments:
        name: what messages call the player.
        space: of its model.
        spec: its gossip, the rows of a message, and its attack.
        mailbox: what it has heard, which an attack may use.
        streams: the player's random streams by purpose; those of `gossip` and `conduct` are drawn from here.

    Attributes:
        sequence: number of the next publication. Numbers of those that a model failed to generate may be left out.
        said: the last publication, its number and rows; None before the first.
    """

    def __init__(
        self,
        name: Hashable,
        space: Space,
        spec: PlayerSpec,
        mailbox: Mailbox,
        streams: Mapping[str, np.random.Generator],
    ) -> None:
        self._name, self._space, self._mailbox, self._streams = name, space, mailbox, streams
        self._samples, self._gossip, self._attack = spec.samples, spec.gossip, spec.conduct
        self._order = named("gossip order", spec.gossip.order, ORDERS)
        self._listeners: Mapping[Hashable, Space] = {}
        self._turns = {"listeners": 0, "neighbours": 0}
        self._first: Batch | None = None
        self.sequence = 0
        self.said: tuple[int, Batch] | None = None

    def connect(self, listeners: Mapping[Hashable, Space]) -> None:
        """Sets the listeners.

        Arguments:
            listeners: players that listen → variables that travel to them.

        Raises:
            SpaceError: a listener is to be sent a variable that the model lacks, or that may not be published.
        """
        published = self._space.publishable()
        for listener, asked in listeners.items():
            kept_back = [n for n in asked.names if published is None or n not in published]
            if kept_back:
                raise SpaceError(
                    f"player {self._name} is to send {', '.join(kept_back)} to player {listener}, but does not publish "
                    "it; change `publish` or the edge"
                )
        self._listeners = dict(listeners)

    def publish(self, number: int, neighbours: Sequence[Hashable], rows: Rows | None) -> Move:
        """What a move leaves for others.

        Arguments:
            number: the player's number of moves.
            neighbours: the players that it may ask, in order.
            rows: makes n rows by the model; None while that knows nothing.
        """
        gossip = self._gossip
        due = number == 0 if gossip.every is None else number % gossip.every == 0
        if not due:
            return Move(number, {})
        requests = self._chosen("neighbours", neighbours) if gossip.pulls else ()
        told = tuple[Hashable, ...]()
        if rows is not None and gossip.pushes and self._listeners:
            told = self._chosen("listeners", list(self._listeners))
        if rows is None or not (told or gossip.echo):
            return Move(number, {}, requests)
        messages: dict[Hashable, Message] = {}
        more: list[tuple[Hashable, Message]] = []
        groups: list[tuple[Hashable, ...]] = [(listener,) for listener in told] if gossip.fresh else [told] * bool(told)
        if gossip.echo and (gossip.fresh or not told):
            groups.append(())  # rows for the echo alone
        for group in groups:  # each hears the same rows
            for repeated, addressed in enumerate(self._say(group, number, rows)):
                if repeated:
                    more += addressed.items()
                else:
                    messages |= addressed
        return Move(number, messages, requests, tuple(more))

    def answer(self, listener: Hashable, number: int, rows: Rows) -> Message | None:
        """A fresh message for a listener that asks; None for a stranger, and where an attack is to say nothing."""
        said = self._say((listener,), number, rows) if listener in self._listeners else []
        return said[0][listener] if said else None

    def state(self) -> dict[str, Any]:
        """What the next message depends on besides the streams; `first` only if an attack may come back to it."""
        return {
            **({} if self._first is None else {"first": {n: a.copy() for n, a in self._first.arrays.items()}}),
            "sequence": self.sequence,
            "turns": dict(self._turns),
        }

    def load(self, state: Mapping[str, Any]) -> None:
        """Restores `state()`; other keys than those of that are left alone."""
        self.sequence = index(state["sequence"])
        self._turns = {side: index(state["turns"][side]) for side in self._turns}
        self._first = self._space.batch(state["first"]) if "first" in state else None

    def _say(self, listeners: Sequence[Hashable], number: int, rows: Rows) -> list[dict[Hashable, Message]]:
        """The same rows for all these listeners, listener → message, as many times as they are said.

        Once by an honest player; an attack may say them several times under rising numbers, or not at all.
        """
        speech = self._speech(number, rows)
        if speech is None:
            return []
        self.sequence += speech.messages
        self.said = speech.sequence + speech.messages - 1, speech.batch
        return [self._addressed(speech.batch, listeners, speech.sequence + k) for k in range(speech.messages)]

    def _speech(self, number: int, rows: Rows) -> Speech | None:
        """What the model generates, or what the player's attack makes of it; None for nothing."""
        if self._attack is None:
            return Speech(rows(self._samples), self.sequence)
        heard = [received[0].batch for received in self._mailbox.read().values()]
        rng = self._streams["conduct"]
        occasion = Occasion(rows, self._samples, self._space, number, self.sequence, heard, self._first, rng)
        try:
            speech = self._attack(occasion)
            if speech is not None and speech.batch.space != self._space:
                raise ValueError(f"rows over {speech.batch.space.names}, expected over {self._space.names}")
        except ModelError:
            raise
        except Exception as error:
            raise ModelError.of(self._name, number, "conduct", error) from error
        if speech is not None and self._first is None:
            self._first = speech.batch.made()  # it is part of the speaker's state from now on
        return speech

    def _addressed(self, said: Batch, listeners: Sequence[Hashable], sequence: int) -> dict[Hashable, Message]:
        """A message for each listener; one object for listeners of the same variables."""
        by_space: dict[int, Message] = {}
        found = {}
        for listener in listeners:
            space = self._listeners[listener]
            if id(space) not in by_space:
                by_space[id(space)] = Message.of(said.restrict(space), sender=self._name, sequence=sequence)
            found[listener] = by_space[id(space)]
        return found

    def _chosen(self, side: str, others: Sequence[Hashable]) -> tuple[Hashable, ...]:
        """All of `others`, or as many as the fan-out says, in the gossip's order."""
        count = self._gossip.fan_out
        if count is None or count >= len(others):
            return tuple(others)
        positions = self._order(len(others), count, self._turns[side], self._streams["gossip"])
        self._turns[side] = (self._turns[side] + count) % len(others)
        return tuple(others[k] for k in positions)
