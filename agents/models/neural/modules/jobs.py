"""Converts the sources of a move and the requests for rows to jobs for a module, and its samples back to rows."""

import math
from collections.abc import Sequence
from typing import Any, NamedTuple, final

import numpy as np
from numpy.typing import NDArray

from .....games import Batch, Space
from .....games.space import gathered
from .....topology._support.values.blocks import consecutive_slices
from .....topology._support.values.mappings import by_key
from ....streams import Streams
from ...protocol import Array, Source, not_learned
from ...sampling import allocated_indices, mixture_shares, row_weights, stratified_picks
from ...wrapping.flat_rows import hot_deck, picked_rows
from .rows import RowArray, TokenArray
from .schedule import Schedule

MOST_SAMPLED = 500
"""The largest number of rows that one call of `sample` is asked for."""

_MANY_VALUES = 2**18
"""The number of values in the minibatches of a move from which encoding them takes longer than fitting a scale."""


class Training(NamedTuple):
    """A move of one module.

    Arguments:
        x, y: the encoded rows and their classes.
        minibatches: the rows of each step, `[steps, batch]`.
        rates: the learning rate of each step.
        taken: the number of earlier steps.
        seed: the seed of its random numbers.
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
    """A request for one row of each of the `classes`, with the seed of its random numbers."""

    classes: NDArray[Any]
    seed: int

    @property
    def size(self) -> int:
        """The number of rows."""
        return len(self.classes)

    def chunks(self, most: int) -> list[NDArray[Any]]:
        """Returns the classes of each call of `sample`, which gets at most `most` rows."""
        if self.size == 1:  # Modules often fail on a single row, as with `squeeze()`.
            return [self.classes.repeat(2)]
        if self.size <= most:
            return [self.classes]
        return np.array_split(self.classes, math.ceil(self.size / most))


class Order(NamedTuple):
    """A move whose rows are yet to be drawn. It has `size` steps, and follows `taken` earlier ones."""

    jobs: Jobs
    sources: Sequence[Source]
    rng: np.random.Generator
    size: int
    taken: int


@final
class Jobs:
    """Draws the jobs of one player's module, and keeps what it needs to know about the rows.

    Attributes:
        space, label, schedule: the arguments.
        rows: the encoding of the rows.
        classes: the number of classes, which is 1 without a label.
        shares: the class shares of the last training mixture, or None before there is one.
    """

    def __init__(self, space: Space, label: str | None, rows: RowArray | TokenArray, schedule: Schedule) -> None:
        self.space = space
        self.label = label
        self.schedule = schedule
        self.rows = rows
        self.classes = 1 if label is None else space[label].categories or 1
        self.shares: Array | None = None

    def order(self, sources: Sequence[Source], rng: np.random.Generator, taken: int, *, is_first: bool) -> Order:
        """Returns the order of a move on sources that all have rows. It changes nothing."""
        return Order(self, sources, rng, self.schedule.steps(_rows_in(sources), is_first=is_first), taken)

    def sampling(self, wanted: int | Batch, rng: np.random.Generator) -> Sampling:
        """Prepares the sampling of a number of rows, or of a row for each class in a batch."""
        if isinstance(wanted, Batch):
            classes = wanted[str(self.label)]
        elif self.shares is None:
            raise not_learned("module")
        elif self.classes == 1:
            classes = rng.random(wanted).astype(np.int64)
        else:
            ends = self.shares.cumsum()
            classes = (ends / ends[-1]).searchsorted(rng.random(wanted), "right")  # `choice` is slower.
        return Sampling(classes, _seed_from(rng) if len(classes) else 0)

    def class_shares(self) -> Array:
        """Returns a copy of `shares`, or raises `ValueError` if there are none."""
        if self.shares is None:
            raise not_learned("module")
        return self.shares.copy()

    def fit(self, sources: Sequence[Source], rng: np.random.Generator) -> tuple[NDArray[Any], NDArray[Any], Array]:
        """Sets the scale and the class shares from all rows, and returns them encoded, with classes and weights."""
        rows = hot_deck([source.batch for source in sources], self.space, rng, label=self.label)
        weights = row_weights(sources)
        weights /= weights.sum()
        classes = self.classes_of(rows)
        self.shares = np.bincount(classes, weights, self.classes).astype(np.float64)
        return self.rows.fit(rows, weights, sources), classes, weights

    def classes_of(self, rows: Batch) -> NDArray[Any]:
        """Returns the class of each row, which is 0 without a label."""
        return np.zeros(len(rows), np.int64) if self.label is None else rows[self.label]


def trainings(orders: Sequence[Order]) -> list[Training]:
    """Sets the scales and draws the minibatches of moves. The job of a player does not depend on the other orders."""
    drawn: dict[int, Training] = {}
    short = []
    for k, order in enumerate(orders):
        jobs = order.jobs
        if _encodes_all_rows(order):
            drawn[k] = _long_move(order)
        else:
            short.append(((jobs.rows.form, order.size, jobs.schedule.batch), k))
    for alike in by_key(short).values():
        drawn.update(zip(alike, _short_moves([orders[k] for k in alike]), strict=True))
    return [drawn[k] for k in range(len(orders))]


def decoded(jobs: Sequence[Jobs], samplings: Sequence[Sampling], drawn: NDArray[Any]) -> list[Batch]:
    """Returns the rows of each player's samples, `[players, n, *shape]`. The samplings have the same size."""
    batches: dict[int, Batch] = {}
    for alike in by_key((one.rows.form, k) for k, one in enumerate(jobs)).values():
        first = jobs[alike[0]]
        labels = {} if first.label is None else {first.label: np.concatenate([samplings[k].classes for k in alike])}
        samples = drawn if len(alike) == len(jobs) else drawn[alike]
        group: list[Any] = [jobs[k].rows for k in alike]
        rows = first.rows.decode(samples[:, : samplings[0].size], labels, group)
        batches.update(zip(alike, rows.cut(len(alike)), strict=True))
    return [batches[k] for k in range(len(jobs))]


