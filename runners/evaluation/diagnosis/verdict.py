"""The diagnosis of a whole run, including runs with changing graphs, players or weights."""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from ....games import FleetGame, Game, Prediction, predict
from ....games.game import learned_weights
from ....games.phases import Phases
from ....games.theory.equilibrium import ClosedForm, row_rms
from ....games.theory.noise_bounds import variance_bound
from ....games.theory.schedule import Schedule
from ...engines.observation import LazySequence, PlayerArrays
from ..monitor import Monitor, average
from ..quality.examiner import Examiner
from ..reference.long_run import LONG_RUN_NOTES
from ..trace import Record
from .confirmation import APPROXIMATE, beyond_noise
from .outcomes import SIGNIFICANCE, Diagnosis, diagnose, judge_variety, with_objections
from .unused_edges import unused_edges


def diagnose_run(
    game: Game | FleetGame, monitor: Monitor, prediction: Prediction, examiner: Examiner | None, rows: int
) -> Diagnosis:
    """Classifies how a run ended. If the graph changed, the diagnosis applies to the last phase.

    Arguments:
        monitor: the monitor of the finished run.
        prediction: the result of `monitor.replayed()`.
        examiner: the `Examiner` that provides the class shares on which black-box models are tested.
        rows: the number of rows that each player generated for a measurement.
    """
    if isinstance(game, FleetGame):
        return diagnose(game, monitor.trace, prediction)
    phases = monitor.phases
    if monitor.changing_weights:
        final, since = (game, 0.0) if phases is None else (phases.games[-1], phases.starts[-1])
        diagnosis = _of_changing_weights(final, monitor, prediction)
    elif prediction.long_run is not None:
        final, since = game, 0.0
        diagnosis = diagnose(game, monitor.trace, prediction)
    elif phases is not None:
        final, since = phases.games[-1], phases.starts[-1]
        diagnosis = _of_last_players(monitor, phases, prediction)
    elif monitor.graphs is not None:
        final = Game(monitor.graphs.graphs[len(monitor.periods) - 1], game.specs, anchored=game.anchored)
        since = _stable_since(monitor, final)
        diagnosis = _of_last_graph(final, monitor, prediction, since)
    else:
        final, since = game, 0.0
        diagnosis = _of_one_graph(game, monitor, prediction, examiner, rows)
    if diagnosis.outcome == "stalled" and _are_slow(monitor, since):
        diagnosis = replace(diagnosis, outcome="budget reached", reasons=(_SLOW, *diagnosis.reasons))
    if phases is None:
        diversities = ([v.diversity for v in one.varieties if v is not None] for one in monitor.measurements)
        diagnosis = judge_variety(diagnosis, game, [float(np.mean(values)) for values in diversities if values])
    if prediction.long_run is not None:  # Edges come and go, so none is expected to carry messages throughout.
        return replace(diagnosis, reasons=(*diagnosis.reasons, LONG_RUN_NOTES[prediction.long_run]))
    times = np.array([record.time for record in monitor.trace.together])
    middle = min(int(np.searchsorted(times, (since + times[-1]) / 2)), len(times) - 1)
    graphs, absent = ((game.graph,), ()) if monitor.graphs is None else (monitor.graphs.graphs, monitor.graphs.absent)
    first, last = monitor.trace[middle], monitor.trace[-1]
    unused = unused_edges(game, monitor.log, first, last, graphs, absent, final, significance=SIGNIFICANCE)
    return with_objections(diagnosis, unused)


_SLOW = "the run is too short for players that are slow or wait for slow ones: play longer (play.moves)"


def _are_slow(monitor: Monitor, since: float) -> bool:
    """Returns whether a player made no move in the last quarter of the period that begins at `since`.

    The result is False if that quarter is so short that an outage could explain the pause.
    """
    times = np.array([record.time for record in monitor.trace.together])
    quarter = min(int(np.searchsorted(times, (since + 3 * times[-1]) / 4)), len(times) - 1)
    first, last = monitor.trace[quarter], monitor.trace[-1]
    if first.simulated_time is None or last.simulated_time is None:
        return False
    before, after = (PlayerArrays.of(record.players, last.present).moves for record in (first, last))
    idle = (before == after) & (True if last.present is None else last.present)
    longest = monitor.mean_outage * np.log(len(idle) / SIGNIFICANCE)  # Outages are exponentially distributed.
    return bool(idle.any() and longest <= last.simulated_time - first.simulated_time)


def _of_changing_weights(final: Game, monitor: Monitor, prediction: Prediction) -> Diagnosis:
    """Diagnoses a run whose aggregation weights changed during play.

    No equilibrium of fixed weights applies to such a run, so the only test is whether the models have stopped changing.
    """
    trace, begun = (monitor.trace, 0.0) if monitor.phases is None else final_phase(monitor.trace, monitor.phases)
    without_errors = LazySequence(
        len(trace), lambda k: replace(trace[k], regrets=None, errors=None, amplitude=None, totals=None)
    )
    diagnosis = diagnose(
        final, without_errors, Prediction(prediction.schedule, prediction.spectral_radius), before=begun
    )
    reason = "the weights changed during play, so the run is not compared with the equilibrium of the graph's weights"
    return replace(diagnosis, reasons=(*diagnosis.reasons, reason), changing_weights=True)


def _of_one_graph(
    game: Game, monitor: Monitor, prediction: Prediction, examiner: Examiner | None, rows: int
) -> Diagnosis:
    diagnosis = diagnose(game, monitor.trace, prediction, senders=monitor.senders(prediction.replay))
    evidence = monitor.evidence
    if evidence is not monitor.trace and diagnosis.outcome != "stalled":  # measurements are too few to show a stall
        diagnosis = replace(diagnose(game, evidence, monitor.prediction, measured=True), by_class_shares=True)
        if diagnosis.outcome == "converged" and examiner is not None:
            diagnosis = with_objections(diagnosis, _class_shares(game, evidence, examiner, rows))
    return diagnosis


