"""Tells the owners of a table when their rows are too few for their privacy budget."""

import math

from .....agents.models.trees.release import NOISY, fewest_rows
from .....games import FleetGame, Game, PlayerSpec
from .....games.data.errors import abridged
from .....games.data.tables.grid import Grid
from .....games.game import title_of
from .....games.privacy import release_noise


def few_rows_notes(game: Game | FleetGame) -> tuple[str, ...]:
    """Returns a note on the players of a table whose release is mostly noise, if there are any.

    The note depends only on what is public: the budgets, the variables and the numbers of rows.
    """
    if isinstance(game, FleetGame):
        return ()
    needs = {player: _fewest(spec) for player, spec in game.specs.items()}
    few = [player for player, spec in game.specs.items() if spec.rows < needs[player]]
    if not few:
        return ()
    listed = abridged([f"{title_of(game.graph, p)} ({game.specs[p].rows:,} of {needs[p]:,})" for p in few], 4)
    return (
        f"too few rows for the privacy budget, so what these players send of their own rows is mostly noise: {listed}; "
        "use more rows, fewer columns or a larger privacy.epsilon",
    )


def _fewest(spec: PlayerSpec) -> int:
    """Returns the number of rows at which the noise on a share or a mean is `NOISY`, or 0 if that does not apply."""
    if spec.private is None or not any(column.variable in spec.variables for column in spec.columns):
        return 0
    if spec.family is not None:
        return math.ceil(release_noise(spec.family, 1, spec.private) / NOISY)
    traits = spec.traits
    trees = traits is not None and traits.name == "TreeModel"
    return fewest_rows(len(Grid(spec.variables).fields), spec.private) if trees else 0
