"""The curve of a trial: its metrics over time."""

from collections.abc import Callable, Iterable, Mapping
from typing import Any

import numpy as np

from ...agents.measures import MEASURES
from ..evaluation.examiner import Measurement

CURVE_POINTS = 100
"""Records in the curve of a trial, at most."""

RECORDED_CURVES = ("time", "messages", "bytes", "nash_gap", "error_rms", "amplitude")
"""Columns of a curve that records fill."""

_MEASURED_CURVES: dict[str, Callable[[Measurement], float | None]] = {
    "bits_per_byte": lambda measurement: measurement.bits_per_byte,
    "bits_together": lambda measurement: measurement.bits_together,
    "total_variation": lambda measurement: mean_or_none(measurement.total_variations),
    "accuracy": lambda measurement: mean_or_none(measurement.accuracies),
}
"""Columns of a curve that measurements fill, besides the mean of each of `agents.measures`."""

CURVE_COLUMNS = ("trial", *RECORDED_CURVES, *_MEASURED_CURVES, *(measure.name for measure in MEASURES))
"""Of `curves.parquet`."""


def curve_of(records: Iterable[Mapping[str, Any]], measurements: Iterable[Measurement]) -> dict[str, list[Any]]:
    """The curve of a trial: column → its value at each time of a record or a measurement, None where it has none."""
    rows = {record["time"]: dict(record) for record in records}
    for measurement in measurements:
        row = rows.setdefault(measurement.time, {"time": measurement.time})
        row |= {name: read(measurement) for name, read in _MEASURED_CURVES.items()}
        row |= {measure.name: mean_or_none(measurement.figure(measure.name)) for measure in MEASURES}
    return {name: [rows[time].get(name) for time in sorted(rows)] for name in CURVE_COLUMNS[1:]}


def mean_or_none(values: Iterable[float | None]) -> float | None:
    """The mean of the values that are not None; None if there are none."""
    numbers = [value for value in values if value is not None]
    return float(np.mean(numbers)) if numbers else None
