"""Completes the scores of the built-in predictor with those of the player's generator.

A run gets this predictor without asking for it, so it must keep what a run without a personal model measures. The
predictor has no density, and is trained at the end. Log-probabilities and earlier scores are therefore the generator's.
"""

from dataclasses import asdict, replace

from ....topology._support.notes import Note, has_kind
from ..gains import DENSITIES, Gains
from ..results import Scores
from .personal import PersonalResult


def _joined_scores(predictor: Scores | None, generator: Scores | None) -> Scores | None:
    """Returns the generator's scores, with those that the predictor has in their place.

    `log_class` remains the generator's, because a predictor gives the probability 0 to a class that it has not seen.
    """
    if predictor is None or generator is None:
        return predictor or generator
    if generator.log_class is not None:
        predictor = replace(predictor, log_class=None)
    return replace(generator, **{name: value for name, value in asdict(predictor).items() if value is not None})


def joined(predictor: PersonalResult, scores: Scores | None, gains: Gains | None) -> tuple[Scores | None, Gains]:
    """Returns the predictor's scores and gains, completed by the `scores` and `gains` of the generator.

    The generator stands in if it alone has a gain in accuracy, as for a player without labelled rows.
    """
    own = predictor.gains
    if gains is not None and not own.measured and any(gain.metric == "accuracy" for gain in gains.measured):
        note = Note(own.note or "", ", so its generator is scored instead", kind="generator instead")
        return scores, Gains(gains.measured, note)
    if gains is not None and not has_kind(gains.note, "no scores"):  # Otherwise the predictor is there for this reason.
        likelihoods = tuple(gain for gain in gains.measured if gain.metric in DENSITIES)
        own = Gains(likelihoods + own.measured, own.note or gains.note)
    return _joined_scores(predictor.scores, scores), own
