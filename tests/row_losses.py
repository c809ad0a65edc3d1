"""The loss of a predictor on each row."""

import numpy as np


def row_losses(model, batch):
    """Returns 1 for each misclassified row and 0 for the others, or the absolute errors of a numeric target."""
    targets = batch[model.inputs.label]
    if model.inputs.is_numeric:
        return np.abs(model.predict_values(batch) - targets)
    return (model.class_probabilities(batch).argmax(axis=1) != targets).astype(float)
