"""Measures of time: what is needed to reach a target error, the age of messages, and the speed of a trial."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import numpy as np

from .....agents.metrics.declaration import FRACTION, NON_NEGATIVE, Count, Declaration
from .....agents.metrics.recorded import SINCE_SENT
from .....games.theory.equilibrium import root_mean_square
from ....convergence.trace import aggregates_of
from ....evaluation.outcome import Outcome
from ..curves import mean_or_none
from .declaration import fills, prediction_column
from .played import Played

_MOST_ROUNDS = 100_000
"""The number of rounds after which noiseless anchored averaging is considered unable to reach its target."""


@fills(
    Declaration("target", "target"),
    Declaration("reached", "fraction of trials that reach the target", limits=FRACTION, kind=bool),
    Declaration("moves_to_target", "moves to target", limits=NON_NEGATIVE, clock="progress"),
    Declaration("messages_to_target", "messages to target", limits=NON_NEGATIVE, kind=Count),
    Declaration("bytes_to_target", "$size to target", limits=NON_NEGATIVE, kind=Count),
    Declaration("moves_made_to_target", "moves per player to target", limits=NON_NEGATIVE),
    Declaration("time_to_target", "time to target", limits=NON_NEGATIVE, clock="duration"),
    prediction_column("predicted_time_to_target", "time_to_target", clock="duration"),
    prediction_column("predicted_moves_to_target", "moves_to_target", clock="progress"),
)
def measure_reach(
    played: Played, *, gap: float | None = None, error: float | None = None, floors: float | None = None
) -> Sequence[Any]:
    """Returns the time and the traffic that the run needed to reach a target error or a target Nash gap.

    The target counts as reached at the first record from which the metric stays at or below the target for a tenth of
    the run's length.

    `moves_to_target` is the `time` of that record, `moves_made_to_target` is its mean number of moves per player, and
    `time_to_target` is its simulated time. The two predicted columns apply the same rule to the error that theory
    expects for the moves that were made. There is no prediction if the target is a Nash gap.
    """
    outcome = played.outcome
    trace, limit, replay = aggregates_of(outcome.trace), _target(outcome, gap, error, floors), outcome.prediction.replay
    if outcome.mmd is not None and outcome.mmd.get("predicted") is None:  # The replay of a network predicts nothing.
        replay = None
    expected = None if replay is None or gap is not None else _first_to_stay(replay.band()[0].tolist(), limit)
    predicted = (None, None) if expected is None else (trace[expected].simulated_time, trace[expected].time)
    at = _first_to_stay([record.error_rms if gap is None else record.nash_gap for record in trace], limit)
    if at is None:
        return limit, False, None, None, None, None, None, *predicted
    first = trace[at]
    return limit, True, first.time, first.messages, first.bytes, first.moves, first.simulated_time, *predicted


@fills(
    *(
        Declaration(
            name,
            f"{what} to target with noiseless anchored averaging",
            limits=NON_NEGATIVE,
            kind=Count,
            short=f"{what} of anchored averaging",
            short_unit="computed",
        )
        for name, what in (("averaging_rounds", "rounds"), ("averaging_bytes", "$size"))
    )
)
def measure_averaging(
    played: Played, *, gap: float | None = None, error: float | None = None, floors: float | None = None
) -> Sequence[Any]:
    """Computes the rounds and bytes that noiseless anchored averaging would need to reach a target error or Nash gap.

    Nothing is played, and this algorithm is none of the methods of `play.exchange`. It converges to the equilibrium of
    the game, and not to a consensus as D-PSGD and FedAvg do.

    Each player sends its d mean parameters as float64 to each receiver, and updates μ ← D μ̂ + W μ. Here μ̂ holds the
    mean parameters of the private data, D the self-weights, and W the weights between players. This update is
    equivalent to the game with infinitely large messages, and to decentralised averaging that is anchored to private
    data. For the mixing step see Lian et al., *Can decentralized algorithms outperform centralized algorithms?*, 2017.
    """
    closed_form = played.closed_form
    limit = _target(played.outcome, gap, error, floors)
    size = 8 * closed_form.anchors.shape[1] * sum(i != j for i, j in played.require_players().graph.edges)
    means, rounds = closed_form.start.copy(), 0
    while limit is not None and rounds < _MOST_ROUNDS:
        if gap is not None:
            now = float(closed_form.regrets(means).max())
        else:
            now = root_mean_square(closed_form.errors(means))
        if now <= limit:
            return rounds, rounds * size
        means = closed_form.best_response(means)
        rounds += 1
    return None, None


def _first_to_stay(values: Sequence[float | None], limit: float | None) -> int | None:
    """Returns the first index from which the values stay at or below `limit` for a tenth of the sequence's length.

    The result is None if there is no such index.
    """
    hold, streak = len(values) // 10, 0
    for k, value in enumerate(values):
        streak = streak + 1 if limit is not None and value is not None and value <= limit else 0
        if streak > hold:
            return k - hold
    return None


def _target(outcome: Outcome, gap: float | None, error: float | None, floors: float | None) -> float | None:
    """Returns the target value that a run has to reach.

    If `floors` is given, the target is that multiple of the predicted noise floor. Otherwise it is the Nash gap `gap`
    or the distance to the equilibrium `error`, whichever is given.

    The result is None if `floors` is given but no noise floor is predicted.
    """
    if floors is None:
        return error if gap is None else gap
    floor = outcome.prediction.noise_floor_rms
    return None if floor is None else floors * floor


@fills(
    Declaration("staleness", "staleness since arrival", unit="moves", limits=NON_NEGATIVE),
    Declaration("staleness_max", "largest staleness since arrival", unit="moves", limits=NON_NEGATIVE),
    Declaration("undelivered_share", "fraction of messages not delivered", limits=FRACTION),
    replace(SINCE_SENT, short=SINCE_SENT.heading),
)
def measure_letters(played: Played) -> Sequence[Any]:
    """Computes the final staleness of the players' messages, and the share of messages that were never delivered.

    Staleness is the age of a message, counted in the receiver's moves. `staleness` counts from the arrival of the
    message, and `staleness_since_sent` counts from when it was sent.
    """
    last = played.outcome.last
    ages = [view.staleness for view in last.players]
    sent = last.messages + last.undelivered
    since_sent = mean_or_none(view.staleness_since_sent for view in last.players)
    return float(np.mean(ages)), float(np.max(ages)), last.undelivered / sent if sent else None, since_sent


@fills(
    Declaration("play_seconds", "wall-clock time of play", unit="s", limits=NON_NEGATIVE),
    Declaration("moves_per_second", "throughput", unit="moves per s", limits=NON_NEGATIVE),
)
def measure_speed(played: Played) -> Sequence[Any]:
    """Returns the wall-clock seconds of play and the number of moves per second. Both vary between identical runs."""
    seconds, moves = played.outcome.last.seconds, played.outcome.summary()["moves"]
    return seconds, moves / seconds if seconds > 0 else None
