"""Chooses the features on which the players of a game are compared with its equilibrium."""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from ..families.base import Array
from ..game import Game, common_family
from ..player_spec import PlayerSpec
from ..space import Batch, Space
from ..specs.task import numeric_target
from ..theory.coverage import FUNCTIONS, not_covered
from ..training_weights import unreached_players
from ..variables.variable import Variable, is_text
from .features import FEATURES, FeatureMap, hashed_trigrams, numbers_of

_SCALED_PLAYERS, _SCALED_ROWS = 32, 64
"""The number of players, and of rows of each, from which the scales of the variables are estimated."""

_SMALLEST_SCALE = 0.5
"""The smallest scale of an array's element relative to the median, so that nearly constant pixels count little."""


def needs_embedding(game: Game) -> bool:
    """Returns whether the players seek an equilibrium that their own parameters cannot be compared with."""
    return game.exchange is None and common_family(game) is None and len(game.tables) < len(game.specs)


def why_not_embedded(game: Game) -> str | None:
    """Returns a clause that says why a game that `needs_embedding` has no distance to an equilibrium, or None."""
    if reason := not_covered(game, apart_from=FUNCTIONS):
        return reason
    if not game.anchored and unreached_players(game):
        return "real data does not reach all players"
    if not _common_variables(game):
        return "no variable is both observed and published by all players"
    return None


def feature_map_of(game: Game) -> FeatureMap | None:
    """Returns the features of a game, or None if it has none. They never depend on rows under a privacy budget."""
    if not needs_embedding(game) or why_not_embedded(game):
        return None
    variables = _common_variables(game)
    readable = [spec for spec in game.specs.values() if has_readable_rows(spec)]
    sample = [rows for k in _spaced(len(readable), _SCALED_PLAYERS) for rows in _some_rows(readable[k])]
    scales = {v.name: _scale(v, sample) for v in variables if v.kind != "categorical" or is_text(v)}
    first = next(iter(game.specs.values()))
    known = {name: scale for name, scale in scales.items() if scale is not None}
    return FeatureMap(Space(tuple(variables)), known, first.label or numeric_target(first))


def uncompared_variables(game: Game) -> list[str]:
    """Returns the names of the variables that some player publishes, but that the features of the game leave out."""
    if not needs_embedding(game):
        return []
    compared = {variable.name for variable in _common_variables(game)}
    names = dict.fromkeys(v.name for space in _spaces(game) for v in space if v.publish and v.gap_of is None)
    return [name for name in names if name not in compared]


def has_readable_rows(spec: PlayerSpec) -> bool:
    """Returns whether this process holds a player's private rows, and no privacy budget protects them."""
    return spec.private is None and bool(spec.parts)


def _spaces(game: Game) -> list[Space]:
    return list({id(spec.variables): spec.variables for spec in game.specs.values()}.values())


def _common_variables(game: Game) -> list[Variable]:
    """Returns the variables that all players send, and have in some of their rows.

    A best response is linear only on these.
    """
    spaces = _spaces(game)
    sent = [replace(variable, publish=True) for variable in spaces[0]]
    for space in spaces:
        sent = [variable for variable in sent if variable.name in space and space[variable.name] == variable]
    observed = {variable.name for variable in sent if variable.gap_of is None}
    for spec in game.specs.values():
        observed.difference_update(spec.awaits)
        if parts := _training_spaces(spec):  # A model imputes a column that its player lacks altogether.
            observed &= {name for part in parts for name in part.names}
    return [variable for variable in sent if (variable.gap_of or variable.name) in observed]


def _training_spaces(spec: PlayerSpec) -> Sequence[Space]:
    if spec.private is not None:  # The pattern of missing values is private too.
        return ()
    return [rows.space for rows in spec.parts] if spec.summary is None else spec.summary.variables


def _some_rows(spec: PlayerSpec) -> list[Batch]:
    count = spec.rows
    return [rows.select(_spaced(len(rows), -(-_SCALED_ROWS * len(rows) // count))) for rows in spec.parts]


def _spaced(count: int, most: int) -> list[int]:
    return [k * count // min(count, most) for k in range(min(count, most))]


def _scale(variable: Variable, sample: Sequence[Batch]) -> Array | None:
    """Returns the scale of each element, from the rows or else from the declaration, or None if it is unknown."""
    if is_text(variable):
        counts = [hashed_trigrams(variable, rows) for rows in sample if variable.name in rows.space]
        square = (np.concatenate(counts) ** 2).mean() if counts else 0.0
        return np.sqrt([square or variable.size / FEATURES])
    values = [numbers_of(variable, rows) for rows in sample if variable.name in rows.space]
    if values and variable.kind != "binary":
        pooled = np.concatenate(values)
        pooled = pooled.clip(*np.quantile(pooled, [0.01, 0.99], axis=0, method="nearest"))  # Outliers must not count.
        if (varies := np.ptp(pooled, axis=0) > 0).any():
            deviations: Array = pooled.std(axis=0)
            return deviations.clip(min=_SMALLEST_SCALE * np.median(deviations[varies]))
    is_standardised = variable.units is not None and variable.units.deviation != 1
    if is_standardised or variable.kind == "count":
        return np.ones(variable.size)
    if variable.kind == "binary":
        return np.full(variable.size, 0.5)
    low, high = variable.bounds
    return np.full(variable.size, (high - low) / 4) if 0 < high - low < np.inf else None
