"""A torch network as a regressor."""

from typing import Any, final

import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor
from torch.nn import functional

from .....games import Batch
from .....topology._support.ignored import warn_caller
from ...protocol import Array
from ..adapting.outputs import values_in
from .predictor import TorchPredictor


@final
class TorchRegressor(TorchPredictor):
    """Trains a network with one output, by half the squared error; see `TorchPredictor`.

    The network learns the standardised target, so that the same learning rate suits every unit. Its output y stands
    for the value `inputs.target_mean` + y × `inputs.target_deviation` of the variable.
    """

    _BOUNDED_OUTPUTS = "cannot reach all values of the standardised target"

    def predict_values(self, batch: Batch) -> Array:
        """Returns the predicted target of each row, `[n]`, on the scale of its variable."""
        outputs = self._evaluate(batch)[:, 0]
        undefined = ~np.isfinite(outputs)
        if undefined.any():  # An attack can ruin a network, which must then get a poor score instead of none.
            warn_caller("the network's output is not finite for some rows, which get the mean target", UserWarning)
            outputs[undefined] = 0.0
        return self.inputs.target_mean + outputs * self.inputs.target_deviation

    def _read(self, output: object, rows: int) -> Tensor:
        return values_in(output, rows)

    def _loss(self, outputs: Tensor, targets: NDArray[Any], label_smoothing: float) -> Tensor:
        standardised = (targets - self.inputs.target_mean) / (self.inputs.target_deviation or 1.0)
        return functional.mse_loss(outputs[:, 0], torch.from_numpy(standardised).to(outputs)) / 2
