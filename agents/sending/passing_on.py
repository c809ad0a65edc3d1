"""The sender that passes rows of the training mixture on, instead of generating them."""

import math
from collections.abc import Callable, Hashable, Sequence
from dataclasses import replace
from operator import index
from typing import NamedTuple, final

import numpy as np

from ...games import Batch, PlayerSpec, Space
from ...games.model_traits import class_variable_of, tags_of
from ..models.narrow_types import narrowed
from ..models.protocol import GenerativeModel, Request, Source, State, contributing, limited_threads
from ..releases.stage import Release
from ..sender import Generated
from .pool import Pool
from .withholding import Withholding

_FITTED_ROWS, _FITTED_PER_OWN = 4000, 8
"""A postponed fit takes this many received rows, or this many for each own row if that is more."""

_FITTED_VALUES, _FEWEST_FITTED = 1_500_000, 2500
"""Of long synthetic rows, it takes only this many values, but at least this many rows."""

_FEWEST_OF_SOURCE = 20


class Mixture(NamedTuple):
    """The training mixture of one move.

    Arguments:
        private, received: its sources, before the release.
        streamed_in: the move for which the private rows were drawn from a stream, or None if they are all rows.
        seed: the seed of the postponed fit.
    """

    private: Sequence[Source]
    received: Sequence[Source]
    streamed_in: int | None
    seed: int


