"""A scikit-learn classifier as a personal model."""

from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from ....games import Batch
from ..protocol import Array
from .fitting import ClassifierFit, Training
from .frames import labels_of
from .predictor import SklearnPredictor


@final
class SklearnClassifier(SklearnPredictor[ClassifierFit]):
    """Fits a clone of a scikit-learn classifier to weighted sources; see `SklearnPredictor`.

    The labels are the class numbers, the numbers 0 … k - 1 of the k classes that have rows, or the user's labels.
    These are tried first if a parameter such as `class_weight` names them.
    """

    def class_probabilities(self, batch: Batch) -> Array:
        """Returns the probability of each class, `[n, classes]`. It is 0 for a class without training rows.

        Without `predict_proba`, the result is the softmax of `decision_function`, or else the one-hot prediction.
        """
        fit = self._trained()
        return np.concatenate([np.zeros((0, self.inputs.classes)), *map(fit.probabilities, self._chunks(batch))])

    def _predicted_classes(self, batch: Batch) -> NDArray[np.int64]:
        """Returns the class numbers of `predict`, `[n]`. With a threshold, they need not be the most probable ones."""
        fit = self._trained()
        return np.concatenate([np.zeros(0, np.int64), *map(fit.classes, self._chunks(batch))])

    def _new_fit(self, training: Training) -> ClassifierFit:
        return ClassifierFit(self._template, training, self.inputs.classes)

    def _labellings(self, targets: NDArray[Any]) -> list[list[Any] | None]:
        named = self._expected.labels
        own = labels_of(self.space, self.inputs.label, self._columns)
        labellings: list[list[Any] | None] = [None]
        seen = np.unique(targets).tolist()
        if not named and seen[-1] >= len(seen):  # Other numbers would change the meaning of a named class.
            labellings.append([seen.index(k) if k in seen else None for k in range(self.inputs.classes)])
        if own is None or own == list(range(len(own))):
            return labellings
        has_other_positive = self._expected.has_positive_class and own != sorted(own)
        if named.issubset(own) and (named or has_other_positive):
            return [own, *labellings]
        return [*labellings, own]
