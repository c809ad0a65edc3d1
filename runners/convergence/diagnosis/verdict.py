"""The diagnosis of a whole run: the test that its reference calls for, and the checks that apply to every run."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property, partial
from typing import cast

import numpy as np
from numpy.typing import NDArray

from ....games import FleetGame, Game, Prediction, predict
from ....games.families.base import Array
from ....games.game import specs_of
from ....games.phases import Phases
from ....games.theory.equilibrium import ClosedForm, row_rms
from ....games.theory.noise_bounds import variance_bound
from ....games.training_weights import learned_weights
from ....topology import GraphSequence
from ....topology.graph import used_edges
from ...engines.observation import LazySequence, PlayerArrays
from ..class_shares import ClassShares
from ..measurement import Evaluator
from ..mmd.convergence import Approach
from ..monitor import Monitor, average
from ..reference.base import Kind, Reference
from ..reference.long_run import LONG_RUN_NOTES
from ..trace import Record
from .comparison import SenderScores, score_senders
from .confirmation import APPROXIMATE, beyond_noise, mean_distances
from .evidence import Evidence, gather, player_titles, unreached_by_real_data
from .findings import Finding
from .outcomes import (
    SIGNIFICANCE,
    DiagnosisData,
    classify,
    diagnose_trace,
    with_objections,
)
from .signatures import BOTTLENECK, POOR_DATA
from .unused_edges import unused_edges


def diagnose_run(
    monitor: Monitor, prediction: Prediction, rows: int, approach: Approach | None = None
) -> DiagnosisData:
    """Classifies how a run ended. If the graph changed, the diagnosis applies to the last phase.

    The kind of the run's reference selects a test from `_TESTS`, and further checks may then amend its result.

    Arguments:
        monitor: the monitor of the finished run.
        prediction: the result of `replayed(monitor)`.
        rows: the number of rows that each player generated for a measurement.
        approach: the run's distances if they are an MMD. Their test then applies to every kind of reference.
    """
    reference = monitor.reference
    if isinstance(reference.game, FleetGame):
        return diagnose_trace(reference.game, monitor.trace, prediction)
    if reference.kind == "quality":
        return DiagnosisData(
            "budget reached", Finding("baseline", description=reference.reason), by_quality=True, tested=False
        )
    run = _Run(reference.game, reference, monitor, prediction, rows, approach)
    diagnosis = _TESTS[reference.kind](run) if approach is None else _of_embeddings(run, approach)
    for check in (_slow_players, _variety, _silent_edges):
        diagnosis = check(run, diagnosis)
    if prediction.long_run is not None:
        diagnosis = diagnosis.with_notes(LONG_RUN_NOTES[prediction.long_run])
    return diagnosis if monitor.origin is None else diagnosis.with_notes(Finding("fork", time=monitor.began))


@dataclass(frozen=True, eq=False)
class _Run:
    """A finished run; see `diagnose_run`."""

    game: Game
    reference: Reference
    monitor: Monitor
    prediction: Prediction
    rows: int
    approach: Approach | None

    @cached_property
    def final(self) -> Game:
        """The game of the last players on the last graph. For graphs that keep changing, it is the game itself."""
        graphs, phases = self.reference.graphs, self.reference.phases
        if phases is not None:
            return phases.games[-1]
        if graphs is None or self.reference.recurring:
            return self.game
        return Game(graphs.graphs[self.monitor.period], self.game.specs, anchored=self.game.anchored)

    @property
    def final_records(self) -> Sequence[Record]:
        """The records since a player last joined or left."""
        phases = self.reference.phases
        return self.monitor.trace if phases is None else final_phase(self.monitor.trace, phases)[0]

    @cached_property
    def since(self) -> float:
        """The time at which the last phase began.

        On changing graphs, this is the time since which the equilibrium has stayed within half a noise floor of its
        final value.
        """
        reference, period = self.reference, self.monitor.period
        if reference.kind != "graphs":
            return reference.last_join_or_leave
        last = reference.closed_forms[period]
        if isinstance(last, ClosedForm):
            schedule = self.prediction.schedule.lossless
            floor = predict(self.final, schedule, closed_form=last).noise_floor_rms or 0.0
            while period and isinstance(earlier := reference.closed_forms[period - 1], ClosedForm):
                if row_rms(last.errors(earlier.equilibrium)) > floor / 2:
                    break
                period -= 1
        return reference.starts[period]

    def record_at(self, time: float) -> Record:
        """Returns the first record from `time` on, or the last record if there is none."""
        times = self.monitor.times
        return self.monitor.trace[min(int(np.searchsorted(times, time)), len(times) - 1)]


# --- one test for each kind of reference ------------------------------------------------------------------------------


def _of_equilibrium(run: _Run) -> DiagnosisData:
    """Diagnoses a run against one point, which is the equilibrium or the long-run mean."""
    closed_form = run.reference.closed_forms[0]
    known = closed_form if isinstance(closed_form, ClosedForm) else None
    senders = None if known is None else _sender_scores(run, known)
    diagnosis = diagnose_trace(run.game, run.monitor.trace, run.prediction, known=known, senders=senders)
    if not run.reference.final_weights:
        return diagnosis
    # A sender's bias is inferred from the weights that its receivers gave it, and learned weights vary between moves.
    return replace(_without(diagnosis, POOR_DATA), final_weights=True)


def _without(diagnosis: DiagnosisData, failure_mode: str) -> DiagnosisData:
    """Removes a failure mode whose test does not apply to the run."""
    return replace(diagnosis, signatures=tuple(one for one in diagnosis.signatures if one.name != failure_mode))


def _sender_scores(run: _Run, closed_form: ClosedForm) -> SenderScores | None:
    """Scores the bias of each sender's messages, or returns None if the run has no replay or its graph changes."""
    mean = run.monitor.late_means.mean
    if run.prediction.replay is None or mean is None or run.reference.changing:
        return None
    if any(spec.gossip.every is None for spec in run.game.specs.values()):
        return None  # A player that publishes only once has no lasting effect on the others.
    return score_senders(run.prediction.replay, mean, closed_form, run.game)


