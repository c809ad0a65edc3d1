"""The terminal tables that show how data was interpreted."""

import json
from collections.abc import Iterator

from rich.table import Table

from ....games import Dataset
from ....games.data.spec import DataSpec
from ...experiments.data_view import DataView, rows_line
from .cells import bare_table, one_line

_MOST_COLUMNS, _NAME_WIDE, _LONGEST = 100, 24, 400
"""The limits for displaying a user's data table in the terminal.

They are the number of listed columns, the width of a column name, and the length of a text. The width and the length
count characters.
"""


def data_parts(data: DataView) -> Iterator[Table | str]:
    """Yields the tables and lines that show how the data was interpreted."""
    if data.drafted:
        yield from (*data.drafted, "")
    for heading, dataset in _headed_datasets(data):
        yield heading
        table = bare_table()
        table.add_column("column", overflow="fold", max_width=_NAME_WIDE)
        table.add_column("what it is", overflow="fold")
        for view in dataset.views[:_MOST_COLUMNS]:
            label = {dataset.label: "the label: ", dataset.target: "the target: "}.get(view.column, "")
            table.add_row(one_line(view.column, _LONGEST), label + one_line(view.meaning, _LONGEST))
        yield table
        if len(dataset.views) > _MOST_COLUMNS:
            yield f"and {len(dataset.views) - _MOST_COLUMNS:,} columns more: --json has them all"
        yield ""
    yield from data.notes
    yield from (f"rule: {one_line(rule, _LONGEST)}" for rule in data.rules[:_MOST_COLUMNS])
    if len(data.rules) > _MOST_COLUMNS:
        yield f"and {len(data.rules) - _MOST_COLUMNS:,} rules more: --json has them all"
    if data.rows:
        yield rows_line(data.rows)
    if data.spare:
        yield f"{data.spare:,} rows are kept for tests, or belong to no player"
    if changed := _changed_switches(data):
        yield f"preparation: {changed}; --json has all settings"


def _headed_datasets(data: DataView) -> list[tuple[str, Dataset]]:
    """Returns the data sets to describe, with their headings. Joined tables have one description."""
    if not data.joined:
        return [(f"{one_line(one.name, _LONGEST)}: {len(one):,} rows", one) for one in data.datasets]
    names = one_line(", ".join(one.name for one in data.datasets), _LONGEST)
    return [(f"{names}: {sum(map(len, data.datasets)):,} rows, described together", data.datasets[0])]


def _changed_switches(data: DataView) -> str:
    defaults = DataSpec(sources=()).switches()
    defaults |= {name: data.preparation.get(name) for name in ("task", "task_is_assumed")}  # A note reports these.
    return ", ".join(
        f"{name}={json.dumps(value)}" for name, value in data.preparation.items() if value != defaults[name]
    )
