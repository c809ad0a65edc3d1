"""The series of a run's trace that outcomes and failure signatures are tested on."""

from collections import Counter
from collections.abc import Callable, Hashable, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import NDArray
from scipy.sparse import csr_array

from ...games import BoundaryError, FleetGame, Game, GameError, Prediction, predict
from ...games.listening import unreached_players
from ...games.theory.equilibrium import ClosedForm, NoClosedFormError
from ...games.theory.schedule import Schedule
from ...topology import UnanchoredError, validate
from ..engines.observation import LazySequence, PlayerArrays
from .comparison import measured_slope
from .monitor import Record

Array = NDArray[np.float64]


_MOST_VALUES = 20_000_000

_MOST_PLAYERS = 20_000

_CAME = ("accepted", "outdated")


@dataclass(frozen=True, eq=False)
class Evidence:
    """The trace of a run: T records of N players; None where a figure does not apply.

    Figures of single players are sequences of T arrays, each of which is read anew when it is asked for. So a pass
    over them needs no more memory for a long run than for a short one.

    Arguments:
        game: a `Game`, or a `FleetGame`, whose players are seen together, as if they were one.
        times: of the records, `[T]`.
        errors: root mean square of μ_i − μ*_i, T times `[N]`.
        floors: noise floor of each player, predicted for the schedule played, or else for one without loss and delay.
        exact: whether `floors` are those of the schedule played.
        slowest: predicted asymptotic slope of the log-error, for the schedule played or one without loss and delay.
        moves: T times `[N]`.
        heard: messages of neighbours that came, refused and outdated ones too, copies not, T times `[N]`.
        sent: messages to each player that would come without delay and loss, for each move of each other: `[N, N]`.
        staleness: T times `[N]`.
        means: mean parameters, T times `[N, d]`.
        closed_form: the closed form. A black box that names a family is held against that family.
        poisson: whether predictions are for Poisson clocks, not for rounds.
        ideal: slope without loss and delay, of the slowest mode that the start lifts above the noise, else of the
            slowest.
        rate: measured slope along that mode; None where there is none.
        lost: players that no real data reaches.
    """

    game: Any
    times: Array
    errors: Sequence[Array] | None
    floors: Array | None
    exact: bool
    slowest: float | None
    moves: Sequence[Array] | None = None
    heard: Sequence[Array] | None = None
    sent: csr_array | None = None
    staleness: Sequence[Array] | None = None
    means: Sequence[Array] | None = None
    closed_form: ClosedForm | None = None
    poisson: bool = False
    ideal: float | None = None
    rate: float | None = None
    lost: tuple[Hashable, ...] = ()

    @property
    def half(self) -> slice:
        """The records of the last half of the run, which every test of how it ended looks at."""
        return slice(int(np.searchsorted(self.times, self.times[-1] / 2)), None)

    @property
    def floor(self) -> float | None:
        """Root mean square of `floors`; None unless both floors and errors are known."""
        return None if self.floors is None or self.errors is None else float(np.sqrt((self.floors**2).mean()))

    @cached_property
    def squares(self) -> Array | None:
        """Mean square error of all players, `[T]`."""
        return None if self.errors is None else np.array([(errors**2).mean() for errors in self.errors])

    @cached_property
    def traffic(self) -> tuple[Array, Array] | None:
        """Messages that came to all players, and those that would have come without delay and loss, `[T]` each."""
        if self.heard is None or self.sent is None or self.moves is None:
            return None
        each = self.sent.sum(axis=0)  # that all hear of a move of each
        return np.array([heard.sum() for heard in self.heard]), np.array([each @ moves for moves in self.moves])


def gather(game: Game | FleetGame, trace: Sequence[Record], prediction: Prediction) -> Evidence:
    """The evidence of a trace. Records are thinned evenly to a bounded size, players of huge games left out."""
    if isinstance(game, FleetGame):
        return _of_all_together(game, trace, prediction)
    by_player = len(game.players) <= _MOST_PLAYERS
    kept = _thinned(trace, len(game.players), by_player=by_player)
    together = [record.without_players() for record in kept]
    times = np.array([record.time for record in together])

    def each(read: Callable[[Record], Any]) -> Sequence[Array]:
        return LazySequence(len(kept), lambda k: np.asarray(read(kept[k]), np.float64))

    means = each(lambda r: _arrays(r).mean) if by_player and _means_known(kept) else None
    closed_form = _declared_closed_form(game)
    if closed_form is not None and means is not None and means[0].shape != closed_form.equilibrium.shape:
        closed_form = None
    ideal = None if closed_form is None else _ideal(game, prediction, closed_form)
    errors: Sequence[Array] | None = None
    if all(record.error_rms is not None for record in together):
        errors = each(lambda r: r.errors)
    elif closed_form is not None and means is not None:
        equilibrium = closed_form.equilibrium
        errors = LazySequence(len(means), lambda k: np.sqrt(((means[k] - equilibrium) ** 2).mean(axis=-1)))
    floors, slowest = prediction.floors, prediction.asymptotic_rate
    exact = floors is not None or (ideal is not None and ideal.schedule == prediction.schedule)
    if ideal is not None:
        floors = ideal.floors if floors is None else floors
        slowest = ideal.asymptotic_rate if slowest is None else slowest
    heard = each(lambda r: _heard(_arrays(r))) if by_player else None
    if heard is not None and together[-1].messages and not heard[-1].any():
        heard = None  # an engine that does not count messages
    return Evidence(
        game=game,
        times=times,
        moves=each(lambda r: _arrays(r).moves) if by_player else None,
        heard=heard,
        sent=_sent(game) if by_player else None,
        staleness=each(lambda r: _arrays(r).staleness) if by_player else None,
        means=means,
        errors=errors,
        closed_form=closed_form,
        floors=floors,
        poisson=prediction.schedule.clock != "rounds",
        exact=exact,
        slowest=slowest,
        ideal=None if ideal is None else ideal.rate,
        rate=_rate(times, means, closed_form, ideal),
        lost=unreached_by_real_data(game),
    )


