"""The series of a run's trace, and the ways of failing that they show."""

from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import pairwise
from typing import Any

import numpy as np
from numpy.typing import NDArray
from scipy.sparse import csr_array

from ...games import BoundaryError, FleetGame, Game, GameError, Prediction, predict
from ...games.game import unreached_players
from ...games.theory.equilibrium import ClosedForm, NoClosedFormError
from ...games.theory.schedule import Schedule
from ...topology import UnanchoredError, listening_matrix, self_weights, validate
from ..engines.observation import LazySequence, PlayerArrays
from .comparison import critical, measured_slope
from .monitor import Record, average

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


MISLEADING = "misleading sender"

SIGNATURES = (
    "oscillation or divergence",
    "poor synthetic data",
    "lagging player",
    "communication bottleneck",
    MISLEADING,
)
"""The names of signatures."""


@dataclass(frozen=True)
class Signature:
    """A way of failing that a run shows.

    Arguments:
        name: one of `SIGNATURES`.
        sentence: what was seen, with numbers.
        remedy: what to do.
        players: those concerned; empty for all.
    """

    name: str
    sentence: str
    remedy: str
    players: tuple[Hashable, ...] = ()


def find_signatures(
    seen: Evidence, *, rhythm: str | None, settled: bool, significance: float, tolerance: float
) -> tuple[Signature, ...]:
    """The signatures that a run shows, in the order of `SIGNATURES`.

    Arguments:
        rhythm: what is known of oscillation or divergence, in words.
        settled: whether the run converged.
        significance: probability with which one test may raise a false alarm.
        tolerance: by how much errors may exceed their floors.
    """
    if rhythm is not None:
        return (
            Signature(
                SIGNATURES[0],
                rhythm,
                "take a smaller step (model.step.size below 1), or a larger alpha.self_weight",
            ),
        )
    if seen.lost:
        return ()
    poor, blame = _poor_data(seen, significance)
    slow = None if settled else _bottleneck(seen)
    lagging = None if slow else _lagging(seen, blame, significance, tolerance)
    return tuple(s for s in (poor, lagging, slow) if s is not None)


_MOST = 1000
"""Players of games in which senders and laggards are looked for: it takes dense matrices."""

_MOVING = 2.0
"""A sender's bias must be so many times what the models move in a unit of time and of delay: else it is a transient."""

_FAR = 2.0
"""How many times its noise floor a listener must be driven off by a sender: its error is then more than doubled."""


def _poor_data(seen: Evidence, significance: float) -> tuple[Signature | None, Array | None]:
    """A sender whose rows are not what its sources make of it, as its listeners show; and the error that explains.

    b_i = mean of μ_i − m_i, plus what μ_i moved per move, is 0 but for noise if each player answers best and sends what
    its model says. A sender j with rows off by δ makes b = W_·j δ, a player that does not learn what it is told
    b = e_j δ. The candidate that explains most is tested by the means of blocks of the last half, with a limit that
    allows for all candidates. It counts as poor if a listener is driven further off than twice its floor, (I − W)⁻¹ b,
    and if b is not what delay makes of models that still move.
    """
    closed_form, means, moves, half = seen.closed_form, seen.means, seen.moves, seen.half
    names = seen.game.players
    if closed_form is None or means is None or moves is None or seen.floors is None or len(names) > _MOST:
        return None, None
    found_biases = _biases(seen, means[half], moves[half])
    if found_biases is None:
        return None, None
    bias, known = found_biases
    w = listening_matrix(seen.game.graph)
    speaks = known & w.any(axis=0)
    candidates = np.concatenate([w.T[speaks], np.eye(len(w))[speaks]])
    senders = np.tile(np.flatnonzero(speaks), 2)
    blocks, n, d = bias.shape
    error = np.sqrt((bias.var(axis=0, ddof=1) / blocks).mean(axis=1))  # `[N]`, of a mean over blocks, in each statistic
    weights = candidates * known / np.maximum(error, 1e-12) ** 2
    scale = (weights * candidates).sum(axis=1)
    usable = scale > 0
    if not usable.any():
        return None, None
    weights, candidates, senders = weights[usable] / scale[usable, None], candidates[usable], senders[usable]
    found = np.einsum("ci,bid->cbd", weights, bias)  # δ of each candidate and block
    delta = found.mean(axis=1)
    spread = np.sqrt(found.var(axis=1, ddof=1).mean(axis=-1) / blocks)  # pooled over statistics
    gain = (delta**2).sum(axis=-1) * scale[usable]
    own = np.array([seen.game.specs[names[s]].model is not None for s in senders])
    best = int(np.argmax(gain * np.where(own, 1.01, 1.0)))  # a tie goes to a black box
    score = float(np.abs(delta[best]).max() / max(spread[best], 1e-300))
    limit = critical(significance / (2 * len(senders) * d), blocks - 1)
    sender, off = int(senders[best]), float(np.sqrt((delta[best] ** 2).mean()))
    pushed = np.linalg.solve(np.eye(n) - w, candidates[best][:, None] * delta[best])
    blame = np.sqrt((pushed**2).mean(axis=1))
    span = float(seen.times[-1] - seen.times[half][0])
    velocity = np.sqrt((((means[-1] - means[half][0]) / max(span, 1e-300)) ** 2).mean(axis=1)).max()
    lost, late = _travel(seen) or (0.0, 0.0)
    transient = off <= _MOVING * float(velocity) * (1 + late + lost / max(1 - lost, 0.05))
    listeners = np.flatnonzero(w[:, sender] > 0)
    ratio = blame / np.maximum(seen.floors, 1e-300)
    worst = int(listeners[np.argmax(ratio[listeners])])
    if score <= limit or transient or ratio[worst] <= _FAR:
        return None, None
    name = names[sender]
    return (
        Signature(
            SIGNATURES[1],
            f"player {name} does not generate what it was taught. Its statistics are off by {off:.3g} ({score:.0f} "
            f"standard errors). That pushes player {names[worst]} {blame[worst]:.3g} away from the equilibrium, "
            f"{ratio[worst]:.1f} times its noise floor",
            f"look at what player {name} generates. If its model has lost classes or is not trained enough, give it "
            "more steps a move, or less weight",
            (name,),
        ),
        blame,
    )


