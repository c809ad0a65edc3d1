"""The held-out rows of all players, on which models are scored if there are no test rows."""

from collections.abc import Container, Hashable

from ....games import Batch, Game
from .scores import most_densities, thinned


def pooled_held_out(game: Game, absent: Container[Hashable] = ()) -> list[Batch]:
    """Returns a list with one batch, which is an evenly spaced sample of the present players' complete held-out rows.

    The list is empty unless at least two players have such rows in this process, all over the same variables.
    """
    held_out = [spec.holdout for player, spec in game.specs.items() if spec.holdout and player not in absent]
    if len(held_out) < 2 or len({rows.space for rows in held_out}) > 1:
        return []
    return thinned([Batch.concatenate(held_out)], most_densities(held_out[0].space))
