"""Long-run predictions for games on recurring time-varying graphs, by formula or from a pilot run."""

import math
from dataclasses import replace

import numpy as np

from ....agents.metrics.view_table import ViewTable
from ....games import Game
from ....games.theory.equilibrium import ClosedForm, NoClosedFormError, require_fixed_weights
from ....games.theory.long_run import MOST_PLAYERS, LongRun, long_run_in_rounds, long_run_of
from ....games.theory.replays.move_inputs import ReplayError
from ....games.theory.replays.move_log import MoveLog
from ....games.theory.replays.replay import expected_means, replay
from ....topology import listening_matrix, self_weights
from ....topology.changing import Recurrence
from ....topology.recurring import Cycle
from ...engines.base import BaseEngine
from ...engines.local.pilot import pilot_of
from ..diagnosis.findings import Finding
from ..monitor import log_moves
from .stubs import stub_game

LONG_RUN_NOTES = {
    "formula": Finding("long-run mean by formula"),
    "simulation": Finding("long-run mean by simulation"),
    "unknown": Finding("long-run mean unknown"),
}
"""Maps each value of `Prediction.long_run` to a finding that names the reference point of the run's errors."""

_SEED = 2**31 - 49
"""The seed of pilot runs, chosen to differ from the seeds that users are likely to pick."""

_MOVES, _FEWEST, _MOST = 15_000, 100, 500
"""The length of the averaging window of a pilot run, in moves.

`_MOVES` is the target for the total over all players. `_FEWEST` and `_MOST` are the minimum and the maximum per player.
"""

_GRAPHS, _LONGEST = 30, 3000
"""Two limits on the length of a pilot run.

`_GRAPHS` is the minimum number of random graphs over which the pilot run averages. `_LONGEST` is the maximum number of
moves per player.
"""

_TIME_CONSTANTS, _DECAY = 3, 24
"""The burn-in of a pilot run in time constants, and the number of moves used to measure the convergence rate."""

_LEFT = 0.02
"""A pilot run stops fitting the convergence rate when the error falls to this fraction of its initial value.

Below this level, the remaining error is dominated by individual moves.
"""


def predict_long_run(engine: BaseEngine, game: Game) -> LongRun | None:
    """Predicts the long-run mean and the noise floor of a game on recurring graphs, before the game is played.

    The prediction depends on neither the seed nor the length of the run.

    Returns:
        The prediction, or None if the graphs do not recur, the game has no closed form, or it has more than 1,000
        players. If no formula applies, a pilot run is needed. The result is then also None if the step size decreases,
        or if the pilot run would be too long.
    """
    graphs = engine.traits.graphs
    if graphs is None or (recurrence := graphs.recurrence) is None or len(game.players) > MOST_PLAYERS:
        return None
    try:
        require_fixed_weights(game)
        # As on a fixed graph, the reference is the game in which no player attacks or defends.
        specs = {player: replace(spec, conduct=None, defence=None, rule=None) for player, spec in game.specs.items()}
        honest = Game(graphs.graphs[0], specs, anchored=game.anchored)
        closed_form = ClosedForm.of(honest)
    except NoClosedFormError:
        return None
    if closed_form.verifiers or closed_form.limit is not None:
        return None
    mean = recurrence.mean_graph()
    closed_form = replace(closed_form, listening=listening_matrix(mean), self_weights=self_weights(mean))
    moves = recurrence.every / engine.traits.time_unit
    schedule = engine.without_graphs().played_schedule(honest)
    if math.isclose(moves, round(moves)):
        exact = long_run_in_rounds(honest, closed_form, recurrence, round(moves), schedule)
        if exact is not None:
            return exact
    try:
        return _from_pilot(engine, honest, closed_form, recurrence)
    except NoClosedFormError, ReplayError:
        return None


def _from_pilot(engine: BaseEngine, game: Game, closed_form: ClosedForm, recurrence: Recurrence) -> LongRun | None:
    """Estimates the long-run mean and the noise floor from a pilot run, or returns None if none can be played.

    The pilot plays stub models on independently drawn graphs and clocks. Its moves are then replayed, starting from the
    equilibrium of the time-averaged graph.
    """
    n, unit, steps = len(game.players), engine.traits.time_unit, [spec.step for spec in game.specs.values()]
    each, span = recurrence.every / unit, min(max(_MOVES // n, _FEWEST), _MOST)
    if isinstance(recurrence, Cycle):
        period = each * len(recurrence.graphs)
        span = round(math.ceil(span / period) * period)
    else:
        span = max(span, math.ceil(_GRAPHS * each))
    slowest = (1 - np.abs(np.linalg.eigvals(closed_form.listening)).max()) * min(step.size for step in steps)
    start = max(math.ceil(_TIME_CONSTANTS / max(slowest, 1 / _LONGEST)), math.ceil(each), _DECAY)
    stand_in = engine.stand_in(game)
    if stand_in is None or start + span > _LONGEST or any(step.horizon is not None for step in steps):
        return None
    graphs = recurrence.independent().sequence((start + span) * unit)
    if (pilot := pilot_of(stand_in, graphs)) is None:
        return None
    log = MoveLog(n)
    early = MoveLog(n)
    counts = []
    for observed in pilot.engine(stub_game(game, pilot, real_messages=True), seed=_SEED, moves=start + span):
        views = ViewTable.of(observed._views)
        log_moves(log, views)
        if observed.time <= _DECAY:
            log_moves(early, views)
        counts.append(views.moves)
    records, guess = np.array(counts), closed_form.equilibrium
    replayed = replay(
        game, log, records, graphs=graphs.graphs, closed_form=replace(closed_form, start=guess), since=start + 1
    )
    assert replayed.level is not None  # `replay` always computes it
    squares = replayed.squares[start + 1 :].mean(axis=0) - ((replayed.level - guess) ** 2).mean(axis=1)

    # Without private data, an initial value of 1 decays at the same rate as any error.
    decaying = replace(closed_form, anchors=np.zeros((n, 1)), start=np.ones((n, 1)))
    left = expected_means(game, early, records[: _DECAY + 1], decaying, graphs.graphs).mean(axis=(1, 2))
    times = np.flatnonzero(left > _LEFT)
    rate = float(np.polyfit(times, np.log(left[times]), 1)[0]) if len(times) > 1 else None
    return long_run_of(closed_form, replayed.level, squares, rate, engine.played_schedule(game), "simulation")