def _of_all_together(game: FleetGame, trace: Sequence[Record], prediction: Prediction) -> Evidence:
    """The evidence of a game of arrays: the error of all players together."""
    floor = prediction.noise_floor_rms
    together = [record.without_players() for record in trace]
    return Evidence(
        game=game,
        times=np.array([r.time for r in together]),
        errors=[np.array([np.nan if r.error_rms is None else r.error_rms]) for r in together],
        floors=None if floor is None else np.array([floor]),
        exact=True,
        slowest=prediction.asymptotic_rate,
    )


def _ideal(game: Game, prediction: Prediction, closed_form: ClosedForm) -> Prediction:
    """The prediction for the same clock without loss and delay."""
    plain = Schedule(prediction.schedule.clock)
    if prediction.schedule == plain and prediction.floors is not None:
        return prediction
    return predict(_declared(game), plain, closed_form=closed_form)


def _rate(
    times: Array, means: Sequence[Array] | None, closed_form: ClosedForm | None, ideal: Prediction | None
) -> float | None:
    """Slope of the log-error along the ideal mode, over the records before it meets the noise."""
    if means is None or closed_form is None or ideal is None or ideal.mode is None:
        return None
    amplitudes = [ideal.mode.amplitude(mu - closed_form.equilibrium) for mu in means]
    slope = measured_slope(times.tolist(), amplitudes, ideal.mode, ideal.schedule)
    return None if slope is None else slope.value


def _thinned(trace: Sequence[Record], n: int, *, by_player: bool) -> Sequence[Record]:
    """At most so many records that T·N·d values fit; evenly spaced, the last one included."""
    mean = _arrays(trace[0]).mean if by_player else None
    size = n * (1 if mean is None else max(mean.shape[1], 1))
    stride = max(1, -(-len(trace) * size // _MOST_VALUES))
    return LazySequence(len(trace), trace.__getitem__)[::-1][::stride][::-1]


def _arrays(record: Record) -> PlayerArrays:
    return PlayerArrays.of(record.players, record.present)


def _means_known(records: Sequence[Record]) -> bool:
    """Whether the mean parameters of all players are known in all records, and of one size."""
    first = _arrays(records[0]).mean
    if first is None:
        return False
    found = (_arrays(record).mean for record in records)
    return all(mean is not None and mean.shape == first.shape for mean in found)


def _heard(players: PlayerArrays) -> Any:
    return players.rejected + sum(players.received[name] for name in _CAME if name in players.received)


def _sent(game: Game) -> csr_array:
    """Messages to each player, by row, that policies send for each move of each player, `[N, N]`."""
    graph, names = game.graph, game.players
    position = {p: k for k, p in enumerate(names)}
    heard = {p: [j for j in graph.pred[p] if j != p and graph.edges[j, p]["alpha"] > 0] for p in names}
    told = Counter(j for senders in heard.values() for j in senders)
    shares, listeners, movers = list[float](), list[int](), list[int]()

    def add(share: float, listener: int, mover: int) -> None:
        shares.append(share)
        listeners.append(listener)
        movers.append(mover)

    for i, player in enumerate(names):
        for j in heard[player]:
            gossip = game.specs[j].gossip
            if gossip.pushes:
                share = 1.0 if gossip.fan_out is None else min(1.0, gossip.fan_out / told[j])
                add(share / (gossip.every or np.inf), i, position[j])
        gossip, degree = game.specs[player].gossip, len(heard[player])
        if gossip.pulls:
            asked = degree if gossip.fan_out is None else min(degree, gossip.fan_out)
            add(asked / (gossip.every or np.inf), i, i)
    places = np.array(listeners, np.int64), np.array(movers, np.int64)
    return csr_array((np.array(shares), places), shape=(len(names), len(names)))


def _declared(game: Game) -> Game:
    specs = {p: replace(s, model=None) if s.model is not None else s for p, s in game.specs.items()}
    return Game(game.graph, specs, anchored=game.anchored)


def _declared_closed_form(game: Game) -> ClosedForm | None:
    """The oracle of the game in which every black box that names a family is that family's own model."""
    if any(s.family is None for s in game.specs.values()):
        return None
    try:
        return ClosedForm.of(_declared(game))
    except (NoClosedFormError, BoundaryError, GameError):
        return None


def unreached_by_real_data(game: Game) -> tuple[Hashable, ...]:
    """Players that no real data reaches."""
    if game.anchored:
        return ()
    try:
        validate(game.graph)
    except UnanchoredError as error:
        return error.players
    return unreached_players(game)
