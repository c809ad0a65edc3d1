"""The weights of a move after the graph has changed.

A move uses the weights of the graph in which the player made its previous move, because in synchronous rounds its
messages were sent along that graph. Such rounds therefore multiply the mixing matrices A(t) of the graphs: the game has
the update μ(t + 1) = D(t) μ̂ + W(t) μ(t), and averaging has θ(t + 1) = A(t) θ(t).

In asynchronous play, a move may also have messages along edges that this graph lacks. Such an edge has its latest
weight. A message along an edge that has been removed is used once. The players follow these rules, and so does the
replay of a run.
"""

from collections.abc import Container, Hashable, Mapping
from itertools import islice
from typing import Any, NamedTuple

import numpy as np

from ..topology._support.values.mappings import only

MOST_FORMER = 128
"""The maximum number of former peers that a player remembers, not counting its peers in the previous graph.

The limit bounds the cost of a move.
"""


class IncomingWeights(NamedTuple):
    """A player's row of a mixing matrix, which consists of its self-weight α_ii and the weight α_ij of each sender."""

    self_weight: float
    alpha: Mapping[Hashable, float]


def previous_weights(
    previous: IncomingWeights | None, before: IncomingWeights, now: IncomingWeights, senders: Container[Hashable]
) -> IncomingWeights | None:
    """Returns, after a change of the graph, the weights that a player had at its previous move.

    The result is None if its weights have not changed since then.

    Arguments:
        previous: the result of this function for the last change, or None if the player has moved since.
        before, now: the player's weights in the old and in the new graph.
        senders: the current and former neighbours in the new graph. The result leaves out all other players.

    >>> before, now = IncomingWeights(0.5, {"a": 0.25, "b": 0.25}), IncomingWeights(0.3, {"a": 0.7})
    >>> previous_weights(None, before, now, senders={"a"})
    IncomingWeights(self_weight=0.5, alpha={'a': 0.25})
    """
    if previous is None and before == now:
        return None
    self_weight, alpha = previous or before
    return IncomingWeights(self_weight, only(alpha, senders))


def former_peers[T](
    former: Mapping[Hashable, T], before: Mapping[Hashable, T], now: Container[Hashable], absent: Container[Hashable]
) -> dict[Hashable, T]:
    """Returns the peers that a player had in earlier graphs but does not have in the new graph, most recent first.

    The result includes such peers from the previous graph, and at most 128 (`MOST_FORMER`) peers from graphs before it.
    Besides its current senders, a player therefore accepts messages from the senders of the previous graph, and from at
    most 128 earlier senders.

    Arguments:
        former: the result of this function for the previous graph.
        before: the peers in the previous graph, each with a value such as its weight.
        now: the peers in the new graph.
        absent: the players that are absent from the new graph. Their messages are discarded.

    >>> former_peers({"a": 0.2, "b": 0.3}, {"c": 0.7}, now={"b"}, absent=())
    {'c': 0.7, 'a': 0.2}
    """
    peers = (*before.items(), *islice(former.items(), MOST_FORMER))
    return {peer: value for peer, value in peers if peer not in now and peer not in absent}


def message_scale(self_weight: Any, received: Any) -> Any:
    """Returns the factor by which the weights of a move's messages are multiplied, if the graph has changed.

    Edges of several graphs can together exceed the weight 1 − α_ii. They are then scaled down, so that a change of the
    graph never reduces the weight of the private rows below the self-weight.

    Arguments:
        self_weight: the smallest α_ii among the graphs whose edges the move uses.
        received: the sum of α over these edges. It must be above 0.

    >>> float(message_scale(0.3, 1.4))
    0.5
    """
    return np.minimum(1.0, (1 - self_weight) / received)