_BLOCKS = 16
_LEAST_BLOCKS = 6

_MESSAGES = 3.0
"""Messages of each neighbour that a block must see, lest blocks share the noise of one that is held for long."""


def _biases(seen: Evidence, means: Sequence[Array], moves: Sequence[Array]) -> tuple[Array, NDArray[np.bool_]] | None:
    """Mean of μ − m in each block of the records, plus what μ moved per step, and which players moved in all.

    `[blocks, N, d]` and `[N]`; None where there are too few records, or steps decrease.
    """
    made_by_most = float(np.median(moves[-1] - moves[0]))
    lost, _ = _travel(seen) or (0.0, 0.0)
    blocks = min(_BLOCKS, (len(means) - 1) // 3, int(made_by_most * (1 - lost) / _MESSAGES))
    steps = [seen.game.specs[p].step for p in seen.game.players]
    if seen.closed_form is None or blocks < _LEAST_BLOCKS or any(s.horizon is not None for s in steps):
        return None
    if not all(np.isfinite(mu).all() for mu in means):
        return None
    respond = seen.closed_form.best_response
    size = np.array([s.size for s in steps])
    ends = np.linspace(0, len(means) - 1, blocks + 1).astype(int)
    made: Array = np.diff([moves[k] for k in ends], axis=0)
    moved = np.diff([means[k] for k in ends], axis=0) / np.maximum(made * size, 1e-300)[..., None]
    rest = np.array([average(mu - respond(mu) for mu in means[a:b]) for a, b in pairwise(ends)])
    moving: NDArray[np.bool_] = made > 0
    return rest + np.where(moving[..., None], moved, 0.0), np.logical_and.reduce(moving)


_AHEAD = 2.0
"""How many times the median error, noise left out, a lagging player's must be; its listeners lag a little too."""


def _lagging(seen: Evidence, blame: Array | None, significance: float, tolerance: float) -> Signature | None:
    """Few players whose error is far above their floor, and far above the others', and what sets them apart.

    At its floor a squared error is that many times a χ² of as many degrees as it is a mean of independent values. Over
    the last quarter these are as many as correlation leaves, in each statistic (but one, since shares sum to 1).
    """
    from scipy.special import chdtri

    if seen.moves is None or seen.errors is None or seen.floors is None:
        return None
    if len(seen.floors) > _MOST or not (seen.floors > 0).all():
        return None
    half, names = seen.half, seen.game.players
    late = seen.errors[half][-max(1, len(seen.errors[half]) // 2) :]
    level = average(errors**2 for errors in late)
    if len(late) < 4 or level is None:
        return None
    ratio = np.sqrt(level) / seen.floors
    spacing = float(seen.times[-1] - seen.times[-2])
    phi = 0.0 if seen.slowest is None else float(np.exp(2 * min(seen.slowest, 0.0) * spacing))
    count = max(len(late) * (1 - phi) / (1 + phi), 1.0) * (
        1 if seen.means is None else max(seen.means[0].shape[1] - 1, 1)
    )
    allowed = (1 + tolerance) ** 2 * float(chdtri(count, significance / len(names))) / count
    excess = np.sqrt(np.maximum(level - seen.floors**2, 0.0))
    behind = (ratio**2 > allowed) & (excess > _AHEAD * np.median(excess))
    if blame is not None:
        behind &= blame**2 < level / 4
    if not behind.any() or 2 * behind.sum() > len(names):
        return None
    worst = int(np.argmax(np.where(behind, ratio, 0.0)))
    found = _cause(seen, worst)
    if found is None:
        return None
    cause, remedy = found
    times = excess[worst] / max(float(np.median(excess)), 1e-300)
    late_ones = tuple(names[k] for k in np.flatnonzero(behind))
    return Signature(
        SIGNATURES[2],
        f"{names_of(late_ones)} {'lags' if len(late_ones) == 1 else 'lag'} behind: player {names[worst]} is "
        f"{ratio[worst]:.3g} times as far from the equilibrium as predicted, and {times:.3g} times as far as most; "
        f"{cause}",
        remedy,
        late_ones,
    )


_BEHIND = 2.0
"""How many times slower, or further from real data, than the others a cause must make a player."""


def _cause(seen: Evidence, player: int) -> tuple[str, str] | None:
    """What sets a player apart from the others, and what to do; None where it is neither pace, α nor staleness."""
    graph, name = seen.game.graph, seen.game.players[player]
    if seen.moves is not None:
        made, usual = float(seen.moves[-1][player]), float(np.median(seen.moves[-1]))
        if made * _BEHIND < usual:
            return (
                f"it made {made:.0f} moves, the median is {usual:.0f}",
                f"give player {name} a faster machine or less work a move, or play on until it has caught up",
            )
    own = self_weights(graph)
    # Each hop ends at real data with probability α_ii, so that the mean number of hops solves h = 1 + W h.
    hops = np.linalg.solve(np.eye(len(own)) - listening_matrix(graph), np.ones(len(own)))
    if hops[player] > _BEHIND * np.median(hops):
        return (
            f"what it learns comes from far away: rows pass through {hops[player]:.3g} players on average, "
            f"{np.median(hops):.3g} for most (its self-weight is {own[player]:.3g}, {np.median(own):.3g} for most)",
            f"raise the self-weight of player {name} or of those it listens to, or let it listen to more players",
        )
    if seen.staleness is not None:
        ages = np.array(seen.staleness[seen.half])
        age, usual = float(ages[:, player].mean()), float(np.median(ages))
        if age > _BEHIND * max(usual, 1.0):
            return (
                f"the messages it learns from are {age:.3g} moves old, the median is {usual:.3g}",
                f"look at the links into player {name}",
            )
    return None


_SLOWER = 0.5
"""Share of the loss-free speed below which play is called slow: half of what is said does not come across."""


def _bottleneck(seen: Evidence) -> Signature | None:
    """Messages lost or late, and play slower than half the speed that it would have without.

    The speed without is that of the same mode on a Poisson clock, 1 − |λ|, which no clock falls short of.
    """
    travel = _travel(seen)
    if travel is None or seen.ideal is None or not seen.ideal < 0:
        return None
    lost, late = travel
    clock = seen.ideal if seen.poisson else float(np.exp(seen.ideal)) - 1
    rho = max(1 + clock, 0.0)
    explained = (1 - lost) * _delayed(rho, late) / (rho - 1)
    if explained > _SLOWER or (seen.rate is not None and seen.rate < _SLOWER * clock):
        return None
    shown = "too slowly to be measured" if seen.rate is None else f"at {max(-seen.rate, 0.0):.3g} per unit of time"
    what = f"{100 * lost:.0f} % of messages never come" if lost > 0 else "no message is lost"
    return Signature(
        SIGNATURES[3],
        f"{what}, the others come {late:.3g} moves late. The logarithm of the distance falls {shown}; with good links "
        f"it would at {-clock:.3g} (loss and delay explain a factor {explained:.2f})",
        "use better links, or send more rows less often; more moves between messages do not help",
    )


def _delayed(rho: float, delay: float) -> float:
    """Slope of the log-error with the same delay on every edge, W₀(ρτe^τ)/τ − 1 (docs/theory.md, 5)."""
    from scipy.special import lambertw

    if delay < 1e-6:
        return rho - 1
    if delay > 500:
        return -(1 - rho) / delay
    return float(np.real(lambertw(rho * delay * np.exp(delay)))) / delay - 1


def _travel(seen: Evidence) -> tuple[float, float] | None:
    """Share of messages that never come, and how many moves the others come late, by a line through the counts."""
    if seen.traffic is None or seen.moves is None:
        return None
    came, sent = seen.traffic
    if len(came) < 4 or sent[-1] <= 0:
        return None
    half = seen.half
    if np.ptp(sent[half]) <= 0:
        return None
    slope = float(np.polyfit(sent[half], came[half], 1)[0])
    lost = min(max(1 - slope, 0.0), 1.0)
    missing = (sent[half] - came[half] / max(slope, 0.05)).mean()
    per_move = float(sent[-1] / max(seen.moves[-1].mean(), 1e-300))
    late = max(float(missing) / max(per_move, 1e-300), 0.0) if slope > 0.05 else 0.0
    return (0.0 if lost < 0.01 else lost), (0.0 if late < 0.05 else late)


_LONGEST = 512
_SHORTEST = 24
_LEAST_PERIODS = 4.0
_COHERENT = 0.5
_KEEPS = 0.7
_SLOWLY = 0.5
_FINER = 8


def find_rhythm(seen: Evidence, significance: float, tolerance: float) -> str | None:
    """Describes the strongest periodic component of the movement in its main direction; None if there is none.

    Over the last half of the run: the first principal component of μ has a line in its periodogram, significant by
    Fisher's test, of at least four periods. What tells it from noise that a negative eigenvalue of W makes alternate:
    sine and cosine fitted to the first part predict more than half of the second part's variance, and their
    amplitude neither falls by more than 30 % nor as much as by half the predicted slope: a slow mode with a negative
    eigenvalue swings for long, but dies away. Where the noise floor is known, the swing must exceed it. A line of
    period 2 is seen only if every move is recorded.

    Arguments:
        significance: probability with which white noise may look like it.
        tolerance: by how much the swing must exceed the floor.

    Source: Fisher, *Tests of significance in harmonic analysis*, 1929.
    """
    if seen.means is None:
        return None
    means = np.array(seen.means[seen.half][-_LONGEST:])
    times = seen.times[seen.half][-_LONGEST:]
    if len(means) > 2 and not np.isclose(times[-1] - times[-2], times[1] - times[0]):
        means, times = means[:-1], times[:-1]  # the last record is off the grid
    if len(means) < _SHORTEST or not np.isfinite(means).all():
        return None
    flat = means.reshape(len(means), -1)
    flat = flat - flat.mean(axis=0)
    values, vectors = np.linalg.eigh(flat @ flat.T)  # `[T, T]`, however many players there are
    if not values[-1] > 1e-24 * max(float((means**2).sum()), 1e-300):
        return None
    main: Array = vectors[:, -1] * np.sqrt(values[-1])
    power = np.abs(np.fft.rfft(main)[1:]) ** 2
    peak, total = float(power.max()), float(power.sum())
    if len(power) * (1 - peak / total) ** (len(power) - 1) > significance:  # Fisher's test
        return None
    fine = np.abs(np.fft.rfft(main, _FINER * len(main))) ** 2  # padded, for frequencies between the lines
    fine[: int(_LEAST_PERIODS * _FINER) - 1] = 0.0
    frequency = float(np.argmax(fine)) / (_FINER * len(main))
    if not _LEAST_PERIODS / len(main) <= frequency:
        return None
    steps = np.arange(len(main))
    waves = np.column_stack([np.cos(2 * np.pi * frequency * steps), np.sin(2 * np.pi * frequency * steps)])
    if frequency > 0.5 - 0.25 / len(main):
        waves = waves[:, :1]  # at period 2 the sine vanishes at every record
    middle = len(main) // 2
    first, second = (np.linalg.lstsq(waves[s], main[s], rcond=None)[0] for s in (steps < middle, steps >= middle))
    late = main[middle:]
    share = 1 - float(((late - waves[middle:] @ first) ** 2).sum() / (late**2).sum())
    sizes = np.linalg.norm(first), np.linalg.norm(second)
    apart = float(times[-1] - times[0]) / 2
    kept = max(_KEEPS, float(np.exp(_SLOWLY * (seen.slowest or 0.0) * apart)))
    if share < _COHERENT or sizes[1] < kept * sizes[0]:
        return None
    spacing = float(times[1] - times[0])
    amplitude = float(sizes[1]) / np.sqrt(flat.shape[1])
    swing = np.sqrt(((waves @ second) ** 2).mean() / flat.shape[1])
    if seen.floors is not None and swing <= (1 + tolerance) * np.sqrt((seen.floors**2).mean()):
        return None
    explained = float(share * values[-1] / values.sum())
    return (
        f"the models swing to and fro with period {spacing / frequency:.3g} and amplitude {amplitude:.3g}. This does "
        f"not fade, and is {100 * explained:.0f} % of their movement"
    )


def names_of(players: Iterable[Hashable], most: int = 5) -> str:
    """`player 3`, or `players 0, 1, 2 and 4 more`."""
    names = [str(p) for p in players]
    if len(names) == 1:
        return f"player {names[0]}"
    return f"players {', '.join(names[:most])}" + (f" and {len(names) - most} more" if len(names) > most else "")
