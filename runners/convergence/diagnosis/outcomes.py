"""Statistical tests that classify how a run ended.

`diagnose_trace` converts the trace to time series with the module `evidence`, and the tests in this module choose the
outcome. The module `settling` tests for convergence, `confirmation` can object to `converged`, and `signatures` detects
known failure modes.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from itertools import compress, pairwise
from typing import Any

import numpy as np

from ....games import FleetGame, Game, Prediction
from ....games.families.base import Array
from ....games.theory.covariance import floor_limits
from ....games.theory.equilibrium import ClosedForm, root_mean_square
from ..reference.costs import has_hostile
from ..trace import Record, aggregates_of
from .comparison import SenderScores, compare, critical, fit
from .confirmation import distances, noise_level, refusals
from .evidence import Evidence, gather
from .findings import ComparisonData, Finding, SignatureData
from .settling import Settling, judge_settling
from .signatures import find_signatures, misleading_senders
from .stratified_collapse import hidden_collapse

OUTCOMES = ("diverging", "stalled", "collapsing", "oscillating", "converged", "budget reached")
"""The names of the ways in which a run can end, in the order in which the diagnosis tests them."""

SIGNIFICANCE = 1e-3
"""The default false-alarm probability of each statistical test in the diagnosis of a run."""


@dataclass(frozen=True)
class DiagnosisData:
    """The outcome of a run, with findings in place of sentences. `Diagnosis` documents the other fields.

    Arguments:
        reason: the finding that decided the outcome.
        notes: all other findings that are reported, including the comparisons and further objections.
    """

    outcome: str
    reason: Finding
    notes: tuple[Finding, ...] = ()
    signatures: tuple[SignatureData, ...] = ()
    comparisons: tuple[ComparisonData, ...] = ()
    senders: SenderScores | None = None
    stationary: bool = False
    objections: tuple[Finding, ...] = ()
    by_class_shares: bool = False
    changing_weights: bool = False
    final_weights: bool = False
    by_quality: bool = False
    tested: bool = True
    nash_checks: tuple[Finding, ...] = ()

    def overruled(self, outcome: str, reason: Finding, *further: Finding) -> DiagnosisData:
        """Returns a copy with another outcome and reason. Its notes begin with `further` and the former reason."""
        return replace(self, outcome=outcome, reason=reason, notes=(*further, self.reason, *self.notes))

    def with_notes(self, *notes: Finding) -> DiagnosisData:
        """Returns a copy with further notes at the end."""
        return replace(self, notes=self.notes + notes)


def diagnose_trace(
    game: Game | FleetGame,
    trace: Sequence[Record],
    prediction: Prediction,
    *,
    significance: float = SIGNIFICANCE,
    before: float = 0.0,
    known: ClosedForm | None = None,
    **options: Any,
) -> DiagnosisData:
    """Classifies how a run ended from its trace. For the arguments see `evaluation.diagnose`, `gather`, `classify`."""
    comparisons = _compare_with_theory(game, trace, prediction, significance, before)
    return classify(gather(game, trace, prediction, known=known), comparisons, significance=significance, **options)


def classify(
    run: Evidence,
    comparisons: tuple[ComparisonData, ...] = (),
    *,
    significance: float = SIGNIFICANCE,
    tolerance: float = 0.2,
    senders: SenderScores | None = None,
    measured: bool = False,
    confirm: Callable[[Evidence], tuple[Finding, ...]] = distances,
    settling: Settling | None = None,
) -> DiagnosisData:
    """Tests the time series of a run for each outcome and failure mode.

    Arguments:
        comparisons: the comparisons with theory, which the diagnosis reports.
        confirm: a function that returns the objections to a run that seems to have converged.
        settling: whether the run has converged, if the caller has decided that.
        significance, tolerance, senders, measured: see `evaluation.diagnose`.
    """
    settling = settling or judge_settling(run, significance, tolerance, measured=measured)
    settled = settling.converged
    swinging = None if settled or run.long_run else _oscillating(run, significance, tolerance)
    growing = _diverging(run, significance)
    tests = (
        ("diverging", growing),
        ("stalled", _stalled(run, significance)),
        ("collapsing", _collapsing(run, tolerance)),
        ("oscillating", swinging),
        ("converged", settling.reason if settled else None),
        ("budget reached", settling.reason),
    )
    outcome, reason = next((name, finding) for name, finding in tests if finding is not None)
    rate = next((comparison.measured for comparison in comparisons if comparison.figure == "rate"), None)
    signatures = find_signatures(
        run, movement=growing or swinging, settled=settled, rate=rate, significance=significance, tolerance=tolerance
    )
    if senders is not None and senders.accused:
        signatures += (misleading_senders(senders, run.game.players),)
    notes = tuple(comparison.finding for comparison in comparisons)
    diagnosis = DiagnosisData(
        outcome, reason, notes, signatures, comparisons, senders, settling.stationary, tested=settling.tested
    )
    return with_objections(diagnosis, refusals(run) + (confirm(run) if outcome == "converged" else ()))


def with_objections(diagnosis: DiagnosisData, objections: tuple[Finding, ...]) -> DiagnosisData:
    """Returns a copy of the diagnosis with further objections to convergence.

    Any objection changes the outcome `converged` to `budget reached`.
    """
    if not objections:
        return diagnosis
    diagnosis = replace(diagnosis, objections=objections + diagnosis.objections)
    if diagnosis.outcome in ("converged", "budget reached"):
        return diagnosis.overruled("budget reached", *objections)
    return diagnosis.with_notes(*objections)


def _compare_with_theory(
    game: Game | FleetGame, trace: Sequence[Record], prediction: Prediction, significance: float, before: float
) -> tuple[ComparisonData, ...]:
    """Compares the convergence rate and the noise floor of a run with their predictions; see `evaluation.diagnose`."""
    totals = [(record.time, record.error_rms, record.amplitude) for record in aggregates_of(trace)]
    times, errors, amplitudes = np.array(totals, float).T
    comparisons = compare(times, errors**2, amplitudes, prediction, significance=significance, before=before)
    if isinstance(game, Game) and prediction.replay is None and prediction.long_run is None:
        comparisons = tuple(_within_limits(c, game, prediction) for c in comparisons)
    if not has_hostile(game):
        return comparisons
    return tuple(
        replace(c, finding=Finding("predicted for honest players", comparison=c.finding))
        if c.verdict == "disagrees"
        else c
        for c in comparisons
    )


def _within_limits(comparison: ComparisonData, game: Game, prediction: Prediction) -> ComparisonData:
    """Changes the verdict on a noise floor from `disagrees` to `not compared` if delays can explain the difference.

    The predicted floor assumes that messages arrive instantly. Delays change the floor, and their exact effect is
    unknown unless the run recorded which messages each move used.

    This applies only to asynchronous runs. Any other comparison is returned unchanged.
    """
    if comparison.figure != "floor" or comparison.verdict != "disagrees" or prediction.schedule.clock == "rounds":
        return comparison
    limits = floor_limits(game)
    if limits is None or not limits[0] <= comparison.measured <= limits[1]:
        return comparison
    finding = Finding(
        "floor within delay limits", measured=comparison.measured, predicted=comparison.predicted, limits=limits
    )
    return replace(comparison, verdict="not compared", finding=finding)


_GROWTH = 4.0
"""The factor by which the squared error must grow over the last half of a run to count as divergence.

