"""Gives the sources of all players one schema: one label, and the same categories, kinds and scales."""

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

import numpy as np

from ....topology import require_name
from ....topology._support.notes import Note
from ....topology._support.values.mappings import by_key, by_position
from ...metadata.columns import Column
from ...metadata.same_encoders import require_same_encoders
from ...variables.variable import COUNTS, INTEGERS, Units, Variable, holds_integers
from ..coding import common_numbering
from ..dataset import Dataset, values_by_name, with_variable, with_variables
from ..errors import DataSpecError, abridged, numbered
from ..spec import OWN_FILES, DataSpec, Source
from ..values import Values
from .classes import classes_of, common_classes, is_integer_label, is_number, row_classes, with_classes, with_numbering
from .conversion import are_joined
from .pixel_scales import with_scales
from .schemas.declared_rules import recoded_rules
from .targets import with_same_target

_UNKNOWN = 2
"""The number of classes of a player without labels, until the driver has asked the other players for theirs."""

_TEXT_SETS = ("python-texts", "sib200")
"""The built-in data sets whose categories are public, but have no declared order."""


class Holding(NamedTuple):
    """What can be known about a data set without its rows."""

    variables: Sequence[Variable]
    columns: Sequence[Column]
    encoders: Mapping[str, str]


def in_agreement(datasets: Sequence[Dataset], sources: Sequence[Source], spec: DataSpec) -> list[Dataset]:
    """Returns the data sets of several sources in a form in which each variable has one meaning.

    Raises:
        DatasetError: the sources cannot agree.
    """
    how = spec.preprocessing
    numberings = [one.coding.classes for one in datasets]
    if how.compares_sources and any(numbering != numberings[0] for numbering in numberings):
        common = common_numbering(numberings, None)
        datasets = [with_numbering(one, common) for one in datasets]
    pixels = {name: scale for one in datasets for name, scale in one.coding.pixels.items()}
    if pixels and how.compares_sources and not how.noise:
        datasets = [with_scales(one, pixels) for one in datasets]

    are_one_table = not how.separate and all(source.kind == "table" for source in sources)
    if not are_one_table and (how.task == "regression" or any(one.target for one in datasets)):
        datasets = with_same_target(datasets, spec)
    if _sorts_categories(datasets, sources, spec):
        datasets = with_same_words(datasets, by_value=how.repairs and not all(one.is_public for one in sources))
    datasets = _with_same_classes(datasets, spec)

    if how.separate or all(source.kind in ("npz", "images") for source in sources):
        namesakes = by_key((v.name, v) for one in datasets for v in one.batch.space)
        datasets = [with_variables(one, [_widest(v, namesakes[v.name]) for v in one.batch.space]) for one in datasets]
    if how.separate:
        titled = _by_title(datasets).items()
        require_agreement({title: Holding(tuple(one.batch.space), one.columns, one.encoders) for title, one in titled})
    return list(datasets)


def require_agreement(holdings: Mapping[Any, Holding]) -> None:
    """Raises an error if a variable differs between holders in its encoder, kind, shape, categories or scale."""
    require_same_encoders({who: ([v.name for v in one.variables], one.encoders) for who, one in holdings.items()})
    first: dict[tuple[str, str], tuple[Hashable, Any]] = {}
    for who, one in holdings.items():
        columns = {column.variable: column for column in one.columns}
        for v in one.variables:
            column = columns.get(v.name) or Column(v.name, v.name, v.kind)
            for what, value, remedy in (
                ("shape", v.shape, "give images one `size` and `colour`, or an encoder"),
                ("kind", v.kind, "set the option `kinds` of the tables, or declare it in data.schema"),
                ("categories", column.words, "declare its categories in data.schema"),
                ("scale", f"{column.mean:.10g} ± {column.deviation:.10g}", "declare it alike for all"),
                ("logarithmic offset", column.offset, "declare it alike for all"),
                ("unit", column.unit, "convert one of them"),
            ):
                if value == "":  # Numbers without a unit fit any.
                    continue
                other, theirs = first.setdefault((v.name, what), (who, value))
                if value != theirs:
                    raise DataSpecError(
                        f"variable {v.name!r} has the {what} {theirs!s:.80} in {other}, but {value!s:.80} in {who}; "
                        f"{remedy}"
                    )


