"""Evaluation metrics of a model on test rows."""

from collections.abc import Collection, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from ....games import Batch, BoundaryError, Space, SpaceError
from ....games.model_hooks import implements
from ....games.variables.variable import is_text
from ...models.protocol import (
    Array,
    GenerativeModel,
    HasByteDensity,
    HasClasses,
    HasLogDensity,
    ModelError,
    has_numeric_target,
    predicted_classes,
)
from ...parts import model_of
from ...player import Player
from ..results import Scores, TestRows
from .regression import HasLabel, predictable_parts, squared_errors
from .remembered import evaluated


def score(player: Player, test: TestRows, label: str) -> Scores | None:
    """Evaluates a player on test rows. Returns None while its model is not ready.

    The model sees the variables that occur in the player's private rows, or all its variables if there are no such
    rows.

    Raises:
        ModelError: the model failed.
    """
    if not player.ready:
        return None
    with model_failures(player, "class_probabilities or log_density"):
        scores = score_model(player.model, test, label, visible_variables(player.data))
        if player.moves or scores.by_byte is None:
            return scores
        try:
            untrained = model_of(player.spec, player.key)
            return replace(scores, untouched=score_model(untrained, test, label).bits_per_byte)
        except ValueError:  # an untrained model may be unable to score texts
            return scores


_MOST_DENSITIES = 1000

_MOST_TEXTS = 300
"""The maximum number of test texts on which a text model is evaluated."""


def score_model(model: GenerativeModel, test: TestRows, label: str, held: Collection[str] | None = None) -> Scores:
    """Evaluates a model on test rows.

    Arguments:
        model: the player's model.
        test: the test rows, with one batch for each pattern of missing variables. To classify a row, the model uses the
            variables that it shares with the row, except the label.
        label: the name of the class variable or of the numeric target; empty for unlabelled rows.
        held: the names of the variables that the model may see, which are usually the variables of the player's private
            rows. If None, the model may see all of its variables.
    """
    parts = [test] if isinstance(test, Batch) else test
    space = model.space
    if len(space.names) == 1 and all(map(is_text, space)) and isinstance(model, HasByteDensity):
        return _score_on_texts(model, Batch.concatenate([part.restrict(space) for part in parts]))
    visible = visible_rows(model, parts, label, held)
    if not visible:
        return Scores()
    total = sum(map(len, parts))
    sizes = list(map(len, visible))
    densities = [mean_log_density(model, evenly_spaced(part, _MOST_DENSITIES * len(part) / total)) for part in visible]
    log_density = pooled_mean(densities, sizes)
    if (classified := classify(model, visible, label)) is not None:
        return _classification_scores(classified, sizes, log_density)
    errors = squared_errors(model, visible, label)
    if errors is None:
        return Scores(log_density=log_density)
    return Scores(log_density=log_density, r2=errors.r2, rmse=errors.rmse)


class Classified(NamedTuple):
    """The true classes of rows, `[n]`, a model's probabilities, `[n, classes]`, and its predictions, `[n]`."""

    classes: NDArray[np.int64]
    probabilities: Array
    predicted: NDArray[np.int64]


def classify(model: GenerativeModel, parts: Sequence[Batch], label: str | None) -> Classified | None:
    """Returns the true classes of the labelled rows, and the model's probabilities and predictions for them.

    A row is used only if it has the label and at least one other variable. The result is None if there are no such
    rows, or if the model cannot predict this label.
    """
    if has_numeric_target(model.space, label):
        return None
    labelled = predictable_parts(parts, label)
    if label is None or not labelled or not isinstance(model, HasClasses) or own_label(model) not in (None, label):
        return None
    inputs = [part.restrict(part.space._without(label)) for part in labelled]
    try:
        probabilities = [evaluated(model, "class_probabilities", rows) for rows in inputs]
    except SpaceError:  # the model was built without a label
        return None
    predicted = [predicted_classes(model, rows, shares) for rows, shares in zip(inputs, probabilities, strict=True)]
    classes = np.concatenate([part[label] for part in labelled])
    return Classified(classes, np.concatenate(probabilities), np.concatenate(predicted))


def pooled_mean(means: Sequence[float | None], sizes: Sequence[int]) -> float | None:
    """Returns the mean over all rows from the means of their parts, or None if a part has none."""
    total = sum(sizes)
    terms = [mean * (size / total) for mean, size in zip(means, sizes, strict=True) if mean is not None]
    return sum(terms) if len(terms) == len(means) else None


def _classification_scores(classified: Classified, sizes: Sequence[int], log_density: float | None) -> Scores:
    """Scores the classification of rows that come in parts with these `sizes`."""
    classes, probabilities, predicted = classified
    with np.errstate(divide="ignore"):
        log_class = float(np.log(probabilities[np.arange(len(classes)), classes]).mean())
    right = predicted == classes
    by_part = tuple(float(part.mean()) for part in np.split(right, np.cumsum(sizes)[:-1])) if len(sizes) > 1 else ()
    auc = None
    if probabilities.shape[1] == 2 and len(np.unique(classes)) == 2:
        from sklearn.metrics import roc_auc_score  # imported late, so that players start without scikit-learn

        auc = float(roc_auc_score(classes, log_odds(probabilities)))
    return Scores(float(right.mean()), auc, log_class, log_density, by_part=by_part)


