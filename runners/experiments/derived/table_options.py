"""The derived options of the table model."""

from collections.abc import Collection
from typing import Any

import numpy as np

from ....agents import TreeModel
from ....agents.models.protocol import Array
from ....agents.models.trees.class_prior import Prior
from ....games import PlayerSpec
from ....games.data.reading_rules import DataRule
from ....games.personal import Personal
from ..experiment import Experiment, left_out
from ..left_out import DEFAULT_TREES
from ..sections.data.summaries import target_of
from ..sections.model.entries import given_options, has_own_kinds
from ..sections.model.lookup import kind_finder

_SMALLEST_SKEW = 0.1
"""The excess over chance at which the mean distance of the players' class shares from the pooled ones is label skew."""

_REMAINING_SKEW = 1 / 3
"""Roughly the part of the skew that remains in the rows that a player receives on a sparse graph."""

_EFFECT_SCALE = 2.5
"""Each hop redraws the labels from a logistic regression, so its regularisation adds up for distant classes."""


def table_options(
    experiment: Experiment, players: Collection[PlayerSpec], everyone: Collection[PlayerSpec]
) -> dict[str, Any]:
    """Returns the derived options of the players' trees that are not given. Label skew is that of `everyone`."""
    if experiment.privacy.has_budget or not all(map(_has_trees_without_copy, players)):
        return {}
    open_options = _open_options(experiment)
    wanted: dict[str, Any] = {}
    if (prior := prior_under_skew(everyone)) is not None:
        wanted |= {"prior": prior, "effect_scale": _EFFECT_SCALE}
    if has_default_trees(experiment):
        if "effect_scale" in open_options:  # It asks for the logistic regression, which clusters replace.
            wanted["clusters"] = True
        if may_pass_rows_on(experiment):
            wanted |= {"resample": True, **target_option(experiment, players)}
    return {name: value for name, value in wanted.items() if name in open_options}


def target_option(experiment: Experiment, players: Collection[PlayerSpec]) -> dict[str, Any]:
    """Returns the option that names the numeric target of all players, if they have one."""
    targets = {target_of(experiment, spec) for spec in players}
    return {"target": targets.pop()} if len(targets) == 1 and None not in targets else {}


def has_default_trees(experiment: Experiment) -> bool:
    """Returns whether an experiment on a table names no model, and has no privacy budget."""
    if DataRule.DERIVED_TABLE_MODELS not in experiment.data.rules:
        return False
    model = experiment.model
    names_model = "model.kind" not in left_out(experiment) or has_own_kinds(model)
    return model.kind == DEFAULT_TREES and not names_model and not experiment.privacy.has_budget


def may_pass_rows_on(experiment: Experiment) -> bool:
    """Returns whether `resample` is safe. A shared pool sends real rows, and it would undo stratified sampling."""
    is_game = experiment.play.exchange == "data"
    return is_game and not experiment.commons and experiment.gossip.sampling == "independent"


def prior_under_skew(players: Collection[PlayerSpec]) -> Prior | None:
    """Returns the prior that is likely to be closest to the pooled class shares, or None if there is no label skew.

    The pooled shares themselves would be the best prior, but no player knows them.
    """
    labelled = [(spec, shares) for spec in players if (shares := class_shares_of(spec)) is not None and spec.rows]
    tasks = {(spec.label, len(shares)) for spec, shares in labelled}
    if len(tasks) != 1:
        return None
    rows = np.array([spec.rows for spec, _ in labelled], np.float64)
    return _closest_prior(np.array([shares for _, shares in labelled]), rows)


def _closest_prior(shares: Array, rows: Array) -> Prior | None:
    """Chooses by total variation distances, from the players' class shares, `[N, classes]`, and row counts, `[N]`."""
    pooled = np.average(shares, axis=0, weights=rows)
    skew = np.abs(shares - pooled).sum(axis=1).mean() / 2
    by_chance = np.sqrt(pooled * (1 - pooled) / rows[:, None]).sum(axis=1).mean() / 2
    if skew - by_chance < _SMALLEST_SKEW:
        return None
    imbalance = np.abs(pooled - 1 / len(pooled)).sum() / 2
    return "equal" if imbalance < _REMAINING_SKEW * skew else "received"


def _has_trees_without_copy(spec: PlayerSpec) -> bool:
    """Returns whether a player has trees, and no personal copy of them, whose prior should stay the player's own."""
    has_copy = isinstance(spec.personal, Personal) and spec.personal.like_generator
    return spec.traits is not None and issubclass(spec.traits.model_class, TreeModel) and not has_copy


def _open_options(experiment: Experiment) -> set[str]:
    """Returns the options that can be set for all players."""
    model = experiment.model
    given = given_options(model)
    if "label" in given or has_own_kinds(model):
        return set()
    kind = kind_finder(experiment)(model.kind, model.options)
    if not kind.declared:  # Another constructor may set the options itself.
        return set()
    return set(kind.options) - given


def class_shares_of(spec: PlayerSpec) -> Array | None:
    """Returns the class shares of a player's rows, also if the driver has only their summary."""
    if spec.class_shares is None and spec.summary is not None:
        return spec.summary.class_shares
    return spec.class_shares
