"""The quality metrics of the benchmark. Higher is better."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from typing import Any

import numpy as np

from ...agents.metrics.context import MetricContext
from ...agents.metrics.measures import held_out_density
from ...agents.models.protocol import HasClasses
from ...agents.weighting.guard import features
from ...games import Batch, Dataset
from ..evaluation.outcome import Outcome

QUALITY = "quality"
"""The column of a study with the mean quality of the honest players."""

SCORE = "score"
"""The name of the player metric that gives the quality of one player."""

_GENERATED = 2000
"""The number of generated rows on which the TSTR classifier is trained."""


def log_likelihood(context: MetricContext, variables: Sequence[str]) -> float | None:
    """Returns the mean log-density of the held-out rows in nats per row.

    The result is None if the model has no density, or if it lacks one of the data's `variables`, because a density over
    fewer variables would be higher without being better.
    """
    return held_out_density(context) if set(variables) <= set(context.model.space.names) else None


def accuracy(context: MetricContext, label: str) -> float | None:
    """Returns the classification accuracy on the held-out rows.

    A model without `class_probabilities` predicts the class with the highest joint `log_density`. The result is None if
    it has neither method.
    """
    model, rows = context.model, Batch.concatenate(context.holdout)
    if isinstance(model, HasClasses):
        scores = model.class_probabilities(rows.restrict(rows.space._without(label)))
    elif hasattr(model, "log_density"):
        classes = (np.full(len(rows), c) for c in range(rows.space[label].categories or 2))
        scores = np.column_stack([model.log_density(rows.space.batch({**rows.arrays, label: c})) for c in classes])
    else:
        return None
    return float(np.mean(scores.argmax(axis=1) == rows[label]))


def tstr_auc(context: MetricContext, label: str) -> float:
    """Trains gradient boosting on generated rows, and returns its AUC for a binary label on the held-out rows.

    This is "train on synthetic, test on real" (TSTR). If only one class is generated, the AUC is 0.5.
    """
    from sklearn.ensemble import HistGradientBoostingClassifier
    from sklearn.metrics import roc_auc_score

    generated, real = context.model.generate(_GENERATED, context.rng), Batch.concatenate(context.holdout)
    if len(np.unique(generated[label])) < 2:
        return 0.5
    inputs = real.space._without(label)
    classifier = HistGradientBoostingClassifier(max_iter=30, max_depth=4, random_state=0)
    classifier.fit(features(generated, inputs), generated[label])
    return float(roc_auc_score(real[label], classifier.predict_proba(features(real, inputs))[:, 1]))


def honest_qualities(outcome: Outcome) -> dict[str, float | None]:
    """Returns the quality of each honest player as `quality_of_PLAYER`, and their mean as `quality`.

    The mean is None unless every honest player has a finite value.
    """
    values = {f"{QUALITY}_of_{p.player}": p.figures[SCORE] for p in outcome.players if p.conduct is None}
    finite = {name: value for name, value in values.items() if value is not None and np.isfinite(value)}
    mean = float(np.mean(list(finite.values()))) if len(finite) == len(values) else None
    return {QUALITY: mean, **dict.fromkeys(values), **finite}


def personal_log_likelihoods(outcome: Outcome) -> dict[str, float | None]:
    """Returns `honest_qualities`, with the log-likelihood of its personal model for each player that has one."""
    players = []
    for player in outcome.players:
        score = player.figures[SCORE]
        if player.personal is not None and score is not None:
            gain = None if player.gains is None else player.gains.get("log_likelihood", "held_out")
            score = None if gain is None else gain.played
        players.append(replace(player, figures={SCORE: score}))
    return honest_qualities(replace(outcome, players=players))


def accuracies_on_test_set(outcome: Outcome) -> dict[str, float | None]:
    """Returns `honest_qualities` of the test accuracy. If some players have personal models, only these are scored."""
    scored = [player for player in outcome.players if player.personal is not None] or outcome.players
    return honest_qualities(replace(outcome, players=[replace(p, figures={SCORE: p.accuracy}) for p in scored]))


@dataclass(frozen=True)
class Metric:
    """How the quality of a task is measured.

    Arguments:
        title: the name in tables.
        meaning: the full description.
        lacking: the reason why a trial that did not fail can have no value.
        of_trial: the study metric, which returns the columns of `honest_qualities`.
        of_player: the player metric that `of_trial` reads, if it needs one.
        options: returns the options of `of_player` for the task's data.
    """

    title: str
    meaning: str
    lacking: str
    of_trial: Callable[[Outcome], dict[str, float | None]] = honest_qualities
    of_player: Callable[..., float | None] | None = None
    options: Callable[[Dataset], dict[str, Any]] = lambda dataset: {"label": dataset.label}


_OWN_ROWS = "each honest player's own held-out rows"

_LOG_LIKELIHOOD = Metric(
    "log-likelihood",
    f"log-likelihood of {_OWN_ROWS} in nats per row",
    "the model has no finite log_density over all variables of the held-out rows",
    of_player=log_likelihood,
    options=lambda dataset: {"variables": list(dataset.batch.space.names)},
)

METRICS = {
    "log-likelihood": _LOG_LIKELIHOOD,
    "personal log-likelihood": replace(_LOG_LIKELIHOOD, of_trial=personal_log_likelihoods),
    "accuracy": Metric(
        "accuracy",
        f"accuracy on {_OWN_ROWS}",
        "the model has neither class_probabilities nor log_density",
        of_player=accuracy,
    ),
    "test accuracy": Metric(
        "accuracy",
        "accuracy on the common test set",
        "the model cannot classify, or its training diverged",
        accuracies_on_test_set,
    ),
    "TSTR AUC": Metric("TSTR AUC", f"TSTR AUC on {_OWN_ROWS}", "the model was never trained", of_player=tstr_auc),
}
"""The metrics by their names in the suite."""
