"""The log-volume of Gaussian models. It reveals a collapse that the models' expected variances do not show."""

import numpy as np

from ...families.base import Array, ExponentialFamily
from ...families.real import GaussianDiagonal, GaussianFull
from ...game import Game, specs_of
from ...training_weights import learned_weights
from ..equilibrium import NoClosedFormError, anchors_and_start
from .collapse import closing_family, consensus_weights, is_one_group, location_statistics, period

_SMALLEST = 1e-300


def log_volume(family: ExponentialFamily, mu: Array) -> Array:
    """Returns the log-volume of Gaussian models, which is the mean log-variance along their principal axes.

    `mu` has the shape `[..., size]`. For k values with the covariance Σ, the log-volume is (log det Σ)/k. It falls if
    the model narrows in any direction, even if each value keeps its variance.

    Raises:
        NoClosedFormError: the family is not a Gaussian of unknown variance.

    >>> float(log_volume(GaussianFull(2), np.array([0.0, 0.0, 1.0, 0.6, 1.0])).round(3))  # log(1 − 0.6²) / 2
    -0.223
    """
    k = location_statistics(family)
    if isinstance(family, GaussianDiagonal):
        variances = family.variance(mu)[..., :k]
    elif isinstance(family, GaussianFull):
        variances = np.linalg.eigvalsh(family._moments(mu)[1])
    else:
        raise NoClosedFormError(f"the family is {family.name}, expected gaussian-diagonal or gaussian-full")
    return np.asarray(np.log(np.maximum(variances, _SMALLEST)).mean(axis=-1))


def predict_log_volume(game: Game, rounds: int) -> Array:
    """Approximates the expected `log_volume` of each player after some rounds without real data, `[N]`.

    Let z and z' be independent standard normal values. Let a, b and c be the variances of the means of z, z² and z z'
    over the rows of a message. If players agree at all times, a round lowers the expectation by

        p Σ_j π_j² (a_j + b_j/2 + (k − 1) c_j/2),

    to second order in the noise. Here π holds the consensus weights, p is the period of W, and c is 0 for a diagonal
    covariance. Stratification makes a and b small, but leaves c near 1/n. The relative error of the predicted decrease
    is of the order k/n, and larger on graphs that mix slowly.

    Raises:
        NoClosedFormError: the players are not Gaussians of unknown variance, or the graph is not strongly connected. It
            is also raised if players use real data, keep older messages, or have a step size below 1.
    """
    specs = specs_of(game)
    family = closing_family(game)
    own, w = learned_weights(game)
    if own.any() or not is_one_group(w) or any(s.step.size != 1 or s.gossip.keeps.window != 1 for s in specs):
        raise NoClosedFormError("the volume is predicted for connected players without real data, memory or damping")
    _, start = anchors_and_start(specs, family)
    initial = log_volume(family, np.linalg.matrix_power(w, rounds) @ start)
    standard, k = family.reference, location_statistics(family)
    of_row = family.variance(standard)
    noise = [family.stratified_variance(standard, s.samples) if s.stratified else of_row / s.samples for s in specs]
    loss = period(w) * consensus_weights(w) ** 2 @ (np.array(noise) / of_row).sum(axis=1) / k
    return np.asarray(initial - rounds * loss)
