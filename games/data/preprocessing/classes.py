"""Reads and changes the classes of a data set, which are matched by name."""

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ....topology._support.notes import Note, not_about
from ....topology._support.values.mappings import by_position
from ...metadata.columns import Column
from ...variables.variable import Variable
from ..coding import renumbered
from ..dataset import Dataset, with_gaps, with_variable, without_variable
from ..errors import DatasetCorrupt, DatasetOptionError, abridged
from ..origin import Origin
from ..spec import DataSpec
from ..values import Values
from .columns.columns import alike, key_of, listed
from .schemas.declared_rules import recoded_rules

_INTEGER = "integer"
"""The `Column.dtype` of a label that its file stores as an array of integers."""


def classes_of(dataset: Dataset, label: str) -> tuple[str, ...] | int:
    """Returns the `class_names` of a data set's variable."""
    return class_names(dataset.columns, dataset.batch.space[label])


def class_names(columns: Sequence[Column], label: Variable) -> tuple[str, ...] | int:
    """Returns the names of the classes of a label, or their number if they have no names."""
    return next((c.words for c in columns if c.variable == label.name and c.words), label.categories or 0)


def row_classes(dataset: Dataset) -> NDArray[np.object_]:
    """Returns the name or else the number of each row's class as a text, `[n]`. It is empty if the row has none."""
    if dataset.label is None:
        return np.full(len(dataset), "", object)
    names = classes_of(dataset, dataset.label)
    known = {} if isinstance(names, int) else dict(enumerate(names))
    codes, present = integer_codes(dataset.batch[dataset.label], ~dataset.classed)
    texts = np.array([*(known.get(k, str(k)) for k in present), ""], object)
    return np.asarray(texts[np.where(dataset.classed, codes, -1)])


def common_classes(found: Mapping[str, tuple[str, ...] | int]) -> tuple[str, ...] | int:
    """Returns the union of the classes of several holders, which `class_names` gives for each.

    Classes without names are called by their numbers. Whole numbers are sorted by value. Other names are sorted
    alphabetically, unless all holders have the same list.

    Raises:
        DatasetCorrupt: one holder numbers its classes, and another has names that are not numbers.

    >>> common_classes({"a": ("10", "2"), "b": 2}), common_classes({"a": 3, "b": 2})
    (('0', '1', '2', '10'), 3)
    """
    named = {holder: names for holder, names in found.items() if not isinstance(names, int)}
    counts = {holder: count for holder, count in found.items() if isinstance(count, int)}
    if not named:
        return max(counts.values())
    union = set(map(str, range(max(counts.values(), default=0)))).union(*named.values())
    if all(map(is_number, union)):
        return tuple(sorted(union, key=int))
    if counts:
        raise DatasetCorrupt(
            f"{min(counts)} numbers its classes, but {abridged(list(named), 2)} names them "
            f"({abridged(max(named.values()), 4)}); list the names in the order of the numbers in data.classes"
        )
    return min(named.values()) if len(set(named.values())) == 1 else tuple(sorted(union))


def with_classes(
    dataset: Dataset, label: str, classes: Sequence[str] | int, *, public: bool = False, integers: bool = False
) -> Dataset:
    """Returns a data set whose label has exactly these classes. If it had no label, the label is missing in all rows.

    Arguments:
        label: the name of the label, which must be that of the data set if it has one.
        classes: the names of the classes, or their number if they have none. Capitals count only if no name matches.
            Numbered classes are matched by the names that their source publishes, or else by number if all names are
            numbers, and otherwise by position.
        public: whether the names are known without private rows. It matters if the data set has no names of its own.
        integers: whether generated labels are written as integers, if all names are numbers.

    Raises:
        DatasetCorrupt: a row has another class.
    """
    words = tuple(map(str, range(classes))) if isinstance(classes, int) else tuple(classes)
    are_numbers = all(map(is_number, words))
    numbers = {key_of(word): k for k, word in enumerate(words)} | by_position(words)
    published = dataset.coding.classes
    rules = ""
    if dataset.label is None:
        if label in dataset.batch.space:
            raise DatasetOptionError(f"{dataset.name} has a variable {label!r} that is not its label; set data.label")
        notes = (*dataset.notes, f"{dataset.name} has no {label}, so its players learn the classes from others")
        dataset = replace(dataset, notes=notes, origins={**dataset.origins, label: Origin(absent=True)})
    else:
        rules = recoded_rules(dataset.batch.space[label], words)
        if published and published.keys() <= set(words):
            numbers = {str(number): numbers[name] for name, number in published.items()}
            dataset = replace(dataset, coding=replace(dataset.coding, classes={}))
        elif isinstance(classes_of(dataset, label), int) and not are_numbers:
            numbers = {str(k): k for k in range(len(words))}

    texts = row_classes(dataset)
    found = {text: numbers.get(text, numbers.get(key_of(text))) for text in set(texts) - {""}}
    if unknown := sorted(text for text, number in found.items() if number is None):
        raise DatasetCorrupt(
            f"{dataset.name} has the {label} {abridged(unknown, 6)}, expected one of {abridged(words, 12)}; spell "
            "the classes alike, or list all of them in data.classes"
        )
    codes = np.array([found.get(text, 0) for text in texts], np.int32)
    variable = Variable(label, "categorical", categories=max(len(words), 2), rules=rules)

    note = Note(listed(words, "class", "classes"), alike(words), about=label)
    column = Column(label, label, "categorical", words, note=note, public=public, decimals=0 if are_numbers else None)
    if old := dataset.column(label):
        column = replace(
            column,
            public=old.public,
            gap_variable=old.gap_variable,
            gap_texts=old.gap_texts,
            source_dtype=old.source_dtype,
        )
        integers = integers or is_integer_label(old)
    if integers and are_numbers:
        column = replace(column, dtype=_INTEGER, source_dtype="int64")
    part = Values(variable, codes, texts == "")
    return with_variable(dataset, part, None if isinstance(classes, int) else column, note, label=label)


