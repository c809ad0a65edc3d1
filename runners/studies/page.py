"""The HTML report of a study."""

import math
from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import pyarrow as pa
from markupsafe import Markup, escape

from ...topology._support.json_text import load_record
from ..answers.wording import outcome_label
from ..engines.clocks import Axis, mixed_clocks_note
from ..plain_values import finite
from ..reports.frame import MOST_FAILURES, MOST_ROWS, PageTable, render_page, svg_markup, write_page
from ..reports.numbers import MISSING, size_unit
from ..storage.paths import RunPath
from ..storage.stored import Stored
from .columns.clock_columns import clocks_of, incomparable_columns
from .columns.notes import as_sentence, derived_notes
from .columns.trial_results import filled_columns
from .columns.units import counts_bytes
from .definition.study_file import StudyError
from .directory import as_study
from .figures import draw_figure
from .ranking.budgets import budgets_of
from .ranking.claims import FINDING_HEADS, finding_cells, findings_note
from .ranking.mean_tests import critical_value
from .ranking.objective import setting_text
from .results import MAIN_COLUMNS, Study, figure_columns, leading_columns, objective_of, trial_count
from .rows import Rows, rows_by
from .shown_columns import common_columns, required_columns, shown_columns
from .table_texts import TableTexts

_LEADING = 4
"""The number of results that a table shows until the reader asks for all."""

_MEANS = (
    "Means over seeds ± standard error. Seeds where a value could not be measured are left out; (2 of 3) shows how "
    "many are included"
)

_MOST_VALUES = 200_000
"""The largest number of trial results that a report embeds for computing differences."""


def write_study_report(study: Stored, out: RunPath | str | None = None, *, axis: Axis | None = None) -> RunPath:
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
    results = as_study(study)
    return write_page(render_study(along_axis(results, axis)), results.path, out)


def along_axis(study: Study, axis: Axis | None) -> Study:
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
    failed = [(row["trial"], str(row["error"])) for row in found._failures]
    figures, notes = _figures(found)
    if not found._has_answer:  # Otherwise they follow the answer.
        notes += found.notes
    texts = TableTexts(found)
    notes += filter(None, [mixed_clocks_note(clocks_of(texts.trials))])
    if len(rows) < found.planned:
        notes.append(f"{found.planned - len(rows)} of {found.planned} trials have not been played")
    origin = load_record(about, "remove it") or {}
    choices = _choices(found, texts)
    point_columns = _point_columns(found, texts)
    first = ["trial", *found.varied, *texts.run_columns, "replicate", "outcome", *leading_columns(found)]
    best = found._ranking.cells if found._has_answer else []
    return render_page(
        "report_study.html",
        scripts=["report_table.js", *(["report_difference.js"] if choices else [])],
        data=choices,
        leading=len(required_columns(found, texts, 0)) + _LEADING,
        settings=file.model_dump(mode="json", by_alias=True),
        name=file.name,
        outcome=trial_count(found),
        about=origin,
        notes=notes,
        answer=found._ranking.sentences if found._has_answer else [],
        best=PageTable("The best settings", best[0], best[1:]) if best else None,
        caveats=found._answer_notes,
        warnings=found.notes,
        claim=file.claim,
        verdict=found.verdict,
        findings=PageTable(
            f"Means over seeds ± standard error. {findings_note(found.findings)}".strip(),
            FINDING_HEADS,
            [finding_cells(finding) for finding in found.findings],
        ),
        studied=[
            *filter(None, [file.description]),
            f"Varied: {', '.join(found.varied)} (mode: {file.mode})."
            if found.varied
            else "Nothing is varied but the seed.",
            f"{file.points} points, each played with {file.replicates} seeds.",
            *(f"The columns within {budget.name!r} allow {budget}." for budget in budgets_of(file.budget)),
        ],
        happened=_happened(found, rows),
        failures=PageTable(
            "Errors of the failed trials", ["trial", "error"], failed[:MOST_FAILURES], len(failed[MOST_FAILURES:])
        ),
        figures=figures,
        tuning=found.tuning and PageTable(found.tuning.caption, (cells := found.tuning.cells())[0], cells[1:]),
        points=_table(_MEANS, texts.points, point_columns, texts),
        points_notes=list(
            map(as_sentence, [*texts.notes(sorted(filled_columns(found.table))), *derived_notes(texts.trials)])
        ),
        column_names={name: texts.heading(name) for name in texts.renamed(point_columns)},
        trials=_table("Every finished trial", rows, _ordered(found.table, found.table.column_names, first), texts),
    )


def _happened(study: Study, rows: Rows) -> list[str]:
    if not rows:
        return ["No trial is finished yet."]
    counts = study.summary()["outcomes"]
    outcomes = ", ".join(f"{count} {outcome_label(name)}" for name, count in counts.items())
    failed = f", {study.failed} of them failed" if study.failed else ""
    lines = [f"{len(rows)} of {study.planned} trials have ended{failed}. Outcomes: {outcomes}."]
    if "budget reached" in counts:
        label = outcome_label("budget reached")
        lines.append(f"“{label.capitalize()}” means that a trial ran to its end, whether or not the players settled.")
    return lines


