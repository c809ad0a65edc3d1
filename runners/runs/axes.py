"""The plot axes of a stored run."""

import numpy as np
import pyarrow as pa

from ..engines.clocks import AxisError, Timeline
from ..engines.outages import clipped
from ..evaluation.outcome import Outcome
from .provenance import FORKS, OUTAGES
from .run import Run


def timeline_of(run: Run | Outcome, axis: str | None = None) -> Timeline:
    """Returns the positions of a run's records on the horizontal axis of a plot, with its outages and forks.

    The default axis is simulated time if the run has a simulated clock, and otherwise `time`; see `shared_axis`.

    Raises:
        AxisError: the run does not have this axis.
    """
    if isinstance(run, Outcome):
        return run.timeline(axis)
    records = records_with_axes(run).to_pydict()
    forks = run.about.get(FORKS, ())
    outages = run.about.get(OUTAGES, ())
    if forks and outages and records["time"]:  # The settings of a branch hold only since its last fork.
        outages = clipped(outages, np.interp(forks[-1]["time"], records["time"], records["simulated_time"]))
    earlier = [outage for fork in forks for outage in fork["outages"]]
    changes = (run.summary or {}).get("changes") or ()
    try:
        return Timeline.of(records, run.clock, axis, [*earlier, *outages], changes, [fork["time"] for fork in forks])
    except AxisError as error:
        raise AxisError(f"{run.path}: {error}") from None


def records_with_axes(run: Run) -> pa.Table:
    """Returns the table `Run.run` with the columns `simulated_time` and `moves`.

    If the run did not record these columns, they are derived from the other records and the experiment.
    """
    table = run.run
    derived = {}
    if table["simulated_time"].null_count and run.clock.simulated_time_unit is not None:
        derived["simulated_time"] = run.times * run.experiment.network.compute.average
    if table["moves"].null_count and len(run.player_rows):
        moves = run.figures("moves", run.detailed).mean(axis=1)
        derived["moves"] = np.interp(run.times, run.times[run.detailed], moves)
    elif table["moves"].null_count:  # a large fleet, whose players all move once per unit of time on average
        derived["moves"] = run.times
    for name, values in derived.items():
        filled = np.where(np.isnan(stored := run.column(name)), values, stored)
        table = table.set_column(table.column_names.index(name), name, pa.array(filled))
    return table
