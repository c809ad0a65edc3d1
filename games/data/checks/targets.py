"""Checks that a numeric target is what the user means."""

from collections.abc import Iterator, Sequence

import numpy as np

from ....topology._support.notes import Note, Remedy
from ....topology._support.phrases import counted
from ..dataset import Dataset
from ..errors import abridged
from ..pipeline import PreparedData
from ..preprocessing.classes import classes_of
from ..preprocessing.columns.number_cells import number_in
from ..preprocessing.equal_rows import features_of
from ..preprocessing.targets import target_numbers
from ..readers.amounts import are_amounts
from .finding import Finding

_FEWEST_ROWS = 40

_SAME_ORDER = 0.9999
"""The rank correlation from which a column is taken for a function of the target, such as its logarithm."""

_FARTHER = 5
"""An extreme value is more than this many times as far from the median as every ordinary value."""

_ROWS_PER_EXTREME = 20
"""At most one of this many values is extreme. More frequent values are a part of the distribution."""


def constant_target(prepared: PreparedData) -> Iterator[Finding]:
    """Finds a target that has one value in all rows."""
    values = [one.batch[one.target][one.labelled] for one in prepared.datasets if one.target is not None]
    if values and len(np.unique(np.concatenate(values))) == 1:
        yield Finding(
            Note(
                f"the target {prepared.datasets[0].target!r} has the same value in all rows, so there is nothing to "
                "predict; name another column with ",
                Remedy("data.label"),
                " (data.label)",
            ),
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
        names = classes_of(dataset, dataset.label)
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
            rows = dataset.labelled & dataset._having(variable.name)
            if _have_same_order(dataset.batch[variable.name][rows], dataset.batch[dataset.target][rows]):
                names.append(variable.name)
    if names:
        yield Finding(
            Note(
                f"the column {abridged(list(dict.fromkeys(names)), 6)} alone gives the target "
                f"{prepared.datasets[0].target!r} of nearly every row; leave it out with ",
                Remedy("data.drop"),
                " if it is derived from the target",
            )
        )


def extreme_targets(prepared: PreparedData) -> Iterator[Finding]:
    """Finds a few values of the target that lie far from all others, and cause most of its variance."""
    return _extremes_among(prepared, prepared.datasets, ())


def extreme_test_targets(prepared: PreparedData, tests: Sequence[Dataset]) -> Iterator[Finding]:
    """Finds such values in test rows. The players' rows show which values are ordinary."""
    return _extremes_among(prepared, tests, prepared.datasets)


def _extremes_among(prepared: PreparedData, checked: Sequence[Dataset], others: Sequence[Dataset]) -> Iterator[Finding]:
    if all(one.target is None for one in checked):
        return
    numbers = [target_numbers(one) for one in (*checked, *others)]
    low, high = _ordinary_range(np.concatenate(numbers))
    how = prepared.spec.preprocessing
    for dataset, own in zip(checked, numbers, strict=False):
        extremes = own[(own < low) | (own > high)]
        if not len(extremes):
            continue
        what = "extreme values"
        if not how.private and not how.at_players:  # Findings are sent to the driver, and stored with the run.
            shown = abridged([f"{value:.10g}" for value in np.unique(extremes)], 3)
            what = f"{counted(len(extremes), 'extreme value')} ({shown}; the others are {low:.7g} to {high:.7g})"
        yield Finding(
            f"the target {dataset.target!r} of {dataset.name} has {what}, which can dominate R² and RMSE; correct or "
            "empty such cells if they are errors or placeholders, or else predict the logarithm"
        )


def _ordinary_range(numbers: np.ndarray) -> tuple[float, float]:
    """Returns the range of the numbers without the extreme ones. A long tail has no wide gap, so it is ordinary."""
    numbers = numbers[~np.isnan(numbers)]
    most = len(numbers) // _ROWS_PER_EXTREME
    if not most:
        return -np.inf, np.inf
    distances = np.abs(numbers - np.median(numbers))
    ranked = np.sort(distances)[::-1]
    squares = np.cumsum(ranked**2)
    following = ranked[1 : most + 1]
    is_gap = (ranked[:most] > _FARTHER * following) & (squares[:most] > squares[-1] / 2)
    is_gap &= ranked[most] > 0  # A target that is nearly always the same has no scale for distances.
    ordinary = numbers[distances <= following[is_gap].min(initial=np.inf)]
    return ordinary.min(), ordinary.max()


def _have_same_order(first: np.ndarray, second: np.ndarray) -> bool:
    if len(first) < _FEWEST_ROWS or not np.ptp(first) or not np.ptp(second):
        return False
    ranks = [np.unique(values, return_inverse=True)[1] for values in (first, second)]
    return bool(abs(np.corrcoef(ranks[0], ranks[1])[0, 1]) >= _SAME_ORDER)
