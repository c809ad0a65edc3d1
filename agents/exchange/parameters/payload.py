"""The content of a message of parameters, which is a batch of one row.

Engines, mailboxes, checkpoints and attacks therefore handle parameters as they handle rows.
"""

from typing import Any

import numpy as np

from ....games import Batch, Space, Variable
from ....games.exchange.context import NUMBER, PARAMETERS, Vector


class _SinglePrecision(Variable):
    """A real variable whose values take four bytes, as the weights of a network do."""

    dtype = np.dtype(np.float32)


def payload_space(size: int, dtype: np.dtype[Any], *, numbered: bool) -> Space:
    """Returns the variables of a message with `size` parameters. If it is `numbered`, it has one more number."""
    parameters = (_SinglePrecision if dtype == np.float32 else Variable)(PARAMETERS, "real", (size,))
    return Space((parameters, Variable(NUMBER, "real")) if numbered else (parameters,))


def packed(space: Space, parameters: Vector, number: float = 0.0, rows: int = 1) -> Batch:
    """Returns the content of a message. Only a flooding attack asks for several rows, and receivers reject them."""
    arrays = {PARAMETERS: np.repeat(np.asarray(parameters)[None], rows, axis=0), NUMBER: np.full(rows, number)}
    return space.batch({name: arrays[name] for name in space.names})


def parameters_in(batch: Batch) -> Vector:
    """Returns the parameters in the content of a message."""
    parameters: Vector = batch[PARAMETERS][0]
    return parameters


def number_in(batch: Batch) -> float:
    """Returns the number in the content of a message, or 0 if it has none."""
    return float(batch[NUMBER][0]) if NUMBER in batch.space else 0.0
