"""Statistical tests of a run against theory: its convergence rate, its noise floor, and the bias of its senders."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Literal, final

import numpy as np
from numpy.typing import NDArray

from ....games import Game, Prediction
from ....games.families.base import Array, ExponentialFamily
from ....games.families.composite import ClassConditional
from ....games.game import specs_of
from ....games.theory.equilibrium import ClosedForm
from ....games.theory.message_noise import has_plain_noise, message_variances
from ....games.theory.prediction import ABOVE_NOISE, Mode
from ....games.theory.replays.record_errors import independent_statistics
from ....games.theory.replays.result import Replay
from ....games.theory.replays.states import HISTORIES
from ....games.theory.schedule import Schedule
from .findings import ComparisonData, Finding


def compare(
    times: Array,
    squares: Array,
    amplitudes: Array,
    prediction: Prediction,
    *,
    significance: float,
    before: float = 0.0,
) -> tuple[ComparisonData, ...]:
    """Compares the measured convergence rate and noise floor of a run with their predictions.

    A metric is compared only if it was both predicted and measured. If the moves of the run are known, the predictions
    and standard errors come from a replay of these moves. Otherwise the noise floor is measured only if the squared
    error has no trend over the last half of the run.

    Arguments:
        times: the time of each record, `[T]`.
        squares: the mean squared error over all players, `[T]`, with NaN where it is unknown.
        amplitudes: at each record, the component of the error along `prediction.mode`, which is the eigenvector on
            which the convergence rate is measured.
        significance: the false-alarm probability of each comparison.
        before: how long the players had already played at time 0.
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
    if np.isfinite(squares).all():
        if replay is None:
            floor = _floor(times[late], squares[late], prediction, significance)
        else:
            floor = _replayed_floor(squares, late, replay)
    return tuple(comparison for comparison in (rate, floor) if comparison is not None)


_LIMIT = 4.0
"""The number of standard errors by which a measured value may differ from the value that a replay predicts.

A larger difference occurs by chance once in 16,000 runs.
"""


def _limit(replay: Replay) -> float:
    """Returns `_LIMIT`, or the equally rare value of Student's t if standard errors come from only a few histories."""
    from scipy.special import ndtr

    histories = replay.histories.shape[1]
    return _LIMIT if histories >= HISTORIES else critical(float(ndtr(-_LIMIT)), histories - 1)


def _replayed_floor(squares: Array, late: NDArray[np.bool_], replay: Replay) -> ComparisonData | None:
    expected, error = replay.mean(late)
    measured, root = float(np.sqrt(squares[late].mean())), float(np.sqrt(expected))
    return None if root == 0 else judged("floor", root, measured, error / (2 * root), _limit(replay))


def _replayed_rate(times: Array, amplitudes: Array, mode: Mode, replay: Replay) -> ComparisonData | None:
    kept = _measurable(times, amplitudes, mode)
    if kept is None or replay.amplitudes is None or replay.along is None:
        return None
    measured = amplitudes[kept]
    expected = replay.amplitudes[kept]
    if not (expected > 0).all():
        return None
    _, slope = _line(times[kept], measured)
    # The slope is linear in log a, which noise n changes by n/a. Each sample path of the replay gives one deviation.
    error = float((slope @ (replay.along[kept] / expected[:, None])).std())
    return judged("rate", float(slope @ np.log(expected)), float(slope @ np.log(measured)), error, _limit(replay))


def _rate(
    times: Array, amplitudes: Array, mode: Mode, schedule: Schedule, significance: float, before: float
) -> ComparisonData | None:
    slope = measured_slope(times, amplitudes, mode, schedule, before=before)
    if slope is None:
        return None
    if slope.error is None:
        finding = Finding("rate without standard error", measured=slope.value, predicted=mode.rate)
        return ComparisonData("rate", "not compared", mode.rate, slope.value, None, finding)
    limit = critical(significance / 2, slope.points - 2)
    return judged("rate", mode.rate, slope.value, slope.error, limit)