def with_same_words(datasets: Sequence[Dataset], *, by_value: bool = True) -> list[Dataset]:
    """Gives each variable the sorted union of its categories in all data sets. Classes may be sorted `by_value`.

    >>> north, south = (Dataset.of({"ill": words}) for words in (["angina", "flu"], ["cold", "flu"]))
    >>> [data.batch["ill"].tolist() for data in with_same_words([north, south])]
    [[0, 2], [1, 2]]
    """
    union = {}
    for name, columns in by_key((c.variable, c) for one in datasets for c in one.columns if c.words).items():
        are_numbers = all(column.decimals is not None for column in columns)
        words = sorted({word for column in columns for word in column.words})
        if are_numbers and by_value and any(one.label == name for one in datasets):
            words.sort(key=float)
        union[name] = replace(columns[0], words=tuple(words), decimals=0 if are_numbers else None)
    return [with_words(dataset, union) for dataset in datasets]


def with_words(dataset: Dataset, known: Mapping[str | None, Column]) -> Dataset:
    """Gives each variable the categories of its `known` column, if these include its own."""
    for column in dataset.columns:
        words = known.get(column.variable, column).words
        if not column.words or words == column.words or not set(column.words) <= set(words):
            continue
        positions = by_position(words)
        codes = np.array([positions[word] for word in column.words], np.int32)
        part = values_by_name(dataset)[str(column.variable)]
        variable = replace(part.variable, categories=len(words), rules=recoded_rules(part.variable, words))
        if variable.common:
            variable = replace(variable, common=tuple(codes[list(variable.common)].tolist()))
        note = Note(f"{len(words)} categories of all players ({numbered(words)})", about=column.name)
        new = replace(column, words=words, note=note, constant="")
        if known[column.variable].decimals is None and column.decimals is not None:  # Another source has texts here.
            new = replace(new, decimals=None, dtype="", source_dtype="")
        dataset = with_variable(dataset, Values(variable, codes[part.values], part.missing), new, note)
    return dataset


def _sorts_categories(datasets: Sequence[Dataset], sources: Sequence[Source], spec: DataSpec) -> bool:
    """Returns whether each variable gets the sorted union of its categories. Declared ones keep their order."""
    if spec.preprocessing.separate:
        tables = [one for one in datasets if one.name not in _TEXT_SETS]
        return len(datasets) > 1 and not any(column.public for one in tables for column in one.columns)
    if are_joined(sources, spec) or spec.preprocessing.has_schema:
        return False
    are_images = all(source.kind == "images" for source in sources)
    have_same_classes = len({tuple(column.words for column in one.columns) for one in datasets}) == 1
    return not (are_images and have_same_classes)  # Parquet files of images may number their named classes.


def _with_same_classes(datasets: Sequence[Dataset], spec: DataSpec) -> Sequence[Dataset]:
    """Gives all data sets the listed classes, the integers that occur as labels, or the union of their classes."""
    are_files = all(source.kind in OWN_FILES for source in spec.sources)
    has_integers = are_files and any(_is_numbered(one) or _is_signed(one) for one in datasets)
    integers = _sparse_integers(datasets, spec) if has_integers and spec.classes is None else []
    classes = spec.classes or integers or _found_classes(datasets, spec)
    if classes is None:
        return datasets
    if isinstance(classes, int) and spec.preprocessing.joins_plain_tables:  # The label remains a column.
        classes = [str(number) for number in range(classes)]
    are_declared = all(column.public for one in datasets for column in one.columns if column.variable == spec.label)
    public = bool(spec.classes) or (are_declared and not integers)
    as_integers = has_integers and bool(spec.classes or integers)
    return [
        with_classes(one, one.label or spec.label, classes, public=public, integers=as_integers) for one in datasets
    ]


