"""Measures of the graph and of the equilibrium that the players reach."""

from collections.abc import Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray
from scipy.spatial.distance import pdist

from .....agents.metrics.declaration import AT_MOST_ONE, FRACTION, NON_NEGATIVE, Declaration
from .....games.theory.costs import equilibrium_with, predict_privacy, wanted_distances
from .....games.theory.model_collapse.collapse import location_statistics
from .....topology import GraphError, homogenisation, influence, spectral_gap
from .declaration import fills, prediction_column
from .played import Played


@fills(
    Declaration("edges", "number of edges", limits=NON_NEGATIVE),
    Declaration("effective_sources", "effective number of data sources per model", limits=NON_NEGATIVE),
    Declaration("influence_top", "largest mean influence of a player", limits=FRACTION),
    Declaration("influence_concentration", "concentration of influence", unit="1 = equal", limits=NON_NEGATIVE),
    Declaration("spectral_gap", "spectral gap", limits=FRACTION),
)
def measure_graph(played: Played) -> Sequence[Any]:
    """Computes the number of edges, the metrics of the influence matrix, and the spectral gap of the mixing matrix.

    `effective_sources` is the effective number of data sources of a model, averaged over the players. Let b̄_j be the
    share of player j's data in a model, averaged over all models. `influence_top` is the largest b̄_j.
    `influence_concentration` is N Σ_j b̄_j², which is 1 if all shares are equal and N if one player has all the
    influence.
    """
    graph = played.require_players().graph
    edges, gap = sum(i != j for i, j in graph.edges), spectral_gap(graph)
    try:
        shares = influence(graph)
    except GraphError:  # No real data reaches a player, or the matrix is too large.
        return edges, None, None, None, gap
    logs = np.log(shares, out=np.zeros_like(shares), where=shares > 0)
    sources, mean = np.exp(-(shares * logs).sum(axis=1)), shares.mean(axis=0)
    return edges, float(sources.mean()), float(mean.max()), float(len(mean) * (mean**2).sum()), gap


@fills(
    Declaration("distance_own", "mean distance between private data sets", limits=NON_NEGATIVE),
    prediction_column("distance_predicted", "distance_measured"),
    Declaration("distance_measured", "mean distance between models", limits=NON_NEGATIVE),
    Declaration("likeness", "similarity of models", unit="1 = identical", limits=AT_MOST_ONE),
)
def measure_likeness(played: Played) -> Sequence[Any]:
    """Computes how similar the players' models are, from the mean pairwise distance of their mean parameters.

    The distance is computed for the private data (`distance_own`), at the equilibrium (`distance_predicted`), and over
    the last quarter of the run (`distance_measured`), where it includes sampling noise. `likeness` is 1 −
    `distance_measured` / `distance_own`. It is 0 if the models are as far apart as their data, and 1 if they are equal.
    """
    closed_form = played.closed_form
    own = _mean_distance(closed_form.anchors)
    now = None if played.late is None else float(np.mean([_mean_distance(means) for means in played.late]))
    likeness = None if now is None or own == 0 else 1 - now / own
    return own, homogenisation(played.require_players().graph, closed_form.anchors), now, likeness


@fills(
    prediction_column("nearer_least_predicted", "nearer_least"),
    Declaration("nearer_least", "smallest gain from verifiers", unit="distance to target"),
)
def measure_curation(played: Played) -> Sequence[Any]:
    """Computes the predicted and the measured gain from verifiers, for the player that is predicted to gain least.

    A verifier filters rows, and here prefers rows near a target point. A player's gain is how much closer its model's
    means are to this point than they would be in a game without verifiers.
    """
    game = played.require_players()
    alone = wanted_distances(game, equilibrium_with(game, ()))
    predicted = alone - wanted_distances(game, played.closed_form.equilibrium)
    worst = int(np.nanargmin(predicted))
    if played.late is None:
        return float(predicted[worst]), None
    return float(predicted[worst]), float((alone - wanted_distances(game, played.late.mean(axis=0)))[worst])


@fills(
    Declaration("distance_own_data", "distance to own data", unit="RMS", limits=NON_NEGATIVE),
    Declaration("distance_all_data", "distance to all players' data", unit="RMS", limits=NON_NEGATIVE),
)
def measure_tasks(played: Played) -> Sequence[Any]:
    """Computes how far the players' models are from private data, as root mean square distances of mean parameters.

    `distance_own_data` compares each model with its own player's data. `distance_all_data` compares each model with the
    data of every player.
    """
    closed_form = played.closed_form
    if played.late is None:
        return None, None
    apart = ((played.late[:, :, None] - closed_form.anchors) ** 2).mean(axis=(0, -1))
    return float(np.sqrt(np.diag(apart).mean())), float(np.sqrt(apart.mean()))


@fills(
    prediction_column("level_predicted", "level_measured"), Declaration("level_measured", "final mean of the models")
)
def measure_level(played: Played) -> Sequence[Any]:
    """Computes the average of the models' means over all players and features, both as predicted and as measured.

    Second moments are not included. The predicted value is the average at the equilibrium. The measured value is the
    average over the last quarter of the run.
    """
    closed_form = played.closed_form
    k = location_statistics(closed_form.family)
    now = None if played.late is None else float(played.late[..., :k].mean())
    return float(closed_form.equilibrium[:, :k].mean()), now


@fills(
    prediction_column("cost_predicted", "cost_measured"),
    Declaration("cost_measured", "shift of the equilibrium by privacy", unit="RMS", limits=NON_NEGATIVE),
    Declaration("cost_nats", "utility lost to privacy", unit="nats"),
)
def measure_privacy(played: Played) -> Sequence[Any]:
    """Computes how far privacy noise shifts the equilibrium, as a predicted and a measured root mean square.

    Both shifts are 0 if no player has a privacy budget.

    `cost_nats` is the utility that a player loses, averaged over the players. This loss is KL(q ‖ p), where q is the
    player's equilibrium model without privacy noise and p is the model with it.
    """
    closed_form, cost = played.closed_form, predict_privacy(played.require_players())
    now, shift = closed_form.equilibrium, cost.shift
    nats = None if shift is None else float(closed_form.family.kl(now - shift, now).mean())
    return cost.predicted_rms, cost.measured_rms, nats


def _mean_distance(points: NDArray[np.float64]) -> float:
    return float(pdist(points).mean()) if len(points) > 1 else 0.0