def _floor(times: Array, squares: Array, prediction: Prediction, significance: float) -> ComparisonData | None:
    floor, slowest = prediction.noise_floor_rms, prediction.asymptotic_rate
    if not floor:
        return None
    # `fit` takes half the decay rate of squared errors. In rounds that is the slope s of the error itself. On Poisson
    # clocks a player is constant between moves, and squares decay by (1 + s)² − 1 = 2s (1 + s/2) per unit time.
    if slowest is not None and prediction.schedule.clock != "rounds":
        slowest *= 1 + max(slowest, -1.0) / 2
    line = fit(times, squares, slowest=slowest)
    if not line.enough or line.level <= 0 or line.level_error == 0:
        return None
    limit = critical(significance / 2, line.freedom)
    if abs(line.slope) > limit * line.slope_error:
        return None
    root = float(np.sqrt(line.level))
    # A measured level that is low by chance also has a low standard error, so the relative error is applied to the
    # larger of the measured and the predicted floor.
    relative = line.level_error / (2 * line.level)
    return judged("floor", floor, root, float(np.hypot(relative * max(root, floor), prediction.floor_error)), limit)


_CLOSE = 0.05
"""The relative difference below which a measurement always counts as agreeing with theory.

This tolerance is needed because predicted noise floors are accurate only to first order in 1/n.
"""


def judged(
    figure: Literal["rate", "floor"],
    predicted: float,
    measured: float,
    error: float,
    limit: float,
    *,
    close: float = _CLOSE,
) -> ComparisonData:
    """Compares two values. They disagree if they differ by over `limit` standard errors and the fraction `close`."""
    apart = abs(measured - predicted)
    differs = apart > limit * error and apart > close * abs(predicted)
    name = "floor over the last half" if figure == "floor" else figure
    if differs and error == 0:
        finding = Finding("no noise predicted", metric=name, measured=measured, predicted=predicted)
        return ComparisonData(figure, "not compared", predicted, measured, None, finding)
    result = Finding("values disagree", score=apart / error) if differs else Finding("values agree")
    finding = Finding(
        "comparison",
        metric=name,
        measured=measured,
        error=error,
        predicted=predicted,
        result=result,
        limit=limit,
        close=close,
    )
    return ComparisonData(figure, "disagrees" if differs else "agrees", predicted, measured, error, finding)


@dataclass(frozen=True)
class Slope:
    """A measured slope of the log-error per unit of time.

    Arguments:
        value: the slope.
        error: the standard error of the slope, or an upper bound on the standard error. It is None if move times or
            message deliveries are random. Such randomness multiplies the players' error by a factor whose variance
            cannot be estimated from one run.
        points: the number of records in the fit.
    """

    value: float
    error: float | None
    points: int


_LEAST_POINTS = 3

_WEIGHTLESS = 1e-7
"""The fraction of the first amplitude below which the weight of a record in the fit vanishes by rounding."""


def measured_slope(
    times: Array,
    amplitudes: Array,
    mode: Mode,
    schedule: Schedule,
    *,
    before: float = 0.0,
) -> Slope | None:
    """Measures the convergence rate as the least-squares slope of a mode's log-amplitude against time.

    A mode is a left eigenvector of the update matrix, and its amplitude is the component of the error along it.

    The fit starts at the time `mode.after`, and ends when the amplitude falls to the noise level.

    Noise of size σ changes the logarithm of an amplitude a by σ/a, so residuals are weighted by a.

    In rounds without message loss, the noise along a left eigenvector with eigenvalue λ = e^rate is an autoregressive
    process that starts at 0: Cov(n_s, n_t) = σ² λ^|s−t| (1 − λ^(2 min(s, t))). The standard error of the slope follows
    from this covariance to first order. The computation uses the σ of all statistics together. That σ is an upper
    bound. The standard error is scaled up if the residuals are larger than expected (Birge, *The calculation of errors
    by the method of least squares*, 1932).

    Arguments:
        times: the time of each record, in increasing order.
        amplitudes: the component of the error along the mode at each record, or NaN where it is unknown.
        mode: the predicted mode.
        schedule: the schedule that was played.
        before: how long noise had already accumulated at time 0.

    Returns:
        The slope, or None if fewer than three records are usable.
    """
    kept = _measurable(times, amplitudes, mode)
    if kept is None:
        return None
    t = times[kept]
    a = amplitudes[kept]
    value = float(_line(t, a)[1] @ np.log(a))
    return Slope(value, _slope_error(t, a, mode, before) if is_certain(schedule) else None, len(kept))


