"""Matches the classes of several data sets by name, and gives the label to data sets that lack it."""

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ....topology._support.notes import Note, as_note, not_about
from ....topology._support.values.mappings import by_position
from ...metadata.columns import Column, column_of
from ...space import Space, batch_with_pixels
from ...variables.variable import Variable
from ..dataset import Dataset, values_by_name, values_of, with_values
from ..errors import DatasetCorrupt, DatasetOptionError, abridged
from ..origin import Origin
from ..spec import DataSpec
from ..values import Values
from .columns.columns import alike, listed
from .schemas.declared_rules import recoded_rules

_INTEGER = "integer"
"""The `Column.dtype` of a label that its file stores as an array of integers."""


def classes_of(dataset: Dataset, label: str) -> tuple[str, ...] | int:
    """Returns the `class_names` of a data set's variable."""
    return class_names(dataset.columns, dataset.batch.space[label])


def class_names(columns: Sequence[Column], label: Variable) -> tuple[str, ...] | int:
    """Returns the names of the classes of a label, or their number if they have no names."""
    return next((c.words for c in columns if c.variable == label.name and c.words), label.categories or 0)


def classes_in(dataset: Dataset) -> set[int]:
    """Returns the labels that occur in a data set."""
    if dataset.labels is None:
        return set()
    return set(np.unique(dataset.labels[dataset.classed]).tolist())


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
    union = {*map(str, range(max(counts.values(), default=0))), *(name for own in named.values() for name in own)}
    if all(map(is_number, union)):
        return tuple(sorted(union, key=int))
    if counts:
        holder, names = next(item for item in named.items() if not all(map(is_number, item[1])))
        raise DatasetCorrupt(
            f"{next(iter(counts))} numbers its classes, but {holder} names them ({abridged(names, 4)}); list the names "
            "in the order of the numbers in data.classes"
        )
    return next(iter(named.values())) if len(set(named.values())) == 1 else tuple(sorted(union))


def with_classes(dataset: Dataset, label: str, classes: Sequence[str] | int, *, public: bool = False) -> Dataset:
    """Returns a data set whose label has exactly these classes. If it had no label, the label is missing in all rows.

    Arguments:
        label: the name of the label, which must be that of the data set if it has one.
        classes: the names of the classes, or their number if they have none. A data set whose own classes have no
            names is matched by number if all names are numbers, and otherwise by position.
        public: whether the names are known without private rows. It matters if the data set has no names of its own.

    Raises:
        DatasetCorrupt: a row has another class.
    """
    words = tuple(map(str, range(classes))) if isinstance(classes, int) else tuple(classes)
    rules = "" if dataset.label is None else recoded_rules(dataset.batch.space[label], words)
    variable = Variable(label, "categorical", categories=max(len(words), 2), rules=rules)
    parts, codes = values_of(dataset), np.zeros(len(dataset), np.int32)
    old = next((column for column in dataset.columns if column.variable == label), None)
    note = Note(listed(words, "class", "classes"), alike(words), about=label)
    notes = not_about(label, dataset.notes)
    if dataset.label is None:
        if label in dataset.batch.space:
            raise DatasetOptionError(f"{dataset.name} has a variable {label!r} that is not its label; set data.label")
        parts.insert(0, Values(variable, codes, np.ones(len(dataset), bool)))
        notes += (f"{dataset.name} has no {label}, so its players learn the classes from others",)
        dataset = replace(dataset, origins={**dataset.origins, label: Origin(absent=True)})
    else:
        own, known = classes_of(dataset, label), dataset.classed
        if isinstance(own, int):
            own = () if all(map(is_number, words)) else words
        rows, present = integer_codes(dataset.batch[label], ~known)
        found = [own[k] if k < len(own) else str(k) for k in present]
        numbers = by_position(words)
        if unknown := [word for word in found if word not in numbers]:
            raise DatasetCorrupt(
                f"{dataset.name} has the {label} {abridged(unknown, 6)}, expected one of {abridged(words, 12)}; spell "
                "the classes alike, or list all of them in data.classes"
            )
        codes[known] = np.array([numbers[word] for word in found], np.int32)[rows[known]]
        parts = [Values(variable, codes, ~known) if part.variable.name == label else part for part in parts]
    columns = [column for column in dataset.columns if column is not old]
    if not isinstance(classes, int):
        new = Column(label, label, "categorical", words, note=note, public=public)
        if old is not None:
            new = replace(new, public=old.public, gap_variable=old.gap_variable, gap_texts=old.gap_texts)
            new = replace(new, source_dtype=old.source_dtype)
        if all(map(is_number, words)):
            new = replace(new, decimals=0, dtype=_INTEGER if old is not None and is_integer_label(old) else "")
        columns.insert(0 if old is None else dataset.columns.index(old), new)
    return with_values(dataset, parts, label=label, notes=(note, *notes), columns=tuple(columns))


