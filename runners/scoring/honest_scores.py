"""The scores of the honest players, which are the only scores that are aggregated."""

from collections.abc import Container, Hashable, Iterable
from dataclasses import replace

from ..convergence.measurement import Measurement
from ..convergence.trace import Record
from ..evaluation.player_outcome import PlayerOutcome
from .run_results import RunResults


def honest(players: Iterable[PlayerOutcome]) -> list[PlayerOutcome]:
    """Returns the players without an attack."""
    return [player for player in players if player.conduct is None]


def honest_measurements(outcome: RunResults) -> list[Measurement]:
    """Returns the measurements of a run without the scores of attackers."""
    return [honest_measurement(measurement, outcome.last) for measurement in outcome.measurements]


def honest_measurement(measurement: Measurement, record: Record) -> Measurement:
    """Returns a measurement without the scores of the players that a record of the same run marks as attackers."""
    if record.honest is None:
        return measurement
    marked = zip(measurement.players, record.honest, strict=True)
    return without_scores(measurement, {player for player, is_honest in marked if not is_honest})


def without_scores(measurement: Measurement, attackers: Container[Hashable]) -> Measurement:
    """Returns a measurement in which the given players have no test scores and no player metrics."""
    scores = list(measurement.scores)
    figures = list(measurement.figures)
    for k, player in enumerate(measurement.players):
        if player in attackers:
            scores[k] = None
            figures[k] = dict.fromkeys(figures[k])
    return replace(measurement, scores=tuple(scores), figures=tuple(figures))
