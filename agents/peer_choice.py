"""The choice of the peers to which a player sends messages and pull requests."""

import copy
from collections.abc import Callable, Container, Hashable, Iterable, Mapping
from operator import index
from typing import Any, Literal, final

import numpy as np

from ..games import Gossip
from ..games.peer_sampling import PeerContext, PeerSampler, at_random, load_sampler, round_robin
from .models.protocol import State
from .plugins import Plugin

type Addressees = tuple[tuple[Hashable, ...], tuple[Hashable, ...]]
"""The receivers of a move's messages, and the neighbours that get its pull requests."""


@final
class PeerChoice:
    """Applies a player's gossip policy and its peer sampler.

    Arguments:
        streams: the player's random streams by purpose, of which only `gossip` is used.
        ages: a function that returns the age of each sender's newest message at a given move.
    """

    def __init__(
        self,
        name: Hashable,
        gossip: Gossip,
        streams: Mapping[str, np.random.Generator],
        ages: Callable[[int], Mapping[Hashable, int]],
    ) -> None:
        self._name = name
        self._gossip = gossip
        self._streams = streams
        self._ages = ages
        self._sampler: Plugin | None = None  # The default without a fan-out takes all peers, and is not called.
        if gossip.fan_out is not None or gossip.order != "random":
            self._sampler = Plugin("peer sampler", load_sampler(gossip.order))
        self._move = 0
        self._turns = {"listeners": 0, "neighbours": 0}

    def use_sampler(self, sampler: PeerSampler) -> None:
        """Replaces the peer sampler of the gossip policy."""
        self._sampler = Plugin("peer sampler", sampler, shared=False)

    def addressees(
        self, number: int, listeners: Iterable[Hashable], neighbours: Iterable[Hashable]
    ) -> Addressees | None:
        """Chooses the peers of move `number`. Returns None if the gossip policy skips this move."""
        gossip = self._gossip
        self._move = number
        due = number == 0 if gossip.every is None else number % gossip.every == 0
        if not due:
            return None
        if gossip.echo:
            neighbours = [other for other in neighbours if other != self._name]
        requests = self._choose("neighbours", tuple(neighbours)) if gossip.pulls else ()
        receivers = self._choose("listeners", tuple(listeners)) if gossip.pushes else ()
        return receivers, requests

    def receivers(self, number: int, listeners: Iterable[Hashable]) -> tuple[Hashable, ...]:
        """Chooses the players to which move `number` pushes a message."""
        self._move = number
        return self._choose("listeners", tuple(listeners))

    def detached(self) -> PeerChoice | None:
        """Returns a copy that makes the same future choices without the player.

        The result is None for a sampler that is not built in, because it may depend on the received messages.
        """
        if self._sampler is not None and self._sampler.function not in (at_random, round_robin):
            return None
        other = copy.copy(self)
        other._streams = {} if self._sampler is None else {"gossip": copy.deepcopy(self._streams["gossip"])}
        other._ages = _no_ages
        other._turns = dict(self._turns)
        return other

    def state(self) -> State:
        """Returns the state for a checkpoint, without the random stream."""
        state = {"turns": dict(self._turns)}
        sampler = {} if self._sampler is None else self._sampler.state(self._name, self._move)
        return state if isinstance(sampler, dict) and not sampler else {"sampler": sampler, **state}

    def load(self, state: State) -> None:
        """Restores a result of `state()`. The number of moves is read from a further entry `moves`, if there is one."""
        self._turns = {side: index(state["turns"][side]) for side in self._turns}
        self._move = state.get("moves", 0)
        if self._sampler is not None and "sampler" not in state.get("new_parts", ()):
            self._sampler.load(state.get("sampler", {}), self._name, self._move)

    def _choose(self, side: str, peers: tuple[Hashable, ...]) -> tuple[Hashable, ...]:
        """Calls the peer sampler, validates its result, and returns the chosen peers.

        `side` is `listeners` to choose the receivers of a message, or `neighbours` to choose the players that are sent
        a pull request.
        """
        sampler = self._sampler
        name = self._name
        move = self._move
        if sampler is None or not peers:
            return peers
        count = min(self._gossip.fan_out or len(peers), len(peers))
        turn = self._turns[side]
        action: Literal["send", "ask"] = "send" if side == "listeners" else "ask"
        context = PeerContext(name, move, action, peers, count, turn, self._streams["gossip"], self._ages)
        result = sampler.call(name, move, context)
        if count < len(peers):
            self._turns[side] = (turn + count) % len(peers)

        # Names are looked up, because a NumPy integer is equal to the node that it stands for but is another type.
        known = {peer: peer for peer in peers}
        is_single = _is_in(result, known) or isinstance(result, str) or not np.iterable(result)
        chosen = {}
        for one in [result] if is_single else result:
            if not _is_in(one, known):
                listed = ", ".join(map(repr, peers[:10]))
                raise sampler.error(name, move, f"it returned {one!r:.60}, which is not among the peers ({listed})")
            chosen[one] = known[one]
        if len(chosen) > count:
            raise sampler.error(name, move, f"it returned {len(chosen)} peers, expected at most the fan-out of {count}")
        return tuple(chosen.values())


def _is_in(value: Any, peers: Container[Hashable]) -> bool:
    try:
        return value in peers
    except TypeError:  # It cannot be hashed.
        return False


def _no_ages(move: int) -> dict[Hashable, int]:
    return {}
