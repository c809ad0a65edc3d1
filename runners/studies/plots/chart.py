"""What all kinds of figure share: the trials that they show, their series, the legend and the notes."""

from statistics import fmean
from typing import Any, final

import numpy as np
from matplotlib.lines import Line2D

from ....topology.graph import first_names
from ...answers.pictures import Panels, new_picture
from ...reports.numbers import size_text
from ..columns.alone import alone_column
from ..columns.column_checks import require_columns, require_numbers, selecting_columns
from ..columns.curves import LARGEST, mean_or_none
from ..columns.notes import column_notes
from ..columns.run_columns import RUN_NAME
from ..columns.titles import Titles
from ..definition.study_file import FigureSection
from ..definition.varied_keys import full_keys
from ..ranking.budgets import WITHIN
from ..results import Study, successful_trials
from ..rows import Rows, rows_by, selects
from .axes import LONGEST, add_legend, set_scales
from .labels import Labels, value_text
from .means import mean_of

MOST_SERIES = 24
"""The largest number of values of `by` that a figure shows."""

_MOST_RUNS = 3

_MOST_LISTED = 6
"""The largest number of points whose traffic a note lists. For more, it gives the range."""

_SIZES = {"scatter": (6.8, 5.0), "map": (3.6, 3.2)}

_GREY = "0.35"
_ALONE_LINE: dict[str, Any] = {"linestyle": (0, (6, 3)), "linewidth": 1.0}
_ALONE_MARKER: dict[str, Any] = {"linestyle": "none", "marker": "_", "markersize": 14, "markeredgewidth": 1.6}


@final
class Chart:
    """A figure of a study while it is being drawn. A map has a panel for each series, and other kinds have one.

    Attributes:
        trials: the `shown_trials`.
        series: the legend entry and the trials of each value of `by`, in the order of first occurrence.
        entries: the handles and the texts of the legend.
        notes: the notes below the figure. Empty and repeated ones are left out.
        alone: for each line, its colour, its positions, and the `alone_mean` there. Without positions, one mean
            applies to the whole axis.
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
        self.entries: list[tuple[Any, str]] = []
        self.notes: list[str] = []
        self.alone: list[tuple[Any, Any, Any]] = []

        count = len(self.series) if section.kind == "map" else 1
        self.figure, panels = new_picture(*_SIZES.get(section.kind, (6.4, 4.4)), count, ax=ax)
        self.panel = panels[0]
        for panel in panels:
            set_scales(panel, section)
        if section.title:  # The pad is for the y-axis's power of ten.
            self.panel.set_title(section.title, pad=14, wrap=_can_wrap(section.title))

    def alone_mean(self, trials: Rows, y: str) -> float:
        """Returns the mean score of training alone that belongs to the column `y`, or NaN if none is to be drawn."""
        column = alone_column(y)
        if column is None or column in self.section.y:
            return np.nan
        return mean_of([row.get(column) for row in trials], log=self.section._log_y)

    def draw_alone(self, *, joined: bool) -> None:
        """Draws training alone as lines if the points are `joined`, and else as markers.

        If it has one value in the whole figure, as with paired seeds and one model, it is a single horizontal line.
        """
        heights = np.concatenate([y for _, _, y in self.alone])
        if np.isnan(heights).all():
            return
        lines = self.alone
        if np.allclose(heights, heights[0]):
            lines = [(_GREY, (), heights)]
            joined = True
        style = _ALONE_LINE if joined else _ALONE_MARKER
        for own_colour, x, y in lines:
            colour = own_colour if len(lines) > 1 else _GREY
            if len(x):
                self.panel.plot(x, y, color=colour, **(style if len(x) > 1 else _ALONE_MARKER))
            elif not np.isnan(y[0]):
                self.panel.axhline(y[0], color=colour, **style)
        # A sending function changes the first messages too, so their distance may differ from that of training alone.
        label = "first messages" if "pooled_mean" in self.section.y else "training alone"
        self.entries.append((Line2D([], [], color=_GREY, **style), label))

    def finish(self, shows: str, *, note: bool) -> None:
        """Adds the legend and the notes, and sets a caption as the label of the panels.

        `shows` describes what the markers represent. Without `note`, the notes are only in the caption.
        """
        section = self.section
        by = self.labels.setting(section.by, self.trials)
        add_legend(self.panel, self.entries, by)
        notes = [*dict.fromkeys(filter(None, self.notes)), *self._common_notes()]
        if notes and note:
            self.figure.supxlabel("\n".join(notes), fontsize=8, color=_GREY, wrap=all(map(_can_wrap, notes)))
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

    def _common_notes(self) -> list[str]:
        section = self.section
        notes = []
        if section.by and (count := len(rows_by(self.trials, section.by))) > MOST_SERIES:
            notes.append(f"only the first {MOST_SERIES} of {count} series are shown")
        if section.kind in ("lines", "dots") and (traffic := _traffic(self.trials, section)):
            notes.append(f"traffic delivered: {traffic}")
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
    """Returns the mean bytes that each point of a figure of final scores has cost, or else an empty string."""
    shows_score = any(alone_column(y) and WITHIN not in y for y in section.y)
    if not shows_score or section.x == "bytes" or any(row.get("bytes") is None for row in rows):
        return ""
    keys = list(dict.fromkeys(filter(None, [section.x, section.by])))
    points = []
    for trials in rows_by(rows, *keys).values():
        size = fmean(row["bytes"] for row in trials)
        points.append(trials[0] | {"bytes": float(f"{size:.3g}")})
    sizes = sorted({point["bytes"] for point in points})
    if len(sizes) == 1:
        return size_text(sizes[0])
    for names in (keys[:1], keys[1:], keys):  # The fewest keys that determine the traffic.
        groups = rows_by(points, "bytes", *names)
        if len(groups) == len(rows_by(points, *names)) <= _MOST_LISTED:
            listed = (f"{size_text(size)} ({', '.join(map(value_text, rest))[:LONGEST]})" for size, *rest in groups)
            return ", ".join(listed)
    return f"{size_text(sizes[0])} to {size_text(sizes[-1])}"


def _can_wrap(text: str) -> bool:
    """To measure a text that it wraps, Matplotlib parses `$…$` even if the text is literal."""
    return "$" not in text
