"""Detection of known failure modes of a run (signatures)."""

from collections.abc import Hashable, Sequence
from itertools import chain, compress, pairwise

import numpy as np
from numpy.typing import NDArray

from ....games.families.base import Array
from ....games.game import specs_of
from ....games.theory.equilibrium import root_mean_square, row_rms
from ....games.theory.schedule import Schedule, mode_rates, prompt_slopes, update_eigenvalue
from ....topology import listening_matrix, self_weights
from ..monitor import average
from .comparison import FALSE_ALARMS, SenderScores, critical, measured_slope
from .evidence import Evidence, player_titles
from .findings import Finding, SignatureData

UNSTABLE = "oscillation or divergence"
POOR_DATA = "poor synthetic data"
LAGGING = "lagging player"
BOTTLENECK = "communication bottleneck"
MISLEADING = "misleading sender"

SIGNATURES = (UNSTABLE, POOR_DATA, LAGGING, BOTTLENECK, MISLEADING)
"""The names of the failure modes that a diagnosis can report."""


_LEAST_BLOCKS, _BLOCKS = 6, 16
"""The minimum and maximum numbers of blocks into which a time series is divided."""


def find_signatures(
    run: Evidence, *, movement: Finding | None, settled: bool, rate: float | None, significance: float, tolerance: float
) -> tuple[SignatureData, ...]:
    """Returns the failure modes that a run shows, in the order of `SIGNATURES`.

    Arguments:
        movement: the detected oscillation or divergence, or None if there is neither.
        settled: whether the run converged.
        rate: the measured convergence rate that the summary reports, or None.
        significance: the false-alarm probability of each test.
        tolerance: the fraction by which errors may exceed their noise floors.
    """
    if movement is not None:
        return (SignatureData(UNSTABLE, Finding("unstable", movement=movement)),)
    if run.lost:
        return ()
    poor, blame = _poor_data(run, significance)
    slow = None if settled else _bottleneck(run, rate)
    lagging = None if slow else _lagging(run, blame, significance, tolerance)
    return tuple(s for s in (poor, lagging, slow) if s is not None)


_MOST = 1000
"""The largest number of players for the tests of biased senders and lagging players, which use dense matrices."""

_MOVING = 2.0
"""The factor by which a sender's bias must exceed the models' drift to count as persistent.

The drift is the change of the models during one move plus the delay of a message.
"""

_FAR = 2.0
"""A biased sender is reported if it shifts a receiver by more than this multiple of the receiver's noise floor."""


def _poor_data(run: Evidence, significance: float) -> tuple[SignatureData | None, Array | None]:
    """Detects a player that sends biased rows.

    Returns this failure mode, and the error that the bias causes in each player, `[N]`.

    Let μ_i be the mean parameters of player i, m_i its best response, and W the matrix of the weights that players give
    to their neighbours. Let b_i be the time average of μ_i − m_i, plus the change of μ_i per move. Apart from noise, b
    is 0 if every player plays its best response and sends samples of its model. There are two candidate explanations
    for each player j. If j sends rows with the bias δ, then b = W_·j δ. If j does not fit its training data, then b =
    e_j δ. Here W_·j is column j of W, and e_j is the j-th unit vector.

    The best candidate is the one that explains most of b. The test of that candidate uses block means from the run's
    last half, and corrects for the number of candidates. The candidate is reported if it shifts some receiver by more
    than twice the receiver's noise floor, where the shift is (I − W)⁻¹ b. The candidate is not reported if b can be
    explained by delayed messages from models that are still changing.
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
    error = np.sqrt((bias.var(axis=0, ddof=1) / blocks).mean(axis=1))  # `[N]`, standard error over blocks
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
    black_box = [run.game.specs[names[s]].model is not None for s in senders]
    best = int(np.argmax(gain * np.where(black_box, 1.01, 1.0)))  # a tie goes to a black box
    score = float(np.abs(delta[best]).max() / max(spread[best], 1e-300))
    limit = critical(significance / (2 * len(senders) * d), blocks - 1)
    sender, off = int(senders[best]), root_mean_square(delta[best])
    pushed = np.linalg.solve(np.eye(n) - w, candidates[best][:, None] * delta[best])
    blame = row_rms(pushed)
    span = float(run.times[-1] - run.times[half][0])
    velocity = row_rms(means[-1] - means[half][0]).max() / max(span, 1e-300)
    lost, late = run.loss_and_delay
    transient = off <= _MOVING * float(velocity) * (1 + late + lost / max(1 - lost, 0.05))
    listeners = np.flatnonzero(w[:, sender] > 0)
    ratio = blame / np.maximum(run.floors, 1e-300)
    worst = int(listeners[np.argmax(ratio[listeners])])
    if score <= limit or transient or ratio[worst] <= _FAR:
        return None, None
    titles = player_titles(run.game)
    finding = Finding(
        "biased rows",
        sender=titles[sender],
        bias=off,
        score=score,
        receiver=titles[worst],
        shift=blame[worst],
        ratio=ratio[worst],
    )
    return SignatureData(POOR_DATA, finding, (names[sender],)), blame


_MESSAGES = 3.0
"""In the test for biased senders, each time block must span at least this many messages per neighbour.

