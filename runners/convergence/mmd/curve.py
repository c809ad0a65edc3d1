"""The measured distance of a finished run, beside the distance that a replay of its moves predicts."""

from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray

from ....games import Prediction
from ....games.embedding.features import FEATURES
from ....games.families.base import Array
from ....games.theory.equilibrium import NoClosedFormError
from ....games.theory.replays.move_inputs import ReplayError
from ....games.theory.replays.result import Replay
from ....games.training_weights import clip_bounds, is_steered
from ..monitor import WINDOW, Monitor, average
from ..reference.base import Reference
from ..reference.replayed import replay_run
from .meter import Estimates, distances_of


@dataclass(frozen=True, eq=False)
class DistanceCurve:
    """The squared distance to the equilibrium at the T records of a run, averaged over the present players.

    Arguments:
        reference: the reference of the linear game, with the noise that messages had at the end of the run.
        times: the time of each record, `[T]`.
        squares: the unbiased estimates, `[T]`.
        variance: the sampling variance of a player's embedding, `[T]`.
        freedom: the degrees of freedom of an estimate, `[T]`.
        uncertainty: the variance that first messages leave in the equilibrium.
        since: the time at which the equilibrium changed last.
        is_final: a mask of the records in the last quarter of the run, and in the last half of the time after `since`.
        final: the estimates of each player, averaged over these records.
        moves: the moves of each player that its estimate reflects, `[T, N]`.
        disturbed: whether the game has attacks or is `steered`, so that the players may miss the equilibrium.
        steered: whether a rule, a defence or a verifier decides what the players learn from their messages.
        first_error, protection: as in `DistanceMeter`.
        gradual: whether a model is a network whose moves only approach a best response.
        replay: the distances of fully expressive models, or None. Its deviations include the noise of the measurement.
        unpredicted: a clause that says why the replay is missing or is no prediction for these models, or None.
    """

    reference: Reference
    times: Array
    squares: Array
    variance: Array
    freedom: Array
    uncertainty: float
    since: float
    is_final: NDArray[np.bool_]
    final: Estimates
    moves: NDArray[np.int64]
    disturbed: bool
    steered: bool
    first_error: float | None
    protection: tuple[float, float]
    gradual: bool
    replay: Replay | None = None
    unpredicted: str | None = None

    @property
    def errors(self) -> Array:
        """Each player's final distance, `[N]`."""
        return distances_of(self.final.squares)

    def deviation(self, squares: Array | float, further: Array | float = 0.0) -> Array:
        """Returns the standard error of each estimate, `[T]`, given true `squares` and any `further` noise variance."""
        return _deviation(squares, self.variance + further, self.freedom)

    def prediction(self) -> Prediction:
        """Returns the prediction of the run, with the noise floors of its final records."""
        formulas = self.reference.prediction
        prediction = Prediction(formulas.schedule, formulas.spectral_radius, long_run=formulas.long_run)
        if self.replay is None or self.unpredicted:  # Plots still show the replay, for reference.
            return replace(prediction, replay=self.replay)
        # On graphs that keep changing, the players never stop following them.
        lasting = self.replay.squares if self.reference.recurring else self.replay.variances
        squares = lasting[self.is_final].mean(axis=0)
        return replace(
            prediction,
            floors=np.sqrt(squares),
            noise_floor_rms=float(np.sqrt(np.nanmean(squares))),
            replay=self.replay,
        )


def distance_curve(monitor: Monitor) -> DistanceCurve | None:
    """Returns the curve of a finished run, or None if its distance was not measured by an embedding."""
    meter = monitor.meter
    if meter is None or meter.reference is None:
        return None
    times = monitor.times
    since = meter.reference.starts[meter.reference.period_at(times[-1])]
    is_final = times >= max(times[-1] * (1 - WINDOW), (since + times[-1]) / 2)
    final = Estimates(*average(np.array(Estimates.of(record)) for record in monitor.trace[int(is_final.argmax()) :]))
    reference = replace(meter.reference, game=meter.linear_game(final.variance))
    totals = []
    moves = []
    for record in monitor.trace:
        one = Estimates.of(record)
        present = slice(None) if record.present is None else record.present
        totals.append((one.squares[present].mean(), one.variance[present].mean(), one.freedom[present].sum()))
        moves.append(one.move.astype(np.int64))  # In real time, a move is counted before its rows are embedded.
    squares, variance, freedom = np.array(totals).T
    steered = is_steered(meter.game) or bool(reference.changing and clip_bounds(meter.game))
    curve = DistanceCurve(
        reference,
        times,
        squares,
        variance,
        freedom,
        float(meter.uncertainty.mean()),
        since,
        is_final,
        final,
        moves=np.maximum.accumulate(moves),
        disturbed=steered or monitor.honest is not None,
        steered=steered,
        first_error=meter.first_error,
        protection=meter.protection,
        gradual=meter.gradual,
    )
    if steered:
        return replace(curve, unpredicted="a rule, defence, verifier or function changes what the players learn")
    try:
        replay = replay_run(monitor, reference, curve.moves)
    except (NoClosedFormError, ReplayError) as error:
        return replace(curve, unpredicted=str(error))
    unpredicted = "the gradient steps of a network are no full best response" if meter.gradual else None
    return replace(curve, replay=_as_measured(replay, curve), unpredicted=unpredicted)


def _as_measured(replay: Replay, curve: DistanceCurve) -> Replay:
    """Widens the deviations of a replay, whose Gaussian statistics are independent and are observed without noise."""
    final = curve.final
    correlated = np.sqrt(FEATURES / final.freedom.mean())
    normal = np.random.default_rng(0).standard_normal(replay.histories.shape)
    return replace(
        replay,
        histories=correlated * replay.histories + curve.deviation(replay.together)[:, None] * normal,
        deviations=np.hypot(correlated * replay.deviations, _deviation(replay.squares, final.variance, final.freedom)),
    )


def _deviation(squares: Array | float, variance: Array, freedom: Array) -> Array:
    """Returns the standard deviation of ‖u + ε‖² for ‖u‖² = `squares` and normal noise with E ‖ε‖² = `variance`."""
    return np.asarray(np.sqrt((2 * variance**2 + 4 * variance * np.maximum(squares, 0.0)) / freedom))
