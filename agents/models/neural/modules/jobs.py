"""Converts the sources of a move and the requests for rows to jobs for a module, and its samples back to rows."""

import math
from collections.abc import Sequence
from typing import Any, NamedTuple, final

import numpy as np
from numpy.typing import NDArray

from .....games import Batch, Space
from ...protocol import Array, Source, not_learned
from ...sampling import allocated_indices, mixture_shares, row_weights, stratified_picks
from ...wrapping.flat_rows import hot_deck, picked_rows
from .rows import RowArray, TokenArray
from .schedule import Schedule

_CHUNK = 500
"""The largest number of rows that one call of `sample` is asked for."""

type _TrainingRows = tuple[NDArray[Any], NDArray[Any], NDArray[np.int64]]
"""Encoded rows, their classes, and the indices of the rows in the order in which the minibatches take them."""


class Training(NamedTuple):
    """A move of one module.

    Arguments:
        x, y: the encoded rows and their classes.
        minibatches: the rows of each step, `[steps, batch]`.
        rates: the learning rate of each step.
        taken: the number of earlier steps.
        seed: the seed of the global generators.
    """

    x: NDArray[Any]
    y: NDArray[Any]
    minibatches: NDArray[np.int64]
    rates: Sequence[float]
    taken: int
    seed: int

    @property
    def size(self) -> int:
        """The number of steps."""
        return len(self.minibatches)


class Sampling(NamedTuple):
    """A request for one row of each of the `classes`, with the seed of the global generators."""

    classes: NDArray[Any]
    seed: int

    @property
    def size(self) -> int:
        """The number of rows."""
        return len(self.classes)

    def chunks(self) -> list[NDArray[Any]]:
        """Returns the classes of each call of `sample`."""
        if self.size == 1:  # Modules often fail on a single row, as with `squeeze()`.
            return [self.classes.repeat(2)]
        if self.size <= _CHUNK:
            return [self.classes]
        return np.array_split(self.classes, math.ceil(self.size / _CHUNK))


@final
class Jobs:
    """Draws the jobs of one player's module, and keeps what it needs to know about the rows.

    Attributes:
        rows: the encoding of the rows.
        classes: the number of classes, which is 1 without a label.
        shares: the class shares of the last training mixture, or None before there is one.
    """

    def __init__(self, space: Space, label: str | None, rows: RowArray | TokenArray, schedule: Schedule) -> None:
        self._space = space
        self._label = label
        self._schedule = schedule
        self.rows = rows
        self.classes = 1 if label is None else space[label].categories or 1
        self.shares: Array | None = None

    def training(self, sources: Sequence[Source], rng: np.random.Generator, taken: int, *, is_first: bool) -> Training:
        """Sets the scale and draws the minibatches of a move that follows `taken` steps. Each source has rows."""
        steps = self._schedule.steps(sum(len(source.batch) for source in sources), is_first=is_first)
        if steps < self._schedule.long_move:
            x, y, picks = self._for_short_move(sources, steps, taken, rng)
        else:
            x, y, picks = self._for_long_move(sources, steps, rng)
        rates = [self._schedule.rate(k, steps, taken) for k in range(steps)]
        return Training(x, y, picks.reshape(steps, -1), rates, taken, int(rng.integers(2**63)))

    def sampling(self, wanted: int | Batch, rng: np.random.Generator) -> Sampling:
        """Prepares the sampling of a number of rows, or of a row for each class in a batch."""
        if isinstance(wanted, Batch):
            classes = wanted[str(self._label)]
        else:
            ends = self.class_shares().cumsum()
            classes = (ends / ends[-1]).searchsorted(rng.random(wanted), "right")  # `choice` is slower.
        return Sampling(classes, int(rng.integers(2**63)) if len(classes) else 0)

    def decoded(self, drawn: NDArray[Any], sampling: Sampling) -> Batch:
        """Returns the rows of a module's samples."""
        labels = {} if self._label is None else {self._label: sampling.classes}
        return self.rows.decode(drawn[: sampling.size], labels)

    def class_shares(self) -> Array:
        """Returns a copy of `shares`, or raises `ValueError` if there are none."""
        if self.shares is None:
            raise not_learned("module")
        return self.shares.copy()

    def _for_long_move(self, sources: Sequence[Source], steps: int, rng: np.random.Generator) -> _TrainingRows:
        """Encodes all rows. Each occurs in the minibatches as often as its weight asks for, up to rounding."""
        x, y, weights = self._fit(sources, rng)
        return x, y, rng.permutation(allocated_indices(weights, steps * self._schedule.batch, rng))

    def _for_short_move(
        self, sources: Sequence[Source], steps: int, taken: int, rng: np.random.Generator
    ) -> _TrainingRows:
        """Encodes only the rows of the minibatches, and keeps the scale while they fit it and no new one is due."""
        n = steps * self._schedule.batch
        picks = stratified_picks(sources, n, rng)
        rows = picked_rows([source.batch for source in sources], picks, self._space, rng, label=self._label)
        is_due = self._schedule.fits_scale(sum(len(source.batch) for source in sources), steps, taken)
        x = None if is_due else self.rows.encode_if_near(rows)
        if x is None:
            self._fit(sources, rng)
            x = self.rows.encode(rows)
        elif self._label is not None and all(self._label in source.batch.space for source in sources):
            self.shares = mixture_shares(sources, self._label)
        return x, self._classes_of(rows), rng.permutation(n)

    def _fit(self, sources: Sequence[Source], rng: np.random.Generator) -> tuple[NDArray[Any], NDArray[Any], Array]:
        """Sets the scale and the class shares from all rows, and returns them encoded, with classes and weights."""
        rows = hot_deck([source.batch for source in sources], self._space, rng, label=self._label)
        weights = row_weights(sources)
        weights /= weights.sum()
        classes = self._classes_of(rows)
        self.shares = np.bincount(classes, weights, self.classes).astype(np.float64)
        return self.rows.fit(rows, weights, sources), classes, weights

    def _classes_of(self, rows: Batch) -> NDArray[Any]:
        return np.zeros(len(rows), np.int64) if self._label is None else rows[self._label]
