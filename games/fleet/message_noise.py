"""The distribution of the mean statistics of a message, which the fleet samples in place of rows."""

from collections.abc import Callable
from typing import Any, TypeAlias

import numpy as np
from numpy.typing import DTypeLike, NDArray

from ..families.base import Array, ExponentialFamily
from ..families.discrete import Poisson
from ..families.real import Exponential, Gaussian

Law: TypeAlias = Callable[[NDArray[Any], Any, np.random.Generator, NDArray[Any]], None]
"""A sampler `law(mu, n, rng, out)` that fills `out`, `[m, d]`, with means of φ over n rows of p_μ.

`mu` is `[m, d]`, and n is a scalar or `[m]`.
"""


def law_of(family: ExponentialFamily, dtype: DTypeLike) -> Law:
    """Returns a sampler of the family's sample means, which writes into arrays of the given precision.

    The mean is μ + σξ/√n for a Gaussian of known variance, μ·Gamma(n)/n for the exponential distribution, and
    Poisson(nμ)/n for the Poisson distribution. All other families use `family.sample_mean` in float64. It draws
    Binomial or Multinomial(n, μ)/n for Bernoulli and categorical variables, and a mean with an independent χ² (Wishart)
    variable for a Gaussian of unknown variance. Products and class-conditional families are sampled block by block.

    The distribution is exact up to the rounding of `dtype`. In float32 the relative resolution is 2⁻²⁴.
    """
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


def edge_noise(family: ExponentialFamily, w: Any, samples: Any, dtype: DTypeLike) -> NDArray[Any] | None:
    """Returns σ√(Σ_j w_ij²/n_j), `[N, d]`, the noise in each listener's aggregate if every edge has its own batch.

    A weighted sum of normal variables is normal, so for a Gaussian of known variance one draw covers all edges of a
    listener. The result is None for other families, which need one draw per edge.
    """
    if not isinstance(family, Gaussian):
        return None
    shares = np.broadcast_to(1.0 / np.asarray(samples), (w.shape[0],))
    spread = np.sqrt(fresh_variances(w, shares))
    sigma = np.sqrt(family.variance(family.reference))
    return np.asarray(spread[:, None] * sigma, dtype)


def fresh_variances(w: Any, noise: Array) -> Array:
    """Returns Σ_j w_ij² v_j, `[N]`, the variance of each listener's aggregate for message variances v, `[N]`."""
    return np.asarray(w.multiply(w) @ noise).reshape(-1)


def _as_column(n: Any, kind: Any) -> Any:
    """Converts row counts, a scalar or `[m]`, to the given type and to a shape that broadcasts against `[m, d]`."""
    return np.asarray(n, kind)[:, None] if np.ndim(n) else np.dtype(kind).type(n)
