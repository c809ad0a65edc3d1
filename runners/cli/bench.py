"""The terminal output of `nashgossip bench`."""

from collections.abc import Iterator

from rich.table import Table
from rich.text import Text

from ..bench.outputs import HEADS, LEGEND, by_task, cells, reasons, title
from ..bench.results import Results
from ..bench.suite import load_suite


def benchmark_parts(results: Results) -> Iterator[Table | Text]:
    """Yields the terminal output of a benchmark: a table for each task, and then the legend.

    The user's own methods are shown in bold.
    """
    suite = load_suite()
    for task, rows in by_task(results).items():
        yield Text.assemble((task, "bold"), f": {title(suite, task)}")
        table = Table(box=None, header_style="bold underline", pad_edge=False, padding=(0, 1, 0, 0))
        for head in HEADS:
            table.add_column(head, justify="left" if head == HEADS[0] else "right", overflow="fold")
        for row in rows:
            if not row.reason:
                table.add_row(*map(Text, cells(row)), style="bold" if row.method in results.entries else None)
        yield table
        yield from map(Text, [*reasons(rows), ""])
    if results.rows:
        yield Text(f"Suite version {results.suite}. {LEGEND}", "dim")
