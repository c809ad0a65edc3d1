"""Graph design, which chooses the weights and edges that minimise the predicted error before a game is played."""

from collections.abc import Callable
from dataclasses import dataclass
from numbers import Integral
from typing import Any

import networkx as nx
import numpy as np

from ....topology import listening_matrix, mixing_matrix
from ....topology._support.reprs import short_repr
from ....topology.graph import DiGraph, is_nonnegative, isolated_players, names_of
from ....topology.schemes import keep_company
from ...embedding.before_play import NoFeaturesError, expected_linear_game
from ...embedding.choice import needs_embedding
from ...errors import GameError
from ...families.base import Array
from ...game import Game
from ...player_spec import PlayerSpec
from .error_model import Objective, game_errors
from .weight_search import best_weights

_MOST_PLAYERS = 300
"""The maximum number of players whose graph can be optimised. The time per search step is cubic in this number."""

_UNSUPPORTED: tuple[tuple[Callable[[PlayerSpec], Any], str, str], ...] = (
    (lambda spec: not spec.rows, "a player without training rows", "give it rows, or remove it from the graph"),
    (lambda spec: spec.commons, "a commons", "leave `commons` out"),
    (lambda spec: spec.conduct is not None, "an attacker", "leave `conduct` out"),
    (lambda spec: spec.weighting is not None, "a weighting rule or a defence", "leave `alpha.rule` and `defence` out"),
    (lambda spec: spec.verifier is not None, "a verifier", "leave `verifier` out"),
    (lambda spec: spec.stream is not None, "a stream of new rows", "leave `data.stream` out"),
    (lambda spec: spec.gossip.weights == "rows", "equal weights for all rows", "set gossip.weights=alpha"),
    (lambda spec: spec.gossip.fan_out is not None, "a fan-out", "leave `gossip.fan_out` out, and limit the neighbours"),
    (lambda spec: spec.gossip.every is None, "a single exchange", "set gossip.every=1"),
)
"""The player settings that the predicted error does not cover, as triples of a test, a description and a remedy."""


@dataclass(frozen=True, eq=False)
class Design:
    """An optimised graph, and the predicted squared error of each player in the order of `list(graph)`.

    Arguments:
        graph: the directed graph with the optimised α. `Game(design.graph, game.specs)` plays it.
        errors: the errors with the optimised graph, `[N]`.
        errors_before: the errors with the graph that was given, `[N]`.
        errors_alone: the errors if every player trains alone, `[N]`.
    """

    graph: DiGraph
    errors: Array
    errors_before: Array
    errors_alone: Array

    __repr__ = short_repr


