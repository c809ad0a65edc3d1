"""Measured beside predicted: slope and floor, with their errors."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal

import numpy as np
from numpy.typing import NDArray

from ...games import Prediction
from ...games.theory.prediction import ABOVE_NOISE, Mode
from ...games.theory.replay import Replay
from ...games.theory.schedule import Schedule


@dataclass(frozen=True)
class Comparison:
    """One figure of a run beside its prediction.

    Arguments:
        figure: `rate` or `floor`.
        verdict: `agrees`, `disagrees` (beyond noise, and by more than 5 %), or `not compared`, if the figure of a
            single run has no known standard error.
        predicted: the predicted value.
        measured: the measured value.
        error: standard error of `measured`; None where none is known.
        sentence: the same in words, with the numbers.
    """

    figure: Literal["rate", "floor"]
    verdict: Literal["agrees", "disagrees", "not compared"]
    predicted: float
    measured: float
    error: float | None
    sentence: str


Array = NDArray[np.float64]


def compare(
    times: Array,
    squares: Array | None,
    amplitudes: Sequence[float | None],
    prediction: Prediction,
    *,
    significance: float,
    before: float = 0.0,
) -> tuple[Comparison, ...]:
    """Rate and floor, each where there is a prediction and a measurement.

    Of a run whose moves are known both are held against its replay, which has a standard error for either. Otherwise a
    floor is measured only where the squared error over the last half has no slope: before, there is none.

    Arguments:
        times: of the records, `[T]`.
        squares: mean square error of all players, `[T]`; None where it is not known.
        amplitudes: of the error along the predicted mode, T of them.
        significance: probability with which one comparison may raise a false alarm.
        before: for how long the players had played when times began at 0.
    """
    replay, late = prediction.replay, times >= times[-1] / 2
    if replay is not None and len(replay.squares) != len(times):
        replay = None
    rate = floor = None
    if (mode := prediction.mode) is not None:
        if replay is None:
            rate = _rate(times, amplitudes, mode, prediction.schedule, significance, before)
        else:
            rate = _replayed_rate(times, amplitudes, mode, replay)
    if squares is not None and np.isfinite(squares).all():
        if replay is None:
            floor = _floor(times[late], squares[late], prediction, significance)
        else:
            floor = _replayed_floor(squares, late, replay)
    return tuple(comparison for comparison in (rate, floor) if comparison is not None)


_LIMIT = 4.0
"""Standard errors by which a run may be off its replay; chance goes further once in 16,000 runs."""


def _replayed_floor(squares: Array, late: NDArray[np.bool_], replay: Replay) -> Comparison | None:
    expected, error = replay.mean(late)
    measured, root = float(np.sqrt(squares[late].mean())), float(np.sqrt(expected))
    return None if root == 0 else _judged("floor", root, measured, error / (2 * root), _LIMIT)


def _replayed_rate(times: Array, amplitudes: Sequence[float | None], mode: Mode, replay: Replay) -> Comparison | None:
    kept = _measurable(times.tolist(), amplitudes, mode)
    if kept is None or replay.amplitudes is None or replay.along is None:
        return None
    measured, expected = np.array([amplitudes[k] for k in kept], np.float64), replay.amplitudes[kept]
    if not (expected > 0).all():
        return None
    _, slope = _line(times[kept], measured)
    # The slope is linear in log a, which noise n moves by n/a: so each history of the replay gives one deviation.
    error = float((slope @ (replay.along[kept] / expected[:, None])).std())
    return _judged("rate", float(slope @ np.log(expected)), float(slope @ np.log(measured)), error, _LIMIT)


def _rate(
    times: Array, amplitudes: Sequence[float | None], mode: Mode, schedule: Schedule, significance: float, before: float
) -> Comparison | None:
    slope = measured_slope(times.tolist(), amplitudes, mode, schedule, before=before)
    if slope is None:
        return None
    if slope.error is None:
        sentence = (
            f"rate: measured {slope.value:.4g}, predicted {mode.rate:.4g} for the mean over many runs; not compared: "
            "chance decides who moves when or what arrives, and no standard error is known for a single run"
        )
        return Comparison("rate", "not compared", mode.rate, slope.value, None, sentence)
    limit = critical(significance / 2, slope.points - 2)
    return _judged("rate", mode.rate, slope.value, slope.error, limit)


def _floor(times: Array, squares: Array, prediction: Prediction, significance: float) -> Comparison | None:
    floor, slowest = prediction.noise_floor_rms, prediction.asymptotic_rate
    if not floor:
        return None
    # `fit` takes half the rate at which squares fade. In rounds that is the slope s of the error itself. On clocks a
    # player stays where it is until it moves, and squares fade like (1 + s)² − 1 = 2s (1 + s/2) a unit of time.
    if slowest is not None and prediction.schedule.clock != "rounds":
        slowest *= 1 + max(slowest, -1.0) / 2
    line = fit(times, squares, slowest=slowest)
    if not line.enough or line.level <= 0 or line.level_error == 0:
        return None
    limit = critical(significance / 2, line.freedom)
    if abs(line.slope) > limit * line.slope_error:
        return None
    root = float(np.sqrt(line.level))
    # squares that happen to be small scatter little; those of the predicted floor would scatter in proportion to it
    relative = line.level_error / (2 * line.level)
    return _judged("floor", floor, root, relative * max(root, floor), limit)


_CLOSE = 0.05
"""Deviations below this are left to what the theory neglects: floors are the first order of an expansion in 1/n."""


def _judged(
    figure: Literal["rate", "floor"], predicted: float, measured: float, error: float, limit: float
) -> Comparison:
    apart = abs(measured - predicted)
    differs = apart > limit * error and apart > _CLOSE * abs(predicted)
    name = "floor over the last half" if figure == "floor" else figure
    sentence = (
        f"{name}: measured {measured:.4g} ± {error:.2g}, predicted {predicted:.4g}: they "
        + (f"disagree by {apart / error:.1f} standard errors" if differs else "agree")
        + f" (limit {limit:.1f} standard errors and {100 * _CLOSE:.0f} %)"
    )
    return Comparison(figure, "disagrees" if differs else "agrees", predicted, measured, error, sentence)


@dataclass(frozen=True)
class Slope:
    """A measured slope of the log-error per unit of time.

    Arguments:
        value: the slope.
        error: its standard error, or a bound above it; None where chance decides who moves when, or what arrives: that
            multiplies the error of a run by a random factor, whose spread over runs one run does not show.
        points: records that it was fitted to.
    """

    value: float
    error: float | None
    points: int


_LEAST_POINTS = 3


def measured_slope(
    times: Sequence[float],
    amplitudes: Sequence[float | None],
    mode: Mode,
    schedule: Schedule,
    *,
    before: float = 0.0,
) -> Slope | None:
    """Least squares over the records from `mode.after` on and before the amplitude meets the noise.

    Noise of size σ moves the logarithm of an amplitude a by σ/a, so that records are weighted by a.

    In rounds where everything arrives, noise along a left eigenvector with factor λ = e^rate is an autoregression that
    starts at 0: Cov(n_s, n_t) = σ² λ^|s−t| (1 − λ^(2 min(s, t))). The standard error follows from it to first order,
    with the σ of all statistics together, which is an upper bound; it is stretched where the residuals are larger than
    that (Birge, *The calculation of errors by the method of least squares*, 1932).

    Arguments:
        times: of the records, increasing.
        amplitudes: of the error along the mode, None where there is none.
        mode: the predicted mode.
        schedule: the schedule that was played.
        before: for how long noise had gathered when times began at 0.

    Returns:
        None with fewer than three records.
    """
    kept = _measurable(times, amplitudes, mode)
    if kept is None:
        return None
    t, a = np.array([times[k] for k in kept], np.float64), np.array([amplitudes[k] for k in kept], np.float64)
    value = float(_line(t, a)[1] @ np.log(a))
    return Slope(value, _slope_error(t, a, mode, before) if is_certain(schedule) else None, len(kept))


def _measurable(times: Sequence[float], amplitudes: Sequence[float | None], mode: Mode) -> list[int] | None:
    """The records on which the slope of a mode is measured; None where they are too few."""
    least, kept = max(ABOVE_NOISE * (mode.noise or 0.0), np.finfo(float).tiny), list[int]()
    for k, (time, amplitude) in enumerate(zip(times, amplitudes, strict=True)):
        if time < mode.after:
            continue
        if amplitude is None or not amplitude > least:
            break
        kept.append(k)
    if len(kept) < _LEAST_POINTS or times[kept[-1]] == times[kept[0]]:
        return None
    return kept if np.isfinite([amplitudes[k] for k in kept]).all() else None  # type: ignore[arg-type]


def _line(t: Array, a: Array) -> Array:
    """The matrix that maps log `a` to level and slope of its least-squares line, weighted by `a`: `[2, T]`."""
    design, w = np.stack([np.ones_like(t), t], axis=1), (a / a.max()) ** 2
    return np.asarray(np.linalg.solve(design.T @ (w[:, None] * design), (w[:, None] * design).T))


def is_certain(schedule: Schedule) -> bool:
    """Whether nothing but the sampled rows is left to chance, and everything arrives by the next round."""
    return schedule.clock == "rounds" and schedule.prompt


def _slope_error(t: Array, a: Array, mode: Mode, before: float) -> float | None:
    """Standard error of the slope of amplitudes `a` over times `t`, as `measured_slope` derives it."""
    if mode.noise is None:
        return None
    factor = np.exp(mode.rate)
    earlier = before + np.minimum(t[:, None], t)
    covariance = mode.noise**2 * factor ** np.abs(t[:, None] - t) * (1 - factor ** (2 * earlier)) / np.outer(a, a)
    w = (a / a.max()) ** 2
    design = np.stack([np.ones_like(t), t], axis=1)
    functional = _line(t, a)
    variance = float(functional[1] @ covariance @ functional[1])
    # Birge's ratio: weighted squares of the residuals, observed over expected. The fit absorbs a part of the noise.
    residuals = np.log(a) - design @ (functional @ np.log(a))
    spread = functional @ covariance @ functional.T
    expected = float(w @ np.diag(covariance) - np.trace(design.T @ (w[:, None] * design) @ spread))
    observed = float(w @ residuals**2)
    stretch = max(1.0, observed / expected) if expected > 0 else 1.0
    return float(np.sqrt(max(variance, 0.0) * stretch))


_LEAST_FREEDOM = 2.0


@dataclass(frozen=True)
class Fit:
    """A line through a correlated series.

    Arguments:
        level: its mean.
        level_error: standard error of the mean, from deviations around the line.
        slope: per unit of time.
        slope_error: standard error of the slope.
        freedom: degrees of freedom left, after correlated values have been counted as fewer.
    """

    level: float
    level_error: float
    slope: float
    slope_error: float
    freedom: float

    @property
    def enough(self) -> bool:
        """Whether the series holds enough independent values to judge by."""
        return self.freedom >= _LEAST_FREEDOM


def fit(times: Array, values: Array, *, slowest: float | None = None) -> Fit:
    """The line through a series `[T]`, with standard errors for values that are correlated.

    Deviations from the line are taken for an autoregression of first order, of which n values count as
    n (1 − φ)/(1 + φ) independent ones. φ is the larger of what the deviations show and, where the slope of the slowest
    mode is given, the correlation e^(2·slope·Δ) of its squared noise between records.

    Source: Geweke, *Evaluating the accuracy of sampling-based approaches to the calculation of posterior moments*,
    1992, for the question; Cochrane & Orcutt, *Application of least squares regression to relationships containing
    auto-correlated error terms*, 1949, for the errors.
    """
    n = len(values)
    if n < 4 or times[-1] <= times[0]:
        return Fit(float(np.mean(values)) if n else np.nan, np.inf, 0.0, np.inf, 0.0)
    centred = times - times.mean()
    slope = float(centred @ values / (centred @ centred))
    residuals = values - values.mean() - slope * centred
    squares = float(residuals @ residuals)
    phi = float(residuals[1:] @ residuals[:-1]) / squares if squares > 0 else 0.0
    spacing = float(times[-1] - times[0]) / (n - 1)
    predicted = 0.0 if slowest is None else float(np.exp(2 * min(slowest, 0.0) * spacing))
    phi = min(max(phi, predicted, 0.0), 0.999)
    count = n * (1 - phi) / (1 + phi)
    variance = squares / max(n - 2, 1)
    stretch = (1 + phi) / (1 - phi)
    return Fit(
        float(values.mean()),
        float(np.sqrt(variance * stretch / n)),
        slope,
        float(np.sqrt(variance * stretch / (centred @ centred))),
        count - 2,
    )


def critical(significance: float, freedom: float) -> float:
    """The value that Student's t of `freedom` degrees exceeds with probability `significance`."""
    from scipy.special import stdtrit  # scipy.stats takes half a second to import

    return float(stdtrit(max(freedom, 1.0), 1 - significance))
