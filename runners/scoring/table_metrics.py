"""Metrics of a synthetic table: detector AUC, TSTR (train on synthetic, test on real) and nearest real rows."""

from collections.abc import Sequence
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from ...agents.metrics.scoring.comparison import share_below
from ...agents.models.protocol import limited_threads
from ...games.families.base import Array
from ...games.folds import deal, independent_rows
from ...games.metadata.grid import PRESENT, Cells, Field
from ...games.space import Groups
from .table_rows import Sample

FOLDS = 3

_MOST_CATEGORIES = 250
"""The number of categories of a column that are kept as classifier features.

Rarer categories are merged, because scikit-learn's gradient boosting accepts at most 255.
"""


class Metric(NamedTuple):
    """A metric of generated rows with its reference value.

    Arguments:
        value: the result for generated rows.
        reference: the result for real rows, measured or expected; None if it is unknown.
        error: the approximate standard error of `value`; None if it was not estimated.
    """

    value: float
    reference: float | None
    error: float | None = None


def detector_auc(fields: Sequence[Field], real: Cells, generated: Cells, groups: Groups | None = None) -> Metric:
    """Returns the cross-validated AUC of gradient boosting at separating generated from real rows.

    `groups` are those of the real rows. There must be one for each fold.

    Source: Lopez-Paz & Oquab, *Revisiting classifier two-sample tests*, 2017.
    """
    (first, second), categorical = _features(fields, [real, generated])
    X, y = np.concatenate([first, second]), np.repeat([0, 1], [len(first), len(second)])
    fold_of_row = np.r_[deal(np.arange(len(first)), groups, FOLDS), np.arange(len(first), len(y)) % FOLDS]
    folds = [fold_of_row == fold for fold in range(FOLDS)]
    aucs = [_auc(y[test] == 1, _predict(X[~test], y[~test], X[test], categorical, 2)[:, 1]) for test in folds]
    auc = float(np.mean(aucs))
    return Metric(auc, 0.5, _auc_error(auc, len(second), independent_rows(len(first), groups)))


def pooled_tstr_auc(
    fields: Sequence[Field], label: int, classes: Sequence[int], training: Cells, generated: Cells, test: Cells
) -> Metric:
    """Trains gradient boosting on generated rows, and returns its AUC on real test rows.

    This method is known as TSTR (train on synthetic, test on real). The reference value of the result is the AUC of a
    second classifier that is trained on real rows. The quality report calls it once, with the pooled rows of all
    players. The benchmark's `tstr_auc` scores each player on its own rows instead, with a smaller classifier.

    Arguments:
        fields: the columns.
        label: the index of the column that holds the class. No row may lack a value in this column.
        classes: the classes whose one-vs-rest AUCs are averaged. All others are merged into one.
        training, generated: the rows that the two classifiers are trained on.
        test: the real rows on which both are scored.

    Source: Esteban, Hyland & Rätsch, *Real-valued (medical) time series generation with recurrent conditional GANs*,
    2017.
    """
    samples = [generated, training, test]
    X, categorical = _features_without(label, fields, samples)
    codes = np.full(fields[label].categories, len(classes))
    codes[list(classes)] = np.arange(len(classes))
    y = [codes[cells.values[:, label].astype(np.int64)] for cells in samples]
    aucs = []
    for k in range(2):
        probabilities = _predict(X[k], y[k], X[2], categorical, len(classes) + 1)
        aucs.append(float(np.mean([_auc(y[2] == c, probabilities[:, c]) for c in range(len(classes))])))
    return Metric(*aucs)


def pooled_tstr_r2(fields: Sequence[Field], target: int, training: Cells, generated: Cells, test: Cells) -> Metric:
    """Returns the R² of TSTR for the numeric column `target`, which must vary in `test`; see `pooled_tstr_auc`."""
    samples = [generated, training, test]
    X, categorical = _features_without(target, fields, samples)
    y = [cells.values[:, target] for cells in samples]
    errors = [_predict(X[k], y[k], X[2], categorical, None) - y[2] for k in range(2)]
    return Metric(*(float(1 - np.mean(error**2) / y[2].var()) for error in errors))