def optimise_graph(
    game: Game,
    *,
    objective: Objective = "own",
    max_neighbours: int | None = None,
    heterogeneity: float | None = None,
    row_variance: float | None = None,
    message_noise: bool = True,
) -> Design:
    """Returns the weights and edges that minimise the mean predicted error of the players.

    A player's error is the expected squared distance of its mean parameters from the true mean parameters. The
    statistics are scaled to the same variance, and the error is averaged over them. The error includes the bias from
    other players' data and from smoothing, and the sampling and privacy noise of the private statistics. It also
    includes the stationary noise of messages, assuming rounds without delay, loss or memory. The prediction uses only
    the mean statistics of the training rows, or the released statistics if a player has a privacy budget.

    Unless the players share an exponential family, their statistics are the mean features of their rows. The error is
    then a squared maximum mean discrepancy, and holds for fully expressive models.

    The weights are a local optimum with α_ii ≥ 0.01, and if `max_neighbours` is set, the edges are selected greedily.
    The mean error is never higher than if every player trained alone, but an individual player's error can be higher.

    The error approximates a loss of log-likelihood only while it is small. The prediction assumes honest players, and
    is too pessimistic if they form distinct groups. Under a privacy budget, it ignores the bias from clipping, and
    overestimates the effect of large noise.

    Arguments:
        game: a game of at most 300 players. An edge of its graph is a candidate if it has α > 0, so a complete graph
            allows any edge.
        objective: the target of each player. With `own`, the target is the player's own distribution. With `pooled`, it
            is the mixture of all players' distributions, weighted by their numbers of rows.
        max_neighbours: the largest number of incoming edges of a player; None for no limit.
        heterogeneity: the variance of the players' true means around a common mean, if it is known. The errors are then
            averaged over such means and over the private rows. With None, the true means are estimated by empirical
            Bayes, and the errors are posterior expectations given the observed statistics.
        row_variance: the variance of a statistic of one private row; None for the variance under the family.
        message_noise: whether to include the noise of messages. False gives the limit of long messages.

    Raises:
        ValueError: an argument is out of range.
        GameError: there are too many players, or there are no candidate edges. It is also raised if a player has no
            rows, a privacy budget beside black-box models, or a setting that the prediction does not cover.
        NoClosedFormError: the players are joint probability tables, or no real data reaches one of them.

    Source: Donahue & Kleinberg, *Model-sharing games*, 2021, for the error with known heterogeneity and the example.

    >>> from nashgossip.games import Gaussian
    >>> from nashgossip.topology import attach_alpha, generate_graph
    >>> family, rng = Gaussian((1,), variance=10.0), np.random.default_rng(0)
    >>> specs = [PlayerSpec(family, data=family.sample(np.zeros(1), n, rng)) for n in (30, 30, 30, 300)]
    >>> game = Game(attach_alpha(generate_graph("complete", n=4), 0.3), dict(enumerate(specs)))
    >>> design = optimise_graph(game, heterogeneity=1.0, message_noise=False)
    >>> design.errors_before.round(3), design.errors.round(3)
    (array([0.517, 0.517, 0.517, 0.472]), array([0.269, 0.269, 0.269, 0.033]))
    """
    _require_arguments(objective, max_neighbours, heterogeneity, row_variance)
    require_optimisable(game)
    try:
        game = expected_linear_game(game)
    except NoFeaturesError as error:
        raise GameError(f"no graph can be optimised, because {error}") from None
    errors = game_errors(game, objective, heterogeneity, row_variance, message_noise=message_noise)
    given, alone = mixing_matrix(game.graph), np.eye(len(game.graph))
    best = best_weights(errors, given, max_neighbours)
    return Design(_graph_of(best, game.graph), *(errors.at(alpha).errors(alpha) for alpha in (best, given, alone)))


def _require_arguments(objective: str, max_neighbours: Any, heterogeneity: Any, row_variance: Any) -> None:
    if objective not in ("own", "pooled"):
        raise ValueError(f"the objective is {objective!r}, expected 'own' or 'pooled'")
    whole = isinstance(max_neighbours, Integral) and not isinstance(max_neighbours, bool)
    if max_neighbours is not None and not (whole and max_neighbours >= 1):
        raise ValueError(
            f"the largest number of neighbours is {max_neighbours!r}, expected a whole number of at least 1; leave it "
            "out for no limit"
        )
    if heterogeneity is not None and not is_nonnegative(heterogeneity):
        raise ValueError(
            f"the heterogeneity is {heterogeneity!r}, expected a finite variance >= 0; leave it out to estimate it"
        )
    if row_variance is not None and not (is_nonnegative(row_variance) and row_variance > 0):
        raise ValueError(
            f"the row variance is {row_variance!r}, expected a finite variance > 0; leave it out to use the family's"
        )


def require_optimisable(game: Game) -> None:
    """Raises `GameError` if the predicted error does not cover a game, or if there is nothing to optimise."""
    if len(game.players) > _MOST_PLAYERS:
        raise GameError(
            f"the game has {len(game.players):,} players, expected at most {_MOST_PLAYERS} to optimise its graph; use "
            "fewer players, or the generator nearest_neighbours"
        )
    if needs_embedding(game) and (private := [p for p in game.players if game.specs[p].private is not None]):
        raise GameError(
            f"the graph would depend on the private rows of {names_of(private)}, which a privacy budget must protect; "
            "optimise on public data, or leave the budget out if the graph may reveal something of the rows"
        )
    for applies, what, remedy in _UNSUPPORTED:
        if players := [player for player in game.players if applies(game.specs[player])]:
            raise GameError(f"the predicted error does not cover {what} ({names_of(players)}); {remedy}")
    if not listening_matrix(game.graph).any():
        raise GameError(
            "no edge between players has a weight above 0, so there are no candidates; use a graph with edges, and "
            "self-weights below 1"
        )


def _graph_of(alpha: Array, given: DiGraph) -> DiGraph:
    """Returns the graph of a mixing matrix, with the players of `given` and their attributes."""
    graph: DiGraph = nx.DiGraph()
    graph.add_nodes_from(given.nodes(data=True))
    players = list(given)
    graph.add_edges_from((players[j], players[i], {"alpha": float(alpha[i, j])}) for i, j in np.argwhere(alpha))
    keep_company(graph, isolated_players(graph))
    return graph
