"""Differentially private selection of the values that many rows have, and the budget that it leaves."""

import math
from dataclasses import replace

import numpy as np

from ...topology._support.values.arrays import Integers
from ..families.base import Array
from ..privacy import Privacy, noise_generator, noise_multiplier

_THRESHOLD_DELTA = 0.1
"""The fraction of δ that bounds the probability with which a value of a single row is selected."""

_LEAST_SIGMA = 0.5
"""The noise multiplier for rows with a looser budget or none, whose rare values are thus not selected either."""

_SHARES = 0.02, 0.3
"""The least and the largest share of the budget that `default_share` gives."""

_RARE = 0.02
"""The fraction of the rows at which `default_share` aims to put the threshold."""


def row_weight(budget: Privacy | None) -> float:
    """Returns 1/σ, the weight with which the rows of a player count in `frequent_values`."""
    sigma = 0.0 if budget is None else noise_multiplier(budget.epsilon, budget.delta * (1 - _THRESHOLD_DELTA))
    return 1 / max(sigma, _LEAST_SIGMA)


def default_share(weights: Array, columns: float) -> float:
    """Returns the share of the budget for a selection from categorical `columns`. It depends on no value."""
    deviations = 5.0  # about the threshold at the default δ
    needed = columns * (deviations / (_RARE * weights.sum())) ** 2
    return round(float(np.clip(needed, *_SHARES)), 3)


def frequent_values(
    codes: Integers, importance: Array, weights: Array, strictest: Privacy, share: float
) -> list[list[int]]:
    """Returns the codes of each column whose noisy count exceeds a threshold, with the largest count first.

    A row adds a vector of norm at most its weight to the counts, so the noise is that of a Gaussian mechanism with the
    `share` of its player's budget. The values that only this row has pass the threshold with a probability of at most
    δ/20, and `remaining_budget` allows for two calls.

    Arguments:
        codes: the value of each cell, or −1 if it counts for nothing, `[n, columns]`.
        importance: the proportions in which a row divides its squared weight among its cells, `[columns]`.
        weights: the `row_weight` of each row, `[n]`.
        strictest: the budget with the smallest δ. It also determines whether the noise is secret.

    Source: Gopi et al., *Differentially Private Set Union*, 2020, for the weighted Gaussian mechanism.
    """
    from scipy.special import ndtri

    parts = (codes >= 0) * importance
    parts = weights[:, None] * np.sqrt(parts / np.maximum(parts.sum(axis=1, keepdims=True), 1e-300))
    counts = [np.bincount(column + 1, part)[1:] for column, part in zip(codes.T, parts.T, strict=True)]
    deviation = 1 / math.sqrt(share)
    threshold = weights.max() - deviation * ndtri(_THRESHOLD_DELTA / 2 * strictest.delta / len(counts))
    rng = noise_generator(strictest, [], (counts, share))
    selected = []
    for exact in counts:
        noisy = np.where(exact > 0, rng.normal(exact, deviation), 0.0)
        selected.append([code for code in np.argsort(-noisy).tolist() if noisy[code] > threshold])
    return selected


def remaining_budget(budget: Privacy, share: float, *, gaussian: bool) -> Privacy:
    """Returns the budget that a model may spend after `frequent_values` has used a share.

    Gaussian mechanisms compose exactly, as in `Queries`. Unless the model uses only `gaussian` ones, its ε and δ are
    added to those of the selection, which leaves less.

    >>> [round(remaining_budget(Privacy(1.0), 0.1, gaussian=exact).epsilon, 2) for exact in (True, False)]
    [0.94, 0.7]
    """
    delta = budget.delta * (1 - _THRESHOLD_DELTA)
    sigma = noise_multiplier(budget.epsilon, delta)
    if gaussian:
        epsilon = _epsilon_of(sigma / math.sqrt(1 - share), delta, budget.epsilon)
    else:
        delta /= 2
        epsilon = budget.epsilon - _epsilon_of(sigma / math.sqrt(share), delta, budget.epsilon)
    # Rounding down gives the same budget on every processor, which a stored release must have.
    epsilon = float(f"{epsilon * (1 - 1e-5):.6g}")
    return replace(budget, epsilon=epsilon, delta=delta, whole=budget)


def _epsilon_of(sigma: float, delta: float, most: float) -> float:
    """Returns the ε of the Gaussian mechanism with the noise multiplier σ, which must be below `most`."""
    from scipy.optimize import brentq

    return float(brentq(lambda epsilon: noise_multiplier(epsilon, delta) - sigma, 0.0, most))
