"""The table, the page and the JSON file of the benchmark."""

from dataclasses import replace
from pathlib import Path

from ...topology._support.values.mappings import by_key
from ..reports.frame import PageTable, render_page, write_page
from ..reports.numbers import MISSING, size_text
from ..storage.atomic import write_whole
from ..storage.export import write_table
from .quality import METRICS
from .results import Results, Row
from .suite import Suite
from .summary import compared_rows, difference, estimate, significance_note, summary_table

HEADS = ("method", "quality", "worst gain", "bytes", "time (s)", "MIA AUC")
"""The headings of the table of a task."""

LEGEND = (
    "Values are means over seeds ± standard error, and a higher quality is better. "
    "The worst gain is the smallest change of a player's quality against the method alone. "
    "Time is simulated. MIA AUC is that of the strongest membership inference attack on the messages; values near 0.5 "
    "mean that no attack succeeds."
)


def write_outputs(suite: Suite, results: Results, folder: Path) -> None:
    """Writes `results.json`, `table.csv` and `report.html`."""
    import pandas as pd

    write_whole(folder / "results.json", (results.model_dump_json(indent=1) + "\n").encode())
    frame = pd.DataFrame([row.model_dump() for row in results.rows], columns=list(Row.model_fields))
    del frame["qualities"]
    write_table(folder / "table.csv", [frame])
    sections = [
        (name, PageTable(title(suite, name), HEADS, [cells(row) for row in rows if not row.reason]), remarks(rows))
        for name, rows in results.by_task().items()
    ]
    summary = summary_table(suite, results)
    unbroken = [[cell.replace(" ± ", "\N{NO-BREAK SPACE}±\N{NO-BREAK SPACE}") for cell in row] for row in summary.cells]
    page = render_page(
        "report_bench.html",
        settings=suite.model_dump(mode="json"),
        name="Benchmark",
        outcome=f"suite version {results.suite}",
        about=results.about,
        notes=warnings_of(results),
        legend=LEGEND,
        significance=significance_note(results),
        summary=replace(summary, cells=unbroken),
        sections=sections,
    )
    write_page(page, folder, None)


def title(suite: Suite, task: str) -> str:
    """Returns the description of a task and of its metric."""
    one = suite.tasks[task]
    return f"{one.description} Quality is the {METRICS[one.quality].meaning}, over {one.seeds} seeds."


def cells(row: Row) -> list[str]:
    """Formats the result of one method as table cells, in the order of the column headings `HEADS`.

    >>> cells(Row(task="a", method="b", quality=0.8123, quality_error=0.0041, bytes=2.5e6, simulated_time=21.04))
    ['b', '0.812 ± 0.004', '–', '2.5 MB', '21.0', '–']
    """
    quality, gain, auc = (
        estimate(getattr(row, name), getattr(row, f"{name}_error"))
        for name in ("quality", "worst_gain", "membership_auc")
    )
    time = MISSING if row.simulated_time is None else f"{row.simulated_time:.1f}"
    size = MISSING if row.bytes is None else size_text(float(f"{row.bytes:.3g}"))
    return [row.method, quality, gain, size, time, auc]


def remarks(rows: list[Row]) -> list[str]:
    """Returns the sentences below the table of a task: the settings, the paired differences, and what is missing."""
    choices = "; ".join(f"{row.method} ({row.choice})" for row in rows if row.choice)
    leads = [
        f"Paired difference {row.method} − {opponent.method}: {difference(row, opponent)}."
        for row, opponent in compared_rows(rows)
    ]
    return [*([f"Settings: {choices}."] if choices else []), *leads, *_reasons(rows)]


def _reasons(rows: list[Row]) -> list[str]:
    """Returns sentences that explain why some methods have no result, with one sentence for each distinct reason."""
    methods = by_key(((row.failed, row.reason), row.method) for row in rows if row.reason)
    return [
        f"{'Failed' if failed else 'Not applicable'}: {'; '.join(names)} ({reason})."
        for (failed, reason), names in methods.items()
    ]


def warnings_of(results: Results) -> list[str]:
    """Returns the warnings of a benchmark: a sentence on why each skipped task was skipped, then `results.notes`."""
    return [*(f"The task {name} was skipped: {why}." for name, why in results.skipped.items()), *results.notes]
