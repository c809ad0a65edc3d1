"""Stratified (Latin hypercube) random numbers, which models receive in place of independent ones.

In a message of n rows, the n values of each scalar are generated from n uniform numbers. One number is drawn from each
interval [k/n, (k+1)/n), and the numbers are shuffled. Each row has exactly the distribution that it has with
independent numbers, so every mean over rows is unbiased. The variance of such a mean is at most n/(n − 1) times its
variance under independent sampling, and is often far smaller. Where rows are stratified within groups, n is the size of
a group.

Sources: McKay, Beckman & Conover, *A comparison of three methods for selecting values of input variables in the
analysis of output from a computer code*, 1979; Owen, *Monte Carlo variance of scrambled net quadrature*, 1997.
"""

import math
from collections.abc import Sequence
from typing import Any, final

import numpy as np
from numpy.typing import ArrayLike, NDArray

from ...topology._support.values.arrays import Array, Integers

_BELOW_ONE = 1.0 - 2.0**-51
"""The total width of the strata. It is slightly below 1, so that rounding never produces the number 1."""

_MOST_INTEGERS = 2**31
"""Integers are stratified only if they are drawn from a range of at most this size.

In wider ranges, the limited resolution of a float would favour some values.
"""

_MOST_TABULATED = 2**22
"""The maximum number of entries in a table of Poisson CDFs. For larger tables, quantiles are found by bisection."""


def stratify_by(rng: np.random.Generator, groups: ArrayLike) -> np.random.Generator:
    """Returns a generator that stratifies within each group of rows, or `rng` itself if it does not stratify.

    Suppose that a model first draws a class, and then the other values given the class. The model should draw those
    other values from `stratify_by(rng, classes)`. The means within each class are then accurate too. If `rng` has
    groups already, its groups are subdivided.

    Arguments:
        rng: the generator that `generate` received.
        groups: an integer for each row, `[n]` or `[n, 1]`. It may depend on earlier draws.

    >>> rng = Stratified(np.random.default_rng(0))
    >>> classes = rng.integers(2, size=8)
    >>> bits = stratify_by(rng, classes).random(8) < 0.5
    >>> int(bits[classes == 0].sum()), int(bits[classes == 1].sum())
    (2, 2)
    """
    return rng.within(groups) if isinstance(rng, Stratified) else rng