A factor of 4 means that the error itself doubles.
"""


def _diverging(run: Evidence, significance: float) -> Finding | None:
    """Returns the reason why the run counts as diverging, or None.

    A run diverges if three conditions hold. Its error at least doubles over the last half of the run. The final error
    exceeds the initial error and what noise explains. The logarithm of the error has a significantly positive slope.
    If the game has no closed form, the change of the parameters between records is used in place of the error.
    Parameters that are not finite also count as divergence.
    """
    if not all(np.isfinite(values).all() for figures in (run.means, run.errors) for values in figures or ()):
        return Finding("not finite")
    if run.squares is not None:
        size, times, what = np.sqrt(run.squares), run.times, "error"
    elif run.means is not None and len(run.means) > 1:
        size = np.array([root_mean_square(after - before) for before, after in pairwise(run.means)])
        times, what = run.times[1:], "change between records"
    else:
        return None
    late = times >= run.times[-1] / 2
    if not (size[late] > 0).all():
        return None
    line = fit(times[late], 2 * np.log(size[late]))
    growth = line.slope * float(times[-1] - times[late][0])
    last = root_mean_square(size[late][-max(1, int(late.sum()) // 4) :])
    significant = line.enough and line.slope > critical(significance, line.freedom) * line.slope_error
    if not (significant and growth > np.log(_GROWTH) and last > size[0]):
        return None
    # All players may follow one slow fluctuation, as the leaves of a star follow its hub. The final error is then the
    # size of a single normal value, however many players and records are averaged.
    if last <= critical(significance / 2, np.inf) * noise_level(run):
        return None
    return Finding("growth", metric=what, factor=np.exp(growth / 2), first=size[0], last=last)


def _stalled(run: Evidence, significance: float) -> Finding | None:
    """Returns a finding on the players that stopped moving or receiving messages, or None if there are none.

    A player has stalled if it was inactive for the last quarter of the run, and the pause is too long to be chance. It
    must have a probability below `significance` for a Poisson process, by one of two tests:

    - At any rate, all n events fall into the first fraction f of the run with probability fⁿ.
    - At the rate r, a pause of length t has probability e^(−rt). This test finds players with few events. It takes the
      player's earlier rate, but at most 1, because a few early events overestimate the rate. A player that never moved
      has the rate 1, and one that never received anything has the rate of the slowest other player.
    """
    pauses = []
    for counts, kind in ((run.moves, "no moves"), (run.heard, "no messages")):
        if counts is None or run.times[-1] <= 0:
            continue
        total, end = counts[-1], float(run.times[-1])
        if kind == "no moves" and total.min() >= end:  # In real time, some players finish their moves before others.
            continue
        since = np.full(len(total), end)  # the time at which each player reached its final count
        for time, count in zip(run.times, counts, strict=True):
            since = np.where(count >= total, np.minimum(since, time), since)
        pace = np.where(since > 0, total / np.maximum(since, 1e-300), 0.0)
        others = pace[pace > 0]
        usual = min(1.0, float(others.min())) if len(others) and kind == "no messages" else 1.0
        pace = np.where(pace > 0, np.minimum(pace, 1.0), usual)
        all_early = np.where(since > 0, since / end, 1.0) ** total
        chance = np.minimum(all_early, np.exp(-pace * (end - since)))
        silent = (chance < significance / len(total)) & (end - since >= end / 4)
        if kind == "no messages" and run.sent is not None and run.moves is not None:
            silent &= run.sent @ run.moves[-1] > 0  # only players to which something was sent
        if silent.any():
            names = list(compress(run.game.players, silent))
            pauses.append(Finding(kind, players=names, since=since[silent].min(), end=end))
    return Finding("stalled", pauses=pauses) if pauses else None


_BLOCKS = 16
"""The maximum number of time blocks over which the models' variance is averaged in the test for collapse."""


