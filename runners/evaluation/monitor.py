"""Compares each observation with the equilibrium, and keeps a trace of regrets and errors."""

import contextlib
import logging
from bisect import bisect_right
from collections.abc import Hashable, Iterable, Sequence
from dataclasses import replace
from functools import lru_cache
from itertools import compress
from typing import Any, cast

import numpy as np
from numpy.typing import NDArray

from ...games import FleetGame, Game, Prediction, predict
from ...games.fleet.closed_form import FleetClosedForm
from ...games.fleet.prediction import FleetSchedule, predict_fleet
from ...games.game import game_on, weights_change
from ...games.phases import Phases
from ...games.theory.costs import honest_players
from ...games.theory.equilibrium import ClosedForm, NoClosedFormError
from ...games.theory.joint_tables import TableClosedForm, closed_form_or_none
from ...games.theory.long_run import LongRun
from ...games.theory.mixtures import expected_mixtures, total_variation
from ...games.theory.prediction import MOST_SOLVED, Mode, game_radius
from ...games.theory.replay import MoveLog, Replay, ReplayError, replay
from ...games.theory.schedule import Schedule, settling_time
from ...topology import GraphSequence
from ...topology._support.machine_limits import usable_cpus
from ..engines.observation import LazySequence, Observation, PlayerArrays
from .diagnosis.comparison import RunningMean, SenderScores, is_certain, measured_slope, score_senders
from .quality.examiner import Examiner, Measurement
from .shares import SharesTrace
from .trace import MOST_RECORDS, Record, Trace


def judged_without_equilibrium(game: Game) -> bool:
    """Returns whether a run is diagnosed without an equilibrium, because the game's weights change during play.

    The diagnosis of such a run only tests whether the models become stationary.

    A game with a `defence` against attackers is still compared with the equilibrium of the honest game.
    """
    has_rule = any(spec.rule is not None for spec in game.specs.values())
    return weights_change(game) and (has_rule or bool(honest_players(game.specs, game.players).all()))


def average(arrays: Iterable[NDArray[Any]]) -> NDArray[np.float64] | Any:
    """Returns the elementwise mean of arrays of equal shape, or None if there are no arrays.

    Only one of the arrays is held in memory at a time.
    """
    total, count = np.zeros(()), 0
    for count, array in enumerate(arrays, 1):  # noqa: B007 - the final count is used after the loop
        total = total + array
    return total / count if count else None


WINDOW = 0.25
"""The final fraction of a run or phase, over which stationary metrics are averaged."""

_FLEET_FIGURES = 5_000_000
"""The limit on records × players for the per-player metrics in the trace of a `FleetGame`.

Beyond the limit, only the newest records keep their per-player metrics.
"""


