"""The HTML report of a study, and the export of a study's or a run's figures and tables for a paper."""

import logging
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

import pyarrow as pa
from markupsafe import Markup, escape

from ...topology._support.json_text import load_json
from ..engines.clocks import Axis, mixed_clocks_note
from ..evaluation.columns import PLAYER_COLUMNS
from ..evaluation.pictures import Picture
from ..reports.figures import (
    draw_convergence,
    draw_influence,
    draw_measurements,
    draw_mixtures,
    draw_resemblance,
    save_figure,
)
from ..reports.frame import MOST_FAILURES, MOST_ROWS, PageTable, render_page, svg_markup, write_page
from ..reports.gain_figure import draw_gains
from ..reports.numbers import MISSING
from ..reports.weights_figure import draw_weights
from ..runs.run import Run, read_run
from ..storage.export import write_latex, write_table
from ..storage.latex import fitting_columns
from ..storage.paths import RunPath, run_path
from .budgets import budgets_of
from .columns.clock_columns import RATES, clocks_of
from .columns.titles import axis_title, column_title, reference_of
from .directory import read_study
from .figures import caption_of, draw_figure
from .plots.printing import PAGE, fit_for_print
from .results import (
    FAILED,
    MAIN_COLUMNS,
    Study,
    figure_columns,
    leading_columns,
    mean_words,
    successful_trials,
    trial_count,
)
from .study import StudyError, finding_cells


def write_study_report(
    study: RunPath | str | Study, out: RunPath | str | None = None, *, axis: Axis | None = None
) -> RunPath:
    """Writes the HTML report of a study atomically.

    Arguments:
        study: the directory or URL of a study, or a `Study`.
        out: the file to write, by default `report.html` in the directory.
        axis: the horizontal axis of all curve figures, which overrides the axis that each figure defines; see
            `compare`.

    Returns:
        The path of the report.

    Raises:
        StudyError: `study` is not a study directory, cannot be read, or has trials that lack the axis.
        RunDirectoryError: the file cannot be written.
        StorageError: the storage of a URL cannot be reached with the installed packages.
    """
    results = read_study(study) if isinstance(study, str | RunPath) else study
    return write_page(render_study(_along(results, axis)), results.path, out)


def _along(study: Study, axis: Axis | None) -> Study:
    """Returns a copy of the study in which all curve figures use the given horizontal axis.

    It raises `StudyError` if the curves cannot be drawn against this axis.
    """
    if axis is None:
        return study
    curves = {name: one.model_copy(update={"x": axis}) for name, one in study.figures.items() if one.kind == "curves"}
    if not curves:
        raise StudyError(f"the axis is {axis}, but study {study.file.name} has no figure of kind curves; leave it out")
    study = replace(study, file=study.file.model_copy(update={"figures": study.figures | curves}))
    for name in curves:
        draw_figure(study, name)
    return study


def render_study(found: Study) -> str:
    """Renders the report of a study as self-contained HTML. An unfinished study shows its finished trials.

    The study's figures are embedded as SVG. The tables show at most 1,000 points and 1,000 trials.
    """
    file, rows, about = found.file, found.table.to_pylist(), found.path / "about.json"
    failed = [(row["trial"], str(row["error"])) for row in rows if row["outcome"] == FAILED]
    mode = "all combinations" if file.mode == "grid" else "a sample"
    figures, notes = _figures(found)
    notes += found.notes
    clocks = clocks_of(successful_trials(found))
    title_of = partial(column_title, clocks=clocks, reference=reference_of(successful_trials(found)))
    notes += filter(None, [mixed_clocks_note(clocks)])
    if len(rows) < found.planned:
        notes.append(f"{found.planned - len(rows)} of {found.planned} trials have not been played")
    try:
        origin = load_json(about, dict) if about.is_file() else {}
    except ValueError as error:
        raise ValueError(f"{about} is damaged ({error}); remove it") from None
    return render_page(
        "report_study.html",
        settings=file.model_dump(mode="json", by_alias=True),
        name=file.name,
        outcome=trial_count(found),
        about=origin,
        notes=notes,
        answer=found.answer,
        claim=file.claim,
        verdict=found.verdict,
        findings=PageTable(
            "Means over seeds ± standard error",
            ["setting", "metric", "claimed", "measured", "verdict"],
            [finding_cells(finding) for finding in found.findings],
        ),
        studied=[
            file.description or f"The study {file.name}.",
            f"Varied: {', '.join(found.varied)} ({mode})." if found.varied else "Nothing is varied but the seed.",
            f"{file.points} points, each played with {file.replicates} seeds.",
            *(f"The columns within {budget.name!r} allow {budget}." for budget in budgets_of(file.budget)),
        ],
        happened=_happened(found, rows),
        failures=PageTable(
            "Errors of the failed trials", ["trial", "error"], failed[:MOST_FAILURES], len(failed[MOST_FAILURES:])
        ),
        figures=figures,
        tuning=found.tuning and PageTable(found.tuning.caption, (cells := found.tuning.cells())[0], cells[1:]),
        points=_table(
            "Means over seeds ± standard error. Seeds where a value could not be measured are left out; (2 of 3) shows "
            "how many are included",
            found.points,
            figure_columns(found.points.column_names),
            first=[*found.varied, "trials", *leading_columns(found)],
            title_of=title_of,
        ),
        trials=_table(
            "Every finished trial",
            found.table,
            found.table.column_names,
            first=["trial", *found.varied, "replicate", "outcome", *leading_columns(found)],
            title_of=title_of,
        ),
    )


