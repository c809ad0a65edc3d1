"""The terminal tables of a study."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from rich.console import Group
from rich.table import Table
from rich.text import Text

from ....topology.graph import first_names
from ...engines.clocks import mixed_clocks_note
from ...reports.numbers import number_text
from ...studies.columns.clock_columns import clocks_of
from ...studies.columns.notes import derived_notes
from ...studies.ranking.budgets import budgets_of
from ...studies.ranking.claims import FINDING_HEADS, finding_cells, findings_note
from ...studies.ranking.objective import setting_text
from ...studies.results import Study, objective_of
from ...studies.rows import ReadOnlyRows
from ...studies.shown_columns import common_columns, required_columns, shown_columns
from ...studies.table_texts import TableTexts
from ...studies.tuning.record import Tuning
from .cells import BORDER, bare_table

_MOST_POINTS = 60
"""The maximum number of settings that the table of a study shows."""

_MOST_LEADING = 12
"""The largest number of a study's `leading_columns` that the terminal always shows.

If these columns do not fit the width, they continue in a second table.
"""

_MOST_OMITTED = 30
"""The largest number of columns that are named below the table, because they did not fit into it."""


def study_output(study: Study, width: int) -> list[Any]:
    """Returns the texts and tables that present a study: its tuning, its claim, its best setting and its means."""
    parts: list[Any] = []
    if study.tuning is not None:
        parts.append(tuning_table(study.tuning))
    claim = study.file.claim
    if claim is not None:
        parts += [f"{claim.says}\n({claim.source})\n", claim_table(study), study.verdict]
    only_checks_claim = claim is not None and study.file.objective is None and study.file.target_pooled is None
    if study.answer is not None and not only_checks_claim:
        parts.append(_answer(study))
    if len(study.points):
        parts.append(study_table(study, width))
    return parts


def _answer(study: Study) -> Group:
    """Returns the answer with its caveats. Its table is left out if `study_table` has the same columns."""
    answer = study._ranking
    lines: list[Table | Text] = [Text(sentence) for sentence in answer.sentences]
    if answer.approach and answer.cells:
        lines += [Text(), _table_of_cells(answer.cells)]
    return Group(*lines, *(Text(f"Note: {text}", "dim") for text in study.caveats), Text())


def study_table(study: Study, width: int) -> Group:
    """Returns the terminal table of a study, with one row for each setting.

    If the study has an objective, the settings are ranked from the best to the worst.

    The `leading_columns`, the spectral gaps of different graphs and what differs between the methods are always shown.
    If they exceed the width, they continue in another table. Other columns are added as long as they fit, but a value
    that all trials share is stated only once. No word or number is split across lines.
    """
    texts = TableTexts(study)
    objective = objective_of(study)
    rows = (texts.points if objective is None else objective.ranked(texts.points))[:_MOST_POINTS]
    columns = [_Column.of(name, texts, rows) for name in shown_columns(study, texts, _MOST_LEADING)]
    required = set(required_columns(study, texts, _MOST_LEADING))
    common = common_columns(study) - required
    differing = [column for column in columns if column.name not in common]
    (first, *continued), omitted = _divide(differing, len(study.varied), required, width)
    notes = [
        *texts.notes([column.name for column in columns if column.name not in omitted]),
        *derived_notes(texts.trials),
    ]
    if constants := [f"{column.heading} {column.cells[0]}" for column in columns if column.name in common]:
        notes.append(f"in all trials: {'; '.join(constants)}")
    if names := texts.renamed([column.name for column in differing if column.name not in omitted]):
        notes.append(f"column names: {', '.join(names)}")

    lines: list[Table | Text] = [Text(_heading(study, rows), "italic")]
    lines += [Text(text, "dim italic") for text in notes]
    lines.append(_table(first, study.varied, width))
    for part in continued:
        lines += [Text(), _table(part, study.varied, width)]
    for budget in budgets_of(study.file.budget):
        lines.append(Text(f"within {budget.name}: at the last measurement that fits {budget}", "dim italic"))
    if omitted:
        lines.append(Text(f"more in points.parquet: {first_names(omitted, _MOST_OMITTED)}", "dim italic"))
    if note := mixed_clocks_note(clocks_of(texts.trials)):
        lines.append(Text(note, "yellow"))
    return Group(*lines)


def differences_table(study: Study, rows: ReadOnlyRows, reference: Mapping[str, Any]) -> Group:
    """Returns a table of the result of `differences_from`, which must not be empty."""
    column = rows[0]["column"] or "the objective"
    texts = TableTexts(study)
    correction = next((row["correction"] for row in rows if row["correction"]), "")
    heads = (*rows[0]["setting"], "difference", "95 % interval", *(["adjusted p"] if correction else []), "test")
    cells = [[head.replace(".", ".\n") for head in heads]]
    for row in rows:
        mean, low, high = (
            texts.cell({column: row[name]}, column) for name in ("mean", "adjusted_low", "adjusted_high")
        )
        interval = low if row["adjusted_low"] is None else f"{low} to {high}"
        adjusted = [number_text(row["adjusted_p"], ".2g")] if correction else []
        cells.append([*map(str, row["setting"].values()), mean, interval, *adjusted, row["test"]])
    lines: list[Table | Text] = [
        Text(),
        Text(f"{texts.heading(column)} minus that with {setting_text(list(reference), reference)}", "italic"),
        _table_of_cells(cells),
    ]
    if correction:
        note = f"The adjusted p has {correction}, and the intervals have Bonferroni's. The p of each test has none."
        lines.append(Text(note, "dim italic"))
    return Group(*lines)


def tuning_table(tuning: Tuning) -> Group:
    """Returns a table of the candidates of a study, with their validation scores and the choices."""
    return Group(Text(tuning.caption, "italic"), _table_of_cells(tuning.cells()), Text())


def claim_table(study: Study) -> Group:
    """Returns a table that compares the expectations of a published claim with the measured values."""
    table = _table_of_cells([FINDING_HEADS, *map(finding_cells, study.findings)])
    note = findings_note(study.findings)
    return Group(table, Text(note, "dim italic")) if note else Group(table)


def _table_of_cells(cells: Sequence[Sequence[str]]) -> Table:
    """Returns a table whose headings are the first row of `cells`. Cells are folded if they are too wide."""
    table = bare_table()
    for head in cells[0]:
        table.add_column(Text(head), overflow="fold")
    for row in cells[1:]:
        table.add_row(*map(Text, row))
    return table


@dataclass(frozen=True)
class _Column:
    """A column of a study's table. At its `width`, no word of the heading and no cell is split."""

    name: str
    heading: str
    cells: list[str]
    width: int

    @staticmethod
    def of(name: str, texts: TableTexts, rows: ReadOnlyRows) -> _Column:
        heading = texts.heading(name)
        if heading == name:  # Keys are long.
            heading = name.replace(".", ".\n")
        cells = [texts.cell(row, name, digits=1) for row in rows]
        return _Column(name, heading, cells, max(map(len, [*heading.split(), *cells])))


