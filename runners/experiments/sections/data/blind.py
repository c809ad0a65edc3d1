"""Decides whether data is prepared without regard to its values, as a privacy budget requires; see `data.blind`."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import numpy as np

from .....games import Dataset
from .....games.data.dataset import values_of
from .....games.data.preprocessing.classes import class_names, with_classes, without_class
from .....games.data.reading_rules import DataRule
from .....games.data.values import Values, batch_with_gaps
from ...experiment import Experiment
from .keys import OWN_FILES

BLIND_SPLITS = ("iid", "indices", "quantity")
"""The kinds of data split that assign each row to at most one player, independently of the row's values."""


def is_blind(experiment: Experiment) -> bool:
    """Returns whether no row's values may affect the split of the rows, or the variables that players have."""
    section = experiment.data
    if section.blind is not None:
        return section.blind
    entries = [{}, *section.players.values()]
    return experiment.privacy.has_budget and any(is_own_data(experiment, entry) for entry in entries)


def is_own_data(experiment: Experiment, entry: Mapping[str, Any]) -> bool:
    """Returns whether the players with this entry in `data.players` read a user's data, and not a public data set."""
    section = experiment.data
    source = str(entry.get("source", section.source))
    common = section.source_options if source == section.source else {}
    return source in OWN_FILES or ":" in source or {**common, **entry}.get("file") is not None


def lacks_labels(experiment: Experiment, dataset: Dataset) -> bool:
    """Returns whether the game has a label that a data set lacks. In a blind experiment, only its layout counts."""
    if dataset.label is None:
        return False
    if is_blind(experiment):
        return dataset.origin(dataset.label).absent
    return not dataset.classed.any()


def without_placeholder(experiment: Experiment, dataset: Dataset, placeholder: str) -> Dataset:
    """Returns a data set in which the rows of the class `placeholder` have no label.

    If all rows are of this class, the label is removed, except in a blind experiment that declares its classes.
    """
    classes = experiment.data.classes
    label = dataset.label
    if label is not None and placeholder.isdecimal() and DataRule.LABEL_VALUES in experiment.data.rules:
        dataset = _without_number(dataset, label, int(placeholder))
    if label is None or not classes or not is_blind(experiment):
        return without_class(dataset, placeholder)
    if class_names(dataset.columns, dataset.batch.space[label]) == (placeholder,):
        names = map(str, range(classes)) if isinstance(classes, int) else classes
        dataset = with_classes(dataset, label, [*names, placeholder])
    return without_class(dataset, placeholder)


def with_public_classes(dataset: Dataset) -> Dataset:
    """Returns a data set whose class names count as declared, and not as taken from its rows."""
    columns = [replace(one, public=True) if one.variable == dataset.label else one for one in dataset.columns]
    return replace(dataset, columns=tuple(columns))


def _without_number(dataset: Dataset, label: str, number: int) -> Dataset:
    """Marks the label `number` as missing, if the classes have no names."""
    if not isinstance(class_names(dataset.columns, dataset.batch.space[label]), int):
        return dataset
    parts = {part.variable.name: part for part in values_of(dataset)}
    variable, values, missing = parts[label]
    missing = missing | (values == number)
    parts[label] = Values(variable, np.where(missing, 0, values), missing)
    batch, gaps = batch_with_gaps(list(parts.values()))
    return replace(dataset, batch=batch, gaps=gaps)
