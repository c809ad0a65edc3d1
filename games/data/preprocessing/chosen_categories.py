"""Chooses the undeclared categories and missing-value indicators within a privacy budget, and applies that choice."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import TypeAlias

import numpy as np
from numpy.typing import NDArray

from ....topology._support.notes import Note, not_about
from ...families.base import Array
from ...metadata.columns import Column, column_of
from ...metadata.grid import EMPTY, PRESENT
from ...privacy import Privacy, PrivacyError
from ...releases.selection import frequent_values
from ...variables.variable import Variable
from ..dataset import Dataset, values_by_name, with_values
from ..spec import DataSpec, Source
from ..values import Values
from .classes import with_integer_names
from .columns.columns import OTHER, listed, words_of
from .columns.gap_variables import gap_name

Chosen: TypeAlias = Mapping[str, Sequence[str]]
"""The categories of each undeclared variable, the commonest first. An empty text means that cells may be empty."""

_FOR_CATEGORIES = 0.75
"""The fraction of the selection's budget for the categories. The rest decides on `OTHER` and on empty cells."""

_MOST_UNLABELLED = 0.05
"""The largest fraction of the labelled rows whose classes may go unchosen. The scores leave these rows out."""


def undeclared(dataset: Dataset, source: Source, spec: DataSpec) -> list[str]:
    """Returns the scalar variables of a user's data whose categories, or whose empty cells, its rows determine."""
    if source.is_public:
        return []
    public = {column.variable: column.public for column in dataset.columns}
    names = []
    for v in dataset.batch.space:
        is_inferred = not public[v.name] if v.name in public else dataset.origin(v.name).inferred
        is_listed = v.name == dataset.label and bool(spec.classes)
        if is_inferred and not is_listed and not v.shape and (v.kind == "categorical" or v.name in public):
            names.append(v.name)
    return names


def choose_categories(
    datasets: Sequence[Dataset], names: Sequence[str], spec: DataSpec, weights: Array, strictest: Privacy, share: float
) -> Chosen:
    """Chooses the categories of the named variables from the rows of all data sets; see `frequent_values`.

    Raises:
        PrivacyError: the chosen classes leave out too many rows.
    """
    import pandas as pd

    label = next((dataset.label for dataset in datasets if dataset.label in names), None)
    features = [name for name in names if name != label]
    cells = {name: np.concatenate([_cells(dataset, name) for dataset in datasets]) for name in names}
    chosen: dict[str, list[str]] = {name: [] for name in names}

    factorised = {name: pd.factorize(cells[name], sort=True) for name in names if _is_categorical(datasets, name)}
    if factorised:
        codes = np.stack([codes for codes, _ in factorised.values()], axis=1)
        importance = np.array([max(len(factorised) / 2, 1.0) if name == label else 1.0 for name in factorised])
        found = frequent_values(codes, importance, weights, strictest, share * (_FOR_CATEGORIES if features else 1))
        chosen |= {name: factorised[name][1][own].tolist() for name, own in zip(factorised, found, strict=True)}
    if label is not None:
        _require_classes(label, cells[label], chosen[label])
    if not features:
        return chosen

    questions = {(name, OTHER): _are_unchosen(cells[name], chosen[name]) for name in factorised if name != label}
    if spec.preprocessing.gap_variables:
        questions |= {(name, ""): pd.isna(cells[name]) for name in names}
    if questions:
        codes = np.stack(list(questions.values()), axis=1) - 1
        found = frequent_values(codes, np.ones(len(questions)), weights, strictest, share * (1 - _FOR_CATEGORIES))
        for (name, word), passed in zip(questions, found, strict=True):
            is_needed = bool(passed) or (word == OTHER and not chosen[name])
            if is_needed and word not in chosen[name]:
                chosen[name].append(word)
    return chosen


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
    is_ambiguous = old.decimals == 0 and old.source_dtype in ("int64", "float64")  # One empty cell decides it.
    source_dtype = "" if is_ambiguous else old.source_dtype
    column = replace(old, gap_variable=None, gap_texts=(), gaps=0, constant="", source_dtype=source_dtype)
    notes = dataset.notes
    if words:
        unlabels = name == dataset.label and spec.preprocessing.detailed_kinds
        column, parts[name] = _recoded(column, parts[name], words, unlabels=unlabels)
        if column.note != old.note:
            notes = (column.note, *not_about(name, notes))
    parts.pop(old.gap_variable or "", None)
    if "" in chosen:
        column = replace(column, gap_variable=gap_name(name, parts))
        gap = Variable(str(column.gap_variable), "categorical", categories=EMPTY + 1, gap_of=name)
        states = np.where(parts[name].missing, EMPTY, PRESENT).astype(np.int32)
        parts[gap.name] = Values(gap, states, np.zeros(len(dataset), bool))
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
        raise PrivacyError(f"the schema has rules on {column.name!r}, but is a draft; review it, and delete `draft`")
    new = _with_words(column, chosen)
    stand_ins = [word if word in chosen else _stand_in(word, chosen, column) for word in column.words]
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


def _stand_in(word: str, chosen: Sequence[str], column: Column) -> str:
    if OTHER in chosen:
        return OTHER
    if column.decimals is None:
        return chosen[0]
    return min(chosen, key=lambda other: abs(float(other) - float(word)))


def _cells(dataset: Dataset, name: str) -> NDArray[np.object_]:
    """Returns the category of each row, an empty text for any number, and None for a missing value."""
    cells = np.full(len(dataset), None, object)
    if name in dataset.batch.space:
        words = column_of(dataset.batch.space[name], dataset.columns).words
        having = dataset._having(name)
        cells[having] = np.array(words, object)[dataset.batch[name][having]] if words else ""
    return cells


def _is_categorical(datasets: Sequence[Dataset], name: str) -> bool:
    return any(name in one.batch.space and one.batch.space[name].kind == "categorical" for one in datasets)


def _are_unchosen(cells: NDArray[np.object_], chosen: Sequence[str]) -> NDArray[np.bool_]:
    known = {None, *chosen}
    return np.array([cell not in known for cell in cells], bool)


def _require_classes(label: str, cells: NDArray[np.object_], chosen: Sequence[str]) -> None:
    unchosen = _are_unchosen(cells, chosen).sum()
    labelled = _are_unchosen(cells, ()).sum()
    if unchosen > _MOST_UNLABELLED * labelled or (unchosen and len(chosen) < 2):
        raise PrivacyError(
            f"{unchosen:,} of {labelled:,} rows have classes of {label!r} that are too rare to be named within the "
            "privacy budget; if the classes are public knowledge, list them in data.classes or data.schema, and if "
            "they are amounts, declare the label as real"
        )