_CLASSIFIED = 1 / 3
"""If an evaluation classifier is used, class shares may have this much error in addition to noise.

The value is a fraction of the distance between the predicted class shares and the shares in a player's private rows.
The value is larger than `APPROXIMATE`, which applies otherwise, because misclassifications add bias.
"""


def _class_shares(game: Game, evidence: Sequence[Record], examiner: Examiner, rows: int) -> tuple[str, ...]:
    """Tests whether the class shares deviate from the equilibrium by more than sampling noise explains.

    Returns the reasons against calling the run converged, as sentences. The tuple is empty if there are none.
    """
    predicted, private = examiner.predicted, examiner.private
    if predicted is None or private is None:
        return ()
    late = [record for record in evidence if record.time >= evidence[-1].time / 2]
    errors = np.sqrt(average(record.errors**2 for record in late if record.errors is not None))
    variances = predicted * (1 - predicted)
    own, listening = learned_weights(game)
    noise = variances / np.array([game.specs[player].samples for player in game.players])[:, None]
    bound = (variance_bound(listening, noise) if own.any() else noise) + variances / max(rows, 1)
    slack = (APPROXIMATE if examiner.references is None else _CLASSIFIED) * row_rms(private - predicted)
    return beyond_noise(game.players, errors, np.sqrt(bound.mean(axis=1)), slack, what="error of the class shares")


def _of_last_players(monitor: Monitor, phases: Phases, prediction: Prediction) -> Diagnosis:
    """Diagnoses a run from only the records after the last time that a player joined or left."""
    trace, begun = final_phase(monitor.trace, phases)
    if prediction.replay is None or prediction.floors is None:
        prediction = phases.prediction(len(phases) - 1)
    else:  # restrict the prediction to the same records and players
        here = phases.present[-1]
        late = np.flatnonzero([record.time >= phases.starts[-1] for record in monitor.trace.together])
        prediction = replace(prediction, floors=prediction.floors[here], replay=prediction.replay.part(late, here))
    return diagnose(phases.games[-1], trace, prediction, before=begun)


def _stable_since(monitor: Monitor, final: Game) -> float:
    """Returns the time since which the equilibrium has stayed within half a noise floor of its final value."""
    periods = monitor.periods
    since, last = periods[-1]
    if not isinstance(last, ClosedForm):
        return since
    floor = predict(final, Schedule(monitor.prediction.schedule.clock), closed_form=last).noise_floor_rms or 0.0
    for start, earlier in reversed(periods[:-1]):
        if not isinstance(earlier, ClosedForm) or row_rms(last.errors(earlier.equilibrium)) > floor / 2:
            break
        since = start
    return since


def _of_last_graph(final: Game, monitor: Monitor, prediction: Prediction, since: float) -> Diagnosis:
    """Diagnoses a run whose graph changed. Only the records from the time `since` on can show convergence.

    The noise floor of the whole run includes the players' lag behind a moving equilibrium. This floor is used to
    compare theory with measurement. It is not used to test convergence, because a lagging player has not converged,
    even if its lag is as predicted.
    """
    whole = diagnose(final, monitor.trace, prediction)
    if whole.outcome not in ("converged", "budget reached") or prediction.noise_floor_rms == 0:
        return whole
    times = np.array([record.time for record in monitor.trace.together])
    trace, begun = _records_since(monitor.trace, since, np.ones(len(final.players), bool))
    floors = None
    if trace and prediction.replay is not None:
        floors = np.sqrt(prediction.replay.variances[times >= (begun + times[-1]) / 2].mean(axis=0))
    static = Prediction(prediction.schedule, prediction.spectral_radius, floors=floors)
    phase = diagnose(final, trace, static, before=begun) if trace else None
    compared = tuple(comparison.sentence for comparison in whole.comparisons)
    # If the phase and the whole run have the same reason, such as `NOT_TESTED`, the length of the phase is not the
    # cause.
    if phase is not None and (phase.stationary or not since or whole.reasons[0] == phase.reasons[0]):
        reasons = (*phase.reasons, *compared)
        return replace(
            whole, outcome=phase.outcome, reasons=reasons, stationary=phase.stationary, objections=phase.objections
        )
    short = (
        f"the equilibrium last changed with the graph at time {since:.4g} of {times[-1]:.4g}, and the last phase is "
        "too short to show that the players have settled"
    )
    return with_objections(replace(whole, reasons=compared, stationary=False, objections=()), (short,))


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
    start = PlayerArrays.of(first.players, here)

    def make(k: int) -> Record:
        record = trace[late[k]]
        now = PlayerArrays.of(record.players, here)
        return replace(
            record,
            time=record.time - first.time,
            seconds=record.seconds - first.seconds,
            messages=record.messages - first.messages,
            bytes=record.bytes - first.bytes,
            undelivered=record.undelivered - first.undelivered,
            players=PlayerArrays(
                (now.moves - start.moves)[here],
                None if now.mean is None else now.mean[here],
                {name: (counts - start.received.get(name, 0))[here] for name, counts in now.received.items()},
                now.staleness[here],
                (now.rejected - start.rejected)[here],
            ),
            regrets=None if record.regrets is None else record.regrets[here],
            errors=None if record.errors is None else record.errors[here],
            present=None,
        )

    return LazySequence(len(late), make), first.time
