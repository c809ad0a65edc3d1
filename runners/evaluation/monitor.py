"""Compares each observation with the equilibrium, and keeps a trace of regrets and errors."""

import contextlib
import logging
import tempfile
import weakref
from bisect import bisect_right
from collections.abc import Hashable, Iterable, Sequence
from dataclasses import dataclass, replace
from functools import lru_cache
from itertools import compress
from typing import Any, cast, final, overload

import numpy as np
from numpy.typing import NDArray
from safetensors.numpy import load, save

from ...agents.metrics.views import PlayerView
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
from ..engines.observation import LazySequence, Observation, PlayerArrays, total_moves
from .diagnosis.comparison import RunningMean, SenderScores, is_certain, measured_slope, score_senders
from .quality.examiner import Examiner, Measurement
from .shares import SharesTrace


@dataclass(frozen=True, eq=False)
class Record:
    """The metrics of a run at one observation, including the players' distance from the equilibrium.

    If the game has no closed form, `regrets`, `errors` and `amplitude` are None.

    Arguments:
        time: the progress of the run; see `Observation.time`.
        seconds: the wall-clock seconds since the players first published messages.
        messages: the number of messages delivered so far.
        bytes: the total size of the values in the delivered messages, in bytes.
        players: the observed state of each player, in the order of the graph.
        regrets: the regrets in nats, `[N]`. They are NaN for absent players.
        errors: the root mean square difference between each player's mean parameters and their equilibrium values,
            `[N]`. It is NaN for absent players.
        amplitude: the component of the error along the mode whose convergence rate is measured.
        undelivered: the number of messages that never reached their receiver.
        totals: the metrics aggregated over all players. It is set only if the per-player metrics have been dropped.
        present: a mask of the players that take part, `[N]`, or None if all players do. Aggregate metrics cover only
            these players.
        honest: a mask of the honest players, `[N]`, or None if all are honest.
        simulated_time: the time on the simulated clock, or None if the engine has none.
        moves: the mean number of moves that a player has made.
    """

    time: float
    seconds: float
    messages: int
    bytes: int
    players: Sequence[PlayerView]
    regrets: NDArray[np.float64] | None
    errors: NDArray[np.float64] | None
    amplitude: float | None
    undelivered: int = 0
    totals: "Totals | None" = None
    present: NDArray[np.bool_] | None = None
    honest: NDArray[np.bool_] | None = None
    simulated_time: float | None = None
    moves: float | None = None

    @staticmethod
    def of(
        observed: Observation,
        regrets: NDArray[np.float64] | None,
        errors: NDArray[np.float64] | None,
        amplitude: float | None,
    ) -> "Record":
        """Creates the record of an observation from its regrets, errors and amplitude."""
        counts = observed.time, observed.seconds, observed.messages, observed.bytes
        record = Record(*counts, observed.players, regrets, errors, amplitude, observed.undelivered)
        moves = total_moves(observed.players) / len(observed.players) if observed.players else None
        return replace(record, simulated_time=observed.simulated_time, moves=moves)

    @property
    def honest_error_rms(self) -> float | None:
        """The RMS of `errors` over the honest players that are present, or None if no player is Byzantine."""
        if self.honest is None or self.errors is None:
            return None
        errors = self.errors[self.honest if self.present is None else self.honest & self.present]
        return float(np.sqrt((errors**2).mean())) if len(errors) else None

    @property
    def nash_gap(self) -> float | None:
        """The largest regret of any player, in nats."""
        return self.all_players.nash_gap

    @property
    def regret_mean(self) -> float | None:
        """The mean regret of the players, in nats."""
        return self.all_players.regret_mean

    @property
    def error_rms(self) -> float | None:
        """The root mean square of `errors` over the players."""
        return self.all_players.error_rms

    @property
    def all_players(self) -> "Totals":
        """The metrics aggregated over all players. They remain available after per-player metrics are dropped."""
        if self.totals is not None:
            return self.totals
        regrets, errors = (
            values if values is None or self.present is None else values[self.present]
            for values in (self.regrets, self.errors)
        )
        return Totals(
            None if regrets is None else float(regrets.max()),
            None if regrets is None else float(regrets.mean()),
            None if errors is None else float(np.sqrt((errors**2).mean())),
        )

    def without_players(self) -> "Record":
        """Returns a copy that has only the aggregate metrics."""
        return replace(self, players=(), regrets=None, errors=None, totals=self.all_players)


@dataclass(frozen=True)
class Totals:
    """The metrics of one moment, aggregated over the players. Each is None if it does not apply.

    Arguments:
        nash_gap: the largest regret, in nats.
        regret_mean: the mean regret, in nats.
        error_rms: the root mean square difference between the players' mean parameters and their equilibrium values,
            taken over all players and parameters.
    """

    nash_gap: float | None
    regret_mean: float | None
    error_rms: float | None


_KEPT = 2048
"""The maximum number of records in a trace.

The number must be even, because the ring buffer has the next odd number of slots, and needs the extra slot for the
record that triggers thinning.
"""

