"""Describes a player's model after each move by the mean features of the rows that it generates."""

from collections.abc import Callable, Sequence
from functools import cached_property, partial
from typing import Any, NamedTuple, final

import numpy as np
from numpy.typing import NDArray

from ...games import PlayerSpec
from ...games.checks.balancing import balanced_classes
from ...games.embedding.features import FEATURES, Embedding, FeatureMap
from ...games.model_hooks import (
    CountsSteps,
    DrawsMessages,
    FitsSubsample,
    MayHaveDependentRows,
    MayStartAnew,
    implements,
    is_short_move,
)
from ...games.model_traits import tags_of
from ...topology._support.extras import is_instance
from ..deferred_calls import when_done
from ..models.protocol import GenerativeModel, ModelError, State, limited_threads
from ..models.sampling import MessageNoise
from ..sender import Generated


class _Sample(NamedTuple):
    """The rows that a model generated after a move, with what the model declared about their noise at that time."""

    move: int
    messages: Sequence[Generated]
    message_noise: MessageNoise | None
    fit_noise: float
    is_gradual: bool


@final
class Embedder:
    """Keeps the `Embedding` of a player's model. It reads generated rows alone, and draws from no stream of play.

    While moves outnumber records, it only keeps the rows of the last move, and computes their features when they are
    read. The model is called in the move in either case, so the records have no effect on the play.
    """

    def __init__(self, features: FeatureMap, model: GenerativeModel, spec: PlayerSpec) -> None:
        self._features = features
        self._model: Any = model
        self._has_known_noise = _has_known_noise(model, spec)
        self.rows_were_changed = False  # `Gossip.send` has changed the rows of this move, and may have repeated some.
        self._has_short_moves = implements(model, CountsSteps) and is_short_move(model._steps_per_move)
        self._first: NDArray[np.float32] | None = None
        self._newest: NDArray[np.float32] | _Sample | None = None
        self._was_read = False
        self._read_in_a_row = 0  # The number of successive moves whose embeddings were read.

    @property
    def newest(self) -> NDArray[np.float32] | None:
        """The packed embedding, or None until the model has generated rows. Another thread may read it."""
        self._was_read = True
        newest = self._newest
        return self._embedding(newest).packed() if isinstance(newest, _Sample) else newest

    @property
    def _draws(self) -> int:
        """The number of messages that are embedded. A repetition shows the variance of any sampling."""
        return 1 if self._has_known_noise and not self.rows_were_changed else 2

    def update(self, move: int, sent: Sequence[Generated], generate: Callable[[int], Generated]) -> None:
        """Takes the rows that a move has `sent`, once they exist. `generate(k)` supplies a missing k-th draw."""
        when_done(self._model, partial(self._take, move, sent[: self._draws], generate))

    def state(self) -> State:
        """Returns the embeddings, for a checkpoint."""
        return {"first": self._first, "newest": self.newest}

    def load(self, state: State) -> None:
        """Restores a result of `state()`, or an empty dictionary."""
        self._first = state.get("first")
        self._newest = state.get("newest")

    def _take(self, move: int, sent: Sequence[Generated], generate: Callable[[int], Generated]) -> None:
        if any(rows.promise is not None for rows, _ in sent):  # The model failed, which the engine reports.
            return
        messages = list(sent)
        try:
            while len(messages) < self._draws:
                with limited_threads(1):
                    messages.append(generate(len(messages)))
        except ModelError:  # Play does not need these rows. The run reports that it has no distance.
            self._newest = Embedding(np.full(FEATURES, np.nan), 0.0, 1.0, move, False).packed()
            return
        message_noise = None
        if len(messages) == 1 and implements(type(self._model), DrawsMessages):
            message_noise = self._model._message_noise(len(messages[0][0]))
        fit_noise = self._model._fit_noise if implements(self._model, FitsSubsample) else 0.0
        is_gradual = self._is_gradual or (move > 0 and self._has_short_moves)  # The first fit has its own length.
        sample = _Sample(move, messages, message_noise, fit_noise, is_gradual)

        # If each move is recorded, the work is done here, so that it does not block the event loop of an actor.
        self._read_in_a_row = self._read_in_a_row + 1 if self._was_read else 0
        self._was_read = False
        if move > 0 and self._read_in_a_row < 2:
            self._newest = sample
            return
        embedding = self._embedding(sample)
        if move == 0:
            self._first = embedding.mean.astype(np.float32)
        self._newest = embedding.packed()

    @limited_threads(1)  # The rounding must not depend on the engine.
    def _embedding(self, sample: _Sample) -> Embedding:
        rows, weights = sample.messages[0]
        mean, variance, freedom = self._features.of_message(rows, weights)
        if len(sample.messages) > 1:
            repeated = self._features.of_message(*sample.messages[1])[0]
            variance = ((mean - repeated) ** 2).mean() / 2
        elif sample.message_noise is not None:
            factor, own = sample.message_noise
            if self._first is not None and own < 1:  # A fixed share removes the variance between own and other rows.
                variance -= own / (1 - own) * ((mean - self._first) ** 2).mean() / len(rows)
            variance = factor * max(variance, 0.0)
        # This noise is new in each move, so it is no error of the model.
        variance += sample.fit_noise * max(1 - float(mean @ mean) / FEATURES, 0.0)
        return Embedding(mean, variance, freedom, sample.move, sample.is_gradual)

    @cached_property
    def _is_gradual(self) -> bool:
        """Whether the model is or holds a torch network, and does not declare that one move completes its fit."""
        tags = tags_of(type(self._model))
        if tags.refits or tags.few_exchanges or (implements(self._model, MayStartAnew) and self._model._starts_anew):
            return False
        parts = [self._model, *getattr(self._model, "__dict__", {}).values()]
        return any(_is_trainable(part) or tags_of(type(part)).privacy == "steps" for part in parts)


def _has_known_noise(model: GenerativeModel, spec: PlayerSpec) -> bool:
    """Returns whether a single message shows its sampling variance. That needs two rows of each weighted class."""
    if spec.stratified:
        return False
    if spec.balanced:
        return spec.samples >= 2 * balanced_classes(spec)
    return spec.samples >= 2 and not (implements(model, MayHaveDependentRows) and model._has_dependent_rows)


def _is_trainable(part: object) -> bool:
    return is_instance(part, "torch.nn", "Module") or is_instance(part, "torch.optim", "Optimizer")
