"""Drafts the schema of a table from its rows, for its owner to review."""

import math
from collections.abc import Mapping, Sequence
from datetime import timedelta
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import yaml

from ...games import Dataset
from ...games.data.pipeline import PreparedData
from ...games.data.preprocessing.columns.columns import key_of
from ...games.metadata.columns import Column
from ...games.metadata.dates import EPOCH
from ...topology._support.notes import Note, Remedy
from .data_view import DataView
from .experiment import ExperimentError
from .files.plain_yaml import dump_yaml

_RARE = 5
"""The number of rows below which the draft marks a category as rare."""

_HEADER = """\
# This draft was derived from private rows and must be reviewed: privacy.epsilon does not cover it.
# Replace categories, {}.
# Set gaps by whether a cell may be empty. Then delete the line `draft: true`, and name this file in data.schema.
draft: true
columns:
"""
_WITH_BOUNDS = "bounds and decimals by what is known without the rows, such as a code book or a plausible range"
_WITHOUT_BOUNDS = "decimals and formats by what is known without the rows, such as a code book. Bounds are optional"

_RULES = """\
# Rules that are known without the rows cost no budget, and generated rows keep them. They look like this:
# rules:
#   - if age < 15 then status is child and income is missing
#   - admitted <= discharged"""


class SchemaDraft(NamedTuple):
    """The draft that a run with `privacy.recipe` offers for review, and the path of a `copy` outside the run."""

    text: str
    copy: Path | None = None


def draft_schema(view: DataView) -> str:
    """Returns a draft of the table's schema as YAML text, with the bounds rounded outwards.

    With `privacy.recipe`, the draft has no bounds.

    Raises:
        ExperimentError: the data is not a table, or already has a schema.
    """
    if view.source != "table":
        raise ExperimentError(f"data.source is {view.source!r}, expected a table: only tables have a schema")
    bounded = bool(view.preparation.get("standardises", True))
    lines = []
    for column in view.datasets[0].columns:
        if column.most is not None or column.public:
            raise ExperimentError(
                Note("this table has a schema already; add ", Remedy("data.schema", None), " to draft another one")
            )
        if column.kind not in ("player", "dropped"):
            lines += _column_lines(column, view.datasets, bounded=bounded)
    if bounded:
        return _HEADER.format(_WITH_BOUNDS) + "\n".join([*lines, _RULES])
    return _HEADER.format(_WITHOUT_BOUNDS) + "\n".join(lines)


def draft_for_review(data: PreparedData) -> SchemaDraft | None:
    """Returns a draft without bounds, or None unless `privacy.recipe` has inferred columns of the user's tables.

    The draft repeats the columns and rules that the user's schema already has, so that it can replace that schema.
    """
    if data.spec.preprocessing.standardises:
        return None
    pairs = zip(data.preprocessors, data.datasets, strict=True)
    tables = [(one.source, dataset) for one, dataset in pairs if one.source.kind == "table"]
    schemas = [source.options["schema"] for source, _ in tables if source.options.get("schema")]
    declared = {str(name): entry for schema in schemas for name, entry in schema["columns"].items()}
    datasets = [dataset for _, dataset in tables]
    columns: dict[str, Column] = {}
    for column in (column for dataset in datasets for column in dataset.columns):
        is_declared = key_of(column.name) in map(key_of, declared)
        if column.kind not in ("player", "dropped") and not is_declared:
            columns.setdefault(column.name, column)
    if all(column.public for column in columns.values()):  # `data.classes` makes the label public.
        return None

    lines = [line for name, entry in declared.items() for line in _entry_lines(name, entry)]
    for column in columns.values():
        lines += _column_lines(column, datasets, bounded=False)
    text = _HEADER.format(_WITHOUT_BOUNDS) + "\n".join(lines) + "\n"
    if rules := list(dict.fromkeys(rule for schema in schemas for rule in schema.get("rules") or ())):
        text += dump_yaml({"rules": rules}, default_flow_style=False, width=120)
    return SchemaDraft(text)


def _column_lines(column: Column, datasets: Sequence[Dataset], *, bounded: bool) -> list[str]:
    if column.variable is None:
        return [_comment(column.note), *_entry_lines(column.name, {"kind": "identifier"})]
    having = [dataset for dataset in datasets if column.variable in dataset.batch.space]
    values = np.concatenate([one.batch[column.variable][one._having(column.variable)] for one in having])
    entry = _entry(column, values, bounded=bounded)
    if column.gaps or len(values) < sum(map(len, having)):
        entry["gaps"] = True
    lines = _entry_lines(column.name, entry)
    counts = np.bincount(values, minlength=len(column.words)) if column.words else ()
    if rare := [word for word, count in zip(column.words, counts, strict=True) if count < _RARE]:
        return [_comment(f"in fewer than {_RARE} rows, so that they may reveal a person: {rare}"), *lines]
    return lines


def _entry_lines(name: str, entry: Mapping[str, Any]) -> list[str]:
    text = dump_yaml({name: dict(entry)}, default_flow_style=None, width=100)
    return [f"  {line}" for line in text.split("\n")[:-1]]


def _comment(text: str) -> str:
    return f"  # {yaml.reader.Reader.NON_PRINTABLE.sub('', ' '.join(text.split()))}"


def _entry(column: Column, values: Any, *, bounded: bool) -> dict[str, Any]:
    if column.kind == "categorical":
        return {"kind": "categorical", "categories": list(column.words)}
    if column.kind == "binary":
        return {"kind": "binary"}
    kind = "date" if column.date else "log" if column.offset is not None else column.kind
    entry: dict[str, Any] = {"kind": kind}
    if bounded:
        entry["bounds"] = _bounds(column, column.numbers(values))
    if kind in ("log", "real") and column.decimals is not None:
        entry["decimals"] = column.decimals
    if column.date or column.pattern != "{}":
        entry["format"] = column.date or column.pattern
    return entry


def _bounds(column: Column, numbers: Any) -> list[Any]:
    low, high = float(numbers.min()), float(numbers.max())
    if column.date is None:
        return _rounded_outwards(low, high, column.decimals or 0)
    if "%y" not in column.date.lower():
        return ["00:00", "23:59:59"]
    first, last = ((EPOCH + timedelta(days=days)).year for days in (low, high))
    return [f"{first:04}-01-01", f"{last:04}-12-31 23:59:59"]


def _rounded_outwards(low: float, high: float, decimals: int) -> list[float]:
    """Returns round numbers that enclose the range from `low` to `high`.

    >>> _rounded_outwards(35.5, 41.2, 1), _rounded_outwards(312.0, 1688.0, 0)
    ([35, 42], [0, 2000])
    """
    digits = min(decimals, -math.floor(math.log10(high - low or 1.0)))
    step = 10.0**-digits
    bounds = math.floor(low / step) * step, (math.floor(high / step) + 1) * step
    return [round(bound, digits) if digits > 0 else round(bound) for bound in bounds]
