"""Compares the distribution of each variable in generated rows with that in a training mixture.

Suppose that the rows that have a variable make up the share w of the mixture, and have the distribution P. The model
may fill in the other rows in any way. Its distribution G must still satisfy G(A) ≥ w P(A) for each set A of values. The
measure is the largest shortfall w P(A) − G(A). For w = 1, this is the total variation distance of categories, and the
Kolmogorov–Smirnov distance of numbers.
"""

from collections.abc import Iterator

import numpy as np

from ....games import Variable
from ...models.protocol import Array
from ...models.sampling import allocated_indices
from ..results import Difference
from .rows import ROWS, ComparedRows, Matrix, effective_size, worst_column

_TOLERANCE = 0.15
"""The shortfall that passes with any number of rows. A normal column has it if it is shifted by half its deviation."""

_SLACK = 0.1
"""Numbers count as equal if they differ by this many standard deviations, so that rounding makes no difference."""

_VARIANCE_TOLERANCE, _STANDARD_ERRORS = 0.5, 4.0
"""The share of the variance that may be lost with any number of rows, and the noise that is allowed with few."""

_LEAST_VARIANCE = 0.5
"""A loss is measured against at least this standardised variance, so that almost constant pixels count little."""

_QUANTILES = 32

_SIGNIFICANCE = 1e-3


def distribution_differences(rows: ComparedRows, rng: np.random.Generator) -> Iterator[Difference]:
    """Yields the shortfall of each variable, and the lost variance of numbers. The worst value stands for a vector."""
    mixture = rows.mixture[allocated_indices(rows.weights, ROWS, rng)]
    shares = 1 - np.isnan(mixture).mean(axis=0)
    of_numbers = _shortfalls(mixture, rows.generated, shares)
    for variable, columns in rows.blocks:
        first = columns[0]
        if not shares[first]:
            continue
        generated = rows.generated[~np.isnan(rows.generated[:, first])][:, columns]
        size = effective_size(rows.weights[~np.isnan(rows.mixture[:, first])])
        # The model was trained on earlier messages, which had as much noise again.
        variance = 2 * shares[first] ** 2 / size + 1 / max(len(generated), 1)
        # The Dvoretzky–Kiefer–Wolfowitz inequality bounds the noise of all columns.
        noise = np.sqrt(variance * np.log(2 * len(shares) / _SIGNIFICANCE) / 2)
        if variable.kind == "categorical":
            wanted = np.nansum(mixture[:, columns], axis=0) / len(mixture)
            value = np.maximum(wanted - generated.sum(axis=0) / max(len(generated), 1), 0).sum()
            noise += np.sqrt(variance * wanted / (2 * np.pi)).sum()  # Each category adds its mean shortfall.
        else:
            value = of_numbers[columns[worst_column(variable, of_numbers[columns])]]
        yield Difference(variable.name, "distribution", float(value), max(_TOLERANCE, float(noise)))
        if variable.kind in ("real", "count") and len(generated):
            known = mixture[~np.isnan(mixture[:, first])][:, columns]
            yield _lost_variance(variable, known, generated, shares[first], min(float(size), len(generated)))


def _lost_variance(variable: Variable, mixture: Matrix, generated: Matrix, share: float, size: float) -> Difference:
    """Returns the share by which the generated variance falls short, given the rows that have the variable.

    A model that shrinks a column in each move compounds the error, although each move changes few rows by much.
    `size` is the effective number of rows of the smaller sample.
    """
    squares = (mixture - mixture.mean(axis=0)) ** 2
    variances = squares.mean(axis=0).clip(min=_LEAST_VARIANCE)
    losses = (share * squares.mean(axis=0) - generated.var(axis=0)) / variances
    errors = squares.std(axis=0) / variances * np.sqrt(2 / size)  # These are of the logarithm of the ratio.
    limits = np.maximum(_VARIANCE_TOLERANCE, 1 - np.exp(-_STANDARD_ERRORS * errors))
    worst = worst_column(variable, losses / limits)
    return Difference(variable.name, "variance", float(losses[worst]), float(limits[worst]))


def _shortfalls(mixture: Matrix, generated: Matrix, shares: Array) -> Array:
    """Returns the largest shortfall of each column, `[d]`, among the values below or above a quantile."""
    wanted, found = _quantiles(mixture)[:, :, None], _quantiles(generated)[:, None]
    levels = shares[:, None] * np.arange(1, _QUANTILES + 1) / _QUANTILES
    below = levels - (found <= wanted + _SLACK).mean(axis=2)
    above = levels[:, ::-1] - (found >= wanted - _SLACK).mean(axis=2)
    return np.asarray(np.maximum(below, above).max(axis=1).clip(min=0))


def _quantiles(rows: Matrix) -> Matrix:
    """Returns evenly spaced quantiles of the known values in each column, `[d, quantiles]`."""
    ordered = np.sort(np.ascontiguousarray(rows.T))  # NaN comes last.
    counts = (~np.isnan(ordered)).sum(axis=1, keepdims=True)
    positions = counts * (np.arange(_QUANTILES) + 0.5) / _QUANTILES
    return np.take_along_axis(ordered, positions.astype(np.intp), axis=1)
