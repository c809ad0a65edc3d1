"""Conversion of a run's trace into the time series on which its outcome and failure modes are tested."""

import math
from collections.abc import Callable, Hashable, Sequence
from dataclasses import dataclass, replace
from functools import cache, cached_property, lru_cache, partial
from typing import Any

import numpy as np
from scipy.sparse import csr_array, diags_array

from ....games import BoundaryError, FleetGame, Game, GameError, PlayerSpec, Prediction, predict
from ....games.families.base import Array
from ....games.game import specs_of, title_of
from ....games.theory.equilibrium import ClosedForm, NoClosedFormError, root_mean_square
from ....games.theory.prediction import prompt_rate
from ....games.training_weights import unreached_players
from ....topology import UnanchoredError, listening_matrix, validate
from ...engines.observation import LazySequence, PlayerArrays
from ..monitor import average
from ..trace import Record, aggregates_of

_MOST_VALUES = 20_000_000
"""The limit on the size of a trace, counted as records × players × statistics. A larger trace is subsampled."""

_MOST_CACHED = 50_000
"""The size, in the same unit, up to which records are kept after they have been read from a trace."""

_CHANCE_DELAY = 3.5
"""The number of standard errors up to which an estimated delay is attributed to the randomness of losses."""

_PROMPT = 0.05
"""The delay in moves below which messages count as delivered at once."""

_ZERO = 1e-7
"""An error in a probability counts as zero up to this size, to allow for rounding in single precision."""

_MOST_PLAYERS = 20_000
"""The largest number of players for which `Evidence` includes each player's counts and mean parameters."""


