"""Tests on a relative scale whether a player generates the values that it trains on.

A player with the self-weight α and the private distribution π must generate each set A of values with the probability
G(A) ≥ α π(A), whatever its neighbours send. The measure is the relative shortfall 1 − G(A) / (α π(A)). Unlike a
distance between distributions, it does not shrink if the values are rare, or if all neighbours lack them too.

The sets are intervals of numbers, single categories, and all categories that were never generated.
"""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from ....games import Batch, Variable
from ...models.protocol import Array, Request, Source
from ...models.sampling import row_weights
from ..procedures import Procedure
from ..results import Difference
from .rows import FARTHEST, ROWS, is_compared, sample_sources, standardised, values_of, worst_column

_TOLERANCE = 0.7
"""The relative shortfall that passes with any number of rows."""

_PRIVATE_ROWS = 4 * ROWS
"""The largest number of private rows that are used. A rare class needs more than the other comparisons take."""

_FEWEST_OF_CATEGORY, _FEWEST_OF_INTERVAL = 5, 20
"""The number of training rows that a set must have. A good model may smooth over a few outliers."""

_LEAST_OF_NUMBER, _LEAST_OF_ARRAY = 0.02, 0.1
"""The share of the private rows that an interval must have, for a scalar and for a value of an array."""

_BINS = 40
"""The number of histogram bins, each a quarter of a standard deviation wide."""

