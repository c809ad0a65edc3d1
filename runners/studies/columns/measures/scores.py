"""Measures of the players' scores on test rows and held-out rows."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import numpy as np

from .....agents.metrics.declaration import FRACTION, NON_NEGATIVE, Count, Declaration, Number
from .....agents.metrics.measures import HELD_OUT
from .....games import PlayerSpec
from .....games.folds import folds_of
from ....answers.columns import PLAYER_COLUMNS, Column, aggregated_players, player_columns
from ....evaluation.player_outcome import PlayerOutcome
from ....scoring.honest_scores import honest, honest_measurements
from ..curves import BITS_PER_BYTE, BITS_TOGETHER, mean_or_none
from .declaration import Figures, fills
from .played import Played

PLAYER_NUMBERS: dict[str, Column[PlayerOutcome]] = {c.name: c for c in PLAYER_COLUMNS if c.kind in (Number, Count)} | {
    c.name: replace(c, kind=Number, source="regret_estimate.gain")
    for c in PLAYER_COLUMNS
    if c.name == "regret_estimate"
}
"""The built-in metrics that the measure `players` reads from each player."""


_GROUPS = 10
"""The maximum number of groups of test rows that get an accuracy column."""


_FOLDS = 10
_PSEUDO_COUNTS = np.geomspace(0.125, 512, 25)


def _mean_over_players(metric: Declaration) -> Declaration:
    predicts = metric.predicts and f"mean_{metric.predicts}"
    return replace(metric.aggregated("mean"), name=f"mean_{metric.name}", short=metric.short, predicts=predicts)


@fills(
    Declaration("bits_untouched", "test loss before training", unit="bits per byte", limits=NON_NEGATIVE),
    Declaration("bits_at_first", "test loss after private training", unit="bits per byte", limits=NON_NEGATIVE),
    BITS_PER_BYTE,
    BITS_TOGETHER,
    HELD_OUT,
)
def measure_reading(played: Played) -> Sequence[Any]:
    """Returns how well text models predict the test texts, in bits per byte, at three stages of the run.

    The stages are before any training, after training on the private texts, and at the end. `bits_together` is the
    final value for the ensemble of all players.

    `held_out` is the mean log-density of the players' held-out rows. This log-density is suitable for choosing
    settings.
    """
    measurements = honest_measurements(played.outcome)
    first = measurements[0]
    last = measurements[-1]
    untouched = mean_or_none(s.untouched for s in first.scores if s is not None)
    return untouched, first.bits_per_byte, last.bits_per_byte, last.bits_together, mean_or_none(last.held_out)


@fills(
    *(
        Declaration(f"accuracy_group_{k}", f"accuracy on test group {k}", limits=FRACTION, percent=True)
        for k in range(_GROUPS)
    ),
)
def measure_groups(played: Played) -> Sequence[Any]:
    """Returns the accuracy on each group of test rows (`data.test_groups`), averaged over the honest players."""
    accuracies = [p.scores.by_part for p in honest(played.outcome.players) if p.scores is not None and p.scores.by_part]
    means = np.mean(accuracies, axis=0)[:_GROUPS].tolist() if accuracies else []
    return [*means, *[None] * (_GROUPS - len(means))]


@fills(
    Declaration("gain_over_smoothed", "mean gain over training alone with tuned smoothing", unit="nats per row"),
    Declaration("gain_of_smoothing", "mean gain of tuned smoothing in training alone", unit="nats per row"),
)
def measure_smoothing(played: Played) -> Sequence[Any]:
    """Splits the mean gain on held-out rows in two: what is left over a well-regularised baseline, and the rest.

    That baseline trains alone, without noise, and chooses its smoothing by cross-validation.
    """
    game, over, of = played.require_players(), [], []
    for one in honest(played.outcome.players):
        gain = None if one.gains is None else one.gains.get("log_likelihood", "held_out")
        if gain is not None and (smoothed := smoothed_log_likelihood(game.specs[one.player])) is not None:
            over.append(gain.played - smoothed)
            of.append(smoothed - gain.alone)
    return mean_or_none(over), mean_or_none(of)


@fills(*map(_mean_over_players, PLAYER_NUMBERS.values()))
def measure_players(played: Played, *, single: bool = False) -> Figures:
    """Averages each per-player metric (the numbers in a run's `players.json`) over the players that are present.

    Means of scores and gains leave out the attackers. If `single` is true, the result also has a column for each metric
    of each player.
    """
    played.require_players()
    row: Figures = {}
    own = {column.name: column for column in player_columns(played.outcome.players)[len(PLAYER_COLUMNS) :]}
    present = [player for player in played.outcome.players if player.present]
    for name, column in (PLAYER_NUMBERS | own).items():
        each = {str(p.player): column.read(p) for p in present}
        if name not in own:  # Every trial has the means of the user's metrics.
            row[f"mean_{name}"] = mean_or_none(map(column.read, aggregated_players(name, present)))
        if single and any(value is not None for value in each.values()):
            row |= {f"{name}_{player}": value for player, value in each.items()}
    return row


def smoothed_log_likelihood(spec: PlayerSpec) -> float | None:
    """Returns the mean held-out log-likelihood of a player's family, fitted to its exact private rows alone.

    The pseudo-count maximises the likelihood of the training rows in ten-fold cross-validation. The result is None
    unless the player has a family, at least two training rows or groups, and held-out rows.
    """
    family, n = spec.family, spec.rows
    if family is None or not spec.parts or not spec.holdout:
        return None
    rows = spec.parts[0]
    (fold_of_row,) = folds_of([rows], _FOLDS)
    if not fold_of_row.any():
        return None
    folds = [rows.select(fold_of_row == k) for k in np.unique(fold_of_row)]
    sizes = np.array([[len(fold)] for fold in folds])
    held, mean = np.stack([family.mean_statistics(fold) for fold in folds]), family.mean_statistics(rows)

    def score(pseudo_count: float) -> float:
        fitted = (n * mean - sizes * held + pseudo_count * family.reference) / (n - sizes + pseudo_count)
        theta = family.natural(fitted)
        return float(sizes[:, 0] @ ((theta * held).sum(axis=1) - family.log_partition(theta)))

    return float(family.log_density(spec.holdout, family.smooth(mean, n, max(_PSEUDO_COUNTS, key=score))).mean())