@dataclass(frozen=True, eq=False)
class Evidence:
    """The time series of a run with T records and N players. A field that does not apply is None.

    Per-player metrics are lazy sequences of T arrays, which are read on access. Iterating over them therefore needs no
    more memory for a long run than for a short one.

    Arguments:
        game: a `Game`, or a `FleetGame`, whose players are aggregated and treated as one.
        times: the time of each record, `[T]`.
        errors: the root mean square of μ_i − μ*_i, T arrays `[N]`. Here μ_i holds the mean parameters of player i, and
            μ*_i holds their values at the equilibrium.
        floors: each player's predicted noise floor. It is predicted for the actual schedule if possible, and otherwise
            for a schedule without message loss and delay.
        exact: whether `floors` are for the actual schedule.
        slowest: the predicted slope of the logarithm of the error against time, in the limit of a long run. Like
            `floors`, it is predicted for the actual schedule if possible.
        moves: the number of moves so far, T arrays `[N]`.
        heard: the number of messages received so far, T arrays `[N]`. Rejected and outdated messages count, but
            duplicates do not.
        sent: a matrix, `[N, N]`, whose entry (i, j) is the number of messages that player i is expected to be sent each
            time player j moves. The matrix ignores message loss.
        staleness: the mean age of the messages that each player holds, T arrays `[N]`.
        means: the mean parameters, T arrays `[N, d]`.
        closed_form: the closed form of the game. A black-box model that declares a family is compared with that family.
        ideal: a function that returns the prediction from `closed_form` for the run's clock, assuming no message loss
            or delay. Most runs never need it.
        lost: the players that no real data reaches.
        regrets: the regrets in nats, T arrays `[N]`.
        counts: the move and message counts of the players at each record.
        declared: the game in which each black-box model is replaced by its declared family. `closed_form` is the closed
            form of this game.
        long_run: whether the graphs keep changing, so that errors are measured from the long-run mean.
        floor_error: the standard error of `floor`, if that is a Monte Carlo estimate.
        drawn: the number of histories from which a replay estimated `floors`; infinite if it did not.
        undelivered: the number of messages that the engine has counted as undelivered, at each record.
        undelivered_share: their share of all delivered and undelivered messages at the end.
    """

    game: Any
    times: Array
    slowest: float | None
    errors: Sequence[Array] | None = None
    floors: Array | None = None
    exact: bool = False
    moves: Sequence[Array] | None = None
    heard: Sequence[Array] | None = None
    sent: csr_array | None = None
    staleness: Sequence[Array] | None = None
    means: Sequence[Array] | None = None
    closed_form: ClosedForm | None = None
    ideal: Callable[[], Prediction | None] = lambda: None
    lost: tuple[Hashable, ...] = ()
    regrets: Sequence[Array] | None = None
    counts: Sequence[PlayerArrays] | None = None
    declared: Game | None = None
    long_run: bool = False
    floor_error: float = 0.0
    drawn: float = np.inf
    undelivered: Sequence[int] = ()
    undelivered_share: float = 0.0

    @property
    def half(self) -> slice:
        """The slice of the records in the last half of the run, on which the outcome is tested."""
        return slice(int(np.searchsorted(self.times, self.times[-1] / 2)), None)

    @property
    def floor(self) -> float | None:
        """The root mean square of the players' noise floors, or None if the floors or the errors are unknown."""
        return None if self.floors is None or self.errors is None else root_mean_square(self.floors)

    @cached_property
    def squares(self) -> Array | None:
        """The mean squared error over all players at each record, `[T]`."""
        return None if self.errors is None else np.array([(errors**2).mean() for errors in self.errors])

    @property
    def late_errors(self) -> Array | None:
        """Each player's root mean square error over the last half of the run, `[N]`."""
        return None if self.errors is None else np.sqrt(average(errors**2 for errors in self.errors[self.half]))

    @property
    def noise_has_died_out(self) -> bool:
        """Whether sampling noise has vanished from the run.

        This is true if all players send stratified rows of discrete variables, and all were exactly at the equilibrium
        throughout the last half of the run.
        """
        if self.squares is None or not isinstance(self.game, Game) or not self.squares[self.half].max() <= _ZERO**2:
            return False
        specs = self.game.specs.values()
        return all(s.stratified and all(v.kind in ("binary", "categorical") for v in s.variables) for s in specs)

    @cached_property
    def loss_and_delay(self) -> tuple[float, float]:
        """Estimates of the fraction of messages that were lost, and of the delay of delivered messages in moves.

        Both estimates come from a linear fit of the number of received messages against the number of sent messages,
        over the last half of the run. Both are 0 if the run has too few records of these numbers for a fit.
        If random losses could explain the fitted delay, the estimates come from `undelivered` instead.
        The engine's own measurements replace the fit if they show prompt delivery, or if players wait before sending.
        """
        if self.heard is None or self.sent is None or self.moves is None:
            return 0.0, 0.0
        half, per_mover = self.half, self.sent.sum(axis=0)
        came = np.array([heard.sum() for heard in self.heard[half]])
        sent = np.array([per_mover @ moves for moves in self.moves[half]])  # expected without delay and loss
        if len(self.times) < 4 or sent[-1] <= 0 or np.ptp(sent) <= 0:
            return 0.0, 0.0
        if self._measured_delay is not None:
            dropped = self.undelivered[-1] - self.undelivered[half][0]
            return dropped / max(dropped + float(came[-1] - came[0]), 1.0), self._measured_delay
        slope = float(np.polyfit(sent, came, 1)[0])
        lost = min(max(1 - slope, 0.0), 1.0)
        missing = (sent - came / max(slope, 0.05)).mean()
        per_move = float(sent[-1] / max(self.moves[-1].mean(), 1e-300))
        late = max(float(missing) / max(per_move, 1e-300), 0.0) if slope > 0.05 else 0.0
        # Random losses in the two halves differ, which gives the line an intercept even without any delay.
        error = np.sqrt(lost / max(slope, 0.05) * sent[0] * sent[-1] / np.ptp(sent))
        if abs(missing) < _CHANCE_DELAY * error:
            # The engine's count separates lost messages from those in transit. Without it, all are taken for lost.
            is_counted = bool(self.undelivered) and self.undelivered[-1] > 0
            gone = np.array(self.undelivered[half]) if is_counted else sent - came
            lost = min(float(gone[-1] / sent[-1]), 1.0)
            late = float((sent - gone - came).mean()) / (per_move * max(1 - lost, 0.05))
        return (0.0 if lost < 0.01 else lost), (0.0 if late < _PROMPT else late)

    @cached_property
    def _measured_delay(self) -> float | None:
        """The moves that the last messages spent in transit, if a fit could mistake unsent messages for late ones.

        A player sends nothing while it waits for a variable or for its first rows. Nor does a removed edge carry any.
        """
        if self.counts is None or self.heard is None:
            return None
        last = self.counts[-1]
        delay = float(np.mean(last.staleness_since_sent - last.staleness))  # NaN if the engine cannot measure it
        if any(spec.awaits for spec in self.game.specs.values()):
            return float(np.nan_to_num(delay))
        return delay if delay < _PROMPT and self.heard[-1].any() else None


