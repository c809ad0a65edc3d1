"""Player metrics that score a hospital's model, and a logistic regression, on its own held-out patients."""

import numpy as np
from sklearn.dummy import DummyClassifier
from sklearn.linear_model import LogisticRegression
from sklearn.metrics import roc_auc_score
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import StandardScaler

from nashgossip.agents import MetricContext
from nashgossip.games import Batch, Space

_LABEL = "disease"
_SWITZERLAND = 2
"""This player has only one healthy patient, so it gets no AUC."""


def own_accuracy(context: MetricContext) -> float:
    """Returns the accuracy of the player's model."""
    return _accuracy(context, _predicted(context))


def accuracy_variance(context: MetricContext) -> float:
    """Returns the squared standard error of `own_accuracy` over the patients."""
    accuracy = own_accuracy(context)
    return accuracy * (1 - accuracy) / (len(context.holdout[0]) - 1)


def own_auc(context: MetricContext) -> float | None:
    """Returns the AUC of the player's model."""
    return _auc(context, _predicted(context))


def logistic_accuracy(context: MetricContext) -> float:
    """Returns the accuracy of scikit-learn's default logistic regression, fitted to the player's training rows."""
    return _accuracy(context, _logistic(context))


def logistic_auc(context: MetricContext) -> float | None:
    """Returns the AUC of the same logistic regression."""
    return _auc(context, _logistic(context))


def _accuracy(context: MetricContext, probabilities: np.ndarray) -> float:
    return float(np.mean((probabilities > 0.5) == context.holdout[0][_LABEL]))


def _auc(context: MetricContext, probabilities: np.ndarray) -> float | None:
    return None if context.player == _SWITZERLAND else float(roc_auc_score(context.holdout[0][_LABEL], probabilities))


def _predicted(context: MetricContext) -> np.ndarray:
    [rows] = context.holdout
    features = Space(tuple(variable for variable in rows.space if variable.name != _LABEL))
    return context.model.class_probabilities(rows.restrict(features))[:, 1]


def _logistic(context: MetricContext) -> np.ndarray:
    train, [test] = Batch.concatenate(context.data), context.holdout
    names, labels = [name for name in test.space.names if name != _LABEL], train[_LABEL]
    model = make_pipeline(StandardScaler(), LogisticRegression()) if len(set(labels)) > 1 else DummyClassifier()
    return model.fit(train.matrix(names), labels).predict_proba(test.matrix(names)) @ model.classes_