def _collapsing(run: Evidence, tolerance: float) -> Finding | None:
    """Returns the reason why the run counts as collapsing, or None.

    A run collapses if real data does not reach some players, and the variance of their models falls from its peak by
    more than the fraction `tolerance`. The variance of a model is the sum of the variances of its sufficient
    statistics. Otherwise, `hidden_collapse` decides.
    """
    if not run.lost or run.means is None:
        return None
    family = run.game.specs[run.game.players[0]].family
    if family is None or run.means[0].shape[1] != family.size:
        return None
    lost = set(run.lost)
    unreached = [player in lost for player in run.game.players]
    variance = np.array([family.variance(mu[unreached]).sum(axis=-1).mean() for mu in run.means])
    levels = np.array([block.mean() for block in np.array_split(variance, min(_BLOCKS, len(variance)))])
    if len(levels) < 4 or not levels[-1] < (1 - tolerance) * levels.max() or levels[-1] > np.median(levels):
        ends = np.stack([run.means[0][unreached], run.means[-1][unreached]])
        return hidden_collapse(run, family, ends, tolerance)
    return Finding("variance fell", players=run.lost, first=levels.max(), last=levels[-1])


_SHORTEST, _LONGEST = 24, 512
"""The minimum and maximum numbers of records that are searched for an oscillation."""

_LEAST_PERIODS, _COHERENT, _KEEPS, _SLOWLY = 4.0, 0.5, 0.7, 0.5
"""The four thresholds of the oscillation test in `_oscillating`.

`_LEAST_PERIODS` is the minimum number of periods. `_COHERENT` is the minimum share of variance that the fitted wave
must explain. `_KEEPS` is the fraction of its amplitude that the wave must retain. `_SLOWLY` is the largest allowed
decay rate of the wave, as a fraction of the predicted convergence rate.
"""

_FINER = 8
"""The factor by which the series is zero-padded for the periodogram."""


def _oscillating(run: Evidence, significance: float, tolerance: float) -> Finding | None:
    """Tests whether the models oscillate, and returns a finding on the oscillation, or None if there is none.

    The test uses the last half of the run. It computes the periodogram of μ's first principal component. This
    periodogram must have a peak that is significant by Fisher's test and spans at least four periods. Two conditions
    distinguish an oscillation from noise that alternates because W has a negative eigenvalue. First, a sinusoid fitted
    to the first half of the tested records must predict more than half of the variance in the second half. Second, the
    amplitude of the sinusoid must neither fall by more than 30 % nor decay at half the predicted rate. The second
    condition excludes a slow mode with a negative eigenvalue. Such a mode oscillates for a long time before it dies
    out. If the noise floor is known, the oscillation must exceed it. A period of 2 is detected only if every move is
    recorded.

    Arguments:
        significance: the probability that white noise passes Fisher's test.
        tolerance: the fraction by which the oscillation must exceed the floor.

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
    if len(power) * (1 - power.max() / power.sum()) ** (len(power) - 1) > significance:  # Fisher's test
        return None
    fine = np.abs(np.fft.rfft(main, _FINER * len(main))) ** 2  # padding resolves frequencies between the bins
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
    if run.floors is not None and swing <= (1 + tolerance) * root_mean_square(run.floors):
        return None
    explained = float(share * values[-1] / values.sum())
    return Finding("oscillation", period=spacing / frequency, amplitude=amplitude, share=explained)
