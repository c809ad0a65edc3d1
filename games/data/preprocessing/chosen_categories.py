"""Restricts a data set to the categories and missing-value indicators that were chosen within a privacy budget."""

from collections.abc import Mapping, Sequence
from dataclasses import replace

import numpy as np

from ....topology._support.notes import Note, not_about
from ...metadata.columns import Column, column_of
from ...variables.variable import Variable
from ..dataset import Dataset, values_by_name, with_values
from ..errors import DataSpecError
from ..spec import DataSpec
from ..values import Values
from .chosen_formats import with_precision
from .classes import with_integer_names
from .columns.columns import OTHER, listed, words_of
from .columns.gap_variables import empty_cells
from .columns.known_columns import stand_in

type Chosen = Mapping[str, Sequence[str]]
"""The categories of each undeclared variable, the commonest first, or the `precisions` of its numbers.

An empty text means that cells may be empty.
"""


def with_chosen(dataset: Dataset, chosen: Chosen, spec: DataSpec) -> Dataset:
    """Returns a data set whose variables have only the chosen categories and indicators. Each row is recoded alone.

    Another category becomes `OTHER` if that is chosen, and otherwise the nearest number or the commonest category.
    Another class becomes a missing label, unless the models need complete rows.
    """
    for name in chosen:
        if name in dataset.batch.space:
            dataset = _with_chosen_variable(dataset, name, chosen[name], spec)
    return dataset


def _with_chosen_variable(dataset: Dataset, name: str, chosen: Sequence[str], spec: DataSpec) -> Dataset:
    parts = values_by_name(dataset)
    old = column_of(parts[name].variable, dataset.columns)
    words = [word for word in chosen if word]
    if words and old not in dataset.columns:
        return _with_chosen_numbers(dataset, name, words, spec)
    # One empty cell or one fraction decides between these types.
    is_ambiguous = (old.decimals == 0 or old.kind == "real") and old.source_dtype in ("int64", "float64")
    source_dtype = "" if is_ambiguous else old.source_dtype
    column = replace(old, gap_variable=None, gap_texts=(), gaps=0, constant="", source_dtype=source_dtype)
    notes = dataset.notes
    if words and old.kind != "categorical":
        column, parts[name] = with_precision(column, parts[name], words)
    elif words:
        unlabels = name == dataset.label and spec.preprocessing.detailed_kinds
        column, parts[name] = _recoded(column, parts[name], words, unlabels=unlabels)
        if column.note != old.note:
            notes = (column.note, *not_about(name, notes))
    parts.pop(old.gap_variable or "", None)
    if "" in chosen:
        column, indicator = empty_cells(column, parts[name].missing, parts)
        parts[indicator.variable.name] = indicator
    columns = tuple(column if one is old else one for one in dataset.columns)
    return with_values(dataset, parts.values(), columns=columns, notes=notes)


def _with_chosen_numbers(dataset: Dataset, name: str, words: Sequence[str], spec: DataSpec) -> Dataset:
    """Restricts a variable whose categories have no names. They keep their numbers where code may rely on these."""
    parts = values_by_name(dataset)
    variable, values, missing = parts[name]
    numbers = sorted(map(int, words))
    keeps_numbers = spec.preprocessing.numbered_classes or name != dataset.label or numbers[-1] < len(numbers)
    if keeps_numbers:
        numbers = list(range(numbers[-1] + 1))
    is_chosen = np.isin(values, numbers)
    codes = np.searchsorted(numbers, np.where(is_chosen, values, int(words[0]))).astype(values.dtype)
    missing = missing | (~is_chosen & spec.preprocessing.detailed_kinds)
    parts[name] = Values(replace(variable, categories=max(len(numbers), 2)), codes, missing)
    dataset = with_values(dataset, parts.values())
    return dataset if keeps_numbers else with_integer_names(dataset, numbers)


def _recoded(column: Column, data: Values, chosen: Sequence[str], *, unlabels: bool) -> tuple[Column, Values]:
    if data.variable.rules:
        raise DataSpecError(f"the schema has rules on {column.name!r}, but is a draft; review it, and delete `draft`")
    new = _with_words(column, chosen)
    stand_ins = [word if word in chosen else stand_in(word, chosen, column) for word in column.words]
    codes = np.array([new.words.index(word) for word in stand_ins], np.int32)[data.values]
    is_replaced = ~np.isin(column.words, chosen)[data.values] & ~data.missing
    if is_replaced.any():
        fate = "lose their label, also in the scores" if unlabels else "get a stand-in"
        lost = f"; {is_replaced.sum():,} rows with values too rare for the budget {fate}, unless data.schema lists them"
        new = replace(new, note=Note(listed(new.words), Note(lost, kind="guess"), about=column.name))
    missing = data.missing | (is_replaced & unlabels)
    variable = Variable(data.variable.name, "categorical", categories=max(len(new.words), 2))
    return new, Values(variable, np.where(missing, 0, codes).astype(np.int32), missing)


def _with_words(column: Column, chosen: Sequence[str]) -> Column:
    """Returns a column with the chosen categories, whose order and type do not depend on the others."""
    import pandas as pd

    if set(chosen) == set(column.words):
        return column
    parsed = words_of(pd.Series(chosen, dtype=object))
    if parsed.decimals is not None and set(parsed.words) == set(chosen):
        source_dtype = "" if column.decimals is None else column.source_dtype
        return replace(column, words=parsed.words, decimals=parsed.decimals, source_dtype=source_dtype)
    source_dtype = column.source_dtype if column.decimals is None and OTHER not in chosen else ""
    dtype = column.dtype if source_dtype else ""
    return replace(column, words=tuple(sorted(chosen)), decimals=None, dtype=dtype, source_dtype=source_dtype)
