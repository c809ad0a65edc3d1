"""The computation of the outcome of a run from its records."""

from collections.abc import Hashable, Iterator, Mapping, Sequence
from dataclasses import replace

import numpy as np

from ...agents.exchange.rows.functions import MessageFunctionWarning
from ...agents.exchange.rows.private_rows import PRIVATE_ROWS
from ...agents.metrics.gains import CaresAbout, Gains
from ...games import Batch, FleetGame, Game, Prediction
from ...games.checks.personal_scope import keeps_generator_scores
from ...games.checks.privacy_caveats import privacy_caveats
from ...games.families.base import Array
from ...games.game import site_titles, title_of
from ...games.phases import Change, Phases
from ...games.specs.rows import own_variables
from ...games.specs.task import numeric_target
from ...games.theory.equilibrium import root_mean_square
from ...topology._support.ignored import warn_caller
from ...topology._support.notes import as_note
from ...topology.graph import DiGraph, names_of
from ..convergence.consensus_summary import consensus_figures
from ..convergence.diagnosis.comparison import is_certain
from ..convergence.diagnosis.findings import Finding, SignatureData
from ..convergence.diagnosis.nash_condition import player_verdicts, with_nash_condition
from ..convergence.diagnosis.outcomes import DiagnosisData
from ..convergence.diagnosis.small_players import small_player_signatures
from ..convergence.diagnosis.verdict import diagnose_run
from ..convergence.measurement import Evaluator, examine_present
from ..convergence.mmd.convergence import Approach
from ..convergence.mmd.curve import distance_curve
from ..convergence.mmd.source_shares import source_shares
from ..convergence.mmd.summary import mmd_figures
from ..convergence.monitor import WINDOW, Monitor
from ..convergence.reference.costs import attack_name, honest_error, privacy_figures
from ..convergence.reference.final_weights import final_graph, with_final_weights
from ..convergence.reference.replayed import compared_measurements, replayed
from ..convergence.trace import Record, with_list
from ..engines.clocks import Clock
from ..engines.measurements import Measurements
from ..engines.observation import LazySequence, Observation, PlayerArrays
from ..engines.outages import Outage
from . import parts
from .copied_rows import Copying, Searches
from .outcome import Outcome
from .player_outcome import PlayerOutcome

_SET_ASIDE = Gains(note="it failed and was set aside")


def conclude(
    runner: str,
    seed: int,
    game: Game | FleetGame,
    monitor: Monitor,
    last: Observation,
    examiner: "parts.Examiner | parts.DefaultEvaluator | None" = None,
    *,
    measurements: Measurements | None = None,
    before: Mapping[Hashable, Batch | None] | None = None,
    first_searches: Searches | None = None,
    clock: Clock | None = None,
    outages: Sequence[Outage] = (),
    cares_about: CaresAbout | None = None,
) -> Outcome:
    """Computes the `Outcome` of a finished run.

    `monitor` holds the records of the run, and `last` is its last observation. `examiner` evaluates the rows that the
    players generated, and `measurements` holds their test rows. `before` are the rows that were generated before the
    first move, and `first_searches` the searches for copies among them.
    """
    phases = monitor.reference.phases
    graph, monitor = _at_final_weights(game, monitor)
    if monitor.last is None or monitor.newest is None:
        raise ValueError("the monitor has received no observation, expected at least one")
    curve = distance_curve(monitor)
    sources = source_shares(monitor, curve)
    approach = None
    if curve is not None:
        has_losses = any(found.losses for found in last._findings.values())
        approach = Approach(curve, sources, keeps_learning=curve.gradual or has_losses)
    errors = monitor.errors() if curve is None else curve.errors
    regrets = monitor.regrets()
    prediction = replayed(monitor) if curve is None else curve.prediction()
    measured_rows = max((len(rows) for rows in last.samples.values() if rows), default=0)
    diagnosis = diagnose_run(monitor, prediction, measured_rows, approach)
    verdicts = {}
    if isinstance(game, Game):
        verdicts = player_verdicts(game, last, diagnosis, prediction)
        is_sample = measurements is not None and bool(measurements._finishing.unchecked)
        diagnosis = with_nash_condition(diagnosis, game, verdicts, is_sample=is_sample)
    copying = parts.copying_of(game, last, first_searches or {})
    leaks = list(_private_row_signatures(game, last))
    signatures = (
        *leaks,
        *_copying_signatures(copying),
        *diagnosis.signatures,
        *small_player_signatures(game, last._views),
    )
    if kept := tuple(player for player, found in last._findings.items() if found.kept_private_images):
        signatures += (SignatureData("private images kept", Finding("private images kept", players=kept), kept),)
    diagnosis = replace(diagnosis, signatures=signatures)
    for k in range(len(leaks)):
        warn_caller(parts.worded(diagnosis).signatures[k].sentence, MessageFunctionWarning)
    prediction, rate = _fitted_rates(prediction, diagnosis, approach)
    if isinstance(game, Game):
        examiner = examiner or parts.DefaultEvaluator(game)
        players = _players(monitor, last, regrets, errors, prediction.floors)
        measured = _with_measurements(players, game, monitor, last, examiner)
        if not isinstance(examiner, parts.DefaultEvaluator):
            measured = examiner._with_quality(measured, last.samples, phases, np.random.default_rng(seed))
        players = [replace(one, nash_check=verdicts.get(one.player)) for one in measured]
        if measurements is not None:
            players = parts.with_constant_answers(players, game, measurements)
    else:
        players = _players(monitor, last, regrets, errors, None)
    present = slice(None) if phases is None else phases.present[-1]
    return Outcome(
        runner=runner,
        seed=seed,
        outcome=diagnosis.outcome,
        nash_gap={"max": monitor.nash_gap(), "mean": None if regrets is None else float(regrets[present].mean())},
        equilibrium_error={
            "max": None if errors is None else float(errors[present].max()),
            "rms": None if errors is None else root_mean_square(errors[present]),
        },
        prediction=prediction,
        rate=rate,
        players=players,
        trace=_whole_times(monitor),
        last=with_list(monitor.newest),
        before=before or {},
        after=last.samples,
        states=last.states,
        diagnosis=diagnosis,
        measurements=compared_measurements(monitor),
        examiner=examiner,
        aside=last.aside,
        _computations=[found.computation for found in last._findings.values() if found.computation is not None],
        privacy=privacy_figures(game, last.players, changing=monitor.reference.changing),
        honest_error=honest_error(game, monitor, prediction),
        changes=() if phases is None else tuple(_changes(monitor, monitor.last.time, phases)),
        graph=graph,
        privacy_caveats=privacy_caveats(game) if isinstance(game, Game) else (),
        copying=copying,
        _shares=monitor.shares,
        clock=clock or Clock(),
        personal_states=last.personal_states,
        cares_about=cares_about,
        consensus=consensus_figures(monitor),
        mmd=mmd_figures(monitor, approach),
        pooled=monitor.pooled_distances(),
        _sources=sources,
        _outages=outages,
        _reason_has_sources="mixing" in diagnosis.reason.values,
    )


