"""How verifiers that prefer rows near a point move the equilibrium of every player."""

from collections.abc import Collection, Hashable
from dataclasses import dataclass, replace

import numpy as np

from ..adversaries import Near
from ..families.base import Array
from ..game import Game
from .collapse import location_statistics
from .equilibrium import ClosedForm, NoClosedFormError


@dataclass(frozen=True, eq=False)
class Curation:
    """How much nearer verifiers bring players to what their users want; negative where they lead away.

    Distances are those of `wanted_distances`.

    Arguments:
        distance: of each player without any verifier, `[N]`.
        nearer: what the verifier of j alone does for player i, `[N, N]`; row i is the one that is led.
        together: what all of them do, `[N]`.
    """

    distance: Array
    nearer: Array
    together: Array


def predict_curation(game: Game) -> Curation:
    """Compares the equilibria with all verifiers, with each alone, and with none.

    A verifier shifts what its player takes from others towards a point, and that travels on as the player's own data
    do, by the influence matrix B. So where all pull equally hard, some to one side and some to the opposite one, a
    player is led to its own side exactly if more than half of its model comes from players of that side.

    Arguments:
        game: players of one exponential family with verifiers that prefer rows `near` a point.

    Raises:
        NoClosedFormError: other players or verifiers, or no verifier at all.

    Source: Wei, Zhang & Zhang, 2026 (arXiv 2605.29267), for the question.
    """
    judging = [player for player in game.players if game.specs[player].verifier is not None]
    alone = wanted_distances(game, equilibrium_with(game, ()))
    nearer = np.zeros((len(alone), len(alone)))
    for k, player in enumerate(game.players):
        if player in judging:
            nearer[:, k] = alone - wanted_distances(game, equilibrium_with(game, (player,)))
    return Curation(alone, nearer, alone - wanted_distances(game, equilibrium_with(game, judging)))


def equilibrium_with(game: Game, judging: Collection[Hashable]) -> Array:
    """μ* if only some players use their verifiers: `[N, d]`."""
    specs = {p: spec if p in judging else replace(spec, verifier=None) for p, spec in game.specs.items()}
    return ClosedForm.of(Game(game.graph, specs, anchored=game.anchored)).equilibrium


def wanted_distances(game: Game, means: Array) -> Array:
    """Root mean square between a player's means and the point of its verifier: `[N]`, NaN of those without one.

    Arguments:
        means: mean parameters of all players, `[N, d]`.

    Raises:
        NoClosedFormError: no player has a verifier that prefers rows near a point.
    """
    verifiers = [game.specs[player].verifier for player in game.players]
    points = [v.score.point if v is not None and isinstance(v.score, Near) else np.nan for v in verifiers]
    family = game.specs[game.players[0]].family
    if family is None or np.isnan(points).all():
        raise NoClosedFormError("no player has a verifier that prefers rows near a point")
    apart = means[:, : location_statistics(family)] - np.array(points)[:, None]
    return np.asarray(np.sqrt((apart**2).mean(axis=1)), np.float64)