def _happened(study: Study, rows: list[dict[str, Any]]) -> list[str]:
    if not rows:
        return ["No trial is finished yet."]
    summary = study.summary()
    outcomes = ", ".join(f"{count} {name}" for name, count in summary["outcomes"].items())
    failed = f", {study.failed} of them failed" if study.failed else ""
    lines = [f"{len(rows)} of {study.planned} trials are finished{failed}. Outcomes: {outcomes}."]
    rates = summary["rates"]
    if rates["compared"]:
        lines.append(
            f"The convergence rate differs from theory by {100 * rates['mean_deviation']:.2g} % on average and "
            f"{100 * rates['largest_deviation']:.2g} % at most (measured in {rates['compared']} trials)."
        )
    return lines


def _figures(study: Study) -> tuple[list[tuple[str, Markup]], list[str]]:
    """Draws the figures of a study for its report.

    Returns a list of (caption, SVG) pairs, and a list with a note for each figure that could not be drawn.
    """
    drawn, notes = [], []
    for name, section in study.figures.items():
        try:
            figure = draw_figure(study, name)
        except StudyError as error:
            notes.append(f"figure {name!r} is left out: {error}")
            continue
        if figure is None:
            notes.append(f"figure {name!r} is left out: no trial has values for it")
            continue
        caption = caption_of(section, figure, reference_of(successful_trials(study)))
        drawn.append((caption, svg_markup(figure, caption, f"{study.file.name} {name}")))
    return drawn, notes


def _table(
    caption: str, table: pa.Table, names: Sequence[str], first: Sequence[str], title_of: Callable[[str], str]
) -> PageTable:
    """Builds a table for the report from some of the columns in `names`.

    The columns in `first` are shown first. Any other column is shown only if its values differ between rows.
    """
    others = [name for name in names if name not in (*first, "point")]
    varying = [name for name in others if len(set(map(repr, table.column(name).to_pylist()))) > 1]
    varying.sort(key=lambda name: MAIN_COLUMNS.index(name) if name in MAIN_COLUMNS else len(MAIN_COLUMNS))
    shown = [*(name for name in first if name in names), *varying]
    heads = [escape(title_of(name)).replace(".", Markup(".<wbr>")) for name in shown]  # keys are long
    cells = [[_cell(row, name) for name in shown] for row in table.slice(0, MOST_ROWS).to_pylist()]
    return PageTable(caption, heads, cells, len(table) - len(cells))


def _cell(row: dict[str, Any], name: str) -> dict[str, str]:
    """Returns the text of a table cell and its sort key. A missing value is shown as a dash."""
    value, text = row[name], mean_words(row, name)
    if text == MISSING:
        return {"text": text, "value": ""}
    is_number = isinstance(value, int | float) and not isinstance(value, bool)
    return {"text": text, "value": repr(float(value)) if is_number else text}


# --- files for a paper ------------------------------------------------------------------------------------------------

