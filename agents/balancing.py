"""Generates the rows and the weights of a class-balanced message; see `games.messages.balanced`."""

from dataclasses import replace
from typing import cast

import numpy as np
from numpy.typing import ArrayLike

from ..games import Batch, Space
from ..games.messages.balanced import ClassWeights, balanced_counts, checked_shares
from ..games.model_traits import class_variable_of
from .deferred_calls import call_model, flush
from .models.protocol import GenerativeModel, ModelError, Request


def generate_balanced(request: Request, *, may_defer: bool = False) -> tuple[Batch, ClassWeights]:
    """Answers a request for `generate` with equally many rows of each class that the model knows, and their weights.

    The classes depend on the trained model, so its deferred calls are run first. With `may_defer`, the rows are lazy if
    the model can generate classes in a batched call.

    Raises:
        ModelError: the model failed, lacks the abilities, or returned invalid shares or rows of other classes.
    """
    player, move, model = request.player, request.move, request.model
    if (label := class_variable_of(model)) is None:
        raise ModelError(str(player), move, "gossip.balanced needs `class_shares`, `complete` and one class variable")
    flush(model)
    try:
        shares = checked_shares(np.array(model.class_shares(), np.float64), model.space[label].categories)
    except Exception as error:
        raise ModelError.of(player, move, "class_shares", error) from error
    labels = np.repeat(np.arange(len(shares)), balanced_counts(shares, request.what))
    return generate_classes(request, label, labels, may_defer=may_defer), ClassWeights(label, shares)


def generate_classes(request: Request, label: str, labels: ArrayLike, *, may_defer: bool = False) -> Batch:
    """Answers a request for `generate` with one row for each of the `labels`, which are values of `label`."""
    model = request.model
    given = Space((model.space[label],)).batch({label: labels})
    asked = replace(
        request, method="generate_classes" if hasattr(model, "generate_classes") else "complete", what=given
    )
    if may_defer and getattr(type(model), "at_once_generates_classes", False):
        return cast("Batch", call_model(asked))
    rows: Batch = asked.answer()
    if not np.array_equal(rows[label], labels):
        cause = f"{asked.method} changed {label!r}, expected rows of the given classes"
        raise ModelError(str(request.player), request.move, cause)
    return rows


def weight_bytes(model: GenerativeModel) -> int:
    """Returns the bytes that the weights add to a model's class-balanced message."""
    label = class_variable_of(model)
    if label is None:  # `generate_balanced` reports this.
        return 0
    return (model.space[label].categories or 0) * np.dtype(np.float64).itemsize