def gather(
    game: Game | FleetGame,
    trace: Sequence[Record],
    prediction: Prediction,
    *,
    known: ClosedForm | None = None,
    compared: bool = True,
) -> Evidence:
    """Converts a trace into the time series (`Evidence`) on which a run is diagnosed.

    A long trace is subsampled evenly. For a game with very many players, only aggregate metrics are kept.

    Arguments:
        known: the closed form of the game, if the caller already has it.
        compared: whether the equilibrium of the game applies to the run. If not, errors and regrets are left out.
    """
    if isinstance(game, FleetGame):
        return _of_fleet(game, trace, prediction)
    by_player = len(game.players) <= _MOST_PLAYERS
    records = _subsampled(trace, len(game.players), by_player=by_player)
    totals = [record.without_players() for record in records]
    evidence = Evidence(
        game=game,
        times=np.array([record.time for record in totals]),
        slowest=prediction.asymptotic_rate,
        lost=unreached_by_real_data(game),
        long_run=prediction.long_run is not None,
        undelivered=[record.undelivered for record in totals],
        undelivered_share=totals[-1].undelivered / max(totals[-1].undelivered + totals[-1].messages, 1),
    )
    if by_player:
        evidence = _with_player_series(evidence, records)
    if compared:
        evidence = _with_theory(evidence, prediction, known)
        evidence = _with_distances(evidence, records, totals)
    return _with_floors(evidence, prediction)


def _of_fleet(game: FleetGame, trace: Sequence[Record], prediction: Prediction) -> Evidence:
    totals = aggregates_of(trace)
    return Evidence(
        game=game,
        times=np.array([record.time for record in totals]),
        errors=_series(totals, lambda record: [record.error_rms]),  # NaN for None
        floors=_floors(prediction, 1),
        exact=True,
        slowest=prediction.asymptotic_rate,
        floor_error=prediction.floor_error,
    )


