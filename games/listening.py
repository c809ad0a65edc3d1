"""The weights that players learn with: α, changed by an echo or by counting rows."""

from collections.abc import Hashable
from typing import TYPE_CHECKING, Any

import numpy as np

from .families.base import Array, ExponentialFamily
from .game import Game
from .player_spec import GameError, Gossip, Memory

if TYPE_CHECKING:
    import networkx as nx


def heard_by(graph: "nx.DiGraph[Any]", player: Hashable, gossip: Gossip) -> tuple[float, dict[Hashable, float]]:
    """What a player learns from: the weight of its private rows, and those of all whom it hears.

    A player with an echo is among the latter.

    >>> import networkx as nx
    >>> from nashgossip.topology import attach_alpha
    >>> heard_by(attach_alpha(nx.path_graph(2), 0.5), 0, Gossip(echo=0.5))
    (0.25, {1: 0.25, 0: 0.5})
    """
    own, heard = 0.0, dict[Hashable, float]()
    for sender, edge in graph.pred[player].items():
        weight = (1 - gossip.echo) * edge["alpha"]
        if sender == player:
            own = weight
        elif weight > 0:
            heard[sender] = weight
    if gossip.echo:
        heard[player] = gossip.echo
    return own, heard


def own_rows(game: Game) -> Array:
    """How many private rows a move of each player learns from: `[N]`."""
    specs = [game.specs[player] for player in game.players]
    return np.array([spec.rows if spec.stream is None else spec.stream.rows for spec in specs], np.float64)


def rows_held(memory: Memory, messages: float, rows: Any) -> Any:
    """How many rows a listener has of a sender after so many messages of `rows` each."""
    if memory.window is not None:
        return min(memory.window, messages) * rows
    return messages * rows if memory.budget is None else np.minimum(memory.budget, messages * rows)


def learned_weights(game: Game, messages: float = np.inf, *, sparse: bool = False) -> tuple[Array, Any]:
    """What the moves of all players learn from: weights of private rows, `[N]`, and of what is heard, `[N, N]`.

    Arguments:
        messages: how many each player has sent so far. It matters if every row counts alike: in a memory that forgets
            nothing the private rows are a vanishing share in the end.
        sparse: whether to return the second as a `scipy.sparse.csr_array`.
    """
    from ..topology import listening_matrix, self_weights  # with scipy, which no process needs that only builds players

    graph, players = game.graph, game.players
    own, w = self_weights(graph), listening_matrix(graph, sparse=True) if sparse else listening_matrix(graph)
    gossip = [game.specs[player].gossip for player in players]
    echo = np.array([one.echo for one in gossip])
    if echo.any():
        from scipy.sparse import diags_array

        own = (1 - echo) * own
        w = (diags_array(1 - echo) @ w + diags_array(echo)).tocsr() if sparse else np.diag(1 - echo) @ w + np.diag(echo)
    by_rows = [k for k, one in enumerate(gossip) if one.weights == "rows"]
    if not by_rows:
        return own, w
    if sparse:
        raise GameError("gossip.weights are rows, which theory knows of games of up to 2,000 players only")
    private = own_rows(game) * (own > 0)
    samples = np.array([game.specs[player].samples for player in players], np.float64)
    for k in by_rows:
        heard = np.asarray(w[k] > 0)
        held = np.zeros(len(w))
        held[heard] = rows_held(gossip[k].keeps, messages, samples[heard])
        if np.isinf(held).any():
            private[k], held[heard] = 0.0, samples[heard]
        total = private[k] + held.sum()
        own[k], w[k] = private[k] / total, held / total
    return own, w


def drawing_noise(game: Game, family: ExponentialFamily, anchors: Array) -> Array | None:
    """Covariance over players of the mean of private rows that each move draws anew, a mean over statistics: `[N, N]`.

    None if no player has a stream of rows.
    """
    streams = [game.specs[player].stream for player in game.players]
    if not any(streams):
        return None
    deviation = np.sqrt(family.variance(anchors).mean(axis=-1) / [np.inf if s is None else s.rows for s in streams])
    shared = np.array([s is not None and s.shared for s in streams])
    return np.where(np.eye(len(streams), dtype=bool) | np.outer(shared, shared), np.outer(deviation, deviation), 0.0)


def unreached_players(game: Game) -> tuple[Hashable, ...]:
    """The players that no real data reaches because some player hears itself alone (an echo of 1)."""
    if all(game.specs[player].gossip.echo < 1 for player in game.players):
        return ()
    own, w = learned_weights(game)
    reached = own > 0
    for _ in range(len(reached)):
        reached |= w @ reached > 0
    return tuple(player for player, known in zip(game.players, reached, strict=True) if not known)
