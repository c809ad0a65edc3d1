"""Reads integer labels, such as −10, 0 and 10, as the names of classes, as tables and folders do."""

import re
from collections.abc import Iterable, Sequence

from .....games import Dataset
from .....games.data.errors import warn_misread
from .....games.data.preprocessing.classes import (
    class_names,
    is_integer_label,
    is_number,
    with_classes,
    with_integer_names,
)
from .....games.data.reading_rules import DataRule
from ...experiment import Experiment, ExperimentError
from .blind import is_blind
from .class_numbers import classes_in
from .keys import OWN_FILES
from .sources import label_name, may_adapt

_PLUG_IN = re.compile(r'"[\w.]+:[\w.]+"')
"""Matches a name `my_module:Name` in JSON."""


def with_label_values(experiment: Experiment, datasets: Sequence[Dataset], tests: Iterable[Dataset]) -> list[Dataset]:
    """Returns the players' data sets with one class for each integer label, if these are sparse or negative.

    The labels are those that occur in `datasets` and `tests`, and `tests` is iterated only if the classes change.
    If `data.classes` is set, nothing changes here, because `in_agreement` applies it.

    Raises:
        ExperimentError: a label is negative, and the classes are not listed and may not be taken from the rows.
    """
    if experiment.data.classes is not None or not has_integer_labels(experiment, datasets):
        return list(datasets)
    names = _found_names(experiment, datasets, tests)
    if not names:
        return list(datasets)
    return [as_integers(with_classes(one, one.label or label_name(experiment), names)) for one in datasets]


def has_integer_labels(experiment: Experiment, datasets: Sequence[Dataset]) -> bool:
    """Returns whether any file, as its loader has read it, has integer labels that name their classes."""
    section = experiment.data
    applies = DataRule.LABEL_VALUES in section.rules and section.sources.issubset(OWN_FILES)
    return applies and any(_is_numbered(one) or _is_signed(one) for one in datasets)


def as_integers(dataset: Dataset) -> Dataset:
    """Returns a labelled data set whose generated labels are written as integers, if integers name its classes."""
    names = class_names(dataset.columns, dataset.batch.space[str(dataset.label)])
    if isinstance(names, int) or not all(map(is_number, names)):
        return dataset
    return with_integer_names(dataset, map(int, names))


def labelled_like(tests: Dataset, private: Dataset) -> Dataset:
    """Returns test rows with the classes that `with_label_values` gave the private rows, if it gave them any."""
    for column in filter(is_integer_label, private.columns):
        if tests.label == column.name:
            return with_classes(tests, column.name, column.words)
    return tests


def _found_names(experiment: Experiment, datasets: Sequence[Dataset], tests: Iterable[Dataset]) -> list[str]:
    """Returns the labels that occur, in ascending order, or none if the classes stay as the loaders made them."""
    signed = [one.name for one in datasets if _is_signed(one)]
    if not may_adapt(experiment) or is_blind(experiment):
        if signed:
            raise ExperimentError(
                f"{signed[0]} has negative labels, but classes are not collected from the rows under a privacy budget "
                "or with data.where=players; list them, as in data.classes=[-1, 1]"
            )
        return []
    names = set[str]().union(*map(_labels_in, datasets))
    if not all(map(is_number, names)):
        return sorted(names) if signed else []
    if not signed and _keeps_positions(experiment, datasets, names):
        return []
    names.update(name for rows in tests for name in _labels_in(rows) if is_number(name))
    ordered = sorted(names, key=int)
    if ordered[:2] == ["-1", "0"]:
        warn_misread(
            "the label -1 is read as a class; if it marks rows without a label, set "
            "data.players.default.unlabelled=-1, and otherwise list the classes in data.classes"
        )
    return ordered


def _keeps_positions(experiment: Experiment, datasets: Sequence[Dataset], names: set[str]) -> bool:
    """Returns whether most numbers occur as labels, or the experiment refers to classes by their numbers.

    Labels such as 1, …, k keep their empty class, because programs take the position of a probability for its label.
    """
    if len(names) < 2 or _may_use_numbers(experiment):
        return True
    positions = max(one.classes or 0 for one in datasets if _is_numbered(one))
    return max(positions, max(map(int, names)) + 1) < 2 * len(names)


def _may_use_numbers(experiment: Experiment) -> bool:
    """Returns whether a listed split or the user's code, such as a network, may rely on the numbers in the file."""
    split = experiment.data.split
    if isinstance(split.options.get("assignment"), list):
        return True
    sections = [
        section.model_dump_json() for section in (split, experiment.model, experiment.conduct, experiment.verifier)
    ]
    sections.append(experiment.play.model_dump_json(include={"metrics"}))
    return any(map(_PLUG_IN.search, sections))


def _labels_in(dataset: Dataset) -> Iterable[str]:
    if dataset.label is None:
        return ()
    if _is_numbered(dataset):
        return map(str, classes_in(dataset))
    names = class_names(dataset.columns, dataset.batch.space[dataset.label])
    return map(str, range(names)) if isinstance(names, int) else names


def _is_numbered(dataset: Dataset) -> bool:
    """Returns whether the classes have no names, and no option has set their number."""
    if dataset.label is None or not dataset.origin(dataset.label).inferred:
        return False
    return all(column.variable != dataset.label for column in dataset.columns)


def _is_signed(dataset: Dataset) -> bool:
    """Returns whether the loader has named the classes, because it found a negative label."""
    return any(map(is_integer_label, dataset.columns))
