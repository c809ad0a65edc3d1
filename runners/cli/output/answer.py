"""The answer of a run in the terminal."""

import math
from collections.abc import Mapping, Sequence
from typing import Final

from rich.cells import cell_len
from rich.console import Console, Group
from rich.table import Table
from rich.text import Text

from ...evaluation.answer.content import Answer, score_columns
from ...runs.progress import harmless
from .cells import BORDER, bare_table, one_line

_SCREEN_LINES: Final = 24
"""The number of lines that a command may print after a run, unless details are requested."""

_SPARE_LINES: Final = 2
"""The lines that are kept for a command's own closing remarks."""

_LEAD_LINES: Final = 6
"""The number of lines to which the opening sentence is cut."""


def short_summary(answer: Answer, warnings: Mapping[str, str], width: int, height: int) -> Group:
    """Returns the answer and the warnings, which are keyed by their titles, in at most `height` lines.

    Long texts are cut, and warnings are cut last. Every text keeps its first line.
    """
    console = Console(width=width)
    texts = {**answer.lines, **warnings}
    text_width = max(1, width - max(map(len, texts)) - BORDER)
    wrapped = {title: list(Text(harmless(text)).wrap(console, text_width)) for title, text in texts.items()}
    top = answer_table(answer, width)
    room = height - len(console.render_lines(top))
    facts = [title for title in texts if title not in warnings]
    for titles, kept in ((facts, 2), (warnings, 4), (facts, 1), (warnings, 1)):
        excess = sum(map(len, wrapped.values())) - room
        _cut([wrapped[title] for title in titles], excess, kept, text_width)

    grid = Table.grid(padding=(0, BORDER, 0, 0))
    for title, lines in wrapped.items():
        grid.add_row(title, Text("\n").join(lines), style="yellow" if title in warnings else None)
    return Group(top, grid)


def answer_table(answer: Answer, width: int) -> Group:
    """Returns the opening sentence and the table of comparisons, followed by a note on units or a blank line."""
    lines = list(Text(harmless(answer.lead), style="bold").wrap(Console(width=width), width))
    _cut([lines], len(lines), _LEAD_LINES, width)
    lead = Text("\n").join(lines)
    if not answer.comparisons:
        return Group(lead, "")
    return Group(lead, "", metric_table(score_columns(answer.comparisons)), Text(answer.unit_note, style="dim"))


def metric_table(columns: Mapping[str, Sequence[str]]) -> Table:
    """Returns a table of scores or of gains, given its cells by heading."""
    table = bare_table(*columns)
    table.columns[1].justify = "left"
    if columns.keys() & {"no budget", "pooled", "constant", "alone with noise"}:  # These columns need the room.
        table.padding = (0, 1, 0, 0)
    for cells in zip(*columns.values(), strict=True):
        table.add_row(*(Text(one_line(cell)) for cell in cells))
    return table


def lines_left(closing: Sequence[str], width: int) -> int:
    """Returns the height of a summary that fits on the screen together with the lines `closing`."""
    return _SCREEN_LINES - _SPARE_LINES - sum(math.ceil(cell_len(line) / width) for line in closing)


def _cut(paragraphs: list[list[Text]], excess: int, kept: int, width: int) -> None:
    """Removes up to `excess` lines from the ends of the longest paragraphs, which each keep `kept` lines."""
    for _ in range(excess):
        longest = max(paragraphs, key=len, default=[])
        if len(longest) <= kept:
            return
        longest.pop()
        last = longest[-1]
        last.rstrip()
        if last.cell_len >= width:  # The ellipsis replaces a whole word.
            last.truncate(cell_len(last.plain.rpartition(" ")[0]) or width - 1)
        last.append("…")
