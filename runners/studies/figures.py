"""Figures of a study: means with confidence bands over seeds, predicted against measured, and curves over time."""

from collections.abc import Callable, Iterator, Sequence
from typing import Any

import numpy as np
import pyarrow as pa
from matplotlib.axes import Axes
from matplotlib.lines import Line2D
from matplotlib.ticker import MaxNLocator, ScalarFormatter
from scipy.interpolate import RegularGridInterpolator
from scipy.special import stdtrit

from ..evaluation.pictures import BESIDE, COLOURS, MARKS, Picture, new_picture, plain_texts, round_ticks
from ..storage.paths import RunPath, write_whole
from .measures import axis_title, column_title, require_columns
from .results import FAILED, Study
from .study import FigureSection, StudyError

_LINES: Sequence[Any] = ("-", "--", ":", "-.")

_CLOSE = 0.05
"""Relative width of the band beside the diagonal."""

_GRID = 60
"""Points of a drawn line."""

_MOST_SERIES = 24
"""Values of `by` that are told apart."""

_PREDICTED = "predicted"
"""How the names of columns begin that hold predictions: lines without marks."""

_LONGEST = 60
"""Letters of a value that stands at an axis."""

_LARGEST = 1e150
"""Size up to which a figure can be drawn: the squares of larger ones overflow."""

_MOST_INSIDE = 4
"""Entries up to which a legend stands inside the axes."""


def draw_study(found: Study, names: Sequence[str] | None = None) -> list[RunPath]:
    """Draws the figures of a study, see `Study.figures`, into its directory, each as PNG and as SVG.

    Arguments:
        found: the study.
        names: of figures; all if left out.

    Returns:
        The files written; none for a figure of which no trial has values.

    Raises:
        StudyError: a figure of columns that do not exist.
    """
    written: list[RunPath] = []
    for name in found.figures if names is None else names:
        if (figure := draw_figure(found, name)) is not None:
            for kind in ("png", "svg"):
                written.append(found.path / f"{name}.{kind}")
                write_whole(written[-1], figure.encoded(kind))
    return written


def draw_figure(found: Study, name: str) -> Picture | None:
    """One of the figures of a study, see `Study.figures`; None if no trial has values for it.

    Raises:
        StudyError: no such figure, or one of columns that do not exist.
    """
    section = found.figures.get(name)
    if section is None:
        known = ", ".join(found.figures) or "none"
        raise StudyError(f"study {found.file.name} has no figure {name!r}, expected one of: {known}")
    return _DRAW[section.kind](found, section)


@plain_texts
def draw_lines(found: Study, section: FigureSection) -> Picture | None:
    """Columns `y` over column `x`: mean over seeds, and its 95 % confidence interval (Student's) as a band.

    Left out where a trial has no value for `y`. On a logarithmic axis means and intervals are those of logarithms.
    Where `x` has values that are no numbers they stand side by side; among numbers they are horizontal lines. None if
    no trial has values for it.

    Raises:
        StudyError: the table has no such column.
    """
    rows, beside = _numbered(_rows(found, section, section.x, *section.y), section.x)
    places = _places(rows, section.x)
    joined = all(isinstance(row[section.x], int | float) for row in rows)
    figure, panel = _panel(section)
    for k, (label, here) in enumerate(_series(rows, section.by)):
        for m, y in enumerate(section.y):
            points = _means(here, section.x, y, places, section.y_scale == "log")
            if not points:
                continue
            x, mean, low, high = (np.array(column) for column in zip(*points, strict=True))
            # Colours tell the values of `by` apart, and styles the columns; without `by` colours tell the columns.
            colour, style = (
                (COLOURS[k % len(COLOURS)], _LINES[m % 4]) if section.by else (COLOURS[m % len(COLOURS)], "-")
            )
            words = [*([label] if section.by else []), *([_own_words(y, section.y)] if len(section.y) > 1 else [])]
            marks: dict[str, Any] = {
                "color": colour,
                "marker": None if joined and y.startswith(_PREDICTED) else MARKS[k % 7],
                "markersize": 4,
                "label": " · ".join(words),
            }
            if joined:
                panel.plot(x, mean, linestyle=style, **marks)
                panel.fill_between(x, low, high, color=colour, alpha=0.18, linewidth=0)
            else:
                panel.plot(x, mean, linestyle="none", **marks)
                panel.errorbar(x, mean, yerr=[mean - low, high - mean], fmt="none", color=colour, capsize=3)
            others = [row for row in beside if section.by is None or str(row[section.by]) == label]
            _draw_beside(panel, others, section.x, y, marks)
    if not panel.lines:
        return None
    _name_places(panel, places)
    panel.set(xlabel=axis_title(section.x), ylabel=_common_title(section.y))
    if section.by or len(section.y) > 1:
        entries = panel.get_legend_handles_labels()
        if section.by and len(section.y) > 1 and joined:
            entries = _colours_and_styles(*entries, section.y)
        place = BESIDE if len(entries[1]) > _MOST_INSIDE else {"fontsize": 8}
        panel.legend(*entries, title=column_title(section.by or ""), title_fontsize=8, **place)
    return figure