def log_odds(probabilities: Array) -> Array:
    """Returns the finite log-odds of class 1, `[n]`, given the probabilities of two classes, `[n, 2]`.

    An AUC ranks rows by them, because p(c = 1) alone is rounded to 1 for many rows of a confident model.

    >>> log_odds(np.array([[1e-20, 1.0], [1e-30, 1.0]])).round()
    array([46., 69.])
    """
    logs = np.log(np.asarray(probabilities, np.float64).clip(min=np.finfo(np.float64).smallest_subnormal))
    return np.asarray(logs[:, 1] - logs[:, 0])


def own_label(model: GenerativeModel) -> str | None:
    """Returns the name of the class variable that a built-in model predicts, or None if the name cannot be found.

    This variable may differ from the label of the data set.
    """
    names = [getattr(getattr(model, "family", None), "label", None), getattr(model, "label", None)]
    if implements(model, HasLabel):
        names.append(model._label)
    return next((name for name in names if isinstance(name, str) and name in model.space.labels), None)


def visible_variables(data: Sequence[Batch]) -> set[str] | None:
    """Returns the variables that occur in a player's private rows, or None if it has no rows."""
    return {name for rows in data for name in rows.space.names} or None


def visible_rows(model: GenerativeModel, test: TestRows, label: str, held: Collection[str] | None) -> list[Batch]:
    """Returns the test rows with only the variables on which the model is evaluated.

    These are the variables that the model has and that are `held`, and the label if the model has it.
    """
    visible = model.space.names if held is None else held
    parts = []
    for part in [test] if isinstance(test, Batch) else test:
        shown = tuple(v for v in part.space if v.name != label and v.name in model.space and v.name in visible)
        if part and shown:
            parts.append(part.restrict(Space((part.space[label], *shown) if label in model.space else shown)))
    return parts


def most_densities(space: Space) -> int:
    """Returns the maximum number of test rows on which the log-density of each player is computed."""
    return _MOST_TEXTS if any(map(is_text, space)) else _MOST_DENSITIES


def thinned(parts: Sequence[Batch], most: int) -> list[Batch]:
    """Subsamples batches to a total of about `most` rows.

    Each batch keeps evenly spaced rows. Their number is proportional to the size of the batch, and is at least one.
    """
    total = sum(map(len, parts))
    return [evenly_spaced(part, most * len(part) / total) for part in parts]


def evenly_spaced(rows: Batch, count: float) -> Batch:
    """Returns about `count` evenly spaced rows of a batch: at least one, and at most all."""
    most = min(len(rows), max(1, round(count)))
    return rows.select(np.linspace(0, len(rows) - 1, most).astype(np.int64))


def bits_per_byte(logs: NDArray[Any]) -> float:
    """Returns the total negative log₂-probability of the texts, divided by their total number of bytes.

    The result is comparable across tokenizers.

    Arguments:
        logs: the log-probabilities in nats that a model's `byte_log_density` returns, `[n, length + 1]`. There is one
            row per text, one column per byte, and a last column for the end of the text. NaN entries are ignored.

    >>> bits_per_byte(np.log([[0.5, 0.25, np.nan, 0.5]]))
    2.0
    """
    return float(-np.nansum(logs) / np.log(2) / max(1, np.isfinite(logs[:, :-1]).sum()))


def mean_log_density(model: GenerativeModel, rows: Batch) -> float | None:
    """Returns the mean log-density of the rows under the model, in nats per row.

    The result is None if the model has no log-density, or if it is an exponential family whose parameters are on the
    boundary of the parameter space.
    """
    if not isinstance(model, HasLogDensity):
        return None
    try:
        return float(evaluated(model, "log_density", rows).mean())
    except BoundaryError:
        return None


@contextmanager
def model_failures(player: Player, method: str) -> Iterator[None]:
    """A context manager that re-raises any exception as a `ModelError` naming the player, the move and `method`."""
    try:
        yield
    except Exception as error:
        raise ModelError.of(player.name, player.moves, method, error) from error


def _score_on_texts(model: HasByteDensity, rows: Batch) -> Scores:
    """Evaluates a text model on an evenly spaced subset of the texts."""
    if not len(rows):
        return Scores()
    logs = evaluated(model, "byte_log_density", evenly_spaced(rows, _MOST_TEXTS))
    return Scores(
        log_density=float(np.nansum(logs, axis=1).mean()),
        bits_per_byte=bits_per_byte(logs),
        by_byte=logs.astype(np.float32),
    )