Shorter blocks would be correlated, because they would share the noise of the same message.
"""


def _biases(run: Evidence) -> tuple[Array, NDArray[np.bool_]] | None:
    """Estimates each player's bias b (defined in `_poor_data`) in consecutive time blocks of the run's last half.

    Returns the biases, `[blocks, N, d]`, and a mask of the players that moved in every block, `[N]`. The result is None
    if there are too few records, or if the step size decreases.
    """
    if run.closed_form is None or run.means is None or run.moves is None:
        return None
    means, moves = run.means[run.half], run.moves[run.half]
    median_moves = float(np.median(moves[-1] - moves[0]))
    lost, _ = run.loss_and_delay
    blocks = min(_BLOCKS, (len(means) - 1) // 3, int(median_moves * (1 - lost) / _MESSAGES))
    steps = [spec.step for spec in specs_of(run.game)]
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
"""The factor by which a player's excess error must exceed the median over all players to count as lagging.

The excess error is the part of the error above the noise floor. A margin is needed because the receivers of a lagging
player lag too.
"""


def _lagging(run: Evidence, blame: Array | None, significance: float, tolerance: float) -> SignatureData | None:
    """Detects a minority of players whose error is far above both their noise floor and the error of the others.

    If a player is at its noise floor, its mean squared error divided by the squared floor is distributed as χ²_k / k.
    Here k is the number of independent values in the mean. It is computed as n·(d − 1), where n is the effective number
    of records in the run's last quarter, and d is the number of a model's mean parameters. One is subtracted because
    shares sum to 1. If the floors are estimated from the histories of a replay, the ratio has an F distribution
    instead. Players are reported only if `_cause` finds an explanation.
    """
    from scipy.special import chdtri, fdtri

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
    records = max(len(late) * (1 - phi) / (1 + phi), 1.0)
    count, rare = records * statistics, significance / len(names)
    chance = chdtri(count, rare) / count if np.isinf(run.drawn) else fdtri(count, records * run.drawn, 1 - rare)
    allowed = (1 + tolerance) ** 2 * float(chance)
    excess = np.sqrt(np.maximum(level - run.floors**2, 0.0))
    behind = (ratio**2 > allowed) & (excess > _AHEAD * np.median(excess))
    if blame is not None:
        behind &= blame**2 < level / 4
    if not behind.any() or 2 * behind.sum() > len(names):
        return None
    worst = int(np.argmax(np.where(behind, ratio, 0.0)))
    factor = excess[worst] / max(float(np.median(excess)), 1e-300)
    titles = player_titles(run.game)
    lag = Finding("lag", players=list(compress(titles, behind)), worst=titles[worst], ratio=ratio[worst], factor=factor)
    cause = _cause(run, worst, lag)
    return None if cause is None else SignatureData(LAGGING, cause, tuple(compress(names, behind)))


_BEHIND = 2.0
"""The factor by which a lagging player must differ from the median player for the difference to explain the lag.