def _colours_and_styles(handles: list[Any], labels: list[str], columns: Sequence[str]) -> tuple[list[Any], list[str]]:
    """A short legend for lines of which colours tell the values of `by`, and styles the columns."""
    found = {
        _own_words(y, columns): Line2D([], [], color="0.3", linestyle=_LINES[m % 4]) for m, y in enumerate(columns)
    }
    each = {label.partition(" · ")[0]: handle for handle, label in zip(handles, labels, strict=True)}
    lines = [Line2D([], [], color=handle.get_color(), linewidth=4) for handle in each.values()]
    return [*lines, *found.values()], [*each, *found]


def _common_title(columns: Sequence[str]) -> str:
    """What columns on one axis have in common: the words that are in the titles of all.

    >>> _common_title(["distance_measured", "distance_predicted"])
    'distance'
    """
    if len(names := {axis_title(column) for column in columns}) == 1:
        return names.pop()
    return " ".join(_shared_words(columns))


def _own_words(column: str, columns: Sequence[str]) -> str:
    """The words of a column's title that not all columns share.

    >>> _own_words("distance_measured", ["distance_measured", "distance_predicted"])
    'measured'
    """
    shared = _shared_words(columns)
    return " ".join(word for word in column_title(column).split() if word not in shared) or column_title(column)


def _shared_words(columns: Sequence[str]) -> list[str]:
    first, *others = (column_title(column).split() for column in columns)
    return [word for word in first if all(word in other for other in others)]


@plain_texts
def draw_scatter(found: Study, section: FigureSection) -> Picture | None:
    """Every trial: measured `y` over predicted `x`, with the diagonal and a band of ±5 %; None without values.

    Logarithmic axes show the size of figures that are all negative, as rates are.

    Raises:
        StudyError: the table has no such column.
    """
    figure, panel = _panel(section, (6.8, 5.0))
    values = _dots(found, section, panel)
    if not len(values):
        return None
    if _log(section):
        low, high = float(values.min()) / 1.3, float(values.max()) * 1.3
    else:
        margin = 0.06 * float(np.ptp(values)) or 0.06 * float(np.abs(values).max()) or 1.0
        low, high = float(values.min()) - margin, float(values.max()) + margin
    grid = np.linspace(low, high, _GRID)
    panel.plot([low, high], [low, high], color="black", linewidth=0.8, label="as predicted", zorder=2)
    band = (grid * (1 - _CLOSE), grid * (1 + _CLOSE))
    panel.fill_between(grid, *band, color="0.75", alpha=0.5, linewidth=0, label="±5 %")
    panel.set(xlim=(low, high), ylim=(low, high), aspect="equal")
    panel.legend(title=column_title(section.by or ""), title_fontsize=8, **BESIDE)
    return figure


@plain_texts
def draw_dots(found: Study, section: FigureSection) -> Picture | None:
    """Every trial: column `y` over column `x`, a mark for each value of `by`; else as `draw_scatter`."""
    figure, panel = _panel(section)
    if not len(_dots(found, section, panel)):
        return None
    if section.by:
        panel.legend(title=column_title(section.by), title_fontsize=8, **BESIDE)
    return figure


