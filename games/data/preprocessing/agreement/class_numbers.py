"""Matches by name the classes of sources that number their own, as torch data sets with `class_to_idx` do."""

import logging
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from .....topology._support.notes import not_about
from .....topology._support.values.mappings import by_position
from ....metadata.columns import Column
from ....space import Space, batch_with_pixels
from ...coding import numbered_alike, renumbered
from ...dataset import Dataset
from ...errors import abridged
from ...readers.arrays.items import warn_of_numberings
from ...spec import DataSpec
from ..classes import classes_of, with_classes


def with_same_numbers(datasets: Sequence[Dataset], spec: DataSpec) -> list[Dataset]:
    """Returns the players' data sets with one label for each class name, or warns that their labels differ.

    Data sets that share no class name keep their numbers, unless `data.classes` lists all names.
    """
    datasets = [_as_listed(dataset, spec) for dataset in datasets]
    numberings = [one.coding.classes for one in datasets if one.label is not None]
    if all(numbering == numberings[0] for numbering in numberings):
        return datasets
    if spec.preprocessing.compares_sources and _share_names(numberings):
        common = _union(numberings)
        return [_renumbered(dataset, common) for dataset in datasets]
    _warn_of_players(numberings)
    return datasets


def common_numbering(numberings: Iterable[Mapping[str, int]], listed: object) -> Mapping[str, int]:
    """Returns the numbering in which the data sets of a program are saved, because an archive keeps no class names.

    The rules are those of `with_same_numbers`. `listed` is the value of `data.classes`. The result is empty if the
    labels stay as they are.
    """
    named = [numbering for numbering in numberings if numbering]
    if not named:
        return {}
    if isinstance(listed, list | tuple) and all(numbering.keys() <= set(listed) for numbering in named):
        return by_position(listed)
    if numbered_alike(named):
        return _union(named)
    if not _share_names(named):
        _warn_of_players(named)
        return {}
    common = _union(named)
    logging.getLogger(__name__).warning(
        "the players' data sets number their classes differently, so they are matched by name; predictions, settings "
        "and rows without class names use the numbers %s",
        abridged([f"{label} {name}" for name, label in common.items()], 20),
    )
    return common


def numbered_like(tests: Dataset, private: Dataset | None, spec: DataSpec) -> Dataset:
    """Returns test rows with the labels of the private rows, which are None if they stay with the players."""
    tests = _as_listed(tests, spec)
    if private is None or not tests.coding.classes:
        return tests
    own = tests.coding.classes
    wanted = private.coding.classes or _words(private)
    if own.keys() <= wanted.keys():
        if private.coding.classes:
            return _renumbered(tests, wanted, private.classes)
        return _named(tests, list(wanted))
    warn_of_numberings("the private rows and the test rows", [wanted, own])
    return tests


def named_like(tests: Dataset, private: Dataset) -> Dataset:
    """Returns test rows whose labels are names with the classes of the private rows, or warns that they differ."""
    own = _words(tests)
    wanted = _words(private)
    if not own or own == wanted:
        return tests
    if own.keys() <= wanted.keys():
        return with_classes(tests, str(tests.label), list(wanted))
    warn_of_numberings("the private rows and the test rows", [wanted, own])
    return tests


def _warn_of_players(numberings: Sequence[Mapping[str, int]]) -> None:
    warn_of_numberings("the players' data sets", numberings, "list all names in data.classes to match them by name")


def _as_listed(dataset: Dataset, spec: DataSpec) -> Dataset:
    """Returns a data set with the classes of `data.classes`, if that lists all names that its source publishes."""
    listed = spec.classes
    own = dataset.coding.classes
    if not own or not isinstance(listed, Sequence):
        return dataset
    return _named(dataset, listed) if own.keys() <= set(listed) else dataset


def _share_names(numberings: Sequence[Mapping[str, int]]) -> bool:
    """Returns whether each set of class names overlaps another. One that does not may only spell them differently."""
    sets = {frozenset(numbering) for numbering in numberings}
    return len(sets) == 1 or all(any(own & other for other in sets - {own}) for own in sets)


def _union(numberings: Sequence[Mapping[str, int]]) -> Mapping[str, int]:
    """Returns a numbering of all classes. It is alphabetical only if no given numbering can be kept."""
    merged = {name: label for numbering in numberings for name, label in numbering.items()}
    if numbered_alike(numberings):
        return merged
    longest = max(numberings, key=len)
    return longest if len(longest) == len(merged) else by_position(sorted(merged))


def _renumbered(dataset: Dataset, numbering: Mapping[str, int], categories: int | None = None) -> Dataset:
    """Returns a data set with other labels, and with at least `categories` classes (by default, all that are named)."""
    label = dataset.label
    if label is None:
        return dataset
    labels = renumbered(dataset.batch[label], dataset.coding.classes, numbering)
    if categories is None:
        categories = max(max(numbering.values()) + 1, dataset.classes or 0)
    variables = {v.name: v for v in dataset.batch.space}
    variables[label] = replace(variables[label], categories=max(categories, int(labels.max()) + 1))
    batch = batch_with_pixels(Space(tuple(variables.values())), {**dataset.batch.compact, label: labels})
    notes = not_about(label, dataset.notes)
    return replace(dataset, batch=batch, notes=notes, coding=replace(dataset.coding, classes=numbering))


def _named(dataset: Dataset, names: Sequence[str]) -> Dataset:
    """Returns a data set whose label has these public names in place of the source's numbers."""
    dataset = _renumbered(dataset, by_position(names), len(names))
    column = Column(str(dataset.label), dataset.label, "categorical", tuple(names), public=True)
    return replace(dataset, columns=(column, *dataset.columns), coding=replace(dataset.coding, classes={}))


def _words(dataset: Dataset) -> dict[str, int]:
    """Returns the label of each class of a data set whose labels are names, and otherwise nothing."""
    if dataset.label is None:
        return {}
    names = classes_of(dataset, dataset.label)
    return {} if isinstance(names, int) else by_position(names)
