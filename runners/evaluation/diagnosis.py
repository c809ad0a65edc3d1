"""How a run ended, in one word with its reasons, and which ways of failing it shows.

`diagnose` reads the trace into series of arrays (`Evidence`). Tests on these series name the outcome, and others find
the signatures: known ways of failing, each with a remedy.
"""

import math
from collections import Counter
from collections.abc import Callable, Hashable, Sequence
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
from ...games.theory.prediction import floor_limits
from ...games.theory.schedule import Schedule, mode_rates
from ...topology import UnanchoredError, listening_matrix, self_weights, validate
from ...topology.graph import names_of
from ..engines.observation import LazySequence, PlayerArrays
from .comparison import FALSE_ALARMS, Array, Comparison, SenderScores, compare, critical, fit, measured_slope
from .costs import has_hostile
from .monitor import Record, average

OUTCOMES = ("diverging", "stalled", "collapsing", "oscillating", "converged", "budget reached")
"""The names of outcomes, in the order in which they are tested."""

UNSTABLE = "oscillation or divergence"
POOR_DATA = "poor synthetic data"
LAGGING = "lagging player"
BOTTLENECK = "communication bottleneck"
MISLEADING = "misleading sender"

SIGNATURES = (UNSTABLE, POOR_DATA, LAGGING, BOTTLENECK, MISLEADING)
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


@dataclass(frozen=True)
class Diagnosis:
    """How a run ended.

    Arguments:
        outcome: one of `OUTCOMES`.
        reasons: sentences that say what was tested, with the numbers.
        signatures: the ways of failing that were recognised.
        comparisons: rate and floor beside their predictions; their sentences are among the reasons too.
        senders: how well each player's messages fit what its model should say; None where that is not known.
        stationary: whether the players had stopped changing, be it at the equilibrium or not.
    """

    outcome: str
    reasons: tuple[str, ...]
    signatures: tuple[Signature, ...] = ()
    comparisons: tuple[Comparison, ...] = ()
    senders: SenderScores | None = None
    stationary: bool = False


def diagnose(
    game: Game | FleetGame,
    trace: Sequence[Record],
    prediction: Prediction,
    *,
    significance: float = 1e-3,
    tolerance: float = 0.2,
    before: float = 0.0,
    senders: SenderScores | None = None,
    measured: bool = False,
) -> Diagnosis:
    """Names how a run ended, from its trace alone; of a game of arrays, from the error of all players together.

    Arguments:
        trace: records of the run, evenly spaced; at least one.
        significance: probability with which one test may raise a false alarm.
        tolerance: by how much the root mean square error may exceed the predicted floor besides its standard error:
            the floor is an expansion in 1/n around the equilibrium, not exact.
        before: for how long the players had played when the trace began, if it is not that of a whole run.
        senders: whose messages are not what their models generate, where that is known.
        measured: whether the records are those of measurements, which may be few however long the run was.

    Raises:
        ValueError: no records, or a parameter outside (0, 1).
    """
    if not trace:
        raise ValueError("the trace has no records, expected at least one")
    for name, value in (("significance", significance), ("tolerance", tolerance)):
        if not 0 < value < 1:
            raise ValueError(f"{name} is {value}, expected above 0 and below 1")
    run = _gather(game, trace, prediction)
    settled, still, why = _settled(run, significance, tolerance, measured=measured)
    swinging = None if settled else _oscillating(run, significance, tolerance)
    growing = _diverging(run, significance, tolerance)
    tests = (
        ("diverging", growing),
        ("stalled", _stalled(run, significance)),
        ("collapsing", _collapsing(run, tolerance)),
        ("oscillating", swinging),
        ("converged", why if settled else None),
    )
    outcome, reason = next(((name, text) for name, text in tests if text is not None), ("budget reached", why))
    movement = growing or swinging
    signatures = _signatures(run, movement=movement, settled=settled, significance=significance, tolerance=tolerance)
    if senders is not None and senders.accused:
        signatures += (_misleading(senders, game.players),)
    comparisons = _comparisons(game, trace, prediction, significance, before)
    return Diagnosis(outcome, (reason, *(c.sentence for c in comparisons)), signatures, comparisons, senders, still)


_WIDER = 2.0
"""Factor by which the variance of what black boxes generate must have changed to be named."""


