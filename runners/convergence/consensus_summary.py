"""The section `consensus` of a run's summary: the final consensus distance, and how fast it shrank."""

import math
from collections.abc import Sequence
from itertools import takewhile
from typing import Any

import numpy as np

from ...games import Game
from ...games.exchange.settings import merges_parameters
from ...games.families.base import Array
from ..engines.observation import PlayerArrays
from .consensus_distance import trains_networks
from .monitor import Monitor
from .reference.averaging import predicted_factor
from .trace import Record

_VANISHED, _VANISHED_IN_NETWORKS = 1e-20, 1e-9
"""The fraction of the first distance below which rounding errors distort the factor, in double and single precision."""

_ROUNDING = 1e-5
"""The relative rise of the distance that rounding errors can explain."""

_OF_RANDOM_RUNS, _OF_POWERS = 0.5, 0.125
"""The final share of the records over which the factor is measured.

A random run needs many records. The powers of one matrix have no noise, and show their slowest mode best at the end.
"""


def consensus_figures(monitor: Monitor) -> dict[str, Any] | None:
    """Returns the section, or None unless the players exchange parameters.

    `distance` is the consensus distance at the end, which is a squared norm. `factor` and `predicted_factor` refer to
    its square root, per unit of `time`. `is_bound` is whether the prediction is only an upper bound. `drift` is the
    distance between the first and the last mean of the parameters. All but `distance` exist only without local
    training, and while the same players take part.
    """
    reference, last = monitor.reference, monitor.last
    game = reference.game
    if not isinstance(game, Game) or game.exchange is None or not merges_parameters(game.exchange) or last is None:
        return None
    figures: dict[str, Any] = dict.fromkeys(("distance", "factor", "predicted_factor", "is_bound", "drift"))
    figures["distance"] = last.consensus_distance
    if game.exchange.rate != 0 or reference.phases is not None:
        return figures
    in_networks = trains_networks(game) or any(spec.model is not None for spec in game.specs.values())
    schedule = reference.prediction.schedule
    predicted = None if reference.changing else predicted_factor(game, schedule)
    share = _OF_POWERS if predicted is not None and schedule.clock == "rounds" else _OF_RANDOM_RUNS
    figures["factor"] = _factor_of(monitor.trace.together, _VANISHED_IN_NETWORKS if in_networks else _VANISHED, share)
    if predicted is not None:
        figures["predicted_factor"] = predicted.value
        figures["is_bound"] = predicted.is_bound
    if not trains_networks(game):
        figures["drift"] = _drift(monitor.trace[0], last)
    return figures


def measured_factor(times: Array, distances: Array) -> float:
    """Returns the factor f for which the mean of D(t + Δ) / (f^(2Δ) D(t)) over successive distances D is 1.

    With records at every unit of time, f² is the mean ratio of successive distances. Theory predicts this expected
    ratio for random averaging. The slope of log D would be steeper, by Jensen's inequality. For random runs, only f²
    is unbiased, so a mean of factors over many seeds is slightly too low.

    Arguments:
        times: increasing times, `[T]`, with T ≥ 2.
        distances: positive squared distances, `[T]`.

    >>> round(measured_factor(np.array([0.0, 2.0, 3.0]), np.array([64.0, 4.0, 1.0])), 9)
    0.5
    """
    gaps = np.diff(times)
    changes = np.diff(np.log(distances))
    slopes = changes / gaps

    def log_mean(slope: float) -> float:
        return float(np.logaddexp.reduce(changes - slope * gaps) - np.log(len(gaps)))

    from scipy.optimize import brentq  # slow to import, and only exchanges of parameters need it

    return float(np.exp(brentq(log_mean, slopes.min() - 1, slopes.max() + 1) / 2))


def _factor_of(records: Sequence[Record], vanished: float, share: float) -> float | None:
    """Measures the factor over the final `share` of the records before the distance vanishes.

    A message that makes up for a lost one can multiply the distance by thousands, and one such ratio would dominate
    the mean. If the distance rises without diverging steadily, the factor is therefore fitted to the logarithms of all
    distances. It is None if that trend contradicts the change from the first distance to the last.
    """
    by_time = {one.time: one.consensus_distance for one in records if one.consensus_distance is not None}
    least = vanished * next(iter(by_time.values()), 0.0)
    points = list(takewhile(lambda point: least < point[1] < np.inf, by_time.items()))
    if len(points) < 2:
        return None
    steps = math.ceil(share * (len(points) - 1))
    times, distances = np.array(points).T
    logs = np.log(distances)
    if min(by_time.values()) <= least and logs[-1] > logs[-1 - steps] - _ROUNDING:
        return None  # The players agreed in a single step, which no factor describes.
    rises = np.diff(logs[-1 - steps :]) > _ROUNDING
    diverges = rises.all() and logs[-1] > logs[0]
    if diverges or not rises.any():
        return measured_factor(times[-1 - steps :], distances[-1 - steps :])
    slope = np.polyfit(times, logs, 1)[0]
    is_clear = (slope < 0) == (logs[-1] < logs[0])
    return float(np.exp(slope / 2)) if is_clear else None


def _drift(first: Record, last: Record) -> float | None:
    """Returns ‖x̄(last) − x̄(first)‖ for the honest players, or None if a record lacks their parameters."""
    before = PlayerArrays.of(first.players).mean
    after = PlayerArrays.of(last.players).mean
    if before is None or after is None:
        return None
    changes = after - before
    if last.honest is not None:
        changes = changes[last.honest]
    return float(np.hypot.reduce(changes.mean(axis=0), initial=0.0)) if len(changes) else None