_IN_MEMORY = 2**24
"""The size in bytes above which the file of a trace moves from memory to disk."""


@final
class Trace(Sequence[Record]):
    """The records of a run, evenly thinned to at most 2,048, so that memory does not grow with time.

    Per-player metrics are stored in a temporary file, and are read whenever a record is accessed. Code that iterates
    over a long trace should therefore keep only the values that it needs, not the records. For each player, the trace
    keeps only counts, staleness and mean parameters; see `PlayerArrays.of`.

    Arguments:
        records: the initial records.
        detailed: the number of newest records that keep their per-player metrics, or None if all records do.

    Attributes:
        together: the same records with aggregate metrics only. These are held in memory.
    """

    def __init__(self, records: Iterable[Record] = (), detailed: int | None = None) -> None:
        self.together: list[Record] = []
        self._detailed = _KEPT if detailed is None else min(detailed, _KEPT)
        self._stride, self._count = 1, 0
        # The file is a ring of equal slots: record n of the run is in slot n mod `_slots`. Their number is odd and the
        # stride a power of two, so the records that are kept never share a slot, and thinning moves nothing.
        self._slots, self._slot_size = self._detailed | 1, 0
        self._sizes: list[int] = []  # The bytes of each record of `together` in the file, or 0 once dropped.
        self._file = tempfile.SpooledTemporaryFile(_IN_MEMORY)  # noqa: SIM115 - it lives as long as the trace
        weakref.finalize(self, self._file.close)
        for record in records:
            self.append(record)

    def append(self, record: Record, *, means: bool = True) -> None:
        """Adds a record, unless it is skipped to keep the trace within its size limit.

        Arguments:
            record: a record that is later than all others.
            means: whether to keep the mean parameters.
        """
        if self._count % self._stride == 0:
            data = _encode(record, means=means)
            if len(data) > self._slot_size:  # Widen the slots from last to first, so that none is overwritten.
                for slot in reversed(range(min(self._count, self._slots))):
                    self._file.seek(slot * self._slot_size)
                    self._write(slot * len(data), self._file.read(self._slot_size))
                self._slot_size = len(data)
            self._write(self._count % self._slots * self._slot_size, data)
            self.together.append(record.without_players())
            self._sizes.append(len(data))
            if len(self) > _KEPT:
                self.together, self._sizes = self.together[::2], self._sizes[::2]
                self._stride *= 2
            if len(self) > self._detailed:
                self._sizes[-1 - self._detailed] = 0
        self._count += 1

    def __len__(self) -> int:
        return len(self.together)

    @overload
    def __getitem__(self, at: int) -> Record: ...
    @overload
    def __getitem__(self, at: slice) -> LazySequence[Record]: ...
    def __getitem__(self, at: int | slice) -> Record | LazySequence[Record]:
        return LazySequence(len(self), self._read)[at]

    def __reduce__(self) -> tuple[Any, ...]:
        return Trace, (list(self),)

    def _read(self, number: int) -> Record:
        size, record = self._sizes[number], self.together[number]
        if not size:
            return record
        self._file.seek(number * self._stride % self._slots * self._slot_size)
        arrays = load(self._file.read(size))
        regrets, errors = arrays.pop("regrets", None), arrays.pop("errors", None)
        players: Sequence[PlayerView] = ()
        if arrays:
            moves, staleness, rejected = (arrays.pop(name) for name in ("moves", "staleness", "rejected"))
            mean, since_sent = arrays.pop("mean", None), arrays.pop("staleness_since_sent")
            players = PlayerArrays(moves, mean, arrays, staleness, rejected, staleness_since_sent=since_sent)
        return replace(record, players=players, regrets=regrets, errors=errors, totals=None)

    def _write(self, start: int, data: bytes) -> None:
        try:
            self._file.seek(start)
            self._file.write(data)
            self._file.flush()
        except OSError as error:
            error.add_note(
                f"A run stores the metrics of its players in {tempfile.gettempdir()}; free some space there, or set "
                "TMPDIR to a folder with more space."
            )
            raise


def aggregates_of(trace: Sequence[Record]) -> Sequence[Record]:
    """Returns the records of a trace with only their aggregate metrics, without reading per-player metrics."""
    return trace.together if isinstance(trace, Trace) else [record.without_players() for record in trace]


def _encode(record: Record, *, means: bool) -> bytes:
    """Serialises the per-player metrics of a record as safetensors, with one `[N, …]` array for each known metric."""
    arrays: dict[str, NDArray[Any] | None] = {"regrets": record.regrets, "errors": record.errors}
    if record.players:
        players = PlayerArrays.of(record.players, record.present)
        arrays |= {"moves": players.moves, "staleness": players.staleness, "rejected": players.rejected}
        arrays |= {"staleness_since_sent": players.staleness_since_sent}
        arrays |= {"mean": players.mean if means else None, **players.received}
    return save({name: np.ascontiguousarray(values) for name, values in arrays.items() if values is not None})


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
                solved = lru_cache(_KEPT)(closed_form_or_none)  # Only the graphs of records are solved.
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