def _whole_times(monitor: Monitor) -> Sequence[Record]:
    """Returns the trace with the times of the whole run. That of a branch begins at its fork."""
    trace = monitor.trace
    if not monitor.began:
        return trace
    return LazySequence(len(trace), lambda k: replace(trace[k], time=monitor.whole_time(trace.together[k].time)))


def _private_row_signatures(game: Game | FleetGame, last: Observation) -> Iterator[SignatureData]:
    """Yields a warning for each of `gossip.send` and `gossip.receive` that has returned private rows.

    The counts decide, and not the settings, because the rows stay in the game after a fork has removed the function.
    """
    if not isinstance(game, Game):
        return
    received = PlayerArrays.of(last._views).received
    for key, counter in PRIVATE_ROWS.items():
        found = zip(game.players, received.get(counter, ()), strict=False)
        if counts := {player: int(count) for player, count in found if count > 0}:
            owners = [f"{title_of(game.graph, player)} ({count:,})" for player, count in counts.items()]
            finding = Finding("private rows in messages", key=key, rows=sum(counts.values()), owners=owners)
            yield SignatureData("private rows in messages", finding, tuple(counts))


def _copying_signatures(copying: Copying | None) -> Iterator[SignatureData]:
    """Yields one warning that has the strongest evidence of copied rows, which the search has worded already."""
    if copying is None or not copying.flagged:
        return
    strongest = min(copying.flagged, key=lambda one: one.p or 0.0)
    evidence, _, advice = map(str, as_note(strongest.warning).parts)
    players = tuple(one.player for one in copying.flagged)
    if len(players) > 1:
        evidence += f" (copies were found of {names_of(players)})"
    yield SignatureData("copied rows", Finding("copied rows", evidence=evidence, advice=advice), players)


def _at_final_weights(game: Game | FleetGame, monitor: Monitor) -> tuple[DiGraph | None, Monitor]:
    """Returns the graph at the end of the run, and the monitor that compares the run with its equilibrium."""
    if isinstance(game, FleetGame):
        return None, monitor
    learned = final_graph(game, monitor)
    if learned is not None:
        return learned, with_final_weights(game, monitor, learned) or monitor
    phases = monitor.reference.phases
    last_game = game if phases is None else phases.games[-1]
    return last_game.graph, monitor


