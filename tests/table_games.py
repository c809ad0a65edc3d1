"""Random games of joint tables and the law of their noise."""

from nashgossip.games._compat.released import forecast_tables, total_variation_law
from nashgossip.runners._compat.released import random_table_game

__all__ = ["predicted_tables", "random_table_game", "total_variation_law"]


def predicted_tables(game, rounds):
    """Means and covariances of every player's table after some rounds."""
    found = forecast_tables(game, rounds)
    return found.tables, found.covariances
