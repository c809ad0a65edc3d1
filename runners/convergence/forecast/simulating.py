"""Forecasts a run: the scheduler plays its timing with trivial players, and the replay applies these moves."""

import math
from collections.abc import Sequence
from contextlib import closing
from typing import Any, cast

import numpy as np

from ....agents.metrics.view_table import ViewTable
from ....games import Game, Prediction, predict
from ....games.checks.balancing import balanced_classes
from ....games.families.base import Array
from ....games.game import specs_of, step_sizes
from ....games.messages.encoding import message_bytes
from ....games.theory.equilibrium import ClosedForm, NoClosedFormError, row_rms
from ....games.theory.prediction import game_radius
from ....games.theory.replays.move_inputs import ReplayError
from ....games.theory.replays.move_log import MoveLog
from ....games.theory.schedule import Schedule, prompt_slopes
from ....games.training_weights import clip_bounds, filters_rows, weights_change
from ....topology.graph import used_edges
from ...engines.base import BaseEngine
from ...engines.clocks import ROUNDS, Clock
from ...engines.local.pilot import sized_pilot
from ..monitor import log_moves
from ..reference.base import Reference
from ..reference.prediction import linear_reference
from ..reference.replayed import replay_moves
from ..reference.stubs import stub_game
from .expected_run import QUARTER, ExpectedRun, Target

MOST_MOVES = 200
"""The length of the longest forecast, unless the experiment's own run is longer."""

_FIRST_REPLAY = 12
"""The length at which the moves are first replayed, to see whether the forecast can end."""

_STEADY = 1.05
"""The factor by which the squared noise floor may still rise in the last quarter of a forecast."""

_SIZED_EDGES = 256
"""The largest number of edges from which the mean size of a message is computed."""


class NoForecastError(ValueError):
    """A game can be played, but not forecast. The message is a clause that says why."""


def expected_run(
    game: Game,
    linear: Game,
    engine: BaseEngine,
    *,
    seed: int,
    moves: int,
    target: float | None = None,
    exact: bool = False,
) -> ExpectedRun:
    """Returns the expected course of a game until it is at its noise floor, and at `target` if that is above it.

    In simulated time, the moves and the lost messages are those that a run with this seed will have.

    Arguments:
        linear: the game of the players' mean features or mean parameters; see `expected_linear_game`.
        moves: the length of the planned run. The forecast may be longer, unless the engine follows a timetable, which
            is known only for this length.
        target: a distance to the equilibrium.
        exact: whether the forecast has the length `moves` on any engine.

    Raises:
        NoForecastError: the theory does not cover the game, or its timing cannot be simulated.
    """
    reference = _reference(game, linear, engine)
    stand_in = engine.stand_in(game)
    if stand_in is None:
        raise NoForecastError("the timing of the engine is unknown, or depends on the training of personal networks")
    scheduler, size, events = sized_pilot(stand_in, mean_message_bytes(game))
    is_fixed = exact or reference.changing or bool(events)
    most = moves if is_fixed else max(moves, MOST_MOVES)

    clock = Clock.of(engine)
    slowest = _slowest_rate(game, engine) if linear is game else None
    log = MoveLog(len(game.specs))
    counts = []
    totals = []
    next_replay = most if is_fixed else min(_FIRST_REPLAY, most)
    observations: Any = scheduler(stub_game(game, stand_in), seed=seed, moves=most)
    with closing(observations):
        for observed in observations:
            views = ViewTable.of(observed._views)
            log_moves(log, views)
            counts.append(views.moves)
            time = observed.simulated_time if clock.simulated_time_unit else observed.time
            totals.append((time, observed.messages * size))
            if observed.time < next_replay:
                continue
            run = _replayed(reference, log, np.array(counts), np.array(totals), clock, events, slowest)
            wanted = most if is_fixed else _wanted_length(run, target)
            if wanted <= observed.time:
                break
            next_replay = min(wanted, most)
    return run


