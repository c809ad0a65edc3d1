"""The convergence plot of one run or of several, with marks for partitions, failures and forks."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
from matplotlib import colormaps
from matplotlib.axes import Axes
from matplotlib.lines import Line2D

from ...games.families.base import Array
from ..convergence.trace import aggregates_of
from ..engines.clocks import Timeline, merged_marks
from ..scoring.run_results import RunResults
from .colours import COLOURS
from .facts import reference_name
from .pictures import (
    BESIDE,
    Panels,
    Picture,
    curve_style,
    label_time,
    new_picture,
    panels_in,
    plain_texts,
    round_ticks,
)

_MOST_BANDS = 4
"""The largest number of runs whose predictions are drawn with their bands."""

_LEGEND_ROWS = 15

_LONGEST_NAME = 40

_EVENTS = {"down": ("v", "failure or leave"), "up": ("^", "return or join")}
"""The marker and the legend entry of each kind of event."""


@dataclass(frozen=True, eq=False)
class Curves:
    """The data of a convergence plot, with one value per record and NaN for unknown values.

    Arguments:
        timeline: the horizontal axis.
        times: the `time` of each record, `[T]`.
        errors: the root mean square distance to the equilibrium, `[T]`.
        largest: the largest regret (the Nash gap), in nats, `[T]`.
        band: three arrays, each `[T]`: the error that theory predicts for the run's actual schedule, the limit 2
            standard deviations below it, and the limit 2 standard deviations above it. It is None if there is no such
            prediction.
        floor: the predicted noise floor, which is shown if there is no band.
        reference: the name of the point from which the errors are measured.
        pooled: the mean and the largest distance from the pooled data, `[T]` each, if the distances are an MMD.
        pooled_model: that distance for one model of all rows, if one was trained.
    """

    timeline: Timeline
    times: Array
    errors: Array
    largest: Array
    band: tuple[Array, Array, Array] | None = None
    floor: float | None = None
    reference: str = "equilibrium"
    pooled: tuple[Array, Array] | None = None
    pooled_model: float | None = None

    @staticmethod
    def of(run: RunResults, timeline: Timeline) -> Curves:
        """Returns the curves of a run from its records in memory."""
        records = [r for r in aggregates_of(run.trace) if r.error_rms is not None]

        def column(name: str) -> Array:
            return np.array([getattr(r, name) for r in records], np.float64)

        prediction = run.prediction
        replay = prediction.replay
        return Curves(
            timeline,
            column("time"),
            column("error_rms"),
            column("nash_gap"),
            replay.band() if replay is not None and len(replay.squares) == len(records) else None,
            prediction.noise_floor_rms,
            reference_name(prediction.long_run),
            (column("pooled_mean"), column("pooled_worst")) if run.mmd is not None else None,
        )


@plain_texts
def draw_curves(runs: Sequence[Curves], names: Sequence[str] = (), *, ax: Panels | None = None) -> Picture | None:
    """Plots the distance to the equilibrium with its prediction, beside the regret or the pooled distance.

    Runs that have `names` get a colour each, and only their main curves. Without names, there must be one run.

    Raises:
        ValueError: the distances of the runs have different units.
    """
    measured = [curves for curves in runs if len(curves.times)]
    if not measured:
        return None
    units = {"RMS" if curves.pooled is None else "MMD" for curves in measured}
    if len(units) > 1:
        raise ValueError(
            "the distances are an MMD in the runs of black-box models and an RMS in those of exponential families, "
            "expected one unit; draw the two kinds separately"
        )
    (unit,) = units
    has_second = any(np.isfinite(one.largest if one.pooled is None else one.pooled[0]).any() for one in measured)
    count = min(len(panels_in(ax)), 2) or 1 + has_second
    figure, panels = new_picture(4.5, 3.6, count, ax=ax)
    left = panels[0]

    styles = _styles(runs) if names else [{"marker": "." if unit == "MMD" else None}]  # An estimate of 0 leaves a gap.
    lines = []
    for curves, style in zip(runs, styles, strict=True):
        lines.append(_plot_positive(left, curves, curves.errors, label="_" if names else "measured", **style))
        if len(curves.times):
            _draw_prediction(left, curves, style.get("color", "black"), with_band=len(runs) <= _MOST_BANDS)
            if count > 1:
                _draw_beside(panels[1], curves, style if names else None)
    references = " or ".join(dict.fromkeys(curves.reference for curves in measured))
    left.set_ylabel(f"distance to the {references} ({unit})")
    left.set_title("convergence", y=1)  # Without `y`, matplotlib measures all tick labels in each pass.
    for panel in panels:
        label_time(panel, measured[0].timeline)
        draw_marks(panel, [curves.timeline for curves in runs], [style.get("color") for style in styles])
    if not names:
        left.legend(fontsize=8)
        return figure

    # The entries that all runs share are grey, because a colour stands for a run.
    shared = {label: handle for handle, label in zip(*left.get_legend_handles_labels(), strict=True)}
    labels = [name[:_LONGEST_NAME] for name in names]
    columns = 1 + (len(labels) + len(shared) - 1) // _LEGEND_ROWS
    legend = panels[-1].legend([*lines, *shared.values()], [*labels, *shared], ncols=columns, **BESIDE)
    for handle in legend.legend_handles[len(lines) :]:
        if isinstance(handle, Line2D):
            handle.set_color("0.3")
    figure.set_figwidth(figure.get_figwidth() + 1.8 * columns)
    return figure


def draw_marks(panel: Axes, timelines: Sequence[Timeline], colours: Sequence[Any] = ()) -> None:
    """Shades the partitions of runs, and marks their forks and, along the top, the events of their players.

    If the runs differ in their partitions or events, each run gets a row of marks in its entry of `colours`.
    """
    height = panel.get_xaxis_transform()
    every = merged_marks(mark for timeline in timelines for mark in timeline.marks)
    for k, (start, end) in enumerate((start, end) for kind, start, end in every if kind == "partition"):
        panel.axvspan(start, end, color=COLOURS[4], alpha=0.15, linewidth=0, label="_" if k else "partition")
    if forks := [start for kind, start, _ in every if kind == "fork"]:
        panel.vlines(forks, 0, 1, transform=height, color="0.3", linewidth=0.8, label="fork")

    rows = [[mark for mark in timeline.marks if mark[0] != "fork"] for timeline in timelines]
    differ = any(row != rows[0] for row in rows)
    for k, marks in enumerate(rows if differ else rows[:1]):
        level = 1 - k * min(0.03, 0.25 / len(rows))  # The first row is on the edge, where no legend hides it.
        style: dict[str, Any] = {"transform": height, "clip_on": False, "color": colours[k] if differ else "0.3"}
        for kind, start, end in marks:
            if differ and kind == "partition":
                panel.plot([start, end], [level, level], linewidth=2, solid_capstyle="butt", **style)
        for event, (marker, label) in _EVENTS.items():
            if places := [start for kind, start, _ in marks if kind == event]:
                panel.plot(places, [level] * len(places), marker, markersize=4, label=label, **style)


def draw_pooled(panel: Axes, curves: Curves) -> None:
    """Plots the distance of one run to the pooled data, as a figure of its own."""
    _draw_beside(panel, curves, None)
    label_time(panel, curves.timeline)
    draw_marks(panel, [curves.timeline])
    panel.legend(fontsize=8)


def _styles(runs: Sequence[Curves]) -> list[dict[str, Any]]:
    """Returns a colour and a marker for each run. The markers are staggered, so that coinciding runs stay visible."""
    styles = [curve_style(k, len(curves.times)) for k, curves in enumerate(runs)]
    if len(runs) > len(COLOURS):
        for k, style in enumerate(styles):
            style.update(color=colormaps["turbo"](k / (len(runs) - 1)), linewidth=1, markersize=3)
    return styles


def _plot_positive(panel: Axes, curves: Curves, values: Array, **style: Any) -> Line2D:
    """Plots one value for each record on a logarithmic axis, and returns the line."""
    (line,) = panel.plot(curves.timeline.at(curves.times), np.where(values > 0, values, np.nan), **style)
    if (values > 0).any():
        panel.set_yscale("log")
        round_ticks(panel.yaxis)
    return line


def _draw_prediction(panel: Axes, curves: Curves, colour: Any, *, with_band: bool) -> None:
    """Plots the predicted distance, or else the predicted floor since the last change of the game."""
    times = curves.timeline.at(curves.times)
    if curves.band is not None:
        expected, low, high = curves.band
        label = "predicted" if curves.pooled is None else "fully expressive models"
        if with_band:
            limits = panel.dataLim.frozen()
            panel.fill_between(times, low, high, color=colour, alpha=0.15, linewidth=0)
            panel.dataLim.set(limits)  # A band that nearly reaches 0 would stretch the logarithmic axis.
            label += " ± 2 standard deviations" if curves.pooled is None else " ± 2 s.d."
        panel.plot(times, expected, color=colour, linestyle="--", linewidth=1, label=label)
    elif curves.floor:
        period = curves.timeline.at([curves.timeline.last_change, curves.times[-1]])
        panel.plot(period, [curves.floor] * 2, color=colour, linestyle="--", label="predicted floor")


def _draw_beside(panel: Axes, curves: Curves, style: dict[str, Any] | None) -> None:
    """Plots the regret or the distance to the pooled data. One of several runs has a `style`, and gets one line."""
    if curves.pooled is None:
        panel.set(ylabel="regret (nats)", title="largest regret")
        _plot_positive(panel, curves, curves.largest, **style or {"label": "largest regret (Nash gap)"})
    else:
        panel.set_ylabel("distance to the pooled data (MMD)")
        panel.set_title("pooled data", y=1)
        times = curves.timeline.at(curves.times)
        mean, worst = curves.pooled
        panel.plot(times, mean, **style or {"marker": ".", "label": "mean over players"})
        if not style:
            panel.plot(times, worst, linestyle="--", label="farthest player")
            panel.axhline(mean[0], color="0.4", linestyle=":", linewidth=1, label="alone (first messages)")
            if curves.pooled_model is not None:
                label = "one model of all rows"
                panel.axhline(curves.pooled_model, color="black", linestyle="-.", linewidth=1, label=label)
        panel.set_ylim(0, 1.1 * max(panel.dataLim.ymax, 1e-9))
    if not style:
        panel.legend(fontsize=8)
