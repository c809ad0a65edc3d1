"""The membership inference attack that calibrates the scores of other attacks with shadow games."""

import numpy as np
from numpy.typing import NDArray

from ..row_encoder import Matrix


def likelihood_ratio(learned: NDArray[np.bool_], shadows: Matrix, observed: Matrix) -> Matrix:
    """Scores each row, `[n]`, by the Gaussian log-likelihood ratio of being a member against being a non-member.

    A shadow game is a replay of the run with a different set of training rows. If a shadow game trained on a row, the
    row's statistics in that game are modelled as a + b/2 + noise. Otherwise they are modelled as a − b/2 + noise. The
    effect b of membership is estimated for each row. It is shrunk towards its mean over all rows, so that few games
    suffice. All rows share one noise covariance.

    Arguments:
        learned: a mask of the training rows in each of G shadow games, `[G, n]`.
        shadows: k statistics of each row in each shadow game, `[G, n, k]`.
        observed: the same statistics in the audited run, `[n, k]`.

    Source: N. Carlini, S. Chien, M. Nasr, S. Song, A. Terzis and F. Tramèr, Membership Inference Attacks From First
    Principles (LiRA), 2022. Statistics of the generated rows replace the model's confidence.
    """
    inside = learned[:, :, None].astype(np.float64)
    count_in, count_out = inside.sum(axis=0), (1 - inside).sum(axis=0)
    usable = ((count_in > 0) & (count_out > 0))[:, 0]
    mean_in = (shadows * inside).sum(axis=0) / np.maximum(count_in, 1)
    mean_out = (shadows * (1 - inside)).sum(axis=0) / np.maximum(count_out, 1)
    rest = shadows - np.where(learned[:, :, None], mean_in, mean_out)
    k = shadows.shape[2]
    freedom = max(1.0, float((count_in + count_out - 2)[usable, 0].sum()))
    flat = rest[:, usable].reshape(-1, k)
    noise = flat.T @ flat / freedom
    # A ridge keeps the covariance invertible where a statistic is constant.
    noise += np.eye(k) * (1e-9 + 1e-6 * float(np.trace(noise)) / k)
    difference = np.where(usable[:, None], mean_in - mean_out, 0.0)
    error = np.diag(noise) * (1 / np.maximum(count_in, 1) + 1 / np.maximum(count_out, 1))
    # Empirical Bayes: a row's own estimate of b counts by the share of its variance that is not sampling error.
    centre = difference[usable].mean(axis=0)
    between = np.maximum(difference[usable].var(axis=0) - error[usable].mean(axis=0), 0.0)
    weight = between / (between + error)
    shift = weight * difference + (1 - weight) * centre
    middle = np.where(usable[:, None], (mean_in + mean_out) / 2, shadows.mean(axis=0))
    return np.asarray(np.einsum("nk,nk->n", (observed - middle) @ np.linalg.inv(noise), shift))