def nearest_is_training(fields: Sequence[Field], training: Sample, held_out: Sample, generated: Cells) -> Metric:
    """Tests whether generated rows lie closer to the training rows than to the held-out rows.

    The value of the result is the share of generated rows whose nearest real row is a training row. Its reference is
    the share that is expected by chance.

    The distance is Gower's, and ties are split evenly. Suppose that the model does not depend on which rows were held
    out. The probability that the nearest real row is a training row then depends on the player that owns the row. It
    equals the share of that player's rows that are training rows. The reference is computed from these probabilities,
    so it remains valid if players hold different populations or hold out different shares.
    """
    values, states = (np.concatenate(pair) for pair in zip(training.cells, held_out.cells, strict=True))
    distances = np.zeros((len(generated.values), len(values)), np.float32)
    for k, field in enumerate(fields):
        present = values[states[:, k] == PRESENT, k]
        low, span = (present.min(), np.ptp(present) or 1.0) if len(present) and not field.categories else (0.0, 1.0)
        # Different categories, and cells in different states, are at least 1 apart, which is the largest distance.
        here, there = (
            np.where(state[:, k] == PRESENT, np.maximum((value[:, k] - low) / span, -1), -2.0 - state[:, k])
            for value, state in (generated, (values, states))
        )
        differences = np.subtract.outer(here.astype(np.float32), there.astype(np.float32))
        distances += np.minimum(np.abs(differences, out=differences), 1, out=differences)
    nearest = distances == distances.min(axis=1, keepdims=True)
    rows, matches = np.nonzero(nearest)
    weights = np.bincount(matches, 1 / np.bincount(rows)[rows], len(values)) / len(distances)
    owners = np.concatenate([training.owners, held_out.owners])
    chance = np.bincount(training.owners, minlength=owners.max() + 1)[owners] / np.bincount(owners)[owners]
    error = np.sqrt(weights**2 @ (chance * (1 - chance)))
    return Metric(float(weights[: training.size].sum()), float(weights @ chance), float(error))


def _features_without(column: int, fields: Sequence[Field], samples: Sequence[Cells]) -> Any:
    """Returns the `_features` of all columns but one."""
    others = [k for k in range(len(fields)) if k != column]
    return _features([fields[k] for k in others], [cells.select(np.s_[:, others]) for cells in samples])


def _features(fields: Sequence[Field], samples: Sequence[Cells]) -> tuple[list[Array], NDArray[np.bool_]]:
    """Converts samples of table rows to feature matrices for gradient boosting.

    Returns a list with one matrix for each sample, and a mask of the matrix columns that are categorical. The state of
    each cell, such as present or empty, is encoded in the features too.
    """
    values, states = (np.concatenate(arrays) for arrays in zip(*samples, strict=True))
    columns, categorical = [], []
    for k, field in enumerate(fields):
        present = states[:, k] == PRESENT
        if not field.categories:
            columns.append(np.where(present, values[:, k], np.nan))
            categorical.append(False)
        codes = np.where(present, values[:, k] if field.categories else 0, -states[:, k])
        _, codes, counts = np.unique(codes, return_inverse=True, return_counts=True)
        ranks = np.argsort(np.argsort(-counts, kind="stable"))
        columns.append(np.minimum(ranks[codes], _MOST_CATEGORIES).astype(np.float64))
        categorical.append(True)
    ends = np.cumsum([len(cells.values) for cells in samples])
    return np.split(np.stack(columns, axis=1), ends[:-1]), np.array(categorical)


def _predict(X: Array, y: NDArray[Any], test: Array, categorical: NDArray[np.bool_], k: int | None) -> Array:
    """Trains gradient boosting, and returns its predictions for the test rows.

    These are the probabilities of k classes, `[n, k]`, or numbers, `[n]`, if k is None.
    """
    from sklearn import ensemble  # slow to import, and small tables do not need it

    predictions = np.full(len(test), y.mean()) if k is None else np.zeros((len(test), k))
    varies = (X[:1] != X).any(axis=0) & ~np.isnan(X).all(axis=0)
    if len(np.unique(y)) < 2 or not varies.any():  # nothing can be learned, so all rows get the same prediction
        return predictions
    boosting = ensemble.HistGradientBoostingRegressor if k is None else ensemble.HistGradientBoostingClassifier
    model = boosting(
        max_iter=40,
        learning_rate=0.15,
        max_leaf_nodes=12,
        min_samples_leaf=10,
        l2_regularization=1.0,
        categorical_features=categorical[varies],
        early_stopping=False,
        random_state=0,
    )
    with limited_threads(1):  # on so few rows threads only compete with other processes
        model.fit(X[:, varies], y)
        if k is None:
            return np.asarray(model.predict(test[:, varies]))
        predictions[:, np.unique(y)] = model.predict_proba(test[:, varies])
    return predictions


def _auc(positive: NDArray[np.bool_], scores: Array) -> float:
    return float(share_below(scores[positive], scores[~positive]).mean())


def _auc_error(auc: float, m: int, n: int) -> float:
    """Returns the standard error of an AUC on m positive and n negative rows (Hanley & McNeil, 1982)."""
    spread = auc * (1 - auc) + (m - 1) * (auc / (2 - auc) - auc**2) + (n - 1) * (2 * auc**2 / (1 + auc) - auc**2)
    return float(np.sqrt(max(spread, 0.0) / (m * n)))
