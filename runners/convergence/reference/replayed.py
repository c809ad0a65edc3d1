"""The predictions that follow from the moves that the players actually made."""

import contextlib
import logging
from collections.abc import Iterable
from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from ....games import Game, Prediction
from ....games.families.base import Array
from ....games.theory.covariance import MOST_SOLVED
from ....games.theory.equilibrium import ClosedForm, NoClosedFormError
from ....games.theory.mixtures import expected_mixtures, total_variation
from ....games.theory.prediction import Mode
from ....games.theory.replays.move_inputs import ReplayError
from ....games.theory.replays.move_log import MoveLog
from ....games.theory.replays.replay import replay
from ....games.theory.replays.result import Replay
from ....games.theory.schedule import settling_time, update_eigenvalue
from ...engines.observation import PlayerArrays
from ..diagnosis.comparison import is_certain, measured_slope
from ..measurement import Measurement
from ..monitor import Monitor
from ..trace import Record
from .base import Reference


def replayed(monitor: Monitor) -> Prediction:
    """Returns the prediction of a run, refined by a replay of the moves that the players actually made.

    The result includes the replay, and has the noise floors and the convergence rate of that actual schedule.

    If the rounds are synchronous and every message arrives, the noise floors predicted before the run apply. These
    floors are then kept, unless the game was too large to compute them. If the moves are unknown or the theory does not
    cover them, the values come from the formulas for the schedule.
    """
    reference = monitor.reference
    prediction, mode = reference.prediction, reference.prediction.mode
    try:
        expected = replay_run(monitor, reference)
    except (NoClosedFormError, ReplayError) as error:
        logging.getLogger(__name__).info("the run is not replayed: %s", error)
        if monitor.missed_clocks:  # Players that take turns converge up to twice as fast as the formula says.
            return replace(prediction, mode=None, rate=None)
        return replace(prediction, mode=_delayed_mode(reference))
    prediction = replace(prediction, replay=expected)
    if reference.recurring:
        return prediction  # The long run is compared with what was predicted before play.
    unsolved = prediction.noise_floor_rms is None and len(monitor.players) > MOST_SOLVED
    if prediction.noise_floor_rms == 0 or (is_certain(prediction.schedule) and not unsolved):
        return prediction  # A decreasing step never reaches its floor of 0, and rounds without delay are exact.
    late = monitor.times >= monitor.window_start
    if mode is not None and expected.amplitudes is not None and expected.noise is not None:
        mode = replace(mode, noise=float(expected.noise[late].mean()))
        slope = fitted_rate(monitor, expected.amplitudes, mode)
        prediction = replace(prediction, mode=mode, rate=prediction.rate if slope is None else slope)
    # If the equilibrium moves with the graph, the players always lag behind it, so the floor includes this lag.
    squares = (expected.squares if reference.kind == "graphs" else expected.variances)[late].mean(axis=0)
    floor = float(np.sqrt(np.nanmean(squares)))
    floor_error = expected.sampling_error(late) / (2 * floor) if floor else 0.0
    return replace(prediction, floors=np.sqrt(squares), noise_floor_rms=floor, floor_error=floor_error)


def fitted_rate(monitor: Monitor, amplitudes: Array, mode: Mode) -> float | None:
    """Fits the slope of the logarithm of `amplitudes` against time; see `measured_slope`.

    `amplitudes` holds the error's component along `mode` at each record. The fit uses only the records since a player
    last joined or left.
    """
    times = monitor.times - monitor.reference.last_join_or_leave
    first = int(np.searchsorted(times, 0.0))
    slope = measured_slope(times[first:], amplitudes[first:], mode, monitor.reference.prediction.schedule)
    return None if slope is None else slope.value


