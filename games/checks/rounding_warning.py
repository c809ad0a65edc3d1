"""The warning that the rounded values of a message encoding are too coarse for the players' data."""

import warnings
from collections.abc import Iterable, Iterator

import numpy as np

from ...topology._support.phrases import first_names
from ..families.base import Array, ExponentialFamily
from ..families.composite import ClassConditional, Product, block_parts
from ..families.real import Exponential, Gaussian, GaussianDiagonal, GaussianFull
from ..messages.byte_grid import ByteGrid
from ..messages.encoding import Encoding
from ..messages.rounding import rounding_variance, spacing
from ..player_spec import PlayerSpec
from ..variables.variable import Variable

_NOTICEABLE = 0.01
"""The threshold above which rounding causes a warning.

It applies both to the relative increase of a variance and to the fraction of a column's cells that change.
"""

_FREQUENT = 0.1
"""The minimum fraction of rows in which a value must occur to count as a point mass."""

_MOST_NAMED = 5

_MOST_ROWS = 500
"""The approximate number of rows from which the noise of rounding to bytes is estimated."""


class RoundingWarning(UserWarning):
    """A warning that the rounding of messages does not only add noise, but also biases what receivers learn.

    It differs from `IgnoredSettingWarning`, which concerns a setting that another one replaces.
    """


def warn_of_rounding(specs: Iterable[PlayerSpec]) -> None:
    """Issues a `RoundingWarning` for each way in which rounding would distort the players' messages.

    The players' private rows serve as examples of the rows that will be sent.

    A player is not checked if its rows are in another process.
    """
    found: dict[tuple[Encoding, str], dict[str, None]] = {}
    for spec in specs:
        if spec.rounded:
            for name, harm in _harms(spec):
                found.setdefault((spec.gossip.encoding, harm), {})[name] = None
    for (encoding, harm), names in found.items():
        wider = "compact" if encoding == "compact-32" else "compact-32 or compact"
        warnings.warn(
            f"gossip.encoding={encoding} is too coarse for {first_names([*names], _MOST_NAMED)}: {harm}; set "
            f"gossip.encoding={wider}",
            RoundingWarning,
            stacklevel=3,
        )


def is_distorted(spec: PlayerSpec) -> bool:
    """Returns whether a player's encoding would cause a `RoundingWarning`."""
    return spec.rounded and any(_harms(spec))


def inflates_variances(family: ExponentialFamily, mu: Array, encoding: Encoding) -> bool:
    """Returns whether the rounding of messages would inflate a variance that receivers learn by more than 1 %.

    The messages are sampled from the distribution of `family` with the mean parameters `mu`.
    """
    if isinstance(family, Product):
        return any(inflates_variances(block, part, encoding) for block, part in block_parts(family, mu))
    if isinstance(family, ClassConditional):
        return inflates_variances(family.family, family.members(mu)[1], encoding)
    if not isinstance(family, GaussianDiagonal | GaussianFull):
        return False
    excess = rounding_variance(family, mu, encoding) - _NOTICEABLE * family.variance(mu)
    return bool((excess[..., : family.space.variables[0].size] > 0).any())


def _harms(spec: PlayerSpec) -> Iterator[tuple[str, str]]:
    """Yields the name of each of a player's variables that rounding distorts, with a description of the distortion."""
    family = spec.family if spec.model is None else None
    safe = set() if family is None else set(_with_mean_only(family))
    for part in spec.parts:
        for variable in part.space:
            if variable.kind == "real" and variable.publish and variable.name not in safe:
                values = part[variable.name].reshape(len(part), -1)
                step = spacing(values, spec.gossip.encoding)
                if _inflates(
                    variable, values, step, as_they_are=family is None and spec.gossip.encoding == "compact-8"
                ):
                    yield variable.name, "rounding inflates the variance that receivers learn by more than 1 %"
                elif family is None and _changes_cells(variable, values, step, spec.gossip.encoding):
                    yield variable.name, "exact values, such as a frequent 0, arrive as other numbers"


def _inflates(variable: Variable, values: Array, step: Array, *, as_they_are: bool) -> bool:
    """Returns whether rounding noticeably inflates the variance of a column of `values`, `[n, d]`.

    With `as_they_are`, the noise is that of rounding these very values to bytes, which is 0 for pixels. Otherwise the
    values are assumed to spread evenly between levels that are `step` apart.
    """
    if as_they_are:
        grid, values = ByteGrid.of(variable, values), values[:: max(1, len(values) // _MOST_ROWS)]
        positions = (values - grid.low) / (step.flat[0] or 1.0)
        fraction = positions - np.floor(positions)  # `% 1` is several times slower.
        noise = step.flat[0] ** 2 * (fraction * (1 - fraction)).mean(axis=0)
    else:
        noise = (step**2).mean(axis=0) / 6
    return bool(((np.ptp(values, axis=0) > 0) & (noise > _NOTICEABLE * values.var(axis=0))).any())


def _with_mean_only(family: ExponentialFamily) -> Iterator[str]:
    """Yields the names of the real-valued variables for which a family learns only the mean.

    Rounding does not bias a mean.
    """
    if isinstance(family, Product):
        for block in family.blocks:
            yield from _with_mean_only(block)
    elif isinstance(family, ClassConditional):
        yield from _with_mean_only(family.family)
    elif isinstance(family, Gaussian | Exponential):
        yield from family.space.names


def _changes_cells(variable: Variable, values: Array, step: Array, encoding: Encoding) -> bool:
    """Returns whether rounding in messages would noticeably change the cells of a table's column.

    If the column has a resolution, such as 0.1, the rounding error is compared with that resolution. Otherwise the test
    is whether rounding changes an exact value that occurs frequently. `step` is the spacing of the message's floats
    around each of the `values`.
    """
    if (units := variable.units) is None:
        return False
    as_bytes = encoding == "compact-8"
    inexact = ~np.isin(values, ByteGrid.of(variable, values).levels) if as_bytes else values % step > 0
    if units.step:  # a receiver rounds to the resolution, which undoes errors of less than half a step
        return bool((inexact & (step * units.deviation > units.step / 2)).mean() >= _NOTICEABLE)
    repeats = np.unique(values[inexact], return_counts=True)[1].max(initial=0)
    return bool(repeats >= max(3, _FREQUENT * values.size))
