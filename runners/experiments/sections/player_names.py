"""Converts the names of players in an experiment to the nodes of its graph."""

from collections.abc import Hashable, Iterable, Mapping
from typing import Any, TypeVar

from ....topology._support.names import did_you_mean
from ....topology.formats.assembly import plain_name
from ....topology.graph import name_some
from .section import ExperimentError

T = TypeVar("T")


def players_named(names: Iterable[str], players: Iterable[Hashable], key: str) -> list[Any]:
    """Converts the player names that are given under the experiment key `key` to graph nodes.

    Names are matched regardless of leading or trailing spaces and of Unicode normalisation.

    Raises:
        ExperimentError: a name matches no player. The message suggests the closest player name.
    """
    if not (names := list(names)):
        return []
    exact = {str(player): player for player in players}
    normalized = {plain_name(name): player for name, player in exact.items()}
    nodes = []
    for name in names:
        node = exact[name] if name in exact else normalized.get(plain_name(name))
        if node is None:
            message = f"{key} names player {name!r}; the players are {name_some(exact.values())}"
            hint = did_you_mean(name, exact)
            raise ExperimentError(f"{message}; {hint}" if hint else message)
        nodes.append(node)
    return nodes


def by_player(values: Mapping[str, T], players: Iterable[Hashable], key: str) -> dict[Any, T]:
    """Converts a mapping keyed by player names into one keyed by graph nodes."""
    return dict(zip(players_named(values, players, key), values.values(), strict=True))
