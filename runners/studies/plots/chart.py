"""What all kinds of figure share: the trials that they show, their series, the legend and the notes."""

from collections.abc import Iterable, Mapping
from statistics import fmean
from typing import Any, final

import numpy as np
from matplotlib.lines import Line2D

from ....topology.graph import first_names
from ...answers.pictures import LINE_STYLES, Panels, new_picture, series_style
from ...reports.numbers import size_text
from ..columns.alone import alone_column
from ..columns.column_checks import require_columns, require_numbers, selecting_columns
from ..columns.curves import LARGEST, mean_or_none
from ..columns.declarations import is_prediction, predicted_column
from ..columns.notes import column_notes
from ..columns.run_columns import RUN_NAME
from ..columns.titles import Titles
from ..definition.study_file import FigureSection
from ..definition.varied_keys import full_keys
from ..ranking.budgets import WITHIN
from ..results import Study, successful_trials
from ..rows import Rows, rows_by, selects
from .axes import add_legend, set_scales
from .labels import Labels, value_text

MOST_SERIES = 24
"""The largest number of values of `by` that a figure shows."""

_MOST_RUNS = 3


LONGEST = 60
"""The largest number of characters of a value at a tick or in a note."""

GREY = "0.35"

_SIZES = {"scatter": (6.4, 4.6), "map": (3.8, 3.8)}

_CHARACTER, _ROW = 0.068, 0.17
"""The width of a character and the height of a line in the legend and the notes, in inches."""

_ROOM_FOR_LEGEND = 16
"""The number of characters of a legend entry for which a figure is wide enough without growing."""