def _reference(game: Game, linear: Game, engine: BaseEngine) -> Reference:
    if game.exchange is not None:
        raise NoForecastError("the players follow a baseline in play.exchange, and seek no equilibrium")
    if weights_change(game) or (engine.traits.graphs is not None and clip_bounds(game)):
        raise NoForecastError("a defence or a weighting rule changes the weights during play")
    if filters_rows(game):
        raise NoForecastError("a verifier or a function on messages moves the equilibrium by an unknown amount")
    only_schedule = Prediction(engine.played_schedule(game), math.nan)  # The replay makes the formulas unnecessary.
    return linear_reference(engine, only_schedule, linear)


def _slowest_rate(game: Game, engine: BaseEngine) -> float:
    """Returns the rate of the slowest mode. If the schedule has no formula, it is that of Poisson clocks."""
    schedule = engine.played_schedule(game)
    rate = predict(game, schedule).asymptotic_rate
    if rate is not None:
        return rate
    has_rounds = Clock.of(engine).time_unit == ROUNDS  # No message of a round waits for a move in progress.
    clocks = Schedule("poisson", read_at="end" if has_rounds else schedule.read_at)
    eta = float(step_sizes(game).min())
    return float(prompt_slopes(1 - eta + eta * game_radius(game), eta, clocks))


def _wanted_length(run: ExpectedRun, target: float | None) -> int:
    """Returns the length that shows all that a forecast reports, or a longer length to try if that is not known yet."""
    length = len(run.times) - 1
    needed = run.moves_needed()
    if needed is None:
        return 3 * length // 2
    distance = QUARTER * float(run.distances[0]) if target is None else target
    is_ahead = distance > run.floor and run.record_at(Target(distance, is_pooled=False)) is None
    *_, before, last = (quarter.mean() for quarter in np.array_split(run.lasting, 4))
    is_rising = last > _STEADY * before  # At low self-weights, noise accumulates long after the start has vanished.
    return max(needed, 3 * length // 2) if is_ahead or is_rising else needed


def _replayed(
    reference: Reference,
    log: MoveLog,
    counts: Array,
    totals: Array,
    clock: Clock,
    events: Sequence[float],
    slowest: float | None,
) -> ExpectedRun:
    """Replays the moves so far, given each player's moves, `[T, N]`, and the time and bytes, `[T, 2]`."""
    records = np.arange(float(len(counts)))
    linear = cast("Game", reference.game)
    if reference.phases is not None:
        linear = reference.phases.games[reference.period_at(records[-1])]
    closed_form = reference.closed_form_at(records[-1])
    pooled = None
    if isinstance(closed_form, ClosedForm):  # Otherwise the replay says why there is none.
        pooled = np.average(closed_form.anchors, axis=0, weights=[spec.rows for spec in specs_of(linear)])
    try:
        replay = replay_moves(reference, log, records, counts.astype(np.int64), since=len(records) - 1, point=pooled)
    except (NoClosedFormError, ReplayError) as error:
        raise NoForecastError(str(error)) from None
    lasting = np.nanmean(replay.variances, axis=1)
    if reference.recurring:
        lasting[:] = cast("float", reference.prediction.noise_floor_rms) ** 2
    times = totals[:, 0]
    # A change at the very end has no effect on the run.
    changes = [math.ceil(start) for start in reference.starts if start < records[-1]]
    changes += [int(np.searchsorted(times, time)) for time in events if time < times[-1]]
    return ExpectedRun(
        clock,
        times=times,
        moves=counts.mean(axis=1),
        bytes=totals[:, 1],
        squares=replay.together,
        lasting=lasting,
        since=max(changes),
        slowest=slowest,
        players=linear.players,
        pooled=row_rms(cast("ClosedForm", closed_form).equilibrium - cast("Array", pooled)),
        pooled_curve=np.nanmean(np.sqrt(cast("Array", replay.from_point)), axis=1),
    )


def mean_message_bytes(game: Game, rows: int | None = None) -> float:
    """Returns the mean size of a message over the edges, with this number of rows or else that of its sender."""
    edges = used_edges(game.graph)
    sizes = []
    for sender, receiver in edges[:: max(math.ceil(len(edges) / _SIZED_EDGES), 1)]:
        spec = game.specs[sender]
        weights = np.dtype(np.float64).itemsize * balanced_classes(spec)
        space = game.edge_space(sender, receiver)
        sizes.append(message_bytes(space, rows or spec.samples, spec.gossip.encoding) + weights)
    return float(np.mean(sizes)) if sizes else 0.0
