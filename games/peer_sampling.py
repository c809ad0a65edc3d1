"""Peer sampling: the choice of the peers to which a player sends a message, or which it asks for one."""

from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any, Literal, Protocol

import numpy as np

from ..topology._support.plugins import load_plugin


@dataclass(eq=False)
class PeerContext:
    """The information that is passed to a peer sampler.

    Arguments:
        player: the name of the player that chooses.
        move: the number of moves that the player has made; 0 for its first message.
        action: `send` if the peers will get a message (push), or `ask` if they will be asked for one (pull).
        peers: the names of the candidates, in the order of the graph. There is at least one.
        count: the largest number of peers that may be chosen. It is the number of candidates, or the fan-out if that is
            smaller.
        turn: a position in `peers`, for round-robin schemes. The position advances by `count` after each choice.
        rng: the player's random generator for this purpose. Its state is checkpointed.
    """

    player: Hashable
    move: int
    action: Literal["send", "ask"]
    peers: tuple[Hashable, ...]
    count: int
    turn: int
    rng: np.random.Generator
    _ages: Callable[[int], Mapping[Hashable, int]] = field(default=lambda move: {}, repr=False)

    @cached_property
    def ages(self) -> dict[Hashable, float]:
        """The age of each peer's newest message, counted in this player's moves since the message arrived.

        The age is infinite if the player holds no message from that peer.
        """
        held = self._ages(self.move)
        return {peer: held.get(peer, float("inf")) for peer in self.peers}


class PeerSampler(Protocol):
    """Chooses peers. Any function of a `PeerContext` is a peer sampler."""

    def __call__(self, context: PeerContext, /) -> Iterable[Hashable] | Hashable:
        """Chooses among `context.peers`, and returns either the name of one peer or at most `context.count` names."""
        ...


def at_random(context: PeerContext) -> Sequence[Hashable]:
    """Samples peers uniformly without replacement."""
    peers = context.peers
    if context.count == len(peers):
        return peers
    return [peers[k] for k in sorted(context.rng.choice(len(peers), size=context.count, replace=False))]


def round_robin(context: PeerContext) -> Sequence[Hashable]:
    """Selects peers in round-robin order, starting at the position `context.turn`."""
    peers = context.peers
    if context.count == len(peers):
        return peers
    return [peers[(context.turn + k) % len(peers)] for k in range(context.count)]


SAMPLERS: dict[str, Callable[..., Any]] = {"random": at_random, "round-robin": round_robin}
"""The built-in peer samplers by name."""


def load_sampler(given: Any) -> PeerSampler:
    """Returns the peer sampler that a value of `Gossip.order` stands for.

    See `topology._support.plugins.load_plugin`.
    """
    return load_plugin("gossip order", given, SAMPLERS)
