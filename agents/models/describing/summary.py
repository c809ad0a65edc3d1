"""The summary of a game, from which a generator recommends its options."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np

from ....games import PlayerSpec
from ..protocol import Array

_SMALLEST_SKEW = 0.1
"""The excess over chance at which the mean distance of the players' class shares from the pooled ones is label skew."""

_REMAINING_SKEW = 1 / 3
"""Roughly the part of the skew that remains in the rows that a player receives on a sparse graph."""


@dataclass(frozen=True, kw_only=True)
class GameSummary:
    """What a generator may know about a game. Under a privacy budget, it must not use the values of private rows.

    Arguments:
        players: the players that have the generator. They may have summaries in place of their rows.
        everyone: all players of the game.
        targets: the names of the players' numeric targets, with None for a player that has none.
        given: the options that the experiment gives.
        is_built_in: whether the generator is the built-in one itself, and not a user's class that derives from it.
        has_budget: whether any player has a privacy budget.
        uses_recipe: whether `privacy.recipe` asks for the options that suit a budget.
        may_resample: whether received rows may be sent on.
    """

    players: Sequence[PlayerSpec]
    everyone: Sequence[PlayerSpec]
    targets: Collection[str | None]
    given: Mapping[str, Any]
    is_built_in: bool
    has_budget: bool
    uses_recipe: bool
    may_resample: bool


def class_count(spec: PlayerSpec) -> int:
    """Returns the number of classes of a player's label, or 1 if it has none."""
    if spec.label is None or spec.label not in spec.variables:
        return 1
    return spec.variables[spec.label].categories or 1


def class_shares_of(spec: PlayerSpec) -> Array | None:
    """Returns the class shares of a player's rows, also if the driver has only their summary."""
    if spec.class_shares is None and spec.summary is not None:
        return spec.summary.class_shares
    return spec.class_shares


def prior_under_skew(players: Collection[PlayerSpec]) -> str | None:
    """Returns the class prior that is likely to be closest to the pooled class shares, or None without label skew.

    The pooled shares themselves would be the best prior, but no player knows them.
    """
    labelled = [(spec, shares) for spec in players if (shares := class_shares_of(spec)) is not None and spec.rows]
    tasks = {(spec.label, len(shares)) for spec, shares in labelled}
    if len(tasks) != 1:
        return None
    rows = np.array([spec.rows for spec, _ in labelled], np.float64)
    return _closest_prior(np.array([shares for _, shares in labelled]), rows)


def _closest_prior(shares: Array, rows: Array) -> str | None:
    """Chooses by total variation distances, from the players' class shares, `[N, classes]`, and row counts, `[N]`."""
    pooled = np.average(shares, axis=0, weights=rows)
    skew = np.abs(shares - pooled).sum(axis=1).mean() / 2
    by_chance = np.sqrt(pooled * (1 - pooled) / rows[:, None]).sum(axis=1).mean() / 2
    if skew - by_chance < _SMALLEST_SKEW:
        return None
    imbalance = np.abs(pooled - 1 / len(pooled)).sum() / 2
    return "equal" if imbalance < _REMAINING_SKEW * skew else "received"
