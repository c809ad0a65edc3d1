"""Completes the scores of the built-in predictor with the log-densities of the player's generator.

A run gets this predictor without asking for it, and the predictor has no density. The generator never stands in for
its final predictions: `predict` uses the predictor, so a score or a gain that the predictor lacks remains absent.
"""

from dataclasses import replace

from ....topology._support.notes import has_kind
from ..gains import DENSITIES, Gains
from ..results import Scores


def joined_scores(predictor: Scores | None, generator: Scores | None) -> Scores | None:
    """Returns the predictor's scores with the generator's scores of its density, or None if there are neither."""
    if generator is None or generator.log_density is None:
        return predictor
    return replace(
        predictor or Scores(),
        log_density=generator.log_density,
        bits_per_byte=generator.bits_per_byte,
        untouched=generator.untouched,
        by_byte=generator.by_byte,
    )


def joined_gains(predictor: Gains, generator: Gains | None) -> Gains:
    """Returns the predictor's gains with the generator's gains in density."""
    if generator is None or has_kind(generator.note, "no scores"):  # The predictor is there for this reason.
        return predictor
    densities = tuple(gain for gain in generator.measured if gain.metric in DENSITIES)
    return Gains(densities + predictor.measured, predictor.note or generator.note)
