"""Reads single metrics of a player."""

from nashgossip.agents import Player
from nashgossip.agents.metrics.measures import figures


def held_out(player: Player) -> float | None:
    return figures(player)["held_out"]
