"""The metrics that are recorded for each player."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

from ..games import Batch
from ..topology.old_names import forward_moved_names
from .models.protocol import (
    Request,
)
from .player import Player
from .scores import mean_log_density, model_failures


@dataclass(frozen=True)
class Measure:
    """A figure that each player is asked for at measurements.

    Each entry of `MEASURES` has a column in the table `measurements` and in `players.json`, a panel and a column in
    reports, and a name in trackers, and studies can ask for it.

    Arguments:
        name: of its column.
        meaning: what it is, in a few words.
        read: how a player answers; None where it does not apply. It changes nothing about how the player plays on.
        unit: of its value; empty for a plain number.
    """

    name: str
    meaning: str
    read: Callable[[Player], float | None]
    unit: str = ""

    @property
    def title(self) -> str:
        """Its meaning with the unit."""
        return f"{self.meaning} ({self.unit})" if self.unit else self.meaning


def held_out(player: Player) -> float | None:
    """Mean log-density of the private holdout under the player's model, in nats a row.

    A row with gaps is scored on the variables that it holds. The result is None without holdout, for a model that has
    no log-density (on the boundary there is none either), and while the model knows nothing.

    Raises:
        ModelError: the model failed.
    """
    parts = player.spec.holdout_parts
    if not player.ready or not parts:
        return None
    with model_failures(player, "log_density"):
        means = [mean_log_density(player.model, part) for part in parts]
    total = sum(map(len, parts))
    shares = [mean * (len(part) / total) for mean, part in zip(means, parts, strict=True) if mean is not None]
    return sum(shares) if len(shares) == len(parts) else None


MEASURES: Final = (Measure("held_out", "held-out log-density", held_out, "nats a row"),)
"""The figures, in the order of their columns."""


def figures(player: Player) -> dict[str, float | None]:
    """The answers of one player to all of `MEASURES`, by name.

    Raises:
        ModelError: the model failed.
    """
    return {measure.name: measure.read(player) for measure in MEASURES}


def measure(player: Player, n: int) -> Batch | None:
    """n rows that the player's model generates, from a stream of their own; None while it knows nothing.

    Raises:
        ModelError: the model failed.
    """
    if not player.ready:
        return None
    rows: Batch = Request(player.name, player.moves, player.model, "generate", n, player.streams["measure"]).answer()
    return rows


forward_moved_names(__name__)
