"""The table headings and axis labels of the columns of a study."""

from collections.abc import Collection, Iterable, Mapping
from typing import Any

from ...engines.clocks import MOVES, Clock
from ...evaluation.reference.long_run import reference_name
from .clock_columns import IN_PROGRESS, RATES
from .declarations import declaration_of
from .key_labels import key_label


def reference_of(rows: Iterable[Mapping[str, Any]]) -> str:
    """Returns `equilibrium` or `long-run mean`, the name of the point from which the trials measure their errors.

    >>> reference_of([{"predicted_long_run": "formula"}, {}])
    'equilibrium or long-run mean'
    """
    return " or ".join(sorted({reference_name(row.get("predicted_long_run")) for row in rows})) or "equilibrium"


def distance_units(rows: Iterable[Mapping[str, Any]]) -> set[str]:
    """Returns the units in which the trials measured their distance to the equilibrium: `MMD`, `RMS`, both or none.

    >>> distance_units([{"equilibrium_error_rms": 0.1, "mmd_first": 0.3}, {}])
    {'MMD'}
    """
    measured = (row for row in rows if row.get("equilibrium_error_rms") is not None)
    return {"RMS" if row.get("mmd_first") is None else "MMD" for row in measured}


def column_title(name: str, clocks: Collection[Clock] = (), reference: str = "equilibrium") -> str:
    """Returns the heading of a column in a table. Keys of the experiment are left unchanged.

    The heading of a column of times includes the unit that the `clocks` of the trials share. The heading of a distance
    includes `reference`, the name of the point from which the distance is measured.

    >>> column_title("predicted_noise_floor_rms"), column_title("alpha.self_weight")
    ('predicted noise floor', 'alpha.self_weight')
    """
    metric = declaration_of(name)
    if metric is None:
        return name if "." in name else name.replace("_", " ")
    if metric.predicts is not None and not metric.short:
        return f"predicted {column_title(metric.predicts, clocks, reference)}"
    title = (metric.short or metric.title).replace("to the equilibrium", f"to the {reference}")
    units = {clock.simulated_time_unit for clock in clocks} - {None}
    if metric.clock == "duration" and units:
        return f"{title} ({units.pop() if len(units) == 1 else 'units differ'})"
    if name in RATES and len(steps := {clock.step for clock in clocks}) > 1:
        return f"{title} (per {' or '.join(sorted(steps))})"
    if name in IN_PROGRESS and (counted := {clock.time_unit for clock in clocks} or {MOVES}) != {MOVES}:
        return f"{' or '.join(sorted(counted))} to target"
    return title


def axis_title(name: str, clocks: Collection[Clock] = (), reference: str = "equilibrium") -> str:
    """Returns the axis label of a metric or of an experiment key, with its unit in parentheses.

    >>> axis_title("accuracy_2"), axis_title("play.samples"), axis_title("variance_predicted")
    ('accuracy of player 2', 'message size (rows)', 'predicted variance of the models')
    """
    metric = declaration_of(name)
    if metric is not None and metric.predicts is not None:
        return f"predicted {axis_title(metric.predicts, clocks, reference)}"
    if metric is not None and metric.clock == "rate":
        return f"{metric.meaning} (per {' or '.join(sorted({clock.step for clock in clocks})) or 'move'})"
    if name == "play.moves":
        return " or ".join(sorted({clock.time_unit for clock in clocks})) or MOVES
    if "." in name:
        units = {clock.simulated_time_unit for clock in clocks} - {None}
        return key_label(name, units.pop() if len(units) == 1 else None)
    if metric is None or metric.clock is not None:
        return column_title(name, clocks, reference)
    return metric.title.replace("to the equilibrium", f"to the {reference}")