def _figures(study: Study) -> tuple[list[tuple[str, Markup]], list[str]]:
    """Draws the figures of a study for its report.

    Returns a list of (caption, SVG) pairs, and a list with a note for each figure that could not be drawn.
    """
    drawn, notes = [], []
    for name in study.figures:
        try:
            figure = draw_figure(study, name, note=False)  # The caption has the notes.
        except StudyError as error:
            notes.append(f"figure {name!r} is left out: {error}")
            continue
        if figure is None:
            notes.append(f"figure {name!r} is left out: no trial has values for it")
            continue
        caption = str(figure.axes[0].get_label())
        drawn.append((caption, svg_markup(figure, caption, f"{study.file.name} {name}")))
    return drawn, notes


def _point_columns(study: Study, texts: TableTexts) -> list[str]:
    """Returns the `shown_columns`, followed by all others that differ. A value that all trials share is left out."""
    if not texts.points:
        return []
    required = required_columns(study, texts, _LEADING)
    hidden = common_columns(study).difference(required, leading_columns(study))
    shown = shown_columns(study, texts, _LEADING)
    names = _ordered(study.points, [*shown, *figure_columns(study.points.column_names)], shown)
    return [name for name in names if name not in hidden]


def _table(caption: str, rows: Rows, names: Sequence[str], texts: TableTexts) -> PageTable:
    heads = [escape(texts.heading(name)).replace(".", Markup(".<wbr>")) for name in names]  # keys are long
    cells = [[_cell(row[name], texts.cell(row, name)) for name in names] for row in rows[:MOST_ROWS]]
    return PageTable(caption, heads, cells, len(rows) - len(cells))


def _ordered(table: pa.Table, names: Sequence[str], first: Sequence[str]) -> list[str]:
    """Returns those of `names` that are in `first`, followed by those whose values differ between rows."""
    others = [name for name in names if name not in (*first, "point")]
    varying = [name for name in others if len(set(map(repr, table.column(name).to_pylist()))) > 1]
    varying.sort(key=lambda name: MAIN_COLUMNS.index(name) if name in MAIN_COLUMNS else len(MAIN_COLUMNS))
    return [*(name for name in first if name in names), *varying]


def _choices(study: Study, texts: TableTexts) -> dict[str, Any] | None:
    """Returns the data of `report_difference.js`, or None if there are no two settings to compare.

    The two best settings are chosen at first.
    """
    objective, points = objective_of(study), study.points.to_pylist()[:MOST_ROWS]
    if len(points) < 2:
        return None
    unlike, known = incomparable_columns(clocks_of(texts.trials)), study.points.column_names
    names = _ordered(study.points, figure_columns(known), leading_columns(study))
    names = [name for name in names if f"{name}_count" in known and name not in unlike]
    if not names:
        return None
    by_point = rows_by(sorted(study.table.to_pylist(), key=lambda row: row["seed"]), "point")
    trials = [by_point[(point["point"],)] for point in points]
    pairs = math.comb(len(study.points), 2)
    return {
        "settings": [
            {"title": setting_text(study.varied, rows[0]), "seeds": [row["seed"] for row in rows]} for rows in trials
        ],
        "columns": [_choice(name, trials, texts) for name in names[: max(1, _MOST_VALUES // sum(map(len, trials)))]],
        "chosen": [points.index(point) for point in (objective.ranked(points) if objective else points)[:2]],
        "pairs": pairs,
        "critical": _critical_values(1),
        "adjusted": _critical_values(pairs),
        "units": [size_unit(1000**k) for k in range(6)],
    }


def _critical_values(comparisons: int) -> list[float]:
    """Returns Student's critical values at evenly spaced values of 1 / degrees of freedom, from 0 to 1."""
    return [round(critical_value(200 / max(k, 1e-6), comparisons), 6) for k in range(201)]


def _choice(name: str, trials: Sequence[Rows], texts: TableTexts) -> dict[str, Any]:
    """Returns a column's values by setting and seed. The page chooses the unit of a difference of bytes itself."""
    values = [[row[name] for row in rows] for rows in trials]
    unit = texts.unit(name)
    if unit is None or counts_bytes(name):
        return {"title": texts.title(name), "bytes": counts_bytes(name), "values": finite(values)}
    scaled = [[value and value / unit.size for value in of_setting] for of_setting in values]
    return {"title": texts.heading(name), "bytes": False, "values": finite(scaled)}


def _cell(value: Any, text: str) -> dict[str, str]:
    """Returns the text of a table cell and its sort key. A missing value is shown as a dash."""
    if text == MISSING:
        return {"text": text, "value": ""}
    is_number = isinstance(value, int | float) and not isinstance(value, bool)
    return {"text": text, "value": repr(float(value)) if is_number else text}