class Monitor:
    """Turns observations into records, and keeps a bounded trace of them for the summary.

    Stationary metrics are means over the last quarter of the run, limited to the time since a player last joined or
    left.

    Arguments:
        schedule: the schedule whose prediction the run is compared with.
        graphs: the sequence of graphs, if the graph changes. Each record is then compared with the equilibrium of the
            graph at that time, unless the graphs recur.
        unit: the duration of one unit of `Record.time`, in the time units of `graphs`.
        examiner: the `Examiner` that evaluates measurements. If it is None, no measurements are kept.
        phases: the phases of the run, each with its prediction. A new phase begins when a player joins or leaves. By
            default they are derived from `graphs` and `schedule`. Absent players are left out of the metrics. The
            attribute `prediction` then holds the prediction for the last phase, with NaN as the noise floor of each
            absent player.
        known: the prediction for the game and the schedule, if the caller already has it.
        long_run: the predicted long-run mean, from which errors are measured if the graphs recur. If it is None, the
            records of such a run have no errors and no regrets.
        mean_outage: the mean duration of a player's outage; see `Traits`. It is used to distinguish slow players from
            players that have stopped.
    """

    def __init__(
        self,
        game: Game | FleetGame,
        schedule: Schedule | FleetSchedule | str,
        *,
        graphs: GraphSequence | None = None,
        unit: float = 1.0,
        examiner: Examiner | None = None,
        phases: Phases | None = None,
        known: Prediction | None = None,
        long_run: LongRun | None = None,
        mean_outage: float = np.inf,
    ) -> None:
        self.players: Sequence[Hashable] = game.players
        self.phases, self.graphs, self._examiner = phases, graphs, examiner
        self._long_run, self.mean_outage = long_run, mean_outage
        self._game = game if isinstance(game, Game) else None
        # A run is a list of periods, one for each graph; `_period` is the number of the current one.
        self._period, self._starts = 0, [0.0]
        self._closed_forms: Sequence[ClosedForm | FleetClosedForm | TableClosedForm | None]
        self.prediction: Prediction
        if isinstance(game, FleetGame):
            if not isinstance(schedule, FleetSchedule):
                raise ValueError(f"schedule is {schedule!r}, expected a FleetSchedule for a game of arrays")

            fleet_form = FleetClosedForm(game, usable_cpus())
            self._closed_forms, self.prediction = [fleet_form], predict_fleet(game, schedule, closed_form=fleet_form)[0]
        elif isinstance(schedule, FleetSchedule):
            raise ValueError(f"schedule is {schedule!r}, expected a Schedule; see games.theory.Schedule")
        elif phases is not None or (graphs is not None and graphs.elastic):
            self.phases = phases = phases or Phases(game, cast("GraphSequence", graphs), unit, lambda _: schedule)
            self._starts, last = phases.starts, len(phases) - 1
            self._closed_forms = [phases.closed_form(k) for k in range(len(phases))]
            self.prediction = replace(phases.prediction(last), floors=phases.all_floors(last))
        elif graphs is not None and graphs.recurrence is not None:
            _games_on(game, graphs)
            self._closed_forms = [None if long_run is None else long_run.closed_form]
            clock = schedule.clock if isinstance(schedule, Schedule) else "rounds"
            unknown = Prediction(Schedule(clock, known=False), game_radius(game), long_run="unknown")
            self.prediction = unknown if long_run is None else long_run.prediction
        else:
            closed_form = closed_form_or_none(game)
            self._closed_forms = [closed_form]
            self.prediction = known or predict(game, schedule, closed_form=closed_form)
            if graphs is not None:
                games = _games_on(game, graphs)
                solved = lru_cache(MOST_RECORDS)(closed_form_or_none)  # Only the graphs of records are solved.
                self._starts = [time / unit for time in graphs.times]
                self._closed_forms = LazySequence(len(games), lambda k: solved(games[k]))
                self.prediction = replace(self.prediction, mode=None)  # Each graph has its own modes.
        self.trace = Trace(detailed=max(1, _FLEET_FIGURES // len(self.players)) if self._game is None else None)
        self.measurements: list[Measurement] = []
        self.last: Record | None = None
        self.honest = None
        if isinstance(game, Game) and not (honest := honest_players(game.specs, game.players)).all():
            self.honest = honest
        self.changing_weights = isinstance(game, Game) and judged_without_equilibrium(game)
        self.shares = SharesTrace(self.players)
        self.log = MoveLog(0 if self._game is None else len(self.players))
        self._late_means = RunningMean()

    def read(self, observed: Observation) -> Record:
        """Converts an observation into a record, adds it to the trace, and returns it."""
        self._period = self._period_at(observed.time)
        closed_form, present = self.closed_form, observed
        if self.phases is not None:
            views = list(compress(observed.players, self.phases.present[self._period]))
            present = replace(observed, players=views, mean_parameters=None)
        mode = self.prediction.mode if self._period == len(self._starts) - 1 else None
        regrets = errors = amplitude = None
        if isinstance(closed_form, TableClosedForm):
            tables = [view.mean for view in present.players if view.mean is not None]
            if len(tables) == len(closed_form.equilibrium):
                regrets, errors = closed_form.regrets(tables), closed_form.errors(tables)
                amplitude = mode.amplitude(closed_form.deviation(tables)) if mode else None
        elif closed_form is not None and (means := present.means) is not None:
            regrets, errors = (self._long_run or closed_form).regrets(means), closed_form.errors(means)
            amplitude = mode.amplitude(means - closed_form.equilibrium) if mode else None
            if self.phases is None and self._game is not None:  # Senders are not scored in a `FleetGame`.
                self._late_means.add(observed.time, means)
        if self.phases is not None and regrets is not None and errors is not None:
            regrets, errors = self.phases.spread(regrets, self._period), self.phases.spread(errors, self._period)
        record = self._keep(Record.of(observed, regrets, errors, amplitude))
        if observed.close and self._examiner is not None:
            self.measurements.append(examine_present(self._examiner, observed, self.phases))
        return record

    def remember(self, record: Record) -> None:
        """Adds a stored record of this run to the trace, after the record has been read back from disk."""
        self._period = self._period_at(record.time)
        self._late_means.add(record.time, None)
        self._keep(record)

    @property
    def phase(self) -> int:
        """The index of the current phase, counted from 0. A new phase begins when a player joins or leaves."""
        return 0 if self.phases is None else self._period

    @property
    def closed_form(self) -> ClosedForm | FleetClosedForm | TableClosedForm | None:
        """The closed form of the game on the current graph, or None if it has none."""
        return self._closed_forms[self._period]

    @property
    def periods(self) -> Sequence[tuple[float, ClosedForm | FleetClosedForm | TableClosedForm | None]]:
        """One pair for each graph played so far: the time when it took effect, and the closed form of its game."""
        return LazySequence(self._period + 1, lambda k: (self._starts[k], self._closed_forms[k]))

    @property
    def changing(self) -> bool:
        """Whether the graph changes during the run."""
        return self._game is not None and (self.graphs is not None or self.phases is not None)

    @property
    def evidence(self) -> Sequence[Record]:
        """The records from which a run is diagnosed.

        These are normally all records in the trace. Black-box models are an exception, because their equilibrium has no
        closed form. The equilibrium of their class shares may still be known. If so, there is one record per
        measurement, and its errors are the errors of the class shares.

        For any model that can represent a mixture, the class shares of player i at equilibrium are Σ_j B_ij h_j,
        because a class share is a mean over the model's rows. Here B is the influence matrix, and h_j holds the class
        shares of player j's private rows.
        """
        predicted = None if self._examiner is None else self._examiner.predicted
        black_boxes = self._game is not None and all(spec.family is None for spec in self._game.specs.values())
        if self.closed_form or not black_boxes or self.changing or predicted is None or np.isnan(predicted).any():
            return self.trace
        place = {record.time: k for k, record in enumerate(self.trace.together)}
        numbers, errors = [], []
        for measurement in self.measurements:
            shares = [s for s in measurement.shares if s is not None]
            if measurement.time in place and len(shares) == len(predicted):
                numbers.append(place[measurement.time])
                errors.append(np.sqrt(((np.stack(shares) - predicted) ** 2).mean(axis=1)))
        return LazySequence(len(numbers), lambda k: replace(self.trace[numbers[k]], errors=errors[k])) or self.trace

    @property
    def window(self) -> Sequence[Record]:
        """The records over which stationary metrics are averaged.

        These are the records of the last quarter of the run. If a player joined or left, only later records count.
        """
        if not self.trace:
            return []
        late = np.flatnonzero(self._times >= self._window_start)
        return LazySequence(len(late), lambda k: self.trace[int(late[k])])

    def regrets(self) -> NDArray[np.float64] | None:
        """Returns each player's regret in nats, `[N]`, averaged over the end of the run; see `window`."""
        return average(r.regrets for r in self.window if r.regrets is not None)

    def errors(self) -> NDArray[np.float64] | None:
        """Returns each player's root mean square error, `[N]`, over the end of the run; see `window`."""
        squares = average(r.errors**2 for r in self.window if r.errors is not None)
        return None if squares is None else np.sqrt(squares)

    def nash_gap(self) -> float | None:
        """Returns the Nash gap (the largest regret) in nats, averaged over the end of the run; see `window`."""
        regrets = [gap for r in self.window if (gap := r.nash_gap) is not None]
        return float(np.mean(regrets)) if regrets else None

    def rate(self) -> float | None:
        """Returns the measured convergence rate, or None if it cannot be measured.

        The error is projected onto `prediction.mode`, the direction for which theory predicts the rate. The measured
        rate is the slope of the logarithm of this projection against time.
        """
        mode = self.prediction.mode
        return None if mode is None else self._slope([record.amplitude for record in self.trace.together], mode)

    def _slope(self, amplitudes: Sequence[float | None], mode: Mode) -> float | None:
        """Fits the slope of the logarithm of `amplitudes` against time; see `measured_slope`.

        `amplitudes` holds the error's component along `mode` at each record. The fit uses only the records since a
        player last joined or left.
        """
        times = self._times - (0.0 if self.phases is None else self.phases.starts[-1])
        first = int(np.searchsorted(times, 0.0))
        slope = measured_slope(times[first:].tolist(), amplitudes[first:], mode, self.prediction.schedule)
        return None if slope is None else slope.value

    def replayed(self) -> Prediction:
        """Returns the prediction, refined by a replay of the moves that the players actually made.

        The result includes the replay, and has the noise floors and the convergence rate of that actual schedule.

        If the rounds are synchronous and every message arrives, the noise floors predicted before the run are exact.
        These floors are then kept, unless the game was too large to compute them. If the moves are unknown or the
        theory does not cover them, the values come from the formulas for the schedule.
        """
        prediction, mode, times = self.prediction, self.prediction.mode, self._times
        try:
            expected = self._replay()
        except (NoClosedFormError, ReplayError) as error:
            logging.getLogger(__name__).info("the run is not replayed: %s", error)
            return replace(prediction, mode=self._delayed_mode())
        prediction = replace(prediction, replay=expected)
        if prediction.long_run is not None:
            return prediction  # The long run is compared with what was predicted before play.
        unsolved = prediction.noise_floor_rms is None and len(self.players) > MOST_SOLVED
        if prediction.noise_floor_rms == 0 or (is_certain(prediction.schedule) and not unsolved):
            return prediction  # A decreasing step never reaches its floor of 0, and rounds without delay are exact.
        late = times >= self._window_start
        if mode is not None and expected.amplitudes is not None and expected.noise is not None:
            mode = replace(mode, noise=float(expected.noise[late].mean()))
            slope = self._slope(expected.amplitudes.tolist(), mode)
            prediction = replace(prediction, mode=mode, rate=prediction.rate if slope is None else slope)
        # If the equilibrium moves with the graph, the players always lag behind it, so the floor includes this lag.
        squares = (expected.squares if self.changing and self.phases is None else expected.variances)[late].mean(axis=0)
        return replace(prediction, floors=np.sqrt(squares), noise_floor_rms=float(np.sqrt(np.nanmean(squares))))

    def _delayed_mode(self) -> Mode | None:
        """Returns the predicted mode with the rate that delay and loss give it, for a run without a replay.

        The result is None if no formula gives that rate.
        """
        mode, rate, schedule = self.prediction.mode, self.prediction.rate, self.prediction.schedule
        if mode is None or schedule.prompt or self._game is None:  # `predict_fleet` includes delay and loss already.
            return mode
        if rate is None:
            return None
        eta = self._game.specs[self.players[0]].step.size  # The rate is known only if all step sizes are equal.
        kept = np.exp(mode.rate) if schedule.clock == "rounds" else 1 + mode.rate
        return replace(mode, rate=rate, after=mode.after + settling_time((kept - 1 + eta) / eta, eta, schedule))

    def _replay(self) -> Replay:
        """Replays the moves of the run, and compares each record with the equilibrium that applied at its time."""
        if self._game is None:
            raise ReplayError("the players are arrays")
        fixed = not self.changing or self.prediction.long_run is not None  # All records have the same reference.
        if fixed and not isinstance(self.closed_form, ClosedForm):
            raise NoClosedFormError("the game has no equilibrium in closed form")
        if self.log.lack:
            raise ReplayError(self.log.lack)
        times, phases, mode = self._times, self.phases, self.prediction.mode
        # The mode of tables has an entry for each cell, not for each player.
        vector = None if mode is None or self._game.tables else mode.vector
        if vector is not None and phases is not None:
            vector = np.nan_to_num(phases.spread(vector, len(phases) - 1))

        def equilibrium(record: int) -> NDArray[np.float64]:
            period = self._period_at(times[record])
            closed_form = self._closed_forms[period]
            if not isinstance(closed_form, ClosedForm):
                raise NoClosedFormError("there is a time without an equilibrium in closed form")
            return closed_form.equilibrium if phases is None else phases.spread(closed_form.equilibrium, period)

        return replay(
            self._game,
            self.log,
            _moves(self.trace),
            graphs=() if self.graphs is None else self.graphs.graphs,
            absent=() if self.graphs is None else self.graphs.absent,
            equilibrium=None if fixed else equilibrium,
            closed_form=self.closed_form if fixed and isinstance(self.closed_form, ClosedForm) else None,
            vector=vector,
            since=min(int(np.searchsorted(times, self._late_means.since)), len(times) - 1),
        )

    def compared_measurements(self) -> tuple[Measurement, ...]:
        """Returns the measurements with their field `distance_to_expected` filled in where it can be computed.

        That field compares each player's class shares with the shares expected from the messages that it received.
        """
        private = None if self._examiner is None or self.changing else self._examiner.private
        measurements, times = list(self.measurements), self._times.tolist()
        recorded = [k for k, measurement in enumerate(measurements) if measurement.time in times]
        if private is None or self._game is None or not recorded:
            return tuple(measurements)
        moves = _moves(self.trace[times.index(measurements[k].time)] for k in recorded)
        with contextlib.suppress(NoClosedFormError, ReplayError):
            for k, mixtures in zip(recorded, expected_mixtures(self._game, self.log, moves, private), strict=True):
                distances = tuple(
                    None if shares is None or not expected.any() else total_variation(shares, expected)
                    for shares, expected in zip(measurements[k].shares, mixtures, strict=True)
                )
                measurements[k] = replace(measurements[k], distance_to_expected=distances)
        return tuple(measurements)

    def senders(self, replay: Replay | None) -> SenderScores | None:
        """Scores the bias of each sender's messages.

        The result is None if the game has no closed form, or if its graph changes.

        Arguments:
            replay: the attribute `replay` of the prediction that `replayed` returns.
        """
        mean, closed_form = self._late_means.mean, self.closed_form
        if replay is None or mean is None or self.changing or not isinstance(closed_form, ClosedForm):
            return None
        if self._game is None or any(self._game.specs[p].gossip.every is None for p in self._game.players):
            return None  # A player that publishes only once has no lasting effect on the others.
        return score_senders(replay, mean, closed_form, self._game)

    def _period_at(self, time: float) -> int:
        return bisect_right(self._starts, time) - 1

    @property
    def _times(self) -> NDArray[np.float64]:
        return np.array([record.time for record in self.trace.together])

    @property
    def _window_start(self) -> float:
        start = self.trace.together[-1].time * (1 - WINDOW)
        return start if self.phases is None else max(start, self.phases.starts[-1])

    def _keep(self, record: Record) -> Record:
        """Marks the present and the honest players in a record, and adds it to the trace and the log of moves."""
        if self.phases is not None:
            record = replace(record, present=self.phases.present[self._period])
        if self.honest is not None:
            record = replace(record, honest=self.honest)
        self.last, views = record, record.players
        if self._game is None:  # A million views would not fit into the trace.
            self.trace.append(replace(record, players=()))
            return record
        self.shares.add(record.time, views)
        heard = views.heard if isinstance(views, PlayerArrays) else [view.heard for view in views]
        for k, rows in enumerate(heard or [None]):
            self.log.add(k, rows)
        self.trace.append(
            record, means=self.closed_form is None or self.changing_weights or isinstance(views, PlayerArrays)
        )
        return record


def _games_on(game: Game, graphs: GraphSequence) -> list[Game]:
    """Builds the game on each graph of a sequence, which also validates the graphs.

    If the same graph object occurs several times, its game is built only once.
    """
    games = {key: game_on(game, graph) for key, graph in {id(graph): graph for graph in graphs.graphs}.items()}
    return [games[id(graph)] for graph in graphs.graphs]


def _moves(records: Iterable[Record]) -> NDArray[np.int64]:
    """Returns the number of moves that each player had made at each record, `[T, N]`."""
    return np.stack([PlayerArrays.of(record.players).moves for record in records])


def examine_present(examiner: Examiner, observed: Observation, phases: Phases | None) -> Measurement:
    """Computes a measurement of the players that are present at an observation. Absent players get empty entries.

    Class shares are compared with the prediction for the current phase, which lasts until a player joins or leaves.
    """
    if phases is None:
        return examiner.examine(observed)
    measurement = replace(examiner, game=phases.games[phases.at(observed.time)]).examine(observed)
    place = {player: k for k, player in enumerate(measurement.players)}

    def fill(values: Sequence[Any], absent: Any = None) -> tuple[Any, ...]:
        return tuple(values[place[p]] if p in place else absent for p in phases.players)

    return replace(
        measurement,
        players=tuple(phases.players),
        shares=fill(measurement.shares),
        total_variations=fill(measurement.total_variations),
        regrets=fill(measurement.regrets),
        figures=fill(measurement.figures, {}),
        scores=fill(measurement.scores),
        varieties=fill(measurement.varieties),
    )