def _measurable(times: Array, amplitudes: Array, mode: Mode) -> NDArray[np.intp] | None:
    """Returns the indices of the records from which the convergence rate is fitted, or None if there are too few.

    These records start at the time `mode.after`, and end before the amplitude of the error falls to the noise level.
    """
    late = np.flatnonzero(times >= mode.after)
    least = max(ABOVE_NOISE * (mode.noise or 0.0), np.finfo(float).tiny)
    if len(late):
        least = max(least, _WEIGHTLESS * amplitudes[late[0]])
    kept = late[np.logical_and.accumulate(amplitudes[late] > least)]
    is_usable = len(kept) >= _LEAST_POINTS and np.ptp(times[kept]) > 0 and np.isfinite(amplitudes[kept]).all()
    return kept if is_usable else None


def _line(t: Array, a: Array) -> Array:
    """Returns the matrix, `[2, T]`, that fits a line to the points (`t`, log `a`) by weighted least squares.

    Multiplying the matrix by log `a` gives the intercept and the slope. Residuals are weighted by the amplitudes `a`.
    """
    design, w = np.stack([np.ones_like(t), t], axis=1), (a / a.max()) ** 2
    return np.asarray(np.linalg.solve(design.T @ (w[:, None] * design), (w[:, None] * design).T))


def is_certain(schedule: Schedule) -> bool:
    """Returns whether a schedule is deterministic: synchronous rounds in which every message arrives in time."""
    return schedule.clock == "rounds" and schedule.prompt


def _slope_error(t: Array, a: Array, mode: Mode, before: float) -> float | None:
    """Returns the standard error of the fitted slope of log `a` against `t`, or None if the noise level is unknown.

    `a` holds the amplitudes of the error, and `t` holds their times; see `measured_slope`.
    """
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
    """A linear fit to an autocorrelated time series.

    Arguments:
        level: the mean of the series.
        level_error: the standard error of the mean, estimated from the residuals.
        slope: the slope per unit of time.
        slope_error: the standard error of the slope.
        freedom: the degrees of freedom, based on the effective sample size.
    """

    level: float
    level_error: float
    slope: float
    slope_error: float
    freedom: float

    @property
    def enough(self) -> bool:
        """Whether the series has enough independent values for a test."""
        return self.freedom >= _LEAST_FREEDOM


def fit(times: Array, values: Array, *, slowest: float | None = None) -> Fit:
    """Fits a line to a time series, `[T]`, with standard errors that allow for autocorrelation.

    The residuals are modelled as an AR(1) process, so n values have the effective sample size n (1 − φ)/(1 + φ). φ is
    the lag-1 autocorrelation of the residuals. The optional argument `slowest` is the (negative) convergence rate of
    the game's slowest mode. If it is given, φ is raised to at least e^(2·slowest·Δ), where Δ is the time between
    records. The squared error would have this autocorrelation if it came from that mode alone.

    Source: Geweke, *Evaluating the accuracy of sampling-based approaches to the calculation of posterior moments*,
    1992, for the problem; Cochrane & Orcutt, *Application of least squares regression to relationships containing
    auto-correlated error terms*, 1949, for the standard errors.
    """
    n = len(values)
    if n < 4 or times[-1] <= times[0]:
        return Fit(float(np.mean(values)) if n else np.nan, np.inf, 0.0, np.inf, 0.0)
    centred = times - times.mean()
    changes = values - values[0]  # Otherwise, the rounding errors of a constant series would look correlated.
    slope = float(centred @ changes / (centred @ centred))
    residuals = changes - changes.mean() - slope * centred
    squares = float(residuals @ residuals)
    phi = float(residuals[1:] @ residuals[:-1]) / squares if squares > 0 else 0.0
    spacing = float(times[-1] - times[0]) / (n - 1)
    predicted = 0.0 if slowest is None else float(np.exp(2 * min(slowest, 0.0) * spacing))
    phi = min(max(phi, predicted, 0.0), 0.999)
    count = n * (1 - phi) / (1 + phi)
    variance = squares / (n - 2) * ((1 + phi) / (1 - phi))
    return Fit(
        float(values.mean()),
        float(np.sqrt(variance / n)),
        slope,
        float(np.sqrt(variance / (centred @ centred))),
        count - 2,
    )


def critical(significance: float, freedom: float) -> float:
    """Returns the value that Student's t with `freedom` degrees of freedom exceeds with probability `significance`."""
    from scipy.special import stdtrit  # scipy.stats takes half a second to import

    return float(stdtrit(max(freedom, 1.0), 1 - significance))


FALSE_ALARMS = 0.01
"""The probability that any sender is wrongly flagged as biased in a run in which all players are honest."""

_MOST_PLAYERS = 120
"""The largest number of players whose covariance can be estimated from the sample paths of a replay."""