def _sparse_integers(datasets: Sequence[Dataset], spec: DataSpec) -> list[str]:
    """Returns the labels that occur if they are negative or leave out most numbers, such as −10, 0 and 10.

    Labels such as 1, …, k keep their empty class, because programs take the position of a probability for its label.
    """
    how = spec.preprocessing
    signed = [one.name for one in datasets if _is_signed(one)]
    if how.blind or not how.compares_sources:
        if signed:
            raise DataSpecError(
                f"{signed[0]} has negative labels, but classes are not collected from the rows under a privacy budget "
                "or with data.where=players; list them, as in data.classes=[-1, 1]"
            )
        return []
    names = {name for one in datasets for name in row_classes(one)} - {""}
    if not all(map(is_number, names)):
        return sorted(names) if signed else []
    positions = max([int(name) + 1 for name in names] + [one.classes or 0 for one in datasets])
    are_sparse = len(names) > 1 and positions >= 2 * len(names)
    return sorted(names, key=int) if signed or (are_sparse and not how.numbered_classes) else []


def _is_numbered(dataset: Dataset) -> bool:
    """Returns whether the classes have no names, and no option has set their number."""
    label = dataset.label
    return label is not None and dataset.origin(label).inferred and dataset.column(label) is None


def _is_signed(dataset: Dataset) -> bool:
    """Returns whether the loader has named the classes, because it found a negative label."""
    return any(map(is_integer_label, dataset.columns))


def _found_classes(datasets: Sequence[Dataset], spec: DataSpec) -> Sequence[str] | int | None:
    """Returns the union of the classes of separate sources, or None if their labels stay as they are."""
    if not spec.preprocessing.separate or any(one.target for one in datasets):
        return None
    if found := {title: classes_of(one, spec.label) for title, one in _by_title(datasets).items() if one.label}:
        return common_classes(found)
    names = [name for one in datasets for name in one.batch.space.names]
    if spec.classes is None and spec.preprocessing.at_players:
        return None if spec.label in names else _UNKNOWN
    if spec.needs_label:
        require_name(f"label of {abridged([one.name for one in datasets], 4)},", spec.label, names)
    return None


def _widest(variable: Variable, namesakes: Sequence[Variable]) -> Variable:
    """Returns a variable that does not depend on which values a file lacks.

    Categories get their largest number, and bits become counts if they are counts anywhere. Integers that are read as
    real values get their most general type. Real values on one scale get the finest resolution and the widest bounds.
    """
    if variable.kind == "categorical":
        return replace(variable, categories=max(other.categories or 0 for other in namesakes))
    found = {other.units for other in namesakes if other.kind == "real"}
    if any(map(holds_integers, namesakes)):
        return replace(variable, kind="real", units=next(one for one in (None, INTEGERS, COUNTS) if one in found))
    if variable.kind == "binary" and any(other.kind == "count" for other in namesakes):
        return replace(variable, kind="count")
    if variable.kind != "real" or len(found) == 1:
        return variable
    steps, means, deviations, names, lows, highs = zip(*(units or Units() for units in found), strict=True)
    if len(set(zip(means, deviations, strict=True))) > 1:
        return variable
    low = None if None in lows else min(lows)
    high = None if None in highs else max(highs)
    return replace(variable, units=Units(min(steps), means[0], deviations[0], max(names), low, high))


def _by_title(datasets: Sequence[Dataset]) -> dict[str, Dataset]:
    """Returns the data sets by their names, with numbers where the files of several players have one name."""
    are_distinct = len({one.name for one in datasets}) == len(datasets)
    return {one.name if are_distinct else f"{one.name} ({k + 1})": one for k, one in enumerate(datasets)}
