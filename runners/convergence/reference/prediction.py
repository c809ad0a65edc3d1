"""The prediction for a game on the engine that will play it."""

from dataclasses import replace
from functools import partial

import numpy as np

from ....games import FleetGame, Game, Prediction, predict
from ....games.embedding.choice import needs_embedding
from ....games.fleet.closed_form import FleetClosedForm
from ....games.fleet.prediction import predict_fleet
from ....games.theory.equilibrium import ClosedForm, NoClosedFormError
from ....topology._support.machine_limits import usable_cpus
from ...engines.base import BaseEngine
from ..measurement import Evaluator
from ..mmd.meter import DistanceMeter
from ..monitor import Monitor
from ..origin import Origin
from .base import Reference
from .choice import choose_reference, compared_game, why_no_reference
from .long_run import predict_long_run
from .replayed import replayed
from .stubs import stub_game


def reference_of(engine: BaseEngine, game: Game | FleetGame, examiner: Evaluator | None = None) -> Reference:
    """Chooses the reference of a game on an engine. The other arguments are as for `choose_reference`.

    Raises:
        ValueError: the game is a `FleetGame`, and the engine cannot play it.
    """
    if isinstance(game, FleetGame):
        schedule = engine.array_schedule()
        arrays = FleetClosedForm(game, usable_cpus())
        return Reference("equilibrium", game, predict_fleet(game, schedule, closed_form=arrays)[0], [arrays])
    compared = compared_game(game)
    return choose_reference(
        game,
        engine.played_schedule(game),
        graphs=engine.traits.graphs,
        unit=engine.traits.time_unit,
        examiner=examiner,
        phases=engine.phases(compared),
        long_run=partial(predict_long_run, engine, compared),
    )


def monitor_of(
    engine: BaseEngine, game: Game | FleetGame, examiner: Evaluator | None = None, origin: Origin | None = None
) -> Monitor:
    """Returns the monitor of a game on an engine. The arguments are as for `reference_of` and `Monitor`."""
    if origin is not None and isinstance(game, Game):
        game = origin.game(game)
        engine = origin.engine(engine, shifted=True)
    reference = reference_of(engine, game, examiner)
    if origin is not None and isinstance(game, Game) and game.tables:  # Their mode holds only from the start.
        reference = replace(reference, prediction=replace(reference.prediction, mode=None, rate=None))
    monitor = Monitor(reference, examiner=examiner, mean_outage=engine.traits.mean_outage, origin=origin)
    monitor.move_rate = engine.traits.move_rate
    if isinstance(game, Game) and needs_embedding(game):
        at_fork = () if origin is None else origin.means
        monitor.meter = DistanceMeter(game, partial(linear_reference, engine, reference.prediction), at_fork)
    return monitor


def linear_reference(engine: BaseEngine, played: Prediction, linear: Game) -> Reference:
    """Returns the reference of a `linear_game`. Its rate and its noise floor are left to the replay of the run."""
    return choose_reference(
        linear,
        played.schedule,
        graphs=engine.traits.graphs,
        unit=engine.traits.time_unit,
        known=played,
        long_run=partial(predict_long_run, engine, linear),
    )


def predict_as_played(engine: BaseEngine, game: Game, *, moves: int) -> Prediction:
    """Returns the prediction for a game on the schedule of the given engine.

    The prediction comes from formulas. If the formulas give no noise floor, the prediction is simulated with
    `simulate_run`.
    """
    graphs = engine.traits.graphs
    if (graphs is not None and graphs.recurrence is not None) or why_no_reference(game, graphs):
        return reference_of(engine, game).prediction
    phases = engine.phases(game)
    prediction = predict(game, engine.played_schedule(game)) if phases is None else phases.prediction(len(phases) - 1)
    if prediction.noise_floor_rms is None:
        return simulate_run(engine, game, moves=moves) or prediction
    return prediction


_MOST_MOVES = 20_000
"""The limit on the total number of moves in `simulate_run`.

The limit is exceeded if it would allow fewer than `_FEWEST` moves per player.
"""

_FEWEST = 60

_VANISHED = 1e-6
"""Below this fraction of the initial error, floating-point rounding prevents measuring the convergence rate."""


def simulate_run(engine: BaseEngine, game: Game, *, moves: int = 200) -> Prediction | None:
    """Predicts a run on any schedule, by simulating its timing with stub models and replaying the moves.

    Arguments:
        engine: if the engine runs in real time, a simulation replaces it.
        moves: the moves per player. Fewer are simulated if there are many players.

    Returns:
        The prediction with the expected error over time, or None if the game has no closed form or the timing of the
            engine is unknown.
    """
    stand_in = engine.stand_in(game)
    if stand_in is None:
        return None
    monitor = monitor_of(engine, game)
    reference = monitor.reference
    if reference.reason is not None or not (reference.changing or isinstance(reference.closed_forms[0], ClosedForm)):
        return None
    least = int(reference.last_join_or_leave) + 2
    moves = max(least, min(moves, max(_MOST_MOVES // len(game.players), _FEWEST)))
    try:
        for observed in stand_in.engine(stub_game(game, stand_in, real_messages=True), seed=0, moves=moves):
            monitor.read(observed)
    except NoClosedFormError:
        return None
    prediction = replayed(monitor)
    if prediction.replay is None:
        return None
    if prediction.asymptotic_rate is not None or reference.changing:
        return prediction
    # The squared error minus the variance is the squared bias. Late in its decay, only the slowest mode remains.
    bias = np.sqrt(np.maximum(np.nanmean(prediction.replay.squares - prediction.replay.variances, axis=1), 0.0))
    falling = np.flatnonzero(bias > _VANISHED * bias[0])
    falling = falling[len(falling) // 2 :]
    slope = float(np.polyfit(falling, np.log(bias[falling]), 1)[0]) if len(falling) > 1 else None
    return replace(prediction, asymptotic_rate=slope, rate=slope if prediction.rate is None else prediction.rate)
