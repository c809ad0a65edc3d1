"""Summary statistics of the players' training rows, for the graph generators that depend on the data."""

from collections.abc import Callable, Hashable, Mapping
from typing import Any

import numpy as np

from .....games import Batch, ClassConditional, PlayerSpec, Variable
from .....games.families.base import Array
from .....games.specs.lean import without_rows
from .....topology.graph import names_of
from ...experiment import ExperimentError

Specs = Mapping[Any, PlayerSpec]


def class_shares(specs: Specs) -> Array:
    """Returns each player's class proportions, `[N, classes]`.

    For a player with a privacy budget, the proportions include the privacy noise.
    """
    _require_rows(specs, "class_shares")
    shares = {player: _class_shares(spec) for player, spec in specs.items()}
    unknown = [player for player, own in shares.items() if own is None]
    if private := [player for player in unknown if specs[player].private is not None]:
        raise _refusal("class_shares", private, "a privacy budget hides them", "use a class-conditional family")
    if unknown:
        remedy = "use a class-conditional family or a black-box model on labelled data"
        raise _refusal("class_shares", unknown, "the rows have no class label", remedy)
    known = [own for own in shares.values() if own is not None]
    if len({len(own) for own in known}) > 1:
        raise _refusal(
            "class_shares", list(specs), "the numbers of classes differ", "give all players the same classes"
        )
    return np.stack(known)


def feature_means(specs: Specs) -> Array:
    """Returns each player's feature means, `[N, d]`, in units of each feature's standard deviation in the pooled data.

    For an exponential family, the features are its sufficient statistics. If a player has a privacy budget, its noisy
    released statistics are used. For other models, the features are the values of the variables that all players have,
    with categories one-hot encoded.
    """
    _require_rows(specs, "feature_means")
    rows, family = [spec.rows for spec in specs.values()], next(iter(specs.values())).family
    if family is not None and all(spec.family is not None and family.same_as(spec.family) for spec in specs.values()):
        means = np.stack([spec.mean_statistics() for spec in specs.values()])
        variance = family.variance(np.average(means, axis=0, weights=rows))
    else:
        means, squares = _moments_of_rows(specs)
        variance = np.average(squares, axis=0, weights=rows) - np.average(means, axis=0, weights=rows) ** 2
    varies = variance > 1e-12 * (means**2).mean(axis=0)
    return np.asarray(means * np.divide(1.0, np.sqrt(np.abs(variance)), out=np.zeros_like(variance), where=varies))


GRAPH_INPUTS: Mapping[str, Callable[[Specs], Array]] = {"class_shares": class_shares, "feature_means": feature_means}
"""Maps each graph generator argument that is computed from the players' data to the function that computes it."""


def _class_shares(spec: PlayerSpec) -> Array | None:
    if isinstance(spec.family, ClassConditional):
        return spec.family.class_shares(spec.mean_statistics())
    lean = without_rows(spec)  # Under a privacy budget, the result has no class shares.
    return lean.class_shares if lean.class_shares is not None or lean.summary is None else lean.summary.class_shares


def _moments_of_rows(specs: Specs) -> tuple[Array, Array]:
    """Returns each player's feature means and each player's means of the squared features, as two arrays `[N, d]`.

    Each mean is taken over the rows in which the feature is present.
    """
    if private := [player for player, spec in specs.items() if spec.private is not None]:
        raise _refusal("feature_means", private, "a privacy budget hides them", "use an exponential family")
    if remote := [player for player, spec in specs.items() if not spec.parts]:
        remedy = "set data.where=driver, use an exponential family"
        raise _refusal("feature_means", remote, "the rows of black-box models stay with the players", remedy)
    observed = [dict.fromkeys(v for part in spec.parts for v in part.space) for spec in specs.values()]
    common = [variable for variable in observed[0] if all(variable in own for own in observed)]
    if not common:
        raise _refusal("feature_means", list(specs), "no variable is common to all", "give them a common variable")
    moments = np.stack([np.hstack([_moments(spec.parts, variable) for variable in common]) for spec in specs.values()])
    return moments[:, 0], moments[:, 1]


def _moments(parts: tuple[Batch, ...], variable: Variable) -> Array:
    """Returns the mean and the mean square of each feature of a variable, `[2, d]`.

    The features of a categorical sequence are the frequencies of its categories over all positions.
    """
    values = np.concatenate([part[variable.name] for part in parts if variable.name in part.space])
    if variable.kind == "categorical":
        return np.tile(np.bincount(values.reshape(-1), minlength=variable.categories or 0) / values.size, (2, 1))
    flat = values.reshape(len(values), -1).astype(np.float64)
    return np.stack([flat.mean(axis=0), (flat**2).mean(axis=0)])


def _require_rows(specs: Specs, name: str) -> None:
    if empty := [player for player, spec in specs.items() if not spec.rows]:
        raise _refusal(name, empty, "there are no training rows", "give every player rows")


def _refusal(name: str, players: list[Hashable], reason: str, remedy: str) -> ExperimentError:
    return ExperimentError(
        f"topology.generator needs the {name.replace('_', ' ')} of {names_of(players)}, but {reason}; {remedy}, or "
        f"give public values as topology.arguments.{name} in place of n"
    )
