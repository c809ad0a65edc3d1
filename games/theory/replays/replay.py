"""The expected error of one run, given the order of its moves and the messages that each move learned from.

A formula for clocks and delays only approximates a single run. Given the realised schedule, the mean and variance of
every player's error follow exactly, move by move (docs/explanation/theory.md). This holds for every engine, network and
order of moves, provided that the schedule does not depend on the content of messages. For long runs, the variances are
estimated by Monte Carlo simulation of the noise; each simulated realisation is called a history.

Players record their moves in a `MoveLog`. `replay` applies the same moves to the means and variances of the players'
states instead of to models. `MoveInputs` lists the inputs of each move, `ReplayStates` applies the moves, and
`RecordErrors` collects the expected errors at the records, which are the times at which the run recorded metrics.

Beyond 4,096 messages, 16 to 256 histories are simulated, fewer in larger games. Their spread gives the sampling error.

If a black-box player returns to a checkpoint in real time, its last saved move is replayed once more, which restores
its state. This needs full steps and a window of messages. Messages of moves that were lost before they were recorded
count as those of the last recorded move. Exponential families are not replayed after such a return.
"""

from collections.abc import Callable, Container, Hashable, Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ....topology._support.values.arrays import Integers
from ....topology.graph import DiGraph
from ...families.base import Array
from ...game import Game
from ..equilibrium import ClosedForm, is_of_bits
from .move_inputs import MoveInputs, ReplayError
from .move_log import MoveLog
from .record_errors import RecordErrors
from .result import Replay
from .states import ReplayStates


def replay(
    game: Game,
    log: MoveLog,
    records: Integers,
    *,
    graphs: Sequence[DiGraph] = (),
    absent: Sequence[Container[Hashable]] = (),
    equilibrium: Callable[[int], Array] | None = None,
    closed_form: ClosedForm | None = None,
    vector: NDArray[Any] | None = None,
    point: Array | None = None,
    since: int = 0,
) -> Replay:
    """Propagates the mean and variance of every player's error through the logged moves of a run.

    Let s(ℓ) be the state from which message ℓ was generated. Suppose that move m of player i keeps the fraction c of
    the player's previous state. The move then gives E μ_m = c E μ_m⁻ + a μ̂_i + Σ_ℓ w_ℓ E μ_s(ℓ). The noise of each
    message has the variance E V(μ_s(ℓ)) / n_j and propagates with the same weights. For up to 4,096 messages, the noise
    of each message is tracked exactly. For more messages, 256 realisations (histories) of the noise of one statistic
    are simulated, or 16 to 64 for more than 300 players. Independent moves are applied together.

    Arguments:
        records: the number of moves that each player had made at each of the T records (times at which metrics were
            recorded), `[T, N]`.
        graphs: the successive graphs of the run, each with all players. The default is the graph of the game.
        absent: the players that are absent in each of `graphs`. By default all players are present.
        equilibrium: a function that takes the index of a record and returns the equilibrium μ* from which the errors at
            that record are measured, `[N, d]`. The rows of absent players are NaN. The default is the equilibrium of
            the game.
        closed_form: `ClosedForm.of(game)`, if the caller has already computed it.
        vector: the vector of a mode, `[N]`, along which the error is also tracked; see `prediction.Mode`.
        point: a point, `[d]`, from which the mean squares are also measured, such as the mean of the pooled data.
        since: the index of the first record that is included in the averages `Replay.level` and `Replay.covariance`.

    Raises:
        NoClosedFormError: see `ClosedForm.of`.
        ReplayError: moves are missing, or the weights of messages depended on their content.
    """
    closed_form = closed_form or ClosedForm.of(game)
    if any(spec.commons for spec in game.specs.values()) and not is_of_bits(closed_form):
        raise ReplayError("the variance of a shared data pool (commons) does not follow from its mean")
    moves = MoveInputs(game, graphs or (game.graph,), log, absent)
    states = ReplayStates(game, closed_form, moves, np.random.default_rng(0))
    errors = RecordErrors(states, records.shape, equilibrium, vector, since, point)
    for players, at in states.follow(records):
        errors.add(players, at)
    return errors.replay()


def expected_means(
    game: Game,
    log: MoveLog,
    records: Integers,
    closed_form: ClosedForm,
    graphs: Sequence[DiGraph] = (),
    absent: Sequence[Container[Hashable]] = (),
) -> Array:
    """Returns each player's expected mean parameters at the T times at which a run recorded metrics, `[T, N, d]`.

    This is the deterministic part of `replay`, which has the same arguments and raises the same exceptions.
    """
    states = ReplayStates(game, closed_form, MoveInputs(game, graphs or (game.graph,), log, absent), None)
    means = np.zeros((*records.shape, closed_form.anchors.shape[1]))
    for players, at in states.follow(records):
        means[at, players] = states.matrix[players, states.mean]
    return means
