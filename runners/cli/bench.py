"""The terminal output of `nashgossip bench`."""

from collections.abc import Iterator

from rich.table import Table
from rich.text import Text

from ...topology._support.phrases import briefly
from ..bench.outputs import HEADS, LEGEND, cells, remarks, title
from ..bench.results import Results
from ..bench.suite import OPPONENTS, load_suite
from ..bench.summary import significance_note, summary_table
from .output.cells import bare_table


def benchmark_parts(results: Results) -> Iterator[Table | Text]:
    """Yields the terminal output of a benchmark: a table for each task, a summary of several, and the legend.

    The user's own methods are shown in bold.
    """
    suite = load_suite()
    for task, rows in results.by_task().items():
        yield Text.assemble((task, "bold"), f": {title(suite, task)}")
        table = bare_table(*HEADS, border=1, overflow="fold")
        for row in rows:
            if not row.reason:
                table.add_row(*map(Text, cells(row)), style="bold" if row.method in results.entries else None)
        yield table
        yield from map(Text, [*remarks(rows), ""])
    if len((summary := summary_table(suite, results)).cells) > 1:
        yield Text.assemble(("Summary", "bold"), f": {summary.caption}")
        first_lead = -len(OPPONENTS)
        for columns in (slice(2, first_lead), slice(first_lead, None)):  # Each part fits a narrow terminal.
            table = bare_table(summary.heads[0], *summary.heads[columns], border=1, overflow="fold")
            for line in summary.cells:
                table.add_row(line[0], *(Text(briefly(cell).replace(" ± ", "±")) for cell in line[columns]))
            yield from (table, Text(""))
    if note := significance_note(results):
        yield from map(Text, [note, ""])
    if results.rows:
        yield Text(f"Suite version {results.suite}. {LEGEND}", "dim")
