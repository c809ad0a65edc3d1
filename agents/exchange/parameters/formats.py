"""The formats in which a vector of parameters is sent.

The content of a message is a batch of one row, so engines, mailboxes, checkpoints and attacks handle it like rows.
"""

from abc import ABC, abstractmethod
from typing import Any, final

import numpy as np

from ....games import Batch, Space, Variable
from ....games.exchange.arrays import ArrayVariable
from ....games.exchange.context import NUMBER, PARAMETERS, Vector
from ....games.exchange.quantisation import Quantiser
from ...streams import PURPOSES, keyed_stream
from .learners import Learner

_CODES = "<codes>"
_SCALES = "<scales>"
_BUFFERS = "<buffers>"


class VectorFormat(ABC):
    """Converts between a vector and the content of a message, whose variables are `space`."""

    space: Space

    @abstractmethod
    def pack(self, move: int, parameters: Vector, number: float = 0.0) -> Batch:
        """Returns the content of a message of the given move."""

    @abstractmethod
    def parameters_in(self, content: Batch) -> Vector:
        """Returns the read-only vector of a message."""


@final
class FullPrecision(VectorFormat):
    """Sends parameters in the precision of the model."""

    def __init__(self, space: Space) -> None:
        self.space = space

    def pack(self, move: int, parameters: Vector, number: float = 0.0) -> Batch:
        """Returns the content of a message."""
        return packed(self.space, parameters, number)

    def parameters_in(self, content: Batch) -> Vector:
        """Returns the vector of a message."""
        return parameters_in(content)


@final
class EightBits(VectorFormat):
    """Sends one byte for each trainable parameter, and the scales of their blocks. `key` is that of the player.

    Buffers keep the precision of the model. The running variances of one layer can differ by many orders of magnitude,
    and rounding would turn the small ones into 0.
    """

    def __init__(self, learner: Learner, key: tuple[int, int], *, numbered: bool) -> None:
        self._key = key
        self._buffers = learner.buffers
        self._quantiser = Quantiser(learner.tensor_sizes)
        variables: list[Variable] = [
            ArrayVariable.of(_CODES, np.dtype(np.int8), (sum(learner.tensor_sizes),)),
            ArrayVariable.of(_SCALES, learner.dtype, (self._quantiser.blocks,)),
        ]
        if count := int(self._buffers.sum()):
            variables.append(ArrayVariable.of(_BUFFERS, learner.dtype, (count,)))
        if numbered:
            variables.append(Variable(NUMBER, "real"))
        self.space = Space(tuple(variables))

    def pack(self, move: int, parameters: Vector, number: float = 0.0) -> Batch:
        """Rounds the parameters. The noise depends only on the move, so a restored server repeats its message."""
        rng = keyed_stream(*self._key, PURPOSES.index("rounding"), move)
        codes, scales = self._quantiser.encode(parameters[~self._buffers], rng)
        buffers = parameters[self._buffers]
        arrays = {_CODES: codes[None], _SCALES: scales[None], _BUFFERS: buffers[None], NUMBER: [number]}
        return self.space.batch({name: arrays[name] for name in self.space.names})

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