def _subsampled(trace: Sequence[Record], players: int, *, by_player: bool) -> Sequence[Record]:
    """Returns evenly spaced records that end with the last one, and hold at most about `_MOST_VALUES` values."""
    means = _arrays(trace[0]).mean if by_player else None
    statistics = 1 if means is None else max(means.shape[1], 1)
    stride = max(1, math.ceil(len(trace) * players * statistics / _MOST_VALUES))
    read = lru_cache(_MOST_CACHED // (players * statistics))(trace.__getitem__)  # Each series reads all records.
    return LazySequence(len(trace), read)[(len(trace) - 1) % stride :: stride]


def _with_player_series(evidence: Evidence, records: Sequence[Record]) -> Evidence:
    """Adds each player's counts and mean parameters."""
    heard = _series(records, _messages_heard)
    engine_counts_messages = not records[-1].messages or heard[-1].any()
    return replace(
        evidence,
        moves=_series(records, lambda record: _arrays(record).moves),
        heard=heard if engine_counts_messages else None,
        sent=messages_per_move(evidence.game),
        staleness=_series(records, lambda record: _arrays(record).staleness),
        means=_series(records, lambda record: _arrays(record).mean) if _have_means(records) else None,
        counts=LazySequence(len(records), lambda k: _arrays(records[k])),
    )


def _with_theory(evidence: Evidence, prediction: Prediction, known: ClosedForm | None) -> Evidence:
    """Adds the closed form of the game and what follows from it, if there is one."""
    declared, closed_form = _declared_theory(evidence.game, prediction, evidence.means, known)
    if declared is None or closed_form is None:
        return evidence
    slowest = evidence.slowest
    if slowest is None:
        slowest = prompt_rate(declared, closed_form, prediction.schedule)
    ideal = cache(partial(_lossless_prediction, declared, closed_form, prediction))
    return replace(evidence, declared=declared, closed_form=closed_form, slowest=slowest, ideal=ideal)


def _lossless_prediction(game: Game, closed_form: ClosedForm, prediction: Prediction) -> Prediction:
    lossless = prediction.schedule.lossless
    if prediction.schedule == lossless and _has_floors(prediction):
        return prediction
    return predict(game, lossless, closed_form=closed_form)


def _with_distances(evidence: Evidence, records: Sequence[Record], totals: Sequence[Record]) -> Evidence:
    """Adds the errors and regrets. Recorded values take precedence over those computed from the mean parameters."""
    errors: Sequence[Array] | None = None
    regrets: Sequence[Array] | None = None
    closed_form = evidence.closed_form
    means = evidence.means
    if closed_form is not None and means is not None:
        errors = LazySequence(len(means), lambda k: closed_form.errors(means[k]))
        regrets = LazySequence(len(means), lambda k: closed_form.regrets(means[k]))
    if all(record.error_rms is not None for record in totals):
        errors = _series(records, lambda record: record.errors)
    if all(record.nash_gap is not None for record in totals):
        regrets = _series(records, lambda record: record.regrets)
    return replace(evidence, errors=errors, regrets=regrets)


def _with_floors(evidence: Evidence, prediction: Prediction) -> Evidence:
    """Adds the noise floors for the actual schedule, or else those for a schedule without loss and delay."""
    source = prediction if _has_floors(prediction) else evidence.ideal()
    if source is None:
        return evidence
    drawn = np.inf
    if source.floor_error and prediction.replay is not None:
        drawn = prediction.replay.drawn
    return replace(
        evidence,
        floors=_floors(source, len(evidence.game.players)),
        exact=source.schedule == prediction.schedule,
        floor_error=source.floor_error,
        drawn=drawn,
    )


def _series(records: Sequence[Record], read: Callable[[Record], Any]) -> Sequence[Array]:
    return LazySequence(len(records), lambda k: np.asarray(read(records[k]), np.float64))


def _has_floors(prediction: Prediction) -> bool:
    return prediction.floors is not None or prediction.noise_floor_rms is not None


def _floors(prediction: Prediction, players: int) -> Array | None:
    """Returns the floor of each player. If a large game has only an overall floor, every player gets that."""
    if prediction.floors is None and prediction.noise_floor_rms is not None:
        return np.full(players, prediction.noise_floor_rms)
    return prediction.floors


def _arrays(record: Record) -> PlayerArrays:
    return PlayerArrays.of(record.players, record.present)


def _have_means(records: Sequence[Record]) -> bool:
    """Returns whether all records have the mean parameters of all players, with the same shape."""
    means = (_arrays(record).mean for record in records)
    first = next(means)
    return first is not None and all(mean is not None and mean.shape == first.shape for mean in means)


def _messages_heard(record: Record) -> Any:
    players = _arrays(record)
    return players.rejected + players.received.get("accepted", 0) + players.received.get("outdated", 0)


def messages_per_move(game: Game) -> csr_array:
    """Returns how many messages each player is expected to receive when a given player moves once, `[N, N]`.

    Rows are receivers, and columns are the players that move. Pushed messages are counted in the column of their
    sender. Pulled messages are counted on the diagonal, because the receiver's own move causes them. Message loss is
    ignored.
    """
    specs, edges = specs_of(game), listening_matrix(game.graph, sparse=True)
    edges.data[:] = 1.0
    pushes, pulls, every, fan_out, limit = np.array(
        [
            (s.gossip.pushes, s.gossip.pulls, s.gossip.every or np.inf, s.gossip.fan_out or np.inf, _most_asked(s))
            for s in specs
        ]
    ).T
    pushed = pushes * np.minimum(1.0, fan_out / np.maximum(edges.sum(axis=0), 1)) / every
    return csr_array(edges @ diags_array(pushed) + diags_array(pulls * np.minimum(edges.sum(axis=1), limit) / every))


def _most_asked(spec: PlayerSpec) -> float:
    return spec.gossip.fan_out or spec.neighbour_limit or np.inf


def _declared_theory(
    game: Game, prediction: Prediction, means: Sequence[Array] | None, known: ClosedForm | None
) -> tuple[Game | None, ClosedForm | None]:
    """Builds the game in which each black-box model is replaced by the exponential family that it declares.

    Returns that game and its closed form. Both are None if no closed form applies.
    """
    if prediction.long_run is not None or any(spec.family is None for spec in game.specs.values()):
        return None, None
    try:
        specs = {p: spec if spec.model is None else replace(spec, model=None) for p, spec in game.specs.items()}
        declared = game if known else Game(game.graph, specs, anchored=game.anchored)
        closed_form = known or ClosedForm.of(declared)
        closed_form._require_equilibrium()
    except NoClosedFormError, BoundaryError, GameError:
        return None, None
    if means is not None and means[0].shape != closed_form.equilibrium.shape:
        return None, None
    return declared, closed_form


def unreached_by_real_data(game: Game) -> tuple[Hashable, ...]:
    """Returns the players that no real data reaches."""
    if game.anchored:
        return ()
    try:
        validate(game.graph)
    except UnanchoredError as error:
        return error.players
    return tuple(unreached_players(game))


def player_titles(game: Game) -> list[str]:
    """Returns how sentences refer to each player, in the order of `Game.players`."""
    return [title_of(game.graph, player) for player in game.players]
