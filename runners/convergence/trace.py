"""The record of one observation, and the bounded trace of a run's records."""

import tempfile
import weakref
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, final, overload

import numpy as np
from numpy.typing import NDArray
from safetensors.numpy import load, save

from ...agents.metrics.declaration import NON_NEGATIVE, Declaration
from ...agents.metrics.recorded import STALENESS
from ...agents.metrics.view_table import ViewTable
from ...agents.metrics.views import PlayerView
from ...games.theory.equilibrium import rms, root_mean_square
from ...topology._support.reprs import short_repr
from ..engines.observation import LazySequence, Observation, PlayerArrays, total_moves


@dataclass(frozen=True, eq=False)
class Record:
    """The metrics of a run at one observation, including the players' distance from the equilibrium.

    If the game has no closed form, `regrets` and `amplitude` are None. The mean parameters behind `errors` are then the
    mean random features of generated rows, so that an error estimates a maximum mean discrepancy (MMD).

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
        consensus_distance: the mean squared distance of the players' parameters from their mean. It is None unless the
            players exchange parameters. For networks, it is known only at measurements.
        pooled_mean, pooled_worst: the mean and the largest distance of an honest player from the pooled private rows,
            in the unit of `errors`. The target does not depend on the graph, the weights or a rule.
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
    totals: Totals | None = None
    present: NDArray[np.bool_] | None = None
    honest: NDArray[np.bool_] | None = None
    simulated_time: float | None = None
    moves: float | None = None
    consensus_distance: float | None = None
    _estimates: NDArray[np.float64] | None = field(default=None, repr=False)  # See `mmd.meter.Estimates`.
    pooled_mean: float | None = None
    pooled_worst: float | None = None

    def __repr__(self) -> str:
        return short_repr(self, "error_rms", "nash_gap")

    @staticmethod
    def of(
        observed: Observation,
        regrets: NDArray[np.float64] | None,
        errors: NDArray[np.float64] | None,
        amplitude: float | None,
    ) -> Record:
        """Creates the record of an observation from its regrets, errors and amplitude."""
        counts = observed.time, observed.seconds, observed.messages, observed.bytes
        views = observed._views
        record = Record(*counts, views, regrets, errors, amplitude, observed.undelivered)
        moves = total_moves(views) / len(views) if views else None
        return replace(record, simulated_time=observed.simulated_time, moves=moves)

    @property
    def honest_error_rms(self) -> float | None:
        """The RMS of `errors` over the honest players that are present, or None if no player is Byzantine."""
        if self.honest is None or self.errors is None:
            return None
        errors = self.errors[self.honest if self.present is None else self.honest & self.present]
        return root_mean_square(errors) if len(errors) else None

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
    def all_players(self) -> Totals:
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
            rms(errors),
        )

    def _with_pooled(self, distances: NDArray[np.float64]) -> Record:
        """Returns the record with each player's distance from the pooled data, `[N]`, which is NaN if it is absent."""
        counted = distances if self.honest is None else distances[self.honest]
        counted = counted[~np.isnan(counted)]
        if not len(counted):
            return self
        return replace(self, pooled_mean=float(counted.mean()), pooled_worst=float(counted.max()))

    def _since(self, first: Record, here: NDArray[np.bool_] | None = None) -> Record:
        """Returns the record with its time, moves and messages counted from an earlier one.

        The result has only the players of the mask `here`, if one is given.
        """
        now, start = (PlayerArrays.of(one.players, self.present if here is None else here) for one in (self, first))
        at = slice(None) if here is None else here
        return replace(
            self,
            time=self.time - first.time,
            seconds=self.seconds - first.seconds,
            messages=self.messages - first.messages,
            bytes=self.bytes - first.bytes,
            undelivered=self.undelivered - first.undelivered,
            players=PlayerArrays(
                (now.moves - start.moves)[at],
                None if now.mean is None else now.mean[at],
                {name: (counts - start.received.get(name, 0))[at] for name, counts in now.received.items()},
                now.staleness[at],
                (now.rejected - start.rejected)[at],
                staleness_since_sent=now.staleness_since_sent[at],
            ),
            regrets=None if self.regrets is None else self.regrets[at],
            errors=None if self.errors is None else self.errors[at],
            present=self.present if here is None else None,
        )

    def without_players(self) -> Record:
        """Returns a copy that has only the aggregate metrics."""
        return replace(self, players=(), regrets=None, errors=None, _estimates=None, totals=self.all_players)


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


