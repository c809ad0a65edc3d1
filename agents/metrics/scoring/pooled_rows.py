"""The held-out rows of all players, on which models are scored if there are no test rows."""

from ....games import Batch, Game
from .scores import most_densities, thinned

MOST_REBUILT = 200
"""The largest number of players for which gains are measured on the pooled held-out rows of all players."""


def pooled_held_out(game: Game) -> list[Batch]:
    """Returns a list with one batch, which is an evenly spaced sample of all players' complete held-out rows.

    The list is empty unless at least two players have such rows in this process, all over the same variables.
    """
    held_out = [spec.holdout for spec in game.specs.values() if spec.holdout]
    if len(game.players) > MOST_REBUILT or len(held_out) < 2 or len({rows.space for rows in held_out}) > 1:
        return []
    return thinned([Batch.concatenate(held_out)], most_densities(held_out[0].space))