It applies to the number of moves, the staleness of messages, and the distance from real data.
"""


def _cause(run: Evidence, player: int, lag: Finding) -> Finding | None:
    """Returns the finding of the `lag` together with the reason why a player lags behind the others.

    The result is None if neither its move rate, nor its weights, nor the staleness of its messages explain the lag.
    """
    graph, name = run.game.graph, player_titles(run.game)[player]
    if run.moves is not None:
        moves, usual = float(run.moves[-1][player]), float(np.median(run.moves[-1]))
        if moves * _BEHIND < usual:
            return Finding("lag from few moves", lag=lag, player=name, moves=moves, median=usual)
    own = self_weights(graph)
    # Each hop ends at real data with probability α_ii, so that the mean number of hops solves h = 1 + W h.
    hops = np.linalg.solve(np.eye(len(own)) - listening_matrix(graph), np.ones(len(own)))
    if hops[player] > _BEHIND * np.median(hops):
        return Finding(
            "lag far from real data",
            lag=lag,
            player=name,
            hops=hops[player],
            median_hops=np.median(hops),
            weight=own[player],
            median_weight=np.median(own),
        )
    if run.staleness is not None:
        ages = np.array(run.staleness[run.half])
        age, usual = float(ages[:, player].mean()), float(np.median(ages))
        if age > _BEHIND * max(usual, 1.0):
            return Finding("lag from stale messages", lag=lag, player=name, age=age, median=usual)
    return None


_SLOWER = 0.5
"""Communication counts as a bottleneck only if the convergence rate is below this threshold.

The threshold is a fraction of the convergence rate without message loss and delay.
"""

_OTHER_LOSS = 0.15
"""The excess of the estimated share of missing messages over the counted one from which both are reported."""


def _bottleneck(run: Evidence, rate: float | None) -> SignatureData | None:
    """Detects that lost or delayed messages reduce the convergence rate to less than half.

    The reference is the rate at which the same mode (component of the error) would decay without loss and delay, if
    players moved at random Poisson times. This rate is 1 − |λ|, where λ is the eigenvalue of the mode, or 1 − √|λ| if
    the moves of the run overlap. It is a lower bound for the rate on any clock.
    """
    lost, late = run.loss_and_delay
    if (1 - lost) / (1 + late) > _SLOWER:  # This bounds `explained` from below for every mode, and needs no prediction.
        return None
    ideal = run.ideal()
    if ideal is None or ideal.rate is None or not ideal.rate < 0:
        return None
    lossless = ideal.rate if ideal.mode is None else ideal.mode.rate  # A replay may have put its losses into `rate`.
    rho = max(update_eigenvalue(lossless, 1.0, ideal.schedule), 0.0)
    clocks = Schedule("poisson", read_at="start" if ideal.schedule.overlapping else "end")
    clock = float(prompt_slopes(rho, 1.0, clocks))
    explained = 0.0
    if lost < 1:
        delayed = Schedule("poisson", delay=late, delivery=1 - lost, read_at=clocks.read_at)
        explained = mode_rates(rho, 1.0, delayed)[0] / clock
    if explained > _SLOWER:
        return None
    if rate is None and run.means is not None and run.closed_form is not None and ideal.mode is not None:
        amplitudes = np.array([ideal.mode.amplitude(mu - run.closed_form.equilibrium) for mu in run.means])
        slope = measured_slope(run.times, amplitudes, ideal.mode, ideal.schedule)
        rate = None if slope is None else slope.value
    if rate is not None and rate < _SLOWER * clock:
        return None
    measured = None if rate is None else Finding("measured shrinkage", rate=min(rate, 0.0))
    delay = Finding("delay", moves=late) if late else Finding("no delay")
    loss = Finding("loss", share=run.undelivered_share) if run.undelivered_share else Finding("no loss")
    if lost > run.undelivered_share + _OTHER_LOSS:  # Links failed late, or their queues grow.
        loss = Finding("more loss of late", loss=loss, share=lost)
    finding = Finding("bottleneck", loss=loss, delay=delay, speed=explained, ideal_rate=clock, measured=measured)
    return SignatureData(BOTTLENECK, finding)


def misleading_senders(senders: SenderScores, names: Sequence[Hashable]) -> SignatureData:
    """Returns the failure mode of senders whose messages do not appear to be samples of their models."""
    groups = [[names[k] for k in group] for group in senders.accused]
    certain = [group[0] for group in groups if len(group) == 1]
    suspects = [Finding("certain senders", players=certain)] if certain else []
    suspects += [Finding("one of the senders", players=group) for group in groups if len(group) > 1]
    finding = Finding(
        "false data", suspects=suspects, groups=groups, score=max(senders.scores), false_alarms=100 * FALSE_ALARMS
    )
    return SignatureData(MISLEADING, finding, tuple(dict.fromkeys(chain(*groups))))
