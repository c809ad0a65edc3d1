"""A scikit-learn regressor as a personal model."""

from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from ....games import Batch
from ....games.variables.variable import Units
from ..protocol import Array
from .fitting import RegressorFit, Training
from .predictor import SklearnPredictor


@final
class SklearnRegressor(SklearnPredictor[RegressorFit]):
    """Fits a clone of a scikit-learn regressor to weighted sources; see `SklearnPredictor`.

    The regressor gets the target in the user's unit, to which its parameters and its loss refer.
    """

    def predict_values(self, batch: Batch) -> Array:
        """Returns the predicted target of each row, `[n]`, on the scale of its variable."""
        fit = self._trained()
        return np.concatenate([np.zeros(0), *map(fit.values, self._chunks(batch))])

    def _new_fit(self, training: Training) -> RegressorFit:
        return RegressorFit(self._template, training, self.space[self.inputs.label].units or Units())

    def _labellings(self, targets: NDArray[Any]) -> list[list[Any] | None]:
        return [None]
