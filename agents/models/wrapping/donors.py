"""Nearest-neighbour hot-deck imputation, with a distance that is fitted to each incomplete variable.

Unrelated columns would dominate a plain distance, and the imputed values would lose their relations. Here a column
counts by its dependence on the incomplete variable, and only by the ranks of its values, so units do not matter. The
distance also compares linear predictions of the variable, as predictive mean matching does.
"""

from collections.abc import Mapping
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray
from scipy.stats import chi2, rankdata
from sklearn.decomposition import TruncatedSVD
from sklearn.preprocessing import OneHotEncoder

from ....games import Space, Variable
from ....topology._support.values.blocks import blocks_of
from ..encoding import Arrays, standardising
from ..protocol import Array, Mask

type _Rows = NDArray[np.intp]

_SAMPLE = 1000
"""The largest number of rows from which a distance is fitted, and among which one donor is searched."""

_WIDEST = 32
"""A variable with more columns, such as an image, is represented by this number of components."""

_BINS = 4

_LEVEL = 0.01
"""The level of the test by which a column counts as related to a variable."""

_FEW_COLUMNS, _LEAST_WEIGHT = 6, 0.01
"""Up to this number, all columns count, because a variable may depend only on their interaction."""

_TIE_BREAKER = 1e-3


class _Columns(NamedTuple):
    """The numeric columns of some variables, `[n, d]` each.

    Arguments:
        values: the standardised values, which are 0 where they are unknown.
        ranks: the same for their ranks.
        bins: the quartile of each value, or −1.
    """

    values: Array
    ranks: Array
    bins: NDArray[np.int8]

    def at(self, index: Any) -> _Columns:
        """Indexes all three arrays."""
        return _Columns(self.values[index], self.ranks[index], self.bins[index])


def choose_donors(
    space: Space, values: Arrays, observed: Mapping[str, Mask], label: str | None, rng: np.random.Generator
) -> dict[str, _Rows]:
    """Returns for each variable that only some rows have the row whose value each row takes, `[n]`.

    The label is imputed first, and then the other variables from the most to the least complete. Each is matched on the
    values imputed before it too, which keeps the relations between missing values. The time is linear in n.

    Arguments:
        values: the values of each variable, `[n, *shape]`. Those that are not observed are ignored.
        observed: whether each row has the variable, `[n]`.
        label: the name of the class variable, or None. A donor is of the same class, if the class has any.
    """
    known = [v for v in space if observed[v.name].any()]
    incomplete = [v.name for v in known if not observed[v.name].all()]
    if not incomplete:
        return {}
    parts = [_columns_of(v, values[v.name], observed[v.name], rng) for v in known]
    table = _Columns(*map(np.hstack, zip(*parts, strict=True)))
    owners = np.repeat([v.name for v in known], [part.values.shape[1] for part in parts])
    everyone = np.arange(len(table.values))
    classes = np.zeros_like(everyone) if label is None else values[label]

    chosen = {}
    for name in sorted(incomplete, key=lambda name: (name != label, -observed[name].sum())):
        is_own = owners == name
        donors = everyone[observed[name]]
        recipients = everyone[~observed[name]]
        points, is_known = _points(table, is_own, donors, rng)
        strata = np.zeros_like(everyone) if name == label else classes
        chosen[name] = everyone.copy()
        for stratum in np.unique(strata[recipients]):
            group = recipients[strata[recipients] == stratum]
            alike = donors[strata[donors] == stratum]
            for block in blocks_of(group, _SAMPLE):
                candidates = _sample(alike if len(alike) else donors, rng)
                chosen[name][block] = _nearest(points, is_known, block, candidates)
        for array in table:
            array[:, is_own] = array[:, is_own][chosen[name]]
        if name == label:
            classes = classes[chosen[name]]
    return chosen


def _columns_of(variable: Variable, values: NDArray[Any], is_observed: Mask, rng: np.random.Generator) -> _Columns:
    """Returns the columns of one variable. Categories are one-hot, because their numbers have no order."""
    matrix: Any = values[is_observed].reshape(-1, variable.size)
    if variable.kind == "categorical":
        matrix = OneHotEncoder(drop="if_binary").fit_transform(matrix)
    if matrix.shape[1] > _WIDEST:
        components = TruncatedSVD(_WIDEST, random_state=int(rng.integers(2**31)))
        with np.errstate(invalid="ignore", divide="ignore"):  # It divides by the variance, which may be 0.
            components.fit(matrix[_sample(np.arange(matrix.shape[0]), rng)])
        matrix = components.transform(matrix)
    elif variable.kind == "categorical":
        matrix = matrix.toarray()
    quantiles = (rankdata(matrix, axis=0) - 0.5) / len(matrix)

    shape = (len(values), matrix.shape[1])
    columns = _Columns(np.zeros(shape), np.zeros(shape), np.full(shape, -1, np.int8))
    columns.values[is_observed] = _standardised(matrix)
    columns.ranks[is_observed] = _standardised(quantiles)
    columns.bins[is_observed] = _BINS * quantiles
    return columns


