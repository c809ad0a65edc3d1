"""The axes along which the progress of a run is measured, and their labels."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Literal, final, get_args

import numpy as np
from numpy.typing import ArrayLike, NDArray

from ...topology import require_name
from .base import BaseEngine
from .outages import Outage

ROUNDS, MOVES, COMPUTE_TIMES = "rounds", "moves per player", "mean compute times"
"""The units of `Observation.time`."""

SECONDS, ARBITRARY = "s", "arbitrary units"
"""The units of `Observation.simulated_time`."""

Axis = Literal["time", "simulated_time", "moves", "bytes", "seconds"]
"""The columns of the records against which a curve can be drawn."""

type Mark = tuple[str, float, float]
"""The kind of an `Outage`, or `fork`, with its first and last position on an axis."""

HOW_TO_TIME_ROUNDS = "to give rounds a simulated clock, play them on the runner virtual with play.mode=synchronous"


class AxisError(ValueError):
    """The requested plot axis was not recorded by a run, or has different units in the runs that are compared."""


@final
@dataclass(frozen=True)
class Clock:
    """The units of time of a run.

    Arguments:
        time_unit: what `time` counts: rounds, moves per player on average, or elapsed mean compute times.
        simulated_time_unit: the unit of `simulated_time`, or None if the engine has no simulated clock.

    >>> Clock(ROUNDS, SECONDS).label("time"), Clock(ROUNDS, SECONDS).label("simulated_time")
    ('rounds', 'simulated time (s)')
    """

    time_unit: str = MOVES
    simulated_time_unit: str | None = None

    @staticmethod
    def of(engine: BaseEngine) -> Clock:
        """Returns the `Clock` that holds the time units of a configured engine."""
        traits = engine.traits
        waits = traits.waits if traits.array_schedule is None else traits.array_schedule.clock != "poisson"
        runner = "virtual" if traits.simulated else traits.name
        return Clock.of_runner(runner, waits=waits, in_seconds=traits.in_seconds)

    @staticmethod
    def of_runner(runner: str, *, waits: bool = False, in_seconds: bool = False) -> Clock:
        """Returns the `Clock` that holds the time units of the engine named `runner`.

        `waits` is whether the engine's mode makes players wait for rounds. The units of `ray` are those of real time.
        """
        if runner == "virtual" or (runner == "fleet" and not waits):
            return Clock(ROUNDS if waits else COMPUTE_TIMES, SECONDS if in_seconds else ARBITRARY)
        return Clock(ROUNDS if runner == "rounds" or (waits and runner in ("ray", "fleet")) else MOVES)

    @staticmethod
    def stored_in(row: Mapping[str, Any]) -> Clock:
        """Returns the time units that are stored in a run's summary, or in a trial's row of a results table.

        If no unit is stored, it follows from the name of the engine.
        """
        unit = row.get("time_unit") or {"rounds": ROUNDS, "virtual": COMPUTE_TIMES}.get(row.get("runner", ""), MOVES)
        return Clock(unit, row.get("simulated_time_unit"))

    @property
    def step(self) -> str:
        """The name of one unit of `time`, such as "round" in "the error shrinks by 5 % per round"."""
        return {ROUNDS: "round", COMPUTE_TIMES: "mean compute time"}.get(self.time_unit, "move")

    @property
    def duration_unit(self) -> str:
        """The unit of the simulated time, or that of `time` if there is no simulated clock."""
        if self.simulated_time_unit == ARBITRARY:
            return "units of simulated time"
        return self.simulated_time_unit or self.time_unit

    def label(self, axis: str = "time") -> str:
        """Returns the label of an axis, with its unit."""
        return {
            "time": "time (mean compute times)" if self.time_unit == COMPUTE_TIMES else self.time_unit,
            "simulated_time": f"simulated time ({self.simulated_time_unit})",
            "moves": MOVES,
            "bytes": "bytes delivered",
            "seconds": "wall-clock time (s)",
        }[axis]

    def count(self, time: float) -> str:
        """Formats a value of `time` with its unit."""
        return f"{time:g} {self.step}{'' if time == 1 else 's'}{' per player' if self.time_unit == MOVES else ''}"

    def duration(self, simulated_time: float) -> str:
        """Formats a simulated time with its unit."""
        number = f"{simulated_time:.4g}" if simulated_time < 1000 else f"{simulated_time:,.0f}"
        return f"{number} {self.simulated_time_unit}"


@final
@dataclass(frozen=True, eq=False)
class Timeline:
    """The positions of a run's records on the horizontal axis of a plot.

    `times` holds the `time` of each of the T records, and `positions` holds the position of each record on the axis.
    Both arrays have the shape `[T]`. `label` is the label of the axis. `marks` places the partitions, the events of
    players and the forks on it. `last_change` is the `time` of the last fork or change of membership, or 0.
    """

    times: NDArray[np.float64]
    positions: NDArray[np.float64]
    label: str
    marks: Sequence[Mark] = ()
    last_change: float = 0.0

    @staticmethod
    def of(
        records: Mapping[str, Sequence[Any]],
        clock: Clock,
        axis: str | None = None,
        outages: Iterable[Outage] = (),
        changes: Sequence[Mapping[str, Any]] = (),
        forks: Iterable[float] = (),
    ) -> Timeline:
        """Builds the timeline of a run from its records, which are given as columns.

        See `shared_axis` for the default axis. `changes` holds `Change.figures` for each change of membership, and
        `forks` holds the `time` of each fork.

        Raises:
            UnknownNameError: there is no such axis.
            AxisError: the records have no values for the axis.
        """
        axis = require_name("axis", shared_axis([clock], axis), get_args(Axis))
        if None in records[axis]:
            raise AxisError(f"the axis is {axis}, which this run did not record; use simulated_time, moves or bytes")
        times = np.array(records["time"], float)
        positions = np.array(records[axis], float)
        if not len(times):
            return Timeline(times, positions, clock.label(axis))

        moments = [("fork", time) for time in forks]
        moments += [("down", change["time"]) for change in changes if change["left"]]
        moments += [("up", change["time"]) for change in changes if change["joined"]]
        marks: list[Any] = [(kind, *np.interp([time, time], times, positions).tolist()) for kind, time in moments]
        simulated = np.array(records["simulated_time"], float)
        for one in outages:
            if one["start"] < simulated[-1]:
                marks.append((one["kind"], *np.interp([one["start"], one["end"]], simulated, positions).tolist()))
        last_change = max((time for _, time in moments), default=0.0)
        return Timeline(times, positions, clock.label(axis), merged_marks(marks), last_change)

    def at(self, times: ArrayLike) -> NDArray[np.float64]:
        """Converts values of `time` to positions on the axis, by interpolating between records."""
        wanted = np.asarray(times, float)
        return np.asarray(np.interp(wanted, self.times, self.positions)) if len(self.times) else wanted


def merged_marks(marks: Iterable[Mark]) -> list[Mark]:
    """Sorts marks, and joins those of one kind that touch or overlap.

    >>> merged_marks([("partition", 2, 5), ("down", 1, 1), ("partition", 0, 2), ("down", 1, 1)])
    [('down', 1, 1), ('partition', 0, 5)]
    """
    merged: list[Mark] = []
    for kind, start, end in sorted(marks):
        if merged and merged[-1][0] == kind and start <= merged[-1][2]:
            merged[-1] = kind, merged[-1][1], max(end, merged[-1][2])
        else:
            merged.append((kind, start, end))
    return merged


def shared_axis(clocks: Collection[Clock], axis: str | None = None) -> str:
    """Chooses an axis that has the same meaning for the clocks of several runs, so that the runs can be compared.

    Arguments:
        clocks: the clocks of the runs that one figure shows.
        axis: the requested axis. The default is simulated time if all runs have simulated time in the same unit.
            Otherwise the default is `time`. If the unit of `time` differs between the runs, the axis `moves` replaces
            `time`.

    Raises:
        AxisError: simulated time is requested, but a run has no simulated time, or the runs measure it in different
            units.

    >>> shared_axis([Clock(ROUNDS), Clock(COMPUTE_TIMES, SECONDS)]), shared_axis([Clock(ROUNDS, SECONDS)])
    ('moves', 'simulated_time')
    """
    units = {clock.simulated_time_unit for clock in clocks}
    if axis == "simulated_time" and None in units:
        some = "some of these runs have" if len(units) > 1 else "the engine has"
        raise AxisError(f"the axis is simulated time, but {some} none. Use moves or bytes; {HOW_TO_TIME_ROUNDS}")
    if axis == "simulated_time" and len(units) > 1:
        raise AxisError(
            "simulated time is in seconds in some of these runs and in arbitrary units in others, expected one unit; "
            "use moves or bytes, or set network.in_seconds=true in all of them, which makes bare numbers seconds"
        )
    if axis is None and len(units) == 1 and None not in units:
        return "simulated_time"
    if axis in (None, "time"):
        return "time" if len({clock.time_unit for clock in clocks}) <= 1 else "moves"
    return axis


def mixed_clocks_note(clocks: Collection[Clock]) -> str:
    """Returns a warning for a plot of runs with different time units, or "" if the runs share a time axis.

    Runs with different units are plotted against the number of moves. Such a plot does not show which run is faster.
    """
    if shared_axis(clocks) != "moves":
        return ""
    remedy = f"; {HOW_TO_TIME_ROUNDS}" if Clock(ROUNDS) in clocks else ""
    return f"These runs share no clock. Moves measure work, not time, and do not show which run is faster{remedy}."
