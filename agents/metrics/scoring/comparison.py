"""Paired comparisons of a player's model with the same model trained alone."""

import math
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from ....games import Batch, BoundaryError, PlayerSpec
from ....games.checks.personal_scope import personal_variables
from ....games.specs.classes import label_of
from ....games.variables.variable import is_text
from ...models.protocol import (
    Array,
    GenerativeModel,
    HasByteDensity,
    HasLogDensity,
)
from ...models.sampling import rows_over
from ..gains import ROUNDING, Gain, Gains, Rows
from .own_population import class_counts, for_own_population
from .regression import SquaredErrors, squared_errors
from .remembered import evaluated
from .scores import Classified, classify, log_odds, most_densities, own_label, thinned


def compare(
    played: GenerativeModel,
    alone: GenerativeModel,
    parts: Sequence[Batch],
    rows: Rows,
    label: str | None,
    most: int | None = None,
    *,
    noisy: GenerativeModel | None = None,
    population: Sequence[Batch] = (),
) -> Gains:
    """Compares two models of one kind on the same rows.

    Arguments:
        played: the model that took part in the game.
        alone: the model that was trained alone.
        parts: the rows, with one batch for each pattern of missing variables. They hold only variables of the models.
        rows: the kind of the rows, which is `held_out`, `test` or `pooled`.
        label: the class variable, the numeric target, or None. Rows that lack it are not predicted.
        most: the maximum number of rows on which the log-density is computed; None for all.
        noisy: the model that was trained alone under a privacy budget, for `Gain.alone_with_noise`; or None.
        population: a player's private rows, if all models are to predict for its own population.
    """
    gains, note = list[Gain](), None
    if not isinstance(played, HasLogDensity):
        note = f"{type(played).__name__} has no log-density"
    else:
        try:
            gain = _likelihood_gain(rows, _log_densities(played, parts, most), _log_densities(alone, parts, most))
            if gain is None:
                note = "both models give some rows the probability 0; use smoothing"
            else:
                gains.append(gain)
        except BoundaryError:
            note = "a model is on the boundary of its family, where it has no log-density; use smoothing"
    gains += _perplexity_gains(rows, played, alone, parts)
    predictor = own_predictor(played, population, label)
    predictor_alone = own_predictor(alone, population, label)
    first = classify(predictor, parts, label)
    if first is not None and (second := classify(predictor_alone, parts, label)) is not None:
        gains += _class_gains(rows, first, second)
    errors = squared_errors(predictor, parts, label)
    if errors is not None and (errors_alone := squared_errors(predictor_alone, parts, label)) is not None:
        gains += _regression_gains(rows, errors, errors_alone)
    if noisy is not None:
        against_noisy = compare(played, noisy, parts, rows, label, most, population=population)
        with_noise = {gain.metric: gain.alone for gain in against_noisy.measured}
        gains = [replace(gain, alone_with_noise=with_noise.get(gain.metric)) for gain in gains]
    return Gains(tuple(gains), note)


def own_predictor(model: GenerativeModel, private: Sequence[Batch], label: str | None) -> GenerativeModel:
    """Returns what predicts the label for the player with these private rows. A model with one prediction is kept."""
    if not private or own_label(model) not in (None, label):
        return model
    return for_own_population(model, class_counts(private, label)) or model


def model_metrics(
    model: GenerativeModel, parts: Sequence[Batch], label: str | None, most: int | None = None
) -> dict[str, float]:
    """Returns the metrics that apply to one model, on the rows that `compare` uses with the same arguments."""
    metrics = prediction_metrics(model, parts, label)
    if parts and isinstance(model, HasLogDensity):
        with suppress(BoundaryError):  # A model on the boundary of its family has no log-density.
            metrics["log_likelihood"] = float(_log_densities(model, parts, most).mean())
    return metrics


def prediction_metrics(model: GenerativeModel, parts: Sequence[Batch], label: str | None) -> dict[str, float]:
    """Returns those of accuracy, AUC, R², RMSE and perplexity that apply to one model."""
    if (errors := squared_errors(model, parts, label)) is not None:
        against_itself = _regression_gains("held_out", errors, errors)
    elif (found := classify(model, parts, label)) is not None:
        against_itself = _class_gains("held_out", found, found)
    else:
        against_itself = _perplexity_gains("held_out", model, model, parts)
    return {gain.metric: gain.played for gain in against_itself}


def class_variable(model: GenerativeModel, spec: PlayerSpec) -> str | None:
    """Returns the name of the variable that a player's model classifies, or None if it is unknown."""
    label = own_label(model) or spec.label or label_of(model.space)
    return label if label in model.space.labels else None


def scored_label(model: GenerativeModel, spec: PlayerSpec) -> str | None:
    """Returns the variable that a player's personal model, or else its generator, predicts, or None."""
    if spec.personal is None:
        return class_variable(model, spec)
    return personal_variables(spec)[1]


def scored_rows(model: GenerativeModel, parts: Sequence[Batch]) -> list[Batch]:
    """Restricts rows to the variables of a model."""
    return [rows for part in parts if (rows := rows_over(model.space, part))]


