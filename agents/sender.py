"""The sender, which turns the rows that a player's model generates into messages."""

from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from operator import index
from typing import Any, final

import numpy as np

from ..games import Batch, PlayerSpec, Space, SpaceError
from ..games.adversaries import AttackContext
from ..games.exchange.arrays import OpenSpace
from ..games.messages.balanced import ClassWeights
from ..games.space import with_groups
from .forecast import Forecast, SizeOf, Work
from .mailbox import Mailbox, Received
from .messages import Message
from .models.protocol import ModelError, State
from .packing.rounding import Rounding
from .packing.saved_rows import saved_rows
from .peer_choice import PeerChoice

type Generated = tuple[Batch, ClassWeights | None]
"""The rows of a message, and their weights if they are balanced."""

type Generate = Callable[[int], Generated]
"""A function that generates n rows from a player's model."""

type Audience = tuple[Sequence[Hashable], Generate]
"""A group of receivers, with the function that gives the content of their message."""


@dataclass(eq=False, slots=True)
class Move:
    """The messages and requests that a move produces.

    Arguments:
        number: the number of moves that the player has made.
        messages: the message for each receiver. The mapping is empty while the model is not ready.
        requests: the neighbours that are sent a pull request.
        more: the additional messages of a flooding attack, as pairs (receiver, message).
        revealed: if the player exchanges parameters and is audited, rows that were generated from the parameters of its
            previous move. They are pairs (observer, message), and are archived but not sent.
    """

    number: int
    messages: Mapping[Hashable, Message]
    requests: tuple[Hashable, ...] = ()
    more: tuple[tuple[Hashable, Message], ...] = ()
    revealed: tuple[tuple[Hashable, Message], ...] = ()


