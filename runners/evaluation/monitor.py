"""Holds each observation against the equilibrium: regret and error."""

import contextlib
import logging
import tempfile
import weakref
from collections import defaultdict, deque
from collections.abc import Hashable, Iterable, Sequence
from dataclasses import dataclass, replace
from typing import Any, final, overload

import numpy as np
from numpy.typing import NDArray
from safetensors.numpy import load, save

from ...agents.measures import PlayerView
from ...games import FleetGame, Game, Prediction, predict
from ...games.fleet.game import FleetClosedForm
from ...games.fleet.prediction import FleetSchedule, predict_fleet
from ...games.phases import Phases
from ...games.theory.costs import honest_players
from ...games.theory.equilibrium import ClosedForm, NoClosedFormError
from ...games.theory.mixtures import expected_mixtures, total_variation
from ...games.theory.replay import MoveLog, Replay, ReplayError, replay
from ...games.theory.schedule import Schedule
from ...games.theory.tables import TableClosedForm, closed_form_of
from ...topology import GraphSequence
from ...topology.old_names import old_member, takes_old
from ..engines.observation import LazySequence, Observation, PlayerArrays
from .comparison import is_certain, measured_slope
from .examiner import Examiner, Measurement
from .senders import RunningMean, SenderScores, score_senders