@final
class Chart:
    """A figure of a study while it is being drawn. A map has a panel for each series, and other kinds have one.

    Attributes:
        trials: the `shown_trials`.
        series: the name and the trials of each value of `by`, in the order of first occurrence.
        columns: the columns of `y` that get a line in each series.
        heading, names: the label that these columns share, and their legend entries.
        styles: the Matplotlib style of each line, by series and then by column.
        is_varied: whether `x` is a varied key.
        entries: the handles and the texts of the legend.
        notes: the notes below the figure. Empty and repeated ones are left out.
    """

    def __init__(self, study: Study, section: FigureSection, ax: Panels | None) -> None:
        self.study = study
        self.section = section
        self.trials = shown_trials(study, section)
        self.labels = Labels(section.labels, Titles.of(self.trials), full_keys(study.file))
        self.series = [("trials", self.trials)]
        if section.by and self.trials:
            groups = rows_by(self.trials, section.by)
            self.series = [(value_text(value), rows) for (value,), rows in groups.items()][:MOST_SERIES]
        self.columns = section.y[:1] if section.kind == "curves" else section.y
        self.heading, self.names = self.labels.shared(self.columns)
        self.styles = [self._style(series, y) for series in range(len(self.series)) for y in self.columns]
        self.is_varied = section.kind != "curves" and section.x in study.varied
        self.entries: list[tuple[Any, str]] = []
        self.notes: list[str] = []

        count = len(self.series) if section.kind == "map" else 1
        self.figure, panels = new_picture(*_SIZES.get(section.kind, (6.0, 4.0)), count, ax=ax)
        self.panel = panels[0]
        for panel in panels:
            set_scales(panel, section)
        if section.title:  # The pad is for the y-axis's power of ten.
            self.panel.set_title(section.title, pad=14, wrap=_can_wrap(section.title))

    def alone(self, trial: Mapping[str, Any], y: str) -> float | None:
        """Returns a trial's score of training alone that belongs to the column `y`, unless it is a column itself."""
        column = alone_column(y)
        return None if column is None or column in self.section.y else trial.get(column)

    def name_lines(self, lines: Iterable[int], **look: Any) -> None:
        """Adds the series of these lines to the legend, and their columns if there are several."""
        count = len(self.columns)
        if self.section.by:
            for series in sorted({line // count for line in lines}):
                handle = Line2D([], [], **self.styles[series * count] | look)
                self.entries.append((handle, with_run_names(*self.series[series])))
            look["color"] = GREY
        if count > 1:
            for column in sorted({line % count for line in lines}):
                self.entries.append((Line2D([], [], **self.styles[column] | look), self.names[column]))

    def finish(self, shows: str, *, note: bool) -> None:
        """Adds the legend and the notes, and sets a caption as the label of the panels.

        `shows` describes what the markers represent. Without `note`, the notes are only in the caption. The figure
        grows with the legend and the notes, so that they take no room from the data.
        """
        section = self.section
        by = self.labels.setting(section.by, self.trials)
        width, height = self.figure.get_size_inches()
        if self.entries:
            add_legend(self.panel, self.entries, by)
            longest = max(len(text) for _, text in self.entries)
            width += _CHARACTER * (np.clip(longest, _ROOM_FOR_LEGEND, LONGEST) - _ROOM_FOR_LEGEND)
            height = max(height, _ROW * len(self.entries) + 1)
        notes = [*dict.fromkeys(filter(None, self.notes)), *self._common_notes()]
        if notes and note:
            self.figure.supxlabel("\n".join(notes), fontsize=8, color=GREY, wrap=all(map(_can_wrap, notes)))
            height += _ROW * len(notes)
        self.figure.set_size_inches(width, height)
        self.figure.set_label("; ".join(notes))

        x, y = self.panel.get_xlabel(), self.panel.get_ylabel()
        subject = f"{y} against {x}"
        if section.kind == "map":
            subject = f"{self.labels.axis(section.y[1])} against {x} and {y}"
        if by:
            subject += f", by {by}"
        title = " ".join((section.title.strip() or subject).split())
        first = title[0].upper() if title[0].isascii() else title[0]  # Greek symbols keep their case.
        for panel in self.figure.panels:
            panel.set_label(f"{first}{title[1:]}: {'; '.join([shows, *notes])}.")

    def _style(self, series: int, y: str) -> dict[str, Any]:
        """Returns the style of the column `y` in a series.

        With `by`, the colour identifies the series, and the line style the column. Otherwise the colour identifies the
        column, and a prediction is dashed in the colour of the measured column. Markers differ between the columns if
        there are several, and else between the series.
        """
        column = self.columns.index(y)
        style = series_style(column if self.columns[1:] else series) | {"markersize": 5.5, "linestyle": "-"}
        if self.section.by:
            style.update(color=series_style(series)["color"], linestyle=LINE_STYLES[column % len(LINE_STYLES)])
        elif column and is_prediction(y):
            style["linestyle"] = "--"
            if (measured := predicted_column(y)) in self.columns:
                style["color"] = series_style(self.columns.index(measured))["color"]
        return style

    def _common_notes(self) -> list[str]:
        section = self.section
        notes = []
        if section.where:
            notes.append("only " + ", ".join(f"{key}={value_text(value)}" for key, value in section.where.items()))
        if section.by and (count := len(rows_by(self.trials, section.by))) > MOST_SERIES:
            notes.append(f"only the first {MOST_SERIES} of {count} series are shown")
        if section.kind in ("lines", "dots") and (traffic := _traffic(self.trials, section)):
            notes.append(f"traffic delivered: {traffic}")
        is_default = not self.study.file.figures
        if is_default and "error_rms" in section.y and section.by and self.study._compares_by_pooled:
            notes.append("each setting may have its own equilibrium; the distance to the pooled data compares them")
        notes += column_notes([section.x, *section.y], self.trials)
        if section.by is None and section.x != "run" and (names := _run_names(self.trials)):
            notes.append(f"runs: {names}")
        if failed := self.study.failed:
            notes.append(f"{failed} of the study's {len(self.study.table)} trials failed, and no failed trial is shown")
        return notes


def shown_trials(study: Study, section: FigureSection) -> Rows:
    """Returns the successful trials that the figure's keys `where` and `best` select.

    Numbers that are too large to draw are replaced by None.

    Raises:
        StudyError: a column does not exist, or one of `y` holds text.
    """
    axes = [] if section.kind == "curves" else [section.x, *section.y]
    rows = successful_trials(study)
    if rows:
        require_columns(study.table.column_names, [*axes, *selecting_columns(section)], "table.parquet")
        require_numbers(study.table, axes[1:])
    rows = [row for row in rows if selects(section.where, row)]
    for key, column in section.best.items():
        settings = rows_by(rows, *(name for name in study.varied if name != key))
        rows = [row for trials in settings.values() for row in _best(trials, key, column)]
    for row in rows:
        row.update({name: None for name in axes if isinstance(row[name], float) and not abs(row[name]) <= LARGEST})
    return rows


def with_run_names(label: str, rows: Rows) -> str:
    """Returns the legend entry of a series. If its trials are compared runs, the entry names them."""
    names = _run_names(rows)
    if not names or rows[0].get(RUN_NAME) == label:
        return names or label
    return f"{label}: {names}"


def _run_names(rows: Rows) -> str:
    return first_names([row[RUN_NAME] for row in rows if row.get(RUN_NAME)], _MOST_RUNS)


def _best(rows: Rows, key: str, column: str) -> Rows:
    """Groups the trials by their value of `key`, and returns the group with the largest mean of `column`."""
    groups = list(rows_by(rows, key).values())
    means = [mean_or_none(row[column] for row in group) for group in groups]
    return groups[np.argmax([-np.inf if mean is None else mean for mean in means])]


def _traffic(rows: Rows, section: FigureSection) -> str:
    """Returns the range of the mean bytes that the points of a figure of final scores cost, or else an empty string."""
    shows_score = any(alone_column(y) and WITHIN not in y for y in section.y)
    if not shows_score or section.x == "bytes" or any(row.get("bytes") is None for row in rows):
        return ""
    points = rows_by(rows, *dict.fromkeys(filter(None, [section.x, section.by])))
    sizes = [float(f"{fmean(row['bytes'] for row in trials):.3g}") for trials in points.values()]
    return " to ".join(dict.fromkeys([size_text(min(sizes)), size_text(max(sizes))]))


def _can_wrap(text: str) -> bool:
    """To measure a text that it wraps, Matplotlib parses `$…$` even if the text is literal."""
    return "$" not in text
