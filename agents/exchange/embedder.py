"""Describes a player's model after each move by the mean features of the rows that it generates."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from functools import cached_property, partial
from typing import TYPE_CHECKING, Any, final

import numpy as np
from numpy.typing import NDArray

from ...games import PlayerSpec
from ...games.checks.balancing import balanced_classes
from ...games.embedding.features import FEATURES, Embedding, FeatureMap
from ...games.model_hooks import is_short_move
from ...games.model_traits import tags_of
from ...topology._support.extras import is_instance
from ...topology._support.values.mappings import by_key
from ..deferred_calls import when_done
from ..models.protocol import GenerativeModel, ModelError, State, limited_threads
from ..sender import Generated

if TYPE_CHECKING:
    from ..sending.pool import Pool

_SMALL_BYTES = 2**14
"""The largest size of a message whose features cost less than the NumPy calls that compute them alone."""


@final
class Embedder:
    """Keeps the `Embedding` of a player's model. It reads generated rows alone, and draws from no stream of play.

    If a message is small, or while moves outnumber records, it only keeps the rows of the last move, and computes their
    features when they are read; see `embed_together`. The model is called in the move in either case, so the records
    have no effect on the play.
    """

    def __init__(self, features: FeatureMap, model: GenerativeModel, spec: PlayerSpec) -> None:
        self._features = features
        self._model: Any = model
        self._shows_variance = _shows_variance(spec)
        self._has_known_noise = (
            self._shows_variance and _variance_factor(model, spec.samples, spec.balanced) is not None
        )
        self.rows_were_changed = False  # `Gossip.send` has changed the rows of this move, and may have repeated some.
        self._has_short_moves = is_short_move(getattr(model, "gradient_steps_of_move", None))
        self._has_dependent_rows = hasattr(model, "variance_of_mean")
        self._is_balanced = spec.balanced
        self._is_from_pool = False
        self._newest: _Result | None = None
        self._was_read = False
        self._read_in_a_row = 0  # The number of successive moves whose embeddings were read.

    @property
    def newest(self) -> NDArray[np.float32] | None:
        """The packed embedding, or None until the model has generated rows. Another thread may read it."""
        self._was_read = True
        return self._values(self._newest)

    @property
    def _draws(self) -> int:
        """The number of messages that are embedded. A repetition shows the variance of any sampling."""
        return 1 if (self._has_known_noise or self._is_from_pool) and not self.rows_were_changed else 2

    def update(
        self, move: int, sent: Sequence[Generated], generate: Callable[[int], Generated], pool: Pool | None = None
    ) -> None:
        """Takes the rows that a move has `sent`, once they exist.

        `generate(k)` supplies a missing k-th draw. `pool` is the source of the rows if they were passed on.
        """
        self._is_from_pool = pool is not None and self._shows_variance
        take = partial(self._take, move, sent[: self._draws], generate, pool)
        if pool is None:
            when_done(self._model, take)
        else:
            take()

    def state(self) -> State:
        """Returns the embedding, for a checkpoint."""
        return {"newest": self.newest}

    def load(self, state: State) -> None:
        """Restores a result of `state()`, or an empty dictionary."""
        newest = state.get("newest")
        self._newest = None if newest is None else _Result(newest)

    def _take(
        self, move: int, sent: Sequence[Generated], generate: Callable[[int], Generated], pool: Pool | None
    ) -> None:
        for rows, _ in sent:
            if rows.promise is not None:  # The model failed, which the engine reports.
                return
        messages = list(sent)
        try:
            while len(messages) < self._draws:
                with limited_threads(1):
                    messages.append(generate(len(messages)))
        except ModelError:  # Play does not need these rows. The run reports that it has no distance.
            self._newest = _Result(Embedding(np.full(FEATURES, np.nan), 0.0, 1.0, move, False).packed())
            return
        rows = messages[0][0]
        factor = 1.0
        if len(messages) == 1 and pool is not None:
            factor = pool.variance_of_mean(len(rows))
        elif len(messages) == 1 and self._has_dependent_rows:
            factor = _variance_factor(self._model, len(rows), self._is_balanced) or 1.0
        fit_noise = getattr(self._model, "subsampling_variance", 0.0) if pool is None else 0.0
        is_gradual = self._is_gradual or (move > 0 and self._has_short_moves)  # The first fit has its own length.
        result = _Result(_Sample(move, messages, factor, fit_noise, is_gradual and pool is None))

        # If each move is recorded, large messages are embedded here, so that they do not block an actor's event loop.
        self._read_in_a_row = self._read_in_a_row + 1 if self._was_read else 0
        self._was_read = False
        if (move == 0 or self._read_in_a_row >= 2) and rows.nbytes > _SMALL_BYTES:
            _compute(self._features, [result])
        self._newest = result

    def _values(self, result: _Result | None) -> NDArray[np.float32] | None:
        if result is None:
            return None
        if isinstance(result.content, _Sample):
            _compute(self._features, [result])
        assert isinstance(result.content, np.ndarray)
        return result.content

    @cached_property
    def _is_gradual(self) -> bool:
        """Whether the model is or holds a torch network, and does not declare that one move completes its fit."""
        tags = tags_of(type(self._model))
        if tags.anew or tags.few_exchanges:
            return False
        parts = [self._model, *getattr(self._model, "__dict__", {}).values()]
        return any(_is_trainable(part) or tags_of(type(part)).privacy == "steps" for part in parts)


def embed_together(embedders: Iterable[Embedder | None]) -> None:
    """Computes the embeddings that `Embedder.newest` would compute one at a time. No bit of them changes."""
    pending = []
    for embedder in embedders:
        if embedder is not None and embedder._newest is not None:
            pending.append((embedder._features, embedder._newest))
    for features, results in by_key(pending).items():
        _compute(features, results)


@dataclass(eq=False, slots=True)
class _Sample:
    """The rows that a model generated after a move, with what the model declared about their noise at that time.

    `factor` is the variance of their mean, relative to that of independent rows.
    """

    move: int
    messages: Sequence[Generated]
    factor: float
    fit_noise: float
    is_gradual: bool


@dataclass(eq=False, slots=True)
class _Result:
    """Holds a sample until its packed embedding replaces it. Two threads that compute it at once get the same value."""

    content: _Sample | NDArray[np.float32]


def _compute(features: FeatureMap, results: Sequence[_Result]) -> None:
    """Replaces the samples among some results by their packed embeddings."""
    samples = {result: content for result in results if isinstance(content := result.content, _Sample)}
    if not samples:
        return
    with limited_threads(1):  # The rounding must not depend on the engine.
        packed = _embeddings(features, list(samples.values())).packed()
    for result, values in zip(samples, packed, strict=True):
        result.content = values.copy()  # A view would keep the values of all players in memory.


def _embeddings(features: FeatureMap, samples: Sequence[_Sample]) -> Embedding:
    means, variances, freedoms = features.of_messages([sample.messages[0] for sample in samples])
    repeated = [k for k, sample in enumerate(samples) if len(sample.messages) > 1]
    if repeated:
        second_means, _, _ = features.of_messages([samples[k].messages[1] for k in repeated])
        variances[repeated] = ((means[repeated] - second_means) ** 2).mean(axis=1) / 2
    variances *= [sample.factor for sample in samples]
    # This noise is new in each move, so it is no error of the model.
    fit_noises = np.array([sample.fit_noise for sample in samples])
    variances += fit_noises * np.maximum(1 - np.vecdot(means, means) / FEATURES, 0.0)
    moves = [sample.move for sample in samples]
    return Embedding(means, variances, freedoms, moves, [sample.is_gradual for sample in samples])


def _shows_variance(spec: PlayerSpec) -> bool:
    """Returns whether a single message shows the variance of its rows. That needs two rows of each weighted class."""
    return not spec.stratified and spec.samples >= 2 * (balanced_classes(spec) if spec.balanced else 1)


def _variance_factor(model: GenerativeModel, rows: int, balanced: bool) -> float | None:
    return model.variance_of_mean(rows, by_class=balanced) if hasattr(model, "variance_of_mean") else 1.0


def _is_trainable(part: object) -> bool:
    return is_instance(part, "torch.nn", "Module") or is_instance(part, "torch.optim", "Optimizer")