@dataclass(frozen=True, eq=False)
class Record:
    """One observation beside what the closed form of the game says of it; None where there is no closed form.

    Arguments:
        time: moves per player.
        seconds: since the first publication.
        messages: delivered so far.
        bytes: of their values.
        players: in the order of the graph.
        regrets: in nats, `[N]`; NaN for players that are absent.
        errors: root mean square over the statistics of μ_i − μ*_i, `[N]`; NaN for players that are absent.
        amplitude: of the error along the mode whose speed is measured.
        undelivered: messages that never reached their listener.
        totals: figures of all players together, where those of each are no longer held.
        present: which players take part, `[N]`; None for all. Figures of all players together are of these.
        honest: which players keep to the rules, `[N]`; None where all do.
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

    @staticmethod
    def of(
        observed: Observation,
        regrets: NDArray[np.float64] | None,
        errors: NDArray[np.float64] | None,
        amplitude: float | None,
    ) -> "Record":
        """The record of an observation and of what is known of it; arguments as above."""
        return Record(
            observed.time,
            observed.seconds,
            observed.messages,
            observed.bytes,
            observed.players,
            regrets,
            errors,
            amplitude,
            observed.undelivered,
        )

    @property
    def honest_error_rms(self) -> float | None:
        """Root mean square of `errors` over the honest players that take part; None where all are honest."""
        if self.honest is None or self.errors is None:
            return None
        errors = self.errors[self.honest if self.present is None else self.honest & self.present]
        return float(np.sqrt((errors**2).mean())) if len(errors) else None

    @property
    def nash_gap(self) -> float | None:
        """The largest regret."""
        return self.all_players.nash_gap

    @property
    def regret_mean(self) -> float | None:
        """The mean regret."""
        return self.all_players.regret_mean

    @property
    def error_rms(self) -> float | None:
        """Root mean square over the players of `errors`."""
        return self.all_players.error_rms

    @property
    def all_players(self) -> "Totals":
        """Figures of all players together. They stay when those of each player are dropped."""
        if self.totals is not None:
            return self.totals
        regrets, errors = (
            found if found is None or self.present is None else found[self.present]
            for found in (self.regrets, self.errors)
        )
        return Totals(
            None if regrets is None else float(regrets.max()),
            None if regrets is None else float(regrets.mean()),
            None if errors is None else float(np.sqrt((errors**2).mean())),
        )

    def without_players(self) -> "Record":
        """The same record, with the figures of all players together alone."""
        return replace(self, players=(), regrets=None, errors=None, totals=self.all_players)


@dataclass(frozen=True)
class Totals:
    """Figures of all players together at one moment; None where they do not apply.

    Arguments:
        nash_gap: the largest regret, in nats.
        regret_mean: the mean regret, in nats.
        error_rms: root mean square of μ_i − μ*_i over players and statistics.
    """

    nash_gap: float | None
    regret_mean: float | None
    error_rms: float | None


_KEPT = 2048

_IN_MEMORY = 2**24
"""Bytes of a trace from which on its file is on disk."""


@final
class Trace(Sequence[Record]):
    """The records of a run, evenly thinned to at most 2,048, so that memory does not grow with time.

    Figures of single players are in an unnamed temporary file, and each record reads its own whenever it is asked for.
    A pass over a long trace should therefore keep what it needs of a record, not the record. The trace knows
    players by their counts, staleness and mean parameters alone; see `PlayerArrays.of`.

    Arguments:
        records: the first ones.
        detailed: how many of the newest records have figures of single players; None for all.

    Attributes:
        together: the same records with figures of all players together alone, which are in memory.
    """

    def __init__(self, records: Iterable[Record] = (), detailed: int | None = None) -> None:
        self.together: list[Record] = []
        self._detailed = _KEPT if detailed is None else detailed
        self._stride, self._seen = 1, 0
        self._places: list[tuple[int, int]] = []
        self._free: defaultdict[int, list[int]] = defaultdict(list)
        self._end = 0
        self._file = tempfile.SpooledTemporaryFile(_IN_MEMORY)  # noqa: SIM115 - it lives as long as the trace
        weakref.finalize(self, self._file.close)
        for record in records:
            self.append(record)

    def append(self, record: Record, *, means: bool = True) -> None:
        """Adds a record, if it is not one of those that are thinned out.

        Arguments:
            record: a later one than all others.
            means: whether mean parameters are kept.
        """
        if self._seen % self._stride == 0:
            self.together.append(record.without_players())
            self._places.append(self._write(save(_arrays(record, means=means))))
            if len(self.together) > _KEPT:
                for place in self._places[1::2]:
                    self._forget(place)
                self.together, self._places = self.together[::2], self._places[::2]
                self._stride *= 2
            if len(self._places) > self._detailed:
                self._forget(self._places[-1 - self._detailed])
                self._places[-1 - self._detailed] = _NOWHERE
        self._seen += 1

    def __len__(self) -> int:
        return len(self.together)

    @overload
    def __getitem__(self, at: int) -> Record: ...
    @overload
    def __getitem__(self, at: slice) -> LazySequence[Record]: ...
    def __getitem__(self, at: int | slice) -> Record | LazySequence[Record]:
        if isinstance(at, slice):
            return LazySequence(len(self), self._read)[at]
        return self._read(range(len(self))[at])

    def __reduce__(self) -> tuple[Any, ...]:
        return Trace, (list(self),)

    def _read(self, number: int) -> Record:
        (start, size), record = self._places[number], self.together[number]
        if not size:
            return record
        self._file.seek(start)
        found = load(self._file.read(size))
        regrets, errors = found.pop("regrets", None), found.pop("errors", None)
        players: Sequence[PlayerView] = ()
        if found:
            moves, staleness, rejected = (found.pop(name) for name in ("moves", "staleness", "rejected"))
            players = PlayerArrays(moves, found.pop("mean", None), found, staleness, rejected)
        return replace(record, players=players, regrets=regrets, errors=errors, totals=None)

    def _write(self, data: bytes) -> tuple[int, int]:
        """Puts data where there was as much that is forgotten, or else at the end; returns where, and its size."""
        free = self._free[len(data)]
        start = free.pop() if free else self._end
        self._end = max(self._end, start + len(data))
        try:
            self._file.seek(start)
            self._file.write(data)
            self._file.flush()
        except OSError as error:
            error.add_note(
                f"A run keeps figures of its players in {tempfile.gettempdir()}; make room there, or let TMPDIR name a "
                "folder that has more."
            )
            raise
        return start, len(data)

    def _forget(self, place: tuple[int, int]) -> None:
        start, size = place
        if size:
            self._free[size].append(start)


_NOWHERE = (0, 0)


def _arrays(record: Record, *, means: bool) -> dict[str, NDArray[Any]]:
    """The figures of single players, name → `[N, …]`; what is not known is missing."""
    found: dict[str, NDArray[Any] | None] = {"regrets": record.regrets, "errors": record.errors}
    if record.players:
        players = PlayerArrays.of(record.players, record.present)
        found |= {"moves": players.moves, "staleness": players.staleness, "rejected": players.rejected}
        found |= {"mean": players.mean if means else None, **players.received}
    return {name: np.ascontiguousarray(values) for name, values in found.items() if values is not None}


def average(arrays: Iterable[NDArray[Any]]) -> NDArray[np.float64] | Any:
    """The mean of arrays of one shape, of which it needs one at a time; None if there are none."""
    total, count = np.zeros(()), 0
    for count, array in enumerate(arrays, 1):  # noqa: B007 - the last one is their number
        total = total + array
    return total / count if count else None


WINDOW = 0.25
"""The last share of a run or phase, over which stationary figures are taken."""

_FLEET_FIGURES = 5_000_000
"""Records × players of a game of arrays of which the trace has figures of single players."""


@takes_old(stages="phases")
class Monitor:
    """Turns observations into records and keeps a bounded trace of them for the summary.

    Stationary figures are means over the last quarter of the run, but only since the last player came or went.

    Arguments:
        schedule: which prediction it is held against.
        graphs: graphs that take over from each other; each moment is then held against the equilibrium of its graph.
        unit: length of a unit of the records' time, in that of `graphs`.
        examiner: examines measurements; they are not kept without one.
        phases: of presence, each with its prediction; made from `graphs` and the one schedule by default.
            Those absent are left out, `prediction` is that of the last phase, with NaN as floors of the absent.
        known: what formulas say of the game and schedule, where the caller has it already.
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
    ) -> None:
        self.phases, self.phase = phases, 0
        self._graphs = graphs
        self.players: Sequence[Hashable] = game.players
        self.closed_form: ClosedForm | FleetClosedForm | TableClosedForm | None
        self.prediction: Prediction
        self._is_fleet = isinstance(game, FleetGame)
        self._game = None if isinstance(game, FleetGame) else game
        if isinstance(game, FleetGame):
            if not isinstance(schedule, FleetSchedule):
                raise ValueError(f"schedule is {schedule!r}, expected a FleetSchedule for a game of arrays")
            import joblib  # a quarter of a second that only games of arrays pay

            self.closed_form = FleetClosedForm(game, joblib.cpu_count())
            self.prediction = predict_fleet(game, schedule, closed_form=self.closed_form)[0]
        else:
            if isinstance(schedule, FleetSchedule):
                raise ValueError(f"schedule is {schedule!r}, expected a Schedule; see games.theory.Schedule")
            plain = schedule
            if graphs is not None and graphs.elastic and phases is None:
                self.phases = Phases(game, graphs, unit, lambda _: plain)
            if self.phases is None:
                self.closed_form = _closed_form(game)
                self.prediction = known or predict(game, schedule, closed_form=self.closed_form)
            else:
                self.closed_form = self.phases.closed_form(0)
                last = len(self.phases) - 1
                self.prediction = replace(self.phases.prediction(last), floors=self.phases.all_floors(last))
                graphs = None
        self._pieces: list[tuple[float, ClosedForm | TableClosedForm | None]] = []  # start and oracle of each graph
        if graphs is not None and isinstance(game, Game):
            for piece in graphs:
                played = Game(piece.graph, game.specs, anchored=game.anchored)
                self._pieces.append((piece.start / unit, _closed_form(played)))
        if self._pieces:
            self.prediction = replace(self.prediction, mode=None)  # each graph has modes of its own
        self._named = isinstance(game, Game) and any(s.family is not None for s in game.specs.values())
        self.trace = Trace(detailed=max(1, _FLEET_FIGURES // len(self.players)) if self._is_fleet else None)
        self.measurements: list[Measurement] = []
        self._examiner = examiner
        self.last: Record | None = None
        self.honest = None
        if isinstance(game, Game) and not (honest := honest_players(game.specs, game.players)).all():
            self.honest = honest
        self.shares = SharesTrace(self.players)
        self._log = None if self._is_fleet else MoveLog(len(self.players))
        self._late_means = RunningMean()

    def read(self, observed: Observation) -> Record:
        """The record of an observation, which is also added to the trace."""
        if self.phases is not None:
            return self._read_phase(observed, self.phases)
        mode = self.prediction.mode
        regrets = errors = amplitude = None
        for start, closed_form in self._pieces:
            if start <= observed.time:
                self.closed_form = closed_form
        if isinstance(self.closed_form, TableClosedForm):
            tables = [view.mean for view in observed.players if view.mean is not None]
            if len(tables) == len(self.players):
                regrets, errors = self.closed_form.regrets(tables), self.closed_form.errors(tables)
                amplitude = mode.amplitude(self.closed_form.deviation(tables)) if mode else None
        elif self.closed_form is not None and (means := observed.means) is not None:
            regrets, errors = self.closed_form.regrets(means), self.closed_form.errors(means)
            amplitude = mode.amplitude(means - self.closed_form.equilibrium) if mode else None
            self._late_means.add(observed.time, means)
        record = self._keep(Record.of(observed, regrets, errors, amplitude))
        if observed.close and self._examiner is not None:
            self.measurements.append(self._examiner.examine(observed))
        return record

    def remember(self, record: Record) -> None:
        """Adds a record of the same run, as read back from disk, to the trace."""
        if self.phases is not None:
            self._enter(record.time, self.phases)
            record = replace(record, present=self.phases.present[self.phase])
        self._late_means.add(record.time, None)
        self._keep(record)

    def _enter(self, time: float, phases: Phases) -> None:
        self.phase = phases.at(time)
        self.closed_form = phases.closed_form(self.phase)

    def _read_phase(self, observed: Observation, phases: Phases) -> Record:
        """The record of those present; of the others nothing is asked."""
        self._enter(observed.time, phases)
        number, closed_form = self.phase, phases.closed_form(self.phase)
        present = phases.present[number]
        regrets = errors = amplitude = None
        means = [v.mean for v, here in zip(observed.players, present, strict=True) if here]
        known = [m for m in means if m is not None]
        if closed_form is not None and len(known) == len(means):
            mode = self.prediction.mode if number == len(phases) - 1 else None
            if isinstance(closed_form, TableClosedForm):
                found = closed_form.regrets(known), closed_form.errors(known)
            else:
                mu = np.stack(known)
                found = closed_form.regrets(mu), closed_form.errors(mu)
                amplitude = mode.amplitude(mu - closed_form.equilibrium) if mode else None
            regrets, errors = (phases.spread(values, number) for values in found)
        record = self._keep(replace(Record.of(observed, regrets, errors, amplitude), present=present))
        if observed.close and self._examiner is not None:
            self.measurements.append(examine_present(self._examiner, observed, phases))
        return record

    @property
    def changing(self) -> bool:
        """Whether the graph is not one and the same throughout."""
        return bool(self._pieces) or self.phases is not None

    @property
    def evidence(self) -> Sequence[Record]:
        """The records from which a run is diagnosed.

        They are the trace where the game has a closed form. Elsewhere class shares may still have one: the share of a
        class is a mean over a model's rows, and its equilibrium is Σ_j B_ij h_j for any model that can represent a
        mixture. There is then one record for each measurement, whose errors are those of the class shares.
        """
        predicted = None if self._examiner is None else self._examiner.predicted
        if (
            self.closed_form is not None
            or predicted is None
            or self.changing
            or self._named
            or np.isnan(predicted).any()
        ):
            return self.trace
        place = {record.time: k for k, record in enumerate(self.trace.together)}
        found = []
        for measurement in self.measurements:
            shares = [s for s in measurement.shares if s is not None]
            if measurement.time in place and len(shares) == len(predicted):
                errors = np.sqrt(((np.stack(shares) - predicted) ** 2).mean(axis=1))
                found.append((place[measurement.time], errors))
        if not found:
            return self.trace
        return LazySequence(len(found), lambda k: replace(self.trace[found[k][0]], errors=found[k][1]))

    @property
    def window(self) -> Sequence[Record]:
        """The records of the last quarter of the run, but none before the last player came or went."""
        if not self.trace:
            return []
        start = self._late
        late = [k for k, record in enumerate(self.trace.together) if record.time >= start]
        return LazySequence(len(late), lambda k: self.trace[late[k]])

    @property
    def _late(self) -> float:
        """When the window begins."""
        start = self.trace.together[-1].time * (1 - WINDOW)
        return start if self.phases is None else max(start, self.phases.starts[-1])

    def regrets(self) -> NDArray[np.float64] | None:
        """Mean regret of each player over the window, in nats: `[N]`."""
        return average(r.regrets for r in self.window if r.regrets is not None)

    def errors(self) -> NDArray[np.float64] | None:
        """Root mean square error of each player over the window: `[N]`."""
        squares = average(r.errors**2 for r in self.window if r.errors is not None)
        return None if squares is None else np.sqrt(squares)

    def nash_gap(self) -> float | None:
        """Mean over the window of the largest regret, in nats."""
        regrets = [gap for r in self.window if (gap := r.nash_gap) is not None]
        return float(np.mean(regrets)) if regrets else None

    def rate(self) -> float | None:
        """Slope of the log-error along the predicted mode, by `comparison.measured_slope`; None where there is none."""
        mode = self.prediction.mode
        if mode is None:
            return None
        begun = 0.0 if self.phases is None else self.phases.starts[-1]
        kept = [r for r in self.trace.together if r.time >= begun]
        times, amplitudes = [r.time - begun for r in kept], [r.amplitude for r in kept]
        slope = measured_slope(times, amplitudes, mode, self.prediction.schedule)
        return None if slope is None else slope.value

    def replayed(self) -> Prediction:
        """The prediction with a replay of the moves that were made, and floors and rate of that schedule.

        In rounds where everything arrives the floors from before the run are exact, and stay. So does all of the
        prediction where the moves are not known, or theory says nothing of them.
        """
        mode, now = self.prediction.mode, self.prediction
        vector = None if mode is None else mode.vector
        if vector is not None and self.phases is not None:
            vector = np.nan_to_num(self.phases.spread(vector, len(self.phases) - 1))
        try:
            found = self._replay(vector)
        except (NoClosedFormError, ReplayError) as error:
            logging.getLogger(__name__).info("the run is not replayed: %s", error)
            return now
        now = replace(now, replay=found)
        if now.noise_floor_rms == 0 or is_certain(now.schedule):
            return now  # a step that decreases never reaches its floor, which is 0
        times = np.array([record.time for record in self.trace.together])
        late = times >= self._late
        # Where the equilibrium moves with the graph, the lag behind it never fades, and belongs to the floor.
        squares = (found.squares if self._pieces else found.variances)[late].mean(axis=0)
        slope = None
        if mode is not None and found.amplitudes is not None and found.noise is not None:
            mode = replace(mode, noise=float(found.noise[late].mean()))
            slope = measured_slope(times.tolist(), found.amplitudes.tolist(), mode, now.schedule)
        return replace(
            now,
            floors=np.sqrt(squares),
            noise_floor_rms=float(np.sqrt(np.nanmean(squares))),
            rate=now.rate if slope is None else slope.value,
            mode=mode,
        )

    def _replay(self, vector: NDArray[Any] | None) -> Replay:
        """What the moves of the run let expect; graphs that took over from each other have an equilibrium each."""
        if self._log is None or self._game is None:
            raise ReplayError("the players are arrays")
        if not self.changing and not isinstance(self.closed_form, ClosedForm):
            raise NoClosedFormError("the game has no equilibrium in closed form")
        if self._log.lack:
            raise ReplayError(self._log.lack)
        times = [record.time for record in self.trace.together]
        return replay(
            self._game,
            self._log,
            np.stack([PlayerArrays.of(record.players).moves for record in self.trace]),
            graphs=() if self._graphs is None else self._graphs.graphs,
            equilibrium=(lambda k: self._equilibrium(times[k])) if self.changing else None,
            closed_form=None if self.changing or not isinstance(self.closed_form, ClosedForm) else self.closed_form,
            vector=vector,
            since=int(np.searchsorted(times, self._late_means.since)),
        )

    looks = old_member("compared_measurements")

    def compared_measurements(self) -> tuple[Measurement, ...]:
        """The measurements, held against the class shares that the messages heard let expect at each moment."""
        private = None if self._examiner is None or self.changing else self._examiner.private
        times = [record.time for record in self.trace.together]
        seen = [k for k, measurement in enumerate(self.measurements) if measurement.time in times]
        if private is None or self._log is None or self._game is None or not seen:
            return tuple(self.measurements)
        made = np.stack(
            [PlayerArrays.of(self.trace[times.index(self.measurements[k].time)].players).moves for k in seen]
        )
        found = list(self.measurements)
        with contextlib.suppress(NoClosedFormError, ReplayError):
            for k, expected in zip(seen, expected_mixtures(self._game, self._log, made, private), strict=True):
                surprises = tuple(
                    None if shares is None or not told.any() else total_variation(shares, told)
                    for shares, told in zip(found[k].shares, expected, strict=True)
                )
                found[k] = replace(found[k], surprises=surprises)
        return tuple(found)

    def senders(self, replay: Replay | None) -> SenderScores | None:
        """How far messages are from their senders' models; None where theory cannot tell, or the graph changes.

        Arguments:
            replay: that of `replayed`.
        """
        mean, closed_form = self._late_means.mean, self.closed_form
        if replay is None or mean is None or self.changing or not isinstance(closed_form, ClosedForm):
            return None
        if self._game is None or any(self._game.specs[p].gossip.every is None for p in self._game.players):
            return None  # a player that speaks once does not push the others for good
        return score_senders(replay, mean, closed_form)

    def _equilibrium(self, time: float) -> NDArray[np.float64]:
        """μ* of the graph in force at a time, `[N, d]`, NaN for the absent."""
        if self.phases is not None:
            number = self.phases.at(time)
            found = self.phases.closed_form(number)
        else:
            found = next(closed_form for start, closed_form in reversed(self._pieces) if start <= time)
        if not isinstance(found, ClosedForm):
            raise NoClosedFormError("there is a time without an equilibrium in closed form")
        return found.equilibrium if self.phases is None else self.phases.spread(found.equilibrium, number)

    def _keep(self, record: Record) -> Record:
        if self.honest is not None:
            record = replace(record, honest=self.honest)
        self.shares.add(record.time, record.players)
        if self._log is not None:
            views = record.players
            heard = views.heard if isinstance(views, PlayerArrays) else [view.heard for view in views]
            for k, rows in enumerate(heard or [None]):
                self._log.add(k, rows)
        self.last = record
        if self._is_fleet:  # a million views would not fit into the trace
            self.trace.append(replace(record, players=()))
        else:
            self.trace.append(record, means=self.closed_form is None or isinstance(record.players, PlayerArrays))
        return record


def _closed_form(game: Game) -> ClosedForm | TableClosedForm | None:
    try:
        return closed_form_of(game)
    except NoClosedFormError:
        return None


_NUMBERS_KEPT = 200_000


@final
class SharesTrace:
    """The shares of the newest records, as many as 200,000 numbers hold; nothing if no player has a defence.

    Arguments:
        players: in the order of records.
    """

    def __init__(self, players: Sequence[Hashable]) -> None:
        self._players = players
        self._kept: deque[tuple[float, dict[tuple[int, Hashable], float]]] = deque()
        self._numbers = 0

    def add(self, time: float, views: Sequence[PlayerView]) -> None:
        """Remembers what one record shows."""
        if not isinstance(views, list):  # arrays of a fleet, which has no defences
            return
        found = {(i, j): share for i, v in enumerate(views) for j, share in (v.shares or {}).items()}
        if not found:
            return
        self._kept.append((time, found))
        self._numbers += len(found)
        while self._numbers > _NUMBERS_KEPT and len(self._kept) > 1:
            self._numbers -= len(self._kept.popleft()[1])

    def mean(self, since: float, listening: NDArray[np.float64]) -> NDArray[np.float64] | None:
        """The mean row of α that each listener learned from since a time: `[N, N]`; None if no player has a defence.

        Arguments:
            since: records before it are left out.
            listening: `[N, N]`, the rows of those without a defence, α_ii on the diagonal.
        """
        kept = [found for time, found in self._kept if time >= since]
        if not kept:
            return None
        place = {player: k for k, player in enumerate(self._players)}
        mean = np.array(listening, np.float64)
        defended = sorted({i for found in kept for i, _ in found})
        mean[defended] = 0.0
        for found in kept:
            for (i, sender), share in found.items():
                mean[i, place[sender]] += share / len(kept)
        for i in defended:
            mean[i, i] = 1.0 - mean[i].sum()
        return mean


def examine_present(examiner: Examiner, observed: Observation, phases: Phases) -> Measurement:
    """What a close observation shows of those present, held against the shares predicted of their phase."""
    number = phases.at(observed.time)
    measurement = replace(examiner, game=phases.games[number]).examine(observed)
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