_STARTS, _ENDS = 2 * np.array(np.triu_indices(_BINS // 2 + 1, 1))
"""The intervals, which begin and end at every second bin. Generated values also count in the bins beside them."""

_SIGNIFICANCE = 1e-4


class _Sets(NamedTuple):
    """Sets of values in each column of a variable.

    Arguments:
        required: the share of the generated rows that each set must have, `[columns, sets]`; 0 if it is not tested.
        support: the effective number of training rows from which that share is known, `[columns, sets]`.
        found: the number of generated rows in each set, `[columns, sets]`.
    """

    required: Array
    support: Array
    found: Array


class _Shortfall(NamedTuple):
    """The relative shortfall of a set, the largest one that passes, and the share of the rows that it requires."""

    value: float
    limit: float
    required: float


def coverage_differences(
    sources: Sequence[Source], first: Batch, further: Iterator[Request], rng: np.random.Generator
) -> Procedure[list[Difference]]:
    """Returns the clearest shortfall of each variable that has a large one.

    Arguments:
        first: generated rows.
        further: requests for more. They are made only while a large shortfall may be due to chance.
    """
    private = sample_sources([source for source in sources if source.own], _PRIVATE_ROWS, rng)
    received = sample_sources([source for source in sources if not source.own], ROWS, rng)
    generated = [first]
    significance = _SIGNIFICANCE / len(first.space.names)
    differences: dict[Variable, list[Difference]] = {}
    undecided = list(filter(is_compared, first.space))
    while True:
        for variable in undecided:
            differences[variable] = list(_differences(variable, private, received, generated, significance))
        undecided = [variable for variable, found in differences.items() if any(map(_is_undecided, found))]
        if not undecided or (request := next(further, None)) is None:
            return [one for found in differences.values() for one in found]
        generated.append((yield request))


def _is_undecided(difference: Difference) -> bool:
    return difference.measure == "coverage" and _TOLERANCE < difference.value <= difference.limit


def _differences(
    variable: Variable,
    private: Sequence[Source],
    received: Sequence[Source],
    generated: Sequence[Batch],
    significance: float,
) -> Iterator[Difference]:
    """Yields the shortfall against the private rows, and for categories also that against the whole mixture."""
    values, weights = _known_values(variable, private)
    drawn, _ = _known_values(variable, [Source(batch, 1.0) for batch in generated])
    if not len(drawn):
        return
    is_category = variable.kind in ("binary", "categorical") and not variable.shape
    if len(values):
        sets = (_categories if is_category else _intervals)(variable, values, weights, drawn)
        if found := _clearest(variable, sets, len(drawn), significance):
            yield Difference(variable.name, "coverage", found.value, found.limit)
    values, weights = _known_values(variable, [*private, *received] if is_category else [])
    if len(values):
        found = _clearest(variable, _categories(variable, values, weights, drawn), len(drawn), significance)
        if found and found.value > found.limit:
            # New messages can explain a share of the rows, so this shortfall is given on the absolute scale.
            yield Difference(variable.name, "distribution", found.value * found.required, found.limit * found.required)


def _known_values(variable: Variable, sources: Sequence[Source]) -> tuple[Array, Array]:
    """Returns the values of the rows that have a variable, `[n, k]`, and the weights of these rows, `[n]`."""
    if not sources:
        return np.empty((0, 1)), np.empty(0)
    values = np.concatenate([values_of(variable, source.batch) for source in sources])
    is_known = ~np.isnan(values[:, 0])
    return values[is_known], row_weights(sources)[is_known]


def _categories(variable: Variable, values: Array, weights: Array, drawn: Array) -> _Sets:
    """Returns each category as a set, and one more set of all that were never generated.

    The last set reveals a generator that lacks many rare categories. The number of categories that were generated
    once estimates how often further rows would fall into it. It stays empty if a table does not declare its
    categories, because the rare ones should then stay at their site.

    Source: Good, *The population frequencies of species and the estimation of population parameters*, 1953.
    """
    count = int(max(values.max(), drawn.max())) + 1
    found = np.bincount(drawn[:, 0].astype(np.intp), minlength=count)
    sums = np.stack([np.bincount(values[:, 0].astype(np.intp), weights**power, count) for power in (1, 2)])
    is_lacking = (found == 0) & (variable.common is None)
    required, squares = np.column_stack([sums, sums[:, is_lacking].sum(axis=1)])
    support = required**2 / squares.clip(min=1e-300)
    required[support.round() < _FEWEST_OF_CATEGORY] = 0
    return _Sets(required[None], support[None], np.append(found, np.sum(found == 1))[None])


def _intervals(variable: Variable, values: Array, weights: Array, drawn: Array) -> _Sets:
    """Returns the intervals of each column, on the scale of the private values."""
    scaled = standardised(variable, np.concatenate([values, drawn]), weights)
    bins = ((scaled + FARTHEST) * (_BINS / (2 * FARTHEST))).astype(np.intp).clip(max=_BINS - 1)
    of_private = _cumulative(bins[: len(values)], weights.repeat(values.shape[1]))
    of_generated = _cumulative(bins[len(values) :], None)
    required = of_private[:, _ENDS] - of_private[:, _STARTS]
    found = of_generated[:, np.minimum(_ENDS + 1, _BINS)] - of_generated[:, np.maximum(_STARTS - 1, 0)]
    shares = required / weights.sum()
    least = _LEAST_OF_ARRAY if variable.shape else _LEAST_OF_NUMBER
    required[shares < max(least, _FEWEST_OF_INTERVAL / len(values))] = 0
    return _Sets(required, shares * len(values), found)


def _cumulative(bins: NDArray[np.intp], weights: Array | None) -> Array:
    """Returns the weight of the values below each bin edge, `[k, bins + 1]`, given the bin of each value, `[n, k]`."""
    columns, edges = bins.shape[1], _BINS + 1
    positions = bins + 1 + edges * np.arange(columns)
    return np.bincount(positions.ravel(), weights, edges * columns).reshape(columns, edges).cumsum(axis=1, dtype=float)


def _clearest(variable: Variable, sets: _Sets, rows: int, significance: float) -> _Shortfall | None:
    """Returns the shortfall of the set that is most clearly too rare, or None if all are within the tolerance.

    The generated count is taken for a Poisson variable whose mean was estimated from the training rows, which makes it
    negative binomial. This allows for a model that was fitted to a sample of its training rows.
    """
    expected = (rows * sets.required).clip(min=1e-9)
    support = sets.support.clip(min=1)
    shortfalls = np.where(sets.required > 0, 1 - sets.found / expected, 0.0)
    if shortfalls.max() <= _TOLERANCE:
        return None
    from scipy.special import nbdtrik  # An actor loads SciPy only if it needs it.

    scores = (shortfalls - _TOLERANCE).clip(min=0) / np.sqrt(1 / expected + 1 / support)
    best = scores.argmax(axis=1)
    column = worst_column(variable, scores.max(axis=1))
    chosen = column, best[column]
    fewest = nbdtrik(significance, support[chosen], support[chosen] / (support[chosen] + expected[chosen]))
    limit = max(_TOLERANCE, 1 - float(fewest / expected[chosen]))
    return _Shortfall(float(shortfalls[chosen]), limit, float(sets.required[chosen]))
