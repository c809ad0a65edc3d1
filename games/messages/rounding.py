"""Stochastic rounding of continuous values to the 32, 16 or 8 bits of a message, and the noise that it adds.

A value x between the neighbouring floats a and b becomes b with probability (x − a)/(b − a), and a otherwise. Its
expectation is x, and its variance is s(x) = (x − a)(b − x). Values are rounded independently, so means and products of
different values stay unbiased however wide the spacing b − a is. The square of a rounded value is too large by s(x) on
average. This bias is at most a quarter of the squared spacing. No rounding scheme can avoid this bias and also keep the
mean unbiased.
"""

from collections.abc import Callable
from typing import Any, NamedTuple

import numpy as np

from ..families.base import Array, ExponentialFamily
from ..families.composite import ClassConditional, Product, block_parts, by_class
from ..families.real import Exponential, Gaussian, GaussianDiagonal, GaussianFull
from ..space import Batch
from ..variables.variable import BatchError, Variable
from .byte_grid import ByteGrid
from .encoding import Encoding, is_lossy


class _Floats(NamedTuple):
    """The limits of a floating-point type, namely its machine epsilon, smallest normal number and largest number."""

    eps: float
    tiny: float
    largest: float


_FLOATS = {
    encoding: _Floats(float(info.eps), float(info.smallest_normal), float(info.max))
    for encoding, info in (("compact-32", np.finfo(np.float32)), ("compact-16", np.finfo(np.float16)))
}

_EXPONENT = 0x7FF << 52
"""The bits of a float64 that hold its exponent."""

_OCTAVES = 14
"""The number of powers of two (octaves) over which the squared spacing of floats is averaged.

The squared spacing in each octave is a quarter of the squared spacing in the next higher octave.
"""

_CELLS = 12
"""The number of intervals that are integrated exactly on each side of a mean. Each lies between two adjacent floats."""

_SIMULATED = 2000


def round_rows(batch: Batch, encoding: Encoding, rng: np.random.Generator) -> Batch:
    """Rounds the published real-valued variables stochastically. A value stays as it is if it needs no rounding.

    The bounds of a variable are treated as representable values, so rounded values stay within the bounds and remain
    unbiased.

    Raises:
        BatchError: a value is beyond the range of the encoding's floating-point type.

    >>> from nashgossip.games import Space
    >>> batch = Space((Variable("x", "real"),)).batch({"x": np.full(10_000, 500.1)})
    >>> rounded = round_rows(batch, "compact-16", np.random.default_rng(0))["x"]
    >>> np.unique(rounded), round(float(rounded.mean()), 2)
    (array([500.  , 500.25]), 500.1)
    """
    if not is_lossy(batch.space, encoding):
        return batch
    arrays = dict(batch.arrays)
    for variable in batch.space:
        if variable.kind == "real" and variable.publish:
            arrays[variable.name] = _rounded(variable, arrays[variable.name], encoding, rng)
    return batch._derive(batch.space, arrays)  # Rounded values are valid.


def spacing(values: Array, encoding: Encoding) -> Array:
    """Returns the distance between the two adjacent floats that enclose each value, in a 32-bit or 16-bit encoding.

    For `compact-8` it is the distance between the levels of a message that has these values.

    >>> spacing(np.array([1.0, 500.0, -600.0]), "compact-16").tolist()
    [0.0009765625, 0.25, 0.5]
    """
    if encoding == "compact-8":
        grid = ByteGrid.of(Variable("x", "real"), values)
        return np.broadcast_to((grid.high - grid.low) / 255, values.shape)
    eps, tiny, _ = _FLOATS[encoding]
    power = (np.asarray(values, np.float64).view(np.int64) & _EXPONENT).view(np.float64)
    step: Array = np.maximum(power, tiny) * eps
    return step


def rounding_variance(family: ExponentialFamily, mu: Array, encoding: Encoding) -> Array:
    """Returns the variance that rounding adds to each statistic of one row, E Var[φ(rounded x) | x].

    Rows are rounded independently, so the mean statistics of a message of n rows gain 1/n of this variance, whether or
    not the rows are stratified.

    Let s(x) be the variance of rounding the value x. The result is E s(x) for the statistic x, E 4x² s(x) for a square,
    and E[x² s(y) + y² s(x)] for a product; terms of order s² are left out. If the standard deviation is below the
    spacing δ of floats, s is integrated exactly. Otherwise s is replaced by its local mean δ(x)²/6. This approximation
    is accurate to 3 %, provided that exponentially distributed values have a mean above 10⁻⁷. A bound is ignored if it
    is not representable as a float. The bias of squares, E s(x), is not included.

    Arguments:
        family: the family. For a family that is not built in, the result is estimated from 2,000 rows with a fixed
            seed. The same holds for `compact-8`, whose grid is somewhat finer in shorter messages.
        mu: mean parameters, `[..., size]`.
        encoding: the message encoding; see `Gossip.encoding`.

    Returns:
        The added variance of each statistic, `[..., size]`. It is 0 for discrete values and for lossless encodings.

    >>> rounding_variance(Gaussian(), np.array([500.0]), "compact-16") * 6 / 0.25**2
    array([1.])
    """
    mu = np.asarray(mu, np.float64)
    if not is_lossy(family.space, encoding):
        return np.zeros(mu.shape)
    has_formula = isinstance(
        family, Product | ClassConditional | Exponential | Gaussian | GaussianDiagonal | GaussianFull
    )
    if encoding == "compact-8" or not has_formula:  # the grid of bytes depends on the values of all classes
        return np.apply_along_axis(lambda member: _simulated(family, member, encoding), -1, mu)
    if isinstance(family, Product):
        blocks = block_parts(family, mu)
        return np.concatenate([rounding_variance(block, part, encoding) for block, part in blocks], axis=-1)
    if isinstance(family, ClassConditional):
        shares, means = family.members(mu)
        within = shares[..., None] * rounding_variance(family.family, means, encoding)
        return by_class(np.zeros(shares.shape), within)
    if isinstance(family, Exponential):
        scale = np.maximum(mu, 1e-200)
        return _mean_squared_spacing(20 * scale, lambda t: -np.expm1(-t / scale), encoding) / 6
    k = family.space.variables[0].size
    mean, variance = mu[..., :k], np.maximum(family.variance(mu)[..., :k], 0.0)
    deviation = np.maximum(np.sqrt(variance), 1e-100)
    moments = _of_normal(mean, deviation, encoding)
    if isinstance(family, Gaussian):
        return np.asarray(moments[0])
    a, b = np.triu_indices(k) if isinstance(family, GaussianFull) else (np.arange(k), np.arange(k))
    covariance = mu[..., k:] - mean[..., a] * mean[..., b]

    def square_times_noise(x: Any, y: Any) -> Any:
        """Returns E x² s(y) for two values x and y of a row, where s(y) is the variance of rounding y.

        The dependence of x on y is described by a linear regression on the standardised y.
        """
        slope = np.clip(covariance / deviation[..., y], -deviation[..., x], deviation[..., x])
        weights = mean[..., x] ** 2 + variance[..., x] - slope**2, 2 * mean[..., x] * slope, slope**2
        return sum(weight * moment[..., y] for weight, moment in zip(weights, moments, strict=True))

    products = np.where(a == b, 2.0, 1.0) * (square_times_noise(a, b) + square_times_noise(b, a))
    return np.concatenate([moments[0], products], axis=-1)