def _heading(study: Study, rows: ReadOnlyRows) -> str:
    seeds = study.file.replicates
    if seeds == 1:
        text = "one seed per setting"
    elif any(row["trials"] < seeds for row in rows):
        text = f"means ± standard errors over up to {seeds} seeds"
    else:
        text = f"means ± standard errors over {seeds} seeds"
    objective = objective_of(study)
    if objective is not None and study.varied:
        text += f", ranked by {objective}"
    return f"{study.file.name}: {text}"


def _divide(
    columns: list[_Column], varied: int, required: set[str], width: int
) -> tuple[list[list[_Column]], list[str]]:
    """Divides columns among tables that each begin with the `varied` keys. Also returns the names that are left out."""
    keys = columns[:varied]
    tables = [list(keys)]
    omitted: list[str] = []
    for column in columns[len(keys) :]:
        table = tables[-1]
        fits = not table or _width([*table, column]) <= width
        if fits and not omitted:
            table.append(column)
        elif column.name not in required:
            omitted.append(column.name)
        elif table == keys:  # A new table would have no more room.
            table.append(column)
        else:
            tables.append([*keys, column])
    return tables, omitted


def _width(columns: Sequence[_Column]) -> int:
    return sum(column.width + BORDER for column in columns) - BORDER


def _table(columns: Sequence[_Column], varied: Sequence[str], width: int) -> Table:
    """Returns a table of the columns. If they exceed the width, only the varied keys are folded."""
    table = bare_table()
    crowded = _width(columns) > width
    for column in columns:
        flexible = crowded and column.name in varied
        table.add_column(Text(column.heading), width=None if flexible else column.width, overflow="fold")
    for line in zip(*(column.cells for column in columns), strict=True):
        table.add_row(*map(Text, line))
    return table