def _standardised(matrix: NDArray[Any]) -> Array:
    mean, scale = standardising(matrix)
    standardised: Array = (matrix - mean) / scale
    return standardised


def _sample(rows: _Rows, rng: np.random.Generator) -> _Rows:
    return rows if len(rows) <= _SAMPLE else rng.choice(rows, _SAMPLE, replace=False)


def _points(table: _Columns, is_own: Mask, donors: _Rows, rng: np.random.Generator) -> tuple[Array, Mask]:
    """Returns the coordinates in which all rows are compared to impute some columns, and which of them are known."""
    fitted = _sample(donors, rng)
    training = table.at(fitted)
    weights = _dependence(training.bins, training.bins[:, is_own])
    if np.count_nonzero(~is_own) <= _FEW_COLUMNS:
        weights += _LEAST_WEIGHT
    counts = (weights > 0) & ~is_own
    predictions = _predictions(table.values, is_own, fitted)
    tie_breaker = _TIE_BREAKER * rng.random(len(predictions))  # Otherwise equal rows would all have the same donor.
    points = np.column_stack([table.ranks[:, counts] * np.sqrt(weights[counts]), predictions, tie_breaker])
    is_known = np.ones(points.shape, bool)
    is_known[:, : counts.sum()] = table.bins[:, counts] >= 0
    return points, is_known


def _dependence(bins: NDArray[np.int8], target: NDArray[np.int8]) -> Array:
    """Returns for each column its mean square contingency χ²/n beyond chance, summed over the columns `target`."""
    left, right = ((one[:, :, None] == np.arange(_BINS)).astype(np.float32) for one in (bins, target))
    tables = np.einsum("nia,njb->ijab", left, right, optimize=True)
    rows = tables.sum(axis=3, keepdims=True)
    columns = tables.sum(axis=2, keepdims=True)
    n = np.maximum(tables.sum(axis=(2, 3)), 1)
    expected = rows * columns / n[:, :, None, None]
    statistic = ((tables - expected) ** 2 / np.where(expected > 0, expected, 1)).sum(axis=(2, 3))
    freedom = (np.count_nonzero(rows, axis=(2, 3)) - 1) * (np.count_nonzero(columns, axis=(2, 3)) - 1)
    is_significant = chi2.sf(statistic, np.maximum(freedom, 1)) < _LEVEL
    dependence: Array = (is_significant * (statistic - freedom) / n).sum(axis=1)
    return dependence


def _predictions(values: Array, is_own: Mask, fitted: _Rows) -> Array:
    """Predicts some columns from the others by ridge regression, in units of the leave-one-out error.

    A prediction that is no better than the mean is left out.
    """
    x = np.column_stack([values[fitted][:, ~is_own], np.ones(len(fitted))])
    y = values[fitted][:, is_own]
    solution = np.linalg.solve(x.T @ x + np.eye(x.shape[1]), x.T)
    leverage = np.einsum("nd,dn->n", x, solution)
    coefficients = solution @ y
    errors = (y - x @ coefficients) / (1 - leverage[:, None])

    slopes = np.zeros((len(is_own), y.shape[1]))
    slopes[~is_own] = coefficients[:-1]
    predictions = values @ slopes + coefficients[-1]
    variance = np.mean(errors**2, axis=0)
    is_useful = variance < y.var(axis=0)
    scaled: Array = predictions[:, is_useful] / np.sqrt(variance[is_useful] + 1e-6)
    return scaled


def _nearest(points: Array, is_known: Mask, recipients: _Rows, candidates: _Rows) -> _Rows:
    """Returns the candidate with the least expected squared distance, in the coordinates that a recipient has."""
    theirs = points[candidates]
    typical = np.square(theirs).sum(axis=0) / np.maximum(is_known[candidates].sum(axis=0), 1)
    squares = np.where(is_known[candidates], np.square(theirs), typical)
    distances = np.hstack([is_known[recipients], -2 * points[recipients]]) @ np.hstack([squares, theirs]).T
    nearest: _Rows = candidates[distances.argmin(axis=1)]
    return nearest
