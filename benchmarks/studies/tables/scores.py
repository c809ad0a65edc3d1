"""Scores of a synthetic table. They share no code with the quality report of a run.

detector    AUC of gradient boosting at separating synthetic from held-out rows, trained on 60 % of them
tstr        AUC on the held-out rows of gradient boosting that is trained on the synthetic rows
pairs       mean total variation distance from the training rows over all pairs of columns, with numbers in deciles
closeness   fraction of 1,000 synthetic rows that are nearer to a training row than to equally many held-out rows
impossible  fraction of rows with a contradiction, as public.py defines it
"""

from itertools import combinations
from typing import Any

import numpy as np
import pandas as pd
from sklearn.ensemble import HistGradientBoostingClassifier
from sklearn.metrics import roc_auc_score

from .public import Table


def scores(table: Table, train: pd.DataFrame, test: pd.DataFrame, made: pd.DataFrame) -> dict[str, float]:
    """Returns all scores of the rows `made`."""

    def auc(X: Any, y: Any, test_X: Any, test_y: Any, kept: Any, steps: int) -> float:
        kept = kept & ~np.isnan(X).all(axis=0)  # scikit-learn refuses a column without values
        model = HistGradientBoostingClassifier(
            max_iter=steps, categorical_features=categorical[kept], early_stopping=False, random_state=0
        )
        return float(roc_auc_score(test_y, model.fit(X[:, kept], y).predict_proba(test_X[:, kept])[:, 1]))

    categorical = ~train.columns.isin(table.numeric)
    R, T, S = (_matrix(table, rows) for rows in (train, test, made))
    limited = np.where(categorical, 250, np.inf)  # gradient boosting takes at most 255 categories
    X, y = np.minimum(np.r_[S, T], limited), np.repeat([1, 0], [len(S), len(T)])
    fit, label = np.random.default_rng(0).random(len(X)) < 0.6, train.columns.get_loc(table.label)
    others, made_X, test_X = train.columns != table.label, X[: len(S)], X[len(S) :]
    to_train, to_test = (_closest(S[:1000], rows, categorical, T) for rows in (R, T[: len(R)]))
    results = {
        "detector": auc(X[fit], y[fit], X[~fit], y[~fit], True, 100),
        "tstr": auc(made_X, S[:, label], test_X, T[:, label], others, 60),
        "pairs": _pair_distance(R, S, categorical),
        "closeness": (to_train < to_test) + (to_train == to_test) / 2,
    }
    results |= {} if table.impossible is None else {"impossible": table.impossible(made)}
    return {name: float(np.mean(value)) for name, value in results.items()}


def _matrix(table: Table, rows: pd.DataFrame) -> Any:
    """Returns rows as numbers, with categories numbered by their frequency and NaN for gaps."""
    columns = []
    for name, cells in table.rows.items():
        codes = {} if name in table.numeric else {word: k for k, word in enumerate(cells.value_counts().index)}
        columns.append((rows[name].map(codes) if codes else rows[name]).to_numpy(float))
    return np.stack(columns, axis=1)


def _closest(rows: Any, real: Any, categorical: Any, scale: Any) -> Any:
    """Returns Gower's distance from each row to its closest real row."""
    spans = np.where(categorical, 1, np.nanmax(scale, axis=0) - np.nanmin(scale, axis=0))
    rows, real = (np.nan_to_num(x / spans, nan=-1e3).astype(np.float32) for x in (rows, real))
    return sum(np.minimum(np.abs(rows[:, [k]] - real[:, k]), 1) for k in range(len(spans))).min(axis=1)


def _pair_distance(real: Any, made: Any, categorical: Any) -> float:
    codes = []
    for k, cells in enumerate(np.r_[real, made].T):
        bins = cells if categorical[k] else np.searchsorted(np.nanquantile(real[:, k], np.arange(1, 10) / 10), cells)
        codes.append(np.where(np.isnan(cells), 0, bins + 1).astype(int))
    signed = np.repeat([1 / len(real), -1 / len(made)], [len(real), len(made)])
    return np.mean([np.abs(np.bincount(a * (b.max() + 1) + b, signed)).sum() / 2 for a, b in combinations(codes, 2)])
