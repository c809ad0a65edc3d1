"""Drafts the schema of a table from its rows, for its owner to review."""

import math
from datetime import timedelta
from typing import Any

import numpy as np
import yaml

from ...games import Dataset
from ...games.data.preprocessing.columns.columns import EPOCH, Column
from .data_view import DataView
from .experiment import ExperimentError
from .files.plain_yaml import dump_yaml

_RARE = 5
"""The number of rows below which the draft marks a category as rare."""

_HEADER = """\
# This draft was derived from private rows and must be reviewed: privacy.epsilon does not cover it.
# Replace categories, bounds and decimals by what is known without the rows, such as a code book or a plausible range.
# Set gaps by whether a cell may be empty. Then delete the line `draft: true`, and name this file in data.schema.
draft: true
columns:
"""

_RULES = """\
# Rules that are known without the rows cost no budget, and generated rows keep them. They look like this:
# rules:
#   - if age < 15 then status is child and income is missing
#   - admitted <= discharged"""


def draft_schema(view: DataView) -> str:
    """Returns a draft of the table's schema as YAML text, with the bounds rounded outwards.

    Raises:
        ExperimentError: the data is not a table, or already has a schema.
    """
    if view.source != "table":
        raise ExperimentError(f"data.source is {view.source!r}, expected a table: only tables have a schema")
    lines = []
    for column in view.datasets[0].columns:
        if column.most is not None or column.public:
            raise ExperimentError("this table has a schema already; add --set data.schema=null to draft another one")
        if column.kind in ("player", "dropped"):
            continue
        entry: dict[str, Any] = {"kind": "identifier"}
        if column.variable is None:
            lines.append(_comment(column.note))
        else:
            values = np.concatenate([_present(dataset, column.variable) for dataset in view.datasets])
            entry = _entry(column, values) | ({"gaps": True} if column.gaps else {})
            counts = np.bincount(values, minlength=len(column.words)) if column.words else ()
            if rare := [word for word, count in zip(column.words, counts, strict=True) if count < _RARE]:
                lines.append(_comment(f"in fewer than {_RARE} rows, so that they may reveal a person: {rare}"))
        text = dump_yaml({column.name: entry}, default_flow_style=None, width=100)
        lines += [f"  {line}" for line in text.split("\n")[:-1]]
    return _HEADER + "\n".join([*lines, _RULES])


def _comment(text: str) -> str:
    return f"  # {yaml.reader.Reader.NON_PRINTABLE.sub('', ' '.join(text.split()))}"


def _present(dataset: Dataset, name: str) -> Any:
    values = dataset.batch[name]
    return values if dataset.gaps is None else values[~dataset.gaps[:, dataset.batch.space.names.index(name)]]


def _entry(column: Column, values: Any) -> dict[str, Any]:
    if column.kind == "categorical":
        return {"kind": "categorical", "categories": list(column.words)}
    if column.kind == "binary":
        return {"kind": "binary"}
    numbers = column.numbers(values)
    low, high = float(numbers.min()), float(numbers.max())
    if column.date is not None:
        first, last = ((EPOCH + timedelta(days=days)).year for days in (low, high))
        dated = "%y" in column.date.lower()
        bounds = [f"{first:04}-01-01", f"{last:04}-12-31 23:59:59"] if dated else ["00:00", "23:59:59"]
        return {"kind": "date", "bounds": bounds, "format": column.date}
    kind = "log" if column.offset is not None else column.kind
    entry: dict[str, Any] = {"kind": kind, "bounds": _rounded_outwards(low, high, column.decimals or 0)}
    if kind != "count":
        entry["decimals"] = column.decimals
    return entry | ({} if column.pattern == "{}" else {"format": column.pattern})


def _rounded_outwards(low: float, high: float, decimals: int) -> list[float]:
    """Returns round numbers that enclose the range from `low` to `high`.

    >>> _rounded_outwards(35.5, 41.2, 1), _rounded_outwards(312.0, 1688.0, 0)
    ([35, 42], [0, 2000])
    """
    digits = min(decimals, -math.floor(math.log10(high - low or 1.0)))
    step = 10.0**-digits
    bounds = math.floor(low / step) * step, (math.floor(high / step) + 1) * step
    return [round(bound, digits) if digits > 0 else round(bound) for bound in bounds]
