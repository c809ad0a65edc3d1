"""The curve of a trial: its metrics over time."""

from collections.abc import Callable, Iterable, Mapping
from typing import Any

import numpy as np

from ...agents.measures import MEASURES, own_metrics
from ..evaluation.examiner import Measurement

CURVE_POINTS = 100
"""The largest number of records in the curve of a trial."""

RECORDED_CURVES = ("time", "messages", "bytes", "nash_gap", "error_rms", "amplitude")
"""The columns of a curve that come from records."""

_MEASURED_CURVES: dict[str, Callable[[Measurement], float | None]] = {
    "bits_per_byte": lambda measurement: measurement.bits_per_byte,
    "bits_together": lambda measurement: measurement.bits_together,
    "total_variation": lambda measurement: mean_or_none(measurement.total_variations),
    "accuracy": lambda measurement: mean_or_none(measurement.accuracies),
}
"""The columns of a curve that come from measurements, apart from the means of player metrics."""

CURVE_COLUMNS = ("trial", *RECORDED_CURVES, *_MEASURED_CURVES, *(measure.name for measure in MEASURES))
"""The built-in columns of `curves.parquet`. Each of the user's player metrics adds one."""


def curve_of(records: Iterable[Mapping[str, Any]], measurements: Iterable[Measurement]) -> dict[str, list[Any]]:
    """Returns each column at the times of all records and measurements, with None for missing values."""
    rows = {record["time"]: dict(record) for record in records}
    own: dict[str, None] = {}
    for measurement in measurements:
        own |= dict.fromkeys(name for name in own_metrics(measurement.figures) if name not in CURVE_COLUMNS)
        row = rows.setdefault(measurement.time, {"time": measurement.time})
        row |= {name: read(measurement) for name, read in _MEASURED_CURVES.items()}
        row |= {name: mean_or_none(measurement.figure(name)) for name in (*(one.name for one in MEASURES), *own)}
    return {name: [rows[time].get(name) for time in sorted(rows)] for name in (*CURVE_COLUMNS[1:], *own)}


def mean_or_none(values: Iterable[float | None]) -> float | None:
    """Returns the mean of the values that are not None, or None if there are none."""
    numbers = [value for value in values if value is not None]
    return float(np.mean(numbers)) if numbers else None