def _fitted_rates(
    prediction: Prediction, diagnosis: DiagnosisData, approach: Approach | None
) -> tuple[Prediction, float | None]:
    """Returns the prediction and the measured rate, so that the summary has the same two slopes as the diagnosis."""
    speed = next((comparison for comparison in diagnosis.comparisons if comparison.figure == "rate"), None)
    if speed is None:
        return prediction, None if approach is None else approach.rates()[0]
    if approach is not None or not is_certain(prediction.schedule):  # In rounds without delay the formula is exact.
        prediction = replace(prediction, rate=speed.predicted)
    return prediction, speed.measured


def _players(
    monitor: Monitor, last: Observation, regrets: Array | None, errors: Array | None, floors: Array | None
) -> Sequence[PlayerOutcome]:
    """Returns a `PlayerOutcome` for each player, with only the fields that can be filled in from the records.

    Each outcome is built when it is accessed. `regrets`, `errors` and `floors` have the shape `[N]`.
    """
    phases = monitor.reference.phases

    def make(i: int) -> PlayerOutcome:
        view, present = last.players[i], phases is None or bool(phases.present[-1][i])
        passed, failed = view.received.get("passed", 0), view.received.get("failed", 0)
        return PlayerOutcome(
            player=monitor.players[i],
            moves=view.moves,
            regret=None if regrets is None or not present else float(regrets[i]),
            error=None if errors is None or not present else float(errors[i]),
            floor=None if floors is None or not present else float(floors[i]),
            figures={},
            mixture=None,
            predicted_mixture=None,
            own_classes=[],
            rejected=view.rejected,
            counts=view.received,
            staleness=view.staleness,
            staleness_since_sent=view.staleness_since_sent,
            present=present,
            privacy=view.privacy,
            verified=passed / (passed + failed) if passed + failed else None,
        )

    return LazySequence(len(last.players), make)


def _with_measurements(
    players: Sequence[PlayerOutcome], game: Game, monitor: Monitor, last: Observation, examiner: Evaluator
) -> Iterator[PlayerOutcome]:
    """Yields each player's outcome with the remaining fields filled in from its spec and the last measurement."""
    phases = monitor.reference.phases
    shares = examiner.class_shares
    measurement = monitor.measurements[-1] if monitor.measurements else None
    if measurement is None or measurement.time != last.time:
        measurement = examine_present(examiner, last, phases)
    final_shares = shares if phases is None else replace(shares, game=phases.games[-1])
    own = {name: own_variables(spec) for name, spec in game.specs.items()}
    differ = len({frozenset(names) for names in own.values() if names}) > 1
    titles = site_titles({name: spec.owner for name, spec in game.specs.items()})
    for i, (name, player) in enumerate(zip(game.players, players, strict=True)):
        spec, scores = game.specs[name], measurement.scores[i]
        if scores is not None and monitor.measurements and (initial := monitor.measurements[0].scores[i]) is not None:
            # The score of the untrained model is recorded only at the first measurement.
            scores = replace(scores, untouched=initial.untouched)
        label = numeric_target(spec) or spec.label or shares.label
        losses = last._findings[name].losses if name in last._findings else ()
        yield replace(
            player,
            figures=measurement.figures[i],
            mixture=measurement.shares[i],
            predicted_mixture=final_shares.predicted_of(name) if player.present else None,
            own_classes=shares.own_classes(name),
            regret_estimate=measurement.regrets[i],
            scores=scores,
            conduct=attack_name(spec.conduct),
            variety=measurement.varieties[i] if measurement.varieties else None,
            owner=None if spec.owner == str(name) else spec.owner,
            _title=titles[str(name)],
            _omissions=last._findings[name].omissions if name in last._findings else None,
            class_names=shares.names,
            own_variables=[v for v in own[name] if v != label] if differ else None,
            own_labels=label in own[name] if differ else None,
            personal=None if spec.personal is None else spec.personal.name,
            generator_scored=keeps_generator_scores(spec),
            training_loss=[list(pair) for pair in losses] or None,
            gains=measurement.gains.get(str(name), _SET_ASIDE if name in last.aside else None),
        )


def _changes(monitor: Monitor, now: float, phases: Phases) -> Iterator[Change]:
    """Yields a `Change` for each time up to `now` at which players joined or left.

    Each change starts a new phase of the run. The `Change` includes the root mean square error of the players over the
    last quarter of that phase.
    """
    ends = [*phases.starts[1:], np.inf]
    for k in range(1, phases.at(now) + 1):
        late = phases.starts[k] + (min(ends[k], now) - phases.starts[k]) * (1 - WINDOW)
        errors = [
            r.error_rms for r in monitor.trace.together if late <= r.time < ends[k]
        ]  # The end belongs to the next phase.
        rms = float(np.sqrt(np.mean(np.array(errors) ** 2))) if errors and None not in errors else None
        yield monitor.change(k, rms)