def with_numbering(dataset: Dataset, numbering: Mapping[str, int]) -> Dataset:
    """Returns a data set whose published class names have other numbers. One that publishes none keeps its labels."""
    if dataset.label is None or not numbering:
        return dataset
    labels = dataset.batch[dataset.label]
    if dataset.coding.classes:
        labels = renumbered(labels, dataset.coding.classes, numbering)
    variable = dataset.batch.space[dataset.label]
    variable = replace(variable, categories=max(max(numbering.values()) + 1, variable.categories or 0))
    dataset = replace(
        dataset, notes=not_about(variable.name, dataset.notes), coding=replace(dataset.coding, classes=numbering)
    )
    return with_variable(dataset, Values(variable, labels, ~dataset.classed), dataset.column(variable.name))


def with_integer_names(dataset: Dataset, values: Iterable[int]) -> Dataset:
    """Returns a data set in which class k is named by the k-th of the integers `values`."""
    label = str(dataset.label)
    column = Column(label, label, "categorical", tuple(map(str, values)))
    columns = (column, *(one for one in dataset.columns if one.variable != label))
    return with_classes(replace(dataset, columns=columns), label, column.words, integers=True)


def is_integer_label(column: Column) -> bool:
    """Returns whether a column has the names that `with_integer_names` gives."""
    return column.kind == "categorical" and column.dtype == _INTEGER


def integer_codes(labels: NDArray[Any], missing: NDArray[np.bool_]) -> tuple[NDArray[np.int32], list[int]]:
    """Returns the position of each label among the distinct labels, and these in ascending order.

    >>> integer_codes(np.array([10, -10, 0]), np.array([False, False, True]))
    (array([1, 0, 0], dtype=int32), [-10, 10])
    """
    codes = np.zeros(len(labels), np.int32)
    values, codes[~missing] = np.unique(labels[~missing], return_inverse=True)
    return codes, values.tolist()


def without_label(dataset: Dataset) -> Dataset:
    """Returns a data set without the variable that is its label."""
    if (label := dataset.predicted) is None:
        return dataset
    if all(label in (v.name, v.gap_of) for v in dataset.batch.space):
        raise DatasetCorrupt(f"{dataset.name} has nothing but its {label} to learn from")
    return without_variable(
        replace(dataset, label=None, target=None, coding=replace(dataset.coding, classes={})), label
    )


def without_placeholder(dataset: Dataset, placeholder: str, spec: DataSpec) -> Dataset:
    """Returns a data set in which the rows of the class `placeholder` have no label.

    If all rows are of this class, the label is removed, unless the specification is blind and declares its classes.
    """
    if (label := dataset.label) is None:
        return dataset
    names = classes_of(dataset, label)
    dataset = with_gaps(dataset, label, row_classes(dataset) == placeholder)
    if isinstance(names, int) or placeholder not in names:
        return dataset
    if len(names) > 1:
        return with_classes(dataset, label, [name for name in names if name != placeholder])
    if spec.classes and spec.preprocessing.blind:
        return with_classes(dataset, label, spec.classes)
    return without_label(dataset)


def is_number(name: str) -> bool:
    """Returns whether the name of a class is an integer in its usual spelling."""
    return re.fullmatch(r"0|-?[1-9][0-9]{0,14}", name) is not None
