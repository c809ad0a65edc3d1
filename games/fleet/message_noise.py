"""Samples the mean statistics of messages directly, so that a `FleetGame` does not need to generate rows."""

from collections.abc import Callable
from typing import Any

import numpy as np
from numpy.typing import DTypeLike, NDArray

from ..families.base import ExponentialFamily, stratified_means
from ..families.discrete import Bernoulli, Poisson
from ..families.real import Exponential, Gaussian
from ..families.strata import exponential_share, normal_shares

type Law = Callable[[NDArray[Any], Any, np.random.Generator, NDArray[Any]], None]
"""A function `law(mu, n, rng, out)` that samples the mean statistics of messages.

For each of the m distributions in `mu`, `[m, d]`, the function samples the mean statistics of n rows and writes them
into `out`, `[m, d]`. The number n is a scalar or an array `[m]`.
"""


def law_of(family: ExponentialFamily, dtype: DTypeLike, *, stratified: bool = False) -> Law:
    """Returns a function that samples the mean statistics of n rows from a distribution of the family.

    The function takes the mean parameters μ, the number n, a random generator and an output array of type `dtype`.

    The mean is μ + σξ/√n with a standard normal ξ for a Gaussian of known variance σ², μ·Gamma(n)/n for the exponential
    distribution, and Poisson(nμ)/n for the Poisson distribution. All other families use `family.sample_mean` in
    float64. That method draws Binomial or Multinomial(n, μ)/n for Bernoulli and categorical variables, and a mean with
    an independent χ² (Wishart) variable for a Gaussian of unknown variance. Products and class-conditional families are
    sampled block by block.

    The distribution is exact up to the rounding of `dtype`. In float32 the relative resolution is 2⁻²⁴.

    The mean of stratified binary values is ⌊nμ + U⌋/n for a uniform U, which is exact too. For stratified Gaussian
    values of known variance and for stratified exponential values, n is replaced by the number of independent rows that
    gives the same variance. In these two cases, only the mean and the variance are exact. All other families draw their
    stratified rows, in time O(n).
    """
    if stratified:
        return _stratified_law(family, dtype)
    kind: Any = np.dtype(dtype)
    sigma = np.sqrt(family.variance(family.reference)).astype(kind) if isinstance(family, Gaussian) else None

    def law(mu: NDArray[Any], n: Any, rng: np.random.Generator, out: NDArray[Any]) -> None:
        if sigma is not None:  # Gaussian
            rng.standard_normal(dtype=kind, out=out)
            out *= sigma / np.sqrt(_as_column(n, kind))
            out += mu
        elif isinstance(family, Exponential):
            rows = _as_column(n, kind)
            rng.standard_gamma(np.broadcast_to(rows, out.shape) if np.ndim(n) else rows, dtype=kind, out=out)
            out *= mu / rows
        elif isinstance(family, Poisson):
            rows = _as_column(n, np.float64)
            np.divide(rng.poisson(rows * mu), rows, out=out, casting="same_kind")
        else:
            out[...] = family.sample_mean(np.asarray(mu, np.float64), n, rng)

    return law


def _stratified_law(family: ExponentialFamily, dtype: DTypeLike) -> Law:
    independent = law_of(family, dtype)

    def law(mu: NDArray[Any], n: Any, rng: np.random.Generator, out: NDArray[Any]) -> None:
        if isinstance(family, Gaussian):
            independent(mu, n / normal_shares(n)[0], rng, out)
        elif isinstance(family, Exponential):
            independent(mu, n / exponential_share(n), rng, out)
        elif isinstance(family, Bernoulli):
            rows = _as_column(n, np.float64)
            out[...] = np.floor(rows * np.clip(mu, 0.0, 1.0) + rng.random(mu.shape)) / rows
        else:
            sizes = np.broadcast_to(n, len(mu))
            for size in np.unique(sizes):
                out[sizes == size] = stratified_means(family, np.asarray(mu[sizes == size], np.float64), int(size), rng)

    return law


def edge_noise(
    family: ExponentialFamily, w: Any, samples: Any, dtype: DTypeLike, *, stratified: bool = False
) -> NDArray[Any] | None:
    """Returns the standard deviation of each receiver's weighted sum of noisy messages, `[N, d]`.

    The result applies if each edge carries a separately generated batch. It equals σ√(Σ_j w_ij²/n_j), where n_j is the
    number of rows in a message of sender j.

    A weighted sum of normal variables is normal, so for a Gaussian of known variance one draw covers all edges of a
    receiver. The result is None for other families, which need one draw per edge.
    """
    if not isinstance(family, Gaussian):
        return None
    shares = np.broadcast_to((normal_shares(samples)[0] if stratified else 1.0) / np.asarray(samples), (w.shape[0],))
    spread = np.sqrt(w.multiply(w) @ shares)
    sigma = np.sqrt(family.variance(family.reference))
    return np.asarray(spread[:, None] * sigma, dtype)


def _as_column(n: Any, kind: Any) -> Any:
    """Converts row counts, a scalar or `[m]`, to the given type and to a shape that broadcasts against `[m, d]`."""
    return np.asarray(n, kind)[:, None] if np.ndim(n) else np.dtype(kind).type(n)
