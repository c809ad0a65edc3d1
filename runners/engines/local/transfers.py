"""A message or a pull request in transit."""

from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Protocol, final


class Payload(Protocol):
    """What the network needs of a `Message`. If the players are in other processes, it carries only a handle."""

    @property
    def nbytes(self) -> int:
        """The size in bytes."""

    @property
    def size_is_pending(self) -> bool:
        """Whether reading `nbytes` would wait for the sender's model."""

    def state(self) -> list[Any]:
        """Returns the form in which a checkpoint stores the payload."""


type RestorePayload = Callable[[Hashable, Sequence[Any]], Payload]
"""A function that restores a payload from its sender and its `state()`."""


@final
@dataclass(eq=False, slots=True)
class Transfer:
    """A message or a pull request in transit.

    Arguments:
        message: the message. It is None for a request, and for a transfer that is lost.
        sent: the number of moves that the receiver had made when the transfer was sent. A move in progress is included
            if it had already read the receiver's mailbox.
        round: the round that the transfer belongs to, if players wait for rounds.
        lost: whether the transfer is lost. Its arrival event then delivers nothing, and only stops a player from
            waiting for the transfer.
    """

    sender: Hashable
    receiver: Hashable
    message: Payload | None
    sent: int = 0
    round: int = 0
    lost: bool = False

    def state(self, order: Mapping[Hashable, int]) -> tuple[list[Any], list[Any]]:
        """Returns the transfer as two lists, for a checkpoint.

        The first list holds the index of the sender, the index of the receiver, and the state of the message if
        there is one. The second list holds `sent`, `round` and `lost`.
        """
        content = [order[self.sender], order[self.receiver], *(() if self.message is None else self.message.state())]
        return content, [self.sent, self.round, self.lost]

    @staticmethod
    def from_state(
        names: Sequence[Hashable], content: Sequence[Any], fields: Sequence[Any], payload: RestorePayload
    ) -> Transfer:
        """Restores a transfer from its `state()`."""
        sender = names[content[0]]
        receiver = names[content[1]]
        return Transfer(sender, receiver, payload(sender, content[2:]) if content[2:] else None, *fields)


def with_payloads(
    state: Mapping[str, Any], convert: Callable[[int, int, Sequence[Any]], Sequence[Any]]
) -> dict[str, Any]:
    """Returns the state of a `World` with another form of each message in transit.

    `convert` gets the indices of the sender and the receiver, and the `Payload.state()`.
    """

    def converted(content: Sequence[Any]) -> list[Any]:
        sender, receiver, *payload = content
        return [sender, receiver, *(convert(sender, receiver, payload) if payload else ())]

    def of_transfers(saved: Sequence[Any]) -> list[Any]:
        return [[converted(content), fields] for content, fields in saved]

    queue = [[*event, kind, converted(data) if kind == "deliver" else data] for *event, kind, data in state["queue"]]
    changed = {**state, "queue": queue}
    if waiting := state.get("waiting"):
        changed["waiting"] = waiting | {"held": of_transfers(waiting["held"])}
    if shared := state.get("shared"):
        changed["shared"] = shared | {
            "connections": [[*one[:2], of_transfers(one[2])] for one in shared["connections"]]
        }
    return changed