def with_integer_names(dataset: Dataset, values: Iterable[int]) -> Dataset:
    """Returns a data set in which class k is named by the k-th of the integers `values`."""
    label = str(dataset.label)
    words = tuple(map(str, values))
    old = column_of(dataset.batch.space[label], dataset.columns)
    new = replace(old, words=words, dtype=_INTEGER, source_dtype="int64")
    columns = [new if column is old else column for column in dataset.columns]
    if new not in columns:
        columns.insert(0, new)
    return with_classes(replace(dataset, columns=tuple(columns)), label, words)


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
    parts = [part for part in values_of(dataset) if label not in (part.variable.name, part.variable.gap_of)]
    if not parts:
        raise DatasetCorrupt(f"{dataset.name} has nothing but its {label} to learn from")
    notes = not_about(label, dataset.notes)
    columns = tuple(column for column in dataset.columns if column.variable != label)
    coding = replace(dataset.coding, classes={})
    return with_values(dataset, parts, label=None, target=None, notes=notes, columns=columns, coding=coding)


def without_class(dataset: Dataset, name: str) -> Dataset:
    """Returns a data set in which the label is missing in the rows that had the class `name`."""
    label = dataset.label
    names = 0 if label is None else classes_of(dataset, label)
    if label is None or isinstance(names, int) or name not in names:
        return dataset
    if len(names) == 1:
        return without_label(dataset)
    gaps = np.stack([part.missing for part in values_of(dataset)], axis=1)
    gaps[dataset.batch[label] == names.index(name), dataset.batch.space.names.index(label)] = True
    return with_classes(replace(dataset, gaps=gaps), label, [other for other in names if other != name])


def without_placeholder(dataset: Dataset, placeholder: str, spec: DataSpec) -> Dataset:
    """Returns a data set in which the rows of the class `placeholder` have no label.

    If all rows are of this class, the label is removed, unless the specification is blind and declares its classes.
    """
    classes = spec.classes
    label = dataset.label
    if label is not None and placeholder.isdecimal():
        dataset = _without_number(dataset, label, int(placeholder))
    if label is None or not classes or not spec.preprocessing.blind:
        return without_class(dataset, placeholder)
    if classes_of(dataset, label) == (placeholder,):
        names = map(str, range(classes)) if isinstance(classes, int) else classes
        dataset = with_classes(dataset, label, [*names, placeholder])
    return without_class(dataset, placeholder)


def _without_number(dataset: Dataset, label: str, number: int) -> Dataset:
    """Marks the label `number` as missing, if the classes have no names."""
    if not isinstance(classes_of(dataset, label), int):
        return dataset
    parts = values_by_name(dataset)
    variable, values, missing = parts[label]
    missing = missing | (values == number)
    parts[label] = Values(variable, np.where(missing, 0, values), missing)
    return with_values(dataset, parts.values())


def renamed(dataset: Dataset, old: str, new: str) -> Dataset:
    """Returns a data set in which the variable `old` is called `new`."""
    if old == new:
        return dataset
    if new in dataset.batch.space:
        raise DatasetOptionError(f"{old!r} of {dataset.name} cannot be called {new!r}, as another variable is")

    def name_of(name: str) -> str:
        return new if name == old else name

    def noted(note: str) -> str:
        return as_note(note).renamed(new) if as_note(note).about == old else note

    variables = (replace(v, name=name_of(v.name), gap_of=v.gap_of and name_of(v.gap_of)) for v in dataset.batch.space)
    arrays = {name_of(name): array for name, array in dataset.batch.compact.items()}
    return replace(
        dataset,
        batch=batch_with_pixels(Space(tuple(variables)), arrays),
        label=dataset.label and name_of(dataset.label),
        target=dataset.target and name_of(dataset.target),
        notes=tuple(map(noted, dataset.notes)),
        columns=tuple(
            replace(c, name=new, variable=new, note=noted(c.note)) if c.variable == old else c for c in dataset.columns
        ),
        encoders={name_of(name): identity for name, identity in dataset.encoders.items()},
        missing_cells={name_of(name): mask for name, mask in dataset.missing_cells.items()},
        origins={name_of(name): origin for name, origin in dataset.origins.items()},
        coding=replace(dataset.coding, scales={name_of(name): one for name, one in dataset.coding.scales.items()}),
    )


def is_number(name: str) -> bool:
    """Returns whether the name of a class is an integer in its usual spelling."""
    return re.fullmatch(r"0|-?[1-9][0-9]{0,14}", name) is not None
