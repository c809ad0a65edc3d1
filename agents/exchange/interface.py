"""The interface between a player and its exchange method.

A `Player` owns what every method needs: the model, the private rows, the edges and the mailbox. Its `Exchanger` decides
what a move does with them. Engines call only the player, so they play every method in the same way.
"""

from abc import ABC, abstractmethod
from collections import Counter, deque
from collections.abc import Collection, Hashable, Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext
from typing import TYPE_CHECKING, Any, ClassVar, Protocol

from ...games import Batch, PlayerSpec, Space
from ...games.exchange.context import Vector
from ...games.former_edges import IncomingWeights
from ..activity import WaitingFor
from ..edges import FormerNeighbour, Neighbour
from ..forecast import Forecast, Work
from ..mailbox import Mailbox, Received
from ..messages import Message
from ..models.protocol import Accountant, GenerativeModel, Source, State, limited_threads
from ..releases.stage import Release
from ..sender import Move, Speaker
from ..streams import PlayerStreams
from ..weighting.rules import Weighting, Weights
from .embedder import Embedder

if TYPE_CHECKING:
    from ..releases.labelling import Labelling
    from ..sending.passing_on import PassingOn
    from ..sending.withholding import Withholding

type ReceivedRows = Mapping[Hashable, Sequence[Received]]
"""The messages of each sender that hold rows to train on, newest first."""


_ONE_FIT = Work()


class Exchanger(ABC):
    """One player's part in an exchange method. The defaults suit a method that only pushes named arrays.

    The methods get the player as an argument and do not keep it, because a reference cycle would leave the many players
    of a large game to the garbage collector.

    Attributes:
        sends_rows: whether messages are batches of synthetic rows, as in the game.
        forwards: whether the method collects the rows or generators of other players; see `collected_rows`.
        serves: whether this is a server, which is not measured as a player.
        speaker: the sender of the messages.
        space: the variables of all messages, or None if each edge carries those that its two players share.
        network: the personal model that is trained during play, or None.
    """

    sends_rows: ClassVar[bool] = False
    forwards: ClassVar[bool] = False
    serves: ClassVar[bool] = False
    speaker: Speaker
    space: Space | None = None
    network: Any = None

    @abstractmethod
    def learn(self, player: Participant, number: int, alone: bool) -> bool:
        """Performs the first half of a move, as `Player.learn`. Returns whether that trains the player's generator."""

    @abstractmethod
    def publish(self, player: Participant, number: int) -> Move:
        """Performs the second half of a move, which creates the messages and requests."""

    def answer(self, player: Participant, asker: Hashable) -> Message | None:
        """Returns the reply to a request, or None if there is none."""
        return None

    @abstractmethod
    def admit(self, content: Batch) -> None:
        """Inspects a message before the mailbox stores it. Its variables, shapes and types are already validated.

        Raises:
            BatchError: the method cannot use the content, so the message is rejected.
        """

    def received_rows(self, player: Participant, mailbox: Mailbox, commit: bool) -> ReceivedRows:
        """Returns the received rows from which a model may learn. Without `commit`, the call changes nothing."""
        return {}

    def collected_rows(self, player: Participant) -> Weights | None:
        """Returns the weighted rows of a personal model, or None if they are in the mailbox. It changes nothing."""
        return None

    def pending_mean(self, player: Participant) -> Vector | None:
        """Returns the player's mean parameters if messages have changed them since its model was set, or else None.

        The call changes nothing.
        """
        return None

    def disclosed(self, player: Participant, message: Message) -> Message | None:
        """Returns the rows that an audit archives for a delivery, in addition to those of `Move.revealed`.

        `player` need not be the sender or the receiver, because all players of a game read messages alike.
        """
        return message if self.sends_rows else None

    def next_work(self, player: Participant) -> Work:
        """Returns what the next move will compute."""
        return _ONE_FIT

    def forecast(self, player: Participant) -> Forecast:
        """Returns what is certain about the next moves. A scheduler waits for whatever is left open."""
        return Forecast(self.next_work(player))

    @abstractmethod
    def state(self, player: Participant) -> State:
        """Returns the entries that the method adds to the state of the player."""

    @abstractmethod
    def load(self, player: Participant, state: State) -> None:
        """Restores these entries from the state of the player."""


@contextmanager
def training_of(player: Participant, model: object) -> Iterator[None]:
    """Limits the threads to the player's share, and records that it waits for a model that trains in the block."""
    threads = nullcontext() if player.threads is None else limited_threads(player.threads)
    with threads, WaitingFor(lambda: [player.name], model):
        yield


class Participant(Protocol):
    """The members of a `Player` that its exchanger and its other parts may use. `Player` documents them."""

    name: Hashable
    model_as_is: GenerativeModel
    labelling: Labelling | None
    release: Release
    passing_on: PassingOn | None
    withholding: Withholding | None
    spec: PlayerSpec
    data: tuple[Batch, ...]
    key: tuple[int, int]
    streams: PlayerStreams
    threads: int | None
    sites: Mapping[Hashable, str]

    graph: int
    self_weight: float
    neighbours: Mapping[Hashable, Neighbour]
    former: Mapping[Hashable, FormerNeighbour]
    senders: Mapping[Hashable, Neighbour | FormerNeighbour]
    previous_weights: IncomingWeights | None
    offline: Collection[Hashable]
    mailbox: Mailbox
    exchanger: Exchanger
    weighting: Weighting | None
    embedder: Embedder | None

    moves: int
    ready: bool
    awaited: tuple[str, ...]
    audited: bool
    rejected: Counter[str]
    log: deque[Sequence[int]]

    @property
    def model(self) -> GenerativeModel:
        """The generator, after any postponed fit."""
        ...

    @property
    def accountant(self) -> Accountant | None:
        """The accountant of the player's privacy budget, or None."""
        ...

    def private_sources(self, weight: float) -> list[Source]:
        """Returns the private rows as training sources with the given total weight."""
        ...
