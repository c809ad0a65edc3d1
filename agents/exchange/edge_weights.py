"""The weights α that a player's next move gives to its own data and to its senders, on a graph that may change."""

from collections.abc import Collection, Hashable

from ...games.former_edges import IncomingWeights, message_scale
from .interface import Participant


def move_weights(player: Participant, senders: Collection[Hashable]) -> IncomingWeights:
    """Returns the weights of a move that uses messages of `senders`, by the rules of `games.former_edges`.

    Their sum is less than 1 if a neighbour is not among the senders.
    """
    previous = player.previous_weights
    if not senders:
        return IncomingWeights(player.self_weight if previous is None else previous.self_weight, {})
    alpha = {sender: player.senders[sender].alpha for sender in senders}
    earlier_self_weights = []
    for sender in senders:
        if previous is not None and sender in previous.alpha:
            alpha[sender] = previous.alpha[sender]
            earlier_self_weights.append(previous.self_weight)
        elif sender in player.former:
            earlier_self_weights.append(player.former[sender].self_weight)
    if not earlier_self_weights:
        return IncomingWeights(player.self_weight, alpha)

    self_weight = min(earlier_self_weights)
    uses_current_graph = len(earlier_self_weights) < len(senders)
    if uses_current_graph:
        self_weight = min(self_weight, player.self_weight)
    scale = float(message_scale(self_weight, sum(alpha.values())))
    return IncomingWeights(self_weight, {sender: weight * scale for sender, weight in alpha.items()})