def judge_variety(diagnosis: Diagnosis, game: Game, varieties: Sequence[float]) -> Diagnosis:
    """Names how black boxes ended whose parameters are unknown, by the variety of what they generate.

    Arguments:
        diagnosis: that of the records.
        varieties: variance of generated rows ÷ that of real rows, mean of the players, at each measurement.
    """
    black_boxes = all(game.specs[player].family is None for player in game.players)
    if diagnosis.outcome != "budget reached" or not black_boxes or len(varieties) < 2:
        return diagnosis
    first, last = varieties[0], varieties[-1]
    lost = _unreached_by_real_data(game)
    if last > _WIDER * max(first, 1.0):
        outcome = "diverging"
    elif last < min(first, 1.0) / _WIDER and lost:
        outcome = "collapsing"
    else:
        return diagnosis
    why = (
        f"what the players generate had {first:.3g} times the variance of real rows at first, and has {last:.3g} times "
        "it now"
    )
    return replace(diagnosis, outcome=outcome, reasons=(why, *diagnosis.reasons))


_HONEST = "; the prediction is of the honest game, in which everybody keeps to the rules"


def _comparisons(
    game: Game | FleetGame, trace: Sequence[Record], prediction: Prediction, significance: float, before: float
) -> tuple[Comparison, ...]:
    together = [record.without_players() for record in trace]
    times, errors = np.array([r.time for r in together]), [r.error_rms for r in together]
    squares = None if any(e is None for e in errors) else np.array(errors, np.float64) ** 2
    amplitudes = [r.amplitude for r in together]
    comparisons = compare(times, squares, amplitudes, prediction, significance=significance, before=before)
    if isinstance(game, Game) and prediction.replay is None:
        comparisons = tuple(_within_limits(c, game, prediction) for c in comparisons)
    if not has_hostile(game):
        return comparisons
    return tuple(replace(c, sentence=c.sentence + _HONEST) if c.verdict == "disagrees" else c for c in comparisons)


def _within_limits(comparison: Comparison, game: Game, prediction: Prediction) -> Comparison:
    """Does not hold an asynchronous run to a floor for instant delivery where what its moves heard is not known."""
    if comparison.figure != "floor" or comparison.verdict != "disagrees" or prediction.schedule.clock == "rounds":
        return comparison
    limits = floor_limits(game)
    if limits is None or not limits[0] <= comparison.measured <= limits[1]:
        return comparison
    sentence = (
        f"floor: measured {comparison.measured:.4g}, predicted {comparison.predicted:.4g} if messages arrive at once; "
        "not compared: it is not known what each move learned from, and delays can make the floor anything from "
        f"{limits[0]:.4g} to {limits[1]:.4g}"
    )
    return replace(comparison, verdict="not compared", sentence=sentence)


# --- the evidence -----------------------------------------------------------------------------------------------------

_MOST_VALUES = 20_000_000
"""Records × players × statistics to which a trace is thinned."""

_MOST_PLAYERS = 20_000
"""Players beyond which their counts and mean parameters are left out."""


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
        ideal: the prediction of `closed_form` for the same clock without loss and delay.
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
    ideal: Prediction | None = None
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
    def loss_and_delay(self) -> tuple[float, float] | None:
        """Share of messages that never come, and how many moves the others come late, by a line through the counts."""
        if self.heard is None or self.sent is None or self.moves is None:
            return None
        half, per_mover = self.half, self.sent.sum(axis=0)
        came = np.array([heard.sum() for heard in self.heard[half]])
        sent = np.array([per_mover @ moves for moves in self.moves[half]])  # would have come without delay and loss
        if len(self.times) < 4 or sent[-1] <= 0 or np.ptp(sent) <= 0:
            return None
        slope = float(np.polyfit(sent, came, 1)[0])
        lost = min(max(1 - slope, 0.0), 1.0)
        missing = (sent - came / max(slope, 0.05)).mean()
        per_move = float(sent[-1] / max(self.moves[-1].mean(), 1e-300))
        late = max(float(missing) / max(per_move, 1e-300), 0.0) if slope > 0.05 else 0.0
        return (0.0 if lost < 0.01 else lost), (0.0 if late < 0.05 else late)


