"""Keeps the records and measurements of a run."""

import math
from collections.abc import Hashable, Iterable, Sequence
from dataclasses import replace
from typing import Any, cast

import numpy as np
from numpy.typing import NDArray

from ...agents.metrics.ragged import Ragged
from ...agents.metrics.view_table import ViewTable
from ...agents.metrics.views import PlayerView
from ...games import Game
from ...games.exchange.settings import merges_parameters
from ...games.families.base import Array
from ...games.phases import Change, Phases
from ...games.theory.costs import honest_players
from ...games.theory.equilibrium import row_rms
from ...games.theory.replays.move_log import MoveLog
from ..engines.observation import LazySequence, Observation, PlayerArrays
from .consensus_distance import ConsensusMeter
from .diagnosis.comparison import RunningMean
from .measurement import Evaluator, Measurement, examine_present
from .mmd.meter import DistanceMeter
from .origin import Origin
from .reference.base import Reference
from .trace import Record, Trace
from .weight_trace import SharesTrace


def average(arrays: Iterable[NDArray[Any]]) -> Array | Any:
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
    left. Absent players are left out of the metrics.

    Arguments:
        reference: what the run is compared with. It supplies the errors and regrets of each record.
        examiner: the `Examiner` that evaluates measurements. If it is None, no measurements are kept.
        mean_outage: the mean duration of a player's outage; see `Traits`. It is used to distinguish slow players from
            players that have stopped.
        origin: the state at the fork, if the run is a branch with changed settings. The times of `reference`, `trace`
            and `last` then count from the fork. Measurements and the records that are passed or returned do not.

    Attributes:
        meter: it supplies the errors instead of the reference if the players share no exponential family, or is None.
        move_rate: as in `Traits`.
    """

    def __init__(
        self,
        reference: Reference,
        *,
        examiner: Evaluator | None = None,
        mean_outage: float = np.inf,
        origin: Origin | None = None,
    ) -> None:
        game = reference.game
        self.reference, self.examiner, self.mean_outage = reference, examiner, mean_outage
        self.players: Sequence[Hashable] = game.players
        self._arrays = not isinstance(game, Game)
        self.trace = Trace(detailed=max(1, _FLEET_FIGURES // len(self.players)) if self._arrays else None)
        self.measurements: list[Measurement] = []
        self.last: Record | None = None
        self.honest = None
        if isinstance(game, Game) and not (honest := honest_players(game.specs, game.players)).all():
            self.honest = honest
        self._consensus = ConsensusMeter(game) if isinstance(game, Game) and merges_parameters(game.exchange) else None
        self.shares = SharesTrace(self.players)
        self.log = MoveLog(0 if self._arrays else len(self.players))
        self.late_means = RunningMean()
        self.meter: DistanceMeter | None = None
        self.move_rate: float | None = None
        self.origin = origin
        self.began = 0.0 if origin is None else origin.time
        self.newest: Record | None = None  # Like `last`, but counted from the start of the run.
        self._first: Record | None = None  # The record at the fork.
        self._pooled_alone: float | None = None  # In a branch, the `pooled_mean` before the first move.
        self._rounded: dict[float, float] = {}  # The times that subtracting and adding `began` would change.
        if origin is not None:
            self.log.skipped[:] = origin.moves
            self.log.earlier = origin.messages

    def read(self, observed: Observation) -> Record:
        """Converts an observation into a record, adds it to the trace, and returns it."""
        since = replace(observed, time=observed.time - self.began, players=observed._views) if self.began else observed
        record, means = self.reference.compare(since)
        if means is not None and self.reference.phases is None and not self._arrays:
            self.late_means.add(since.time, means)
        if self._consensus is not None:
            distance = self._consensus.distance(observed, self._present_at(since.time))
            record = replace(record, consensus_distance=distance)
        record = self._keep(record, observed.time, means)
        if observed.has_measurement and self.examiner is not None:
            measurement = examine_present(self.examiner, since, self.reference.phases)
            self.measurements.append(replace(measurement, time=observed.time))
        return record

    def remember(self, record: Record) -> None:
        """Adds a stored record of this run to the trace, after the record has been read back from disk."""
        if record.time == 0 and self.began:
            self._pooled_alone = record.pooled_mean
        if record.time >= self.began:
            self.late_means.add(record.time - self.began, None)
            self._keep(replace(record, time=record.time - self.began), record.time)
        elif record.time == 0 and self.meter is not None:  # Its first messages define the equilibrium of a branch too.
            self._pooled_alone = self.meter.read(record, self.log.offsets).pooled_mean

    def whole_time(self, time: float) -> float:
        """Converts the time of a record in the trace to the time since the start of the run."""
        return self._rounded.get(time, self.began + time)

    @property
    def missed_clocks(self) -> bool:
        """Whether the players made less than half of the moves that their real-time clocks asked for."""
        if self.move_rate is None or self.last is None:
            return False
        return self.last.time < self.move_rate * self.last.seconds / 2

    @property
    def period(self) -> int:
        """The index of the reference's period in which the newest record lies."""
        return 0 if self.last is None else self.reference.period_at(self.last.time)

    @property
    def phase(self) -> int:
        """The index of the current phase, counted from 0. A new phase begins when a player joins or leaves."""
        return 0 if self.reference.phases is None else self.period

    def change(self, phase: int, error_rms: float | None = None) -> Change:
        """Returns the joins and leaves with which a phase begins, at their time since the start of the run."""
        change = cast("Phases", self.reference.phases).change(phase, error_rms)
        return replace(change, time=self.began + change.time)

    @property
    def times(self) -> Array:
        """The time of each record in the trace, `[T]`."""
        return np.array([record.time for record in self.trace.together])

    @property
    def window_start(self) -> float:
        """The time at which `window` begins."""
        return max(self.trace.together[-1].time * (1 - WINDOW), self.reference.last_join_or_leave)

    @property
    def window(self) -> Sequence[Record]:
        """The records over which stationary metrics are averaged.

        These are the records of the last quarter of the run. If a player joined or left, only later records count.
        """
        if not self.trace:
            return []
        late = np.flatnonzero(self.times >= self.window_start)
        return LazySequence(len(late), lambda k: self.trace[int(late[k])])

    def regrets(self) -> Array | None:
        """Returns each player's regret in nats, `[N]`, averaged over the end of the run; see `window`."""
        return average(r.regrets for r in self.window if r.regrets is not None)

    def errors(self) -> Array | None:
        """Returns each player's root mean square error, `[N]`, over the end of the run; see `window`."""
        squares = average(r.errors**2 for r in self.window if r.errors is not None)
        return None if squares is None else np.sqrt(squares)

    def nash_gap(self) -> float | None:
        """Returns the Nash gap (the largest regret) in nats, averaged over the end of the run; see `window`."""
        regrets = [gap for r in self.window if (gap := r.nash_gap) is not None]
        return float(np.mean(regrets)) if regrets else None

    def pooled_distances(self) -> dict[str, float] | None:
        """Returns the distances from the pooled data at the `first` record and, averaged, at the end; see `window`."""
        records = [record for record in self.trace.together if record.pooled_mean is not None]
        late = [(record.pooled_mean, record.pooled_worst) for record in records if record.time >= self.window_start]
        if not late:
            return None
        mean, worst = np.array(late).mean(axis=0).tolist()
        earlier = [record.error_rms for record in self.trace.together if record.time < records[0].time]
        if np.isfinite(np.array(earlier, float)).any():  # A release without this distance has begun the run.
            return {"first": math.nan, "mean": mean, "worst": worst}
        first = self._pooled_alone if self.began else records[0].pooled_mean
        return {"first": cast("float", first), "mean": mean, "worst": worst}

    def _present_at(self, time: float) -> NDArray[np.bool_] | None:
        phases = self.reference.phases
        return None if phases is None else phases.present[self.reference.period_at(time)]

    def _keep(self, record: Record, time: float, means: Array | None = None) -> Record:
        """Completes a record, given any `means` of the present players, and adds it to the trace and the move log.

        The time of the record counts from any fork. The result has the given `time` instead.
        """
        reference = self.reference
        is_at_fork = self.origin is not None and self._first is None
        if not self._arrays and not is_at_fork:
            log_moves(self.log, record.players)
        if reference.phases is not None:
            record = replace(record, present=self._present_at(record.time))
        if self.honest is not None:
            record = replace(record, honest=self.honest)
        if self.meter is not None:
            record = self.meter.read(record, self.log.offsets - self.log.skipped)
        elif means is not None and reference.pooled is not None:
            distances = row_rms(means - reference.pooled)
            if reference.phases is not None:
                distances = reference.phases.spread(distances, reference.period_at(record.time))
            record = record._with_pooled(distances)
        self.newest, views = record, record.players
        if self.origin is not None:
            self._first = self._first or record
            self.newest = replace(record, time=time)
            if self.began + record.time != time:
                self._rounded[record.time] = time
            record = record._since(self._first)
        self.last = record
        if self._arrays:  # A million views would not fit into the trace.
            self.trace.append(replace(record, players=()))
            return self.newest
        self.shares.add(record.time, views)
        without_errors = reference.reason is not None or reference.closed_form_at(record.time) is None
        self.trace.append(record, means=without_errors or isinstance(views, PlayerArrays))
        return self.newest


def log_moves(log: MoveLog, views: Sequence[PlayerView]) -> None:
    """Adds the moves that the players report in one observation to a log."""
    heard = views.heard if isinstance(views, PlayerArrays | ViewTable) else [view.heard for view in views]
    logs = Ragged.of(heard or [None])
    if not logs.known.all():
        log.add(int(logs.known.argmin()), None)
    for players, rows in logs.groups():
        log.extend(players, rows)