def compared_measurements(monitor: Monitor) -> tuple[Measurement, ...]:
    """Returns the measurements with their field `distance_to_expected` filled in where it can be computed.

    That field compares each player's class shares with the shares expected from the messages that it received.
    """
    reference, examiner = monitor.reference, monitor.examiner
    is_expected = not reference.changing and reference.reason is None and monitor.origin is None
    private = examiner.class_shares.private if examiner is not None and is_expected else None
    measurements, times = list(monitor.measurements), monitor.times.tolist()
    recorded = [k for k, measurement in enumerate(measurements) if measurement.time in times]
    if private is None or not isinstance(reference.game, Game) or not recorded or monitor.log.offsets.any():
        return tuple(measurements)
    moves = _moves(monitor.trace[times.index(measurements[k].time)] for k in recorded)
    with contextlib.suppress(NoClosedFormError, ReplayError):
        for k, mixtures in zip(recorded, expected_mixtures(reference.game, monitor.log, moves, private), strict=True):
            distances = tuple(
                None if shares is None or not expected.any() else total_variation(shares, expected)
                for shares, expected in zip(measurements[k].shares, mixtures, strict=True)
            )
            measurements[k] = replace(measurements[k], distance_to_expected=distances)
    return tuple(measurements)


def _delayed_mode(reference: Reference) -> Mode | None:
    """Returns the predicted mode with the rate that its schedule gives it, for a run without a replay.

    The result is None if no formula gives that rate.
    """
    game, prediction = reference.game, reference.prediction
    mode, rate, schedule = prediction.mode, prediction.rate, prediction.schedule
    is_unchanged = schedule.prompt and not schedule.overlapping
    if mode is None or is_unchanged or not isinstance(game, Game):  # `predict_fleet` includes delay and loss.
        return mode
    if rate is None:
        return None
    eta = game.specs[game.players[0]].step.size  # The rate is known only if all step sizes are equal.
    kept = update_eigenvalue(mode.rate, eta, schedule)
    return replace(mode, rate=rate, after=max(mode.after, settling_time((kept - 1 + eta) / eta, eta, schedule)))


def replay_run(monitor: Monitor, reference: Reference, moves: NDArray[np.int64] | None = None) -> Replay:
    """Replays the moves of a run, and compares each record with the equilibrium of `reference` at its time.

    `moves` holds the number of moves that each record reflects, `[T, N]`. By default, these are the moves made.
    """
    _require_replayable(reference, monitor.log)  # Otherwise the records may lack the players' moves.
    if moves is None and monitor.log.offsets.any():
        raise ReplayError("a player was restored from a checkpoint, so its recorded moves differ from the logged ones")
    times = monitor.times
    since = min(int(np.searchsorted(times, monitor.late_means.since)), len(times) - 1)
    return replay_moves(reference, monitor.log, times, _moves(monitor.trace) if moves is None else moves, since=since)


def replay_moves(
    reference: Reference,
    log: MoveLog,
    times: Array,
    moves: NDArray[np.int64],
    *,
    since: int,
    point: Array | None = None,
) -> Replay:
    """Replays a log for records at the given `times`, `[T]`. For the other arguments, see `replay`."""
    game = _require_replayable(reference, log)
    graphs, phases, mode = reference.graphs, reference.phases, reference.prediction.mode
    first = reference.closed_forms[0] if _has_one_point(reference) else None
    # The mode of tables has an entry for each cell, not for each player.
    vector = None if mode is None or game.tables else mode.vector
    if vector is not None and phases is not None:
        vector = np.nan_to_num(phases.spread(vector, len(phases) - 1))
    return replay(
        game,
        log,
        moves,
        graphs=() if graphs is None else graphs.graphs,
        absent=() if graphs is None else graphs.absent,
        equilibrium=None if first is not None else lambda record: reference.equilibrium_at(times[record]),
        closed_form=first if isinstance(first, ClosedForm) else None,
        vector=vector,
        point=point,
        since=since,
    )


def _require_replayable(reference: Reference, log: MoveLog) -> Game:
    """Returns the game of a reference, or raises the reason why its moves cannot be replayed."""
    if not isinstance(reference.game, Game):
        raise ReplayError("the players are arrays")
    if reference.reason is not None:
        raise ReplayError(reference.reason)
    if _has_one_point(reference) and not isinstance(reference.closed_forms[0], ClosedForm):
        raise NoClosedFormError("the game has no equilibrium in closed form")
    if log.lack:
        raise ReplayError(log.lack)
    return reference.game


def _has_one_point(reference: Reference) -> bool:
    """Returns whether all records are compared with the same point."""
    return reference.kind not in ("graphs", "phases")


def _moves(records: Iterable[Record]) -> NDArray[np.int64]:
    """Returns the number of moves that each player had made at each record, `[T, N]`."""
    return np.stack([PlayerArrays.of(record.players).moves for record in records])
