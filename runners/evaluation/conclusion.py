"""The computation of the outcome of a run from its records."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

import numpy as np

from ...agents.metrics.gains import Gains
from ...games import FleetGame, Game
from ...games.game import privacy_caveats
from ...games.phases import Change, Phases
from ..engines.observation import LazySequence, Observation
from .diagnosis.comparison import Array, is_certain
from .diagnosis.verdict import diagnose_run
from .label_flow import own_variables
from .monitor import WINDOW, Monitor
from .outcome import Outcome, PlayerOutcome, class_names_of
from .quality.copying import copying_of
from .quality.examiner import Examiner
from .reference.base import examine_present
from .reference.costs import attack_name, honest_error, hostile_weight, privacy_figures
from .reference.final_weights import final_graph, with_final_weights
from .reference.replayed import compared_measurements, replayed
from .trace import Record

_SET_ASIDE = Gains(note="it failed and was set aside")


def conclude(
    runner: str,
    seed: int,
    game: Game | FleetGame,
    monitor: Monitor,
    first: Observation,
    last: Observation,
    examiner: Examiner | None = None,
) -> Outcome:
    """Computes the `Outcome` of a finished run.

    `monitor` holds the records of the run, and `first` and `last` are the run's first and last observations. `examiner`
    evaluates the rows that the players generated.
    """
    phases = monitor.reference.phases
    if monitor.last is None:
        raise ValueError("the monitor has received no observation, expected at least one")
    graph = None if isinstance(game, FleetGame) else (game if phases is None else phases.games[-1]).graph
    if isinstance(game, Game) and (learned := final_graph(game, monitor)) is not None:
        graph, monitor = learned, with_final_weights(game, monitor, learned) or monitor
    assert monitor.last is not None  # The monitor from `with_final_weights` has the same records.
    compared = monitor.reference.game
    errors, regrets, prediction = monitor.errors(), monitor.regrets(), replayed(monitor)
    measured_rows = max((len(rows) for rows in last.samples.values() if rows is not None), default=0)
    diagnosis = diagnose_run(monitor, prediction, measured_rows)
    honest = None if isinstance(compared, FleetGame) else honest_error(compared, monitor, prediction)
    if isinstance(game, Game) and honest is not None:
        honest["hostile_weight"] = hostile_weight(game, monitor)
    copying = copying_of(game, last.samples, first.samples if first.time == 0 else {})
    if copying is not None:
        diagnosis = replace(diagnosis, signatures=(*copying.signatures, *diagnosis.signatures))
    # The summary and the diagnosis report the same two fitted slopes. In rounds without delay the formula is exact.
    speed = next((comparison for comparison in diagnosis.comparisons if comparison.figure == "rate"), None)
    if speed is not None and not is_certain(prediction.schedule):
        prediction = replace(prediction, rate=speed.predicted)
    players = _players(monitor, last, regrets, errors, prediction.floors if isinstance(game, Game) else None)
    if isinstance(game, Game):
        examiner = examiner or Examiner(game)
        players = list(_with_measurements(players, game, monitor, last, examiner, seed))
    if phases is not None:
        errors, regrets = (None if values is None else values[phases.present[-1]] for values in (errors, regrets))
    rms = None if errors is None else float(np.sqrt((errors**2).mean()))
    return Outcome(
        runner=runner,
        seed=seed,
        outcome=diagnosis.outcome,
        nash_gap={"max": monitor.nash_gap(), "mean": None if regrets is None else float(regrets.mean())},
        equilibrium_error={"max": None if errors is None else float(errors.max()), "rms": rms},
        prediction=prediction,
        rate=None if speed is None else speed.measured,
        players=players,
        trace=monitor.trace,
        last=monitor.last,
        before=first.samples if first.time == 0 else {},
        after=last.samples,
        states=last.states,
        diagnosis=diagnosis,
        measurements=compared_measurements(monitor),
        examiner=examiner,
        aside=last.aside,
        privacy=privacy_figures(game, last.players, changing=monitor.reference.changing),
        honest_error=honest,
        changes=() if phases is None else tuple(_changes(monitor.trace.together, monitor.last.time, phases)),
        graph=graph,
        privacy_caveats=privacy_caveats(game) if isinstance(game, Game) else (),
        copying=copying,
        _shares=monitor.shares,
        personal_states=last.personal_states,
    )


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
    players: Sequence[PlayerOutcome], game: Game, monitor: Monitor, last: Observation, examiner: Examiner, seed: int
) -> Iterator[PlayerOutcome]:
    """Yields each player's outcome with the remaining fields filled in from its spec and the last measurement."""
    phases, class_names, rng = monitor.reference.phases, class_names_of(examiner), np.random.default_rng(seed)
    measurement = monitor.measurements[-1] if monitor.measurements else None
    if measurement is None or measurement.time != last.time:
        measurement = examine_present(examiner, last, phases)
    judge = examiner if phases is None else replace(examiner, game=phases.games[-1])
    own = {name: own_variables(spec) for name, spec in game.specs.items()}
    differ = len({frozenset(names) for names in own.values() if names}) > 1
    for i, (name, player) in enumerate(zip(game.players, players, strict=True)):
        spec, scores = game.specs[name], measurement.scores[i]
        if scores is not None and monitor.measurements and (initial := monitor.measurements[0].scores[i]) is not None:
            # The score of the untrained model is recorded only at the first measurement.
            scores = replace(scores, untouched=initial.untouched)
        yield replace(
            player,
            figures=measurement.figures[i],
            mixture=measurement.shares[i],
            predicted_mixture=judge.predicted_of(name) if player.present else None,
            own_classes=examiner.own_classes(name),
            regret_estimate=measurement.regrets[i],
            scores=scores,
            quality=judge.quality(name, last.samples.get(name), rng, measurement.shares[i]) if player.present else None,
            conduct=attack_name(spec.conduct),
            variety=measurement.varieties[i] if measurement.varieties else None,
            owner=None if spec.owner == str(name) else spec.owner,
            class_names=class_names,
            own_variables=[v for v in own[name] if v != (spec.label or examiner.label)] if differ else None,
            own_labels=(spec.label or examiner.label) in own[name] if differ else None,
            personal=None if spec.personal is None else spec.personal.name,
            classes_present=examiner.classes_present(last.samples.get(name)),
            gains=measurement.gains.get(str(name), _SET_ASIDE if name in last.aside else None),
        )


def _changes(trace: Sequence[Record], now: float, phases: Phases) -> Iterator[Change]:
    """Yields a `Change` for each time up to `now` at which players joined or left.

    Each change starts a new phase of the run. The `Change` includes the root mean square error of the players over the
    last quarter of that phase.
    """
    ends = [*phases.starts[1:], np.inf]
    for k in range(1, phases.at(now) + 1):
        late = phases.starts[k] + (min(ends[k], now) - phases.starts[k]) * (1 - WINDOW)
        errors = [r.error_rms for r in trace if late <= r.time < ends[k]]  # The end belongs to the next phase.
        rms = float(np.sqrt(np.mean(np.array(errors) ** 2))) if errors and None not in errors else None
        yield phases.change(k, rms)
