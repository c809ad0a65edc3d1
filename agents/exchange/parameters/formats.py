"""The formats in which a vector of parameters is sent."""

from abc import ABC, abstractmethod
from typing import final

import numpy as np

from ....games import Batch, Space, Variable
from ....games.exchange.arrays import ArrayVariable
from ....games.exchange.context import NUMBER, Vector
from ....games.exchange.quantisation import Quantiser
from ...streams import PURPOSES, keyed_stream
from .learners import Learner
from .payload import packed, parameters_in

_CODES = "<codes>"
_SCALES = "<scales>"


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
    """Sends one byte for each parameter, and the scales of their blocks. `key` is that of the player."""

    def __init__(self, learner: Learner, key: tuple[int, int], *, numbered: bool) -> None:
        self._key = key
        self._quantiser = Quantiser(learner.tensor_sizes)
        variables: list[Variable] = [
            ArrayVariable.of(_CODES, np.dtype(np.int8), (learner.size,)),
            ArrayVariable.of(_SCALES, learner.dtype, (self._quantiser.blocks,)),
        ]
        if numbered:
            variables.append(Variable(NUMBER, "real"))
        self.space = Space(tuple(variables))

    def pack(self, move: int, parameters: Vector, number: float = 0.0) -> Batch:
        """Rounds the parameters. The noise depends only on the move, so a restored server repeats its message."""
        rng = keyed_stream(*self._key, PURPOSES.index("rounding"), move)
        codes, scales = self._quantiser.encode(parameters, rng)
        arrays = {_CODES: codes[None], _SCALES: scales[None], NUMBER: [number]}
        return self.space.batch({name: arrays[name] for name in self.space.names})

    def parameters_in(self, content: Batch) -> Vector:
        """Returns the rounded parameters."""
        return self._quantiser.decode(content[_CODES][0], content[_SCALES][0])