_EXACT = 1e9
"""The finite number that replaces an infinite count of sample paths when the covariance is known exactly."""

_SINGULAR = 1e-9
"""The relative variance below which a direction of the players' noise covariance is treated as singular.

Such directions occur, for example, when several players receive the same messages.
"""

_AS_LIKELY = 2 * float(np.log(100.0))
"""The difference in χ² below which two senders count as equally likely sources of a bias.

It corresponds to a likelihood ratio of 100.
"""

_REST = 0.2
"""A second or later sender is flagged as biased only if its bias score reaches this fraction of the largest.

A smaller score may be an artefact of subtracting the first sender's effect, because that effect is known exactly only
in the long run.
"""


@final
class RunningMean:
    """A running average of the players' mean parameters over the later part of a run.

    The length of the run need not be known. A new running sum starts at each of the records 0, 1, 3, 7, …. The average
    is computed from the second newest sum, which covers the latest half to three quarters of the records so far.
    After records without mean parameters, the sums start again.
    """

    def __init__(self) -> None:
        self._records = 0
        self._sums: list[tuple[int, float, Array | None]] = []

    def add(self, time: float, means: Array | None) -> None:
        """Adds the mean parameters of one record, `[N, d]`, or None if they are unknown."""
        if self._records & (self._records + 1) == 0:  # one below a power of two
            self._sums = [*self._sums[-1:], (self._records, time, None)]
        if means is not None:
            self._sums = [(self._records, time, np.zeros_like(means)) if one[2] is None else one for one in self._sums]
        self._records += 1
        self._sums = [
            (first, since, None if total is None or means is None else total + means)
            for first, since, total in self._sums
        ]

    def _state(self) -> dict[str, Any]:
        return {"records": self._records, "sums": [list(one) for one in self._sums]}

    def _load(self, state: Mapping[str, Any]) -> None:
        self._records, self._sums = state["records"], [(first, since, total) for first, since, total in state["sums"]]

    @property
    def since(self) -> float:
        """The time of the first record in the average."""
        return self._sums[0][1] if self._sums else 0.0

    @property
    def mean(self) -> Array | None:
        """The mean parameters averaged over the records from the time `since` on, `[N, d]`.

        The value is None if the newest record has no mean parameters.
        """
        if not self._sums:
            return None
        first, _, total = self._sums[0]
        return None if total is None else total / (self._records - first)


@dataclass(frozen=True, eq=False)
class SenderScores:
    """Scores of how biased each sender's messages are, inferred from the players' deviation from an honest run.

    Arguments:
        scores: for each player, the estimated squared bias of its messages divided by the value expected by chance,
            `[N]`. If all players are honest, the scores are 1 on average, or less in a short run.
        accused: the groups of senders that are flagged as biased, as player indices, with the most significant group
            first. A sender is flagged if its score occurs in fewer than 1 of 100 honest runs. If several senders
            explain the deviation about equally well, they form one group, and the test cannot tell which member is
            biased.
    """

    scores: Array
    accused: tuple[tuple[int, ...], ...]