def _rounded(variable: Variable, values: Array, encoding: Encoding, rng: np.random.Generator) -> Array:
    if encoding == "compact-8":
        return ByteGrid.of(variable, values).rounded(values, rng)
    largest = _FLOATS[encoding].largest
    if np.abs(values).max(initial=0.0) > largest:
        wider = "compact-32" if np.abs(values).max() <= _FLOATS["compact-32"].largest else "compact"
        raise BatchError(
            "range",
            f"variable {variable.name!r} holds {values.flat[np.abs(values).argmax()]:.6g}, but gossip.encoding="
            f"{encoding} sends values up to ±{largest:.6g}; set gossip.encoding={wider}, or rescale the data",
        )
    step = spacing(values, encoding)
    below = np.floor(values / step) * step
    above = below + step
    if variable.low is not None or variable.high is not None:
        below, above = np.maximum(below, variable.bounds[0]), np.minimum(above, variable.bounds[1])
        step = above - below
    return np.where(rng.random(values.shape) * step < values - below, above, below)


def _simulated(family: ExponentialFamily, mu: Array, encoding: Encoding) -> Array:
    """Estimates the variance that stochastic rounding adds to each statistic of one row.

    Rows are sampled from the distribution with the mean parameters `mu`. They are rounded twice, independently, and the
    two results are compared.
    """
    rng = np.random.default_rng(0)
    rows = family.sample(mu, _SIMULATED, rng)
    one, other = (family.statistics(round_rows(rows, encoding, rng)) for _ in range(2))
    return np.asarray(((one - other) ** 2).mean(axis=0) / 2)


def _of_normal(mean: Array, deviation: Array, encoding: Encoding) -> Array:
    """Returns three moments of the rounding variance s(x) of a normal value x, stacked as `[3, ...]`.

    The moments are E s(x), E z s(x) and E z² s(x), where x = mean + deviation · z and z is standard normal.
    """
    from scipy.special import ndtr

    def below(x: Array) -> Array:
        z = (x - mean) / deviation
        return np.array([share := ndtr(z), -(density := _density(z)), share - z * density])

    moments = _mean_squared_spacing(np.abs(mean) + 7 * deviation, lambda t: below(t) - below(-t), encoding) / 6
    narrow = deviation < spacing(mean, encoding)
    if narrow.any():
        m, sigma = mean[narrow], deviation[narrow]
        step = spacing(m, encoding)
        floats = [np.floor(m / step) * step]
        for _ in range(_CELLS):  # the spacing changes at powers of two
            first, last = floats[0], floats[-1]
            down, up = spacing(np.nextafter(first, -np.inf), encoding), spacing(np.nextafter(last, np.inf), encoding)
            floats = [first - down, *floats, last + up]
        z = (np.array(floats) - m) / sigma
        a, b, density = z[:-1], z[1:], _density(z)
        integrals = b * density[:-1] - a * density[1:] - (1 + a * b) * np.diff(ndtr(z), axis=0)  # of (z − a)(b − z)
        noise = sigma**2 * integrals.sum(axis=0)
        moments[:, narrow] = np.outer([1.0, 0.0, 1.0], noise)  # so narrow a value is almost constant in a product
    return moments


def _density(z: Array) -> Array:
    return np.asarray(np.exp(-0.5 * z**2) / np.sqrt(2 * np.pi))


def _mean_squared_spacing(reach: Array, within: Callable[[Array], Any], encoding: Encoding) -> Array:
    """Returns the weighted expectation E w(x) δ(x)², where δ(x) is the spacing of floats around a random value x.

    The function `within(t)` must return E w(x) 1[|x| < t], which defines the weight w. `reach` is an approximate upper
    bound on the magnitude of x.
    """
    eps, tiny, _ = _FLOATS[encoding]
    step = spacing(reach, encoding)
    total: Array = step**2 * within(2 * step / eps)
    for _ in range(_OCTAVES):
        finer = np.maximum(step / 2, tiny * eps)
        share = within(step / eps)
        if not share.any():
            break
        total, step = total - (step**2 - finer**2) * share, finer
    return total