@final
class Stratified(np.random.Generator):
    """A NumPy generator for which the first axis of each draw indexes the rows of a message.

    `random`, `uniform`, `standard_normal`, `normal`, `multivariate_normal`, `standard_exponential`, `exponential`,
    `poisson`, `integers` and `choice` with replacement are stratified along that axis. All other methods draw
    independent numbers. The only random state is the state of the wrapped generator.

    Arguments:
        source: the generator of independent numbers. If a sequence of generators is given, a draw has a leading axis
            with one message per generator. Each message then gets the same numbers as if it were drawn separately.
        axis: the axis that indexes rows. Set it if a single source draws several messages at once. The preceding axes
            then index the messages.

    >>> np.sort(Stratified(np.random.default_rng(0)).integers(5, size=5))
    array([0, 1, 2, 3, 4])
    """

    def __init__(self, source: np.random.Generator | Sequence[np.random.Generator], axis: int = 0) -> None:
        if isinstance(source, np.random.Generator):
            self._sources, self._axis = [source], axis
        else:
            self._sources, self._axis = list(source), 1
        self._sources = [one.independent if isinstance(one, Stratified) else one for one in self._sources]
        self._groups: _Groups | None = None
        super().__init__(self._sources[0].bit_generator)

    def __reduce__(self) -> tuple[Any, ...]:
        return Stratified, (self._sources[0],), vars(self)

    def __setstate__(self, state: Any) -> None:
        vars(self).update(state)

    @property
    def independent(self) -> np.random.Generator:
        """The generator of independent numbers that this stratified generator wraps."""
        return self._sources[0]

    def within(self, groups: ArrayLike) -> Stratified:
        """Returns a generator that stratifies within each group of rows; see `stratify_by`."""
        labels = np.asarray(groups)
        rows, rest = labels.shape[: self._axis + 1], labels.shape[self._axis + 1 :]
        if labels.ndim <= self._axis or math.prod(rest) != 1 or labels.dtype.kind not in "biu":
            raise ValueError(f"groups have shape {labels.shape} and type {labels.dtype}, expected one integer per row")
        labels = labels.reshape(rows)
        if self._groups is not None:
            labels = self._groups.numbers() * labels.size + np.unique(labels, return_inverse=True)[1].reshape(rows)
        grouped = Stratified(self._sources[0], self._axis)
        grouped._sources, grouped._groups = self._sources, _Groups(labels)
        return grouped

    def random(self, size: Any = None, dtype: Any = np.float64, out: Any = None) -> Any:
        """Draws uniform numbers in [0, 1)."""
        uniform = self._uniform(_shape(size, out))
        if np.dtype(dtype) != np.float64:
            uniform = np.minimum(uniform, 1.0 - float(np.finfo(dtype).epsneg))
        return _result(uniform, dtype, out)

    def uniform(self, low: Any = 0.0, high: Any = 1.0, size: Any = None) -> Any:
        """Draws uniform numbers in [low, high)."""
        return low + np.subtract(high, low) * self._uniform(_shape(size, low, high))

    def standard_normal(self, size: Any = None, dtype: Any = np.float64, out: Any = None) -> Any:
        """Draws stratified standard normal numbers by inverse transform sampling."""
        from scipy.special import ndtri  # not at import, because most actors do not need it

        uniform = self._uniform(_shape(size, out))
        uniform += 2.0**-64  # the quantile of 0 is infinite
        return _result(ndtri(uniform, out=uniform), dtype, out)

    def normal(self, loc: Any = 0.0, scale: Any = 1.0, size: Any = None) -> Any:
        """Draws stratified normal numbers by inverse transform sampling."""
        return loc + _not_negative("scale", scale) * self.standard_normal(_shape(size, loc, scale))

    def standard_exponential(
        self, size: Any = None, dtype: Any = np.float64, method: Any = "inv", out: Any = None
    ) -> Any:
        """Draws stratified exponential numbers of mean 1 by inverse transform sampling. `method` is ignored."""
        return _result(-np.log(1.0 - self._uniform(_shape(size, out))), dtype, out)

    def exponential(self, scale: Any = 1.0, size: Any = None) -> Any:
        """Draws stratified exponential numbers by inverse transform sampling."""
        return _not_negative("scale", scale) * self.standard_exponential(_shape(size, scale))

    def poisson(self, lam: Any = 1.0, size: Any = None) -> Any:
        """Draws stratified Poisson counts by inverse transform sampling."""
        return _poisson_quantiles(self._uniform(_shape(size, lam)), _not_negative("lam", lam))[()]

    def integers(
        self, low: Any, high: Any = None, size: Any = None, dtype: Any = np.int64, endpoint: Any = False
    ) -> Any:
        """Draws integers from a uniform distribution."""
        first, end = (0, low) if high is None else (low, high)
        width = np.asarray(end, np.float64) - first + endpoint
        if not ((width >= 1) & (width <= _MOST_INTEGERS)).all():
            return self.independent.integers(low, high, size, dtype, endpoint)
        return (first + (width * self._uniform(_shape(size, first, end))).astype(np.int64)).astype(dtype)[()]

    def choice(
        self, a: Any, size: Any = None, replace: bool = True, p: Any = None, axis: int = 0, shuffle: bool = True
    ) -> Any:
        """Draws elements of `a`. Draws without replacement are not stratified."""
        # NumPy's own method calls `random` or `integers` of the object that it is called on.
        return np.random.Generator.choice(self if replace else self.independent, a, size, replace, p, axis, shuffle)

    def spawn(self, n_children: int) -> list[np.random.Generator]:  # type: ignore[override]
        """Creates `n_children` ordinary NumPy generators, whose numbers are not stratified."""
        return self.independent.spawn(n_children)

    def _uniform(self, shape: tuple[int, ...]) -> Array:
        """Draws a Latin hypercube for each message, or for each group of its rows."""
        axis, groups = self._axis, self._groups
        if len(shape) <= axis or 0 in shape:
            return self.independent.random(shape)
        messages, n, values = math.prod(shape[:axis]), shape[axis], math.prod(shape[axis + 1 :])
        if groups is not None and groups.shape != shape[: axis + 1]:
            raise ValueError(f"random numbers have shape {shape}, but the groups have shape {groups.shape}")
        keys, uniform = self._independent((messages, values, n)), self._independent((messages, values, n))

        # Random keys carry the numbers of the strata in their lowest bits, so that sorting them shuffles the strata.
        # That is three times as fast as `argsort` or `permuted`. A group's number in the key keeps its rows together.
        if groups is not None:
            keys += groups.offsets
        bits, mask = keys.view(np.int64), (1 << n.bit_length()) - 1
        bits &= ~mask
        bits |= np.arange(n) if groups is None else groups.strata
        keys.sort()
        bits &= mask
        uniform += bits
        uniform *= _BELOW_ONE / n if groups is None else groups.widths
        del keys, bits  # the result can then reuse their memory
        rows = uniform.swapaxes(1, 2)
        return np.ascontiguousarray(rows if groups is None else rows[groups.places]).reshape(shape)

    def _independent(self, shape: tuple[int, int, int]) -> Array:
        """Draws independent uniform numbers.

        If there are several source generators, each message uses its own source.
        """
        if len(self._sources) == 1:
            return self.independent.random(shape)
        drawn = np.empty(shape)
        for source, part in zip(self._sources, drawn, strict=True):
            source.random(out=part)
        return drawn


