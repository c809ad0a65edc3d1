"""The quality metrics of the benchmark. Higher is better."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace

import numpy as np

from ...agents.metrics.context import MetricContext
from ...agents.metrics.measures import held_out_density
from ..evaluation.outcome import Outcome

QUALITY = "quality"
"""The column of a study with the mean quality of the honest players."""

SCORE = "score"
"""The name of the player metric that gives the quality of one player."""


def log_likelihood(context: MetricContext, variables: Sequence[str]) -> float | None:
    """Returns the mean log-density of the held-out rows in nats per row.

    The result is None if the model has no density, or if it lacks one of the data's `variables`, because a density over
    fewer variables would be higher without being better.
    """
    return held_out_density(context) if set(variables) <= set(context.model.space.names) else None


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
        of_player: the player metric that `of_trial` reads, if it needs one. It receives the names of the data's
            variables as the option `variables`.
    """

    title: str
    meaning: str
    lacking: str
    of_trial: Callable[[Outcome], dict[str, float | None]] = honest_qualities
    of_player: Callable[..., float | None] | None = None


_LOG_LIKELIHOOD = Metric(
    "log-likelihood",
    "log-likelihood of each honest player's own held-out rows in nats per row",
    "the model has no finite log_density over all variables of the held-out rows",
    of_player=log_likelihood,
)

METRICS = {
    "log-likelihood": _LOG_LIKELIHOOD,
    "personal log-likelihood": replace(_LOG_LIKELIHOOD, of_trial=personal_log_likelihoods),
    "test accuracy": Metric(
        "accuracy",
        "accuracy on the common test set",
        "the model cannot classify, or its training diverged",
        accuracies_on_test_set,
    ),
}
"""The metrics by their names in the suite."""