def _gather(game: Game | FleetGame, trace: Sequence[Record], prediction: Prediction) -> Evidence:
    """The evidence of a trace. Records are thinned evenly to a bounded size, players of huge games left out."""
    floors, slowest = prediction.floors, prediction.asymptotic_rate
    if isinstance(game, FleetGame):
        together = [record.without_players() for record in trace]
        pooled = [np.array([r.error_rms], np.float64) for r in together]  # NaN for None
        floors = None if prediction.noise_floor_rms is None else np.array([prediction.noise_floor_rms])
        return Evidence(game, np.array([r.time for r in together]), pooled, floors, exact=True, slowest=slowest)
    by_player = len(game.players) <= _MOST_PLAYERS
    first = _arrays(trace[0]).mean if by_player else None
    values = len(trace) * len(game.players) * (1 if first is None else max(first.shape[1], 1))
    stride = max(1, math.ceil(values / _MOST_VALUES))
    kept = LazySequence(len(trace), trace.__getitem__)[(len(trace) - 1) % stride :: stride]  # ends with the last record
    together = [record.without_players() for record in kept]

    def series(read: Callable[[Record], Any]) -> Sequence[Array]:
        return LazySequence(len(kept), lambda k: np.asarray(read(kept[k]), np.float64))

    means = series(lambda r: _arrays(r).mean) if by_player and _have_means(kept) else None
    closed_form, ideal = _declared_theory(game, prediction, means)
    errors = series(lambda r: r.errors) if all(r.error_rms is not None for r in together) else None
    if errors is None and closed_form is not None and means is not None:
        errors = LazySequence(len(means), lambda k: np.sqrt(((means[k] - closed_form.equilibrium) ** 2).mean(axis=-1)))
    heard = series(_messages_heard) if by_player else None
    if heard is not None and together[-1].messages and not heard[-1].any():
        heard = None  # an engine that does not count messages
    return Evidence(
        game=game,
        times=np.array([r.time for r in together]),
        errors=errors,
        floors=ideal.floors if floors is None and ideal is not None else floors,
        exact=floors is not None or (ideal is not None and ideal.schedule == prediction.schedule),
        slowest=ideal.asymptotic_rate if slowest is None and ideal is not None else slowest,
        moves=series(lambda r: _arrays(r).moves) if by_player else None,
        heard=heard,
        sent=_messages_per_move(game) if by_player else None,
        staleness=series(lambda r: _arrays(r).staleness) if by_player else None,
        means=means,
        closed_form=closed_form,
        ideal=ideal,
        lost=_unreached_by_real_data(game),
    )


def _arrays(record: Record) -> PlayerArrays:
    return PlayerArrays.of(record.players, record.present)


def _have_means(records: Sequence[Record]) -> bool:
    """Whether the mean parameters of all players are known in all records, and of one size."""
    means = (_arrays(record).mean for record in records)
    first = next(means)
    return first is not None and all(mean is not None and mean.shape == first.shape for mean in means)


def _messages_heard(record: Record) -> Any:
    players = _arrays(record)
    return players.rejected + players.received.get("accepted", 0) + players.received.get("outdated", 0)


def _messages_per_move(game: Game) -> csr_array:
    """Messages to each player, by row, that policies send for each move of each player, `[N, N]`."""
    graph, names = game.graph, game.players
    position = {p: k for k, p in enumerate(names)}
    senders = {p: [j for j in graph.pred[p] if j != p and graph.edges[j, p]["alpha"] > 0] for p in names}
    audience = Counter(j for neighbours in senders.values() for j in neighbours)
    entries = []
    for i, player in enumerate(names):
        for j in senders[player]:
            gossip = game.specs[j].gossip
            if gossip.pushes:
                share = 1.0 if gossip.fan_out is None else min(1.0, gossip.fan_out / audience[j])
                entries.append((share / (gossip.every or np.inf), i, position[j]))
        gossip, degree = game.specs[player].gossip, len(senders[player])
        if gossip.pulls:
            asked = degree if gossip.fan_out is None else min(degree, gossip.fan_out)
            entries.append((asked / (gossip.every or np.inf), i, i))
    messages, listeners, movers = np.reshape(entries, (-1, 3)).T
    return csr_array((messages, (listeners.astype(np.int64), movers.astype(np.int64))), shape=(len(names), len(names)))


