"""The trial fit that finds an unusable scikit-learn estimator before a game is played."""

import math
import warnings
from collections.abc import Iterator, Sequence
from typing import Any

import numpy as np

from ....games import Batch
from ..protocol import Source, own_sources
from .predictor import REPEATS, SklearnPredictor

_SAMPLE_ROWS = 200
"""The size of the first trial, unless there are too many classes for `REPEATS` rows of each."""


def try_fit(model: SklearnPredictor[Any], own: Sequence[Batch], everyone: Sequence[Batch], expected_rows: int) -> None:
    """Fits an estimator to a small sample of rows. If that fails, it is tried on rows more like those of the game.

    Nothing is tried unless the rows have two different targets.

    Arguments:
        model: an estimator that is not used afterwards.
        own, everyone: the private rows of the estimator's player, and of all players.
        expected_rows: the number of private and received rows that the player will hold.

    Raises:
        ValueError: the estimator failed in every trial. The error is that of the first.
    """
    errors = []
    for batches in _trials(model, own, everyone, expected_rows):
        if len({k for batch in batches for k in np.unique(batch[model.inputs.label]).tolist()}) < 2:
            continue
        try:
            with warnings.catch_warnings():
                warnings.simplefilter("ignore")  # A warning about a sample says nothing about the real fit.
                model.learn(own_sources(batches, 1.0), np.random.default_rng(0))
        except ValueError as error:
            errors.append(error)
        else:
            model.warn_of_columns()
            return
    if errors:
        raise errors[0]


def _trials(
    model: SklearnPredictor[Any], own: Sequence[Batch], everyone: Sequence[Batch], expected_rows: int
) -> Iterator[list[Batch]]:
    classes = model.inputs.outputs
    yield _first_rows(model, everyone, max(REPEATS, _SAMPLE_ROWS // classes))
    for batches in (everyone, own):
        rows = _first_rows(model, batches, max(1, model.rows // classes))
        if count := sum(map(len, rows)):
            copies = max(REPEATS, math.ceil(expected_rows / count))
            yield rows * min(copies, math.ceil(model.rows / count))


def _first_rows(model: SklearnPredictor[Any], batches: Sequence[Batch], per_class: int) -> list[Batch]:
    """Returns the first rows of each class, among those that the model can learn from.

    With a numeric target, all rows count as one class.
    """
    label = model.inputs.label
    wanted = np.full(model.inputs.outputs, per_class)
    taken = []
    for batch in batches:
        if not wanted.any():
            break
        if (
            not model.inputs.labelled([Source(batch, 1.0)])
            or batch.space[label].categories != model.space[label].categories
        ):
            continue
        classes = np.zeros(len(batch)) if model.inputs.is_numeric else batch[label]
        by_class = [np.flatnonzero(classes == k)[:count] for k, count in enumerate(wanted)]
        wanted -= list(map(len, by_class))
        if len(rows := np.sort(np.concatenate(by_class))):
            taken.append(batch.select(rows))
    return taken
