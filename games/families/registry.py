"""Creates exponential families by name, and random distributions and synthetic data from them."""

from collections.abc import Callable, Mapping
from typing import Any

import numpy as np

from ...topology import named, require_name
from ...topology._support.signatures import parameters_of
from ..space import Batch, Space
from ..variables.variable import Kind, SpaceError, Variable
from .base import Array, ExponentialFamily
from .composite import ClassConditional, Product
from .discrete import Bernoulli, Categorical, Poisson
from .real import Exponential, Gaussian, GaussianDiagonal, GaussianFull

_SIMPLE: Mapping[str, type[ExponentialFamily]] = {
    "bernoulli": Bernoulli,
    "categorical": Categorical,
    "exponential": Exponential,
    "gaussian": Gaussian,
    "gaussian-diagonal": GaussianDiagonal,
    "gaussian-full": GaussianFull,
    "poisson": Poisson,
}
"""The families over one variable, by name. Register a new family here."""

_USUAL: Mapping[Kind, Callable[..., ExponentialFamily]] = {
    "binary": Bernoulli,
    "categorical": Categorical,
    "count": Poisson,
    "real": GaussianDiagonal,
}
"""The default family for each kind of variable in a `Product` family."""

_CONDITIONAL = "class-conditional-"

_ALL: Mapping[str, type[ExponentialFamily]] = {
    **_SIMPLE,
    "product": Product,
    **dict.fromkeys((_CONDITIONAL + name for name in [*_SIMPLE, "product"]), ClassConditional),
}

FAMILIES: tuple[str, ...] = tuple(sorted(_ALL))
"""The built-in names that `family_for` and `synthetic_family` take."""


def family_for(name: str, space: Space, *, label: str | None = None, **options: Any) -> ExponentialFamily:
    """Creates the exponential family with the given name over the variables of `space`.

    Arguments:
        name: one of `FAMILIES`, or `my_module:MyFamily` (see `topology.trust`). `product` uses the default family of
            each variable (binary: Bernoulli, categorical: categorical, count: Poisson, real: Gaussian of unknown
            variance).
        space: the variables. Except for products, there must be exactly one besides the label.
        label: the class variable of a class-conditional family; by default the only categorical variable.
        options: keyword arguments of the family, such as `variance` of the Gaussian.

    Raises:
        UnknownNameError: no family has this name, or the family has no such option.
        SpaceError: the variables do not suit the family.

    >>> from nashgossip.games import Space, Variable
    >>> family_for("poisson", Space((Variable("visits", "count", (3,)),))).size
    3
    """
    chosen = named("family", name, _ALL)
    if chosen is ClassConditional:
        classes = _label_variable(space, label)
        rest = tuple(v for v in space if v.name != classes.name)
        if not rest:
            raise SpaceError(f"a class-conditional family needs a variable besides the label {classes.name!r}")
        family = family_for(name.removeprefix(_CONDITIONAL), Space(rest), **options)
        return ClassConditional(classes.categories or 1, family, label=classes)
    if label is not None:
        raise SpaceError(f"family {name!r} has no label; take class-conditional-{name}, or leave out label={label!r}")
    parameters = parameters_of(chosen).values()
    allowed = [p.name for p in parameters if p.kind is p.KEYWORD_ONLY and p.name != "variable"]
    for option in options:
        require_name(f"option of family {name!r},", option, allowed)
    if chosen is Product:
        return Product([_USUAL[v.kind](variable=v) for v in space])
    if [v.kind for v in space] != [chosen.kind]:
        variables = ", ".join(f"{v.name} ({v.kind})" for v in space)
        raise SpaceError(f"family {name!r} needs exactly one {chosen.kind} variable, the space has {variables}")
    make: Callable[..., ExponentialFamily] = chosen
    return make(variable=space.variables[0], **options)


def synthetic_family(name: str, dimension: int, *, classes: int = 3, **options: Any) -> ExponentialFamily:
    """Creates the family with the given name over synthetic variables, for games without a data set.

    Arguments:
        name: as for `family_for`. `product` has a binary, a count and a real block of `dimension` values each.
        dimension: the number of values of x, or the number of categories for `categorical`.
        classes: the number of classes of a class-conditional family.
        options: keyword arguments of the family, such as `variance` of the Gaussian.

    Raises:
        UnknownNameError: no family has this name, or the family has no such option.

    >>> synthetic_family("class-conditional-gaussian", 2, classes=3).size
    9
    """
    chosen = named("family", name, _ALL)
    if chosen is ClassConditional:
        return ClassConditional(classes, synthetic_family(name.removeprefix(_CONDITIONAL), dimension, **options))
    if chosen is Product:
        kinds: tuple[Kind, ...] = ("binary", "count", "real")
        return family_for(name, Space(tuple(Variable(f"x_{kind}", kind, (dimension,)) for kind in kinds)), **options)
    if chosen.kind == "categorical":
        variable = Variable("x", "categorical", categories=dimension)
    else:
        variable = Variable("x", chosen.kind, (dimension,), low=chosen.low)
    return family_for(name, Space((variable,)), **options)


def _label_variable(space: Space, label: str | None) -> Variable:
    if label is not None:
        chosen = space[label]
        if chosen.kind != "categorical":
            raise SpaceError(f"the label {label!r} is {chosen.kind}, expected categorical")
        return chosen
    labels = [v for v in space if v.kind == "categorical"]
    if len(labels) != 1:
        raise SpaceError(f"a class-conditional family needs one categorical variable or a `label`; found {len(labels)}")
    return labels[0]


def synthetic_anchor(family: ExponentialFamily, rng: np.random.Generator, *, spread: float = 1.0) -> Array:
    """Returns the mean parameters of a random distribution in the interior of the family, `[size]`.

    The result is (r·φ̄ + λ·reference)/(r + λ), where φ̄ is the mean statistics of r = 4 rows from the reference
    distribution and λ = 4/spread. A larger spread makes the distributions differ more.

    Raises:
        ValueError: `spread` is not above 0.
    """
    if not spread > 0:
        raise ValueError(f"spread is {spread}, expected above 0")
    rows = 4
    mean = family.mean_statistics(family.sample(family.reference, rows, rng))
    return family.smooth(mean, rows, rows / spread)


def synthetic_data(
    family: ExponentialFamily, players: int, rows: int, rng: np.random.Generator, *, spread: float = 1.0
) -> list[Batch]:
    """Returns a batch of `rows` rows for each player, sampled from the player's own random distribution (non-IID).

    >>> from nashgossip.games import Bernoulli
    >>> [len(b) for b in synthetic_data(Bernoulli((2,)), 3, 50, np.random.default_rng(0))]
    [50, 50, 50]
    """
    return [family.sample(synthetic_anchor(family, rng, spread=spread), rows, rng) for _ in range(players)]
