"""What the tags of a generator read from a game, and what follows from them.

A generator declares its `games.ModelTags` beside its code. The runners read tags, and never ask which generator they
have.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np

from ....games import PlayerSpec
from ....games.model_traits import ModelTags, tags_of
from ....games.specs.recommendation import Options
from ..exponential_family import ExponentialFamilyModel
from ..numerics import total_variation
from ..protocol import Array

COSTLY_ROWS = 250
"""The `most_rows` of a network that generates each row token by token."""


_SMALLEST_SKEW = 0.1
"""The excess over chance at which the mean distance of the players' class shares from the pooled ones is label skew."""

_REMAINING_SKEW = 1 / 3
"""Roughly the part of the skew that remains in the rows that a player receives on a sparse graph."""

_ROWS_OF_CLUSTER = 64
"""The private rows of the whole game that each cluster needs. The mean of fewer would reveal more of single rows."""

_MOST_GROUPS = 50
"""The limit on classes × clusters. With more, the running covariance of a group rests on too few rows."""


@dataclass(frozen=True, kw_only=True)
class GameSummary:
    """What a generator may know about a game. Under a privacy budget, it must not use the values of private rows.

    Arguments:
        players: the players that have the generator. They may have summaries in place of their rows.
        everyone: all players of the game.
        targets: the names of the players' numeric targets, with None for a player that has none.
        given: the options that the experiment gives.
        is_built_in: whether the generator is a built-in kind. It is False for a user's class, even for a subclass.
        has_budget: whether any player has a privacy budget.
        uses_recipe: whether `privacy.recipe` asks for the options that suit a budget.
    """

    players: Sequence[PlayerSpec]
    everyone: Sequence[PlayerSpec]
    targets: Collection[str | None]
    given: Mapping[str, Any]
    is_built_in: bool
    has_budget: bool
    uses_recipe: bool


def tags_of_player(spec: PlayerSpec) -> ModelTags:
    """Returns the tags of the class of a player's black box, which may differ from those of its factory."""
    return ModelTags() if spec.traits is None else tags_of(spec.traits.model_class)


def learns_in_one_move(model: Any, tags: ModelTags) -> bool:
    """Returns whether one call of `learn` takes up all that its sources hold. Otherwise a generator trains gradually.

    >>> from nashgossip.agents import NaiveBayesModel, PPCAModel
    >>> [learns_in_one_move(model, model.model_tags) for model in (NaiveBayesModel, PPCAModel)]
    [True, False]
    """
    is_family = isinstance(model, type) and issubclass(model, ExponentialFamilyModel)
    return tags.few_exchanges or tags.refits or is_family


def trains_on_release(spec: PlayerSpec) -> bool:
    """Returns whether a generator has a budget and no scores, so that no copy of it ever sees a private row."""
    if not spec.is_measured or spec.traits is None:
        return False
    return not spec.traits.classifies and not hasattr(spec.traits.model_class, "log_density")


# --- what recommendations read from a game ----------------------------------------------------------------------------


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
    imbalance = total_variation(pooled, 1 / len(pooled))
    return "equal" if imbalance < _REMAINING_SKEW * skew else "received"


def cluster_options(spec: PlayerSpec, options: Mapping[str, Any], rows: int) -> Options:
    """Returns the option `clusters` of a player, unless it is given; see `ModelTags.implied_options`."""
    if "clusters" in options:
        return {}
    groups = min(rows // _ROWS_OF_CLUSTER, _MOST_GROUPS)
    return {"clusters": max(groups // class_count(spec), 1)}