def score_senders(replay: Replay, mean: Array, closed_form: ClosedForm, game: Game) -> SenderScores | None:
    """Tests for players whose messages are not samples of their models.

    If the messages of player j have the bias b_j, the mean parameters of all players shift by H_·j b_j in the long run,
    where H = (I − W)⁻¹ W. The replay provides the expected mean parameters. It also provides Σ, the covariance of the
    noise between players. The bias b_j is estimated by generalised least squares from the difference between the
    measured and the expected mean parameters. The squared estimate divided by its variance approximately follows an F
    distribution. The two degrees of freedom are the number of independent statistics, and the number of sample paths
    from which Σ was estimated. The effect of the most significant sender is then subtracted, and the test is repeated
    on the residual. Each statistic is scaled by its noise, and those of rare classes count less.

    A statistic that is nearly constant at the equilibrium may vary widely under the initial models. While their
    messages still have an effect, as in short or lossy runs, this variance is allowed for, and the test is
    conservative.

    Arguments:
        replay: the replay of the run, with `level` and `covariance`.
        mean: the measured mean parameters, averaged over the same records as `replay.level`, `[N, d]`.
        closed_form: the closed form of the game.
        game: the game that was played.

    Returns:
        The scores, or None if there are more than 120 players, the run has no noise, or the share of private rows in
        the training data tends to 0.

    Source: Aitken, *On least squares and linear combination of observations*, 1936.
    """
    from scipy.special import fdtrc

    n = len(mean)
    if closed_form.limit is not None or n > _MOST_PLAYERS:
        return None
    if replay.level is None or replay.covariance is None or not replay.covariance.any():
        return None
    drawn = min(replay.drawn, _EXACT) - n
    # The inverse of a sample covariance is too large on average; the factor takes that bias out.
    precision = np.linalg.pinv(replay.covariance, rcond=_SINGULAR, hermitian=True) * (drawn - 2) / (drawn + n)
    w = closed_form.listening
    listening = w if isinstance(w, np.ndarray) else w.toarray()
    pushed = np.linalg.solve(np.eye(n) - listening, listening)  # H
    clear = np.einsum("ij,ik,kj->j", pushed, precision, pushed)  # 1 / variance of each estimate of b_j
    heard = np.flatnonzero(clear > 0)
    pushed = pushed[:, heard]
    weights = clear[heard]
    family, at = closed_form.family, closed_form.equilibrium
    specs = specs_of(game)
    variance = final = family.variance(at)
    stratified = {}
    if not has_plain_noise(game):
        variance = message_variances(game, closed_form)
        stratified = {k: spec.samples for k, spec in enumerate(specs) if spec.stratified}
    unit = np.sqrt(np.maximum(variance.mean(axis=0), _SINGULAR * variance.max()) / variance.mean())
    samples = float(np.mean([spec.samples for spec in specs]))
    initial = family.variance(closed_form.start)
    early = _early_share(replay, initial.mean() / samples)
    initial = initial * _rare_class_factors(family, closed_form.start, samples) ** 2
    # Early messages vary more by this much, relative to the mean variance.
    excess = early * np.maximum(initial - final, 0.0) / final.mean()
    unit = np.hypot(unit * _rare_class_factors(family, at.mean(axis=0), samples), np.sqrt(excess.mean(axis=0)))
    at = at + early * (closed_form.start - at)
    bound = variance + excess * variance.mean()
    clear = weights * (variance[heard].mean(axis=1) / (bound[heard] / unit**2).mean(axis=1))
    residual, scores, accused = (mean - replay.level) / unit, np.ones(n), list[tuple[int, ...]]()
    while len(heard) and len(accused) < n // 2:
        bias = (pushed.T @ precision @ residual) / weights[:, None]
        ratios = (bias**2).mean(axis=1) * clear
        if not accused:
            scores[heard] = ratios
        best = int(np.argmax(ratios))
        sender = heard[best]
        degrees, skewed = independent_statistics(
            family, at[sender], unit, stratified.get(sender), balanced=specs[sender].balanced
        )
        scaled = 1 + (ratios[best] - 1) * np.sqrt(degrees / skewed)  # match a χ² with the same skewness
        p_value = fdtrc(skewed, drawn, max(scaled, 0.0))  # It would be NaN for a negative value.
        if n * p_value > FALSE_ALARMS or ratios[best] < _REST * scores.max() * bool(accused):
            break
        accused.append(tuple(heard[degrees * (ratios[best] - ratios) < _AS_LIKELY].tolist()))
        residual = residual - pushed[:, best, None] * bias[best]
    return SenderScores(scores, tuple(accused))


def _early_share(replay: Replay, variance: float) -> float:
    """Estimates the largest share of a player's noise that stems from messages of the initial models.

    Their noise, which has the given variance, decays with the same weights as the initial models do.
    """
    if replay.covariance is None or replay.initial_weight is None:
        return 0.0
    noise = np.diag(replay.covariance)
    shares = variance * replay.initial_weight[noise > 0] ** 2 / noise[noise > 0]
    return min(float(shares.max()), 1.0)


_NORMAL_ROWS = 10
"""The number of rows of a class in a message from which on their sampling noise is approximately normal."""


def _rare_class_factors(family: ExponentialFamily, mu: Array, samples: float) -> Array:
    """Returns the factor by which the scale of each statistic exceeds its noise, in the shape of `mu`.

    Most messages have no row of a rare class. Relative to this small noise, a few such rows would look like a bias.
    """
    if not isinstance(family, ClassConditional):
        return np.ones_like(mu)
    rows = samples * family.class_shares(mu)
    factors = np.sqrt(_NORMAL_ROWS / rows.clip(_SINGULAR, _NORMAL_ROWS))
    return np.concatenate([factors, np.repeat(factors, family.family.size, axis=-1)], axis=-1)