def _declared_theory(
    game: Game, prediction: Prediction, means: Sequence[Array] | None
) -> tuple[ClosedForm | None, Prediction | None]:
    """`closed_form` and `ideal` of `Evidence`: each black box that names a family is taken for that family's model."""
    if any(spec.family is None for spec in game.specs.values()):
        return None, None
    try:
        specs = {p: spec if spec.model is None else replace(spec, model=None) for p, spec in game.specs.items()}
        declared = Game(game.graph, specs, anchored=game.anchored)
        closed_form = ClosedForm.of(declared)
    except (NoClosedFormError, BoundaryError, GameError):
        return None, None
    if means is not None and means[0].shape != closed_form.equilibrium.shape:
        return None, None
    lossless = Schedule(prediction.schedule.clock)
    if prediction.schedule == lossless and prediction.floors is not None:
        return closed_form, prediction
    return closed_form, predict(declared, lossless, closed_form=closed_form)


def _unreached_by_real_data(game: Game) -> tuple[Hashable, ...]:
    """Players that no real data reaches."""
    if game.anchored:
        return ()
    try:
        validate(game.graph)
    except UnanchoredError as error:
        return error.players
    return unreached_players(game)


# --- outcomes ---------------------------------------------------------------------------------------------------------

_FAR_BELOW = 10.0
"""Without a known floor, the factor by which the squared error, and with it the Nash gap, must have fallen."""


def _settled(run: Evidence, significance: float, tolerance: float, *, measured: bool) -> tuple[bool, bool, str]:
    """Whether the squared error agrees with the floor, whether it has no trend any more, and what was tested."""
    if run.lost:
        return False, False, f"no real data reaches {names_of(run.lost)}, so that there is no equilibrium"
    if run.squares is not None:
        series, what = run.squares, "distance to the equilibrium"
    elif run.means is not None:
        end = average(run.means[run.half])
        series = np.array([((mu - end) ** 2).mean() for mu in run.means])
        what = "distance to where the players ended"
    else:
        return False, False, "only samples of the models are known, so that convergence was not tested"
    half = run.half
    line = fit(run.times[half], series[half], slowest=run.slowest)
    root = float(np.sqrt(line.level))
    if not line.enough:
        more = "measure more often (play.measurements)" if measured else "play longer (play.moves)"
        why = (
            f"the last half has too few independent records ({len(series[half])} in all) to see whether the "
            f"{what}, {root:.3g}, still changes: {more}"
        )
        return False, False, why
    limit = critical(significance / 2, line.freedom)
    score = line.slope / line.slope_error if line.slope_error > 0 else 0.0
    trend = f"slope of its square over the last half {score:+.1f} standard errors, limit ±{limit:.1f}"
    floor = run.floor
    if floor == 0.0:
        return False, False, f"steps get smaller for ever, so that the {what}, {root:.3g}, keeps falling"
    if abs(score) > limit:
        return False, False, f"the {what} still changes, play longer (play.moves): {trend}"
    if floor is None or not (run.exact or root <= (1 + tolerance) * floor):
        start = float(np.sqrt(series[0]))
        fell = start**2 >= _FAR_BELOW * line.level
        why = f"It fell {'' if fell else 'only '}from {start:.3g} to {root:.3g}, and no floor is known for this game"
        return fell, True, f"the {what} no longer changes ({trend}). {why}"
    margin = min(limit * line.level_error, floor**2)  # bounded, or a run would pass by being noisy
    allowed = float(np.sqrt(((1 + tolerance) * floor) ** 2 + margin))
    agrees = root <= allowed
    why = (
        f"It is {root:.4g}, {'as' if agrees else 'not the'} predicted {floor:.4g} (up to {allowed:.4g} is allowed: "
        f"{100 * tolerance:.0f} % and {limit:.1f} standard errors)"
    )
    return agrees, True, f"the {what} no longer changes ({trend}). {why}"


_GROWTH = 4.0
"""Growth of the squared error over the last half that counts as diverging: the error doubles."""


