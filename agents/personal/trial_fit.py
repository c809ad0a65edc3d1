"""Finds a user's predictor that cannot be trained, before a new game is played.

A stored run is not checked, because its generators remain usable without the predictor.
"""

import warnings
from collections.abc import Hashable, Sequence
from typing import Any

import numpy as np

from ...games import Batch, Game
from ...games.checks.personal_scope import personal_variables
from ...games.model_traits import building_on_cpu
from ...games.personal import Personal
from ..models.protocol import Source, own_sources
from ..models.scikit_learn.predictor import SklearnPredictor
from .building import inputs_of, personal_model_of, unusable

_SAMPLE_ROWS = 200
"""The size of the first trial, unless there are too many classes for `_REPEATS` rows of each."""

_REPEATS = 10
"""The number of copies of each row that rules out too few rows as the cause of a failure, even with ten folds."""


def require_fit(game: Game) -> None:
    """Checks each distinct network and scikit-learn estimator of a game, and raises `GameError` if one is unusable.

    An estimator is fitted to a small sample of all players' rows.
    """
    # Whether a game is played must not depend on rows under a privacy budget.
    rows = [part for spec in game.specs.values() if spec.private is None for part in spec.parts]
    tried: set[Hashable] = set()
    for player, spec in game.specs.items():
        personal = spec.personal
        if not isinstance(personal, Personal) or isinstance(personal.kind, str):
            continue
        try:
            key = (repr(personal.kind), repr(personal.options), *personal_variables(spec))
            if key in tried:
                continue
            tried.add(key)
            with building_on_cpu():
                model: Any = personal_model_of(spec, 0)
            if inputs_of(model) is not None and hasattr(model, "check"):
                model.check()
            if isinstance(model, SklearnPredictor):
                _try_fit(model, rows, spec.rows + sum(game.specs[j].samples for j in game.graph.pred[player]))
        except Exception as error:
            raise unusable(player, error) from error


def _try_fit(model: SklearnPredictor, batches: Sequence[Batch], expected_rows: int) -> None:
    """Fits an estimator to a few rows of each class, or if that fails, to more rows than its player expects."""
    label = model.inputs.label
    usable = [source.batch for source in model.inputs.labelled([Source(batch, 1.0) for batch in batches])]
    usable = [batch for batch in usable if batch.space[label].categories == model.space[label].categories]
    if not usable:
        return
    rng = np.random.default_rng(0)
    with warnings.catch_warnings(action="ignore"):  # A warning about a sample says nothing about the real fit.
        try:
            model.learn(own_sources(_first_rows(model, usable), 1.0), rng)
        except ValueError:
            count = sum(map(len, usable))
            copies = min(max(_REPEATS, expected_rows // count + 1), model.rows // count + 1)
            model.learn(own_sources(usable * copies, 1.0), rng)


def _first_rows(model: SklearnPredictor, batches: Sequence[Batch]) -> list[Batch]:
    """Returns the first rows of each class. With a numeric target, all rows count as one class."""
    inputs = model.inputs
    wanted = np.full(inputs.outputs, max(_REPEATS, _SAMPLE_ROWS // inputs.outputs))
    taken = []
    for batch in batches:
        classes = np.zeros(len(batch)) if inputs.is_numeric else batch[inputs.label]
        by_class = [np.flatnonzero(classes == k)[:count] for k, count in enumerate(wanted)]
        wanted -= list(map(len, by_class))
        if len(rows := np.concatenate(by_class)):
            taken.append(batch.select(rows))
    return taken