def _without_reference(run: _Run) -> DiagnosisData:
    """Diagnoses a run that theory does not predict, by testing whether the models have stopped changing."""
    evidence = gather(run.final, run.final_records, run.prediction, compared=False)
    if not run.reference.changing_weights:
        objection = Finding("no floor predicted", cause=run.reference.reason)
        return with_objections(classify(evidence, confirm=lambda _: ()), (objection,))

    def shifted_by_defences(evidence: Evidence) -> tuple[Finding, ...]:
        """A weighting rule is meant to change the equilibrium, whereas a defence should keep the honest weights."""
        moving = run.reference.graphs is not None and run.reference.phases is None
        if moving or any(spec.rule is not None for spec in run.game.specs.values()):
            return ()
        return mean_distances(evidence, "mean distance to the undefended equilibrium")

    diagnosis = classify(evidence, confirm=shifted_by_defences)
    return replace(diagnosis.with_notes(Finding("weights changed")), changing_weights=True)


def _of_embeddings(run: _Run, approach: Approach) -> DiagnosisData:
    """Diagnoses black-box models by their distance to the equilibrium of fully expressive ones."""
    # Without floors, no model error counts as a lag.
    evidence = gather(run.final, run.final_records, run.reference.prediction)
    if not run.reference.changing and run.prediction.replay is not None:
        lossless = run.prediction.schedule.lossless
        evidence = replace(evidence, ideal=partial(predict, cast("Game", approach.curve.reference.game), lossless))
    _, rate = approach.rates()
    return classify(evidence, () if rate is None else (rate,), settling=approach.verdict, confirm=lambda _: ())


def _of_class_shares(run: _Run) -> DiagnosisData:
    """Diagnoses black-box models that have no embedding by the class shares of their rows, if these were measured."""
    diagnosis = _of_equilibrium(run)
    shares = cast("Evaluator", run.monitor.examiner).class_shares
    records = _class_share_records(run.monitor, cast("Array", shares.predicted))
    if not records or diagnosis.outcome == "stalled":  # measurements are too few to show a stall
        return diagnosis
    diagnosis = replace(
        diagnose_trace(run.game, records, run.reference.prediction, measured=True), by_class_shares=True
    )
    if diagnosis.outcome != "converged":
        return diagnosis
    return with_objections(diagnosis, _class_shares(run.game, records, shares, run.rows))


def _class_share_records(monitor: Monitor, predicted: Array) -> Sequence[Record]:
    """Returns one record for each measurement, whose errors are the errors of the class shares.

    For any model that can represent a mixture, the class shares of player i at equilibrium are Σ_j B_ij h_j, because a
    class share is a mean over the model's rows. Here B is the influence matrix, and h_j holds the class shares of
    player j's private rows.
    """
    place = {record.time: k for k, record in enumerate(monitor.trace.together)}
    numbers, errors = [], []
    for measurement in monitor.measurements:
        shares = [s for s in measurement.shares if s is not None]
        if measurement.time - monitor.began in place and len(shares) == len(predicted):
            numbers.append(place[measurement.time - monitor.began])
            errors.append(row_rms(np.stack(shares) - predicted))
    return LazySequence(len(numbers), lambda k: replace(monitor.trace[numbers[k]], errors=errors[k]))