@final
class Speaker:
    """Creates a player's messages from the rows that its model generates, or from the output of its attack.

    Arguments:
        name: the name that identifies the player in messages.
        space: the variables of the player's model.
        spec: the player's specification, which provides the gossip policy, the message size and the attack.
        mailbox: the received messages, which an attack may use. If the player trains on its own messages (an echo),
            these messages are stored there too.
        streams: the player's random streams by purpose. This class uses the streams `gossip`, `conduct` and `rounding`.

    Attributes:
        listeners: maps each receiver to the variables that it is sent.
        peers: the choice of the receivers, and of the neighbours that are asked.
        sequence: the sequence number of the next publication. A number may be skipped if the model fails to generate.
        rounding: a function that rounds rows to the floating-point precision of the message encoding, or None if the
            encoding is lossless. For an honest player, this rounding is applied by the `generate` function that the
            player supplies. This class therefore does not have to read lazily generated rows.
    """

    def __init__(
        self,
        name: Hashable,
        space: Space,
        spec: PlayerSpec,
        mailbox: Mailbox,
        streams: Mapping[str, np.random.Generator],
    ) -> None:
        self._name = name
        self._space = space
        self._mailbox = mailbox
        self._streams = streams
        self._spec = spec
        self._gossip = spec.gossip
        self.peers = PeerChoice(name, spec.gossip, streams, mailbox.ages)
        self.listeners: Mapping[Hashable, Space] = {}
        self._may_ask: Mapping[Hashable, Space] = {}  # the listeners, and former ones
        self._common_space: Space | None = None  # the variables that all of these are sent, if they are the same
        self._first: Batch | None = None
        self.sequence = 0
        self.rounding: Callable[[Batch], Batch] | None = None
        if "rounding" in streams:
            self.rounding = Rounding(spec.gossip.encoding, streams["rounding"])

    def connect(self, listeners: Mapping[Hashable, Space], former: Mapping[Hashable, Space]) -> None:
        """Sets the players that receive this player's messages; see `Player.connect`.

        `former` has the receivers of earlier graphs. Their pull requests are still answered.
        """
        published = self._space.publishable()
        for listener, asked in listeners.items():
            kept_back = [n for n in asked.names if published is None or n not in published]
            if kept_back:
                raise SpaceError(
                    f"player {self._name} is to send {', '.join(kept_back)} to player {listener}, but does not publish "
                    "it; change `publish` or the edge"
                )
        self.listeners = dict(listeners)
        self._may_ask = {**listeners, **former}
        spaces = list(self._may_ask.values())
        is_common = bool(spaces) and all(space is spaces[0] for space in spaces)
        self._common_space = spaces[0] if is_common else None

    def publish(self, number: int, neighbours: Iterable[Hashable], generate: Generate | None) -> Move:
        """Creates the messages that the player sends in one move, and chooses the neighbours to request messages from.

        Arguments:
            number: the number of moves that the player has made.
            neighbours: the players from which this player receives messages, in order. If a player trains on its own
                messages (an echo), it is its own neighbour.
            generate: a function that generates n rows from the model, or None while the model is not ready.
        """
        gossip = self._gossip
        addressees = self.peers.addressees(number, () if generate is None else self.listeners, neighbours)
        if addressees is None:
            return Move(number, {})
        listeners, requests = addressees
        if generate is None:
            return Move(number, {}, requests)

        # All listeners of an audience receive the same rows. An empty audience generates rows for the echo only.
        if listeners and not gossip.fresh:
            return self.send(number, [(listeners, generate)], requests)
        audiences: list[Audience] = [([listener], generate) for listener in listeners]
        if gossip.echo:
            audiences.append(([], generate))
        return self.send(number, audiences, requests)

    def receivers(self, number: int) -> tuple[Hashable, ...]:
        """Chooses the players to which move `number` pushes a message."""
        return self.peers.receivers(number, self.listeners)

    def forecast(self, neighbours: Iterable[Hashable], work: Work, size_of: SizeOf) -> Forecast:
        """Returns the forecast of a player that has a message whenever its gossip policy chooses a receiver."""
        peers = self.peers.detached()
        if peers is None or self._spec.conduct is not None or self._gossip.send is not None:
            return Forecast(work)
        return Forecast(work, peers.addressees, size_of, tuple(self.listeners), tuple(neighbours), self._may_ask)

    def send(self, number: int, audiences: Iterable[Audience], requests: tuple[Hashable, ...] = ()) -> Move:
        """Creates one message for each group of receivers, from the function that comes with the group."""
        messages: dict[Hashable, Message] = {}
        more: list[tuple[Hashable, Message]] = []
        last = None
        for audience, generate in audiences:
            if (spoken := self._speak(number, generate)) is None:
                continue
            rows, weights, sequence, count = spoken
            if self._gossip.echo:
                last = Received(sequence + count - 1, rows, number, weights=weights)
            if count > 0:
                messages |= self._address(rows, weights, audience, sequence)
            if count > 1:  # an attack may repeat its rows with increasing sequence numbers
                for later in range(sequence + 1, sequence + count):
                    more += self._address(rows, weights, audience, later).items()
        if last is not None:
            self._mailbox.put(self._name, last)
        return Move(number, messages, requests, tuple(more))

    def answers(self, asker: Hashable) -> bool:
        """Returns whether a player is a current or former receiver, whose requests are answered."""
        return asker in self._may_ask

    def answer(self, listener: Hashable, number: int, generate: Generate) -> Message | None:
        """Replies to a pull request. Returns None for an unknown requester, or if there are no rows to send."""
        if not self.answers(listener) or (spoken := self._speak(number, generate)) is None:
            return None
        rows, weights, sequence, count = spoken
        return self._address(rows, weights, [listener], sequence)[listener] if count > 0 else None

    def state(self) -> dict[str, Any]:
        """Returns the sender's state for a checkpoint, without the random streams.

        If the player is an attacker, the state also has the entry `first`, with the first batch of rows that it sent.
        """
        first = {} if self._first is None else {"first": saved_rows(self._first)}
        return {**first, "sequence": self.sequence, **self.peers.state()}

    def load(self, state: State) -> None:
        """Restores the sender from a result of `state()`.

        The argument may be the whole state of the player. The number of moves is then read from its entry `moves`.
        """
        self.sequence = index(state["sequence"])
        self._first = self._space.batch(state["first"]) if "first" in state else None
        self.peers.load(state)

    def _speak(self, number: int, generate: Generate) -> tuple[Batch, ClassWeights | None, int, int] | None:
        """Generates the next rows to send, or returns None if an attack or `Gossip.send` sends nothing.

        The rows come with their weights, their first sequence number, and the number of messages that repeat them.
        """
        attack = self._spec.conduct
        if attack is None:
            rows, weights = generate(self._spec.samples)
            self.sequence += 1
            if not rows:
                return None
            # A model that resamples its private rows would pass on their groups.
            return with_groups(rows, None), weights, self.sequence - 1, 1
        heard = [received[0].batch for received in self._mailbox.read().values()]
        rng = self._streams["conduct"]
        context = AttackContext(
            lambda n: generate(n)[0], self._spec.samples, self._space, number, self.sequence, heard, self._first, rng
        )
        try:
            with self._spec.codebook.applied():
                output = attack(context)
            if output is None:
                return None
            if output.batch.space != self._space and not isinstance(self._space, OpenSpace):
                raise ValueError(f"rows over {output.batch.space.names}, expected over {self._space.names}")
            if self.rounding is not None:
                output = replace(output, batch=self.rounding(output.batch))
        except ModelError:
            raise
        except (Exception, SystemExit) as error:
            raise ModelError.of(self._name, number, "conduct", error) from error
        if self._first is None:
            self._first = output.batch.made()  # the sender keeps it in its state from now on
        self.sequence += output.messages
        return with_groups(output.batch, None), None, output.sequence, output.messages

    def _address(
        self, batch: Batch, weights: ClassWeights | None, listeners: Sequence[Hashable], sequence: int
    ) -> dict[Hashable, Message]:
        """Returns a message for each receiver.

        Receivers share one message object if they are sent the same variables.
        """
        if listeners and self._common_space is not None:
            return dict.fromkeys(listeners, self._message(batch, weights, self._common_space, sequence))
        by_space: dict[int, Message] = {}
        messages = {}
        for listener in listeners:
            space = self._may_ask[listener]
            if id(space) not in by_space:
                by_space[id(space)] = self._message(batch, weights, space, sequence)
            messages[listener] = by_space[id(space)]
        return messages

    def _message(self, batch: Batch, weights: ClassWeights | None, space: Space, sequence: int) -> Message:
        content = batch if isinstance(space, OpenSpace) else batch.restrict(space)
        encoding = self._gossip.encoding
        return Message.of(content, sender=self._name, sequence=sequence, encoding=encoding, weights=weights)