RECORD_METRICS = {
    metric.name: metric
    for metric in (
        Declaration("time", "time", kind=float, limits=NON_NEGATIVE),
        Declaration("seconds", "wall-clock time", unit="s", kind=float, limits=NON_NEGATIVE, heading="seconds"),
        Declaration("messages", "messages delivered", kind=int, limits=NON_NEGATIVE),
        Declaration("bytes", "$size delivered", kind=int, limits=NON_NEGATIVE),
        Declaration("undelivered", "messages not delivered", kind=int, limits=NON_NEGATIVE),
        Declaration("nash_gap", "largest regret", unit="nats", limits=NON_NEGATIVE),
        Declaration("error_rms", "distance to the $reference", unit="RMS", limits=NON_NEGATIVE),
        Declaration("amplitude", "amplitude of the slowest mode", limits=NON_NEGATIVE),
        Declaration("simulated_time", "simulated time", limits=NON_NEGATIVE, clock="duration"),
        Declaration("moves", "moves per player", limits=NON_NEGATIVE),
        Declaration("consensus_distance", "consensus distance", unit="squared norm", limits=NON_NEGATIVE),
        Declaration("pooled_mean", "mean distance to the pooled data", unit="RMS", limits=NON_NEGATIVE),
        Declaration("pooled_worst", "largest distance to the pooled data", unit="RMS", limits=NON_NEGATIVE),
    )
}
"""The metrics of a run that every record stores, by name. Each is a field of `Record` or of `Totals`."""

MOST_RECORDS = 2048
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
        self._detailed = MOST_RECORDS if detailed is None else min(detailed, MOST_RECORDS)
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
            if len(self) > MOST_RECORDS:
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

    def _state(self) -> dict[str, Any]:
        """Returns the whole trace for a checkpoint, for runs whose records on disk have no per-player metrics."""
        self._file.seek(0)
        return {
            "records": [{**vars(one), "players": None, "totals": vars(one.all_players)} for one in self.together],
            "ring": [self._stride, self._count, self._slot_size, list(self._sizes)],
            "file": np.frombuffer(self._file.read(), np.uint8),
        }

    def _load(self, state: dict[str, Any]) -> None:
        """Restores the `_state` of a trace with the same number of detailed records."""
        self.together = [Record(**one | {"players": (), "totals": Totals(**one["totals"])}) for one in state["records"]]
        self._stride, self._count, self._slot_size, self._sizes = state["ring"]
        self._write(0, state["file"].tobytes())

    def _read(self, number: int) -> Record:
        size, record = self._sizes[number], self.together[number]
        if not size:
            return record
        self._file.seek(number * self._stride % self._slots * self._slot_size)
        arrays = load(self._file.read(size))
        regrets, errors = arrays.pop("regrets", None), arrays.pop("errors", None)
        estimates = arrays.pop("_estimates", None)
        players: Sequence[PlayerView] = ()
        if arrays:
            moves, rejected, mean = arrays.pop("moves"), arrays.pop("rejected"), arrays.pop("mean", None)
            ages: dict[str, Any] = {age.name: arrays.pop(age.name) for age in STALENESS}
            players = PlayerArrays(moves, mean, received=arrays, rejected=rejected, **ages)
        return replace(record, players=players, regrets=regrets, errors=errors, _estimates=estimates, totals=None)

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
    arrays["_estimates"] = record._estimates
    if record.players:
        wanted = record.present if means else np.zeros(len(record.players), bool)  # Unwanted means are not copied.
        players = PlayerArrays.of(record.players, wanted)
        arrays |= {"moves": players.moves, "rejected": players.rejected}
        arrays |= {age.name: getattr(players, age.name) for age in STALENESS}
        arrays |= {"mean": players.mean if means else None, **players.received}
    return save({name: np.ascontiguousarray(values) for name, values in arrays.items() if values is not None})


def with_list(record: Record) -> Record:
    """Replaces a table of players by a list of their views, which is the form that users receive."""
    return replace(record, players=list(record.players)) if isinstance(record.players, ViewTable) else record