_CLASSIFIED = 1 / 3
"""If an evaluation classifier is used, class shares may have this much error in addition to noise.

The value is a fraction of the distance between the predicted class shares and the shares in a player's private rows.
The value is larger than `APPROXIMATE`, which applies otherwise, because misclassifications add bias.
"""


def _class_shares(game: Game, evidence: Sequence[Record], shares: ClassShares, rows: int) -> tuple[Finding, ...]:
    """Tests whether the class shares deviate from the equilibrium by more than sampling noise explains.

    Returns the objections to convergence. The tuple is empty if there are none.
    """
    predicted, private = shares.predicted, shares.private
    if predicted is None or private is None:
        return ()
    late = [record for record in evidence if record.time >= evidence[-1].time / 2]
    errors = np.sqrt(average(record.errors**2 for record in late if record.errors is not None))
    variances = predicted * (1 - predicted)
    own, listening = learned_weights(game)
    noise = variances / [[spec.samples] for spec in specs_of(game)]
    bound = (variance_bound(listening, noise) if own.any() else noise) + variances / max(rows, 1)
    slack = (APPROXIMATE if shares.references is None else _CLASSIFIED) * row_rms(private - predicted)
    return beyond_noise(
        player_titles(game), errors, np.sqrt(bound.mean(axis=1)), slack, what="error of the class shares"
    )


def _of_last_players(run: _Run) -> DiagnosisData:
    """Diagnoses a run from only the records after the last time that a player joined or left."""
    monitor, phases, prediction = run.monitor, run.reference.phases, run.prediction
    assert phases is not None  # the reference is of the kind `phases`
    trace, begun = final_phase(monitor.trace, phases)
    if prediction.replay is None or prediction.floors is None:
        prediction = phases.prediction(len(phases) - 1)
    else:  # restrict the prediction to the same records and players
        here = phases.present[-1]
        late = np.flatnonzero([record.time >= phases.starts[-1] for record in monitor.trace.together])
        prediction = replace(prediction, floors=prediction.floors[here], replay=prediction.replay.part(late, here))
    return diagnose_trace(phases.games[-1], trace, prediction, before=begun)


def _of_last_graph(run: _Run) -> DiagnosisData:
    """Diagnoses a run whose graph changed. Only the records from the time `since` on can show convergence.

    The noise floor of the whole run includes the players' lag behind a moving equilibrium. This floor is used to
    compare theory with measurement. It is not used to test convergence, because a lagging player has not converged,
    even if its lag is as predicted.
    """
    final, monitor, prediction, since = run.final, run.monitor, run.prediction, run.since
    whole = diagnose_trace(final, monitor.trace, prediction)
    played = cast("GraphSequence", run.reference.graphs).graphs[: monitor.period + 1]
    # Loss and delay are estimated from the number of messages that the last graph would carry.
    if len({len(used_edges(graph)) for graph in set(played)}) > 1:
        whole = _without(whole, BOTTLENECK)
    if whole.outcome not in ("converged", "budget reached") or prediction.noise_floor_rms == 0:
        return whole
    times = monitor.times
    trace, begun = _records_since(monitor.trace, since, np.ones(len(final.players), bool))
    floors, error = None, 0.0
    if trace and prediction.replay is not None:
        late = times >= (begun + times[-1]) / 2
        floors = np.sqrt(prediction.replay.variances[late].mean(axis=0))
        error = prediction.replay.sampling_error(late) / (2 * float(row_rms(floors)) or 1.0)
    static = Prediction(prediction.schedule, prediction.spectral_radius, floors=floors, floor_error=error)
    phase = diagnose_trace(final, trace, static, before=begun) if trace else None
    compared = tuple(comparison.finding for comparison in whole.comparisons)
    # If the phase and the whole run have the same reason, such as "only samples", the phase's length is not the cause.
    if phase is not None and (phase.stationary or not since or whole.reason == phase.reason):
        return replace(phase.with_notes(*compared), signatures=whole.signatures, comparisons=whole.comparisons)
    short = Finding("last phase too short", since=since, end=times[-1])
    return replace(
        whole,
        outcome="budget reached",
        reason=short,
        notes=compared,
        stationary=False,
        objections=(short,),
        tested=False,
    )


