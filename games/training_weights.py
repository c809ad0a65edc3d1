"""The weights with which players train, which echoes, memories and defences derive from those of the graph."""

from collections.abc import Hashable
from dataclasses import replace
from itertools import compress
from typing import TYPE_CHECKING, Any

import numpy as np

from .. import topology
from ..topology._support.values.arrays import Mask
from .adversaries import Defence, clipped
from .errors import GameError
from .families.base import Array, ExponentialFamily
from .game import Game, message_rows, specs_of
from .gossip import rows_held
from .learned_weights import LearnedWeights
from .stream_noise import row_variances, stream_correlations

if TYPE_CHECKING:
    import networkx as nx


def weights_change(game: Game) -> bool:
    """Returns whether any player's weights can change during a run.

    A defence does not count if it only clips weights.
    """
    weightings = (spec.weighting for spec in game.specs.values())
    return any(one is not None and (not isinstance(one, Defence) or one.compares) for one in weightings)


def filters_rows(game: Game) -> bool:
    """Returns whether a player has a verifier, or a function that changes what it sends or receives."""
    return any(spec.verifier is not None or spec.gossip._functions for spec in game.specs.values())


def is_steered(game: Game) -> bool:
    """Returns whether a rule, a defence, a verifier or a function decides during play what the players learn."""
    return weights_change(game) or filters_rows(game)


def plain_game(game: Game) -> Game:
    """Returns the game without its weighting rules, defences, verifiers and functions on messages."""
    specs = {}
    for player, spec in game.specs.items():
        gossip = replace(spec.gossip, send=None, receive=None)
        specs[player] = replace(spec, rule=None, defence=None, verifier=None, gossip=gossip)
    return replace(game, specs=specs)


def clip_bounds(game: Game) -> dict[Hashable, float]:
    """Returns the bound of each player whose defence clips weights, if clipping is all that changes the weights.

    The clipped weights then define the equilibrium. The result is empty for a game with attackers, whose equilibrium
    remains that of the graph's weights; see `lacks_fixed_equilibrium`.
    """
    bounds = {
        player: settings.clip
        for player, spec in game.specs.items()
        if isinstance(settings := spec.weighting, Defence) and settings.clip is not None
    }
    if not bounds or weights_change(game) or any(spec.conduct is not None for spec in game.specs.values()):
        return {}
    return bounds


def clipped_graph(game: Game) -> "nx.DiGraph[Any]":
    """Returns the graph of a game with its weights clipped at the `clip_bounds`."""
    if not (bounds := clip_bounds(game)):
        return game.graph
    graph = game.graph.copy()
    for player, most in bounds.items():
        heard = {sender: edge["alpha"] for sender, edge in graph.pred[player].items() if edge["alpha"] > 0}
        own = heard.pop(player, 0.0)
        own, shares = clipped(own, np.array(list(heard.values()), np.float64), most)
        for sender, share in zip(heard, shares.tolist(), strict=True):
            graph.edges[sender, player]["alpha"] = share
        if own > 0:
            graph.edges[player, player]["alpha"] = own
    return graph


def lacks_fixed_equilibrium(game: Game) -> bool:
    """Returns whether a game has no fixed equilibrium to compare with, because a weighting rule changes its weights.

    In a game with attackers, the equilibrium for the graph's weights remains the reference, because the distance from
    this equilibrium measures the damage of the attack. A game with the rule `learned` never has a reference
    equilibrium, because learned weights are not meant to resemble the graph's weights.
    """
    specs = game.specs.values()
    if any(isinstance(spec.rule, LearnedWeights) for spec in specs):
        return True
    return any(spec.rule is not None for spec in specs) and all(spec.conduct is None for spec in specs)


def own_rows(game: Game) -> Array:
    """Returns the number of private rows that each player trains on in one move, `[N]`."""
    specs = specs_of(game)
    return np.array([spec.rows if spec.stream is None else spec.stream.rows for spec in specs], np.float64)


def weights_with_echo(game: Game) -> tuple[Array, Any]:
    """Returns the players' training weights, including the weight e that each gives to its own last message (echo).

    The first result is the weights of the private rows, (1 − e) α_ii, `[N]`. The second result is the sparse matrix of
    message weights, (1 − e) W + e I, `[N, N]`. Both are then clipped at the `clip_bounds`.
    """
    own = topology.self_weights(game.graph)
    w: Any = topology.listening_matrix(game.graph, sparse=True)
    echo = np.array([spec.gossip.echo for spec in specs_of(game)], np.float64)
    if echo.any():
        from scipy.sparse import diags_array  # imported late, as a process that only builds players needs no SciPy

        own = (1 - echo) * own
        w = (diags_array(1 - echo) @ w + diags_array(echo)).tocsr()
        w.sort_indices()
    bounds = clip_bounds(game)
    for i, player in enumerate(game.graph):
        if player in bounds:
            row = slice(w.indptr[i], w.indptr[i + 1])
            own[i], w.data[row] = clipped(float(own[i]), w.data[row], bounds[player])
    return own, w


def learned_weights(game: Game, messages: float = np.inf, *, sparse: bool = False) -> tuple[Array, Any]:
    """Returns the effective training weights of the private rows, `[N]`, and of the received rows, `[N, N]`.

    Arguments:
        messages: the number of messages that each player has sent so far. This number matters only for players that
            give all rows equal weight. If such a player keeps all messages, the weight of its private rows tends to 0.
        sparse: whether to return the matrix as a `scipy.sparse.csr_array`.
    """
    own, w = weights_with_echo(game)
    if not sparse:
        w = w.toarray()
    gossip = [spec.gossip for spec in specs_of(game)]
    by_rows = [k for k, one in enumerate(gossip) if one.weights == "rows"]
    if not by_rows:
        return own, w
    if sparse:
        raise GameError("gossip.weights are rows, which the theory supports only for up to 2,000 players")
    private = own_rows(game) * (own > 0)
    samples = message_rows(game)
    for k in by_rows:
        heard = np.asarray(w[k] > 0)
        held = np.zeros(len(w))
        held[heard] = rows_held(gossip[k].keeps, messages, samples[heard])
        if np.isinf(held).any():  # in the limit, private rows vanish and senders are weighted by message size
            private[k], held[heard] = 0.0, samples[heard]
        total = private[k] + held.sum()
        own[k], w[k] = private[k] / total, held / total
    return own, w


def drawing_noise(game: Game, family: ExponentialFamily, anchors: Array) -> Array | None:
    """Returns the covariance between players of the noise that comes from resampling private rows, `[N, N]`.

    A player with a `Stream` samples new private rows at each move. The noise is the sampling error in the mean
    statistics of these rows. Its covariance is averaged over the statistics. The result is None if no player has a
    stream.
    """
    streams = [spec.stream for spec in specs_of(game)]
    if not any(streams):
        return None
    rows = [np.inf if stream is None else stream.rows for stream in streams]
    deviation = np.sqrt(row_variances(specs_of(game), family, anchors) / rows)
    return np.asarray(np.outer(deviation, deviation) * stream_correlations(specs_of(game), family))


def unreached_players(game: Game) -> list[Hashable]:
    """Returns the players that no real data reaches. A player whose `echo` is 1 passes none on."""
    return list(compress(game.players, ~reached_from_data(*weights_with_echo(game))))


def reached_from_data(self_weights: Array, listening: Any) -> Mask:
    """Returns whether each player learns from real data, directly or through others, given the matrix W."""
    reached = self_weights > 0
    while (more := ~reached & (listening @ reached.astype(np.float32) > 0)).any():
        reached |= more
    return reached