def auc_placements(scores: Array, positive: NDArray[np.bool_]) -> tuple[Array, Array]:
    """Returns DeLong's placement values, from which the AUC and its variance are computed.

    The result is a pair of arrays. The first array, `[m]`, has one entry per positive row: the fraction of negative
    rows with a lower score. The second array, `[n]`, has one entry per negative row: the fraction of positive rows with
    a higher score. A tie counts as a half. The mean of either array is the AUC, and the variance of the AUC is
    var(first) / m + var(second) / n.

    Source: DeLong, DeLong & Clarke-Pearson, *Comparing the areas under two or more correlated receiver operating
    characteristic curves: a nonparametric approach*, 1988.

    >>> auc_placements(np.array([0.1, 0.4, 0.4, 0.8]), np.array([False, False, True, True]))
    (array([0.75, 1.  ]), array([1.  , 0.75]))
    """

    high, low = scores[positive], scores[~positive]
    return share_below(high, low), 1 - share_below(low, high)


def share_below(scores: Array, sample: Array) -> Array:
    """Returns the share of `sample` that lies below each score. A tie counts half."""
    ordered = np.sort(sample)
    counts = (np.searchsorted(ordered, scores, "left") + np.searchsorted(ordered, scores, "right")) / 2
    return np.asarray(counts / len(sample))


def _log_densities(model: GenerativeModel, parts: Sequence[Batch], most: int | None) -> Array:
    dense = parts if most is None else thinned(parts, most)
    return np.concatenate([evaluated(model, "log_density", part) for part in dense])


def _likelihood_gain(rows: Rows, played: Array, alone: Array) -> Gain | None:
    """Returns the gain in mean log-likelihood, given the log-densities of the same rows under both models.

    Both arrays have the shape `[n]`. The result is None if the difference of their means is undefined.
    """
    with np.errstate(invalid="ignore"):
        first, second = float(played.mean()), float(alone.mean())
    if math.isnan(first - second):
        return None
    if math.isinf(first - second):
        return Gain(rows, "log_likelihood", first, second, None, len(played))
    differences = played - alone
    if (np.abs(differences) <= ROUNDING * np.maximum(1.0, np.abs(played))).all():
        second, differences = first, np.zeros_like(differences)
    return Gain(rows, "log_likelihood", first, second, _standard_error(differences), len(played))


def _perplexity_gains(
    rows: Rows, played: GenerativeModel, alone: GenerativeModel, parts: Sequence[Batch]
) -> Iterator[Gain]:
    """Yields the gain in exp(−Σ log p(text) / Σ bytes), for models of texts. It is comparable across tokenizers."""
    if not parts or not isinstance(played, HasByteDensity) or not any(map(is_text, played.space)):
        return
    parts = thinned(parts, most_densities(played.space))
    first, second = (np.concatenate([evaluated(m, "byte_log_density", p) for p in parts]) for m in (played, alone))
    mean_bytes = (~np.isnan(first[:, :-1])).sum(axis=1).mean() or 1.0
    gain = _likelihood_gain(rows, np.nansum(first, axis=1) / mean_bytes, np.nansum(second, axis=1) / mean_bytes)
    if gain is not None:
        slope = math.exp(-(gain.played + gain.alone) / 2)  # The delta method converts the standard error.
        error = gain.error and gain.error * slope
        yield Gain(rows, "perplexity", math.exp(-gain.played), math.exp(-gain.alone), error, gain.count)


def _class_gains(rows: Rows, played: Classified, alone: Classified) -> Iterator[Gain]:
    """Yields the gains in classification metrics, given how both models classify the same rows.

    The gain in AUC comes first, and only if there are two classes and both occur. The gain in accuracy is always
    yielded.
    """
    classes = played.classes
    if played.probabilities.shape[1] == 2 and 0 < classes.sum() < len(classes):
        high, low = auc_placements(log_odds(played.probabilities), classes == 1)
        high_alone, low_alone = auc_placements(log_odds(alone.probabilities), classes == 1)
        error, rarest = _standard_error(high - high_alone, low - low_alone), min(len(high), len(low))
        yield Gain(rows, "auc", float(high.mean()), float(high_alone.mean()), error, len(classes), rarest)
    right, right_alone = ((one.predicted == classes).astype(np.float64) for one in (played, alone))
    error = _standard_error(right - right_alone)
    yield Gain(rows, "accuracy", float(right.mean()), float(right_alone.mean()), error, len(classes))


def _regression_gains(rows: Rows, played: SquaredErrors, alone: SquaredErrors) -> Iterator[Gain]:
    """Yields the gain in R², unless the target is constant, and the gain in RMSE.

    Each is the mean difference of the squared errors, divided by the variance of the target or by the sum of both
    RMSEs. The standard errors treat these divisors as fixed, so both gains get the verdict of one paired test.
    """
    if np.allclose(played.by_row, alone.by_row, rtol=ROUNDING, atol=ROUNDING**2 * played.variance):
        alone = played
    count = len(played.by_row)
    error = _standard_error(alone.by_row - played.by_row)
    if played.r2 is not None and alone.r2 is not None:
        yield Gain(rows, "r2", played.r2, alone.r2, error and error / played.variance, count)
    yield Gain(rows, "rmse", played.rmse, alone.rmse, error and error / (played.rmse + alone.rmse), count)


def _standard_error(*samples: Array) -> float | None:
    """Returns the standard error of a sum of sample means, where the samples are independent of each other.

    The result is None if any sample has fewer than two values.
    """
    if min(map(len, samples)) < 2:
        return None
    # Subtracting one value makes the variance of equal values exactly 0, which `Gain.verdict` relies on.
    return math.sqrt(sum(float((sample - sample[0]).var(ddof=1)) / len(sample) for sample in samples))