_TESTS: Mapping[Kind, Callable[[_Run], DiagnosisData]] = {
    "equilibrium": _of_equilibrium,
    "graphs": _of_last_graph,
    "phases": _of_last_players,
    "long-run mean": _of_equilibrium,
    "class shares": _of_class_shares,
    "none": _without_reference,
}


# --- checks of every run ----------------------------------------------------------------------------------------------


def _slow_players(run: _Run, diagnosis: DiagnosisData) -> DiagnosisData:
    """Withdraws the outcome `stalled` if a player made no move in the last quarter of the last phase.

    The outcome stays if that quarter is so short that an outage could explain the pause.
    """
    if diagnosis.outcome != "stalled":
        return diagnosis
    last = run.monitor.trace[-1]
    first = run.record_at((run.since + 3 * last.time) / 4)
    if first.simulated_time is None or last.simulated_time is None:
        return diagnosis
    before, after = (PlayerArrays.of(record.players, last.present).moves for record in (first, last))
    idle = (before == after) & (True if last.present is None else last.present)
    longest = run.monitor.mean_outage * np.log(len(idle) / SIGNIFICANCE)  # Outages are exponentially distributed.
    if idle.any() and longest <= last.simulated_time - first.simulated_time:
        return diagnosis.overruled("budget reached", Finding("slow players"))
    return diagnosis


_WIDER = 2.0
"""The factor by which the variance of a black-box model's rows must change to count as divergence or collapse."""


_FURTHER = 0.15
"""Rows that spread count as diverging only if their distance to the equilibrium has grown by this share."""


def _variety(run: _Run, diagnosis: DiagnosisData) -> DiagnosisData:
    """Detects the divergence or collapse of black-box models from their rows, unless the set of players changed.

    A variety is the variance of generated rows divided by that of real rows, averaged over the players.
    """
    specs = run.game.specs.values()
    black_boxes = all(spec.family is None for spec in specs)
    if diagnosis.outcome != "budget reached" or not black_boxes or run.reference.phases is not None:
        return diagnosis
    diversities = ([v.diversity for v in one.varieties if v is not None] for one in run.monitor.measurements)
    varieties = [float(np.mean(values)) for values in diversities if values]
    if len(varieties) < 2:
        return diagnosis
    first, last = varieties[0], varieties[-1]
    finding = Finding("variance of rows", first=first, last=last)
    moved_away = run.approach is None or run.approach.closed_share < -_FURTHER
    # An adaptive release keeps the noise of its means, so rows spread further as the releases of more players mix.
    has_noisy_means = any(spec.private is not None and spec.private.adaptive for spec in specs)
    if last > _WIDER * max(first, 1.0) and not has_noisy_means and moved_away:
        return diagnosis.overruled("diverging", finding)
    if last < min(first, 1.0) / _WIDER and unreached_by_real_data(run.game):
        return diagnosis.overruled("collapsing", finding)
    return diagnosis


def _silent_edges(run: _Run, diagnosis: DiagnosisData) -> DiagnosisData:
    """Objects to convergence if an edge carried no message in the second half of the last phase."""
    if run.reference.recurring:  # Edges come and go, so none is expected to carry messages throughout.
        return diagnosis
    sequence, last = run.reference.graphs, run.monitor.trace[-1]
    graphs, absent = ((run.game.graph,), ()) if sequence is None else (sequence.graphs, sequence.absent)
    first = run.record_at((run.since + last.time) / 2)
    unused = unused_edges(run.game, run.monitor.log, first, last, graphs, absent, run.final, significance=SIGNIFICANCE)
    return with_objections(diagnosis, unused)


# --- parts of a trace -------------------------------------------------------------------------------------------------


def final_phase(trace: Sequence[Record], phases: Phases) -> tuple[Sequence[Record], float]:
    """Extracts the records since a player last joined or left, as if they were a separate run.

    That run has only the players that are present at the end. Returns its records, and the time in the original run at
    which they start.
    """
    return _records_since(trace, phases.starts[-1], phases.present[-1])


def _records_since(trace: Sequence[Record], since: float, here: NDArray[np.bool_]) -> tuple[Sequence[Record], float]:
    """Extracts the records from the time `since` on, as if they were a separate run of only some players.

    The mask `here` selects the players. Returns the new records, and the time in the original run at which they start.

    Time, moves and messages are counted from the first of these records.
    """
    late = [k for k, record in enumerate(trace) if record.time >= since]
    if not late:
        return [], 0.0
    first = trace[late[0]]
    return LazySequence(len(late), lambda k: trace[late[k]]._since(first, here)), first.time
