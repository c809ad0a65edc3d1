"""The terminal tables of a study."""

from collections.abc import Mapping, Sequence
from typing import Any

from rich.console import Group
from rich.table import Table
from rich.text import Text

from ...engines.clocks import mixed_clocks_note
from ...studies.columns.clock_columns import clocks_of, incomparable_columns
from ...studies.columns.titles import column_title, reference_of
from ...studies.definition.study_file import finding_cells
from ...studies.ranking.budgets import WITHIN, budgets_of
from ...studies.ranking.objective import setting_text
from ...studies.results import (
    MAIN_COLUMNS,
    Study,
    figure_columns,
    leading_columns,
    mean_words,
    objective_of,
    successful_trials,
)
from ...studies.tuning.record import Tuning
from .cells import BORDER, bare_table

_MOST_POINTS = 60
"""The maximum number of settings that the table of a study shows."""

_MOST_LEADING = 12
"""The largest number of a study's `leading_columns` that the terminal always shows.

If these columns do not fit the width, they continue in a second table.
"""

_LAST = "rate_ratio"
"""The name of the last standard column in the results of a study. Measures add their columns after this column."""


def study_table(study: Study, width: int) -> Group:
    """Returns the terminal table of a study, with one row for each setting.

    If the study has an objective, the settings are ranked from the best to the worst.

    The objective, the plotted columns and the user's own metrics are always shown. If they exceed the width, they
    continue in another table. Other columns are added as long as they fit. No word or number is split across lines.
    """
    objective, points = objective_of(study), study.points.to_pylist()
    rows = (points if objective is None else objective.ranked(points))[:_MOST_POINTS]
    names, required = _study_columns(study), {*study.varied, "trials", *leading_columns(study)[:_MOST_LEADING]}
    clocks, reference = clocks_of(trials := successful_trials(study)), reference_of(trials)
    heads = {name: column_title(name, clocks, reference).replace(".", ".\n") for name in names}
    cells = {name: [mean_words(row, name, digits=1) for row in rows] for name in names}
    widths = {name: max(map(len, [*heads[name].split(), *cells[name]])) for name in names}
    parts, omitted = [list(study.varied)], list[str]()
    for name in names[len(study.varied) :]:
        fits = not parts[-1] or sum(widths[shown] + BORDER for shown in parts[-1]) + widths[name] <= width
        if fits and not omitted:
            parts[-1].append(name)
        elif name not in required:
            omitted.append(name)
        elif parts[-1] == study.varied:
            parts[-1].append(name)
        else:
            parts.append([*study.varied, name])
    order = "" if objective is None or not study.varied else f", ranked by {objective}"
    seeds = study.file.replicates
    fewer = "up to " if any(row["trials"] < seeds for row in rows) else ""
    values = "one seed per setting" if seeds == 1 else f"means ± standard errors over {fewer}{seeds} seeds"
    lines: list[Table | Text] = [Text(f"{study.file.name}: {values}{order}", "italic")]
    for part in parts:
        table, crowded = bare_table(), sum(widths[name] + BORDER for name in part) - BORDER > width
        for name in part:
            flexible = crowded and name in study.varied
            table.add_column(Text(heads[name]), width=None if flexible else widths[name], overflow="fold")
        for line in zip(*(cells[name] for name in part), strict=True):
            table.add_row(*map(Text, line))
        lines += [table] if part is parts[0] else [Text(), table]
    for budget in budgets_of(study.file.budget):
        lines.append(Text(f"within {budget.name}: at the last measurement that fits {budget}", "dim italic"))
    if omitted:
        lines.append(Text(f"more in points.parquet: {', '.join(omitted)}", "dim italic"))
    if note := mixed_clocks_note(clocks):
        lines.append(Text(note, "yellow"))
    return Group(*lines)


def differences_table(rows: Sequence[Mapping[str, Any]], reference: Mapping[str, Any]) -> Group:
    """Returns a table of the result of `differences_from`, which must not be empty."""
    table, column = bare_table(), rows[0]["column"] or "the objective"
    for head in (*rows[0]["setting"], "difference", "95 % interval", "test"):
        table.add_column(Text(head.replace(".", ".\n")), overflow="fold")
    for row in rows:
        mean, low, high = (mean_words({column: row[name]}, column) for name in ("mean", "low", "high"))
        interval = low if row["low"] is None else f"{low} to {high}"
        table.add_row(*(Text(str(cell)) for cell in (*row["setting"].values(), mean, interval, row["test"])))
    return Group(Text(), Text(f"{column} minus that with {setting_text(list(reference), reference)}", "italic"), table)


def tuning_table(tuning: Tuning) -> Group:
    """Returns a table of the candidates of a study, with their validation scores and the choices."""
    heads, *rows = tuning.cells()
    table = bare_table()
    for head in heads:
        table.add_column(Text(head), overflow="fold")
    for row in rows:
        table.add_row(*map(Text, row))
    return Group(Text(tuning.caption, "italic"), table, Text())


def claim_table(study: Study) -> Table:
    """Returns a table that compares the expectations of a published claim with the measured values."""
    table = bare_table()
    for head in ("setting", "metric", "claimed", "measured", "verdict"):
        table.add_column(head, overflow="fold")
    for finding in study.findings:
        table.add_row(*finding_cells(finding))
    return table


def _study_columns(study: Study) -> list[str]:
    """Returns the names of the columns of a study's terminal table, in the order of display.

    The varied keys come first, then the `leading_columns`, and then the other columns that have values.
    """
    points = study.points
    filled = [n for n in figure_columns(points.column_names) if points.column(n).null_count < len(points)]
    chosen = [n for n in MAIN_COLUMNS if n in filled or (n == "measured_rate" and "predicted_rate" in filled)]
    own = points.column_names.index(_LAST) + 1 if _LAST in points.column_names else 0  # first column of a measure
    rest = [n for n in points.column_names[own:] if n in filled and n != "seconds"]
    if study.file.budget is not None:  # Final values may exceed the budget, and would be mistaken for results.
        chosen, rest = [], [n for n in rest if WITHIN not in n]
    missing = ["trials"] if any(n < study.file.replicates for n in points.column("trials").to_pylist()) else []
    asked = [n for n in chosen if n in rest]  # the columns that the study's measures added
    names = [*study.varied, *missing, *leading_columns(study)]
    unlike = incomparable_columns(clocks_of(successful_trials(study)))
    for name in (*asked, *chosen, *rest):
        if name not in unlike and column_title(name) not in map(column_title, names):
            names.append(name)
    return names
