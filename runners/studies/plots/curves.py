"""Figures of kind `curves`: the mean of a metric over time."""

from typing import Any, get_args

import numpy as np
import pyarrow as pa
from matplotlib.lines import Line2D

from ...engines.clocks import Axis, mixed_clocks_note
from ...evaluation.pictures import LINE_STYLES, Panels, Picture, curve_style, plain_texts
from ...storage.stored import Stored
from ..columns.clock_columns import clocks_of, require_axis
from ..columns.column_checks import require_columns
from ..columns.curves import PREDICTED_CURVES, SCORE_CURVES, TRAINING_TIME
from ..definition.study_file import FigureSection, StudyError
from ..directory import as_study
from ..results import Rows
from .captions import describe
from .intervals import Sample, intervals_of
from .labels import Labels
from .layout import LONGEST, add_legend, new_panel
from .mean_curves import common_grid, mean_band, on_grid, trial_curves
from .trials import (
    MOST_SERIES,
    describe_means,
    mean_and_interval,
    omitted_series,
    require_numbers,
    series_of,
    shown_trials,
)

_WORK = "the runs share no clock: moves measure work, and do not show which run is faster"

_INTERPOLATED = "lines without markers are interpolated, because their trials were measured at different positions"

_TRAINED = "the time includes the training of personal networks"

_PREDICTED: dict[str, Any] = {"linewidth": 0.9, "color": "black", "linestyle": (0, (3, 2))}


