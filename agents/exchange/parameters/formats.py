"""The formats in which a vector of parameters is sent.

The content of a message is a batch of one row, so engines, mailboxes, checkpoints and attacks handle it like rows.
"""

from collections.abc import Mapping, Sequence
from typing import Any, final

import numpy as np

from ....games import Batch, Space, Variable
from ....games.exchange.arrays import ArrayVariable, OpenSpace
from ....games.exchange.context import NUMBER, PARAMETERS, Vector
from ....games.exchange.quantisation import Quantiser
from ...streams import stream
from .learners import Learner

_CODES = "<codes>"
_SCALES = "<scales>"
_BUFFERS = "<buffers>"

_MOST_VECTORS = 64
_SPARE_BYTES = 2**20
"""A message of named arrays may be as large as `_MOST_VECTORS` vectors of parameters, plus this many bytes."""


@final
class FullPrecision:
    """Converts between a vector and the content of a message, in the precision of the model.

    Arguments:
        numbers: the variable of the number that accompanies the vector, or nothing.
        is_open: whether a message may hold any named arrays instead.

    Attributes:
        space: the variables of a message.
    """

    def __init__(self, learner: Learner, numbers: Sequence[Variable], *, is_open: bool) -> None:
        kind = _SinglePrecision if learner.dtype == np.float32 else Variable
        self.space = Space((kind(PARAMETERS, "real", (learner.size,)), *numbers))
        if is_open:
            self.space = OpenSpace(self.space.variables, _MOST_VECTORS * self.space.row_bytes + _SPARE_BYTES)

    def pack(self, move: int, parameters: Vector, number: float = 0.0) -> Batch:
        """Returns the content of a message."""
        return _one_row(self.space, {PARAMETERS: parameters, NUMBER: number})

    def parameters_in(self, content: Batch) -> Vector:
        """Returns the read-only vector of a message."""
        parameters: Vector = content[PARAMETERS][0]
        return parameters


@final
class EightBits:
    """Sends one byte for each trainable parameter, and the scales of their blocks. `key` is that of the player.

    Buffers keep the precision of the model. The running variances of one layer can differ by many orders of magnitude,
    and rounding would turn the small ones into 0.
    """

    def __init__(self, learner: Learner, numbers: Sequence[Variable], key: tuple[int, int]) -> None:
        self._key = key
        self._buffers = learner.buffers
        self._quantiser = Quantiser(learner.tensor_sizes)
        variables: list[Variable] = [
            ArrayVariable.of(_CODES, np.dtype(np.int8), (sum(learner.tensor_sizes),)),
            ArrayVariable.of(_SCALES, learner.dtype, (self._quantiser.blocks,)),
        ]
        if count := int(self._buffers.sum()):
            variables.append(ArrayVariable.of(_BUFFERS, learner.dtype, (count,)))
        self.space = Space((*variables, *numbers))

    def pack(self, move: int, parameters: Vector, number: float = 0.0) -> Batch:
        """Rounds the parameters. The noise depends only on the move, so a restored server repeats its message."""
        rng = stream(*self._key, "rounding", move)
        codes, scales = self._quantiser.encode(parameters[~self._buffers], rng)
        buffers = parameters[self._buffers]
        return _one_row(self.space, {_CODES: codes, _SCALES: scales, _BUFFERS: buffers, NUMBER: number})

    def parameters_in(self, content: Batch) -> Vector:
        """Returns the rounded parameters, with the buffers in their places."""
        rounded = self._quantiser.decode(content[_CODES][0], content[_SCALES][0])
        if _BUFFERS not in self.space:
            return rounded
        parameters = np.empty(len(self._buffers), rounded.dtype)
        parameters[~self._buffers] = rounded
        parameters[self._buffers] = content[_BUFFERS][0]
        parameters.flags.writeable = False
        return parameters


class _SinglePrecision(Variable):
    """A real variable whose values take four bytes, as the weights of a network do."""

    dtype = np.dtype(np.float32)


def _one_row(space: Space, values: Mapping[str, Any]) -> Batch:
    return space.batch({name: np.array([values[name]]) for name in space.names})
