"""Measures of the diversity that models keep, beside its prediction."""

from collections.abc import Hashable, Mapping, Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from .....agents.metrics.declaration import FRACTION, NON_NEGATIVE, Count, Declaration
from .....agents.models.encoding import one_hot_width
from .....agents.weighting.guard import features
from .....games import Batch, Game, Space
from .....games.families.discrete import Bernoulli, Categorical
from .....games.theory.equilibrium import NoClosedFormError
from .....games.theory.model_collapse.collapse import location_statistics, predict_collapse
from .....games.theory.model_collapse.volume import log_volume, predict_log_volume
from .....topology import collapsing_players, self_weights
from ....experiments.engine_settings import collapse_clock
from ..curves import mean_or_none
from .declaration import fills, prediction_column
from .played import Played

_DRIFTED, _GONE = 0.05, 0.01
"""The thresholds at which a player counts as drifted or collapsed.

A player has drifted if its squared error is above `_DRIFTED`. It has collapsed if its variance is below `_GONE`.

Both thresholds are in units of the variance of real rows.
"""

_TAIL = 0.005
"""The range of the generated values excludes this fraction of the values in each tail."""

_MOST_FEATURES = 2000
"""The largest number of features whose correlations are compared."""


@fills(
    Declaration("variance_start", "initial variance of the models", limits=NON_NEGATIVE),
    prediction_column("variance_predicted", "variance_measured"),
    Declaration("variance_measured", "variance of the models", limits=NON_NEGATIVE),
    Declaration("variance_left", "fraction of the variance retained", limits=NON_NEGATIVE),
    prediction_column("variance_left_predicted", "variance_left"),
    prediction_column("noise_predicted", "noise_measured"),
    Declaration("noise_measured", "mean squared error of the model means", limits=NON_NEGATIVE),
    Declaration("collapse_factor", "variance factor per round", is_theory=True),
    Declaration("half_life", "half-life of the variance", unit="rounds", is_theory=True),
    prediction_column("drift_predicted", "drift_measured"),
    Declaration("drift_measured", "squared drift of the consensus", limits=NON_NEGATIVE),
)
def measure_collapse(played: Played) -> Sequence[Any]:
    """Computes the final variance of the models, the noise of their means, and the squared drift of the consensus.

    Each value is averaged over the players and over the models' means μ, which exclude second moments. The noise is the
    mean square of μ − E μ, the deviation of a mean from its expected value. The consensus is a weighted average of the
    players' means, and its drift is the change from its initial value. The drift is defined only for games in which no
    player trains on real data.
    """
    game, family, end = played.require_players(), played.family, played.end
    anchors, k = _private_means(game), location_statistics(family)
    before, after = (float(family.variance(means)[..., :k].mean()) for means in (_initial_means(game), end))
    left = after / before if before else None
    try:
        predicted = predict_collapse(game, played.experiment.play.moves)
    except NoClosedFormError:
        return before, None, after, left, *[None] * 7
    noise = float(predicted.error[-1].mean()), float(((end[:, :k] - predicted.level) ** 2).mean())
    expected = float(predicted.variance[-1].mean())
    values = [before, expected, after, left, expected / before if before else None, *noise]
    if self_weights(game.graph).any():
        return *values, None, None, None, None
    drift = ((predicted.weights @ end[:, :k] - predicted.weights @ anchors[:, :k]) ** 2).mean()
    return *values, predicted.factor, predicted.half_life, float(predicted.drift[-1].mean()), float(drift)


@fills(
    Declaration("volume_left", "fraction of the volume retained", limits=NON_NEGATIVE),
    prediction_column("volume_left_predicted", "volume_left"),
)
def measure_volume(played: Played) -> Sequence[Any]:
    """Computes how much of their initial volume Gaussian models keep, as a measured and a predicted fraction.

    The volume of a model is the geometric mean of its variances along its principal axes.
    """
    game, family = played.require_players(), played.family
    before = log_volume(family, _initial_means(game)).mean()
    left = float(np.exp(log_volume(family, played.end).mean() - before))
    try:
        return left, float(np.exp(predict_log_volume(game, played.experiment.play.moves).mean() - before))
    except NoClosedFormError:
        return left, None


@fills(
    Declaration("values_covered", "fraction of real values in the generated range", limits=FRACTION),
    Declaration("correlation_error", "error of the correlations", limits=NON_NEGATIVE),
)
def measure_coverage(played: Played) -> Sequence[Any]:
    """Computes the share of private values that lie within the range of generated values, and the correlation error.

    The correlation error compares the correlations of generated rows with those of real rows; see `compare_rows`.
    """
    return compare_rows(played.require_players(), played.outcome.after)


@fills(
    prediction_column("noise_in_messages_predicted", "noise_in_messages"),
    Declaration("noise_in_messages", "mean squared error", unit="1 = that of one message", limits=NON_NEGATIVE),
)
def measure_noise(played: Played) -> Sequence[Any]:
    """Computes the final noise in the models' means, as predicted and as measured, averaged over the players.

    The noise is the mean square deviation of a model's means from their expected values. It is divided by the variance
    that the mean of one message would have if its rows were independent. This divisor is the same for every sampling
    method.
    """
    game = played.require_players()
    predicted = predict_collapse(game, played.experiment.play.moves)
    specs = [game.specs[p] for p in game.players]
    family, end, k = played.family, played.end, predicted.level.shape[1]
    unit = np.array([family.variance(spec.private_mean())[:k].mean() / spec.samples for spec in specs])
    measured = ((end[:, :k] - predicted.level) ** 2).mean(axis=1)
    return float((predicted.error[-1] / unit).mean()), float((measured / unit).mean())


