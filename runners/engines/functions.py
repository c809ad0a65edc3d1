"""The engine functions by name."""

from collections.abc import Iterator
from inspect import unwrap
from typing import Any, cast

from ...games import Game
from .fleet.simulation import fleet
from .local.loop import rounds, virtual
from .observation import Engine, Observation


def _ray(game: Game, **options: Any) -> Iterator[Observation]:
    return _import_cluster()(game, **options)


def _import_cluster() -> Engine:
    from .cluster.play import cluster  # Ray is slow to import.

    return cast("Engine", cluster)  # It yields pauses only on request.


ENGINES = cast("dict[str, Engine]", {"fleet": fleet, "ray": _ray, "rounds": rounds, "virtual": virtual})
"""The functions that implement the engines, by engine name. The built-in engine objects call them."""


def unchecked(name: str) -> Engine:
    """Returns the function of an engine without its support check."""
    return cast("Engine", unwrap(_import_cluster() if name == "ray" else ENGINES[name]))
