"""Gives data sets that were read separately the same categories and kinds."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

import numpy as np

from ....topology._support.notes import Note
from ....topology._support.values.mappings import by_key, only
from ...space import Space, batch_with_pixels
from ...variables.variable import COUNTS, INTEGERS, BatchError, Units, Variable, holds_integers
from ..dataset import Dataset, values_by_name, with_values
from ..errors import DatasetCorrupt, abridged, numbered
from ..values import Values
from .columns.columns import Table
from .columns.known_columns import table_like
from .schemas.declared_rules import recoded_rules


def with_same_words(datasets: Sequence[Dataset]) -> list[Dataset]:
    """Recodes the data sets of several players so that each category label has the same code in all of them.

    >>> north, south = (Dataset.of({"ill": words}) for words in (["angina", "flu"], ["cold", "flu"]))
    >>> [data.batch["ill"].tolist() for data in with_same_words([north, south])]
    [[0, 2], [1, 2]]
    """
    words: dict[str, set[str]] = {}
    for column in (column for dataset in datasets for column in dataset.columns if column.words):
        words.setdefault(str(column.variable), set()).update(column.words)
    return [_with_words(dataset, {name: sorted(union) for name, union in words.items()}) for dataset in datasets]


def with_known_words(tests: Dataset, private: Dataset) -> Dataset:
    """Recodes each variable of test rows whose category labels all occur in `private`."""
    known = {str(column.variable): column.words for column in private.columns if column.words}
    words = {}
    for column in tests.columns:
        name = str(column.variable)
        is_known = name in known and set(column.words) <= set(known[name])
        words[name] = known[name] if is_known else column.words
    return _with_words(tests, words)


def with_same_kinds(datasets: Sequence[Dataset]) -> list[Dataset]:
    """Widens the variables of several data sets, so that a variable does not depend on which values a file lacks.

    A categorical variable gets the largest number of categories. A binary one becomes a count if it is one anywhere.
    Integers that are read as real values get the most general type of any data set: counts, integers or floats.
    """
    spaces, widened = [dataset.batch.space for dataset in datasets], []
    for dataset, space in zip(datasets, spaces, strict=True):
        wide = Space(tuple(_widest(v, [other[v.name] for other in spaces if v.name in other]) for v in space))
        widened.append(with_space(dataset, wide))
    return widened


def with_same_units(datasets: Sequence[Dataset]) -> list[Dataset]:
    """Gives the real variables of one name and scale the finest resolution and the widest bounds of any data set."""
    found = by_key((v.name, v.units) for dataset in datasets for v in dataset.batch.space if v.kind == "real")
    common = {
        name: _common_units([one or Units() for one in units]) for name, units in found.items() if len(set(units)) > 1
    }
    spaces = (
        Space(tuple(replace(v, units=common.get(v.name) or v.units) for v in one.batch.space)) for one in datasets
    )
    return list(map(with_space, datasets, spaces))


def coded_like(
    rows: Dataset,
    private: Dataset,
    options: Mapping[str, Any] | None = None,
    chosen: Mapping[str, Sequence[str]] | None = None,
) -> Dataset:
    """Returns rows that were converted on their own with the variables and categories of the data set `private`.

    Named categories, and arrays that stand for columns, are read by `table_like` with `options` and `chosen`.

    Raises:
        DatasetCorrupt: the rows lack a variable, or have other shapes or classes.
    """
    import pandas as pd

    if lacking := [v.name for v in private.batch.space if (v.gap_of or v.name) not in rows.batch.space]:
        raise DatasetCorrupt(f"the test rows of {rows.name!r} lack {abridged(lacking, 6)}; name the arrays alike")
    parts = only(values_by_name(rows), private.batch.space.names)
    own = {column.variable: column for column in rows.columns if column.variable in parts}
    known = {column.variable: column for column in private.columns}
    cells = {}
    for name, (variable, values, missing) in parts.items():
        if name in own and own[name].words:
            cells[name] = pd.Series(np.take(own.pop(name).words, values)).mask(missing)
        elif name in own or name not in known or variable.shape:
            continue
        elif known[name].date and values.max() < 100_000:  # Days since 1970, as `generate` writes them.
            cells[name] = pd.to_datetime(pd.Series(values).mask(missing), unit="D")
        elif variable.kind == "binary" and "True" in known[name].words:
            cells[name] = pd.Series(values.astype(bool))
        elif known[name].words and (name == private.label or not any(map(_is_numeral, known[name].words))):
            raise DatasetCorrupt(
                f"{rows.name!r} numbers the categories of {name}, but {private.name!r} names them; save both alike"
            )
        else:
            cells[name] = pd.Series(values).mask(missing)
    parts |= table_like(private, Table(rows.name, pd.DataFrame(cells)), options or {}, chosen)
    return with_parts(replace(rows, columns=tuple((known | own).values())), parts, private.batch.space)


def with_parts(rows: Dataset, parts: Mapping[str, Values], space: Space) -> Dataset:
    """Returns a data set with other values, which get the definitions and the order that they have in `space`.

    Raises:
        DatasetCorrupt: values have another shape, type or range.
    """
    try:
        return with_values(rows, [parts[v.name]._replace(variable=v) for v in space if v.name in parts])
    except BatchError as error:
        raise DatasetCorrupt(
            f"{rows.name} does not fit the private rows: {error}; save both alike, or set the option classes or size"
        ) from error


def with_number_types(tests: Dataset, private: Space) -> Dataset:
    """Returns test rows whose real variables are marked as integers exactly if those of the private rows are.

    The mark affects only generated values, so test rows may hold fractions or negative values all the same.
    """
    variables = {v.name: v for v in tests.batch.space}
    for theirs in private:
        own = variables.get(theirs.name)
        if own is not None and own.kind == theirs.kind and any(map(holds_integers, (own, theirs))):
            variables[own.name] = replace(own, units=theirs.units)
    return with_space(tests, Space(tuple(variables.values())))


def with_space(dataset: Dataset, space: Space) -> Dataset:
    """Returns a data set with the same values under other definitions of its variables. Bytes stay bytes."""
    if space == dataset.batch.space:
        return dataset
    return replace(dataset, batch=batch_with_pixels(space, dataset.batch.compact))


def _widest(variable: Variable, namesakes: Sequence[Variable]) -> Variable:
    if variable.kind == "categorical":
        return replace(variable, categories=max(other.categories or 0 for other in namesakes))
    if any(map(holds_integers, namesakes)):
        found = {other.units for other in namesakes if other.kind == "real"}
        widest = next(units for units in (None, INTEGERS, COUNTS) if units in found)
        return replace(variable, kind="real", units=widest)
    counted = variable.kind == "binary" and any(other.kind == "count" for other in namesakes)
    return replace(variable, kind="count") if counted else variable


def _common_units(units: Sequence[Units]) -> Units | None:
    steps, means, deviations, names, lows, highs = zip(*units, strict=True)
    if len(set(means)) > 1 or len(set(deviations)) > 1:
        return None
    low = None if None in lows else min(lows)
    high = None if None in highs else max(highs)
    return Units(min(steps), means[0], deviations[0], max(names), low, high)


def _is_numeral(word: str) -> bool:
    try:
        float(word)
    except ValueError:
        return False
    return True


def _with_words(dataset: Dataset, words: Mapping[str, Sequence[str]]) -> Dataset:
    """Renumbers the categories of a data set so that they follow new lists of category labels.

    `words` maps each categorical variable to its new list, which must include all of the variable's current labels.
    """
    space = dataset.batch.space
    notes = list(dataset.notes)
    recoded = {}
    variables, columns = {v.name: v for v in space}, list(dataset.columns)
    for k, column in enumerate(columns):
        name = str(column.variable)
        if not column.words or tuple(words[name]) == column.words:
            continue
        numbers = np.array([words[name].index(word) for word in column.words], np.int32)
        recoded[name] = numbers[dataset.batch[name]]
        categories = max(len(words[name]), variables[name].categories or 0)
        common = variables[name].common
        variables[name] = replace(
            variables[name],
            categories=categories,
            rules=recoded_rules(variables[name], words[name]),
            common=common and tuple(numbers[list(common)].tolist()),
        )
        note = Note(f"{len(words[name])} categories of all players ({numbered(words[name])})", about=column.name)
        notes = [note if old == column.note else old for old in notes]
        columns[k] = replace(column, words=tuple(words[name]), note=note, constant="")
        if column.decimals is not None and not all(map(_is_numeral, words[name])):  # Another source has texts here.
            columns[k] = replace(columns[k], decimals=None, dtype="", source_dtype="")
    if columns == list(dataset.columns):
        return dataset
    batch = batch_with_pixels(Space(tuple(variables.values())), {**dataset.batch.compact, **recoded})
    return replace(dataset, batch=batch, notes=tuple(notes), columns=tuple(columns))
