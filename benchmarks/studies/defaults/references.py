"""What a user would get from scikit-learn on the rows of a trial, whose held-out rows are its test rows."""

from typing import Any

import numpy as np
import pandas as pd
from sklearn import ensemble, linear_model
from sklearn.dummy import DummyClassifier
from sklearn.impute import SimpleImputer
from sklearn.linear_model import LogisticRegression
from sklearn.metrics import get_scorer
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import StandardScaler

from nashgossip.games.data.preprocessing.columns.frames import table_of
from nashgossip.runners import Outcome

RARE = 0.1
"""A table with two classes is scored by the AUC if one of them has a smaller share."""


def references(outcome: Outcome) -> dict[str, float]:
    """Returns the scores in per cent of the game, and of the best learner alone and pooled.

    The best learner is chosen on the test rows, which favours the references.
    """
    x, y, owners, held_out = _rows(outcome)
    owners = np.where(held_out, -1, owners)
    specs = list(outcome.examiner.game.specs.values())
    metric = "r2" if specs[0].label is None else _metric_of_classes(y)

    def score(learner: Any, rows: Any) -> float:
        if len(np.unique(y[rows])) < 2:
            if metric == "auc":
                return 50.0
            learner = DummyClassifier()
        model = make_pipeline(SimpleImputer(), StandardScaler(), learner).fit(x[rows], y[rows])
        return 100 * get_scorer("roc_auc" if metric == "auc" else metric)(model, x[owners < 0], y[owners < 0])

    learners = _learners(metric)
    return {
        "game": 100 * outcome.summary()[metric]["mean"],
        "sklearn_alone": max(np.mean([score(one, owners == k) for k in range(len(specs))]) for one in learners),
        "sklearn_pooled": max(score(one, owners >= 0) for one in learners),
    }


def own_rows(outcome: Outcome) -> dict[str, float]:
    """Returns the mean accuracy or R² in per cent on each site's own test rows, its gain, and how many sites lose."""
    gains = [one.gains.get("accuracy", "held_out") or one.gains.get("r2", "held_out") for one in outcome.players]
    return {
        "own_score": 100 * np.mean([gain.played for gain in gains]),
        "own_gain": 100 * np.mean([gain.value for gain in gains]),
        "own_losers": sum(gain.value < -2 * gain.error for gain in gains),
    }


def site_references(outcome: Outcome) -> dict[str, float]:
    """Scores the mean of extra trees and a linear model on each site's own rows, alone and pooled by site."""
    x, y, owners, held_out = _rows(outcome)
    x = np.hstack([x, pd.get_dummies(owners)])

    def fitted(rows: Any) -> Any:
        if y.dtype.kind == "f":
            trees = ensemble.ExtraTreesRegressor(60, min_samples_leaf=3, random_state=0)
            learner = ensemble.VotingRegressor([("a", trees), ("b", linear_model.RidgeCV(np.logspace(-1, 3, 9)))])
        elif np.ptp(y[rows]):
            trees = ensemble.ExtraTreesClassifier(60, max_features=0.5, random_state=0)
            members = [("a", trees), ("b", LogisticRegression(alpha=1 / 0.3))]
            learner = ensemble.VotingClassifier(members, voting="soft")
        else:
            learner = DummyClassifier()
        return make_pipeline(SimpleImputer(), StandardScaler(), learner).fit(x[rows], y[rows])

    pooled = fitted(~held_out)
    scores = []
    for site in np.unique(owners):
        test = held_out & (owners == site)
        scores.append([model.score(x[test], y[test]) for model in (fitted(~held_out & (owners == site)), pooled)])
    return dict(zip(("sklearn_alone", "sklearn_pooled"), 100 * np.mean(scores, axis=0), strict=True))


def _rows(outcome: Outcome) -> tuple[Any, Any, Any, Any]:
    """Returns the inputs, the target and the owner of all rows, and a mask of the held-out ones."""
    specs = list(outcome.examiner.game.specs.values())
    parts = [(k, part) for k, spec in enumerate(specs) for part in spec.parts]
    parts += [(k, part) for k, spec in enumerate(specs) for part in spec.holdout_parts]
    owners = np.concatenate([np.full(len(part), k) for k, part in parts])
    table = pd.concat([table_of(specs[0].columns, part) for _, part in parts], ignore_index=True)
    x = pd.get_dummies(table.drop(columns="target")).to_numpy(float, na_value=np.nan)
    y = np.concatenate([part["target"] for _, part in parts])
    return x, y, owners, np.arange(len(y)) >= sum(spec.rows for spec in specs)


def _metric_of_classes(y: Any) -> str:
    shares = np.bincount(y) / len(y)
    return "auc" if len(shares) == 2 and shares.min() < RARE else "accuracy"


def _learners(metric: str) -> list[Any]:
    if metric == "r2":
        return [
            ensemble.ExtraTreesRegressor(min_samples_leaf=2, random_state=0),
            ensemble.HistGradientBoostingRegressor(random_state=0),
            linear_model.RidgeCV(),
        ]
    return [
        ensemble.ExtraTreesClassifier(random_state=0),
        ensemble.HistGradientBoostingClassifier(max_iter=40, random_state=0),
        linear_model.LogisticRegression(max_iter=300),
    ]
