"""The interface between a simulation and the place where its moves are computed."""

from collections.abc import Callable, Collection, Hashable, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager
from typing import Any, Protocol

from ....agents import Message, Player, State
from ....agents.forecast import Work
from ....agents.metrics.views import PlayerView
from ....agents.placement import Connection
from ..measurements import Measurements
from .transfers import Payload
from .world import Delivery

type OnDelivery = Callable[[Hashable, Hashable, Message], None]
"""A callback that gets the sender, the receiver and the message of a delivery."""

type Sent = tuple[Hashable, Sequence[tuple[Hashable, Payload]], Sequence[Hashable]]
"""A player, its messages with their receivers, and the neighbours to which it sends a pull request."""


class Executor(Protocol):
    """Lets players act on the events of a simulation, either in this process or in Ray actors.

    An executor may compute an action later than it is called, if each player acts in the order of the calls.

    Attributes:
        nodes: the players that are in this process, followed by the server if there is one.
        on_delivery: a callback for the rows that these players disclose; see `Simulation.on_delivery`.
    """

    nodes: dict[Hashable, Player]
    on_delivery: OnDelivery | None

    def watch(self, offline: Collection[Hashable]) -> None:
        """Takes the collection of offline players, which the simulation keeps up to date."""

    @property
    def moves_of(self) -> Callable[[Hashable], int]:
        """A function that returns the number of moves that a player has made."""

    def next_work(self, name: Hashable) -> Work:
        """Returns what a player's next move will compute."""

    def batching(self) -> AbstractContextManager[None]:
        """Returns a block in which actions may be collected into batches."""

    def move(self, names: Sequence[Hashable], first: bool) -> Iterable[Sent]:
        """Makes the moves that end at the same moment. With `first`, they are first publications, or move 0."""

    def answer(self, requests: Iterable[tuple[Hashable, Hashable]]) -> Iterable[Sent]:
        """Answers pull requests, which are pairs of the requesting player and its neighbour."""

    def deliver(self, deliveries: Sequence[Delivery]) -> None:
        """Lets players receive messages."""

    def connect(self, name: Hashable, connection: Connection, graph: int) -> None:
        """Gives a player its edges in the graph with the index `graph`."""

    def views(self, has_read: Callable[[Hashable], bool]) -> Sequence[PlayerView]:
        """Returns a view of each player. `has_read` is `World.has_read`."""

    def measure(
        self, measurements: Measurements, absent: Collection[Hashable], *, first: bool, last: bool
    ) -> dict[str, Any]:
        """Measures the players that are not absent, and returns the results as fields of an `Observation`."""

    def player_state(self, name: Hashable) -> State:
        """Returns the state of one player."""

    def final_states(self, stored: Mapping[Hashable, State]) -> dict[Hashable, State]:
        """Returns `Observation.states`, given the `stored_states` of the last measurement."""

    def state(self) -> dict[str, Any]:
        """Returns the entries that the executor adds to the state of the simulation."""

    def load(self, state: Mapping[str, Any]) -> None:
        """Restores the players from the state of the simulation."""

    def restore_payload(self, sender: Hashable, state: Sequence[Any]) -> Payload:
        """Restores a message in transit."""