def _encodes_all_rows(order: Order) -> bool:
    schedule = order.jobs.schedule
    if order.size >= schedule.long_move:
        return True
    picked = order.size * schedule.batch
    return picked * math.prod(order.jobs.rows.shape) >= _MANY_VALUES and picked >= _rows_in(order.sources)


def _long_move(order: Order) -> Training:
    """Encodes all rows. Each occurs in the minibatches as often as its weight asks for, up to rounding."""
    jobs, sources, rng, steps, _ = order
    x, y, weights = jobs.fit(sources, rng)
    picks = rng.permutation(allocated_indices(weights, steps * jobs.schedule.batch, rng))
    return _training(order, x, y, picks.reshape(steps, -1))


def _short_moves(orders: Sequence[Order]) -> list[Training]:
    """Encodes only the rows of the minibatches, and keeps each scale while they fit it and no new one is due."""
    first = orders[0].jobs
    steps = orders[0].size
    n = steps * first.schedule.batch
    uniform = Streams([order.rng for order in orders]).random((len(orders), 2, n))
    rows = _picked_rows(orders, stratified_picks([order.sources for order in orders], uniform[:, 0]))
    minibatches = uniform[:, 1].argsort(axis=1).reshape(len(orders), steps, -1)
    group: list[Any] = [order.jobs.rows for order in orders]
    encoded = first.rows.encode_if_near(rows, group)
    classes = first.classes_of(rows).reshape(len(orders), n)
    moves = []
    for k, (order, x, y, own_minibatches) in enumerate(zip(orders, encoded, classes, minibatches, strict=True)):
        jobs, sources, rng, _, taken = order
        if x is None or jobs.schedule.fits_scale(_rows_in(sources), steps, taken):
            jobs.fit(sources, rng)
            x = jobs.rows.encode(rows.select(slice(k * n, (k + 1) * n)))
        elif jobs.label is not None and all(jobs.label in source.batch.space for source in sources):
            jobs.shares = mixture_shares(sources, jobs.label)
        moves.append(_training(order, x, y, own_minibatches))
    return moves


def _picked_rows(orders: Sequence[Order], picks: Sequence[NDArray[np.int64]]) -> Batch:
    """Concatenates the picked rows of all sources of all orders, and fills their missing values."""
    space = orders[0].jobs.space
    batches = [source.batch for order in orders for source in order.sources]
    spaces = {id(batch.space): batch.space for batch in batches}
    if all(one == space for one in spaces.values()):
        return gathered(batches, picks)
    places = consecutive_slices(len(order.sources) for order in orders)
    return Batch.concatenate(
        [
            picked_rows(batches[place], picks[place], space, order.rng, label=order.jobs.label)
            for order, place in zip(orders, places, strict=True)
        ]
    )


def _training(order: Order, x: NDArray[Any], y: NDArray[Any], minibatches: NDArray[np.int64]) -> Training:
    rates = order.jobs.schedule.rates(order.size, order.taken)
    return Training(x, y, minibatches, rates, order.taken, _seed_from(order.rng))


def _rows_in(sources: Sequence[Source]) -> int:
    return sum([len(source.batch) for source in sources])


def _seed_from(rng: np.random.Generator) -> int:
    return int(rng.bit_generator.random_raw()) >> 1