@plain_texts
def draw_curves(found: Stored, section: FigureSection, *, ax: Panels | None = None) -> Picture | None:
    """Draws the mean over seeds of the curve `y` against `x`, with a colour and a marker for each value of `by`.

    If `x` is not given, the horizontal axis is a clock that all trials share; see `shared_axis`. Trials with different
    record times are interpolated over the range that all of them cover. Their mean is drawn without markers,
    because a marker stands for a measurement. Confidence intervals are computed as in `draw_lines`. If `y` also names
    `predicted_error_rms`, the predicted band is drawn instead of the intervals. On a logarithmic axis the logarithms
    are averaged. The result is None if the study kept no curves.

    A series with one measurement is a marker. The simulated time of a personal network's score includes its training.

    For `found` and `ax` see `draw_figure`.

    Raises:
        StudyError: a column does not exist, or the axis does not mean the same in all trials.
    """
    found = as_study(found)
    if found.curves is None:
        return None
    rows, y = shown_trials(found, section), section.y[0]
    clocks = clocks_of(rows)
    over = require_axis(section.x or None, clocks)
    if over == "seconds":
        _require_wall_clock(found.curves, rows)
    banded = PREDICTED_CURVES[0] in section.y[1:]
    require_columns(found.curves.column_names, (over, y, *(PREDICTED_CURVES if banded else ())), "curves.parquet")
    require_numbers(found.curves, (over, y))
    log, log_x = section.y_scale == "log", section.x_scale == "log"
    table, trained = found.curves, set[int]()
    if over == "simulated_time" and y in SCORE_CURVES and TRAINING_TIME in table.column_names:
        table, trained = _with_training(table)
    curves = trial_curves(table, over, [y], log_x=log_x, log_y=log)
    hidden = []
    predicted = trial_curves(found.curves, over, PREDICTED_CURVES, log_x=log_x, log_y=log) if banded else {}
    drawn: list[tuple[int, str, Any, Sample]] = []
    bands: dict[int, Any] = {}
    interpolated: set[int] = set()
    for k, (label, series) in enumerate(series_of(rows, section.by)):
        trials = [row for row in series if row["trial"] in curves]
        # A single point would shrink the range that all trials of its series cover to nothing.
        trials = [row for row in trials if len(curves[row["trial"]].x) > 1] or trials
        if not trials:
            hidden.append(f"{label:.{LONGEST}}")
        else:
            lines = [curves[row["trial"]] for row in trials]
            places = common_grid(lines, log=log_x)
            if len(places) > 1 and not all(np.array_equal(line.x, places) for line in lines):
                interpolated.add(k)
            drawn.append((k, label, places, Sample([row["seed"] for row in trials], on_grid(lines, places, log=log))))
            if all(row["trial"] in predicted for row in trials):
                bands[k] = mean_band([predicted[row["trial"]] for row in trials], places, log=log)
    if not drawn:
        return None
    same_times = all(np.array_equal(places, drawn[0][2]) for _, _, places, _ in drawn)
    intervals = intervals_of([sample for *_, sample in drawn], comparable=same_times)
    figure, panel = new_panel(section, ax=ax)
    entries = []
    for (k, label, places, sample), half in zip(drawn, intervals.halves, strict=True):
        middle, low, high = mean_and_interval(sample, half, log, y)
        style = curve_style(k, len(places))
        if k in interpolated:
            turn = k + k // (MOST_SERIES // 2)  # a colour that is used again gets another line style
            dashes = "-" if bands else LINE_STYLES[turn % len(LINE_STYLES)]  # predictions are dashed
            style |= {"marker": "none", "linestyle": dashes}
        if len(places) == 1:
            style |= {"linestyle": "none", "markersize": 7, "zorder": 3}
        (line,) = panel.plot(places, middle, linewidth=1.3, **style)
        entries += [(line, label)] if section.by else []
        if k in bands:
            expected, low, high = bands[k]
            panel.plot(places, expected, **_PREDICTED)
        if (k in bands or not bands) and (high > low).any():
            if np.ptp(places) == 0:
                panel.vlines(places, low, high, color=line.get_color(), alpha=0.35, linewidth=3)
            else:
                panel.fill_between(places, low, high, color=line.get_color(), alpha=0.18, linewidth=0)
    if bands:
        entries.append((Line2D([], [], **_PREDICTED), "predicted"))
        note = "shaded: the prediction ± 2 standard deviations of a single run"
    else:
        note = intervals.describe(f"the line {drawn[intervals.reference or 0][1]:.{LONGEST}}")
    warning = _WORK if over == "moves" and mixed_clocks_note(clocks) else ""
    shows = describe_means([sample for *_, sample in drawn], log)
    unpredicted = "these trials have no predicted band" if banded and not bands else ""
    between = _INTERPOLATED if interpolated else ""
    training = _TRAINED if trained & {row["trial"] for row in rows} else ""
    absent = f"no value fits these axes: {', '.join(hidden[:5])}{', …' if hidden[5:] else ''}" if hidden else ""
    labels, is_clock = Labels.of(found, section, rows), over in get_args(Axis) and over not in section.labels
    panel.set(xlabel=next(iter(clocks)).label(over) if is_clock else labels.axis(over), ylabel=labels.axis(y))
    add_legend(panel, entries, labels.setting(section.by, rows))
    notes = [note, between, training, absent, unpredicted, warning, omitted_series(rows, section.by)]
    describe(figure, found, section, shows, notes)
    return figure


def _with_training(curves: pa.Table) -> tuple[pa.Table, set[int]]:
    """Adds the training time of personal networks to the simulated time, and returns the trials that have any."""
    clock, training = (np.array(curves[name].to_pylist(), float) for name in ("simulated_time", TRAINING_TIME))
    ready = pa.array(clock + np.nan_to_num(training))
    trials = set(curves["trial"].to_numpy()[training > 0].tolist())
    return curves.set_column(curves.column_names.index("simulated_time"), "simulated_time", ready), trials


def _require_wall_clock(curves: pa.Table, rows: Rows) -> None:
    timed = curves.filter(curves["seconds"].is_valid())["trial"].to_pylist() if "seconds" in curves.column_names else []
    if {row["trial"] for row in rows} - set(timed):
        raise StudyError(
            "the axis is wall-clock time, which only compared runs outside virtual time have; use simulated_time, "
            "moves or bytes"
        )
