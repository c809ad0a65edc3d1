"""The local training of a player that exchanges parameters, for generative models and for personal networks."""

import math
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Sequence
from itertools import islice
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from ....games import StepSize
from ....games.exchange.context import Vector
from ....games.exchange.settings import Exchange
from ...deferred_calls import call_model, flush
from ...models.exponential_family import ExponentialFamilyModel, PartialFamily
from ...models.protocol import ModelError, Request, Source
from ..interface import Participant, training_of

_RATE, _STEPS = 0.03, 20
"""The default learning rate of a personal network, and its default number of gradient steps in a move."""


class Learner(ABC):
    """Trains a model on a player's private rows, and presents the model's parameters as one vector.

    Arguments:
        model: a model with `get_parameters` and `set_parameters`.
        settings: the settings of the local training.
        sources: the private rows. Those of a network must have labels.

    Attributes:
        size, dtype: the length and the floating-point type of the vector.
        tensor_sizes: the sizes of the model's trainable arrays, in their order in the vector.
        buffers: a mask of the entries that are buffers, such as batch statistics, `[size]`; see `HasParameters`.
        examples: the number of examples that a personal network trains on in one move, and 0 for other models.
    """

    examples = 0

    def __init__(self, model: Any, settings: Exchange, sources: Sequence[Source]) -> None:
        self.model, self._settings, self.sources = model, settings, sources
        arrays = {key: np.asarray(values) for key, values in sorted(model.get_parameters().items())}
        self._shapes = {key: values.shape for key, values in arrays.items()}
        buffer_names = set(model.buffer_names()) if hasattr(model, "buffer_names") else set()
        self.tensor_sizes = [values.size for key, values in arrays.items() if key not in buffer_names]
        self.buffers = np.repeat([key in buffer_names for key in arrays], [values.size for values in arrays.values()])
        self.buffers.flags.writeable = False
        self.size = len(self.buffers)
        self.dtype = np.result_type(np.float32, *(values.dtype for values in arrays.values()))

    def get(self) -> Vector:
        """Returns the model's parameters."""
        flush(self.model)
        arrays = self.model.get_parameters()
        return np.concatenate([np.ravel(arrays[key]) for key in self._shapes], dtype=self.dtype)

    def set(self, parameters: Vector) -> None:
        """Sets the model's parameters."""
        parts = np.split(parameters, np.cumsum([math.prod(shape) for shape in self._shapes.values()])[:-1])
        pairs = zip(self._shapes.items(), parts, strict=True)
        self.model.set_parameters({key: np.array(part.reshape(shape)) for (key, shape), part in pairs})

    def fault(self, parameters: Vector) -> str | None:
        """Returns `finite` or `range` if the model cannot have these parameters, and otherwise None."""
        if not np.isfinite(parameters).all():
            return "finite"
        if not isinstance(self.model, ExponentialFamilyModel):
            return None
        family, mean = self.model.family, np.asarray(parameters, np.float64)
        try:
            (family.require_member if isinstance(family, PartialFamily) else family.require_interior)(mean)
        except ValueError:
            return "range"
        return None

    def call_learn(self, player: Participant, move: int) -> None:
        """Lets a generative model learn from the private rows. The call may be deferred."""
        rng = player.streams["learn"]
        call_model(Request(player.name, move, self.model, "learn", [*self.sources], rng, player.threads))

    @abstractmethod
    def train(self, player: Participant, start: Vector, move: int, gain: float) -> Callable[[], Vector]:
        """Begins the local training from the parameters `start`, which the model already has.

        It returns a function that returns the result. The call to the model may be deferred until then, so that the
        models of several players are trained in one batch.

        Arguments:
            start: the merged parameters.
            move: the number of the move.
            gain: a factor of the learning rate.

        Raises:
            ModelError: the model failed.
        """


@final
class ModelLearner(Learner):
    """Trains a generative model by one call of `learn`, and goes the share `rate` of the way to the result."""

    def train(self, player: Participant, start: Vector, move: int, gain: float) -> Callable[[], Vector]:
        """Begins the local training; see `Learner.train`."""
        settings = self._settings
        rate = (1.0 if settings.rate is None else settings.rate) * StepSize(1.0, self._horizon).at(move + 1)
        share = min(1.0, gain * rate / (1 + settings.proximal))
        if not (self.sources and share):
            return lambda: start
        self.call_learn(player, move)
        return self.get if share == 1 else lambda: start + share * (self.get() - start)

    @property
    def _horizon(self) -> float | None:
        settings = self._settings
        forgets = isinstance(self.model, ExponentialFamilyModel) and self.model.step == StepSize()
        # A server that hears from all players needs no memory of earlier rounds.
        remembers = getattr(settings.loaded, "fraction", 1) < 1 if settings.has_server else not settings.is_plain
        adapted = settings.rate is None and remembers
        return settings.horizon or (1.0 if forgets and adapted else None)


@final
class NetworkLearner(Learner):
    """Trains a `TorchPredictor` by SGD on shuffled minibatches of the labelled private rows."""

    def __init__(self, model: Any, settings: Exchange, sources: Sequence[Source]) -> None:
        super().__init__(model, settings, sources)
        self._rows = sum(len(source.batch) for source in sources)
        self._rate = _RATE if settings.rate is None else settings.rate
        per_epoch = len(self._epoch(np.arange(self._rows)))
        steps = settings.steps or _STEPS if settings.epochs is None else math.ceil(settings.epochs * per_epoch)
        self._steps = steps if self._rows and self._rate else 0
        self.examples = sum(map(len, self._batches(np.random.default_rng(0))))

    def train(self, player: Participant, start: Vector, move: int, gain: float) -> Callable[[], Vector]:
        """Trains the network; see `Learner.train`."""
        if not self._steps:
            return lambda: start
        settings = self._settings
        options = {name: getattr(settings, name) for name in ("momentum", "weight_decay", "proximal")}
        rate = gain * self._rate * StepSize(1.0, settings.horizon).at(move)
        rng = player.streams["learn"]
        try:
            with training_of(player, self.model):
                self.model.descend(self.sources, list(self._batches(rng)), rng, rate=rate, **options)
        except Exception as error:
            raise ModelError.of(player.name, move, "learn", error) from error
        return self.get

    def _batches(self, rng: np.random.Generator) -> Iterator[NDArray[np.int64]]:
        """Yields the positions of the rows of each step of a move. Each pass over the rows has a new order."""
        epochs = (self._epoch(rng.permutation(self._rows)) for _ in range(self._steps))
        return islice((batch for epoch in epochs for batch in epoch), self._steps)

    def _epoch(self, order: NDArray[np.int64]) -> list[NDArray[np.int64]]:
        """Cuts a pass into batches. A single last row joins the batch before it, as batch normalisation needs two."""
        size = self._settings.batch
        return np.split(order, range(size, len(order) - (size > 1), size))
