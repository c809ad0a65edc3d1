"""The public bounds to which a model with a privacy budget clips its real-valued variables."""

from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np

from .....games import Dataset, Privacy, Space, Variable
from .....games.data.errors import abridged
from .....games.metadata.columns import Column
from .....games.privacy import PrivacyError, is_interval
from .....topology._support.ignored import report_ignored

_MOST_DEVIATIONS = 10
"""Larger bounds around a column's mean are taken to clip outliers, and not to count standard deviations."""


def public_bounds(dataset: Dataset, space: Space, given: Mapping[str, Any], *, clipped: bool) -> dict[str, Any]:
    """Returns the option `bounds` of a model, on the scale of its variables, which may differ from that of the file.

    Arguments:
        space: the variables of the model.
        given: the bounds that the user gave. Invalid ones are passed on, for the model to refuse.
        clipped: whether `privacy.clip` is set. It replaces the bounds that follow from the type of an array.
    """
    columns = {column.variable: column for column in dataset.columns}
    bounds = dict(given)
    for variable in dataset.batch.space:
        name = variable.name
        if variable.kind != "real" or name not in space:
            continue
        if name in given and not is_interval(given[name]):
            continue
        if name in columns and not is_interval(variable.bounds):
            found = _of_column(columns[name], given.get(name))
        else:
            found = _of_array(variable, dataset.origin(name).bounds, given.get(name), clipped=clipped)
        if found is not None:
            bounds[name] = found
    return bounds


def require_fit_for_network(kind: str, privacy: Privacy, dataset: Dataset, space: Space) -> None:
    """Raises `PrivacyError` if an adaptive budget needs a model with one release, instead of this one with DP-SGD."""
    if not privacy.adaptive:
        return
    real = [column for column in dataset.columns if column.kind == "real" and column.variable in space.names]
    unscaled = [one.name for one in real if one.most is None and (one.mean, one.deviation) == (0.0, 1.0)]
    if unscaled:
        raise PrivacyError(
            f"model kind {kind!r} cannot estimate scales within a privacy budget, and no bounds are declared for "
            f"{abridged(unscaled, 8)}; declare them in data.schema, or use the default model"
        )


def _of_column(column: Column, given: Sequence[float] | None) -> Sequence[float] | None:
    if column.least is not None and column.most is not None:
        if given is not None and tuple(given) != (column.least, column.most):
            report_ignored(
                "model.options.bounds",
                f"the option bounds has no effect on {column.name}, which the schema bounds; leave it out",
            )
        return _scaled(column, (column.least, column.most))
    if given is None:
        return None
    low, high = _scaled(column, given)
    is_standardised = (column.mean, column.deviation) != (0.0, 1.0)
    if is_standardised and _are_deviations(given, low, high):
        report_ignored(
            "model.options.bounds",
            f"the bounds of {column.name} cannot hold its values; give them in the units of the table",
        )
        return given  # A stored run may have given standard deviations.
    return low, high


def _are_deviations(given: Sequence[float], low: float, high: float) -> bool:
    """Returns whether bounds make sense only on the standardised scale.

    `low` and `high` are the bounds after standardisation. An interval can hold values of mean 0 and variance 1 only if
    −low · high ≥ 1 (the Bhatia-Davis inequality).
    """
    if -given[0] * given[1] < 1:
        return False
    excludes_mean = not low < 0 < high
    far_too_narrow = -low * high < 0.5
    return excludes_mean or (far_too_narrow and max(-given[0], given[1]) <= _MOST_DEVIATIONS)


def _scaled(column: Column, bounds: Sequence[float]) -> tuple[float, float]:
    ends = np.array(bounds, np.float64)
    if column.offset is not None:
        smallest = column.offset or 10.0 ** -(column.decimals or 0)
        ends = np.log(np.where(ends > 0, ends + column.offset, smallest))
    low, high = (ends - column.mean) / column.deviation
    return float(low), float(high)


def _of_array(
    variable: Variable, of_type: Sequence[float] | None, given: Sequence[float] | None, *, clipped: bool
) -> Sequence[float] | None:
    declared = variable.bounds if is_interval(variable.bounds) else None
    if given is None:
        return declared if clipped else declared or of_type
    known = declared or of_type
    if known is not None and given[1] - given[0] > known[1] - known[0]:  # such as [0, 255] for scaled pixels
        return known
    return given
