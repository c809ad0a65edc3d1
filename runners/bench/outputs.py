"""The table, the page and the JSON file of the benchmark."""

from pathlib import Path

from ..reports.frame import PageTable, render_page, write_page
from ..reports.numbers import MISSING, with_error
from ..storage.atomic import write_whole
from ..storage.export import write_table
from .results import Results, Row
from .suite import Suite

HEADS = ("method", "quality", "worst gain", "bytes", "time (s)", "MIA AUC")
"""The headings of the table of a task."""

LEGEND = (
    "Values are means over seeds ± standard error. Quality is measured on each honest player's own held-out "
    "rows, and higher is better. The worst gain is the smallest change of a player's quality against the method alone. "
    "Time is simulated. MIA AUC is that of the strongest membership inference attack on the messages; values near 0.5 "
    "mean that no attack succeeds."
)

_UNITS = {"log-likelihood": "log-likelihood in nats per row"}


def write_outputs(suite: Suite, results: Results, folder: Path) -> None:
    """Writes `results.json`, `table.csv` and `report.html`."""
    import pandas as pd

    write_whole(folder / "results.json", (results.model_dump_json(indent=1) + "\n").encode())
    frame = pd.DataFrame([row.model_dump() for row in results.rows], columns=list(Row.model_fields))
    write_table(folder / "table.csv", [frame])
    sections = [
        (name, PageTable(title(suite, name), HEADS, [cells(row) for row in rows if not row.reason]), reasons(rows))
        for name, rows in by_task(results).items()
    ]
    page = render_page(
        "report_bench.html",
        settings=suite.model_dump(mode="json"),
        name="Benchmark",
        outcome=f"suite version {results.suite}",
        about=results.about,
        notes=warnings_of(results),
        legend=LEGEND,
        sections=sections,
    )
    write_page(page, folder, None)


def by_task(results: Results) -> dict[str, list[Row]]:
    """Groups the benchmark's results by task, and returns a mapping from each task to its result rows."""
    return {task: [row for row in results.rows if row.task == task] for task in (row.task for row in results.rows)}


def title(suite: Suite, task: str) -> str:
    """Returns the description of a task and of its metric."""
    one = suite.tasks[task]
    return f"{one.description} Quality is the {_UNITS.get(one.quality, one.quality)}, over {one.seeds} seeds."


def cells(row: Row) -> list[str]:
    """Formats the result of one method as table cells, in the order of the column headings `HEADS`.

    >>> cells(Row(task="a", method="b", quality=0.8123, quality_error=0.0041, bytes=2.5e6, simulated_time=21.04))
    ['b', '0.812 ± 0.004', '–', '2.5 MB', '21.0', '–']
    """
    quality, gain, auc = (
        _estimate(getattr(row, name), getattr(row, f"{name}_error"))
        for name in ("quality", "worst_gain", "membership_auc")
    )
    time = MISSING if row.simulated_time is None else f"{row.simulated_time:.1f}"
    return [row.method, quality, gain, _size(row.bytes), time, auc]


def reasons(rows: list[Row]) -> list[str]:
    """Returns sentences that explain why some methods have no result, with one sentence for each distinct reason."""
    methods: dict[tuple[bool, str], list[str]] = {}
    for row in rows:
        if row.reason:
            methods.setdefault((row.failed, row.reason), []).append(row.method)
    return [
        f"{'Failed' if failed else 'Not applicable'}: {'; '.join(names)} ({reason})."
        for (failed, reason), names in methods.items()
    ]


def warnings_of(results: Results) -> list[str]:
    """Returns the warnings of a benchmark: a sentence on why each skipped task was skipped, then `results.notes`."""
    return [*(f"The task {name} was skipped: {why}." for name, why in results.skipped.items()), *results.notes]


def _estimate(value: float | None, error: float | None) -> str:
    return MISSING if value is None else with_error(value, error, 1)


def _size(count: float | None) -> str:
    if count is None:
        return MISSING
    unit, scale = next(((u, s) for u, s in (("GB", 1e9), ("MB", 1e6), ("kB", 1e3)) if count >= 0.9995 * s), ("B", 1))
    return f"{count / scale:.3g} {unit}"
