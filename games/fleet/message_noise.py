"""The distribution of the mean statistics of a message, which the fleet samples in place of rows."""

from collections.abc import Callable
from typing import Any, TypeAlias

import numpy as np
from numpy.typing import DTypeLike, NDArray

from ..families.base import Array, ExponentialFamily
from ..families.discrete import Poisson
from ..families.real import Exponential, Gaussian

Law: TypeAlias = Callable[[NDArray[Any], Any, np.random.Generator, NDArray[Any]], None]
"""`law(mu, n, rng, out)`: fills `out` `[m, d]` with means of φ over n rows of p_μ; `mu` `[m, d]`, n one or `[m]`."""


def law_of(family: ExponentialFamily, dtype: DTypeLike) -> Law:
    """The law of the family's sample means, into arrays of the given precision.

    Gaussian of known variance: μ + σξ/√n. Exponential: μ·Gamma(n)/n. Poisson: Poisson(nμ)/n. All others go through
    `family.sample_mean` in float64: Bernoulli and categorical Binomial and Multinomial(n, μ)/n; a Gaussian of unknown
    variance its mean and an independent χ² (Wishart); products and class-conditional families block by block.

    The law is exact, up to the rounding of `dtype`: numbers drawn in float32 lie on a grid of 2⁻²⁴ of their size.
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


def _as_column(n: Any, kind: Any) -> Any:
    """Numbers of rows, one or `[m]`, in the precision of arrays `[m, d]`, which they scale."""
    return np.asarray(n, kind)[:, None] if np.ndim(n) else np.dtype(kind).type(n)


def edge_noise(family: ExponentialFamily, w: Any, samples: Any, dtype: DTypeLike) -> NDArray[Any] | None:
    """`[N, d]`, σ√(Σ_j w_ij²/n_j): the noise in what a listener makes of a batch of its own from each neighbour.

    A weighted sum of normal variables is normal, so that for a Gaussian of known variance one draw does for all edges
    of a listener. None for other families, where each edge needs a draw.
    """
    if not isinstance(family, Gaussian):
        return None
    shares = np.broadcast_to(1.0 / np.asarray(samples), (w.shape[0],))
    spread = np.sqrt(fresh_variances(w, shares))
    sigma = np.sqrt(family.variance(family.reference))
    return np.asarray(spread[:, None] * sigma, dtype)


def fresh_variances(w: Any, noise: Array) -> Array:
    """Σ_j w_ij² v_j, `[N]`: the variance of what each listener hears, where messages have the variances v, `[N]`."""
    return np.asarray(w.multiply(w) @ noise).reshape(-1)
