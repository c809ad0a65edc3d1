"""Upper bounds on the error and the regret that the noise of messages can cause, under any schedule.

A move sets μ_i to a weighted sum of messages. By the Cauchy–Schwarz inequality the variance q_i of one statistic of
player i satisfies

    q_i ≤ r_i Σ_j w_ij (q_j + v_j),    r_i = Σ_j w_ij,

for any correlation between the messages. Here v_j is the variance of player j's message mean. Smaller steps and longer
memories only average such sums. The bounds therefore need no record of a run, and hold for every clock, delay and loss.
"""

from typing import Any

import numpy as np

from ...topology import solve_listening
from ..families.base import Array


def variance_bound(listening: Any, noise: Array, added: Array | float = 0.0) -> Array:
    """Returns an upper bound on the stationary variance of each player's statistics, `[N, d]`.

    Arguments:
        listening: the matrix W of message weights, `[N, N]`, dense or sparse, with a spectral radius below 1.
        noise: the variance of each mean statistic of each player's message, `[N, d]`.
        added: the variance that each move adds independently of the messages, `[N, d]`.

    Two players that learn from each other attain the bound, w² v / (1 − w²):

    >>> variance_bound(np.array([[0.0, 0.5], [0.5, 0.0]]), np.full((2, 1), 3.0)).round(6).ravel()
    array([1., 1.])
    """
    from scipy.sparse import csr_array, diags_array

    w = csr_array(listening, dtype=np.float64)
    step: Any = csr_array(diags_array(w.sum(axis=1)) @ w)
    drive = step @ noise + added
    if isinstance(listening, np.ndarray):
        return np.maximum(np.linalg.solve(np.eye(len(noise)) - step.toarray(), drive), 0.0)
    return np.maximum(solve_listening(step, drive), 0.0)


def regret_bound(listening: Any, variances: Array, row_variances: Array) -> Array:
    """Returns a second-order upper bound on each player's mean regret, in nats, `[N]`.

    The regret is about ½ Σ_k (μ_ik − m_ik)² / V_ik, where m_i is the best response of player i. The standard deviation
    of the difference is bounded by sd(μ_i − m_i) ≤ sd(μ_i) + Σ_j w_ij sd(μ_j).

    Arguments:
        listening: the matrix W of message weights, `[N, N]`, dense or sparse.
        variances: the result of `variance_bound`, which bounds the variance of each player's statistics, `[N, d]`.
        row_variances: V, the variance of each statistic for a single row, `[N, d]`. It is evaluated at the equilibrium.
    """
    deviations = np.sqrt(variances)
    squares = (deviations + listening @ deviations) ** 2
    ratios = np.divide(squares, row_variances, out=np.zeros_like(squares), where=row_variances > 0)
    return np.asarray(ratios.sum(axis=1) / 2, np.float64)
