"""Which classes a player comes to generate: the mixture that the influence matrix predicts."""

import contextlib
from collections.abc import Hashable

import numpy as np
from numpy.typing import NDArray

from ...topology import blend, listening_matrix, require_name, self_weights
from ..errors import GameError
from ..families.base import Array
from ..families.composite import ClassConditional
from ..families.discrete import Categorical
from ..game import Game
from ..player_spec import class_shares_among
from ..space import Space
from .equilibrium import ClosedForm, NoClosedFormError
from .joint_tables import TableClosedForm
from .replay import MoveLog, expected_means


def predicted_mixtures(game: Game, label: str | None = None, *, carrier: str | None = None) -> Array:
    """The class shares of each player's equilibrium model, Σ_j B_ij h_j with h_j those of its private rows: `[N, k]`.

    Of joint tables they are those of their fixed point.

    Arguments, Raises as `private_mixtures`, whose rows of NaN stay; GameError too if a player has a verifier, which can
    prefer some classes.
    """
    if any(game.specs[player].verifier is not None for player in game.players):
        raise GameError("a verifier can prefer some classes: no class shares are predicted")
    if label is not None:
        require_name("label", label, {name for player in game.players for name in game.space(player).labels})
        if game.tables:
            with contextlib.suppress(NoClosedFormError):
                return _table_shares(TableClosedForm.of(game), label)
    private = private_mixtures(game, label, carrier=carrier)
    reached = ~np.isnan(private[:, :1])
    mixed: Array = blend(game.graph, np.where(reached, private, 0.0))
    return np.where(reached, mixed, np.nan)


def private_mixtures(game: Game, label: str | None = None, *, carrier: str | None = None) -> Array:
    """The class shares of each player's private rows, `[N, k]`, with smoothing where its family has the class.

    Where the rows of a player hold no label, its `PlayerSpec.class_shares` are taken.

    Where players have different variables, class shares are known of those to whom the class travels: summed over all
    other variables, the map of the game is p_i(c) ← α_ii π_i(c) + Σ_j α_ij p_j(c) along edges that carry c, whatever
    listeners complete. The rows of players that an edge reaches which does not carry it, at any remove, are NaN, as are
    those of players without it.

    Arguments:
        label: the variable that holds the class; None where only `class_shares` tell it.
        carrier: the variable that the class is told by, such as an image that a judge looks at; the label unless given.

    Raises:
        UnknownNameError: no player has a class of the name `label`.
        GameError: a player with data has neither the label nor class shares, numbers of classes differ, or the class
            travels to no player.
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
            f"everybody without {carrier}, or reached by an edge that does not carry it: no class shares are predicted"
        )
    sizes = {len(h) for h in histograms if h is not None}
    if len(sizes) != 1:
        raise GameError(f"players have {sorted(sizes)} classes, expected one number; give each its class shares")
    filled = np.stack([np.zeros(max(sizes)) if h is None else h for h in histograms])
    return np.where(reached[:, None], filled, np.nan)


def expected_mixtures(game: Game, log: MoveLog, records: NDArray[np.int64], private: Array) -> Array:
    """The class shares that each player should generate at some moments, given what its moves heard: `[T, N, k]`.

    Moves blend the shares that all data have in a model, whatever the model: b_i ← Σ_ℓ w_ℓ b_ℓ + α_ii e_i. A player
    that has learned nothing yet has shares of 0.

    Arguments:
        game: the game, also of black boxes, whose steps are taken for whole ones.
        log: its moves.
        records: moves that each player had made at these moments, `[T, N]`.
        private: `private_mixtures` of the game, without NaN.

    Raises:
        ReplayError: moves are missing, or messages were weighted by what they say.
    """
    family = Categorical(private.shape[1])
    closed_form = ClosedForm(family, listening_matrix(game.graph), self_weights(game.graph), private, private)
    return expected_means(game, log, records, closed_form)


def _table_shares(closed_form: TableClosedForm, label: str) -> Array:
    """The class shares of tables at their fixed point; NaN for those without the label."""
    shares = [
        np.bincount(cells.part(Space((cells.space[label],))), weights=table) if label in cells.space else None
        for cells, table in zip(closed_form.game.cells, closed_form.equilibrium, strict=True)
    ]
    sizes = {len(s) for s in shares if s is not None}
    if len(sizes) != 1:
        raise GameError(f"players have {sorted(sizes)} classes, expected one number")
    return np.stack([np.full(max(sizes), np.nan) if s is None else s for s in shares])


def _reached_by(game: Game, carrier: str) -> NDArray[np.bool_]:
    """Whether a variable travels along every edge by which a player hears of others, at any remove: `[N]`."""
    edges = [(j, i) for j, i, edge in game.graph.edges(data=True) if j != i and edge["alpha"] > 0]
    blind = {player for player in game.players if carrier not in game.space(player)}
    blind |= {i for j, i in edges if carrier not in game.edge_space(j, i)}
    while listeners := {i for j, i in edges if j in blind} - blind:
        blind |= listeners
    return np.array([player not in blind for player in game.players])


def _private_shares(game: Game, player: Hashable, label: str | None) -> Array | None:
    """Class shares of a player's private rows, `[k]`; None where it has none."""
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
    """½ Σ |p − q| of two distributions `[k]`: from 0, alike, to 1, nothing in common.

    >>> total_variation(np.array([0.5, 0.5]), np.array([1.0, 0.0]))
    0.5
    """
    return float(np.abs(p - q).sum() / 2)