@final
class PassingOn:
    """Keeps the rows of the newest mixture for messages. A generator that starts `anew` is fitted only when it is used.

    Arguments:
        release: the player's release.
        own_share: what replaces the private rows in messages. It must not be the real rows.
        mend: a function that makes rows keep the declared rules of a table, or None if there are none.
        keeps_means: see `Pool`.

    Attributes:
        pool: the rows of the newest mixture, or None if they cannot be passed on, so that messages are generated.
        postpones: whether the generator is fitted on demand while there is a pool.
        is_pending: whether that fit is outstanding.
    """

    def __init__(
        self,
        player: Hashable,
        model: GenerativeModel,
        spec: PlayerSpec,
        release: Release,
        own_share: Release,
        *,
        mend: Callable[[Batch, np.random.Generator], Batch] | None,
        keeps_means: bool,
    ) -> None:
        self._player = player
        self._model = model
        self.space = model.space
        self._release = release
        self._own_share = own_share
        self._mend = mend
        self._keeps_means = keeps_means
        self._label = class_variable_of(model)
        self._is_balanced = spec.balanced
        self.postpones = tags_of(type(model)).anew
        self._untrained = model.state() if self.postpones else {}
        self._mixture: Mixture | None = None
        self.pool: Pool | None = None
        self.is_pending = False

    def take(self, sources: Sequence[Source], move: int, *, streamed_in: int | None, seed: int) -> bool:
        """Makes the sources of a `Mixture` those of the next messages, and returns whether they can be passed on."""
        private = [source for source in sources if source.own]
        received = [source for source in sources if not source.own]
        mixture = Mixture(private, received, streamed_in, seed)
        pool = self._pool_of(mixture)
        if pool is None:
            self.fit(move)  # The next fit may impute with this one, so it must not depend on who has used the model.
        self._mixture = None if pool is None else mixture
        self.pool = pool
        self.is_pending = pool is not None and self.postpones
        return pool is not None

    def draw(
        self, n: int, rng: np.random.Generator, *, balanced: bool, withholding: Withholding | None = None
    ) -> Generated:
        """Draws rows from the pool. They are `balanced` over the classes only if the player's messages are.

        Received rows are never withheld. Their absence would reveal to their sender that they equal private ones.
        """
        assert self.pool is not None
        pool = self.pool if balanced else replace(self.pool, is_balanced=False)
        rows, weights, is_own = pool.draw(n, rng)
        if withholding is not None:
            rows, weights = withholding.applied(rows, weights, among=is_own)
        if self._mend is None or not rows:
            return rows, weights
        mended = self._mend(rows, rng)
        return (mended, weights) if weights is None or mended is rows else weights.of_changed(rows, mended)

    def generate(self, n: int, rng: np.random.Generator) -> Batch:
        """Draws n rows with the class shares of the mixture, so that a measurement can treat this like a model."""
        return self.draw(n, rng, balanced=False)[0]

    def fit(self, move: int) -> None:
        """Carries out the postponed fit, if there is one. Its result depends on the mixture alone.

        Raises:
            ModelError: the generator failed.
        """
        if not self.is_pending:
            return
        assert self._mixture is not None
        sources = self._release.applied([*self._mixture.private, *self._mixture.received])
        rng = np.random.default_rng(self._mixture.seed)
        sources = _thinned(sources, self.space, rng, has_real=not self._release.replaces_rows)
        self._model.load(self._untrained)
        with limited_threads(1):  # The rounding must not depend on the caller.
            Request(self._player, move, self._model, "learn", sources, rng).answer()
        self.is_pending = False

    def state(self) -> State | None:
        """Returns the mixture without its private rows, or None if there is no pool."""
        if self._mixture is None:
            return None
        private, received, streamed_in, seed = self._mixture
        rows = [{name: narrowed(values) for name, values in one.batch.arrays.items()} for one in received]
        return {
            "private": [source.weight for source in private],
            "weights": [source.weight for source in received],
            "rows": rows,
            "streamed_in": streamed_in,
            "seed": seed,
        }

    def load(self, state: State | None, private_rows: Callable[[int | None], Sequence[Batch]], *, fitted: bool) -> None:
        """Restores a result of `state()`.

        Arguments:
            private_rows: returns the private rows for a value of `Mixture.streamed_in`.
            fitted: whether the generator has been restored with its fit.
        """
        self._mixture = None
        self.pool = None
        self.is_pending = False
        if state is None:
            return
        batches = [Space(tuple(self.space[name] for name in rows)).batch(rows) for rows in state["rows"]]
        received = [Source(rows, float(weight)) for rows, weight in zip(batches, state["weights"], strict=True)]
        own = zip(private_rows(state["streamed_in"]), state["private"], strict=False)
        private = [Source(rows, float(weight), own=True) for rows, weight in own]
        self._mixture = Mixture(private, received, state["streamed_in"], index(state["seed"]))
        self.pool = self._pool_of(self._mixture)
        self.is_pending = not fitted

    def _pool_of(self, mixture: Mixture) -> Pool | None:
        sources = self._own_share.applied([*mixture.private, *mixture.received])
        has_lost_own = contributing(mixture.private) and not any(source.own for source in sources)
        if has_lost_own and not self._release.replaces_rows:  # Only the generator can then give them their weight.
            return None
        return Pool.of(self.space, sources, self._label, is_balanced=self._is_balanced, keeps_means=self._keeps_means)


def _thinned(sources: Sequence[Source], space: Space, rng: np.random.Generator, *, has_real: bool) -> list[Source]:
    """Returns the sources with fewer synthetic rows, if they have many. Each source keeps its weight."""
    sources = contributing(sources)
    own = sum(len(source.batch) for source in sources if source.own)
    received = sum(len(source.batch) for source in sources if not source.own)
    wanted = min(received, max(_FITTED_ROWS, _FITTED_PER_OWN * own))
    synthetic = wanted if has_real else wanted + own
    affordable = max(_FITTED_VALUES // sum(variable.size for variable in space), _FEWEST_FITTED)
    share = min(affordable / max(synthetic, 1), 1.0)
    thinned = []
    for source in sources:
        kept_share = share * wanted / max(received, 1)
        if source.own:
            kept_share = 1.0 if has_real else share
        count = max(math.ceil(kept_share * len(source.batch)), _FEWEST_OF_SOURCE)
        rows = source.batch
        if count < len(rows):
            rows = rows.select(rng.permutation(len(rows))[:count])
        thinned.append(source._replace(batch=rows))
    return thinned
