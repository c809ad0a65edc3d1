"""Draws the figures that a study defines, and writes their captions."""

from collections.abc import Sequence

from ..evaluation.pictures import Picture
from ..reports.figures import save_figure
from ..storage.paths import RunPath
from .columns.clock_columns import clocks_of, comparable_column
from .plots.curves import draw_curves
from .plots.dots import draw_dots, draw_scatter
from .plots.labels import Labels
from .plots.layout import add_note
from .plots.lines import draw_lines
from .plots.maps import draw_map
from .plots.trials import shown_trials
from .results import Study, successful_trials
from .study import FigureSection, StudyError

_KINDS = {"lines": draw_lines, "scatter": draw_scatter, "dots": draw_dots, "curves": draw_curves, "map": draw_map}


def draw_study(found: Study, names: Sequence[str] | None = None) -> list[RunPath]:
    """Writes the figures of a study (see `Study.figures`) into its directory, each as PNG and as SVG.

    Arguments:
        found: the study.
        names: the names of the figures to draw. The default is all of them.

    Returns:
        The files that were written. A figure is skipped if no trial has values for it.

    Raises:
        StudyError: a figure names a column that does not exist.
    """
    written = []
    for name in found.figures if names is None else names:
        written += save_figure(draw_figure(found, name), found.path, name, ["png", "svg"])
    return written


def draw_figure(found: Study, name: str) -> Picture | None:
    """Draws one figure of a study (see `Study.figures`), or returns None if no trial has values for it.

    Raises:
        StudyError: there is no such figure, or it names a column that does not exist.
    """
    section = found.figures.get(name)
    if section is None:
        names = ", ".join(found.figures) or "none"
        raise StudyError(f"study {found.file.name} has no figure {name!r}, expected one of: {names}")
    if section.kind != "curves":
        clocks = clocks_of(shown_trials(found, section))
        x, *y = (comparable_column(column, clocks) for column in (section.x, *section.y))
        section = section.model_copy(update={"x": x, "y": y})
    figure = _KINDS[section.kind](found, section)
    if figure is not None and (failed := len(found.table) - len(successful_trials(found))):
        add_note(figure, f"{failed} of the study's {len(found.table)} trials failed, and no failed trial is shown")
    return figure


def caption_of(section: FigureSection, figure: Picture | None = None, reference: str = "equilibrium") -> str:
    """Returns the caption of a figure.

    If the drawn `figure` is given, the caption also explains the markers and the confidence intervals.
    """
    labels = Labels(section.labels, reference=reference)
    shown, over = labels.shared(section.y)[0], labels.axis(section.x or "time")
    by = labels.axis(section.by) if section.by else ""
    if figure is not None:  # the drawn labels have the units of the trials' clocks
        panel = figure.axes[0]
        shown, over = panel.get_ylabel(), panel.get_xlabel()
        if section.kind == "map":
            shown, over = labels.axis(section.y[1]), f"{over} and {shown}"
        elif legend := panel.get_legend():
            by = legend.get_title().get_text()
    title = " ".join((section.title.strip() or f"{shown} against {over}{f', by {by}' if by else ''}").split())
    details = "; ".join(filter(None, [figure.shows, str(figure.get_label())])) if figure is not None else ""
    first = title[0].upper() if title[0].isascii() else title[0]  # Greek symbols keep their case
    return f"{first}{title[1:]}{f': {details}' if details else ''}."
