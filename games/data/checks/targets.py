"""Checks that a numeric target is what the user means."""

from collections.abc import Iterator

import numpy as np

from ..errors import abridged
from ..pipeline import PreparedData
from ..preprocessing.classes import class_names
from ..preprocessing.columns.columns import number_in
from ..preprocessing.equal_rows import features_of
from ..readers.amounts import are_amounts
from .finding import Finding

_FEWEST_ROWS = 40

_SAME_ORDER = 0.9999
"""The rank correlation from which a column is taken for a function of the target, such as its logarithm."""


def constant_target(prepared: PreparedData) -> Iterator[Finding]:
    """Finds a target that has one value in all rows."""
    values = [one.batch[one.target][one.labelled] for one in prepared.datasets if one.target is not None]
    if values and len(np.unique(np.concatenate(values))) == 1:
        yield Finding(
            f"the target {prepared.datasets[0].target!r} has the same value in all rows, so there is nothing to "
            "predict; name another column with --label (data.label)",
            is_certain=True,
        )


def amounts_as_classes(prepared: PreparedData) -> Iterator[Finding]:
    """Finds a label that looks like amounts, but stays classes because of other settings."""
    how = prepared.spec.preprocessing
    if how.task != "classification" or not how.task_is_assumed or how.inferred_targets == "likely":
        return
    labels: list[float] = []
    for dataset in prepared.datasets:
        if dataset.label is None:
            continue
        names = class_names(dataset.columns, dataset.batch.space[dataset.label])
        if not isinstance(names, int):
            parsed = [number_in(name) for name in names]
            labels += [number.value for k in dataset.batch[dataset.label][dataset.classed] if (number := parsed[k])]
    if are_amounts(np.array(labels)):
        label = prepared.spec.label
        yield Finding(
            f"the label {label!r} looks like an amount, but each of its {len(set(labels)):,} values is a class, as the "
            f"model, the split or the privacy budget suggests; set data.options.kinds={{{label!r}: real}} for "
            "regression, or categorical to confirm the classes"
        )


def copies_of_target(prepared: PreparedData) -> Iterator[Finding]:
    """Finds columns that put the rows in the same order as the target does."""
    names = []
    for dataset in prepared.datasets:
        if dataset.target is None or len(features := features_of(dataset)) < 2:
            continue
        for variable in features:
            if variable.shape or variable.kind == "categorical":
                continue
            rows = dataset.labelled
            if dataset.gaps is not None:
                rows = rows & ~dataset.gaps[:, dataset.batch.space.names.index(variable.name)]
            if _have_same_order(dataset.batch[variable.name][rows], dataset.batch[dataset.target][rows]):
                names.append(variable.name)
    if names:
        yield Finding(
            f"the column {abridged(list(dict.fromkeys(names)), 6)} alone gives the target "
            f"{prepared.datasets[0].target!r} of nearly every row; leave it out with --drop (data.drop) if it is "
            "derived from the target"
        )


def _have_same_order(first: np.ndarray, second: np.ndarray) -> bool:
    if len(first) < _FEWEST_ROWS or not np.ptp(first) or not np.ptp(second):
        return False
    ranks = [np.unique(values, return_inverse=True)[1] for values in (first, second)]
    return bool(abs(np.corrcoef(ranks[0], ranks[1])[0, 1]) >= _SAME_ORDER)