def _diverging(run: Evidence, significance: float, tolerance: float) -> str | None:
    """The error at least doubles over the last half, ends above start and floor, and its log has a positive slope.

    Where there is no closed form, the length of the step between records takes the place of the error.
    """
    if not all(np.isfinite(values).all() for figures in (run.means, run.errors) for values in figures or ()):
        return "mean parameters are no longer finite numbers"
    if run.squares is not None:
        size, times, what = np.sqrt(run.squares), run.times, "error"
    elif run.means is not None and len(run.means) > 1:
        size = np.sqrt([((after - before) ** 2).mean() for before, after in pairwise(run.means)])
        times, what = run.times[1:], "change between records"
    else:
        return None
    late = times >= run.times[-1] / 2
    if not (size[late] > 0).all():
        return None
    line = fit(times[late], 2 * np.log(size[late]))
    growth = line.slope * float(times[-1] - times[late][0])
    floor = run.floor or 0.0
    last = float(np.sqrt((size[late][-max(1, int(late.sum()) // 4) :] ** 2).mean()))
    significant = line.enough and line.slope > critical(significance, line.freedom) * line.slope_error
    if not (significant and growth > np.log(_GROWTH) and last > max((1 + tolerance) * floor, float(size[0]))):
        return None
    return (
        f"the {what} grows by a factor {np.exp(growth / 2):.3g} over the last half, from {size[0]:.3g} at first to "
        f"{last:.3g}"
    )


def _stalled(run: Evidence, significance: float) -> str | None:
    """Players silent for the last quarter, and for so long that at their own pace it has probability `significance`.

    At a Poisson pace of r a silence of t has probability e^(−rt). The pace of a player that never did anything is taken
    for one move per unit of time, and as slow as the slowest of the others for what it hears.
    """
    texts = []
    for counts, verb in ((run.moves, "moved"), (run.heard, "heard anyone")):
        if counts is None or run.times[-1] <= 0:
            continue
        total, end = counts[-1], float(run.times[-1])
        since = np.full(len(total), end)  # when each player reached its final count
        for time, count in zip(run.times, counts, strict=True):
            since = np.where(count >= total, np.minimum(since, time), since)
        pace = np.where(since > 0, total / np.maximum(since, 1e-300), 0.0)
        others = pace[pace > 0]
        usual = min(1.0, float(others.min())) if len(others) and verb != "moved" else 1.0
        pace = np.where(pace > 0, pace, usual)
        silent = (end - since > np.log(len(total) / significance) / pace) & (end - since >= end / 4)
        if verb != "moved" and run.sent is not None and run.moves is not None:
            silent &= run.sent @ run.moves[-1] > 0  # only players to which something was sent
        if silent.any():
            names = [p for p, quiet in zip(run.game.players, silent, strict=True) if quiet]
            texts.append(
                f"{names_of(names)} {'has' if len(names) == 1 else 'have'} not {verb} since time "
                f"{since[silent].min():.3g} of {end:.3g}"
            )
    return "; ".join(texts) or None


_LEAST_BLOCKS, _BLOCKS = 6, 16
"""Fewest and most blocks into which a series is cut."""


def _collapsing(run: Evidence, tolerance: float) -> str | None:
    """Real data does not reach some players, and tr V(μ) of these falls by `tolerance` from its highest level."""
    if not run.lost or run.means is None:
        return None
    family = run.game.specs[run.game.players[0]].family
    if family is None or run.means[0].shape[1] != family.size:
        return None
    lost = set(run.lost)
    unreached = [k for k, p in enumerate(run.game.players) if p in lost]
    variance = np.array([family.variance(mu[unreached]).sum(axis=-1).mean() for mu in run.means])
    levels = np.array([block.mean() for block in np.array_split(variance, min(_BLOCKS, len(variance)))])
    if len(levels) < 4 or not levels[-1] < (1 - tolerance) * levels.max() or levels[-1] > np.median(levels):
        return None
    return (
        f"no real data reaches {names_of(run.lost)}, and the variance of their models, tr V(μ), fell from "
        f"{levels.max():.3g} to {levels[-1]:.3g}"
    )


_SHORTEST, _LONGEST = 24, 512
"""Fewest and most records in which an oscillation is looked for."""

_LEAST_PERIODS, _COHERENT, _KEEPS, _SLOWLY = 4.0, 0.5, 0.7, 0.5
"""The limits that `_oscillating` states: of periods, variance predicted, amplitude kept, and share of the slope."""

_FINER = 8
"""Factor by which the periodogram is padded."""


def _oscillating(run: Evidence, significance: float, tolerance: float) -> str | None:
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
    if run.means is None:
        return None
    means = np.array(run.means[run.half][-_LONGEST:])
    times = run.times[run.half][-_LONGEST:]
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
    kept = max(_KEEPS, float(np.exp(_SLOWLY * (run.slowest or 0.0) * apart)))
    if share < _COHERENT or sizes[1] < kept * sizes[0]:
        return None
    spacing = float(times[1] - times[0])
    amplitude = float(sizes[1]) / np.sqrt(flat.shape[1])
    swing = np.sqrt(((waves @ second) ** 2).mean() / flat.shape[1])
    if run.floors is not None and swing <= (1 + tolerance) * np.sqrt((run.floors**2).mean()):
        return None
    explained = float(share * values[-1] / values.sum())
    return (
        f"the models swing to and fro with period {spacing / frequency:.3g} and amplitude {amplitude:.3g}. This does "
        f"not fade, and is {100 * explained:.0f} % of their movement"
    )


# --- signatures -------------------------------------------------------------------------------------------------------


def _signatures(
    run: Evidence, *, movement: str | None, settled: bool, significance: float, tolerance: float
) -> tuple[Signature, ...]:
    """The signatures that a run shows, in the order of `SIGNATURES`.

    Arguments:
        movement: what is known of oscillation or divergence, in words.
        settled: whether the run converged.
        significance: probability with which one test may raise a false alarm.
        tolerance: by how much errors may exceed their floors.
    """
    if movement is not None:
        remedy = "take a smaller step (model.step.size below 1), or a larger alpha.self_weight"
        return (Signature(UNSTABLE, movement, remedy),)
    if run.lost:
        return ()
    poor, blame = _poor_data(run, significance)
    slow = None if settled else _bottleneck(run)
    lagging = None if slow else _lagging(run, blame, significance, tolerance)
    return tuple(s for s in (poor, lagging, slow) if s is not None)


_MOST = 1000
"""Players of games in which senders and laggards are looked for: it takes dense matrices."""

_MOVING = 2.0
"""A sender's bias must be so many times what the models move in a unit of time and of delay: else it is a transient."""

_FAR = 2.0
"""How many times its noise floor a listener must be driven off by a sender: its error is then more than doubled."""


def _poor_data(run: Evidence, significance: float) -> tuple[Signature | None, Array | None]:
    """Finds a sender whose rows are biased; also returns the error that it causes in each player, `[N]`.

    b_i = mean of μ_i − m_i, plus what μ_i moved per move, is 0 but for noise if each player answers best and sends what
    its model says. A sender j with rows off by δ makes b = W_·j δ, a player that does not learn what it is told
    b = e_j δ. The candidate that explains most is tested by the means of blocks of the last half, with a limit that
    allows for all candidates. It counts as poor if a listener is driven further off than twice its floor, (I − W)⁻¹ b,
    and if b is not what delay makes of models that still move.
    """
    means, half, names = run.means, run.half, run.game.players
    if means is None or run.floors is None or len(names) > _MOST or (biases := _biases(run)) is None:
        return None, None
    bias, moving = biases
    w = listening_matrix(run.game.graph)
    speaks = moving & w.any(axis=0)
    candidates = np.concatenate([w.T[speaks], np.eye(len(w))[speaks]])
    senders = np.tile(np.flatnonzero(speaks), 2)
    blocks, n, d = bias.shape
    error = np.sqrt((bias.var(axis=0, ddof=1) / blocks).mean(axis=1))  # `[N]`, of a mean over blocks, in each statistic
    weights = candidates * moving / np.maximum(error, 1e-12) ** 2
    scale = (weights * candidates).sum(axis=1)
    usable = scale > 0
    if not usable.any():
        return None, None
    weights, candidates, senders = weights[usable] / scale[usable, None], candidates[usable], senders[usable]
    estimates = np.einsum("ci,bid->cbd", weights, bias)  # δ of each candidate and block
    delta = estimates.mean(axis=1)
    spread = np.sqrt(estimates.var(axis=1, ddof=1).mean(axis=-1) / blocks)  # pooled over statistics
    gain = (delta**2).sum(axis=-1) * scale[usable]
    black_box = np.array([run.game.specs[names[s]].model is not None for s in senders])
    best = int(np.argmax(gain * np.where(black_box, 1.01, 1.0)))  # a tie goes to a black box
    score = float(np.abs(delta[best]).max() / max(spread[best], 1e-300))
    limit = critical(significance / (2 * len(senders) * d), blocks - 1)
    sender, off = int(senders[best]), float(np.sqrt((delta[best] ** 2).mean()))
    pushed = np.linalg.solve(np.eye(n) - w, candidates[best][:, None] * delta[best])
    blame = np.sqrt((pushed**2).mean(axis=1))
    span = float(run.times[-1] - run.times[half][0])
    velocity = np.sqrt((((means[-1] - means[half][0]) / max(span, 1e-300)) ** 2).mean(axis=1)).max()
    lost, late = run.loss_and_delay or (0.0, 0.0)
    transient = off <= _MOVING * float(velocity) * (1 + late + lost / max(1 - lost, 0.05))
    listeners = np.flatnonzero(w[:, sender] > 0)
    ratio = blame / np.maximum(run.floors, 1e-300)
    worst = int(listeners[np.argmax(ratio[listeners])])
    if score <= limit or transient or ratio[worst] <= _FAR:
        return None, None
    name = names[sender]
    signature = Signature(
        POOR_DATA,
        f"player {name} does not generate what it was taught. Its statistics are off by {off:.3g} ({score:.0f} "
        f"standard errors). That pushes player {names[worst]} {blame[worst]:.3g} away from the equilibrium, "
        f"{ratio[worst]:.1f} times its noise floor",
        f"look at what player {name} generates. If its model has lost classes or is not trained enough, give it "
        "more steps a move, or less weight",
        (name,),
    )
    return signature, blame


_MESSAGES = 3.0
"""Messages of each neighbour that a block must see, lest blocks share the noise of one that is held for long."""


def _biases(run: Evidence) -> tuple[Array, NDArray[np.bool_]] | None:
    """Mean of μ − m in each block of the last half, plus what μ moved per step, and which players moved in all.

    `[blocks, N, d]` and `[N]`; None where there are too few records, or steps decrease.
    """
    if run.closed_form is None or run.means is None or run.moves is None:
        return None
    means, moves = run.means[run.half], run.moves[run.half]
    median_moves = float(np.median(moves[-1] - moves[0]))
    lost, _ = run.loss_and_delay or (0.0, 0.0)
    blocks = min(_BLOCKS, (len(means) - 1) // 3, int(median_moves * (1 - lost) / _MESSAGES))
    steps = [run.game.specs[p].step for p in run.game.players]
    if blocks < _LEAST_BLOCKS or any(s.horizon is not None for s in steps):
        return None
    if not all(np.isfinite(mu).all() for mu in means):
        return None
    respond = run.closed_form.best_response
    size = np.array([s.size for s in steps])
    ends = np.linspace(0, len(means) - 1, blocks + 1).astype(int)
    block_moves: Array = np.diff([moves[k] for k in ends], axis=0)
    moved = np.diff([means[k] for k in ends], axis=0) / np.maximum(block_moves * size, 1e-300)[..., None]
    rest = np.array([average(mu - respond(mu) for mu in means[a:b]) for a, b in pairwise(ends)])
    moving: NDArray[np.bool_] = block_moves > 0
    return rest + np.where(moving[..., None], moved, 0.0), np.logical_and.reduce(moving)


_AHEAD = 2.0
"""How many times the median error, noise left out, a lagging player's must be; its listeners lag a little too."""


def _lagging(run: Evidence, blame: Array | None, significance: float, tolerance: float) -> Signature | None:
    """Few players whose error is far above their floor, and far above the others', and what sets them apart.

    At its floor a squared error is that many times a χ² of as many degrees as it is a mean of independent values. Over
    the last quarter these are as many as correlation leaves, in each statistic (but one, since shares sum to 1).
    """
    from scipy.special import chdtri

    if run.moves is None or run.errors is None or run.floors is None:
        return None
    if len(run.floors) > _MOST or not (run.floors > 0).all():
        return None
    half, names = run.half, run.game.players
    late = run.errors[half][-max(1, len(run.errors[half]) // 2) :]
    if len(late) < 4:
        return None
    level = average(errors**2 for errors in late)
    ratio = np.sqrt(level) / run.floors
    spacing = float(run.times[-1] - run.times[-2])
    phi = 0.0 if run.slowest is None else float(np.exp(2 * min(run.slowest, 0.0) * spacing))
    statistics = 1 if run.means is None else max(run.means[0].shape[1] - 1, 1)
    count = max(len(late) * (1 - phi) / (1 + phi), 1.0) * statistics
    allowed = (1 + tolerance) ** 2 * float(chdtri(count, significance / len(names))) / count
    excess = np.sqrt(np.maximum(level - run.floors**2, 0.0))
    behind = (ratio**2 > allowed) & (excess > _AHEAD * np.median(excess))
    if blame is not None:
        behind &= blame**2 < level / 4
    if not behind.any() or 2 * behind.sum() > len(names):
        return None
    worst = int(np.argmax(np.where(behind, ratio, 0.0)))
    explanation = _cause(run, worst)
    if explanation is None:
        return None
    cause, remedy = explanation
    factor = excess[worst] / max(float(np.median(excess)), 1e-300)
    laggards = tuple(names[k] for k in np.flatnonzero(behind))
    return Signature(
        LAGGING,
        f"{names_of(laggards)} {'lags' if len(laggards) == 1 else 'lag'} behind: player {names[worst]} is "
        f"{ratio[worst]:.3g} times as far from the equilibrium as predicted, and {factor:.3g} times as far as most; "
        f"{cause}",
        remedy,
        laggards,
    )


_BEHIND = 2.0
"""How many times slower, or further from real data, than the others a cause must make a player."""


def _cause(run: Evidence, player: int) -> tuple[str, str] | None:
    """What sets a player apart from the others, and what to do; None where it is neither pace, α nor staleness."""
    graph, name = run.game.graph, run.game.players[player]
    if run.moves is not None:
        moves, usual = float(run.moves[-1][player]), float(np.median(run.moves[-1]))
        if moves * _BEHIND < usual:
            return (
                f"it made {moves:.0f} moves, the median is {usual:.0f}",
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
    if run.staleness is not None:
        ages = np.array(run.staleness[run.half])
        age, usual = float(ages[:, player].mean()), float(np.median(ages))
        if age > _BEHIND * max(usual, 1.0):
            return (
                f"the messages it learns from are {age:.3g} moves old, the median is {usual:.3g}",
                f"look at the links into player {name}",
            )
    return None


_SLOWER = 0.5
"""Share of the loss-free speed below which play is called slow: half of what is said does not come across."""


def _bottleneck(run: Evidence) -> Signature | None:
    """Messages lost or late, and play slower than half the speed that it would have without.

    The speed without is that of the same mode on a Poisson clock, 1 − |λ|, which no clock falls short of.
    """
    ideal = run.ideal
    if ideal is None or ideal.rate is None or not ideal.rate < 0 or run.loss_and_delay is None:
        return None
    lost, late = run.loss_and_delay
    clock = float(np.exp(ideal.rate)) - 1 if ideal.schedule.clock == "rounds" else ideal.rate
    rho = max(1 + clock, 0.0)
    delayed = mode_rates(rho, 1.0, Schedule("poisson", delay=late))  # none for delays of hundreds of moves
    explained = (1 - lost) * (delayed[0] / (rho - 1) if delayed else 1 / late)
    if explained > _SLOWER:
        return None
    slope = None
    if run.means is not None and run.closed_form is not None and ideal.mode is not None:
        amplitudes = [ideal.mode.amplitude(mu - run.closed_form.equilibrium) for mu in run.means]
        slope = measured_slope(run.times.tolist(), amplitudes, ideal.mode, ideal.schedule)
    if slope is not None and slope.value < _SLOWER * clock:
        return None
    shown = "too slowly to be measured" if slope is None else f"at {max(-slope.value, 0.0):.3g} per unit of time"
    what = f"{100 * lost:.0f} % of messages never come" if lost > 0 else "no message is lost"
    return Signature(
        BOTTLENECK,
        f"{what}, the others come {late:.3g} moves late. The logarithm of the distance falls {shown}; with good links "
        f"it would at {-clock:.3g} (loss and delay explain a factor {explained:.2f})",
        "use better links, or send more rows less often; more moves between messages do not help",
    )


def _misleading(senders: SenderScores, names: Sequence[Hashable]) -> Signature:
    """The signature of the accused senders, whose messages are not rows of their models."""
    groups = [[names[k] for k in group] for group in senders.accused]
    certain = [group[0] for group in groups if len(group) == 1]
    subjects = [names_of(certain)] if certain else []
    subjects += [f"one of {names_of(group)}" for group in groups if len(group) > 1]
    verb = "seems" if len(groups) == 1 else "seem"
    return Signature(
        MISLEADING,
        f"{' and '.join(subjects)} {verb} to send false data (score {max(senders.scores):.3g}; "
        f"honest players have about 1, and are accused in {100 * FALSE_ALARMS:.0f} of 100 runs)",
        "compare messages with what the model generates, give their sender less weight, or the others a defence",
        tuple(dict.fromkeys(name for group in groups for name in group)),
    )