@fills(
    prediction_column("drifting_predicted", "drifting"),
    Declaration("drifting", "number of drifting players", limits=NON_NEGATIVE, kind=Count),
    prediction_column("uniform_predicted", "uniform"),
    Declaration("uniform", "number of collapsed players", limits=NON_NEGATIVE, kind=Count),
)
def measure_fates(played: Played) -> Sequence[Any]:
    """Counts the players that drift and that collapse, as predicted by `topology.collapsing_players` and as measured.

    A player drifts if its model's means move far from their expected values. It collapses if its model's variance
    almost vanishes.

    Messages must be large, so that sampling noise is not mistaken for drift, and the number of moves must be much
    larger than the message size. There is no prediction for stratified binary or categorical variables, because their
    probabilities stop changing at multiples of 1 / (message size) instead of collapsing.
    """
    game = played.require_players()
    expected = collapsing_players(game.graph, collapse_clock(played.experiment))
    level = predict_collapse(game, played.experiment.play.moves).level
    family, end, k = played.family, played.end, level.shape[1]
    real = family.variance(_private_means(game))[:, :k].mean()
    drifted = ((end[:, :k] - level) ** 2).mean(axis=1) > _DRIFTED * real
    gone = family.variance(end)[:, :k].mean(axis=1) < _GONE * real
    if isinstance(family, Bernoulli | Categorical) and any(spec.stratified for spec in game.specs.values()):
        return None, int(drifted.sum()), None, int(gone.sum())
    return len(expected.drifting), int(drifted.sum()), len(expected.uniform), int(gone.sum())


@fills(Declaration("events_left", "fraction of the categories retained", limits=FRACTION))
def measure_events(played: Played) -> Sequence[Any]:
    """Computes the share of the private data's discrete values that players can still generate at the end.

    The discrete values are words, bits and counts.
    """
    game, end = played.require_players(), played.end
    if all(variable.kind == "real" for variable in played.family.space):
        return (None,)
    occurring = _private_means(game) > 0
    return (float(((end > 0) & occurring).sum() / occurring.sum()),)


@fills(prediction_column("events_limit_predicted", "events_left"))
def measure_survival(played: Played) -> Sequence[Any]:
    """Predicts the long-run limit of `events_left`.

    That metric is the share of the private data's discrete values that players can still generate.

    The prediction applies to stratified binary and categorical variables in a game without real data.
    """
    game = played.require_players()
    if not all(spec.stratified for spec in game.specs.values()):
        return (None,)
    survival = predict_collapse(game, played.experiment.play.moves).survival
    return (None if survival is None else float(survival[_private_means(game) > 0].mean()),)


def _private_means(game: Game) -> NDArray[np.float64]:
    """Returns the mean parameters of each player's private data, `[players, parameters]`."""
    return np.stack([game.specs[p].private_mean() for p in game.players])


def _initial_means(game: Game) -> NDArray[np.float64]:
    """Returns the mean parameters at which each player starts, `[players, parameters]`."""
    initial = [game.specs[p].initial_mean() for p in game.players]
    return np.stack([mu if first is None else first for mu, first in zip(_private_means(game), initial, strict=True)])


def compare_rows(game: Game, generated: Mapping[Hashable, Batch | None]) -> tuple[float | None, float | None]:
    """Compares generated rows with the private rows of all players, and returns a coverage and a correlation error.

    Both values are averaged over the players.

    The coverage uses only the numeric variables. It is the share of private values that lie in the central 99 % of the
    generated values. The correlation error is the root mean square difference between the generated and the real
    correlations of all pairs of features. A constant feature counts as having the correlation 0. A variable is compared
    only if all private rows have it. A result is None if there is nothing to compare.
    """
    parts = [part for spec in game.specs.values() for part in spec.parts]
    coverages, errors = list[float](), list[float]()
    for rows in generated.values():
        if not rows or not parts:
            continue
        shared = [v for v in rows.space if all(v.name in part.space for part in parts)]
        if numeric := [v.name for v in shared if v.kind in ("real", "count")]:
            low, high = np.quantile(rows.matrix(numeric), [_TAIL, 1 - _TAIL], axis=0)
            real = np.concatenate([part.matrix(numeric) for part in parts])
            coverages.append(float(((low <= real) & (real <= high)).mean()))
        if sum(v.size for v in shared) > 1 and sum(map(one_hot_width, shared)) <= _MOST_FEATURES:
            space = Space(tuple(shared))
            real = np.concatenate([features(part, space) for part in parts])
            errors.append(float(np.sqrt(((_correlations(features(rows, space)) - _correlations(real)) ** 2).mean())))
    return mean_or_none(coverages), mean_or_none(errors)


def _correlations(values: NDArray[np.floating]) -> NDArray[np.float64]:
    """Returns the correlation of each pair of different columns."""
    centred = values - values.mean(axis=0, dtype=np.float64)
    scaled = centred / np.where(np.ptp(values, axis=0) > 0, np.linalg.norm(centred, axis=0), np.inf)
    return np.asarray((scaled.T @ scaled)[np.triu_indices(values.shape[1], 1)], np.float64)
