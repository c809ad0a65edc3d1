"""The engine functions by name."""

from collections.abc import Iterator
from typing import Any

from ...games import Game
from .fleet.simulation import fleet
from .local.loop import rounds, virtual
from .observation import Engine, Observation


def _ray(game: Game, **options: Any) -> Iterator[Observation]:
    from .cluster.play import cluster  # Ray is slow to import.

    return cluster(game, **options)


ENGINES: dict[str, Engine] = {"fleet": fleet, "ray": _ray, "rounds": rounds, "virtual": virtual}
"""The functions that implement the engines, by engine name.

The built-in engine objects call these functions. If a user adds an entry, `play` can also select that entry by name.
"""
