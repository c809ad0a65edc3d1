"""Spends a share of the privacy budgets on the choice of the categories that an experiment does not declare."""

from collections.abc import Hashable, Mapping, Sequence

import numpy as np

from .....games import Privacy
from .....games.data.errors import abridged
from .....games.data.pipeline import PreparedData
from .....games.data.preprocessing.chosen_categories import choose_categories, undeclared
from .....games.families.base import Array
from .....games.privacy import PrivacyError
from .....games.releases.selection import default_share, row_weight
from ...experiment import Experiment
from ..data.entries import selects_categories
from ..data.loading import prepared_data
from .budgets import budgets_of


def with_chosen_categories(experiment: Experiment, players: Sequence[Hashable], wanted: Sequence[int]) -> Experiment:
    """Returns the experiment with its `privacy.categories`, which are drawn unless it has those of its variables.

    Raises:
        PrivacyError: the players read their own rows, or too many rows have rare classes.
    """
    section = experiment.privacy
    if not selects_categories(experiment):
        return experiment
    unchosen = _with_privacy(experiment, categories={})
    budgets = budgets_of(unchosen, players)
    prepared = prepared_data(unchosen, players, wanted)
    sources = zip(prepared.datasets, prepared.preprocessors, strict=True)
    found = {name: one.batch.space[name] for one, own in sources for name in undeclared(one, own.source, own.spec)}
    if not budgets or not found:
        return unchosen
    if section.selection and found.keys() == section.categories.keys():
        return experiment
    if experiment.data.where == "players":
        raise PrivacyError(
            "with data.where: players, no process has all rows to choose categories within the budget; declare "
            f"{abridged(list(found), 8)} in data.schema, or the classes in data.classes"
        )
    weights = _row_weights(prepared, {k: budgets.get(players[k]) for k in prepared.parts})
    share = section.selection or default_share(weights, sum(v.kind == "categorical" for v in found.values()))
    strictest = min(budgets.values(), key=lambda budget: budget.delta)
    chosen = choose_categories(prepared.datasets, list(found), prepared.spec, weights, strictest, share)
    return _with_privacy(experiment, selection=share, categories=chosen)


def _with_privacy(experiment: Experiment, **keys: object) -> Experiment:
    return experiment.model_copy(update={"privacy": experiment.privacy.model_copy(update=keys)})


def _row_weights(prepared: PreparedData, budgets: Mapping[int, Privacy | None]) -> Array:
    """Returns the weight of each row of the data sets. It is the least of its players, and 0 if it has none."""
    weights = {id(dataset): np.full(len(dataset), np.inf) for dataset in prepared.datasets}
    for k, part in prepared.parts.items():
        own = weights[id(part.dataset)]
        rows = np.concatenate([part.training_rows, part.held_out_rows])
        own[rows] = np.minimum(own[rows], row_weight(budgets[k]))
    joined = np.concatenate([weights[id(dataset)] for dataset in prepared.datasets])
    return np.where(np.isinf(joined), 0.0, joined)
