"""A torch network as a classifier."""

from typing import Any, final

import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor
from torch.nn import functional

from .....games import Batch
from .....topology._support.ignored import warn_caller
from ...protocol import Array
from ..adapting.outputs import logits_in
from .predictor import TorchPredictor


@final
class TorchClassifier(TorchPredictor):
    """Trains a network that returns one logit per class, by cross-entropy; see `TorchPredictor` and `logits_in`."""

    _BOUNDED_OUTPUTS = "are used as logits and can slow its training"

    def class_probabilities(self, batch: Batch) -> Array:
        """Returns the probability of each class, `[n, classes]`, computed in evaluation mode."""
        shares = torch.from_numpy(self._evaluate(batch)).softmax(1).numpy()
        undefined = np.isnan(shares).any(axis=1)
        if undefined.any():  # An attack can ruin a network, which must then get a poor score instead of none.
            warn_caller("the network's output is not finite for some rows, which get equal probabilities", UserWarning)
            shares[undefined] = 1 / self.inputs.classes
        return shares

    def _read(self, output: object, rows: int) -> Tensor:
        return logits_in(output, (rows, self.inputs.classes))

    def _loss(self, outputs: Tensor, targets: NDArray[Any], label_smoothing: float) -> Tensor:
        classes = torch.from_numpy(targets).to(self._device)
        return functional.cross_entropy(outputs, classes, label_smoothing=label_smoothing)
