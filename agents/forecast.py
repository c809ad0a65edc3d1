"""What is certain about a player's moves before they are computed.

A simulated clock needs only the duration of a move, its receivers and the sizes of its messages. If these are known in
advance, the clock can continue while another process trains the model.
"""

from collections.abc import Callable, Collection, Container, Hashable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import NamedTuple, final

from ..games import Space
from .edges import Edges
from .peer_choice import Addressees

type Choose = Callable[[int, Iterable[Hashable], Iterable[Hashable]], Addressees | None]
"""A function like `PeerChoice.addressees`."""

type SizeOf = Callable[[Space], int | None]
"""A function that returns the bytes of a message with given variables, or None if they depend on its values."""


class Work(NamedTuple):
    """What a move computes, from which a simulated clock derives its duration.

    Arguments:
        idle: whether the move computes nothing.
        examples: the number of examples on which a personal network trains in place of the generator, or 0.
        further_examples: the number of examples on which a personal network trains after the rest of the move.
    """

    idle: bool = False
    examples: int = 0
    further_examples: int = 0


class Outline(NamedTuple):
    """The messages and requests of a move or an answer, without their content.

    Arguments:
        receivers: the receiver of each message.
        sizes: the bytes of each message. In a forecast, a size that depends on the content is None.
        requests: the neighbours that are sent a pull request.
    """

    receivers: tuple[Hashable, ...] = ()
    sizes: tuple[int | None, ...] = ()
    requests: tuple[Hashable, ...] = ()

    def fits(self, forecast: Outline) -> bool:
        """Returns whether this outline agrees with all that was forecast."""
        if self.receivers != forecast.receivers or self.requests != forecast.requests:
            return False
        return all(known in (None, size) for size, known in zip(self.sizes, forecast.sizes, strict=True))


def _unknown_size(space: Space) -> None:
    return None


@final
@dataclass(frozen=True, eq=False)
class Forecast:
    """The outlines of a player's next moves and answers. It holds no rows and no parameters.

    Arguments:
        work: what each move computes.
        choose: the choice of peers, or None if only the move itself can make it.
        size_of: the size of a message.
        listeners, neighbours: the player's current receivers and senders.
        spaces: the variables that are sent to each current or former receiver.
        answers: whether it is certain that exactly these receivers get answers to their requests.
        skips_offline: whether the player sends nothing to receivers that are offline.
        lasting: whether the forecast still holds after the player has moved or has received a message.
    """

    work: Work
    choose: Choose | None = None
    size_of: SizeOf = _unknown_size
    listeners: tuple[Hashable, ...] = ()
    neighbours: tuple[Hashable, ...] = ()
    spaces: Mapping[Hashable, Space] = field(default_factory=dict)
    answers: bool = False
    skips_offline: bool = False
    lasting: bool = True

    def move(self, number: int, offline: Container[Hashable]) -> Outline | None:
        """Returns the outline of the next move, or None if it is open. Call it once per move, because it samples."""
        if self.choose is None:
            return None
        receivers, requests = self.choose(number, self.listeners, self.neighbours) or ((), ())
        if self.skips_offline:
            receivers = tuple(one for one in receivers if one not in offline)
        return Outline(receivers, self._sizes(receivers), requests)

    def answer(self, asker: Hashable) -> Outline | None:
        """Returns the outline of the answer to a request, or None if it is open."""
        if self.choose is None or not self.answers:
            return None
        receivers = (asker,) if asker in self.spaces else ()
        return Outline(receivers, self._sizes(receivers))

    def relevant(self, offline: Collection[Hashable]) -> tuple[Hashable, ...]:
        """Returns those of the offline players on which the next move may depend."""
        if not self.skips_offline:
            return ()
        if self.choose is None:
            return tuple(offline)
        return tuple(one for one in self.listeners if one in offline)

    def along(self, edges: Edges) -> Forecast:
        """Returns the forecast after a change of the graph."""
        spaces = {**edges.listeners, **edges.former_listeners}
        return replace(self, listeners=tuple(edges.listeners), neighbours=tuple(edges.neighbours), spaces=spaces)

    def _sizes(self, receivers: Iterable[Hashable]) -> tuple[int | None, ...]:
        return tuple(self.size_of(self.spaces[one]) for one in receivers)
