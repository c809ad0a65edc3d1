"""The errors of a model that predicts a numeric target."""

import math
from collections.abc import Sequence
from typing import NamedTuple, Protocol

import numpy as np

from ....games import Batch
from ....games.model_hooks import implements
from ....games.variables.variable import Units
from ...models.protocol import Array, GenerativeModel, HasValues, has_numeric_target


class SquaredErrors(NamedTuple):
    """The squared error of each row, `[n]`, and the variance of the target in these rows, in the user's unit.

    >>> errors = SquaredErrors(np.array([1.0, 7.0]), variance=16.0)
    >>> errors.rmse, errors.r2
    (2.0, 0.75)
    """

    by_row: Array
    variance: float

    @property
    def rmse(self) -> float:
        """The root mean squared error."""
        return math.sqrt(self.by_row.mean())

    @property
    def r2(self) -> float | None:
        """The coefficient of determination, or None if all rows have the same target."""
        return 1 - float(self.by_row.mean()) / self.variance if self.variance else None


class HasLabel(Protocol):
    """A built-in model that keeps the variable that it predicts privately. Any model may name it as `label`."""

    _label: object


def squared_errors(model: GenerativeModel, parts: Sequence[Batch], label: str | None) -> SquaredErrors | None:
    """Returns a model's errors on the rows that have the target and another variable.

    The result is None if there are no such rows, or if the model does not predict this target.

    Raises:
        ValueError: the model does not return one finite number for each row.
    """
    if label is None or not has_numeric_target(model.space, label) or not isinstance(model, HasValues):
        return None
    labelled = predictable_parts(parts, label)
    if not labelled or (implements(model, HasLabel) and model._label not in (None, label)):
        return None
    truth = np.concatenate([part[label] for part in labelled]).astype(np.float64)
    predicted = np.concatenate([model.predict_values(part.restrict(part.space._without(label))) for part in labelled])
    if predicted.shape != truth.shape or not np.isfinite(predicted).all():
        raise ValueError(
            f"the predictions of {label} have the shape {list(predicted.shape)} and {np.isfinite(predicted).sum()} "
            f"finite values, expected one finite number for each of {len(truth)} rows"
        )
    deviation = (model.space[label].units or Units()).deviation
    # Subtracting one value makes the variance of equal values exactly 0.
    return SquaredErrors((deviation * (predicted - truth)) ** 2, float((deviation * (truth - truth[0])).var()))


def predictable_parts(parts: Sequence[Batch], label: str | None) -> list[Batch]:
    """Returns the batches that have rows with the label, and another variable from which to predict it."""
    return [part for part in parts if part and label in part.space and len(part.space.names) > 1]