_MOST_PLAYERS = 50
"""The maximum number of players in a LaTeX table. More do not fit on a page."""

_LATEX_NOTES = {
    "points": "Needs booktabs. Each row is a setting, with means +- standard errors over seeds. See also points.csv.",
    "players": f"Needs booktabs. Up to {_MOST_PLAYERS} players at the end of the run. See also players.csv.",
}

_Material = tuple[dict[str, Picture | None], dict[str, tuple[Any, Any]]]
"""The material that is exported for a paper: a mapping of figures by name, and a mapping of tables by name.

Each table is a pair of pandas frames: the full table for CSV, and an excerpt for LaTeX.
"""


def save_for_paper(source: RunPath | str | Run, folder: RunPath | str, *, axis: Axis | None = None) -> list[RunPath]:
    """Exports every figure as PDF, SVG and PNG, and every table as CSV and LaTeX.

    Each figure has the width of one or two columns of a paper. A CSV file has the whole table, and a LaTeX file has
    the main columns that fit across a page. Text is escaped so that it cannot become a spreadsheet formula or a LaTeX
    command. A warning is logged if escaping changes how a text reads.

    Arguments:
        source: the directory or URL of a run or a study, or a `Run`.
        folder: the output folder, which is created if necessary.
        axis: the horizontal axis of curves; see `compare`.

    Returns:
        The paths of the written files.

    Raises:
        ValueError: `source` is not the directory of a run or a study.
    """
    if isinstance(source, Run):
        figures, tables = _of_run(source, axis)
    elif (run_path(source) / "study.yaml").is_file():
        figures, tables = _of_study(_along(read_study(source), axis))
    else:
        figures, tables = _of_run(read_run(source), axis)
    where, written = run_path(folder), list[RunPath]()
    where.mkdir(parents=True, exist_ok=True)
    for name, figure in figures.items():
        if figure is not None:
            fit_for_print(figure)
            written += save_figure(figure, where, name, ["pdf", "svg", "png"], dpi=300)
    for name, (everything, excerpt) in tables.items():
        csv, latex = where / f"{name}.csv", where / f"{name}.tex"
        write_table(csv, [everything.dropna(axis="columns", how="all")])
        write_latex(latex, excerpt, _LATEX_NOTES[name])
        written += [csv, latex]
    return written


def _of_study(study: Study) -> _Material:
    import pandas as pd  # slow to import, and pages need none of it

    figures = {name: draw_figure(study, name) for name in study.figures}
    for name in (name for name, figure in figures.items() if figure is None and name in study.file.figures):
        logging.getLogger(__name__).warning("figure %r is left out: no trial has values for it", name)
    points = study.points.to_pylist()
    names = dict.fromkeys([*study.varied, *(leading_columns(study) or MAIN_COLUMNS)])
    shown = [name for name in names if any(row.get(name) is not None for row in points)]
    words = pd.DataFrame([[mean_words(row, name) for name in shown] for row in points], columns=shown)
    clocks, reference = clocks_of(trials := successful_trials(study)), reference_of(trials)
    # The measured and the predicted slope share the label of their axis, but need different headings.
    heads = {name: (column_title if name in RATES else axis_title)(name, clocks, reference) for name in shown}
    excerpt = fitting_columns(words.rename(columns=heads), PAGE, at_least=len(study.varied) + 1)
    return figures, {"points": (study.frame("points"), excerpt)}


def _of_run(run: Run, axis: Axis | None) -> _Material:
    weights = draw_weights(run)
    figures = {
        "convergence": draw_convergence(run, axis),
        "gains": draw_gains(run),
        "measurements": draw_measurements(run, axis),
        "mixtures": draw_mixtures(run),
        "influence": draw_influence(run) if weights is None else None,
        "weights": weights,
        "resemblance": draw_resemblance(run),
    }
    if not run.ended:
        return figures, {}
    frame = run.frame("outcome").dropna(axis="columns", how="all")
    meanings = {column.name: column.heading for column in PLAYER_COLUMNS}
    numbers = [name for name in frame if name == "player" or frame[name].dtype.kind in "if"]
    excerpt = fitting_columns(frame[numbers].head(_MOST_PLAYERS).rename(columns=meanings), PAGE, at_least=2)
    return figures, {"players": (frame, excerpt)}
