"""The columns that describe the game which a trial played: its spectral gap and its derived settings."""

import re
from typing import Any

from ....games import FleetGame, Game
from ....topology import spectral_gap
from ...experiments.derived.settings import DerivedSettings

SPECTRAL_GAP = "spectral_gap"
DERIVED_SETTINGS = "derived_settings"

_MOST_PLAYERS = 300
"""Beyond this size, the eigenvalues can take longer than a trial, so only the measure `graph` computes them."""


def setup_columns(game: Game | FleetGame, derived: DerivedSettings) -> dict[str, Any]:
    """Returns the values of the columns for one trial, with None for those that do not apply."""
    gap = None
    if isinstance(game, Game) and len(game.players) <= _MOST_PLAYERS:
        gap = spectral_gap(game.graph)
    return {SPECTRAL_GAP: gap, DERIVED_SETTINGS: derived_text(derived)}


def derived_text(derived: DerivedSettings) -> str | None:
    """Returns the value of the column `DERIVED_SETTINGS`. The keys of `play` come first."""
    return ", ".join(derived.assignments()) or None


def derived_values(text: str | None) -> dict[str, str]:
    """Reads a result of `derived_text`, in which a key may hold the name of a site with a comma.

    >>> derived_values("play.moves=3, model.players.Boston, MA.samples=100")
    {'play.moves': '3', 'model.players.Boston, MA.samples': '100'}
    """
    return dict(re.findall(r"(.+?)=(.*?)(?:, |$)", text or ""))