def _dots(found: Study, section: FigureSection, panel: Axes) -> Any:
    """Draws the trials: their places, `[n, 2]`."""
    rows = _rows(found, section, section.x, *section.y)
    if places := _places(rows, section.x):
        _require_numbers(found.table, () if section.kind == "dots" else (section.x,))
        rows = [row | {section.x: places[row[section.x]]} for row in rows]
    _name_places(panel, places)
    known = [row[name] for row in rows for name in (section.x, *section.y) if row[name] is not None]
    minus = _log(section) and bool(known) and max(known) < 0
    sign = -1 if minus else 1
    drawn: list[tuple[float, float]] = []
    for k, (label, here) in enumerate(_series(rows, section.by)):
        points = [
            (sign * r[section.x], sign * r[y]) for y in section.y for r in here if None not in (r[section.x], r[y])
        ]
        points = [point for point in points if min(point) > 0 or not _log(section)]
        if points:
            drawn += points
            across, heights = np.array(points, float).T
            colour, mark = COLOURS[k % len(COLOURS)], MARKS[k // len(COLOURS) % 7]
            panel.scatter(
                across, heights, s=26, color=colour, marker=mark, alpha=0.85, linewidth=0, label=label, zorder=3
            )
    labels = column_title(section.x), ", ".join(map(column_title, section.y))
    panel.set(xlabel="−" * minus + labels[0], ylabel="−" * minus + labels[1])
    return np.array(drawn, float)


def _log(section: FigureSection) -> bool:
    return "log" in (section.x_scale, section.y_scale)


@plain_texts
def draw_curves(found: Study, section: FigureSection) -> Picture | None:
    """Column `y` of the curves over `time`, or over `x`: mean over seeds, its 95 % interval as a band, a colour a `by`.

    On a logarithmic axis means and intervals are those of logarithms. None where no curves were kept.

    Raises:
        StudyError: the curves have no such column, or the table has none to tell them apart by.
    """
    if found.curves is None:
        return None
    over, y = section.x or "time", section.y[0]
    require_columns(found.curves.column_names, (over, y), "curves.parquet")
    _require_numbers(found.curves, (over, y))
    log, log_x = section.y_scale == "log", section.x_scale == "log"
    curves: dict[int, list[tuple[float, float]]] = {}
    for trial, *point in zip(*(found.curves.column(name).to_pylist() for name in ("trial", over, y)), strict=True):
        x, value = map(_drawable, point)
        if None not in (x, value) and (value > 0 or not log) and (x > 0 or not log_x):
            curves.setdefault(trial, []).append((x, value))
    figure, panel = _panel(section)
    for k, (label, here) in enumerate(_series(_rows(found, section), section.by)):
        known = [np.array(curves[row["trial"]]).T for row in here if len(curves.get(row["trial"], ())) > 1]
        if not known:
            continue
        places, stack = _common(known, log=log, log_x=log_x)
        mean, half = stack.mean(axis=0), _half(stack)
        middle, low, high = (np.exp(v) if log else v for v in (mean, mean - half, mean + half))
        colour = COLOURS[k % len(COLOURS)]
        panel.plot(places, middle, linewidth=1.4, label=label, color=colour, linestyle=_LINES[k // len(COLOURS) % 4])
        panel.fill_between(places, low, high, color=colour, alpha=0.18, linewidth=0)
    if not panel.lines:
        return None
    panel.set(xlabel=axis_title(over), ylabel=axis_title(y))
    if section.by:
        panel.legend(title=column_title(section.by), title_fontsize=8, **BESIDE)
    return figure


@plain_texts
def draw_map(found: Study, section: FigureSection) -> Picture | None:
    """Two settings as a plane, with a dot for each place that was played, a panel for each value of `by`.

    Dots are shaded by the mean of a measured column. A line shows where the predicted one has the value `level`.

    Raises:
        StudyError: the table has no such column.
    """
    height, measured, predicted = section.y
    rows = _rows(found, section, section.x, *section.y)
    _require_numbers(found.table, (section.x, height))
    parts = [
        (label, known)
        for label, here in _series(rows, section.by)
        if (known := [row for row in here if None not in (row[section.x], row[height], row[measured])])
    ]
    if not parts:
        return None
    figure, panels = new_picture(3.6, 3.2, len(parts))
    shades: Any = None
    for panel, (label, here) in zip(panels, parts, strict=True):
        places: dict[tuple[float, float], list[dict[str, Any]]] = {}
        for row in here:
            places.setdefault((row[section.x], row[height]), []).append(row)
        across, up = np.array(list(places), float).T
        shade = [np.mean([row[measured] for row in there]) for there in places.values()]
        shades = panel.scatter(
            across,
            up,
            c=shade,
            s=60,
            cmap="RdYlBu",
            zorder=3,
            clip_on=False,
            vmin=0,
            vmax=2 * section.level,
            edgecolor="black",
            linewidth=0.4,
        )
        expected = {place: [row[predicted] for row in there] for place, there in places.items()}
        _draw_level(panel, expected, section)
        panel.set(xscale=section.x_scale, yscale=section.y_scale)
        panel.set_title(label if section.by else section.title, fontsize=10, pad=8)
        panel.set(xlabel=axis_title(section.x), ylabel=axis_title(height))
    figure.colorbar(shades, ax=panels, label=column_title(measured), shrink=0.8)
    if section.by:
        figure.suptitle(section.title)
    return figure


def _draw_level(panel: Axes, expected: dict[tuple[float, float], list[Any]], section: FigureSection) -> None:
    """The line on which predictions, known on a whole grid, have the value `level`; nothing where they are not."""
    logs = [np.log if scale == "log" else np.asarray for scale in (section.x_scale, section.y_scale)]
    across, up = (np.unique([place[k] for place in expected]) for k in (0, 1))
    found = np.full((len(across), len(up)), np.nan)
    for (x, y), values in expected.items():
        if None not in values:
            found[np.searchsorted(across, x), np.searchsorted(up, y)] = np.mean(values)
    if min(len(across), len(up)) < 2 or np.isnan(found).any():
        return
    axes = [log(values) for log, values in zip(logs, (across, up), strict=True)]
    fine = [np.linspace(axis[0], axis[-1], 5 * _GRID) for axis in axes]
    heights = RegularGridInterpolator(axes, found)(tuple(np.meshgrid(*fine, indexing="ij")))
    drawn = [np.exp(axis) if log is np.log else axis for log, axis in zip(logs, fine, strict=True)]
    panel.contour(*drawn, heights.T, levels=[section.level], colors="black", linewidths=1.6)


_DRAW: dict[str, Callable[[Study, FigureSection], Picture | None]] = {
    "curves": draw_curves,
    "dots": draw_dots,
    "lines": draw_lines,
    "map": draw_map,
    "scatter": draw_scatter,
}


def _panel(section: FigureSection, size: tuple[float, float] = (6.4, 4.4)) -> tuple[Picture, Axes]:
    figure, (panel,) = new_picture(*size)
    panel.set(xscale=section.x_scale, yscale=section.y_scale)
    panel.set_title(section.title, pad=14)  # above the power of ten of the axis
    for axis, scale in ((panel.xaxis, section.x_scale), (panel.yaxis, section.y_scale)):
        if scale == "log":
            round_ticks(axis)
        else:
            formatter = ScalarFormatter()
            formatter.set_powerlimits((-4, 5))  # a power of ten stands beside the axis of very small or large figures
            axis.set_major_locator(MaxNLocator(6, steps=[1, 2, 2.5, 5, 10]))
            axis.set_major_formatter(formatter)
    return figure, panel


def _rows(found: Study, section: FigureSection, x: str = "", *y: str) -> list[dict[str, Any]]:
    """The rows of a figure, without failed trials; checks that its columns exist."""
    names = [x, *y] if x else []
    rows: list[dict[str, Any]] = [row for row in found.table.to_pylist() if row["outcome"] != FAILED]
    if rows:
        asked = [*names, *section.where, *section.best, *section.best.values(), *([section.by] if section.by else [])]
        require_columns(found.table.column_names, asked, "table.parquet")
        _require_numbers(found.table, y)
    chosen = [row for row in rows if all(row[name] == value for name, value in section.where.items())]
    for key, column in section.best.items():
        chosen = _best(chosen, [name for name in found.varied if name != key], key, column)
    return [row | {name: _drawable(row[name]) for name in names} for row in chosen]


def _best(rows: list[dict[str, Any]], others: Sequence[str], key: str, column: str) -> list[dict[str, Any]]:
    """Of rows that differ in `key` alone, those of the value with the largest mean of a column."""
    groups: dict[str, dict[str, list[dict[str, Any]]]] = {}
    for row in rows:
        groups.setdefault(repr([row[name] for name in others]), {}).setdefault(repr(row[key]), []).append(row)

    def mean(some: list[dict[str, Any]]) -> float:
        known = [row[column] for row in some if row[column] is not None]
        return float(np.mean(known)) if known else -np.inf

    return [row for values in groups.values() for row in max(values.values(), key=mean)]


def _drawable(value: Any) -> Any:
    """The value of a column; None for a number that no axis can hold."""
    return None if isinstance(value, float) and not abs(value) <= _LARGEST else value


def _require_numbers(table: pa.Table, names: Sequence[str]) -> None:
    for name in names:
        if name in table.column_names and pa.types.is_string(table.schema.field(name).type):
            raise StudyError(f"a figure asks for numbers, but column {name!r} holds texts; choose another column")


def _series(rows: list[dict[str, Any]], by: str | None) -> Iterator[tuple[str, list[dict[str, Any]]]]:
    """Rows that share a value of `by`, in the order in which these come."""
    if by is None:
        yield "trials", rows
        return
    for value in list(dict.fromkeys(row[by] for row in rows))[:_MOST_SERIES]:
        yield str(value), [row for row in rows if row[by] == value]


def _draw_beside(panel: Axes, rows: list[dict[str, Any]], x: str, y: str, marks: dict[str, Any]) -> None:
    """A horizontal line for each value of `x` that is no number, at its mean."""
    for name in dict.fromkeys(row[x] for row in rows):
        if values := [row[y] for row in rows if row[x] == name and row[y] is not None]:
            height, drawn = float(np.mean(values)), [line for line in panel.lines if line.get_linestyle() == ":"]
            if not any(np.asarray(line.get_ydata())[0] == height for line in drawn):
                panel.axhline(height, color=marks["color"], linestyle=":", linewidth=1.2, label=str(name))


def _numbered(rows: list[dict[str, Any]], x: str) -> tuple[list[dict[str, Any]], list[dict[str, Any]]]:
    """Rows whose `x` is a number, also where it is written as the name of a variant, and the others; all if few are."""
    found, beside = list[dict[str, Any]](), list[dict[str, Any]]()
    for row in rows:
        try:
            found.append(row | {x: float(row[x])})
        except (TypeError, ValueError):
            beside.append(row)
    return (found, beside) if len({row[x] for row in found}) > 1 else (rows, [])


def _places(rows: list[dict[str, Any]], x: str) -> dict[Any, int]:
    """Axis positions for the values of `x`; empty if all are numbers."""
    values = list(dict.fromkeys(row[x] for row in rows))
    return {} if all(isinstance(v, int | float) for v in values) else {v: k for k, v in enumerate(values)}


def _name_places(panel: Axes, places: dict[Any, int]) -> None:
    if places:
        texts = [str(value)[:_LONGEST] for value in places]
        panel.set_xticks(list(places.values()), texts, rotation=30, ha="right", fontsize=8)


def _means(rows: list[dict[str, Any]], x: str, y: str, places: dict[Any, int], log: bool) -> list[tuple[float, ...]]:
    """x, mean, and the ends of its interval, for each value of x at which all trials have y."""
    found: list[tuple[float, ...]] = []
    for value in sorted(dict.fromkeys(row[x] for row in rows), key=lambda v: places.get(v, v)):
        values = [row[y] for row in rows if row[x] == value]
        if None in values or (log and min(values) <= 0):
            continue
        known = np.log(values) if log else np.array(values, float)
        mean, half = float(known.mean()), float(_half(known[:, None])[0])
        ends = (mean, mean - half, mean + half)
        found.append((places.get(value, value), *(float(np.exp(v)) if log else v for v in ends)))
    return found


def _half(stack: Any) -> Any:
    """Half of Student's 95 % interval of the mean over the first axis; 0 of one alone."""
    n = len(stack)
    return stack.std(axis=0, ddof=1) / np.sqrt(n) * stdtrit(n - 1, 0.975) if n > 1 else np.zeros(stack.shape[1:])


def _common(curves: list[Any], *, log: bool, log_x: bool) -> tuple[Any, Any]:
    """All curves at the same places, where all of them are known."""
    low, high = max(float(c[0].min()) for c in curves), min(float(c[0].max()) for c in curves)
    space = np.geomspace if log_x else np.linspace
    same = all(len(c[0]) == len(curves[0][0]) and np.array_equal(c[0], curves[0][0]) for c in curves)
    x = curves[0][0] if same else space(low, max(high, low), 2 * _GRID)
    return x, np.stack([np.interp(x, c[0], np.log(c[1]) if log else c[1]) for c in curves])
