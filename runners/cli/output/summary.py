"""The answer of a run in the terminal, in brief and in detail."""

from collections.abc import Mapping, Sequence

from rich.console import Group
from rich.table import Table
from rich.text import Text

from ....topology._support.phrases import error_text
from ...answers.content import GAIN_NOTE, Answer, score_columns
from ...answers.ending import quotes_reason
from ...answers.in_python import as_text
from ...evaluation.outcome import Outcome
from ...runs.showing.progress import harmless
from .cells import bare_table, one_line


def run_summary(outcome: Outcome, answer: Answer) -> Group:
    """Returns the whole answer of a run, its warnings, and the quality report if the data is a table."""
    parts: list[Table | Text] = [Text(harmless(answer.lead), style="bold"), Text()]
    if answer.scores:
        parts += [metric_table(score_columns(answer.scores)), Text(answer.unit_note, style="dim")]
    parts.append(_lines(outcome, answer))
    if gains := answer.gain_columns:
        parts += [Text(), Text(harmless(answer.gain_sentences)), metric_table(gains), Text(GAIN_NOTE, style="dim")]
    return Group(*parts, *_table_quality(outcome))


def _lines(outcome: Outcome, answer: Answer) -> Table:
    """Returns the texts of the answer, with the explanations that only the outcome in memory can give."""
    texts = {**answer.lines, **answer.details}
    if "speed" in texts and outcome.rate is None:
        texts["speed"] += "; not measured"
    if outcome.outcome != "converged" and not quotes_reason(outcome):
        texts["reason"] = outcome.diagnosis.reasons[0]
    texts |= answer.warning_lines

    lines = Table.grid(padding=(0, 2, 0, 0))
    for title, text in texts.items():
        is_warning = title in ("leak", "caveat", *answer.warning_lines)
        lines.add_row(title, Text(harmless(text)), style="yellow" if is_warning else None)
    if note := answer.details_note():
        lines.add_row("note", note, style="dim")
    return lines


def _table_quality(outcome: Outcome) -> list[Table | Text]:
    """Returns the quality report of a run's generated rows, or an empty list if the data is not a table."""
    try:
        quality = outcome.table_quality
    except Exception as error:  # the other results are written, and must still be shown
        return [Text(harmless(f"no quality report: {error_text(error)}"), style="yellow")]
    if quality is None:
        return []
    lines = Table.grid(padding=(0, 2, 0, 0))
    lines.add_column(no_wrap=True)
    for title, text in quality.lines():
        lines.add_row(title, Text(one_line(text, len(text))))
    notes = [Text(harmless(note), style="dim") for note in quality.notes]
    return [Text(), Text("Quality of the generated table", style="bold"), lines, *notes]


def short_summary(answer: Answer) -> Text:
    """Returns the text of `print(run)`, with the opening sentence and the titles in bold, and warnings in yellow."""
    text = Text(harmless(as_text(answer.lead, answer.brief_lines)))
    text.highlight_regex(r"\A.*|\n[^:]*", "bold")
    text.highlight_regex(r"\n(leak|caveat|warning).*", "yellow")
    return text


def metric_table(columns: Mapping[str, Sequence[str]]) -> Table:
    """Returns a table of scores or of gains, given its cells by heading."""
    table = bare_table(*columns)
    table.columns[1].justify = "left"
    if columns.keys() & {"no budget", "pooled", "constant", "alone with noise"}:  # These columns need the room.
        table.padding = (0, 1, 0, 0)
    for cells in zip(*columns.values(), strict=True):
        table.add_row(*(Text(one_line(cell)) for cell in cells))
    return table