@final
class _Groups:
    """The rows of M messages, sorted by their groups within each message.

    Attributes:
        offsets: a number that increases by 2 from one group to the next, `[M, 1, n]`.
        strata: the position of each sorted row in its group, `[M, 1, n]`.
        widths: 1 divided by the size of each sorted row's group, `[M, 1, n]`.
        places: an index that restores the original order of an array `[M, n, ...]`.
    """

    def __init__(self, labels: NDArray[Any]) -> None:
        self.shape, n = labels.shape, labels.shape[-1]
        labels = labels.reshape(math.prod(labels.shape[:-1]), n)
        message, order = np.arange(len(labels))[:, None], labels.argsort(kind="stable")
        ordered, first = labels[message, order], np.ones(labels.shape, bool)
        first[:, 1:] = ordered[:, 1:] != ordered[:, :-1]
        group = first.cumsum().reshape(labels.shape) - 1
        starts = np.flatnonzero(first) % max(n, 1)
        self.offsets = 2.0 * (group - group[:, :1])[:, None]
        self.strata = (np.arange(n) - starts[group])[:, None]
        self.widths = (_BELOW_ONE / np.bincount(group.reshape(-1)))[group][:, None]
        self.places, self._sorted = (message, order.argsort()), group

    def numbers(self) -> Integers:
        """Returns the index of each row's group, in an array with the shape of the group labels.

        The groups of all messages are numbered together, so that two messages never share an index.
        """
        return np.asarray(self._sorted[self.places], np.int64).reshape(self.shape)


def poisson_table(means: Array) -> tuple[Integers, Array] | None:
    """Tabulates the Poisson distribution functions of `means`, `[m]`, without the tails that a float cannot resolve.

    Returns:
        A pair of arrays, or None if the tables would be too large. The first array has the smallest count in each
        table, `[m]`. The second array has the cumulative probabilities of the counts from that count on, `[m, width]`.
    """
    from scipy.special import gammaln, xlogy

    first, last = _poisson_range(means)
    width = int((last - first).max()) + 1
    if width * len(means) > _MOST_TABULATED:
        return None
    counts = first[:, None] + np.arange(float(width))
    cumulative = np.exp(xlogy(counts, means[:, None]) - means[:, None] - gammaln(counts + 1.0)).cumsum(axis=1)
    return first, cumulative / cumulative[:, -1:]


def _poisson_quantiles(uniform: Array, lam: Array) -> Integers:
    """Returns the Poisson quantiles at the probabilities `uniform`, for the means `lam`.

    The distribution function is tabulated once for each distinct mean.
    """
    if not uniform.size:
        return np.zeros(uniform.shape, np.int64)
    lam = lam[tuple(slice(None) if stride else slice(1) for stride in lam.strides)]  # undoes broadcasting
    means = np.unique(lam)
    if (table := poisson_table(means)) is None:
        return _poisson_by_bisection(uniform, lam)
    first, cumulative = table
    which, width = means.searchsorted(lam), cumulative.shape[1]
    found = (cumulative + 2.0 * np.arange(len(means))[:, None]).reshape(-1).searchsorted(uniform + 2.0 * which, "right")
    return np.asarray(first[which] + np.minimum(found - width * which, width - 1), np.int64)


def _poisson_by_bisection(uniform: Array, lam: Array) -> Integers:
    """Returns the Poisson quantiles at the probabilities `uniform`, for the means `lam`, by bisection.

    SciPy's own quantile function is not used, because it fails for large means.
    """
    from scipy.special import pdtr

    low, high = _poisson_range(lam)
    while (low < high).any():
        middle = low + (high - low) // 2
        above = (uniform >= pdtr(middle, lam)) & (low < high)
        low, high = np.where(above, middle + 1, low), np.where(above, high, middle)
    return low


def _poisson_range(means: Array) -> tuple[Integers, Integers]:
    """Returns the lower and the upper limit of the plausible counts for each Poisson mean.

    The probability of a count outside these limits is below 2⁻⁵³.
    """
    if not (means < 2.0**62).all():
        raise ValueError(f"a Poisson mean is {means.max():.3g}, expected less than 2**62")
    reach = 9.0 * np.sqrt(means) + 14.0
    return np.maximum(means - reach, 0.0).astype(np.int64), (means + reach).astype(np.int64)


def _shape(size: Any, *parameters: Any) -> tuple[int, ...]:
    """Returns the shape of a draw, which NumPy takes from `size`, or else from the parameters."""
    if size is None:
        return np.broadcast_shapes(*map(np.shape, parameters))
    return size if type(size) is tuple else tuple(np.atleast_1d(size).tolist())


def _not_negative(name: str, values: Any) -> Array:
    array = np.asarray(values, np.float64)
    if not (array >= 0).all():
        raise ValueError(f"{name} is negative or not a number, expected at least 0")
    return array


def _result(values: Any, dtype: Any, out: Any) -> Any:
    if out is None:
        return np.asarray(values, dtype)[()]
    out[...] = values
    return out
