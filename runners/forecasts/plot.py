"""The convergence plot of a forecast."""

from typing import get_args

from ...topology import require_name
from ..answers.pictures import (
    LINE_STYLES,
    Panels,
    Picture,
    curve_style,
    new_picture,
    panels_in,
    plain_texts,
    round_ticks,
)
from ..engines.clocks import Axis, AxisError, shared_axis
from ..studies.plots.axes import add_legend
from ..studies.plots.chart import MOST_SERIES
from .result import Forecast

_PANELS = {"predicted_error_rms": "equilibrium", "pooled_mean": "pooled data"}


@plain_texts
def draw_forecast(forecast: Forecast, axis: Axis | None = None, *, ax: Panels | None = None) -> Picture | None:
    """Draws each setting's expected distances to the equilibrium and to the pooled data, with the target.

    The first varied key with several values sets the line style if there are others, and these set the colour. If
    `ax` is one panel, it gets the first distance.

    Raises:
        AxisError: the settings do not have the requested axis in common.
    """
    settings = forecast.known
    x = require_name("axis", shared_axis({one.clock for one in settings}, axis), get_args(Axis))
    if x == "seconds":
        raise AxisError("the axis is seconds, but a forecast has no wall-clock time; use time, moves or bytes")
    values = [[str(one.values[key]) for key in forecast.varied] for one in settings]
    styles = list(dict.fromkeys(own[0] if len(own) > 1 else "" for own in values))
    colours = list(dict.fromkeys(tuple(own[1:] or own) for own in values))

    count = 2 if ax is None else len(panels_in(ax))
    figure, panels = new_picture(5.4, 4.2, min(count, 2), ax=ax)
    for panel, (column, goal) in zip(panels, _PANELS.items(), strict=False):
        entries = []
        for one, own in zip(settings, values, strict=True):
            dashes = LINE_STYLES[styles.index(own[0]) % len(LINE_STYLES)] if len(own) > 1 else "-"
            style = curve_style(colours.index(tuple(own[1:] or own)), len(one.curve[x]))
            (line,) = panel.plot(one.curve[x], one.curve[column], linewidth=1.3, linestyle=dashes, **style)
            entries.append((line, ", ".join(own)))
        if any(one.curve[column].any() for one in settings):
            panel.set_yscale("log")
            round_ticks(panel.yaxis)
        if x == "bytes" and any(one.curve[x].any() for one in settings):
            panel.set_xscale("log", nonpositive="mask")
        target = settings[0].target
        if target.distance is not None and target.is_pooled == (column == "pooled_mean"):
            panel.axhline(target.distance, color="0.3", linewidth=0.8, linestyle=":")
        panel.set(xlabel=settings[0].clock.label(x), ylabel=f"expected distance to the {goal}", title="forecast")
    if forecast.varied and len(entries) <= 2 * MOST_SERIES:
        add_legend(panel, entries, ", ".join(forecast.varied))
    return figure
