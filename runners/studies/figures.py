"""Draws the figures of a study."""

from collections.abc import Sequence
from typing import Any

from pydantic import ValidationError

from ...topology import require_name
from ..answers.pictures import Panels, Picture, plain_texts
from ..engines.clocks import Axis
from ..reports.figures import save_figure
from ..storage.paths import RunPath
from ..storage.stored import Stored
from .columns.clock_columns import clocks_of, comparable_column
from .columns.declarations import declaration_of
from .columns.units import counts_bytes
from .definition.mean_columns import figure_of_means
from .definition.study_file import FigureSection, StudyError
from .directory import as_study
from .plots.chart import Chart, shown_trials
from .ranking.convergence import POOLED
from .results import Study


def draw_study(found: Stored, names: Sequence[str] | None = None) -> list[RunPath]:
    """Writes the figures of a study (see `Study.figures`) into its directory, each as PNG and as SVG.

    To get a figure as a matplotlib object, use `draw_figure`.

    Arguments:
        found: a `Study`, or its directory or URL.
        names: the names of the figures to draw. The default is all of them.

    Returns:
        The files that were written. A figure is skipped if no trial has values for it.

    Raises:
        StudyError: a figure names a column that does not exist.
    """
    found, written = as_study(found), []
    for name in found.figures if names is None else names:
        written += save_figure(draw_figure(found, name), found.path, name, ["png", "svg"])
    return written


def draw_figure(
    found: Stored, name: str | None = None, *, ax: Panels | None = None, note: bool = True, **keys: Any
) -> Picture | None:
    """Draws a figure of a study with seaborn, on matplotlib axes.

    The label of the axes, `ax.get_label()`, is set to a caption that includes the figure's notes. Axes may show
    per cent or multiples of bytes. Only their ticks are converted, so values that you add are fractions or bytes.

    Arguments:
        found: a `Study`, or its directory or URL.
        name: one of `Study.figures`. The default is the first that suits `kind` and `x`, or a new figure if `y` is
            given.
        ax: the axes to draw on, instead of returning a new figure. A `map` needs one for each value of `by`.
        note: whether a new figure shows its notes, such as the meaning of its intervals, in grey below the axes.
        keys: keys of a figure in a study file, such as `kind`, `x`, `y`, `by` and `where`. They replace those of the
            named figure.

    Returns:
        A matplotlib `Figure`, or None if `ax` is given or no trial has values for the figure.

    Raises:
        StudyError: there is no such figure, a key has an invalid value, or a column does not exist.
        UnknownNameError: a key is unknown.
        ValueError: `ax` is given, but no trial has values for the figure.
    """
    found = as_study(found)
    section = figure_of_means(_section(found, name, keys), found.table.column_names)
    if section.kind != "curves":
        clocks = clocks_of(shown_trials(found, section))
        x, *y = (comparable_column(column, clocks) for column in (section.x, *section.y))
        section = section.model_copy(update={"x": x, "y": y})
    return _draw(found, section, ax=ax, note=note)


def draw_distance(found: Study, axis: Axis | None = None, *, ax: Panels | None = None) -> Picture | None:
    """Draws the curves of the distance by which the settings of a study can be compared.

    That is the distance to the pooled data if the settings have different equilibria, and otherwise the distance to the
    equilibrium. A figure `convergence` in the study file replaces both.
    """
    if found._compares_by_pooled and "convergence" not in found.file.figures:
        section = found._curves_figure([POOLED])
    elif "convergence" in found.figures:
        section = found.figures["convergence"]
    else:
        section = found._curves_figure(["error_rms", "predicted_error_rms"], y_scale="log")
    keys: dict[str, Any] = dict(section) | {"x": axis or section.x}
    return draw_figure(found, ax=ax, **keys)


def draw_curves(found: Stored, section: FigureSection, *, ax: Panels | None = None) -> Picture | None:
    """Draws the mean over seeds of the curve `y` against `x`, which by default is a clock that all trials share.

    Trials with different record times are interpolated over the range that all of them cover. Their mean is drawn
    without markers, because a marker stands for a measurement. A series with two or three seeds shows their curves
    instead of a confidence interval. If `y` also names `predicted_error_rms`, the predicted band replaces both. The
    simulated time of a personal network's score includes its training. For the arguments see `draw_figure`.
    """
    return _draw(as_study(found), section.model_copy(update={"kind": "curves"}), ax=ax)


def draw_scatter(found: Stored, section: FigureSection, *, ax: Panels | None = None) -> Picture | None:
    """Draws the measured `y` of every trial against the predicted `x`, with the diagonal and a band of ±5 %.

    If all values are negative, logarithmic axes show their magnitude, except that convergence rates keep their sign.
    For the arguments see `draw_figure`.
    """
    return _draw(as_study(found), section.model_copy(update={"kind": "scatter"}), ax=ax)


@plain_texts
def _draw(found: Study, section: FigureSection, *, ax: Panels | None, note: bool = True) -> Picture | None:
    from .plots import curves, dots, lines, maps  # They import seaborn, which the figures of runs do not need.

    # Each function draws on a `Chart`, and returns what its markers represent, or None if no trial has values.
    kinds = {
        "lines": lines.plot_lines,
        "scatter": dots.plot_scatter,
        "dots": dots.plot_dots,
        "curves": curves.plot_curves,
        "map": maps.plot_map,
    }
    scales = {"x_scale": section.x_scale or _scale(section.x), "y_scale": section.y_scale or _scale(section.y[0])}
    chart = Chart(found, section.model_copy(update=scales), ax)
    shows = kinds[section.kind](chart) if chart.trials else None
    if shows is None:
        return None
    chart.finish(shows, note=note)
    return chart.figure


def _scale(column: str) -> str:
    """Returns the default scale of an axis. A metric of the user, such as `bytes_saved`, may be negative."""
    return "log" if counts_bytes(column) and declaration_of(column) else "linear"


def _section(found: Study, name: str | None, keys: dict[str, Any]) -> FigureSection:
    """Returns the definition of the figure that the arguments of `draw_figure` describe."""
    for key in keys:
        require_name("key of a figure", key, FigureSection.model_fields)
    if name is None and "y" not in keys:
        if not found.figures:
            raise StudyError(f"study {found.file.name} has no figures; name the columns to draw with x and y")
        name = _default_name(found, keys)
    if name is not None and name not in found.figures:
        names = ", ".join(found.figures) or "none"
        raise StudyError(f"study {found.file.name} has no figure {name!r}, expected one of: {names}")
    try:
        return FigureSection(**(keys if name is None else dict(found.figures[name]) | keys))
    except ValidationError as error:
        first = error.errors()[0]
        raise StudyError(f"{'.'.join(map(str, first['loc'])) or 'the figure'}: {first['msg']}") from None


def _default_name(found: Study, keys: dict[str, Any]) -> str:
    """Returns the first figure, or the first of final values if the keys cannot apply to curves."""
    needs_final_values = keys.get("kind", "curves") != "curves" or keys.get("x") in found.varied
    suitable = [name for name, figure in found.figures.items() if figure.kind != "curves" or not needs_final_values]
    return next(iter(suitable or found.figures))
