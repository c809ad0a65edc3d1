"""The class proportions that each player generates at equilibrium, as predicted by the influence matrix."""

import contextlib
from collections.abc import Hashable, Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ...topology import GraphSequence, blend, listening_matrix, require_name, self_weights
from ...topology._support.values.arrays import Integers, Mask
from ...topology.graph import used_edges
from ..errors import GameError
from ..families.base import Array
from ..families.composite import ClassConditional
from ..families.discrete import Categorical
from ..game import Game, specs_of
from ..space import Space
from ..specs.classes import class_shares_among
from ..training_weights import clipped_graph
from .equilibrium import ClosedForm, NoClosedFormError
from .joint_tables import TableClosedForm
from .replays.move_log import MoveLog
from .replays.replay import expected_means


def predicted_mixtures(game: Game, label: str | None = None, *, carrier: str | None = None) -> Array:
    """Returns the class proportions of each player's equilibrium model, Σ_j B_ij h_j, `[N, k]`.

    Here B is the influence matrix, and h_j are the class proportions of player j's private rows. For joint tables, the
    proportions are taken from their fixed point.

    The arguments and the exceptions are the same as for `private_mixtures`, and the result is NaN for the same players.
    A `GameError` is also raised if a player has a verifier, because a verifier can prefer some classes.
    """
    if any(spec.verifier is not None for spec in specs_of(game)):
        raise GameError("a verifier can prefer some classes: no class shares are predicted")
    if label is not None:
        require_name("label", label, {name for player in game.players for name in game.space(player).labels})
        if game.tables:
            with contextlib.suppress(NoClosedFormError):
                return _table_shares(TableClosedForm.of(game), label)
    private = private_mixtures(game, label, carrier=carrier)
    reached = ~np.isnan(private[:, :1])
    mixed: Array = blend(clipped_graph(game), np.where(reached, private, 0.0))
    return np.where(reached, mixed, np.nan)


def private_mixtures(game: Game, label: str | None = None, *, carrier: str | None = None) -> Array:
    """Returns the class proportions of each player's private rows, `[N, k]`.

    The proportions are smoothed if the player's exponential family models the class. If the rows of a player have no
    label, its `PlayerSpec.class_shares` are used.

    If players have different variables, the proportions can be predicted only where the messages contain the class.
    However the receivers complete the rows, the class proportions p_i of player i's model are then updated by p_i(c) ←
    α_ii π_i(c) + Σ_j α_ij p_j(c), where π_i holds the proportions of its private rows. The result is NaN for a player
    without the class variable, and for a player that receives messages, directly or indirectly, along an edge that does
    not carry the class.

    Arguments:
        label: the variable that contains the class; None if only `class_shares` give the proportions.
        carrier: the variable from which the class is determined, such as the image that an evaluation classifier sees.
            The default is the label.

    Raises:
        UnknownNameError: no player has a label with the name `label`.
        GameError: a player with data has neither the label nor class shares, the numbers of classes differ, or the
            result would be NaN for all players.
    """
    if label is not None:
        with contextlib.suppress(NoClosedFormError):
            closed_form = ClosedForm.of(game)
            family = closed_form.family
            if isinstance(family, ClassConditional) and family.label == label:
                return family.class_shares(closed_form.anchors)
            if isinstance(family, Categorical):
                return closed_form.anchors
    carrier = label if carrier is None else carrier
    reached = np.ones(len(game.players), bool) if carrier is None else _reached_by(game, carrier)
    histograms = [_private_shares(game, p, label) if reached[k] else None for k, p in enumerate(game.players)]
    if not reached.any():
        raise GameError(
            f"every player lacks {carrier} or is reached by an edge without it, so no class shares are predicted"
        )
    return np.where(reached[:, None], _stacked(histograms, 0.0), np.nan)


def expected_mixtures(
    game: Game,
    log: MoveLog,
    records: Integers,
    private: Array,
    graphs: GraphSequence | None = None,
    *,
    start: Array | None = None,
) -> Array:
    """Returns each player's expected class proportions at the T times at which a run recorded metrics, `[T, N, k]`.

    The proportions are computed from the logged moves. Let the vector b_i hold the contribution of each player's data
    to the model of player i. For any kind of model, a move updates this vector by b_i ← Σ_ℓ w_ℓ b_ℓ + α_ii e_i, where ℓ
    runs over the received messages. The proportions are 0 for a player that has not trained yet.

    Arguments:
        game: the game. Black-box models are allowed, and are assumed to take full steps.
        log: the moves of the run.
        records: the number of moves that each player had made at each record, `[T, N]`.
        private: the class proportions of the private rows, as `private_mixtures` returns them. They must not contain
            NaN.
        graphs: the graphs of the run, if they change.
        start: the proportions before the first logged move. By default they are those of the private rows.

    Raises:
        ReplayError: moves are missing, or the weights of messages depended on their content.
    """
    family = Categorical(private.shape[1])
    start = private if start is None else start
    closed_form = ClosedForm(family, listening_matrix(game.graph), self_weights(game.graph), private, start)
    if graphs is None:
        return expected_means(game, log, records, closed_form)
    return expected_means(game, log, records, closed_form, graphs.graphs, graphs.absent)


def _table_shares(closed_form: TableClosedForm, label: str) -> Array:
    """Returns the class proportions of the tables at their fixed point, with NaN for tables without the label."""
    shares = [
        np.bincount(cells.part(Space((cells.space[label],))), weights=table) if label in cells.space else None
        for cells, table in zip(closed_form.game.cells, closed_form.equilibrium, strict=True)
    ]
    return _stacked(shares, np.nan)


def _stacked(shares: Sequence[NDArray[Any] | None], missing: float) -> Array:
    """Returns the players' class proportions as one array, with the value `missing` for players without any."""
    sizes = {len(one) for one in shares if one is not None}
    if len(sizes) != 1:
        raise GameError(f"players have {sorted(sizes)} classes, expected one number; give each its class shares")
    return np.stack([np.full(max(sizes), missing) if one is None else one for one in shares])


def _reached_by(game: Game, carrier: str) -> Mask:
    """Returns a mask, `[N]`, of the players whose incoming messages always contain the variable `carrier`.

    Such a player has the variable, and every edge on every path that leads to the player carries the variable.
    """
    edges = used_edges(game.graph)
    blind = {player for player in game.players if carrier not in game.space(player)}
    blind |= {i for j, i in edges if carrier not in game.edge_space(j, i)}
    while listeners := {i for j, i in edges if j in blind} - blind:
        blind |= listeners
    return np.array([player not in blind for player in game.players])


def _private_shares(game: Game, player: Hashable, label: str | None) -> Array | None:
    """Returns the class proportions of a player's private rows, `[k]`, or None if it has no rows."""
    spec = game.specs[player]
    if spec.class_shares is not None:
        return np.asarray(spec.class_shares, np.float64)
    if not spec.rows:
        return None
    summary = spec.summary
    if summary is not None and summary.class_shares is not None and summary.label == label:
        return summary.class_shares
    if summary is not None or label is None or any(label not in rows.space for rows in spec.parts):
        which = "hold no label" if len(spec.parts) == 1 else "do not all hold the label"
        raise GameError(f"the private rows of player {player} {which}; give PlayerSpec.class_shares")
    return class_shares_among(spec.parts, label)


def total_variation(p: Array, q: Array) -> float:
    """Returns the total variation distance ½ Σ |p − q| of two distributions, `[k]`: 0 if equal and 1 if disjoint.

    >>> total_variation(np.array([0.5, 0.5]), np.array([1.0, 0.0]))
    0.5
    """
    return float(np.abs(p - q).sum() / 2)
